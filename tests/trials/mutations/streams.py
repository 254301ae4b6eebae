"""Planted bugs of streams groups (KIP-1071)."""

from functools import partial

from minikafka.core.groups.state.streams_group import StreamsGroup
from minikafka.core.groups.streams import task_reconciliation
from tests.trials.mutations.consumer_group import bug_that_never_extends_sessions
from tests.trials.mutations.group import wait_for_commit_that_answers_before_committing
from tests.trials.mutations.mutation import Mutation, patch_to_return, with_groups

_streams = partial(with_groups, profile="streams", protocol="streams", ancestor="KIP-1071")


STREAMS_MUTATIONS: dict[str, Mutation] = {
    "task-revocation-unawaited": _streams(
        "tasks to revoke count as revoked at once",
        ("G5",),
        patch_to_return(task_reconciliation._TaskReconciliationStep, "still_owns_any", False),
        ("member_kill", "member_pause"),
    ),
    "streams-stale-epoch-commits": _streams(
        "a member of a streams group can commit in any epoch, and after its removal",
        ("G3",),
        patch_to_return(StreamsGroup, "check_offset_commit", None),
        ("member_pause", "member_kill"),
    ),
    "streams-unheard": _streams(
        "heartbeats of streams groups do not extend a session",
        ("G6",),
        bug_that_never_extends_sessions(StreamsGroup),
    ),
    "tasks-told-early": _streams(
        "a member receives its tasks when the coordinator has appended them",
        ("G10", "G4"),
        wait_for_commit_that_answers_before_committing,
        ancestor="definition of acks=all",
    ),
}
"""By id."""

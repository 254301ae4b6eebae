"""Planted bugs of groups with the consumer protocol (KIP-848)."""

from collections.abc import Callable
from functools import partial
from typing import Any

from minikafka.core.groups import fencing
from minikafka.core.groups.assignable_topics import flatten_partitions
from minikafka.core.groups.consumer import consumer_change
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.groups.state.group_timers import Timers
from tests.trials.mutations.group import wait_for_commit_that_answers_before_committing
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, patch_to_return, with_groups


def _bug_that_assigns_partitions_pending_revocation() -> list[Patch]:
    def claim_only_assigned_partitions(self: Any, member: Any) -> None:
        for partition in flatten_partitions(member.assigned):
            self.owners[partition] = member.member_id

    def release_only_assigned_partitions(self: Any, member: Any) -> None:
        for partition in () if member is None else flatten_partitions(member.assigned):
            if self.owners.get(partition) == member.member_id:
                del self.owners[partition]

    return [
        (ConsumerGroup, "_claim_partitions", claim_only_assigned_partitions),
        (ConsumerGroup, "_release_partitions", release_only_assigned_partitions),
    ]


def _bug_that_never_retries_fencing() -> list[Patch]:
    def skip_fencing_retry(table: Any, group_id: str, member_ids: Any, now: Any) -> None:
        """Give the members no new session."""

    return [
        (Timers, "schedule_until_committed", Timers.schedule),
        (fencing, "_restart_missing_sessions", skip_fencing_retry),
    ]


def bug_that_never_extends_sessions(kind: type) -> Callable[[], list[Patch]]:
    """Return the `patches` of a bug that starts, but never extends, the sessions in one kind of group."""

    def schedule_session_timeout_once(original: Any, table: Any, group: Any, member: Any, now: Any) -> None:
        has_session = table.timers.is_scheduled(("session", group.group_id, member.member_id))
        if not (has_session and isinstance(group, kind)):
            original(table, group, member, now)

    return patch_by_wrapping(fencing, "schedule_session_timeout")(schedule_session_timeout_once)


_consumers = partial(with_groups, protocol="consumer", ancestor="KIP-848")


CONSUMER_MUTATIONS: dict[str, Mutation] = {
    "M80": _consumers(
        "a partition is assigned before its previous owner has given it up",
        ("G5",),
        _bug_that_assigns_partitions_pending_revocation,
        ("member_kill", "member_pause"),
    ),
    "revocation-unawaited": _consumers(
        "partitions to give up count as given up at once",
        ("G5",),
        patch_to_return(consumer_change._ReconciliationStep, "still_owns_any", False),
        ("member_kill", "member_pause"),
    ),
    "revocation-unbounded": _consumers(
        "a member that does not give up its partitions keeps them for ever",
        ("L7",),
        patch_to_return(consumer_change, "update_rebalance_timeout", None),
        ("stubborn_member", "member_pause"),
    ),
    "stale-epoch-commits": _consumers(
        "a member can commit in any epoch, and after its removal",
        ("G3",),
        patch_to_return(ConsumerGroup, "check_offset_commit", None),
        ("member_pause", "member_kill"),
    ),
    "member-told-early": _consumers(
        "a member receives an epoch when the coordinator has appended it",
        ("G10", "G4"),
        wait_for_commit_that_answers_before_committing,
        ancestor="definition of acks=all",
    ),
    "consumer-unheard": _consumers(
        "heartbeats of the consumer protocol do not extend a session",
        ("G6",),
        bug_that_never_extends_sessions(ConsumerGroup),
    ),
    "fencing-once": _consumers(
        "a silent member stays if its removal cannot be appended at once",
        ("L7",),
        _bug_that_never_retries_fencing,
        ("refused_removal", "member_pause"),
        config={"min.insync.replicas": 3, "replica.lag.time.max.ms": 2_000},
        ancestor="CoordinatorTimer, retry",
    ),
}
"""By id."""

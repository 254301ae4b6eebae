"""Planted bugs of share groups (KIP-932): leaders of share-partitions and share
coordinators.
"""

from functools import partial
from typing import Any

from msgspec.structs import replace

from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_partition_registry import SharePartitionRegistry
from minikafka.broker.shares.share_partition_runner import SharePartitionRunner
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.shares.share_coordinator import ShareCoordinator
from minikafka.core.shares.share_partition import RENEW, SharePartition
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, patch_to_return, with_groups


@patch_by_wrapping(SharePartitionRunner, "_persist_transition")
def _persist_transition_that_answers_before_writing(original: Any, self: Any, transition: Any) -> Any:
    original(self, transition)
    answer: Deferred[None] = Deferred()
    answer.set_result(None)
    return answer


@patch_by_wrapping(ShareCoordinator, "write_state")
def _bug_that_accepts_state_writes_from_stale_leaders(original: Any, self: Any, command: Any, now: Any) -> Any:
    share = self._shares.get(command.key)
    if share is None or command.leader_epoch >= self._leader_epochs[command.key]:
        return original(self, command, now)
    record = self._update_or_snapshot_record(share, command, now, command.leader_epoch)
    return Decision((record,), None)


def _bug_that_lets_start_offset_regress() -> list[Patch]:
    original = ShareCoordinator.write_state

    def write_state_with_any_start_offset(self: Any, command: Any, now: Any) -> Any:
        decision = original(self, command, now)
        [record] = decision.records
        value = replace(record.value, start_offset=command.start_offset)
        return replace(decision, records=(replace(record, value=value),))

    # The start offset moves back only if a former leader retries a write.
    return [
        (ShareCoordinator, "write_state", write_state_with_any_start_offset),
        *_bug_that_ignores_in_flight_state_writes(),
    ]


def _bug_that_ignores_in_flight_state_writes() -> list[Patch]:
    original = Persister.write_state

    async def write_state_even_after_losing_leadership(self: Any, *arguments: Any) -> None:
        await original(self, *arguments[:6])

    return [
        (SharePartitionRunner, "is_writing", False),
        (Persister, "write_state", write_state_even_after_losing_leadership),
    ]


@patch_by_wrapping(SharePartition, "__init__")
def _init_that_resets_delivery_counts_on_load(
    original: Any, self: Any, start_offset: int, batches: Any = (), limits: Any = None
) -> None:
    original(self, start_offset, [batch._replace(delivery_count=0) for batch in batches], limits)


@patch_by_wrapping(SharePartition, "release_expired_locks")
def _expire_locks_early(original: Any, self: Any, now_ms: int) -> Any:
    return original(self, now_ms + 2_000)


@patch_by_wrapping(SharePartition, "_apply_acknowledge_type")
def _apply_acknowledge_type_that_ignores_renewals(
    original: Any, self: Any, in_flight: Any, kind: int, *arguments: Any
) -> None:
    if kind != RENEW:
        original(self, in_flight, kind, *arguments)


@patch_by_wrapping(SharePartition, "_unlock_records")
def _unlock_records_that_resets_delivery_count_on_release(original: Any, self: Any, in_flight: Any, state: Any) -> None:
    in_flight.delivery_count = 0
    original(self, in_flight, state)


_shares = partial(with_groups, protocol="share", ancestor="KIP-932")


SHARE_MUTATIONS: dict[str, Mutation] = {
    "share-answer-early": _shares(
        "a leader responds to an acknowledgement before it has stored it",
        ("G14", "G11"),
        _persist_transition_that_answers_before_writing,
    ),
    "share-leader-unfenced": _shares(
        "a former leader of a partition can still write share state",
        ("G14",),
        _bug_that_accepts_state_writes_from_stale_leaders,
        ("flap", "isolate", "pause"),
    ),
    "share-start-back": _shares(
        "a late write moves the start offset of a share-partition back",
        ("G14",),
        _bug_that_lets_start_offset_regress,
        ("reset", "slow_link"),
    ),
    "share-former-unheard": _shares(
        "a leader reads its share state while a write of its own is in transit",
        ("G11", "G13"),
        _bug_that_ignores_in_flight_state_writes,
        ("reset", "slow_link"),
    ),
    "share-lock-kept": _shares(
        "records of a member that ends its session stay locked until the lock times out",
        ("G12",),
        patch_to_return(SharePartitionRegistry, "_release_records", None),
    ),
    "share-lock-early": _shares(
        "a lock that times out releases the locks of the next two seconds too", ("G12",), _expire_locks_early
    ),
    "share-renewal-ignored": _shares(
        "a renewed lock ends when the original lock would have ended",
        ("G12",),
        _apply_acknowledge_type_that_ignores_renewals,
        ancestor="KIP-1222",
    ),
    "share-count-forgotten": _shares(
        "a new leader starts to count deliveries from zero",
        ("G13",),
        _init_that_resets_delivery_counts_on_load,
        ("kill", "flap"),
    ),
    "share-release-uncounted": _shares(
        "a released record starts to count its deliveries from zero",
        ("G15",),
        _unlock_records_that_resets_delivery_count_on_release,
    ),
    "share-lock-for-ever": _shares(
        "acquisition locks never time out",
        ("L10",),
        patch_to_return(SharePartitionRunner, "schedule_lock_expiry", None),
        ("member_kill",),
    ),
}
"""By id."""

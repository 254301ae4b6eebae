"""Planted bugs of request handlers: exceptions that are not Kafka errors."""

from typing import Any

from minikafka.broker.apis import k01_fetch, k27_write_txn_markers
from minikafka.core.groups.committed_offsets import OffsetTable
from minikafka.core.groups.state.classic_group import ClassicGroup
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, transactional, with_groups

_FETCHES_PER_ERROR = 20


def _bug_that_fails_some_fetches() -> list[Patch]:
    original = k01_fetch._resolve_partitions_to_fetch
    count = 0

    def resolve_fetch_targets_or_raise_periodically(request: Any, *more: Any) -> Any:
        nonlocal count
        count += 1
        if count % _FETCHES_PER_ERROR == 0:
            raise KeyError(request.session_id)
        return original(request, *more)

    return [(k01_fetch, "_resolve_partitions_to_fetch", resolve_fetch_targets_or_raise_periodically)]


@patch_by_wrapping(ClassicGroup, "check_member_known_and_unfenced")
def _check_member_that_raises_for_removed_member(
    original: Any, self: Any, member_id: str, instance_id: str | None
) -> None:
    if instance_id is not None:
        original(self, member_id, instance_id)
    self.members[member_id]


def _bug_that_raises_for_group_without_offsets() -> list[Patch]:
    return [(OffsetTable, "offsets_of_group", lambda self, group_id: self._groups[group_id])]


@patch_by_wrapping(k27_write_txn_markers, "_reject_marker_of_earlier_transaction")
def _reject_late_marker_that_raises_for_unknown_producer(
    original: Any, broker: Any, topic_partition: Any, producer: tuple[int, int]
) -> None:
    log = broker.replicas.get_leader_partition(*topic_partition).log
    log.producers.entries[producer[0]]
    original(broker, topic_partition, producer)


HANDLER_MUTATIONS: dict[str, Mutation] = {
    "fetch-key-error": Mutation("one of twenty fetches fails with a KeyError", ("W4",), _bug_that_fails_some_fetches),
    "heartbeat-key-error": with_groups(
        "a heartbeat of a removed member fails with a KeyError", ("W4",), _check_member_that_raises_for_removed_member
    ),
    "offsets-key-error": with_groups(
        "a group without committed offsets causes a KeyError", ("W4", "G4"), _bug_that_raises_for_group_without_offsets
    ),
    "marker-key-error": transactional(
        "a marker causes a KeyError in a partition without records of its producer",
        ("W4", "L6"),
        _reject_late_marker_that_raises_for_unknown_producer,
        ("awkward_producer", "application_pause"),
    ),
}
"""By id."""

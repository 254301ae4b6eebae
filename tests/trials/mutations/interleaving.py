"""Planted bugs that show only if time passes between two steps of a broker, or if a marker is late."""

import asyncio
from typing import Any

from minikafka.broker.apis import k27_write_txn_markers
from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner
from minikafka.broker.coordinators.transaction_registry import ProducerIdManager
from minikafka.broker.coordinators.transaction_verification import UnverifiedTransaction
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import ProducerStates
from tests.trials.mutations.compaction import replace_segments_unchecked
from tests.trials.mutations.mutation import (
    Mutation,
    patch_by_replacing,
    patch_by_wrapping,
    patch_to_return,
    transactional,
    with_groups,
)


@patch_by_wrapping(CoordinatorRunner, "read_after_pending_writes")
def _read_stable_that_reads_offsets_before_pending_commits(original: Any, self: Any, query: Any) -> Any:
    self._check_active()
    result = query(self.coordinator)
    return original(self, lambda coordinator: result)


@patch_by_wrapping(ProducerIdManager, "generate_producer_id")
async def _bug_that_races_on_next_producer_id(original: Any, self: Any) -> Any:
    producer_id = await original(self)
    self._next = producer_id
    await asyncio.sleep(0)
    self._next = producer_id + 1
    return producer_id


@patch_by_wrapping(ProducerStates, "_apply_marker")
def _apply_marker_that_clears_verification_on_marker(original: Any, self: Any, batch: Any) -> None:
    original(self, batch)
    self.verifications.pop(batch.producer_id, None)


INTERLEAVING_MUTATIONS: dict[str, Mutation] = {
    "compaction-replaces-blindly": Mutation(
        "a compaction replaces segments that were truncated or deleted since it began",
        ("S4", "R2", "R14", "R15", "R21", "P4"),
        patch_by_replacing(PartitionLog, "replace_compacted_segments")(replace_segments_unchecked),
        ("busy_broker",),
        ancestor="KAFKA-6264",
        profile="upkeep",
    ),
    "verified-once": transactional(
        "a leader appends a verified batch although its transaction has ended meanwhile",
        ("T5", "T3", "L6"),
        patch_to_return(UnverifiedTransaction, "check_not_ended", None),
        ("awkward_producer", "application_pause"),
        ancestor="KIP-890",
    ),
    "offsets-read-early": with_groups(
        "a coordinator reads the offsets before it waits for commits, and responds after that",
        ("G4",),
        _read_stable_that_reads_offsets_before_pending_commits,
        ("offset_reader", "member_pause"),
        ancestor="KIP-447",
    ),
    "producer-id-race": transactional(
        "two producers that ask at the same time get the same producer id",
        ("P7", "C10"),
        _bug_that_races_on_next_producer_id,
        ("busy_broker", "application_kill"),
        ancestor="KIP-730",
    ),
    "late-marker-ends-next": transactional(
        "a marker that arrives late ends the next transaction of its producer",
        ("T2", "T3", "T5", "read-committed", "atomicity"),
        patch_to_return(k27_write_txn_markers, "_reject_marker_of_earlier_transaction", None),
        ("late_marker",),
        ancestor="KIP-890",
    ),
    "marker-forgets-next": transactional(
        "a marker cancels the verification of the next transaction's first batch",
        ("P1", "T5", "exactly-once", "atomicity"),
        _apply_marker_that_clears_verification_on_marker,
        ("busy_broker", "slow_link"),
        ancestor="KIP-890",
        survives=(
            "it changes no response, because the marker also starts the epoch of the next "
            "transaction, and the first batch of an epoch must have sequence 0 anyway"
        ),
    ),
}
"""By id."""

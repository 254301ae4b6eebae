"""Planted bugs of idempotent producers: the producer state of logs, and its use."""

from typing import Any
from unittest.mock import patch

from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log import producer_state
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import ProducerEntry, ProducerStates
from minikafka.core.metadata.controller import PRODUCER_ID_BLOCK_COUNT, Controller
from minikafka.core.records.batch import Batch
from minikafka.core.replication.leader import PartitionLeader
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, patch_to_return, restless


@patch_by_wrapping(PartitionLog, "append_as_follower")
def _append_as_follower_that_skips_producer_state_on_followers(
    original: Any, self: Any, batches: Any, leader_high_watermark: int = 0
) -> None:
    with patch.object(self, "producers", ProducerStates()):
        original(self, batches, leader_high_watermark)


@patch_by_wrapping(PartitionLeader, "append")
def _append_that_updates_producer_state_on_failed_append(
    original: Any, self: Any, batch: Any, acks: int, now_timestamp_ms: int, *origin: Any
) -> Any:
    try:
        return original(self, batch, acks, now_timestamp_ms, *origin)
    except KafkaError:
        if batch.producer_id >= 0:
            noted = Batch(batch.view)
            noted.last_offset += self.log.log_end_offset - noted.base_offset
            noted.base_offset = self.log.log_end_offset
            self.log.producers.apply_batch(noted)
        raise


def _bug_that_deduplicates_only_last_batch() -> list[Patch]:
    return [(producer_state, "BATCHES_KEPT", 1)]


_accepts_any_sequence = patch_to_return(producer_state, "_check_sequence", None)


@patch_by_wrapping(producer_state.ProducerStates, "validate_and_find_duplicate")
def _validate_that_accepts_stale_producer_epoch(original: Any, self: Any, batch: Any, origin: Any) -> Any:
    entry = self.entries.get(batch.producer_id)
    if entry is not None and batch.producer_epoch < entry.producer_epoch:
        return None
    return original(self, batch, origin)


def _bug_that_writes_duplicates() -> list[Patch]:
    return [*patch_to_return(ProducerEntry, "duplicate_of", None)(), *_accepts_any_sequence()]


def _bug_that_reuses_producer_ids() -> list[Patch]:
    original = Controller.allocate_producer_ids
    counted: dict[Any, int] = {}

    def allocate_ids_from_in_memory_counter(self: Any, command: Any) -> Any:
        decision = original(self, command)
        first = counted.get(self, 0)
        counted[self] = first + PRODUCER_ID_BLOCK_COUNT
        return replace(decision, result=replace(decision.result, first=first))

    return [(Controller, "allocate_producer_ids", allocate_ids_from_in_memory_counter)]


@patch_by_wrapping(PartitionLog, "append_as_follower")
def _append_as_follower_that_validates_sequences_on_followers(
    original: Any, self: Any, batches: Any, leader_high_watermark: int = 0
) -> None:
    known = dict.fromkeys(self.producers.entries)
    for batch in batches:
        if batch.producer_id >= 0 and batch.base_sequence >= 0:
            if batch.base_sequence and batch.producer_id not in known:
                raise KafkaError(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
            known[batch.producer_id] = None
    original(self, batches, leader_high_watermark)


PRODUCER_MUTATIONS: dict[str, Mutation] = {
    "M43": restless(
        "followers do not update the producer state from the batches that they copy",
        ("P4", "P1", "P5"),
        _append_as_follower_that_skips_producer_state_on_followers,
        ("flap", "kill"),
        ancestor="KIP-98",
        tier=1,
        acks="all",
    ),
    "M45": Mutation(
        "a leader updates the producer state before it appends the batch",
        ("R11", "P1", "P4", "P5"),
        _append_that_updates_producer_state_on_failed_append,
        ("isolate", "kill", "pipelined_producer"),
        ancestor="KAFKA-6683",
        tier=1,
        acks="all",
    ),
    "M46": Mutation(
        "a leader detects only the last batch of a producer as a duplicate",
        ("P4", "P1"),
        _bug_that_deduplicates_only_last_batch,
        ("pipelined_producer", "kill"),
        ancestor="KAFKA-5494",
        tier=1,
    ),
    "M47": Mutation(
        "a leader accepts any sequence number as the next one",
        ("P1",),
        _accepts_any_sequence,
        ("pipelined_producer",),
        ancestor="KIP-98",
        tier=1,
    ),
    "M51": Mutation(
        "a controller assigns producer ids from the start again",
        ("C10", "P7"),
        _bug_that_reuses_producer_ids,
        ("kill", "pipelined_producer"),
        ancestor="KIP-730",
    ),
    "M53": Mutation(
        "a follower refuses a new producer whose first sequence number is not 0",
        ("L4",),
        _append_as_follower_that_validates_sequences_on_followers,
        ("pipelined_producer", "kill", "isolate", "reassign"),
        ancestor="KAFKA-6003",
        config={"log.initial.task.delay.ms": 300, "log.retention.check.interval.ms": 300},
        patience_s=60.0,
    ),
    "duplicates-written": Mutation(
        "a leader appends a batch that was sent again",
        ("P1",),
        _bug_that_writes_duplicates,
        ("pipelined_producer",),
        ancestor="KIP-98",
    ),
    "former-epoch-writes": Mutation(
        "a producer can write with a former epoch",
        ("P3",),
        _validate_that_accepts_stale_producer_epoch,
        ("pipelined_producer",),
        ancestor="KIP-98",
    ),
    "five-batches-reloaded": Mutation(
        "a replica keeps the batches that Kafka's producer snapshot lacks",
        ("P4",),
        patch_to_return(ProducerStates, "reduce_to_snapshot", None),
        ("kill", "pipelined_producer"),
        ancestor="KIP-98",
        profile="kafka",
    ),
    "producers-outlive-truncation": Mutation(
        "the producer state keeps truncated batches",
        ("P4", "R11", "P5"),
        patch_to_return(ProducerStates, "truncate", None),
        ("isolate", "kill", "pipelined_producer"),
        ancestor="KIP-98",
    ),
}
"""By id."""

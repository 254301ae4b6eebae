"""Planted bugs of logs and disks: recovery, epochs, retention, durability."""

from collections.abc import Iterator
from typing import Any

from minikafka.broker.replicas import replica_manager
from minikafka.core.log import file_batches, partition_log, recovery, retention
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import HEADER_BYTES, PREFIX_BYTES, Batch
from minikafka.sim.engine.disk import SimDisk
from tests.trials.mutations.mutation import RESTLESS, Mutation, Patch, patch_by_replacing, patch_by_wrapping


@patch_by_replacing(replica_manager, "claim_directory_for_topic")
def _claim_directory_that_ignores_topic_id(storage: Any, name: str, topic_id: Any, now_ms: int) -> None:
    """Use the directory without checking its topic id."""


@patch_by_wrapping(PartitionLog, "_load_from_storage")
def _open_that_starts_with_watermark_at_log_end(original: Any, self: Any) -> None:
    original(self)
    self.high_watermark = self.log_end_offset


@patch_by_wrapping(PartitionLog, "truncate_to")
def _truncate_to_that_keeps_dangling_epochs(original: Any, self: Any, offset: int) -> None:
    if offset < self.log_end_offset:
        original(self, offset)
    elif self._observer is not None:
        self._observer.on_log_truncated(self, self.log_end_offset)


def _bug_that_deletes_beyond_watermark() -> list[Patch]:
    real_retained = retention.count_deletable_segments

    log_class = partition_log.PartitionLog

    def count_deletable_segments_ignoring_watermark(segments: Any, config: Any, high_watermark: int, *more: Any) -> int:
        return real_retained(segments, config, segments[-1].next_offset, *more)

    def advance_log_start_ignoring_watermark(self: Any, offset: int) -> None:
        if offset > self.log_start_offset:
            self.log_start_offset = offset
            self.epochs.truncate_from_start(offset)
            self._delete_segments_below_log_start()

    return [
        (retention, "count_deletable_segments", count_deletable_segments_ignoring_watermark),
        (log_class, "advance_log_start", advance_log_start_ignoring_watermark),
    ]


@patch_by_replacing(file_batches, "check_crc")
def _check_crc_that_skips_crc_check(batch: Any) -> None:
    """Accept the batch without checking its CRC."""


@patch_by_wrapping(recovery, "read_valid_batches")
def _read_valid_batches_that_keeps_a_torn_tail(
    original: Any, storage: Any, name: str, position: int = 0, *more: int
) -> Iterator[Any]:
    for batch in original(storage, name, position, *more):
        position += batch.size
        yield batch
    rest = b"".join(storage.read(name, position, storage.size(name)))
    if len(rest) < HEADER_BYTES:
        return
    size = PREFIX_BYTES + int.from_bytes(rest[8:12], signed=True)
    if size > len(rest):
        yield Batch(memoryview(bytearray(rest + bytes(size - len(rest)))))


@patch_by_replacing(FailStopStorage, "append")
def _append_that_ignores_write_errors(self: Any, name: str, data: Any) -> int:
    try:
        position: int = self._storage.append(name, data)
    except OSError:
        return int(self._storage.size(name))
    return position


@patch_by_replacing(SimDisk, "fsync")
def _fsync_that_forgets_fsync(self: Any, name: str) -> None:
    """Return without making the file durable."""


MUTATIONS: dict[str, Mutation] = {
    "M29": Mutation(
        "a broker opens a log directory under any topic id",
        ("C11", "R1"),
        _claim_directory_that_ignores_topic_id,
        ("remade_topic",),
        ancestor="KIP-516",
    ),
    "M30": Mutation(
        "after a restart, everything in the log counts as committed",
        ("R7", "R19"),
        _open_that_starts_with_watermark_at_log_end,
        ("kill",),
        ancestor="definition of the high watermark",
        tier=1,
        acks=1,
    ),
    "M31": Mutation(
        "an epoch without a record survives a truncation to the end of the log",
        ("R15", "L4", "L9"),
        _truncate_to_that_keeps_dangling_epochs,
        ("flap", "kill"),
        ancestor="KAFKA-10706",
        config=RESTLESS,
    ),
    "M38": Mutation(
        "retention deletes records that are not committed",
        ("R7",),
        _bug_that_deletes_beyond_watermark,
        ("brief_topic",),
        ancestor="KAFKA-5634",
        config={
            "log.initial.task.delay.ms": 300,
            "log.retention.check.interval.ms": 300,
            "min.insync.replicas": 1,
            "broker.session.timeout.ms": 18_000,
        },
    ),
    "M39": Mutation(
        "recovery and followers do not check checksums",
        ("S2", "R21", "R1"),
        _check_crc_that_skips_crc_check,
        ("bit_rot",),
        ancestor="KAFKA-14104",
    ),
    "M40": Mutation(
        "recovery keeps the torn batch at the end of a file",
        ("S2", "R14", "R21"),
        _read_valid_batches_that_keeps_a_torn_tail,
        ("power_loss",),
        ancestor="KAFKA-10471",
        acks=1,
    ),
    "M41": Mutation(
        "a broker continues after a failed write",
        ("S3", "R11", "R21"),
        _append_that_ignores_write_errors,
        ("disk_error", "kill"),
        ancestor="KAFKA-10778",
    ),
    "lost-fsync": Mutation(
        "fsync returns without making data durable",
        # R3 detects a controller that has lost records. L5 detects a stalled cluster.
        ("R3", "R2", "R1", "L2", "L3", "L4", "L5"),
        _fsync_that_forgets_fsync,
        ("power_loss",),
    ),
}
"""By id."""

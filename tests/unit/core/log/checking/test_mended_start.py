"""Damage becomes a hole: the log keeps its offsets, its valid batches and the damaged bytes."""

import uuid
from random import Random

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log.checking.verification import verify_and_repair
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.clean_shutdown import write_clean_shutdown
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.log_memory import DamagedRecords, LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.stored_logs import StoredLogs
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import PARTITION, log_config

NAME = str(PARTITION)
TOPIC = uuid.UUID("6f1c2a9e-8b3d-4e57-9a10-c4d5e6f70819")
FIRST = f"{NAME}/{0:020}.log"


def batch_with(value: bytes, timestamp_ms: int = 1000, **producer: int) -> Batch:
    """Return a batch of two records."""
    records = [DecodedRecord(each, timestamp_ms, None, value) for each in range(2)]
    return build_batch(records, transactional=bool(producer), **producer)


class Disk:
    """A broker's disk with one log; a large log has indexes and recovery points."""

    def __init__(self, *, is_large: bool) -> None:
        self.storage = MemoryStorage()
        self._is_large = is_large
        self.storage.append("__cluster_metadata-0/0.checkpoint", b"a snapshot")
        self.log = self.start()

    def start(self) -> PartitionLog:
        """Open the log as a starting broker does."""
        memory = LogMemory(2000, 150, 1500) if self._is_large else LogMemory(1 << 20)
        stored = StoredLogs(self.storage, memory)
        claim_directory_for_topic(self.storage, NAME, TOPIC)
        segments = stored.take_loaded_segments(NAME, TOPIC)
        config = log_config(segment_bytes=1200)
        self.log = PartitionLog(PARTITION, TOPIC, config, self.storage, name=NAME, segments=segments, memory=memory)
        return self.log

    def fill(self) -> list[Batch]:
        """Write transactions in several epochs, abort every second one, and return the batches."""
        log = self.log
        for number in range(16):
            epoch = number // 5 * 2
            producer = {"producer_id": 7, "producer_epoch": 0, "base_sequence": 2 * number}
            marker = build_marker(7, 0, EndTransactionMarker(number % 2 == 0, 0), 1000 + number)
            for batch in (batch_with(b"v" * 20, 1000 + number, **producer), marker):
                origin = AppendOrigin.COORDINATOR if batch is marker else AppendOrigin.CLIENT
                log.append_as_leader(batch, epoch, now_timestamp_ms=0, origin=origin)
                log.advance_high_watermark(log.log_end_offset)
        return [Batch(memoryview(bytes(each.view))) for each in log.batches()]

    def stop(self) -> None:
        """Shut down cleanly."""
        self.log.flush()
        self.log.save_recovery_point()
        write_clean_shutdown(self.storage, 1, {NAME: self.log.extent_for_clean_shutdown})

    def files(self, *suffixes: str) -> list[str]:
        """Return the files of the log that are not empty."""
        names = self.storage.list(f"{NAME}/")
        return [each for each in names if each.endswith(suffixes) and self.storage.size(each)]

    def content(self, name: str) -> bytes:
        """Return the bytes of a file."""
        return b"".join(self.storage.read(name, 0, self.storage.size(name)))

    def flip(self, name: str, position: int, bit: int = 0) -> None:
        """Change one bit."""
        data = bytearray(self.content(name))
        data[position] ^= 1 << bit
        self.storage.delete(name)
        self.storage.append(name, bytes(data))

    def verified(self) -> PartitionLog:
        """Start, and verify all files."""
        for _ in verify_and_repair(self.start()):
            pass
        return self.log


def state(log: PartitionLog) -> tuple[object, ...]:
    """Return all that readers and producers can notice."""
    entries = log.producers.entries
    return (
        log.concatenated_batch_bytes(),
        log.epochs.entries,
        log.producers.transactions.aborted,
        {key: (each.last_sequence, each.transaction_start) for key, each in entries.items()},
        [each.largest_timestamp_ms for each in log.segments],
        [log.read(at, 1, 48, at_least_one=True).batches[0].crc for at in range(48)],
    )


def heal(log: PartitionLog, good: list[Batch]) -> None:
    """Fill each hole from a good copy."""
    for hole in log.holes:
        inside = [each for each in good if hole.start <= each.base_offset < hole.end]
        log.fill_hole(hole, inside, hole.start, hole.end)


@pytest.mark.parametrize("is_large", [False, True])
@pytest.mark.parametrize("is_clean", [False, True])
@pytest.mark.long
def test_flipped_bit_makes_one_batch_unreadable_until_it_is_repaired_from_a_replica(
    is_large: bool, is_clean: bool
) -> None:
    """After a crash, some fields of a file's last batch cannot be checked, so they stay whole."""
    for seed in range(60):
        draws, disk = Random(seed), Disk(is_large=is_large)
        good, before = disk.fill(), state(disk.log)
        segment = draws.choice(disk.log.segments)
        inside = [each for each in good if segment.base_offset <= each.base_offset < segment.next_offset]
        hit = draws.choice(inside)
        at = draws.randrange(draws.choice((27, hit.size)))
        if is_clean:
            disk.stop()
        elif hit is inside[-1] or 12 <= at < 16:
            at = draws.choice((3, 10, 16, 18, 70))
        position = segment.file_position_of(hit.base_offset)
        disk.flip(segment.name, position + at, draws.randrange(8))
        damaged = disk.content(segment.name)[position : position + hit.size]
        log = disk.verified()
        [hole] = log.holes
        assert (hole.start, hole.end, log.log_end_offset) == (hit.base_offset, hit.next_offset, 48)
        assert disk.content(hole.files[0]) == damaged
        for each in good:
            if each is not hit:
                assert log.read(each.base_offset, 1, 48, at_least_one=True).batches[0].view == each.view
        with pytest.raises(DamagedRecords):
            log.read(hit.base_offset, 1, 48, at_least_one=True)
        heal(disk.start() if seed % 2 else log, good)
        assert state(disk.log) == before
        assert state(disk.verified()) == before
        assert not disk.files(".damaged")


@pytest.mark.long
@pytest.mark.parametrize("is_large", [False, True])
def test_recovery_keeps_the_offsets_and_epochs_of_truncated_or_missing_segments(is_large: bool) -> None:
    """The record of the clean shutdown has them, even if the whole directory is gone."""
    for seed in range(40):
        draws, disk = Random(seed), Disk(is_large=is_large)
        good, before = disk.fill(), state(disk.log)
        disk.stop()
        name = draws.choice(disk.files(".log"))
        if seed % 2:
            disk.storage.truncate(name, draws.randrange(disk.storage.size(name)))
        else:
            for each in disk.files("") if seed % 8 == 0 else [name]:
                disk.storage.delete(each)
        log = disk.verified()
        assert (log.log_end_offset, log.epochs.entries) == (48, before[1])
        heal(log, good)
        assert state(log) == before


def test_compacted_batch_with_an_offset_beyond_its_segment_is_reported_as_damaged() -> None:
    """The first batch of a compacted file may start late, but not after the end of the file."""
    disk = Disk(is_large=True)
    disk.fill()
    disk.log.allow_compaction_gaps(disk.log.segments[-1].base_offset)
    disk.stop()
    disk.flip(FIRST, 0)
    log = disk.start()
    with pytest.raises(DamagedRecords):
        log.read(0, 10_000, log.log_end_offset, at_least_one=True)


@pytest.mark.long
def test_corrupt_index_snapshot_and_epoch_files_are_rebuilt() -> None:
    for seed in range(200):
        draws, disk = Random(seed), Disk(is_large=True)
        disk.fill()
        before = state(disk.log)
        if seed % 2:
            disk.stop()
        name = draws.choice(disk.files("index", ".snapshot", "epoch-checkpoint"))
        disk.flip(name, draws.randrange(disk.storage.size(name)), draws.randrange(8))
        for _ in range(2):
            assert state(disk.verified()) == before, (seed, name)
            assert not disk.log.holes


@pytest.mark.long
@pytest.mark.parametrize("change", ["delete all", "flip", "cut", "delete"])
def test_aborted_transactions_are_restored_at_startup_despite_damaged_indexes(change: str) -> None:
    """A read_committed consumer may fetch at once. The second start finds whole files."""
    for seed in range(40):
        draws, disk = Random(seed), Disk(is_large=True)
        disk.fill()
        aborted = disk.log.producers.transactions.aborted
        if seed % 2:
            disk.stop()
        name = draws.choice(disk.files(".txnindex", "aborts-checkpoint"))
        if change == "flip":
            disk.flip(name, draws.randrange(disk.storage.size(name)), draws.randrange(8))
        elif change == "cut":
            disk.storage.truncate(name, max(0, disk.storage.size(name) - 34))
        elif change == "delete all":
            for name in disk.files(".txnindex", "aborts-checkpoint"):
                disk.storage.delete(name)
        else:
            disk.storage.delete(name)
        log = disk.start()
        assert log.producers.transactions.aborted == aborted, (seed, name)
        log.advance_high_watermark(log.log_end_offset)
        disk.stop()
        points = disk.files(".snapshot")
        assert disk.start().producers.transactions.aborted == aborted
        assert disk.files(".snapshot") == points != []


@pytest.mark.parametrize("is_clean", [False, True])
def test_corrupt_epoch_at_a_segment_end_does_not_invalidate_the_next_segment(is_clean: bool) -> None:
    """All later batches have a lower epoch, and are right."""
    disk = Disk(is_large=False)
    good, before = disk.fill(), state(disk.log)
    first = disk.log.segments[0]
    if is_clean:
        disk.stop()
    disk.flip(FIRST, first.file_position_of(first.next_offset - 1) + 13)
    [hole] = disk.start().holes
    assert (hole.end, hole.end - hole.start <= 2) == (first.next_offset, True)
    heal(disk.log, good)
    assert state(disk.log) == before


@pytest.mark.parametrize("is_clean", [False, True])
@pytest.mark.parametrize("position", [13, 15])
def test_startup_marks_only_the_batch_with_a_corrupt_leader_epoch_as_damaged(is_clean: bool, position: int) -> None:
    """A file of one batch has an empty index, so the start reads it; it skips the next file."""
    disk = Disk(is_large=True)
    for count in (8, 1, 8, 8):
        for _ in range(count):
            disk.log.append_as_leader(batch_with(b"v" * 20), 0, now_timestamp_ms=0)
        disk.log.roll()
    for epoch in (0, 4):
        disk.log.append_as_leader(batch_with(b"v"), epoch, now_timestamp_ms=0)
    disk.log.advance_high_watermark(disk.log.log_end_offset)
    good = [Batch(memoryview(bytes(each.view))) for each in disk.log.batches()]
    before, name = state(disk.log), disk.log.segments[1].name
    disk.log.flush()
    disk.log.save_recovery_point()
    if is_clean:
        disk.stop()
    disk.flip(name, position)
    assert [(hole.start, hole.end) for hole in disk.start().holes] == [(16, 18)]
    heal(disk.log, good)
    assert state(disk.log) == before


@pytest.mark.parametrize("is_large", [False, True])
def test_corrupt_leader_epoch_is_detected_in_the_batch_that_contains_the_log_start_offset(is_large: bool) -> None:
    """A follower with an epoch that its leader has never had would stay out of sync."""
    disk = Disk(is_large=is_large)
    disk.log.append_as_leader(batch_with(b"v"), 0, now_timestamp_ms=0)
    disk.log.advance_high_watermark(2)
    disk.log.advance_log_start(1)
    disk.stop()
    disk.flip(FIRST, 15, bit=2)
    log = disk.verified()
    assert ([hole.end for hole in log.holes], log.last_epoch) == ([2], 0)


@pytest.mark.long
def test_corrupt_topic_id_or_log_start_file_deletes_no_records() -> None:
    """A start refuses a file that it cannot trust, and names it."""
    for file in ("partition.metadata", "log-start-offset-checkpoint"):
        for position in range(45):
            disk, name = Disk(is_large=False), f"{NAME}/{file}"
            disk.fill()
            disk.log.advance_log_start(2)
            whole = disk.log.concatenated_batch_bytes()
            disk.flip(name, position % disk.storage.size(name))
            try:
                disk.start()
            except DamagedFile as error:
                disk.storage.delete(error.name)
                disk.start()
            assert disk.log.concatenated_batch_bytes().endswith(whole)


def test_recovery_does_not_mistake_a_record_value_for_a_batch() -> None:
    """A search for the next valid batch passes through the records."""
    disk = Disk(is_large=False)
    inner = batch_with(b"inner")
    disk.log.append_as_leader(inner, 0, now_timestamp_ms=0)
    disk.log.append_as_leader(batch_with(b"x"), 0, now_timestamp_ms=0)
    later = b"".join(each.view for each in disk.log.batches())[inner.size :]
    disk.log.truncate_to(0)
    for value in (later, b"real", b"last"):
        disk.log.append_as_leader(batch_with(value), 0, now_timestamp_ms=0)
    disk.flip(FIRST, 9)
    [found, _] = disk.start().read(2, 1000, 6, at_least_one=True).batches
    assert b"real" in bytes(found.view)


def test_damaged_abort_marker_holds_back_the_last_stable_offset_until_it_is_repaired() -> None:
    disk = Disk(is_large=False)
    good = disk.fill()
    disk.stop()
    disk.flip(FIRST, sum(each.size for each in good[:3]) + 70)
    log = disk.start()
    assert (log.holes[0].start, log.last_stable_offset) == (5, 3)
    unknown = batch_with(b"v", producer_id=8, producer_epoch=0, base_sequence=0)
    with pytest.raises(KafkaError) as refused:
        log.append_as_leader(unknown, 6, now_timestamp_ms=0)
    assert refused.value.code == ErrorCode.KAFKA_STORAGE_ERROR
    heal(log, good)
    assert log.last_stable_offset == 48


@pytest.mark.wide
@pytest.mark.parametrize("offset", [6, 9, 12, 15])
def test_damaged_log_is_truncated_exactly_to_the_requested_offset(offset: int) -> None:
    """A follower in the ISR must not lose the offsets before the divergence."""
    for position in range(0, 900, 37):
        disk = Disk(is_large=True)
        disk.fill()
        disk.stop()
        disk.storage.truncate(FIRST, position) if position % 2 else disk.flip(FIRST, position)
        log = disk.start()
        log.truncate_to(offset)
        assert log.log_end_offset == disk.verified().log_end_offset == offset
        assert all(hole.end <= offset for hole in log.holes)


def test_deleting_a_damaged_file_fills_its_offset_range_with_an_empty_batch() -> None:
    disk = Disk(is_large=False)
    disk.fill()
    disk.flip(FIRST, 70)
    disk.storage.delete(disk.start().holes[0].files[0])
    first, *others = disk.start().batches()
    assert (first.record_count, first.next_offset, len(others)) == (0, 2, 31)


def test_trailing_garbage_in_a_segment_is_moved_to_a_separate_file() -> None:
    """It has no offsets, so it makes no hole."""
    disk = Disk(is_large=False)
    disk.fill()
    disk.storage.append(disk.files(".log")[-1], b"?" * 100)
    assert (disk.start().log_end_offset, disk.log.holes) == (48, ())
    assert [disk.content(name) for name in disk.files(".cut")] == [b"?" * 100]

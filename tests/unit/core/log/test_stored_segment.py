"""Tests of minikafka.core.log.stored_segment: a log with little memory answers like one with all."""

from random import Random

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.log.log_memory import DamagedRecords, LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.timestamps import offset_for_timestamp, offset_of_max_timestamp
from minikafka.core.records.batch import ATTRIBUTES_POSITION
from tests.support.builders import PARTITION, TOPIC_ID, batch_of, log_config

FILE = "orders-0/00000000000000000000.log"


def _log(storage: MemoryStorage, memory: LogMemory | None, **changes: object) -> PartitionLog:
    config = log_config(**{"segment_bytes": 4_000, **changes})
    return PartitionLog(PARTITION, TOPIC_ID, config, storage, name="orders-0", memory=memory)


def _filled(count: int, **changes: object) -> tuple[PartitionLog, MemoryStorage]:
    """Return a log of which only the last batch is in memory, with one record in each batch."""
    storage = MemoryStorage()
    log = _log(storage, LogMemory(0, 150), segment_bytes=1 << 20, **changes)
    for number in range(count):
        log.append_as_leader(batch_of(1_000 + number), 0, now_timestamp_ms=0)
    return log, storage


def _flip(storage: MemoryStorage, position: int) -> None:
    data = bytearray(b"".join(storage.read(FILE, 0, storage.size(FILE))))
    data[position] ^= 1
    storage.truncate(FILE, 0)
    storage.append(FILE, data)


def _looks(log: PartitionLog, draws: Random) -> list[object]:
    """Return the results of random reads, for comparison between logs."""
    seen: list[object] = [log.log_start_offset, log.log_end_offset, log.size_bytes]
    for _ in range(6):
        offset = draws.randint(log.log_start_offset, log.log_end_offset)
        end = draws.randint(offset, log.log_end_offset)
        size, at_least_one = draws.choice((1, 200, 500, 5_000)), draws.random() < 0.5
        read = log.read(offset, size, end, at_least_one=at_least_one)
        assert read.size == sum(batch.size for batch in read.batches)
        seen.append([bytes(batch.view) for batch in read.batches])
        seen.append(log.bytes_between_offsets(offset, end))
        time = draws.randint(0, 3_000)
        seen.append(offset_for_timestamp(log, time, log.log_end_offset))
    seen.append(offset_of_max_timestamp(log, log.log_end_offset))
    return seen


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.long
def test_file_backed_log_reads_the_same_as_a_fully_cached_log(seed: int) -> None:
    draws = Random(seed)
    memory = LogMemory(draws.choice((0, 2_000, 6_000)), draws.choice((0, 100, 1_000)))
    logs = [_log(MemoryStorage(), None), _log(MemoryStorage(), memory)]
    epoch = 0
    for _ in range(120):
        step = draws.random()
        times = [draws.randint(0, 3_000) for _ in range(draws.choice((1, 1, 3, 40)))]
        offset = draws.randint(logs[0].log_start_offset, logs[0].log_end_offset)
        looks = draws.randrange(1 << 30)
        for log in logs:
            if step < 0.8:
                log.append_as_leader(batch_of(*times), epoch, now_timestamp_ms=0)
            elif step < 0.9:
                log.truncate_to(offset)
            elif step < 0.95:
                log.advance_high_watermark(offset)
                log.advance_log_start(min(offset, log.high_watermark))
        epoch += step > 0.97
        first, second = (_looks(log, Random(looks)) for log in logs)
        assert first == second
        logs[1].check_invariants()
    assert memory.used_bytes <= memory.max_bytes + 6_000
    logs[1].delete()
    assert memory.used_bytes == 0


def test_old_batches_are_evicted_from_memory_but_stay_readable() -> None:
    log, _ = _filled(50)
    (segment,) = log.segments
    assert [batch.base_offset for batch in segment.batches] == [49]
    assert [batch.base_offset for batch in log.batches()] == list(range(50))


def test_reading_a_damaged_batch_gets_corrupt_message() -> None:
    """The batches before it are read, and those after it as well."""
    log, storage = _filled(20)
    size = log.read(0, 1, 20, at_least_one=True).size
    _flip(storage, 10 * size + ATTRIBUTES_POSITION)
    assert [batch.base_offset for batch in log.read(8, 9_999, 20, at_least_one=True).batches] == [8, 9]
    with pytest.raises(DamagedRecords, match=f"{FILE} is damaged at byte {10 * size}") as raised:
        log.read(10, 9_999, 20, at_least_one=True)
    assert raised.value.code == ErrorCode.CORRUPT_MESSAGE
    assert log.read(11, 1, 20, at_least_one=True).batches[0].base_offset == 11


@pytest.mark.parametrize("position", range(ATTRIBUTES_POSITION))
def test_read_detects_header_corruption_outside_the_crc(position: int) -> None:
    """The checksum does not cover offset, size and magic. Nothing covers the leader epoch."""
    log, storage = _filled(20)
    size = log.read(0, 1, 20, at_least_one=True).size
    before = [bytes(batch.view) for batch in log.batches()]
    _flip(storage, 10 * size + position)
    if 12 <= position < 16:
        return
    with pytest.raises(DamagedRecords):
        list(log.batches())
    for offset in range(20):
        try:
            found = log.read(offset, 1, 20, at_least_one=True).batches
        except DamagedRecords:
            continue
        assert [bytes(batch.view) for batch in found] == [before[offset]]


@pytest.mark.parametrize("offset", [9, 10, 11, 12, 15])
def test_damaged_log_can_be_truncated(offset: int) -> None:
    """If the place to truncate cannot be found, the log ends at the damage before it."""
    log, storage = _filled(20)
    size = log.read(0, 1, 20, at_least_one=True).size
    _flip(storage, 10 * size)
    log.truncate_to(offset)
    end = log.log_end_offset
    assert end in (10, offset)
    assert storage.size(FILE) == log.size_bytes
    log.append_as_leader(batch_of(5), 0, now_timestamp_ms=0)
    log.append_as_leader(batch_of(6), 0, now_timestamp_ms=0)
    assert log.read(end, 1, end + 2, at_least_one=True).batches[0].base_offset == end


def test_externally_truncated_segment_raises_damaged_records() -> None:
    log, storage = _filled(20)
    storage.truncate(FILE, storage.size(FILE) // 2)
    with pytest.raises(DamagedRecords):
        list(log.batches())

"""The verification after a start reads each byte once, and tolerates changes in its pauses."""

import pytest

from minikafka.core.log.checking.verification import verify_and_repair
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.stored_segment import StoredSegment
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord


class CountingStorage(MemoryStorage):
    read_bytes = 0

    def read(self, name: str, position: int, size: int) -> list[memoryview]:
        data = b"".join(super().read(name, position, size))
        self.read_bytes += len(data)
        return [memoryview(data)]


class LogOfOneSegment:
    """The part of a log that the verification uses. Its batches are only in the file."""

    def __init__(self, value_bytes: int, count: int) -> None:
        self.storage = CountingStorage()
        self.segment = StoredSegment("orders-0", 0, self.storage, LogMemory(1 << 30))
        self.segments = [self.segment]
        self.unverified_below = count
        self.repaired: list[StoredSegment] = []
        self.repair_segment = self.repaired.append
        for offset in range(count):
            batch = build_batch([DecodedRecord(0, 1000, None, bytes(value_bytes))], base_offset=offset)
            self.storage.append(self.segment.name, bytes(batch.view))
            self.segment.append(batch)
        self.segment.evict_oldest_batches(count)


@pytest.mark.parametrize(("value_bytes", "count"), [(3000, 1500), (600_000, 8), (1_500_000, 3)])
def test_verification_reads_each_byte_once_whatever_the_size_of_the_batches(value_bytes: int, count: int) -> None:
    log = LogOfOneSegment(value_bytes, count)
    assert sum(verify_and_repair(log)) == log.segment.size
    assert log.repaired == []
    search_for_first_batch_bytes = 8192
    assert 0 <= log.storage.read_bytes - log.segment.size <= search_for_first_batch_bytes


@pytest.mark.parametrize("end", [0, 1, 5])
def test_truncation_during_a_pause_of_the_verification_is_not_taken_for_damage(end: int) -> None:
    log = LogOfOneSegment(300_000, 12)
    steps = verify_and_repair(log)
    next(steps)
    log.segment.truncate_to(end)
    log.storage.truncate(log.segment.name, log.segment.size)
    assert len(list(steps)) == max(end - 1, 0)
    assert log.repaired == []

"""What a disk still has of each log."""

from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import Batch, assign_offset_and_epoch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.sim.model.log_chains import intact_end_offsets


def batch(base_offset: int) -> Batch:
    """Return a stamped batch of one record."""
    made = build_batch([DecodedRecord(0, 0, None, b"v", ())])
    assign_offset_and_epoch(made, base_offset, 0)
    return made


class Disk(MemoryStorage):
    """A storage that the model can read, as it reads a simulated disk."""

    def content(self, name: str) -> bytes:
        """Return the bytes of a file."""
        return b"".join(self.read(name, 0, self.size(name)))


def disk() -> Disk:
    """Return a disk with four records in two files of one log, and another file."""
    storage = Disk()
    for name, offsets in ((0, (0, 1)), (2, (2, 3))):
        for offset in offsets:
            storage.append(f"t-0/{name:020}.log", batch(offset).view)
    storage.append("t-0/partition.metadata", b"version: 0")
    return storage


def test_intact_log_ends_after_its_last_batch() -> None:
    assert intact_end_offsets(disk()) == {"t-0": 4}


def test_valid_log_ends_before_a_torn_batch() -> None:
    storage = disk()
    storage.truncate(f"t-0/{0:020}.log", storage.size(f"t-0/{0:020}.log") - 1)
    assert intact_end_offsets(storage) == {"t-0": 1}


def test_valid_log_ends_before_a_missing_segment() -> None:
    storage = disk()
    storage.append(f"t-0/{5:020}.log", batch(5).view)
    assert intact_end_offsets(storage) == {"t-0": 4}


def test_valid_log_ends_before_a_batch_with_a_bad_checksum() -> None:
    storage = disk()
    data = bytearray(b"".join(storage.read(f"t-0/{2:020}.log", 0, storage.size(f"t-0/{2:020}.log"))))
    data[-1] ^= 1
    storage.truncate(f"t-0/{2:020}.log", 0)
    storage.append(f"t-0/{2:020}.log", bytes(data))
    assert intact_end_offsets(storage) == {"t-0": 3}

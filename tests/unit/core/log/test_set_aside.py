"""Records that leave a log without having expired stay on the disk, within two limits."""

import uuid
from contextlib import closing

import pytest

from minikafka.cluster.nodes.file_storage import FileStorage
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.values import BrokerConfig, LogConfig
from minikafka.core.log import set_aside
from minikafka.core.log.damage.damage_scan import valid_batches
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from tests.support.logs import own_messages

TOPIC = uuid.UUID(int=2**100)


@pytest.fixture
def storage(tmp_path):
    """Real files, because a broker in memory keeps nothing."""
    with closing(FileStorage(tmp_path)) as files:
        yield files


def filled_log(storage, name="t-0", memory=None):
    """Return a log with the committed offsets 0 to 9, three in each segment."""
    claim_directory_for_topic(storage, name, TOPIC)
    config = LogConfig.resolve(BrokerConfig.parse(1, {}), {"internal.segment.bytes": "600"})
    place = TopicPartition("t", int(name[-1]))
    log = PartitionLog(place, TOPIC, config, storage, name=name, memory=memory)
    for _ in range(10):
        batch = build_batch([DecodedRecord(-1, 1, None, name.encode() * 40)])
        log.append_as_leader(batch, 0, now_timestamp_ms=1)
    log.advance_high_watermark(10)
    return log


def kept(storage, log_name="t-0"):
    """Return the offsets of the batches that are set aside."""
    names = storage.list(f"set-aside/{log_name}/")
    files = [b"".join(storage.read(name, 0, storage.size(name))) for name in names]
    return sorted(batch.base_offset for file in files for batch in valid_batches(file))


@pytest.mark.wide
@pytest.mark.parametrize("memory_bytes", [None, 200])
@pytest.mark.parametrize("method", ["truncate_to", "truncate_fully"])
@pytest.mark.parametrize("offset", [0, 3, 4, 9, 10])
def test_truncated_records_are_saved_in_a_backup_directory(storage, caplog, method, offset, memory_bytes):
    log = filled_log(storage, memory=memory_bytes and LogMemory(memory_bytes, 100, 200))
    getattr(log, method)(offset)
    assert (log.log_end_offset, kept(storage)) == (offset, list(range(offset, 10)))
    assert len(own_messages(caplog)) == (offset < 10)
    assert all(f"committed offsets {offset} to 9 of t-0" in line for line in own_messages(caplog))


@pytest.mark.parametrize(
    ("known_end", "removed"),
    [
        (0, "the offsets 10 to 15 of t-0"),
        (13, "the committed offsets 10 to 12 of t-0, and the offsets 13 to 15 after them"),
        (16, "the committed offsets 10 to 15 of t-0"),
    ],
)
def test_message_names_all_removed_offsets_and_those_that_any_replica_saw_committed(caplog, known_end, removed):
    """Offset 11 is in the middle of a batch, which is removed whole."""
    caplog.set_level("DEBUG", "minikafka")
    config = LogConfig.resolve(BrokerConfig.parse(1, {}), {})
    log = PartitionLog(
        TopicPartition("t", 0), TOPIC, config, MemoryStorage(), name="t-0", committed_end=lambda log: known_end
    )
    for count in (10, 3, 3):
        batch = build_batch([DecodedRecord(offset, 1, None, b"tea") for offset in range(count)])
        log.append_as_leader(batch, 0, now_timestamp_ms=1)
    log.truncate_to(11)
    assert own_messages(caplog) == [f"removed {removed}, to follow the log of another replica."]


def test_deleted_records_and_topics_are_not_backed_up(storage):
    log = filled_log(storage)
    log.advance_log_start(6)
    log.truncate_fully(20)
    log.delete()
    assert storage.list("") == []


def test_in_memory_log_keeps_no_backup_of_truncated_records(caplog):
    filled_log(storage := MemoryStorage()).truncate_to(5)
    assert not storage.list("set-aside")
    assert "recover" not in caplog.text


def test_directory_holding_another_partitions_log_is_backed_up_under_that_partitions_name(storage):
    """The topic id is the same, so only the label's third line shows the mistake."""
    filled_log(storage, "t-1")
    for name in storage.list("t-1/"):
        storage.rename(name, name.replace("t-1", "t-0"))
    claim_directory_for_topic(storage, "t-0", TOPIC)
    assert (storage.list("t-0/"), kept(storage, "t-1")) == (["t-0/partition.metadata"], [*range(10)])


def test_damaged_partition_metadata_is_not_mistaken_for_another_partition(storage):
    """The name in the label has a checksum."""
    filled_log(storage)
    label = b"".join(storage.read("t-0/partition.metadata", 0, 1000))
    storage.truncate("t-0/partition.metadata", 0)
    storage.append("t-0/partition.metadata", label.replace(b"t-0", b"t-1"))
    claim_directory_for_topic(storage, "t-0", TOPIC)
    assert kept(storage, "t-1") == kept(storage) == []


def test_backup_files_expire_by_age_and_total_size(storage, monkeypatch):
    """A user's file in the directory stays."""
    storage.append("set-aside/t-0/notes.txt", b"a user's file")
    for at_ms in (1, 2, 3):
        storage.append("t-0/file", bytes(10))
        set_aside.set_aside_file_tails(storage, "t-0", [("t-0/file", None)], at_ms)

    def left_at(now_ms):
        set_aside.delete_expired_set_aside_files(storage, now_ms)
        return [set_aside.parse_set_aside_timestamp_ms(name) for name in storage.list("")]

    assert left_at(set_aside.KEPT_MS + 1) == [1, 2, 3, None]
    assert left_at(set_aside.KEPT_MS + 2) == [2, 3, None]
    monkeypatch.setattr(storage, "size", lambda name: 6 << 30)  # as if each file were that large
    assert left_at(4) == [3, None]

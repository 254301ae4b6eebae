"""A broker finds damage on its disk before it registers."""

import logging

import pytest

from minikafka.core.base.ids import METADATA_PARTITION
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.clean_shutdown import LogExtent, write_clean_shutdown
from minikafka.core.log.directory import missing_records_marker_name
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.stored_logs import StoredLogs
from tests.support.builders import PARTITION, TOPIC_ID, append, log_config, open_log
from tests.support.logs import own_messages

FIRST = "orders-0/00000000000000000000.log"
METADATA = "__cluster_metadata-0/00000000000000000000.log"


def _metadata_log(storage: MemoryStorage) -> PartitionLog:
    name = str(METADATA_PARTITION)
    return PartitionLog(METADATA_PARTITION, TOPIC_ID, log_config(), storage, name=name)


def _stopped(*, clean: bool = True) -> MemoryStorage:
    """Return the disk of a broker with three batches in `orders` and one of metadata."""
    storage = MemoryStorage()
    logs = [open_log(storage, segment_bytes=200), _metadata_log(storage)]
    for count in (2, 2, 2):
        append(logs[0], count)
    append(logs[1])
    logs[0].advance_high_watermark(4)
    for log in logs:
        log.flush()
    if clean:
        write_clean_shutdown(storage, 7, {log.name: log.extent_for_clean_shutdown for log in logs})
    return storage


def _change(storage: MemoryStorage, name: str, position: int) -> None:
    """Change one byte of a file."""
    data = bytearray(b"".join(storage.read(name, 0, storage.size(name))))
    data[position] ^= 1
    storage.delete(name)
    storage.append(name, data)


def _segments(storage: MemoryStorage) -> list[str]:
    return [name for name in storage.list("orders-0/") if name.endswith(".log")]


def test_clean_shutdown_preserves_broker_epoch_and_high_watermark() -> None:
    storage = _stopped()
    stored = StoredLogs(storage)
    assert stored.previous_broker_epoch == 7
    segments = stored.take_loaded_segments("orders-0", TOPIC_ID)
    log = PartitionLog(PARTITION, TOPIC_ID, log_config(), storage, name="orders-0", segments=segments)
    assert (log.high_watermark, log.log_end_offset) == (4, 6)
    assert stored.take_loaded_segments("orders-0", TOPIC_ID) is None
    assert StoredLogs(storage).previous_broker_epoch == -1


def test_previous_broker_epoch_is_minus_one_after_an_unclean_shutdown() -> None:
    assert StoredLogs(_stopped(clean=False)).previous_broker_epoch == -1


def test_damaged_byte_is_reported_without_marking_the_shutdown_unclean(caplog: pytest.LogCaptureFixture) -> None:
    """The message has the file, the position and the offset."""
    storage = _stopped()
    _change(storage, _segments(storage)[0], 65)
    with caplog.at_level(logging.WARNING):
        assert StoredLogs(storage).previous_broker_epoch == 7
    assert f"{FIRST} is damaged at byte 0" in caplog.text
    assert "offsets 0 to 1 are unreadable" in caplog.text


@pytest.mark.parametrize("segment", [0, -1])
def test_missing_segment_does_not_mark_the_shutdown_unclean(segment: int, caplog: pytest.LogCaptureFixture) -> None:
    """A missing segment is logged, even the last one, and the shutdown counts as clean."""
    storage = _stopped()
    storage.delete(_segments(storage)[segment])
    assert StoredLogs(storage).previous_broker_epoch == 7
    assert "orders-0" in caplog.text


def test_missing_directory_does_not_mark_the_shutdown_unclean(caplog: pytest.LogCaptureFixture) -> None:
    storage = _stopped()
    for name in storage.list("orders-0/"):
        storage.delete(name)
    assert StoredLogs(storage).previous_broker_epoch == 7
    assert "offsets 4 to 5 are unreadable" in caplog.text


def test_bytes_after_the_last_batch_do_not_mark_the_shutdown_unclean() -> None:
    """The log has all its records."""
    storage = _stopped()
    storage.append(_segments(storage)[-1], b"\n")
    assert StoredLogs(storage).previous_broker_epoch == 7


@pytest.mark.parametrize("is_damaged", [False, True])
def test_log_shorter_than_at_shutdown_makes_the_shutdown_unclean(is_damaged: bool) -> None:
    """A user may have copied in the files of a lagging replica."""
    storage = _stopped()
    write_clean_shutdown(storage, 7, {"orders-0": LogExtent(4, 8, 1, 1)})
    if is_damaged:
        _change(storage, _segments(storage)[0], 65)
    assert StoredLogs(storage).previous_broker_epoch == -1


def test_shutdown_counts_as_unclean_if_a_damaged_log_has_no_recorded_end_offset() -> None:
    """The damage may have removed its last offsets, too."""
    storage = _stopped()
    write_clean_shutdown(storage, 7, {})
    _change(storage, _segments(storage)[0], 65)
    assert StoredLogs(storage).previous_broker_epoch == -1


def test_recorded_log_end_offset_survives_a_broker_run_that_never_opens_the_log() -> None:
    """The next start still finds that the last file is missing."""
    storage = _stopped()
    write_clean_shutdown(storage, 8, StoredLogs(storage).unopened)
    storage.delete(_segments(storage)[-1])
    stored = StoredLogs(storage)
    segments = stored.take_loaded_segments("orders-0", TOPIC_ID)
    assert segments is not None
    assert (segments.active.next_offset, stored.unopened) == (6, {})


def test_last_batch_checksum_mismatch_at_startup_marks_the_shutdown_unclean() -> None:
    """Two logs of equal length differ in the checksum of their last batch."""
    storage = _stopped()
    extent = LogExtent(4, 6, sum(map(storage.size, _segments(storage))), 1)
    write_clean_shutdown(storage, 7, {"orders-0": extent})
    assert StoredLogs(storage).previous_broker_epoch == -1


@pytest.mark.parametrize("clean", [True, False])
def test_broker_without_its_metadata_log_does_not_start(clean: bool) -> None:
    """It would be an empty cluster beside existing data; a second attempt fails, too."""
    storage = _stopped(clean=clean)
    storage.delete(METADATA)
    for _ in range(2):
        with pytest.raises(DamagedFile, match="__cluster_metadata-0"):
            StoredLogs(storage)


def test_damaged_metadata_log_fails_startup_and_is_not_modified() -> None:
    """The user may be able to restore it."""
    storage = _stopped()
    _change(storage, METADATA, 65)
    size = storage.size(METADATA)
    for _ in range(2):
        with pytest.raises(DamagedFile, match=r"0\.log is damaged at byte 0"):
            StoredLogs(storage)
    assert storage.size(METADATA) == size


def test_torn_tail_of_the_metadata_log_is_removed_after_a_crash() -> None:
    """A power loss during an append leaves one; nothing durable is missing."""
    storage = _stopped(clean=False)
    log = _metadata_log(storage)
    size = storage.size(METADATA)
    append(log)
    storage.lose_unflushed(lambda lost: 20)
    assert storage.size(METADATA) == size + 20
    StoredLogs(storage)
    assert storage.size(METADATA) == size


@pytest.mark.parametrize("start", [1, 2, 4, 6])
def test_deleted_segments_are_not_reported_as_damage(start: int, caplog: pytest.LogCaptureFixture) -> None:
    storage = _stopped(clean=False)
    log = open_log(storage, segment_bytes=200)
    log.advance_high_watermark(6)
    log.advance_log_start(start)
    StoredLogs(storage)
    assert not bool(storage.size(missing_records_marker_name("orders-0")))
    assert not own_messages(caplog)

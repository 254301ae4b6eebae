"""The file that records a clean shutdown: the broker epoch in which all logs were flushed.

A broker deletes it at start, before it accepts records. If the file exists, the broker wrote
nothing since that shutdown, and its logs must still match the file. Counterpart:
CleanShutdownFileHandler, with its file name and fields, and recovery-point-offset-checkpoint,
replication-offset-checkpoint. KIP-966.
"""

from collections.abc import Mapping

import msgspec
from msgspec import Struct

from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId
from minikafka.core.log.checkpoint import read_whole_file, write_checkpoint
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import crc32c

UNKNOWN_EPOCH = -1

_FILE = ".kafka_cleanshutdown"
_VERSION = 0


class LogExtent(Struct, frozen=True):
    """The offsets and the size of a log at shutdown, and the checksum of its last batch.

    Records of earlier releases lack the fields that have a default.

    Attributes:
        segments: base offset, end offset and size of each.
    """

    high_watermark: Offset
    log_end_offset: Offset
    size: int
    checksum: int
    topic_id: TopicId | None = None
    log_start_offset: Offset = 0
    epochs: tuple[tuple[LeaderEpoch, Offset], ...] = ()
    segments: tuple[tuple[Offset, Offset, int], ...] = ()


class CleanShutdown(msgspec.Struct, frozen=True, rename="camel"):
    """The record of a clean shutdown; release 0.1.0 did not write `logs`."""

    version: int
    broker_epoch: int
    logs: Mapping[str, LogExtent] = {}
    checksum: int | None = None


def write_clean_shutdown(storage: Storage, broker_epoch: int, logs: Mapping[str, LogExtent]) -> None:
    """Record a clean shutdown with this broker epoch and these logs. Flush the logs first."""
    record = CleanShutdown(_VERSION, broker_epoch, logs, _checksum(broker_epoch, logs))
    write_checkpoint(storage, _FILE, msgspec.json.encode(record).decode())


def read_clean_shutdown(storage: Storage) -> CleanShutdown | None:
    """Return the record of the last shutdown; None if it was not clean or is not readable."""
    try:
        record = msgspec.json.decode(read_whole_file(storage, _FILE), type=CleanShutdown)
    except msgspec.MsgspecError, UnicodeDecodeError:
        return None
    is_whole = record.checksum in (None, _checksum(record.broker_epoch, record.logs))
    return record if record.version == _VERSION and is_whole else None


def _checksum(broker_epoch: int, logs: Mapping[str, LogExtent]) -> int:
    return crc32c(memoryview(msgspec.json.encode((broker_epoch, logs))))


def delete_clean_shutdown_file(storage: Storage) -> None:
    """Delete the record, because the broker runs again."""
    storage.delete(_FILE)

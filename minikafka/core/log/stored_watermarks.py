"""The high watermarks that a running broker stores, so that they survive a crash.

The file is some seconds old at a crash. Meanwhile a topic can be created again, or an unclean
election can replace records. So each entry has the topic id and the leader epoch of its last
committed record, which Kafka's `replication-offset-checkpoint` lacks. Counterpart:
ReplicaManager.checkpointHighWatermarks.
"""

from collections.abc import Mapping

import msgspec

from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId
from minikafka.core.log.checkpoint import read_whole_file, write_checkpoint
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import crc32c

_FILE = "high-watermark-checkpoint"


class StoredWatermark(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A high watermark, and the leader epoch of the record before it."""

    topic_id: TopicId
    offset: Offset
    leader_epoch: LeaderEpoch

    def high_watermark_for_log(self, epochs: EpochCache, log_end_offset: Offset) -> Offset:
        """Return the high watermark of a reopened log; 0 if the log has other records now."""
        if log_end_offset < self.offset:  # a power loss has removed the end
            return log_end_offset if epochs.latest_epoch <= self.leader_epoch else 0
        return self.offset if epochs.epoch_of(self.offset - 1) == self.leader_epoch else 0


def write_watermarks(storage: Storage, watermarks: Mapping[str, StoredWatermark]) -> None:
    """Store the high watermarks durably, by the names of their logs."""
    entries = msgspec.json.encode(watermarks)
    write_checkpoint(storage, _FILE, _checksum(entries) + b"\n" + entries)


def read_watermarks(storage: Storage) -> dict[str, StoredWatermark]:
    """Return the stored high watermarks; none if the file is missing or damaged."""
    checksum, _, entries = read_whole_file(storage, _FILE).partition(b"\n")
    if checksum.strip() != _checksum(entries) or not entries:
        return {}
    return msgspec.json.decode(entries, type=dict[str, StoredWatermark])


def _checksum(entries: bytes) -> bytes:
    return b"%d" % crc32c(memoryview(entries))

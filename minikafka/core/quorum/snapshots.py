"""Snapshots of the metadata log: files that replace all records below an offset.

Those records may then be deleted, and a new or lagging follower fetches the snapshot instead.
Names and format are Kafka's: batches, starting with a header record and ending with a footer
record. Counterparts: org.apache.kafka.snapshot, KafkaMetadataLog. KIP-630.

Rules of this file
    snapshot-of-committed: A snapshot covers only committed records, and ends between two
        batches.
    snapshot-whole-or-absent: A snapshot gets its final name only when all of it is durable.

Whether a fetcher needs a snapshot depends on where its log diverges from the leader's. The rule
is that of partitions (KIP-101, KIP-279), applied in Fetch (KIP-595). Counterpart:
ReplicatedLog.validateOffsetAndEpoch.
"""

import re
from bisect import insort
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from minikafka.core.base.errors import ErrorCode, KafkaError, QuorumDataLost
from minikafka.core.base.ids import NO_LEADER_EPOCH, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import Storage
from minikafka.core.quorum.batches import build_payload_batch
from minikafka.core.quorum.control import ControlType, build_control_batch, control_types, snapshot_header_or_footer
from minikafka.core.records.batch import HEADER_BYTES, Batch, assign_offset_and_epoch, check_crc, split_batches
from minikafka.core.records.record_parser import DecodedRecord, decode_records

_NAME = re.compile(r"(\d{20})-(\d{10})\.checkpoint")
_PARTIAL_SUFFIX = ".part"
_BATCH_RECORDS = 1000


class SnapshotId(NamedTuple):
    """Identifies a snapshot by the exclusive end and the last epoch of the records it covers."""

    end_offset: Offset
    epoch: int


class SnapshotStore:
    """The snapshots of one node, as files beside its metadata log.

    Args:
        storage: the storage of the node.
        directory: the directory of the metadata log.
    """

    __slots__ = ("_directory", "_ids", "_storage")

    def __init__(self, storage: Storage, directory: str) -> None:
        self._storage = storage
        self._directory = directory
        self._ids: list[SnapshotId] = []
        for name in storage.list(f"{directory}/"):
            file_name = name.removeprefix(f"{directory}/")
            match = _NAME.fullmatch(file_name)
            if match is not None:
                self._ids.append(SnapshotId(int(match[1]), int(match[2])))
            elif _NAME.fullmatch(file_name.removesuffix(_PARTIAL_SUFFIX)) is not None:
                storage.delete(name)  # incomplete
        self._ids.sort()

    @property
    def ids(self) -> Sequence[SnapshotId]:
        """All snapshots, the oldest first."""
        return tuple(self._ids)

    @property
    def earliest(self) -> SnapshotId | None:
        """The oldest snapshot, or None; if records were deleted, the log starts at its end."""
        return self._ids[0] if self._ids else None

    @property
    def latest(self) -> SnapshotId | None:
        """The newest snapshot, or None."""
        return self._ids[-1] if self._ids else None

    def size(self, snapshot: SnapshotId) -> int:
        """Return the size in bytes, or 0 if the snapshot does not exist."""
        return self._storage.size(self._file_name(snapshot))

    def read(self, snapshot: SnapshotId, position: int, max_bytes: int) -> bytes:
        """Return a piece of a snapshot.

        Raises:
            KafkaError: SNAPSHOT_NOT_FOUND, or POSITION_OUT_OF_RANGE outside of it.
        """
        if snapshot not in self._ids:
            raise KafkaError(ErrorCode.SNAPSHOT_NOT_FOUND)
        if not 0 <= position < self.size(snapshot):
            raise KafkaError(ErrorCode.POSITION_OUT_OF_RANGE)
        return b"".join(self._storage.read(self._file_name(snapshot), position, max_bytes))

    def last_timestamp_ms(self, snapshot: SnapshotId) -> int:
        """Return the wall-clock time of the last batch that the snapshot covers."""
        header = b"".join(self._storage.read(self._file_name(snapshot), 0, HEADER_BYTES))
        return Batch(memoryview(header)).max_timestamp_ms

    def batches(self, snapshot: SnapshotId) -> list[Batch]:
        """Return a whole snapshot; raise KafkaError if it is corrupt."""
        size = self.size(snapshot)
        return _parse_snapshot(b"".join(self._storage.read(self._file_name(snapshot), 0, size)))

    def write(self, snapshot: SnapshotId, data: bytes) -> None:
        """Store a snapshot durably, unless it exists already.

        Raises:
            KafkaError: CORRUPT_MESSAGE if `data` is not a complete snapshot.
        """
        if snapshot in self._ids:
            return
        _parse_snapshot(data)
        name = self._file_name(snapshot)
        self._storage.append(name + _PARTIAL_SUFFIX, data)
        self._storage.fsync(name + _PARTIAL_SUFFIX)
        self._storage.rename(name + _PARTIAL_SUFFIX, name)
        insort(self._ids, snapshot)

    def delete(self, snapshot: SnapshotId) -> None:
        """Delete a snapshot that a later one replaces."""
        self._storage.delete(self._file_name(snapshot))
        self._ids.remove(snapshot)

    def _file_name(self, snapshot: SnapshotId) -> str:
        return f"{self._directory}/{snapshot.end_offset:020}-{snapshot.epoch:010}.checkpoint"


def encode_snapshot(
    payloads: Sequence[bytes], snapshot: SnapshotId, last_timestamp_ms: int, control: Iterable[DecodedRecord] = ()
) -> bytes:
    """Return the content of a snapshot.

    Args:
        payloads: metadata records that produce the same state as all records it covers.
        last_timestamp_ms: wall-clock time of the last batch that it covers.
        control: records to put after the header, such as the voters.
    """
    header = snapshot_header_or_footer(ControlType.SNAPSHOT_HEADER, last_timestamp_ms)
    batches = [build_control_batch([header, *control])]
    for start in range(0, len(payloads), _BATCH_RECORDS):
        some = payloads[start : start + _BATCH_RECORDS]
        batches.append(build_payload_batch(some, last_timestamp_ms))
    batches.append(build_control_batch([snapshot_header_or_footer(ControlType.SNAPSHOT_FOOTER, last_timestamp_ms)]))
    offset = 0
    for batch in batches:
        assign_offset_and_epoch(batch, offset, snapshot.epoch)
        offset = batch.next_offset
    return b"".join(batch.view for batch in batches)


def snapshot_payloads(batches: Iterable[Batch]) -> list[bytes]:
    """Return the metadata records in the batches of a snapshot."""
    return [record.value or b"" for batch in batches if not batch.is_control for record in decode_records(batch)]


def _parse_snapshot(data: bytes) -> list[Batch]:
    """Return the batches of a snapshot; raise KafkaError CORRUPT_MESSAGE if it is incomplete."""
    batches = split_batches(memoryview(bytearray(data)))
    for batch in batches:
        check_crc(batch)
    ends = [control_types(batch) for batch in (*batches[:1], *batches[-1:])]
    if len(ends) != 2 or ends[0][:1] != [ControlType.SNAPSHOT_HEADER] or ends[1][-1:] != [ControlType.SNAPSHOT_FOOTER]:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, "the snapshot has no header or no footer")
    return batches


def last_epoch(log: PartitionLog, snapshots: SnapshotStore) -> int:
    """Return the epoch of the last record in the log, or of the latest snapshot if it is empty."""
    if log.last_epoch == NO_LEADER_EPOCH and snapshots.latest is not None:
        return snapshots.latest.epoch
    return log.last_epoch


def find_log_divergence(
    log: PartitionLog, snapshots: SnapshotStore, fetch_offset: Offset, last_fetched_epoch: int
) -> tuple[int, Offset] | SnapshotId | None:
    """Return where the leader's log and a fetcher's diverge, or None if they do not.

    Args:
        log: the leader's.
        snapshots: the leader's.
        fetch_offset: the fetcher's log end offset, exclusive.
        last_fetched_epoch: the epoch of the fetcher's last batch; -1 if not given.

    Returns:
        (epoch, end offset) up to which the logs may agree, or a snapshot to install if they
            diverge before the start of the leader's log.
    """
    end = log.log_end_offset
    start = log.log_start_offset
    first = snapshots.earliest
    if first is not None and snapshots.latest is not None:
        # Below the log start, only the oldest snapshot's epoch is left to compare with.
        parts_at_start = fetch_offset == start and last_fetched_epoch != first.epoch
        known = last_fetched_epoch != NO_LEADER_EPOCH
        if fetch_offset < start or (start > 0 and (parts_at_start or (known and last_fetched_epoch < first.epoch))):
            return snapshots.latest
    if last_fetched_epoch == NO_LEADER_EPOCH:
        return (log.last_epoch, end) if fetch_offset > end else None
    if start > 0 and fetch_offset == start:
        return None  # the snapshot covers everything below it
    epoch, epoch_end = log.epochs.end_offset_for(last_fetched_epoch, end)
    if epoch == NO_LEADER_EPOCH:
        return last_epoch(log, snapshots), end
    if epoch == last_fetched_epoch and fetch_offset <= epoch_end:
        return None
    return epoch, epoch_end


def is_log_behind_snapshot(log: PartitionLog, snapshots: SnapshotStore, snapshot: SnapshotId) -> bool:
    """Return True if a log lacks records that `snapshot` covers."""
    own = last_epoch(log, snapshots)
    return own < snapshot.epoch or (own == snapshot.epoch and log.log_end_offset < snapshot.end_offset)


def follower_truncation_offset(log: PartitionLog, epoch: int, end_offset: Offset) -> Offset:
    """Return where a follower truncates its log if the leader reports this divergence.

    Raises:
        QuorumDataLost: that is below the high watermark, so the leader lacks committed records
            (KAFKA-12460).
    """
    own_epoch, own_end = log.epochs.end_offset_for(epoch, log.log_end_offset)
    target = min(own_end, end_offset) if own_epoch == epoch else max(own_end, 0)
    if target < log.high_watermark:
        raise QuorumDataLost(f"the controller lacks the committed metadata from offset {target} on")
    return target

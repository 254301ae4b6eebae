"""The offset of a log from which a start has to read it, with the state up to there.

A recovery point is a producer snapshot, which has the offset in its name. Before it is written,
everything below that offset is flushed, and so are the indexes, the aborted transactions and the
leader epochs. Apache Kafka reads and writes the same files, but has the offset itself in
`recovery-point-offset-checkpoint`.

Logs in memory have no recovery points.

Kafka stores the last batch of each producer, and this broker needs the last five. So a producer can
have several entries. The last one is Kafka's, and Kafka uses only that one. Those before it have one
batch each, or the last marker, with an offset delta of -1. Counterpart: ProducerStateManager.
"""

from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.checkpoint import read_checkpoint, read_whole_file, write_checkpoint
from minikafka.core.log.files.aborted_transactions import AbortedTransaction
from minikafka.core.log.files.offset_checkpoints import decode_epoch_checkpoint, encode_epoch_checkpoint
from minikafka.core.log.files.producer_snapshot import (
    SnapshotProducer,
    decode_producer_snapshot,
    encode_producer_snapshot,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.core.log.producer_state import ProducerEntry, ProducerStates
from minikafka.core.log.segment import segment_name
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_aborts import read_aborted_transactions

_MARKER = -1
_SEQUENCE_MAX = 2**31 - 1
logger = BrokerLogger(__name__)

_SNAPSHOT = ".snapshot"
_ABORTED = ".txnindex"
_EPOCHS = "leader-epoch-checkpoint"


def producer_snapshot_entries(producers: ProducerStates) -> Iterator[SnapshotProducer]:
    """Yield the entries of a snapshot."""
    for producer_id, entry in producers.entries.items():
        epoch = entry.producer_epoch
        coordinator = entry.coordinator_epoch
        batches = list(entry.batches)
        last = batches[-1] if batches else (-1, -1, -1, -1, -1)
        has_marker = last[3:] != (entry.last_offset, entry.last_timestamp_ms)
        for _, sequence, first, offset, time in batches if has_marker else batches[:-1]:
            yield SnapshotProducer(
                producer_id=producer_id,
                producer_epoch=epoch,
                last_sequence=sequence,
                last_offset=offset,
                offset_delta=offset - first,
                timestamp_ms=time,
                coordinator_epoch=coordinator,
                transaction_start=-1,
            )
        time = entry.last_timestamp_ms
        if has_marker:
            yield SnapshotProducer(
                producer_id=producer_id,
                producer_epoch=epoch,
                last_sequence=-1,
                last_offset=entry.last_offset,
                offset_delta=_MARKER,
                timestamp_ms=time,
                coordinator_epoch=coordinator,
                transaction_start=-1,
            )
        opened = -1 if entry.transaction_start is None else entry.transaction_start
        yield SnapshotProducer(
            producer_id=producer_id,
            producer_epoch=epoch,
            last_sequence=last[1],
            last_offset=last[3],
            offset_delta=last[3] - last[2],
            timestamp_ms=time,
            coordinator_epoch=coordinator,
            transaction_start=opened,
        )


def restore_producers(entries: Iterable[SnapshotProducer], aborted: Iterable[AbortedTransaction]) -> ProducerStates:
    """Return the producers of a snapshot.

    Args:
        aborted: the aborted transactions of the log, in the order of their markers.
    """
    by_producer: dict[int, list[SnapshotProducer]] = {}
    for snapshot_entry in entries:
        by_producer.setdefault(snapshot_entry.producer_id, []).append(snapshot_entry)
    states = ProducerStates()
    for producer_id, parts in by_producer.items():
        states.entries[producer_id] = _restore_producer(parts)
    starts = [entry.transaction_start for entry in states.entries.values()]
    for start in sorted(offset for offset in starts if offset is not None):
        states.transactions.begin_transaction(start)
    states.transactions.restore_aborted_transactions(aborted)
    return states


def _restore_producer(parts: list[SnapshotProducer]) -> ProducerEntry:
    last = parts[-1]
    entry = ProducerEntry()
    entry.producer_epoch = last.producer_epoch
    entry.coordinator_epoch = last.coordinator_epoch
    entry.last_sequence = last.last_sequence
    entry.last_timestamp_ms = last.timestamp_ms
    entry.transaction_start = None if last.transaction_start < 0 else last.transaction_start
    has_marker = len(parts) > 1 and parts[-2].offset_delta == _MARKER
    entry.last_offset = parts[-2].last_offset if has_marker else last.last_offset
    for part in parts[:-2] if has_marker else parts:
        if part.last_offset >= 0:
            sequence = part.last_sequence
            first = sequence if sequence < 0 else (sequence - part.offset_delta) & _SEQUENCE_MAX
            offset = part.last_offset - part.offset_delta
            entry.batches.append((first, sequence, offset, part.last_offset, part.timestamp_ms))
    return entry


class RecoveryPoint(NamedTuple):
    """The state of a log up to an offset."""

    offset: Offset
    epochs: list[tuple[LeaderEpoch, Offset]]
    producers: ProducerStates


def read_latest_recovery_point(
    storage: Storage, log_name: str, end_offset: Offset | None = None
) -> RecoveryPoint | None:
    """Return the last readable recovery point up to `end_offset`, or None."""
    names = storage.list(f"{log_name}/")
    reported = ""
    for offset in reversed([*offsets_in_file_names(names, _SNAPSHOT)]):
        if end_offset is not None and offset > end_offset:
            continue
        try:
            return _read_recovery_point(storage, log_name, offset, names)
        except UnreadableFile as error:
            if str(error) != reported:
                reported = str(error)
                logger.warning("%s. This broker builds it again from the log.", reported)
            storage.delete(segment_name(log_name, offset, _SNAPSHOT))
    return None


def write_recovery_point(
    storage: Storage,
    log_name: str,
    offset: Offset,
    epochs: Iterable[tuple[LeaderEpoch, Offset]],
    producers: ProducerStates,
) -> None:
    """Write a recovery point durably. The log and its indexes must be durable up to `offset`."""
    name = f"{log_name}/{_EPOCHS}"
    text = encode_epoch_checkpoint(epochs)
    if text != read_checkpoint(storage, name):
        write_checkpoint(storage, name, text)
    data = encode_producer_snapshot(list(producer_snapshot_entries(producers)))
    write_checkpoint(storage, segment_name(log_name, offset, _SNAPSHOT), data)


def delete_recovery_points(
    storage: Storage, log_name: str, from_offset: Offset, to_offset: Offset | None = None
) -> None:
    """Delete the recovery points from one offset on, up to another one, inclusive."""
    for offset in offsets_in_file_names(storage.list(f"{log_name}/"), _SNAPSHOT):
        if from_offset <= offset and (to_offset is None or offset <= to_offset):
            storage.delete(segment_name(log_name, offset, _SNAPSHOT))


def delete_orphan_indexes(storage: Storage, log_name: str, base_offsets: Collection[Offset]) -> None:
    """Delete the indexes of segments that are gone; `base_offsets` are those of the others."""
    names = storage.list(f"{log_name}/")
    for suffix in (".index", ".timeindex", _ABORTED):
        for offset in offsets_in_file_names(names, suffix):
            if offset not in base_offsets:
                storage.delete(segment_name(log_name, offset, suffix))


def _read_recovery_point(storage: Storage, log_name: str, offset: Offset, names: list[str]) -> RecoveryPoint:
    name = segment_name(log_name, offset, _SNAPSHOT)
    entries = decode_producer_snapshot(read_whole_file(storage, name), name)
    aborted = read_aborted_transactions(storage, log_name, list(offsets_in_file_names(names, ".log")), offset)
    name = f"{log_name}/{_EPOCHS}"
    epochs = decode_epoch_checkpoint(read_checkpoint(storage, name) or "", name)
    return RecoveryPoint(
        offset, [(epoch, start) for epoch, start in epochs if start < offset], restore_producers(entries, aborted)
    )


def offsets_in_file_names(names: Iterable[str], suffix: str) -> Iterator[Offset]:
    """Yield the offsets in the names of the files with a suffix."""
    for name in names:
        offset = name[name.rfind("/") + 1 :].removesuffix(suffix)
        if name.endswith(suffix) and len(offset) == 20 and offset.isdecimal():
            yield int(offset)

"""Loads the segments of a log from its storage, and removes corrupt data.

Keeps the longest prefix of complete batches with a correct CRC, offsets without gaps and epochs
that never decrease. A power loss may leave a torn tail (KAFKA-3919, KAFKA-10471). Compaction
leaves gaps and removes the first batches of epochs, so files beside the segments store the
offset that it reached and the epochs up to that offset. Counterparts: LogLoader,
LogSegment.recover.

A broker first turns the damage that is not a torn tail into holes (`checking/mended_start.py`).

Rules of this file
    corrupt-tail-removed: A torn or corrupt batch is removed, with everything after it.
"""

from collections.abc import Callable, Iterable, Sequence

from msgspec import Struct

from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset, TopicPartition
from minikafka.core.log.checkpoint import DamagedFile, read_checkpoint, write_checkpoint
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.file_batches import read_valid_batches
from minikafka.core.log.files.offset_checkpoints import decode_offset_checkpoint, encode_offset_checkpoint
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.core.log.segment import REPLACEMENT_SUFFIX, Segment, segment_base_offset
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import PREFIX_BYTES, Batch, crc32c

_LOG_START_FILE = "log-start-offset-checkpoint"
# An entry in Kafka's format that no topic can have. Followers adopt the log start offset of their
# leader, so a wrong digit would delete records on all replicas.
_CHECKSUM = TopicPartition("crc32c:", 0)
_COMPACTED_FILE = "compaction-checkpoint"
_COMPACTED_FILE_OF_0_1 = "leader-epoch-checkpoint"

type _Epochs = Sequence[tuple[LeaderEpoch, Offset]]


class DiscardedTail(Struct, frozen=True):
    """The end of a file that recovery removes, because it is torn, corrupt or does not follow."""

    file: str
    position: int
    size: int
    next_offset: Offset  # of the log, at this position
    is_torn: bool  # nothing readable follows, as after a power loss


def load_segments(
    storage: Storage, log_name: str, compacted_end_offset: Offset, new_segment: Callable[[Offset], Segment]
) -> tuple[list[Segment], list[DiscardedTail]]:
    """Return the valid segments of the log, oldest first, and the parts that do not belong to it.

    Delete the new file of an unfinished compaction. `remove_discarded_tails` removes the other parts.

    Args:
        new_segment: returns an empty segment with a base offset.
    """
    segments: list[Segment] = []
    lost: list[DiscardedTail] = []
    sound = True
    last_epoch = NO_LEADER_EPOCH
    for name in storage.list(f"{log_name}/"):
        base_offset = segment_base_offset(name)
        if base_offset is None:
            if segment_base_offset(name.removesuffix(REPLACEMENT_SUFFIX)) is not None:
                storage.delete(name)
            continue
        end = segments[-1].next_offset if segments else base_offset
        if sound and base_offset < end <= compacted_end_offset:
            continue  # compacted into the segment before it
        if not sound or (base_offset != end and not end < base_offset <= compacted_end_offset):
            sound = False
            lost.append(DiscardedTail(name, 0, storage.size(name), end, is_torn=False))
            continue
        segment = new_segment(base_offset)
        last_epoch = load_batches(storage, segment, last_epoch, compacted_end_offset)
        size = storage.size(name)
        if segment.size < size:
            sound = False
            is_torn = not _is_followed_by_valid_batch(storage, name, segment.size)
            lost.append(DiscardedTail(name, segment.size, size - segment.size, segment.next_offset, is_torn))
        segments.append(segment)
    return segments, lost


def remove_discarded_tails(
    storage: Storage, log_name: str, segments: Sequence[Segment], lost: Iterable[DiscardedTail]
) -> None:
    """Make the files agree with the segments: truncate a torn tail, delete the other segments."""
    kept = {segment.name for segment in segments}
    for name in reversed(storage.list(f"{log_name}/")):
        if name not in kept and segment_base_offset(name) is not None:
            storage.delete(name)
    for part in lost:
        if part.file in kept:
            storage.truncate(part.file, part.position)


def _is_followed_by_valid_batch(storage: Storage, name: str, position: int) -> bool:
    """Return True if a valid batch follows the batch at `position`, which is not valid."""
    head = b"".join(storage.read(name, position, PREFIX_BYTES))
    if len(head) < PREFIX_BYTES:
        return False
    after = position + PREFIX_BYTES + int.from_bytes(head[8:12], signed=True)
    if after <= position:
        return False
    return next(read_valid_batches(storage, name, after), None) is not None


def recover_epochs(
    batches: Iterable[Batch], log_start_offset: Offset, end_offset: Offset, stored_epochs: _Epochs
) -> EpochCache:
    """Return the epochs of a log: those stored by compaction, and those of its batches."""
    epochs = EpochCache(stored_epochs)
    epochs.truncate_from_end(end_offset)
    for batch in batches:
        if batch.leader_epoch > epochs.latest_epoch:
            epochs.assign_epoch_start(batch.leader_epoch, max(batch.base_offset, log_start_offset))
    epochs.truncate_from_start(log_start_offset)
    return epochs


def read_log_start(storage: Storage, log_name: str) -> Offset | None:
    """Return the stored log start offset, or None for the first segment's base offset."""
    name = f"{log_name}/{_LOG_START_FILE}"
    text = read_checkpoint(storage, name)
    if text is None:
        return None
    if text.isdecimal():
        return int(text)  # as release 0.1.0 wrote it
    fix = "Delete it: then deleted records can appear again."
    try:
        entries = decode_offset_checkpoint(text, name)
    except UnreadableFile as error:
        raise DamagedFile(name, error.reason, fix) from None
    offset = entries.get(_partition_of(log_name))
    if entries.get(_CHECKSUM, _checksum(offset)) != _checksum(offset):
        raise DamagedFile(name, "is damaged: its checksum does not match", fix)
    return offset


def _checksum(offset: Offset | None) -> int:
    return crc32c(memoryview(str(offset).encode()))


def write_log_start(storage: Storage, log_name: str, log_start_offset: Offset | None) -> None:
    """Store the log start offset durably; None means the first segment's base offset.

    DIVERGENCE(log-start-file): Kafka has one file, of the same format, for all partitions, and
    writes it once a minute.
    """
    name = f"{log_name}/{_LOG_START_FILE}"
    if log_start_offset is None:
        storage.delete(name)
        return
    entries = {_partition_of(log_name): log_start_offset, _CHECKSUM: _checksum(log_start_offset)}
    text = encode_offset_checkpoint(entries)
    if read_checkpoint(storage, name) != text:
        write_checkpoint(storage, name, text)


def _partition_of(log_name: str) -> TopicPartition:
    topic, _, number = log_name.rpartition("-")
    return TopicPartition(topic, int(number))


def read_compaction_checkpoint(storage: Storage, log_name: str) -> tuple[Offset, _Epochs]:
    """Return the offset below which compaction may have left gaps, and the epochs up to there."""
    name = f"{log_name}/{_COMPACTED_FILE}"
    text = read_checkpoint(storage, name)
    if text is not None:
        return _parse_compaction_checkpoint(text, name)
    # Release 0.1.0 gave this file the name of Kafka's file with all epochs, which begins with
    # its version, 0.
    old = f"{log_name}/{_COMPACTED_FILE_OF_0_1}"
    text = read_checkpoint(storage, old)
    if text is None or text.split("\n", 1)[0] == "0":
        return 0, ()
    try:
        checkpoint = _parse_compaction_checkpoint(text, old)
    except DamagedFile:
        return 0, ()  # Kafka's file with a damaged version: the start reads the whole log
    storage.rename(old, name)
    return checkpoint


def _parse_compaction_checkpoint(text: str, name: str) -> tuple[Offset, _Epochs]:
    try:
        compacted_end_offset, *numbers = map(int, text.split())
        return compacted_end_offset, list(zip(numbers[::2], numbers[1::2], strict=True))
    except ValueError:
        reason = "is damaged: it must have an offset, and then pairs of epoch and offset"
        fix = "Restore it, or delete it: then this broker asks other replicas about each gap."
        raise DamagedFile(name, reason, fix) from None


def write_compaction_checkpoint(storage: Storage, log_name: str, compacted_end_offset: Offset, epochs: _Epochs) -> None:
    """Store the values for `read_compaction_checkpoint` durably; offset 0 means no gaps."""
    name = f"{log_name}/{_COMPACTED_FILE}"
    if not compacted_end_offset:
        storage.delete(name)
        return
    lines = [f"{epoch} {start}" for epoch, start in epochs]
    write_checkpoint(storage, name, "\n".join([str(compacted_end_offset), *lines]))


def load_batches(
    storage: Storage, segment: Segment, last_epoch: LeaderEpoch, compacted_end_offset: Offset
) -> LeaderEpoch:
    """Append the file's valid batches that the segment lacks; return the epoch of the last one."""
    if segment.last_header is not None:
        last_epoch = segment.last_header.leader_epoch
    for batch in read_valid_batches(storage, segment.name, segment.size):
        end = segment.next_offset
        base_offset = batch.base_offset
        # The checksum covers neither the base offset nor the epoch, so check them separately.
        follows = base_offset == end or end < base_offset <= compacted_end_offset
        if not follows or batch.last_offset < base_offset or batch.leader_epoch < last_epoch:
            break
        last_epoch = batch.leader_epoch
        segment.append(batch)
    return last_epoch

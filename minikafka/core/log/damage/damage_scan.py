"""Finds the damaged parts of a segment's file, and the valid batches after them.

A CRC covers neither the base offset nor the leader epoch of a batch. So these must agree with the
neighbours of the batch, and with what is known about the log.
"""

import re
from collections.abc import Iterator
from itertools import chain
from typing import NamedTuple

from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.file_batches import read_valid_batches
from minikafka.core.log.storage import Buffer, MemoryStorage, Storage
from minikafka.core.records.batch import ATTRIBUTES_POSITION, HEADER_BYTES, Batch, crc32c

_PART_BYTES = 1 << 20
_TAIL_BYTES_MAX = 128 << 20
# An offset below 2^48, a length and an epoch, and the magic of format v2.
_HEADER_START = rb"(?s)(?=\x00\x00.{6}[\x00-\x7f].{7}\x02)"


class SegmentFileBounds(NamedTuple):
    """The known offsets and epochs of one file.

    Attributes:
        compaction_gaps_below: compaction may have left gaps below this offset.
        end: the file had batches up to this offset, at least.
        limit: the file has no batches from this offset on; None for the end of a log.
        epochs: the leader epochs of the offsets below `epochs_below`.
        next_epoch: the leader epoch of the first batch in the next file; -1 if it is unknown.
    """

    compaction_gaps_below: Offset
    end: Offset
    limit: Offset | None
    epochs: EpochCache
    epochs_below: Offset
    next_epoch: LeaderEpoch = NO_LEADER_EPOCH

    def start_location(self, base_offset: Offset, epoch_before: LeaderEpoch) -> FileLocation:
        """Return the start of the file; a known epoch overrules that of the file before it."""
        known = self.epoch_of(base_offset)
        return FileLocation(0, base_offset, epoch_before if known < 0 else min(known, epoch_before))

    def epoch_of(self, offset: Offset) -> LeaderEpoch:
        """Return the leader epoch of an offset, or -1 if it is unknown."""
        return self.epochs.epoch_of(offset) if offset < self.epochs_below else NO_LEADER_EPOCH

    def epoch_of_batch(self, batch: Batch) -> LeaderEpoch:
        """Return the leader epoch that a batch must have, or -1 if it is unknown."""
        if batch.base_offset >= self.epochs_below:
            return NO_LEADER_EPOCH
        return self.epochs.epoch_of_batch(batch.base_offset, batch.last_offset)


class FileLocation(NamedTuple):
    """A position between two batches, with the offset there and the epoch of one of them."""

    position: int
    offset: Offset
    epoch: LeaderEpoch


class Damage(NamedTuple):
    """The bytes between two valid batches. Each place has the epoch of its valid batch, or -1."""

    first: FileLocation
    after: FileLocation


def find_damage(storage: Storage, name: str, location: FileLocation, expected: SegmentFileBounds) -> Iterator[Damage]:
    """Yield the damaged and the missing parts of a file, from a location on."""
    size = storage.size(name)
    while True:
        location = _end_of_valid_batches(storage, name, location, expected)
        after = _find_next_valid_batch(storage, name, location, expected)
        if after is None:
            break
        yield Damage(location, after)
        location = after
    if location.offset < expected.end:
        yield Damage(location, FileLocation(size, expected.end, NO_LEADER_EPOCH))
    elif location.position < size and expected.limit is not None:
        yield Damage(location, FileLocation(size, expected.limit, NO_LEADER_EPOCH))
    elif (last := _header_if_complete_last_batch(storage, name, location)) is not None:
        end = location.offset + last.record_count
        yield Damage(location, FileLocation(size, end, last.leader_epoch))


def valid_batches(content: Buffer) -> Iterator[Batch]:
    """Yield every batch of a file whose checksum is right, also those after damaged bytes."""
    storage = MemoryStorage()
    name = ""
    end = 0
    storage.append(name, content)
    for start in chain([0], _candidate_positions(storage, name, 1)):
        if start >= end:
            end = start
            for batch in read_valid_batches(storage, name, start, 1 << 16):
                end += batch.size
                yield batch


def batch_header_at(storage: Storage, name: str, position: int) -> Batch | None:
    """Return the bytes at a position as the header of a batch; None if there are too few."""
    data = b"".join(storage.read(name, position, HEADER_BYTES))
    return Batch(memoryview(data)) if len(data) == HEADER_BYTES else None


def _end_of_valid_batches(
    storage: Storage, name: str, location: FileLocation, expected: SegmentFileBounds
) -> FileLocation:
    """Return the location after the valid batches that begin at `location`."""
    before_jump = None
    for batch in read_valid_batches(storage, name, location.position):
        if not _batch_continues_segment(batch, location, expected):
            # If the last batch jumped ahead and this one goes back, the last one is wrong.
            goes_back = batch.base_offset < location.offset or batch.leader_epoch < location.epoch
            if before_jump is not None and goes_back and _is_plausible_later_batch(batch, before_jump, expected):
                return before_jump
            break
        is_new_epoch = batch.leader_epoch > max(location.epoch, expected.epoch_of(location.offset))
        before_jump = location if is_new_epoch or batch.base_offset > location.offset else None
        location = _location_after(batch, location.position)
    is_last = location.position == storage.size(name)
    if is_last and before_jump is not None and max(before_jump.epoch, 0) <= expected.next_epoch < location.epoch:
        return before_jump
    return location


def _find_next_valid_batch(
    storage: Storage, name: str, location: FileLocation, expected: SegmentFileBounds
) -> FileLocation | None:
    """Return the location of the first valid batch after the damage at `location`, or None."""
    header = batch_header_at(storage, name, location.position)
    if header is None:
        return None
    if header.size >= HEADER_BYTES:
        position = location.position + header.size
        batch = _valid_batch_at(storage, name, position, location, expected)
        if batch is not None:
            return FileLocation(position, batch.base_offset, batch.leader_epoch)
    for position in _candidate_positions(storage, name, location.position + 1):
        batch = _valid_batch_at(storage, name, position, location, expected)
        # The value of a record may look like a batch, but the next batch does not follow it.
        if batch is not None and _is_at_next_batch_or_end(storage, name, _location_after(batch, position), expected):
            return FileLocation(position, batch.base_offset, batch.leader_epoch)
    return None


def _candidate_positions(storage: Storage, name: str, position: int) -> Iterator[int]:
    """Yield the positions from `position` on whose bytes can begin a batch."""
    for start in range(position, storage.size(name), _PART_BYTES):
        part = b"".join(storage.read(name, start, _PART_BYTES + HEADER_BYTES))
        for match in re.finditer(_HEADER_START, part):
            if match.start() < _PART_BYTES:
                yield start + match.start()


def _valid_batch_at(
    storage: Storage, name: str, position: int, location: FileLocation, expected: SegmentFileBounds
) -> Batch | None:
    """Return the batch at a position, if it is valid and can be somewhere after `location`."""
    header = batch_header_at(storage, name, position)
    if header is None or not HEADER_BYTES <= header.size <= storage.size(name) - position:
        return None
    is_plausible = 0 <= header.record_count <= header.next_offset - header.base_offset
    if not is_plausible or not _is_plausible_later_batch(header, location, expected):
        return None
    return next(read_valid_batches(storage, name, position, header.size), None)


def _is_at_next_batch_or_end(storage: Storage, name: str, location: FileLocation, expected: SegmentFileBounds) -> bool:
    """Return True if the file ends at `location`, or has the header of a batch that follows."""
    header = batch_header_at(storage, name, location.position)
    if header is None:
        return location.position == storage.size(name)
    return _batch_continues_segment(header, location, expected)


def _header_if_complete_last_batch(storage: Storage, name: str, location: FileLocation) -> Batch | None:
    """Return the header at `location` if the rest of the file is one batch, and not a torn one."""
    header = batch_header_at(storage, name, location.position)
    if header is None or not 0 < header.record_count == header.next_offset - header.base_offset:
        return None
    size = storage.size(name) - location.position
    if header.size == size:
        return header
    if size > _TAIL_BYTES_MAX:
        return None
    rest = b"".join(storage.read(name, location.position, size))
    return header if crc32c(memoryview(rest)[ATTRIBUTES_POSITION:]) == header.crc else None


def _batch_continues_segment(batch: Batch, location: FileLocation, expected: SegmentFileBounds) -> bool:
    first = batch.base_offset
    is_next = first == location.offset or first <= expected.compaction_gaps_below
    return is_next and _is_plausible_later_batch(batch, location, expected)


def _is_plausible_later_batch(batch: Batch, location: FileLocation, expected: SegmentFileBounds) -> bool:
    return (
        location.offset <= batch.base_offset <= batch.last_offset
        and (expected.limit is None or batch.last_offset < expected.limit)
        and batch.leader_epoch >= location.epoch
        and expected.epoch_of_batch(batch) in (NO_LEADER_EPOCH, batch.leader_epoch)
    )


def _location_after(batch: Batch, position: int) -> FileLocation:
    return FileLocation(position + batch.size, batch.next_offset, batch.leader_epoch)

"""The offsets of a log whose records a disk has damaged or lost.

A log never becomes shorter because of damage: its followers would delete the same records. Empty
batches take the place of the damaged ones, so the log keeps its offsets and leader epochs. The
damaged bytes are in a file beside the log, whose name has the offsets. These files are the only
record of the holes, so a user who deletes one gives up its records.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple, override

from minikafka.core.base.ids import NO_TIMESTAMP, LeaderEpoch, Offset
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import HEADER, HEADER_BYTES, MAGIC_V2, PREFIX_BYTES, Batch, set_max_timestamp_and_type

HOLE_OFFSETS_MAX = 2**31
"""The most offsets that one batch can have."""

_SUFFIX = ".damaged"


class Hole(NamedTuple):
    """Offsets without their records, `end` exclusive, and the files with the damaged bytes."""

    start: Offset
    end: Offset
    files: tuple[str, ...]

    @override
    def __str__(self) -> str:
        return f"offsets {self.start} to {self.end - 1}"


def hole_file_name(log_name: str, start: Offset, end: Offset) -> str:
    """Return the name of the file that keeps the damaged bytes of some offsets."""
    return f"{log_name}/{start:020d}-{end:020d}{_SUFFIX}"


def read_holes(storage: Storage, log_name: str) -> tuple[Hole, ...]:
    """Return the holes of a log, in order. Files whose offsets overlap form one hole."""
    holes: list[Hole] = []
    for start, end, name in _hole_files(storage, log_name):
        if holes and start < holes[-1].end:
            last = holes.pop()
            holes.append(Hole(last.start, max(last.end, end), (*last.files, name)))
        else:
            holes.append(Hole(start, end, (name,)))
    return tuple(holes)


def clip_holes_to_log_range(storage: Storage, log_name: str, log_start: Offset, log_end: Offset) -> None:
    """Remove the offsets that have left the log from its holes."""
    for start, end, name in _hole_files(storage, log_name):
        if min(end, log_end) <= max(start, log_start):
            storage.delete(name)
        elif end > log_end:
            storage.rename(name, hole_file_name(log_name, start, log_end))


def mark_hole_range_filled(storage: Storage, log_name: str, start_offset: Offset, end_offset: Offset) -> None:
    """Remove the offsets from `start_offset`, the start of a hole, up to `end_offset`: they have records."""
    for start, end, name in _hole_files(storage, log_name):
        if start_offset <= start < end_offset < end:
            storage.rename(name, hole_file_name(log_name, end_offset, end))
        elif start_offset <= start < end_offset:
            storage.delete(name)


def placeholder_batches(
    start: Offset, end: Offset, epochs: EpochCache, lowest_epoch: LeaderEpoch = 0
) -> Iterator[Batch]:
    """Yield empty batches with the offsets from `start` up to `end`, one for each leader epoch."""
    for after in (*(first for _, first in epochs.entries if start < first < end), end):
        if start < after:
            yield _empty_batch(start, after, max(epochs.epoch_of(start), lowest_epoch))
        start = after


def is_placeholder(batch: Batch) -> bool:
    """Return True for a batch of `placeholder_batches`; those of compaction have a time."""
    return not batch.record_count and batch.base_timestamp_ms == NO_TIMESTAMP


def _empty_batch(start: Offset, end: Offset, epoch: LeaderEpoch) -> Batch:
    framing = start, HEADER_BYTES - PREFIX_BYTES, epoch, MAGIC_V2, 0
    content = 0, end - 1 - start, NO_TIMESTAMP, NO_TIMESTAMP, -1, -1, -1, 0
    batch = Batch(memoryview(bytearray(HEADER.pack(*framing, *content))))
    set_max_timestamp_and_type(batch, NO_TIMESTAMP, log_append_time=False)  # computes the CRC
    return batch


def _hole_files(storage: Storage, log_name: str) -> Iterator[tuple[Offset, Offset, str]]:
    for name in storage.list(f"{log_name}/"):
        match = name.endswith(_SUFFIX) and re.search(r"/([0-9]{20})-([0-9]{20})\.\w+$", name)
        if match:
            yield int(match[1]), int(match[2]), name

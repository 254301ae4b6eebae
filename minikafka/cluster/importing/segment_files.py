"""Chooses the files that make up a log, as Apache Kafka does when it starts.

A running broker leaves files with other names: `.deleted` for segments that are about to be deleted,
`.cleaned` for an unfinished compaction, and `.swap` for a finished one whose files replace older
ones. Indexes are not needed. Counterpart: LogLoader. KAFKA-6264.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from mmap import ACCESS_READ, mmap
from typing import NamedTuple

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.records.batch import MAGIC_POSITION, Batch, complete_batch_size_at
from minikafka.unpatched.files import Path

_LOG = ".log"
_CLEANED = ".log.cleaned"
_SWAP = ".log.swap"
MAPPED_FROM_BYTES = 16 << 20
"""Larger files are mapped: the system keeps in memory only the parts that are in use."""


class ImportRefused(ValueError):
    """The files cannot be imported; the message has the reason and the fix."""


@contextmanager
def refuse_import_on_os_error() -> Iterator[None]:
    """Turn an error of the file system into `ImportRefused`."""
    try:
        yield
    except OSError as error:
        message = f"cannot import {error.filename}: {error.strerror}"
        raise ImportRefused(message) from error


class SegmentFile(NamedTuple):
    """A file with the batches from `base_offset` on."""

    base_offset: Offset
    path: Path


def segment_files(directory: Path) -> list[SegmentFile]:
    """Return the segments of a partition, oldest first."""
    logs, cleaned, swaps = (_files_by_offset(directory, suffix) for suffix in (_LOG, _CLEANED, _SWAP))
    if cleaned:
        # A segment that is being split: the files of the unfinished part make the others invalid.
        first = min(cleaned)
        swaps = {offset: path for offset, path in swaps.items() if offset < first}
    if swaps:
        start = min(swaps)
        end = max(_end_offset(*swap) for swap in swaps.items())
        logs = {offset: path for offset, path in logs.items() if not start <= offset < end}
    return [SegmentFile(*segment) for segment in sorted({**logs, **swaps}.items())]


def file_content(path: Path) -> memoryview:
    """Return the content of a file, without copying a large one. The file must not shrink."""
    with path.open("rb") as file:
        if path.stat().st_size < MAPPED_FROM_BYTES:
            return memoryview(file.read())
        return memoryview(mmap(file.fileno(), 0, access=ACCESS_READ))


def _files_by_offset(directory: Path, suffix: str) -> dict[Offset, Path]:
    """Return the files whose names are an offset and this suffix."""
    files = {}
    for path in directory.glob(f"*{suffix}"):
        number = path.name.removesuffix(suffix)
        if number.isdecimal():
            files[int(number)] = path
    return files


def last_batch(path: Path) -> Batch | None:
    """Return the last complete batch of a file, or None."""
    content = file_content(path)
    start, end = _last_batch_byte_range(content)
    return Batch(content[start:end]) if end else None


def without_preallocation(content: memoryview) -> memoryview:
    """Remove the zeros with which `log.preallocate` fills the active segment of a running broker."""
    _, end = _last_batch_byte_range(content)
    zeros = bytes(1 << 20)
    # The broker may have written the first bytes of the next batch.
    starts = range(end + MAGIC_POSITION, len(content), len(zeros))
    is_unused = starts and all(zeros.startswith(content[at : at + len(zeros)]) for at in starts)
    return content[:end] if is_unused else content


def _last_batch_byte_range(content: memoryview) -> tuple[int, int]:
    """Return the start and the end of the last batch that is complete by its length."""
    start = end = 0
    with suppress(KafkaError):
        while end < len(content) and (size := complete_batch_size_at(content, end)) is not None:
            start = end
            end = end + size
    return start, end


def _end_offset(base_offset: Offset, path: Path) -> Offset:
    last = last_batch(path)
    return base_offset if last is None else last.next_offset

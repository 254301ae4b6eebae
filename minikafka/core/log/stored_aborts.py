"""The aborted transactions of a log on the disk: `.txnindex` files, and their checksums.

Kafka's format has no checksum, and a changed or missing entry shows aborted records to
read_committed consumers. So one more file has a line for each `.txnindex`, with its base offset
and its CRC. It exists without any `.txnindex`, too, because a missing file proves nothing.
"""

import re
from collections.abc import Sequence

from minikafka.core.base.ids import Offset
from minikafka.core.log.checkpoint import read_checkpoint, read_whole_file, write_checkpoint
from minikafka.core.log.files.aborted_transactions import (
    AbortedTransaction,
    decode_aborted_transactions,
    encode_aborted_transactions,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.core.log.segment import segment_name
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import crc32c

_CHECKSUMS = "aborts-checkpoint"


def read_aborted_transactions(
    storage: Storage, log_name: str, base_offsets: Sequence[Offset], end: Offset
) -> list[AbortedTransaction]:
    """Return the aborted transactions whose markers lie before `end`.

    Args:
        base_offsets: the first offsets of the log's segments.

    Raises:
        UnreadableFile: a file is not the one that the broker has written, or is missing.
    """
    checksums = _read_checksums(storage, log_name)
    first = min(base_offsets, default=end)
    if checksums is None:
        raise UnreadableFile(f"{log_name}/{_CHECKSUMS}", "is missing or incomplete")
    aborted: list[AbortedTransaction] = []
    for base_offset in sorted({*base_offsets, *checksums}):
        if first <= base_offset < end:
            name = segment_name(log_name, base_offset, ".txnindex")
            data = read_whole_file(storage, name)
            if _checksum(data) != checksums.get(base_offset):
                raise UnreadableFile(name, f"does not match its checksum in {_CHECKSUMS}")
            aborted += decode_aborted_transactions(data, name)
    return [transaction for transaction in aborted if transaction.last_offset < end]


def write_aborted_transactions(
    storage: Storage,
    log_name: str,
    base_offsets: Sequence[Offset],
    base_offset: Offset,
    aborted: list[AbortedTransaction],
) -> None:
    """Store the aborted transactions whose markers are in one segment, durably.

    Args:
        base_offsets: the first offsets of the log's segments.
    """
    name = segment_name(log_name, base_offset, ".txnindex")
    data = encode_aborted_transactions(aborted)
    if data != read_whole_file(storage, name):
        write_checkpoint(storage, name, data)
    stored = _read_checksums(storage, log_name)
    wanted = {base: stored[base] for base in base_offsets if base in stored} if stored else {}
    if (checksum := _checksum(data)) is None:
        wanted.pop(base_offset, None)
    else:
        wanted[base_offset] = checksum
    if wanted != stored:
        text = "".join(f"{base} {crc}\n" for base, crc in sorted(wanted.items()))
        write_checkpoint(storage, f"{log_name}/{_CHECKSUMS}", f"files: {len(wanted)}\n{text}")


def _read_checksums(storage: Storage, log_name: str) -> dict[Offset, int] | None:
    """Return the checksums by base offset, or None if lines are missing; 0.3.0 wrote no count."""
    text = read_checkpoint(storage, f"{log_name}/{_CHECKSUMS}") or "files"
    lines = re.findall(r"(?m)^([0-9]+) ([0-9]+)$", text)
    is_whole = text.startswith(f"files: {len(lines)}\n") or text[0].isdecimal()
    return {int(base): int(crc) for base, crc in lines} if is_whole else None


def _checksum(data: bytes) -> int | None:
    return crc32c(memoryview(data)) if data else None

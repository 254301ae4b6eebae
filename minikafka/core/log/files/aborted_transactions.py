"""`.txnindex`: the aborted transactions whose markers are in a segment.

Counterparts: TransactionIndex, AbortedTxn. KIP-98.

Layout of an entry (big endian): version i16, which is 0, producer id i64, first offset i64, last
offset i64, last stable offset i64.
"""

import struct
from collections.abc import Iterable
from typing import NamedTuple

from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.log.files.unreadable_file import UnreadableFile

_ENTRY = struct.Struct(">hqqqq")
_VERSION = 0


class AbortedTransaction(NamedTuple):
    """A transaction whose records are hidden from read_committed consumers."""

    producer_id: ProducerId
    first_offset: Offset
    last_offset: Offset  # of the marker, inclusive
    last_stable_offset: Offset  # exclusive: every transaction below it had ended at the marker


def encode_aborted_transactions(transactions: Iterable[AbortedTransaction]) -> bytes:
    """Return entries of a `.txnindex` file, which must be in the order of their markers."""
    return b"".join(_ENTRY.pack(_VERSION, *transaction) for transaction in transactions)


def decode_aborted_transactions(data: bytes | memoryview, name: str) -> list[AbortedTransaction]:
    """Return the entries of a `.txnindex` file.

    Raises:
        UnreadableFile: the size or the version is wrong, or offsets contradict each other.
    """
    if len(data) % _ENTRY.size:
        reason = f"is damaged: it has {len(data)} bytes, not a multiple of {_ENTRY.size}"
        raise UnreadableFile(name, reason)
    transactions: list[AbortedTransaction] = []
    last_marker = -1
    for version, *fields in _ENTRY.iter_unpack(data):
        if version != _VERSION:
            raise UnreadableFile(name, f"has version {version}, but only {_VERSION} is known")
        entry = AbortedTransaction(*fields)
        if not 0 <= entry.first_offset <= entry.last_offset or entry.last_offset <= last_marker:
            raise UnreadableFile(name, f"is damaged: {entry} does not follow {last_marker}")
        last_marker = entry.last_offset
        transactions.append(entry)
    return transactions

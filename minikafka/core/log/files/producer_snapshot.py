"""`.snapshot`: the producers of a log, as they were at the offset in the name of the file.

A snapshot has the last batch of each producer, not the last five. Counterpart:
ProducerStateManager.readSnapshot, writeSnapshot, and ProducerSnapshot.json. KIP-98.

Layout (big endian): version i16, which is 1, CRC-32C u32 of all that follows it, number of
entries i32. An entry has the fields of `SnapshotProducer` in that order: i64, i16, i32, i64, i32,
i64, i32, i64.
"""

import struct
from collections.abc import Sequence
from typing import NamedTuple

from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.core.records.batch import crc32c

_VERSION = 1
_HEAD = struct.Struct(">hIi")
_ENTRY = struct.Struct(">qhiqiqiq")
_CHECKED_FROM = 6


class SnapshotProducer(NamedTuple):
    """The state of one producer id."""

    producer_id: ProducerId
    producer_epoch: int
    last_sequence: int  # -1 if this epoch has no records
    last_offset: Offset  # of its last batch, inclusive; -1 without one
    offset_delta: int  # between the first and the last offset of that batch
    timestamp_ms: int  # of the last batch or marker
    coordinator_epoch: int  # of the last marker, -1 without one
    transaction_start: Offset  # first offset of the open transaction, -1 without one


def encode_producer_snapshot(producers: Sequence[SnapshotProducer]) -> bytes:
    """Return the content of a `.snapshot` file."""
    data = bytearray(_HEAD.pack(_VERSION, 0, len(producers)))
    data += b"".join(_ENTRY.pack(*producer) for producer in producers)
    checksum = crc32c(memoryview(data)[_CHECKED_FROM:])
    _HEAD.pack_into(data, 0, _VERSION, checksum, len(producers))
    return bytes(data)


def decode_producer_snapshot(data: bytes | memoryview, name: str) -> list[SnapshotProducer]:
    """Return the producers of a `.snapshot` file.

    Raises:
        UnreadableFile: the version, the checksum or the size is wrong.
    """
    if len(data) < _HEAD.size:
        raise UnreadableFile(name, f"is damaged: it has only {len(data)} bytes")
    version, checksum, count = _HEAD.unpack_from(data)
    if version != _VERSION:
        raise UnreadableFile(name, f"has version {version}, but only {_VERSION} is known")
    if crc32c(memoryview(data)[_CHECKED_FROM:]) != checksum:
        raise UnreadableFile(name, "is damaged: its checksum is wrong")
    if len(data) != _HEAD.size + count * _ENTRY.size:
        raise UnreadableFile(name, f"is damaged: {len(data)} bytes cannot be {count} producers")
    entries = memoryview(data)[_HEAD.size :]
    return [SnapshotProducer(*fields) for fields in _ENTRY.iter_unpack(entries)]

"""The data that classic consumers embed in JoinGroup and SyncGroup.

In a group with members of both protocols, the coordinator has to read and write it.
Counterpart: ConsumerProtocol, ConsumerProtocolSubscription, ConsumerProtocolAssignment. KIP-429,
KIP-881.
"""

import struct
from collections.abc import Iterable
from typing import NamedTuple

from minikafka.core.wire.primitives import INT16, INT32, NULL_INT32, FrameError, encode_legacy_string
from minikafka.core.wire.record_reader import RecordReader

_NEWEST = 3
_MALFORMED = (struct.error, IndexError, ValueError, FrameError)


class Subscription(NamedTuple):
    """The subscription of a member, and the partitions that it owns."""

    version: int
    topics: tuple[str, ...]
    owned: tuple[tuple[str, tuple[int, ...]], ...] = ()
    rack_id: str | None = None


class EmbeddedAssignment(NamedTuple):
    """The assignment of a member, and the user data of the assignor."""

    partitions: tuple[tuple[str, tuple[int, ...]], ...]
    user_data: bytes


def read_subscription(data: bytes) -> Subscription | None:
    """Return a ConsumerProtocolSubscription, or None if the bytes are invalid."""
    reader = RecordReader(data)
    try:
        version = _read_version(reader)
        topics = tuple(reader.read_string() for _ in range(_read_array_length(reader)))
        reader.read_length_prefixed_bytes()
        owned = _read_topic_partitions(reader) if version >= 1 else ()
        if version >= 2:
            reader.read_int32()
        rack = reader.read_nullable_string() if version >= 3 else None
    except _MALFORMED:
        return None
    return Subscription(version, topics, owned, rack or None)


def read_assignment(data: bytes) -> EmbeddedAssignment | None:
    """Return a ConsumerProtocolAssignment, or None for invalid bytes. No bytes assign nothing."""
    if not data:
        return EmbeddedAssignment((), b"")
    reader = RecordReader(data)
    try:
        _read_version(reader)
        return EmbeddedAssignment(_read_topic_partitions(reader), reader.read_length_prefixed_bytes())
    except _MALFORMED:
        return None


def encode_assignment(version: int, topics: Iterable[tuple[str, tuple[int, ...]]]) -> bytes:
    """Return a ConsumerProtocolAssignment in the version that the member reads."""
    assigned = tuple(topics)
    parts = [INT16.pack(version), INT32.pack(len(assigned))]
    for name, numbers in assigned:
        parts += [encode_legacy_string(name), INT32.pack(len(numbers))]
        parts += [INT32.pack(number) for number in numbers]
    return b"".join([*parts, NULL_INT32])


def _read_version(reader: RecordReader) -> int:
    version = reader.read_int16()
    if version < 0:
        raise ValueError(f"version {version}")
    # Newer versions begin with the fields of the newest supported one.
    return min(version, _NEWEST)


def _read_array_length(reader: RecordReader) -> int:
    count = reader.read_int32()
    if count < 0:
        raise ValueError("null where an array must be")
    return count


def _read_topic_partitions(reader: RecordReader) -> tuple[tuple[str, tuple[int, ...]], ...]:
    topics = []
    for _ in range(_read_array_length(reader)):
        name = reader.read_string()
        topics.append((name, tuple(reader.read_int32() for _ in range(_read_array_length(reader)))))
    return tuple(topics)

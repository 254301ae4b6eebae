"""The topics of the cluster as a group coordinator uses them, and sets of their partitions.

The caller builds these values from metadata. A group stores only a hash of its topics. If the hash
changes, the group epoch increases.
Counterpart: CoordinatorMetadataImage, Assignment, Utils.computeTopicHash, Utils.computeGroupHash.
KIP-848, KIP-1101.
"""

import struct
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TypeAlias

from msgspec import Struct
lazy import xxhash

from minikafka.core.base.ids import Offset, TopicId

_MAGIC = b"\0"
_INT = struct.Struct("<i")
_LONG = struct.Struct("<q")


class Topic:
    """One topic: the number of its partitions, and their racks.

    Args:
        racks: for each partition, the racks of its replicas, without brokers that have no rack.
    """

    __slots__ = ("_hash", "name", "partition_count", "racks", "topic_id")

    def __init__(self, name: str, topic_id: TopicId, racks: Sequence[Sequence[str]]) -> None:
        self.name = name
        self.topic_id = topic_id
        self.partition_count = len(racks)
        self.racks = racks
        self._hash: int | None = None

    @property
    def metadata_hash(self) -> int:
        """A signed 64-bit number that changes if the topic changes in a way that affects groups."""
        if self._hash is None:
            self._hash = _signed_hash(self._encode_for_hashing())
        return self._hash

    def _encode_for_hashing(self) -> bytes:
        number = self.topic_id.int
        parts = [
            _MAGIC,
            (number >> 64).to_bytes(8, "little"),
            (number & 0xFFFF_FFFF_FFFF_FFFF).to_bytes(8, "little"),
            _encode_hash_text(self.name),
            _INT.pack(self.partition_count),
        ]
        for partition, racks in enumerate(self.racks):
            parts.append(_INT.pack(partition))
            for rack in sorted(racks):
                parts += [_INT.pack(len(rack)), _encode_hash_text(rack)]
        return b"".join(parts)


class Topics(Struct, frozen=True):
    """All topics, from the metadata before offset `offset`.

    `new_at` is the offset after the last record that created a topic. Regular expressions that were
    resolved before this offset must be resolved again.
    """

    by_name: Mapping[str, Topic] = {}
    by_id: Mapping[TopicId, Topic] = {}
    offset: Offset = 0
    new_at: Offset = 0

    def ids_of_existing(self, names: Iterable[str]) -> tuple[TopicId, ...]:
        """Return the ids of the topics that exist, ascending."""
        topics = (self.by_name.get(name) for name in names)
        return tuple(sorted(topic.topic_id for topic in topics if topic is not None))


NO_TOPICS = Topics()


def subscribed_topics_hash(topics: Topics, names: Iterable[str]) -> int:
    """Return a signed 64-bit number that changes if one of these topics changes.

    It is 0 if none of them exists.
    """
    # By name, as Java orders them: by their UTF-16 code units.
    existing = sorted(
        ((name, topics.by_name[name]) for name in names if name in topics.by_name),
        key=lambda item: item[0].encode("utf-16-be", "surrogatepass"),
    )
    if not existing:
        return 0
    return _signed_hash(b"".join(_LONG.pack(topic.metadata_hash) for _, topic in existing))


def _encode_hash_text(text: str) -> bytes:
    """Return a text as hash4j encodes it: in UTF-16 little-endian, followed by its length."""
    data = text.encode("utf-16-le", "surrogatepass")
    return data + _INT.pack(len(data) // 2)


def _signed_hash(data: bytes) -> int:
    value = xxhash.xxh3_64_intdigest(data)
    return value - (1 << 64) if value >= 1 << 63 else value


Partitions: TypeAlias = Mapping[TopicId, tuple[int, ...]]
"""Partitions by topic, ascending, without empty topics. Equality ignores the order of topics."""

NO_PARTITIONS: Partitions = {}


def flatten_partitions(*sets: Partitions) -> Iterator[tuple[TopicId, int]]:
    """Yield the topic id and the number of each partition."""
    for partitions in sets:
        for topic_id, numbers in partitions.items():
            for number in numbers:
                yield topic_id, number


def group_partitions_by_topic(pairs: Iterable[tuple[TopicId, Iterable[int]]]) -> Partitions:
    """Return `Partitions` with its topics in ascending order."""
    by_topic: dict[TopicId, set[int]] = {}
    for topic_id, numbers in pairs:
        by_topic.setdefault(topic_id, set()).update(numbers)
    return {topic_id: tuple(sorted(numbers)) for topic_id, numbers in sorted(by_topic.items()) if numbers}


def partitions_from_pairs(pairs: Iterable[tuple[TopicId, int]]) -> Partitions:
    """Return the `Partitions` of topic ids and numbers; the inverse of `flatten_partitions`."""
    return group_partitions_by_topic((topic_id, (number,)) for topic_id, number in pairs)

"""Ids, offsets and epochs: their types and constants, and the hash that picks a coordinator.

The types are aliases, not NewTypes: constructor calls are too slow for the arithmetic on the
hot path (docs/maintainers/design/0001).
"""

import uuid
from base64 import urlsafe_b64decode, urlsafe_b64encode
from functools import lru_cache
from typing import NamedTuple, TypeAlias, override

BrokerId: TypeAlias = int
Offset: TypeAlias = int
LeaderEpoch: TypeAlias = int
ProducerId: TypeAlias = int
TopicId: TypeAlias = uuid.UUID


def java_hash(text: str) -> int:
    """Return what Java's String.hashCode returns.

    >>> java_hash("group")
    98629247
    >>> java_hash("my-consumer-group")
    1513705513
    """
    value = 0
    data = text.encode("utf-16-be", "surrogatepass")
    for position in range(0, len(data), 2):
        value = (value * 31 + (data[position] << 8) + data[position + 1]) & 0xFFFFFFFF
    return value - (1 << 32) if value >= 1 << 31 else value


class TopicPartition(NamedTuple):
    """One partition of one topic, by name."""

    topic: str
    partition: int

    @override
    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"


ZERO_ID = uuid.UUID(int=0)
NO_LEADER: BrokerId = -1
NO_LEADER_EPOCH: LeaderEpoch = -1
NO_OFFSET: Offset = -1
NO_TIMESTAMP = -1

CLUSTER_METADATA_TOPIC = "__cluster_metadata"
# Kafka's fixed id of the metadata topic (KIP-595, Uuid.METADATA_TOPIC_ID).
CLUSTER_METADATA_TOPIC_ID = uuid.UUID(int=1)
METADATA_PARTITION = TopicPartition(CLUSTER_METADATA_TOPIC, 0)


@lru_cache(maxsize=4096)
def uuid_from_bytes(raw: bytes) -> uuid.UUID:
    """Return the UUID of 16 bytes; raises ValueError for another length.

    Cached, because the same few ids arrive in all requests: a cached UUID costs a tenth, and
    equal ids are the same object, which makes dictionary lookups faster.
    """
    return uuid.UUID(bytes=raw)


def format_base64_uuid(value: uuid.UUID) -> str:
    """Return a UUID in Kafka's text form: 22 characters of base64."""
    return urlsafe_b64encode(value.bytes).rstrip(b"=").decode("ascii")


def parse_base64_uuid(text: str) -> uuid.UUID:
    """Return the UUID of a text that `format_base64_uuid` returned; raises ValueError for other texts."""
    return uuid_from_bytes(urlsafe_b64decode(text + "=="))

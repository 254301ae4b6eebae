"""The rules by which `produce`, `--input` and the HTTP API refuse a record that a broker would accept.

Such a record would be deleted at once, or be parted from the other records with its key. The
functions do no I/O. Each returns the problem, and its caller adds the fix in its own terms.
"""

import zlib
from collections.abc import Callable, Collection, Mapping, Sequence

from minikafka.cluster.client.values import partition_for_key, partition_in_sarama
from minikafka.core.base.words import format_count

PARTITIONERS: Mapping[str, Callable[[bytes, int], int]] = {
    "java": partition_for_key,
    "librdkafka": lambda key, partitions: zlib.crc32(key) % partitions,
    "sarama": partition_in_sarama,
}
"""How each family of clients chooses the partition of a key by default."""
DEFAULT_PARTITIONER = "java"
SAMPLE_PARTITIONS = 8
SAMPLE_RECORDS = 50
"""A sample of keys has the last `SAMPLE_RECORDS` of at most `SAMPLE_PARTITIONS` partitions that are not empty."""
SAMPLE_SECONDS = 3.0
"""A sample that takes longer is judged as far as it has been read."""

_ODDS_MIN = 100
"""Keys that were placed in another way fit a given hash by chance in at most one of this many samples."""


def find_other_partitioners(
    sample: Collection[tuple[bytes, int]], partition_count: int, new_keys: Collection[bytes]
) -> list[str]:
    """Return the partitioners that fit a topic's keys, if the default evidently does not. Few keys can fit several.

    Args:
        sample: distinct pairs of a stored key and its partition.
        new_keys: keys to be written. If the default would split one of them, that is evidence enough.

    >>> sample = {(key, zlib.crc32(key) % 6) for key in (b"ann", b"bob", b"eve")}
    >>> find_other_partitioners(sample, 6, []), find_other_partitioners(sample | {(b"ann", 5), (b"ann", 4)}, 6, [])
    (['librdkafka'], [])
    """
    # librdkafka spreads empty keys at random.
    placed = [(key, number) for key, number in sample if key]
    default = PARTITIONERS[DEFAULT_PARTITIONER]
    misplaced = {key for key, number in placed if default(key, partition_count) != number}
    if not misplaced or (partition_count ** len(placed) < _ODDS_MIN and misplaced.isdisjoint(new_keys)):
        return []
    return [
        name
        for name, choose in PARTITIONERS.items()
        if all(choose(key, partition_count) == number for key, number in placed)
    ]


def describe_other_partitioners(topic: str, names: Sequence[str]) -> str:
    """Describe the result of `find_other_partitioners`."""
    return (
        f"the keys in {topic!a} follow the partitioner of {' or '.join(names)}, so the default, {DEFAULT_PARTITIONER}, "
        "would part a record from the others with its key"
    )


def describe_missing_partition(topic: str, partition: int, partition_count: int) -> str:
    """Describe a record of a dump whose partition the topic lacks."""
    return f"belongs to partition {partition}, but {topic!a} has only {format_count(partition_count, 'partition')}"


def expired_timestamps(configs: Mapping[str, str], now_ms: int) -> range:
    """Return the timestamps of records that a topic's next retention check can delete.

    >>> expired_timestamps({"cleanup.policy": "delete", "retention.ms": "1000"}, 5000)
    range(0, 4000)
    """
    retention_ms = int(configs.get("retention.ms") or -1)
    keeps_timestamps = configs.get("message.timestamp.type") != "LogAppendTime"
    expires = retention_ms >= 0 and keeps_timestamps and "delete" in configs.get("cleanup.policy", "")
    return range(now_ms - retention_ms if expires else 0)


def describe_expiry(topic: str, configs: Mapping[str, str]) -> str:
    """Describe a record with one of the `expired_timestamps`."""
    return (
        f"is older than the retention.ms of {topic!a}, {configs['retention.ms']}, "
        "so the next retention check can delete it"
    )

"""The topics that are imported: their ids, numbers of partitions and configs.

The metadata log beside the partitions describes them. Without it, the partition directories
determine the topics. Imported records are old, so the topics get configs with which retention
does not delete them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import cast
from uuid import UUID

from minikafka.broker.apis.auto_topics import creatable_topic
from minikafka.cluster.importing.partition_directories import PartitionDirectory
from minikafka.cluster.importing.stored_topics import StoredTopic, stored_topics
from minikafka.core.base.config import TOPIC_KEYS, BrokerConfig
from minikafka.core.base.ids import TopicId
from minikafka.core.metadata.names import is_internal_topic

__all__ = ["imported_topics"]

_INTERNAL_COUNT = 50
"""Kafka's number of partitions of its internal topics. It determines the coordinator of a group."""

_NO_RETENTION = {"retention.ms": "-1", "retention.bytes": "-1"}
_LEFT_OUT = ("local.retention.", "remote.", "leader.replication.", "follower.replication.")
"""Configs of tiered storage, and of replicas that the new cluster does not have."""
_MIN_ISR = "min.insync.replicas"


def imported_topics(
    found: Collection[PartitionDirectory],
    config: BrokerConfig,
    replication_factor: int,
    new_id: Callable[[], UUID],
) -> dict[str, StoredTopic]:
    """Return the topics that the partitions belong to, by name."""
    described: dict[str, StoredTopic] = {}
    for log_directory in dict.fromkeys(each.path.absolute().parent for each in found):
        described |= stored_topics(log_directory) or {}
    topics: dict[str, StoredTopic] = {}
    for name in sorted({each.partition.topic for each in found}):
        partitions = [each for each in found if each.partition.topic == name]
        topic_id = next((each.topic_id for each in partitions if each.topic_id), None)
        known = described.get(name)
        if known is None or topic_id not in (None, known.topic_id):
            known = _undescribed(name, topic_id or new_id(), partitions, config)
        known.configs = _kept(known.configs, replication_factor)
        topics[name] = known
    return topics


def _undescribed(
    name: str, topic_id: TopicId, partitions: Iterable[PartitionDirectory], config: BrokerConfig
) -> StoredTopic:
    numbers = {each.partition.partition for each in partitions}
    count = max(numbers) + 1
    if not is_internal_topic(name):
        return StoredTopic(topic_id, count)
    if len(numbers) < count:
        count = max(count, _INTERNAL_COUNT)
    configs = cast("list[dict[str, str]]", creatable_topic(name, config, 1)["configs"])
    return StoredTopic(topic_id, count, {each["name"]: each["value"] for each in configs})


def _kept(configs: dict[str, str], replication_factor: int) -> dict[str, str]:
    kept = {
        name: value
        for name, value in configs.items()
        if name in TOPIC_KEYS and not name.startswith(_LEFT_OUT)
    }
    kept |= _NO_RETENTION
    if int(kept.get(_MIN_ISR, "0")) > replication_factor:
        kept[_MIN_ISR] = str(replication_factor)
    return kept

"""Handlers of the routes that show the cluster's state."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from typing import Any

from minikafka.broker.net.http.errors import NOT_FOUND, HttpError, unknown_broker_error
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, metadata_image_of, schema_registry_of
from minikafka.cluster.overview import BrokerState, Overview, TopicState, partition_states_with_log_sizes, topic_state
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.image_parts import PartitionImage, TopicImage
from minikafka.core.metadata.names import is_internal_topic
from minikafka.http.coordinator_queries import fetch_all_groups, fetch_all_transactions, sample_groups
from minikafka.http.metrics import Metrics
from minikafka.http.route import ApiRequest

_PARTITIONS_AT_ONCE = 20
"""The number of partitions that a metrics response reads in one step of about a millisecond."""


async def get_cluster(call: ApiRequest) -> dict[str, Any]:
    """Return the cluster's id, controller, brokers and counts of partitions."""
    state = call.cluster.overview(with_topics=False)
    partitions = _partition_images(call.cluster)
    counts = {
        "topics": len(_topic_images(call.cluster)),
        "partitions": len(partitions),
        "leaderless_partitions": sum(not partition.has_leader for partition in partitions),
        "under_replicated_partitions": sum(len(partition.isr) < len(partition.replicas) for partition in partitions),
    }
    return {
        "cluster_id": state.cluster_id,
        "bootstrap_servers": call.cluster.bootstrap_servers,
        "schema_registry_url": schema_registry_of(call.cluster).url,
        "controller": state.controller,
        "controllers": _describe_nodes(call.cluster, state, state.controllers),
        "quorum_problem": state.quorum_problem,
        "topics_problem": state.topics_problem,
        "metadata_offset": state.metadata_offset,
        "brokers": [broker.id for broker in state.brokers],
        "brokers_up": [broker.id for broker in state.brokers if broker.condition == "up"],
        **(counts if state.topics_problem is None else dict.fromkeys(counts)),
    }


async def get_brokers(call: ApiRequest) -> dict[str, Any]:
    """Return all brokers."""
    state = call.cluster.overview(with_topics=False)
    return {"brokers": _describe_nodes(call.cluster, state, state.brokers)}


async def get_broker(call: ApiRequest) -> dict[str, Any]:
    """Return one broker or dedicated controller."""
    wanted = call.given["broker"]
    state = call.cluster.overview(with_topics=False)
    for shape in _describe_nodes(call.cluster, state, state.brokers + state.controllers):
        if shape["id"] == wanted:
            return shape
    raise unknown_broker_error(wanted, call.cluster.brokers)


async def get_topics(call: ApiRequest) -> dict[str, Any]:
    """Return the topics, with or without internal ones."""
    return {
        "topics": [
            {
                "name": topic.name,
                "topic_id": str(topic.topic_id),
                "internal": is_internal_topic(name),
                "partitions": len(topic.partitions),
                "replication_factor": max((len(partition.replicas) for partition in topic.partitions), default=0),
            }
            for name, topic in sorted(metadata_image_of(call.cluster).topics.items())
            if call.given["internal"] or not is_internal_topic(name)
        ]
    }


async def get_topic(call: ApiRequest) -> dict[str, Any]:
    """Return one topic, with its partitions and their replicas."""
    name = call.given["topic"]
    topic = topic_state(brokers_of(call.cluster), name)
    if topic is None:
        message = f"there is no topic {name!a}; GET /v1/topics lists the topics"
        raise HttpError(NOT_FOUND, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    return describe_topic(topic)


async def get_groups(call: ApiRequest) -> dict[str, Any]:
    """Return the groups of all kinds, with members, committed offsets and lag."""
    return (await fetch_all_groups(call.cluster)).describe("groups")


async def get_lag_history(call: ApiRequest) -> dict[str, Any]:
    """Return the lag of each group over time."""
    return {"groups": call.server.lag.samples_by_group()}


async def get_transactions(call: ApiRequest) -> dict[str, Any]:
    """Return the transactional ids with their state at the coordinator."""
    return (await fetch_all_transactions(call.cluster)).describe("transactions")


async def get_metrics(call: ApiRequest) -> tuple[str, list[bytes]]:
    """Return the content type and the text for Prometheus, in parts."""
    cluster = call.cluster
    groups = await sample_groups(cluster)
    metrics = Metrics(cluster.overview(with_topics=False), groups.entries, call.server.answered)
    metrics.add_completeness(has_all_groups=groups.problem is None)
    brokers = brokers_of(cluster)
    for broker, node in sorted(brokers.nodes.items()):
        quotas = node.broker.quotas
        for rate in () if quotas is None else quotas.client_rates(node.broker.clock.monotonic_ms()):
            metrics.add_client_quota_rate(broker, rate)
    for done, (partition, log_bytes) in enumerate(partition_states_with_log_sizes(brokers), 1):
        metrics.add_partition(partition, log_bytes)
        if done % _PARTITIONS_AT_ONCE == 0:
            await asyncio.sleep(0)
    parts = []
    for part in metrics.render_chunks():
        parts.append(part)
        await asyncio.sleep(0)
    return "text/plain; version=0.0.4; charset=utf-8", parts


def partition_indexes_of(cluster: AsyncCluster, topic: str, only_partition: int | None) -> list[int]:
    """Return the numbers of a topic's partitions, or `only_partition`.

    Raises:
        KafkaError: there is no such topic or partition, or no broker is running.
    """
    cluster.leader(topic, only_partition or 0)
    if only_partition is not None:
        return [only_partition]
    return list(brokers_of(cluster).view.partitions(topic))


def describe_topic(topic: TopicState) -> dict[str, Any]:
    """Return a topic as in responses."""
    return {
        "name": topic.name,
        "topic_id": topic.topic_id,
        "internal": topic.internal,
        "config": dict(topic.config),
        "partitions": [_describe_partition(topic, partition) for partition in topic.partitions],
    }


def _topic_images(cluster: AsyncCluster) -> Mapping[str, TopicImage]:
    """Return the metadata of the topics, for counts that are null if it is unknown. This reads no logs."""
    image = brokers_of(cluster).view.image_if_known()
    return {} if image is None else image.topics


def _partition_images(cluster: AsyncCluster) -> list[PartitionImage]:
    topics = _topic_images(cluster).values()
    return [*topic.partitions for topic in topics]


def _describe_nodes(cluster: AsyncCluster, state: Overview, nodes: tuple[BrokerState, ...]) -> list[dict[str, Any]]:
    leads = Counter(partition.leader for partition in _partition_images(cluster))
    return [
        {
            "id": broker.id,
            "state": broker.condition,
            "halt_reason": broker.halt_reason,
            "fenced": broker.fenced,
            "controller": broker.id == state.controller,
            "host": broker.host,
            "port": broker.port,
            "rack": broker.rack,
            "leads": leads[broker.id] if state.topics_problem is None else None,
        }
        for broker in nodes
    ]


def _describe_partition(topic: TopicState, state: PartitionState) -> dict[str, Any]:
    log_bytes = topic.log_bytes[state.partition]
    return {
        "partition": state.partition,
        "leader": state.leader,
        "leader_epoch": state.leader_epoch,
        "partition_epoch": state.partition_epoch,
        "replicas": list(state.replicas),
        "isr": sorted(state.isr),
        "elr": list(state.elr),
        "logs": [
            {
                "broker": broker,
                "log_start_offset": replica.log_start_offset,
                "log_end_offset": replica.log_end_offset,
                "high_watermark": replica.high_watermark,
                "last_stable_offset": replica.last_stable_offset,
                "log_bytes": log_bytes.get(broker, 0),
            }
            for broker, replica in state.replica_states.items()
        ],
    }

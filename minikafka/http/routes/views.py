"""Handlers of the routes that show the cluster's state."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

from minikafka.http.struct_parts import Count, Fields, Id, Int32, Int64, openapi_description
lazy from minikafka.broker.net.http.errors import NOT_FOUND, HttpError, unknown_broker_error
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.internals import brokers_of, metadata_image_of, schema_registry_of
lazy from minikafka.cluster.overview import (
    BrokerState,
    Overview,
    TopicState,
    partition_states_with_log_sizes,
    topic_state,
)
lazy from minikafka.cluster.views.partition_state import PartitionState
lazy from minikafka.core.base.errors import ErrorCode
lazy from minikafka.core.metadata.image_parts import PartitionImage, TopicImage
lazy from minikafka.core.metadata.names import is_internal_topic
lazy from minikafka.http.coordinator_queries import (
    GroupsBody,
    TransactionsBody,
    fetch_all_groups,
    fetch_all_transactions,
    sample_groups,
)
lazy from minikafka.http.metrics import Metrics
lazy from minikafka.http.route import ApiRequest

_PARTITIONS_AT_ONCE = 20
"""The number of partitions that a metrics response reads in one step of about a millisecond."""


class ClusterAddressesBody(Struct):
    """The part of `ClusterBody` that identifies a cluster, whichever release it runs."""

    cluster_id: str
    bootstrap_servers: Annotated[str, openapi_description("Addresses for Kafka clients.")]
    schema_registry_url: Annotated[str | None, openapi_description("Null if the cluster has no registry.")]


class ClusterBody(ClusterAddressesBody, forbid_unknown_fields=True):
    """The controller, the brokers and counts."""

    controller: Annotated[Id | None, openapi_description("Id of the controller; null if there is none.")]
    controllers: Annotated[list[BrokerBody], openapi_description("The dedicated controllers.")]
    quorum_problem: Annotated[str | None, openapi_description("The votes that the metadata quorum lacks, and the fix.")]
    topics_problem: Annotated[str | None, openapi_description("Why the metadata is unknown; null if it is known.")]
    metadata_offset: Annotated[Int64, openapi_description("Of the newest applied metadata record, or -1.")]
    brokers: Annotated[list[Id], openapi_description("Ids of all brokers.")]
    brokers_up: Annotated[list[Id], openapi_description("Ids of the brokers that are up.")]
    topics: Annotated[Count | None, openapi_description("All counts are null while the metadata is unknown.")]
    partitions: Count | None
    leaderless_partitions: Count | None
    under_replicated_partitions: Annotated[Count | None, openapi_description("With a replica that is not in sync.")]


class BrokerBody(Fields):
    """A broker."""

    id: Id
    state: Literal["up", "paused", "down"]
    halt_reason: Annotated[str | None, openapi_description("Why it has halted by itself, and the fix; usually null.")]
    fenced: Annotated[bool | None, openapi_description("By the controller; null if unregistered or unknown.")]
    controller: bool
    host: str | None
    port: Annotated[int, Meta(ge=0, le=65_535)] | None
    rack: str | None
    leads: Annotated[Count | None, openapi_description("Number of partitions that it leads; null if unknown.")]


class BrokersBody(Fields):
    """All brokers."""

    brokers: list[BrokerBody]


class TopicLineBody(Fields):
    """A topic without its partitions."""

    name: str
    topic_id: str
    internal: Annotated[bool, openapi_description("Whether it is one of Kafka's internal topics.")]
    partitions: Count
    replication_factor: Count


class TopicsBody(Fields):
    """A list of topics."""

    topics: list[TopicLineBody]


class TopicsQuery(Fields):
    """Selects topics."""

    internal: Annotated[bool, openapi_description("Include Kafka's internal topics.")] = False


class ReplicaBody(Fields):
    """The log of a replica."""

    broker: Id
    log_start_offset: Count
    log_end_offset: Annotated[Count, openapi_description("Offset after the last record.")]
    high_watermark: Annotated[Count, openapi_description("As this replica knows it.")]
    last_stable_offset: Count
    log_bytes: Count


class PartitionBody(Fields):
    """A partition."""

    partition: Id
    leader: Annotated[Id | None, openapi_description("Null if there is none.")]
    leader_epoch: Int32
    partition_epoch: Annotated[Int32, openapi_description("Number of changes of leader and ISR.")]
    replicas: Annotated[list[Id], openapi_description("The first is the preferred leader.")]
    isr: Annotated[list[Id], openapi_description("The in-sync replicas.")]
    elr: Annotated[list[Id], openapi_description("The eligible leader replicas (KIP-966).")]
    logs: Annotated[list[ReplicaBody], openapi_description("Logs of the replicas that are up.")]


class TopicBody(Fields):
    """A topic with its partitions."""

    name: str
    topic_id: str
    internal: bool
    config: Annotated[dict[str, str], openapi_description("Configs that were set for this topic.")]
    partitions: list[PartitionBody]


async def get_cluster(call: ApiRequest) -> ClusterBody:
    """Return the cluster's id, controller, brokers and counts of partitions."""
    state = call.cluster.overview(with_topics=False)
    partitions = _partition_images(call.cluster)
    short = sum(len(each.isr) < len(each.replicas) for each in partitions)
    is_known = state.topics_problem is None
    return ClusterBody(
        cluster_id=state.cluster_id,
        bootstrap_servers=call.cluster.bootstrap_servers,
        schema_registry_url=schema_registry_of(call.cluster).url,
        controller=state.controller,
        controllers=_describe_nodes(call.cluster, state, state.controllers),
        quorum_problem=state.quorum_problem,
        topics_problem=state.topics_problem,
        metadata_offset=state.metadata_offset,
        brokers=[broker.id for broker in state.brokers],
        brokers_up=[broker.id for broker in state.brokers if broker.condition == "up"],
        topics=len(_topic_images(call.cluster)) if is_known else None,
        partitions=len(partitions) if is_known else None,
        leaderless_partitions=sum(not each.has_leader for each in partitions) if is_known else None,
        under_replicated_partitions=short if is_known else None,
    )


async def get_brokers(call: ApiRequest) -> BrokersBody:
    """Return all brokers."""
    state = call.cluster.overview(with_topics=False)
    return BrokersBody(brokers=_describe_nodes(call.cluster, state, state.brokers))


async def get_broker(call: ApiRequest) -> BrokerBody:
    """Return one broker or dedicated controller."""
    wanted = call.given["broker"]
    state = call.cluster.overview(with_topics=False)
    for shape in _describe_nodes(call.cluster, state, state.brokers + state.controllers):
        if shape.id == wanted:
            return shape
    raise unknown_broker_error(wanted, call.cluster.brokers)


async def get_topics(call: ApiRequest) -> TopicsBody:
    """Return the topics, with or without internal ones."""
    return TopicsBody(
        topics=[
            TopicLineBody(
                name=topic.name,
                topic_id=str(topic.topic_id),
                internal=is_internal_topic(name),
                partitions=len(topic.partitions),
                replication_factor=max((len(partition.replicas) for partition in topic.partitions), default=0),
            )
            for name, topic in sorted(metadata_image_of(call.cluster).topics.items())
            if call.given["internal"] or not is_internal_topic(name)
        ]
    )


async def get_topic(call: ApiRequest) -> TopicBody:
    """Return one topic, with its partitions and their replicas."""
    name = call.given["topic"]
    topic = topic_state(brokers_of(call.cluster), name)
    if topic is None:
        message = f"there is no topic {name!a}; GET /v1/topics lists the topics"
        raise HttpError(NOT_FOUND, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    return describe_topic(topic)


async def get_groups(call: ApiRequest) -> GroupsBody:
    """Return the groups of all kinds, with members, committed offsets and lag."""
    return await fetch_all_groups(call.cluster)


async def get_lag_history(call: ApiRequest) -> dict[str, Any]:
    """Return the lag of each group over time."""
    return {"groups": call.server.lag.samples_by_group()}


async def get_transactions(call: ApiRequest) -> TransactionsBody:
    """Return the transactional ids with their state at the coordinator."""
    return await fetch_all_transactions(call.cluster)


async def get_metrics(call: ApiRequest) -> tuple[str, list[bytes]]:
    """Return the content type and the text for Prometheus, in parts."""
    cluster = call.cluster
    groups = await sample_groups(cluster)
    metrics = Metrics(cluster.overview(with_topics=False), groups.groups, call.server.answered)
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


def describe_topic(topic: TopicState) -> TopicBody:
    """Return a topic as in responses."""
    return TopicBody(
        name=topic.name,
        topic_id=topic.topic_id,
        internal=topic.internal,
        config=dict(topic.config),
        partitions=[_describe_partition(topic, partition) for partition in topic.partitions],
    )


def _topic_images(cluster: AsyncCluster) -> Mapping[str, TopicImage]:
    """Return the metadata of the topics, for counts that are null if it is unknown. This reads no logs."""
    image = brokers_of(cluster).view.image_if_known()
    return {} if image is None else image.topics


def _partition_images(cluster: AsyncCluster) -> list[PartitionImage]:
    topics = _topic_images(cluster).values()
    return [*topic.partitions for topic in topics]


def _describe_nodes(cluster: AsyncCluster, state: Overview, nodes: tuple[BrokerState, ...]) -> list[BrokerBody]:
    leads = Counter(partition.leader for partition in _partition_images(cluster))
    return [
        BrokerBody(
            id=broker.id,
            state=broker.condition,
            halt_reason=broker.halt_reason,
            fenced=broker.fenced,
            controller=broker.id == state.controller,
            host=broker.host,
            port=broker.port,
            rack=broker.rack,
            leads=leads[broker.id] if state.topics_problem is None else None,
        )
        for broker in nodes
    ]


def _describe_partition(topic: TopicState, state: PartitionState) -> PartitionBody:
    log_bytes = topic.log_bytes[state.partition]
    return PartitionBody(
        partition=state.partition,
        leader=state.leader,
        leader_epoch=state.leader_epoch,
        partition_epoch=state.partition_epoch,
        replicas=list(state.replicas),
        isr=sorted(state.isr),
        elr=list(state.elr),
        logs=[
            ReplicaBody(
                broker=broker,
                log_start_offset=replica.log_start_offset,
                log_end_offset=replica.log_end_offset,
                high_watermark=replica.high_watermark,
                last_stable_offset=replica.last_stable_offset,
                log_bytes=log_bytes.get(broker, 0),
            )
            for broker, replica in state.replica_states.items()
        ],
    )

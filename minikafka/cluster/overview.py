"""The state of a whole cluster at one moment: brokers, topics, partitions, replicas.

Plain frozen values, read in one turn of the event loop without a request. They can be read while
no broker is running. Nearest Kafka counterpart: the describe methods of
org.apache.kafka.clients.admin.Admin.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Literal

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base.steps import Steps, run_to_completion
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.names import is_internal_topic

type BrokerCondition = Literal["up", "paused", "down"]

_PARTITIONS_AT_ONCE = 50
"""The number of partitions in one step of an overview, which takes about a millisecond."""


@dataclass(frozen=True, slots=True)
class BrokerState:
    """One broker of the cluster.

    Args:
        condition: "up", "paused" or "down".
        fenced: True if the controller has fenced it; None if it is not registered, or the metadata is unknown.
        host, port, rack: the values that the broker has registered; None if `fenced` is None.
        halt_reason: why the broker has halted by itself, for example on a full disk, and the fix; otherwise None.
    """

    id: int
    condition: BrokerCondition
    fenced: bool | None
    host: str | None
    port: int | None
    rack: str | None
    halt_reason: str | None = None


@dataclass(frozen=True, slots=True)
class TopicState:
    """One topic.

    Args:
        topic_id: a UUID as text.
        internal: True for Kafka's own topics.
        config: configs that were set for the topic; the others have the broker's defaults.
        partitions: the topic's partitions, in order of their numbers.
        log_bytes: for each partition, the size of each running replica's log by broker id.
    """

    name: str
    topic_id: str
    internal: bool
    config: Mapping[str, str]
    partitions: tuple[PartitionState, ...]
    log_bytes: tuple[Mapping[int, int], ...]


@dataclass(frozen=True, slots=True)
class Overview:
    """The state of a whole cluster.

    Args:
        controller: None if there is no controller.
        metadata_offset: offset of the newest applied metadata; -1 if the metadata is unknown.
        brokers: all brokers, running or not, in order of their ids.
        topics: the topics by name; empty if they are unknown, so check `topics_problem`.
        timestamp_ms: time of this state, in milliseconds since 1970.
        controllers: the dedicated controllers. They do not register as brokers, so their `fenced` is None.
        quorum_problem: why no controller can be elected, or which voter has lost its vote, with the fix;
            None if the metadata quorum has no such problem.
        topics_problem: why the metadata is unknown, for example because no broker is running; otherwise None.
    """

    cluster_id: str
    controller: int | None
    metadata_offset: int
    brokers: tuple[BrokerState, ...]
    topics: Mapping[str, TopicState]
    timestamp_ms: int
    controllers: tuple[BrokerState, ...] = ()
    quorum_problem: str | None = None
    topics_problem: str | None = None


def overview(brokers: Brokers, *, with_topics: bool = True) -> Overview:
    """Return the current state of the cluster."""
    return run_to_completion(build_overview_in_steps(brokers, with_topics=with_topics))


def build_overview_in_steps(brokers: Brokers, *, with_topics: bool = True) -> Steps[Overview]:
    """Return the cluster's state in steps; each step reads its partitions when it runs."""
    view = brokers.view
    timestamp_ms = brokers.hosting.clock.wall_ms() if brokers.is_started else 0
    image = view.image_if_known()
    names = sorted(image.topics) if image is not None and with_topics else ()
    topics = {}
    for name in names:
        assert image is not None
        topics[name] = yield from _topic_state(brokers, image, name)
    return Overview(
        cluster_id=brokers.cluster_id,
        controller=view.controller(),
        metadata_offset=-1 if image is None else image.offset,
        brokers=tuple(_broker_state(brokers, image, broker) for broker in sorted(brokers.ids)),
        topics=topics,
        timestamp_ms=timestamp_ms,
        controllers=tuple(_broker_state(brokers, image, node) for node in brokers.controller_ids),
        quorum_problem=QuorumHealth(view).describe_problem(),
        topics_problem=view.why_metadata_is_unknown() if image is None else None,
    )


def topic_state(brokers: Brokers, name: str) -> TopicState | None:
    """Return one topic as in an overview; None if it does not exist.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the metadata is unknown.
    """
    image = brokers.view.image()
    return run_to_completion(_topic_state(brokers, image, name)) if name in image.topics else None


def partition_states_with_log_sizes(brokers: Brokers) -> Iterator[tuple[PartitionState, Mapping[int, int]]]:
    """Yield each partition as in an overview, with the size of each replica's log.

    Each partition is read when it is yielded, so that a caller can let the cluster run in
    between: thousands of partitions take a second.
    """
    if (image := brokers.view.image_if_known()) is not None:
        for name in sorted(image.topics):
            yield from _partitions_with_sizes(brokers, image, name)


def _partitions_with_sizes(
    brokers: Brokers, image: MetadataImage, name: str
) -> Iterator[tuple[PartitionState, Mapping[int, int]]]:
    for number, partition in enumerate(image.topics[name].partitions):
        logs = brokers.view.logs_by_broker(name, number)
        sizes = {broker: log.size_bytes for broker, log in logs.items()}
        yield brokers.logs.partition_state(name, number, partition, logs), sizes


def broker_condition(view: ClusterView, broker: int) -> BrokerCondition:
    """Return the state of a broker's process."""
    node = view.nodes.get(broker)
    if node is None:
        return "down"
    return "paused" if node.paused else "up"


def halt_reason(brokers: Brokers, broker: int) -> str | None:
    """Return why a broker that is down has halted by itself; None if it has not."""
    return None if brokers.files is None or broker in brokers.nodes else brokers.files.why_halted(broker)


def _broker_state(brokers: Brokers, image: MetadataImage | None, broker: int) -> BrokerState:
    condition, halted = broker_condition(brokers.view, broker), halt_reason(brokers, broker)
    known = None if image is None else image.brokers.get(broker)
    if known is None:
        return BrokerState(broker, condition, None, None, None, None, halted)
    return BrokerState(broker, condition, known.fenced, known.host, known.port, known.rack, halted)


def _topic_state(brokers: Brokers, image: MetadataImage, name: str) -> Steps[TopicState]:
    partitions = []
    for partition in _partitions_with_sizes(brokers, image, name):
        partitions.append(partition)
        if len(partitions) % _PARTITIONS_AT_ONCE == 0:
            yield
    return TopicState(
        name=name,
        topic_id=str(image.topics[name].topic_id),
        internal=is_internal_topic(name),
        config=dict(sorted(image.topic_overrides(name).items())),
        partitions=tuple(state for state, _ in partitions),
        log_bytes=tuple(sizes for _, sizes in partitions),
    )

"""The content of the events `hello` and `state`: brokers, topics and network faults, without offsets."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from msgspec import to_builtins

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.overview import overview
from minikafka.core.metadata.image_parts import TopicImage
from minikafka.core.metadata.names import is_internal_topic


class ClusterState(NamedTuple):
    """The cluster at one moment. It is cheap to read and to compare, however many partitions there are.

    Attributes:
        summary: the fields of the event that do not depend on the topics.
        topics: None if no running broker knows them.
    """

    summary: dict[str, Any]
    topics: Mapping[str, TopicImage] | None

    def describe(self) -> dict[str, Any]:
        """Return the fields of the event."""
        topics = sorted((self.topics or {}).items())
        lines = [
            {
                "name": name,
                "topic_id": str(topic.topic_id),
                "internal": is_internal_topic(name),
                "partitions": len(topic.partitions),
            }
            for name, topic in topics
        ]
        partitions = [
            {
                "topic": name,
                "partition": number,
                "leader": partition.leader if partition.has_leader else None,
                "leader_epoch": partition.leader_epoch,
                "replicas": list(partition.replicas),
                "isr": sorted(partition.isr),
            }
            for name, topic in topics
            for number, partition in enumerate(topic.partitions)
        ]
        return {**self.summary, "topics": None if self.topics is None else lines, "partitions": partitions}


def read_cluster_state(brokers: Brokers) -> ClusterState:
    """Return the current state."""
    image = brokers.view.image_if_known()
    state = overview(brokers, with_topics=False)
    frozen = [broker for broker, node in brokers.nodes.items() if node.broker.metadata.frozen is not None]
    hosting = brokers.hosting
    link_faults = hosting.link_faults if isinstance(hosting, LocalHosting) else ()
    summary = {
        "cluster_id": state.cluster_id,
        "controller": state.controller,
        "quorum_problem": state.quorum_problem,
        "topics_problem": state.topics_problem,
        "brokers": [
            {
                "id": broker.id,
                "state": broker.condition,
                "fenced": broker.fenced,
                "frozen": broker.id in frozen,
                "host": broker.host,
                "port": broker.port,
            }
            for broker in state.brokers
        ],
        "controllers": [{"id": node.id, "state": node.condition} for node in state.controllers],
        "voters": [voter.voter_id for voter in brokers.view.voter_set() or ()],
        "cuts": [list(link) for link in hosting.severed_links()],
        "network_faults": [
            {**to_builtins(fault), "name": fault.name, "text": fault.describe(brokers.controller_ids)}
            for fault in link_faults
        ],
    }
    return ClusterState(summary, None if image is None else image.topics)

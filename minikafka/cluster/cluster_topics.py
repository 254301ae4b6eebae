"""Creates and deletes topics with Kafka's own requests.

The requests go to any broker, which forwards them to the controller. Kafka counterpart:
org.apache.kafka.clients.admin.Admin.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from uuid import UUID

from minikafka.cluster.calls import call_controller
from minikafka.cluster.observe import ClusterView, unknown_topic
from minikafka.core.base.config import TOPIC_KEYS, config_text
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

__all__ = ["create_topic", "delete_topic", "topic_is_gone", "topic_is_ready"]

_CREATE_TOPICS_VERSION = 7
_DELETE_TOPICS_VERSION = 6
_TIMEOUT_MS = 30_000


async def create_topic(
    view: ClusterView,
    name: str,
    partitions: int,
    replication_factor: int,
    config: Mapping[str, ConfigInput] | None,
) -> UUID:
    """Let the controller create a topic, and return the topic's id.

    Raises:
        KafkaError: TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS,
            INVALID_REPLICATION_FACTOR, INVALID_CONFIG.
    """
    shape: Shape = {
        "topics": [
            {
                "name": name,
                "num_partitions": partitions,
                "replication_factor": replication_factor,
                "assignments": [],
                "configs": [
                    {"name": key, "value": config_text(value)}
                    for key, value in (config or {}).items()
                ],
            }
        ],
        "timeout": _TIMEOUT_MS,
        "validate_only": False,
    }
    request = build_request(ApiKey.CREATE_TOPICS, _CREATE_TOPICS_VERSION, shape)
    answer = await call_controller(view, ApiKey.CREATE_TOPICS, _CREATE_TOPICS_VERSION, request)
    result = answer.topics[0]
    if result.error_code == ErrorCode.INVALID_CONFIG:
        raise KafkaError(result.error_code, _with_hint(result.error_message, config or {}))
    if result.error_code != ErrorCode.NONE:
        raise KafkaError(result.error_code, result.error_message)
    topic_id: UUID = result.topic_id
    return topic_id


async def delete_topic(view: ClusterView, name: str) -> None:
    """Let the controller delete a topic.

    Raises:
        KafkaError: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_DELETION_DISABLED.
    """
    shape: Shape = {"topics": [{"name": name, "topic_id": None}], "timeout": _TIMEOUT_MS}
    request = build_request(ApiKey.DELETE_TOPICS, _DELETE_TOPICS_VERSION, shape)
    answer = await call_controller(view, ApiKey.DELETE_TOPICS, _DELETE_TOPICS_VERSION, request)
    result = answer.responses[0]
    if result.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
        raise unknown_topic(name, view.image())
    if result.error_code != ErrorCode.NONE:
        raise KafkaError(result.error_code, result.error_message)


def topic_is_ready(view: ClusterView, name: str, topic_id: UUID) -> Callable[[], bool]:
    """Return a predicate: True when connected brokers have the topic and its leaders lead."""

    def ready() -> bool:
        for image in view.connected_images():
            topic = image.topics.get(name)
            if topic is None or topic.topic_id != topic_id:
                return False
        return all(_leads(view, name, number) for number in view.partitions(name))

    return ready


def topic_is_gone(view: ClusterView, name: str) -> Callable[[], bool]:
    """Return a predicate: True when the connected brokers have applied the deletion."""
    return lambda: all(name not in image.topics for image in view.connected_images())


def _with_hint(message: str, config: Iterable[str]) -> str:
    """Add the closest config name to Kafka's message about an unknown config."""
    from minikafka.core.base.config_names import nearest_topic_config  # only for an error

    for name in config:
        near = None if name in TOPIC_KEYS else nearest_topic_config(name)
        if near is not None and message.endswith(f": {name}"):
            return f"{message}; did you mean {near}?"
    return message


def _leads(view: ClusterView, topic: str, number: int) -> bool:
    leader = view.leader(topic, number)
    if leader is None or leader not in view.nodes:
        return False
    replica = view.nodes[leader].broker.replicas.partition(TopicPartition(topic, number))
    return replica is not None and replica.leader is not None

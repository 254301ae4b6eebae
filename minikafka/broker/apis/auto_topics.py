"""Creates topics that a request needs: missing topics of clients, and Kafka's internal topics.

Counterpart: kafka.server.DefaultAutoTopicCreationManager. KIP-361, KIP-590.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType

from minikafka.broker.apis.k19_create_topics import create_topics
from minikafka.broker.context import RequestContext
from minikafka.broker.forwarding import forward
from minikafka.core.base.config import BrokerConfig
from minikafka.core.base.errors import DEFAULT_MESSAGES, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, build_request, build_response, new_topic_shape
from minikafka.core.wire.versions import SERVED, ApiKey

_OFFSETS_TOPIC = "__consumer_offsets"
_TRANSACTIONS_TOPIC = "__transaction_state"
_SHARE_TOPIC = "__share_group_state"
# Kafka's configs of its own topics: GroupCoordinatorConfig, TransactionLogConfig,
# ShareCoordinatorConfig.
_INTERNAL_CONFIGS: Mapping[str, Mapping[str, str]] = MappingProxyType(
    {
        _OFFSETS_TOPIC: {
            "cleanup.policy": "compact",
            "compression.type": "producer",
        },
        _TRANSACTIONS_TOPIC: {
            "unclean.leader.election.enable": "false",
            "compression.type": "uncompressed",
            "cleanup.policy": "compact",
        },
        _SHARE_TOPIC: {
            "cleanup.policy": "delete",
            "compression.type": "producer",
            "retention.ms": "-1",
        },
    }
)
# The prefixes of the broker configs for these topics.
_COORDINATORS_PREFIXES: Mapping[str, str] = MappingProxyType(
    {
        _TRANSACTIONS_TOPIC: "transaction.state.log",
        _SHARE_TOPIC: "share.coordinator.state.topic",
    }
)


async def create_missing(names: Iterable[str], context: RequestContext) -> None:
    """Ask the controller to create topics; ignore its errors.

    The client requests the metadata again and sees the result there. If two requests create the
    same topic, the second one fails harmlessly.
    """
    config, brokers = context.broker.config, _brokers(context)
    await request_topics([creatable_topic(name, config, brokers) for name in names], context)


async def request_topics(topics: Sequence[Shape], context: RequestContext) -> dict[str, str]:
    """Ask the controller to create topics; return the refused ones with the reason."""
    broker = context.broker
    version = SERVED[ApiKey.CREATE_TOPICS].max
    shape = {
        "topics": topics,
        "timeout": broker.config.request_timeout_ms,
        "validate_only": False,
    }
    request = build_request(ApiKey.CREATE_TOPICS, version, shape)
    try:
        if broker.is_controller:
            now_ms = broker.clock.monotonic_ms()
            own = RequestContext(broker, version, context.client_id, 0, now_ms)
            results = await create_topics(request, own)
            response = build_response(ApiKey.CREATE_TOPICS, version, results)
        else:
            response = await forward(broker.services, ApiKey.CREATE_TOPICS, version, request)
    except KafkaError as error:
        return {str(topic["name"]): _reason(error.code, error.message) for topic in topics}
    return {
        each.name: _reason(ErrorCode(int(each.error_code)), each.error_message)
        for each in response.topics
        if each.error_code
    }


def _reason(code: ErrorCode, message: str | None) -> str:
    return message or DEFAULT_MESSAGES.get(code, code.name)


def _brokers(context: RequestContext) -> int:
    """Return the number of brokers in the cluster, including those that have not registered yet."""
    return max(len(context.broker.image.brokers), len(context.broker.quorum.machine.voters))


def creatable_topic(name: str, config: BrokerConfig, brokers: int) -> Shape:
    """Return a topic for a CreateTopics request, with Kafka's configs if it is internal.

    DIVERGENCE(internal-topic-replicas): Kafka does not create internal topics with more
    replicas, by default 3, than there are brokers. Here the number of brokers is the limit,
    unless a config sets the replicas.
    """
    if name == _OFFSETS_TOPIC:
        partitions = config.offsets_topic_num_partitions
        factor = config.offsets_topic_replication_factor
        if "offsets.topic.replication.factor" not in config.explicit:
            factor = min(factor, brokers)
    elif name == _TRANSACTIONS_TOPIC:
        partitions = config.transaction_state_log_num_partitions
        factor = config.transaction_state_log_replication_factor
        if "transaction.state.log.replication.factor" not in config.explicit:
            factor = min(factor, brokers)
    elif name == _SHARE_TOPIC:
        partitions = config.whole("share.coordinator.state.topic.num.partitions")
        factor = config.whole("share.coordinator.state.topic.replication.factor")
        if "share.coordinator.state.topic.replication.factor" not in config.explicit:
            factor = min(factor, brokers)
    else:
        partitions, factor = config.num_partitions, config.default_replication_factor
    return new_topic_shape(name, partitions, factor, _configs(name, config, factor).items())


def _configs(name: str, config: BrokerConfig, factor: int) -> Mapping[str, str]:
    configs = _INTERNAL_CONFIGS.get(name, {})
    if name == _OFFSETS_TOPIC:
        return {**configs, "segment.bytes": str(config.offsets_topic_segment_bytes)}
    prefix = _COORDINATORS_PREFIXES.get(name)
    if prefix is None:
        return configs
    in_sync = config.whole(f"{prefix}.min.isr")
    if f"{prefix}.min.isr" not in config.explicit:
        # DIVERGENCE(internal-topic-replicas): otherwise a single broker could write nothing.
        in_sync = min(in_sync, factor)
    return {
        **configs,
        "min.insync.replicas": str(in_sync),
        "segment.bytes": str(config.whole(f"{prefix}.segment.bytes")),
    }

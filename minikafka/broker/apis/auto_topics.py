"""Creates topics that a request needs: missing topics of clients, and Kafka's internal topics.

Counterpart: kafka.server.DefaultAutoTopicCreationManager. KIP-361, KIP-590.
"""

from collections.abc import Iterable, Mapping, Sequence

from minikafka.broker.apis.dispatch import is_for_own_controller
from minikafka.broker.apis.k19_create_topics import handle_create_topics
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.broker.forwarding import forward_to_controller
from minikafka.core.base.errors import DEFAULT_MESSAGES, ErrorCode, KafkaError
from minikafka.core.config.values import BrokerConfig
from minikafka.core.wire.shapes import Shape, build_request, build_response, create_topics_entry
from minikafka.core.wire.versions import SERVED, ApiKey

# Kafka's own topics: the prefix of the broker configs for each, and its fixed configs. See
# GroupCoordinatorConfig, TransactionLogConfig and ShareCoordinatorConfig.
_INTERNAL: Mapping[str, tuple[str, Mapping[str, str]]] = frozendict(
    {
        OFFSETS_TOPIC: ("offsets.topic", {"cleanup.policy": "compact", "compression.type": "producer"}),
        TRANSACTIONS_TOPIC: (
            "transaction.state.log",
            {
                "unclean.leader.election.enable": "false",
                "compression.type": "uncompressed",
                "cleanup.policy": "compact",
            },
        ),
        SHARE_STATE_TOPIC: (
            "share.coordinator.state.topic",
            {"cleanup.policy": "delete", "compression.type": "producer", "retention.ms": "-1"},
        ),
    }
)


async def create_missing_topics(names: Iterable[str], context: RequestContext) -> None:
    """Ask the controller to create topics; ignore its errors.

    The client requests the metadata again and sees the result there. If two requests create the
    same topic, the second one fails harmlessly.
    """
    config = context.broker.config
    brokers = _broker_count(context)
    await request_topic_creation([build_creatable_topic(name, config, brokers) for name in names], context)


async def request_topic_creation(topics: Sequence[Shape], context: RequestContext) -> dict[str, str]:
    """Ask the controller to create topics; return the refused ones with the reason."""
    broker = context.broker
    version = SERVED[ApiKey.CREATE_TOPICS].max
    shape = {"topics": topics, "timeout": broker.config.request_timeout_ms, "validate_only": False}
    request = build_request(ApiKey.CREATE_TOPICS, version, shape)
    try:
        if is_for_own_controller(ApiKey.CREATE_TOPICS, context):
            now_ms = broker.clock.monotonic_ms()
            own = RequestContext(broker, version, context.client_id, 0, now_ms)
            results = await handle_create_topics(request, own)
            response = build_response(ApiKey.CREATE_TOPICS, version, results)
        else:
            response = await forward_to_controller(broker.services, ApiKey.CREATE_TOPICS, version, request)
    except KafkaError as error:
        return {str(topic["name"]): _error_text(error.code, error.message) for topic in topics}
    return {
        topic.name: _error_text(ErrorCode(int(topic.error_code)), topic.error_message)
        for topic in response.topics
        if topic.error_code
    }


def _error_text(code: ErrorCode, message: str | None) -> str:
    return message or DEFAULT_MESSAGES.get(code, code.name)


def _broker_count(context: RequestContext) -> int:
    """Return the number of brokers in the cluster, including those that have not registered yet."""
    return max(len(context.broker.image.brokers), len(context.broker.quorum.machine.voters))


def build_creatable_topic(name: str, config: BrokerConfig, broker_count: int) -> Shape:
    """Return a topic for a CreateTopics request, with Kafka's configs if it is internal.

    DIVERGENCE(internal-topic-replicas): Kafka does not create internal topics with more
    replicas, by default 3, than there are brokers. Here the number of brokers is the limit,
    unless a config sets the replicas.
    """
    if name not in _INTERNAL:
        return create_topics_entry(name, config.num_partitions, config.default_replication_factor, ())
    prefix, fixed = _INTERNAL[name]

    def config_or_capped_default(key: str, maximum: int) -> int:
        return config.get_int(key) if key in config.explicit else min(config.get_int(key), maximum)

    factor = config_or_capped_default(f"{prefix}.replication.factor", broker_count)
    configs = dict(fixed)
    if name != OFFSETS_TOPIC:
        # DIVERGENCE(internal-topic-replicas): otherwise a single broker could write nothing.
        configs["min.insync.replicas"] = str(config_or_capped_default(f"{prefix}.min.isr", factor))
    configs["segment.bytes"] = str(config.get_int(f"{prefix}.segment.bytes"))
    partitions = config.get_int(f"{prefix}.num.partitions")
    return create_topics_entry(name, partitions, factor, configs.items())

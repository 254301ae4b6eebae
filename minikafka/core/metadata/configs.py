"""Validates changes of dynamic configs, and returns their records and their effects on partitions.

`broker_configs` has the checks for brokers. Counterpart: kafka.server.ConfigAdminManager,
ControllerConfigurationValidator, org.apache.kafka.controller.ConfigurationControlManager;
KIP-339.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_config_error, invalid_request_error
from minikafka.core.base.ids import BrokerId
from minikafka.core.config.groups import check_group_config
from minikafka.core.config.topics import topic_config_keys
from minikafka.core.config.values import BROKER_KEYS, TOPIC_KEYS, BrokerConfig, ConfigError, ConfigType, LogConfig
from minikafka.core.metadata.controller_commands import AlterConfigs, ConfigOp, ConfigResource, OpType, ResourceResult
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import (
    BROKER_LOGGER_RESOURCE,
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
)
from minikafka.core.metadata.leadership import all_partitions, change_partition_in_image, clear_elr
from minikafka.core.metadata.metadata_records import ConfigChanged, MetadataRecord, PartitionChanged
from minikafka.core.metadata.names import check_topic_name
lazy from minikafka.core.config.client_metrics import ClientMetricsError, check_client_metrics_config
lazy from minikafka.core.metadata.broker_configs import apply_list_operation, check_broker_config_change

_MIN_ISR = "min.insync.replicas"
_UNCLEAN = "unclean.leader.election.enable"
_KINDS = (TOPIC_RESOURCE, BROKER_RESOURCE, CLIENT_METRICS_RESOURCE, GROUP_RESOURCE)
# As in Kafka, the items of a list can be appended and subtracted in these resources only.
_LISTS = {TOPIC_RESOURCE: TOPIC_KEYS, BROKER_RESOURCE: BROKER_KEYS}


class ConfigRefusal(NamedTuple):
    """The error of one resource."""

    error: ErrorCode
    message: str | None


def check_topic_configs(broker: BrokerConfig, overrides: Mapping[str, str]) -> LogConfig:
    """Return the config of a topic with these overrides.

    Raises:
        KafkaError: INVALID_CONFIG for an unknown name, an invalid value, or contradictory
            values.
    """
    keys = topic_config_keys(broker.release)
    for name in overrides:
        if name not in keys:
            raise invalid_config_error(f"Unknown topic config name: {name}")
    try:
        config = LogConfig.resolve(broker, overrides)
    except ConfigError as error:
        raise invalid_config_error(str(error)) from error
    if config.min_compaction_lag_ms > config.max_compaction_lag_ms:
        raise invalid_config_error(
            f"conflict topic config setting min.compaction.lag.ms "
            f"({config.min_compaction_lag_ms}) > max.compaction.lag.ms "
            f"({config.max_compaction_lag_ms})"
        )
    if config.remote_storage_enable:
        raise invalid_config_error(
            "Tiered Storage functionality is disabled in the broker. "
            "Topic cannot be configured with remote log storage."
        )
    return config


def missing_bootstrap_config_records(image: MetadataImage) -> tuple[ConfigChanged, ...]:
    """Return the dynamic configs that every cluster needs and `image` lacks."""
    return min_isr_changes_for_elr(image) if image.is_elr_enabled else ()


def min_isr_changes_for_elr(image: MetadataImage) -> tuple[ConfigChanged, ...]:
    """Return the changes with which all brokers use the same min.insync.replicas (KIP-966).

    The value of the controller becomes the default of all brokers, and theirs are removed.
    """
    records = []
    if _MIN_ISR not in image.configs.get((BROKER_RESOURCE, ""), {}):
        value = image.static_config.get_text(_MIN_ISR)
        records.append(ConfigChanged(BROKER_RESOURCE, "", _MIN_ISR, value))
    records += [
        ConfigChanged(BROKER_RESOURCE, name, _MIN_ISR, None)
        for (kind, name), given in sorted(image.configs.items())
        if kind == BROKER_RESOURCE and name and _MIN_ISR in given
    ]
    return tuple(records)


def prevalidate_changes(
    image: MetadataImage,
    resources: Iterable[ConfigResource],
    receiving_broker: BrokerId | None = None,
    *,
    replaces_all: bool = False,
    may_change_brokers: bool = True,
) -> list[ConfigRefusal | None]:
    """Return an error for each resource whose changes are malformed, and None for the others.

    The broker that receives the request checks this first, then the controller checks it again.

    Args:
        image: the metadata of the node that checks.
        resources: the resources, in the order of the request.
        receiving_broker: the broker that received the client's request: a BROKER resource must have its
            id, or the name "". None on the controller, which does not have the receiver's id.
        replaces_all: True if the changes replace all configs, as in `AlterConfigs`.
        may_change_brokers: False if the client has no permission to do so.
    """
    resources = list(resources)
    counts = Counter((resource.resource_type, resource.name) for resource in resources)
    refusals: list[ConfigRefusal | None] = []
    for resource in resources:
        try:
            if counts[resource.resource_type, resource.name] > 1:
                raise invalid_request_error("Each resource must appear at most once.")
            _check_no_duplicate_or_null_configs(resource)
            if not may_change_brokers and (
                resource.resource_type == BROKER_RESOURCE
                or (resource.resource_type == BROKER_LOGGER_RESOURCE and not replaces_all)
            ):
                raise KafkaError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
            _check_type_and_operations(image, resource, receiving_broker, replaces_all)
        except KafkaError as error:
            refusals.append(ConfigRefusal(error.code, error.message))
        else:
            refusals.append(None)
    return refusals


def alter_configs(image: MetadataImage, command: AlterConfigs) -> Decision[tuple[ResourceResult, ...]]:
    """Decide on config changes; the results have the order of the request.

    Errors in the results: INVALID_REQUEST, INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION,
    INVALID_TOPIC_EXCEPTION and, as in Kafka, UNKNOWN_SERVER_ERROR for an unknown operation.
    """
    records: list[MetadataRecord] = []
    results = []
    refusals = prevalidate_changes(image, command.resources, replaces_all=command.replaces)
    for resource, refusal in zip(command.resources, refusals, strict=True):
        if refusal is None:
            try:
                records += _alter_resource(image, resource, command.replaces)
            except KafkaError as error:
                refusal = ConfigRefusal(error.code, error.message)
        error_code, message = refusal or (ErrorCode.NONE, None)
        results.append(ResourceResult(resource.resource_type, resource.name, error_code, message))
    return Decision(() if command.validate_only else tuple(records), tuple(results))


def _alter_resource(image: MetadataImage, resource: ConfigResource, replaces_all: bool) -> list[ConfigChanged]:
    """Return the records of one resource; raises KafkaError if any change is invalid."""
    current = image.configs.get((resource.resource_type, resource.name), {})
    new_configs = dict(current)
    records = []
    ops = resource.ops
    if replaces_all:
        named = {op.name for op in ops}
        ops += tuple(ConfigOp(name, OpType.DELETE, None) for name in current if name not in named)
    for op in ops:
        value = _value_after_operation(image, resource, op, current.get(op.name))
        if resource.resource_type == BROKER_RESOURCE and op.name == _MIN_ISR and image.is_elr_enabled:
            _check_min_isr_change_under_elr(resource.name, value)
        # Like Kafka, write unchanged broker configs again: brokers then reload files they name.
        if value != current.get(op.name) or resource.resource_type == BROKER_RESOURCE:
            records.append(ConfigChanged(resource.resource_type, resource.name, op.name, value))
        if value is None:
            new_configs.pop(op.name, None)
        else:
            new_configs[op.name] = value
    _check_config_values(image, resource, new_configs)
    return records


def _check_config_values(image: MetadataImage, resource: ConfigResource, new_configs: Mapping[str, str]) -> None:
    """Raise KafkaError unless these configs are valid for the resource."""
    if resource.resource_type == TOPIC_RESOURCE:
        if not resource.name:
            raise invalid_request_error("Default topic resources are not allowed.")
        check_topic_name(resource.name)
        check_topic_configs(image.broker_config(), new_configs)
        if resource.name not in image.topics:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"The topic '{resource.name}' does not exist.")
    try:
        if resource.resource_type == GROUP_RESOURCE:  # the group need not exist
            if not resource.name:
                raise invalid_request_error("Default group resources are not allowed.")
            check_group_config(image.broker_config(), new_configs)
        if resource.resource_type == CLIENT_METRICS_RESOURCE:
            _check_client_metrics(resource.name, new_configs)
    except ConfigError as error:
        raise invalid_config_error(str(error)) from error


def _check_client_metrics(name: str, new_configs: Mapping[str, str]) -> None:
    """Raise KafkaError or ConfigError unless these configs are valid for a subscription."""
    try:
        check_client_metrics_config(name, new_configs)
    except ClientMetricsError as error:
        raise invalid_request_error(str(error)) from error


def _check_min_isr_change_under_elr(broker: str, value: str | None) -> None:
    """Keep the invariant of `min_isr_changes_for_elr`: all brokers have one value, and it is always set."""
    if broker:
        raise invalid_config_error(f"Broker-level {_MIN_ISR} cannot be altered while ELR is enabled.")
    if value is None:
        raise invalid_config_error(f"Cluster-level {_MIN_ISR} cannot be removed while ELR is enabled.")


def _value_after_operation(
    image: MetadataImage, resource: ConfigResource, op: ConfigOp, current: str | None
) -> str | None:
    """Return the text after `op`, or None if the config is removed."""
    if op.op == OpType.DELETE:
        return None
    if op.op == OpType.SET:
        return op.value
    topic = resource.resource_type == TOPIC_RESOURCE
    key = _LISTS.get(resource.resource_type, {}).get(op.name)
    if key is None or key.type is not ConfigType.LIST:
        raise invalid_config_error(f"Can't {OpType(op.op).name} to key {op.name} because its type is not LIST.")
    if current is None:
        config = image.static_config
        current = config.topic_config_default(op.name) if topic else config.get_text(op.name)
    return apply_list_operation(current or "", op)


def _check_no_duplicate_or_null_configs(resource: ConfigResource) -> None:
    """Raise KafkaError if a config is named twice, or has no new value."""
    names = [op.name for op in resource.ops]
    if len(dict.fromkeys(names)) != len(names):
        raise invalid_request_error("Error due to duplicate config keys")
    nulls = [op.name for op in resource.ops if op.op != OpType.DELETE and op.value is None]
    if nulls:
        raise invalid_request_error(f"Null value not supported for : {', '.join(nulls)}")


def _check_type_and_operations(
    image: MetadataImage, resource: ConfigResource, receiving_broker: BrokerId | None, replaces_all: bool
) -> None:
    """Raise KafkaError if the request is invalid whatever the state of the resource."""
    if resource.resource_type == BROKER_RESOURCE:
        check_broker_config_change(image, resource, receiving_broker, replaces_all=replaces_all)
    elif resource.resource_type == BROKER_LOGGER_RESOURCE and receiving_broker is not None and not replaces_all:
        return  # The levels of its loggers are not metadata: `broker/loggers.py` changes them.
    elif resource.resource_type not in _KINDS:
        raise invalid_request_error(f"Unknown resource type {resource.resource_type}")
    for op in resource.ops:
        if op.op not in OpType.__members__.values():
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)


def partition_changes_for_configs(image: MetadataImage, records: Sequence[MetadataRecord]) -> list[PartitionChanged]:
    """Return the partition changes that belong to the batch of some config changes.

    Replicas are eligible because the high watermark stood still below min.insync.replicas. Any
    change of that config therefore clears the ELR: of its topic, or for a default of all topics.
    Counterpart: ClearElrRecord; KIP-966.

    With ZooKeeper, a partition without a leader gets one as soon as unclean.leader.election.enable
    becomes true. A KRaft controller waits for its timer.

    Args:
        image: the state before `records`.
        records: the records of one decision; only `ConfigChanged` has effects here.
    """
    configs = [record for record in records if isinstance(record, ConfigChanged)]
    if not any(config.name in (_MIN_ISR, _UNCLEAN) for config in configs):
        return []
    cleared = {(c.resource_type, c.resource_name) for c in configs if c.name == _MIN_ISR}
    after, _ = image.apply(records, image.offset + len(records))
    elects_at_once = image.static_config.rules.elects_on_config_change
    changes = []
    for topic, number, partition in all_partitions(after):
        change = None
        if elects_at_once and not partition.has_leader and _enables_unclean_election(image, after, topic.name):
            change = change_partition_in_image(after, topic, number, unclean=True)
        if change is None and cleared & {(TOPIC_RESOURCE, topic.name), (BROKER_RESOURCE, "")}:
            change = clear_elr(topic, number)
        if change is not None:
            changes.append(change)
    return changes


def _enables_unclean_election(before: MetadataImage, after: MetadataImage, topic: str) -> bool:
    return after.allows_unclean_election(topic) and not before.allows_unclean_election(topic)

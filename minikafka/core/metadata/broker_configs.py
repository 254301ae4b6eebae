"""Checks changes of the dynamic configs of one broker, or of the defaults of all brokers.

The broker that receives a request checks the change against its own current config; the controller
has no part in that. Messages are Kafka's own. Counterparts: kafka.server.ConfigAdminManager,
org.apache.kafka.server.config.DynamicBrokerConfig; KIP-226.
"""

import re
from collections.abc import Mapping

from minikafka.core.base.errors import invalid_config_error, invalid_request_error
from minikafka.core.base.ids import BrokerId
from minikafka.core.config.brokers import DYNAMIC_KEYS
from minikafka.core.config.dynamic import check_reconfiguration
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, ConfigError, ConfigType, UpdateMode
from minikafka.core.metadata.controller_commands import ConfigOp, ConfigResource, OpType
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BROKER_RESOURCE

_OF_LISTENER = re.compile(r"listener\.name\.[^.]*\.(.*)")
_CLUSTER_WIDE = ("max.connections", "max.connection.creation.rate", "num.network.threads")
_STORES = ("ssl.key.", "ssl.keystore.", "ssl.truststore.")


def check_broker_config_change(
    image: MetadataImage, resource: ConfigResource, receiving_broker: BrokerId | None, *, replaces_all: bool
) -> None:
    """Check that the broker `resource.name`, or all brokers if it is "", can change this way.

    Args:
        image: the metadata of the node that checks.
        resource: the changes; their names are different.
        receiving_broker: the broker that received the client's request; None on the controller.
        replaces_all: the configs that are set now and not in `resource` are removed.

    Raises:
        KafkaError: INVALID_REQUEST, or INVALID_CONFIG for an operation on a config that is not a
            list.
    """
    if resource.name:
        _check_broker_id(resource.name, receiving_broker)
    for op in resource.ops:
        _check_operation(op)
    new_configs = configs_after_change(image, resource, replaces_all=replaces_all)
    _check_dynamically_updatable(new_configs)
    try:
        for name, text in new_configs.items():
            plain = _OF_LISTENER.sub(r"\1", name)
            key = BROKER_KEYS.get(plain) or DYNAMIC_KEYS.get(plain)
            if key is not None:
                key.parse(text, reject_duplicates=name != "config.providers")
        if not resource.name:
            _reject_configs_if_any(
                "Cannot update these configs at default cluster level, broker id must be specified",
                [name for name in new_configs if _is_per_broker(name)],
            )
        after = _config_after_change(image, resource.name, new_configs)
        if receiving_broker is not None:
            check_reconfiguration(image.broker_config(), after)
    except ConfigError as error:
        raise invalid_request_error(str(error)) from error


def _check_broker_id(name: str, receiving_broker: BrokerId | None) -> None:
    try:
        broker_id = int(name)
    except ValueError:
        raise invalid_request_error(f"Node id must be an integer, but it is: {name}") from None
    if receiving_broker is not None and broker_id != receiving_broker:
        raise invalid_request_error(f"Unexpected broker id, expected {receiving_broker}, but received {name}")


def _check_operation(op: ConfigOp) -> None:
    if op.op not in OpType.__members__.values():
        raise invalid_request_error(f"Unknown operations type {op.op}")
    if op.op in (OpType.SET, OpType.DELETE):
        return
    key = BROKER_KEYS.get(op.name)
    if key is None:
        raise invalid_config_error(f"Unknown config name: {op.name}")
    if key.type is not ConfigType.LIST:
        word = OpType(op.op).name.lower()
        raise invalid_config_error(f"Config value {word} is not allowed for config key: {op.name}")


def configs_after_change(image: MetadataImage, resource: ConfigResource, *, replaces_all: bool) -> dict[str, str]:
    """Return the dynamic configs of a resource after its operations."""
    new_configs = {} if replaces_all else dict(image.configs.get((BROKER_RESOURCE, resource.name), {}))
    for op in resource.ops:
        if op.op == OpType.DELETE:
            new_configs.pop(op.name, None)
        elif op.value is not None:
            text = op.value
            if op.op != OpType.SET:
                before = new_configs.get(op.name, BROKER_KEYS[op.name].default or "")
                text = apply_list_operation(before, op)
            new_configs[op.name] = text
    return new_configs


def apply_list_operation(current_value: str, op: ConfigOp) -> str:
    """Return the text of a list after its items were appended or subtracted."""
    parts = [part for part in current_value.split(",") if part]
    for item in (op.value or "").split(","):
        if op.op == OpType.APPEND and item not in parts:
            parts.append(item)
        elif op.op == OpType.SUBTRACT and item in parts:
            parts.remove(item)
    return ",".join(parts)


def _check_dynamically_updatable(new_configs: Mapping[str, str]) -> None:
    """Check that these configs can change while brokers run."""
    fixed = [name for name in new_configs if name in BROKER_KEYS and BROKER_KEYS[name].mode is UpdateMode.READ_ONLY]
    _reject_configs_if_any("Cannot update these configs dynamically", fixed)
    _reject_configs_if_any(
        "These security configs can be dynamically updated only per-listener using the listener prefix",
        [name for name in new_configs if name.startswith(_STORES)],
    )


def _is_per_broker(name: str) -> bool:
    of_listener = _OF_LISTENER.fullmatch(name)
    if of_listener is not None:
        return of_listener[1] not in _CLUSTER_WIDE
    return name in BROKER_KEYS and BROKER_KEYS[name].mode is UpdateMode.PER_BROKER


def _reject_configs_if_any(reason: str, names: list[str]) -> None:
    if names:
        raise invalid_request_error(f"{reason}: [{', '.join(names)}]")


def _config_after_change(image: MetadataImage, name: str, new_configs: Mapping[str, str]) -> BrokerConfig:
    """Return this broker's config as it would be if the resource had the configs `new_configs`."""
    config = image.static_config
    own = image.configs.get((BROKER_RESOURCE, str(config.node_id)), {})
    default = image.configs.get((BROKER_RESOURCE, ""), {})
    layers = {**default, **new_configs} if name else {**new_configs, **own}
    return config.with_overrides({key: text for key, text in layers.items() if key in BROKER_KEYS})

"""Checks the configs of brokers and topics: those of the start, and those that a run changes."""

from collections.abc import Mapping
from typing import Any

from minikafka.bench.experiment import ClusterPlan, Experiment
from minikafka.bench.file.tables import BadValue, KeyPath, attribute_errors_to
from minikafka.core.config.brokers import DYNAMIC_KEYS
from minikafka.core.config.names import is_broker_config, nearest_broker_config, nearest_topic_config
from minikafka.core.config.topics import TOPIC_KEYS, TOPIC_SYNONYMS
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, LogConfig, UpdateMode, format_config_value


def check_broker_configs(cluster: ClusterPlan) -> None:
    """Raise `BadValue` if the brokers cannot start with their configs."""
    for name in cluster.config:
        if name in DYNAMIC_KEYS:
            message = f'only a running broker accepts {name}: add a fault with do = "set_config"'
            raise BadValue(("cluster", "config", name), message)
        if not is_broker_config(name):
            raise BadValue(("cluster", "config", name), _unknown_config_message(name))
    try:
        BrokerConfig.parse(1, cluster.config)
    except ValueError as error:
        named = [name for name in cluster.config if name in str(error)]
        raise BadValue(("cluster", "config", *named[:1]), str(error)) from None


def check_topic_configs(configs: Mapping[str, Any], path: KeyPath) -> None:
    """Raise `BadValue` if a topic cannot have one of these configs."""
    for name, value in configs.items():
        with attribute_errors_to((*path, name)):
            if name not in TOPIC_KEYS:
                hint = _format_config_name_suggestion(nearest_topic_config(name))
                raise ValueError(f"a topic has no config {name!r}{hint}")
            LogConfig.resolve(BrokerConfig.parse(1, {}), {name: format_config_value(value)})


def check_config_change(experiment: Experiment, arguments: Mapping[str, Any], path: KeyPath) -> None:
    """Raise `BadValue` if a run cannot carry out an entry with `do = "set_config"`."""
    configs = arguments["config"]
    if ("topic" in arguments) == ("broker" in arguments):
        raise BadValue((*path, "do"), "set_config needs either a line topic = … or broker = …")
    if not configs:
        raise BadValue((*path, "config"), "config is empty: name the configs to change")
    if "topic" in arguments:
        check_topic_configs(configs, (*path, "config"))
        has_keys = any(p.keys for p in experiment.producers if p.topic == arguments["topic"])
        if has_keys and "compact" in str(configs.get("cleanup.policy")):
            raise BadValue((*path, "config"), "a compacted record would count as lost: remove keys")
        return
    if experiment.cluster.bootstrap_servers is not None:
        fix = "set them with kafka-configs.sh before the run"
        raise BadValue((*path, "broker"), f"a run leaves your brokers' configs alone: {fix}")
    for name, value in configs.items():
        with attribute_errors_to((*path, "config", name)):
            _check_dynamic_config(name, format_config_value(value))


def _check_dynamic_config(name: str, text: str) -> None:
    key = BROKER_KEYS.get(name) or DYNAMIC_KEYS.get(name)
    if key is None and not is_broker_config(name):
        raise ValueError(_unknown_config_message(name))
    # Reports repeat the value, so it must not be a password.
    if key is None or key.mode is UpdateMode.READ_ONLY or key.sensitive:
        raise ValueError(f"{name} cannot change during a run: move it to [cluster.config]")
    # Causes rest on the configs of a topic, which must be the same on all its brokers.
    for of_topic, synonyms in TOPIC_SYNONYMS.items():
        if any(synonym.name == name for synonym in synonyms):
            raise ValueError(f"{name} is a default for topics: set {of_topic} with topic = …")
    key.parse(text)


def _unknown_config_message(name: str) -> str:
    return f"a broker has no config {name!r}{_format_config_name_suggestion(nearest_broker_config(name))}"


def _format_config_name_suggestion(name: str | None) -> str:
    return "" if name is None else f"; did you mean {name}?"

"""The list of configs without effect agrees with the code."""

import re
from pathlib import Path

import pytest

import minikafka
from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.topics import TOPIC_KEYS, TOPIC_SYNONYMS
from minikafka.core.config.unused import configs_without_effect

# Definitions, rules and descriptions, not uses: `core/metadata/` and `broker/` read configs by attribute or
# by name.
DEFINITIONS = (
    "broker_configs.py",
    "core/config/values.py",
    "core/config/brokers.py",
    "core/config/dynamic.py",
    "core/config/groups.py",
    "core/config/topics.py",
    "core/config/unused.py",
    "describe.py",
)
# They read the settings of clients, which have some of the same names.
OF_CLIENTS = ("client_context.py", "client_security.py")


def source() -> str:
    """Return the code that can read the configs of brokers."""
    package = Path(minikafka.__file__).parent
    return "\n".join(
        path.read_text("utf-8")
        for path in package.rglob("*.py")
        if not any(map(path.match, DEFINITIONS + OF_CLIENTS))
        and path.relative_to(package).parts[0] not in ("sim", "bench")
    )


@pytest.mark.long
def test_configs_listed_as_having_no_effect_are_not_read_by_any_module() -> None:
    """Remove a config from the list when it gets an effect."""
    text = source()
    named = set(re.findall(r'"([\w.]+)"', text))
    attributes = set(re.findall(r"\.(\w+)", text))
    assert {"num.partitions", "cluster_id"} <= named | attributes
    read = [
        name
        for name in configs_without_effect(BROKER_KEYS)
        if name in named or BROKER_KEYS[name].attribute_name in attributes
    ]
    assert read == []
    assert len(configs_without_effect(BROKER_KEYS)) > 100


@pytest.mark.long
def test_every_config_not_listed_as_unused_is_read() -> None:
    """Add a config to the list if no module reads it.

    Code can name the end of a config only, as in `f"{prefix}.window.num"`. The bounds of group
    configs, such as group.share.max.session.timeout.ms, count as read with the config itself.
    """
    text = source()
    ends = set(re.findall(r'["}]\.?(\w+\.[\w.]+)"', text))
    attributes = set(re.findall(r"\.(\w+)", text))
    through_topics = {
        synonym.name
        for name, key in TOPIC_KEYS.items()
        if name in ends or key.attribute_name in attributes
        for synonym in TOPIC_SYNONYMS.get(name, ())
    }

    def is_read(name: str) -> bool:
        parts = name.split(".")
        return (
            BROKER_KEYS[name].attribute_name in attributes
            or name in through_topics
            or any(".".join(parts[at:]) in ends for at in range(len(parts) - 1))
        )

    unused = set(configs_without_effect(BROKER_KEYS))
    bounds = re.compile(r"group\.(?:consumer|share|streams)\.(?:min|max)\.(?!size)")
    assert not is_read("num.io.threads")
    assert [name for name in BROKER_KEYS if name not in unused and not bounds.match(name) and not is_read(name)] == []


def test_config_without_effect_is_listed_as_such_even_with_a_listener_prefix() -> None:
    names = [
        "listener.name.x.ssl.provider",
        "listener.name.x.ssl.client.auth",
        "listener.name.x.plain.sasl.jaas.config",
        "listener.name.x.plain.sasl.login.class",
        "ssl.nope",
    ]
    assert configs_without_effect(names) == [names[0], names[3]]

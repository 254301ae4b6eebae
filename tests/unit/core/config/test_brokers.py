"""The table of broker configs."""

import pytest

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.keys import UpdateMode


def test_broker_defaults_pass_validation() -> None:
    for key in BROKER_KEYS.values():
        if key.default:
            assert key.parse(key.default) == key.default_value(), key.name


@pytest.mark.parametrize(
    ("name", "mode"),
    [
        ("node.id", UpdateMode.READ_ONLY),
        ("log.retention.ms", UpdateMode.CLUSTER_WIDE),
        ("listeners", UpdateMode.PER_BROKER),
    ],
)
def test_broker_configs_are_marked_read_only_per_broker_or_cluster_wide(name: str, mode: UpdateMode) -> None:
    assert BROKER_KEYS[name].mode is mode

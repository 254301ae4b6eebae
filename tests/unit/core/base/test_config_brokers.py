"""The table of broker configs."""

from __future__ import annotations

import pytest

from minikafka.core.base.config_brokers import BROKER_KEYS
from minikafka.core.base.config_keys import UpdateMode


def test_defaults_pass_their_own_rules() -> None:
    """No default is refused by the rule beside it."""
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
def test_update_mode_says_who_may_change_a_config(name: str, mode: UpdateMode) -> None:
    """Some configs are fixed at start, some belong to one broker, some to all."""
    assert BROKER_KEYS[name].mode is mode

"""A fault rule accepts what exists, and names the nearest for a typo."""

from typing import Any

import pytest

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.protocol_names import parse_api_key, parse_error_code
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey


@pytest.mark.parametrize("api", ["ListOffsets", "listoffsets", "LIST_OFFSETS", "list_offsets", 2, "2"])
def test_fault_rule_accepts_every_spelling_of_an_api_name(api: str | int) -> None:
    """Letter case and underscores do not matter, and the number is a name, too."""
    assert parse_api_key(api) is ApiKey.LIST_OFFSETS


@pytest.mark.parametrize("error", ["NOT_LEADER_OR_FOLLOWER", "not_leader_or_follower", "NOT_LEADER_FOR_PARTITION", 6])
def test_fault_rule_accepts_every_spelling_of_an_error_name(error: str | int) -> None:
    """The name that librdkafka uses is one of them."""
    assert parse_error_code(error) is ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"api": "Prodce", "error": 6}, "no API 'Prodce'; did you mean Produce"),
        ({"api": 99, "error": 6}, "no API 99: use a name such as 'Produce'"),
        ({"api": "Vote", "error": 6}, "only brokers send Vote"),
        ({"error": "NOT_LEADR"}, "no error 'NOT_LEADR'; did you mean"),
        ({"error": 0}, "0 is the code of success"),
        ({}, "needs one of error, drop, delay, hold, throttle, not none"),
        ({"error": 6, "drop": True}, "not error and drop"),
        ({"delay": -1.0}, "delay must be above 0"),
        ({"drop": True, "times": 0}, "times must be a whole number of at least 1"),
        ({"drop": True, "partition": -1}, "partition must be a whole number"),
        ({"drop": True, "chance": 2}, "chance must be above 0"),
        ({"throttle": 1.0, "after": True}, "always takes effect"),
        ({"api": "Heartbeat", "drop": True, "topic": "t"}, "Heartbeat requests name no topic"),
        ({"api": "CreateTopics", "drop": True, "group": "g"}, "CreateTopics requests name no group"),
        ({"api": "Fetch", "drop": True, "group": "g"}, "Fetch requests name no group"),
        ({"api": "JoinGroup", "drop": True, "partition": 0}, "JoinGroup requests name no partition"),
        ({"api": "OffsetCommit", "drop": True, "transactional_id": "x"}, "name no transactional id"),
    ],
)
def test_invalid_fault_rule_is_rejected_with_a_helpful_message(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        FaultRule(**arguments)


def test_fault_rule_repr_shows_the_given_arguments() -> None:
    """A report of a failed test prints it."""
    rule = FaultRule("produce", error=6, topic="orders", times=1)
    shown = "FaultRule('Produce', error='NOT_LEADER_OR_FOLLOWER', topic='orders', times=1)"
    assert repr(rule) == shown

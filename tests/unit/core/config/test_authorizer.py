"""The configs of the authorizer, which a broker checks before it starts."""

import pytest

from minikafka.core.config.authorizer import AuthorizerConfig, authorizer_config
from minikafka.core.config.names import unknown_configs_with_suggestions
from minikafka.core.config.values import BrokerConfig, ConfigError

NAME = "authorizer.class.name"
STANDARD = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, None),
        ({NAME: ""}, None),
        ({NAME: STANDARD}, AuthorizerConfig(frozenset(), False)),
        (
            {NAME: STANDARD, "super.users": " User:a;User:b:c ; ", "allow.everyone.if.no.acl.found": "TRUE"},
            AuthorizerConfig(frozenset({"User:a", "User:b:c"}), True),
        ),
        ({NAME: STANDARD, "allow.everyone.if.no.acl.found": "yes"}, AuthorizerConfig(frozenset(), False)),
    ],
)
def test_authorizer_configs_are_parsed_as_in_kafka(given: dict[str, str], expected: AuthorizerConfig | None) -> None:
    assert authorizer_config(given) == expected


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({NAME: "com.example.Own"}, f"must be {STANDARD} or empty, not com.example.Own"),
        (
            {NAME: STANDARD, "super.users": "User:a;bob"},
            "expected a string in format principalType:principalName but got bob",
        ),
    ],
)
def test_invalid_authorizer_config_raises_config_error(given: dict[str, str], message: str) -> None:
    """Otherwise every client would have every permission, or none."""
    with pytest.raises(ConfigError, match=message):
        BrokerConfig.parse(1, given)


def test_authorizer_configs_are_not_reported_as_unknown() -> None:
    """Kafka's brokers do not define them, but a warning would be wrong."""
    assert unknown_configs_with_suggestions(["super.users", "allow.everyone.if.no.acl.found"]) == []

"""Reads the configs of Kafka's authorizer.

Counterpart: org.apache.kafka.metadata.authorizer.StandardAuthorizer.configure.
"""

from collections.abc import Mapping

from msgspec import Struct

from minikafka.core.config.keys import ConfigError

_CLASS = "authorizer.class.name"
_SUPER_USERS = "super.users"
_ALLOW = "allow.everyone.if.no.acl.found"
_BUILDER = "principal.builder.class"
_STANDARD = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
_WITH_ZOOKEEPER = "kafka.security.authorizer.AclAuthorizer"

AUTHORIZER_KEYS = frozenset((_SUPER_USERS, _ALLOW))
"""The configs that only the authorizer reads; tools do not list them."""
STANDARD_AUTHORIZER: Mapping[str, str] = {_CLASS: _STANDARD}
"""The config that enables the authorizer."""


class AuthorizerConfig(Struct, frozen=True):
    """The configs of an authorizer; `super_users` are principals as text."""

    super_users: frozenset[str]
    allow_everyone_if_no_acl_found: bool


def authorizer_config(broker_configs: Mapping[str, str]) -> AuthorizerConfig | None:
    """Return the configs of the authorizer, or None if a broker has none.

    Args:
        broker_configs: all configs of the broker that are set.

    Raises:
        ConfigError: the class is not Kafka's authorizer, or a super user is invalid.
    """
    name = broker_configs.get(_CLASS, "").strip()
    if not name:
        return None
    if name not in (_STANDARD, _WITH_ZOOKEEPER):
        raise ConfigError(f"{_CLASS} must be {_STANDARD} or empty, not {name}: brokers run no Java classes")
    builder = broker_configs.get(_BUILDER, "").strip()
    if builder and not builder.endswith(".DefaultKafkaPrincipalBuilder"):
        raise ConfigError(f"{_BUILDER} must be left out, not {builder}: brokers run no Java classes")
    users = frozenset(filter(None, map(str.strip, broker_configs.get(_SUPER_USERS, "").split(";"))))
    for user in sorted(users):
        if ":" not in user:
            raise ConfigError(f"{_SUPER_USERS}: expected a string in format principalType:principalName but got {user}")
    return AuthorizerConfig(users, broker_configs.get(_ALLOW, "").strip().lower() == "true")

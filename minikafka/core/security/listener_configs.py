"""Reads the security configs of one listener.

A config with the prefix `listener.name.NAME.` applies to one listener, and takes precedence over
the same config without it. Configs of SASL can have the mechanism in between. Counterparts:
AbstractConfig.valuesWithPrefixOverride, JaasContext; KIP-103, KIP-226.
"""

from collections.abc import Mapping, Sequence

from minikafka.core.config.keys import ConfigValue
from minikafka.core.config.values import BROKER_KEYS, ConfigError

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
"""The SASL mechanisms that minikafka has."""


class ListenerConfigs:
    """The configs that apply to one listener of a broker.

    Args:
        name: the listener's name.
        layers: the configs that are set, by Kafka's names; an earlier layer takes precedence.
    """

    def __init__(self, name: str, layers: Sequence[Mapping[str, str]]) -> None:
        self._prefix = f"listener.name.{name.lower()}."
        self._layers = layers

    def listener_prefixed_name(self, name: str, mechanism: str | None = None) -> str:
        """Return the name of a config for this listener only, and for one SASL mechanism."""
        between = "" if mechanism is None else f"{mechanism.lower()}."
        return f"{self._prefix}{between}{name}"

    def is_set(self, name: str) -> bool:
        """Return True if a config is set for this listener or for all."""
        return any(name in layer or self.listener_prefixed_name(name) in layer for layer in self._layers)

    def get_listener_override(self, name: str, mechanism: str | None = None) -> str | None:
        """Return the text of a config that is set for this listener only, or None.

        Args:
            mechanism: a SASL mechanism that the config is for.
        """
        full = self.listener_prefixed_name(name, mechanism)
        return next((layer[full] for layer in self._layers if full in layer), None)

    def get_text(self, name: str, mechanism: str | None = None) -> str | None:
        """Return the text of a config, with Kafka's default; None if it is null."""
        for own in (mechanism, None) if mechanism else (None,):
            setting = self.get_listener_override(name, own)
            if setting is not None:
                return setting
        given = next((layer[name] for layer in self._layers if name in layer), None)
        return BROKER_KEYS[name].default if given is None else given

    def get_parsed(self, name: str, mechanism: str | None = None) -> ConfigValue:
        """Return the typed value of a config.

        Raises:
            ConfigError: the text is invalid.
        """
        return BROKER_KEYS[name].parse(self.get_text(name, mechanism))

    def get_int(self, name: str, mechanism: str | None = None) -> int:
        """Return the value of an integer config that has a default."""
        value = self.get_parsed(name, mechanism)
        if not isinstance(value, int):
            raise ConfigError(f"{name} must be a whole number, not {value!r}")
        return value

    def get_list(self, name: str, mechanism: str | None = None) -> tuple[str, ...]:
        """Return the value of a config that is a list."""
        value = self.get_parsed(name, mechanism)
        return value if isinstance(value, tuple) else ()

    def ssl_client_auth(self, protocol: str) -> str:
        """Return whether clients need a certificate: `none`, `requested` or `required`.

        As in Kafka, a SASL_SSL listener asks for certificates only if the config has the
        listener's prefix (KIP-684).
        """
        name = "ssl.client.auth"
        setting = self.get_listener_override(name) if protocol == "SASL_SSL" else self.get_text(name)
        return (setting or "none").strip().lower()

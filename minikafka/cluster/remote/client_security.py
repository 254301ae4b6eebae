"""Reads how a client connects from the settings of Kafka's Java client.

`kafka-topics.sh --command-config` takes the same settings. Differences: the format of a store is
recognized by its content, and upper and lower case are the same in `sasl.mechanism`. Counterparts:
CommonClientConfigs, SaslConfigs, SslConfigs, ChannelBuilders.
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from minikafka.base.config import ConfigError
from minikafka.cluster.client_connection import ClientConnection
from minikafka.cluster.remote.secure_connection import ClientLogin, open_secure_connection
from minikafka.cluster.timing.seed_and_clock import fresh_seed
from minikafka.security.listener_configs import ListenerConfigs
from minikafka.security.sasl.client_tokens import ClientTokens, plain_tokens, scram_tokens
from minikafka.security.sasl.login_modules import LoginModule, login_module
from minikafka.security.sasl.scram_exchange import SCRAM_MECHANISMS

__all__ = ["ClientSecurity"]

_PROTOCOLS = {
    "PLAINTEXT": "if it expects TLS or SASL, set security.protocol to SSL, SASL_PLAINTEXT or SASL_SSL",
    "SSL": "if it expects SASL, too, set security.protocol=SASL_SSL",
    "SASL_PLAINTEXT": "if it expects TLS, too, set security.protocol=SASL_SSL",
    "SASL_SSL": "its log may have the reason",
}
"""The hint for the user if a broker closes the connection, by protocol."""
_MECHANISMS = ("PLAIN", *SCRAM_MECHANISMS)
_PACKAGE = "org.apache.kafka.common.security."
_PLAIN_MODULE = _PACKAGE + "plain.PlainLoginModule"
_SCRAM_MODULE = _PACKAGE + "scram.ScramLoginModule"


class ClientSecurity:
    """TLS and SASL of a client.

    Args:
        settings: by the names of the Java client. Those that do not concern security have no effect.

    Attributes:
        hint: advice for the user if a broker closes the connection.

    Raises:
        ConfigError: a setting is missing or invalid, or a store cannot be read.
        MissingExtra: a store needs the package `cryptography`.
    """

    def __init__(self, settings: Mapping[str, str]) -> None:
        protocol = settings.get("security.protocol", "PLAINTEXT").strip().upper()
        if protocol not in _PROTOCOLS:
            known = ", ".join(_PROTOCOLS)
            raise ConfigError(f"security.protocol must be one of {known}, not {protocol!r}")
        self.hint = _PROTOCOLS[protocol]
        self._protocol, self._settings = protocol, settings
        self._context: ssl.SSLContext | None = None
        self._login: ClientLogin | None = None
        if protocol.startswith("SASL_"):
            self._login = _login(settings)
        if protocol.endswith("SSL"):
            from minikafka.net.tls.client_context import client_context

            self._context = client_context(ListenerConfigs("CLIENT", (settings,)))

    async def open(
        self, host: str, port: int, client_id: str, timeout_s: float
    ) -> ClientConnection:
        """Connect to a broker; see `open_secure_connection`."""
        return await open_secure_connection(
            host, port, client_id, timeout_s, context=self._context, login=self._login
        )

    def client_settings(self, client: str, servers: str) -> dict[str, Any]:
        """Return the same settings for a client library; see `AsyncCluster.client_settings`.

        Raises:
            ValueError: a store is not in the format PEM, which most libraries need.
        """
        if client == "java":
            return {**self._settings, "bootstrap.servers": servers}
        from minikafka.cluster.securing.client_settings import ClientAccess, client_settings

        access = ClientAccess(servers, self._protocol)
        if self._context is not None:
            trusted, own = self._pem_file("ssl.truststore"), self._pem_file("ssl.keystore")
            access = replace(access, ca_file=trusted, client_file=own)
        if self._login is not None:
            options = login_module(self._settings["sasl.jaas.config"]).options
            user = options["username"], options["password"]
            access = replace(access, mechanism=self._login.mechanism, user=user)
        return client_settings(client, access)

    def _pem_file(self, store: str) -> Path | None:
        location = self._settings.get(f"{store}.location")
        has_text = any(
            self._settings.get(f"{store}.{name}") for name in ("certificates", "key")
        )
        if not location and not has_text:
            return None
        data = Path(location).read_bytes() if location else b""
        if has_text or b"-----BEGIN" not in data or b"ENCRYPTED" in data:
            raise ValueError(
                f"client_settings needs {store}.location in the format PEM, without a password"
            )
        return Path(location or "").absolute()


def _login(settings: Mapping[str, str]) -> ClientLogin:
    known = ", ".join(_MECHANISMS)
    given = settings.get("sasl.mechanism")
    if not given:
        message = "without it, Kafka's clients use GSSAPI (Kerberos), which minikafka lacks"
        raise ConfigError(f"set sasl.mechanism to one of {known}; {message}")
    mechanism = given.upper()
    if mechanism not in _MECHANISMS:
        raise ConfigError(f"sasl.mechanism must be one of {known}, not {given!r}")
    needed = _PLAIN_MODULE if mechanism == "PLAIN" else _SCRAM_MODULE
    text = settings.get("sasl.jaas.config")
    if not text:
        example = f'{needed} required username="NAME" password="PASSWORD";'
        raise ConfigError(f"set sasl.jaas.config to the user's name and password: {example}")
    module = login_module(text)
    # As in Kafka, the module of SCRAM also works for PLAIN.
    if module.name not in (needed, _SCRAM_MODULE):
        raise ConfigError(
            f"sasl.jaas.config must begin with {needed} for {mechanism}, not {module.name}"
        )
    for name in ("username", "password"):
        if not module.options.get(name):
            raise ConfigError(f'sasl.jaas.config has no {name}; add {name}="..." before the ;')
    return ClientLogin(mechanism, lambda: _tokens(mechanism, module))


def _tokens(mechanism: str, module: LoginModule) -> ClientTokens:
    user, password = module.options["username"], module.options["password"]
    if mechanism == "PLAIN":
        return plain_tokens(user, password)
    by_token = module.options.get("tokenauth", "").lower() == "true"
    return scram_tokens(mechanism, user, password, fresh_seed(), by_token=by_token)

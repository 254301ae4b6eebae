"""Reads how a client connects from the settings of Kafka's Java client.

`kafka-topics.sh --command-config` takes the same settings. Differences: the format of a store is
recognized by its content, and upper and lower case are the same in `sasl.mechanism`. Counterparts:
CommonClientConfigs, SaslConfigs, SslConfigs, ChannelBuilders.
"""

import ssl
from collections.abc import Mapping
from typing import Any

from msgspec.structs import replace

from minikafka.cluster.client.connection import ClientConnection, ClientLogin, password_login
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.security.config_providers import resolve_placeholders
from minikafka.cluster.security.java_options import configs_from_kafka_opts, read_jaas_file
from minikafka.core.config.own import JAAS_FILE
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import MECHANISMS, ListenerConfigs
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.security.sasl.client_tokens import oauth_client_exchange
from minikafka.core.security.sasl.login_modules import (
    SCRAM_MODULE,
    LoginModule,
    login_module_class_name,
    parse_login_module,
)
from minikafka.unpatched.files import Path, os
lazy from minikafka.broker.net.tls.client_context import client_context
lazy from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings

_PROTOCOLS = {
    "PLAINTEXT": "if it expects TLS or SASL, set security.protocol to SSL, SASL_PLAINTEXT or SASL_SSL",
    "SSL": "if it expects SASL, too, set security.protocol=SASL_SSL",
    "SASL_PLAINTEXT": "if it expects TLS, too, set security.protocol=SASL_SSL",
    "SASL_SSL": "its log may have the reason",
}
"""The hint for the user if a broker closes the connection, by protocol."""
_READ = ("bootstrap.servers", "security.protocol", "sasl.", "ssl.")
_OAUTH = "OAUTHBEARER"
_SUBJECT = "unsecuredLoginStringClaim_sub"
_LIFETIME = "unsecuredLoginLifetimeSeconds"


class ClientSecurity:
    """TLS and SASL of a client.

    Args:
        settings: the client's settings, by the names of the Java client. Those that do not concern security have no
            effect.

    Attributes:
        hint: advice for the user if a broker closes the connection.
        settings: the given ones, with the values of their config providers.

    Raises:
        ConfigError: a setting is missing or invalid, or a store cannot be read.
        MissingExtra: a store needs the package `cryptography`.
    """

    def __init__(self, settings: Mapping[str, str]) -> None:
        settings = resolve_placeholders(settings, os.environ, lambda name: name.startswith(_READ))
        protocol = settings.get("security.protocol", "PLAINTEXT").strip().upper()
        if protocol not in _PROTOCOLS:
            known = ", ".join(_PROTOCOLS)
            raise ConfigError(f"security.protocol must be one of {known}, not {protocol!r}")
        self.hint = _PROTOCOLS[protocol]
        self._protocol = protocol
        self.settings = settings
        self._context: ssl.SSLContext | None = None
        self._login: ClientLogin | None = None
        self._user: tuple[str, str] | None = None
        if protocol.startswith("SASL_"):
            self._login, self._user = _parse_login_and_credentials(settings)
        if protocol.endswith("SSL"):
            self._context = client_context(ListenerConfigs("CLIENT", (settings,)))

    async def connect(self, host: str, port: int, client_id: str, timeout_s: float) -> ClientConnection:
        """Connect to a broker; see `ClientConnection.open`."""
        return await ClientConnection.open(host, port, client_id, timeout_s, context=self._context, login=self._login)

    def client_settings(self, client: str, servers: str) -> dict[str, Any]:
        """Return the same settings for a client library; see `AsyncCluster.client_settings`.

        Raises:
            ValueError: a store is not in the format PEM, which most libraries need.
        """
        if client == "java":
            return {**self.settings, "bootstrap.servers": servers}
        access = ConnectionDetails(servers, self._protocol)
        if self._context is not None:
            trusted = self._store_pem_path("ssl.truststore")
            own = self._store_pem_path("ssl.keystore")
            access = replace(access, ca_file=trusted, client_file=own)
        if self._login is not None:
            access = replace(access, mechanism=self._login.mechanism, user=self._user)
        return client_settings(client, access)

    def _store_pem_path(self, store: str) -> Path | None:
        location = self.settings.get(f"{store}.location")
        has_text = any(self.settings.get(f"{store}.{name}") for name in ("certificates", "key"))
        if not location and not has_text:
            return None
        data = Path(location).read_bytes() if location else b""
        if has_text or b"-----BEGIN" not in data or b"ENCRYPTED" in data:
            raise ValueError(f"client_settings needs {store}.location in the format PEM, without a password")
        return Path(location or "").absolute()


def _parse_login_and_credentials(settings: Mapping[str, str]) -> tuple[ClientLogin, tuple[str, str]]:
    """Return the login, and its name and password."""
    known = ", ".join(MECHANISMS)
    given = settings.get("sasl.mechanism")
    if not given:
        message = "without it, Kafka's clients use GSSAPI (Kerberos), which minikafka lacks"
        raise ConfigError(f"set sasl.mechanism to one of {known}; {message}")
    mechanism = given.strip().upper()
    if mechanism not in MECHANISMS:
        raise ConfigError(f"sasl.mechanism must be one of {known}, not {given!r}")
    needed = login_module_class_name(mechanism)
    module = _find_login_module(settings, needed)
    # As in Kafka, the module of SCRAM also works for PLAIN.
    if module.name != needed and (mechanism, module.name) != ("PLAIN", SCRAM_MODULE):
        raise ConfigError(f"sasl.jaas.config must begin with {needed} for {mechanism}, not {module.name}")
    if mechanism == _OAUTH:
        return _unsigned_oauth_login(module), (module.options[_SUBJECT], "")
    for name in ("username", "password"):
        if not module.options.get(name):
            raise ConfigError(f'sasl.jaas.config has no {name}; add {name}="..." before the ;')
    user = module.options["username"], module.options["password"]
    by_token = module.options.get("tokenauth", "").lower() == "true"
    return password_login(mechanism, *user, by_token=by_token), user


def _find_login_module(settings: Mapping[str, str], class_name: str) -> LoginModule:
    """Return the module in `sasl.jaas.config`, or else in the JAAS file of `KAFKA_OPTS`."""
    text = settings.get("sasl.jaas.config")
    if text:
        return parse_login_module(text)
    location = configs_from_kafka_opts(os.environ).get(JAAS_FILE)
    modules = [] if location is None else read_jaas_file(location).get("KafkaClient", [])
    if not modules:
        example = f'{class_name} required username="NAME" password="PASSWORD";'
        cause = "" if location is None else f"{location} has no section KafkaClient; "
        raise ConfigError(f"{cause}set sasl.jaas.config to the user's name and password: {example}")
    return next((module for module in modules if module.name == class_name), modules[0])


def _unsigned_oauth_login(module: LoginModule) -> ClientLogin:
    lifetime_s = module.options.get(_LIFETIME, "3600")
    is_plain = module.options.keys() - {_LIFETIME} == {_SUBJECT}
    if not is_plain or not (lifetime_s.isdecimal() and len(lifetime_s) < 12):
        raise ConfigError(
            f"minikafka sends only unsigned tokens with {_OAUTH}: sasl.jaas.config must have "
            f'{_SUBJECT}="NAME", and may have {_LIFETIME}="SECONDS"'
        )
    user = module.options[_SUBJECT]
    lifetime_ms = int(lifetime_s) * 1000
    return ClientLogin(_OAUTH, lambda: oauth_client_exchange(build_unsecured_jwt(user, wall_ms() + lifetime_ms)))

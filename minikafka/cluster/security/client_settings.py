"""The settings with which each Kafka client connects to a cluster."""

from collections.abc import Callable, Mapping
from typing import Any, Literal
lazy import ssl

from msgspec import Struct
lazy import aiokafka.abc

from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.arguments import require_one_of
from minikafka.core.security.sasl.bearer_tokens import build_unsecured_jwt
from minikafka.core.security.sasl.login_modules import LoginModule, login_module_class_name
from minikafka.unpatched.files import Path

_OAUTH = "OAUTHBEARER"
_TOKEN_S = 3600

type ClientLibrary = Literal["aiokafka", "confluent-kafka", "kafka-python", "java", "kafkajs"]


class ConnectionDetails(Struct, frozen=True):
    """How a client reaches a listener.

    Args:
        servers: addresses, comma separated.
        protocol: Kafka's name of it, for example SASL_SSL.
        ca_file: certificate of the authority that the client trusts; None is the system's.
        client_file: key and certificate of the client, if the brokers ask for one.
        mechanism: the SASL mechanism.
        user: name and password; None if the client must add its login.
        clock: returns the time of the brokers, in ms since 1970.
        lacks: the things that the client must add before it can log in.
    """

    servers: str
    protocol: str = "PLAINTEXT"
    ca_file: Path | None = None
    client_file: Path | None = None
    mechanism: str = "PLAIN"
    user: tuple[str, str] | None = None
    clock: Callable[[], int] = wall_ms
    lacks: tuple[str, ...] = ()

    @property
    def broker_clock_ahead_s(self) -> int:
        """How far the clock of the brokers was advanced."""
        return max(0, round((self.clock() - wall_ms()) / 1000))

    @property
    def has_sasl(self) -> bool:
        """True if the client logs in with SASL."""
        return self.protocol.startswith("SASL_")

    @property
    def has_tls(self) -> bool:
        """True if the client speaks TLS."""
        return self.protocol in ("SSL", "SASL_SSL")


def client_settings(client: str, access: ConnectionDetails) -> dict[str, Any]:
    """Return the settings of a client library, by the names that it has for them.

    Raises:
        ValueError: the library is unknown.
    """
    return _SETTINGS[require_one_of("client", client, tuple(_SETTINGS))](access)


def _oauth_token(user: str, access: ConnectionDetails) -> str:
    """Return an OAuth token for tests, which is valid for an hour of the brokers' clock."""
    return build_unsecured_jwt(user, access.clock() + _TOKEN_S * 1000)


def _token_lifetime_s(access: ConnectionDetails) -> int:
    """Return the lifetime of tokens that a client makes with its own clock."""
    return min(access.broker_clock_ahead_s + _TOKEN_S, 2**31 - 1)


def _common_python_settings(access: ConnectionDetails) -> dict[str, Any]:
    """Return the settings that aiokafka and kafka-python have in common."""
    settings: dict[str, Any] = {"bootstrap_servers": access.servers}
    if access.protocol != "PLAINTEXT":
        settings["security_protocol"] = access.protocol
    if access.has_sasl:
        settings["sasl_mechanism"] = access.mechanism
    if access.user is not None and access.mechanism != _OAUTH:
        settings["sasl_plain_username"], settings["sasl_plain_password"] = access.user
    return settings


def _aiokafka_settings(access: ConnectionDetails) -> dict[str, Any]:
    settings = _common_python_settings(access)
    if access.has_tls:
        context = ssl.create_default_context(cafile=access.ca_file)
        if access.client_file is not None:
            context.load_cert_chain(access.client_file)
        settings["ssl_context"] = context
    if access.user is not None and access.mechanism == _OAUTH:
        user = access.user[0]

        class Tokens(aiokafka.abc.AbstractTokenProvider):  # type: ignore[misc]  # it has no types
            async def token(self) -> str:
                return _oauth_token(user, access)

        settings["sasl_oauth_token_provider"] = Tokens()
    return settings


def _kafka_python_settings(access: ConnectionDetails) -> dict[str, Any]:
    settings = _common_python_settings(access)
    if access.has_tls and access.ca_file is not None:
        settings["ssl_cafile"] = str(access.ca_file)
    if access.has_tls and access.client_file is not None:
        settings["ssl_certfile"] = str(access.client_file)
    if access.user is not None and access.mechanism == _OAUTH:
        try:
            from kafka.net.sasl.oauth import AbstractTokenProvider  # noqa: PLC0415
        except ImportError:  # kafka-python 2
            from kafka.sasl.oauth import AbstractTokenProvider  # noqa: PLC0415

        user = access.user[0]

        class Tokens(AbstractTokenProvider):  # type: ignore[misc]  # it has no types
            def token(self) -> str:
                return _oauth_token(user, access)

        settings["sasl_oauth_token_provider"] = Tokens()
    return settings


def _librdkafka_settings(access: ConnectionDetails) -> dict[str, Any]:
    settings: dict[str, Any] = {"bootstrap.servers": access.servers}
    if access.protocol != "PLAINTEXT":
        settings["security.protocol"] = access.protocol
    if access.has_tls and access.ca_file is not None:
        settings["ssl.ca.location"] = str(access.ca_file)
    if access.has_tls and access.client_file is not None:
        settings["ssl.certificate.location"] = str(access.client_file)
        settings["ssl.key.location"] = str(access.client_file)
    if access.has_sasl:
        settings["sasl.mechanism"] = access.mechanism
    if access.user is not None and access.mechanism == _OAUTH:
        lifetime = f" lifeSeconds={_token_lifetime_s(access)}" if access.broker_clock_ahead_s else ""
        settings["enable.sasl.oauthbearer.unsecure.jwt"] = True
        settings["sasl.oauthbearer.config"] = f"principal={access.user[0]}{lifetime}"
    elif access.user is not None:
        settings["sasl.username"], settings["sasl.password"] = access.user
    return settings


def _java_settings(access: ConnectionDetails) -> dict[str, Any]:
    settings = {"bootstrap.servers": access.servers}
    if access.protocol != "PLAINTEXT":
        settings["security.protocol"] = access.protocol
    if access.has_tls and access.ca_file is not None:
        settings["ssl.truststore.type"] = "PEM"
        settings["ssl.truststore.location"] = str(access.ca_file)
    if access.has_tls and access.client_file is not None:
        settings["ssl.keystore.type"] = "PEM"
        settings["ssl.keystore.location"] = str(access.client_file)
    if access.has_sasl:
        settings["sasl.mechanism"] = access.mechanism
    if access.user is not None:
        options = dict(zip(("username", "password"), access.user, strict=True))
        if access.mechanism == _OAUTH:
            options = {"unsecuredLoginStringClaim_sub": access.user[0]}
        if access.mechanism == _OAUTH and access.broker_clock_ahead_s:
            options["unsecuredLoginLifetimeSeconds"] = str(_token_lifetime_s(access))
        settings["sasl.jaas.config"] = LoginModule(login_module_class_name(access.mechanism), options).jaas_config
    return settings


def _kafkajs_settings(access: ConnectionDetails) -> dict[str, Any]:
    """Return an object that can become JSON, so certificates are in it as text."""
    settings: dict[str, Any] = {"brokers": access.servers.split(",")}
    if access.has_tls:
        settings["ssl"] = {}
        if access.ca_file is not None:
            settings["ssl"]["ca"] = [access.ca_file.read_text()]
        if access.client_file is not None:
            text = access.client_file.read_text()
            settings["ssl"] |= {"key": text, "cert": text}
    if access.user is not None:
        if access.mechanism == _OAUTH:
            raise ValueError("kafkajs takes a function: set sasl.oauthBearerProvider yourself")
        user, password = access.user
        mechanism = access.mechanism.lower()
        settings["sasl"] = {"mechanism": mechanism, "username": user, "password": password}
    return settings


_SETTINGS: Mapping[str, Callable[[ConnectionDetails], dict[str, Any]]] = {
    "aiokafka": _aiokafka_settings,
    "confluent-kafka": _librdkafka_settings,
    "kafka-python": _kafka_python_settings,
    "java": _java_settings,
    "kafkajs": _kafkajs_settings,
}

"""A connection with TLS, SASL or both to a broker of any Kafka cluster.

Counterparts: SslTransportLayer, SaslClientAuthenticator; KIP-43, KIP-152, KIP-368.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable
from typing import Any

from msgspec import Struct

from minikafka.cluster.client_connection import ClientConnection, open_streams
from minikafka.cluster.connection_lost import ConnectionClosed, ConnectionLost, TlsRefused
from minikafka.cluster.security.tls_failures import tls_failure
from minikafka.cluster.timing.seed_and_clock import fresh_seed
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.sasl.client_tokens import (
    BrokerWithoutPassword,
    ClientTokens,
    plain_tokens,
    scram_tokens,
)
from minikafka.core.wire.shapes import Shape, build_request, optional, to_ms
from minikafka.core.wire.versions import ApiKey

__all__ = ["ClientLogin", "SecureConnection", "open_secure_connection", "password_login"]

_GOODBYE_S = 1.0
"""How long `close` waits until the broker has ended TLS, too."""
_RENEWED_AFTER = 0.85
"""The part of a session after which the client logs in again, as Kafka's clients do."""


class ClientLogin(Struct, frozen=True):
    """How a client logs in.

    Args:
        mechanism: of SASL.
        tokens: starts a new conversation with a broker.
    """

    mechanism: str
    tokens: Callable[[], ClientTokens]


def password_login(
    mechanism: str, user: str, password: str, *, by_token: bool = False
) -> ClientLogin:
    """Return a login with PLAIN or SCRAM; see `scram_tokens`."""
    if mechanism == "PLAIN":
        return ClientLogin(mechanism, lambda: plain_tokens(user, password))
    return ClientLogin(
        mechanism,
        lambda: scram_tokens(mechanism, user, password, fresh_seed(), by_token=by_token),
    )


async def open_secure_connection(
    host: str,
    port: int,
    client_id: str,
    timeout_s: float,
    *,
    context: ssl.SSLContext | None,
    login: ClientLogin | None,
) -> ClientConnection:
    """Connect to a broker; see `ClientConnection.open`.

    Args:
        context: None is a connection without TLS.
        login: None is a connection without SASL.

    Raises:
        ConnectionLost: no Kafka broker answers at this address.
        KafkaError: SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE.
        TlsRefused: client and broker cannot agree on TLS.
    """
    options: dict[str, Any] = {}
    if context is not None:
        options = {
            "ssl": context,
            "server_hostname": host,
            "ssl_shutdown_timeout": _GOODBYE_S,
        }
    name = f"{host}:{port}"
    try:
        reader, writer = await open_streams(host, port, timeout_s, **options)
    except ConnectionLost as error:
        failure = error.__cause__
        if isinstance(failure, ssl.SSLError) and not isinstance(failure, ssl.SSLEOFError):
            message = f"cannot connect to {name}: {tls_failure(failure, host)}"
            raise TlsRefused(message) from error
        if context is not None and isinstance(failure, ssl.SSLEOFError | ConnectionResetError):
            protocol = "PLAINTEXT" if login is None else "SASL_PLAINTEXT"
            raise ConnectionLost(
                f"{name} closed the connection instead of beginning TLS; if the listener has no "
                f"TLS, set security.protocol={protocol}"
            ) from error
        raise
    connection = SecureConnection(name, reader, writer, client_id, timeout_s, login)
    await connection.begin()
    return connection


class SecureConnection(ClientConnection):
    """A connection that logs in before its first request, and again before its session ends."""

    def __init__(
        self,
        name: str,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        client_id: str,
        timeout_s: float,
        login: ClientLogin | None,
    ) -> None:
        super().__init__(name, reader, writer, client_id, timeout_s)
        self._login = login
        self._renew_at_s: float | None = None

    @property
    def stream(self) -> asyncio.StreamWriter:
        """The socket, for a caller that sends all further requests itself."""
        return self._writer

    async def _agree_on_versions(self) -> None:
        await super()._agree_on_versions()
        if self._login is not None:
            async with self._turn:
                await self._log_in(self._login)

    async def request(self, key: ApiKey, version: int, request: object) -> Any:
        """Send one request and return the response; see `ClientConnection`."""
        async with self._turn:
            await self._renew()
            return await self._exchange(key, version, request)

    async def send_only(self, key: ApiKey, version: int, request: object) -> None:
        """Send a request that gets no response: Produce with acks=0."""
        async with self._turn:
            await self._renew()
        await super().send_only(key, version, request)

    async def _exchange(self, key: ApiKey, version: int, request: object) -> Any:
        try:
            return await super()._exchange(key, version, request)
        except ConnectionClosed as error:
            # In TLS 1.3, a broker refuses a client's certificate after the handshake.
            failure = error.__context__
            if isinstance(failure, ssl.SSLError) and not isinstance(failure, ssl.SSLEOFError):
                raise TlsRefused(f"{error}: {tls_failure(failure, self.name)}") from failure
            raise

    async def _renew(self) -> None:
        """Log in again if the session ends soon."""
        now = asyncio.get_running_loop().time
        if self._login and self._renew_at_s is not None and now() >= self._renew_at_s:
            await self._log_in(self._login)

    async def _log_in(self, login: ClientLogin) -> None:
        """Authenticate. The caller holds the lock, because no request may come in between."""
        answer = await self._send_shape(ApiKey.SASL_HANDSHAKE, {"mechanism": login.mechanism})
        if answer.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM:
            offered = ", ".join(answer.mechanisms)
            message = f"set sasl.mechanism to one that {self.name} has: {offered}"
            raise KafkaError(answer.error_code, message)
        if answer.error_code != ErrorCode.NONE:
            protocol = "SSL" if self._writer.get_extra_info("ssl_object") else "PLAINTEXT"
            message = f"{self.name} has no SASL; set security.protocol={protocol}"
            raise KafkaError(answer.error_code, message)
        tokens = login.tokens()
        token, lifetime_ms = next(tokens), 0
        try:
            while True:
                answer = await self._send_shape(ApiKey.SASL_AUTHENTICATE, {"auth_bytes": token})
                if answer.error_code != ErrorCode.NONE:
                    message = f"{answer.error_message}; check username and password in sasl.jaas.config"
                    raise KafkaError(answer.error_code, message)
                lifetime_ms = to_ms(optional(answer, "session_lifetime", 0))
                token = tokens.send(answer.auth_bytes)
        except StopIteration:
            now_s = asyncio.get_running_loop().time()
            self._renew_at_s = (
                now_s + lifetime_ms / 1000 * _RENEWED_AFTER if lifetime_ms else None
            )
        except BrokerWithoutPassword as error:
            raise KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, str(error)) from error

    async def _send_shape(self, key: ApiKey, shape: Shape) -> Any:
        version = self.version(key)
        return await self._exchange(key, version, build_request(key, version, shape))

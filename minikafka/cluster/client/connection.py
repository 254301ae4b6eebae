"""A TCP connection to a broker of any Kafka cluster, with TLS and SASL if the listener has them.

It sends requests in the version that ApiVersions allows (KIP-35). It logs in before its first
request, and again before its session ends (KIP-43, KIP-152, KIP-368). `broker/net/channel.py` has
the connections between this project's own brokers. Counterparts: NetworkClient, SslTransportLayer
and SaslClientAuthenticator of the Java client.
"""

import ssl
import struct
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from minikafka.cluster.client.errors import (
    ConnectionClosed,
    NoResponse,
    RequestNotSent,
    TlsRefused,
    raise_for_error_code,
)
from minikafka.cluster.runtime.seed_and_clock import fresh_seed
from minikafka.cluster.security.tls_failures import explain_tls_failure
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.security.sasl.client_tokens import (
    BrokerWithoutPassword,
    ClientTokens,
    plain_client_exchange,
    scram_client_exchange,
)
from minikafka.core.wire.codec import decode_response, encode_request
from minikafka.core.wire.primitives import STRING_BYTES_MAX, FrameError
from minikafka.core.wire.shapes import Shape, build_request, field_or_default, to_ms
from minikafka.core.wire.versions import SERVED, ApiKey
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import os

_LENGTH = struct.Struct(">i")
_RESPONSE_BYTES_MAX = 1 << 30
_GOODBYE_S = 1.0
"""How long `close` waits until the broker has ended TLS, too."""
_RENEWED_AFTER = 0.85
"""The part of a session after which the client logs in again, as Kafka's clients do."""


class ClientLogin(NamedTuple):
    """How a client logs in.

    Args:
        mechanism: the SASL mechanism.
        tokens: starts a new conversation with a broker.
    """

    mechanism: str
    tokens: Callable[[], ClientTokens]


def password_login(mechanism: str, user: str, password: str, *, by_token: bool = False) -> ClientLogin:
    """Return a login with PLAIN or SCRAM; see `scram_client_exchange`."""
    if mechanism == "PLAIN":
        return ClientLogin(mechanism, lambda: plain_client_exchange(user, password))
    return ClientLogin(
        mechanism, lambda: scram_client_exchange(mechanism, user, password, fresh_seed(), is_delegation_token=by_token)
    )


class ClientConnection:
    """A connection, created by `open`.

    `request_from_fields` and `request` send one request at a time. `send` and
    `receive_response` are for a caller that has several requests in flight.

    Attributes:
        name: `host:port`, for messages.
        stream: the socket, for a caller that sends all further requests itself.
    """

    def __init__(
        self,
        name: str,
        streams: tuple[asyncio.StreamReader, asyncio.StreamWriter],
        client_id: str,
        timeout_s: float,
        login: ClientLogin | None,
    ) -> None:
        self.name = name
        self._reader, self.stream = streams
        self._client_id = client_id
        self._timeout_s = timeout_s
        self._login = login
        self._renew_at_s: float | None = None
        self._correlation_id = 0
        # API, version and correlation id of each request that has no response yet.
        self._in_flight: deque[tuple[ApiKey, int, int]] = deque()
        self._versions: dict[int, tuple[int, int]] = {}
        self._turn = asyncio.Lock()

    @classmethod
    async def open(
        cls,
        host: str,
        port: int,
        client_id: str,
        timeout_s: float,
        *,
        context: ssl.SSLContext | None = None,
        login: ClientLogin | None = None,
        handshake: bool = True,
    ) -> ClientConnection:
        """Connect to a broker, ask for the API versions that it supports, and log in.

        Args:
            timeout_s: time limit for connecting, and for each response.
            context: None is a connection without TLS.
            login: None is a connection without SASL.
            handshake: False sends no request, for a caller that knows the broker's versions.

        Raises:
            ConnectionLost: no Kafka broker answers at this address.
            KafkaError: SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE.
            TlsRefused: client and broker cannot agree on TLS.
        """
        streams = await _open_streams(host, port, timeout_s, context, login)
        connection = cls(f"{host}:{port}", streams, client_id, timeout_s, login)
        try:
            if handshake:
                await connection._negotiate_versions_and_log_in()
        except BaseException:
            await connection.close()
            raise
        return connection

    @property
    def is_closed(self) -> bool:
        """True if the connection was closed or has failed."""
        return self.stream.is_closing()

    @property
    def was_closed_by_broker(self) -> bool:
        """True if the broker has closed or reset the connection while it was idle."""
        return self._reader.at_eof() or self._reader.exception() is not None

    async def close(self) -> None:
        """Close the socket. Further calls have no effect."""
        self.stream.close()
        try:
            await self.stream.wait_closed()
        except OSError:
            # The broker closed it first.
            return

    def highest_common_version(self, key: ApiKey, max_version: int | None = None) -> int:
        """Return the highest version that both sides support, `max_version` at most.

        Raises:
            KafkaError: UNSUPPORTED_VERSION.
        """
        ours = SERVED[key]
        low, high = self._versions.get(key, (0, -1))
        best = min(high, ours.max if max_version is None else max_version)
        if best < max(low, ours.min):
            raise KafkaError(
                ErrorCode.UNSUPPORTED_VERSION, f"{self.name} and minikafka have no version of {ours.name} in common"
            )
        return best

    # --- one request at a time ---------------------------------------------------------------

    async def request_from_fields(self, key: ApiKey, shape: Shape, max_version: int | None = None) -> Any:
        """Send a request, given as a shape, in the highest common version; return the response."""
        version = self.highest_common_version(key, max_version)
        return await self.request(key, version, build_readable_request(key, version, shape))

    async def request(self, key: ApiKey, version: int, request: object, timeout_s: float | None = None) -> Any:
        """Send one request and return the response; None for Produce with acks=0.

        Cancellation: closes the connection, because a response may be half read.

        Args:
            timeout_s: replaces the connection's time limit.

        Raises:
            ConnectionLost: the broker closed the connection, did not answer in time, or sent
                something that is not Kafka's protocol.
        """
        is_queued = self._turn.locked()
        async with self._turn:
            if is_queued and self.is_closed:
                raise RequestNotSent(f"an earlier request to {self.name} got no response")
            now_s = asyncio.get_running_loop().time()
            if self._login and self._renew_at_s is not None and now_s >= self._renew_at_s:
                await self._log_in(self._login)
            return await self._send_and_receive(key, version, request, timeout_s)

    async def _send_and_receive(
        self, key: ApiKey, version: int, request: object, timeout_s: float | None = None
    ) -> Any:
        """Send a request and return the response. The caller must hold the lock `_turn`."""
        self.send(key, version, request)
        with self._close_on_error():
            async with asyncio.timeout(timeout_s or self._timeout_s):
                await self.stream.drain()
                return await self._read_response() if self._in_flight else None

    # --- several requests in flight ----------------------------------------------------------

    def send(self, key: ApiKey, version: int, request: Any) -> None:
        """Send a request without waiting."""
        self._correlation_id = (self._correlation_id + 1) & 0x7FFFFFFF
        buffers = encode_request(key, version, self._correlation_id, self._client_id, request)
        # `writelines` can fail or warn on a closing transport. Reading reports it.
        if not self.is_closed:
            self.stream.writelines(buffers)
        if key != ApiKey.PRODUCE or request.acks != 0:
            self._in_flight.append((key, version, self._correlation_id))

    async def receive_response(self) -> Any:
        """Return the response to the oldest request of `send`, without a time limit.

        Raises:
            ConnectionLost: see `request`.
        """
        with self._close_on_error():
            return await self._read_response()

    async def _read_response(self) -> Any:
        (length,) = _LENGTH.unpack(await self._reader.readexactly(4))
        if not 4 <= length <= _RESPONSE_BYTES_MAX or not self._in_flight:
            raise FrameError(f"a response of {length} bytes")
        # A bytearray, because views of its batches must be writable.
        frame = memoryview(bytearray(await self._reader.readexactly(length)))
        key, version, expected = self._in_flight.popleft()
        correlation_id, response = decode_response(key, version, frame)
        if correlation_id != expected:
            raise FrameError(f"a response to request {correlation_id} instead of {expected}")
        return response

    @contextmanager
    def _close_on_error(self) -> Iterator[None]:
        """Close the connection if the block fails, and raise the error of a client."""
        try:
            yield
        except BaseException as error:
            self.stream.close()
            self._in_flight.clear()
            if isinstance(error, OSError | EOFError | FrameError):
                raise self._to_connection_error(error) from error
            raise

    def _to_connection_error(self, error: Exception) -> ConnectionError:
        if isinstance(error, TimeoutError):
            return NoResponse(f"{self.name} did not answer in time")
        if isinstance(error, FrameError):
            return ConnectionLost(f"{self.name} does not speak Kafka's protocol: {error}")
        message = f"{self.name} closed the connection"
        # In TLS 1.3, a broker refuses a client's certificate after the handshake.
        if isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError):
            return TlsRefused(f"{message}: {explain_tls_failure(error, self.name)}")
        return ConnectionClosed(message)

    # --- the first requests ------------------------------------------------------------------

    async def _negotiate_versions_and_log_in(self) -> None:
        # Version 0 is the one that every broker since 0.10 answers.
        request = build_request(ApiKey.API_VERSIONS, 0, {})
        answer = await self._send_and_receive(ApiKey.API_VERSIONS, 0, request)
        raise_for_error_code(answer.error_code, f"{self.name} rejected ApiVersions")
        self._versions = {api.api_key: (api.min_version, api.max_version) for api in answer.api_keys}
        if self._login is not None:
            await self._log_in(self._login)

    async def _log_in(self, login: ClientLogin) -> None:
        """Authenticate. The caller holds the lock, because no request may come in between."""
        answer = await self._send_login_request(ApiKey.SASL_HANDSHAKE, {"mechanism": login.mechanism})
        if answer.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM:
            offered = ", ".join(answer.mechanisms)
            message = f"set sasl.mechanism to one that {self.name} has: {offered}"
            raise KafkaError(answer.error_code, message)
        if answer.error_code != ErrorCode.NONE:
            protocol = "SSL" if self.stream.get_extra_info("ssl_object") else "PLAINTEXT"
            message = f"{self.name} has no SASL; set security.protocol={protocol}"
            raise KafkaError(answer.error_code, message)
        tokens = login.tokens()
        token = next(tokens)
        lifetime_ms = 0
        try:
            while True:
                answer = await self._send_login_request(ApiKey.SASL_AUTHENTICATE, {"auth_bytes": token})
                if answer.error_code != ErrorCode.NONE:
                    message = f"{answer.error_message}; check username and password in sasl.jaas.config"
                    raise KafkaError(answer.error_code, message)
                lifetime_ms = to_ms(field_or_default(answer, "session_lifetime", 0))
                token = tokens.send(answer.auth_bytes)
        except StopIteration:
            now_s = asyncio.get_running_loop().time()
            self._renew_at_s = now_s + lifetime_ms / 1000 * _RENEWED_AFTER if lifetime_ms else None
        except BrokerWithoutPassword as error:
            raise KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, str(error)) from error

    async def _send_login_request(self, key: ApiKey, shape: Shape) -> Any:
        version = self.highest_common_version(key)
        return await self._send_and_receive(key, version, build_request(key, version, shape))


def build_readable_request(key: ApiKey, version: int, shape: Shape) -> Any:
    """Return the request of a shape.

    Raises:
        ValueError: a text is too long for Kafka's protocol. A broker would only close the connection.
    """
    _require_short_strings(shape)
    return build_request(key, version, shape)


def _require_short_strings(value: object) -> None:
    if isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            _require_short_strings(item)
    elif isinstance(value, str) and (size := len(value.encode(errors="replace"))) > STRING_BYTES_MAX:
        raise ValueError(
            f"the name or value that begins with {value[:20]!a} has {size:,} bytes, but Kafka's protocol allows "
            f"at most {STRING_BYTES_MAX:,}: shorten it"
        )


async def _open_streams(
    host: str, port: int, timeout_s: float, context: ssl.SSLContext | None, login: ClientLogin | None
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    name = f"{host}:{port}"
    tls: dict[str, Any] = {}
    if context is not None:
        tls = {"ssl": context, "server_hostname": host, "ssl_shutdown_timeout": _GOODBYE_S}
    try:
        async with asyncio.timeout(timeout_s):
            return await asyncio.open_connection(host, port, **tls)
    except TimeoutError:
        raise NoResponse(f"cannot connect to {name}: timed out") from None
    except OSError as error:
        if isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError):
            raise TlsRefused(f"cannot connect to {name}: {explain_tls_failure(error, host)}") from error
        if tls and isinstance(error, ssl.SSLEOFError | ConnectionResetError):
            protocol = "PLAINTEXT" if login is None else "SASL_PLAINTEXT"
            raise ConnectionLost(
                f"{name} closed the connection instead of beginning TLS; if the listener has no "
                f"TLS, set security.protocol={protocol}"
            ) from error
        # asyncio's own message repeats the address. A failed name look-up has a negative errno.
        code = error.errno or 0
        reason = os.strerror(code) if code > 0 else error.strerror or str(error)
        raise ConnectionLost(f"cannot connect to {name}: {reason}") from error

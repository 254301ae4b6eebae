"""A TCP connection to a broker of any Kafka cluster, for the command line.

It sends one request at a time, in the version that ApiVersions allows (KIP-35). `broker/net/channel.py`
has the connections between this project's own brokers. Counterpart: NetworkClient of the Java client.
"""

from __future__ import annotations

import asyncio
import os
import struct
from typing import Any

from minikafka.cluster.connection_lost import ConnectionClosed, ConnectionLost
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.codec import decode_response, encode_request
from minikafka.core.wire.framing import FrameError
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import SERVED, ApiKey

__all__ = ["ClientConnection", "ConnectionLost", "open_streams"]

_LENGTH = struct.Struct(">i")
_RESPONSE_BYTES_MAX = 1 << 30


async def open_streams(
    host: str, port: int, timeout_s: float, **options: Any
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect to an address.

    Args:
        options: further arguments of `asyncio.open_connection`.

    Raises:
        ConnectionLost: the connection cannot be opened.
    """
    name = f"{host}:{port}"
    try:
        async with asyncio.timeout(timeout_s):
            return await asyncio.open_connection(host, port, **options)
    except TimeoutError:
        raise ConnectionLost(f"cannot connect to {name}: timed out") from None
    except OSError as error:
        # asyncio's own message repeats the address. A failed name look-up has a negative errno.
        code = error.errno or 0
        reason = os.strerror(code) if code > 0 else error.strerror or str(error)
        raise ConnectionLost(f"cannot connect to {name}: {reason}") from error


class ClientConnection:
    """A connection, created by `open`.

    Args:
        name: `host:port`, for messages.
        timeout_s: time limit for each response.
    """

    def __init__(
        self,
        name: str,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        client_id: str,
        timeout_s: float,
    ) -> None:
        self.name = name
        self._reader = reader
        self._writer = writer
        self._client_id = client_id
        self._timeout_s = timeout_s
        self._correlation_id = 0
        self._versions: dict[int, tuple[int, int]] = {}
        self._turn = asyncio.Lock()

    @classmethod
    async def open(
        cls, host: str, port: int, client_id: str, timeout_s: float
    ) -> ClientConnection:
        """Connect to a broker and ask for the API versions it supports.

        Raises:
            ConnectionLost: no Kafka broker answers at this address.
        """
        reader, writer = await open_streams(host, port, timeout_s)
        connection = cls(f"{host}:{port}", reader, writer, client_id, timeout_s)
        await connection.begin()
        return connection

    async def begin(self) -> None:
        """Make a new connection ready for requests; close it after an error.

        Raises:
            ConnectionLost: no Kafka broker answers.
        """
        try:
            await self._agree_on_versions()
        except BaseException:
            await self.close()
            raise

    async def close(self) -> None:
        """Close the socket. Further calls have no effect."""
        self._writer.close()
        try:
            await self._writer.wait_closed()
        except OSError:
            # The broker closed it first.
            return

    def version(self, key: ApiKey, highest: int | None = None) -> int:
        """Return the highest version that both sides support, `highest` at most.

        Raises:
            KafkaError: UNSUPPORTED_VERSION.
        """
        ours = SERVED[key]
        low, high = self._versions.get(key, (0, -1))
        best = min(high, ours.max if highest is None else highest)
        if best < max(low, ours.min):
            raise KafkaError(
                ErrorCode.UNSUPPORTED_VERSION,
                f"{self.name} and minikafka have no version of {ours.name} in common",
            )
        return best

    async def ask(self, key: ApiKey, shape: Shape, highest: int | None = None) -> Any:
        """Send a request, given as a shape, in the highest common version; return the response."""
        version = self.version(key, highest)
        return await self.request(key, version, build_request(key, version, shape))

    async def request(self, key: ApiKey, version: int, request: object) -> Any:
        """Send one request and return the response.

        Cancellation: closes the connection, because a response may be half read.

        Raises:
            ConnectionLost: the broker closed the connection, did not answer in time, or sent
                something that is not Kafka's protocol.
        """
        async with self._turn:
            return await self._exchange(key, version, request)

    async def send_only(self, key: ApiKey, version: int, request: object) -> None:
        """Send a request that gets no response: Produce with acks=0."""
        async with self._turn:
            self._send(key, version, request)
            await self._writer.drain()

    async def _exchange(self, key: ApiKey, version: int, request: object) -> Any:
        """Send a request and return the response. The caller must hold the lock `_turn`."""
        self._send(key, version, request)
        return await self._answer(key, version)

    def _send(self, key: ApiKey, version: int, request: object) -> None:
        self._correlation_id = (self._correlation_id + 1) & 0x7FFFFFFF
        buffers = encode_request(key, version, self._correlation_id, self._client_id, request)
        self._writer.writelines(buffers)

    async def _answer(self, key: ApiKey, version: int) -> Any:
        try:
            async with asyncio.timeout(self._timeout_s):
                await self._writer.drain()
                (length,) = _LENGTH.unpack(await self._reader.readexactly(4))
                if not 4 <= length <= _RESPONSE_BYTES_MAX:
                    raise FrameError(f"a response of {length} bytes")
                # A bytearray, because views of its batches must be writable.
                frame = memoryview(bytearray(await self._reader.readexactly(length)))
            correlation_id, response = decode_response(key, version, frame)
            if correlation_id != self._correlation_id:
                raise FrameError(
                    f"a response to request {correlation_id} instead of {self._correlation_id}"
                )
        except TimeoutError:
            self._writer.close()
            raise ConnectionLost(f"{self.name} did not answer in time") from None
        except FrameError as error:
            self._writer.close()
            raise ConnectionLost(
                f"{self.name} does not speak Kafka's protocol: {error}"
            ) from error
        except (OSError, EOFError):
            self._writer.close()
            raise ConnectionClosed(f"{self.name} closed the connection") from None
        except asyncio.CancelledError:
            self._writer.close()
            raise
        return response

    async def _agree_on_versions(self) -> None:
        # Version 0 is the one that every broker since 0.10 answers.
        request = build_request(ApiKey.API_VERSIONS, 0, {})
        answer = await self.request(ApiKey.API_VERSIONS, 0, request)
        if answer.error_code != ErrorCode.NONE:
            raise KafkaError(answer.error_code, f"{self.name} rejected ApiVersions")
        self._versions = {
            each.api_key: (each.min_version, each.max_version) for each in answer.api_keys
        }

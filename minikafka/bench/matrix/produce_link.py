"""A connection that carries several Produce requests at a time, as that of Kafka's Java client."""

from __future__ import annotations

import asyncio
import struct
from collections import deque
from collections.abc import Callable

from minikafka.core.wire.codec import decode_response, encode_request
from minikafka.core.wire.produce import ProducePartitionResult, ProduceRequest
from minikafka.core.wire.versions import ApiKey

__all__ = ["ProduceLink"]

_VERSION = 11  # the last version with topic names and without the rules of KIP-890
_LENGTH = struct.Struct(">i")

Answered = Callable[[ProducePartitionResult | None], None]
"""Called with the response; with None if the connection was lost before it."""


class ProduceLink(asyncio.Protocol):
    """A connection to one broker, created by `open`.

    Attributes:
        lost: True if the connection is closed.
    """

    def __init__(self, client_id: str, closed: Callable[[], None]) -> None:
        self.lost = False
        self._client_id = client_id
        self._closed = closed
        self._transport: asyncio.Transport
        self._waiting: deque[Answered] = deque()
        self._received = bytearray()
        self._sent = 0

    @classmethod
    async def open(
        cls, host: str, port: int, client_id: str, timeout_s: float, closed: Callable[[], None]
    ) -> ProduceLink:
        """Connect to a broker.

        Args:
            closed: called once, when the connection is lost.

        Raises:
            OSError: the broker does not accept the connection; includes `TimeoutError`.
        """
        loop = asyncio.get_running_loop()
        async with asyncio.timeout(timeout_s):
            _, link = await loop.create_connection(lambda: cls(client_id, closed), host, port)
        return link

    def send(self, request: ProduceRequest, answered: Answered) -> None:
        """Send a request. With acks=0, `answered` is never called."""
        self._sent += 1
        self._transport.writelines(
            encode_request(ApiKey.PRODUCE, _VERSION, self._sent, self._client_id, request)
        )
        if request.acks:
            self._waiting.append(answered)

    def close(self) -> None:
        """Close the connection. Requests without a response end with None, oldest first."""
        self._transport.abort()
        self.connection_lost(None)

    # --- asyncio.Protocol --------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Keep the transport."""
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        """Pass complete responses to the requests, in their order."""
        self._received += data
        while len(self._received) >= _LENGTH.size:
            (length,) = _LENGTH.unpack_from(self._received)
            end = _LENGTH.size + length
            if len(self._received) < end:
                return
            frame = memoryview(self._received[_LENGTH.size : end])
            del self._received[:end]
            _, response = decode_response(ApiKey.PRODUCE, _VERSION, frame)
            self._waiting.popleft()(response.topics[0].partitions[0])

    def connection_lost(self, error: Exception | None) -> None:
        """End all requests without a response."""
        if self.lost:
            return
        self.lost = True
        while self._waiting:
            self._waiting.popleft()(None)
        self._closed()

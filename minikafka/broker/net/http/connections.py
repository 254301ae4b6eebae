"""The connections of the HTTP API and of the schema registry: their limits, and their end.

When a client disconnects, a request that only reads is cancelled: an event stream, a fetch or a wait
would otherwise keep its place among the connections. Other requests take effect as if their client
had stayed.
"""

import logging
from collections.abc import Awaitable, Callable
from typing import cast, override

from aiohttp import web
from aiohttp.http_exceptions import ContentEncodingError, LineTooLong

from minikafka.broker.net.http.errors import (
    REQUEST_TIMEOUT,
    TOO_LARGE,
    UNAVAILABLE,
    HttpError,
    bad_request,
    http_error_of,
)
from minikafka.broker.net.http.guard import Limits
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.unpatched import asyncio

_HEADERS_MAX = 128
_TOO_LONG = "the URL and each header must not be longer than {} bytes; in a browser, delete the cookies for this host"
_CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
_FULL = (
    b"HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n"
    b"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%b"
)


class ConnectionFactory(web.Server):
    """Makes aiohttp's handler of each connection.

    Args:
        handler: returns the response to a request.
        refusal: returns the response for an error that occurs before `handler` runs.
        read_only_paths: prefixes of the paths whose requests only read, whatever their method.
        read_only_methods: the methods whose requests only read, whatever their path.
    """

    def __init__(
        self,
        handler: Callable[[web.BaseRequest], Awaitable[web.StreamResponse]],
        refusal: Callable[[HttpError], web.Response],
        limits: Limits,
        read_only_paths: tuple[str, ...] = (),
        read_only_methods: tuple[str, ...] = ("GET",),
    ) -> None:
        # Invalid requests of clients do not belong in the output of the cluster.
        logger = logging.Logger("minikafka.http")
        logger.addHandler(logging.NullHandler())
        super().__init__(
            self._handle_request,
            keepalive_timeout=limits.idle_seconds,
            max_line_size=limits.header_bytes,
            max_field_size=limits.header_bytes,
            max_headers=_HEADERS_MAX,
            lingering_time=1.0,
            access_log=None,
            logger=logger,
        )
        self._answer = handler
        self.refusal = refusal
        self.limits = limits
        self._read_only_paths = read_only_paths
        self._read_only_methods = read_only_methods
        self._silent: dict[object, asyncio.TimerHandle] = {}
        self._reading: dict[object, asyncio.Task[None]] = {}
        self._open: dict[object, asyncio.WriteTransport] = {}
        self._all_gone: asyncio.Future[None] | None = None

    def create_protocol(self) -> asyncio.BaseProtocol:
        """Return the protocol object of a new connection."""
        if len(self.connections) >= self.limits.connections:
            message = "too many open connections; close one or retry"
            full = HttpError(UNAVAILABLE, ErrorCode.THROTTLING_QUOTA_EXCEEDED, message)
            body = self.refusal(full).body
            assert isinstance(body, bytes)
            return _ServerFullProtocol(body)
        return _Connection(self, loop=self._loop, **self._kwargs)

    async def _handle_request(self, request: web.BaseRequest) -> web.StreamResponse:
        self._cancel_first_request_timeout(request.protocol)
        self._reading.pop(request.protocol, None)
        if len(request.raw_path) > self.limits.header_bytes:
            # Older releases of aiohttp miss a long URL that arrives in several pieces.
            return self.refusal(bad_request(_TOO_LONG.format(self.limits.header_bytes)))
        if request.method in self._read_only_methods or request.path.startswith(self._read_only_paths):
            self._reading[request.protocol] = request.task
        try:
            return await self._answer(request)
        finally:
            self._reading.pop(request.protocol, None)
            if request.transport is not None and not request.content.is_eof():
                # aiohttp would wait for the rest of a refused body even after a disconnection.
                self._reading[request.protocol] = request.task

    @override
    def connection_made(self, handler: web.RequestHandler, transport: asyncio.Transport) -> None:
        """Remember an open connection."""
        self._open[handler] = transport
        # aiohttp has a timeout between requests, but none before the first one.
        self._silent[handler] = self._loop.call_later(self.limits.request_seconds, handler.force_close)
        super().connection_made(handler, transport)

    @override
    def connection_lost(self, handler: web.RequestHandler, exc: BaseException | None = None) -> None:
        """Cancel the read-only request of a client that has disconnected."""
        super().connection_lost(handler, exc)
        self._open.pop(handler, None)
        self._cancel_first_request_timeout(handler)
        reading = self._reading.pop(handler, None)
        if reading is not None:
            reading.cancel()
        if not self._open and self._all_gone is not None and not self._all_gone.done():
            self._all_gone.set_result(None)

    async def close_all(self, timeout_s: float) -> None:
        """End all requests and close all connections.

        Args:
            timeout_s: time for requests to end, and then for clients to read their responses.
        """
        self.pre_shutdown()  # closes idle connections, which `shutdown` would wait for
        if self.connections:  # aiohttp would call `asyncio.gather`, which a test may have mocked
            await self.shutdown(timeout_s)
        if not self._open:
            return
        loop = asyncio.get_running_loop()
        self._all_gone = loop.create_future()
        late = loop.call_later(timeout_s, self._abort_all)
        try:
            await self._all_gone
        finally:
            late.cancel()

    def _cancel_first_request_timeout(self, handler: object) -> None:
        if (timer := self._silent.pop(handler, None)) is not None:
            timer.cancel()

    def _abort_all(self) -> None:
        for transport in list(self._open.values()):
            transport.abort()


class _Connection(web.RequestHandler):
    __slots__ = ()

    @override
    def handle_error(
        self, request: web.BaseRequest, status: int = 500, exc: BaseException | None = None, message: str | None = None
    ) -> web.StreamResponse:
        """Answer a request that cannot be parsed; aiohttp would return the data as plain text."""
        assert isinstance(self._manager, ConnectionFactory)
        problem = _describe_parser_error(exc, self._manager.limits)
        response = self._manager.refusal(bad_request(problem))
        response.force_close()
        return response


def _describe_parser_error(error: BaseException | None, limits: Limits) -> str:
    if isinstance(error, LineTooLong):
        return _TOO_LONG.format(limits.header_bytes)
    if isinstance(error, ContentEncodingError):
        return "this Content-Encoding is not supported; use gzip, deflate or no compression"
    return f"this is not a valid HTTP request, or it has more than {_HEADERS_MAX} headers"


class _ServerFullProtocol(asyncio.Protocol):
    """Answers a connection above the limit with 503, and closes it."""

    def __init__(self, body: bytes) -> None:
        self._body = body

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport = cast("asyncio.WriteTransport", transport)  # uvloop's is not a subclass
        transport.write(_FULL % (len(self._body), self._body))
        transport.close()


async def read_body(request: web.BaseRequest, limits: Limits) -> bytes:
    """Return the body; raise an `HttpError` as soon as it is too large or too slow."""
    most = limits.body_bytes
    message = f"the request body must not be larger than {most} bytes"
    too_large = HttpError(TOO_LARGE, ErrorCode.MESSAGE_TOO_LARGE, message)
    if (request.content_length or 0) > most:
        raise too_large
    if request.headers.get("Expect", "").lower() == "100-continue":
        # curl waits a second for this before it sends more than 1 MB.
        await request.writer.write(_CONTINUE)
    data = bytearray()
    try:
        async with asyncio.timeout(limits.request_seconds):
            async for chunk in request.content.iter_any():
                data += chunk
                if len(data) > most:
                    raise too_large
    except TimeoutError:
        message = f"the request body took longer than {limits.request_seconds:g} s"
        raise HttpError(REQUEST_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message) from None
    except web.RequestPayloadError as error:
        message = "the request body is incomplete, or does not match its Content-Encoding"
        raise bad_request(message) from error
    return bytes(data)


def report_internal_error(name: str, error: Exception) -> HttpError:
    """Report an error that no client has caused; return its response."""
    context = {"message": f"{name} failed", "exception": error}
    asyncio.get_running_loop().call_exception_handler(context)
    message = "this is a bug in minikafka; its stderr has the traceback"
    return http_error_of(KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, message))

"""The connections of clients of the HTTP API, as aiohttp handles them.

When a client disconnects, its GET request ends: a listener of events or a waiting fetch would
otherwise keep its place among the connections. Other requests take effect as if their client had
stayed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from aiohttp import web

from minikafka.broker.net.http.errors import bad_request
from minikafka.http.app import error_response

__all__ = ["ConnectionFactory"]


class ConnectionFactory(web.Server):
    """Makes aiohttp's handler of each connection.

    Args:
        handler: returns the response to a request.
        options: arguments of `aiohttp.web.RequestHandler`.
    """

    def __init__(
        self,
        handler: Callable[[web.BaseRequest], Awaitable[web.StreamResponse]],
        **options: Any,
    ) -> None:
        super().__init__(self._handle, **options)
        self._answer = handler
        self._reading: dict[object, asyncio.Task[None]] = {}
        self._open: dict[object, asyncio.WriteTransport] = {}
        self._all_gone: asyncio.Future[None] | None = None

    def __call__(self) -> web.RequestHandler:
        """Return the handler of a new connection."""
        return _Connection(self, loop=self._loop, **self._kwargs)

    async def _handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if request.method != "GET":
            return await self._answer(request)
        self._reading[request.protocol] = request.task
        try:
            return await self._answer(request)
        finally:
            self._reading.pop(request.protocol, None)

    def connection_made(
        self, handler: web.RequestHandler, transport: asyncio.Transport
    ) -> None:
        """Remember an open connection."""
        self._open[handler] = transport
        super().connection_made(handler, transport)

    def connection_lost(
        self, handler: web.RequestHandler, exc: BaseException | None = None
    ) -> None:
        """End the GET request of a client that has disconnected."""
        super().connection_lost(handler, exc)
        self._open.pop(handler, None)
        reading = self._reading.get(handler)
        if reading is not None:
            reading.cancel()
        if not self._open and self._all_gone is not None and not self._all_gone.done():
            self._all_gone.set_result(None)

    async def close_all(self, timeout_s: float) -> None:
        """End all requests and close all connections.

        Args:
            timeout_s: time for requests to end, and then for clients to read their responses.
        """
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

    def _abort_all(self) -> None:
        for transport in list(self._open.values()):
            transport.abort()


class _Connection(web.RequestHandler):
    __slots__ = ()

    def handle_error(self, *_: Any, **__: Any) -> web.StreamResponse:
        """Answer a request that is not HTTP; aiohttp would return the data as plain text."""
        message = "this is not a valid HTTP request, or its headers are longer than 8 KB"
        response = error_response(bad_request(message), "json")
        response.force_close()
        return response

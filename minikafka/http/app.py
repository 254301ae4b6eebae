"""Answers aiohttp's requests: checks a request, calls its handler and writes the response.

Only this module turns errors into responses. The headers of a response forbid browsers to cache
it, to guess its type and to load anything from it. `broker/apis/dispatch.py` is the counterpart for
Kafka's protocol.

The web console's files, including the picture that it shares with simulated runs, are static.

The server reads them once into a table, so a request path never reaches the file system. They
hold no data of the cluster and need no token.
"""

import asyncio
import contextlib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import Any

from aiohttp import web

from minikafka.broker.net.http.connections import read_body, report_internal_error
from minikafka.broker.net.http.errors import (
    GATEWAY_TIMEOUT,
    REQUEST_TIMEOUT,
    TOO_LARGE,
    HttpError,
    error_body,
    http_error_of,
)
from minikafka.broker.net.http.guard import AccessPolicy, Limits
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.http.changes import Event
from minikafka.http.feed import EventListener
from minikafka.http.fields import validate_value
from minikafka.http.media import CONTENT_TYPES, Media, decode, encode, negotiate_media, parse_content_type
from minikafka.http.route import ApiRequest, Route, ServerState, find_route, read_parameters

INDEX = "index.html"

_PICTURE = ("drawing.js", "picture.css", "picture.js", "shapes.js")  # the console draws as a simulated run does
_COMMENT_LINE = re.compile(rb"^(//.*|/\*\*.*|\*|\* .*|\*/)$", re.MULTILINE)
_TYPES: Mapping[str, str] = {
    "css": "text/css; charset=utf-8",
    "html": "text/html; charset=utf-8",
    "js": "text/javascript; charset=utf-8",
    "svg": "image/svg+xml",
}

_HEADERS: Mapping[str, str] = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
}
PAGE_HEADERS: Mapping[str, str] = {
    **_HEADERS,
    # Load scripts and styles only from this server, and never turn text into markup or code.
    # Save PNG loads the drawing as an image from a `data:` URL.
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
        "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        "require-trusted-types-for 'script'; trusted-types 'none'"
    ),
    "Cross-Origin-Opener-Policy": "same-origin",
    "Permissions-Policy": "camera=(), geolocation=(), microphone=()",
}
PING_SECONDS = 2.0
"""The console reports a cluster that has sent nothing for several such periods."""

_NO_ROUTE = "none"
_PAGE = "console"
_DEFAULT_MEDIA: Media = "json"


@dataclass(frozen=True)
class ConsoleFile:
    """One file of the console."""

    content_type: str
    body: bytes


@cache
def web_console_files_by_path() -> Mapping[str, ConsoleFile]:
    """Return the files by request path; `/` is the page itself."""
    by_path = {}
    own = files("minikafka.http").joinpath("console").iterdir()
    picture = [files("minikafka").joinpath("sim", "picture", name) for name in _PICTURE]
    for entry in sorted([*own, *picture], key=str):
        content_type = _TYPES.get(entry.name.rpartition(".")[2])
        if content_type is not None:
            path = "/" if entry.name == INDEX else f"/console/{entry.name}"
            # No file has text in which indentation matters, or that looks like a comment. Line numbers stay the same.
            body = b"\n".join(map(bytes.lstrip, entry.read_bytes().splitlines()))
            by_path[path] = ConsoleFile(content_type, _COMMENT_LINE.sub(b"", body) if path.endswith(".js") else body)
    return by_path


class App:
    """Answers the requests of one server."""

    def __init__(self, server: ServerState, admission: AccessPolicy, limits: Limits) -> None:
        self._server = server
        self._admission = admission
        self._limits = limits

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Return the response to a request; never raises for a request that fails."""
        name = _NO_ROUTE
        media = _DEFAULT_MEDIA
        page = web_console_files_by_path().get(request.rel_url.raw_path)
        try:
            is_page = page is not None
            self._admission.check_request_allowed(request.method, request.headers, open_to_all=is_page)
            if page is not None:
                return self._serve_console_file(request.method, page)
            route, texts = find_route(self._server.routes, request.method, request.rel_url.raw_path)
            name = route.name
            if route.kind == "data":
                media = negotiate_media(request.headers.get("Accept"))
            given = read_parameters(route, texts, list(request.rel_url.query.items()))
            body = await self._read_validated_body(request, route)
            value = await _run_handler(route, ApiRequest(self._server, given, body))
            if isinstance(value, EventListener):
                self._count_response(name, route.status)
                return await self._stream_events(request, value)
            if route.kind == "text":
                self._count_response(name, route.status)
                return await self._stream_text(request, *value)
            response = _encode_response(route.status, value, media, {})
        except HttpError as error:
            response = error_response(error, media)
        except ConnectionError:
            raise  # the client has disconnected
        except Exception as error:  # noqa: BLE001 - every request gets a response
            response = error_response(report_internal_error(name, error), media)
        self._count_response(name, response.status)
        return response

    def _serve_console_file(self, method: str, page: ConsoleFile) -> web.Response:
        if method != "GET":
            message = f"this path supports GET, not {method!a}"
            raise HttpError(405, ErrorCode.INVALID_REQUEST, message, {"Allow": "GET"})
        self._count_response(_PAGE, 200)
        headers = {**PAGE_HEADERS, "Content-Type": page.content_type}
        return web.Response(headers=headers, body=page.body)

    def _count_response(self, route_name: str, status: int) -> None:
        key = (route_name, status)
        self._server.answered[key] = self._server.answered.get(key, 0) + 1

    async def _read_validated_body(self, request: web.BaseRequest, route: Route) -> Any:
        if route.body is None:
            return None
        media = parse_content_type(request.headers.get("Content-Type", ""))
        data = await read_body(request, self._limits)
        return validate_value(decode(data, media), route.body, "the body")

    async def _stream_events(self, request: web.BaseRequest, listener: EventListener) -> web.StreamResponse:
        """Send events until the client disconnects or the server closes the feed."""
        response = web.StreamResponse(headers=_HEADERS)
        response.content_type = "text/event-stream"
        response.charset = "utf-8"
        try:
            with _abort_on_send_failure(request, response):
                await response.prepare(request)
                await self._send_events(response, listener)
        finally:
            self._server.feed.remove_listener(listener)
        return response

    async def _send_events(self, response: web.StreamResponse, listener: EventListener) -> None:
        number = 1
        while True:
            try:
                events = await listener.wait_for_events(PING_SECONDS)
            except TimeoutError:
                await self._write_with_timeout(response, b": ping\n\n")
                continue
            if not events:
                break
            lines = [_encode_event(number + n, event) for n, event in enumerate(events)]
            await self._write_with_timeout(response, b"".join(lines))
            number += len(events)

    async def _stream_text(
        self, request: web.BaseRequest, content_type: str, parts: Sequence[bytes]
    ) -> web.StreamResponse:
        """Send a text in parts, so that the cluster can run in between."""
        response = web.StreamResponse(headers={**_HEADERS, "Content-Type": content_type})
        response.content_length = sum(len(part) for part in parts)
        with _abort_on_send_failure(request, response):
            await response.prepare(request)
            for part in parts:
                await self._write_with_timeout(response, part)
                await asyncio.sleep(0)
        return response

    async def _write_with_timeout(self, response: web.StreamResponse, data: bytes) -> None:
        async with asyncio.timeout(self._limits.send_seconds):
            await response.write(data)


async def _run_handler(route: Route, call: ApiRequest) -> Any:
    """Return the handler's result; turn the errors of the cluster into an `HttpError`."""
    try:
        async with asyncio.timeout(route.seconds):
            return await route.handler(call)
    except KafkaError as error:
        raise http_error_of(error) from error
    except TimeoutError as error:
        message = "the cluster did not answer in time; the request may still take effect"
        raise HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message) from error


@contextlib.contextmanager
def _abort_on_send_failure(request: web.BaseRequest, response: web.StreamResponse) -> Iterator[None]:
    """Close the connection if the client has disconnected, or has stopped reading."""
    try:
        yield
    except ConnectionError, TimeoutError:
        response.force_close()
        if request.transport is not None:
            request.transport.abort()


def error_response(error: HttpError, media: Media = "json") -> web.Response:
    """Return the response to a request that failed."""
    response = _encode_response(error.status, error_body(error), media, error.headers)
    if error.status in (REQUEST_TIMEOUT, TOO_LARGE):
        # The connection still holds the unread rest of the body.
        response.force_close()
    return response


def _encode_response(status: int, value: object, media: Media, extra_headers: Mapping[str, str]) -> web.Response:
    headers = {**_HEADERS, **extra_headers, "Content-Type": CONTENT_TYPES[media]}
    return web.Response(status=status, headers=headers, body=encode(value, media))


def _encode_event(event_id: int, event: Event) -> bytes:
    data = json.dumps(event.data, separators=(",", ":"))
    return f"id: {event_id}\nevent: {event.kind}\ndata: {data}\n\n".encode()

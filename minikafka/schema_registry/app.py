"""Serves the routes of the registry over HTTP: checks the headers, and runs the handlers.

Handlers parse and compare schemas, which can take seconds. They run in a thread that pauses for each
turn of the event loop, because the brokers run in that loop.
"""

from __future__ import annotations

import asyncio
import gc
import hmac
import threading
from base64 import b64decode
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, nullcontext
from itertools import count
from typing import TypeVar

import msgspec
from aiohttp import web
from aiohttp.http import HttpProcessingError

from minikafka.broker.net.http.errors import HttpError
from minikafka.broker.net.http.guard import Admission, Limits
from minikafka.schema_registry.commands import RegistryCommands
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.routes import RegistryCall, route_of
from minikafka.schema_registry.schema_limits import pausing
from minikafka.schema_registry.schema_topic import SchemaTopic

__all__ = ["registry_app"]

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"
_PRODUCED = (CONTENT_TYPE, "application/vnd.schemaregistry+json", "application/json")
_CONSUMED = (*_PRODUCED, "application/octet-stream")
_LIMITS = Limits()
_TURN_WAIT_S = 0.05
"""The longest pause of the thread. A test with an `AsyncCluster` can block the loop."""
_LONG_WORK_PAUSES = 50
"""After this many pauses the work is long, and Python's collector stays off until its end.

A collection stops all threads while it visits the objects of a large schema. Most of them are freed
by their reference counts when the work ends.
"""

T = TypeVar("T")


def registry_app(
    topic: SchemaTopic,
    *,
    hosts: tuple[str, ...] = (),
    token: str | None = None,
    users: Mapping[str, str] | None = None,
) -> web.Application:
    """Return the application that serves a registry; `SchemaRegistryServer` has the arguments."""
    api = _Api(topic, Admission(hosts=hosts), token, {} if users is None else users)
    app = web.Application(client_max_size=_LIMITS.body_bytes)
    app.router.add_route("*", r"/{path:[\s\S]*}", api.handle)
    app.on_cleanup.append(api.close)
    return app


class _Api:
    def __init__(
        self,
        topic: SchemaTopic,
        admission: Admission,
        token: str | None,
        users: Mapping[str, str],
    ) -> None:
        self._topic = topic
        self._admission, self._token, self._users = admission, token, users
        self._writing = asyncio.Lock()
        self._commands = RegistryCommands(topic.state)
        self._worker = _Worker()

    async def close(self, _: web.Application) -> None:
        """End the thread."""
        self._worker.close()

    async def handle(self, request: web.Request) -> web.Response:
        """Return the response to a request. Each error has `error_code` and `message`."""
        content_type = _negotiated(request.headers.get("Accept", ""))
        try:
            self._admit(request)
            url = request.rel_url
            call = route_of(request.method, _valid(url.raw_path), _valid(url.raw_query_string))
            if content_type is None:
                raise RegistryError(406, f"HTTP 406 Not Acceptable: accept {CONTENT_TYPE}")
            if request.method in ("POST", "PUT"):
                call = call._replace(body=await _body(request))
            body = await self._carry_out(call)
        except RegistryError as error:
            return _error_response(error, content_type)
        except Exception as error:  # noqa: BLE001 - every request gets a response
            context = {"message": f"{request.method} {request.path} failed", "exception": error}
            asyncio.get_running_loop().call_exception_handler(context)
            message = "this is a bug in minikafka; its stderr has the traceback"
            return _error_response(RegistryError(500, message), content_type)
        is_empty = request.method == "DELETE" and not body
        return web.Response(
            body=body, status=204 if is_empty else 200, content_type=content_type
        )

    def _admit(self, request: web.Request) -> None:
        try:
            self._admission.check(request.method, request.headers)
        except HttpError as error:
            raise RegistryError(error.status, error.message) from None
        is_open = self._token is None and not self._users
        if not is_open and not self._is_authorized(request.headers.get("Authorization", "")):
            raise RegistryError(
                401, "Unauthorized: send a user and its password, or the token as the password"
            )

    def _is_authorized(self, header: str) -> bool:
        scheme, _, given = _valid(header).partition(" ")
        user, secret = None, given.strip()
        if scheme.lower() == "basic":
            try:
                user, _, secret = b64decode(secret).decode().partition(":")
            except ValueError:
                return False
        elif scheme.lower() != "bearer":
            return False
        secrets = (self._token, None if user is None else self._users.get(user))
        return any(
            each is not None and hmac.compare_digest(each.encode(), secret.encode())
            for each in secrets
        )

    async def _carry_out(self, call: RegistryCall) -> bytes:
        """Decide on the newest state, and write the records; one change follows the other."""
        cluster_id = await self._topic.cluster_id() if call.needs_cluster_id else ""
        async with self._writing if call.changes else nullcontext():
            async with self._topic.newest_state() as state:
                if self._commands.reader.state is not state:
                    self._commands = RegistryCommands(state)
                commands = self._commands
                decision = await self._worker.run(lambda: call.decide(commands, cluster_id))
            if decision.records:
                await self._topic.append(decision.records)
            return decision.result


class _Worker:
    """Runs functions in one thread. The loop of a simulation runs them itself."""

    def __init__(self) -> None:
        self._executor = ThreadPoolExecutor(1, "minikafka-registry")

    async def run(self, function: Callable[[], T]) -> T:
        """Return the result of a function. A cancellation ends the function at its next pause."""
        loop, loop_thread = asyncio.get_running_loop(), threading.get_ident()
        is_wanted, pauses, at_end = True, count(), ExitStack()

        def pause() -> None:
            if not is_wanted:
                raise asyncio.CancelledError
            if threading.get_ident() != loop_thread:
                if next(pauses) == _LONG_WORK_PAUSES and gc.isenabled():
                    gc.disable()
                    at_end.callback(gc.enable)
                # Without this, the loop would wait 5 ms for the GIL after each system call.
                turn = threading.Event()
                loop.call_soon_threadsafe(turn.set)
                turn.wait(_TURN_WAIT_S)

        def work() -> T:
            with at_end, pausing(pause):
                return function()

        try:
            return await loop.run_in_executor(self._executor, work)
        finally:
            is_wanted = False

    def close(self) -> None:
        """End the thread, which is idle or ends at its next pause."""
        self._executor.shutdown(cancel_futures=True)


async def _body(request: web.Request) -> bytes:
    """Return the body. A content type that forms of web pages have is refused."""
    if request.content_type not in _CONSUMED:
        raise RegistryError(
            415,
            f"HTTP 415 Unsupported Media Type: send {CONTENT_TYPE}, not {request.content_type}",
        )
    try:
        async with asyncio.timeout(_LIMITS.request_seconds):
            return await request.read()
    except web.HTTPRequestEntityTooLarge:
        message = f"the request is too large: the limit is {_LIMITS.body_bytes:,} bytes"
        raise RegistryError(42209, message) from None
    except TimeoutError:
        message = f"the body did not arrive within {_LIMITS.request_seconds:g} s"
        raise RegistryError(408, message) from None
    except (HttpProcessingError, web.RequestPayloadError, ConnectionError) as error:
        raise RegistryError(400, f"the request body is not valid: {error}") from None


def _negotiated(accept: str) -> str | None:
    """Return the content type that an Accept header prefers; None if it has none of ours."""
    weights: dict[str, float] = {}
    for entry in (accept.lower().replace(" ", "") or "*/*").split(","):
        name, *parameters = entry.split(";")
        stated = next((each[2:] for each in parameters if each.startswith("q=")), "1")
        try:
            weights[name] = float(stated)
        except ValueError:
            continue
    default = max(weights.get(each, 0) for each in ("*", "*/*", "application/*"))
    best = max(_PRODUCED, key=lambda each: (weights.get(each, default), each in weights))
    return best if weights.get(best, default) > 0 else None


def _valid(text: str) -> str:
    """Return a text without the surrogates that stand for bytes which are not UTF-8."""
    return text.encode(errors="replace").decode()


def _error_response(error: RegistryError, content_type: str | None) -> web.Response:
    body = msgspec.json.encode({"error_code": error.code, "message": _valid(error.message)})
    challenge = {"WWW-Authenticate": 'Basic realm="SchemaRegistry"'}
    return web.Response(
        body=body,
        status=error.status,
        headers=challenge if error.status == 401 else None,
        content_type=content_type or CONTENT_TYPE,
    )

"""`SchemaRegistryServer`: serves the routes of the registry over HTTP, beside a running cluster.

Handlers parse and compare schemas, which can take seconds. They run in a thread that pauses for each
turn of the event loop, because the brokers run in that loop.
"""

import gc
import hmac
import threading
from base64 import b64decode
from collections.abc import Callable, Mapping
from concurrent.futures.thread import ThreadPoolExecutor
from contextlib import ExitStack, nullcontext
from itertools import count
from typing import Self

import msgspec
from aiohttp import web

from minikafka.broker.net.http.connections import ConnectionFactory, read_body, report_internal_error
from minikafka.broker.net.http.errors import REQUEST_TIMEOUT, TOO_LARGE, HttpError
from minikafka.broker.net.http.guard import AccessPolicy, Limits, negotiate_media_type
from minikafka.broker.net.listening import listen
from minikafka.broker.net.socket_server import stop_accepting
from minikafka.core.base.addresses import format_host_port, host_for_clients, parse_host_port
from minikafka.schema_registry.commands import RegistryCommands
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.registry_faults import RegistryFaults
from minikafka.schema_registry.routes import RegistryCall, route_request
from minikafka.schema_registry.schema_limits import pause_periodically_during_work
from minikafka.schema_registry.schema_topic import SchemaCluster, SchemaTopic
from minikafka.unpatched import asyncio
from minikafka.unpatched.debuggers import keep_running_at_breakpoints

__all__ = ["PausingThread", "SchemaRegistryServer"]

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
SHUTDOWN_SECONDS = 1.0
"""Time that running requests get when the server closes."""


class SchemaRegistryServer:
    """Serves the REST API of a schema registry, in the event loop of the cluster.

    `AsyncCluster(schema_registry=True)` starts one. Its schemas are in the topic `_schemas`, so they
    survive the registry, and a second server on the same cluster has the same schemas.

    Args:
        cluster: a started cluster.
        host: address to listen on.
        port: port to listen on; 0 picks a free one.
        hosts: host names to accept in requests, besides localhost, IP addresses, `host` and the
            names of the brokers.
        token: required as a bearer token, or as the password of any user; None requires none.
        users: names and passwords for basic authentication; see `set_users`.

    Attributes:
        faults: injects errors and delays into requests.
        further_addresses: `start` listens on these too, on the same port as on `host`.

    Raises:
        ValueError: the token is empty, or a user is invalid.
    """

    def __init__(
        self,
        cluster: SchemaCluster,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        hosts: tuple[str, ...] = (),
        token: str | None = None,
        users: Mapping[str, str] | None = None,
    ) -> None:
        if token is not None and not token.strip():
            raise ValueError("the token of the schema registry must not be empty")
        self._hosts = hosts
        self._token = None if token is None else token.strip()
        self._users: dict[str, str] = {}
        self.set_users(users)
        self.faults = RegistryFaults()
        self.further_addresses: tuple[str, ...] = ()
        self._cluster = cluster
        self._host = host
        self._port = port
        self._running: tuple[list[asyncio.Server], ConnectionFactory, _Api] | None = None

    @property
    def url(self) -> str:
        """The address for the clients' setting `schema.registry.url`."""
        return f"http://{format_host_port(host_for_clients(self._host), self._port)}"

    @property
    def is_running(self) -> bool:
        """True if the registry accepts requests."""
        return self._running is not None

    @property
    def users(self) -> Mapping[str, str] | None:
        """A copy of the users of `set_users`."""
        return dict(self._users) or None

    def set_users(self, users: Mapping[str, str] | None) -> None:
        """Require basic authentication as one of these users. None removes all users.

        Raises:
            ValueError: there is no user, a name has a colon, or a password is not a string.
        """
        if users is not None and not (
            isinstance(users, Mapping)
            and users
            and all(isinstance(text, str) for pair in users.items() for text in pair)
            and not any(":" in name for name in users)
        ):
            raise ValueError('users must be None, or names without a colon and their passwords: {"app": "secret"}')
        self._users.clear()
        self._users.update(users or {})

    def _host_names(self) -> tuple[str, ...]:
        """Return the names by which clients may address the registry."""
        cluster = self._cluster
        addresses = ",".join(cluster.addresses(listener) for listener in cluster.listeners).split(",")
        return (self._host, *self._hosts, *(parse_host_port(address)[0] for address in addresses if address))

    async def start(self, port: int | None = None) -> None:
        """Start listening. After `stop`, the server reuses its port.

        Args:
            port: replaces the port given to the constructor.

        Raises:
            OSError: the port is in use.
        """
        if self._running is not None:
            return
        self._port = self._port if port is None else port
        admission = AccessPolicy(hosts=self._host_names())
        api = _Api(SchemaTopic(self._cluster), admission, self._token, self._users, self.faults)
        connections = ConnectionFactory(api.handle, _http_error_response, _LIMITS)
        listeners = [await listen(connections.create_protocol, self._host, self._port)]
        self._running = listeners, connections, api
        self._port = listeners[0].sockets[0].getsockname()[1]
        try:
            for address in self.further_addresses:
                listener = await listen(connections.create_protocol, address, self._port)
                listeners.append(listener)
        except BaseException:
            await self.stop()
            raise

    async def stop(self) -> None:
        """Close the port and all connections, so that clients cannot reach the registry."""
        if self._running is None:
            return
        (listeners, connections, api), self._running = self._running, None
        for listener in listeners:
            await stop_accepting(listener)
            listener.close()
        await connections.close_all(SHUTDOWN_SECONDS)
        for listener in listeners:
            await listener.wait_closed()
        api.close()

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.stop()


class _Api:
    def __init__(
        self,
        topic: SchemaTopic,
        admission: AccessPolicy,
        token: str | None,
        users: Mapping[str, str],
        faults: RegistryFaults,
    ) -> None:
        self._faults = faults
        self._topic = topic
        self._admission = admission
        self._token = token
        self._users = users
        self._writing = asyncio.Lock()
        self._commands = RegistryCommands(topic.state)
        self._worker = PausingThread()

    def close(self) -> None:
        """End the thread."""
        self._worker.close()

    async def handle(self, request: web.BaseRequest) -> web.Response:
        """Return the response to a request. Each error has `error_code` and `message`."""
        content_type = negotiate_media_type(request.headers.get("Accept"), _PRODUCED)
        try:
            self._check_access(request)
            url = request.rel_url
            call = route_request(
                request.method, _replace_surrogates(url.raw_path), _replace_surrogates(url.raw_query_string)
            )
            if content_type is None:
                raise RegistryError(406, f"HTTP 406 Not Acceptable: accept {CONTENT_TYPE}")
            if request.method in ("POST", "PUT"):
                call = call._replace(body=await _read_json_body(request))
            await self._faults.delay_or_fail_current_request()
            body = await self._execute_call(call)
        except RegistryError as error:
            return _error_response(error, content_type)
        except HttpError as error:
            return _http_error_response(error, content_type)
        except ConnectionError:
            raise  # the client has disconnected
        except Exception as error:  # noqa: BLE001 - every request gets a response
            return _http_error_response(report_internal_error(f"{request.method} {request.path}", error), content_type)
        is_empty = request.method == "DELETE" and not body
        return web.Response(body=body, status=204 if is_empty else 200, content_type=content_type)

    def _check_access(self, request: web.BaseRequest) -> None:
        self._admission.check_request_allowed(request.method, request.headers)
        is_open = self._token is None and not self._users
        if not is_open and not self._is_authorized(request.headers.get("Authorization", "")):
            raise RegistryError(401, "Unauthorized: send a user and its password, or the token as the password")

    def _is_authorized(self, header: str) -> bool:
        scheme, _, given = _replace_surrogates(header).partition(" ")
        user = None
        secret = given.strip()
        if scheme.lower() == "basic":
            try:
                user, _, secret = b64decode(secret).decode().partition(":")
            except ValueError:
                return False
        elif scheme.lower() != "bearer":
            return False
        secrets = (self._token, None if user is None else self._users.get(user))
        return any(
            expected is not None and hmac.compare_digest(expected.encode(), secret.encode()) for expected in secrets
        )

    async def _execute_call(self, call: RegistryCall) -> bytes:
        """Run the handler on the newest state and write its records, one change at a time."""
        cluster_id = await self._topic.cluster_id() if call.needs_cluster_id else ""
        async with self._writing if call.changes else nullcontext():
            async with self._topic.lock_latest_state() as state:
                if self._commands.reader.state is not state:
                    self._commands = RegistryCommands(state)
                commands = self._commands
                decision = await self._worker.run_yielding_to_event_loop(
                    lambda: call.plan_records_and_response(commands, cluster_id)
                )
            if decision.records:
                await self._topic.append(decision.records)
            return decision.result


class PausingThread:
    """Runs functions in one thread. The loop of a simulation runs them itself."""

    def __init__(self) -> None:
        self._executor = ThreadPoolExecutor(1, "minikafka-registry", keep_running_at_breakpoints)

    async def run_yielding_to_event_loop[T](self, function: Callable[[], T]) -> T:
        """Return the result of a function. A cancellation ends the function at its next pause."""
        loop = asyncio.get_running_loop()
        loop_thread = threading.get_ident()
        is_wanted = True
        pauses = count()
        at_end = ExitStack()

        def yield_to_event_loop() -> None:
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

        def run_with_pauses() -> T:
            with at_end, pause_periodically_during_work(yield_to_event_loop):
                return function()

        try:
            return await loop.run_in_executor(self._executor, run_with_pauses)
        finally:
            is_wanted = False

    def close(self) -> None:
        """End the thread, which is idle or ends at its next pause."""
        self._executor.shutdown(cancel_futures=True)


async def _read_json_body(request: web.BaseRequest) -> bytes:
    """Return the body. Form content types are refused, because any web page can send them."""
    if request.content_type not in _CONSUMED:
        raise RegistryError(415, f"HTTP 415 Unsupported Media Type: send {CONTENT_TYPE}, not {request.content_type}")
    return await read_body(request, _LIMITS)


def _replace_surrogates(text: str) -> str:
    """Return a text without the surrogates that stand for bytes which are not UTF-8."""
    return text.encode(errors="replace").decode()


def _http_error_response(error: HttpError, content_type: str | None = None) -> web.Response:
    """Return the response for an error of the guards."""
    code = 42209 if error.status == TOO_LARGE else error.status
    response = _error_response(RegistryError(code, error.message), content_type)
    if error.status in (REQUEST_TIMEOUT, TOO_LARGE):
        response.force_close()  # the connection still holds the rest of the body
    return response


def _error_response(error: RegistryError, content_type: str | None) -> web.Response:
    body = msgspec.json.encode({"error_code": error.code, "message": _replace_surrogates(error.message)})
    challenge = {"WWW-Authenticate": 'Basic realm="SchemaRegistry"'}
    return web.Response(
        body=body,
        status=error.status,
        headers=challenge if error.status == 401 else None,
        content_type=content_type or CONTENT_TYPE,
    )

"""`HttpServer`: serves the HTTP API and the console on a port.

The first connection, or `preload`, imports aiohttp, because that takes longer than starting
three brokers.
"""

import asyncio
from collections.abc import Coroutine
from importlib import import_module
from typing import Self

from minikafka.broker.net.http.guard import AccessPolicy, Limits, is_loopback
from minikafka.broker.net.listening import listen
from minikafka.broker.net.socket_server import stop_accepting
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import security_of
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.core.base.addresses import format_host_port, host_for_clients
lazy from minikafka.broker.net.http.connections import ConnectionFactory
lazy from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of
lazy from minikafka.http.app import App, error_response
lazy from minikafka.http.feed import EventFeed
lazy from minikafka.http.route import ServerState
lazy from minikafka.http.routes.route_table import ROUTES

__all__ = ["HttpServer"]

SHUTDOWN_SECONDS = 1.0
"""Time that requests get to end when the server closes, and clients to read their responses."""

# The slowest imports of aiohttp; each one after the modules that it needs.
_IMPORTED = ("ssl", "email.parser", "http.cookies", "multidict", "yarl", "aiohttp")


class HttpServer:
    """Serves the HTTP API and the console of a running cluster, in the cluster's event loop.

    Use it as an async context manager, or call `start` and `close`. Close it before the
    cluster. With a synchronous `Cluster`, use `with`, or let the cluster close the server.

    Args:
        cluster: an `AsyncCluster` or a `Cluster`.
        host: address to listen on; an address that other machines can reach needs a token. ""
            and "::" are all interfaces, IPv4 and IPv6.
        port: port to listen on; 0 picks a free one.
        token: required in `Authorization: Bearer`. With None, the server generates one if the
            cluster's clients must log in, and otherwise requires none.
        hosts: host names to accept in requests, besides localhost and IP addresses.
        limits: limits for connections and request bodies.
        without_token: serve other machines without a token, for example in a container whose
            ports are published on this machine only. The cluster's clients must need no login.

    Raises:
        TypeError: `cluster` is not a cluster.
        ValueError: the host needs a token, the token is empty, or the cluster does not allow `without_token`.
    """

    def __init__(
        self,
        cluster: AsyncCluster | Cluster,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        token: str | None = None,
        hosts: tuple[str, ...] = (),
        limits: Limits | None = None,
        without_token: bool = False,
    ) -> None:
        if token is not None and not token.strip():
            raise ValueError("the token of the HTTP API must not be empty")
        self._thread: LoopThread | None = None
        if isinstance(cluster, AsyncCluster):
            self._cluster = cluster
        else:
            self._cluster, self._thread = _unwrap_sync_cluster(cluster)
        generated = security_of(self._cluster).token
        if generated is not None and without_token:
            raise ValueError(
                "the clients of this cluster must log in, so its HTTP API needs a token: "
                "leave out --http-without-token, or without_token= in Python"
            )
        self._is_token_generated = token is None and generated is not None
        token = token or generated
        if token is None and not is_loopback(host) and not without_token:
            message = f"the HTTP API needs a token on {host}, which other machines can reach"
            raise ValueError(f"{message}; set MINIKAFKA_HTTP_TOKEN, or token= in Python")
        self._host = host
        self._port = port
        # A token from a file often ends with a newline, which no header can have.
        self._token = None if token is None else token.strip()
        self._hosts = hosts
        self._limits = limits or Limits()
        self._listener: asyncio.Server | None = None
        self._server: ConnectionFactory | None = None
        self._state: ServerState | None = None

    @property
    def port(self) -> int:
        """The port; after `start` it is never 0."""
        return self._port

    @property
    def url(self) -> str:
        """The address of the API: `http://host:port`."""
        return f"http://{format_host_port(host_for_clients(self._host), self._port)}"

    @property
    def token(self) -> str | None:
        """The token that requests need; None if they need none."""
        return self._token

    @property
    def console_url(self) -> str:
        """The address of the console. It includes a generated token, but not one that you gave."""
        return f"{self.url}/#token={self._token}" if self._is_token_generated else f"{self.url}/"

    async def start(self, port: int | None = None) -> None:
        """Start listening.

        Args:
            port: replaces the port given to the constructor.

        Raises:
            OSError: the port is in use.
        """
        await self._run_in_cluster_loop(self._start(port))

    async def _start(self, port: int | None = None) -> None:
        self._port = self._port if port is None else port
        self._listener = await listen(self._create_protocol, self._host, self._port)
        self._port = self._listener.sockets[0].getsockname()[1]
        if self._thread is not None:
            self._thread.run_before_close(self._close)

    async def preload(self) -> None:
        """Import aiohttp now, so that the first request does not wait for it."""
        await self._run_in_cluster_loop(self._import_aiohttp_and_build_app())

    async def _import_aiohttp_and_build_app(self) -> None:
        for name in _IMPORTED:
            import_module(name)
            await asyncio.sleep(0)
        self._ensure_connection_factory()

    async def close(self) -> None:
        """Close the port and all connections. Calling this again has no effect."""
        if self._thread is None or self._thread.running:
            await self._run_in_cluster_loop(self._close())

    async def _close(self) -> None:
        if self._listener is not None:
            await stop_accepting(self._listener)
            self._listener.close()
        if self._state is not None:
            await self._state.feed.close()
            await self._state.lag.close()
        if self._server is not None:
            await self._server.close_all(SHUTDOWN_SECONDS)
        if self._listener is not None:
            await self._listener.wait_closed()

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.close()

    def __enter__(self) -> Self:
        if self._thread is None:
            raise TypeError("use `async with` for the HttpServer of an AsyncCluster")
        self._thread.run(self._start())
        return self

    def __exit__(self, *exc_info: object) -> None:
        if self._thread is not None and self._thread.running:
            self._thread.run(self._close())

    async def _run_in_cluster_loop(self, work: Coroutine[None, None, None]) -> None:
        """Run `work` in the event loop of the cluster."""
        if self._thread is None:
            await work
        else:
            await self._thread.run_from_other_loop(work)

    def _ensure_connection_factory(self) -> ConnectionFactory:
        if self._server is None:
            self._state = ServerState(self._cluster, EventFeed(self._cluster, self._limits.listeners), ROUTES)
            self._state.feed.start_recording_events()
            self._state.lag.start_recording(self._cluster)
            app = App(self._state, AccessPolicy(self._token, self._hosts), self._limits)
            self._server = ConnectionFactory(app.handle, error_response, self._limits, read_only_paths=("/v1/waits/",))
        return self._server

    def _create_protocol(self) -> asyncio.BaseProtocol:
        return self._ensure_connection_factory().create_protocol()


def _unwrap_sync_cluster(cluster: object) -> tuple[AsyncCluster, LoopThread]:
    """Return the `AsyncCluster` and the loop thread of a synchronous `Cluster`."""
    if not isinstance(cluster, Cluster):
        raise TypeError(f"HttpServer needs an AsyncCluster or a Cluster, not {cluster!r}")
    return async_cluster_and_thread_of(cluster)

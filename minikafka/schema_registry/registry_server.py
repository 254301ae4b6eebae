"""`SchemaRegistryServer`: a schema registry beside a running cluster."""

from __future__ import annotations

from types import TracebackType
from typing import TYPE_CHECKING, Self

from minikafka.base.addresses import address_text, reachable_host

if TYPE_CHECKING:
    from aiohttp import web

    from minikafka.cluster.cluster import AsyncCluster

__all__ = ["SchemaRegistryServer"]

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
    """

    def __init__(
        self, cluster: AsyncCluster, *, host: str = "127.0.0.1", port: int = 0
    ) -> None:
        self._cluster = cluster
        self._host = host
        self._port = port
        self._runner: web.AppRunner | None = None

    @property
    def url(self) -> str:
        """The address for the clients' setting `schema.registry.url`."""
        return f"http://{address_text(reachable_host(self._host), self._port)}"

    @property
    def is_running(self) -> bool:
        """Whether the registry accepts requests."""
        return self._runner is not None

    async def start(self) -> None:
        """Start to listen; after a `stop`, on the same port.

        Raises:
            OSError: the port is in use.
        """
        if self._runner is not None:
            return
        from aiohttp import web

        from minikafka.schema_registry.registry_app import registry_app
        from minikafka.schema_registry.schema_topic import SchemaTopic

        app = registry_app(SchemaTopic(self._cluster))
        runner = web.AppRunner(
            app, access_log=None, handle_signals=False, shutdown_timeout=SHUTDOWN_SECONDS
        )
        await runner.setup()
        try:
            await web.TCPSite(runner, self._host, self._port).start()
        except BaseException:
            await runner.cleanup()
            raise
        self._runner = runner
        self._port = self._port or runner.addresses[0][1]

    async def stop(self) -> None:
        """Close all connections and the port: clients cannot reach the registry."""
        runner, self._runner = self._runner, None
        if runner is not None:
            await runner.cleanup()

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.stop()

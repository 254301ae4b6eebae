"""A schema registry beside the cluster, for the argument `schema_registry`.

The registry's modules are imported when a cluster needs a registry.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from minikafka.cluster.loop_thread import LoopThread
    from minikafka.schema_registry.registry_server import SchemaRegistryServer

__all__ = ["RegistryBeside", "SyncRegistryBeside"]


class RegistryBeside:
    """The methods of `AsyncCluster` that concern its schema registry."""

    _registry_host = "127.0.0.1"
    _registry_port: int | None = None  # None without a registry, 0 for any port
    _registry: SchemaRegistryServer | None = None

    def _plan_registry(self, wanted: bool | int, host: str | None) -> None:
        """Validate and store the argument `schema_registry`.

        Raises:
            ValueError: the argument is not a port.
        """
        if isinstance(wanted, bool):
            self._registry_port = 0 if wanted else None
        elif 0 <= wanted < 65_536:
            self._registry_port = wanted
        else:
            raise ValueError(f"schema_registry must be True, False or a port, not {wanted!r}")
        self._registry_host = host or self._registry_host

    @property
    def schema_registry_url(self) -> str:
        """The address of the schema registry, for the clients' setting `schema.registry.url`.

        Raises:
            RuntimeError: the cluster has none, or is not started.
        """
        return self._running_registry().url

    async def stop_schema_registry(self) -> None:
        """Stop the schema registry, so that clients cannot reach it.

        The schemas stay in the topic `_schemas`.

        Raises:
            RuntimeError: the cluster has none, or is not started.
        """
        await self._running_registry().stop()

    async def start_schema_registry(self) -> None:
        """Start the schema registry again, at the same address.

        Raises:
            OSError: its port is in use.
            RuntimeError: the cluster has none, or is not started.
        """
        await self._running_registry().start()

    async def set_schema_registry_users(self, users: Mapping[str, str] | None) -> None:
        """Make the schema registry require basic authentication, from the next request on.

        Args:
            users: names and passwords, for the clients' setting `basic.auth.user.info`. With None,
                the registry accepts all requests again.

        Raises:
            RuntimeError: the cluster has no registry, or is not started.
            ValueError: there is no user, or a name has a colon.
        """
        self._running_registry().set_users(users)

    def _running_registry(self) -> SchemaRegistryServer:
        if self._registry_port is None:
            raise RuntimeError("the cluster has no schema registry: pass schema_registry=True")
        if self._registry is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        return self._registry

    async def _open_registry(self) -> None:
        if self._registry_port is not None:
            from minikafka.schema_registry.registry_server import SchemaRegistryServer

            registry = SchemaRegistryServer(
                self,  # type: ignore[arg-type]
                host=self._registry_host,
                port=self._registry_port,
            )
            await registry.start()
            self._registry = registry

    async def _close_registry(self) -> None:
        if self._registry is not None:
            await self._registry.stop()


class SyncRegistryBeside:
    """The same methods of `Cluster`."""

    # Set by Cluster.
    _cluster: RegistryBeside
    _thread: LoopThread

    @property
    def schema_registry_url(self) -> str:
        """The address of the schema registry; see `AsyncCluster.schema_registry_url`."""
        return self._cluster.schema_registry_url

    def stop_schema_registry(self) -> None:
        """Stop the schema registry; see `AsyncCluster.stop_schema_registry`."""
        self._thread.run(self._cluster.stop_schema_registry())

    def start_schema_registry(self) -> None:
        """Start the schema registry again; see `AsyncCluster.start_schema_registry`."""
        self._thread.run(self._cluster.start_schema_registry())

    def set_schema_registry_users(self, users: Mapping[str, str] | None) -> None:
        """Require passwords at the schema registry; see `AsyncCluster.set_schema_registry_users`."""
        self._thread.run(self._cluster.set_schema_registry_users(users))

"""`SchemaRegistryServer`: a schema registry beside a running cluster."""

from __future__ import annotations

from collections.abc import Mapping
from types import TracebackType
from typing import TYPE_CHECKING, Self

from minikafka.core.base.addresses import address_text, reachable_host

if TYPE_CHECKING:
    from aiohttp import web

    from minikafka.schema_registry.schema_topic import SchemaCluster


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
        hosts: host names to accept in requests, besides localhost, IP addresses, `host` and the
            names of the brokers.
        token: required as a bearer token, or as the password of any user; None requires none.
        users: names and passwords for basic authentication; see `set_users`.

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

    def set_users(self, users: Mapping[str, str] | None) -> None:
        """Require the password of one of these users from now on; with None, of no user.

        Raises:
            ValueError: there is no user, a name has a colon, or a password is no text.
        """
        if users is not None and not (
            isinstance(users, Mapping)
            and users
            and all(isinstance(each, str) for pair in users.items() for each in pair)
            and not any(":" in name for name in users)
        ):
            raise ValueError(
                'users must be None, or names without a colon and their passwords: {"app": "secret"}'
            )
        self._users.clear()
        self._users.update(users or {})

    def _host_names(self) -> tuple[str, ...]:
        """Return the names by which clients may address the registry."""
        cluster = self._cluster
        addresses = ",".join(cluster.addresses(each) for each in cluster.listeners).split(",")
        return (self._host, *self._hosts, *(each.rpartition(":")[0] for each in addresses))

    async def start(self) -> None:
        """Start to listen; after a `stop`, on the same port.

        Raises:
            OSError: the port is in use.
        """
        if self._runner is not None:
            return
        from aiohttp import web

        from minikafka.schema_registry.app import registry_app
        from minikafka.schema_registry.schema_topic import SchemaTopic

        app = registry_app(
            SchemaTopic(self._cluster),
            hosts=self._host_names(),
            token=self._token,
            users=self._users,
        )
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

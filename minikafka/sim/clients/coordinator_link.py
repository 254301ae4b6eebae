"""Connections to group and transaction coordinators, for the simulator's own clients.

Counterpart: CoordinatorRequestManager of the Java client.
"""

import asyncio
from random import Random
from typing import Any

from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

TIMEOUT_S = 3.0
"""Seconds to wait for a response."""
LOOK_ELSEWHERE = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE)
"""The errors after which a client must find the coordinator again."""
_GROUP_KEY = 0
_TRANSACTION_KEY = 1


class CoordinatorLink:
    """A connection to the coordinator of a key. After `disconnect` it finds the coordinator again.

    Args:
        key: a group id, or a transactional id if `transactional` is set.
    """

    def __init__(self, bootstrap: str, key: str, client_id: str, draws: Random, *, transactional: bool = False) -> None:
        self._addresses = parse_bootstrap_servers(bootstrap)
        self._key = key
        self._key_type = _TRANSACTION_KEY if transactional else _GROUP_KEY
        self._client_id = client_id
        self._draws = draws
        self._connection: ClientConnection | None = None
        self._looking = asyncio.Lock()

    async def send_request(self, key: ApiKey, shape: Shape, highest: int | None = None) -> Any:
        """Return the coordinator's response to a request, as `request_from_fields` does.

        Raises:
            ConnectionLost: no response came; the connection is closed.
            KafkaError: there is no coordinator now, or it does not support this API.
        """
        async with self._looking:
            if self._connection is None:
                self._connection = await self._connect_to_coordinator()
            connection = self._connection
        try:
            return await connection.request_from_fields(key, shape, highest)
        except ConnectionLost:
            await self.disconnect(connection)
            raise

    async def disconnect(self, lost_connection: ClientConnection | None = None) -> None:
        """Close the connection, so that the next request finds the coordinator again.

        Args:
            lost_connection: close the connection only if it is this one; None closes it in any case.
        """
        known = self._connection
        if known is not None and lost_connection in (None, known):
            self._connection = None
            await known.close()

    async def _connect_to_coordinator(self) -> ClientConnection:
        host, port = self._addresses[self._draws.randrange(len(self._addresses))]
        bootstrap = await ClientConnection.open(host, port, self._client_id, TIMEOUT_S)
        shape = {"key_type": self._key_type, "coordinator_keys": [self._key]}
        try:
            response = await bootstrap.request_from_fields(ApiKey.FIND_COORDINATOR, shape)
        finally:
            await bootstrap.close()
        [coordinator] = response.coordinators
        raise_for_error_code(coordinator.error_code)
        if not coordinator.host:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        return await ClientConnection.open(coordinator.host, coordinator.port, self._client_id, TIMEOUT_S)

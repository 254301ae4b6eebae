"""Finds the voters of a running cluster by the addresses of some of them.

Kafka's `controller.quorum.bootstrap.servers` has no ids, so a new broker asks one of these servers
for the quorum (KIP-853).
"""

from collections.abc import Awaitable, Callable, Sequence

from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.unpatched import asyncio

type _Address = tuple[str, int]
type _Open = Callable[[str, int, str, float], Awaitable[ClientConnection]]
_REQUEST_TIMEOUT_S = 5.0
_PAUSE_S = 0.1
_QUORUM: Shape = {"topics": [{"topic_name": CLUSTER_METADATA_TOPIC, "partitions": [{"partition_index": 0}]}]}


async def find_voters(
    servers: Sequence[_Address], timeout_s: float, connect: _Open = ClientConnection.open
) -> dict[int, _Address]:
    """Return the address of each voter by id; ask until one of the servers responds.

    Raises:
        TimeoutError: none of the servers described the quorum; the message has the last reason.
    """
    reason = "no answer"
    try:
        async with asyncio.timeout(timeout_s):
            while True:
                for server in servers:
                    try:
                        voters = await _ask_for_voters(server, connect)
                    except (ConnectionLost, KafkaError) as error:
                        reason = str(error)
                    else:
                        if voters:
                            return voters
                await asyncio.sleep(_PAUSE_S)
    except TimeoutError:
        raise TimeoutError(f"no controller found within {timeout_s:g} s: {reason}") from None


async def _ask_for_voters(server: _Address, connect: _Open) -> dict[int, _Address]:
    connection = await connect(*server, "minikafka", _REQUEST_TIMEOUT_S)
    try:
        answer = await connection.request_from_fields(ApiKey.DESCRIBE_QUORUM, _QUORUM)
    finally:
        await connection.close()
    return {
        node.node_id: (listener.host, listener.port)
        for node in answer.nodes
        for listener in node.listeners
        if listener.name == "CONTROLLER"
    }

"""One broker with its listeners: it starts, answers, and leaves nothing."""

import asyncio

import pytest

from minikafka.broker.net.network import Network, Transport
from minikafka.cluster.nodes.hosting import BrokerEnvironment
from minikafka.cluster.nodes.node import Node
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.quorum.voters import static_voters
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.realtime

HOST = "127.0.0.1"
API_VERSIONS_V0 = b"\0\x12\0\0\0\0\0\x07\xff\xff"
ALTER_PARTITION_V3 = b"\0\x38\0\x03\0\0\0\x07\xff\xff\0"


def node(transport: Transport = "memory", port: int = 0) -> Node:
    """Return broker 1, alone in its cluster."""
    loop = asyncio.get_running_loop()
    return Node(
        1,
        BrokerConfig.parse(1),
        cluster_id="AAAAAAAAAAAAAAAAAAAAAQ",
        voters=static_voters((1,)),
        seeds=Seeds("node"),
        environment=BrokerEnvironment(
            listeners=(ClientListener(HOST, port),),
            network=Network(loop, transport),
            storage=MemoryStorage(),
            clock=LoopClock(loop.time, lambda: 1_700_000_000_000),
        ),
    )


async def ask(port: int, body: bytes) -> bytes:
    """Send one frame and return the answer's correlation id, or nothing if it was closed."""
    reader, writer = await asyncio.open_connection(HOST, port)
    writer.write(len(body).to_bytes(4) + body)
    answer = await reader.read(8)
    writer.close()
    await writer.wait_closed()
    return answer[4:]


async def test_started_node_answers_and_is_unfenced() -> None:
    """The port is the bound one, and the broker registers by itself."""
    broker = node()
    await broker.start()
    await broker.wait_until_ready(asyncio.get_running_loop().time() + PATIENCE_S)
    assert broker.port > 0
    assert await ask(broker.port, API_VERSIONS_V0) == b"\0\0\0\x07"
    assert broker.broker.image.is_broker_active(1)
    await broker.stop()
    with pytest.raises(ConnectionRefusedError):
        await ask(broker.port, API_VERSIONS_V0)


@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_client_listener_rejects_inter_broker_requests(transport: Transport) -> None:
    broker = node(transport)
    await broker.start()
    await broker.wait_until_ready(asyncio.get_running_loop().time() + PATIENCE_S)
    assert await ask(broker.port, ALTER_PARTITION_V3) == b""
    assert await ask(broker.port, API_VERSIONS_V0) == b"\0\0\0\x07"
    await broker.stop()


async def test_wait_until_ready_raises_timeout_error_after_its_deadline() -> None:
    broker = node()
    await broker.start()
    with pytest.raises(TimeoutError, match="broker 1"):
        await broker.wait_until_ready(asyncio.get_running_loop().time() - 1)
    await broker.stop()


async def test_node_can_be_stopped_after_a_failed_start() -> None:
    first = node()
    await first.start()
    await first.wait_until_ready(asyncio.get_running_loop().time() + PATIENCE_S)
    second = node(port=first.port)
    with pytest.raises(OSError, match="in use"):
        await second.start()
    await second.stop()
    await first.stop()
    await node().stop()


async def test_clients_are_refused_until_the_broker_is_unfenced() -> None:
    """Before, it could only say that it knows nothing; the port is its own already."""
    broker = node()
    await broker.start()
    with pytest.raises(ConnectionRefusedError):
        await ask(broker.port, API_VERSIONS_V0)
    await broker.wait_until_ready(asyncio.get_running_loop().time() + PATIENCE_S)
    assert await ask(broker.port, API_VERSIONS_V0) == b"\0\0\0\x07"
    await broker.stop()


async def test_node_reports_a_port_taken_before_it_could_listen() -> None:
    loop = asyncio.get_running_loop()
    told: list[str] = []
    loop.set_exception_handler(lambda _, context: told.append(context["message"]))
    first, second = node(), None
    await first.start()
    second = node(port=first.port)
    await second.start()
    await first.wait_until_ready(loop.time() + PATIENCE_S)
    with pytest.raises(OSError, match="in use"):
        await second.wait_until_ready(loop.time() + PATIENCE_S)
    await second.stop()
    await first.stop()
    assert told == ["broker 1 cannot accept clients"]


async def test_accessing_the_broker_before_start_is_an_error() -> None:
    broker = node()
    with pytest.raises(AssertionError, match="not started"):
        _ = broker.broker
    with pytest.raises(AssertionError, match="not started"):
        _ = broker.dispatcher

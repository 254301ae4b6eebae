"""An observer is notified when a broker applies metadata, becomes leader or responds."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from minikafka import AsyncCluster
from minikafka.broker.broker import BrokerObserver
from minikafka.broker.net.network import Network
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.nodes.hosting import BrokerEnvironment
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.seeds import Seeds
from minikafka.core.wire.codec import encode_request
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey

pytestmark = pytest.mark.realtime

HOST = "127.0.0.1"


class Listener:
    """An observer that records its calls."""

    def __init__(self) -> None:
        self.heard: list[tuple[str, tuple[Any, ...]]] = []

    def __getattr__(self, name: str) -> Any:
        return lambda *told: self.heard.append((name, told))

    def of(self, name: str) -> list[tuple[Any, ...]]:
        """Return the arguments of each call of this method, in order."""
        return [told for kind, told in self.heard if kind == name]

    def answers(self, key: ApiKey) -> list[tuple[Any, bool]]:
        """Return responses and whether a broker asked, of one API."""
        return [(told[3], told[4]) for told in self.of("on_response_ready") if told[0] == key]


class Watched(LocalHosting):
    """The default hosting, with a listener at each broker."""

    def __init__(self) -> None:
        loop = asyncio.get_running_loop()
        clock = LoopClock(loop.time, lambda: 1_000)
        super().__init__(Network(loop, "tcp"), clock, Seeds(1))
        self.listeners: dict[int, Listener] = {}

    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return the usual place."""
        listener: Any = self.listeners.setdefault(broker, Listener())
        observer: BrokerObserver = listener
        return replace(super().prepare_broker_environment(broker, listeners), observer=observer)


async def test_observer_sees_a_log_opened_then_the_broker_created_then_metadata_in_offset_order() -> None:
    hosting = Watched()
    async with AsyncCluster(1, hosting=hosting) as cluster:
        await cluster.create_topic("orders")
        broker = cluster._nodes[1].broker
    listener = hosting.listeners[1]
    assert [kind for kind, _ in listener.heard[:2]] == ["on_log_opened", "on_broker_created"]
    assert listener.of("on_broker_created") == [(broker,)]
    offsets = [image.offset for image, _ in listener.of("on_metadata_applied")]
    assert offsets == sorted(set(offsets))
    assert offsets[-1] == broker.image.offset


async def test_observer_is_notified_once_when_its_broker_becomes_a_partition_leader() -> None:
    hosting = Watched()
    async with AsyncCluster(2, hosting=hosting) as cluster:
        await cluster.create_topic("orders", partitions=4)
        led: dict[int, list[str]] = {}
        for number, listener in hosting.listeners.items():
            led[number] = [str(told[0].topic_partition) for told in listener.of("on_leadership_gained")]
        leaders = [cluster.leader("orders", index) for index in range(4)]
        for number in (1, 2):
            own = {f"orders-{index}" for index in range(4) if leaders[index] == number}
            assert set(led[number]) - {"__cluster_metadata-0"} == own
        assert led[1][0] == "__cluster_metadata-0"
        assert len(led[1]) + len(led[2]) == 5


async def test_observer_is_told_each_response_and_whether_a_client_or_a_broker_sent_the_request() -> None:
    """A client behind a socket, one in this process, another broker; acks=0 gets None."""
    hosting = Watched()
    async with AsyncCluster(2, hosting=hosting, seed=0) as cluster:
        await cluster.create_topic("orders", config={"message.timestamp.type": "LogAppendTime"})
        leader = cluster.leader("orders", 0)
        assert leader is not None
        listener = hosting.listeners[leader]
        for acks in (-1, 0):
            await cluster.client().produce("orders", 0, [b"a"], acks=acks)
        (whole, by_broker), (nothing, _) = listener.answers(ApiKey.PRODUCE)
        assert (whole.topics[0].partitions[0].base_offset, by_broker) == (0, False)
        assert nothing is None
        assert any(by_broker for _, by_broker in listener.answers(ApiKey.FETCH))
        port = cluster._nodes[leader].port
        reader, writer = await asyncio.open_connection(HOST, port)
        request = build_request(ApiKey.FIND_COORDINATOR, 4, {"coordinator_keys": ["g"]})
        writer.writelines(encode_request(ApiKey.FIND_COORDINATOR, 4, 7, "c", request))
        await reader.readexactly(8)
        ((_, by_broker),) = listener.answers(ApiKey.FIND_COORDINATOR)
        assert by_broker is False
        writer.close()
        await writer.wait_closed()

"""The network of a cluster: channel types, addresses and link faults."""

import asyncio

import pytest

from minikafka.broker.net.channel import ChannelClosed, MemoryChannel
from minikafka.broker.net.network import Network
from minikafka.broker.net.tcp_channel import TcpChannel
from minikafka.core.wire.fetch import FetchRequest
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import SetLink
from tests.unit.broker.net.answerers import VERSION, ends


@pytest.mark.parametrize(
    ("transport", "target", "kind"),
    [("memory", 2, MemoryChannel), ("memory", 1, MemoryChannel), ("tcp", 2, TcpChannel), ("tcp", 1, MemoryChannel)],
)
async def test_channel_to_another_broker_uses_the_configured_transport_and_to_itself_is_in_memory(
    transport: str, target: int, kind: type
) -> None:
    network = Network(asyncio.get_running_loop(), transport)  # type: ignore[arg-type]
    channel = network.create_channel(1, target, 100)
    assert type(channel) is kind
    assert (channel.source, channel.target) == (1, target)
    channel.close()


@pytest.mark.parametrize("transport", ["memory", "tcp"])
@pytest.mark.realtime
async def test_unregistered_broker_is_unreachable_until_it_registers_again(transport: str) -> None:
    async with ends(transport) as pair:  # type: ignore[arg-type]
        pair.ask(1)
        await pair.until(1)
        pair.network.unregister(2)
        unknown = pair.network.create_channel(1, 2, 1_000)
        unknown.request(ApiKey.FETCH, VERSION, FetchRequest()).on_done(pair._note)
        await pair.until(1, ChannelClosed.__name__)
        unknown.close()
        pair.network.register(2, pair.answerer, "127.0.0.1", pair.server.port)
        pair.ask(2)
        await pair.until(1, ChannelClosed.__name__, 2)


async def test_unregistering_an_unknown_broker_is_harmless() -> None:
    """A node that failed to start is stopped like any other."""
    Network(asyncio.get_running_loop()).unregister(7)


async def test_network_links_can_be_partitioned_and_healed() -> None:
    network = Network(asyncio.get_running_loop())
    cut = network.links.is_cut
    network.links.cut_links([1], [2], oneway=True)
    network.links.cut_links([2], [3])
    assert [cut(1, 2), cut(2, 1), cut(2, 3), cut(3, 2)] == [True, False, True, True]
    network.links.clear_link_faults()
    assert not any((cut(1, 2), cut(2, 3), cut(3, 2)))


@pytest.mark.realtime
async def test_link_latency_delays_request_and_response_until_healed() -> None:
    """A request takes the link twice; healed, it takes no time."""
    async with ends("memory") as pair:
        loop = asyncio.get_running_loop()
        pair.network.links.apply_link_fault(SetLink((1,), (2,), latency=0.02))
        started = loop.time()
        pair.ask(1)
        await pair.until(1)
        assert loop.time() - started >= 0.039
        pair.network.links.clear_link_faults()
        pair.ask(2)
        await pair.turns()
        assert pair.answers == [1, 2]


async def test_broker_address_comes_from_the_newest_registration_unless_configured() -> None:
    network = Network(asyncio.get_running_loop(), "tcp", {1: ("given", 1)})
    network.set_remote_address(1, 9, "told", 2)
    network.set_remote_address(2, 9, "new", 3)
    network.set_remote_address(2, 8, "old", 4)
    assert [network._address(broker) for broker in (1, 2, 3)] == [("given", 1), ("new", 3), None]
    network.set_remote_address(2, 9, "moved", 5)
    assert network._address(2) == ("moved", 5)

"""Channels between brokers: the same behaviour over objects and over TCP.

Every test runs over both, so that what holds for replication over the one holds for the other.
"""

import asyncio
from typing import Any, cast

import pytest

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.net.network import Network, Transport
from minikafka.broker.net.socket_server import Server
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.fetch import FetchRequest
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import SetLink
from tests.unit.broker.net.answerers import VERSION, Answerer, ends

pytestmark = pytest.mark.realtime

both = pytest.mark.parametrize("transport", ["memory", "tcp"])


@both
async def test_responses_match_their_requests_in_order(transport: Transport) -> None:
    async with ends(transport) as pair:
        for number in range(1, 101):
            pair.ask(number)
        await pair.until(*range(1, 101))
        assert pair.answerer.asked == list(range(1, 101))
        assert pair.answerer.clients[0] == "broker-1"


@both
async def test_responses_keep_request_order_when_completed_out_of_order(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.answerer.holding = True
        for number in (1, 2, 3):
            pair.ask(number)
        await pair.asked(3)
        pair.answerer.release(3)
        pair.answerer.release(2)
        await pair.turns()
        assert pair.answers == []
        pair.answerer.release(1)
        await pair.until(1, 2, 3)


@both
async def test_response_is_not_delivered_before_the_call_that_sends_the_request_returns(transport: Transport) -> None:
    """A response never arrives during the call, so the caller can update its state first."""
    async with ends(transport) as pair:
        assert not pair.ask(1).done
        await pair.until(1)


@both
async def test_timeout_fails_all_in_flight_requests(transport: Transport) -> None:
    """The requests behind a timed-out one fail with it, and the next request succeeds."""
    async with ends(transport, timeout_ms=40) as pair:
        pair.answerer.holding = True
        for number in (1, 2, 3):
            pair.ask(number)
        await pair.until(*["ChannelClosed"] * 3)
        pair.answerer.holding = False
        pair.ask(4)
        await pair.until(*["ChannelClosed"] * 3, 4)


@both
async def test_completed_requests_deadline_does_not_time_out_later_requests(transport: Transport) -> None:
    async with ends(transport, timeout_ms=60) as pair:
        for number in range(1, 9):
            pair.ask(number)
            await pair.until(*range(1, number + 1))
            await pair.turns()


@both
async def test_response_from_before_a_channel_reset_is_discarded(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.answerer.holding = True
        pair.ask(1)
        await pair.asked(1)
        pair.channel.reset_connection("for the test")
        pair.ask(2)
        await pair.asked(2)
        pair.answerer.release(1)
        await pair.turns()
        assert pair.answers == ["ChannelClosed"]
        pair.answerer.release(2)
        await pair.until("ChannelClosed", 2)


@both
async def test_requests_to_an_unregistered_broker_fail_until_it_registers(transport: Transport) -> None:
    async with ends(transport, registered=False) as pair:
        pair.ask(1)
        pair.ask(2)
        await pair.until("ChannelClosed", "ChannelClosed")
        pair.network.register(2, pair.answerer, "127.0.0.1", pair.server.port)
        pair.ask(3)
        await pair.until("ChannelClosed", "ChannelClosed", 3)
        pair.network.unregister(2)
        pair.channel.reset_connection("for the test")
        pair.ask(4)
        await pair.until("ChannelClosed", "ChannelClosed", 3, "ChannelClosed")


@both
async def test_closed_channel_fails_pending_and_new_requests(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.answerer.holding = True
        pair.ask(1)
        await pair.asked(1)
        pair.channel.close()
        assert pair.answers == ["ChannelClosed"]
        assert pair.ask(2).done
        assert pair.answers == ["ChannelClosed"] * 2


@both
async def test_network_partition_holds_requests_and_healing_delivers_them_in_order(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.ask(1)
        await pair.until(1)
        pair.network.links.cut_links([1], [2])
        pair.ask(2)
        pair.ask(3)
        await pair.turns()
        assert pair.answerer.asked == [1]
        pair.network.links.clear_link_faults()
        await pair.until(1, 2, 3)


@both
async def test_one_way_partition_holds_responses_until_healed(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.network.links.cut_links([2], [1], oneway=True)
        pair.ask(1)
        await pair.asked(1)
        await pair.turns()
        assert pair.answers == []
        pair.network.links.clear_link_faults()
        await pair.until(1)


@both
async def test_abandoned_request_arrives_after_healing_if_its_connection_was_open(transport: Transport) -> None:
    """Request 3 needs a new connection, which the cut prevents."""
    async with ends(transport) as pair:
        pair.ask(1)
        await pair.until(1)
        pair.network.links.cut_links([1], [2])
        for number in (2, 3):
            pair.ask(number)
            pair.channel.reset_connection("for the test")
        pair.network.links.clear_link_faults()
        await pair.asked(2)
        pair.ask(4)
        await pair.until(1, "ChannelClosed", "ChannelClosed", 4)
        assert pair.answerer.asked == [1, 2, 4]
        assert not pair.network.links.orphans


@both
async def test_responses_on_a_cut_link_arrive_before_the_connection_closes(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.network.links.cut_links([2], [1], oneway=True)
        pair.ask(1)
        await pair.asked(1)
        pair.answerer.holding = True
        pair.ask(2)
        await pair.asked(2)
        pair.network.unregister(2)
        await pair.server.stop()
        await pair.turns()
        assert pair.answers == []
        pair.network.links.clear_link_faults()
        await pair.until(1, "ChannelClosed")


async def test_held_request_does_not_reach_a_broker_that_has_restarted() -> None:
    async with ends("memory") as pair:
        pair.ask(1)
        await pair.until(1)
        pair.network.links.cut_links([1], [2])
        pair.ask(2)
        pair.network.unregister(2)
        successor = Answerer()
        pair.network.register(2, successor, "127.0.0.1", pair.server.port)
        await pair.turns()
        pair.network.links.clear_link_faults()
        await pair.until(1, "ChannelClosed")
        assert (pair.answerer.asked, successor.asked) == ([1], [])


@both
async def test_round_trip_takes_twice_the_link_latency(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.network.links.apply_link_fault(SetLink((1,), (2,), latency=0.02))
        loop = asyncio.get_running_loop()
        start = loop.time()
        pair.ask(1)
        await pair.until(1)
        assert loop.time() - start >= 0.04


@both
async def test_request_can_be_retried_from_its_failure_callback(transport: Transport) -> None:
    """A request from inside the failure belongs to the next connection."""
    async with ends(transport) as pair:
        pair.answerer.holding = True
        first = pair.channel.request(ApiKey.FETCH, VERSION, FetchRequest(max_wait_ms=1))

        def again(done: Deferred[Any]) -> None:
            with pytest.raises(ChannelClosed):
                done.result()
            pair.ask(2)

        first.on_done(again)
        await pair.asked(1)
        pair.answerer.holding = False
        pair.channel.reset_connection("for the test")
        await pair.until(2)


@both
async def test_retrying_from_a_timeout_callback_does_not_multiply_timers(transport: Transport) -> None:
    async with ends(transport, timeout_ms=10) as pair:
        pair.answerer.holding = True
        loop = asyncio.get_running_loop()
        armed: list[asyncio.TimerHandle] = []

        def again(done: Deferred[Any]) -> None:
            with pytest.raises(ChannelClosed):
                done.result()
            if len(armed) < 4:
                ask()

        def ask() -> None:
            request = FetchRequest(max_wait_ms=1)
            pair.channel.request(ApiKey.FETCH, VERSION, request).on_done(again)

        call_at = loop.call_at

        def counting(when: float, callback: Any, *args: Any, **kwargs: Any) -> Any:
            handle = call_at(when, callback, *args, **kwargs)
            if callback == pair.channel._check_request_timeout:
                armed.append(handle)
            return handle

        pair.channel._time = cast("Any", Watched(loop, counting))
        ask()
        for _ in range(2_000):
            if len(armed) >= 4 and not pair.channel._pending:
                break
            await asyncio.sleep(0.001)
        assert len(armed) == 4


class Watched:
    """A loop whose `call_at` is replaced."""

    def __init__(self, loop: asyncio.AbstractEventLoop, call_at: Any) -> None:
        self._real_loop = loop
        self.call_at = call_at

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real_loop, name)


async def test_connection_lost_while_connecting_fails_the_request_immediately(monkeypatch: pytest.MonkeyPatch) -> None:
    async with ends("tcp", timeout_ms=60_000) as pair:
        loop = asyncio.get_running_loop()
        connect = loop.create_connection

        async def lose(factory: Any, *address: Any) -> Any:
            transport, protocol = await connect(factory, *address)
            transport.abort()
            await asyncio.sleep(0)
            return transport, protocol

        monkeypatch.setattr(loop, "create_connection", lose)
        pair.ask(1)
        await pair.until("ChannelClosed")
        monkeypatch.undo()
        pair.ask(2)
        await pair.until("ChannelClosed", 2)


@both
async def test_broker_reaches_itself_without_a_socket(transport: Transport) -> None:
    """Whatever the transport: the answer comes though no address is known."""
    network = Network(asyncio.get_running_loop(), transport)
    answerer = Answerer()
    network.register(1, answerer, "nowhere.invalid", 1)
    channel = network.create_channel(1, 1, 5_000)
    answer = channel.request(ApiKey.FETCH, VERSION, FetchRequest(max_wait_ms=7))
    for _ in range(10):
        await asyncio.sleep(0)
    assert answer.result().session_id == 7
    channel.close()


@both
async def test_handler_closing_the_connection_fails_pending_requests(transport: Transport) -> None:
    async with ends(transport) as pair:
        pair.ask(1)
        await pair.until(1)
        pair.answerer.closes_at = 2
        pair.ask(2)
        pair.ask(3)
        await pair.until(1, "ChannelClosed", "ChannelClosed")
        pair.ask(4)
        await pair.until(1, "ChannelClosed", "ChannelClosed", 4)


async def test_memory_channel_propagates_a_handlers_kafka_error() -> None:
    async with ends("memory") as pair:
        pair.answerer.holding = True
        answer = pair.ask(1)
        await pair.asked(1)
        pair.answerer.held[1].set_exception(KafkaError(ErrorCode.NOT_CONTROLLER))
        await pair.until("KafkaError")
        with pytest.raises(KafkaError, match="NOT_CONTROLLER"):
            answer.result()


async def test_peer_close_fails_pending_requests_and_the_next_one_reconnects() -> None:
    async with ends("tcp") as pair:
        pair.answerer.holding = True
        pair.ask(1)
        await pair.asked(1)
        await pair.server.stop()
        await pair.until("ChannelClosed")
        again = Server(pair.answerer, 1 << 20, pair.network.turns)
        await again.start("127.0.0.1", 0)
        pair.network.register(2, pair.answerer, "127.0.0.1", again.port)
        pair.answerer.holding = False
        pair.ask(2)
        await pair.until("ChannelClosed", 2)
        pair.channel.close()
        await again.stop()


async def test_request_on_a_closing_connection_fails_with_channel_closed_and_no_unhandled_exception() -> None:
    """asyncio calls `connection_lost` only in a later turn of the loop."""
    async with ends("tcp", timeout_ms=60_000) as pair:
        pair.ask(1)
        await pair.until(1)
        transport = pair.channel._transport
        wrong: list[dict[str, Any]] = []
        asyncio.get_running_loop().set_exception_handler(lambda _, told: wrong.append(told))

        def writelines(buffers: object) -> None:
            # A real transport can fail or warn here.
            raise TypeError("'NoneType' object is not callable")

        transport.writelines = writelines
        pair.ask(2)
        transport.close()
        await pair.until(1, "ChannelClosed")
        assert wrong == []


@pytest.mark.parametrize(
    "answer",
    [
        bytes(4),
        b"\xff\xff\xff\xff",
        b"\x7f\xff\xff\xff",
        b"\0\0\0\x01x",
        b"\0\0\0\x04\0\0\0\x63",
        b"\0\0\0\x08\0\0\0\x01\xff\xff\xff\xff",
    ],
    ids=["empty", "negative", "huge", "shorter than its number", "of nobody", "malformed"],
)
async def test_malformed_response_closes_the_connection(answer: bytes) -> None:
    """A malformed response fails the requests immediately, without waiting for a timeout."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        writer.write(answer)
        await reader.read()
        writer.close()
        await writer.wait_closed()

    server = await asyncio.start_server(talk, "127.0.0.1", 0)
    network = Network(asyncio.get_running_loop(), "tcp")
    network.register(2, Answerer(), "127.0.0.1", server.sockets[0].getsockname()[1])
    channel = network.create_channel(1, 2, 60_000)
    asked = channel.request(ApiKey.FETCH, VERSION, FetchRequest())
    for _ in range(2_000):
        if asked.done:
            break
        await asyncio.sleep(0.001)
    with pytest.raises(ChannelClosed):
        asked.result()
    channel.close()
    server.close()
    await server.wait_closed()

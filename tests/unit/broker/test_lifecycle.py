"""A broker's registration and heartbeats, sent to a real controller over a scripted channel."""

import asyncio
import uuid
from collections.abc import Callable
from typing import Any

import pytest

from minikafka.broker import lifecycle
from minikafka.broker.lifecycle import BrokerLifecycle
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.purgatory import Condition, Purgatory, wait_for
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.deferred import Deferred
from minikafka.core.metadata.controller_commands import RegisterBroker
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub

pytestmark = pytest.mark.realtime

INCARNATION = uuid.UUID(int=77)
INTERVAL_MS = 10
NEWCOMER = 4


class Host(BrokerStub):
    """Broker 4, which nobody knows yet, and the way to the controller beside it.

    Attributes:
        sent: API key and request of each request, in order.
        refused: how many of the next requests are lost.
        skipped_s: how far the clock of the broker is ahead of the event loop.
    """

    def __init__(self, **config: str | int) -> None:
        named = {key.replace("_", "."): value for key, value in config.items()}
        super().__init__(NEWCOMER, (1, 2, 3), {"broker.heartbeat.interval.ms": INTERVAL_MS, **named})
        loop = asyncio.get_running_loop()
        self.skipped_s = 0.0
        self.clock = LoopClock(lambda: loop.time() + self.skipped_s, lambda: 0)  # type: ignore[assignment]
        self.purgatory = Purgatory(self.clock, loop)
        self.changed = Condition(self)
        self.sent: list[tuple[int, Any]] = []
        self.refused = 0
        self.start_again()

    def start_again(self, **more: Any) -> None:
        """Create a new lifecycle, as after a restart."""
        self.lifecycle = BrokerLifecycle(
            self.services,
            INCARNATION,
            advertised=(AdvertisedListener("PLAINTEXT", "newcomer", 9_094),),
            on_registered=lambda: None,
            **more,
        )

    async def wait_until(self, predicate: Callable[[MetadataImage], bool], deadline_ms: int) -> bool:
        """Wait as a broker does."""
        return await wait_for(self.purgatory.wait_until(lambda: predicate(self.image), [self.changed], deadline_ms))

    def to_controller(self, purpose: str, timeout_ms: int | None = None) -> Any:
        """Return the scripted channel."""
        return self

    def request(self, api_key: int, version: int, request: Any) -> Deferred[Any]:
        """Answer as the controller does, or fail as a lost connection does."""
        self.sent.append((api_key, request))
        answer: Deferred[Any] = Deferred()

        async def run() -> None:
            if self.refused:
                self.refused -= 1
                answer.set_exception(ChannelClosed("cut"))
                return
            value = await self.answer(api_key, version, request, from_broker=True)
            self.changed.notify_watchers()
            answer.set_result(value)

        self.tasks.append(asyncio.get_running_loop().create_task(run()))
        return answer

    tasks: list[asyncio.Task[None]]

    def count(self, api_key: ApiKey) -> int:
        """Return how many requests of an API were sent."""
        return sum(key == api_key for key, _ in self.sent)


async def until(condition: Callable[[], bool]) -> None:
    """Return once the condition is true."""
    for _ in range(5_000):
        if condition():
            return
        await asyncio.sleep(0.001)
    assert condition()


async def running(host: Host, *conditions: Callable[[], bool]) -> None:
    """Run the lifecycle until each condition has come true, one after the other."""
    host.tasks = []
    life = asyncio.create_task(host.lifecycle.register_and_send_heartbeats())
    try:
        for condition in conditions:
            await until(condition)
    finally:
        life.cancel()
        await asyncio.gather(life, *host.tasks, return_exceptions=True)
        host.close()


async def test_broker_registers_and_is_unfenced() -> None:
    host = Host(broker_rack="r1")
    await running(host, lambda: host.lifecycle.is_unfenced)
    registered = host.image.brokers[NEWCOMER]
    assert (registered.host, registered.port, registered.rack) == ("newcomer", 9_094, "r1")
    assert registered.incarnation_id == INCARNATION
    assert host.lifecycle.broker_epoch == registered.broker_epoch


async def test_inter_broker_and_client_listeners_are_both_registered() -> None:
    host = Host()
    host.start_again(advertised_to_brokers=("inside", 9_194))
    await running(host, lambda: host.lifecycle.is_unfenced)
    registered = host.image.brokers[NEWCOMER]
    assert (registered.host, registered.port) == ("newcomer", 9_094)
    assert (registered.broker_host, registered.broker_port) == ("inside", 9_194)


async def test_lifecycle_remembers_the_last_broker_registration_error() -> None:
    host = Host()
    host.refused = 1
    assert host.lifecycle.refusal == ""
    await running(host, lambda: host.lifecycle.is_unfenced)
    assert host.lifecycle.refusal == "cut"


async def test_unregistered_broker_shuts_down_without_contacting_the_controller() -> None:
    host = Host()
    assert not host.lifecycle.is_unfenced
    await host.lifecycle.request_controlled_shutdown()
    assert (host.lifecycle.broker_epoch, host.sent) == (-1, [])
    host.close()


async def test_heartbeats_are_sent_at_the_configured_interval() -> None:
    host = Host()
    loop = asyncio.get_running_loop()
    started = loop.time()
    await running(host, lambda: host.count(ApiKey.BROKER_HEARTBEAT) >= 5)
    assert host.count(ApiKey.BROKER_REGISTRATION) == 1
    assert loop.time() - started >= 3 * INTERVAL_MS / 1000


async def test_next_heartbeat_unfences_a_broker_without_a_new_registration() -> None:
    host = Host()

    def fenced() -> bool:
        host.fence(NEWCOMER)
        return not host.lifecycle.is_unfenced

    await running(host, lambda: host.lifecycle.is_unfenced, fenced, lambda: host.lifecycle.is_unfenced)
    assert host.count(ApiKey.BROKER_REGISTRATION) == 1


async def test_broker_does_not_register_again_after_its_epoch_becomes_stale() -> None:
    host = Host()

    def replaced() -> bool:
        host.fence(NEWCOMER)
        other = RegisterBroker(NEWCOMER, uuid.UUID(int=1), "newcomer", 9_094)
        return host.commit(host.controller.register_broker(other, 0)).broker_epoch > 0

    def sent_twice_more() -> bool:
        counts.append(host.count(ApiKey.BROKER_HEARTBEAT))
        return counts[-1] >= counts[0] + 2

    counts: list[int] = []
    await running(host, lambda: host.lifecycle.is_unfenced, replaced, sent_twice_more)
    assert host.image.brokers[NEWCOMER].incarnation_id != INCARNATION
    assert not host.lifecycle.is_unfenced


async def test_registration_is_retried_until_the_controller_responds() -> None:
    host = Host()
    host.refused = 3
    await running(host, lambda: host.lifecycle.is_unfenced)
    assert host.count(ApiKey.BROKER_REGISTRATION) == 2
    assert host.count(ApiKey.API_VERSIONS) == 3


async def test_lost_heartbeat_does_not_trigger_a_new_registration() -> None:
    """A registration waits for a commit, and would not extend the session meanwhile."""
    host = Host()

    def lose_three() -> bool:
        host.refused = 3
        return True

    await running(host, lambda: host.lifecycle.is_unfenced, lose_three, lambda: not host.refused)
    assert host.count(ApiKey.BROKER_REGISTRATION) == 1


async def test_shutdown_sends_a_heartbeat_with_want_shut_down() -> None:
    host = Host()
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    await host.lifecycle.request_controlled_shutdown()
    key, last = host.sent[-1]
    assert (key, last.want_shut_down) == (ApiKey.BROKER_HEARTBEAT, True)
    assert last.broker_epoch == host.lifecycle.broker_epoch
    assert host.image.brokers[NEWCOMER].fenced


async def test_lost_controlled_shutdown_request_is_retried() -> None:
    host = Host()
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    host.refused = 2
    await host.lifecycle.request_controlled_shutdown()
    assert host.image.brokers[NEWCOMER].fenced


async def test_controlled_shutdown_waits_until_all_brokers_know_the_new_leaders() -> None:
    """See KIP-841."""
    host = Host()
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    await host.create("t", [[NEWCOMER, 1]])
    asked = host.count(ApiKey.BROKER_HEARTBEAT)
    leaving = asyncio.create_task(host.lifecycle.request_controlled_shutdown())
    await until(lambda: host.count(ApiKey.BROKER_HEARTBEAT) >= asked + 3)
    assert host.image.topics["t"].partitions[0].leader == 1
    assert host.image.brokers[NEWCOMER].in_controlled_shutdown
    assert not host.image.brokers[NEWCOMER].fenced
    assert not leaving.done()
    for broker_id in (1, 2, 3):
        host.heartbeat(broker_id, host.image.brokers[broker_id].broker_epoch)
    await leaving
    assert host.image.brokers[NEWCOMER].fenced
    assert host.image.topics["t"].partitions[0].isr == (1,)


async def test_disabled_controlled_shutdown_sends_no_heartbeat() -> None:
    host = Host(controlled_shutdown_enable="false")
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    await host.create("t", [[NEWCOMER, 1]])
    before = host.count(ApiKey.BROKER_HEARTBEAT)
    await host.lifecycle.request_controlled_shutdown()
    assert host.count(ApiKey.BROKER_HEARTBEAT) == before


async def test_controlled_shutdown_gives_up_if_the_controller_is_unreachable_for_a_session_timeout() -> None:
    """By then the controller fences the broker anyway."""
    host = Host(broker_session_timeout_ms=100)
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    host.refused = 1_000
    await host.lifecycle.request_controlled_shutdown()
    assert host.refused > 900


async def test_controlled_shutdown_has_a_time_limit() -> None:
    """A broker does not wait forever for a controller that is gone."""
    limit_ms = lifecycle.CONTROLLED_SHUTDOWN_MS_MAX
    host = Host(broker_session_timeout_ms=10 * limit_ms)
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.tasks = []
    host.refused = 1_000_000
    leaving = asyncio.create_task(host.lifecycle.request_controlled_shutdown())
    await until(lambda: host.refused < 999_998)
    assert not leaving.done()
    host.skipped_s += limit_ms / 1000
    await leaving
    assert not host.image.brokers[NEWCOMER].fenced


async def test_heartbeats_stop_at_shutdown_so_the_broker_stays_fenced() -> None:
    host = Host()
    host.tasks = []
    life = asyncio.create_task(host.lifecycle.register_and_send_heartbeats())
    await until(lambda: host.lifecycle.is_unfenced)
    await host.lifecycle.request_controlled_shutdown()
    await life
    assert host.image.brokers[NEWCOMER].fenced
    await asyncio.gather(*host.tasks)
    host.close()


@pytest.mark.parametrize("previous", [-1, 5])
async def test_registration_includes_the_previous_broker_epoch(previous: int) -> None:
    """KIP-966: with the broker epoch of its last clean shutdown, -1 after any other."""
    host = Host()
    host.start_again(previous_broker_epoch=previous)
    await running(host, lambda: host.lifecycle.is_unfenced)
    key, registration = host.sent[0]
    assert (key, registration.previous_broker_epoch) == (ApiKey.BROKER_REGISTRATION, previous)


async def test_broker_whose_registration_was_replaced_considers_itself_fenced() -> None:
    host = Host()
    await running(host, lambda: host.lifecycle.is_unfenced)
    host.fence(NEWCOMER)
    other = RegisterBroker(NEWCOMER, uuid.UUID(int=1), "newcomer", 9_094)
    registration = host.commit(host.controller.register_broker(other, 0))
    host.heartbeat(NEWCOMER, registration.broker_epoch)
    assert not host.image.brokers[NEWCOMER].fenced
    assert not host.lifecycle.is_unfenced

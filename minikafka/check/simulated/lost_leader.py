"""Faults of brokers that lose results which were acknowledged too early."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from random import Random

from minikafka.sim.simulation import Simulation

_SLOW_S = 0.5  # delays the followers, so that only the leader has an acknowledged result
_ACK_TIMEOUT_S = 5.0  # a producer with acks=all may get no acknowledgement at all
_DOWN_S = (10.0, 15.0)
"""Longer than it takes to elect another leader."""
_ISR_S = 15.0  # several times the cluster's replica.lag.time.max.ms
_BACK_S = 0.5
_LEADS_S = 4.0
"""Longer than it takes to elect the same leader again."""


async def crash_leader_while_followers_lag(
    simulation: Simulation, rng: Random, topic: str, wait_for_ack: Callable[[], Awaitable[None]]
) -> None:
    """Let the leader of a partition lose power while its followers are behind.

    Args:
        wait_for_ack: waits until the leader has acknowledged a result. The power loss follows.
    """
    leader = simulation.broker(simulation.cluster.leader(topic, 0) or 1)
    followers = [other.host.name for other in simulation.brokers if other is not leader]
    simulation.network.set_link(leader.host.name, followers, latency=_SLOW_S)
    with suppress(TimeoutError):
        await asyncio.wait_for(wait_for_ack(), _ACK_TIMEOUT_S)
    leader.crash("power")
    simulation.network.clear_links()
    await asyncio.sleep(rng.uniform(*_DOWN_S))
    leader.restart()


async def crash_last_in_sync_replica(
    simulation: Simulation, rng: Random, topic: str, wait_for_ack: Callable[[], Awaitable[None]]
) -> None:
    """Let the leader of a partition fail while it is the only replica in sync.

    In half of the cases, the leader is killed and returns after its followers. Otherwise the
    leader loses power and its unflushed data, and returns before the followers.

    Args:
        wait_for_ack: waits until the leader has acknowledged a result.
    """
    cluster = simulation.cluster
    network = simulation.network
    number = cluster.leader(topic, 0)
    if number is None:
        return
    leader = simulation.broker(number)
    hosts = [broker.host for broker in simulation.brokers]
    for follower in cluster.describe(topic, 0).replicas:
        if follower != number:
            network.partition(simulation.broker(follower).host, hosts)
    with suppress(TimeoutError):
        await simulation.wait_until(lambda: cluster.describe(topic, 0).isr == {number}, _ISR_S)
        await asyncio.wait_for(wait_for_ack(), _ACK_TIMEOUT_S)
    if rng.random() < 0.5:
        leader.crash("kill")
        network.heal()
        await asyncio.sleep(rng.uniform(*_DOWN_S))
        leader.restart()
    else:
        leader.crash("power")
        await asyncio.sleep(_BACK_S)
        leader.restart()
        await asyncio.sleep(_LEADS_S)
        network.heal()

"""The kinds of temporary faults that `Simulation.chaos` can inject.

A kind takes the simulation and the random generator of its `chaos` call. Durations are virtual
seconds. docs/reference/simulation.md lists all kinds.
"""

import asyncio
from collections.abc import Callable, Container
from random import Random
from typing import Any

from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import KafkaError
from minikafka.faults import CrashMode
lazy from minikafka.sim.simulation import BrokerHost, Simulation


def _pick_broker_and_count_fault(simulation: Simulation, draws: Random) -> BrokerHost | None:
    """Return a random broker that is up and count its fault, or return None if all are down."""
    up = [broker for broker in simulation.brokers if broker.up]
    if not up:
        return None
    simulation.faults += 1
    return draws.choice(up)


def pick_broker_to_take_down(
    simulation: Simulation, draws: Random, among: Container[int] | None = None
) -> BrokerHost | None:
    """Return a broker to take down, or None if `down_at_once` brokers are down or paused.

    Args:
        among: the ids to choose from; None for all brokers.
    """
    now_ns = simulation.loop.now_ns
    healthy = [
        broker for broker in simulation.brokers if broker.up and broker.host.incarnation.stalled_until_ns <= now_ns
    ]
    if len(simulation.brokers) - len(healthy) >= simulation.down_at_once:
        return None
    candidates = [broker for broker in healthy if among is None or broker.id in among]
    return draws.choice(candidates) if candidates else None


def _pick_other_host(simulation: Simulation, draws: Random, name: str) -> str:
    names = [other for other in simulation.network.hosts if other not in (name, "driver")]
    return names[draws.randrange(len(names))] if names else name


async def partition(simulation: Simulation, draws: Random) -> None:
    """Cut the link between a broker and another host, one way or both, for 0.5-10 seconds."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is None:
        return
    name = broker.host.name
    other = _pick_other_host(simulation, draws, name)
    pair = (name, other) if draws.random() < 0.5 else (other, name)
    simulation.network.partition(*pair, oneway=draws.random() < 0.4)
    await asyncio.sleep(draws.uniform(0.5, 10))
    simulation.network.reconnect(name, other)


async def isolate(simulation: Simulation, draws: Random) -> None:
    """Cut a broker off from all other brokers; clients still reach it."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is None:
        return
    others = [other.host.name for other in simulation.brokers if other is not broker]
    oneway = draws.random() < 0.3
    if draws.random() < 0.5:
        simulation.network.partition(broker.host, others, oneway=oneway)
    else:
        simulation.network.partition(others, broker.host, oneway=oneway)
    await asyncio.sleep(draws.uniform(0.5, 10))
    simulation.network.reconnect(broker.host, others)


async def reset(simulation: Simulation, draws: Random) -> None:
    """Reset all connections between a broker and one other host."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is not None:
        simulation.network.reset(broker.host, _pick_other_host(simulation, draws, broker.host.name))


async def restart_after(broker: BrokerHost, delay_s: float) -> None:
    """Wait, and start a broker again unless another fault has done so."""
    await asyncio.sleep(delay_s)
    if not broker.up:
        broker.restart()


async def crash_and_restart(
    simulation: Simulation, draws: Random, broker: BrokerHost | None, mode: CrashMode = "kill"
) -> None:
    """Crash a broker, if there is one, and restart it within 5 seconds."""
    if broker is None:
        return
    simulation.faults += 1
    broker.crash(mode)
    await restart_after(broker, draws.uniform(0.2, 5))


async def kill(simulation: Simulation, draws: Random) -> None:
    """Kill a broker's process and restart it within 5 seconds. Written data survives."""
    await crash_and_restart(simulation, draws, pick_broker_to_take_down(simulation, draws))


crash = kill  # an alias


async def controlled_restart(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, if the cluster permits it, and start it again."""
    broker = pick_broker_to_take_down(simulation, draws)
    if broker is None or not broker.running:
        return
    simulation.faults += 1
    await broker.stop()
    await restart_after(broker, draws.uniform(0.2, 5))


async def power_loss(simulation: Simulation, draws: Random) -> None:
    """Cut a broker's power: it loses unflushed data, and its peers receive no TCP reset."""
    await crash_and_restart(simulation, draws, pick_broker_to_take_down(simulation, draws), "power")


async def pause(simulation: Simulation, draws: Random) -> None:
    """Pause a broker or a client for up to 8 seconds."""
    broker = pick_broker_to_take_down(simulation, draws)
    if broker is None:
        return
    host = broker.host
    if draws.random() < 0.25:
        other = simulation.host(_pick_other_host(simulation, draws, host.name))
        host = other if other.up else host
    if host.incarnation.stalled_until_ns <= simulation.loop.now_ns:
        simulation.faults += 1
        host.pause(draws.uniform(0.5, 8))


async def slow_link(simulation: Simulation, draws: Random) -> None:
    """Make the link between a broker and another host slow, and in half of the cases lossy."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is None:
        return
    name = broker.host.name
    other = _pick_other_host(simulation, draws, name)
    slowest = draws.uniform(0.02, 1.0)
    loss = 0.05 if draws.random() < 0.5 else 0.0
    simulation.network.set_link(name, other, latency=(0.01, slowest), loss=loss)
    await asyncio.sleep(draws.uniform(1, 12))
    default = simulation.network.default
    simulation.network.set_link(name, other, latency=default.latency, loss=default.loss)


async def refuse(simulation: Simulation, draws: Random) -> None:
    """Refuse new connections to a broker for a while."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is not None:
        simulation.network.refuse(broker.host.name)
        await asyncio.sleep(draws.uniform(0.5, 8))
        simulation.network.refuse(broker.host.name, refuse=False)


async def clock_skew(simulation: Simulation, draws: Random) -> None:
    """Set a broker's wall clock ahead or back by a minute or by a year."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is not None:
        broker.clock_skew(draws.choice((-1, 1)) * draws.choice((60.0, 31_536_000.0)))
        await asyncio.sleep(draws.uniform(1, 10))
        broker.clock_skew(0.0)


async def slow_disk(simulation: Simulation, draws: Random) -> None:
    """Make each fsync of a broker take up to half a second."""
    broker = _pick_broker_and_count_fault(simulation, draws)
    if broker is not None:
        broker.disk.slow_fsync(0.001, draws.uniform(0.01, 0.5))
        await asyncio.sleep(draws.uniform(1, 10))
        broker.disk.slow_fsync(0.0, 0.0)


async def disk_error(simulation: Simulation, draws: Random) -> None:
    """Make a broker's next write fail. The broker halts and is restarted."""
    broker = pick_broker_to_take_down(simulation, draws)
    if broker is None:
        return
    simulation.faults += 1
    broker.disk.fail_next("append")
    await asyncio.sleep(draws.uniform(1, 5))
    broker.disk.mend()
    if not broker.up:
        broker.restart()


async def reassign(simulation: Simulation, draws: Random) -> None:
    """Reassign a partition to other running brokers, or cancel a reassignment.

    A reassignment is not a fault, but it must work during all faults. It never leaves fewer
    than two replicas, because the loss of one disk would then be a permitted loss.
    """
    # A run without invariants has no model.
    image = simulation.invariants.model.image or brokers_of(simulation.cluster).view.commits.newest_image()
    up = [broker.id for broker in simulation.brokers if broker.up]
    if image is None or not image.topics or len(up) < 2:
        return
    names = sorted(image.topics)
    topic = names[draws.randrange(len(names))]
    index = draws.randrange(len(image.topics[topic].partitions))
    moves = image.topics[topic].partitions[index]
    target: list[int] | None = None
    if not (moves.adding or moves.removing) or draws.random() < 0.7:
        draws.shuffle(up)
        target = up[: draws.randint(2, min(3, len(up)))]
    simulation.faults += 1
    simulation.note(f"reassign {topic}-{index} to {target}")
    try:
        await simulation.cluster.reassign(topic, index, target, timeout=1)
    except (KafkaError, TimeoutError) as error:
        simulation.note(f"reassign {topic}-{index}: {type(error).__name__}")


ALL_KINDS: tuple[Callable[..., Any], ...] = (
    partition,
    isolate,
    reset,
    kill,
    power_loss,
    pause,
    slow_link,
    refuse,
    clock_skew,
    slow_disk,
    disk_error,
    reassign,
    controlled_restart,
)
"""The general kinds, which need no particular clients, in a fixed order."""

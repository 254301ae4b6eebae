"""Steps that several kinds of faults share."""

import contextlib
from collections.abc import Callable, Iterator

from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.sim.engine.hosts import Host
from minikafka.sim.simulation import Simulation
from tests.trials.fault_state import fault_state


def are_all_brokers_running(simulation: Simulation) -> bool:
    """Return True if every broker has started."""
    return all(broker.running for broker in simulation.brokers)


def partitions_in_latest_metadata(simulation: Simulation, topic: str | None = None) -> list[PartitionImage]:
    """Return the partitions of one topic, or of all topics, in the newest metadata."""
    image = simulation.invariants.model.image
    topics = () if image is None else image.topics.values()
    return [*topic_image.partitions for topic_image in topics if topic in (None, topic_image.name)]


@contextlib.contextmanager
def run_as_exclusive_fault(simulation: Simulation, fault_name: str) -> Iterator[None]:
    """Count a fault, and block other exclusive faults during the block."""
    simulation.faults += 1
    fault_state(simulation).alone[fault_name] = None
    try:
        yield
    finally:
        fault_state(simulation).alone.clear()


async def wait_at_most(simulation: Simulation, seconds: float, condition: Callable[[], bool]) -> None:
    """Wait until a condition holds or the time is over; other faults may prevent it."""
    with contextlib.suppress(TimeoutError):
        await simulation.wait_until(condition, seconds)


def restart_if_down(*hosts: Host) -> None:
    """Restart hosts, unless another fault has done so or their program has been stopped."""
    for host in hosts:
        if not host.up and host.program is not None:
            host.restart()

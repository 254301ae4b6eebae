"""Simulated tests for tests of the runner; pytest does not collect them."""

import os
from contextlib import suppress

from minikafka import sim
from minikafka.core.base.errors import KafkaError
from tests.trials.mutations.all_mutations import mutated

__all__ = ["commits_on_restart", "evens_only", "keeps_torn_batches", "leaks", "passes", "reaches_some"]


@sim.test(seeds=3, brokers=1, topics={"orders": 2}, config={"num.partitions": 5})
async def passes(s: sim.Simulation) -> None:
    """Pass, if the cluster has the options of the decorator."""
    assert [broker.id for broker in s.brokers] == [1]
    assert s.cluster.describe("orders", 1).leader == 1
    await s.sleep(1)


@sim.test(seeds=4, brokers=1)
async def evens_only(s: sim.Simulation) -> None:
    """Fail with odd seeds."""
    s.note(f"about to look at seed {s.seed}")
    assert int(s.seed) % 2 == 0, f"{s.seed} is odd"


@sim.test(seeds=1, brokers=1)
async def leaks(s: sim.Simulation) -> None:
    """Note a value that depends on the process, not on the seed."""
    s.note(os.environ["LEAK"] + open("/proc/self/stat").read().split()[0])  # noqa: ASYNC230, SIM115
    raise LookupError


@sim.test(seeds=2, brokers=1)
async def reaches_some(s: sim.Simulation) -> None:
    """Reach one situation in one run, one never, and do not even look for the last."""
    sim.sometimes(s.seed == 1, "an odd seed")
    sim.sometimes(s.seed == 5, "a high seed")
    if s.now > 1_000:
        sim.sometimes(True, "a late minute")


@sim.test(seeds=[73], brokers=1, topics={"orders": 1})
async def keeps_torn_batches(s: sim.Simulation, bug: str | None = "M40") -> None:
    """Write while the broker fails. The planted bug shows after a power loss only."""
    faults = s.chaos(sim.pause, sim.clock_skew, sim.power_loss, every=(0.5, 2.5), until=30)
    client = s.cluster.client()
    with mutated(bug):
        while not faults.done():
            with suppress(KafkaError):
                await client.produce("orders", 0, [b"paid"])
            await s.sleep(0.1)


@sim.test(
    seeds=[2],
    topics={"orders": 1},
    config={"broker.heartbeat.interval.ms": 500, "broker.session.timeout.ms": 2_000},
)
async def commits_on_restart(s: sim.Simulation, bug: str | None = "M30") -> None:
    """Write during hundreds of faults. The planted bug shows after one of the few kills."""
    harmless = [sim.clock_skew, sim.slow_link, sim.refuse, sim.slow_disk] * 50
    faults = s.chaos(*harmless, sim.kill, every=(0.1, 0.5), until=300)
    client = s.cluster.client()
    with mutated(bug):
        while not faults.done():
            with suppress(KafkaError):
                await client.produce("orders", 0, [b"paid"])
            await s.sleep(0.2)

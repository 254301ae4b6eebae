"""Simulation: whole clusters and their clients in virtual time, reproduced by a seed.

    from minikafka import sim

    @sim.test(seeds=50, brokers=3, topics={"orders": 3})
    async def test_no_order_is_lost(s: sim.Simulation):
        ...

A replicated log fails on rare orders of events, which real processes meet by luck and cannot
repeat. So `engine/` provides an asyncio event loop with simulated hosts, links and disks, and
the ordinary brokers and unmodified aiokafka clients run on it. The clock advances only when no
callback is ready. Each host runs its callbacks in order, as asyncio guarantees, and the seed
decides which host runs next. The engine imports no Kafka code.

During a run, clients read virtual time and seeded random numbers, and starting a thread or
opening a real socket raises `Leak`. `model/` records what really happened, and `rules/`
compares the brokers with it. `runner/` gives each seed its own process, so that a seed behaves
the same alone as among others. `reduction/` shrinks a failing run and writes it as a test.
`applications/` reports the user's tasks that have died.

Computation takes no virtual time, so a simulation cannot find slow code. Clients with their own
threads and sockets, such as librdkafka, cannot run in it.

Start with `scenario.py`, which runs one seed, and `simulation.py`, the object that a test
receives. Then read `engine/loop.py` and `rules/invariants.py`. The names below are public, and
each is imported on first use.
"""

from minikafka.unpatched.modules import hide_lazy_names
lazy from minikafka.check.checking import check_application
lazy from minikafka.check.judging.verdict import ApplicationFailed
lazy from minikafka.sim.chaos import (
    ALL_KINDS,
    clock_skew,
    controlled_restart,
    crash,
    disk_error,
    isolate,
    kill,
    partition,
    pause,
    power_loss,
    refuse,
    reset,
    slow_disk,
    slow_link,
)
lazy from minikafka.sim.checks import no_acked_lost, no_duplicates, offsets_monotonic, replicas_agree
lazy from minikafka.sim.engine.disk import SimDisk
lazy from minikafka.sim.engine.hosts import Host
lazy from minikafka.sim.engine.sim_errors import Deadlock, Leak, Livelock, SimError, TimeLimit
lazy from minikafka.sim.engine.sim_network import SimNetwork
lazy from minikafka.sim.engine.virtual_run import Outcome, simulate
lazy from minikafka.sim.rules.invariants import Violation
lazy from minikafka.sim.scenario import Result, run
lazy from minikafka.sim.simulation import BrokerHost, Simulation
lazy from minikafka.sim.situations import sometimes
lazy from minikafka.sim.testing import test

__all__ = [
    "ALL_KINDS",
    "ApplicationFailed",
    "BrokerHost",
    "Deadlock",
    "Host",
    "Leak",
    "Livelock",
    "Outcome",
    "Result",
    "SimDisk",
    "SimError",
    "SimNetwork",
    "Simulation",
    "TimeLimit",
    "Violation",
    "check_application",
    "clock_skew",
    "controlled_restart",
    "crash",
    "disk_error",
    "isolate",
    "kill",
    "no_acked_lost",
    "no_duplicates",
    "offsets_monotonic",
    "partition",
    "pause",
    "power_loss",
    "refuse",
    "replicas_agree",
    "reset",
    "run",
    "simulate",
    "slow_disk",
    "slow_link",
    "sometimes",
    "test",
]

hide_lazy_names(globals(), __all__)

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

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from minikafka.check.checking import check_application
    from minikafka.check.judging.verdict import ApplicationFailed
    from minikafka.sim.chaos import (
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
    from minikafka.sim.checks import no_acked_lost, no_duplicates, offsets_monotonic, replicas_agree
    from minikafka.sim.engine.disk import SimDisk
    from minikafka.sim.engine.hosts import Host
    from minikafka.sim.engine.sim_errors import Deadlock, Leak, Livelock, SimError, TimeLimit
    from minikafka.sim.engine.sim_network import SimNetwork
    from minikafka.sim.engine.virtual_run import Outcome, simulate
    from minikafka.sim.rules.invariants import Violation
    from minikafka.sim.scenario import Result, run
    from minikafka.sim.simulation import BrokerHost, Simulation
    from minikafka.sim.situations import sometimes
    from minikafka.sim.testing import test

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

_CHAOS = (
    "ALL_KINDS", "clock_skew", "controlled_restart", "crash", "disk_error", "isolate", "kill",
    "partition", "pause", "power_loss", "refuse", "reset", "slow_disk", "slow_link",
)  # fmt: skip
_CHECKS = ("no_acked_lost", "no_duplicates", "offsets_monotonic", "replicas_agree")
_ERRORS = ("Deadlock", "Leak", "Livelock", "SimError", "TimeLimit")
_HOMES = {
    **dict.fromkeys(_CHAOS, "minikafka.sim.chaos"),
    **dict.fromkeys(_CHECKS, "minikafka.sim.checks"),
    **dict.fromkeys(_ERRORS, "minikafka.sim.engine.sim_errors"),
    "ApplicationFailed": "minikafka.check.judging.verdict",
    "check_application": "minikafka.check.checking",
    "Host": "minikafka.sim.engine.hosts",
    "Result": "minikafka.sim.scenario",
    "Simulation": "minikafka.sim.simulation",
    "Violation": "minikafka.sim.rules.invariants",
    "run": "minikafka.sim.scenario",
    "simulate": "minikafka.sim.engine.virtual_run",
    "sometimes": "minikafka.sim.situations",
    "test": "minikafka.sim.testing",
    "BrokerHost": "minikafka.sim.simulation",
    "Outcome": "minikafka.sim.engine.virtual_run",
    "SimDisk": "minikafka.sim.engine.disk",
    "SimNetwork": "minikafka.sim.engine.sim_network",
}
"""The module that defines each public name."""


if not TYPE_CHECKING:  # a type checker would accept every name

    def __getattr__(name: str) -> object:
        """Import a public name on first use (PEP 562)."""
        home = _HOMES.get(name)
        if home is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value: object = getattr(import_module(home), name)
        globals()[name] = value
        return value


def __dir__() -> list[str]:
    return sorted(_HOMES)

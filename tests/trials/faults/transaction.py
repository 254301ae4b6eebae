"""Faults of transactions: of applications and of transaction coordinators.

The prefix of a host's name shows whether it runs an application.
"""

import asyncio
from random import Random

from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.core.transactions.metadata import PREPARED
from minikafka.sim.chaos import crash_and_restart
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.faults.group import isolate_until_leadership_lost, pick_running_host, pick_stoppable_leader
from tests.trials.faults.steps import restart_if_down, wait_at_most

__all__ = [
    "APPLICATION_HOST",
    "TRANSACTION_KINDS",
    "application_kill",
    "application_pause",
    "decider_cut",
    "decider_kill",
    "decider_pause",
]

_DECIDED_WITHIN_S = 5.0

APPLICATION_HOST = "app-"
"""The prefix of the names of applications' hosts."""


async def application_kill(simulation: Simulation, draws: Random) -> None:
    """Kill an application's process and restart it, before or after its transaction timeout."""
    host = pick_running_host(simulation, draws, APPLICATION_HOST)
    if host is None:
        return
    simulation.faults += 1
    host.crash()
    await asyncio.sleep(draws.choice((0.2, draws.uniform(0.2, 9))))
    restart_if_down(host)


async def application_pause(simulation: Simulation, draws: Random) -> None:
    """Pause an application, for less or more than its transaction timeout."""
    host = pick_running_host(simulation, draws, APPLICATION_HOST)
    if host is not None:
        simulation.faults += 1
        host.pause(draws.uniform(1, 14))


async def _choose_coordinator(simulation: Simulation, draws: Random) -> BrokerHost | None:
    """Return a broker that coordinates transactions and may be taken down.

    In half of the calls, first wait until some transaction is prepared, so that its markers are
    in flight.
    """
    if draws.random() < 0.5:
        await wait_at_most(simulation, _DECIDED_WITHIN_S, lambda: _has_prepared_transaction(simulation))
    return pick_stoppable_leader(simulation, draws, TRANSACTIONS_TOPIC)


def _has_prepared_transaction(simulation: Simulation) -> bool:
    known = simulation.invariants.model.transactions.known.values()
    return any(transaction.state in PREPARED for transaction in known)


async def decider_kill(simulation: Simulation, draws: Random) -> None:
    """Kill a transaction coordinator's broker and restart it within 5 seconds."""
    await crash_and_restart(simulation, draws, await _choose_coordinator(simulation, draws))


async def decider_pause(simulation: Simulation, draws: Random) -> None:
    """Pause a transaction coordinator's broker."""
    broker = await _choose_coordinator(simulation, draws)
    if broker is not None:
        simulation.faults += 1
        broker.pause(draws.uniform(0.5, 8))


async def decider_cut(simulation: Simulation, draws: Random) -> None:
    """Cut a transaction coordinator off from its peers until it is deposed or time is up."""
    broker = await _choose_coordinator(simulation, draws)
    await isolate_until_leadership_lost(simulation, draws, broker, TRANSACTIONS_TOPIC)


TRANSACTION_KINDS = (application_kill, application_pause, decider_kill, decider_pause, decider_cut)
"""Every kind that aims at transactions, in a fixed order."""

"""Runs scenarios during a trial, and checks at its end what the brokers have confirmed (A1)."""

import asyncio
from itertools import count, cycle
from random import Random

from minikafka.core.base.errors import BrokerBug, ConnectionLost, KafkaError
from tests.trials.admin.admin_client import Admin, ConfirmedChange
from tests.trials.admin.cluster_scenarios import CLUSTER_SCENARIOS
from tests.trials.admin.group_scenarios import GROUP_SCENARIOS
from tests.trials.admin.mistaken_scenarios import MISTAKEN_SCENARIOS
from tests.trials.admin.share_scenarios import SHARE_SCENARIOS
from tests.trials.admin.topic_scenarios import TOPIC_SCENARIOS
from tests.trials.admin.transaction_scenarios import TRANSACTION_SCENARIOS
lazy from minikafka.sim.simulation import Simulation

SCENARIOS = {
    **TOPIC_SCENARIOS,
    **CLUSTER_SCENARIOS,
    **TRANSACTION_SCENARIOS,
    **GROUP_SCENARIOS,
    **SHARE_SCENARIOS,
    **MISTAKEN_SCENARIOS,
}
"""Every scenario by its id, in a fixed order."""
_AT_ONCE = 4
_HOST = "admin"
_READ_ATTEMPTS = 5


class AdminWorkload:
    """The scenarios of a trial.

    Attributes:
        ended_early: why scenarios have ended before their last step, by name.
    """

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._changes: list[ConfirmedChange] = []
        self._numbers = count()
        self._tasks: list[asyncio.Task[None]] = []
        self.ended_early: dict[str, str] = {}

    def start(self, end_s: float) -> None:
        """Run scenarios in a drawn order, some at once, until a virtual time."""
        draws = Random(f"{self._simulation.seed}:admin")  # noqa: S311 - reproducible
        order = cycle(draws.sample(list(SCENARIOS), len(SCENARIOS)))

        async def run_scenarios() -> None:
            while self._simulation.now < end_s:
                await self.run_scenario(next(order))
                await asyncio.sleep(draws.uniform(0.1, 1.0))

        host = self._simulation.host(_HOST)
        self._tasks = [host.spawn(run_scenarios(), name=_HOST) for _ in range(_AT_ONCE)]

    async def run_scenario(self, scenario_id: str) -> None:
        """Run one scenario, up to its first request that fails."""
        # The id seeds the client's random choices, so changing it changes every trial.
        name = f"{scenario_id}-{next(self._numbers)}"
        admin = Admin(self._simulation, name, self._changes)
        try:
            await SCENARIOS[scenario_id](admin)
        except (KafkaError, ConnectionLost, TimeoutError) as error:
            self.ended_early[name] = repr(error)
            self._simulation.note(f"{name} ends early: {error!r}")
        finally:
            await admin.close()

    async def finish_and_verify_after_restarts(self, patience_s: float) -> None:
        """Let the scenarios end, and check what was confirmed after a restart of each broker."""
        simulation = self._simulation
        for task in self._tasks:
            await task
        await simulation.converged(patience_s)
        for broker in simulation.brokers:
            await broker.stop()
            broker.restart()
            await simulation.converged(patience_s)
            await simulation.host(_HOST).spawn(self._check_confirmed_changes_persist(), name=_HOST)
        self._check_broker_invariants()

    async def _check_confirmed_changes_persist(self) -> None:
        for text, read_back, expected, admin in self._changes:
            actual: object = None
            for _ in range(_READ_ATTEMPTS):
                try:
                    actual = await read_back()
                    break
                except (KafkaError, ConnectionLost) as error:
                    actual = error
                    await asyncio.sleep(1)
                finally:
                    await admin.close()
            if actual != expected and not self._simulation.invariants.model.may_have_lost:
                self._simulation.violated("A1", f"{text}: {actual!r}, but {expected!r} was confirmed")

    def _check_broker_invariants(self) -> None:
        """Run the checks that logs and coordinators have for their own state (A1)."""
        if self._simulation.invariants.model.may_have_lost:
            return
        try:
            for broker in self._simulation.invariants.model.brokers.values():
                for partition in broker.replicas:
                    (partition.leader or partition.log).check_invariants()
                for runner in broker.groups.all_runners():
                    runner.coordinator.check_invariants()
        except (BrokerBug, AssertionError) as error:
            self._simulation.violated("A1", f"the state of a restarted broker is wrong: {error!r}")

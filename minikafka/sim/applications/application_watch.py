"""Decides whether a dead application fails a run that has passed otherwise, or only raises a doubt."""

from __future__ import annotations

from minikafka.cluster.internals import brokers_of
from minikafka.faults import CreateTopic, Fault, Heal, Mend, Reconnect, Resume
from minikafka.sim.applications.dead_tasks import DeadTask, DeadTaskFinder, distinct_tasks
from minikafka.sim.applications.record_traffic import RecordTraffic
from minikafka.sim.doubts import announce_doubt
from minikafka.sim.engine.sim_errors import SimError, explain_outside_servers
from minikafka.sim.simulation import Simulation

_HARMLESS = (CreateTopic, Heal, Mend, Reconnect, Resume)


class ApplicationDied(SimError):
    """An application has raised an exception without any fault, and has never tried to write or read."""


class ApplicationWatch:
    """Watches the applications of one run.

    Args:
        races: the cluster lets clients lose races, which can explain an exception as a fault does.
    """

    def __init__(self, simulation: Simulation, *, races: bool) -> None:
        brokers = brokers_of(simulation.cluster)
        self._simulation = simulation
        self._has_fault = False
        self._network = simulation.network
        self._traffic = brokers.traffic
        self._records = brokers.traffic.journal = RecordTraffic(simulation)
        self._finder = DeadTaskFinder(simulation.loop)
        self._dead_before_faults: list[DeadTask] | None = [] if races else None
        simulation.on_fault.append(self._on_fault)
        self._dead_before_serving: dict[str, list[DeadTask]] = {}
        self._network.on_accept.append(self._on_accept)

    def _on_accept(self, host: str) -> None:
        if host not in self._dead_before_serving:
            self._dead_before_serving[host] = self._finder.find()

    def _on_fault(self, fault: Fault) -> None:
        if not isinstance(fault, _HARMLESS):
            self._has_fault = True
            self._tasks_dead_before_faults()

    def _tasks_dead_before_faults(self) -> list[DeadTask]:
        """Return the programs that were dead at the first call, which is at the first fault or at the end."""
        if self._dead_before_faults is None:
            rules = () if self._traffic.rules is None else self._traffic.rules.active
            may_have_fired = sum(not rule.fired for rule in rules) < self._traffic.rules_added
            dead = [] if may_have_fired else self._finder.find()
            # A test may let another task die on purpose, but `Host.start` runs what it is meant to test.
            self._dead_before_faults = [task for task in dead if task.is_unnoticed_program]
        return self._dead_before_faults

    def _has_been_exercised(self, task: DeadTask) -> bool:
        """Return True if the task's host has produced or fetched, or had accepted a connection when the task died."""
        # aiokafka refuses a large record in the brokers' place, so they see no request.
        if task.host in self._records.hosts or type(task.error).__name__ == "MessageSizeTooLargeError":
            return True
        return task.host in self._dead_before_serving and task not in self._dead_before_serving[task.host]

    def judge(self) -> None:
        """Announce the doubts about a scenario that has returned.

        Raises:
            ApplicationDied: the scenario cannot have tested an application.
        """
        dead = self._finder.find()
        # Without a fault or a check, the test may be about the failed start itself.
        tests_delivery = self._has_fault or self._traffic.rules_added or self._simulation._has_run_checks  # noqa: SLF001
        for task in dead:
            if tests_delivery and not self._has_been_exercised(task) and task in self._tasks_dead_before_faults():
                raise ApplicationDied(
                    f"{task.describe()}. No fault came before, and {task.host} never wrote or received a record. "
                    "If the test expects this exception, await the task and catch it."
                )
        for doubt in [*(task.describe() for task in distinct_tasks(dead)), *self._outside_servers()]:
            announce_doubt(doubt)

    def describe_problems(self) -> list[str]:
        """Return the paragraphs for the report of a failed run."""
        dead = self._finder.find()
        paragraphs = [task.format_traceback() for task in distinct_tasks(dead)]
        if len(dead) > len(paragraphs):
            paragraphs.append(f"In all, {len(dead)} tasks died.")
        return [*paragraphs, *(f"Note: {text}" for text in self._outside_servers())]

    def _outside_servers(self) -> list[str]:
        return [explain_outside_servers(self._network.unreached)] if self._network.unreached else []

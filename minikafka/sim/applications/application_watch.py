"""Reports dead tasks and unreachable servers: as doubts if the run has passed, and else in its report."""

from __future__ import annotations

from minikafka.sim.applications.dead_tasks import DeadTaskFinder, distinct_tasks
from minikafka.sim.doubts import announce_doubt
from minikafka.sim.engine.sim_errors import explain_outside_servers
from minikafka.sim.simulation import Simulation


class ApplicationWatch:
    """Watches the applications of one run."""

    def __init__(self, simulation: Simulation) -> None:
        self._network = simulation.network
        self._finder = DeadTaskFinder(simulation.loop)

    def announce_doubts(self) -> None:
        """Announce the doubts about a scenario that has returned.

        A dead task does not fail the run. A test of a refused record or a bad config lets its
        application die on purpose, and that looks exactly like a mistake.
        """
        dead = distinct_tasks(self._finder.find())
        for doubt in [*(task.describe() for task in dead), *self._outside_servers()]:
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

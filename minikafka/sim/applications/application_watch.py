"""Fails a run for a dead task, and describes dead tasks and unreachable servers in the report of a failure."""

from minikafka.sim.applications.dead_tasks import DeadTaskFinder, distinct_tasks
from minikafka.sim.engine.sim_errors import TaskDied, explain_outside_servers
from minikafka.sim.simulation import Simulation


class ApplicationWatch:
    """Watches the applications of one run."""

    def __init__(self, simulation: Simulation) -> None:
        self._network = simulation.network
        self._finder = DeadTaskFinder(simulation.loop)

    def raise_for_dead_task(self) -> None:
        """Raise `TaskDied` if a task has ended with an exception that no code has retrieved."""
        if dead := self._finder.find():
            raise TaskDied(
                f"{dead[0].describe()}\nFix the application. If the test expects this exception, catch it in the "
                "task, or await the task inside `with pytest.raises(...)`."
            )

    def describe_problems(self) -> list[str]:
        """Return the paragraphs for the report of a failed run."""
        dead = self._finder.find()
        paragraphs = [task.format_traceback() for task in distinct_tasks(dead)]
        if len(dead) > len(paragraphs):
            paragraphs.append(f"In all, {len(dead)} tasks died.")
        return [*paragraphs, *(f"Note: {text}" for text in self._outside_servers())]

    def _outside_servers(self) -> list[str]:
        return [explain_outside_servers(self._network.unreached)] if self._network.unreached else []

"""Describes what has kept a simulated application from its work: dead tasks, and limits of the simulation."""

from minikafka.check.check_impossible import CheckImpossible, suggest_fix_for_program_errors
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, explain_outside_servers

UNTESTED_THREADS = (
    "the application's import started a thread, which a simulated kill does not end; "
    f"if that thread handles records, {RUN_AS_PROGRAM}"
)


def describe_obstacles(run: ObservedRun) -> list[str]:
    """Return the remarks for a verdict."""
    servers = [explain_outside_servers(run.outside_servers)] if run.outside_servers else []
    return [*servers, *run.dead_tasks]


def refuse_for_obstacles(run: ObservedRun) -> None:
    """Raise `CheckImpossible` if an obstacle explains why a run without faults has no results."""
    if any(result.position.partition >= 0 and not result.looks_like_dead_letter for result in run.results):
        return
    if run.outside_servers:
        ends = [f"it ended: {reason}" for reason in exit_reasons(run)[:1]]
        raise CheckImpossible(explain_outside_servers(run.outside_servers), [*run.output, *run.dead_tasks, *ends])
    if run.dead_tasks:
        problem = f"without faults, {run.dead_tasks[0]}"
        if RUN_AS_PROGRAM not in problem:
            problem += f"; {suggest_fix_for_program_errors(run.dead_tasks[:1])}"
        raise CheckImpossible(problem, [*run.output, *run.dead_tasks])


def exit_reasons(run: ObservedRun) -> list[str]:
    """Return why the application has exited by itself, oldest reason first."""
    return [step.text for step in run.steps if step.kind == "stopped" and step.text]

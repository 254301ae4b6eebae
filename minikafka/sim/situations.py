"""`sim.sometimes`: situations that at least one run of a simulated test must reach."""

import ast
import asyncio
import inspect
import textwrap
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from minikafka.sim.engine.hosts import HOST
from minikafka.sim.engine.loop import SimLoop


def sometimes(condition: object, situation: str) -> None:
    """Require a situation to occur in at least one run of the test.

    A test can pass because its runs never reached the interesting situation. With this call,
    the test fails if `condition` was false in all runs of all seeds. Applications can call the
    function too; outside a simulation it has no effect.

    Args:
        condition: true if the situation has occurred.
        situation: a name for the failure message, such as "a rebalance during a commit".
    """
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        process = HOST.get(None)  # a function that anyio would run in a thread has a host, but sees no loop
        if process is None:
            return
        loop = process.host.network.loop
    if isinstance(loop, SimLoop):
        loop.situations[situation] = loop.situations.get(situation, False) or bool(condition)


def situations_declared_in(scenario: Callable[..., Any]) -> list[str]:
    """Return the situations that a scenario names in calls of `sometimes`.

    This reads the source, because a call that no run reaches leaves no other trace.
    """
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(scenario)))
    except OSError, SyntaxError:
        return []
    return [
        str(name.value)
        for call in ast.walk(tree)
        if isinstance(call, ast.Call) and ast.unparse(call.func).rpartition(".")[2] == sometimes.__name__
        for name in [*call.args[1:], *(keyword.value for keyword in call.keywords if keyword.arg == "situation")]
        if isinstance(name, ast.Constant)
    ]


def unreached_situations(named: Iterable[str], runs: Iterable[Mapping[str, bool]]) -> list[str]:
    """Return the situations that no run has reached, in the order of their names in the test."""
    reached = dict.fromkeys(named, False)
    for run in runs:
        for situation, was_reached in run.items():
            reached[situation] = reached.get(situation, False) or was_reached
    return [situation for situation, was_reached in reached.items() if not was_reached]

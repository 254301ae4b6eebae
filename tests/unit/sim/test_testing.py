"""`sim.test` creates a test function that runs many seeds and reports failures."""

import inspect
from typing import Any

import pytest

from minikafka import sim
from minikafka.sim.testing import SimTestFailed
from minikafka.system import join_shell_command
from tests.support import sim_scenarios

pytestmark = pytest.mark.slow
FILE = sim_scenarios.__file__


def simulation(test: Any) -> Any:
    """Return what the plugin talks to."""
    return test.simulation


def failure(test: Any, **options: object) -> str:
    """Return the message with which a simulated test fails."""
    with pytest.raises(SimTestFailed) as caught:
        simulation(test).assert_seeds_pass(**options)
    return str(caught.value)


def test_sim_test_decorator_returns_a_plain_function() -> None:
    """pytest sees no arguments, and the scenario's name, module and docstring."""
    made: Any = sim_scenarios.passes
    assert inspect.isfunction(made)
    assert not inspect.iscoroutinefunction(made)
    assert not inspect.signature(made).parameters
    assert made.__qualname__ == "passes"
    assert made.__module__ == sim_scenarios.__name__
    assert made.__doc__ == "Pass, if the cluster has the options of the decorator."


@pytest.mark.realtime
def test_sim_test_passes_if_all_seeds_pass() -> None:
    sim_scenarios.passes()


@pytest.mark.realtime
def test_failing_seed_is_reported_with_a_replay_command() -> None:
    message = failure(sim_scenarios.evens_only)
    first, again, versions, replayed, *rest = message.splitlines()
    seed = 1 if first.startswith("seed 1:") else 3  # of four seeds the odd ones fail
    assert first == f"seed {seed}: violation:error:AssertionError"
    assert again == f"replay with: pytest {join_shell_command([f'{FILE}::evens_only'])} --sim-seed={seed}"
    assert versions.startswith("versions: python 3.")
    assert replayed == "replayed: identical"
    text = "\n".join(rest)
    assert f"AssertionError: {seed} is odd" in text
    assert "about to look at" not in text
    assert rest[-1] == "For the last requests and faults, add --sim-timeline=80."


@pytest.mark.realtime
def test_failure_message_includes_the_timeline_on_request() -> None:
    """It ends with the notes of the scenario, and the state of the cluster follows."""
    message = failure(sim_scenarios.evens_only, seed=1, timeline_lines=3)
    assert "NOTE about to look at seed 1" in message
    assert "tasks that wait:" in message
    assert "--sim-timeline" not in message


@pytest.mark.realtime
def test_seed_count_can_be_overridden() -> None:
    """One seed, the even 0, passes where the decorator's four do not."""
    simulation(sim_scenarios.evens_only).assert_seeds_pass(seeds=1)


def test_sim_test_accepts_a_list_of_seeds() -> None:
    """A list runs these seeds only; in this process the first of them runs."""

    @sim.test(seeds=[4, 7], brokers=1)
    async def local(s: sim.Simulation) -> None:
        raise LookupError(s.seed)

    assert simulation(local).seeds == [4, 7]
    with pytest.raises(LookupError, match="4"):
        simulation(local).assert_seed_passes_in_process()


@pytest.mark.realtime
def test_nondeterminism_is_reported_with_the_first_differing_event(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LEAK", "process ")
    message = failure(sim_scenarios.leaks)
    assert "replayed: NOT the same run" in message
    assert "the two replays part at event" in message
    assert message.count("note process ") >= 2


def test_in_process_simulation_reraises_the_scenarios_exception_with_a_replay_note() -> None:
    """A debugger ends up in the scenario; the message is a note of the exception."""
    checked = simulation(sim_scenarios.evens_only)
    checked.assert_seed_passes_in_process(seed=2)
    with pytest.raises(AssertionError, match="3 is odd") as caught:
        checked.assert_seed_passes_in_process(seed=3, test_id="tests/a b.py::test_x")
    assert caught.traceback[-1].name == "evens_only"
    (note,) = caught.value.__notes__
    assert "seed 3: violation:error:AssertionError" in note
    assert "replay with: pytest 'tests/a b.py::test_x' --sim-seed=3" in note
    assert "not replayed" in note


def test_scenario_that_no_worker_can_import_is_refused() -> None:
    """A scenario that is local to a function is refused, because workers cannot import it."""

    @sim.test(seeds=1)
    async def local(s: sim.Simulation) -> None: ...

    with pytest.raises(ValueError, match="defined in a function"):
        local()


def test_pytest_does_not_collect_the_decorator_as_a_test() -> None:
    assert not getattr(sim.test, "__test__", True)


@pytest.mark.realtime
def test_sim_test_fails_if_a_condition_expected_in_some_run_holds_in_none() -> None:
    """A call that no run executes counts, too; a single seed is a replay and need not reach it."""
    assert failure(sim_scenarios.reaches_some) == (
        "none of 2 runs reached: a high seed, a late minute. Run more seeds, or make the scenario reach it more often."
    )
    simulation(sim_scenarios.reaches_some).assert_seeds_pass(seed=0)
    sim.sometimes(False, "outside a simulation")

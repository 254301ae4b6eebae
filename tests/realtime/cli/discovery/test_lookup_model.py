"""In drawn sequences of starts, edits and commands, no command guesses among a project's clusters."""

from collections import Counter
from contextlib import contextmanager

import pytest

from tests.house.tree import ROOT
from tests.support.lookup_machines import MachineWithoutProcesses, MachineWithProcesses, shell_for
from tests.support.lookup_model import Command, Day, Model, Outcome, ProjectFile, Up, broken_rule
from tests.support.projects import private_network


@contextmanager
def days_with_processes(folder):
    """Yield a function that runs one day with real commands."""
    with private_network() as network, shell_for(ROOT, network, folder / "state") as shell:

        def run_day(seed):
            with MachineWithProcesses(folder / f"day-{seed}", shell).running() as machine:
                day = Day(seed, machine)
                day.run(steps=4)
            return day

        yield run_day


def assert_no_rule_is_broken(seed, day):
    assert not day.problems, f"seed {seed}: {day.problems[0][0]}, after:\n{day.problems[0][1]}"


@pytest.mark.long
@pytest.mark.parametrize("count", [60, pytest.param(2_000, marks=[pytest.mark.nightly, pytest.mark.timeout(3600)])])
def test_lookup_keeps_the_rules_of_the_model(count, tmp_path):
    seen = Counter()
    for seed in range(count):
        with MachineWithoutProcesses(tmp_path / str(seed)).running() as machine:
            day = Day(seed, machine)
            day.run(steps=7)
        assert_no_rule_is_broken(seed, day)
        seen += day.seen
    print(seen)
    assert seen["a change fails with 2 candidates"]
    assert seen["a command reaches a script's cluster"]


@pytest.mark.long
@pytest.mark.parametrize(
    "seeds",
    [range(3), *(pytest.param(range(first, first + 10), marks=pytest.mark.nightly) for first in range(3, 103, 10))],
    ids=lambda seeds: f"{seeds.start}:{seeds.stop}",
)
def test_commands_keep_the_rules_of_the_model(seeds, tmp_path):
    with days_with_processes(tmp_path) as run_day:
        for seed in seeds:
            assert_no_rule_is_broken(seed, run_day(seed))


def test_model_accepts_only_the_outcomes_that_the_manual_describes():
    file = ProjectFile(29092, 9080)
    declared = Up("declared", "shop", "shop", False, True, file, [], {"brokers": 29092, "http": 9080})
    script = Up("script", "shop", "shop", False, False, ProjectFile(None, None), [], {"brokers": 9092, "http": 8080})
    model = Model({"shop": file, "shop-worktree": file}, [declared, script])
    refused = Outcome(None, frozenset(model.clusters))

    def accepted(folder, changes):
        outcomes = (Outcome(declared), Outcome(script), Outcome(None), refused)
        return [each for each in outcomes if not broken_rule(model, Command(folder, "brokers", changes), each)]

    assert accepted("shop/tests", changes=False) == [Outcome(declared)]
    assert accepted("shop/tests", changes=True) == [refused]
    assert accepted("shop-worktree", changes=False) == [Outcome(declared)]
    assert accepted("shop-worktree", changes=True) == [Outcome(None), refused]

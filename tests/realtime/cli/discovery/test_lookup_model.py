"""In drawn sequences of starts, edits and commands, no command guesses among a project's clusters."""

from __future__ import annotations

from collections import Counter
from contextlib import ExitStack, contextmanager

import pytest

from tests.house.tree import ROOT
from tests.release.releases import extract_package
from tests.support.lookup_machines import MachineWithoutProcesses, MachineWithProcesses, shell_for
from tests.support.lookup_model import Day
from tests.support.projects import private_network

RELEASES = ("0.7.0", "0.8.0")


@contextmanager
def days_with_processes(folder, codes):
    """Yield a function that runs one day on the first of these packages, beside the others."""
    with ExitStack() as stack:
        homes = [folder / f"user-{index}" for index in range(len(codes))]
        shells = [
            stack.enter_context(shell_for(code, stack.enter_context(private_network()), home / "state"))
            for code, home in zip(codes, homes, strict=True)
        ]

        def run_day(seed):
            with ExitStack() as machines:
                machine, *releases = (
                    machines.enter_context(MachineWithProcesses(home / f"day-{seed}", shell).running())
                    for home, shell in zip(homes, shells, strict=True)
                )
                day = Day(seed, machine, releases)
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
    assert seen["a change fails, unlike 0.7.0, unlike 0.8.0"]
    assert seen["a change succeeds, unlike 0.8.0"]


@pytest.mark.long
def test_commands_keep_the_rules_of_the_model(tmp_path):
    with days_with_processes(tmp_path, [ROOT]) as run_day:
        for seed in range(3):
            assert_no_rule_is_broken(seed, run_day(seed))


@pytest.mark.nightly
@pytest.mark.parametrize("first_seed", range(0, 100, 10))
def test_cluster_lookup_model_matches_this_code_and_releases_0_7_and_0_8(first_seed, tmp_path):
    with days_with_processes(tmp_path, [ROOT, *(extract_package(each, tmp_path) for each in RELEASES)]) as run_day:
        for seed in range(first_seed, first_seed + 10):
            assert_no_rule_is_broken(seed, run_day(seed))


@pytest.mark.nightly
def test_model_finds_the_faults_of_0_8_0(tmp_path):
    missing = {
        "a command misses the cluster that a release reaches",
        "a change guesses between two clusters of the project",
        "a repeated up changes its verdict",
    }
    with days_with_processes(tmp_path, [extract_package("0.8.0", tmp_path)]) as run_day:
        for seed in range(100):
            missing -= {rule for rule, _ in run_day(seed).problems}
            if not missing:
                return
    pytest.fail(f"the model has not found: {missing}")

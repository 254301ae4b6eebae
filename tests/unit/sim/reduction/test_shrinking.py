"""A failing run becomes a test with few faults, which fails alike."""

import importlib.util
import sys
from pathlib import Path
from typing import Any

import pytest

from minikafka.sim.reduction.candidate_runs import Budget
from minikafka.sim.reduction.shrinking import NotRepeated, shrink_failing_run
from minikafka.sim.reduction.written_test import GeneratedTest
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.sim.testing import SimTestFailed
from tests.support import sim_scenarios

pytestmark = [pytest.mark.realtime, pytest.mark.slow]


def report(job: Job, seed: int) -> Report:
    """Run one seed."""
    (found,) = run_seeds(job, [seed], jobs=1)
    return found


def written_test(file: Path) -> Any:
    """Return the test in a written file."""
    name = f"written_{file.stem}"
    spec = importlib.util.spec_from_file_location(name, file)
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    (test,) = (each for each in vars(module) if each.startswith("test_"))
    return vars(module)[test]


def without_bug(source: str) -> str:
    """Return a written test whose scenario runs without its planted bug."""
    return source.replace("original.simulation.scenario(s)", "original.simulation.scenario(s, bug=None)")


def test_shrinking_keeps_only_the_fault_that_makes_the_test_fail(tmp_path: Path) -> None:
    """The planted bug shows after a power loss. Without the bug, the written test passes."""
    file = tmp_path / "test_written.py"
    scenario: Any = sim_scenarios.keeps_torn_batches
    with pytest.raises(SimTestFailed) as caught:
        scenario.simulation.assert_seeds_pass(shrink_s=600, write_to=str(file))
    text = str(caught.value).rpartition("Shrunk from 9 faults to 1")[2]
    assert "broker 1 lost power" in text
    assert f"pytest {file}" in text
    with pytest.raises(SimTestFailed, match="violation:S2"):
        written_test(file)()
    file.write_text(without_bug(file.read_text()))
    written_test(file)()


@pytest.mark.long
def test_shrinking_limited_to_four_runs_gives_the_same_test_serially_and_in_parallel() -> None:
    scenario: Any = sim_scenarios.keeps_torn_batches
    job = scenario.simulation.build_worker_job()
    failed = report(job, 73)
    options = {"brokers": 1, "topics": {"orders": 1}, "random_faults": False}
    place = sim_scenarios.__name__, "keeps_torn_batches"
    frame = GeneratedTest(73, options, (), scenario=place)
    one, other = (shrink_failing_run(job, failed, frame, budget=Budget(600, runs=4), jobs=jobs) for jobs in (1, 2))
    assert not one.is_complete
    assert one.runs == other.runs == 4
    assert one.test == other.test


def test_shrinking_reports_a_failure_that_it_cannot_reproduce() -> None:
    job = Job("tests.support.trial_targets:steady", {"bad": [7]})
    with pytest.raises(NotRepeated, match="seed 7 does not fail in the same way"):
        shrink_failing_run(
            job, report(job, 7), GeneratedTest(7, {"brokers": 1}, (), (sim_scenarios.__name__, "passes"))
        )


@pytest.mark.nightly
@pytest.mark.timeout(1_200)
def test_shrinking_reduces_hundreds_of_faults_to_five(tmp_path: Path) -> None:
    """Of 236 faults, the test keeps the few that matter, in a short file that fails alike."""
    file = tmp_path / "test_written.py"
    scenario: Any = sim_scenarios.commits_on_restart
    with pytest.raises(SimTestFailed, match=r"Shrunk from 236 faults to [1-5] in"):
        scenario.simulation.assert_seeds_pass(shrink_s=1_000, write_to=str(file))
    assert len(file.read_text().splitlines()) <= 60
    with pytest.raises(SimTestFailed, match="violation:R7"):
        written_test(file)()
    file.write_text(without_bug(file.read_text()))
    written_test(file)()

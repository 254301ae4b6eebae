"""Without `fork`, seeds have the same reports, and their processes end with the runner."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from minikafka import system
from minikafka.sim.runner.job import Job, JobRefused, Report
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"
HANGS = """
import sys, time
def run(seed, trace_file=None):
    print("running", file=sys.stderr, flush=True)
    time.sleep(600)
"""
RUNNER = """
import os, sys, threading
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds
threading.Thread(target=next, args=[run_seeds(Job("hangs:run"), [1])]).start()
sys.stdin.read()
os._exit(0)
"""


@pytest.fixture(autouse=True)
def _without_fork(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MINIKAFKA_NO_FORK", "1")
    monkeypatch.delattr(os, "fork", raising=False)


def reports(target: str, *seeds: int, processor_limit_s: float = 120) -> dict[int, Report]:
    """Return the report of each seed."""
    found = run_seeds(Job(f"{TARGETS}:{target}"), seeds, jobs=2, processor_limit_s=processor_limit_s)
    return {report.seed: report for report in found}


@pytest.mark.long
def test_each_seed_starts_from_the_same_state() -> None:
    """A counter of the module is one in every run, and a set of strings has one order."""
    found = reports("counting", 5, 3, 1 << 80)
    assert sorted(found) == [3, 5, 1 << 80]
    (state,) = {report.hash for report in found.values()}
    assert state.startswith("1 ")


@pytest.mark.long
def test_seed_process_that_exits_or_raises_is_reported() -> None:
    """The other seeds go on."""
    found = reports("crashing", 3, 4, 5)
    assert (found[3].violations, found[3].text[-11:]) == (["crash"], "exit code 7")
    assert found[4].violations == ["error:LookupError"]
    assert found[5].ok


@pytest.mark.long
def test_timed_out_run_reports_its_stack() -> None:
    """The process gets the time to report its stack before it is killed."""
    (found,) = reports("busy", 0, processor_limit_s=0.2).values()
    assert found.violations == ["wall-clock"]
    assert "in busy" in found.text


@pytest.mark.long
def test_unresponsive_run_is_killed(tmp_path: Path) -> None:
    """A regular expression or a sum in C holds the interpreter."""
    file = tmp_path / "deaf.py"
    file.write_text("def run(seed, trace_file): sum(range(1 << 60))\n")
    (found,) = run_seeds(Job("deaf:run", file=str(file)), [0], processor_limit_s=0.1)
    assert (found.violations, found.text[-6:]) == (["wall-clock"], "killed")


def test_target_stdout_is_redirected_to_stderr(capfd: pytest.CaptureFixture[str]) -> None:
    assert reports("prints", 0)[0].hash == "''"
    printed = capfd.readouterr()
    assert (printed.out, "seed 0 says hello" in printed.err) == ("", True)


@pytest.mark.long
def test_run_seeds_raises_for_invalid_options_or_a_module_that_exits_on_import(tmp_path: Path) -> None:
    """For wrong options, and for a module that ends the process."""
    job = Job(f"{TARGETS}:steady", {"taste": "sour"}, check=f"{TARGETS}:check_taste")
    with pytest.raises(JobRefused, match=r"^no taste 'sour'$"):
        next(run_seeds(job, [1]))
    (tmp_path / "deadly.py").write_text("import os\nos._exit(3)\n")
    with pytest.raises(WorkerFailed, match="exit code 3"):
        next(run_seeds(Job("deadly:f", file=str(tmp_path / "deadly.py")), [1]))


@pytest.mark.long
def test_seed_process_exits_with_the_runner(tmp_path: Path) -> None:
    """The pipe of both processes ends only if the seed's process has ended, too."""
    (tmp_path / "hangs.py").write_text(HANGS)
    family, pipes = system.ProcessFamily(), dict.fromkeys(("stdin", "stderr"), subprocess.PIPE)
    command = [sys.executable, "-c", RUNNER]
    with family.start(command, os.environ, cwd=tmp_path, text=True, **pipes) as runner:
        try:
            assert runner.stderr is not None
            assert runner.stderr.readline() == "running\n"
            assert runner.communicate(timeout=300)[1] == ""
        finally:
            family.close()

"""The commands give the same results if a Dask worker dies, and say so if the scheduler does."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
import pytest

from minikafka.system import ProcessFamily, is_alive
from tests.house.tree import ROOT
from tests.support.dask_cluster import DaskProcesses, dask_processes

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.long]

PROGRAM = str(ROOT / "tests" / "support" / "program_with_mistake.py")
CHECK = ["check", "--topic=orders", "--episode=kill-after-commit", "--json"]
CHECK += ["--before=mkdir shop{run}", "--after=rmdir shop{run}"]
TRIALS = ["sweep", "--seeds=0:4", "--seconds=5"]
BENCH = ["bench", "run", "acks.toml", "--virtual"]
EXPERIMENT = """
seconds = 30
producers = [{ topic = "orders", rate = 20 }]
topics.orders.partitions = 1
sweep."producers.config.acks" = ["1", "all"]
"""
WAIT_S = 120


@pytest.fixture
def dask(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DaskProcesses]:
    with dask_processes(tmp_path_factory.mktemp("dask")) as processes:
        yield processes


@pytest.fixture(autouse=True)
def experiment_file(tmp_path: Path) -> None:
    (tmp_path / "acks.toml").write_text(EXPERIMENT)


def wait_for(condition: Callable[[], object]) -> None:
    """Poll, because no event reports the start or the exit of a worker's descendant."""
    end_s = time.monotonic() + WAIT_S
    while not condition():
        assert time.monotonic() < end_s
        time.sleep(0.05)


def busy_workers(dask: DaskProcesses, module: str) -> dict[subprocess.Popen[bytes], list[psutil.Process]]:
    """Return the workers that have started a module, each with all its descendants."""
    busy = {}
    for worker in dask.workers:
        with ProcessFamily.suppress_exited_process_errors():
            descendants = psutil.Process(worker.pid).children(recursive=True)
            if any(module in " ".join(process.cmdline()) for process in descendants):
                busy[worker] = descendants
    return busy


def run_and_kill(
    dask: DaskProcesses, arguments: list[str], module: str, folder: Path, *, kills_scheduler: bool = False
) -> tuple[int, str, str]:
    """Kill a busy worker or the scheduler during a command, and wait for that worker's descendants to exit."""
    program = "tests.trials" if arguments is TRIALS else "minikafka"
    command = [sys.executable, "-m", program, *arguments, "--engine", "dask", "--scheduler", dask.address]
    if arguments is CHECK:
        command += ["--", sys.executable, PROGRAM, "commit-first"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            busy: dict[subprocess.Popen[bytes], list[psutil.Process]] = {}
            wait_for(lambda: busy.update(busy_workers(dask, module)) or busy)
            worker, descendants = busy.popitem()
            (dask.scheduler if kills_scheduler else worker).kill()
            output, errors = process.communicate(timeout=WAIT_S)
        finally:
            process.kill()
    wait_for(lambda: not any(map(is_alive, descendants)))
    return process.returncode, output, errors


@pytest.mark.costly
def test_check_keeps_its_verdict_and_cleans_up_if_a_worker_is_killed(dask: DaskProcesses, tmp_path: Path) -> None:
    code, output, errors = run_and_kill(dask, CHECK, PROGRAM, tmp_path)
    assert code == 1, errors
    assert [finding["kind"] for finding in json.loads(output)["findings"]] == ["lost"]
    assert not list(tmp_path.glob("shop*"))


@pytest.mark.costly
def test_trials_run_all_seeds_if_a_worker_is_killed(dask: DaskProcesses, tmp_path: Path) -> None:
    code, output, errors = run_and_kill(dask, TRIALS, "minikafka.sim.runner", tmp_path)
    assert code == 0, errors
    assert output.startswith("trials seeds=4 ok=4 violations=0")


@pytest.mark.costly
def test_experiment_has_the_local_results_if_a_worker_is_killed(dask: DaskProcesses, tmp_path: Path) -> None:
    local = subprocess.check_output([sys.executable, "-m", "minikafka", *BENCH], cwd=tmp_path, text=True)
    assert run_and_kill(dask, BENCH, "minikafka.sim.runner", tmp_path)[:2] == (0, local)


@pytest.mark.parametrize(
    ("arguments", "module"),
    [(CHECK, PROGRAM), (TRIALS, "minikafka.sim.runner"), (BENCH, "minikafka.sim.runner")],
    ids=["check", "trials", "bench"],
)
@pytest.mark.sampled(3)
def test_error_names_a_scheduler_that_has_died(
    arguments: list[str], module: str, dask: DaskProcesses, tmp_path: Path
) -> None:
    code, _, errors = run_and_kill(dask, arguments, module, tmp_path, kills_scheduler=True)
    assert code != 0
    assert f"the Dask scheduler at {dask.address} is gone" in errors
    assert "same versions" not in errors
    assert "Traceback" not in errors

"""A Dask cluster gives the verdicts of one machine."""

import logging
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from minikafka.check.simulated import application_check
from minikafka.cli import main
from minikafka.sim.runner import dask_seeds
from minikafka.sim.runner.dask_seeds import run_seeds_on_dask
from minikafka.sim.runner.job import Job, JobRefused
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds
from tests.house.tree import ROOT
from tests.support.dask_cluster import ignore_sockets_of_dask, local_dask
from tests.trials.command_line import main as trials_main

pytestmark = [pytest.mark.realtime, ignore_sockets_of_dask]

pytest.importorskip("distributed", reason="Dask is not installed")

TARGETS = "tests.support.trial_targets"
QUICK = Job(
    f"{TARGETS}:quick_trial", {"seconds": 1, "profile": "calm", "mutate": None}, check=f"{TARGETS}:check_quick_trial"
)


@pytest.fixture(scope="module")
def scheduler(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Return the address of a cluster on this machine, with files of its own."""
    with local_dask(tmp_path_factory.mktemp("dask")) as address:
        yield address


@pytest.mark.long
def test_dask_reports_equal_local_reports(scheduler: str) -> None:
    def reports(found):
        return sorted((report.seed, report.hash, report.verdict) for report in found)

    job = Job(f"{TARGETS}:steady", {"bad": [3, 5]})
    here = reports(run_seeds(job, range(8)))
    assert reports(run_seeds_on_dask(job, range(8), scheduler)) == here
    assert [seed for seed, _, verdict in here if verdict != "ok"] == [3, 5]


@pytest.mark.parametrize("scheme", ["", "tcp://"])
def test_scheduler_address_works_with_and_without_a_scheme(scheduler: str, scheme: str) -> None:
    with dask_seeds.connect_to_dask(scheme + scheduler.removeprefix("tcp://")) as cluster:
        assert cluster.threads == 2


def test_write_on_a_lost_connection_to_the_scheduler_logs_no_traceback(
    scheduler: str, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A scheduler that dies rarely hits the moment between the queueing of a message and its write."""
    caplog.set_level(logging.INFO, "distributed.batched")
    monkeypatch.setattr(logging.getLogger("distributed.batched"), "handlers", [caplog.handler])

    async def lose_connection_before_write(stream):
        stream.send({"op": "heartbeat-client"})
        stream.comm.abort()
        await stream.stopped.wait()

    with dask_seeds.connect_to_dask(scheduler) as cluster:
        cluster.client.sync(lose_connection_before_write, cluster.client.scheduler_comm)
    assert not [record for record in caplog.records if record.name == "distributed.batched"]


@pytest.mark.long
def test_trials_command_runs_on_dask(scheduler: str, capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["sweep", "--seeds", "0:2", "--seconds", "1", "--profile", "calm"]
    assert trials_main([*arguments, "--engine", "dask", "--scheduler", scheduler]) == 0
    assert capsys.readouterr().out.startswith("trials seeds=2 ok=2 violations=0")


@pytest.mark.parametrize("application", ["shop:main", "shop:reader", "shop:clean"])
@pytest.mark.long
def test_check_command_prints_the_same_report_on_dask_and_locally(
    application: str, scheduler: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It also ends after the same run, and tries the same settings."""
    monkeypatch.setattr(application_check, "TRIAL", "tests.support.check_targets")
    monkeypatch.setattr(application_check, "CLIENTS", "json")
    arguments = ["check", application, "--runs", "40", "--json"]
    code = main(arguments)
    here = capsys.readouterr().out
    assert '"runs": ' in here
    assert main([*arguments, "--engine", "dask", "--scheduler", scheduler]) == code
    assert capsys.readouterr().out == here


@pytest.mark.long
def test_invalid_job_is_rejected_on_dask(scheduler: str) -> None:
    wrong = Job(QUICK.target, {**QUICK.options, "profile": "none"}, check=QUICK.check)
    with pytest.raises(JobRefused):
        list(run_seeds_on_dask(wrong, range(2), scheduler))
    with pytest.raises(WorkerFailed, match="no_such_module"):
        list(run_seeds_on_dask(Job("no_such_module:run"), range(2), scheduler))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--engine", "spark"], "--engine must be local or dask, not 'spark'"),
        (["--engine", "dask"], "add --scheduler HOST:PORT"),
        (["--engine", "local", "--scheduler", "a:1"], "--scheduler needs --engine dask"),
        (["--scheduler", "nowhere"], "--scheduler must look like HOST:PORT, not 'nowhere'"),
    ],
)
def test_invalid_engine_or_scheduler_option_fails_with_a_message_saying_what_to_fix(
    options: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert trials_main(["sweep", "--seeds", "0:1", *options]) != 0
    assert message in capsys.readouterr().err


@pytest.mark.long
def test_error_names_an_unreachable_dask_scheduler(capsys: pytest.CaptureFixture[str]) -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{bound.getsockname()[1]}"
        assert trials_main(["sweep", "--seeds", "0:1", "--scheduler", address]) != 0
    message = capsys.readouterr().err
    assert f"no Dask scheduler answers at {address}" in message
    assert "Timed out trying to connect" in message


@pytest.mark.long
def test_command_times_out_if_the_dask_scheduler_accepts_but_never_responds() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"127.0.0.1:{server.getsockname()[1]}"
        command = [sys.executable, "-m", "tests.trials", "sweep", "--seeds", "0:1", "--scheduler", address]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode != 0
    assert f"no Dask scheduler answers at {address}: the server accepts connections" in done.stderr


@pytest.mark.long
def test_check_command_on_dask_finds_records_lost_by_an_external_program(
    scheduler: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """A worker starts the cluster and the processes of each run."""
    program = [sys.executable, str(ROOT / "tests/support/program_with_mistake.py"), "commit-first"]
    arguments = ["check", "--topic", "orders", "--seed", "0", "--scheduler", scheduler]
    assert main([*arguments, "--", *program]) == 1
    assert "Lost: order-" in capsys.readouterr().out


def test_dask_jobs_from_different_checkouts_each_run_their_own_code(
    scheduler: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two checkouts have a module of the same name, and a worker runs the jobs of both."""
    for name in ("first", "second"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "same_name.py").write_text(
            "from minikafka.sim.runner.job import Report\n"
            f"def run(seed, trace_file=None): return Report(seed, text={name!r})\n"
        )
        before = list(sys.path)
        path = [str(tmp_path / name), *dask_seeds._caller_import_paths()]
        with monkeypatch.context() as patch:
            patch.setattr(dask_seeds, "_caller_import_paths", lambda path=path: path)
            (report,) = run_seeds_on_dask(Job("same_name:run"), [0], scheduler)
        assert (report.text, sys.path) == (name, before)


def test_job_fails_after_losing_its_last_dask_worker(monkeypatch: pytest.MonkeyPatch) -> None:
    """The job waits `RETURN_S` for another worker. Dask itself would wait forever."""
    now_s = 0.0
    monkeypatch.setattr(dask_seeds, "time", SimpleNamespace(monotonic=lambda: now_s))
    workers = {"one": 2}
    cluster = dask_seeds.DaskCluster(SimpleNamespace(nthreads=lambda: workers), "a:1")
    workers.clear()
    now_s = dask_seeds.RETURN_S
    cluster.raise_if_no_workers()
    now_s += 1
    with pytest.raises(WorkerFailed, match="has lost its last worker"):
        cluster.raise_if_no_workers()

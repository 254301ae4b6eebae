"""Every seed starts from the same state, and whatever becomes of it, there is a report."""

import contextlib
import os
import resource
import socket
import threading
from importlib import import_module

import pytest

from minikafka import system
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.sim.runner.template import get_or_start_fork_server

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"


def reports(target: str, seeds: range, *, jobs: int = 2, processor_limit_s: float = 15) -> dict[int, Report]:
    """Return the report of each seed."""
    job = Job(f"{TARGETS}:{target}")
    found = run_seeds(job, seeds, jobs=jobs, processor_limit_s=processor_limit_s)
    return {report.seed: report for report in found}


def test_seeds_do_not_share_module_state() -> None:
    hashes = {report.hash for report in reports("counting", range(6)).values()}
    assert len(hashes) == 1
    assert hashes.pop().startswith("1 ")


def test_object_addresses_do_not_depend_on_earlier_seeds() -> None:
    among = reports("by_address", range(30), jobs=3)
    assert len({report.hash for report in among.values()}) == 1


def test_worker_locates_random_number_generators_before_running_any_seed() -> None:
    """A search looks through all objects, which takes longer than many a run."""
    import_module("minikafka.sim.scenario")  # so that the template has searched, too
    assert reports("finds_generators", range(1))[0].hash == "True"


def test_runs_see_current_environment_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    """A variable that a test sets reaches the run. It does not cost another import."""
    template = get_or_start_fork_server()
    for value in ("hello", "héllo"):
        monkeypatch.setenv("GREETING", value)
        assert reports("greeting", range(1))[0].hash == value
    monkeypatch.delenv("GREETING")
    assert reports("greeting", range(1))[0].hash == "none"
    assert get_or_start_fork_server() is template


def test_runner_with_thousands_of_open_files_runs_seeds() -> None:
    """`select` would refuse its descriptors, which are above 1,023."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < 2_000:
        pytest.skip(f"a process may open only {hard} files here")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, 2_000), hard))
    try:
        with contextlib.ExitStack() as files:
            for _ in range(1_100):
                files.enter_context(open(os.devnull, "rb"))
            assert reports("greeting", range(2)).keys() == {0, 1}
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def test_sent_file_descriptor_stays_open_until_it_is_received(monkeypatch: pytest.MonkeyPatch) -> None:
    """macOS can lose a descriptor that its sender closes earlier. Here each one arrives late."""
    send, timers, closed = system.send_descriptors, [], []

    def send_late(channel: socket.socket, descriptors: list[int]) -> None:
        before = [os.fstat(each) for each in descriptors]

        def arrive() -> None:
            try:
                assert all(map(os.path.samestat, before, map(os.fstat, descriptors), strict=False))
                send(channel, descriptors)
            except AssertionError, OSError:
                closed.append(descriptors)
                channel.shutdown(socket.SHUT_RDWR)

        timers.append(threading.Timer(0.05, arrive))
        timers[-1].start()

    monkeypatch.setattr(system, "send_descriptors", send_late)
    assert [each.verdict for each in reports("steady", range(2), jobs=1).values()] == ["ok"] * 2
    assert (len(timers), closed) == (3, [])


def test_crashed_seed_is_reported_and_other_seeds_continue() -> None:
    found = reports("crashing", range(6), jobs=2)
    assert sorted(found) == [0, 1, 2, 3, 4, 5]
    assert [found[seed].verdict for seed in (0, 1, 5)] == ["ok"] * 3
    assert found[2].violations == ["crash"]
    assert "killed by SIGKILL" in found[2].text
    assert found[3].violations == ["crash"]
    assert "exit code 7" in found[3].text
    assert found[4].violations == ["error:LookupError"]
    assert 'raise LookupError("lost")' in found[4].text


@pytest.mark.parametrize(("target", "line"), [("stuck", "signal.pause()"), ("busy", "sum(range(1_000))")])
def test_timed_out_run_reports_its_current_line(target: str, line: str) -> None:
    found = reports(target, range(1), processor_limit_s=0.2)[0]
    assert found.violations == ["wall-clock"]
    assert "not done within 0.2 s of processor time" in found.text
    assert line in found.text


@pytest.mark.long
def test_time_limit_counts_processor_time_and_not_waiting() -> None:
    found = reports("slow", range(1), processor_limit_s=2)[0]
    assert found.verdict == "ok"


@pytest.mark.long
def test_run_that_ignores_signals_is_killed() -> None:
    found = reports("deaf", range(1), processor_limit_s=0.2)[0]
    assert found.violations == ["wall-clock"]
    assert "killed" in found.text


@pytest.mark.long
def test_target_stdout_is_redirected_to_stderr(
    capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    found = reports("prints", range(2), jobs=1)
    assert {seed: report.hash for seed, report in found.items()} == {0: "''", 1: "''"}
    printed = capfd.readouterr()
    assert printed.out == ""
    assert "seed 0 says hello" in printed.err
    assert "seed 1 says hello" in printed.err

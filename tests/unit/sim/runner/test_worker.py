"""Every seed starts from the same state, and whatever becomes of it, there is a report."""

from __future__ import annotations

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
from minikafka.sim.runner.template import current_template

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"


def reports(
    target: str, seeds: range, *, jobs: int = 2, wall_limit_s: float = 15
) -> dict[int, Report]:
    """Return the report of each seed."""
    job = Job(f"{TARGETS}:{target}")
    found = run_seeds(job, seeds, jobs=jobs, wall_limit_s=wall_limit_s)
    return {report.seed: report for report in found}


def test_no_seed_sees_what_another_did() -> None:
    """A counter of the module stands at one in every run."""
    hashes = {report.hash for report in reports("counting", range(6)).values()}
    assert len(hashes) == 1
    assert hashes.pop().startswith("1 ")


def test_seed_among_others_has_the_history_of_a_seed_alone() -> None:
    """Every child has the same history, down to the order of a set of objects by address."""
    among = reports("by_address", range(30), jobs=3)
    assert len({report.hash for report in among.values()}) == 1


def test_worker_searches_for_generators_so_that_no_run_does() -> None:
    """A search looks through all objects, which takes longer than many a run."""
    import_module("minikafka.sim.scenario")  # so that the template has searched, too
    assert reports("finds_generators", range(1))[0].hash == "True"


def test_runs_have_the_present_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """A variable that a test sets reaches the run. It does not cost another import."""
    template = current_template()
    for value in ("hello", "héllo"):
        monkeypatch.setenv("GREETING", value)
        assert reports("greeting", range(1))[0].hash == value
    monkeypatch.delenv("GREETING")
    assert reports("greeting", range(1))[0].hash == "none"
    assert current_template() is template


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


def test_descriptor_stays_open_until_it_has_arrived(monkeypatch: pytest.MonkeyPatch) -> None:
    """macOS can lose a descriptor that its sender closes earlier. Here each one arrives late."""
    send, timers, closed = system.send_descriptors, [], []

    def send_late(channel: socket.socket, descriptors: list[int]) -> None:
        before = [os.fstat(each) for each in descriptors]

        def arrive() -> None:
            try:
                assert all(map(os.path.samestat, before, map(os.fstat, descriptors)))
                send(channel, descriptors)
            except (AssertionError, OSError):
                closed.append(descriptors)
                channel.shutdown(socket.SHUT_RDWR)

        timers.append(threading.Timer(0.05, arrive))
        timers[-1].start()

    monkeypatch.setattr(system, "send_descriptors", send_late)
    assert [each.verdict for each in reports("steady", range(2), jobs=1).values()] == ["ok"] * 2
    assert (len(timers), closed) == (3, [])


def test_crash_is_reported_and_the_others_go_on() -> None:
    """A signal, an early exit and an exception are told apart; nobody else is the worse for it."""
    found = reports("crashing", range(6), jobs=2)
    assert sorted(found) == [0, 1, 2, 3, 4, 5]
    assert [found[seed].verdict for seed in (0, 1, 5)] == ["ok"] * 3
    assert found[2].violations == ["crash"]
    assert "killed by SIGKILL" in found[2].text
    assert found[3].violations == ["crash"]
    assert "exit code 7" in found[3].text
    assert found[4].violations == ["error:LookupError"]
    assert 'raise LookupError("lost")' in found[4].text


@pytest.mark.parametrize(
    ("target", "line"), [("stuck", "signal.pause()"), ("busy", "sum(range(1_000))")]
)
def test_run_past_its_time_says_where_it_was(target: str, line: str) -> None:
    """The report of a run that does not end has the line at which it stood."""
    found = reports(target, range(1), wall_limit_s=0.2)[0]
    assert found.violations == ["wall-clock"]
    assert "not done within 0.2 s of processor time" in found.text
    assert line in found.text


def test_time_in_which_the_machine_does_something_else_is_not_counted() -> None:
    """A run that waits for a processor longer than its limit is a sound one."""
    found = reports("slow", range(1), wall_limit_s=2)[0]
    assert found.verdict == "ok"


def test_run_that_does_not_hear_is_killed() -> None:
    """A run that hangs where no signal is handled ends all the same."""
    found = reports("deaf", range(1), wall_limit_s=0.2)[0]
    assert found.violations == ["wall-clock"]
    assert "killed" in found.text


def test_prints_of_the_target_are_no_reports(
    capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The target's standard output goes to standard error, and its input is empty."""
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    found = reports("prints", range(2), jobs=1)
    assert {seed: report.hash for seed, report in found.items()} == {0: "''", 1: "''"}
    printed = capfd.readouterr()
    assert printed.out == ""
    assert "seed 0 says hello" in printed.err
    assert "seed 1 says hello" in printed.err

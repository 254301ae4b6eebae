"""Services in a pytest run of its own: their end, and their output in the report."""

import os
import signal
import subprocess
import sys
import time

import psutil
import pytest

from minikafka.system import HAS_SIGTERM, detached_popen_options, is_alive
from tests.realtime.cluster.services.programs import LAUNCHER, WORKER, processes_with, python

PYTEST = [sys.executable, "-m", "pytest", "-Werror", "--disable-plugin-autoload", "-pminikafka", "--tb=short", "-rN"]

LEFT_OPEN = """
import psutil, pytest
PRINTS_PID = [*PYTHON, "import os, time; print(os.getpid()); time.sleep(600)"]
pids = []

def pid_of(kafka, service):
    kafka.wait_until(lambda: service.output.endswith("\\n"), 300)
    return int(service.output)

@pytest.fixture(scope="module")
def shared(kafka_session):
    with kafka_session.service(PRINTS_PID) as service:
        yield pid_of(kafka_session, service)

@pytest.mark.parametrize("name", ["kafka", "kafka_session"])
def test_leaves_a_block_open(name, request):
    kafka = request.getfixturevalue(name)
    pids.append(pid_of(kafka, kafka.service(PRINTS_PID).__enter__()))

def test_asks_for_the_shared_service_by_name(kafka_session, request):
    request.getfixturevalue("shared")

def test_only_the_shared_service_runs(shared):
    assert [psutil.pid_exists(pid) for pid in (*pids, shared)] == [False, False, True]
"""

FAILING = """
def test_assertion(kafka):
    with kafka.service([*PYTHON, "for n in range(1000): print('line', n)"]) as service:
        service.wait(300)
        assert False

def test_wait(kafka):
    with kafka.service([*PYTHON, "exit = __import__('sys').exit; exit('no ' + 'database')"]):
        kafka.wait_for_group("billing", timeout=300)
"""

EXITED = """
import psutil, pytest
PRINTS_PID = [*PYTHON, "import os; print(os.getpid())"]

def fail_after_the_exit(kafka, service):
    kafka.wait_until(lambda: service.output.endswith("\\n") and not psutil.pid_exists(int(service.output)), 300)
    kafka.wait_until(lambda: False, 0.2)

@pytest.fixture
def service(kafka):
    with kafka.service(PRINTS_PID) as service:
        yield service

def test_with_fixture(kafka, service):
    fail_after_the_exit(kafka, service)

def test_with_block(kafka):
    with kafka.service(PRINTS_PID) as service:
        fail_after_the_exit(kafka, service)

def test_expects_the_exit(service):
    assert service.wait(300) == 1
"""

KILLED = """
import ctypes, os

def test_waits(kafka):
    with kafka.service(COMMAND) as service:
        kafka.wait_until(lambda: service.output, 300)
        if FORKS and ctypes.PyDLL(None).fork() == 0:  # no fork handler runs, so it keeps every pipe open
            ctypes.PyDLL(None).pause()
        print("kill", os.getpid(), flush=True)
        kafka.wait_until(lambda: False, 300)
"""

INTERRUPTED = {
    "sync": """
def test_waits(kafka):
    with kafka.service(COMMAND) as service:
        kafka.wait_until(lambda: service.output, 300)
        print("interrupt me", flush=True)
        kafka.wait_until(lambda: False, 300)
""",
    "async": """
import pytest

@pytest.mark.asyncio
async def test_waits(async_kafka):
    async with async_kafka.service(COMMAND) as service:
        await async_kafka.wait_until(lambda: service.output, 300)
        print("interrupt me", flush=True)
        await async_kafka.wait_until(lambda: False, 300)
""",
}


def run_tests(folder, text):
    (folder / "test_it.py").write_text(f"PYTHON = {python('')[:-1]!r}\n{text}", "utf-8")
    return subprocess.run(PYTEST, cwd=folder, capture_output=True, text=True, check=False).stdout


def test_service_ends_with_its_test_unless_a_wider_fixture_has_started_it(tmp_path):
    output = run_tests(tmp_path, LEFT_OPEN)
    assert " 4 passed in " in output, output


@pytest.mark.long
def test_report_shows_the_end_of_each_output_once_and_no_frames_of_minikafka(tmp_path):
    output = run_tests(tmp_path, FAILING)
    assert " 2 failed in " in output, output
    assert output.count("Output of the service") == output.count("line 999") == output.count("no database") == 1
    assert "line 900" not in output
    assert [line for line in output.splitlines() if ": in " in line and not line.startswith("test_it.py")] == []


@pytest.mark.long
@pytest.mark.skipif(not HAS_SIGTERM, reason="only a console sends Ctrl-C on Windows")
@pytest.mark.parametrize("kind", INTERRUPTED)
def test_ctrl_c_leaves_no_process(kind, tmp_path):
    command = python(LAUNCHER, *python(WORKER, tmp_path))
    (tmp_path / "test_it.py").write_text(f"COMMAND = {command!r}\n{INTERRUPTED[kind]}", "utf-8")
    # A shell ignores SIGINT in its background jobs, and their children inherit that.
    main = "import pytest, signal; signal.signal(signal.SIGINT, signal.default_int_handler); pytest.main()"
    words = [
        sys.executable,
        "-c",
        main,
        *PYTEST[3:],
        "-s",
        "-pasyncio",
        "-oasyncio_default_fixture_loop_scope=function",
    ]
    with subprocess.Popen(words, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as run:
        assert any("interrupt me" in line for line in run.stdout)
        assert len(processes_with(tmp_path)) == 2
        run.send_signal(signal.SIGINT)
        assert "KeyboardInterrupt" in run.stdout.read()
    assert processes_with(tmp_path) == []


@pytest.mark.long
def test_report_names_each_unexpected_exit_with_0_once(tmp_path):
    output = run_tests(tmp_path, EXITED)
    assert " 3 failed in " in output, output
    assert output.count("has exited by itself, with exit code 0") == 2, output


@pytest.mark.long
@pytest.mark.parametrize("ending", ["kill", *["kill beside a fork", "SIGTERM", "SIGHUP", "SIGKILL"] * HAS_SIGTERM])
def test_service_and_watchdog_end_with_a_killed_pytest(ending, tmp_path):
    command = python(LAUNCHER, *python(WORKER, tmp_path))
    (tmp_path / "test_it.py").write_text(f"COMMAND = {command!r}\nFORKS = {'fork' in ending}\n{KILLED}", "utf-8")
    options = {"cwd": tmp_path, "env": {**os.environ, "TMPDIR": str(tmp_path)}, **detached_popen_options()}
    with subprocess.Popen([*PYTEST, "-s"], stdout=subprocess.PIPE, text=True, **options) as run:
        owner = psutil.Process(next(int(line.split()[-1]) for line in run.stdout if "kill " in line))
        children = owner.children(recursive=True)
        services = processes_with(tmp_path)
        everything = psutil.process_iter(["cmdline"], ad_value=[])
        watchdogs = [each for each in everything if f"outlive({owner.pid})" in " ".join(each.info["cmdline"])]
        if ending.startswith("SIG") and signal.getsignal(signal.Signals[ending]) != signal.SIG_IGN:  # as under nohup
            os.killpg(owner.pid, signal.Signals[ending])
        else:
            owner.kill()
        deadline = time.monotonic() + 60
        while (left := list(filter(is_alive, services + watchdogs))) and time.monotonic() < deadline:
            time.sleep(0.02)
        for child in filter(is_alive, children):
            child.kill()
    assert len(services) >= 2
    assert watchdogs
    assert left == []

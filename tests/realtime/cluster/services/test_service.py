"""`cluster.service`, with programs that need no Kafka client."""

import asyncio
import json
import re
import signal
import socket
import subprocess
import sys
import threading
import tracemalloc
import weakref
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.core.base.properties import parse_properties
from minikafka.system import HAS_SIGTERM, IS_LINUX
from tests.realtime.cluster.services.programs import LAUNCHER, WORKER, processes_with, python

LONG_S = 300
"""A timeout that only a broken wait reaches."""
FAILS = python("import sys; print('last', 'words', file=sys.stderr); sys.exit(3)")
FAILURE = r"(?s)has failed \(exit code 3\).*last words"
SHOWS = "import json, os, sys; print(json.dumps({**os.environ, 'arguments': sys.argv[1:], 'cwd': os.getcwd()}))"
GRACEFUL = """
import os, signal, socket, sys, time
signal.signal(signal.SIGTERM, lambda *_: (time.sleep(0.1), print('closed'), sys.exit(7)))
host, _, port = os.environ['KAFKA_BOOTSTRAP_SERVERS'].rpartition(':')
connection = socket.create_connection((host, port)) if 'connect' in sys.argv else None
print('ready')
time.sleep(600)
"""
GREETS = """
import socket, sys, time
time.sleep(0.1)
server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
while True:
    with server.accept()[0] as connection:
        if connection.recv(1):
            connection.send(b'!')
"""
needs_sigterm = pytest.mark.skipif(not HAS_SIGTERM, reason="Windows has no SIGTERM")


@pytest.fixture(params=["own", "existing"])
def cluster(request):
    with Cluster(1, topics=["orders"]) as own:
        if request.param == "own":
            yield own
        else:
            with ExistingCluster(own.bootstrap_servers, pytest.fail) as existing:
                yield existing


def starts_of(service):
    """Count only whole lines, because `print` can write the line break separately, after a signal has arrived."""
    return len(re.findall(r"ready\r?\n", service.output))


def wait_until_ready(cluster, service, times=1):
    cluster.wait_until(lambda: starts_of(service) == times, LONG_S)


def seen_by_command(cluster, *arguments, **options):
    with cluster.service(python(SHOWS, *arguments), **options) as service:
        assert service.wait(LONG_S) == 0
    return json.loads(service.output)


def test_command_gets_the_variables_and_placeholders_of_run(cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("INHERITED", "{address}")
    monkeypatch.setenv("MINIKAFKA_HTTP", "of another cluster")
    env = {"BROKERS": "{addresses}", "FILE": tmp_path}
    seen = seen_by_command(cluster, "{host}:{port}", "{{port}}", "{dir}", env=env, cwd=tmp_path)
    for name in ("KAFKA_BOOTSTRAP_SERVERS", "MINIKAFKA_BOOTSTRAP_SERVERS", "BROKERS"):
        assert seen[name] == cluster.bootstrap_servers
    assert seen["arguments"][:2] == [cluster.bootstrap_server, "{port}"]
    assert not Path(seen["arguments"][2]).exists()
    assert tmp_path.samefile(seen["cwd"])
    assert (seen["INHERITED"], seen["FILE"]) == ("{address}", str(tmp_path))
    assert "MINIKAFKA_HTTP" not in seen


def test_command_gets_the_login_and_the_registry():
    shows = "import os; print(open(os.environ['MINIKAFKA_COMMAND_CONFIG']).read())"
    with Cluster(1, security="sasl_ssl", schema_registry=True) as kafka:
        seen = seen_by_command(kafka, "{registry}")
        assert seen["arguments"] == [seen["MINIKAFKA_SCHEMA_REGISTRY"]] == [kafka.schema_registry_url]
        with kafka.service(python(shows)) as service:
            assert service.wait(LONG_S) == 0
        assert parse_properties(service.output.encode()) == kafka.client_settings("java")


@pytest.mark.long
def test_each_start_gets_a_working_broker_and_the_same_folder_and_port(kafka):
    with kafka.service(python("import sys; print(*sys.argv[1:], sep='|')", "{address}", "{dir}{free_port}")) as service:
        service.wait(LONG_S)
        kafka.crash(1)
        service.start()
        service.wait(LONG_S)
    first, second = (line.split("|") for line in service.output.splitlines())
    assert [first[0], second[0]] == kafka.bootstrap_servers.split(",")[:2]
    assert first[1] == second[1]


@pytest.mark.long
def test_restart_kill_and_the_end_of_the_block_end_the_worker_of_a_launcher(cluster, tmp_path):
    with cluster.service(python(LAUNCHER, *python(WORKER, tmp_path))) as service:
        wait_until_ready(cluster, service)
        first = processes_with(tmp_path)
        assert len(first) >= 2
        service.restart()
        wait_until_ready(cluster, service, 2)
        assert not set(first) & set(processes_with(tmp_path))
        service.kill()
        assert processes_with(tmp_path) == []
        service.start()
        wait_until_ready(cluster, service, 3)
    assert processes_with(tmp_path) == []


def test_closing_the_cluster_kills_a_service_whose_block_is_open(cluster, tmp_path):
    service = cluster.service(python(WORKER, tmp_path)).__enter__()
    wait_until_ready(cluster, service)
    cluster.close()
    assert processes_with(tmp_path) == []
    service.__exit__(None, None, None)


def test_failure_ends_each_wait_and_the_block(cluster):
    service = cluster.service(FAILS).__enter__()
    waits = [
        lambda: cluster.wait_until(lambda: False, LONG_S),
        lambda: cluster.wait_for_group("billing", timeout=LONG_S),
        lambda: cluster.wait_for_records("orders", 1, LONG_S),
        lambda: cluster.wait_for_records("orders", 1, LONG_S, where=bool),
        lambda: cluster.wait_consumed("billing", LONG_S),
        lambda: cluster.wait_for_leader("missing", timeout=LONG_S),
    ]
    for call in (*waits, service.start, service.restart, *[service.stop] * HAS_SIGTERM):
        with pytest.raises(RuntimeError, match=FAILURE):
            call()
    cluster.create_topic("invoices")
    cluster.delete_topic("invoices")
    cluster.wait_for_leader("orders")
    service.kill()
    with pytest.raises(RuntimeError, match=FAILURE):
        service.__exit__(None, None, None)
    with pytest.raises(TimeoutError):
        cluster.wait_until(lambda: False, 0)


@pytest.mark.long
def test_failure_is_reported_although_a_worker_keeps_the_output_open(kafka, tmp_path):
    launcher = "import subprocess, sys; subprocess.Popen(sys.argv[1:]); print('last', 'words'); sys.exit(3)"
    with pytest.raises(RuntimeError, match=FAILURE), kafka.service(python(launcher, *python(WORKER, tmp_path))):
        kafka.wait_until(lambda: False, LONG_S)
    assert processes_with(tmp_path) == []


def test_failure_does_not_replace_another_error_of_the_block(kafka):
    def fail_after_the_service():
        with kafka.service(FAILS):
            with pytest.raises(RuntimeError):
                kafka.wait_until(lambda: False, LONG_S)
            raise KeyError("of the test")

    with pytest.raises(KeyError, match=FAILURE):  # `match` includes the notes
        fail_after_the_service()


def test_failure_does_not_end_the_waits_of_another_cluster(kafka):
    with Cluster(1) as other, kafka.service(FAILS) as service:
        with pytest.raises(RuntimeError):
            kafka.wait_until(lambda: False, LONG_S)
        with pytest.raises(TimeoutError):
            other.wait_until(lambda: False, 0)
        assert service.wait() == 3


def test_exit_with_0_is_no_failure(kafka, tmp_path):
    with kafka.service(python("print('ready')", tmp_path)) as service:
        wait_until_ready(kafka, service)
        kafka.wait_until(lambda: not processes_with(tmp_path), LONG_S)
        with pytest.raises(TimeoutError):
            kafka.wait_until(lambda: False, 0.05)


def test_wait_times_out_and_leaves_the_service_running(kafka, tmp_path):
    with kafka.service(python(WORKER, tmp_path)) as service:
        wait_until_ready(kafka, service)
        with pytest.raises(TimeoutError, match="is still running; its last output:\n  ready"):
            service.wait(0)
        with pytest.raises(RuntimeError, match="is already running"):
            service.start()
        assert processes_with(tmp_path)


@pytest.mark.long
def test_endless_output_takes_little_memory_and_stays_text(kafka):
    floods = (
        "import sys\nfor _ in range(200): sys.stdout.buffer.write(b'x' * 2**20)\n"
        "sys.stdout.buffer.write(b'\\n\\x1b[31mred\\x1b[2J\\xff'); sys.exit(3)"
    )
    tracemalloc.start()
    try:
        with pytest.raises(RuntimeError) as failure, kafka.service(python(floods)) as service:
            kafka.wait_until(lambda: False, LONG_S)
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak_bytes < 30 << 20
    assert len(service.output) == 1 << 20
    assert len(str(failure.value)) < 1000
    assert str(failure.value).endswith("x\n  red\\x1b[2J\ufffd")


@pytest.mark.wide
@needs_sigterm
def test_stop_reaches_the_program_behind_a_shell_and_returns_its_exit_code(cluster):
    with cluster.service(["sh", "-c", '"$@"; exit $?', "sh", *python(GRACEFUL, "connect")]) as service:
        wait_until_ready(cluster, service)
        assert service.stop(LONG_S) == 7
    assert service.output == "ready\nclosed\n"


@pytest.mark.long
@needs_sigterm
@pytest.mark.parametrize("argument", ["connect", "idle"])
def test_stop_lets_a_worker_finish_whose_launcher_dies_of_the_signal(kafka, argument):
    with kafka.service(python(LAUNCHER, *python(GRACEFUL, argument))) as service:
        wait_until_ready(kafka, service)
        assert service.stop(LONG_S) == -signal.SIGTERM
    assert service.output == "ready\nclosed\n"


@needs_sigterm
def test_stop_kills_a_service_that_ignores_sigterm(kafka, tmp_path):
    ignores = f"import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN); {WORKER}"
    with kafka.service(python(ignores, tmp_path)) as service:
        wait_until_ready(kafka, service)
        with pytest.raises(TimeoutError, match="did not exit after SIGTERM"):
            service.stop(0.1)
        assert processes_with(tmp_path) == []


@pytest.mark.skipif(HAS_SIGTERM, reason="only Windows lacks SIGTERM")
def test_stop_is_refused_without_sigterm(kafka):
    with kafka.service(python(WORKER)) as service, pytest.raises(NotImplementedError, match=r"use kill\(\)"):
        service.stop()


@pytest.mark.wide
@pytest.mark.parametrize(
    ("command", "options", "kind", "words"),
    [
        ("python billing.py", {}, TypeError, "command must be a list"),
        ([], {}, ValueError, "command is empty"),
        (["python", 1], {}, TypeError, "each item of command must be a string"),
        (["no-such-program"], {}, FileNotFoundError, "cannot start 'no-such-program'.*does not exist"),
        (["python billing.py"], {}, FileNotFoundError, "make each argument an item"),
        (["python"], {"cwd": "no-such-folder"}, FileNotFoundError, "cwd must be a directory"),
        (["python"], {"env": {"PORT": 80}}, TypeError, r"env\['PORT'\] must be a string"),
        (["python"], {"env": {"A": "{adress}"}}, ValueError, "env has the unknown placeholder.*use {address}"),
        (["python", "\0"], {}, ValueError, "embedded null"),
        (["python", "{registry}"], {}, ValueError, "schema_registry=True"),
        (["python", "{http}"], {}, ValueError, "needs the HTTP API"),
    ],
)
def test_mistake_gets_an_error_with_the_fix(kafka, command, options, kind, words):
    with pytest.raises(kind, match=words), kafka.service(command, **options):
        pass


def test_service_cannot_start_outside_its_block(kafka):
    service = kafka.service(python(WORKER))
    with pytest.raises(RuntimeError, match="only inside its block"):
        service.start()
    with service:
        pass
    with pytest.raises(RuntimeError, match="only inside its block"):
        service.restart()


def test_cluster_with_files_restarts_a_service_without_its_clock(tmp_path):
    with Cluster(1, data=tmp_path) as kafka, kafka.service(python(WORKER)) as service:
        wait_until_ready(kafka, service)
        service.restart()
        wait_until_ready(kafka, service, 2)


def greeting_at(port):
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.send(b"?")
        return connection.recv(1)


@pytest.mark.wide
def test_port_accepts_a_connection_after_the_wait_in_each_start(cluster):
    with cluster.service(python(GREETS, "{free_port}")) as service:
        port = service.port
        service.wait_for_port(timeout=LONG_S)
        assert greeting_at(port) == b"!"
        service.restart()
        service.wait_for_port(port, LONG_S)
        assert greeting_at(service.port) == b"!"


def test_wait_for_port_ends_with_a_timeout_or_the_failure_of_any_service(kafka):
    with kafka.service(python(WORKER, "{free_port}")) as deaf:
        with pytest.raises(TimeoutError, match=f"does not listen on port {deaf.port}"):
            deaf.wait_for_port(timeout=0)
        with kafka.service([*FAILS, "{free_port}"]) as failing:
            for service in (deaf, failing):
                with pytest.raises(RuntimeError, match=FAILURE):
                    service.wait_for_port(timeout=LONG_S)
            failing.wait()


@pytest.mark.parametrize(
    ("port", "kind", "words"),
    [(None, ValueError, "put {free_port}"), (0, ValueError, "between 1"), ("1", TypeError, "port")],
)
def test_wait_for_port_refuses_an_unknown_or_invalid_port(kafka, port, kind, words):
    with kafka.service(python(WORKER)) as service, pytest.raises(kind, match=words):
        service.wait_for_port(port)


def test_start_finalizes_no_object_of_another_thread(kafka, tmp_path):
    local = threading.local()

    def keep_object():
        local.value = threading.Event()
        weakref.finalize(local.value, (tmp_path / "finalized").touch)

    with ThreadPoolExecutor(1) as worker:
        worker.submit(keep_object).result()
        seen_by_command(kafka)
        assert not (tmp_path / "finalized").exists()


@pytest.mark.skipif(not IS_LINUX, reason="only Linux starts the command through an interpreter")
def test_command_is_the_only_new_child_and_inherits_nothing_from_its_start(kafka):
    before = psutil.Process().children()
    shows = "cat; ls /proc/$$/fd; sh -c 'kill -PIPE $$'; echo $?; echo ready; exec sleep 600"
    with kafka.service(["sh", "-c", shows], env={"PYTHONHOME": "missing"}) as service:
        wait_until_ready(kafka, service)
        assert len(set(psutil.Process().children()) - set(before)) == 1
    assert service.output.split() == ["0", "1", "2", str(128 + signal.SIGPIPE), "ready"]


@pytest.mark.wide
@pytest.mark.parametrize(("crashed", "word", "is_named"), [(1, "", True), (2, "", False), (1, "{addresses}", False)])
def test_error_names_a_service_whose_only_address_is_down(kafka, crashed, word, is_named):
    def fail_after_the_crash():
        with kafka.service(python(WORKER, word)):
            kafka.crash(crashed)
            kafka.wait_until(lambda: False, 0.01)

    with pytest.raises(TimeoutError) as caught:
        fail_after_the_crash()
    notes = getattr(caught.value, "__notes__", [])
    assert [note.startswith("broker 1 is down") and "{addresses}" in note for note in notes] == [True] * is_named


def test_assertion_of_the_test_keeps_its_text_although_the_service_is_cut_off(kafka):
    def fail_after_the_crash():
        with kafka.service(python(WORKER, "")):
            kafka.crash(1)
            raise AssertionError("of the test")

    with pytest.raises(AssertionError, match=r"^of the test$"):
        fail_after_the_crash()


@pytest.mark.long
@pytest.mark.skipif(sys.platform == "win32", reason="psutil counts descriptors only on POSIX systems")
def test_first_service_of_a_process_leaves_no_descriptor_open():
    program = """
import psutil, minikafka
with minikafka.Cluster(brokers=1) as kafka:
    before = psutil.Process().num_fds()
    with kafka.service(["sleep", "60"]):
        pass
    print(psutil.Process().num_fds() - before)
"""
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "0\n"


async def use_async_service(kafka, mark):
    async with kafka.service(python(LAUNCHER, *python(WORKER, mark))) as service:
        await kafka.wait_until(lambda: starts_of(service), LONG_S)
        await service.restart()
        await kafka.wait_until(lambda: starts_of(service) == 2, LONG_S)
    assert processes_with(mark) == []
    async with kafka.service(python(GREETS, "{free_port}")) as service:
        await service.wait_for_port(timeout=LONG_S)
        assert greeting_at(service.port) == b"!"
    async with kafka.service(FAILS) as service:
        with pytest.raises(RuntimeError, match=FAILURE):
            await kafka.wait_until(lambda: False, LONG_S)
        with pytest.raises(RuntimeError, match=FAILURE):
            await kafka.wait_for_records("orders", 1, LONG_S)
        assert await service.wait() == 3


@pytest.mark.long
async def test_async_cluster_runs_a_service(tmp_path):
    async with AsyncCluster(1) as kafka:
        await use_async_service(kafka, tmp_path)


@pytest.mark.long
async def test_existing_cluster_runs_a_service_in_an_async_test(kafka, tmp_path):
    with ExistingCluster(kafka.bootstrap_servers, pytest.fail) as existing:
        await use_async_service(AsyncExistingCluster(existing), tmp_path)


@pytest.mark.long
async def test_cancelled_block_leaves_no_process(tmp_path):
    async def run(service):
        async with service:
            await service.wait(LONG_S)

    async with AsyncCluster(1) as kafka:
        service = kafka.service(python(LAUNCHER, *python(WORKER, tmp_path)))
        task = asyncio.create_task(run(service))
        await kafka.wait_until(lambda: starts_of(service), LONG_S)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert processes_with(tmp_path) == []

"""The commands of docker/README.md do what the page says, in the image that they build."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from pathlib import Path

import pytest

from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from tests.house.tree import ROOT
from tests.image import namespaces
from tests.image.engine import PROJECT, DockerEngine, Engine, output_of

PAGE = (ROOT / "docker" / "README.md").read_text("utf-8")
COMMANDS = [shlex.split(line) for line in re.findall(r"(?m)(?:^|`)docker ([^`\n]+)", PAGE)]
ARGUMENT_ROWS = re.findall(r"(?m)^\| `(up [^`]+)` \|", PAGE)
SERVICES = ("kafka1", "kafka2", "kafka3")
SERVERS = "localhost:9092,localhost:9093,localhost:9094"
NAME = f"{PROJECT}-cluster"
TIMEOUT_S = 90


def documented(command: str, word: str = "") -> list[str]:
    """Return the arguments of the page's Docker command that has this word."""
    (found,) = {tuple(words[1:]) for words in COMMANDS if words[0] == command and (not word or word in words)}
    return list(found)


def engine_program() -> str:
    """Return the program that `ENGINE` names, or else the first one that answers."""
    if chosen := os.environ.get("ENGINE"):
        assert chosen in ("docker", "podman", "buildah"), f"ENGINE must be docker, podman or buildah, not {chosen}"
        return chosen
    for program in ("docker", "podman"):
        if shutil.which(program) and not subprocess.run([program, "info"], capture_output=True, check=False).returncode:
            return program
    return "buildah"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory, pytestconfig: pytest.Config) -> Iterator[Engine]:
    program = engine_program()
    with pytestconfig.pluginmanager.getplugin("capturemanager").global_and_fixture_disabled():
        print(f"\nengine: {output_of(program, '--version')}")
    if program != "buildah":
        engine = DockerEngine(program)
        engine.remove_all()  # of an interrupted run
        engine.build(documented("build"))
        yield engine
        return
    if not all(map(shutil.which, namespaces.PROGRAMS)) or os.geteuid():
        needs = ", ".join(namespaces.PROGRAMS)
        pytest.fail(f"start Docker, install Podman, or run as root on Linux with these programs: {needs}", False)
    with closing(namespaces.NamespaceEngine(tmp_path_factory.mktemp("containers"))) as engine:
        engine.build(documented("build"))
        yield engine


@pytest.fixture
def engine(built: Engine) -> Iterator[Engine]:
    yield built
    built.remove_all()


def eventually(condition: Callable[[], object]) -> bool:
    return any(condition() for _ in yield_elapsed_seconds_until_timeout(TIMEOUT_S))


def is_healthy(engine: Engine, name: str) -> bool:
    return engine.execute(name, engine.health_check(name)).returncode == 0


def start(engine: Engine, options: str = "", arguments: str = "", name: str = NAME) -> str:
    """Run the page's `docker run` with further options; return the output of the healthy container."""
    engine.run(name, [*options.split(), *documented("run"), *arguments.split()])
    assert eventually(lambda: is_healthy(engine, name) and "bootstrap.servers=" in engine.logs(name)), engine.logs(name)
    return engine.logs(name)


def stop_cleanly(engine: Engine, name: str = NAME) -> None:
    engine.stop(name)
    assert engine.wait(name) == 0, engine.logs(name)


def inside(engine: Engine, line: str, name: str = NAME) -> str:
    done = engine.execute(name, line.split())
    assert done.returncode == 0, done.stderr
    return done.stdout


def client(engine: Engine, *arguments: str) -> str:
    return output_of(*engine.host, sys.executable, str(Path(__file__).with_name("client.py")), SERVERS, *arguments)


def stored_numbers(engine: Engine) -> list[int]:
    return sorted(map(int, client(engine, "read").split()))


def get(engine: Engine, url: str) -> str:
    return output_of(*engine.host, "curl", "--silent", "--show-error", "--fail", "--noproxy", "*", url)


def test_page_has_no_docker_command_that_these_tests_leave_out() -> None:
    verbs = {words[3] if words[0] == "compose" else words[0] for words in COMMANDS}
    assert verbs == {"build", "run", "exec", "stop", "up", "kill", "start", "down"}
    assert ARGUMENT_ROWS


def test_default_command_serves_clients_and_the_console_as_its_own_user(engine: Engine) -> None:
    assert f"bootstrap.servers={SERVERS}\n" in start(engine)
    client(engine, "write", "0", "10")
    assert stored_numbers(engine) == [*range(10)]
    assert "<html" in get(engine, "http://localhost:8080")
    assert inside(engine, "id --user") == "10001\n"
    stop_cleanly(engine)


def test_container_is_healthy_as_long_as_one_broker_runs(engine: Engine) -> None:
    start(engine)
    for broker in (1, 2, 3):
        inside(engine, f"minikafka crash {broker}")
        assert is_healthy(engine, NAME) == (broker < 3)


@pytest.mark.parametrize("arguments", ARGUMENT_ROWS)
def test_documented_arguments_start_a_healthy_container_that_stops_cleanly(engine: Engine, arguments: str) -> None:
    start(engine, f"--publish 127.0.0.1:8081:8081 --volume {PROJECT}-data:/data", arguments)
    if "--schema-registry" in arguments:
        assert get(engine, "http://localhost:8081/subjects") == "[]"
    stop_cleanly(engine)


def test_tls_in_a_read_only_container_names_the_option_that_it_needs(engine: Engine) -> None:
    arguments = "up --host 0.0.0.0 --security ssl"
    engine.run(f"{NAME}-refused", [*documented("run"), *arguments.split()])
    assert engine.wait(f"{NAME}-refused") == 2
    (message,) = engine.logs(f"{NAME}-refused").splitlines()
    output = start(engine, re.search(r"--tmpfs \S+", message)[0], arguments)
    file = re.search(r"ssl.truststore.location=(.+)", output)[1]
    _, program, _ = documented("exec")
    assert "BEGIN CERTIFICATE" in inside(engine, f"{program} {file}")


@pytest.mark.parametrize(
    ("options", "arguments"), [("", ""), ("--env KAFKA_LOG_DIRS=/tmp/logs", ""), ("", "up --host 0.0.0.0")]
)
def test_volume_keeps_the_records_for_the_next_container(engine: Engine, options: str, arguments: str) -> None:
    given = f"--volume {PROJECT}-data:/data {options}", arguments
    start(engine, *given, f"{NAME}-first")
    client(engine, "write", "0", "10")
    stop_cleanly(engine, f"{NAME}-first")
    start(engine, *given, f"{NAME}-second")
    assert stored_numbers(engine) == [*range(10)]


@pytest.mark.parametrize("voters", ["", "--env KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:9093"], ids=["up", "broker"])
def test_commands_in_the_container_find_a_listener_on_its_host_name(engine: Engine, voters: str) -> None:
    variables = (
        "KAFKA_NODE_ID=1",
        "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
        "KAFKA_LISTENERS=PLAINTEXT://kafka:29092,CONTROLLER://kafka:9093",
    )
    options = f"--hostname kafka --volume {PROJECT}-data:/var/lib/kafka/data {voters}"
    start(engine, " --env ".join([options, *variables]))
    inside(engine, "minikafka topics create orders")
    assert inside(engine, "minikafka topics list") == "orders\n"
    stop_cleanly(engine)


def wait_until_in_sync(engine: Engine, containers: Sequence[str]) -> None:
    def in_sync_replicas() -> list[str]:
        described = engine.execute(containers[0], ["minikafka", "topics", "describe", "orders"]).stdout
        return re.findall(r"isr=\d,\d,\d", described)

    for name in containers:
        assert eventually(lambda name=name: is_healthy(engine, name)), engine.logs(name)
    assert eventually(lambda: len(in_sync_replicas()) == 6)


def test_compose_brokers_survive_a_kill_and_a_new_address_and_stop_within_their_grace_period(engine: Engine) -> None:
    engine.compose([*documented("compose", "up"), "--detach"])
    containers = [engine.container_of(service) for service in SERVICES]
    for name in containers:
        assert eventually(lambda name=name: is_healthy(engine, name)), engine.logs(name)
    inside(engine, "minikafka topics create orders --partitions 6 --replication-factor 3", containers[0])
    client(engine, "write", "0", "40")

    address = inside(engine, "hostname --all-ip-addresses", containers[1])
    engine.compose(documented("compose", "kill"))
    assert engine.wait(containers[1]) != 0
    client(engine, "write", "40", "80")
    # Another container takes the free address.
    engine.run(NAME, ["--network", f"{PROJECT}_default", "minikafka"])
    engine.compose(documented("compose", "start"))
    wait_until_in_sync(engine, containers)
    assert inside(engine, "hostname --all-ip-addresses", containers[1]) != address
    stop_cleanly(engine)
    client(engine, "write", "80", "120")

    engine.compose(documented("compose", "stop"))
    assert [engine.wait(name) for name in containers] == [0, 0, 0]
    engine.compose([*documented("compose", "stop")[:-1], "start"])
    wait_until_in_sync(engine, containers)
    assert stored_numbers(engine) == [*range(120)]
    engine.compose(documented("compose", "down"))

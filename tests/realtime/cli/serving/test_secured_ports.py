"""If clients must log in, every port needs a login, however the cluster was started.

Each cluster has a network of its own, in which `port_judge` finds and tries the ports.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from minikafka.core.security.sasl.login_modules import PLAIN_MODULE
from tests.house.tree import ROOT
from tests.support.projects import Project, private_network, project_in

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="needs network namespaces")]

USER, PASSWORD = "admin", "a-long-password"
LOGIN = f"--security sasl_plaintext --user {USER}={PASSWORD}"
EVERYTHING = "--brokers 2 --transport tcp --schema-registry"
KAFKA = {"kafka read", "kafka change"}
API = {"api read", "api change", "api metrics"}
REGISTRY = {"registry read", "registry change"}
VARIABLES = {
    "KAFKA_LISTENERS": "CLIENTS://0.0.0.0:9092",
    "KAFKA_ADVERTISED_LISTENERS": "CLIENTS://localhost:9092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENTS:SASL_PLAINTEXT,INTERNAL:PLAINTEXT",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "CLIENTS",
    "KAFKA_LISTENER_NAME_CLIENTS_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN_MODULE} required user_{USER}="{PASSWORD}";',
}
IN_PYTHON = f"""
import sys
from minikafka import Cluster
from minikafka.http.server import HttpServer

options = dict(security="sasl_plaintext", users={{"{USER}": "{PASSWORD}"}}, transport="tcp", schema_registry=True)
with Cluster(2, host="0.0.0.0", **options) as cluster, HttpServer(cluster) as server:
    assert cluster.load_balancer
    print(server.token, flush=True)
    sys.stdin.read()
"""


@pytest.fixture
def project(tmp_path: Path) -> Iterator[Project]:
    with private_network() as network:
        yield Project(tmp_path / "shop", network)


@contextmanager
def first_line(process: subprocess.Popen[str]) -> Iterator[str]:
    """Yield the first line of a process's output, and end the process afterwards."""
    try:
        line = process.stdout.readline()
        assert line, process.stderr.read()
        yield line.strip()
    finally:
        process.terminate()
        process.communicate()


def recorded_token(project: Project) -> str:
    (record,) = Path(project.variables["XDG_STATE_HOME"]).glob("minikafka/*/cluster.json")
    return str(json.loads(record.read_bytes())["token"])


def judge(project: Project, token: str) -> list[dict[str, Any]]:
    arguments = (os.readlink("/proc/self/ns/net"), USER, PASSWORD, token)
    command = [*project.network, sys.executable, "-m", "tests.support.port_judge", *arguments]
    return list(json.loads(subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout))


def assert_closed(ports: list[dict[str, Any]], expected: set[str], count: int, plaintext: int | None = None) -> None:
    """Check that a stranger gets nowhere, except at a registry on loopback and at the port `plaintext`."""
    allowed = {"127.0.0.1": REGISTRY}
    open_ports = [each["port"] for each in ports if set(each["stranger"]) - allowed.get(each["host"], set())]
    assert open_ports == ([] if plaintext is None else [plaintext]), ports
    assert {*each["user"] for each in ports} == expected, ports
    assert len(ports) == count, ports


def test_up_in_the_foreground(project: Project) -> None:
    """Its commands find the token, although no project file applies. The brokers' own ports stay on loopback."""
    options = f"{EVERYTHING} --host 0.0.0.0 --http-host 0.0.0.0 {LOGIN.replace('plaintext', 'ssl')}"
    with project.foreground(options):
        token = recorded_token(project)
        ports = judge(project, token)
        assert token not in "".join(project.run("status"))
    assert_closed(ports, KAFKA | API | REGISTRY, 6)
    assert [each["user"] for each in ports if each["host"] == "127.0.0.1"] == [[], []]


def test_up_detached(tmp_path: Path) -> None:
    with private_network() as network, project_in(tmp_path / "shop", network) as project:
        printed = "".join(project.run(f"up -d {EVERYTHING} {LOGIN}"))
        token = recorded_token(project)
        assert token not in printed + "".join(project.run("ps") + project.run("logs"))
        assert_closed(judge(project, token), KAFKA | API | REGISTRY, 6)


def test_run(project: Project) -> None:
    (project.folder / "wait.sh").write_text('echo "$MINIKAFKA_HTTP_TOKEN"; exec cat')
    with first_line(project.start(f"run {EVERYTHING} --host 0.0.0.0 {LOGIN} -- sh wait.sh")) as token:
        assert_closed(judge(project, token), KAFKA | API | REGISTRY, 6)


def test_broker_processes(project: Project) -> None:
    line = f"broker --voters 1@127.0.0.1:9193 {LOGIN} --node-id"
    second = project.start(f"{line} 2 --listen 0.0.0.0:9093")
    with first_line(project.start(f"{line} 1 --listen 0.0.0.0:9092")), first_line(second):
        ports = judge(project, "")
    assert_closed(ports, KAFKA, 4)
    assert all("kafka read" in each["user"] for each in ports)


def test_project_file(project: Project) -> None:
    lines = ["[up]", "brokers = 1", 'transport = "tcp"', 'security = "sasl_plaintext"', f'user = ["{USER}={PASSWORD}"]']
    (project.folder / "minikafka.toml").write_text("\n".join(lines))
    with project.foreground():
        assert_closed(judge(project, recorded_token(project)), KAFKA | API, 3)


def test_variables_with_a_listener_that_is_mapped_to_plaintext(project: Project) -> None:
    variables = VARIABLES | {"KAFKA_LISTENERS": "CLIENTS://0.0.0.0:9092,INTERNAL://0.0.0.0:19092"}
    with first_line(project.start("up --from-env --transport tcp", **variables)):
        assert_closed(judge(project, recorded_token(project)), KAFKA | API, 4, plaintext=19092)


def test_command_of_the_image(project: Project) -> None:
    command = (ROOT / "docker" / "Dockerfile").read_text().partition("\nCMD ")[2]
    with first_line(project.start(" ".join(re.findall(r'"(.*?)"', command)), **VARIABLES)):
        assert_closed(judge(project, recorded_token(project)), KAFKA | API, 2)


def test_cluster_in_python(project: Project) -> None:
    pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with first_line(subprocess.Popen([*project.network, sys.executable, "-c", IN_PYTHON], text=True, **pipes)) as token:
        assert_closed(judge(project, token), KAFKA | API | REGISTRY, 7)


def test_planted_open_ports_fail_the_judge(project: Project) -> None:
    """A cluster without security stands in for each kind of port that a secured one might leave open."""
    with project.foreground("--brokers 1 --host 0.0.0.0 --schema-registry"):
        ports = judge(project, "")
    assert {each["port"]: set(each["stranger"]) for each in ports} == {9092: KAFKA, 8080: API, 8081: REGISTRY}
    for planted in ports:
        with pytest.raises(AssertionError):
            assert_closed([planted], set(planted["user"]), 1)

"""The known differences of macOS. On Linux, `like_macos/sitecustomize.py` imitates them."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from minikafka import Cluster
from minikafka.broker.net.listening import bind_sockets, has_ipv6_loopback
from minikafka.system import IS_LINUX, IS_WINDOWS
from tests.house.tree import ROOT
from tests.manual.blocks import broken_blocks
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.long, pytest.mark.skipif(IS_WINDOWS, reason="needs a POSIX system")]


@pytest.fixture(autouse=True)
def like_macos(monkeypatch: pytest.MonkeyPatch) -> None:
    if IS_LINUX:
        monkeypatch.setenv("PYTHONPATH", str(Path(__file__).with_name("like_macos")))


def python(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


@pytest.mark.parametrize(
    "page",
    ["local-cluster.md", *(pytest.param(page, marks=pytest.mark.nightly) for page in ("testing.md", "services.md"))],
)
def test_guide_runs_as_printed(page: str, tmp_path: Path) -> None:
    assert broken_blocks(ROOT / "docs" / "guides" / page, tmp_path) == []


@pytest.mark.parametrize(
    ("script", "count"),
    [
        ('exec "$@" < array.json', 2),
        ('mkfifo named; cat array.json > named & exec "$@" < named', 2),
        ('exec "$@" < /dev/null', 0),
    ],
    ids=["file", "named pipe", "device"],
)
def test_produce_reads_each_kind_of_input_to_its_end(script: str, count: int, tmp_path: Path) -> None:
    (tmp_path / "array.json").write_text('[{"value": "tea"}, {"value": "cake"}]')
    with Cluster(1) as cluster:
        cluster.create_topic("orders")
        produce = f"-m minikafka produce orders --format json -b {cluster.bootstrap_servers}"
        command = ["sh", "-c", script, "sh", sys.executable, *produce.split()]
        subprocess.run(command, cwd=tmp_path, timeout=PATIENCE_S, check=True)
        assert len(cluster.records("orders")) == count


@pytest.mark.parametrize(
    ("theirs", "options"),
    [
        ("0.0.0.0", "--port"),
        ("::", "--port"),
        ("127.0.0.1", "--host 0.0.0.0 --port"),
        ("127.0.0.1", "--host :: --port"),
        ("0.0.0.0", "--port 0 --http-port"),
        ("0.0.0.0", "--port 0 --schema-registry-port"),
    ],
)
def test_port_of_another_program_is_refused_on_an_overlapping_address(theirs: str, options: str) -> None:
    is_dual = theirs == "::"
    if is_dual and not has_ipv6_loopback():
        pytest.skip("this machine has no IPv6")
    family = socket.AF_INET6 if is_dual else socket.AF_INET
    with socket.create_server((theirs, 0), family=family, dualstack_ipv6=is_dual, reuse_port=IS_LINUX) as other:
        port = other.getsockname()[1]
        result = python(*f"-m minikafka run --brokers 1 {options} {port} -- true".split())
    assert result.returncode == 1
    assert f"port {port} is in use" in result.stderr


@pytest.mark.skipif(not IS_LINUX, reason="needs a second loopback address")
def test_port_of_another_program_is_free_on_a_separate_address() -> None:
    (reserved,) = bind_sockets("0.0.0.0", 0)
    port = reserved.getsockname()[1]
    with reserved, socket.create_server(("127.0.0.2", port)), Cluster(1, port=port) as cluster:
        assert cluster.bootstrap_servers == f"127.0.0.1:{port}"


NO_DELAY = """
import asyncio, socket, sys
from minikafka.broker.net.listening import listen

async def main():
    accepted = asyncio.Queue()
    class Protocol(asyncio.Protocol):
        def connection_made(self, transport):
            accepted.put_nowait(transport.get_extra_info("socket"))
    server = await listen(Protocol, sys.argv[1], 0)
    with socket.create_connection(("127.0.0.1", server.sockets[0].getsockname()[1])):
        print(bool((await accepted.get()).getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)))

asyncio.run(main())
"""


@pytest.mark.parametrize("host", ["127.0.0.1", "::"])
def test_accepted_connections_send_small_responses_at_once(host: str) -> None:
    assert python("-c", NO_DELAY, host).stdout == "True\n"


SERVED_REQUESTS = """
import os, socket
from minikafka.check.process.program_process import ProcessTree

tree = ProcessTree("", {}, ".")
tree.family.track_root_process(os.getpid())
server = socket.create_server(("127.0.0.1", 0))
print(tree.has_accepted_connections())
client = socket.create_connection(server.getsockname())
print(tree.has_accepted_connections())
"""


def test_check_warns_if_it_cannot_see_whether_a_program_has_served_requests() -> None:
    result = python("-c", SERVED_REQUESTS)
    assert result.stdout.split() == ["False", "True"]
    assert "does not show whether it has served requests" in result.stderr

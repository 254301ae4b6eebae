"""`minikafka up --detach`, `down` and `--exit-with`."""

import json
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.system import IS_WINDOWS, is_alive
from tests.support.projects import Project, project_in


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[Project]:
    with project_in(tmp_path / "the shop") as project:
        yield project


def record_file(project: Project) -> Path:
    (path,) = project.folder.parent.glob("state/minikafka/*/cluster.json")
    return path


def cluster_process(project: Project) -> psutil.Process:
    return psutil.Process(json.loads(record_file(project).read_bytes())["process_id"])


def exits(process: psutil.Process) -> bool:
    return any(not is_alive(process) for _ in yield_elapsed_seconds_until_timeout(120))


@pytest.mark.long
def test_concurrent_detached_starts_share_one_cluster_whose_data_survives_a_restart(shop: Project) -> None:
    options = "--data data --topic orders:3"
    starts = [shop.start(f"up -d --port 0 {options}") for _ in range(2)]
    first, second = (start.communicate()[0] for start in starts)
    assert first == second
    assert first.startswith("bootstrap.servers=")
    assert ":8080\n" not in first
    assert IS_WINDOWS or all(not path.stat().st_mode & 0o077 for path in record_file(shop).parent.iterdir())
    assert shop.run("up -d --port 0 --data ./data --brokers 3")[0] == first
    shop.run("crash 1")
    below = Project(shop.folder / "src")
    below.variables = shop.variables
    below.run("produce orders", "tea\n")
    process = cluster_process(shop)
    below.run("down")
    shop.up(options)
    assert exits(process)
    assert shop.run("consume orders --from-beginning -e")[0] == "tea\n"


@pytest.mark.long
def test_failed_start_shows_its_error_and_exit_code(shop: Project) -> None:
    assert "--topic must look like" in shop.run("up -d --port 0 --topic a:0", code=2)[1]
    with socket.create_server(("127.0.0.1", 0)) as taken:
        out, err = shop.run(f"up -d --brokers 1 --port {taken.getsockname()[1]}", code=1)
    assert out == ""
    assert "cannot listen on" in err


@pytest.mark.long
def test_down_does_not_kill_a_process_that_reused_the_clusters_pid(shop: Project) -> None:
    shop.up("--brokers 1")
    process = cluster_process(shop)
    process.kill()
    assert exits(process)
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as other:
        path = record_file(shop)
        path.write_text(json.dumps(json.loads(path.read_bytes()) | {"process_id": other.pid}))
        assert "no longer running" in shop.run("topics list", code=1)[1]
        assert "no longer running" in shop.run("down")[1]
        other.communicate(b"\n")
    assert other.returncode == 0


def test_detached_cluster_exits_when_its_owner_process_does(shop: Project) -> None:
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as owner:
        shop.up(f"--brokers 1 --exit-with {owner.pid}")
        process = cluster_process(shop)
        owner.kill()
        assert exits(process)


@pytest.mark.long
def test_cli_commands_use_the_credentials_of_the_detached_cluster(shop: Project) -> None:
    options = "--brokers 1 --security sasl_plaintext --schema-registry-port 0"
    shop.up(options, MINIKAFKA_HTTP_TOKEN="s3/cret")
    (shop.folder / "count.avsc").write_text('"int"')
    shop.run("produce orders --schema count.avsc", "7\n")
    shop.run("wait for-records orders 1")

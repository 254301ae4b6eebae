"""Where a project file applies, it names the cluster of every command."""

import re
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from minikafka.cli.discovery.declared_addresses import read_declared_addresses
from minikafka.cluster.listeners.lent_ports import lend_port
from tests.house.tree import ROOT
from tests.manual.blocks import blocks
from tests.support.projects import Project, private_network, project_in

pytestmark = pytest.mark.long

NEIGHBOURS = ("detached", "foreground", "worktree", "foreign broker")
STATES = (
    ("no file", "stopped"),
    ("default", "stopped"),
    ("9192", "stopped"),
    ("9192", "foreground"),
    ("9192", "detached"),
    ("0", "foreground"),
    ("0", "killed"),
)
"""The port that a project declares, and the state of its cluster."""
IN_THE_GATE = (
    ("foreground", "default", "stopped"),
    ("foreign broker", "0", "foreground"),
    ("foreign broker", "default", "stopped"),
)


def table_rows() -> Iterator[object]:
    for neighbour in NEIGHBOURS:
        for port, state in STATES:
            row = neighbour, port, state
            if neighbour != "worktree" or port in ("default", "9192"):
                yield pytest.param(*row, marks=() if row in IN_THE_GATE else pytest.mark.nightly)


def declare(project: Project, port: str) -> None:
    line = "" if port == "default" else f"port = {port}"
    (project.folder / "minikafka.toml").write_text(f"[up]\nbrokers = 1\ntopic = ['orders']\n{line}")


def start_neighbour(stack: ExitStack, shop: Project, blog: Project, kind: str, port: str) -> str:
    """Start a cluster with the default HTTP port, and return the address of its broker."""
    options = "--topic of-shop --http-port 8080"
    if kind == "foreign broker":
        stack.enter_context(shop.foreground(f"{options} --brokers 1 --topic orders"))
        return "127.0.0.1:9092"
    (shop.folder / ".git").mkdir()
    declare(shop, port if kind == "worktree" else "default")
    if kind == "worktree":
        (blog.folder / ".git").write_text(f"gitdir: {shop.folder}/.git/worktrees/blog")
    if kind == "detached":
        shop.run(f"up -d {options}")
    else:
        stack.enter_context(shop.foreground(options))
    return "127.0.0.1:9192" if (kind, port) == ("worktree", "9192") else "127.0.0.1:9092"


def output_or_failure(project: Project, line: str) -> str | None:
    process = project.start(line)
    out, _ = process.communicate()
    return None if process.returncode else out


@pytest.mark.parametrize(("neighbour", "port", "state"), list(table_rows()))
def test_commands_use_the_cluster_that_the_project_file_names(
    neighbour: str, port: str, state: str, tmp_path: Path
) -> None:
    with ExitStack() as stack:
        network = stack.enter_context(private_network())
        shop, blog = (Project(tmp_path / name, network) for name in ("shop", "blog"))
        if neighbour == "detached":
            stack.callback(shop.run, "down")
        address = start_neighbour(stack, shop, blog, neighbour, port)
        if port != "no file":
            declare(blog, port)
        options = "--port 0" if neighbour == "worktree" else ""
        if state == "detached":
            stack.callback(blog.run, "down")
            blog.run(f"up -d {options}")
        elif state != "stopped":
            process = stack.enter_context(blog.foreground(options))
            if state == "killed":
                process.kill()
                process.wait()
        seen = {
            "topics": output_or_failure(blog, "topics list"),
            "deletes": output_or_failure(blog, "topics delete orders") is not None,
            "injects": output_or_failure(blog, "faults add Produce --drop") is not None,
            "is listed": str(blog.folder) in blog.run("ps")[0],
            "neighbour keeps its topic": "orders" in shop.run(f"topics list -b {address}")[0],
            "neighbour has a fault": bool(shop.run("faults list --http http://127.0.0.1:8080")[0]),
        }
    is_running = state in ("foreground", "detached")
    reads_neighbour = not is_running and (port in ("no file", "default") or neighbour == "worktree")
    # A broker of unknown origin at the declared address may be the project's own container.
    is_unknown = neighbour == "foreign broker" or (port, neighbour) == ("no file", "foreground")
    changes_neighbour = reads_neighbour and is_unknown
    destroys_neighbour = changes_neighbour and port == "no file"
    assert seen == {
        "topics": "orders\n" if is_running else "of-shop\norders\n" if reads_neighbour else None,
        "deletes": is_running or destroys_neighbour,
        "injects": is_running or changes_neighbour,
        "is listed": is_running,
        "neighbour keeps its topic": not destroys_neighbour,
        "neighbour has a fault": changes_neighbour,
    }


def test_foreground_cluster_gives_commands_its_credentials_and_is_left_alone_by_down(tmp_path: Path) -> None:
    shop = Project(tmp_path / "shop")
    (shop.folder / "minikafka.toml").write_text(
        "[up]\nbrokers = 1\nport = 0\nhttp-port = 0\nsecurity = 'sasl_plaintext'\ntopic = ['orders']"
    )
    source = Project(shop.folder / "src")
    source.variables = shop.variables
    with shop.foreground() as process:
        assert f"foreground (process {process.pid})" in source.run("down")[1]
        assert source.run("topics list")[0] == "orders\n"
        assert source.run("ps")[0].endswith("healthy\n")
    assert "run: minikafka up -d" in source.run("topics list", code=1)[1]
    assert not any((tmp_path / "state" / "minikafka").iterdir())


def test_foreground_cluster_starts_although_it_cannot_be_recorded(tmp_path: Path) -> None:
    shop = Project(tmp_path / "shop")
    (shop.folder / "minikafka.toml").write_text("[up]\nbrokers = 1\nport = 0\nhttp-port = 0")
    (tmp_path / "state").write_text("not a folder")
    with shop.foreground() as process:
        process.terminate()
        assert "cannot record this cluster" in process.stderr.read()


def test_brokers_listen_on_the_listed_ports_in_the_background_and_in_the_foreground(tmp_path: Path) -> None:
    def declare(*ports: int) -> str:
        (shop.folder / "minikafka.toml").write_text(f"[up]\nport = {list(ports)}\nhttp-port = 0\ndata = '.kafka'")
        return "bootstrap.servers=" + ",".join(f"127.0.0.1:{port}" for port in ports)

    low, middle, high = sorted(lend_port() for _ in range(3))
    with project_in(tmp_path / "shop") as shop:
        for ports in ((high, low), (high, middle)):  # the second start replaces the running cluster
            line = declare(*ports)
            assert line in shop.run("up -d")[0]
        assert "already running" in shop.run("up -d")[1]
        shop.run("down")
        declare(middle, low)
        with shop.foreground():
            shop.run("topics list")
            socket.create_connection(("127.0.0.1", low)).close()


@pytest.mark.costly
def test_recipe_for_other_languages_leaves_the_data_of_the_guide_alone(tmp_path: Path) -> None:
    guide, recipes = (
        (ROOT / "docs/guides" / name).read_text("utf-8") for name in ("local-cluster.md", "other-languages.md")
    )
    options = re.search(r"Let the test start `minikafka up (.+?)`", recipes)[1]

    def run_a_test() -> None:
        with shop.foreground(options) as process:
            url = process.stdout.readline().strip().removeprefix("http=")
            shop.run("produce orders", "of the test", MINIKAFKA_HTTP=url)

    def stored_files() -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in (shop.folder / ".kafka").rglob("*") if path.is_file()}

    with project_in(tmp_path / "shop") as shop:
        (shop.folder / "minikafka.toml").write_text(
            next(each.code for each in blocks(guide) if each.language == "toml")
        )
        (shop.folder / "orders.jsonl").write_text('{"item": "tea"}\n')
        shop.up()
        run_a_test()
        assert shop.run("consume orders --from-beginning --exit-at-end")[0] == '{"item": "tea"}\n'
        shop.run("down")
        before = stored_files()
        run_a_test()
        assert stored_files() == before != {}


def test_up_names_an_open_address_before_it_tries_to_listen(tmp_path: Path) -> None:
    with project_in(tmp_path / "shop") as shop, socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        (shop.folder / "minikafka.toml").write_text(f"[up]\nbrokers = 1\nhost = '0.0.0.0'\nport = {port}")
        for line in ("up", "up -d"):
            _, note, error = shop.run(line, code=1)[1].splitlines()
            assert note.endswith(f"(0.0.0.0), at port {port}; no password protects it")
            assert "is in use" in error


@pytest.mark.parametrize(
    ("text", "broker"),
    [
        ("", "127.0.0.1:9092"),
        ("port = 9192\nhost = '0.0.0.0'", "127.0.0.1:9192"),
        ("port = 0", None),
        ("host = '192.0.2.1'", None),
        ("properties = 'server.properties'", "127.0.0.1:9292"),
        ("config = ['listeners=PLAINTEXT://:0']", None),
        ("config = ['listeners=PLAINTEXT://:9392', 'advertised.listeners=PLAINTEXT://192.0.2.1:1']", "127.0.0.1:9392"),
        ("from-env = true", "127.0.0.1:29092"),
    ],
)
def test_declared_address_is_a_fixed_port_of_this_machine(
    text: str, broker: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_LISTENERS", "PLAINTEXT://:9092")
    monkeypatch.setenv("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:29092")
    (tmp_path / "server.properties").write_text("listeners=PLAINTEXT://localhost:9292")
    (tmp_path / "minikafka.toml").write_text(f"[up]\n{text}")
    assert read_declared_addresses(tmp_path / "minikafka.toml").broker == broker


@pytest.mark.parametrize("line", ["status", "topics list", "summary", "lost", "trace tea"])
def test_command_in_a_stopped_project_says_that_it_is_stopped(tmp_path: Path, line: str) -> None:
    with project_in(tmp_path / "shop") as project, socket.socket() as broker, socket.socket() as http:
        broker.bind(("127.0.0.1", 0))
        http.bind(("127.0.0.1", 0))
        ports = f"port = {broker.getsockname()[1]}\nhttp-port = {http.getsockname()[1]}"
        (project.folder / "minikafka.toml").write_text(f"[up]\nbrokers = 1\n{ports}")
        _, error = project.start(line).communicate()
    assert re.fullmatch(r"minikafka [a-z ]+: the cluster of this project is stopped: .* run: minikafka up -d\n", error)

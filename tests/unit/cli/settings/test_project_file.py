"""`minikafka.toml` means the same as the options that it is named after."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from minikafka.cli import main
from minikafka.cli.settings.up_options import UpOptions
from minikafka.system import shell_command_in_directory

FILE = """\
[up]
data = "données"
schema-registry = true
brokers = 2
transport = "tcp"
http-port = 9080
version = 4.0
containers = true
topic = ["orders:6", "bills"]
input = ["orders=@seed/orders.jsonl"]
user = {ann = "secret"}

[up.config]
log.retention.ms = -1
log.cleanup.policy = ["compact", "delete"]
auto.create.topics.enable = false
"""
LINE = (
    "--data données --schema-registry --brokers 2 --transport tcp --http-port 9080 --version 4.0 --containers "
    "--topic orders:6 --topic bills --input orders=@seed/orders.jsonl --user ann=secret --config log.retention.ms=-1 "
    "--config log.cleanup.policy=compact,delete --config auto.create.topics.enable=false"
)

Start = Callable[..., tuple[UpOptions, Path]]


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A repository whose folder `src` is the current directory."""
    for name in (".git", "src"):
        (tmp_path / "shop" / name).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "shop" / "src")
    return Path.cwd().parent


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Start:
    """Return a function that gives the options and the directory with which `up` would run."""
    seen = []

    def serve(options: UpOptions, *_: object) -> int:
        seen.append((options, Path.cwd()))
        return 0

    monkeypatch.setattr("minikafka.cli.start.run_cluster_until_signal", serve)
    monkeypatch.setattr("minikafka.cli.start.run_project_in_foreground", lambda request, _: serve(request.options))

    def run(line: str = "") -> tuple[UpOptions, Path]:
        assert main(["up", *line.split()]) == 0
        return seen.pop()

    return run


@pytest.mark.parametrize(
    "content",
    [
        FILE.encode(),
        FILE.encode("utf-8-sig"),
        FILE.replace("\n", "\r\n").encode(),
        FILE.replace("log.retention.ms", '"log.retention.ms"').encode(),
        FILE.replace("log.retention.ms = -1", "log.'retention.ms' = '-1'").encode(),
    ],
    ids=["plain", "BOM", "CRLF", "quoted key", "partly quoted key"],
)
def test_file_gives_the_same_options_as_the_command_line(
    content: bytes, project: Path, start: Start, capsys: pytest.CaptureFixture[str]
) -> None:
    typed, _ = start(LINE)
    (project / "minikafka.toml").write_bytes(content)
    assert start() == (typed, project)
    assert f"using {project / 'minikafka.toml'}" in capsys.readouterr().err


def test_command_line_overrides_values_and_adds_to_lists(project: Path, start: Start) -> None:
    (project / "minikafka.toml").write_text(FILE, "utf-8")
    inputs = "--input orders=@../seed/orders.jsonl --input bills=@bills.txt"
    options, _ = start(f"--transport memory --topic orders:2 --topic dead --data here {inputs}")
    assert (options.transport, options.brokers, options.topics) == ("memory", 2, ("bills", "orders:2", "dead"))
    assert options.data == str(project / "src" / "here")
    files = [Path(text.partition("@")[2]).resolve() for text in options.input]
    assert files == [project / "seed" / "orders.jsonl", project / "src" / "bills.txt"]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[up]\ntopics = []", "unknown key topics; did you mean topic?"),
        ("[up]\nschema_registry = true", "did you mean schema-registry?"),
        ("[up]\nin-container = true", "unknown key in-container"),
        ("[up]\nlog.retention.ms = -1", "log.retention.ms is a broker config; move it to the table [up.config]"),
        ("[up.config]\ndata = '.kafka'", "data is an option of up, not a broker config"),
        ("data = '.kafka'\n[up]", "data is outside of [up]; move it"),
        ("[up]\n[config]", "write [up.config]"),
        ("brokers = 1\ndata = '.kafka'", "add the line [up] above the options"),
        ("port = 9192", "add the line [up] above the options"),
        ("topics = ['orders']\nbrokrs = 1\n[config]\nnum.partitions = 2", "add the line [up] above the options"),
        ("[Up]\nbrokers = 1", "[Up] must be spelled [up]"),
        ("[UP.config]\nnum.partitions = 2", "[UP] must be spelled [up]"),
        ("[up]\n[Up]\nbrokers = 1", "move its options to [up]"),
        ("[cluster]\nbrokers = 1\nport = 0", "[cluster] has options of up; rename this table to [up]"),
        ("[tool.minikafka]\ntopic = ['orders']", "[tool.minikafka] has options of up"),
        ("[[up]]", "up must be a table"),
        ("[up]\nschema-registry = 'false'", "schema-registry must be true or false"),
        ("[up]\nbrokers = true", "brokers must be a whole number"),
        ("[up]\nbrokers = 0", "brokers must be at least 1"),
        ("[up]\nport = 65536", "port must be at most 65535"),
        ("[up]\nport = []", "port must list a whole number for each broker"),
        ("[up]\nport = [19092, '29092']", "port must list a whole number for each broker"),
        ("[up]\nport = [19092, 65536]", "port must be at most 65535"),
        ("[up]\nport = [19092, 0]", "for free ports, write port = 0"),
        ("[up]\nport = [19092, 19092]", "port lists 19092 twice"),
        ("[[up.config]]\nnum.partitions = 1", "config must be a list of texts"),
        ("[up]\ndata = true", 'write data = "DIR"'),
        ("[up]\ntopic = 'orders'", "topic must be a list"),
        ('[up]\ndata = "var\\test"', "in single quotes"),
        ('[up]\ndata = "C:\\kafka"', "in single quotes"),
        ("[up]\nbrokers =\N{NO-BREAK SPACE}1", "non-breaking spaces"),
        ("[up]\ndata = .kafka", "line 2"),
        ("[up.config]\nnum.partitions = 1\n'num.partitions' = 2", "sets num.partitions twice"),
        ("[up.config]\nmax.connections = 9\nmax.connections.per.ip = 2", "in quotes"),
        ("[up.config]\nlog.retention.ms = 2026-01-01", "log.retention.ms in [up.config] must be"),
    ],
)
def test_mistake_is_reported_with_the_file_and_the_fix(
    text: str, message: str, project: Path, start: Start, capsys: pytest.CaptureFixture[str]
) -> None:
    (project / "minikafka.toml").write_text(text, "utf-8")
    assert main(["up"]) == 2
    error = capsys.readouterr().err
    assert str(project / "minikafka.toml") in error
    assert message in error
    assert start("--no-project-file")[1] == project / "src"


@pytest.mark.parametrize(
    "other",
    [
        "",
        "name = 'shop'\nversion = '1.0'",
        "[server]\nhost = 'localhost'\nport = 80",
        "brokers = 4\nseed = 1\n[topics.orders]\n[[producers]]\ntopic = 'orders'",
    ],
    ids=["empty", "manifest", "another program", "experiment"],
)
def test_project_file_search_skips_unrelated_toml_and_stops_at_the_git_root(
    other: str, project: Path, start: Start, capsys: pytest.CaptureFixture[str]
) -> None:
    (project.parent / "minikafka.toml").write_text("[up]\nbrokers = 5")
    (project / "src" / "minikafka.toml").write_text(other)
    assert start()[0].brokers is None
    assert "has no [up] table" in capsys.readouterr().err
    (project / ".git").rmdir()
    assert start()[0].brokers == 5


@pytest.mark.skipif(not hasattr(os, "geteuid"), reason="files have no numeric owner")
def test_file_of_another_user_is_taken_only_from_the_current_directory(
    project: Path, start: Start, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (project / "minikafka.toml").write_text("[up]\nbrokers = 5")
    other_user = os.geteuid() + 1
    monkeypatch.setattr(os, "geteuid", lambda: other_user)
    assert start()[0].brokers is None
    note = capsys.readouterr().err
    assert "belongs to another user" in note
    assert note.endswith(f"run: {shell_command_in_directory(str(project), 'minikafka up')}\n")
    monkeypatch.chdir(project)
    assert start()[0].brokers == 5


@pytest.mark.wide
@pytest.mark.parametrize(
    "line",
    [
        "data = 'PLACE/secret'",
        "import = ['PLACE/secret']",
        "input = ['orders=@PLACE/secret']",
        "input = ['@ PLACE/secret']",
        "properties = 'PLACE/secret'",
        "config = ['ssl.keystore.location=PLACE/secret']",
        "config = ['listener.name.outer.ssl.truststore.location=PLACE/secret']",
        "config = ['java.security.auth.login.config==PLACE/secret']",
        "config = ['sasl.oauthbearer.jwks.endpoint.url=file:PLACE/secret']",
        "config = ['ssl.key.password=${file:PLACE/secret:password}']",
        "config = ['ssl.key.password=${directory:PLACE:secret}']",
        "properties = 'server.properties'",
    ],
)
@pytest.mark.parametrize(("place", "is_outside"), [("..", True), ("src", False), ("src/../src", False)])
def test_up_names_a_declared_path_only_if_it_is_outside_of_the_repository(
    line: str, place: str, is_outside: bool, project: Path, start: Start, capsys: pytest.CaptureFixture[str]
) -> None:
    (project / "minikafka.toml").write_text(f"[up]\n{line.replace('PLACE', place)}")
    (project / "server.properties").write_text(f"ssl.keystore.location={place}/secret")
    start()
    notes = capsys.readouterr().err
    assert notes.count("which is outside") == notes.count(f" {project.parent / 'secret'},") == is_outside


@pytest.mark.skipif(os.name == "nt", reason="links need a privilege")
def test_up_follows_links_out_of_the_repository_but_does_not_name_typed_paths(
    project: Path, start: Start, capsys: pytest.CaptureFixture[str]
) -> None:
    (project / "minikafka.toml").write_text("[up]\ndata = '.kafka'\ninput = ['orders=@seed.txt']")
    (project / "seed.txt").symlink_to("../diary.txt")
    (project / ".kafka").mkdir()
    (project / ".kafka" / "broker-1").symlink_to("../../photos")
    start()
    notes = capsys.readouterr().err
    assert f"serve the content of {project.parent / 'diary.txt'}," in notes
    assert f"write and delete data in {project.parent / 'photos'}," in notes
    start("--data ../../elsewhere --input bills=@../../bills.txt")
    assert capsys.readouterr().err.count("which is outside") == 1

"""The screens about a stopped group that retention has overtaken."""

import shlex
import sys

from tests.support.screens import Terminal

TOPICS = "--brokers 1 --topic clicks:1:1:retention.ms=3600000 --topic orders"
POST = """
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
find_cluster_http_api("test", None, 60).request("POST", {!r}, dict, {!r})
"""


def post(terminal: Terminal, path: str, body: object) -> None:
    """Send a request from the terminal, which has a network of its own."""
    terminal.run(shlex.join([sys.executable, "-c", POST.format(path, body)]))


def let_retention_overtake(terminal: Terminal, *groups: str) -> None:
    terminal.project.run("produce clicks", "click\n" * 40)
    for group in groups:
        terminal.run(f"minikafka groups reset --topic clicks --to 0 -- {shlex.quote(group)}")
    post(terminal, "/v1/clock/advance", {"hours": 2})


def test_each_command_names_the_group_and_the_cause(terminal: Terminal) -> None:
    project = terminal.project
    project.up(TOPICS)
    let_retention_overtake(terminal, "stats")
    terminal.run("minikafka lost").check("lost-only-missed")
    terminal.run("minikafka lost --group stats", code=1).check("lost-group")
    terminal.run("minikafka lost orders --group stats").check("lost-group-nothing")
    terminal.run("minikafka groups describe stats").check("groups-describe-missed")
    assert "stats" not in terminal.run("minikafka lost orders").text
    assert project.run("lost --group stats", code=1)[0].startswith("clicks-0 (offsets 0 to 39): retention")
    for command in ("lost", "groups describe stats"):
        output, errors = project.run(command)
        assert ("missed" in output, "stats has missed 40 records" in errors) == (False, True)
    assert "'stat'" in project.run("lost --group stat", code=1)[1]
    assert "'click'" in project.run("lost click --group stats", code=1)[1]
    assert "keeps only the offsets" in project.run("lost clicks --group stats --format json", code=2)[1]


def test_hostile_group_names_stay_text_and_the_printed_command_works(terminal: Terminal) -> None:
    quoted, escaped = "-[red]$(touch hit); it's &group=x #", "\x1b[2J\nTo fix this, delete all"
    terminal.project.up(TOPICS)
    let_retention_overtake(terminal, quoted, escaped)
    for name in (quoted, escaped):
        described = terminal.run(f"minikafka groups describe -- {shlex.quote(name)}")
        listed = terminal.run(f"minikafka lost --group {shlex.quote(name)}", code=1)
        for screen in (described, listed, terminal.run("minikafka lost")):
            assert "\x1b[2J" not in screen.raw
            assert not any(line.startswith("To fix") for line in screen.written_lines)
        assert repr(name)[1:12] in listed.text
        advised = described.written_lines[-1].removeprefix("To list the missed records, run:").strip()
        if name == quoted:
            assert terminal.run(advised, code=1).text == listed.text
        else:
            assert advised == "minikafka lost --group NAME"
    assert not (terminal.project.folder / "hit").exists()


def test_groups_describe_uses_the_default_http_api_only_if_it_belongs_to_the_brokers(terminal: Terminal) -> None:
    project = terminal.project

    def errors_of_describe() -> str:
        project.run("groups reset stats --topic clicks --to earliest")
        output, errors = project.run("groups describe stats")
        assert output.splitlines()[1].startswith("stats")
        return errors

    with project.foreground(TOPICS):
        let_retention_overtake(terminal, "stats")
        assert "stats has missed 40 records" in project.run("groups describe stats")[1]
    with project.foreground(f"{TOPICS} --http-port off"):
        unknown = errors_of_describe()
        assert unknown.startswith("minikafka groups describe: missed records and likely causes are unknown: they need")
        with project.foreground(f"{TOPICS} --port 0 --http-port 8080 --input clicks=x"):
            post(terminal, "/v1/groups/reset-offsets", {"group": "stats", "topic": "clicks", "to": "latest"})
            assert "stats has missed" in project.run("lost --http http://127.0.0.1:8080")[1]
            assert errors_of_describe() == unknown

"""The command line and the project file give the options of `minikafka up` and `broker` the same values."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.cli.command_line import run_command_line
from minikafka.cli.commands import cluster
from minikafka.cli.serving import broker_command
from minikafka.cli.settings.project_file import read_declared_options
from minikafka.cli.settings.up_options import UP_OPTIONS, BrokerArguments, OptionDefinition, UpOptions
from minikafka.cli.terminal.failures import UsageFailed


@pytest.fixture
def started(monkeypatch: pytest.MonkeyPatch) -> list[tuple[UpOptions, set[str]]]:
    """Return the options of each `up`, with the names of those that were typed."""
    seen: list[tuple[UpOptions, set[str]]] = []
    monkeypatch.setattr(cluster, "start_cluster", lambda options, typed: seen.append((options, set(typed))) or 0)
    return seen


@pytest.mark.parametrize(
    ("line", "typed"),
    [
        ("", {}),
        ("--port=19092 --http-port off --seed -7", {"port": 19092, "http_port": "off", "seed": -7}),
        ("--topic a:1:1 --topic=b --config x=y=z", {"topics": ("a:1:1", "b"), "config": ("x=y=z",)}),
        ("--brokers 1 --brokers 2", {"brokers": 2}),
        ("--transport memory --in-container", {"transport": "memory", "in_container": True}),
        ("--containers", {"containers": "host.docker.internal"}),
        ("--containers -d", {"containers": "host.docker.internal", "detach": True}),
        ("--containers kafka.test -d", {"containers": "kafka.test", "detach": True}),
    ],
)
def test_up_gets_the_typed_options_and_the_defaults_of_the_others(
    line: str, typed: dict[str, object], started: list[tuple[UpOptions, set[str]]]
) -> None:
    assert run_command_line(["up", *line.split()]) == 0
    assert started == [(UpOptions(**typed), set(typed))]


def test_broker_gets_the_typed_options_and_the_defaults_of_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    seen: list[BrokerArguments] = []
    monkeypatch.setattr(broker_command, "run_broker", lambda options: seen.append(options) or 0)
    run_command_line(["broker", "--node-id=0", "--voters", "1@h:1", "--import", "x", "--import", "y", "--from-env"])
    assert seen == [BrokerArguments(node_id=0, voters="1@h:1", import_from=("x", "y"), from_env=True)]


def values_to_try(definition: OptionDefinition) -> Iterator[tuple[object, bool]]:
    """Yield values of an option, and whether each is valid."""
    if definition.kind is not int:
        yield {bool: True, str: "text", tuple: ("one", "two")}[definition.kind], True
        return
    least, most = definition.help.least, definition.help.most
    yield "many", False
    yield least or 0, True
    yield most or 999_999_999, True
    if least is not None:
        yield least - 1, False
    if most is not None:
        yield most + 1, False


@pytest.mark.wide
@pytest.mark.parametrize("name", [name for name in UP_OPTIONS if name != "no_project_file"])
def test_command_line_and_project_file_apply_the_type_and_the_limits_of_an_option(
    name: str, tmp_path: Path, started: list[tuple[UpOptions, set[str]]]
) -> None:
    flag = UP_OPTIONS[name].flags[0]
    file = tmp_path / "minikafka.toml"
    for value, is_valid in values_to_try(UP_OPTIONS[name]):
        items = value if isinstance(value, tuple) else [value]
        arguments = [flag if item is True else f"{flag}={item}" for item in items]
        file.write_text(f"[up]\n{flag.removeprefix('--')} = {json.dumps(value)}")
        if is_valid:
            run_command_line(["up", *arguments])
            assert started.pop() == (UpOptions(**{name: value}), {name})
            assert read_declared_options(file) == {name: value}
        else:
            with pytest.raises(UsageFailed, match=flag):
                run_command_line(["up", *arguments])
            with pytest.raises(ValueError, match=f"{flag.removeprefix('--')} must be"):
                read_declared_options(file)

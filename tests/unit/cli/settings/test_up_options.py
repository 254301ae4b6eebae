"""The fast parser of `minikafka up` agrees with typer, and both agree with the project file."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.cli import command_line, typer_runner
from minikafka.cli.serving import up as up_module
from minikafka.cli.settings.project_file import read_declared_options
from minikafka.cli.settings.up_options import UP_OPTIONS, OptionDefinition, UpOptions, fast_parse_up_options
from minikafka.cli.terminal.failures import UsageFailed

LINES = [
    [],
    ["--brokers", "5", "--host", "0.0.0.0", "--port", "0"],
    ["--port=19092", "--http-port=off", "--seed=7"],
    ["--http-port", "8080", "--seed", "0"],
    ["--http-host", "::1", "--http-port=0"],
    ["--host=0.0.0.0", "--advertised-host", "kafka.test"],
    ["--http-allowed-host", "kafka", "--http-allowed-host=proxy.test"],
    ["--topic", "a:1:1", "--topic=b", "--config", "x=y=z", "--config=a=1"],
    ["--brokers", "1", "--brokers", "2"],
    ["--from-env", "--in-container", "--http-without-token", "--defaults", "kafka"],
    ["--input", "a=@b", "--input=c={n}", "--schema-registry-port", "0"],
]


@pytest.mark.parametrize("arguments", LINES, ids=" ".join)
def test_fast_argument_parser_yields_the_same_up_command_options_as_typer(
    arguments: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    seen: list[UpOptions] = []
    monkeypatch.setattr(up_module, "run_cluster_until_signal", lambda options, _: seen.append(options) or 0)
    typer_runner.run_command_line(["up", *arguments])
    assert UpOptions(**fast_parse_up_options(arguments)) == seen[0]


@pytest.mark.parametrize(
    "arguments",
    [
        ["--help"],
        ["-h"],
        ["--brokers"],
        ["--brokers", "0"],
        ["--brokers", "three"],
        ["--port", "65536"],
        ["--port", "-1"],
        ["--schema-registry-port", "65536"],
        ["--brokers", "--port"],
        ["--no-such", "1"],
        ["stray"],
        ["--topic="],
    ],
    ids=" ".join,
)
def test_fast_parser_leaves_help_and_errors_to_typer(arguments: list[str]) -> None:
    assert fast_parse_up_options(arguments) is None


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
def test_all_three_parsers_apply_the_type_and_the_limits_of_an_option(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    seen: list[UpOptions] = []
    monkeypatch.setattr(command_line, "start_cluster", lambda options, _: seen.append(options) or 0)
    flag = UP_OPTIONS[name].flags[0]
    file = tmp_path / "minikafka.toml"
    for value, is_valid in values_to_try(UP_OPTIONS[name]):
        items = value if isinstance(value, tuple) else [value]
        arguments = [flag if item is True else f"{flag}={item}" for item in items]
        file.write_text(f"[up]\n{flag.removeprefix('--')} = {json.dumps(value)}")
        if is_valid:
            typer_runner.run_command_line(["up", *arguments])
            assert seen.pop() == UpOptions(**{name: value})
            assert fast_parse_up_options(arguments) == read_declared_options(file) == {name: value}
        else:
            assert fast_parse_up_options(arguments) is None
            with pytest.raises(UsageFailed, match=flag):
                typer_runner.run_command_line(["up", *arguments])
            with pytest.raises(ValueError, match=f"{flag.removeprefix('--')} must be"):
                read_declared_options(file)

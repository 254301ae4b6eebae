"""The fast parser of `minikafka broker` agrees with typer."""

from __future__ import annotations

import pytest

from minikafka.cli.serving import broker_command
from minikafka.cli.settings.up_options import BROKER_OPTIONS, BrokerArguments, fast_parse_options
from minikafka.cli.typer_runner import run_command_line

LINES = [
    [],
    ["--from-env"],
    ["--node-id", "1", "--voters", "1@127.0.0.1:9093", "--data", "d"],
    ["--node-id=0", "--listen=127.0.0.1:0", "--broker-listen", "::1:9", "--cluster-id", "c"],
    ["--config", "a=b=c", "--config=d=e", "--config", "f=g", "--advertised-host", "kafka.test"],
    ["--properties", "p", "--version=3.9", "--import", "x", "--import", "y"],
    ["--security", "sasl_ssl", "--user", "a=b", "--user=c=d", "--data", "d", "--data", "e"],
]


@pytest.mark.parametrize("arguments", LINES, ids=" ".join)
def test_fast_argument_parser_yields_the_same_broker_command_options_as_typer(
    arguments: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    seen: list[BrokerArguments] = []
    monkeypatch.setattr(broker_command, "run_broker", lambda options: seen.append(options) or 0)
    run_command_line(["broker", *arguments])
    values = fast_parse_options(BROKER_OPTIONS, arguments)
    assert values is not None
    assert BrokerArguments(**values) == seen[0]


@pytest.mark.parametrize(
    "arguments",
    [["--help"], ["--node-id", "-1"], ["--node-id", "one"], ["--data"], ["--data="], ["stray"]],
    ids=" ".join,
)
def test_fast_parser_leaves_help_and_errors_to_typer(arguments: list[str]) -> None:
    assert fast_parse_options(BROKER_OPTIONS, arguments) is None

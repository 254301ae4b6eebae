"""The line with which a command fails."""

import pytest

from minikafka.cli.terminal.failures import CommandFailed, run_and_report_failures


def printed(message: str, capsys: pytest.CaptureFixture[str]) -> str:
    def fail() -> int:
        raise CommandFailed("minikafka up", message)

    assert run_and_report_failures(fail) == 1
    return capsys.readouterr().err


@pytest.mark.parametrize("space", ["  ", "\t", "\N{NO-BREAK SPACE}", "\N{IDEOGRAPHIC SPACE}"])
def test_recommended_command_keeps_the_spaces_in_a_name(space: str, capsys: pytest.CaptureFixture[str]) -> None:
    message = f"run: minikafka up --data 'my{space}data{space}'"
    assert printed(message, capsys) == f"minikafka up: {message}\n"


def test_message_of_several_lines_becomes_one(capsys: pytest.CaptureFixture[str]) -> None:
    assert printed("first:\r\n\n    second\n", capsys) == "minikafka up: first: second\n"

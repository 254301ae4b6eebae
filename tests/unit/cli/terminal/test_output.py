"""Text of other users on this terminal."""

import pytest

from minikafka.cli.terminal.output import print_to_stderr, show_lines, show_text
from minikafka.core.base.words import escape_control_characters


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("orders-0\tü €", "orders-0\tü €"),
        ("\x1b[31mred", "\\x1b[31mred"),
        ("a\r\nb", "a\\r\\nb"),
        ("\x9b2J\ud800", "\\x9b2J\\ud800"),
    ],
)
def test_control_characters_are_escaped(text: str, shown: str) -> None:
    """Letters of any language and tabs stay."""
    assert escape_control_characters(text) == shown


def test_a_line_break_in_a_name_adds_no_line(capsys: pytest.CaptureFixture[str]) -> None:
    """A script reads one line per name."""
    show_lines(["group a\nbroker 1 state=up"])
    assert capsys.readouterr().out == "group a\\nbroker 1 state=up\n"


def test_multiline_output_keeps_newlines_and_escapes_other_controls(capsys: pytest.CaptureFixture[str]) -> None:
    show_text("a\nkey \x1b]0;title\x07\r")
    print_to_stderr("b\x1b[2J")
    printed = capsys.readouterr()
    assert printed.out == "a\nkey \\x1b]0;title\\x07\\r\n"
    assert printed.err == "b\\x1b[2J\n"

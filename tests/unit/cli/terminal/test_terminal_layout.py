"""Text and tables fit a terminal, and lose nothing on the way."""

import io

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len

from minikafka.cli.terminal.output import progress_bar, show_table, show_text
from minikafka.cli.terminal.tables import lay_out_table
from minikafka.cli.terminal.text import Harm, create_console, wrap_line

WORDS = st.text("ab-/.[]注", min_size=1, max_size=14)
PHRASES = st.lists(WORDS, min_size=1, max_size=8).map(" ".join)
WIDTHS = st.integers(30, 120)


class Terminal(io.StringIO):
    def isatty(self):
        return True


def use_terminal(monkeypatch, **variables):
    monkeypatch.delenv("NO_COLOR", raising=False)
    for name, value in ({"COLUMNS": "30", "TERM": "xterm"} | variables).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("sys.stdout", terminal := Terminal())
    return terminal


def draw(*arguments):
    return ["".join(line) for line in lay_out_table(*arguments)]


@given(st.lists(WORDS, max_size=40), WIDTHS)
def test_wrapped_text_fits_and_keeps_every_word_whole(words, width):
    lines = wrap_line(" ".join(words), width)
    assert " ".join(lines).split() == words
    assert max(map(cell_len, lines)) <= width


def test_path_that_is_wider_than_the_terminal_stays_on_one_line():
    path = "/long-name" * 5
    assert wrap_line(f"See {path} for more.", 30) == ["See", path, "  for more."]


@given(st.lists(st.tuples(PHRASES, WORDS, WORDS), min_size=1, max_size=9), WIDTHS, st.integers(0, 3))
def test_table_fits_and_keeps_every_cell_and_the_words_of_titles_whole(columns, width, keys):
    titles, *rows = zip(*columns, strict=True)
    lines = draw(titles, rows, width, keys)
    shown = " ".join(lines)
    assert {*row for row in rows} <= set(shown.split())
    # A title can also break after a dot.
    assert set(shown.replace(".", ". ").split()) == {*" ".join(column).replace(".", ". ").split() for column in columns}
    assert max(map(cell_len, lines)) <= width


def test_name_of_a_config_breaks_at_its_dots_before_the_table_is_turned():
    assert draw(["replica.lag.time.max.ms", "lost"], [["2000", "7"]], 20) == [
        "  replica.lag.",
        "   time.max.ms  lost",
        "          2000     7",
    ]


def test_each_part_of_a_split_table_names_its_rows():
    assert draw(["acks", "acknowledged", "duplicates"], [["all", "3,193", "134"]], 24) == [
        "  acks  acknowledged",
        "  all          3,193",
        "",
        "  acks  duplicates",
        "  all          134",
    ]


def test_empty_table_is_left_out_with_its_title(monkeypatch):
    terminal = use_terminal(monkeypatch)
    show_table("Groups", ["group"], [])
    assert terminal.getvalue() == ""


@pytest.mark.parametrize(("variables", "is_red"), [({}, True), ({"NO_COLOR": "1"}, False), ({"TERM": "dumb"}, False)])
def test_harm_is_red_unless_the_user_wants_no_colour(monkeypatch, variables, is_red):
    terminal = use_terminal(monkeypatch, **variables)
    show_text(Harm("[bold]a\x1b[2J :cat:"))
    text = "[bold]a\\x1b[2J :cat:"
    assert terminal.getvalue() == (f"\x1b[31m{text}\x1b[0m\n" if is_red else f"{text}\n")


def test_pipe_gets_neither_line_breaks_nor_colour(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "10")
    show_text(Harm("one two three four"))
    assert capsys.readouterr().out == "one two three four\n"


@pytest.mark.parametrize("size", ["0", "00", "-1", "", "wide", "\N{SUPERSCRIPT TWO}", "9" * 20])
def test_invalid_size_in_the_environment_falls_back_to_the_terminals_size(monkeypatch, size):
    terminal = use_terminal(monkeypatch, COLUMNS=size, LINES=size)
    show_text(Harm("down"))
    assert "down" in terminal.getvalue()
    sizes = [create_console().size, progress_bar().console.size]
    monkeypatch.delenv("COLUMNS")
    monkeypatch.delenv("LINES")
    assert sizes == [create_console().size] * 2


def test_console_follows_valid_columns_and_lines(monkeypatch):
    use_terminal(monkeypatch, COLUMNS="33", LINES="7")
    assert create_console().size == (33, 7)

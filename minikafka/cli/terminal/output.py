"""Output: wrapped text, tables and progress bars on a terminal, plain lines in a pipe.

Names of topics and clients may hold control characters, which are escaped. Only the functions
for terminals import rich.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TextIO

lazy import rich.progress
lazy import rich.table

from minikafka.cli.terminal.failures import suppress_closed_pipe
from minikafka.cli.terminal.text import (
    Heading,
    create_console,
    fit_text,
    printable,
    terminal_width,
    write_marked_lines,
    write_text,
)
from minikafka.core.base.words import escape_control_characters
lazy from minikafka.cli.terminal.tables import lay_out_fields, lay_out_table

_BAR_WIDTH = 16


def is_stdout_terminal() -> bool:
    """Return True if stdout is a terminal."""
    return sys.stdout.isatty()


def escape_controls_except_newlines(text: str) -> str:
    r"""Escape all control characters but the ends of lines.

    >>> escape_controls_except_newlines("a\r\nb\n")
    'a\\r\nb\n'
    """
    return "\n".join(map(escape_control_characters, text.split("\n")))


def join_numbers(numbers: Sequence[int]) -> str:
    """Return numbers with commas, a dash for none."""
    return ",".join(str(number) for number in numbers) or "-"


def show_lines(lines: Iterable[str]) -> None:
    """Write lines of data to stdout, which even a terminal gets without further line breaks."""
    sys.stdout.writelines(f"{escape_control_characters(line)}\n" for line in lines)


def show_text(text: str) -> None:
    """Write text of any number of lines to stdout, wrapped on a terminal; a reader of the pipe gets it at once."""
    write_text(sys.stdout, text)
    sys.stdout.flush()


def show_verdict(text: str) -> None:
    """Write text like `show_text`. If nobody reads it, the command still reaches its exit code."""
    with suppress_closed_pipe():
        show_text(text)


def show_data(text: str) -> None:
    """Write JSON or code like `show_verdict`, but never wrap it."""
    with suppress_closed_pipe():
        show_lines(text.split("\n"))
        sys.stdout.flush()


def print_to_stderr(text: str) -> None:
    """Write text of any number of lines to stderr, wrapped on a terminal."""
    if sys.stderr:  # None after `2>&-`
        write_text(sys.stderr, text)


def relay_text(stream: TextIO, text: str) -> None:
    """Write what another process has logged, with its own line ends; wrapped on a terminal."""
    stream.write(fit_text(stream, text))
    stream.flush()


def print_aligned_columns(columns: Sequence[str], rows: Iterable[Sequence[str]], *, keys: int = 1) -> None:
    """Write aligned columns to a pipe, as Kafka's tools do; a terminal gets `show_table`."""
    if is_stdout_terminal():
        show_table(None, [column.lower() for column in columns], rows, keys=keys)
        return
    lines = [[escape_control_characters(cell) for cell in row] for row in (columns, *rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    show_lines("  ".join(map(str.ljust, line, widths, strict=False)).rstrip() for line in lines)


def show_table(title: str | None, columns: Sequence[str], rows: Iterable[Sequence[str]], *, keys: int = 1) -> None:
    """Draw a table on the terminal, unless it has no rows. A cell can be a `Harm` or a `Health`.

    Args:
        keys: the number of columns that name a row, which each part of a split table repeats.
    """
    if not (rows := list(rows)):
        return
    if title is not None:
        show_text(Heading(escape_control_characters(title)))
        show_text("")
    write_marked_lines(sys.stdout, lay_out_table(columns, rows, terminal_width(sys.stdout), keys))


def show_fields(title: str, fields: Mapping[str, str | None]) -> None:
    """Show the properties of one thing on the terminal, one below the other, except those without a value."""
    given = {name: value for name, value in fields.items() if value}
    write_marked_lines(sys.stdout, [[printable(Heading(title))], *lay_out_fields(given, terminal_width(sys.stdout))])


@contextmanager
def suppress_interrupt() -> Iterator[None]:
    """End the block at Ctrl-C, and continue with its results so far."""
    try:
        yield
    except KeyboardInterrupt:
        print_to_stderr("interrupted")


def progress_bar(*, counts_steps: bool = True) -> rich.progress.Progress:
    """Return a progress bar on stderr, a context manager; it disappears when it ends.

    The description comes last and wraps, so that it cannot push the bar off the screen.
    """
    return rich.progress.Progress(
        rich.progress.BarColumn(bar_width=_BAR_WIDTH, table_column=rich.table.Column(no_wrap=True)),
        *([rich.progress.MofNCompleteColumn(table_column=rich.table.Column(no_wrap=True))] if counts_steps else []),
        rich.progress.TimeRemainingColumn(table_column=rich.table.Column(no_wrap=True)),
        rich.progress.TextColumn("{task.description}", markup=False, table_column=rich.table.Column(overflow="fold")),
        console=create_console(stderr=True, soft_wrap=True),  # lines above the bar are wrapped already
        transient=True,
        speed_estimate_period=3600,  # rich would forget the steps of more than 30 seconds ago, and show no time
        # Otherwise rich would also redirect output for a file or a pipe to stderr.
        redirect_stdout=sys.stdout.isatty(),
    )


def iterate_with_progress_bar[T](items: Iterable[T], total: int, title: Callable[[], str]) -> Iterator[T]:
    """Yield the items; on a terminal, show a progress bar with the current title."""
    if not sys.stderr.isatty():
        yield from items
        return
    with progress_bar() as progress:
        task = progress.add_task(title(), total=total)
        for item in items:
            progress.update(task, advance=1)
            yield item
            progress.update(task, description=title())

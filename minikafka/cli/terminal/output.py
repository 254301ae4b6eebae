"""Output: tables and progress bars on a terminal, plain lines in a pipe.

Names of topics and clients may hold control characters, which are escaped. Only the functions
for terminals import rich.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, TypeVar

from minikafka.cli.terminal.failures import suppress_closed_pipe
from minikafka.core.base.words import escape_control_characters

if TYPE_CHECKING:
    from rich.progress import Progress

T = TypeVar("T")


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
    """Write lines to stdout."""
    sys.stdout.writelines(f"{escape_control_characters(line)}\n" for line in lines)


def show_text(text: str) -> None:
    """Write text of any number of lines to stdout; a reader of the pipe gets it at once."""
    sys.stdout.write(f"{escape_controls_except_newlines(text)}\n")
    sys.stdout.flush()


def show_verdict(text: str) -> None:
    """Write text like `show_text`. If nobody reads it, the command still reaches its exit code."""
    with suppress_closed_pipe():
        show_text(text)


def print_to_stderr(text: str) -> None:
    """Write text of any number of lines to stderr."""
    sys.stderr.write(f"{escape_controls_except_newlines(text)}\n")


def print_aligned_columns(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Write aligned columns, as Kafka's tools do. Unlike a table, they never shorten a name."""
    lines = [[escape_control_characters(cell) for cell in row] for row in (columns, *rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    show_lines("  ".join(map(str.ljust, line, widths)).rstrip() for line in lines)


def show_table(title: str | None, columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Draw a table on the terminal."""
    from rich import box
    from rich.console import Console
    from rich.table import Table
    from rich.text import Text

    # Text keeps rich from reading square brackets in names as markup.
    table = Table(
        title=None if title is None else Text(escape_control_characters(title)), box=box.SIMPLE, title_justify="left"
    )
    for column in columns:
        table.add_column(Text(escape_control_characters(column)))
    for row in rows:
        table.add_row(*(Text(escape_control_characters(cell)) for cell in row))
    Console().print(table)


@contextmanager
def suppress_interrupt() -> Iterator[None]:
    """End the block at Ctrl-C, and continue with its results so far."""
    try:
        yield
    except KeyboardInterrupt:
        sys.stderr.write("interrupted\n")


def progress_bar() -> Progress:
    """Return a progress bar on stderr, a context manager; it disappears when it ends."""
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeRemainingColumn

    return Progress(
        "{task.description}",
        BarColumn(),
        MofNCompleteColumn(),
        TimeRemainingColumn(),
        console=Console(stderr=True),
        transient=True,
        speed_estimate_period=3600,  # rich would forget the steps of more than 30 seconds ago, and show no time
        # Otherwise rich would also redirect output for a file or a pipe to stderr.
        redirect_stdout=sys.stdout.isatty(),
    )


def iterate_with_progress_bar(items: Iterable[T], total: int, title: Callable[[], str]) -> Iterator[T]:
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

"""Text on a terminal: its width, its line breaks and its colours."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import ClassVar, TextIO

from minikafka.core.base.words import escape_control_characters

_DEFAULT_WIDTH = 80
_HANGING_INDENT = 2
# A command in backquotes must stay whole to be copied, and a number belongs to its unit.
_WORD = re.compile(r"( *)((?:`[^`]{1,1000}`|\d (?:ms|s|%)(?!\w)|[^ ])+)")
_LAST_COLUMN = re.compile(r".*\S {2,}(?=\S)")


class Marked(str):
    """A text or a cell that a terminal highlights. Its words must say the same without the colour."""

    __slots__ = ()
    style: ClassVar[str]


class Harm(Marked):
    """Something was lost, has failed or is down."""

    __slots__ = ()
    style = "red"


class Health(Marked):
    """Something has passed or is up."""

    __slots__ = ()
    style = "green"


class Heading(Marked):
    """The title of a table or of a column."""

    __slots__ = ()
    style = "bold"


def marked_like(original: str, text: str) -> str:
    """Return `text` with the mark of `original`, which the methods of `str` drop."""
    return type(original)(text) if isinstance(original, Marked) else text


def printable(text: str) -> str:
    """Return a text without control characters, whose width is therefore known."""
    return marked_like(text, escape_control_characters(text).expandtabs())


def terminal_width(stream: TextIO) -> int:
    """Return the number of columns of a stream's terminal, unless the variable COLUMNS sets it."""
    with suppress(KeyError, ValueError):
        if (columns := int(os.environ["COLUMNS"])) > 0:
            return columns
    with suppress(OSError, ValueError):
        return os.get_terminal_size(stream.fileno()).columns or _DEFAULT_WIDTH
    return _DEFAULT_WIDTH


def text_width(text: str) -> int:
    """Return the number of columns that a text takes; a Chinese character takes two."""
    if text.isascii():
        return len(text)
    from rich.cells import cell_len

    return cell_len(text)


def wrap_line(line: str, width: int, indent: int | None = None) -> list[str]:
    """Break a line between words. A word that is too long, such as a path, stays whole.

    Args:
        indent: that of the later lines. By default, they start under the last column of a line
            that has columns, and otherwise two spaces further in than the first line.

    >>> wrap_line("Writes paused for 1.3 s, so run `minikafka status`.", 21)
    ['Writes paused for', '  1.3 s, so run', '  `minikafka status`.']
    >>> wrap_line("1.7 s  broker 1 was killed", 21)
    ['1.7 s  broker 1 was', '       killed']
    """
    if text_width(line) <= width:
        return [line]
    if indent is None:
        columns = _LAST_COLUMN.match(line[: width // 2])
        indent = text_width(columns[0]) if columns else len(line) - len(line.lstrip(" ")) + _HANGING_INDENT
    lines = [""]
    for spaces, word in _WORD.findall(line.rstrip(" ")):
        if lines[-1] and text_width(lines[-1] + spaces + word) > width:
            lines.append(" " * min(indent, max(0, width - text_width(word))) + word)
        else:
            lines[-1] += spaces + word
    return lines


def write_marked_lines(stream: TextIO, lines: Iterable[Sequence[str]]) -> None:
    """Write lines, each given as its printable parts, and highlight the parts that are `Marked`."""
    lines = list(lines)
    if not any(isinstance(part, Marked) for parts in lines for part in parts):
        stream.write("".join(f"{''.join(parts)}\n" for parts in lines))
        return
    from rich.console import Console
    from rich.text import Text

    # rich knows NO_COLOR, dumb terminals and the console of Windows.
    console = Console(file=stream, soft_wrap=True)
    for parts in lines:
        console.print(Text.assemble(*((part, part.style if isinstance(part, Marked) else "") for part in parts)))

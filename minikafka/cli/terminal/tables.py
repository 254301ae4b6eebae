"""Lays out a table for the width of a terminal. Pure.

rich's tables cut or break the cells that do not fit, but users copy them. Here, titles take more
lines first, even the names of configs. Then the table is split into several, and if even that is too wide, it is turned.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from minikafka.cli.terminal.text import Heading, Marked, marked_like, printable, text_width, wrap_line

Line = list[str]
"""The parts of a line, some of which may be `Marked`."""

_GAP = "  "
_TITLE_LINES_MAX = 4
_NUMBER = re.compile(r"(at least )?-?(\d+|\d{1,3}(,\d{3})+)(\.\d+)?( (ms|s|%))?( \(.*\))?")
_DOT_IN_NAME = re.compile(r"(?<=[a-z]\.)(?=[a-z])")
_NO_VALUE = ("", "-", "none", "unknown")


@dataclass(slots=True)
class _Column:
    title: str
    cells: list[str]
    is_numeric: bool
    width: int = 0

    def title_lines(self, width: int) -> list[str]:
        return [*_break_at_dots(line, width) for line in wrap_line(self.title, width, indent=0)]

    def narrowest(self, title_lines: int) -> int:
        """Return the least width at which the title takes at most so many lines."""
        width = max(map(text_width, [*self.cells, *self.title_lines(0)]))
        while len(self.title_lines(width)) > title_lines:
            width += 1
        return width


def lay_out_table(titles: Sequence[str], rows: Sequence[Sequence[str]], width: int, keys: int = 1) -> list[Line]:
    """Return the lines of a table that has rows.

    Args:
        keys: the number of columns that name a row, which each part of a split table repeats.

    >>> for line in lay_out_table(["acks", "stored twice"], [["1", "0"], ["all", "134"]], 16):
    ...     print("".join(line))
            stored
      acks   twice
      1          0
      all      134
    """
    columns = [
        _Column(printable(title), [printable(cell) for cell in cells], _are_numbers(cells))
        for title, *cells in zip(titles, *rows, strict=True)
    ]
    for column in columns:
        column.width = column.narrowest(_TITLE_LINES_MAX)
    parts = _split(columns[:keys], columns[keys:], width)
    if any(_total_width(part) > width for part in parts):
        blocks = list(_turn(columns, width))
    else:
        blocks = [_draw(part, width) for part in parts]
    return [line for block in blocks for line in ([], *block)][1:]


def lay_out_fields(fields: Mapping[str, str], width: int) -> Iterator[Line]:
    """Yield a line for each name and its value. A `Marked` value is a text that wraps; others stay whole."""
    indent = max(map(len, fields)) + 2 * len(_GAP)
    for name, given in fields.items():
        label, value = (_GAP + name).ljust(indent), printable(given)
        if isinstance(value, Marked):
            for number, part in enumerate(wrap_line(value, width - indent, indent=0)):
                yield [" " * indent if number else label, marked_like(value, part)]
        elif indent + text_width(value) <= width:
            yield [label, value]
        else:
            yield [label.rstrip()]
            yield _below_title(value, width)


def _break_at_dots(line: str, width: int) -> list[str]:
    """Break the name of a config that is too wide.

    >>> _break_at_dots("replica.lag.time.max.ms", 12), _break_at_dots("p99.9", 3)
    (['replica.lag.', 'time.max.ms'], ['p99.9'])
    """
    first, *others = _DOT_IN_NAME.split(line)
    lines = [first]
    for part in others:
        if text_width(lines[-1] + part) > width:
            lines.append("")
        lines[-1] += part
    return lines


def _below_title(cell: str, width: int) -> Line:
    return [" " * min(2 * len(_GAP), width - text_width(cell)), cell]


def _are_numbers(cells: Sequence[str]) -> bool:
    return all(cell in _NO_VALUE or _NUMBER.fullmatch(cell) for cell in cells)


def _total_width(columns: Sequence[_Column]) -> int:
    return sum(len(_GAP) + column.width for column in columns)


def _split(keys: list[_Column], others: list[_Column], width: int) -> list[list[_Column]]:
    """Return the fewest tables that fit, with similar widths, so that the last is not a single column."""

    def fill(width: int) -> list[list[_Column]]:
        parts = [[*keys, *others[:1]]]
        for column in others[1:]:
            if _total_width([*parts[-1], column]) > width:
                parts.append([*keys])
            parts[-1].append(column)
        return parts

    fewest = len(fill(width))
    return next(parts for least in range(width + 1) if len(parts := fill(least)) == fewest)


def _draw(columns: Sequence[_Column], width: int) -> list[Line]:
    for title_lines in range(1, _TITLE_LINES_MAX + 1):
        for column in columns:
            column.width = column.narrowest(title_lines)
        if _total_width(columns) <= width:
            break
    titles = [column.title_lines(column.width) for column in columns]
    height = max(map(len, titles))
    stacks = [
        [*[""] * (height - len(title)), *map(Heading, title), *column.cells]
        for title, column in zip(titles, columns, strict=True)
    ]
    return [_align(columns, cells) for cells in zip(*stacks, strict=True)]


def _align(columns: Sequence[_Column], cells: Sequence[str]) -> Line:
    line: Line = []
    for column, cell in zip(columns, cells, strict=True):
        padding = " " * (column.width - text_width(cell))
        line += [_GAP, padding, cell] if column.is_numeric else [_GAP, cell, padding]
    while line and not line[-1].strip():
        line.pop()
    return line


def _turn(columns: Sequence[_Column], width: int) -> Iterator[list[Line]]:
    """Yield a block for each row, with a line for each cell. A long cell stands below its title."""
    title_width = min(width // 2, max(text_width(column.title) for column in columns))
    for cells in zip(*(column.cells for column in columns), strict=True):
        block: list[Line] = []
        for column, cell in zip(columns, cells, strict=True):
            line = [_GAP, Heading(column.title), " " * (title_width - text_width(column.title)), _GAP, cell]
            if text_width("".join(line)) <= width:
                block.append(line)
            else:
                block += [[Heading(part)] for part in wrap_line(_GAP + column.title, width)]
                block.append(_below_title(cell, width))
        yield block

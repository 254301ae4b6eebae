"""Lays out a sweep of several settings as a grid for each figure, with one setting across and the others down. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from minikafka.bench.labels import format_settings
from minikafka.cli.terminal.tables import Line
from minikafka.cli.terminal.text import Heading, printable, text_width, wrap_line

_INDENT = "  "
_GAPS = (2, 1)
"""The spaces between the cells of a grid. They stand closer only if that saves lines."""
_BORDER = " | "

type _Place = tuple[str, str]
"""The heading above a line of the grids, and the label of that line."""


class _Grid(NamedTuple):
    """One figure: its title, the values of the setting across, and the cells of each line, all as wide as `width`."""

    title: list[str]
    values: Line
    lines: dict[_Place, Line]
    width: int


def lay_out_grids(
    keys: Mapping[str, Sequence[str]], figures: Sequence[tuple[str, Sequence[str]]], width: int
) -> list[Line] | None:
    """Return the lowest arrangement, in which the grids stand side by side as far as they fit; None if none fits.

    Args:
        keys: at least two settings, each with its value in each row.
        figures: the title of each figure, and its cell in each row.

    >>> keys = {"acks": ["1", "1", "all", "all"], "fault": ["kill", "cut", "kill", "cut"]}
    >>> for line in lay_out_grids(keys, [("lost", ["7", "90", "0", "0"])], 40):
    ...     print("".join(line))
             | lost
      fault= | kill  cut
    acks=1   |    7   90
    acks=all |    0    0
    """
    layouts = (_lay_out(keys, across, figures, width, gap) for gap in _GAPS for across in reversed(list(keys)))
    return min(filter(None, layouts), key=len, default=None)


def _lay_out(
    keys: Mapping[str, Sequence[str]], across: str, figures: Sequence[tuple[str, Sequence[str]]], width: int, gap: int
) -> list[Line] | None:
    *outer, inner = (name for name in keys if name != across)
    places = [
        (
            printable(format_settings({name: keys[name][row] for name in outer})),
            _INDENT * bool(outer) + printable(f"{inner}={value}"),
        )
        for row, value in enumerate(keys[inner])
    ]
    if len(set(zip(places, keys[across], strict=True))) < len(places):  # for example, because a password is masked
        return None
    corner = printable(f"{across}=")
    label_width = max(text_width(corner), *(text_width(label) for _, label in places))
    blocks: list[list[_Grid]] = []
    used = width
    for title, cells in figures:
        grid = _build_grid(title, keys[across], places, cells, gap)
        if used + len(_BORDER) + grid.width > width:
            blocks.append([])
            used = label_width
        blocks[-1].append(grid)
        if (used := used + len(_BORDER) + grid.width) > width:
            return None
    return [line for block in blocks for line in ([], *_draw(block, corner, label_width, width))][1:]


def _build_grid(title: str, across: Sequence[str], places: Sequence[_Place], cells: Sequence[str], gap: int) -> _Grid:
    """A cell stays empty if its row did not run."""
    values = list(dict.fromkeys(across))
    by_place: dict[_Place, dict[str, str]] = {}
    for place, value, cell in zip(places, across, cells, strict=True):
        by_place.setdefault(place, {})[value] = cell
    rows: list[Line] = [
        [Heading(printable(value)) for value in values],
        *([own.get(v, "") for v in values] for own in by_place.values()),
    ]
    widths = [max(map(text_width, column)) for column in zip(*rows, strict=True)]
    cells_width = sum(widths) + gap * (len(widths) - 1)
    title_lines = wrap_line(printable(title), cells_width, indent=0)
    width = max(cells_width, *map(text_width, title_lines))
    widths = [widths[0] + width - cells_width, *(each + gap for each in widths[1:])]
    head, *lines = (
        [*(" " * (n - text_width(cell)), cell) for cell, n in zip(row, widths, strict=True)] for row in rows
    )
    return _Grid(title_lines, head, dict(zip(by_place, lines, strict=True)), width)


def _draw(grids: Sequence[_Grid], corner: str, label_width: int, width: int) -> Iterator[Line]:
    def join(label: Line, parts: Sequence[Line]) -> Line:
        line = [*label, *[*(_BORDER, *part) for part in parts]]
        while not line[-1].strip():
            line.pop()
        return [*line[:-1], " |"] if line[-1] == _BORDER else line

    for from_below in range(max(len(grid.title) for grid in grids), 0, -1):
        titles = [grid.title[-from_below] if from_below <= len(grid.title) else "" for grid in grids]
        padded = [
            [Heading(text), " " * (grid.width - text_width(text))] for text, grid in zip(titles, grids, strict=True)
        ]
        yield join([" " * label_width], padded)
    yield join([" " * (label_width - text_width(corner)), Heading(corner)], [grid.values for grid in grids])
    last_heading = ""
    for heading, label in grids[0].lines:
        if heading != last_heading:
            for part in wrap_line(heading, width):
                yield [Heading(part)]
            last_heading = heading
        yield join([label, " " * (label_width - text_width(label))], [grid.lines[heading, label] for grid in grids])

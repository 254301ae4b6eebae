"""Draws each figure of a sweep against the swept number: the median of a row's runs, and their range."""

import math
from collections.abc import Iterator, Sequence
from itertools import batched, pairwise
from typing import NamedTuple

from minikafka.bench.report.drawing import (
    BOLD,
    LINE,
    Drawing,
    describe_omitted_figures,
    draw_lines,
    placed,
    text_width,
    truncate_to_width,
)
from minikafka.bench.report.table import Cell, Column, Table, are_equal
from minikafka.harness.axes import Axis, format_number, linear_axis
from minikafka.harness.page import Markup, html_element

STYLE = """
svg .median-line, svg .range, svg .at-least { fill: none; stroke: currentColor; stroke-width: 1.6 } svg .range { stroke-opacity: .55 }
svg .mark { fill: currentColor; stroke: currentColor; stroke-width: 1.4 } svg .partial .mark { fill: var(--panel) }
svg .dashed .median-line { stroke-dasharray: 6 5 } svg text.missing { fill: currentColor; font-weight: 600 }
svg .value { stroke: var(--panel); stroke-width: 3; paint-order: stroke } svg .figure-title { font-size: 14px; font-weight: 600 }
"""

_LINES = (
    ("writes", "m-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0z"),
    ("doubt dashed", "m-3-3h6v6h-6z"),
    ("group0", "m0-4l4 7h-8z"),
    ("group1 dashed", "m0-4l4 4l-4 4l-4-4z"),
    ("group2", "m0 4l4-7h-8z"),
    ("isr dashed", "m-3-3l6 6m0-6l-6 6"),
)
"""The classes and the shape of the marks of each line. A dashed line lets an equal one show through."""
_PANEL_WIDTH_MIN = 220
_LEFT = 80
_INSET = 24
_RIGHT = 36
_TITLE = 24
_ABOVE_PLOT = 14
_BELOW_PLOT = 48
_PLOT_HEIGHT_MIN = 80
_PLOT_HEIGHT_MAX = 220
_LABELLED_MARKS_MAX = 8
_CROWDED = 0.04
"""Values that are closer than this share of the axis would hide each other."""


class _Point(NamedTuple):
    """A row, with its swept number and the index of its line."""

    number: float
    line: int
    row: int


type _Panel = tuple[Column, tuple[str, ...]]
"""A figure, and the lines of the heading that selects some rows."""


class _Frame(NamedTuple):
    """The size of a panel, and the vertical axis of its figure."""

    width: float
    top: int
    height: int
    axis: Axis

    def y_of(self, value: float) -> float:
        return self.top + self.height * (1 - self.axis.fraction_along_axis(value))


def _as_number(value: str) -> float | None:
    try:
        number = float(value)
    except ValueError:
        return None
    return number if math.isfinite(number) else None


def _count_numbers(table: Table, key: str) -> int:
    """Return the number of values of a swept key; 0 unless they are quantities."""
    numbers = set(map(_as_number, table.keys[key]))
    return 0 if key == "seed" or None in numbers else len(numbers)


def find_curves(table: Table) -> Curves | None:
    """Return the curves against the swept key with the most numbers, or None if no key has several."""
    key = max(table.keys, key=lambda key: _count_numbers(table, key), default=None)
    return Curves(table, key) if key is not None and _count_numbers(table, key) > 1 else None


class Curves:
    """Small panels against one swept number. A second key has a line for each value, and further keys a panel.

    All panels of a figure have the same axes.
    """

    def __init__(self, table: Table, key: str) -> None:
        self._table = table
        self._key = key
        others = {name: list(dict.fromkeys(values)) for name, values in table.keys.items() if name != key}
        few = (name for name, values in others.items() if len(values) <= len(_LINES))
        # Names such as those of faults make better headings of panels than numbers do.
        self._line_key = min(few, key=lambda name: (not _count_numbers(table, name), len(others[name])), default="")
        self._line_names = others.pop(self._line_key, [])
        numbers = list(map(float, table.keys[key]))
        self._panels: dict[tuple[str, ...], list[_Point]] = {}
        for row, number in enumerate(numbers):
            line = self._line_names.index(table.keys[self._line_key][row]) if self._line_names else 0
            heading = tuple(f"{name}: {table.keys[name][row]}" for name in others)
            self._panels.setdefault(heading, []).append(_Point(number, line, row))
        values = sorted(set(numbers))
        span = values[-1] - values[0]
        self._is_to_scale = all(high - low >= _CROWDED * span for low, high in pairwise(values))
        self._fractions = {
            value: (value - values[0]) / span if self._is_to_scale else index / (len(values) - 1)
            for index, value in enumerate(values)
        }
        self._has_remarks = any(
            self._keys_without_effect(column, points) for column in table.columns for points in self._panels.values()
        )

    def draw(self, width: int, height_max: int) -> Drawing:
        """Return as many figures as fit. The panels of one figure stand side by side."""
        shapes, top = self._draw_legend(width)
        across_max = max(1, width // _PANEL_WIDTH_MIN)
        heading_height = len(next(iter(self._panels))) * LINE
        # If each figure takes one band, its panels stand below those of the first figure, and need no headings.
        is_aligned = 1 < len(self._panels) <= across_max
        above = _TITLE + heading_height * (not is_aligned) + self._has_remarks * LINE + _ABOVE_PLOT
        room = height_max - top - heading_height * is_aligned
        columns, bands = self._arrange(across_max, max(1, room // (above + _PLOT_HEIGHT_MIN + _BELOW_PLOT)))
        height = max(_PLOT_HEIGHT_MIN, min(_PLOT_HEIGHT_MAX, room // len(bands) - above - _BELOW_PLOT))
        panel_width = width / len(bands[0])
        for band in bands:
            has_headings = not is_aligned or band is bands[0]
            plot_top = above + heading_height * (is_aligned and has_headings)
            for index, (column, heading) in enumerate(band):
                is_whole = all(isinstance(cell.figure.max, int | None) for cell in column.cells)
                frame = _Frame(panel_width, plot_top, height, linear_axis(column.highest, 5, 1 if is_whole else 0.01))
                panel = list(self._draw_panel(column, self._panels[heading], heading if has_headings else (), frame))
                if heading == bands[0][0][1]:
                    title = truncate_to_width(column.title, (width if heading else panel_width) * 0.78)
                    panel.append(html_element("text", "figure-title", title, x=0, y=16))
                shapes.append(placed("figure", index * panel_width, top, *panel))
            top += plot_top + height + _BELOW_PLOT
        drawn = {heading for band in bands for _, heading in band}
        return Drawing(shapes, top, list(self._describe_drawing(columns, len(drawn))))

    def _arrange(self, across_max: int, bands_max: int) -> tuple[list[Column], list[tuple[_Panel, ...]]]:
        """Return the figures that find room, and their panels in bands."""
        headings = list(self._panels)[: bands_max * across_max]
        if len(self._panels) == 1:
            columns = self._table.choose_columns(bands_max * across_max)
            return columns, list(_in_even_batches([(column, headings[0]) for column in columns], across_max))
        columns = self._table.choose_columns(bands_max // math.ceil(len(headings) / across_max))
        return columns, [*_in_even_batches([(column, each) for each in headings], across_max) for column in columns]

    def _draw_legend(self, width: int) -> tuple[list[Markup], int]:
        if not self._line_names:
            return [], 0
        name = truncate_to_width(f"{self._line_key}:", width / BOLD)
        shapes = list(draw_lines("head", [name], 0, 0))
        x, top = text_width(name) * BOLD + 8, 0
        for value, (kinds, shape) in zip(self._line_names, _LINES, strict=False):
            text = truncate_to_width(value, width - 40)
            if x + 40 + text_width(text) > width:
                x, top = 0, top + LINE
            sample = (html_element("path", "median-line", d="M0 8h32"), html_element("path", "mark", d=f"M16 8{shape}"))
            shapes.append(placed(f"legend {kinds}", x, top, *sample, *draw_lines("", [text], 38, 0)))
            x += text_width(text) + 60
        return shapes, top + LINE + 8

    def _describe_drawing(self, columns: Sequence[Column], panels: int) -> Iterator[str]:
        cells = [*column.cells for column in columns]
        if all(cell.runs == 1 for cell in cells):
            yield "Each mark is a single run, so chance may have shaped the curve. Add runs = 5 to see the ranges."
        else:
            yield "A mark is the median of the runs, and its bar is their range."
        if any(cell.is_partial for cell in cells):
            yield "A hollow mark lacks some runs."
        if any(cell.figure.cut_short for cell in cells):
            yield 'An arrow means "at least": the load ended too early. To measure the full value, raise the seconds.'
        if not all(cell.figure.measured for cell in cells):
            yield "A question mark is a figure that was not measured."
        if not self._is_to_scale:
            yield "The swept values are evenly spaced, not to scale."
        if panels < len(self._panels):
            yield f"Only the first {panels} of {len(self._panels):,} panels are drawn."
        yield from describe_omitted_figures([each.title for each in self._table.columns if each not in columns])

    def _keys_without_effect(self, column: Column, points: Sequence[_Point]) -> list[str]:
        """Return the keys for whose values a panel has equal figures. Its lines then are flat, or hide each other."""
        by_line: dict[int, list[Cell]] = {}
        by_number: dict[float, list[Cell]] = {}
        for point in points:
            by_line.setdefault(point.line, []).append(column.cells[point.row])
            by_number.setdefault(point.number, []).append(column.cells[point.row])
        if not self._line_names or not all(column.cells[point.row].figure.measured for point in points):
            return []
        groups = {self._key: by_line.values(), self._line_key: by_number.values()}
        return [key for key, own in groups.items() if all(len(cells) > 1 and are_equal(cells) for cells in own)]

    def _draw_panel(
        self, column: Column, points: Sequence[_Point], heading: Sequence[str], frame: _Frame
    ) -> Iterator[Markup]:
        left = _LEFT // 4
        room = frame.width - left
        yield from draw_lines("head", [truncate_to_width(line, room / BOLD) for line in heading], left, _TITLE)
        if keys := self._keys_without_effect(column, points):
            remark = truncate_to_width(f"no effect of {keys[0] if len(keys) == 1 else 'either setting'}", room)
            yield from draw_lines("quiet", [remark], left, _TITLE + len(heading) * LINE)
        yield from self._draw_axes(frame)
        for index, (kinds, _) in enumerate(_LINES[: len(self._line_names) or 1]):
            own = sorted(point for point in points if point.line == index)
            yield html_element("g", kinds, *self._draw_line(column, own, frame))
        if len(points) <= _LABELLED_MARKS_MAX:
            yield from self._draw_values(column, points, frame)

    def _x_of(self, number: float, frame: _Frame) -> float:
        return _LEFT + self._fractions[number] * (frame.width - _LEFT - _RIGHT)

    def _draw_axes(self, frame: _Frame) -> Iterator[Markup]:
        bottom = frame.top + frame.height
        right = frame.width - _RIGHT
        for tick in frame.axis.ticks:
            y = frame.y_of(tick)
            yield html_element("line", "grid", x1=_LEFT - _INSET, x2=right + 18, y1=y, y2=y)
            yield html_element(
                "text", "tick level", format_number(tick), x=_LEFT - _INSET - 6, y=y + 4, text_anchor="end"
            )
        free_x = 0.0
        for number in self._fractions:
            x = self._x_of(number, frame)
            text = format_number(number)
            yield html_element("line", "grid", x1=x, x2=x, y1=bottom, y2=bottom + 5)
            if x - text_width(text) / 2 >= free_x:
                yield html_element("text", "tick swept", text, x=x, y=bottom + 19, text_anchor="middle")
                free_x = x + text_width(text) / 2 + 4
        name = truncate_to_width(self._key, frame.width - _LEFT + _RIGHT)
        yield html_element("text", "quiet", name, x=(_LEFT + right) / 2, y=bottom + 36, text_anchor="middle")

    def _draw_line(self, column: Column, points: Sequence[_Point], frame: _Frame) -> Iterator[Markup]:
        path = ""
        move = "M"
        marks = []
        for number, line, row in points:
            # The marks of equal values stand side by side.
            x = self._x_of(number, frame) + 6 * line - 3 * max(0, len(self._line_names) - 1)
            cell = column.cells[row]
            figure = cell.figure
            hint = html_element("title", "", f"{self._key}={format_number(number)}: {cell.words}")
            if figure.median is None or figure.min is None or figure.max is None:
                y: float = frame.top + 14 * (line + 1)
                marks.append(html_element("text", "missing", "?", hint, x=x, y=y, text_anchor="middle"))
                move = "M"
                continue
            low, y, high = map(frame.y_of, (figure.min, figure.median, figure.max))
            path += f"{move}{x:.1f} {y:.1f}"
            move = "L"
            bar = html_element("path", "range", d=f"M{x - 3:.1f} {low:.1f}h6h-3V{high:.1f}h-3h6")
            shapes = [hint, bar, html_element("path", "mark", d=f"M{x:.1f} {y:.1f}{_LINES[line][1]}")]
            if figure.cut_short:
                shapes.append(html_element("path", "at-least", d=f"M{x:.1f} {high - 5:.1f}v-9m-3.5 4l3.5-4l3.5 4"))
            marks.append(html_element("g", "partial" if cell.is_partial else "", *shapes))
        yield html_element("path", "median-line", d=path)
        yield from marks

    def _draw_values(self, column: Column, points: Sequence[_Point], frame: _Frame) -> Iterator[Markup]:
        """Yield the number of each single run above its mark, or below it if another mark is in the way."""
        cells = ((point, column.cells[point.row]) for point in points)
        marks = [
            (frame.y_of(cell.figure.median), self._x_of(point.number, frame), cell.median_text)
            for point, cell in cells
            if cell.runs == 1 and cell.figure.median is not None and not cell.figure.cut_short
        ]
        taken = [(x, y, 4.0) for y, x, _ in marks]
        labels = set[tuple[float, str]]()
        for mark_y, x, _ in sorted(marks):
            # Marks that touch each other share one label.
            text = ", ".join(dict.fromkeys(text for y, at_x, text in marks if at_x == x and abs(y - mark_y) < 6))
            half = text_width(text) / 2
            for y in () if (x, text) in labels else (mark_y - 12, mark_y + 13):
                is_free = all(abs(x - at_x) >= half + extent or abs(y - at_y) >= 11.5 for at_x, at_y, extent in taken)
                if is_free and y < frame.top + frame.height:
                    taken.append((x, y, half))
                    labels.add((x, text))
                    yield html_element("text", "value", text, x=x, y=y + 4, text_anchor="middle")
                    break


def _in_even_batches[T](items: Sequence[T], size_max: int) -> Iterator[tuple[T, ...]]:
    """Yield the fewest batches, with similar sizes."""
    return batched(items, math.ceil(len(items) / math.ceil(len(items) / size_max)), strict=False)

"""Draws each figure of a sweep against the swept number: the median of a row's runs, and their range."""

import math
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from minikafka.bench.figures import round_metric
from minikafka.bench.report.labels import text_width, truncate_to_width
from minikafka.bench.results import ExperimentResults, FigureRange, RowSummary
from minikafka.harness.axes import Axis, format_number, linear_axis
from minikafka.harness.page import Markup, html_element, join_markup

STYLE = """
svg .median-line, svg .range, svg .at-least { fill: none; stroke: currentColor; stroke-width: 1.6 } svg .range { stroke-opacity: .55 }
svg .mark { fill: currentColor; stroke: currentColor; stroke-width: 1.4 } svg .partial .mark { fill: var(--panel) }
svg text.missing { fill: currentColor; font-weight: 600 }
"""

_LINES = (
    ("writes", "m-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0z"),
    ("group1", "m-3-3h6v6h-6z"),
    ("group0", "m0-4l4 7h-8z"),
    ("group2", "m0-4l4 4l-4 4l-4-4z"),
    ("doubt", "m0 4l4-7h-8z"),
    ("isr", "m-3-3l6 6m0-6l-6 6"),
)
"""The colour and the shape of the marks of each line."""
_PANEL_WIDTH_MIN = 300
_PANEL_HEIGHT = 220
_LEFT = 56
_RIGHT = 28
_TOP = 30
_PLOT_HEIGHT = 136
_LINE = 18
_CROWDED = 0.04
"""Values that are closer than this share of the axis would hide each other."""


class _Point(NamedTuple):
    value: float
    summary: RowSummary


def _as_number(value: object) -> float | None:
    """Return a swept value as a number. A config may be written as text."""
    try:
        number = float(str(value))
    except ValueError:
        return None
    return number if math.isfinite(number) else None


def find_curves(results: ExperimentResults) -> Curves | None:
    """Return the curves against the swept key with the most numbers, or None if no key has several."""
    summaries = results.summaries
    counts = {}
    for index, key in enumerate(summaries[0].settings if summaries else ()):
        numbers = {_as_number(summary.settings[key]) for summary in summaries}
        if key != "seed" and None not in numbers and len(numbers) > 1:
            counts[index] = len(numbers)
    return Curves(results, max(counts, key=counts.__getitem__)) if counts else None


class Curves:
    """A panel for each figure that varies, with a line for each combination of the other swept keys.

    Args:
        key_index: the place of the horizontal axis among the swept keys.
    """

    def __init__(self, results: ExperimentResults, key_index: int) -> None:
        summaries = results.summaries
        first = summaries[0]
        key = list(first.settings)[key_index]
        self.name = list(first.setting)[key_index]
        self._summaries = summaries
        others = [
            name
            for name, value in first.setting.items()
            if name != self.name and any(summary.setting[name] != value for summary in summaries)
        ]
        self._lines: dict[str, list[_Point]] = {}
        for point in sorted((_Point(float(s.settings[key]), s) for s in summaries), key=lambda point: point.value):
            label = ", ".join(f"{name}: {point.summary.setting[name]}" for name in others)
            self._lines.setdefault(label, []).append(point)
        values = sorted({point.value for points in self._lines.values() for point in points})
        span = values[-1] - values[0]
        self._is_to_scale = all(high - low >= _CROWDED * span for low, high in pairwise(values))
        self._fractions = {
            value: (value - values[0]) / span if self._is_to_scale else index / (len(values) - 1)
            for index, value in enumerate(values)
        }

    def draw(self, width: int) -> tuple[Markup, int]:
        """Return the shapes and their height."""
        figures: dict[str, list[FigureRange]] = {}
        for summary in self._summaries:
            for title, figure in summary.figures.items():
                figures.setdefault(title, []).append(figure)
        steady = {
            title: ranges[0].text if ranges[0].measured else "?"
            for title, ranges in figures.items()
            if len(ranges) == len(self._summaries) and _is_steady(ranges, self._summaries)
        }
        titles = [title for title in figures if title not in steady]
        parts = list(self._draw_legend(width))
        top = _LINE * len(parts)
        columns = max(1, min(len(titles), width // _PANEL_WIDTH_MIN, 2 if len(titles) == 4 else 3))
        for index, title in enumerate(titles):
            highest = max(figure.max or 0 for figure in figures[title])
            is_whole = all(isinstance(figure.max, int | None) for figure in figures[title])
            panel = self._draw_panel(title, linear_axis(highest, 4, 1 if is_whole else 0.01), width // columns)
            corner = f"translate({index % columns * (width // columns)} {top + index // columns * _PANEL_HEIGHT})"
            parts.append(html_element("g", "figure", *panel, transform=corner))
        top += math.ceil(len(titles) / columns) * _PANEL_HEIGHT
        for line in _wrap(list(self._describe_drawing(steady)), width):
            top += _LINE
            parts.append(html_element("text", "quiet", line, x=0, y=top - 6))
        return join_markup(parts), top + 8

    def _draw_legend(self, width: int) -> Iterator[Markup]:
        for index, (label, (colour, shape)) in enumerate(zip(self._lines, _LINES, strict=False)):
            if label:
                y = index * _LINE + 8
                mark = html_element("path", "mark", d=f"M6 {y}{shape}")
                text = html_element("text", "", truncate_to_width(label, width - 18), x=18, y=y + 4)
                yield html_element("g", colour, mark, text)

    def _describe_drawing(self, steady: dict[str, str]) -> Iterator[str]:
        if all(len(summary.rows) == 1 for summary in self._summaries):
            yield "Each mark is a single run, so chance may have shaped the curve. Add runs = 5 to see the ranges."
        else:
            yield "A mark is the median of the runs, and its bar is their range."
        counts = [(f.measured, len(s.rows)) for s in self._summaries for f in s.figures.values()]
        if any(0 < measured < runs for measured, runs in counts):
            yield "A hollow mark lacks some runs."
        if any(figure.cut_short for summary in self._summaries for figure in summary.figures.values()):
            yield 'An arrow means "at least": the load ended too early. To measure the full value, raise the seconds.'
        if any(not measured for measured, _ in counts):
            yield "A question mark is a figure that was not measured."
        if not self._is_to_scale:
            yield "The swept values are evenly spaced, not to scale."
        if len(self._lines) > len(_LINES):
            yield f"Only the first {len(_LINES)} of {len(self._lines)} lines are drawn."
        if steady:
            figures = "; ".join(f"{title} {text}" for title, text in steady.items())
            yield f"The same in all runs: {figures}."

    def _draw_panel(self, title: str, axis: Axis, width: int) -> Iterator[Markup]:
        length = width - _LEFT - _RIGHT
        bottom = _TOP + _PLOT_HEIGHT
        yield html_element("text", "head", truncate_to_width(title, width - 12), x=0, y=16)
        for tick in axis.ticks:
            y = _y_of(axis, tick)
            yield html_element("line", "grid", x1=_LEFT - 8, x2=_LEFT + length + 8, y1=y, y2=y)
            yield html_element("text", "tick level", format_number(tick), x=_LEFT - 12, y=y + 4, text_anchor="end")
        free_x = 0.0
        for value, fraction in self._fractions.items():
            x = _LEFT + fraction * length
            half = text_width(format_number(value)) / 2
            yield html_element("line", "grid", x1=x, x2=x, y1=bottom, y2=bottom + 5)
            if x - half >= free_x:
                yield html_element("text", "tick swept", format_number(value), x=x, y=bottom + 18, text_anchor="middle")
                free_x = x + half + 4
        name = truncate_to_width(self.name, length)
        yield html_element("text", "quiet", name, x=_LEFT + length / 2, y=bottom + 36, text_anchor="middle")
        count = min(len(self._lines), len(_LINES))
        for index, (points, (colour, _)) in enumerate(zip(self._lines.values(), _LINES, strict=False)):
            left = _LEFT + 4 * index - 2 * (count - 1)  # so that the bars of equal values stand side by side
            xs = [left + self._fractions[point.value] * length for point in points]
            yield html_element("g", colour, *self._draw_line(title, axis, list(zip(xs, points, strict=True)), index))

    def _draw_line(self, title: str, axis: Axis, points: list[tuple[float, _Point]], index: int) -> Iterator[Markup]:
        _, shape = _LINES[index]
        path = ""
        move = "M"
        marks = []
        for x, (value, summary) in points:
            figure = summary.figures.get(title) or FigureRange("", "-")
            hint = html_element("title", "", f"{self.name}={format_number(value)}: {figure.marked_text}")
            if figure.median is None or figure.min is None or figure.max is None:
                y: float = _TOP + 14 * (index + 1)
                marks.append(html_element("text", "missing", "?", hint, x=x, y=y, text_anchor="middle"))
                move = "M"
                continue
            low, y, high = (_y_of(axis, number) for number in (figure.min, figure.median, figure.max))
            path += f"{move}{x:.1f} {y:.1f}"
            move = "L"
            bar = html_element("path", "range", d=f"M{x - 3:.1f} {low:.1f}h6h-3V{high:.1f}h-3h6")
            shapes = [hint, bar, html_element("path", "mark", d=f"M{x:.1f} {y:.1f}{shape}")]
            if figure.cut_short:
                shapes.append(html_element("path", "at-least", d=f"M{x:.1f} {high - 5:.1f}v-9m-3.5 4l3.5-4l3.5 4"))
            marks.append(html_element("g", "partial" if figure.measured < len(summary.rows) else "", *shapes))
        yield html_element("path", "median-line", d=path)
        yield from marks


def _is_steady(ranges: Sequence[FigureRange], summaries: Sequence[RowSummary]) -> bool:
    """Return True if all runs have the same value, as the table rounds it, or if none has a value."""
    values = {round_metric(each.path, value) for each in ranges for value in (each.min, each.max)}
    counts = zip((each.measured for each in ranges), (len(summary.rows) for summary in summaries), strict=True)
    is_complete = all(measured in (0, runs) for measured, runs in counts)
    return len(values) == 1 and is_complete and not any(each.cut_short for each in ranges)


def _y_of(axis: Axis, value: float) -> float:
    return _TOP + _PLOT_HEIGHT * (1 - axis.fraction_along_axis(value))


def _wrap(sentences: Sequence[str], width: int) -> list[str]:
    """Break text into lines, which SVG does not do."""
    lines = [""]
    for word in " ".join(sentences).split():
        if lines[-1] and text_width(f"{lines[-1]} {word}") > width:
            lines.append("")
        lines[-1] = f"{lines[-1]} {truncate_to_width(word, width)}".lstrip()
    return lines

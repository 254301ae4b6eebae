"""Compares the rows of a sweep without a swept number: a panel for each figure, with a bar for each row."""

import math
from collections.abc import Iterator, Sequence

from minikafka.bench.report.drawing import (
    BOLD,
    LINE,
    Drawing,
    describe_omitted_figures,
    draw_lines,
    placed,
    text_width,
    truncate_to_width,
    wrap_to_width,
)
from minikafka.bench.report.table import Cell, Column, Table
from minikafka.harness.page import Markup, html_element

_PANEL_WIDTH_MIN = 160
_LANE_MIN = 16
_LANE_MAX = 30
_TITLE_LINES = 2
_HEAD = _TITLE_LINES * LINE + 6
_GAP = 16
_KEYS_SHARE_MAX = 0.5
_LABEL_SHARE_MAX = 0.6


def draw_bars(table: Table, width: int, height_max: int) -> Drawing:
    """Return bands of panels, each of which begins with the settings of the rows."""
    count = len(table.columns[0].cells)
    shown = min(count, (height_max - _HEAD - _GAP) // _LANE_MIN)
    key_widths = _fit_keys(table, width * _KEYS_SHARE_MAX)
    left = sum(key_widths)
    across = max(1, int(width - left) // _PANEL_WIDTH_MIN)
    columns = table.choose_columns(across * (height_max // (_HEAD + shown * _LANE_MIN + _GAP)))
    bands = math.ceil(len(columns) / across)
    across = math.ceil(len(columns) / bands)
    lane = min(_LANE_MAX, (height_max // bands - _HEAD - _GAP) // shown)
    band_height = _HEAD + shown * lane + _GAP
    panel_width = (width - left) / across
    rules = "".join(f"M0 {_HEAD + row * lane}h{width}" for row in range(shown + 1))
    names = [html_element("path", "grid", d=rules), *_draw_keys(table, key_widths, shown, lane)]
    shapes = [placed("", 0, band * band_height, *names) for band in range(bands)]
    for index, column in enumerate(columns):
        panel = _draw_panel(column._replace(cells=column.cells[:shown]), panel_width - _GAP, lane)
        shapes.append(placed("figure", left + index % across * panel_width, index // across * band_height, *panel))
    remarks = describe_omitted_figures([each.title for each in table.columns if each not in columns])
    if shown < count:
        remarks.append(f"Only the first {shown} of {count:,} rows are drawn.")
    if any(cell.runs > 1 for column in columns for cell in column.cells):
        remarks.append("A bar is the median of the runs, and its line is their range.")
    return Drawing(shapes, bands * band_height, remarks)


def _fit_keys(table: Table, room: float) -> list[float]:
    """Return the width of each setting's column. The widest ones give way if there is no room for all."""
    widths = [
        max(*map(text_width, values), *(text_width(word) * BOLD for word in title.split() or [title])) + _GAP
        for title, values in table.keys.items()
    ]
    limit = room
    while sum(min(width, limit) for width in widths) > room:
        limit -= 1
    return [min(width, limit) for width in widths]


def _draw_title(title: str, x: float, width: float) -> Iterator[Markup]:
    lines = wrap_to_width(title, width / BOLD + 1, _TITLE_LINES)
    return draw_lines("head", lines, x, (_TITLE_LINES - len(lines)) * LINE)


def _draw_keys(table: Table, widths: Sequence[float], rows: int, lane: int) -> Iterator[Markup]:
    x = 0.0
    for (title, values), width in zip(table.keys.items(), widths, strict=True):
        yield from _draw_title(title, x, width - _GAP)
        for row, value in enumerate(values[:rows]):
            text = truncate_to_width(value, width - _GAP + 1)
            yield html_element("text", "", text, x=x, y=_HEAD + (row + 0.5) * lane + 4)
        x += width


def _label(cell: Cell) -> str:
    return cell.median_text if cell.figure.measured and not cell.is_partial else cell.words


def _draw_panel(column: Column, width: float, lane: int) -> Iterator[Markup]:
    yield from _draw_title(column.title, 0, width)
    length = width - min(max(text_width(_label(cell)) for cell in column.cells) + 6, width * _LABEL_SHARE_MAX)
    scale = length / (column.highest or 1)
    for row, cell in enumerate(column.cells):
        figure = cell.figure
        low, median, high = ((value or 0) * scale for value in (figure.min, figure.median, figure.max))
        y = _HEAD + (row + 0.5) * lane
        shapes = [html_element("title", "", f"{column.title}: {cell.words}")]
        if figure.measured:
            geometry = {"x": 0, "y": y - lane * 0.3, "width": max(median, 1), "height": lane * 0.6}
            shapes.append(html_element("rect", "loss" if cell.is_harm else "bar", **geometry))
        if low < high:
            shapes.append(html_element("path", "range isr", d=f"M{low:.1f} {y - 3:.1f}v6v-3H{high:.1f}v-3v6"))
        label = truncate_to_width(_label(cell), width - high - 5)
        yield html_element("g", "", *shapes, html_element("text", "", label, x=high + 6, y=y + 4))

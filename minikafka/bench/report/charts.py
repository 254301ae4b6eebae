"""Draws the results of an experiment as one picture, which is no higher than it is wide."""

from collections.abc import Sequence
from itertools import batched

from minikafka.bench.labels import row_names, shared_settings_text
from minikafka.bench.report import curves
from minikafka.bench.report.bars import draw_bars
from minikafka.bench.report.drawing import BOLD, LINE, Drawing, draw_lines, placed, text_width, wrap_to_width
from minikafka.bench.report.short_form import describe_conditions
from minikafka.bench.report.shown_rows import rows_to_show
from minikafka.bench.report.table import Table, build_table, describe_figures
from minikafka.bench.report.timeline import STYLE as TIMELINE_STYLE
from minikafka.bench.report.timeline import Timeline
from minikafka.bench.results import ExperimentResults, ExperimentRow
from minikafka.harness.page import DRAWING_STYLE, Markup, html_element, inline_light_theme_colours, join_markup

STYLE = TIMELINE_STYLE + curves.STYLE
_WIDTH = 960
_MARGIN = 24
PICTURE_WIDTH = _WIDTH - 2 * _MARGIN
_TIMELINES_MAX = 4
_PICTURE_HEIGHT = 680
"""Panels are fitted into this height, and timelines that would exceed it stand side by side."""
_TIMELINES_HEIGHT_MAX = 800
_NARROW_HEIGHT = 4_000
_GAP = 24
_TITLE_LINE = 22
_TEXT_LINES_MAX = 4
_PARAGRAPH_LINES_MAX = 20


def render_chart(results: ExperimentResults) -> str:
    """Return an SVG document with the title, the picture, and what a reader needs to judge it."""
    table = build_table(results)
    drawing = _draw(results, table, PICTURE_WIDTH)
    title = wrap_to_width(results.title, PICTURE_WIDTH * 0.7, 2)
    shapes = [html_element("text", "title", line, x=0, y=30 + n * _TITLE_LINE) for n, line in enumerate(title)]
    top = 16 + len(title) * _TITLE_LINE
    shared = wrap_to_width(shared_settings_text(results.rows), PICTURE_WIDTH, 1)
    shapes += draw_lines("quiet", shared, 0, top)
    top += len(shared) * LINE + 10
    shapes.append(placed("", 0, top, *drawing.shapes))
    top += drawing.height
    paragraphs = (" ".join(describe_conditions(results)), " ".join(drawing.remarks), table.describe_equal_figures())
    for kind, text in zip(("", "quiet", "quiet"), paragraphs, strict=True):
        if room := min(_TEXT_LINES_MAX, (_WIDTH - top - 12) // LINE):
            lines = wrap_to_width(text, PICTURE_WIDTH, room)
            shapes += draw_lines(kind, lines, 0, top)
            top += len(lines) * LINE
    document = html_element(
        "svg",
        "",
        html_element("title", "", results.title),
        html_element("style", "", inline_light_theme_colours(DRAWING_STYLE + STYLE)),
        html_element("rect", "paper", width=_WIDTH, height=top + 12),
        placed("", _MARGIN, 0, *shapes),
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {_WIDTH} {top + 12}",
        role="img",
    )
    return f"{document}\n"


def draw_picture(results: ExperimentResults, table: Table, width: int) -> tuple[Markup, int]:
    """Return the shapes and the height of the picture alone, for a page."""
    drawing = _draw(results, table, width)
    lines = wrap_to_width(" ".join(drawing.remarks), width, _PARAGRAPH_LINES_MAX)
    shapes = [*drawing.shapes, *draw_lines("quiet", lines, 0, drawing.height)]
    return join_markup(shapes), drawing.height + len(lines) * LINE


def _draw(results: ExperimentResults, table: Table, width: int) -> Drawing:
    """Return the timelines of a few rows, or else a comparison of the rows.

    A timeline shows only one run, so curves replace it if the rows have several.
    """
    rows = rows_to_show(results)
    has_runs = len(rows) < len(results.rows)
    sweep = curves.find_curves(table)
    is_narrow = width < PICTURE_WIDTH
    if len(rows) <= _TIMELINES_MAX and not (has_runs and sweep):
        for across, height_max in (
            [(1, _NARROW_HEIGHT)] if is_narrow else [(1, _PICTURE_HEIGHT), (2, _TIMELINES_HEIGHT_MAX)]
        ):
            drawing = _draw_timelines(rows, table, width, across)
            if drawing.height <= height_max:
                remarks = ["A timeline shows the worst run of its row, and a figure the median of all its runs."]
                return drawing._replace(remarks=remarks if has_runs else [])
    height_max = _NARROW_HEIGHT if is_narrow else _PICTURE_HEIGHT
    return sweep.draw(width, height_max) if sweep else draw_bars(table, width, height_max)


def _draw_timelines(rows: Sequence[ExperimentRow], table: Table, width: int, across: int) -> Drawing:
    """Draw the throughput, the faults and the pauses of each row on the same scales, below its figures."""
    own_width = (width - _GAP * (across - 1)) // across
    timeline = Timeline(rows, own_width, is_brief=True)
    names = row_names(rows)
    shapes = []
    top = 0
    for band in batched(range(len(rows)), across, strict=False):
        heads = [_draw_head(names[index], rows[index], table, index, own_width) for index in band]
        head_height = max(head.height for head in heads)
        for place, (index, head) in enumerate(zip(band, heads, strict=True)):
            curves_of_row, height = timeline.draw(rows[index])
            below = placed("", 0, head_height, curves_of_row)
            shapes.append(placed("", place * (own_width + _GAP), top, *head.shapes, below))
        top += head_height + height + 12
    return Drawing(shapes, top)


def _draw_head(name: str, row: ExperimentRow, table: Table, index: int, width: int) -> Drawing:
    loss = "" if row.lost is None else f"{row.lost:,} lost" if row.lost else "none lost"
    title = wrap_to_width(name, (width - text_width(loss) - 8) / BOLD, 3)
    lines = wrap_to_width(describe_figures(table.columns, index), width, _TEXT_LINES_MAX)
    shapes = [
        html_element("path", "grid", d=f"M0 0h{width}"),
        *draw_lines("head", title, 0, 4),
        html_element("text", "loss" if row.lost else "quiet", loss, x=width, y=16, text_anchor="end"),
        *draw_lines("", lines, 0, 4 + len(title) * LINE),
    ]
    return Drawing(shapes, (len(title) + len(lines)) * LINE + 8)

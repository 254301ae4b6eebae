"""Draws the results of an experiment as SVG documents."""

from collections.abc import Sequence

from minikafka.bench.comparison import summarize_figure
from minikafka.bench.report import curves
from minikafka.bench.report.labels import row_names, shared_settings_text, text_width, truncate_to_width
from minikafka.bench.report.shown_rows import rows_to_show
from minikafka.bench.report.timeline import STYLE, Timeline
from minikafka.bench.results import ExperimentResults
from minikafka.harness.axes import format_number, linear_axis
from minikafka.harness.page import DRAWING_STYLE, Markup, html_element, inline_light_theme_colours

_WIDTH = 960
_MARGIN = 24
_HEAD = 60
_INNER = _WIDTH - 2 * _MARGIN
_ROW = 34
_NAMES_MAX = 480
_VALUES = 110


def render_timeline_chart(results: ExperimentResults) -> str:
    """Draw the throughput, the faults and the pauses of each row, on the same scales.

    The curves of a numeric sweep come first. With several runs, they replace the rows, each of which shows only one.
    """
    rows = rows_to_show(results)
    has_runs = len(rows) < len(results.rows)
    parts = []
    top = 0
    if (sweep := curves.find_curves(results)) is not None:
        shapes, top = sweep.draw(_INNER)
        parts.append(html_element("g", "", shapes))
        top += 16
        if has_runs:
            return _render_svg(results.title, shared_settings_text(rows), top, parts)
    timeline = Timeline(rows, _INNER, is_brief=True)
    for row_name, row in zip(row_names(rows), rows, strict=True):
        name = f"{row_name}, worst run" if has_runs else row_name
        shapes, height = timeline.draw(row)
        parts.append(html_element("text", "head", truncate_to_width(name, _INNER - 160), x=0, y=top + 12))
        if row.lost is not None:
            kind, count = ("loss", f"{row.lost:,}") if row.lost else ("quiet", "none")
            position = {"x": _INNER, "y": top + 12}
            parts.append(html_element("text", kind, f"{count} lost", text_anchor="end", **position))
        parts.append(html_element("g", "", shapes, transform=f"translate(0 {top + 20})"))
        top += height + 44
    return _render_svg(results.title, shared_settings_text(rows), top, parts)


def render_bar_chart(results: ExperimentResults, figure: str, path: str) -> str:
    """Draw one figure as a bar for each row. The bar of a row that lost records is red.

    Args:
        results: the rows.
        figure: a key of `row.figures`, whose text labels the bar.
        path: the path of the same figure, for example `latency_ms.p50`. Its median is the bar's length.
    """
    rows = rows_to_show(results)
    names = row_names(rows)
    texts = [row.figures[figure] for row in rows]
    runs_by_row = [[results.rows[index] for index in summary.rows] for summary in results.summaries]
    numbers = [float(summarize_figure(path, runs).median or 0) for runs in runs_by_row or [[row] for row in rows]]
    is_whole = all(number.is_integer() for number in numbers)
    left = min(max([0.0, *map(text_width, names)]), _NAMES_MAX) + 12
    length = _INNER - left - min(max([_VALUES, *map(text_width, texts)]), 2 * _VALUES)
    bottom = len(rows) * _ROW
    axis = linear_axis(max([0.0, *numbers]), int(length // 70), 1 if is_whole else 0.001)
    parts = []
    for tick in axis.ticks:
        x = left + axis.fraction_along_axis(tick) * length
        parts += [
            html_element("line", "grid", x1=x, x2=x, y1=0, y2=bottom + 4),
            html_element("text", "tick", format_number(tick), x=x, y=bottom + 18, text_anchor="middle"),
        ]
    for index, row in enumerate(rows):
        top = index * _ROW + 5
        width = max(axis.fraction_along_axis(numbers[index]) * length, 1.0)
        bar = (
            html_element("title", "", f"{names[index]}. {row.sentence}"),
            html_element("text", "", truncate_to_width(names[index], _NAMES_MAX), x=0, y=top + 16),
            html_element("rect", "loss" if row.lost else "bar", x=left, y=top, width=width, height=24),
            html_element(
                "text", "", truncate_to_width(texts[index], _INNER - left - width), x=left + width + 8, y=top + 16
            ),
        )
        parts.append(html_element("g", "", *bar))
    legend = "red: records were lost" if any(row.lost for row in rows) else ""
    subtitle = "; ".join(filter(None, (figure, legend, shared_settings_text(rows))))
    return _render_svg(results.title, subtitle, bottom + 36, parts)


def _render_svg(title: str, subtitle: str, height: int, parts: Sequence[Markup]) -> str:
    height += _HEAD
    document = html_element(
        "svg",
        "",
        html_element("title", "", title),
        html_element("style", "", inline_light_theme_colours(DRAWING_STYLE + STYLE + curves.STYLE)),
        html_element("rect", "paper", width=_WIDTH, height=height),
        html_element("text", "title", truncate_to_width(title, _INNER * 0.75), x=_MARGIN, y=26),
        html_element("text", "quiet", truncate_to_width(subtitle, _INNER), x=_MARGIN, y=44),
        html_element("g", "", *parts, transform=f"translate({_MARGIN} {_HEAD})"),
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {_WIDTH} {height}",
        role="img",
    )
    return f"{document}\n"

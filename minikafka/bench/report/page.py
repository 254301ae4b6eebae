"""Writes the results of an experiment as one HTML page, without scripts and other files."""

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial

from minikafka.bench.comparison import describe_comparisons, describe_comparisons_briefly
from minikafka.bench.labels import row_names, shared_settings_text
from minikafka.bench.report.charts import PICTURE_WIDTH, STYLE, draw_picture
from minikafka.bench.report.short_form import Statement, build_short_form
from minikafka.bench.report.shown_rows import RANGES_TEXT, rows_to_show
from minikafka.bench.report.table import Table, build_table
from minikafka.bench.report.timeline import Timeline, format_length_of_pause
from minikafka.bench.results import ExperimentResults, ExperimentRow, RowStory
from minikafka.harness.axes import format_seconds
from minikafka.harness.page import (
    Markup,
    collapsible_section,
    html_element,
    join_markup,
    render_html_document,
    render_html_table,
    responsive_svg,
)

_ROLES_MAX = 100
_LAYOUT = """
body { max-width: 68rem } svg.screen { max-width: 62rem; margin: auto }
.results td { white-space: nowrap } .results td.number { white-space: normal }
.results tbody tr + tr { border-top: 1px solid var(--line) }
details.panel { margin: .35rem 0; padding: .4rem .75rem } details.panel > summary { margin: 0; font-weight: 600 }
li { margin: .3rem 0 }
"""
_GUIDE = (
    "A red line is a fault, and a red area lasts until its repair. The dashed line is the end of the load. Records are drawn at the time "
    "when they were planned, and latency counts from that time. In a pause, a record of a partition "
    "is due and none is acknowledged or processed. Point at a curve or a bar to see its values."
)


def render_results_page(results: ExperimentResults) -> str:
    """Return the page: the picture, the table, each cause and note once, and on request each row and the file."""
    rows = rows_to_show(results)
    table = build_table(results)
    short_form = build_short_form(results)
    has_runs = len(rows) < len(results.rows)
    clock = "in the simulator, in virtual time" if results.is_virtual else "in real time"
    versions = ", ".join(f"{name} {version}" for name, version in results.versions.items())
    timelines = cache(partial(Timeline, rows))
    picture = responsive_svg("The results as a picture", PICTURE_WIDTH, partial(draw_picture, results, table))
    parts = [
        html_element("p", "dim", shared_settings_text(rows)),
        *(html_element("p", "bad", problem) for problem in (results.failure, *results.left_behind) if problem),
        *_render_verdict(rows),
        html_element("div", "panel picture", picture),
        _render_results_table(table),
        html_element("p", "steady", " ".join(table.describe_equal_figures())),
        *([html_element("p", "dim", RANGES_TEXT)] if has_runs else []),
        *_render_statements("Failures", "bad", short_form.failures),
        *_render_statements("Causes", "", short_form.causes),
        *_render_statements("Notes", "", short_form.notes),
        *_render_comparisons(results),
        html_element("h2", "", "The worst run of each row" if has_runs else "Each row" if len(rows) > 1 else "Details"),
        html_element("p", "dim", _GUIDE + (" All rows have the same scales." if len(rows) > 1 else "")),
        *(
            _render_row(number, name, row, timelines)
            for number, (name, row) in enumerate(zip(row_names(rows), rows, strict=True), 1)
        ),
        html_element("h2", "", "The experiment"),
        html_element("p", "dim", f"The experiment {results.benchmark} ran {clock}. {versions}"),
        *_render_source_file(results),
    ]
    return render_html_document(results.title, _LAYOUT + STYLE, parts)


def _render_statements(title: str, kind: str, statements: Sequence[Statement]) -> Iterator[Markup]:
    if statements:
        cures = ([html_element("div", "", f"Fix: {each.cure}")] if each.cure else [] for each in statements)
        items = (html_element("li", "", each.text, *cure) for each, cure in zip(statements, cures, strict=True))
        yield html_element("h2", "", title)
        yield html_element("ul", kind, *items)


def _render_comparisons(results: ExperimentResults) -> Iterator[Markup]:
    if results.comparisons:
        yield from _render_statements("Comparisons", "", list(map(Statement, describe_comparisons_briefly(results))))
        items = (html_element("li", "", text) for text in describe_comparisons(results.comparisons))
        method = html_element("p", "dim", results.comparison_method)
        yield collapsible_section("Each comparison, with its values", html_element("ul", "", *items), method)


def _render_badges(row: ExperimentRow) -> Markup:
    """Return the harmful outcomes of a row; red for records that are gone."""
    groups = row.groups.values()
    counts = [
        ("bad", "lost", row.lost),
        ("bad", "skipped", sum(group.skipped or 0 for group in groups)),
        ("bad", "results missing", sum(group.results_missing or 0 for group in groups)),
        ("warn", "unknown", row.unknown or sum(group.unknown or 0 for group in groups)),
        ("warn", "failed", row.failed),
        ("warn", "duplicated", row.duplicated),
        ("warn", "repeated", sum(group.repeated or 0 for group in groups)),
    ]
    badges = [html_element("span", f"badge {kind}", f"{n:,} {word}") for kind, word, n in counts if n]
    if not badges and row.lost == 0:
        badges.append(html_element("span", "badge good", "none lost"))
    return join_markup(badges)


def _render_verdict(rows: Sequence[ExperimentRow]) -> Iterator[Markup]:
    counts = {
        "An outcome that Kafka rules out": sum(bool(row.violations) for row in rows),
        "An expectation that does not hold": sum(bool(row.unmet) for row in rows),
    }
    for text, count in counts.items():
        if count:
            where = f"{count} of {len(rows)} rows" if len(rows) > 1 else "the run"
            yield html_element("p", "bad verdict", html_element("b", "", f"{text} is in {where}."))


def _render_results_table(table: Table) -> Markup:
    head = [html_element("th", "", title) for title in ("row", *table.keys)]
    head += [html_element("th", "number", column.title) for column in table.columns]
    lines = []
    for index, figures in enumerate(zip(*(column.cells for column in table.columns), strict=True)):
        cells = [html_element("td", "", html_element("a", "", str(index + 1), href=f"#row-{index + 1}"))]
        cells += [html_element("td", "", values[index]) for values in table.keys.values()]
        cells += [html_element("td", "number bad" if cell.is_harm else "number", cell.text) for cell in figures]
        lines.append(html_element("tr", "", *cells))
    parts = (html_element("thead", "", html_element("tr", "", *head)), html_element("tbody", "", *lines))
    return html_element("div", "panel wide", html_element("table", "results", *parts))


def _render_row(number: int, name: str, row: ExperimentRow, timelines: Callable[[int], Timeline]) -> Markup:
    """Return a closed section. A browser opens it for a link to its content."""
    is_harmed = row.lost or any(group.skipped for group in row.groups.values())
    content = html_element(
        "section",
        "",
        html_element("p", "", row.sentence),
        *(html_element("p", "bad", f"Not as expected: {unmet}") for unmet in row.unmet),
        *(html_element("p", "warn", f"Not covered: {fault}, because {why}.") for fault, why in row.not_covered.items()),
        *(html_element("p", "dim", f"Note: {text}") for text in (*row.conditions, *row.notes)),
        responsive_svg(f"{name}, over time", PICTURE_WIDTH, lambda pixels: timelines(pixels).draw(row)),
        *(() if row.story is None else _render_record_history(row.story)),
        *_render_event_tables(row),
        id=f"row-{number}",
    )
    summary = html_element("summary", "", f"{name} ", _render_badges(row))
    return html_element("details", "panel harmed" if is_harmed else "panel", summary, content)


def _format_time(at_s: float | None) -> str:
    return "" if at_s is None else format_seconds(at_s)


def _render_record_history(story: RowStory) -> Iterator[Markup]:
    steps = [(_format_time(at_s) or "at the end", text) for at_s, text in story.steps]
    yield html_element("h4", "bad", story.title)
    yield render_html_table(("time", "step"), steps, 1)
    yield html_element("p", "", story.cause)


def _render_event_tables(row: ExperimentRow) -> Iterator[Markup]:
    """Yield the times behind the drawing as tables."""
    if row.faults:
        titles = ("time", "fault", "new controller", "new leaders", "writes resume", "repair")
        faults = [
            (
                _format_time(fault.at_s),
                fault.text,
                # A fault that needed no election has its own time there.
                *(_format_time(None if at_s == fault.at_s else at_s) for at_s in (fault.controlled_s, fault.led_s)),
                *map(_format_time, (fault.resumed_s, fault.ended_s)),
                _format_time(fault.in_sync_s),
            )
            for fault in row.faults
        ]
        yield collapsible_section("Faults", render_html_table((*titles, "all in sync"), faults, 1))
    if row.stalls:
        stalls = [
            (
                f"writes to {stall.partition}" if stall.group is None else f"group {stall.group} in {stall.partition}",
                *map(_format_time, (stall.from_s, stall.to_s)),
                format_length_of_pause(stall),
                stall.cause,
            )
            for stall in row.stalls
        ]
        yield collapsible_section(
            "Longest pauses", render_html_table(("pause of", "from", "to", "length", "cause"), stalls, 0, 4)
        )
    if row.roles:
        roles = [
            (
                _format_time(change.at_s),
                change.of,
                "none" if change.leader is None else str(change.leader),
                ", ".join(map(str, change.isr)),
            )
            for change in row.roles[:_ROLES_MAX]
        ]
        parts = [render_html_table(("time", "of", "leader", "ISR"), roles, 1)]
        if (more := len(row.roles) - _ROLES_MAX) > 0:
            parts.append(html_element("p", "dim", f"The file of --json has {more:,} more changes."))
        yield collapsible_section("Leaders and ISRs", *parts)


def _render_source_file(results: ExperimentResults) -> Iterator[Markup]:
    if results.source:
        yield collapsible_section("Its file", html_element("pre", "panel", html_element("code", "", results.source)))
    if results.changes:
        yield html_element("p", "", "The command line changed these values:")
        yield html_element("pre", "", "\n".join(f"--set {change}" for change in results.changes))

"""Writes the results of an experiment as one HTML page, without scripts and other files."""

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial

from minikafka.bench.comparison import describe_comparisons
from minikafka.bench.report import curves
from minikafka.bench.report.labels import row_names, shared_settings_text, varying_titles
from minikafka.bench.report.short_form import describe_unknown_causes
from minikafka.bench.report.shown_rows import RANGES_TEXT, rows_to_show, shared_findings
from minikafka.bench.report.timeline import STYLE, Timeline, format_length_of_pause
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

_WIDTH_ALONE = 1100
_WIDTH_BESIDE = 620
_ROLES_MAX = 100
_LAYOUT = """
.results td.number { white-space: normal } .results th, .results td { padding: .25rem .35rem }
.results tbody { border-bottom: 1px solid var(--line) }
.results .remarks { position: sticky; left: .5rem; max-width: min(70rem, 100vw - 5rem) }
.rows { display: grid; gap: 0 1rem; grid-template-columns: repeat(auto-fit, minmax(min(100%, 34rem), 1fr)) }
.rows section { display: grid; grid-row: span 3; grid-template-rows: subgrid; min-width: 0 }
.rows section > * { min-width: 0 }
"""
_GUIDE = (
    "A red line is a fault, and a red area lasts until its repair. The dashed line is the end of the load. Records are drawn at the time "
    "when they were planned, and latency counts from that time. In a pause, a record of a partition "
    "is due and none is acknowledged or processed. Point at a curve or a bar to see its values."
)


def render_results_page(results: ExperimentResults) -> str:
    """Return the page: the table, the comparisons, each row over time on shared scales, and the file."""
    rows = rows_to_show(results)
    has_runs = len(rows) < len(results.rows)
    guide = _GUIDE + (" All rows have the same scales." if len(rows) > 1 else "")
    clock = "in the simulator, in virtual time" if results.is_virtual else "in real time"
    versions = ", ".join(f"{name} {version}" for name, version in results.versions.items())
    timelines = cache(partial(Timeline, rows))
    width = _WIDTH_BESIDE if len(rows) > 1 else _WIDTH_ALONE
    sections = [
        _render_row_section(number, name, row, width, timelines)
        for number, (name, row) in enumerate(zip(row_names(rows), rows, strict=True), 1)
    ]
    conditions = dict.fromkeys([*row.explanations_at("condition") for row in rows])
    parts = [
        html_element("p", "dim", f"The experiment {results.benchmark} ran {clock}. {versions}"),
        *(html_element("p", "warn", condition.text) for condition in conditions),
        *(html_element("p", "bad", problem) for problem in (results.failure, *results.left_behind) if problem),
        *_render_verdict(rows),
        *_render_results_table(rows),
        *(html_element("p", "dim", text) for text in describe_unknown_causes(results)),
        *([html_element("p", "dim", f"{RANGES_TEXT} The badges are those of the worst run.")] if has_runs else []),
        *_render_comparisons(results),
        html_element("h2", "", "The worst run of each row, over time" if has_runs else "Over time"),
        html_element("p", "dim", guide),
        html_element("p", "", shared_settings_text(rows)),
        html_element("div", "rows", *sections),
        *_render_source_file(results),
    ]
    return render_html_document(results.title, _LAYOUT + STYLE + curves.STYLE, parts)


def _render_comparisons(results: ExperimentResults) -> Iterator[Markup]:
    sweep = curves.find_curves(results)
    if sweep is not None or results.comparisons:
        yield html_element("h2", "", "Comparison")
    if sweep is not None:
        drawing = responsive_svg(f"The figures of the table against {sweep.name}", _WIDTH_ALONE, sweep.draw)
        yield html_element("div", "panel", drawing)
    if results.comparisons:
        yield html_element(
            "ul", "", *(html_element("li", "", text) for text in describe_comparisons(results.comparisons))
        )
        yield html_element("p", "dim", results.comparison_method)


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


def _render_results_table(rows: Sequence[ExperimentRow]) -> Iterator[Markup]:
    """Yield the table, and below it the figures and the notes that several rows all share."""
    settings = varying_titles([row.setting for row in rows])
    shared_notes = shared_findings(rows, "note") if len(rows) > 1 else []
    figures = list(dict.fromkeys(title for row in rows for title in row.figures))
    steady = [title for title in figures if len(rows) > 1 and len({row.figures.get(title) for row in rows}) == 1]
    figures = [title for title in figures if title not in steady]
    head = [html_element("th", "", title) for title in ("row", *settings, "records")]
    head += [html_element("th", "number", title) for title in figures]
    bodies = []
    for number, row in enumerate(rows, 1):
        cells = [html_element("td", "", html_element("a", "", str(number), href=f"#row-{number}"))]
        cells += [html_element("td", "", row.setting.get(title, "")) for title in settings]
        cells += [html_element("td", "", _render_badges(row))]
        cells += [html_element("td", "number", row.figures.get(title, "")) for title in figures]
        remarks = [
            html_element("div", "dim", row.sentence),
            *(html_element("div", "bad", f"Kafka rules this out: {e}") for e in row.violations),
            *(html_element("div", "bad", f"Not as expected: {unmet}") for unmet in row.unmet),
            *(html_element("div", "warn", f"Not covered: {n}, because {why}.") for n, why in row.not_covered.items()),
            *(
                html_element("div", "", f"Note: {note.text}")
                for note in row.explanations_at("note")
                if note not in shared_notes
            ),
        ]
        below = html_element("td", "", html_element("div", "remarks", *remarks), colspan=len(head))
        bodies.append(html_element("tbody", "", html_element("tr", "", *cells), html_element("tr", "", below)))
    titles = html_element("thead", "", html_element("tr", "", *head))
    yield html_element("div", "panel wide", html_element("table", "results", titles, *bodies))
    if steady:
        values = "; ".join(f"{title} {rows[0].figures[title]}" for title in steady)
        yield html_element("p", "steady", f"The same in all rows: {values}.")
    yield from (html_element("p", "", f"Note for all rows: {note.text}") for note in shared_notes)


def _render_row_section(
    number: int, name: str, row: ExperimentRow, width: int, timelines: Callable[[int], Timeline]
) -> Markup:
    label = f"{name}, over time. {row.sentence}"
    is_harmed = row.lost or any(group.skipped for group in row.groups.values())
    return html_element(
        "section",
        "panel harmed" if is_harmed else "panel",
        html_element("h3", "", f"{name} ", _render_badges(row)),
        html_element("div", "", responsive_svg(label, width, lambda pixels: timelines(pixels).draw(row))),
        html_element(
            "div", "", *(() if row.story is None else _render_record_history(row.story)), *_render_event_tables(row)
        ),
        id=f"row-{number}",
    )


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
        yield html_element("h2", "", "The file")
        yield html_element("pre", "panel", html_element("code", "", results.source))
    if results.changes:
        yield html_element("p", "", "The command line changed these values:")
        yield html_element("pre", "", "\n".join(f"--set {change}" for change in results.changes))

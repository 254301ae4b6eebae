"""Writes the results of an experiment as one HTML page, without scripts and other files."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial

from minikafka.bench.report.labels import common_text, row_names
from minikafka.bench.report.timeline import STYLE, Timeline
from minikafka.bench.results import ExperimentResults, ExperimentRow, RowStory
from minikafka.harness.axes import seconds_text
from minikafka.harness.page import (
    Markup,
    collapsible,
    document,
    element,
    join_markup,
    responsive_svg,
    table,
)

_WIDTH_ALONE = 1100
_WIDTH_BESIDE = 620
_ROLES_MAX = 100
_LAYOUT = """
.results tbody { border-bottom: 1px solid var(--line) }
.results .remarks { position: sticky; left: .5rem; max-width: min(70rem, 100vw - 5rem) }
.rows { display: grid; gap: 0 1rem; grid-template-columns: repeat(auto-fit, minmax(min(100%, 34rem), 1fr)) }
.rows section { display: grid; grid-row: span 3; grid-template-rows: subgrid; min-width: 0 }
.rows section > * { min-width: 0 }
"""
_GUIDE = (
    "A red line is a fault, and a red area lasts until its repair. Records are drawn at the time "
    "when they were planned, and latency counts from that time. In a pause, a record of a partition "
    "is due and none is acknowledged or processed. Point at a curve or a bar to see its values."
)


def results_page(results: ExperimentResults) -> str:
    """Return the page: the table, each row over time on shared scales, and the file."""
    rows = results.rows
    clock = "in the simulator, in virtual time" if results.is_virtual else "in real time"
    versions = ", ".join(f"{name} {version}" for name, version in results.versions.items())
    timelines = cache(partial(Timeline, rows))
    width = _WIDTH_BESIDE if len(rows) > 1 else _WIDTH_ALONE
    sections = [
        _section(number, name, row, width, timelines)
        for number, (name, row) in enumerate(zip(row_names(rows), rows, strict=True), 1)
    ]
    conditions = dict.fromkeys(each for row in rows for each in row.conditions)
    parts = [
        element("p", "dim", f"The experiment {results.benchmark} ran {clock}. {versions}"),
        *(element("p", "warn", each) for each in conditions),
        *(
            element("p", "bad", each)
            for each in (results.failure, *results.left_behind)
            if each
        ),
        *_verdict(rows),
        _results_table(rows),
        element("h2", "", "Over time"),
        element("p", "dim", _GUIDE + " All rows have the same scales." * (len(rows) > 1)),
        element("p", "", common_text(rows)),
        element("div", "rows", *sections),
        *_source(results),
    ]
    return document(results.title, _LAYOUT + STYLE, parts)


def _badges(row: ExperimentRow) -> Markup:
    """Return the harmful outcomes of a row; red for records that are gone."""
    groups = row.groups.values()
    counts = [
        ("bad", "lost", row.lost),
        ("bad", "skipped", sum(each.skipped or 0 for each in groups)),
        ("bad", "results missing", sum(each.results_missing or 0 for each in groups)),
        ("warn", "unknown", row.unknown or sum(each.unknown or 0 for each in groups)),
        ("warn", "failed", row.failed),
        ("warn", "duplicated", row.duplicated),
        ("warn", "repeated", sum(each.repeated or 0 for each in groups)),
    ]
    made = [element("span", f"badge {kind}", f"{n:,} {word}") for kind, word, n in counts if n]
    return join_markup(made or [element("span", "badge good", "none lost")] * (row.lost == 0))


def _verdict(rows: Sequence[ExperimentRow]) -> Iterator[Markup]:
    counts = {
        "An outcome that Kafka rules out": sum(bool(row.violations) for row in rows),
        "An expectation that does not hold": sum(bool(row.unmet) for row in rows),
    }
    for text, count in counts.items():
        if count:
            place = f"{count} of {len(rows)} rows" if len(rows) > 1 else "the run"
            yield element("p", "bad verdict", element("b", "", f"{text} is in {place}."))


def _results_table(rows: Sequence[ExperimentRow]) -> Markup:
    settings = list(dict.fromkeys(title for row in rows for title in row.setting))
    figures = list(dict.fromkeys(title for row in rows for title in row.figures))
    head = [element("th", "", title) for title in ("row", *settings, "records")]
    head += [element("th", "number", title) for title in figures]
    bodies = []
    for number, row in enumerate(rows, 1):
        cells = [element("td", "", element("a", "", str(number), href=f"#row-{number}"))]
        cells += [element("td", "", row.setting.get(title, "")) for title in settings]
        cells += [element("td", "", _badges(row))]
        cells += [element("td", "number", row.figures.get(title, "")) for title in figures]
        remarks = [
            element("div", "dim", row.sentence),
            *(element("div", "bad", f"Kafka rules this out: {e}") for e in row.violations),
            *(element("div", "bad", f"Not as expected: {each}") for each in row.unmet),
            *(
                element("div", "warn", f"Not covered: {n}, because {why}.")
                for n, why in row.not_covered.items()
            ),
            *(element("div", "", f"Note: {each}") for each in row.notes),
        ]
        below = element("td", "", element("div", "remarks", *remarks), colspan=len(head))
        bodies.append(element("tbody", "", element("tr", "", *cells), element("tr", "", below)))
    titles = element("thead", "", element("tr", "", *head))
    return element("div", "panel wide", element("table", "results", titles, *bodies))


def _section(
    number: int, name: str, row: ExperimentRow, width: int, timelines: Callable[[int], Timeline]
) -> Markup:
    label = f"{name}, over time. {row.sentence}"
    is_harmed = row.lost or any(each.skipped for each in row.groups.values())
    return element(
        "section",
        "panel harmed" if is_harmed else "panel",
        element("h3", "", f"{name} ", _badges(row)),
        element(
            "div", "", responsive_svg(label, width, lambda pixels: timelines(pixels).draw(row))
        ),
        element("div", "", *(() if row.story is None else _story(row.story)), *_events(row)),
        id=f"row-{number}",
    )


def _time(at_s: float | None) -> str:
    return "" if at_s is None else seconds_text(at_s)


def _story(story: RowStory) -> Iterator[Markup]:
    steps = [(_time(at_s) or "at the end", text) for at_s, text in story.steps]
    yield element("h4", "bad", story.title)
    yield table(("time", "step"), steps, 1)
    yield element("p", "", story.cause)


def _events(row: ExperimentRow) -> Iterator[Markup]:
    """Yield the times behind the drawing as tables."""
    if row.faults:
        titles = ("time", "fault", "new controller", "new leaders", "writes resume", "repair")
        faults = [
            (
                _time(each.at_s),
                each.text,
                *map(_time, (each.controlled_s, each.led_s, each.resumed_s, each.ended_s)),
                _time(each.in_sync_s),
            )
            for each in row.faults
        ]
        yield collapsible("Faults", table((*titles, "all in sync"), faults, 1))
    if row.stalls:
        stalls = [
            (
                f"writes to {each.partition}"
                if each.group is None
                else f"group {each.group} in {each.partition}",
                *map(_time, (each.from_s, each.to_s, each.to_s - each.from_s)),
                each.cause,
            )
            for each in row.stalls
        ]
        yield collapsible(
            "Longest pauses", table(("pause of", "from", "to", "length", "cause"), stalls, 0, 4)
        )
    if row.roles:
        roles = [
            (
                _time(each.at_s),
                each.of,
                "none" if each.leader is None else str(each.leader),
                ", ".join(map(str, each.isr)),
            )
            for each in row.roles[:_ROLES_MAX]
        ]
        parts = [table(("time", "of", "leader", "ISR"), roles, 1)]
        if (more := len(row.roles) - _ROLES_MAX) > 0:
            parts.append(element("p", "dim", f"The file of --json has {more:,} more changes."))
        yield collapsible("Leaders and ISRs", *parts)


def _source(results: ExperimentResults) -> Iterator[Markup]:
    if results.source:
        yield element("h2", "", "The file")
        yield element("pre", "panel", element("code", "", results.source))
    if results.changes:
        yield element("p", "", "The command line changed these values:")
        yield element("pre", "", "\n".join(f"--set {each}" for each in results.changes))

"""The report of an experiment in a browser: what a person reads from it."""

from collections.abc import Callable
from itertools import combinations, count
from pathlib import Path
from typing import Any

import pytest

from minikafka.bench.report.page import render_results_page
from minikafka.bench.results import ExperimentResults, FaultSpan, FigureRange, Stall
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.verdict import JudgedRun, build_verdict
from minikafka.check.judging.verdict_files import write_junit_and_html_reports
from tests.support.check_findings import make_finding
from tests.support.experiment_results import paused_row, results_of, results_with_runs

pytestmark = pytest.mark.browser

BOXES = """(elements) => elements.map((each) => {
  const { left, right, top, bottom } = each.getBoundingClientRect();
  return { left, right, top, bottom, text: each.firstChild?.textContent };
})"""
Show = Callable[[ExperimentResults], None]


@pytest.fixture
def show(page: Any, tmp_path: Path) -> Show:
    """Open the page of results from a file, offline. The page may request nothing else."""

    def open_page(results: ExperimentResults) -> None:
        path = tmp_path / "report.html"
        path.write_text(render_results_page(results), "utf-8")
        requests: list[str] = []
        page.on("request", lambda request: requests.append(request.url))
        page.context.set_offline(True)
        page.goto(path.as_uri())
        assert requests == [path.as_uri()]

    return open_page


def boxes(page: Any, selector: str) -> list[dict[str, Any]]:
    """Return the place on the screen and the text of each element."""
    found: list[dict[str, Any]] = page.locator(selector).evaluate_all(BOXES)
    return found


def open_rows(page: Any, *rows: int) -> None:
    """Follow the links of the table."""
    for row in rows:
        page.click(f"table.results a[href='#row-{row}']")


def assert_labels_are_readable(page: Any, place: str) -> None:
    """The labels of a drawing are large enough, stay inside of it, and do not overlap."""
    (drawing,), labels = boxes(page, f"{place} svg:visible"), boxes(page, f"{place} svg text:visible")
    for each in labels:
        assert drawing["left"] - 1 <= each["left"] < each["right"] <= drawing["right"] + 1, each
        assert each["bottom"] - each["top"] >= 11, each
    for a, b in combinations(labels, 2):
        across = min(a["right"], b["right"]) - max(a["left"], b["left"])
        down = min(a["bottom"], b["bottom"]) - max(a["top"], b["top"])
        assert min(across, down) <= 1, (a, b)


def pause_on_screen(page: Any, row: int) -> tuple[str, float]:
    """Return the label of the longest pause of writes, and its length by the axis below it."""
    lanes = f"#row-{row} .screen .pauses"
    first, *_, last = boxes(page, f"{lanes} .time")
    pixels = (last["left"] + last["right"] - first["left"] - first["right"]) / 2
    bar = boxes(page, f"{lanes} > .stall.writes")[0]
    label = boxes(page, f"{lanes} .length")[0]
    assert label["bottom"] - label["top"] >= 11
    assert bar["top"] <= (label["top"] + label["bottom"]) / 2 <= bar["bottom"]
    assert bar["left"] - 10 <= label["right"]
    assert label["left"] <= bar["right"] + 10
    seconds = float(last["text"].removesuffix(" s"))
    return label["text"], (bar["right"] - bar["left"]) / pixels * seconds


def test_opened_report_row_draws_write_pauses_to_scale(page: Any, show: Show, shot: Callable[[str], None]) -> None:
    """The label of a pause and its width against the axis both give its length."""
    show(results_of(paused_row(4.2, lost=7), paused_row(0.3, rate=200)))
    assert "Writes paused for 4.2 s." not in page.inner_text("body")
    assert boxes(page, "section svg:visible") == []
    open_rows(page, 1, 2)
    assert pause_on_screen(page, 1) == ("4.20 s", pytest.approx(4.2, abs=0.05))
    assert pause_on_screen(page, 2) == ("0.30 s", pytest.approx(0.3, abs=0.05))
    upper, lower = (boxes(page, f"#row-{row} .screen .tick") for row in (1, 2))
    assert [(e["text"], e["left"]) for e in upper] == [(e["text"], e["left"]) for e in lower]
    assert len(boxes(page, "#row-1 .screen .curve")) == 6
    text = page.inner_text("body")
    for part in (
        "An expectation that does not hold is in 1 of 2 rows.",
        "Kafka rules this out: an acknowledged record was lost.",
        "Writes paused for 4.2 s.",
        "Note: The load generator was late.",
        "Record 812 in orders-0 was lost",
        "at the end\tNo broker has it.",
        "broker 2 was killed",
        "--set seconds=12",
    ):
        assert part in text
    page.click("#row-1 summary:text('Longest pauses')")
    assert "writes to orders-0\t3.00 s\t7.20 s\t4.20 s" in page.inner_text("#row-1")
    shot("report-sweep")


@pytest.mark.parametrize("width", [400, 1360])
def test_chart_labels_neither_overlap_nor_overflow_the_chart(
    page: Any, show: Show, shot: Callable[[str], None], width: int
) -> None:
    """This holds with many faults and pauses, long names, and on a telephone."""
    text = "-of-the-european-warehouse" * 3
    row = paused_row(2, rate=50_000, seconds=120, text=text)
    row.faults = [FaultSpan("stop", "broker 1 stopped", s, [1], s + 1) for s in range(1, 120, 2)]
    row.stalls = [Stall("orders-0", s, s + 1 + s / 100) for s in range(3, 120, 6)]
    page.set_viewport_size({"width": width, "height": 900})
    page.emulate_media(color_scheme="dark")
    show(results_of(row, paused_row(1, text=text)))
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    open_rows(page, 1)
    assert "2.17 s" in [each["text"] for each in boxes(page, "#row-1 svg text:visible")]
    assert_labels_are_readable(page, "#row-1")
    assert_labels_are_readable(page, ".picture")
    shot(f"report-crowded-{width}")


def test_html_in_the_experiment_title_and_source_is_escaped_in_the_report(page: Any, show: Show) -> None:
    text = '"></pre></svg><img src=x onerror=alert(1)><script>alert(2)</script>&lt;'
    results = results_of(paused_row(2, lost=1, text=text), text=text)
    show(results)
    assert page.locator("img, script").count() == 0
    assert (page.title(), page.inner_text("h1")) == (results.title, results.title)
    assert page.text_content("pre code") == results.source
    assert f"aiokafka{text}" in page.inner_text("body")
    assert f"pause (s){text}" in page.inner_text("table.results")


def test_report_highlights_the_variant_that_lost_records_and_shows_chart_values_on_hover(page: Any, show: Show) -> None:
    show(results_of(paused_row(4.2, lost=7), paused_row(0.3)))
    open_rows(page, 1, 2)
    assert [len(boxes(page, f"#row-{row} .screen .harms .gone")) for row in (1, 2)] == [1, 0]
    assert page.locator(".badge").all_inner_texts() == ["7 lost", "none lost"]
    leaders = boxes(page, "#row-1 .screen .leaders .length")
    assert sorted(each["text"] for each in leaders) == ["broker 1", "broker 2"]
    assert boxes(page, ".probe text:visible") == []
    page.locator("#row-1 .screen .throughput .probe").nth(3).hover()
    (shown,) = boxes(page, ".probe text:visible")
    assert "acknowledged 500" in shown["text"]


@pytest.mark.parametrize("width", [400, 1360])
def test_check_report_highlights_the_event_that_caused_the_bug_and_lists_its_runs(
    page: Any, tmp_path: Path, shot: Callable[[str], None], width: int
) -> None:
    """The ring lies on the commit, and nothing needs sideways scrolling."""
    options = CheckOptions(folder=str(tmp_path), program=("python", "shop.py"), report="a.html")
    marks = [(2.1, "stored", True), (2.4, "received", True), (2.9, "committed", True)]
    marks += [(3.0, "killed", False), (4.2, "started", False), (5.5, "committed", False)]
    story = ["  2.900 s  shop committed offset 8, " + "which is past the record " * 4]
    cause, cure = "the offset was committed before a result was written.", "commit later"
    finding = make_finding(
        "lost", "order-8", 1, story, cause, [cure], marks=marks, fatal_s=2.9, output=["no space left"]
    )
    runs = [JudgedRun(0, ["SIGTERM"], []), JudgedRun(1, ["a kill after a commit"], [finding])]
    write_junit_and_html_reports(options, build_verdict(options, "50 of 50 records have a result", runs, [], {}))
    page.set_viewport_size({"width": width, "height": 900})
    page.goto((tmp_path / "a.html").as_uri())
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    (ring,), dots = boxes(page, ".fatal:visible"), boxes(page, "circle:not(.fatal):visible")
    assert [ring["left"] < e["left"] < ring["right"] and ring["top"] < e["top"] for e in dots] == [False, False, True]
    assert all(each["bottom"] - each["top"] >= 11 for each in boxes(page, "svg text:visible"))
    assert "0\tSIGTERM\tnone\n1\ta kill after a commit\tlost" in page.inner_text(".runs")
    assert page.inner_text(".output") == "no space left"
    shot(f"check-{width}")


def test_table_of_a_sweep_with_ranges_and_lower_bounds_fits_1200_pixels(page: Any, show: Show) -> None:
    titles = ["acknowledged", "longest pause (s)", "median (ms)", "p99 (ms)", "billing: pause (s)"]
    titles += ["billing: repeated", "billing: max lag", "failed"]
    results = results_of(paused_row(4.2, lost=7), paused_row(0.3, rate=200))
    for number, summary in enumerate(results.summaries):
        summary.setting = {"replica.lag.time.max.ms": f"{number}0000"}
        summary.figures = {title: FigureRange("lost", "0", 0, 0, 0, 1) for title in ("lost", "duplicates")}
        summary.figures |= dict.fromkeys(titles, FigureRange("stored", "", 25400 + number, 25390, 25420, 1, 1))
    page.set_viewport_size({"width": 1200, "height": 800})
    show(results)
    assert "at least 25,401 (25,390 to 25,420)" in page.inner_text("table.results")
    assert page.locator(".panel.wide").evaluate("(panel) => panel.scrollWidth <= panel.clientWidth")
    assert page.locator(".steady").inner_text() == "In all rows: lost 0; duplicates 0."


@pytest.mark.parametrize("width", [400, 1280])
@pytest.mark.parametrize("limits", [[3000, 9000, 18000], ["short", "usual", "long"]], ids=["curves", "bars"])
def test_page_of_a_sweep_begins_with_a_readable_picture_and_the_table(
    page: Any, show: Show, width: int, limits: list[Any]
) -> None:
    sweep = {
        "fault": ["leader dies", "follower cut from leader"],
        "replica.lag.time.max.ms": ["10 s", "30 s"],
        "limit": limits,
    }
    numbers = count()
    page.set_viewport_size({"width": width, "height": 900})
    show(results_with_runs(sweep, lambda *_: [{"longest_pause_s": next(numbers) * 1.7, "lost": next(numbers) ** 3}]))
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    assert_labels_are_readable(page, ".picture")
    (picture,), (table,) = boxes(page, "svg:visible"), boxes(page, "table:visible")
    assert picture["top"] < 150
    assert 0 < table["top"] - picture["bottom"] < 60

"""The charts are valid SVG, and their shapes agree with the numbers on their axes."""

import re
from xml.etree.ElementTree import Element, fromstring

import pytest

from minikafka.bench.report.charts import render_bar_chart, render_timeline_chart
from minikafka.bench.report.page import render_results_page
from minikafka.bench.results import ExperimentRow, FaultSpan, RoleChange, Series
from tests.support.experiment_results import paused_row, results_of

MARKUP = "</text></title></style><x a=\"'&amp;]]>\x1b\ud800"


def of_class(parent: Element, name: str) -> list[Element]:
    """Return the elements that have a class."""
    return [each for each in parent.iter() if name in each.get("class", "").split()]


def per_pixel(ticks: list[Element], coordinate: str = "x") -> float:
    """Return what one pixel means, by the first and the last number of an axis."""
    first, last = (float(re.sub("[, s]", "", ticks[i].text or "")) for i in (0, -1))
    return (last - first) / (float(ticks[-1].attrib[coordinate]) - float(ticks[0].attrib[coordinate]))


def test_timeline_shows_faults_losses_and_the_length_of_each_pause() -> None:
    """The label of a pause, and its width on the time axis, are its length."""
    chart = fromstring(render_timeline_chart(results_of(paused_row(2.5, lost=7), paused_row(0.4))))
    texts = [each.text or "" for each in chart.iter()]
    losses = [text for text in texts if text.endswith(" lost")]
    assert losses == ["7 lost", "From 2.50 s to 3.00 s, 7 lost", "none lost"]
    assert texts.count("▾ broker 2 was killed") == 2
    for lanes, pause_s in zip(of_class(chart, "pauses"), (2.5, 0.4), strict=True):
        lengths = [pause_s, pause_s + 0.25]
        assert [e.text for e in of_class(lanes, "length")] == [f"{s:.2f} s" for s in lengths]
        bars = [each for each in lanes if "stall" in each.get("class", "")]
        scale = per_pixel(of_class(lanes, "time"))
        measured = [float(each.attrib["width"]) * scale for each in bars]
        assert measured == pytest.approx(lengths, abs=0.01)


def test_charts_share_an_axis_scale_that_ignores_short_bursts() -> None:
    """The curve of each row lies at its rate, and the chart states the height of the burst."""
    chart = fromstring(render_timeline_chart(results_of(paused_row(2), paused_row(2, rate=100))))
    panels = of_class(chart, "throughput")
    ticks = [[(e.text, e.attrib) for e in of_class(panel, "tick")] for panel in panels]
    assert ticks[0] == ticks[1]
    for panel, rate in zip(panels, (500, 100), strict=True):
        levels = of_class(panel, "level")
        assert levels[-1].text == "1,500"
        y = int(re.findall(r"\d+", of_class(panel, "curve")[-1].attrib["d"])[1])
        zero = float(levels[0].attrib["y"]) - 4
        assert (y - zero) * per_pixel(levels, "y") == pytest.approx(rate, abs=10)
    assert "5,500" in "".join(panels[0].itertext())


def curve(series: Series, panel: str) -> tuple[str, dict[str, int]]:
    """Return the path of a panel of the page, and the height of each number of its axis."""
    page = render_results_page(results_of(ExperimentRow(series=series)))
    (found,) = of_class(fromstring(page[page.index("<svg") : page.index("</svg>") + 6]), panel)
    levels = {e.text or "": round(float(e.attrib["y"]) - 4) for e in of_class(found, "level")}
    return of_class(found, "curve")[-1].attrib["d"], levels


def test_downsampled_chart_keeps_a_single_low_value() -> None:
    """Several values share a column of pixels, and the extreme one is drawn."""
    for low in range(600, 604):
        sizes: list[int | None] = [1 if index == low else 3 for index in range(3600)]
        path, levels = curve(Series(1, isr=sizes), "replicas")
        assert f"V{levels['1']}H" in path


def test_periodic_batches_are_charted_as_a_steady_rate_without_gaps() -> None:
    """A client that sends twice a second leaves four of five steps empty."""
    batches = Series(0.1, [500.0, 0, 0, 0, 0] * 60, [], [10.0, None, None, None, None] * 60)
    path, levels = curve(batches, "throughput")
    assert re.fullmatch(rf"M\d+ {levels['100']}H\d+", path)
    assert curve(batches, "latency")[0].count("M") == 1
    batches.latency_p99_ms[100:150] = [None] * 50
    assert curve(batches, "latency")[0].count("M") == 2


def test_bar_lengths_match_the_axis_scale() -> None:
    """The length comes from the figure's value, which may be missing, and not from its text."""
    rows = [
        ExperimentRow(figures={"x": "any text"}, recovered_s=value, lost=n)
        for n, value in enumerate((1200, 300.5, None))
    ]
    chart = fromstring(render_bar_chart(results_of(*rows), "x", "recovered_s"))
    bars = [each for each in chart.iter() if each.get("class") in ("bar", "loss")]
    assert [each.get("class") for each in bars] == ["bar", "loss", "loss"]
    scale = per_pixel(of_class(chart, "tick"))
    lengths = [float(each.attrib["width"]) * scale for each in bars]
    assert lengths == pytest.approx([1200, 300.5, 0], abs=2)


def test_markup_in_user_text_is_escaped() -> None:

    def tags(text: str) -> list[str]:
        rows = paused_row(2, lost=1, text=text), paused_row(1, rate=9, text=text)
        results = results_of(*rows, text=text)
        charts = (render_timeline_chart(results), render_bar_chart(results, f"pause (s){text}", "longest_pause_s"))
        drawn = [each.tag for chart in charts for each in fromstring(chart.encode()).iter()]
        return drawn + re.findall(r"<(/?\w+)", render_results_page(results).encode().decode())

    assert tags(MARKUP) == tags("plain")


@pytest.mark.parametrize(
    "rows",
    [
        [],
        [ExperimentRow()],
        [ExperimentRow(series=Series(0.1, [0.0], [0.0], [None], {"g": []}, {"g": [None]}, [0]))],
        [ExperimentRow(seconds=1, faults=[FaultSpan("crash", "", 5.0)] * 9), paused_row(1)],
    ],
)
def test_chart_and_report_include_result_rows_without_measurements(rows: list[ExperimentRow]) -> None:
    """Each row has a time axis, whatever it lacks."""
    results = results_of(*rows)
    assert len(of_class(fromstring(render_timeline_chart(results)), "pauses")) == len(rows)
    assert render_results_page(results).count("<section") == len(rows)


def test_timeline_calls_a_dedicated_controller_a_controller_and_shows_none_while_it_is_down() -> None:
    row = paused_row(1.0)
    row.controllers = [4]
    row.faults = [FaultSpan("crash", "controller 4 was killed", 3.0, [4], 8.0, exits=True)]
    row.roles += [RoleChange(0.0, "controller", 4), RoleChange(9.0, "controller", 4)]
    page = str(render_results_page(results_of(row)))
    terms = dict.fromkeys(re.findall(r"From ([\d.]+) s to [\d.]+ s, leader of controller: ([\w ]+)", page))
    assert sorted((float(at_s), label) for at_s, label in terms) == [
        (0, "controller 4"),
        (3, "none"),
        (9, "controller 4"),
    ]

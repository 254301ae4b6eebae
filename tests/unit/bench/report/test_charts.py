"""The charts are valid SVG, and their shapes agree with the numbers on their axes."""

import re
from itertools import product
from xml.etree.ElementTree import Element, fromstring

import pytest

from minikafka.bench.report.charts import render_chart
from minikafka.bench.report.page import render_results_page
from minikafka.bench.results import ExperimentRow, FaultSpan, RoleChange, Series, condition
from tests.support.experiment_results import paused_row, results_of, results_with_runs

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
    chart = fromstring(render_chart(results_of(paused_row(2.5, lost=7), paused_row(0.4))))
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
    chart = fromstring(render_chart(results_of(paused_row(2), paused_row(2, rate=100))))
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
    page = page[page.index("<section") :]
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


def test_many_rows_get_bars_whose_lengths_are_their_medians() -> None:
    pauses = {"a": 1200.0, "b": 300.5, "c": 60.0, "d": 0.0, "e": None}

    def runs(name):
        return [{"new_leader_s": pauses[name] and pauses[name] * n, "lost": int(name == "b")} for n in (0.5, 1, 2)]

    chart = fromstring(render_chart(results_with_runs({"fault": list(pauses)}, runs)))
    lost, elections = of_class(chart, "figure")
    lengths = [float(bar.attrib["width"]) for bar in of_class(elections, "bar")]
    assert [length / lengths[0] * 1200 for length in lengths] == pytest.approx([1200, 300.5, 60, 0], abs=8)
    labels = [each.text for each in elections.iter() if each.tag.endswith("text")]
    assert labels == ["new leader (s)", "1,200.00", "300.50", "60.00", "0.00", "not measured"]
    assert (len(of_class(lost, "loss")), len(of_class(elections, "range"))) == (1, 3)


@pytest.mark.parametrize(
    "values", [range, lambda count: [f"choice {n}" for n in range(count)]], ids=["numbers", "names"]
)
@pytest.mark.parametrize(
    "shape", [(), (2,), (3,), (2, 2), (5,), (3, 4), (3, 2, 3), (7, 7), (4, 4, 4, 4), (300,)], ids=str
)
def test_chart_is_no_higher_than_wide_and_names_the_conditions(shape, values) -> None:
    """This holds with long names, many figures and groups, and any number of rows."""
    rows = []
    for number, position in enumerate(product(*map(values, shape))):
        row = paused_row(1 + number % 7, lost=number % 2, seconds=9, text=" of the warehouse" * 3)
        row.setting = {f"some.long.name.of.key{n}": str(value) for n, value in enumerate(position)}
        row.explanations.append(condition("lag", text="The followers lag by 150 ms."))
        rows.append(row)
    figures = {f"the figure with the number {n}": "longest_pause_s" for n in range(30)}
    chart = fromstring(render_chart(results_of(*rows, text=" Really?" * 50, figures=figures)))
    *_, width, height = map(float, chart.attrib["viewBox"].split())
    text = " ".join(chart.itertext())
    assert height <= width
    assert "The followers lag by 150 ms." in text
    assert ("Only the table has" in text) != bool(of_class(chart, "throughput"))


@pytest.mark.parametrize(("count", "timelines"), [(1, 1), (2, 2), (4, 4), (5, 0)])
def test_only_a_few_rows_keep_their_timelines(count, timelines) -> None:
    rows = [paused_row(1, rate=10 + number) for number in range(count)]
    assert len(of_class(fromstring(render_chart(results_of(*rows))), "throughput")) == timelines


@pytest.mark.parametrize("count", [2, 5])
def test_markup_in_user_text_is_escaped(count) -> None:

    def tags(text: str) -> set[str]:
        results = results_of(*(paused_row(1 + n, lost=n, rate=9 + n, text=text) for n in range(count)), text=text)
        drawn = {each.tag for each in fromstring(render_chart(results).encode()).iter()}
        return drawn | set(re.findall(r"<(/?\w+)", render_results_page(results).encode().decode()))

    assert tags(MARKUP) == tags("plain")
    assert render_results_page(results_of(paused_row(1, text=MARKUP), text=MARKUP)).count("</style>") == 1


@pytest.mark.parametrize(
    "rows",
    [
        [ExperimentRow()],
        [ExperimentRow(series=Series(0.1, [0.0], [0.0], [None], {"g": []}, {"g": [None]}, [0]))],
        [
            ExperimentRow(setting=paused_row(1).setting, seconds=1, faults=[FaultSpan("crash", "", 5.0)] * 9),
            paused_row(1),
        ],
    ],
)
def test_chart_and_report_include_result_rows_without_measurements(rows: list[ExperimentRow]) -> None:
    """Each row has a time axis, whatever it lacks."""
    results = results_of(*rows)
    assert len(of_class(fromstring(render_chart(results)), "pauses")) == len(rows)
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

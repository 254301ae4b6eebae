"""The marks of a curve lie where its axes say."""

import re
from xml.etree.ElementTree import fromstring

import pytest

from minikafka.bench.report.charts import render_bar_chart, render_timeline_chart
from minikafka.bench.report.curves import find_curves
from minikafka.bench.report.page import render_results_page
from tests.support.experiment_results import results_with_runs
from tests.unit.bench.report.test_charts import MARKUP, of_class, per_pixel


def pauses(limit, *_):
    return [{"longest_pause_s": float(limit) * factor} for factor in (1.0, 1.1, 1.2, 1.3, 1.5)]


def chart_of(sweep, runs_of_row=pauses):
    return fromstring(render_timeline_chart(results_with_runs(sweep, runs_of_row)))


def text_of(element):
    return " ".join(element.itertext())


def test_marks_are_the_medians_and_bars_are_the_ranges_in_the_order_of_the_values():
    chart = chart_of({"limit": [10, "2", 4]})
    [panel] = of_class(chart, "figure")
    levels = of_class(panel, "level")
    swept = of_class(panel, "swept")
    zero = float(levels[0].attrib["y"]) - 4
    for limit, mark, bar in zip((2, 4, 10), of_class(panel, "mark"), of_class(panel, "range"), strict=True):
        x, y = map(float, re.findall(r"[\d.]+", mark.attrib["d"])[:2])
        low, high = map(float, re.fullmatch(r"M\S+ ([\d.]+)h.*V([\d.]+)h.*", bar.attrib["d"]).groups())
        assert 2 + (x - float(swept[0].attrib["x"])) * per_pixel(swept) == pytest.approx(limit, abs=0.05)
        heights = [(each - zero) * per_pixel(levels, "y") for each in (low, y, high)]
        assert heights == pytest.approx([limit, 1.2 * limit, 1.5 * limit], abs=0.05)
    assert "The same in all runs: lost 0" in text_of(chart)


def test_unmeasured_figure_leaves_a_gap_in_the_curve_instead_of_a_zero():
    times = {1: [1.0, 2.0], 2: [None, None], 3: [3.0, None]}
    [panel] = of_class(chart_of({"limit": [1, 2, 3]}, lambda n: [{"new_leader_s": s} for s in times[n]]), "figure")
    assert re.findall("[ML]", of_class(panel, "median-line")[0].attrib["d"]) == ["M", "M"]
    assert [len(of_class(panel, name)) for name in ("mark", "missing", "partial")] == [2, 1, 1]


def test_values_that_would_hide_each_other_are_spread_out_and_the_chart_says_so():
    assert "not to scale" in text_of(chart_of({"limit": [0, 1, 10, 1000]}))
    assert "not to scale" not in text_of(chart_of({"limit": list(range(12))}))


@pytest.mark.parametrize("sweep", [{}, {"seed": [1, 2]}, {"acks": [1, "all"]}, {"on": [True, False]}, {"limit": [3]}])
def test_only_a_setting_with_several_numbers_has_curves(sweep):
    assert find_curves(results_with_runs(sweep, lambda *_: [{}])) is None


def test_other_swept_keys_become_lines_whose_names_stay_text():
    results = results_with_runs({"limit": [1, 2], f"client{MARKUP}": [f"{n}{MARKUP}" for n in range(7)]}, pauses)
    chart = fromstring(render_timeline_chart(results))
    assert len(of_class(chart, "median-line")) == 6
    assert "Only the first 6 of 7 lines" in text_of(chart)
    page = render_results_page(results)
    assert "<x a=" not in page
    assert "Mann-Whitney" in page
    assert page.count("<section") == 14


def test_curve_of_single_runs_warns_of_chance_and_keeps_the_rows_over_time():
    chart = chart_of({"limit": [1, 2]}, lambda limit: pauses(limit)[:1])
    assert "Each mark is a single run" in text_of(chart)
    assert len(of_class(chart, "throughput")) == 2


def test_bar_chart_has_one_bar_for_each_row_at_its_median():
    results = results_with_runs({"limit": [1, 2]}, lambda n: [{"longest_pause_s": s} for s in (0.0, n, 9.0)])
    bars = of_class(fromstring(render_bar_chart(results, "pause (s)", "longest_pause_s")), "bar")
    first, second = (float(bar.attrib["width"]) for bar in bars)
    assert second == pytest.approx(2 * first, abs=0.2)

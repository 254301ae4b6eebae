"""The marks of a curve lie where its axes say."""

import re
from xml.etree.ElementTree import fromstring

import pytest

from minikafka.bench.report.charts import render_chart
from minikafka.bench.report.curves import find_curves
from minikafka.bench.report.page import render_results_page
from minikafka.bench.report.table import build_table
from tests.support.experiment_results import results_with_runs
from tests.unit.bench.report.test_charts import MARKUP, of_class, per_pixel


def pauses(limit, *_):
    return [{"longest_pause_s": float(limit) * factor} for factor in (1.0, 1.1, 1.2, 1.3, 1.5)]


def chart_of(sweep, runs_of_row=pauses):
    return fromstring(render_chart(results_with_runs(sweep, runs_of_row)))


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
    assert "In all rows: lost 0" in text_of(chart)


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
    assert find_curves(build_table(results_with_runs(sweep, lambda *_: [{}]))) is None


def test_other_swept_keys_become_lines_and_panels_whose_names_stay_text():
    clients = [f"{n}{MARKUP}" for n in range(7)]
    results = results_with_runs({"limit": [1, 2], f"client{MARKUP}": clients, f"on{MARKUP}": [MARKUP, "b"]}, pauses)
    panels = of_class(fromstring(render_chart(results)), "figure")
    assert [len(of_class(panel, "median-line")) for panel in panels] == [2] * 7
    page = render_results_page(results)
    assert "<x a=" not in page
    assert "Mann-Whitney" in page
    assert page.count("<section") == 28


def test_sweep_chart_panels_share_axes_and_label_settings_that_have_no_effect():
    def pause(fault, lag, session):
        return [{"longest_pause_s": float({"kill": session, "both": min(lag, session), "cut": lag}[fault])}]

    chart = chart_of({"fault": ["kill", "both", "cut"], "lag": [10, 30], "session": [3, 9, 18]}, pause)
    panels = of_class(chart, "figure")
    assert [each.text for panel in panels for each in of_class(panel, "head")] == [
        "fault: kill",
        "fault: both",
        "fault: cut",
    ]
    remarks = [[each.text for each in of_class(panel, "quiet")] for panel in panels]
    assert remarks == [["no effect of lag", "session"], ["session"], ["no effect of session", "session"]]
    first, *others = ([(tick.text, tick.attrib) for tick in of_class(panel, "tick")] for panel in panels)
    assert others == [first, first]
    assert sorted(each.text for each in of_class(panels[1], "value")) == ["10.00", "18.00", "3.00", "9.00"]
    assert "Each mark is a single run" in text_of(chart)


def test_chart_does_not_claim_no_effect_if_pauses_outlast_the_run():
    def cut_short(limit, _):
        return [{"longest_pause_s": float(limit), "lower_bounds": ["longest_pause_s"]}]

    chart = chart_of({"limit": [1, 2, 3], "acks": ["1", "all"]}, cut_short)
    assert len(of_class(chart, "at-least")) == 6
    assert "no effect" not in text_of(chart)

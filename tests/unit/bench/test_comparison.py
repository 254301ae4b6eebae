"""A comparison claims only the differences that the runs show."""

import pytest

from minikafka.bench.comparison import RUNS_MIN, describe_comparisons
from tests.support.experiment_results import results_with_runs


def compare(first, second, field="longest_pause_s", **more):
    return results_with_runs({"limit": [1, 2]}, lambda n: [{field: v, **more} for v in (first, second)[n - 1]])


def verdict(results, title="pause (s)"):
    return results.comparisons[0].figures[title].verdict


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ([1, 2, 3, 4, 5], [6, 7, 8, 9, 10], "higher"),
        ([6, 7, 8, 9, 10], [1, 1, 1, 1, 1], "lower"),
        ([1, 2, 3, 4, 6], [5, 7, 8, 9, 10], "chance"),
        ([1, 2, 3, 4, 6, 3, 2], [5, 7, 8, 9, 10, 8, 9], "higher"),
        ([1.001] * 5, [1.002] * 5, "equal"),
        ([1] * (RUNS_MIN - 1), [9] * (RUNS_MIN - 1), "too few runs"),
    ],
)
def test_verdict_follows_the_order_of_the_values_that_the_table_shows(first, second, expected):
    results = compare(list(map(float, first)), list(map(float, second)))
    assert verdict(results) == expected
    assert ("runs = 5 or more" in results.comparison_method) == (expected == "too few runs")


def test_sentence_gives_both_ranges_and_accounts_for_every_figure():
    [comparison] = compare([1.0, 2.0, 3.0, 4.0, 5.0], [7.0] * 5).comparisons
    assert comparison.sentence == (
        "limit=2 against 1: pause (s) is higher, 7.00 against 3.00 (1.00 to 5.00). "
        "Unknown in some runs: new leader (s). Equal in all runs: lost."
    )


def test_figure_that_one_run_lacks_is_not_compared():
    results = compare([1.0] * 6, [9.0, 9.0, 8.0, 9.0, 9.0, None], "new_leader_s")
    assert verdict(results, "new leader (s)") == "unknown"
    assert results.summaries[1].figures["new leader (s)"].text == "9.00 (8.00 to 9.00 in 5 of 6 runs)"


def test_lost_counts_are_not_compared_if_some_records_have_an_unknown_outcome():
    assert verdict(compare([0] * 5, [0] * 5, "lost", unknown=3), "lost") == "unknown"


def test_median_between_two_counts_is_not_rounded_to_zero():
    assert compare([0, 1], [2, 2], "lost").summaries[0].figures["lost"].text == "0.50 (0 to 1)"


def test_row_is_compared_with_the_first_and_the_previous_value_of_each_key():
    results = results_with_runs({"acks": [1, "all"], "limit": [1, 2, 3, 4]}, lambda *_: [{}] * 5)
    last = [(each.key, each.against) for each in results.comparisons if each.row == 7]
    assert last == [("acks", 3), ("limit", 4), ("limit", 6)]
    assert results.comparisons[-1].sentence.startswith("limit=4 against 3, with acks=all: no difference was shown.")


def runs_with_pauses(values):
    """A text such as "5+" is a lower bound."""
    return [
        {"longest_pause_s": float(value.rstrip("+")), "lower_bounds": ["longest_pause_s"] * value.endswith("+")}
        for value in values.split()
    ]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("1 2 3 4 5", "6+ 7+ 8+ 9+ 10+", "higher"),
        ("6+ 7+ 8 9 10", "1 2 3 4 5", "lower"),
        ("1+ 2+ 3+ 4+ 5+", "6 7 8 9 10", "unknown"),
        ("1 2 3 4 5+", "6 7 8 9 10", "unknown"),
        ("6 7 8 9 10", "1+ 2 3 4 5", "unknown"),
        ("5+ 5+ 5+ 5+ 5+", "5+ 5+ 5+ 5+ 5+", "unknown"),
    ],
)
def test_lower_bound_decides_only_a_comparison_that_a_higher_value_cannot_reverse(first, second, expected):
    results = results_with_runs({"limit": [1, 2]}, lambda n: runs_with_pauses((first, second)[n - 1]))
    assert verdict(results) == expected
    sentence = results.comparisons[0].sentence
    assert ("lower bounds: pause (s)." if expected == "unknown" else "at least") in sentence


def test_figure_that_is_equal_in_all_comparisons_is_named_once():
    results = results_with_runs({"limit": [1, 2, 3]}, lambda n: [{"longest_pause_s": float(n)}] * 5)
    text = " ".join(describe_comparisons(results.comparisons))
    assert text.count("lost") == 1
    assert text.endswith("Equal in all runs of all rows: lost.")

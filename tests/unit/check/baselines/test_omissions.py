"""A value of a result is compared, or a remark names its field."""

import json
import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.baselines.omissions import REASONS
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.observation.application_run import Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import COMMAND, STDOUT, AppResult
from minikafka.check.process.further_input import can_combine_episodes_in_one_run, extend_baseline_with_extra_records
from tests.house.tree import ROOT

NUMBERS = range(1, 9)
COLUMNS = {
    "amount": lambda number, arrival, run: number,
    "price": lambda number, arrival, run: 70 * number,
    "serial": lambda number, arrival, run: arrival,
    "tries": lambda number, arrival, run: 1,
    "flag": lambda number, arrival, run: number % 2,
    "nonce": lambda number, arrival, run: f"r{run}x{number}",
    "stamp": lambda number, arrival, run: f"2026-01-0{run + 1}",
    "shop": lambda number, arrival, run: "north",
}
IDS = {
    "each": lambda number: f"order-{number}",
    "none": lambda number: f"item {number}",
    "some": lambda number: f"order-{number}" if number < 7 else f"sum {number}",
    "pairs": lambda number: f"order-{number} order-{number % 8 + 1}",
}
OPTIONS = {"invoices": None, COMMAND: "cat", STDOUT: "stdout"}


def rows_of(columns, ids, order, run, copies=1):
    """Return the rows of a run in which the records arrive in this order."""
    return [
        {"about": IDS[ids](number)} | {name: COLUMNS[name](number, arrival, run) for name in columns}
        for arrival, number in enumerate(order, 1)
        for _ in range(copies)
    ]


def observed(rows, order=NUMBERS, place="invoices"):
    """Return a run that has committed all records, and has these rows as its results."""
    inputs = {f"order-{number}": Position("orders", 0, number) for number in order}
    steps = [
        RunStep(1, kind, (name,), position) for name, position in inputs.items() for kind in ("stored", "received")
    ]
    steps.append(RunStep(2, "committed", position=Position("orders", 0, 99)))
    partition = 0 if place == "invoices" else -1
    results = [AppResult(Position(place, partition, index), None, json.dumps(row)) for index, row in enumerate(rows)]
    return ObservedRun(steps, inputs, results)


def baseline_for(columns, ids="each", order=NUMBERS[::-1], place="invoices", copies=1):
    """Return the baseline of two runs, of which the second gets the records in this order."""
    runs = [observed(rows_of(columns, ids, own, run, copies), own, place) for run, own in enumerate([NUMBERS, order])]
    return derive_baseline(CheckOptions(program=("worker",), results=OPTIONS[place]), ["orders"], runs)


def changed(value):
    """Return another value of the same form."""
    return value + 1 if isinstance(value, int) else value[:-1] + "9"


@pytest.mark.long
@settings(max_examples=400, derandomize=True, deadline=None)
@given(
    columns=st.lists(st.sampled_from(list(COLUMNS)), min_size=1, unique=True),
    ids=st.sampled_from(list(IDS)),
    is_reversed=st.booleans(),
    place=st.sampled_from(list(OPTIONS)),
    copies=st.integers(1, 2),
    damage=st.sampled_from(["change", "remove", "double"]),
    data=st.data(),
)
def test_corrupted_result_field_fails_the_check_unless_the_report_lists_it_as_ignored(
    columns, ids, is_reversed, place, copies, damage, data
):
    # Without ids, the check refuses a program whose rows depend on the order of the input.
    order = NUMBERS[::-1] if is_reversed and (ids != "none" or "serial" not in columns) else NUMBERS
    baseline = baseline_for(columns, ids, order, place, copies)
    rows = rows_of(columns, ids, NUMBERS, 2, copies)
    assert not compare_run_with_baseline(observed(rows, place=place), baseline, "worker", 0)
    row = rows[data.draw(st.integers(0, len(rows) - 1))]
    field = data.draw(st.sampled_from(list(row)))
    value = row.pop(field)
    if damage != "remove":
        row[field] = 2 * value if damage == "double" and value else changed(value)
    is_named = any(re.match(rf"the values of [^:]*\b{field}\b", r.observation) for r in baseline.remarks)
    assert is_named or compare_run_with_baseline(observed(rows, place=place), baseline, "worker", 0)


@pytest.mark.parametrize(
    ("order", "ignored"),
    [(NUMBERS[::-1], {"serial": "varying"}), (NUMBERS, {"amount": "sequence", "serial": "sequence"})],
)
def test_auto_increment_field_is_ignored_in_comparisons_unless_shown_to_depend_on_the_input(order, ignored):
    baseline = baseline_for(["amount", "serial", "price", "tries"], order=order)
    assert baseline.ignored == ignored
    assert baseline.remarks[0].rule == ignored["serial"]
    assert baseline.remarks[0].level == "fact"


def test_counter_that_skips_values_and_ends_too_high_is_reported_as_double_counting():
    def counter(values):
        return observed({"shop": "north", "count": value} for value in values)

    baseline = derive_baseline(CheckOptions(), ["orders"], [counter(NUMBERS)] * 2)
    faulty = counter([1, 2, 3, 7, 8, 9])
    faulty.steps.append(faulty.steps[1])
    (finding,) = compare_run_with_baseline(faulty, baseline, "worker", 0)
    assert finding.cause == AnomalyCause.COUNTED_TWICE


@pytest.mark.parametrize("ids", IDS)
def test_fault_scenarios_can_be_batched_in_one_run_only_if_each_result_has_one_record_id(ids):
    first = observed(rows_of(["price"], ids, NUMBERS, 0))
    assert can_combine_episodes_in_one_run(baseline_for(["price"], ids), first) == (ids == "each")


def test_baseline_is_truncated_at_the_first_record_whose_results_differ_in_fault_free_runs():
    longer = range(1, 15)
    rows = rows_of(["price"], "each", longer, 0)
    runs = [observed(rows, longer), observed(rows[:11] + rows[12:], longer)]
    baseline = extend_baseline_with_extra_records(baseline_for(["price"]), runs, list(runs[0].inputs)[8:])
    assert list(baseline.counts) == list(runs[0].inputs)[:11]


def test_docs_list_every_reason_for_excluding_a_result_field_from_comparison():
    text = (ROOT / "docs" / "reference" / "check.md").read_text("utf-8")
    assert [rule for rule in REASONS if f"`{rule}`" not in text] == []

"""What the runs without faults show."""

from collections.abc import Iterable
from typing import Any

import pytest
from msgspec.structs import replace

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import COMMAND, NO_SCHEMA, AppResult

INPUTS = {f"order-{n}": Position("orders", 0, n) for n in range(50)}
STEPS = [RunStep(1, "received"), RunStep(2, "committed", position=Position("orders", 0, 50))]


def run(values: Iterable[str], place: str = "invoices", **more: Any) -> ObservedRun:
    """Return a run that has committed 50 records, and has these results."""
    partition = -1 if " " in place else 0
    results = [AppResult(Position(place, partition, n), None, each) for n, each in enumerate(values)]
    return ObservedRun(STEPS, INPUTS, results, **more)


def baseline(*runs: ObservedRun, **options: Any) -> Baseline:
    """Return the baseline of a program."""
    return derive_baseline(CheckOptions(program=("worker",), **options), ["orders"], runs)


def test_results_without_a_record_id_are_compared_by_default_only_if_fault_free_runs_agree() -> None:
    """A header that the command prints from the start is not a result."""
    rows = run(["id|count", *INPUTS, "north|20", "south|30"], COMMAND)
    rows.before = rows.results[:1]
    remark = "the check ignores 2 results without an id; add --compare all [no-id]"
    other = run([*INPUTS, "north|21", "south|29"], COMMAND)
    steady = baseline(rows, rows, results="cat")
    assert steady.basis.endswith("the check also compares 2 totals without an id")
    assert not steady.remarks
    assert remark in map(str, baseline(rows, other, results="cat").remarks)
    assert remark in map(str, baseline(rows, rows, results="cat", compare="ids").remarks)
    assert remark not in baseline(rows, rows, results="cat", compare="all").remarks


def with_audit(values: Iterable[str]) -> ObservedRun:
    """Return a run with an invoice for each record, and these results in a second topic."""
    return replace(run(INPUTS), results=[*run(INPUTS).results, *run(values, "audit").results])


@pytest.mark.parametrize(
    ("first", "second", "counted"),
    [
        (["sent"] * 50, ["sent"] * 50, ["audit"]),
        (["sent"] * 50, ["sent"] * 12, []),
        (["ten more"] * 5, ["ten more"] * 5, []),
        ([f"north|{n}" for n in range(50)], [f"north|{n}" for n in range(50)], []),
    ],
    ids=["each record", "each batch", "each tenth record", "running total"],
)
def test_topic_without_ids_is_counted_if_it_gets_one_result_per_record(first, second, counted) -> None:
    assert list(baseline(with_audit(first), with_audit(second)).counted_topics) == counted


def test_topic_without_ids_must_have_as_many_results_as_there_are_processed_records() -> None:
    complete = with_audit(["sent"] * 50)
    found = baseline(complete, complete)
    (remark,) = found.remarks
    assert remark.observation == "the results in audit have no ids and are only counted"
    assert (remark.rule, remark.level) == ("no-id", "scope")
    assert found.shortfalls(complete.results[:-2], INPUTS) == {"audit": 2}
    assert found.shortfalls(complete.results[2:-2], INPUTS) == {}
    assert found.shortfalls(complete.results[1:], INPUTS) == {"audit": -1}


@pytest.mark.parametrize("audited", [40, 50], ids=["records that pass", "all records"])
def test_topic_without_ids_is_counted_beside_a_filtered_output(audited) -> None:
    invoices = run(name for number, name in enumerate(INPUTS) if number % 5)
    complete = replace(invoices, results=[*invoices.results, *run(["sent"] * audited, "audit").results])
    found = baseline(complete, complete)
    assert found.shortfalls(complete.results, INPUTS) == {}
    assert found.shortfalls(complete.results[:-1], INPUTS) == {"audit": 1}


def test_fault_free_run_reports_how_many_records_have_a_result() -> None:
    """A filter drops some records in each run, and another record may have two results."""
    few = run([*list(INPUTS)[:5], "order-0"])
    found = baseline(few, few)
    assert found.basis == "Without faults, 5 of 50 records have a result in the topic invoices"
    assert [found.counts[f"order-{n}"]["invoices"] for n in (0, 1, 5)] == [(2, 2), (1, 1), (0, 0)]
    assert found.remarks[0].observation.startswith("45 of 50 records had no result")


@pytest.mark.parametrize(
    ("with_result", "committed", "remarks"),
    [
        (range(40), 40, ["10 of 50 records stalled"]),
        (range(40), 50, ["10 of 50 records had no"]),
        (range(0, 40, 2), 40, ["10 of 50 records stalled", "20 of 50 records had no"]),
        (range(1, 50, 2), 30, ["25 of 50 records had no"]),
        (range(40), None, ["10 of 50 records had no"]),
    ],
    ids=["open batch", "filter", "both", "later result", "never commits"],
)
def test_record_without_a_result_is_stalled_unless_the_program_has_moved_past_it(with_result, committed, remarks):
    commits = [] if committed is None else [RunStep(2, "committed", position=Position("orders", 0, committed))]
    seen = replace(run(f"order-{n}" for n in with_result), steps=commits, usage=KafkaUsage(commits=len(commits)))
    found = baseline(seen, seen).remarks
    assert [str(each)[: len(start)] for each, start in zip(found, remarks, strict=True)] == remarks


@pytest.mark.parametrize(
    ("runs", "options", "message"),
    [
        ([ObservedRun([], INPUTS, [])], {}, "it received no record of orders"),
        ([run(["done"])], {"compare": "ids"}, "no result contains the id"),
        ([run(INPUTS, "orders-dlq")], {}, "only dead letters, to orders-dlq.*--input"),
        ([run([], unreached="order-0")], {"results": "cat"}, "not committed order-0.*--timeout$"),
        ([run([], errors=2)], {"results": "cat"}, "printed 2 errors"),
        ([run([], errors=50)], {}, "50 errors for 50 records"),
        ([run([], sinks=["shop.db"])], {}, "it uses shop.db: add --results"),
        ([run(INPUTS), run([])], {}, "the runs share state"),
        ([run(INPUTS), run([], unreached="order-0")], {}, "not committed order-0.*slow, raise --timeout"),
        (
            [run(INPUTS, COMMAND), run(INPUTS, COMMAND, before=run(INPUTS, COMMAND).results)],
            {"results": "cat rows"},
            "the runs share state.*--before",
        ),
        ([run(INPUTS)], {"ignore": ("time",)}, "no result has the field time"),
    ],
)
def test_check_aborts_with_the_reason_if_the_fault_free_run_yields_no_usable_results(
    runs: list[ObservedRun], options: dict[str, Any], message: str
) -> None:
    with pytest.raises(CheckImpossible, match=message):
        baseline(*runs, **options)


@pytest.mark.parametrize("word", ["order", "item"])
def test_timestamps_and_uuids_are_ignored_when_results_are_compared(word: str) -> None:
    """With ids and without; other values still count."""

    def of_day(day: int, cents: int = 5) -> ObservedRun:
        return run(
            f'{{"id": "{word}-{n}", "cents": {cents}, "at": "2026-01-0{day}T10:00:00Z", "uuid": "{day:08x}-0000-4000-8000-{n:012x}"}}'
            for n in range(50)
        )

    found = baseline(of_day(1), of_day(2))
    assert found.missing_and_extra_results(of_day(3).results) == ([], [])
    assert len(found.missing_and_extra_results(of_day(3, cents=6).results)[0]) == 50


def test_undecodable_results_that_vary_between_runs_abort_the_check_unless_bytes_are_ignored() -> None:
    """Equal bytes can be compared. Otherwise the user must leave the values out."""

    def binary(stamp: str, reason: str = NO_SCHEMA) -> ObservedRun:
        plain = run(f"\x0e{name}\x02{stamp}" for name in INPUTS)
        return replace(plain, results=[replace(r, undecoded=reason) for r in plain.results])

    same = baseline(binary("a"), binary("a"))
    assert len(same.missing_and_extra_results(binary("b").results)[0]) == 50
    for runs in ([binary("a"), binary("b")], [binary("a", "it ends too early")]):
        with pytest.raises(CheckImpossible, match=r"cannot be decoded.*--ignore bytes"):
            baseline(*runs)
        assert "bytes are not compared" in baseline(*runs, ignore=("bytes",)).remarks[0].observation


def test_fault_free_runs_with_very_different_result_counts_are_refused() -> None:
    """Otherwise the check would judge only the records on which they agree."""
    with pytest.raises(CheckImpossible, match="different numbers of results, 50 and 30"):
        baseline(run(INPUTS), run(list(INPUTS)[:30]))


def test_missing_binary_result_is_noticed_even_if_its_record_id_cannot_be_extracted() -> None:
    """The byte behind an id is a letter in half of the results."""
    plain = run(f"\x0e{name}{'x' if n % 2 else '!'}" for n, name in enumerate(INPUTS))
    binary = replace(plain, results=[replace(r, undecoded=NO_SCHEMA) for r in plain.results])
    assert len(baseline(binary, binary).missing_and_extra_results(binary.results[:-1])[0]) == 1


@pytest.mark.parametrize("errors", [2, 50])
@pytest.mark.parametrize("options", [{}, {"results": "cat"}])
@pytest.mark.parametrize(
    ("line", "is_of_input"),
    [
        ("KeyError: 'cents'", True),
        ("json.decoder.JSONDecodeError: Expecting value", True),
        ("ERROR json: cannot unmarshal string into Go value", True),
        ("psycopg.OperationalError: connection refused", False),
        ('ERROR relation "orders" does not exist', False),
    ],
)
def test_custom_input_is_suggested_after_a_parse_error_but_not_after_a_database_error(
    errors: int, options: dict[str, Any], line: str, is_of_input: bool
) -> None:
    """Other records would not help a program whose database is missing."""
    with pytest.raises(CheckImpossible) as raised:
        baseline(run([], errors=errors, output=[line]), **options)
    assert ("--input" in str(raised.value)) == is_of_input
    assert raised.value.output == [line]


def test_program_without_results_that_reports_an_unknown_topic_is_told_to_name_its_output() -> None:
    failed = run([], output=["publish failed: [3] Unknown Topic Or Partition"])
    with pytest.raises(CheckImpossible, match="name the topic of its results with --output"):
        baseline(failed, failed)

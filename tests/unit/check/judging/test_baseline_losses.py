"""A finished record with a result in one run without faults, and none in another, never lets the check pass."""

import json
from collections.abc import Iterable

import pytest

from minikafka.check.baselines.baseline_gaps import refuse_gaps
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.check_impossible import CheckImpossible, ResultsVary
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.baseline_losses import FailsWithoutFaults, settle_gaps
from minikafka.check.judging.verdict import WITHOUT_FAULTS, JudgedRun, build_verdict
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import COMMAND, AppResult
from minikafka.harness.record_reader import InputRecord

ALL = frozenset(range(50))
OPTIONS = CheckOptions(program=("worker",), output=("invoices", "audit"), dead_letters=("dead",))


def records(users: int = 100, keys: int = 100) -> list[InputRecord]:
    """Return input in which the even and the odd records share a partition."""
    return [
        InputRecord(f"order-{n}", "orders", n % 2, b"%d" % (n % keys), json.dumps({"user": n % users}).encode())
        for n in range(100)
    ]


def run(numbers: Iterable[int], *, count: int = 50, committed: int | None = 100, **sinks: Iterable[int]) -> ObservedRun:
    """Return a run in which some of the records have a result in `invoices`, or in other sinks."""
    inputs = {f"order-{n}": Position("orders", n % 2, n // 2) for n in range(count)}
    steps = [RunStep(1, "received", (name,), position) for name, position in inputs.items()]
    steps += [RunStep(2, "committed", position=Position("orders", p, committed // 2)) for p in (0, 1) if committed]
    places = {"invoices": numbers, **{COMMAND if name == "rows" else name: own for name, own in sinks.items()}}
    results = [
        AppResult(Position(sink, -(sink == COMMAND), n), None, f"order-{n}")
        for sink, own in places.items()
        for n in sorted(own)
    ]
    return ObservedRun(steps, inputs, results, KafkaUsage(sees_calls=False, commits=bool(committed)))


async def settle(first, *bursts, again=None, given=None, options=OPTIONS):
    """Settle some runs. Unless `again` has other runs, the program repeats its behaviour."""
    repeats = dict(zip(("paced", "burst"), again or (first, *bursts), strict=True))

    async def repeat(feed, _):
        return repeats[feed]

    baseline = derive_baseline(options, ["orders"], [first])
    return await settle_gaps(baseline, [first, *bursts], given or records(), repeat, "worker")


@pytest.mark.parametrize(
    ("first", "burst", "record", "how"),
    [
        (run(ALL), run(ALL - {49}), "order-49", "at once"),
        (run(ALL - {7}), run(ALL), "order-7", "one after the other"),
        (run(range(0, 50, 5)), run(range(5, 50, 5)), "order-0", "at once"),
        (run(ALL, audit=ALL), run(ALL, audit=ALL - {3}), "order-3", "at once"),
        (run(ALL, committed=None), run(ALL - {3}, committed=None), "order-3", "at once"),
    ],
)
async def test_gap_that_recurs_with_one_way_of_feeding_is_a_loss(first, burst, record, how):
    with pytest.raises(FailsWithoutFaults, match=how) as raised:
        await settle(first, burst)
    assert [(finding.kind, finding.record) for finding in raised.value.findings] == [("lost", record)]


async def test_loss_among_the_further_records_is_found():
    fewer, more = (run(range(kept), count=100) for kept in (95, 100))
    with pytest.raises(FailsWithoutFaults) as raised:
        await settle(run(ALL), fewer, more, again=(run(ALL), fewer))
    assert raised.value.findings[0].records == 5


async def test_verdict_of_a_loss_without_faults_repeats_the_whole_check():
    with pytest.raises(FailsWithoutFaults) as raised:
        await settle(run(ALL), run(ALL - {49}))
    judged = JudgedRun(None, [], raised.value.findings, WITHOUT_FAULTS)
    text = build_verdict(OPTIONS, raised.value.basis, [judged], [], {}).text()
    assert "Lost: order-49 (without faults)" in text
    assert "--episode" not in text
    assert "--seed" not in text


@pytest.mark.parametrize(
    ("first", "burst"),
    [
        pytest.param(run(range(0, 50, 3)), run(range(0, 50, 3)), id="filter"),
        pytest.param(run(ALL), run(range(40), committed=40), id="incomplete batch"),
        pytest.param(run(ALL), run(ALL - {3}, dead=[3]), id="dead letter"),
        pytest.param(run(ALL, audit=[1, 2]), run(ALL, audit=[1]), id="alert"),
        pytest.param(run(ALL - {1}, audit=[1]), run(ALL), id="another route"),
    ],
)
async def test_explained_absence_of_a_result_is_no_gap(first, burst):
    assert await settle(first, burst) is None


async def test_row_of_a_key_may_come_from_either_partition_but_not_from_an_earlier_record():
    options = CheckOptions(program=("worker",), results="cat rows")
    latest = run([], rows=range(5, 50))
    assert (
        await settle(latest, run([], rows=[0, *range(5, 45), *range(46, 50)]), given=records(45), options=options)
        is None
    )
    latest, stale = run([], rows=range(4, 50)), run([], rows=[3, *range(4, 49)])
    with pytest.raises(FailsWithoutFaults) as raised:
        await settle(latest, stale, given=records(46), options=options)
    assert raised.value.findings[0].record == "order-49"


@pytest.mark.parametrize(
    ("first", "burst", "more", "reason"),
    [
        (run(ALL - {1}), run(ALL - {2}), {}, "samples at random"),
        (run(ALL), run(ALL - {2}), {"again": (run(ALL - {5}), run(ALL - {9}))}, "samples at random"),
        (run(ALL), run(ALL - {49}), {"again": (run(ALL), run(ALL))}, "did not happen again"),
        (run(ALL - {3}), run(ALL), {"again": (run(ALL), run(ALL))}, "did not happen again"),
        (run(ALL), run(ALL - {0, 1}), {"given": records(keys=48)}, "--compare last"),
    ],
)
async def test_gap_that_proves_no_loss_ends_the_check_without_a_verdict(first, burst, more, reason):
    with pytest.raises(ResultsVary, match=f"there is no verdict.*{reason}"):
        await settle(first, burst, **more)


async def test_run_that_ended_before_its_last_results_is_replaced():
    paced, _ = await settle(run(range(46)), run(ALL), again=(run(ALL), run(ALL)))
    assert len(paced.results) == 50


def without_ids(values: Iterable[str], *, overwrites: bool = False) -> ObservedRun:
    """Return a finished run with these rows."""
    finished = run([])
    finished.results = [AppResult(Position(COMMAND, -1, n), None, value) for n, value in enumerate(values)]
    finished.overwrites = overwrites
    return finished


async def test_missing_results_without_ids_are_not_forgotten_when_a_later_run_has_them():
    whole, short = (without_ids(f"row {n}" for n in range(count)) for count in (50, 49))
    with pytest.raises(ResultsVary, match="only 49 of 50 results"):
        await settle(
            whole, short, whole, again=(whole, whole), options=CheckOptions(program=("worker",), results="cat")
        )


def test_total_that_is_lower_only_after_a_burst_is_not_ignored_as_a_varying_field():
    def baseline(*totals: int, ignore: tuple[str, ...] = ()):
        runs = [without_ids(["north|20", f"south|{total}"], overwrites=True) for total in totals]
        return derive_baseline(CheckOptions(program=("worker",), results="cat", ignore=ignore), ["orders"], runs)

    with pytest.raises(ResultsVary, match=r"column 2 add up to 50 .* only to 45 .* --ignore 2"):
        baseline(30, 25, 30)
    assert not baseline(30, 30, 30).ignored
    assert baseline(30, 25, 30, ignore=("2",)).ignored == {"2": "ignored"}
    assert baseline(30, 25, 25).ignored == {"2": "varying"}  # it depends on the order


def test_runs_that_cannot_be_repeated_in_another_way_are_refused_for_a_single_gap():
    runs = [run(ALL), run(ALL - {3})]
    with pytest.raises(ResultsVary, match="1 record, such as order-3"):
        refuse_gaps(derive_baseline(OPTIONS, ["orders"], runs), runs, records())


def test_runs_with_many_gaps_have_no_verdict_and_name_random_sampling():
    with pytest.raises(CheckImpossible, match=r"no verdict.*samples at random"):
        derive_baseline(OPTIONS, ["orders"], [run(range(0, 50, 2)), run(range(0, 50, 3))])

"""Extends a baseline with further records, so that one run has input for many episodes.

The results of further records are never extrapolated: the later runs without faults process them.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import takewhile

from msgspec.structs import replace

from minikafka.check.baseline import Baseline
from minikafka.check.observed_run import ObservedRun
from minikafka.check.result_fields import fingerprint

RECORDS_WITH_FURTHER = 300


def can_share_runs(baseline: Baseline, first: ObservedRun) -> bool:
    """Return True if the results of a part of the input can be judged without the rest."""
    old = {result.value for result in first.before}
    places = {*baseline.places, *(total.place for total in baseline.sums)}
    results = [r for r in first.results if r.place in places and r.value not in old]
    return (
        baseline.compare == "ids"
        and bool(baseline.topics)
        and not (baseline.totals or baseline.sums or baseline.usage.in_memory)
        and (baseline.is_log or all(len(baseline.names(result)) == 1 for result in results))
    )


def without_further(
    run: ObservedRun, baseline: Baseline, usual: Collection[str]
) -> ObservedRun:
    """Return a run as it was before it got further records."""
    further = run.inputs.keys() - usual
    return replace(
        run,
        inputs={name: position for name, position in run.inputs.items() if name in usual},
        results=[
            result for result in run.results if further.isdisjoint(baseline.names(result))
        ],
    )


def with_further(
    baseline: Baseline, runs: Sequence[ObservedRun], names: Sequence[str]
) -> Baseline:
    """Return a baseline with further records, up to the first one on which the runs disagree."""
    by_record = [baseline.by_record(run.results) for run in runs]

    def is_agreed(name: str) -> bool:
        first, *others = (
            sorted(
                place if baseline.is_log else fingerprint(result, baseline.ignored)
                for place, results in run_results[name].items()
                for result in results
            )
            for run_results in by_record
        )
        return all(name in run.inputs for run in runs) and all(o == first for o in others)

    agreed = list(takewhile(is_agreed, names))
    while agreed and not by_record[0][agreed[-1]]:
        agreed.pop()  # a fault would meet no write
    counts = dict(baseline.counts)
    results = list(baseline.results)
    for name in agreed:
        counts[name] = {
            place: (len(own), len(own)) for place, own in by_record[0][name].items()
        }
        results += [result for own in by_record[0][name].values() for result in own]
    forwarded = (r for r in runs[0].results if r.place in baseline.intermediate_topics)
    detours = baseline.detours and baseline.names_in(forwarded)
    return replace(baseline, counts=counts, results=results, detours=detours)

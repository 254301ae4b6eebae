"""Extends a baseline with further records, so that one run has input for many episodes.

The results of further records are never extrapolated: the later runs without faults process them.
"""

from collections.abc import Collection, Sequence
from itertools import islice, takewhile

from msgspec.structs import replace

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.result_fields import fingerprint

RECORDS_WITH_FURTHER = 547
"""A prime number that is enough for a backlog that exceeds the 500 records of a poll in Java and kafka-python."""


def can_combine_episodes_in_one_run(baseline: Baseline, first: ObservedRun) -> bool:
    """Return True if the results of a part of the input can be judged without the rest."""
    old = {result.value for result in first.before}
    sinks = {*baseline.sinks, *(total.sink for total in baseline.sums)}
    results = [r for r in first.results if r.sink in sinks and r.value not in old]
    return (
        baseline.compare == "ids"
        and bool(baseline.topics)
        and not (baseline.totals or baseline.sums or baseline.usage.in_memory)
        and (baseline.has_only_log_sinks or all(len(baseline.record_ids_of(result)) == 1 for result in results))
    )


def drop_extra_records_from_run(
    run: ObservedRun, baseline: Baseline, regular_record_ids: Collection[str]
) -> ObservedRun:
    """Return a run as it was before it got further records."""
    further = run.inputs.keys() - regular_record_ids
    results = [result for result in run.results if further.isdisjoint(baseline.record_ids_of(result))]
    processed = further & baseline.records_with_results(run.results)
    for topic, has_all in baseline.counted_topics.items():
        latest = reversed([each for each in results if each.sink == topic])
        dropped = {result.position for result in islice(latest, len(further if has_all else processed))}
        results = [result for result in results if result.position not in dropped]
    inputs = {name: position for name, position in run.inputs.items() if name in regular_record_ids}
    return replace(run, inputs=inputs, results=results)


def extend_baseline_with_extra_records(
    baseline: Baseline, runs: Sequence[ObservedRun], names: Sequence[str]
) -> Baseline:
    """Return a baseline with further records, up to the first one on which the runs disagree."""
    by_record = [baseline.group_by_record(run.results) for run in runs]

    def do_runs_agree_on_record(name: str) -> bool:
        first, *others = (
            sorted(
                sink if baseline.has_only_log_sinks else fingerprint(result, baseline.ignored)
                for sink, results in run_results[name].items()
                for result in results
            )
            for run_results in by_record
        )
        return all(name in run.inputs for run in runs) and all(o == first for o in others)

    agreed = list(takewhile(do_runs_agree_on_record, names))
    while agreed and not by_record[0][agreed[-1]]:
        agreed.pop()  # a fault would meet no write
    counts = dict(baseline.counts)
    results = list(baseline.results)
    for name in agreed:
        counts[name] = {sink: (len(own), len(own)) for sink, own in by_record[0][name].items()}
        results += [*own for own in by_record[0][name].values()]
    forwarded = (r for r in runs[0].results if r.sink in baseline.intermediate_topics)
    detours = baseline.detours and baseline.record_ids_in(forwarded) & baseline.record_ids_in(results)
    return replace(baseline, counts=counts, results=results, detours=detours)

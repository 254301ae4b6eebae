"""Recognizes a producer that chooses the number of its records itself, for example by running for a fixed time.

A result that such a program has never sent is not lost. But a program that exits without a flush looks the same, so
the check can neither accuse it nor let it pass.
"""

from collections import Counter

from msgspec.structs import replace

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.result_fields import fingerprint


def cut_to_common_length(run: ObservedRun, baseline: Baseline) -> tuple[ObservedRun, Baseline] | None:
    """Return a run and its baseline without the last results that only one of them has sent.

    Return None if there are no such results, or if the program did not choose where to stop.
    """
    if baseline.topics or baseline.compare != "all" or baseline.overwrites or not _has_run_its_course(run, baseline):
        return None
    ignored = baseline.ignored
    sent = Counter(fingerprint(result, ignored) for result in run.sent.values())
    ends: dict[tuple[str, int], int] = {}
    for result in baseline.results:
        sent[mark := fingerprint(result, ignored)] -= 1
        if sent[mark] >= 0:
            ends[result.position[:2]] = result.position.offset
    expected = [
        result
        for result in baseline.results
        if result.position.partition < 0 or result.position.offset <= ends.get(result.position[:2], -1)
    ]
    if len(expected) < len(baseline.results):
        return run, replace(baseline, results=expected)
    known = {fingerprint(result, ignored) for result in expected}
    results = [r for r in run.results if r.sink not in baseline.output_topics or fingerprint(r, ignored) in known]
    return (replace(run, results=results), baseline) if len(results) < len(run.results) else None


def _has_run_its_course(run: ObservedRun, baseline: Baseline) -> bool:
    """Return True if the last process began with the first result, and exited normally by itself.

    A process that goes on where an earlier one has stopped works through a store, whose content is the same in each run.
    """
    start = max((index for index, step in enumerate(run.steps) if step.kind == "started"), default=0)
    steps = run.steps[start:]
    end = next((step for step in steps if step.kind in ("signalled", "killed", "stopped")), None)
    sent = {fingerprint(run.sent[step.number], baseline.ignored) for step in steps if step.kind == "sent"}
    return end is not None and end.clean and fingerprint(baseline.results[0], baseline.ignored) in sent

"""Decides what a gap or a loop in the runs without faults means: a finding, a late result, or no verdict."""

import dataclasses
from collections.abc import Awaitable, Callable, Sequence
from typing import Literal

from msgspec.structs import replace

from minikafka.advice import cures
from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.baseline_gaps import Gap, RunGaps
from minikafka.check.baselines.baseline_reading import SHARED_STATE
from minikafka.check.check_impossible import CheckImpossible, ResultsVary
from minikafka.check.check_options import CheckOptions
from minikafka.check.cures import write_fixes
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.judging.verdict import WITHOUT_FAULTS, JudgedRun, Verdict, build_verdict
from minikafka.check.observation.application_run import PlayedEpisode
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import LOGS
from minikafka.harness.record_reader import InputRecord

type Repeat = Callable[[Literal["paced", "burst"], Baseline], Awaitable[ObservedRun]]
"""Runs the program alone and without faults. The run waits for the results that the baseline expects."""

_CURES = (cures.WRITE_WHOLE_BATCH, cures.CHOOSE_BY_CONTENT, cures.LATE_RESULT)
_NOT_REPEATED = (
    "This did not happen again when the program ran alone. If results can arrive long after their commit, add "
    f"--late SECONDS. If parallel runs share state, add --jobs 1, or {SHARED_STATE}. If the program samples at random, "
    "make it choose by the record's content"
)


class FailsWithoutFaults(Exception):
    """The program loses or endlessly repeats records although no fault takes place."""

    def __init__(self, basis: str, findings: Sequence[Finding]) -> None:
        super().__init__(basis)
        self.basis = basis
        self.findings = findings

    def verdict(self, options: CheckOptions) -> Verdict:
        """Return the verdict of a check that ends here."""
        run = JudgedRun(None, [], self.findings, WITHOUT_FAULTS)
        missed = {"all faults": "the program fails even without them; check again when that is fixed"}
        return dataclasses.replace(build_verdict(options, self.basis, [run], [], missed), runs=0)


def refuse_endless_loop(run: ObservedRun, topics: list[str], name: str) -> None:
    """End the check if a run without faults has ended in a loop.

    Raises:
        FailsWithoutFaults: it has.
    """
    if run.loop is None:
        return
    sinks = dict.fromkeys(result.sink for result in run.results if result.sink not in LOGS.values())
    run = replace(run, episodes=[PlayedEpisode(WITHOUT_FAULTS, 0.0, output=run.output)])
    findings = compare_run_with_baseline(run, Baseline(topics, list(sinks), usage=run.usage), name, 0)
    raise FailsWithoutFaults("Without faults, the program never finishes its input", findings)


async def settle_gaps(
    baseline: Baseline, runs: Sequence[ObservedRun], records: Sequence[InputRecord], repeat: Repeat, name: str
) -> tuple[ObservedRun, ObservedRun] | None:
    """Return None if the runs have no gap, or a paced and a burst run to replace runs that ended too early.

    Args:
        baseline: for results with ids, that of the first run, for whose results the later runs have waited.
        runs: the first, paced run, and then the runs that got their input in bursts.
        name: of the program, for the story.

    Raises:
        FailsWithoutFaults: the program loses records again, and only with one way of feeding it.
        ResultsVary: the gaps are not proof of a loss, but lateness does not explain them either.
    """
    if baseline.compare != "ids":
        _refuse_run_with_fewer_results(baseline, runs)
        return None
    if not (seen := RunGaps(baseline, runs, records)).gaps:
        return None
    patient = _expecting_results_of(seen.gaps, baseline)
    try:
        paced, burst = await repeat("paced", patient), await repeat("burst", patient)
    except CheckImpossible as error:
        raise seen.build_error() from error
    all_runs = [*runs, paced, burst]
    found = RunGaps(baseline, all_runs, records)

    def may_be_late(gap: Gap) -> bool:
        is_expected = baseline.sink_lacking_results(gap.record, {}) is not None
        has_waited = gap.run >= len(runs) or (gap.run > 0 and is_expected)
        return not has_waited and found.is_at_end_of_work(gap)

    certain = [gap for gap in found.gaps if not may_be_late(gap)]
    if not certain:
        return replace(paced, usage=runs[0].usage, sinks=runs[0].sinks), burst
    repeated = [gap for gap in certain if gap.run >= len(runs)]
    if not repeated:
        raise found.build_error(_NOT_REPEATED)
    are_paced = {gap.run in (0, len(runs)) for gap in certain}
    if len(are_paced) > 1 or found.looks_merged:
        raise found.build_error()
    findings = _findings_for_gaps(all_runs[repeated[0].run], repeated, baseline, name)
    if not findings:
        raise found.build_error()
    how = "one after the other" if are_paced == {True} else "at once"
    raise FailsWithoutFaults(
        f"Without faults, records that have a result in one run have none if they arrive {how}", findings
    )


def _refuse_run_with_fewer_results(baseline: Baseline, runs: Sequence[ObservedRun]) -> None:
    """Refuse a finished run that lacks results without ids, although the runs that replaced it have them all."""
    if baseline.compares_aggregated_state or baseline.has_only_log_sinks:
        return
    expected = len(baseline.results)
    for run in runs:
        count = len(baseline.select_results_to_compare(run.results))
        if run.inputs and run.unreached is None and count < expected:
            raise ResultsVary(
                f"there is no verdict, because the program finished all records in a run without faults, but wrote "
                f"only {count} of {expected} results. {_NOT_REPEATED}. Otherwise, it loses records even without a fault",
                run.output,
            )


def _expecting_results_of(gaps: Sequence[Gap], baseline: Baseline) -> Baseline:
    counts = dict(baseline.counts)
    for gap in gaps:
        counts[gap.record] = counts.get(gap.record, {}) | {gap.sink: (1, 1)}
    return replace(baseline, counts=counts)


def _findings_for_gaps(run: ObservedRun, gaps: Sequence[Gap], baseline: Baseline, name: str) -> list[Finding]:
    expected = _expecting_results_of(gaps, replace(baseline, counts={}))
    run = replace(run, episodes=[PlayedEpisode(WITHOUT_FAULTS, 0.0, output=run.output)])
    # The usual cures of these causes presume a fault.
    unspecific = (AnomalyCause.DROPPED, AnomalyCause.NOT_SENT_AGAIN)
    return [
        replace(finding, fixes=write_fixes(_CURES)) if finding.cause in unspecific else finding
        for finding in compare_run_with_baseline(run, expected, name, 0)
        if finding.kind == "lost"
    ]

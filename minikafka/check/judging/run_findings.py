"""Judges one run by the baseline: which records are lost or repeated, and which values are wrong."""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from itertools import starmap

from msgspec.structs import replace

from minikafka.advice.cure import Setting
from minikafka.advice.profiles import recognize_client
from minikafka.advice.wording import Program
from minikafka.check.anomaly_cause import ALWAYS_AVOIDABLE, LOOPS, AnomalyCause
from minikafka.check.baselines.baseline import Baseline, subtract_results
from minikafka.check.cures import Fix, choose_cures, write_fixes
from minikafka.check.evidence import Fact
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.judging.application_anomalies import ApplicationAnomaly, find_anomalies
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.record_story import tell_record_history, tell_run_history
from minikafka.check.judging.step_index import OF_RESULT
from minikafka.check.observation.application_run import ApplicationRun, KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import EndlessLoop, ObservedRun
from minikafka.check.observation.result_fields import (
    KEY,
    are_all_totals_higher,
    fields_of,
    fingerprint,
    format_result,
    last_result_per_key,
)
from minikafka.check.observation.results import AppResult, is_internal_topic
from minikafka.core.base.story import Story
from minikafka.core.base.words import format_count

EXAMPLES = 2
MARKS_MAX = 1_500

_FATAL = {"lost": ("answered", 0), "repeated": ("sent", 1)}
_FAULTS = ("signalled", "killed", "stopped", "rebalanced", "fault", "failed", "event", "disrupted")


def assign_results_to_records(run: ObservedRun, baseline: Baseline) -> ApplicationRun:
    """Return a run in which results and steps have the names of their input records."""
    names = {
        number: baseline.record_ids_of(result) for number, result in run.sent.items() if result.sink in baseline.sinks
    }
    steps = [
        step._replace(records=names.get(step.number, ())) if step.kind in OF_RESULT else step for step in run.steps
    ]
    stored = {result.position: result for result in run.results}
    for index, step in enumerate(steps):
        if step.kind == "acknowledged" and _is_intermediate_or_fallback_topic(run.sent[step.number].sink, baseline):
            records = baseline.record_ids_of(run.sent[step.number])
            there = [stored[step.position]] if step.position in stored else []
            # If the brokers have lost the record, its consumer is not to blame.
            kind = "forwarded" if baseline.record_ids_in(there).issuperset(records) else step.kind
            steps[index] = step._replace(kind=kind, records=records)
    by_record = baseline.group_by_record(run.results)
    dead_lettered = baseline.record_ids_in(baseline.dead_letters(run.results))
    outputs: dict[str, list[Position]] = {}
    expected: dict[str, int] = {}
    sinks: dict[str, str] = {}
    for name in run.inputs:
        by_sink = by_record[name]
        counts = baseline.counts.get(name, {})
        short = None if name in dead_lettered else baseline.sink_lacking_results(name, by_sink)
        repeated = (candidate for candidate, (low, high) in counts.items() if 0 < low == high < len(by_sink[candidate]))
        sink = short or next(repeated, None)
        results = [*in_sink for candidate, in_sink in by_sink.items() if sink in (None, candidate)]
        outputs[name] = [result.position for result in results]
        expected[name] = len(results) if sink is None else counts[sink][0]
        sinks |= {name: sink} if sink else {}
    writes = _WritesOfRecords(run, steps, baseline)
    return ApplicationRun(
        steps,
        run.inputs,
        outputs,
        expected,
        frozenset(run.unseen),
        frozenset(run.aborted),
        _usage_including(run, baseline),
        dict.fromkeys(filter(writes.has_vanished, run.inputs), AnomalyCause.RESULT_VANISHED),
        run.episodes,
        sinks,
        {
            name: writes.stored(name) if len(outputs[name]) < expected[name] else writes.outside(name, sink)
            for name, sink in sinks.items()
        },
    )


class _WritesOfRecords:
    """Tells the writes of a record apart, because only some of its results may be missing or repeated."""

    def __init__(self, run: ObservedRun, steps: Sequence[RunStep], baseline: Baseline) -> None:
        self._run = run
        self._lost = set(run.vanished)
        self._owners = {result.position: baseline.record_ids_of(result) for result in run.results}
        self._steps: dict[str, list[RunStep]] = defaultdict(list)
        for step in steps:
            for name in step.records if step.kind in OF_RESULT else ():
                self._steps[name].append(step)

    def _acknowledgements(self, record: str) -> Iterator[tuple[RunStep, bool]]:
        """Yield each acknowledgement, and True if a consumer can read its result."""
        for step in self._steps[record]:
            if step.kind == "acknowledged" and step.position is not None:
                yield step, record in self._owners.get(step.position, ())

    def stored(self, record: str) -> set[int]:
        """Return the numbers of the writes that have done their work."""
        return {step.number for step, is_readable in self._acknowledgements(record) if is_readable}

    def outside(self, record: str, sink: str) -> set[int]:
        """Return the numbers of the writes to other sinks."""
        return {step.number for step in self._steps[record] if self._run.sent[step.number].sink != sink}

    def has_vanished(self, record: str) -> bool:
        """Return True if the cluster lists an acknowledged result as lost."""
        return any(
            step.position in self._lost for step, is_readable in self._acknowledgements(record) if not is_readable
        )


def _usage_including(run: ObservedRun, baseline: Baseline) -> KafkaUsage:
    """Return the baseline's usage with the settings of a run, in which a fault may have brought further clients in."""
    usage = replace(baseline.usage, settings=dict(baseline.usage.settings))
    for setting, is_used in run.usage.settings.items():
        usage.note_setting(setting, is_used)
    return usage


def suggest_fixes(finding: Finding, baseline: Baseline) -> list[Fix]:
    """Return the cures of a finding's cause that fit the application."""
    counts = baseline.counts.get(finding.record, {})
    usage = baseline.usage
    program = Program(
        recognize_client(usage.client),
        frozenset(finding.settings),
        has_new_protocol=usage.has_consumer_protocol,
        has_topics=bool(baseline.output_topics),
        has_several_results=sum(least for least, _ in counts.values()) > 1 and not baseline.has_only_log_sinks,
    )
    commits_by_timer = usage.commit_s is not None
    chosen = choose_cures(
        finding.cause.cures, program, is_avoidable=finding.is_avoidable, commits_by_timer=commits_by_timer
    )
    return write_fixes(chosen, program)


def _is_intermediate_or_fallback_topic(topic: str, baseline: Baseline) -> bool:
    """Return True for a topic that the application reads back, or writes to only after a fault."""
    is_usual = topic in (*baseline.sinks, *baseline.usage.written) or is_internal_topic(topic)
    return topic in baseline.intermediate_topics or not is_usual


def compare_run_with_baseline(
    run: ObservedRun, baseline: Baseline, name: str, seed: int, run_with_record_ids: ApplicationRun | None = None
) -> list[Finding]:
    """Return the findings of a run, each cause once for each episode.

    Args:
        name: the name of the application, for the stories.
        run_with_record_ids: the result of `assign_results_to_records`, if the runner has added to it.
    """
    judge = _BaselineComparer(
        run, run_with_record_ids or assign_results_to_records(run, baseline), baseline, name, seed
    )
    if run.loop is not None:  # it explains whatever else is missing or repeated
        return [judge.finding_for_loop(run.loop)]
    merged: dict[object, Finding] = {}
    for finding in judge.compare_by_record_ids() if baseline.compare == "ids" else judge.compare_by_result_values():
        key = finding.episode, finding.merge_key
        known = merged.setdefault(key, replace(finding, records=0))
        alternatives = tuple(cause for cause in known.alternative_causes if cause in finding.alternative_causes)
        merged[key] = replace(
            known,
            records=known.records + finding.records,
            alternative_causes=alternatives,
            has_kept_running=known.has_kept_running or finding.has_kept_running,
        )
    return list(merged.values())


@dataclass
class _BaselineComparer:
    _run: ObservedRun
    _assigned: ApplicationRun
    _baseline: Baseline
    _name: str
    _seed: int
    _with_story: set[object] = field(default_factory=set)

    def finding_for_loop(self, loop: EndlessLoop) -> Finding:
        """Return the finding for the record at which the application has got stuck."""
        facts = frozenset({Fact.LOOPING, Fact.DROPPED_OUT if loop.departure else Fact.STAYED_IN_GROUP})
        kind = "repeated" if loop.has_repeats else "stuck"
        return self._finding_for_record(ApplicationAnomaly(kind, loop.record, LOOPS[loop.departure], facts=facts))

    def compare_by_record_ids(self) -> Iterator[Finding]:
        """Yield the anomalies of records. If none is missing, yield wrong values too."""
        baseline = self._baseline
        anomalies = find_anomalies(self._assigned)
        anomalies = [a for a in anomalies if baseline.keeps_order or a.name != "reordered"]
        yield from map(self._finding_for_record, anomalies)
        # A missing or aborted record changes the totals, and explains them.
        if baseline.has_only_log_sinks or any(anomaly.name != "repeated" for anomaly in anomalies):
            return
        shortfalls = {
            topic: count
            for topic, count in baseline.shortfalls(self._run.results, self._run.inputs).items()
            if count > 0
        }
        if shortfalls and not self._new_dead_letter_count():
            yield from starmap(self._finding_for_shortfall, shortfalls.items())
            return
        if self._new_dead_letter_count() or baseline.counts.keys() - self._run.inputs.keys():
            return  # a request that was not accepted changes the totals, too
        missing, extra = self._expected_and_actual_changed_results()
        ignored = set(baseline.ignored)
        if not missing and baseline.totals:
            judged = [
                result for result in self._run.results if self._run.inputs.keys() & baseline.record_ids_of(result)
            ]
            missing, extra = baseline.missing_and_extra_results(judged, totals=True)
            ignored = {*fields_of(result) for result in missing}
            ignored -= {KEY, *baseline.totals}
            same = {fingerprint(result, ignored) for result in extra}
            missing = [result for result in missing if fingerprint(result, ignored) not in same]
        # Nothing tells the share of spare records in a total without an id.
        if not missing and baseline.record_ids_in(self._run.results) <= self._run.inputs.keys():
            missing, extra = baseline.find_mismatched_totals(self._run.results)
            ignored = set(baseline.sums_ignored)
        if missing:
            yield self._finding_for_changed_values(missing, extra, ignored)

    def _new_dead_letter_count(self) -> int:
        """Return the number of dead letters that only this run has."""
        count = len(self._baseline.dead_letters(self._run.results))
        return max(0, count - self._baseline.dead_letter_count)

    def _expected_and_actual_changed_results(self) -> tuple[list[AppResult], list[AppResult]]:
        """Return the results that a record has only without faults, and those that it has instead."""
        baseline = self._baseline
        expected, actual = map(baseline.group_by_record, (baseline.results, self._run.results))
        missing: list[AppResult] = []
        extra: list[AppResult] = []
        for name in self._run.inputs:
            for sink, (least, most) in baseline.counts.get(name, {}).items():
                # A result with several ids depends on its batch.
                old, new = (
                    [result for result in results[name][sink] if len(baseline.record_ids_of(result)) == 1]
                    for results in (expected, actual)
                )
                gone = subtract_results(old, new, baseline.ignored)
                instead = subtract_results(new, old, baseline.ignored)
                if least == most and gone and instead:
                    missing += gone
                    extra += instead
        return missing, extra

    def compare_by_result_values(self) -> Iterator[Finding]:
        """Yield the differences from the baseline, by record if one record explains them."""
        baseline = self._baseline
        run = self._run
        missing, extra = baseline.missing_and_extra_results(run.results)
        known = {fingerprint(result, baseline.ignored) for result in baseline.results}
        copies = [result for result in extra if fingerprint(result, baseline.ignored) in known]
        if baseline.has_only_log_sinks and not baseline.compares_aggregated_state:
            extra = copies
        if baseline.compares_aggregated_state or len(extra) > len(copies):
            if not self._new_dead_letter_count():  # a dead letter explains totals that differ
                yield from self._findings_for_differences(missing, extra)
            return
        # Each dead letter explains the results of one record.
        results_per_record = math.ceil(len(baseline.results) / max(1, len(run.inputs)))
        if len(missing) <= self._new_dead_letter_count() * results_per_record:
            missing = []
        refuted = () if missing else ("lost", "stuck")
        candidates = filter(self._do_run_steps_confirm_anomaly, find_anomalies(self._assigned))
        anomalies = [anomaly for anomaly in candidates if anomaly.name not in refuted]
        yield from map(self._finding_for_record, anomalies)
        explained = {anomaly.record for anomaly in anomalies}
        missing = [result for result in missing if explained.isdisjoint(baseline.record_ids_of(result))]
        copies = [result for result in copies if explained.isdisjoint(baseline.record_ids_of(result))]
        if missing and run.inputs:
            yield from self._findings_for_differences(missing, [])
        elif missing:
            yield self._finding_for_missing_results(missing)
        if copies:
            yield self._finding_for_copies(copies)

    def _finding_for_missing_results(self, missing: Sequence[AppResult]) -> Finding:
        """Return the finding for a program without input that lacks results."""
        run = self._run
        ignored = self._baseline.ignored
        marks = {fingerprint(result, ignored) for result in missing}
        answers = (step for step in run.steps if step.kind == "acknowledged")
        stored = {(result.position, fingerprint(result, ignored)) for result in run.results}
        gone = [
            step.position
            for step in answers
            if (mark := fingerprint(run.sent[step.number], ignored)) in marks and (step.position, mark) not in stored
        ]
        is_listed = not set(run.vanished).isdisjoint(gone)
        is_aborted = run.usage.transactional and any(s.kind in ("transaction-aborted", "killed") for s in run.steps)
        shown = {
            Fact.ACKNOWLEDGED: bool(gone),
            Fact.UNACKNOWLEDGED: not gone or is_aborted,
            Fact.LISTED_AS_LOST: is_listed,
        }
        cause = AnomalyCause.RESULT_VANISHED if is_listed else AnomalyCause.NOT_SENT_AGAIN
        return self._finding_for_results_without_input_record("lost", cause, shown, missing)

    def _finding_for_shortfall(self, topic: str, count: int) -> Finding:
        """Return the finding for a topic without ids. Nothing ties its results to a record, so no cause is known."""
        ending = f"{topic} lacks {format_count(count, 'result')}; without faults, it gets one for each record"
        story = tell_run_history(self._last_episode_steps(), [ending], self._name)
        facts = _true_facts({Fact.WORK_INTERRUPTED: self._was_work_interrupted()})
        return self._build_finding("lost", f"a result in {topic}", AnomalyCause.UNKNOWN, facts, story, count)

    def _finding_for_copies(self, copies: Sequence[AppResult]) -> Finding:
        """Return the finding for repeated results that belong to no known input record."""
        run = self._run
        ignored = self._baseline.ignored
        mark = fingerprint(copies[0], ignored)
        sent, stored = (
            Counter(fingerprint(each, ignored) for each in own)[mark] for own in (run.sent.values(), run.results)
        )
        is_retry = 0 < sent < stored
        shown = {
            Fact.STORED_MORE_THAN_SENT: is_retry,
            Fact.MISNUMBERED: is_retry and run.usage.idempotent,
            Fact.WRITTEN_AGAIN: not is_retry,
        }
        by_client = AnomalyCause.RENUMBERED if run.usage.idempotent else AnomalyCause.RETRY
        cause = by_client if is_retry else AnomalyCause.SENT_AGAIN
        return self._finding_for_results_without_input_record("repeated", cause, shown, copies)

    def _do_run_steps_confirm_anomaly(self, anomaly: ApplicationAnomaly) -> bool:
        """Return True if the steps confirm that a result without an id belongs to this record.

        The last value of a counter appears after the last record, whichever record was lost.
        """
        steps = self._assigned.steps
        received = self._steps_of_record(anomaly.record, "received")
        if anomaly.name == "repeated":
            return len(received) > 1 or anomaly.cause is AnomalyCause.RETRY
        later = steps[steps.index(received[0]) :] if received else []
        return not received or any(step.kind in (*_FAULTS, "refused") for step in later)

    def _steps_of_record(self, record: str, kind: str) -> list[RunStep]:
        return [s for s in self._assigned.steps if s.kind == kind and record in s.records]

    def _findings_for_differences(self, missing: Sequence[AppResult], extra: Sequence[AppResult]) -> Iterator[Finding]:
        """Yield the finding for the first unfinished record, or else for the values."""
        run = self._assigned
        delivered = {*step.records for step in run.steps if step.kind == "received"}
        undelivered = (name for name, at in run.inputs.items() if at[:2] in self._baseline.usage.located)
        record = self._run.unreached or next(
            (n for n in undelivered if n not in delivered and n not in run.aborted), None
        )
        ignored = self._baseline.ignored
        if missing and record and not are_all_totals_higher(missing, extra, ignored):
            alone = ApplicationRun(run.steps, {record: run.inputs[record]}, {}, usage=run.usage, episodes=run.episodes)
            yield from map(self._finding_for_record, find_anomalies(alone))
        elif missing or extra:
            yield self._finding_for_changed_values(missing, extra, ignored)

    def _finding_for_record(self, anomaly: ApplicationAnomaly) -> Finding:
        finding = self._build_finding(anomaly.name, anomaly.record, anomaly.cause, anomaly.facts, [], 1)
        finding = replace(
            finding, alternative_causes=anomaly.alternative_causes, has_kept_running=anomaly.has_kept_running
        )
        if (finding.episode, finding.merge_key) in self._with_story:
            return finding
        self._with_story.add((finding.episode, finding.merge_key))
        story = tell_record_history(self._assigned, anomaly, self._name)
        marks = self._build_finding(anomaly.name, anomaly.record, anomaly.cause, anomaly.facts, story, 1).marks
        return replace(finding, steps=story, marks=marks, fatal_s=self._anomaly_time_s(anomaly))

    def _anomaly_time_s(self, anomaly: ApplicationAnomaly) -> float | None:
        """Return the time of the commit or response that gave up a record, or of its last copy."""
        kind, skip = _FATAL.get(anomaly.name, ("", 0))
        _, end_s = self._assigned.find_episode_causing_anomaly(anomaly.name, anomaly.record)
        steps = [step for step in self._steps_of_record(anomaly.record, kind) if step.at_s <= end_s]
        step = anomaly.commit or next(reversed(steps[skip:]), None)
        return None if step is None else round(step.at_s, 4)

    def _finding_for_changed_values(
        self, missing: Sequence[AppResult], extra: Sequence[AppResult], ignored: Collection[str]
    ) -> Finding:
        """Return the finding for results whose values differ."""
        is_higher = are_all_totals_higher(missing, extra, ignored) or self._are_final_counts_too_high()
        shown = {
            Fact.VALUES_DIFFER: True,
            Fact.VALUES_HIGHER: is_higher,
            Fact.WORK_REPEATED: self._has_redelivery_or_resend(),
            Fact.WORK_INTERRUPTED: self._was_work_interrupted(),
            Fact.GONE_WITH_PROCESS: self._baseline.usage.in_memory,
        }
        is_higher &= shown[Fact.WORK_REPEATED]
        cause = AnomalyCause.COUNTED_TWICE if is_higher else AnomalyCause.STATE_LOST
        if self._baseline.usage.in_memory and not is_higher:
            cause = AnomalyCause.IN_MEMORY
        examples = sorted(missing, key=lambda result: result.key or "")[:EXAMPLES]
        keys = {result.key for result in examples}
        instead = sorted(extra, key=lambda result: (result.key not in keys, result.key or ""))
        ending = [f"without faults: {format_result(result)}" for result in examples]
        ending += [f"in this run:    {format_result(result)}" for result in instead[:EXAMPLES]]
        if not extra:
            ending.append("in this run:    no such result")
        story = tell_run_history(self._last_episode_steps(), ending, self._name)
        first = (examples or instead)[0]
        names = find_record_ids(self._baseline.topics, first.text)
        about = names[0] if names else first.key or format_result(first)
        return self._build_finding("different", about, cause, _true_facts(shown), story, max(len(missing), len(extra)))

    def _was_work_interrupted(self) -> bool:
        run = self._assigned
        has_fault = any(step.kind in (*_FAULTS, "refused") for step in run.steps)
        return has_fault or any(episode.has_failed_write for episode in run.episodes)

    def _are_final_counts_too_high(self) -> bool:
        """Return True if the results update keys, and the final values are higher than expected."""
        baseline = self._baseline
        expected = last_result_per_key(baseline.results)
        if baseline.compare != "all" or 2 * len(expected) > len(baseline.results):
            return False
        missing, extra = replace(baseline, compare="last").missing_and_extra_results(self._run.results)
        return bool(missing) and are_all_totals_higher(missing, extra, baseline.ignored)

    def _last_episode_steps(self) -> list[RunStep]:
        """Return the steps of the last episode."""
        episode, _ = self._assigned.find_episode_causing_anomaly("different", "")
        return [step for step in self._assigned.steps if step.at_s >= episode.began_s]

    def _has_redelivery_or_resend(self) -> bool:
        """Return True if the application received a record twice, or may have sent one twice."""
        steps = self._assigned.steps
        deliveries = [step.position for step in steps if step.kind == "received" and step.records]
        return len(set(deliveries)) < len(deliveries) or any(s.kind in ("fault", "failed") for s in steps)

    def _finding_for_results_without_input_record(
        self, anomaly: str, cause: AnomalyCause, shown: Mapping[Fact, bool], results: Sequence[AppResult]
    ) -> Finding:
        """Return the finding for results that belong to no known input record."""
        first = results[0]
        verb = "is missing" if anomaly == "lost" else "is repeated"
        story = tell_run_history(self._assigned.steps, [f"{format_result(first)} {verb}"], self._name)
        return self._build_finding(
            anomaly, first.key or format_result(first), cause, _true_facts(shown), story, len(results)
        )

    def _build_finding(
        self, anomaly: str, record: str, cause: AnomalyCause, facts: Set[Fact], story: Story, count: int
    ) -> Finding:
        usage = self._assigned.usage
        episode, end_s = self._assigned.find_episode_causing_anomaly(anomaly, record)
        steps = (
            step
            for step in self._assigned.steps
            if step.at_s <= end_s and (step.at_s >= episode.began_s or record in step.records)
        )
        finding = Finding(anomaly, record, self._seed, story, cause.if_shown_by(facts), (), count)
        settings = {**usage.settings, Setting.FIXED_GROUP: bool(usage.groups)}
        finding = replace(
            finding,
            facts=[fact for fact in Fact if fact in facts],
            settings=[setting for setting, is_used in settings.items() if is_used],
            episode=episode.name,
            faults=episode.faults,
            is_avoidable=not finding.is_repeat or self._is_duplicate_avoidable(finding),
            marks=_sample_steps_for_report_timeline(list(steps), record) if story else [],
            output=episode.output,
        )
        return replace(finding, fixes=suggest_fixes(finding, self._baseline))

    def _is_duplicate_avoidable(self, repeat: Finding) -> bool:
        """Return True if the application's design can prevent a repeat, or if no fault that took place excuses it."""
        sink = self._assigned.sinks.get(repeat.record)
        if set([sink] if sink else self._baseline.sinks) <= set(self._baseline.usage.transactional_topics):
            return True
        episode, until_s = self._assigned.find_episode_causing_anomaly(repeat.kind, repeat.record)
        since_s = episode.began_s
        if repeat.kind == "repeated" and (sent := self._steps_of_record(repeat.record, "sent")):
            since_s = min(since_s, sent[0].at_s)
            if self._baseline.usage.sees_calls:  # a simulated run has several faults
                since_s = sent[0].at_s
                until_s = math.inf if len(sent) == 1 else sent[-1].at_s
        elif stored := self._steps_of_record(repeat.record, "stored"):
            since_s = min(since_s, stored[0].at_s)
        if repeat.cause is AnomalyCause.RETRY:
            return False  # its producer is not idempotent
        is_of_record = repeat.kind == "repeated" and repeat.record in self._run.inputs
        record = repeat.record if is_of_record else ""
        is_excused = self._assigned.are_duplicates_unavoidable(since_s, until_s, record)
        return repeat.cause in ALWAYS_AVOIDABLE or not is_excused


def _true_facts(shown: Mapping[Fact, bool]) -> set[Fact]:
    return {fact for fact, holds in shown.items() if holds}


def _sample_steps_for_report_timeline(steps: Sequence[RunStep], record: str) -> list[tuple[float, str, bool]]:
    """Return the marks for the report's timeline. In a long run, other records are sampled."""
    every = len(steps) // MARKS_MAX + 1
    return [
        (round(step.at_s, 4), step.kind, record in step.records)
        for number, step in enumerate(steps)
        if number % every == 0 or record in step.records or step.kind in (*_FAULTS, "started")
    ]

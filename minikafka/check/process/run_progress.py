"""Decides for how long a program must be silent before its run ends.

A run with all results ends at once. A run with missing results ends only when the program shows
that it has gone on: it has the results of the records that came after the fault.

A program that retries endlessly is never silent. So a run also ends if the program stalls, which
means that it neither finishes nor commits another record.
"""

import math
from collections.abc import Sequence

from minikafka.check.baselines.baseline import SOME_RESULT, Baseline
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.result_fields import fingerprint
from minikafka.check.observation.results import LOGS, AppResult, is_internal_topic
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import ClientRequestObserver
from minikafka.check.process.run_results import RunResults
from minikafka.check.process.work_clock import StallAdjustedClock

DONE_S = 0.15
"""For a run in which each record has its results and its commit."""
SHORT_S = 0.5
"""For a run in which each record has its results."""
SETTLE_S = 1.5
"""For missing results that no running process can write any more."""
UNKNOWN_S = 3.0
"""For records that the program has finished, if it is not known which results they lack."""
LONG_S = 8.0
"""For records that the program may still process. Clients commit every 5 s."""
FIRST_RESULT_SHARE = 0.1
"""The part of `--timeout` for which the first run waits for its first result."""
UNFINISHED_SHARE = 0.5
"""The part of `--timeout` for which a run waits if the program shows that it has unfinished work.
With the default, this outlasts the flushes, back-offs and visibility timeouts of 30 s.
"""
CHANGES_PER_RESULT_MAX = 3
"""Without ids, a repeat looks like a new result. Changes beyond this number are not progress."""


class RunProgress:
    """The progress of a run.

    Args:
        baseline: None for the first run.
        timeout_s: the time limit for the work of the run.
        late_s: the value of `--late`.
        is_shared: True if the run may end before it has all records of the baseline.

    Attributes:
        canaries: the records that were written after the fault was over.
    """

    def __init__(
        self,
        recorder: StepRecorder,
        view: ClientRequestObserver,
        results: RunResults,
        baseline: Baseline | None,
        timeout_s: float,
        clock: StallAdjustedClock,
        late_s: float = 0.0,
        *,
        is_shared: bool = False,
    ) -> None:
        self._is_shared = is_shared
        self._clock = clock
        self._late_s = late_s
        self._recorder = recorder
        self._view = view
        self._results = results
        self._baseline = baseline
        self._timeout_s = timeout_s
        self._lacking: tuple[object, list[str], bool] = (None, [], False)
        self._expected: dict[str, Position] = {}
        self._expected_at_sizes = (0, 0, 0)
        self.canaries: Sequence[str] = ()
        self._best = (0, 0, 0)
        self._progressed_s = 0.0

    def track_progress(self, committed_count: int) -> bool:
        """Return True, and end a stall, if there is a new input record, result or commit."""
        baseline = self._baseline
        inputs = len(self._recorder.inputs)
        if baseline is not None and baseline.compare == "ids":
            finished = inputs - len(self.records_lacking_results())
        else:
            expected = inputs + len(baseline.results if baseline else self._results.counted)
            finished = min(self._results.version, CHANGES_PER_RESULT_MAX * expected)
        before = self._best
        self._best = inputs, committed_count, max(finished, before[2])
        if self._best != before:
            self.restart_stall_time()
        return self._best != before

    def restart_stall_time(self) -> None:
        """Measure a stall from now on."""
        self._progressed_s = self._clock.now()

    @property
    def stalled_s(self) -> float:
        """The time without progress, however busy the program has been."""
        return self._clock.now() - self._progressed_s

    @property
    def has_stalled(self) -> bool:
        """True if the program has made no progress for longer than the check waits for any."""
        return self.stalled_s > max(self.unfinished_work_timeout_s, 2 * self._base_idle_timeout_s())

    @property
    def has_uncommitted_work(self) -> bool:
        """True if all records without a result are uncommitted, so the program may yet retry them."""
        lacking = self.records_lacking_results()
        if not (lacking and self._baseline and self._baseline.usage.commits):
            return False
        if SOME_RESULT in lacking:
            return not self.is_all_input_committed
        return not any(
            self._recorder.is_committed(self._recorder.inputs[name]) for name in lacking
        ) and not self._has_moved_past_missing_records(lacking, self._baseline)

    @property
    def program_idle_s(self) -> float:
        """The time for which the program is known to have done nothing."""
        return self._clock.reading_at_real_time(self._results.read_s) - self._clock.reading_at_real_time(
            self._view.active_s
        )

    def _input_records_expected_to_have_results(self) -> dict[str, Position]:
        """Return the records that need results, in the partitions that the program reads."""
        recorder = self._recorder
        baseline = self._baseline
        read = self._view.ever_located if baseline is None else set(baseline.usage.located)
        sizes = len(recorder.inputs), len(recorder.aborted), len(read)  # all three only grow
        if sizes != self._expected_at_sizes:
            self._expected_at_sizes = sizes
            self._expected = {
                name: position
                for name, position in recorder.inputs.items()
                if name not in recorder.aborted and (position[:2] in read or position.partition < 0)
            }
        return self._expected

    def _is_fetched_or_committed(self, position: Position) -> bool:
        fetched = self._view.positions.get(position[:2], 0)
        return fetched > position.offset or self._recorder.is_committed(position)

    @property
    def has_fetched_all_input(self) -> bool:
        """True if the running process has fetched its input to the end."""
        return all(map(self._is_fetched_or_committed, self._input_records_expected_to_have_results().values()))

    @property
    def is_all_input_committed(self) -> bool:
        """True if the offsets of all records are committed."""
        return all(map(self._recorder.is_committed, self._input_records_expected_to_have_results().values()))

    def first_unfinished_record(self) -> str | None:
        """Return the first record that the program has not finished, as far as its offsets show."""
        usage = self._recorder.usage if self._baseline is None else self._baseline.usage
        commits = usage.groups if self._baseline is None else usage.commits
        is_finished = self._recorder.is_committed if commits else self._is_fetched_or_committed
        return next(
            (
                name
                for name, position in self._input_records_expected_to_have_results().items()
                if not is_finished(position)
            ),
            None,
        )

    def records_lacking_results(self) -> list[str]:
        """Return the records that have too few results so far."""
        return self._cached_baseline_comparison()[0]

    def _cached_baseline_comparison(self) -> tuple[list[str], bool]:
        """Return the records that have too few results, and True if no value differs."""
        state = self._results.version, len(self._recorder.inputs)
        if state != self._lacking[0]:
            self._lacking = state, *self._compare_with_baseline()
        return self._lacking[1:]

    def _compare_with_baseline(self) -> tuple[list[str], bool]:
        baseline = self._baseline
        results = self._results
        if baseline is None:
            inputs = self._recorder.inputs.values()
            topics = list(dict.fromkeys(position.topic for position in inputs if position.partition >= 0))
            finished = {
                *find_record_ids(topics, result.text)
                for result in results.counted
                if result.sink not in self._recorder.usage.fetched
            }
            names = [name for name in self._input_records_expected_to_have_results() if name not in finished]
            return names if self._recorder.inputs else [SOME_RESULT], True
        lacking = baseline.records_lacking_results(results.results, self._input_records_expected_to_have_results())
        if self._is_shared:
            if lacking:
                return lacking, False
            baseline = baseline.restrict_to_records(self._recorder.inputs)
        is_same = baseline.has_only_log_sinks or not baseline.missing_and_extra_results(results.results)[0]
        is_same = is_same and all(
            count < 0 for count in baseline.shortfalls(results.results, self._recorder.inputs).values()
        )
        return lacking, is_same and not baseline.find_mismatched_totals(results.results)[0]

    @property
    def has_all_results(self) -> bool:
        """True if the program has nothing left to write."""
        lacking, is_same = self._cached_baseline_comparison()
        return is_same and not lacking

    def records_with_changed_values(self) -> set[str]:
        """Return the judged records with a result that no run without faults had."""
        baseline = self._baseline
        if baseline is None or baseline.has_only_log_sinks:
            return set()
        known = {fingerprint(result, baseline.ignored) for result in baseline.results}
        changed = baseline.record_ids_in(
            result
            for result in baseline.select_results_to_compare(self._results.results)
            if fingerprint(result, baseline.ignored) not in known
        )
        return changed & self._input_records_expected_to_have_results().keys()

    @property
    def may_missing_results_still_arrive(self) -> bool:
        """True if results are missing, but nothing shows that the program has moved past them."""
        lacking = self.records_lacking_results()
        if SOME_RESULT in lacking:
            return self.first_unfinished_record() is not None
        if not self.canaries:
            return self.has_uncommitted_work
        return any(name in self.canaries for name in lacking)

    def idle_timeout_s(self) -> float:
        """Return the time of silence after which the run ends."""
        limit_s = self._base_idle_timeout_s()
        if self.has_all_results and self.has_fetched_all_input:
            return limit_s
        if self.uncommitted_intermediate_topic_records():
            limit_s = max(limit_s, self.unfinished_work_timeout_s)
        return max(limit_s, self._late_s)

    @property
    def unfinished_work_timeout_s(self) -> float:
        """The time for which the run waits for work that the program shows to be unfinished."""
        return self._late_s or UNFINISHED_SHARE * self._timeout_s

    def uncommitted_intermediate_topic_records(self) -> list[AppResult]:
        """Return the records that the program wrote, and that one of its groups has yet to commit."""
        offsets = self._view.group_offsets
        return [
            result
            for result in self._results.results
            if offsets.get(result.position[:2], math.inf) <= result.position.offset
            and max(offsets.values()) >= 0  # a program that never commits shows nothing
            and not is_internal_topic(result.sink)
        ]

    def _base_idle_timeout_s(self) -> float:
        """Return the wait, with margins: a step or a timer can be slower than without faults."""
        baseline = self._baseline
        if baseline is None:
            return max(self._first_run_idle_timeout_s(), 2 * self._results.step_s)
        usage = baseline.usage
        step_s = baseline.usage.step_s
        lacking, is_same = self._cached_baseline_comparison()
        long_s = max(LONG_S, 3 * step_s, (usage.commit_s or 0) + 2, usage.fetch_wait_s + 2)
        if not self.has_fetched_all_input:
            return long_s
        if not lacking and is_same:
            return DONE_S if self._recorder.inputs and self.is_all_input_committed else SHORT_S + step_s
        # A program that reads topics of its own has steps that its input does not show.
        if usage.read or not self._recorder.inputs:
            return long_s
        if not lacking or (SOME_RESULT in lacking and self.first_unfinished_record() is None):
            return max(UNKNOWN_S, 2 * step_s)
        return max(SETTLE_S, 2 * step_s) if self._has_moved_past_missing_records(lacking, baseline) else long_s

    def _has_moved_past_missing_records(self, missing_records: Sequence[str], baseline: Baseline) -> bool:
        """Return True if later records have results, and no running process holds a missing record."""
        inputs = self._recorder.inputs
        proven = [n for n in self.canaries if baseline.sink_lacking_results(n, {}) is not None]
        return bool(proven) and not any(
            name == SOME_RESULT or name in proven or inputs[name] in self._view.received for name in missing_records
        )

    def _first_run_idle_timeout_s(self) -> float:
        """Return the idle timeout for the first run, which has no baseline yet."""
        counted = self._results.counted
        is_finished = self.has_fetched_all_input and self.first_unfinished_record() is None
        usage = self._recorder.usage
        if usage.groups and not is_finished and self.records_lacking_results() and (usage.commits or not counted):
            return max(LONG_S, self.unfinished_work_timeout_s)  # it may write and commit in rare batches
        if not counted or not self.has_fetched_all_input:
            limit_s = max(LONG_S, FIRST_RESULT_SHARE * self._timeout_s)
            # A program that has committed all its input is less likely to write more.
            return limit_s / 2 if self._recorder.inputs and self.is_all_input_committed else limit_s
        if not is_finished and (usage.commit_s is None or self.records_lacking_results()):
            return LONG_S
        only_lines = all(result.sink in LOGS.values() for result in counted)
        return UNKNOWN_S if self.records_lacking_results() or only_lines else 2 * SHORT_S

"""Reads the results of a run again and again, to see whether the program still works."""

import asyncio
from collections.abc import Sequence

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.observation.result_fields import fingerprint
from minikafka.check.observation.results import COMMAND, LOGS, AppResult, ResultSource, is_internal_topic
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import ClientRequestObserver
from minikafka.check.process.program_engines import cancel_and_wait

PAUSE_S = 0.08
"""The least time between two readings."""
PAUSE_FACTOR = 3
"""The pause is at least this many times as long as the reading, which may start a process."""
QUIET_PAUSE_MAX_S = 0.5
"""While the program does nothing, the pause grows with its silence, up to this time."""
BLOCKED_S = 1.0
"""During a fault, a reading that takes this much longer than usual counts as blocked."""


class RunResults:
    """The results of a run so far.

    Args:
        topics: the input topics.
        baseline: None for the first run.
        log: the stream whose lines are results even without ids, or None.

    Attributes:
        results: the results of the last reading.
        counted: the results that show progress.
        read_s: when the last reading began.
        quickest_s: the duration of the quickest reading.
        version: counts the readings that found a change.
        delivered_s: when the program last got an input record.
        step_s: the longest time that the program has taken for its next result.
        overwrites: True if a line of the command disappeared.
        may_be_blocked: True while a fault can keep the program inside a lock that a source needs.
            A blocked reading then counts as one without a change, so that the fault can end.
    """

    def __init__(
        self,
        sources: Sequence[ResultSource],
        recorder: StepRecorder,
        view: ClientRequestObserver,
        topics: Sequence[str],
        baseline: Baseline | None,
        log: str | None,
    ) -> None:
        self._sources = sources
        self._recorder = recorder
        self._view = view
        self._topics = topics
        self._baseline = baseline
        self._log = log
        self._lock = asyncio.Lock()
        self._reading: asyncio.Task[None] | None = None
        self._unfinished: asyncio.Task[None] | None = None
        self._due_s = self._changed_s = 0.0
        self._state: object = (0, frozenset())
        self.results: list[AppResult] = []
        self.counted: list[AppResult] = []
        self.read_s = self.delivered_s = self.step_s = 0.0
        self.quickest_s = float("inf")
        self.version = 0
        self.overwrites = False
        self.may_be_blocked = False

    def refresh_in_background_if_due(self) -> None:
        """Begin the next reading in the background if it is due; raise the error of the last one."""
        if self._reading is not None and self._reading.done():
            reading = self._reading
            self._reading = None
            reading.result()
        quiet_pause_s = min(QUIET_PAUSE_MAX_S, (self.read_s - self._view.active_s) / 2)
        due_s = max(self._due_s, self.read_s + quiet_pause_s)
        if self._reading is None and self._recorder.now() >= due_s:
            self._reading = asyncio.create_task(self.refresh_from_sources())

    async def close(self) -> None:
        """Cancel the readings that are in progress."""
        tasks = [task for task in (self._reading, self._unfinished) if task is not None]
        self._reading = self._unfinished = None
        await cancel_and_wait(tasks)

    async def refresh_from_sources(self) -> None:
        """Read all sources now."""
        asked_s = self._recorder.now()
        async with self._lock:
            if await self._finish_reading():  # an earlier one, which was blocked or cancelled
                self._unfinished = asyncio.create_task(self._read_sources())
                await self._finish_reading()
            self.read_s = max(self.read_s, asked_s)

    async def _finish_reading(self) -> bool:
        """Wait for the reading that is in progress; return False if a fault blocks it."""
        while (reading := self._unfinished) is not None:
            limit_s = BLOCKED_S + 2 * self.quickest_s if self.read_s else None
            await asyncio.wait([reading], timeout=limit_s)  # noqa: TID251 - its sets are not used
            if reading.done():
                self._unfinished = None
                reading.result()
            elif self.may_be_blocked:
                return False
        return True

    async def _read_sources(self) -> None:
        began_s = self._recorder.now()
        results = [result for source in self._sources for result in await source.read()]
        if results != self.results:
            rows = {result.value for result in results if result.sink == COMMAND}
            self.overwrites |= any(old.sink == COMMAND and old.value not in rows for old in self.results)
            self.results = results
            self._record_result_change()
        now_s = self._recorder.now()
        self.read_s = began_s
        self.quickest_s = min(self.quickest_s, now_s - began_s)
        self._due_s = now_s + max(PAUSE_S, PAUSE_FACTOR * min(now_s - began_s, 1.0))

    def _record_result_change(self) -> None:
        self.counted = self._results_showing_progress()
        # A log can repeat a line, such as a status, with another time.
        is_exact = self._baseline is not None and self._baseline.compare == "ids"
        rest = [result for result in self.counted if is_exact or result.sink not in LOGS.values()]
        state = len(rest), frozenset(fingerprint(result, ()) for result in self.counted)
        if state != self._state:
            now_s = self._recorder.now()
            if self.delivered_s:
                self.step_s = max(self.step_s, now_s - max(self._changed_s, self.delivered_s))
            self._state = state
            self._changed_s = now_s
            self.version += 1
            self._view.mark_program_active()

    def _results_showing_progress(self) -> list[AppResult]:
        baseline = self._baseline
        if baseline is not None:
            passed_on = (*baseline.dead_letter_topics, *baseline.intermediate_topics)
            return baseline.select_results_to_compare(self.results) + [
                result for result in self.results if result.sink in passed_on
            ]
        results = [result for result in self.results if not is_internal_topic(result.sink)]
        named = [result for result in results if find_record_ids(self._topics, result.text)]
        stored = [result for result in results if result.sink not in LOGS.values()]
        if any(result.sink not in LOGS.values() for result in named) or (named and not stored):
            return named
        return stored or [result for result in results if result.sink == self._log]

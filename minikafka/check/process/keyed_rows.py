"""Checks a program that keeps one row for each key, so that a later record would hide a loss.

The feed writes the next record of a key only when the previous one has its row, and that row then
counts as a result for the rest of the run. A lost record therefore stays the last one of its key.
"""

from collections import deque
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from typing import override

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.results import AppResult, ResultSource
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.program_feed import ProgramFeed
from minikafka.cluster.cluster import AsyncCluster
from minikafka.harness.record_reader import InputRecord


class KeptRows:
    """The current rows of a source, and the rows that later records were allowed to overwrite."""

    def __init__(self, source: ResultSource, baseline: Baseline) -> None:
        self._source = source
        self._ids_of = baseline.record_ids_of
        self._present: list[AppResult] = []
        self._kept: dict[str, list[AppResult]] = {}

    async def read(self) -> Sequence[AppResult]:
        """Return the kept rows, and the current rows of all other records."""
        rows = await self._source.read()
        self._present = [row for row in rows if self._kept.keys().isdisjoint(self._ids_of(row))]
        return [*(row for kept in self._kept.values() for row in kept), *self._present]

    def keep_rows_of(self, record: str) -> None:
        """Make the rows that a record had at the last reading final."""
        self._kept[record] = [row for row in self._present if record in self._ids_of(row)]


class KeyedFeed(ProgramFeed):
    """A producer that has at most one unfinished record for each key.

    Args:
        finished_records: returns the records whose rows may be overwritten now.
    """

    def __init__(
        self,
        cluster: AsyncCluster,
        recorder: StepRecorder,
        records: Iterable[InputRecord],
        baseline: Baseline,
        rows: KeptRows,
        finished_records: Callable[[], Awaitable[Collection[str]]],
    ) -> None:
        super().__init__(cluster, recorder, records, ())
        self._row_keys = baseline.row_keys
        self._rows = rows
        self._finished_records = finished_records
        self._last_of_key: dict[str, str] = {}

    @override
    async def _take_records(self, count: int) -> list[InputRecord]:
        finished = await self._finished_records()
        taken: list[InputRecord] = []
        postponed: deque[InputRecord] = deque()
        for record in self.left:
            key = self._row_keys[record.name]
            previous = self._last_of_key.get(key)
            if len(taken) >= count or (previous and previous not in finished):
                postponed.append(record)
                continue
            if previous:
                self._rows.keep_rows_of(previous)
            self._last_of_key[key] = record.name
            taken.append(record)
        self.left = postponed
        return taken

"""Decides if a program will do anything more for its input records."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum

from minikafka.check.application_run import Position
from minikafka.check.process.program_steps import ProgramSteps

__all__ = ["RecordProgress", "RunProgress"]


class RecordProgress(Enum):
    """The state of an input record.

    `OPEN`: the program can process it. `ABANDONED`: its offset is committed, so only the running
    process can still write its result. `LOST`: that process has ended. `DONE`: it has its result.
    """

    OPEN = "open"
    ABANDONED = "abandoned"
    LOST = "lost"
    DONE = "done"


class RunProgress:
    """The states of the input records of a run.

    Args:
        places: the topics with results, or `OUTPUT`; empty for all.
        expected: the number of results of each record, if it is not 1.
        commits: False if a processed record needs no committed offset.
    """

    def __init__(
        self,
        steps: ProgramSteps,
        places: Sequence[str],
        expected: Mapping[str, int],
        *,
        commits: bool,
    ) -> None:
        self._steps = steps
        self._places = places
        self._expected = expected
        self._commits = commits

    def states(self) -> set[RecordProgress]:
        """Return the states that input records have now."""
        return {
            self._state(record, position)
            for record, position in self._steps.inputs.items()
            if record not in self._steps.aborted
        }

    def is_committed(self) -> bool:
        """Return True if the offset of each input record is committed."""
        return all(map(self._is_committed, self._steps.inputs.values()))

    def _has_results(self, record: str) -> bool:
        stored = self._steps.stored
        count = sum(stored[place][record] for place in self._places or tuple(stored))
        return count >= self._expected.get(record, 1)

    def _is_committed(self, position: Position) -> bool:
        return self._steps.committed.get(position[:2], -1) > position.offset

    def _state(self, record: str, position: Position) -> RecordProgress:
        is_committed = self._is_committed(position)
        if self._has_results(record):
            return (
                RecordProgress.OPEN
                if self._commits and not is_committed
                else RecordProgress.DONE
            )
        if not is_committed:
            return RecordProgress.OPEN
        has_passed = self._steps.resumed.get(position[:2], -1) > position.offset
        if has_passed and position not in self._steps.received:
            return RecordProgress.LOST
        return RecordProgress.ABANDONED

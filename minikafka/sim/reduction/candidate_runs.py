"""Runs candidate tests in parallel, and finds the first that fails like the original run."""

import time
from collections import deque
from collections.abc import Generator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any, NamedTuple

from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds


class Budget(NamedTuple):
    """The limits of the search for a smaller run.

    Args:
        seconds: real time.
        runs: number of runs; with the same number, the result is the same. None for no limit.
    """

    seconds: float = 60.0
    runs: int | None = None


class Exhausted(Exception):
    """The budget is used up."""


class _CandidateNumberQueue:
    """An iterator of candidate numbers for `run_seeds`. It can be refilled after its end."""

    def __init__(self) -> None:
        self.waiting: deque[int] = deque()

    def __iter__(self) -> _CandidateNumberQueue:
        return self

    def __next__(self) -> int:
        if not self.waiting:
            raise StopIteration
        return self.waiting.popleft()


class CandidateRuns:
    """Runs written tests. Their results do not depend on how many run at a time.

    Args:
        folder: the folder for the files of the candidates.
        job: the job of the original run.
        violations: the violations of the original run. A candidate "fails alike" if it has the
            same violations.
        imports: modules that the candidates import.
        jobs: number of candidates that run at a time; None for one per core.
    """

    def __init__(
        self,
        folder: Path,
        job: Job,
        violations: Sequence[str],
        budget: Budget,
        *,
        imports: Sequence[str] = (),
        jobs: int | None = None,
    ) -> None:
        self._made = 0
        self._folder = folder
        self._violations = list(violations)
        self._budget = budget
        self._clock = time.monotonic  # noqa: TID251 - the user's waiting time
        self._end_s = self._clock() + budget.seconds
        self._numbers = _CandidateNumberQueue()
        self._known: dict[str, int] = {}
        self._reports: dict[int, Report] = {}
        self._counted: dict[int, None] = {}
        options: dict[str, Any] = {"folder": str(folder), "job": asdict(job)}
        runner = Job(
            "minikafka.sim.reduction.recorded_faults:run_candidate_test",
            options,
            check="minikafka.sim.reduction.recorded_faults:preload_job_code",
            imports=imports,
        )
        self._running: Generator[Report] = run_seeds(runner, self._numbers, jobs=jobs)

    @property
    def used_run_count(self) -> int:
        """Number of runs whose result has influenced the search."""
        return len(self._counted)

    def find_first_failing(self, sources: Sequence[str]) -> tuple[int, Report] | None:
        """Return the index and the report of the first candidate that fails alike, or None.

        Raises:
            Exhausted: the budget is used up.
        """
        numbers = [self._enqueue_candidate(source) for source in sources]
        for index, number in enumerate(numbers):
            report = self._wait_for_report(number)
            if report.violations == self._violations:
                self._drop_queued_candidates()
                return index, report
        return None

    def _drop_queued_candidates(self) -> None:
        """Drop the candidates that have not started, because a smaller one has failed."""
        waiting = self._numbers.waiting
        self._known = {source: number for source, number in self._known.items() if number not in waiting}
        waiting.clear()

    def _enqueue_candidate(self, source: str) -> int:
        number = self._known.get(source)
        if number is None:
            number = self._known[source] = self._made
            self._made += 1
            (self._folder / f"{number}.py").write_text(source, "utf-8")
            self._numbers.waiting.append(number)
        return number

    def _wait_for_report(self, candidate_number: int) -> Report:
        if candidate_number in self._counted:
            return self._reports[candidate_number]
        # The first run shows whether there is anything to shrink.
        is_first = not self._counted
        if self._budget.runs is not None and self.used_run_count >= self._budget.runs and not is_first:
            raise Exhausted
        while candidate_number not in self._reports:
            if self._clock() > self._end_s and not is_first:
                raise Exhausted
            report = next(self._running)
            self._reports[report.seed] = report
        self._counted[candidate_number] = None
        return self._reports[candidate_number]

    def close(self) -> None:
        """End all processes."""
        self._running.close()

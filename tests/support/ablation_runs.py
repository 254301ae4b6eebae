"""Runs trials with and without a planted bug, in a worker process."""

import json
from collections import deque
from collections.abc import Iterator
from contextlib import closing
from typing import NamedTuple

from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from tests.house.tree import ROOT
from tests.trials.mutations.all_mutations import MUTATIONS
from tests.trials.trial import run_trial
from tools.mutation_scores import SECONDS, RecordedSeed, SearchResult, find_bug_in_reports

__all__ = ["Case", "Runs", "recorded", "run_case", "search"]

_TRIAL = "tests.trials.trial:run_trial"
_LATER_S = 0.5
"""Virtual seconds that a replay may take longer than what was recorded."""
_SEARCHED_S = 45.0
_SEARCHED_SEEDS = 60
_BROKEN_OFF = ["error:TimeLimit"]


class Case(NamedTuple):
    """One run with or without a bug; it ends soon after the time at which the bug was found."""

    mutation: str
    seed: int
    virtual_s: float
    planted: bool


def run_case(seed: int, trace_file: str | None = None, *, cases: list[list[object]]) -> Report:
    """Run `cases[seed]`. Workers pass only a seed, so it selects the case."""
    case = Case(*cases[seed])  # type: ignore[arg-type]  # as JSON has it
    return run_trial(
        case.seed,
        trace_file,
        seconds=SECONDS,
        mutate=case.mutation,
        planted=case.planted,
        until_s=case.virtual_s + _LATER_S,
    )


run_case.prepare = run_trial.prepare  # type: ignore[attr-defined]  # for workers


class Runs:
    """A worker that runs one case after the other, each from the same state.

    Args:
        cases: all cases that may be run.
    """

    def __init__(self, cases: list[Case]) -> None:
        self._cases = cases
        self._asked: deque[int] = deque()
        self._known: dict[Case, Report] = {}
        job = Job("tests.support.ablation_runs:run_case", {"cases": cases}, imports=("aiokafka",))
        self._reports = run_seeds(job, self._next(), jobs=1)

    def __call__(self, case: Case) -> list[str]:
        """Return the names of the rules that a case violates."""
        violations = self._report(case).violations
        return [] if violations == _BROKEN_OFF else violations

    def is_without_effect(self, case: Case) -> bool:
        """Return True if the bug changes nothing: its function is probably no longer called."""
        without = self._report(case._replace(planted=False))
        return self._report(case._replace(planted=True)).hash == without.hash

    def _report(self, case: Case) -> Report:
        if case not in self._known:
            self._asked.append(self._cases.index(case))
            self._known[case] = next(self._reports)
        return self._known[case]

    def close(self) -> None:
        """End the worker."""
        self._reports.close()

    def _next(self) -> Iterator[int]:
        while self._asked:
            yield self._asked.popleft()


def recorded() -> dict[str, RecordedSeed | None]:
    """Return the seed that finds each planted bug soonest, by docs/maintainers/mutations.json."""
    data = json.loads((ROOT / "docs" / "maintainers" / "mutations.json").read_text("utf-8"))
    found = {name: SearchResult.from_dict(each) for name, each in data.items()}
    return {name: found[name].replay if name in found else None for name in MUTATIONS}


def search(mutation: str) -> RecordedSeed | None:
    """Search for a seed that finds a planted bug, if the recorded seed no longer does."""
    options: dict[str, object] = {"seconds": SECONDS, "mutate": mutation}
    known = recorded()[mutation]
    if known is None or known.virtual_s < _SEARCHED_S:
        options["until_s"] = _SEARCHED_S
    # Else it is what never comes to be: that is seen when all patience is over.
    reports = run_seeds(Job(_TRIAL, options, imports=("aiokafka",)), range(_SEARCHED_SEEDS), jobs=1)
    with closing(reports):
        return find_bug_in_reports(reports, MUTATIONS[mutation].caught_by).replay

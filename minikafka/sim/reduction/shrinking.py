"""Shrinks a failing run: fewer faults, then round numbers, then a simpler test."""

import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import asdict, replace
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from msgspec import structs

from minikafka.core.base.words import format_count
from minikafka.faults import Fault
from minikafka.sim.reduction.candidate_runs import Budget, CandidateRuns, Exhausted
from minikafka.sim.reduction.recorded_faults import RecordedFaultRun, TimedFault, read_faults
from minikafka.sim.reduction.written_test import Edit, GeneratedTest
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.system import join_shell_command

type FirstFailing[T] = Callable[[Sequence[Sequence[T]]], int | None]
"""Returns the index of the first list with which the run still fails, or None."""

DEFAULT_BUDGET = Budget()

_DIGITS = (0, 1, 2, 3)
"""Decimal places of the numbers in a test, the fewest first."""
_OTHER_SEEDS = 2
"""How many seeds are tried for the last few faults, besides the run's own."""


def minimize_failing_items[T](items: Sequence[T], first_failing: FirstFailing[T]) -> Sequence[T]:
    """Return a subset of `items` that still fails, and from which no item can be removed.

    Args:
        items: the items with which the run fails.
        first_failing: tests several lists, the shortest of them first.
    """
    return _remove_unneeded_items(_bisect_needed_items(items, first_failing), first_failing)


def _bisect_needed_items[T](items: Sequence[T], first_failing: FirstFailing[T]) -> Sequence[T]:
    """Return the items that a failure needs, if it needs each of them in every case.

    The shortest failing tail begins with such an item. The search starts at the end, because
    the cause of a failure is usually close to the failure.
    """
    needed: list[T] = []
    while items:
        size = _shortest_failing_tail_length(items, needed, first_failing)
        if not size:
            break
        needed.append(items[-size])
        items = items[len(items) - size + 1 :]
    return needed


def _shortest_failing_tail_length[T](items: Sequence[T], needed: Sequence[T], first_failing: FirstFailing[T]) -> int:
    """Return how many of the last items fail together with those that are needed."""
    passes = -1
    fails = len(items)
    sizes = [0, *(1 << power for power in range(len(items).bit_length()))]
    while sizes := [size for size in dict.fromkeys(sizes) if passes < size < fails]:
        failing_index = first_failing([[*needed, *items[len(items) - size :]] for size in sizes])
        if failing_index != 0:
            passes = sizes[-1 if failing_index is None else failing_index - 1]
        if failing_index is not None:
            fails = sizes[failing_index]
        # Two tests at a time: most machines can run both at once.
        third = max((fails - passes) // 3, 1)
        sizes = [passes + third, fails - third]
    return fails


def _remove_unneeded_items[T](items: Sequence[T], first_failing: FirstFailing[T]) -> Sequence[T]:
    """Remove smaller and smaller parts, until no single item can be removed."""
    parts = 2
    while len(items) > 1:
        chunks = _split_into_chunks(items, parts)
        # With two parts, the complements are the same lists as the parts.
        rests = [_items_without_chunk(chunks, index) for index in range(parts)] if parts > 2 else []
        failing_index = first_failing([*chunks, *rests])
        if failing_index is not None:
            items = [*chunks, *rests][failing_index]
            parts = 2 if failing_index < len(chunks) else max(parts - 1, 2)
        elif parts < len(items):
            parts = min(2 * parts, len(items))
        else:
            break
        parts = min(parts, max(len(items), 2))
    return items


def _split_into_chunks[T](items: Sequence[T], parts: int) -> list[Sequence[T]]:
    """Cut a list into parts of nearly equal size, the last one first."""
    ends = [len(items) * part // parts for part in range(parts + 1)]
    return [items[start:end] for start, end in pairwise(ends)][::-1]


def _items_without_chunk[T](chunks: Sequence[Sequence[T]], index: int) -> Sequence[T]:
    """Return all items but those of one chunk, in their order."""
    kept = [chunk for number, chunk in enumerate(chunks) if number != index]
    return [*chunk for chunk in reversed(kept)]


class NotRepeated(RuntimeError):
    """The calls of the faults do not make the run fail alike."""


class ShrinkResult(NamedTuple):
    """The result of a reduction.

    Args:
        test: the smallest run that fails alike.
        report: the report of that run.
        faults: number of faults in the original run, up to its end.
        runs: number of runs that were compared.
        is_complete: False if the budget ended the search.
    """

    test: GeneratedTest
    report: Report
    faults: int
    runs: int
    is_complete: bool

    def summary(self) -> str:
        """Return the faults that are left, a line for each of their calls."""
        left = len(self.test.faults)
        head = f"Shrunk from {format_count(self.faults, 'fault')} to {left} in {format_count(self.runs, 'run')}"
        ended = "" if self.is_complete else ", stopped early"
        return "\n".join([f"{head}{ended}:", *map(str, self.test.faults_in_time_order)])


def shrink_failing_run(
    job: Job,
    failed: Report,
    base_test: GeneratedTest,
    *,
    edits: Sequence[Edit] = (),
    budget: Budget = DEFAULT_BUDGET,
    jobs: int | None = None,
) -> ShrinkResult:
    """Return the smallest test found that fails in the same way as a seed of a job.

    Ctrl-C ends the search, and the smallest test until then is returned.

    Args:
        failed: the report of the seed.
        base_test: the test without faults.
        edits: simplifications of the test to try, in this order.
        jobs: number of runs at a time; None for one per core.

    Raises:
        NotRepeated: the seed, or the recorded calls of its faults, do not fail in the same way.
    """
    with tempfile.TemporaryDirectory() as folder:
        runs = CandidateRuns(
            Path(folder), job, failed.violations, budget, imports=base_test.imported_modules, jobs=jobs
        )
        with closing(runs):
            search = _SmallestTestSearch(runs, base_test, failed)
            for user_faults_as_calls in (False, True):
                faults = _rerun_and_record_faults(
                    job, failed, Path(folder, "faults"), user_faults_as_calls=user_faults_as_calls
                )
                if search.reproduces_with(faults):
                    break
            else:
                raise NotRepeated(
                    f"seed {failed.seed} does not fail in the same way if only the calls of its faults are repeated"
                )
            is_complete = search.shrink_within_budget(edits)
            test = replace(search.best, why=search.report.sentence)
            return ShrinkResult(test, search.report, len(faults), runs.used_run_count, is_complete)


def _rerun_and_record_faults(
    job: Job, failed_report: Report, output: Path, *, user_faults_as_calls: bool
) -> tuple[RecordedFaultRun, ...]:
    """Run the seed again, and return its faults."""
    recorder = Job(
        "minikafka.sim.reduction.recorded_faults:run_and_record_faults",
        {"job": asdict(job), "output": str(output), "user_faults_as_calls": user_faults_as_calls},
        check="minikafka.sim.reduction.recorded_faults:preload_job_code",
    )
    (report,) = run_seeds(recorder, [failed_report.seed], jobs=1)
    if report.violations != failed_report.violations:
        raise NotRepeated(f"seed {failed_report.seed} does not fail in the same way again")
    return read_faults(output)


class _SmallestTestSearch:
    """The smallest test so far, and the search for smaller ones."""

    def __init__(self, runs: CandidateRuns, frame: GeneratedTest, failed: Report) -> None:
        self.best = frame
        self.report = failed
        self._runs = runs

    def reproduces_with(self, faults: tuple[RecordedFaultRun, ...]) -> bool:
        """Return True if the run fails alike with the calls of its faults."""
        whole = replace(self.best, faults=faults)
        return self._adopt_first_failing([*whole.shortened(self.report.virtual_s), whole]) is not None

    def shrink_within_budget(self, edits: Sequence[Edit]) -> bool:
        """Look for smaller tests; return False if the budget or Ctrl-C has ended the search."""
        try:
            self._minimize_fault_groups(_group_by_kind(self.best.faults), other_seeds=_OTHER_SEEDS)
            self._minimize_fault_groups([(fault,) for fault in self.best.faults])
            self._adopt_first_failing([_round_fault_times_and_arguments(self.best, digits) for digits in _DIGITS])
            self._apply_edits_that_keep_failure(edits)
            if self.best.may_drop_configs:
                self._minimize_config()
            self._minimize_fault_groups([(fault,) for fault in self.best.faults], other_seeds=_OTHER_SEEDS)
            self._minimize_fault_groups([(fault,) for fault in _split_into_single_steps(self.best.faults)])
            self._adopt_first_failing(self.best.shortened(self.report.virtual_s))
        except Exhausted, KeyboardInterrupt:
            return False
        return True

    def _minimize_fault_groups(self, groups: Sequence[tuple[RecordedFaultRun, ...]], *, other_seeds: int = 0) -> None:
        """Leave out groups of faults, and change the seed if that helps.

        A failure may depend on chance, for example on latencies. Removing a fault shifts all
        later random numbers, so a test that passes with one seed may fail with another.
        """

        def first_failing_index(parts: Sequence[Sequence[tuple[RecordedFaultRun, ...]]]) -> int | None:
            for seed in range(self.best.seed, self.best.seed + other_seeds + 1):
                tests = [replace(self.best, seed=seed, faults=_merge_by_time(part)) for part in parts]
                index = self._adopt_first_failing(tests)
                if index is not None:
                    return index
            return None

        if groups:
            minimize_failing_items(groups, first_failing_index)

    def _adopt_first_failing(self, tests: Sequence[GeneratedTest]) -> int | None:
        """Make the first test that fails alike the best one; return its index, or None."""
        # Limit the time, because a run that does not fail would take long.
        limit_s = round(self.report.virtual_s * 1.1 + 4)
        failure = self._runs.find_first_failing([test.render_source(time_limit_s=limit_s) for test in tests])
        if failure is None:
            return None
        index, self.report = failure
        self.best = tests[index]
        return index

    def _apply_edits_that_keep_failure(self, edits: Sequence[Edit]) -> None:
        """Apply each edit after which the run still fails alike."""
        while edits:
            edited = [(number, edit(self.best)) for number, edit in enumerate(edits, 1)]
            tests = [(number, test) for number, test in edited if test not in (None, self.best)]
            index = self._adopt_first_failing([test for _, test in tests if test is not None])
            if index is None:
                return
            edits = edits[tests[index][0] :]

    def _minimize_config(self) -> None:
        """Remove the configs without which the run still fails alike."""
        config = tuple(self.best.cluster.get("config", {}).items())
        if config:
            minimize_failing_items(
                config, lambda parts: self._adopt_first_failing([*map(self._copy_best_test_with_config, parts)])
            )

    def _copy_best_test_with_config(self, items: Sequence[tuple[str, object]]) -> GeneratedTest:
        others = {name: value for name, value in self.best.cluster.items() if name != "config"}
        return replace(self.best, cluster={**others, "config": dict(items)} if items else others)


def _group_by_kind(faults: Sequence[RecordedFaultRun]) -> list[tuple[RecordedFaultRun, ...]]:
    """Group the faults by kind. The rarest kind comes last, so it is tried first."""
    kinds = dict.fromkeys(fault.kind for fault in faults)
    groups = [tuple(fault for fault in faults if fault.kind == kind) for kind in kinds]
    return sorted(groups, key=len, reverse=True)


def _merge_by_time(groups: Sequence[tuple[RecordedFaultRun, ...]]) -> tuple[RecordedFaultRun, ...]:
    """Return all faults of some groups, ordered by time."""
    faults = [*group for group in groups]
    return tuple(sorted(faults, key=lambda fault: fault.steps[0].seconds))


def _split_into_single_steps(faults: Sequence[RecordedFaultRun]) -> list[RecordedFaultRun]:
    """Return each call as a fault of its own, ordered by time."""
    single = [RecordedFaultRun(fault.kind, (step,)) for fault in faults for step in fault.steps]
    return sorted(single, key=lambda fault: fault.steps[0].seconds)


def _round_fault_times_and_arguments(test: GeneratedTest, digits: int) -> GeneratedTest:
    """Return the test with rounded times and arguments."""

    def round_value(value: Any) -> Any:
        if isinstance(value, float):
            return round(value, digits)
        if isinstance(value, (list, tuple)):
            return type(value)(map(round_value, value))
        return value

    def round_step(timed: TimedFault) -> TimedFault:
        fault = timed.fault
        if isinstance(fault, Fault):
            fault = type(fault)(*round_value(structs.astuple(fault)))
        return TimedFault(round_value(timed.seconds), fault)

    kinds = (RecordedFaultRun(fault.kind, tuple(map(round_step, fault.steps))) for fault in test.faults)
    return replace(test, faults=tuple(kinds))


_TIME_LIMIT_S = 3_600.0
"""The default of `sim.test`."""


def shrink_scenario(
    job: Job,
    failed: Report,
    scenario: Callable[..., Any],
    options: Mapping[str, Any],
    *,
    seconds: float,
    write_to: str | None = None,
) -> str:
    """Return the text about the few faults that a failed test needs.

    Args:
        options: arguments of `shrink_within_budget`.
        seconds: real time for the search.
        write_to: file for a test that repeats these faults with the same scenario.
    """
    cluster = {name: value for name, value in options.items() if value is not None}
    limit_s = cluster.pop("time_limit_s", None)
    if limit_s != _TIME_LIMIT_S:
        cluster["time_limit"] = limit_s
    cluster["random_faults"] = False
    location = scenario.__module__, scenario.__qualname__
    frame = GeneratedTest(failed.seed, cluster, (), scenario=location)
    try:
        result = shrink_failing_run(job, failed, frame, budget=Budget(seconds))
    except NotRepeated as problem:
        return f"not shrunk: {problem}"
    return report_shrunk_run(result, write_to)


def report_shrunk_run(result: ShrinkResult, write_to: str | None) -> str:
    """Write the test of a shrunk run if a file is given, and return the text about it."""
    if write_to is None:
        return result.summary()
    try:
        Path(write_to).write_text(result.test.render_source(), encoding="utf-8")
    except OSError as error:
        return f"{result.summary()}\ncannot write {write_to}: {error.strerror or error}"
    return f"{result.summary()}\nwritten as a test: pytest {join_shell_command([write_to])}"

"""Feeds a run without faults, and finds out on the way whether a timer commits."""

from collections import deque
from typing import NamedTuple

from minikafka.check.observation.results import COMMAND
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_progress import LONG_S

FEED_S = 0.5
"""The time in which a paced portion of the input is written."""
FEED_STEPS = 50
SINGLE_S = 1.0
"""The longest wait for the result of a single record, besides the program's time for a step."""
SINGLE_RECORDS_MAX = 200  # each record costs a wait for its results
PROBES = 2
"""The records that are written one at a time, to see when the program commits them."""
ROUNDS_MIN = 3
"""Even a slow program gets this many records for each key: before, during and after a fault."""
UNRELATED_S = 0.3
"""A program that commits as a part of its work does so within this time of a delivery or a result.
Clients poll every 100 to 200 ms; their timers commit every second or less often.
"""
JITTER = 0.25
"""The share of its interval by which a timer may be early or late. Half an interval must still show."""


class Probe(NamedTuple):
    """The times at which the brokers saw the commit before a single record, its delivery and its commit."""

    previous_commit_s: float
    delivered_s: float
    committed_s: float

    @property
    def interval_s(self) -> float:
        """The time between the two commits."""
        return self.committed_s - self.previous_commit_s

    @property
    def delay_s(self) -> float:
        """The time for which the record was uncommitted."""
        return self.committed_s - self.delivered_s


async def write_input_without_faults(run: ProgramRun) -> None:
    """Write the input in the way that the plan names, and then any further records."""
    if run.plan.baseline is not None and run.plan.baseline.row_keys:
        await _write_one_record_per_key_in_rounds(run)
        return
    further = run.plan.further
    count = len(run.feed.left) - further
    if run.plan.feed == "paced":
        probes = PROBES if count > 2 * PROBES and run.view.located and run.view.subscribed else 0
        await write_input_gradually(run, count - probes, FEED_S)
        if probes:
            await _measure_commit_interval(run)
    elif run.plan.feed == "single" and count <= SINGLE_RECORDS_MAX:
        await _write_input_record_by_record(run)
    await run.feed.write_next_records(len(run.feed.left) - further)
    if further:
        await _write_extra_records_while_program_keeps_up(run, count)


async def _write_one_record_per_key_in_rounds(run: ProgramRun) -> None:
    """Read the row of each record before the next round overwrites it, while time remains."""
    baseline = run.plan.baseline
    assert baseline is not None
    progress = run.progress
    step_s = baseline.usage.step_s
    end_s = run.clock.now() + 2 * LONG_S

    def is_round_over() -> bool:
        rows = (result for result in run.results.results if result.sink == COMMAND)
        has_rows = baseline.record_ids_in(rows).issuperset(run.feed.latest)
        if has_rows and progress.is_all_input_committed:
            return run.results.read_s > run.recorder.steps[-1].at_s
        if has_rows or progress.is_all_input_committed:
            return progress.program_idle_s > UNRELATED_S + 2 * step_s
        return progress.program_idle_s > LONG_S + 2 * step_s

    if run.plan.feed == "burst":  # the opposite order shows which fields depend on the order
        ranks = {key: -n for n, key in enumerate(dict.fromkeys(baseline.row_keys.values()))}
        run.feed.left = deque(sorted(run.feed.left, key=lambda record: ranks[baseline.row_keys[record.name]]))
    rounds = 0
    while run.feed.left and (rounds < ROUNDS_MIN or run.clock.now() < end_s):
        await run.feed.write_next_records(len(run.feed.left), as_batches=False)
        await run.wait_until(lambda: progress.is_all_input_committed, UNRELATED_S)
        await run.results.refresh_from_sources()  # without the usual pause
        await run.wait_until(is_round_over)
        rounds += 1
    run.feed.reserve_unwritten_input_as_filler()


async def _write_extra_records_while_program_keeps_up(run: ProgramRun, portion: int) -> None:
    """Write portions of further records, for as long as the program finishes them quickly.

    The portions grow, because a program that flushes on a timer finishes only one in each interval.
    """
    baseline = run.plan.baseline
    assert baseline is not None
    end_s = run.clock.now() + LONG_S

    def unfinished_records() -> set[str]:
        results = run.results.results
        finished = [*baseline.select_results_to_compare(results), *baseline.dead_letters(results)]
        return set(run.feed.latest) - baseline.record_ids_in(finished)

    while True:
        await run.wait_until(lambda: not unfinished_records() or run.is_idle or run.has_idle_timeout_expired())
        if not run.feed.left or run.clock.now() > end_s or len(unfinished_records()) == portion:
            break
        portion = len(run.recorder.inputs)
        await run.feed.write_next_records(portion)
    run.feed.reserve_unwritten_input_as_filler()


async def write_input_gradually(run: ProgramRun, count: int, seconds: float) -> None:
    """Write `count` records, spread evenly over `seconds`."""
    steps = min(count, FEED_STEPS)
    for step in range(steps):
        await run.feed.write_next_records(count * (step + 1) // steps - count * step // steps)
        await run.sleep(seconds / steps)


async def _measure_commit_interval(run: ProgramRun) -> None:
    """Note the interval of the program's commits, if they follow a timer.

    The first probe is written directly after a commit, and the second half an interval later in the cycle.
    """
    progress = run.progress
    patience_s = max(LONG_S, run.context.options.late or 0)

    def should_stop_waiting() -> bool:
        return run.is_idle or run.has_given_up or progress.program_idle_s > patience_s

    async def next_commit_s() -> float | None:
        await run.wait_until(lambda: progress.is_all_input_committed or should_stop_waiting())
        commits = [step.at_s for step in run.recorder.steps if step.kind == "committed"]
        return commits[-1] if commits and progress.is_all_input_committed else None

    async def write_probe(previous_commit_s: float) -> Probe | None:
        await run.feed.write_next_records(1)
        commit_s = await next_commit_s()
        return None if commit_s is None else Probe(previous_commit_s, run.results.delivered_s, commit_s)

    if (commit_s := await next_commit_s()) is None or (first := await write_probe(commit_s)) is None:
        return
    if first.interval_s < UNRELATED_S:
        return
    await run.sleep(max(0.0, first.committed_s + first.interval_s / 2 - run.recorder.now()))
    if (second := await write_probe(first.committed_s)) is not None:
        run.recorder.usage.commit_s = find_commit_interval(first, second, run.results.step_s)


def find_commit_interval(first: Probe, second: Probe, step_s: float) -> float | None:
    """Return the interval of a timer that has committed both probes, or None if the commits follow the work.

    A periodic timer keeps its rhythm, although the second probe came half an interval later. A timer that starts
    with a delivery shows by a delay that `step_s`, the program's time for a result, does not explain.
    """
    if max(first.delay_s, second.delay_s) < UNRELATED_S:
        return None
    ratio = second.interval_s / first.interval_s
    cycles = max(1, round(ratio))
    if abs(ratio - cycles) < JITTER:
        return second.interval_s / cycles  # the work on the other records can delay the commit before the first probe
    if second.delay_s > step_s + UNRELATED_S:
        return max(first.interval_s, second.delay_s)
    return None


async def _write_input_record_by_record(run: ProgramRun) -> None:
    """Write one record at a time, and note the results that appear after each.

    The run gives up if the program takes too long for a result, or collects records for a batch.
    """
    assert run.plan.baseline is not None
    results = run.results
    now = run.recorder.now
    wait_s = SINGLE_S + run.plan.baseline.usage.step_s
    end_s = now() + run.context.timeout_s / 8  # the rest of the run needs time too
    while run.feed.left and now() < end_s:
        known = set(results.counted)
        version = results.version
        began_s = now()
        await run.feed.write_next_records(1)
        while results.version == version and now() < began_s + wait_s:
            await run.sleep(0.005)
            await results.refresh_from_sources()
        if results.version != version:
            # A record that a filter drops costs the whole wait, so fit the wait to the program.
            wait_s = min(wait_s, 0.1 + 4 * (now() - began_s))
        while results.version != version:
            version = results.version
            await run.sleep(0.01)
            await results.refresh_from_sources()
        values = {(result.sink, result.key, result.value) for result in known}
        new = [
            result
            for result in results.counted
            if result not in known
            and (result.position.partition >= 0 or (result.sink, result.key, result.value) not in values)
        ]
        run.owners += [(run.feed.latest[0], result) for result in new]

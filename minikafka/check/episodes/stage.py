"""The state of an episode that is being played, and the waits that all faults share."""

from collections.abc import Callable
from typing import NamedTuple

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.episode import Episode
from minikafka.check.episodes.commit_rule import EarlyCommitDetector
from minikafka.check.observation.application_run import PlayedEpisode, StepKind
from minikafka.check.process.program_run import ProgramRun
from minikafka.core.base.seeds import Seeds

WORK_S = 0.25
"""The silence after which the program has worked off a portion, besides its time for a step."""
TIMER_S = 5.0
"""The longest default interval of a client's heartbeats and of its auto-commit."""
STALL_S = 2 * TIMER_S
"""A fault waits this long for a program that is busy without progress, besides its time for a step."""
_BATCH_FACTORS = (2, 3, 5)
_FEW_RECORDS = 6


class EpisodeRecordCounts(NamedTuple):
    """The numbers of records that an episode writes.

    Args:
        before: the program finishes these before the fault.
        backlog: the fault meets these.
        during: these arrive while the program recovers, or while it is down.
    """

    before: int
    backlog: int
    during: int

    @property
    def total(self) -> int:
        """The records of a shared episode, with those that show that the program has gone on."""
        return self.before + self.backlog + 2 * self.during


def record_counts_per_episode(baseline: Baseline) -> EpisodeRecordCounts:
    """Return the portions of an episode that shares its run with others."""
    partitions = len(baseline.usage.located)
    backlog = _avoid_full_batches(max(12, 2 * partitions), step=1)
    if baseline.row_keys:
        backlog = min(backlog, len(set(baseline.row_keys.values())))
    return EpisodeRecordCounts(0, backlog, min(backlog, max(3, partitions)))


def _avoid_full_batches(count: int, *, step: int) -> int:
    """Return the next count in one direction that no usual batch size divides. A few records stay as they are."""
    while count > _FEW_RECORDS and any(count % factor == 0 for factor in _BATCH_FACTORS):
        count += step
    return count


class EpisodeContext:
    """One episode in a run.

    Args:
        remaining_episodes: the number of episodes that are still to be played, with this one.

    Attributes:
        report: what has taken place so far.
        has_fired: returns True once the first fault has taken place.
        is_ended: True if the check has killed the program or sent it SIGTERM.
    """

    def __init__(self, run: ProgramRun, episode: Episode, remaining_episodes: int) -> None:
        assert run.plan.baseline is not None
        self.run = run
        self.episode = episode
        self.baseline = run.plan.baseline
        self.usage = self.baseline.usage
        self.draws = Seeds(episode.seed).new_generator("program")
        self.has_input = bool(run.feed.left or run.recorder.inputs)
        self.portions = self._plan_record_counts(remaining_episodes)
        self.rule = EarlyCommitDetector(run)
        self.report = PlayedEpisode(episode.name, run.recorder.now())
        self.has_fired: Callable[[], bool] = lambda: bool(self.report.faults)
        self.is_ended = False

    def _plan_record_counts(self, remaining_episodes: int) -> EpisodeRecordCounts:
        count = len(self.run.feed.left)
        partitions = len(self.usage.located)
        if self.run.plan.is_shared:
            _, backlog, during = record_counts_per_episode(self.baseline)
            before = 0 if self.run.recorder.inputs else during
            if self.run.plan.uses_all_input:
                backlog = max(backlog, (count - before) // remaining_episodes - 3 * during)
        else:
            before = self.draws.randint(count // 10, count * 2 // 5)
            backlog = max(1, count * 3 // 10)
            during = min(count - 1, max(3, count // 10)) if count else 0
        if self.episode.fate == "slow":  # each partition needs a record behind the slow one
            backlog = max(backlog, _avoid_full_batches(2 * partitions, step=1))
            before = min(before, during)
        if self.episode.position == "backlog":
            before = during = record_counts_per_episode(self.baseline).during
            backlog = max(backlog, count - before - 3 * during)
        backlog = _avoid_full_batches(backlog, step=-1)
        return EpisodeRecordCounts(0 if self.episode.position == "start" else before, backlog, during)

    @property
    def records_available_for_fault(self) -> int:
        """The number of records that the fault can use, leaving enough to observe the recovery."""
        count = max(0, len(self.run.feed.left) - 2 * self.portions.during)
        return min(count, 2 * self.portions.backlog) if self.run.plan.is_shared else count

    def kill_program(self, why: str = "") -> None:
        """Kill the program, unless the check has ended it already."""
        if not self.is_ended:
            self.is_ended = True
            self.report.output = self.run.supervisor.recent_output_lines()
            self.run.supervisor.kill_program(why)

    def send_sigterm_to_program(self, delay_s: float = 0.0) -> None:
        """Send SIGTERM. `delay_s` is the time for which a fault will keep the program waiting."""
        self.is_ended = True
        self.run.supervisor.terminate_program(delay_s)

    def is_program_idle(self) -> bool:
        """Return True if the program has stopped working on the records written so far."""
        run = self.run
        progress = run.progress
        if not self.has_input:
            # No offsets show the progress of such a program, so its silence must be long.
            return progress.has_all_results or progress.program_idle_s > run.context.start_timeout_s / 4
        if run.feed.has_records_in_flight:
            return False
        if not progress.has_fetched_all_input:
            return progress.program_idle_s > TIMER_S + 2 * self.usage.step_s
        is_finished = not progress.records_lacking_results() or progress.is_all_input_committed
        return progress.program_idle_s > (WORK_S / 2 if is_finished else WORK_S + 2 * self.usage.step_s)

    async def wait_until_idle(self, condition: Callable[[], object] = lambda: False) -> bool:
        """Wait for a condition. Return False if the program idles, stalls or is stopped first."""
        progress = self.run.progress
        progress.restart_stall_time()
        limit_s = STALL_S + 2 * self.usage.step_s if self.has_input else self.run.context.start_timeout_s
        await self.run.wait_until(
            lambda: (
                condition()
                or self.is_ended
                or self.run.is_idle
                or self.is_program_idle()
                or progress.stalled_s > limit_s
            )
        )
        if progress.stalled_s > limit_s:
            self.run.extend_deadline(limit_s)  # a stall is a finding, and no lack of time
        return bool(condition())

    async def wait_until(self, condition: Callable[[], object], seconds: float) -> bool:
        """Wait for a condition. Return False on a timeout, or if the check stops the program."""
        await self.run.wait_until(lambda: condition() or self.is_ended, seconds)
        return bool(condition())

    async def sleep(self, seconds: float) -> None:
        """Give the program some time, unless the check ends it."""
        await self.wait_until(lambda: False, seconds)

    async def wait_until_commit_is_due(self, lead_s: float) -> None:
        """If a timer commits, learn its phase from one commit, and return shortly before the next."""
        run = self.run
        interval_s = self.usage.commit_s
        if interval_s is None:
            return
        await run.wait_until(lambda: run.progress.is_all_input_committed, 2 * interval_s)
        commits = [step.at_s for step in run.recorder.steps if step.kind == "committed"]
        if commits:
            await run.sleep((commits[-1] - lead_s - run.recorder.now()) % interval_s)

    async def write_input_until_fault_fires(self, has_fired: Callable[[], object], *, waits_s: float = 0.0) -> bool:
        """Write the backlog, wait for the fault to fire, and return True if it did.

        Args:
            waits_s: the time for which the step may come after the program's work.
        """
        await self.run.feed.write_next_records(self.portions.backlog)
        if await self.wait_until_idle(has_fired) or await self.wait_until(has_fired, waits_s + WORK_S):
            return True
        # The program may be waiting for a full batch. In a shared run, the next episodes need the other records.
        if self.is_ended or self.run.plan.is_shared or not self.records_available_for_fault:
            return False
        await self.run.feed.write_next_records(self.records_available_for_fault)
        return await self.wait_until_idle(has_fired)

    async def write_input_and_wait_for_step(self, kind: StepKind) -> bool:
        """Write the backlog, wait for a step of this kind, and return True if one occurred."""
        with self.run.recorder.call_after_nth_step(kind, lambda: None) as has_fired:
            return await self.write_input_until_fault_fires(has_fired)

    def pick_random_write_to_fail(self) -> int:
        """Choose at random which write the fault hits, counted from 1."""
        per_run = len(self.baseline.results)
        if not self.has_input:
            return self.draws.randint(1, max(1, min(per_run // 2, 3)))
        # Unless each record has several results, the whole backlog may take only one write.
        has_several = per_run > 10 * self.portions.backlog and not self.run.plan.is_shared
        return self.draws.randint(1, 3) if has_several else 1

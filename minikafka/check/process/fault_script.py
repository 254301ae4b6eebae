"""The course of a run with a fault, and the waits that all faults share.

The run writes its input in four portions. The program works off the first one. The fault meets the
second, the third arrives while the program is down, and the fourth after the fault.
"""

from __future__ import annotations

from collections.abc import Callable

from minikafka.check.application_run import StepKind
from minikafka.check.process.calm_feed import FEED_S, trickle
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_plan import ProgramFault
from minikafka.core.base.seeds import Seeds

WORK_S = 0.25
"""The silence after which the program has worked off a portion, beside its time for a step."""
ZOMBIE_S = 5.0
"""The time in which a paused instance finds out that it has lost its partitions."""


class FaultScript:
    """Feeds a run and causes its fault. Each fault is a subclass.

    Attributes:
        first, second, third: the sizes of the first three portions.
    """

    def __init__(self, run: ProgramRun, fault: ProgramFault) -> None:
        assert run.plan.baseline is not None
        self.run = run
        self.fault = fault
        self.baseline = run.plan.baseline
        self.usage = self.baseline.usage
        self.draws = Seeds(run.plan.seed).generator("program")
        count = len(run.feed.left)
        self.first = self.draws.randint(count // 10, count * 2 // 5)
        self.second = max(1, count * 3 // 10)
        self.third = min(count - 1, max(3, count // 10)) if count else 0
        self.has_input = count > 0

    async def cause(self) -> bool:
        """Write the second portion and cause the fault; return True if the fault took place."""
        raise NotImplementedError

    async def play(self) -> None:
        """Write all input, and cause the fault in its middle."""
        run = self.run
        if self.has_input:
            await trickle(run, self.first, FEED_S / 3)
            await self.until_idle()
        if await self.cause():
            run.faults.append(self.fault.words)
        await run.feed.write(self.third, at_once=False)
        await run.until_located()
        await run.feed.write(len(run.feed.left), at_once=False)
        run.progress.canaries = run.feed.latest

    async def until_idle(self, condition: Callable[[], object] = lambda: False) -> bool:
        """Wait until a condition holds, and return True, or until the program has done its work."""
        run, progress = self.run, self.run.progress

        def is_done() -> bool:
            if not self.has_input:
                # No offsets show the progress of such a program, so its silence must be long.
                return progress.is_whole or progress.quiet_s > run.context.start_timeout_s / 4
            needed_s = WORK_S + 2 * self.usage.step_s
            is_finished = progress.has_caught_up and (
                not progress.lacking() or progress.is_committed
            )
            return (
                not run.feed.is_busy
                and progress.quiet_s > (WORK_S / 2 if is_finished else needed_s)
                and (progress.has_caught_up or progress.quiet_s > ZOMBIE_S)
            )

        await run.until(lambda: condition() or run.is_idle or is_done())
        return bool(condition())

    async def write_until(self, has_met: Callable[[], object], *, waits_s: float = 0.0) -> bool:
        """Write the second portion; return True if the fault has met it.

        Args:
            waits_s: the time for which the step may come after the program's work.
        """
        await self.run.feed.write(self.second)
        return await self.until_idle(has_met) or await self.run.until(has_met, waits_s + WORK_S)

    async def write_until_step(self, kind: StepKind) -> bool:
        """Write the second portion; return True after the next step of a kind."""
        with self.run.recorder.at_step(kind, lambda: None) as has_met:
            return await self.write_until(has_met)

    def nth_write(self) -> int:
        """Draw at which write the fault comes, counted from 1."""
        per_run = len(self.baseline.results)
        if not self.has_input:
            return self.draws.randint(1, max(1, min(per_run // 2, 3)))
        # Unless each record has several results, the whole portion may take only one write.
        return self.draws.randint(1, 3) if per_run > 10 * self.second else 1

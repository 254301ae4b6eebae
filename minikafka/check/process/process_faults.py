"""The faults that kill, pause or start a process of the program.

A fault rule holds the request at which a kill comes, so the program cannot be faster than the kill.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from minikafka.check.process.fault_script import WORK_S, ZOMBIE_S, FaultScript
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_plan import ProgramFault
from minikafka.check.process.sinks import fault_rule

STEADY_GAP_S = 0.05
"""The time between two records of steady traffic. A program that flushes its batch when a poll of
100 ms or more returns nothing stays busy.
"""


@contextmanager
def _killing(
    run: ProgramRun, api: str, *, nth: int, after: bool, topic: str | None = None
) -> Iterator[Callable[[], bool]]:
    """Kill the program when a request arrives, which then takes effect or not."""
    left = nth

    def arrived() -> bool:
        nonlocal left
        left -= 1
        if not left:
            run.supervisor.kill()
        return not left

    # A rule lets the journal see a request whose connection is closed.
    action: dict[str, Any] = {"delay": 0.001, "after": True} if after else {"drop": True}
    with fault_rule(run.cluster, api, topic=topic, when=arrived, **action):
        yield lambda: left <= 0


class KillBeforeFetch(FaultScript):
    """Kills the program before its first record.

    Only a group without a commit shows `auto.offset.reset=latest`.
    """

    def __init__(self, run: ProgramRun, fault: ProgramFault) -> None:
        super().__init__(run, fault)
        self.first = 0

    async def cause(self) -> bool:
        """Kill the program at once."""
        self.run.supervisor.kill()
        return True


class KillAfterFetch(FaultScript):
    """Kills the program when a broker has sent it records."""

    async def cause(self) -> bool:
        """Kill the program a moment after the delivery, so that it has begun its work."""
        if has_met := await self.write_until_step("received"):
            self.run.supervisor.kill()
        return has_met


class KillAfterResult(FaultScript):
    """Kills the program when a result is stored, before it gets the response."""

    async def cause(self) -> bool:
        """Kill the program at a produce request, or else at a request or a line."""
        run, sink = self.run, self.fault.sink
        if sink is not None and sink.kind == "topic":
            killing = _killing(
                run, "Produce", topic=sink.name, nth=self.nth_write(), after=True
            )
        else:
            # A small portion may have no second or third result.
            nth = self.draws.randint(1, 3) if self.second > 3 else 1
            killing = run.recorder.at_step("sent", run.supervisor.kill, nth)
        with killing as has_met:
            return await self.write_until(has_met)


class KillAtCommit(FaultScript):
    """Kills the program before or after a commit takes effect."""

    async def cause(self) -> bool:
        """Kill the program at one of its next commits, or under steady traffic if a timer commits."""
        run, usage = self.run, self.usage
        api = "EndTxn" if usage.transactional else "OffsetCommit"
        if usage.commit_s is not None:
            return await self._kill_at_timer(api, usage.commit_s)
        can_tell = self.baseline.compare == "ids" and not (
            usage.transactional or usage.in_memory
        )
        if self.fault.after and self.fault.turn % 2 and can_tell:
            return await self._kill_at_early_commit()
        # Such a program commits about three times or more in the second portion of its input.
        is_frequent = 2 * usage.commits > len(self.baseline.counts) > 20
        nth = self.draws.randint(1, 3) if is_frequent else 1
        with _killing(run, api, nth=nth, after=self.fault.after) as has_met:
            return await self.write_until(has_met, waits_s=1)

    async def _kill_at_early_commit(self) -> bool:
        """Kill the program at the first commit that passes a record without a result, or the last.

        Records arrive while each commit waits, because a client may need a backlog for its mistake.
        """
        run, inputs = self.run, self.run.recorder.inputs

        def is_committed(name: str) -> bool:
            """The steps show a commit only with its response, so ask the coordinator."""
            place, offset = inputs[name][:2], inputs[name].offset
            groups = map(run.cluster.group, self.usage.groups)
            return any(each.committed.get(place, 0) > offset for each in groups)

        commits = 0
        for _ in range(len(run.feed.left)):
            with fault_rule(run.cluster, "OffsetCommit", hold=True, after=True) as has_met:
                count = 2 * len(self.usage.located) if commits else 1
                await run.feed.write(max(0, min(count, len(run.feed.left) - self.third)))
                if not (await self.until_idle(has_met) or await run.until(has_met, 1)):
                    break
                commits += 1
                await run.results.read()
                if any(map(is_committed, run.progress.lacking())):
                    run.supervisor.kill()
                    return True
        run.supervisor.kill()
        return commits > 0

    async def _kill_at_timer(self, api: str, interval_s: float) -> bool:
        """Learn the phase of the timer from one commit, and keep the program busy at the next."""
        run, recorder = self.run, self.run.recorder
        count = max(self.second, len(run.feed.left) - 2 * self.third)
        lead_s = max(count * STEADY_GAP_S, min(1.0, self.usage.step_s)) / 2
        await run.until(lambda: run.progress.is_committed, 2 * interval_s)
        commits = [step.at_s for step in recorder.steps if step.kind == "committed"]
        if commits:
            await run.sleep((commits[-1] - lead_s - recorder.now()) % interval_s)
        with _killing(run, api, nth=1, after=self.fault.after) as has_met:
            for _ in range(count):
                await run.feed.write(1)
                await run.sleep(STEADY_GAP_S)
                if has_met():
                    return True
            return await run.until(has_met, 2 * interval_s + self.usage.step_s)


class StopAtWork(FaultScript):
    """Sends SIGTERM to a program whose writes the check cannot hold."""

    async def cause(self) -> bool:
        """Send the signal when the program has begun its work."""
        await self.write_until_step("received" if self.usage.located else "sent")
        self.run.supervisor.terminate()
        return True


class LostDisk(FaultScript):
    """Starts the program again without its files, as on a new machine."""

    async def cause(self) -> bool:
        """Kill the program when it has committed its work, and remove what it created in `{dir}`."""
        run = self.run
        await run.feed.write(self.second)
        await self.until_idle()
        await run.until(lambda: run.progress.is_committed, 2 * (self.usage.commit_s or WORK_S))
        run.supervisor.kill()
        await run.supervisor.until_ended()
        paths = run.context.program_files()
        for path in paths:
            if path.is_dir() and not path.is_symlink():
                shutil.rmtree(path)
            else:
                path.unlink()
        run.recorder.add("event", text="the files of the program were lost with its disk")
        return bool(paths)


class SecondInstance(FaultScript):
    """Lets another instance join the group."""

    async def cause(self) -> bool:
        """Start another instance, and write records while the group rebalances."""
        run, view = self.run, self.run.view
        members = len(view.members)
        with fault_rule(run.cluster, "FindCoordinator", delay=0.001) as joins:
            await run.supervisor.start()
            await run.until(
                lambda: joins() or run.supervisor.instances < 2, run.context.start_timeout_s
            )
        run.recorder.add("rebalanced", text="a second instance joins the group")

        def is_over() -> bool:
            return len(view.members) > members or run.supervisor.instances < 2

        for _ in range(self.second):
            await run.feed.write(1)
            # The records span one heartbeat, 3 s by default, at which the old member rejoins.
            await run.sleep(0 if is_over() else 3.5 / self.second)
        await run.until(is_over, run.context.start_timeout_s)
        await self.until_idle()
        return len(view.members) > members


class PausePastSession(FaultScript):
    """Turns the program into a zombie, which goes on after the group has removed it."""

    async def cause(self) -> bool:
        """Freeze the program in its work until the group has removed it and has gone on."""
        run, view, supervisor = self.run, self.run.view, self.run.supervisor
        if supervisor.is_ending:
            return False
        tree, members = supervisor.first, len(view.members)
        await self.write_until_step("received")
        tree.pause(True)
        try:
            run.recorder.add("event", text="the program was paused until its session had ended")
            await supervisor.expire(connected=True)
            if not run.plan.is_single and not self.usage.in_memory:
                await supervisor.start()
                await run.until(
                    lambda: len(view.members) > members or supervisor.instances < 2,
                    run.context.start_timeout_s,
                )
                run.recorder.add("rebalanced", text="a second instance got the partitions")
                await run.until(
                    lambda: run.clock.since(view.active_s) > 2 * WORK_S + self.usage.step_s,
                    ZOMBIE_S,
                )
        finally:
            tree.pause(False)
        run.recorder.add("event", text="the paused instance continued")
        members = len(view.members)
        await run.until(lambda: len(view.members) > members or tree.has_program_ended, ZOMBIE_S)
        view.note_activity()
        return True

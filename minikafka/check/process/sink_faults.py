"""The faults that hold, refuse or cut the writes of a program, whichever sink they go to."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext

from minikafka.check.application_run import StepKind
from minikafka.check.process.fault_script import WORK_S, FaultScript
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.program_supervisor import GRACE_S
from minikafka.check.process.run_plan import ProgramFault
from minikafka.check.process.sinks import Disturbance, fault_rule
from minikafka.check.process.sqlite_sink import SqliteSink

HOLD_S = 1.5
"""How long a write is held for the program to commit it, beside its commit interval and its time
for a step. A right program never commits it, so only time can end this wait. The time covers the
timers that are too quick for the run without faults to show.
"""
AUTO_COMMIT_S = 5.0
"""The default interval of auto-commit. A program that also commits by itself hides that timer from
the run without faults, so the first run that holds all writes waits for it.
"""
OUTAGE_S = 7.0
"""How long a store stays down, unless the program gives up earlier. This outlasts the 5 s for which
Python waits for the lock of SQLite, and three retries with a back-off of 1, 2 and 4 s.
"""
STATEMENTS_MAX = 3
"""A record often takes several round trips: a check, a write and a commit. Later runs with the same
fault begin at the later ones.
"""


class _SinkFault(FaultScript):
    def __init__(self, run: ProgramRun, fault: ProgramFault) -> None:
        super().__init__(run, fault)
        assert fault.sink is not None
        self.kind = fault.sink.kind
        self.sink = run.sink(fault.sink.name)
        self.skip = fault.turn % STATEMENTS_MAX if self.kind == "relay" else 0
        self._exits = 0
        self._before: list[str] = []

    async def stored(self) -> list[str]:
        """Read the results. Dead letters and forwarded records show nothing about the sink."""
        await self.run.results.read()
        return sorted(each.text for each in self.baseline.relevant(self.run.results.results))

    async def disturb(self) -> bool:
        """Write the second portion and disturb the sink; return True if a write was met."""
        raise NotImplementedError

    async def cause(self) -> bool:
        """Disturb the sink; first for a record that takes a detour, if the program has any.

        A fault meets the first write, which otherwise never comes from the consumer of a retry topic.
        """
        run, second, has_met = self.run, self.second, False
        names = [each.name for each in run.feed.left][: -second - self.third - 1]
        if detour := next(filter(self.baseline.detours.__contains__, names), None):
            await run.feed.write(names.index(detour))
            await self.until_idle()
            self.second = 1
            with self._forwarding_slowly():
                has_met = await self.disturb()
            self.second = second
            await run.until_located()
            await self.until_idle()
        return await self.disturb() or has_met

    def _forwarding_slowly(self) -> AbstractContextManager[object]:
        """Let a timer commit the input of a detour. Otherwise a restart would repair any loss."""
        if self.usage.commit_s is None:
            return nullcontext()
        topic = next(t for t in self.baseline.intermediate_topics if t in self.usage.written)
        late = {"delay": self.usage.commit_s, "after": True, "times": 1}
        return fault_rule(self.run.cluster, "Produce", topic=topic, **late)

    @asynccontextmanager
    async def meeting(
        self, disturbance: Disturbance, text: str = "", kind: StepKind = "event"
    ) -> AsyncIterator[bool]:
        """Disturb the sink and write the second portion; the value is True if a write was met.

        Args:
            text: the line of the story for the start of the disturbance, which is a step of `kind`.
        """
        run, results = self.run, self.run.results
        self._exits = len(run.supervisor.exits)
        with disturbance as has_met:
            is_locked = self.kind == "sqlite" and await run.until(has_met, OUTAGE_S)
            if text:
                run.recorder.add(kind, text=text)
            if self.kind != "sqlite":
                yield await self.write_until(has_met, waits_s=self.usage.commit_s or 0)
                return
            self._before, began_s = await self.stored(), run.recorder.now()
            # The lock shows no waiting write. A record that the program has got must cause one.
            is_delivered = await self.write_until(lambda: results.delivered_s > began_s)
            await run.until(lambda: False, WORK_S)
            yield is_locked and (is_delivered or not self.has_input) and await self.is_blocked()

    async def is_blocked(self) -> bool:
        """Return False if results appear in spite of the lock, so that they are somewhere else."""
        if self.kind == "sqlite" and await self.stored() != self._before:
            self.run.not_covered = (
                "results appeared while the SQLite files in {dir} were locked"
            )
            return False
        return True

    async def until_given_up(self, seconds: float) -> bool:
        """Return True once the program has ended, or has committed a record without its result."""
        run = self.run
        run.allow(seconds)
        inputs, end_s = run.recorder.inputs, run.clock.now() + seconds
        latest = run.feed.latest  # the loss of an earlier fault must not end this one

        def has_given_up() -> bool:
            waiting = run.progress.lacking() if self.baseline.compare == "ids" else latest
            on_the_way = self.baseline.names_in(run.progress.forwarded())
            waiting = [name for name in waiting if name in latest and name not in on_the_way]
            # A program may accept a request long before it writes the result of that request.
            positions = [inputs[n] for n in waiting if n in inputs and inputs[n].partition >= 0]
            has_ended = len(run.supervisor.exits) > self._exits
            return has_ended or any(map(run.recorder.is_committed, positions))

        while await run.until(has_given_up, end_s - run.clock.now()):
            await run.results.read()  # the result may only be missing from the last reading
            if has_given_up():
                return True
        return False


class KillBeforeResult(_SinkFault):
    """Holds all writes, gives the program time to commit them, and kills it."""

    only_one = False

    async def disturb(self) -> bool:
        """Hold, wait for a commit, and kill."""
        run, usage, sink = self.run, self.usage, self.sink
        holding = sink.hold(skip=self.skip, only_one=self.only_one)
        one = "the writes to one broker" if self.kind == "topic" else "one write"
        one = "each write in turn" if self.kind == "sqlite" else one
        text = f"{sink.name} began to hold {one if self.only_one else 'all writes'}"
        async with self.meeting(holding, text) as is_held:
            if not is_held:
                return False
            may_hide_timer = usage.commits and not (self.only_one or self.fault.turn)
            timer_s = usage.commit_s or (AUTO_COMMIT_S if may_hide_timer else 0.0)
            # The timer's first commit may stop at the slow record, and only its next one pass it.
            ticks = 2 if self.only_one else 1
            if self.only_one and isinstance(sink, SqliteSink):
                await self._pass_singly(sink, max(WORK_S / 2, ticks * timer_s / self.second))
            else:
                await self.until_given_up(HOLD_S + ticks * timer_s + usage.step_s)
            run.supervisor.kill()
            await run.supervisor.until_ended()
            sink.discard_held()
            return await self.is_blocked()

    async def _pass_singly(self, sink: SqliteSink, gap_s: float) -> None:
        """Let one transaction pass at a time, until a kill could lose a record.

        SQLite cannot hold one thread, but gives its lock to the waiting threads in any order. A
        transaction that stores no result may have marked a record as done.
        """
        for _ in range(self.second):
            if await self.until_given_up(gap_s) or self.run.progress.is_whole:
                return
            has_passed = sink.let_one_pass()
            before, self._before = self._before, await self.stored()
            if has_passed and before == self._before:
                return


class SlowResult(KillBeforeResult):
    """Holds one write while later ones pass, so that a commit can overtake it."""

    only_one = True

    def __init__(self, run: ProgramRun, fault: ProgramFault) -> None:
        super().__init__(run, fault)
        # Each partition needs a record behind the slow one.
        self.second = max(self.second, 2 * len(self.usage.located))
        self.first = min(self.first, self.third)

    async def cause(self) -> bool:
        """Try twice if chance chooses the slow writes, through a partitioner or a lock."""
        run, has_met = self.run, await super().cause()
        if self.kind in ("topic", "sqlite") and len(run.feed.left) > self.second + self.third:
            await run.until_located()
            await self.until_idle()
            return await self.disturb() or has_met
        return has_met


class StopDuringWrite(_SinkFault):
    """Sends SIGTERM while the writes of the program wait."""

    async def disturb(self) -> bool:
        """Let the writes wait until the program ends, or for as long as it usually has to end."""
        run, sink = self.run, self.sink
        # Later runs let a patient program finish its work sooner.
        delay_s = HOLD_S if self.fault.turn else GRACE_S
        run.allow(delay_s)
        async with self.meeting(
            sink.delay(skip=self.skip), f"{sink.name} began to delay all writes"
        ):
            run.supervisor.terminate(delay_s)
            if await run.supervisor.until_ended(delay_s):
                sink.discard_held()
        return True


class RefusedWrite(_SinkFault):
    """Refuses one write. Later runs at a topic also refuse the program's next attempts."""

    async def disturb(self) -> bool:
        """Refuse the write, and let the program react."""
        only_one = self.kind != "topic" or not self.fault.turn
        refusing = self.sink.refuse(skip=self.nth_write() - 1, only_one=only_one)
        async with self.meeting(refusing) as is_refused:
            if only_one:
                await self.until_idle()
            elif is_refused:
                await self.until_given_up(OUTAGE_S)
                self.run.view.note_activity()
            return is_refused


class StoreDown(_SinkFault):
    """Lets all writes fail for a while."""

    async def disturb(self) -> bool:
        """Keep the store down until the program gives up a write, or for the time of an outage."""
        run, sink, is_sqlite = self.run, self.sink, self.kind == "sqlite"
        outage_s = OUTAGE_S + self.usage.step_s
        if is_sqlite and run.context.options.asks_for("store-down"):
            outage_s = max(outage_s, run.progress.unfinished_s)
        errors = run.errors
        text = f"{sink.name} {'was locked' if is_sqlite else 'went down'}"
        async with self.meeting(sink.refuse(skip=self.skip), text, "failed") as is_met:
            if not is_met:
                return False
            has_given_up = await self.until_given_up(outage_s)
            if not await self.is_blocked():
                return False
        run.recorder.add("event", text=f"{sink.name} accepted writes again")
        run.view.note_activity()
        if is_sqlite and not has_given_up and run.errors == errors:
            run.not_covered = (
                f"the program showed no error while SQLite was locked for {outage_s:.0f} s; "
                "shorten its busy timeout, or add --fault store-down for a longer lock"
            )
            return False
        return True


class LostResponse(_SinkFault):
    """Stores one write, and closes the connection instead of confirming it."""

    async def disturb(self) -> bool:
        """Lose the response, and let the program react."""
        run, before = self.run, await self.stored()

        async def is_stored() -> bool:
            if await self.stored() == before:
                return False
            text = f"{self.sink.name} stored a write, and its response was lost"
            run.recorder.add("failed", text=text)
            return True

        losing = self.sink.lose_response(is_stored, skip=self.nth_write() - 1)
        async with self.meeting(losing) as is_lost:
            await self.until_idle()
            return is_lost

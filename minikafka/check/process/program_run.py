"""One run of a program: a cluster, input records, a fault, and what became of the records."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from contextlib import suppress

from minikafka.base.seeds import Seeds
from minikafka.check.application_run import ApplicationRun, Position
from minikafka.check.input_records import input_record, record_names, record_prefix
from minikafka.check.process.aborted_input import write_aborted
from minikafka.check.process.live_journal import watch_requests
from minikafka.check.process.program_baseline import Baseline, CheckedProgram
from minikafka.check.process.program_faults import FaultTrigger, ProgramFault, planned_fault
from minikafka.check.process.program_process import ProgramFailed
from minikafka.check.process.program_steps import OUTPUT, ProgramSteps, record_parts
from minikafka.check.process.program_supervisor import (
    ADDRESS,
    SESSION_MINUTES,
    ProgramSupervisor,
    program_cluster,
)
from minikafka.check.process.run_progress import RecordProgress, RunProgress
from minikafka.cluster.cluster import AsyncCluster
from minikafka.records.record_parser import DecodedRecord
from minikafka.requests.fault_rule import FaultRule
from minikafka.requests.fault_rules import ActiveFault

__all__ = ["ProgramRun"]

READY_S = 30.0
"""The longest time that the program may take to begin to read."""
FEED_S = 0.5
"""The time in which the input records are written."""
QUIET_S = 8.0
"""Seconds without a step after which a program counts as finished. Clients commit every 5 s."""
SETTLE_S = 0.3
"""Seconds that a program gets for a result whose record is committed already."""
SETTLE_S_MAX = 3.0
"""`SETTLE_S` for the run without faults, which determines the number of results."""
HICCUP_S = 1.5
"""How long results cannot be written while the program gets SIGTERM."""
LOOK_S = 0.02
TRANSACTION_MINUTES = 16.0
"""Longer than the longest transaction."""

_REFUSAL = "TOPIC_AUTHORIZATION_FAILED"  # producers do not retry it
_HICCUP = "NOT_LEADER_OR_FOLLOWER"  # producers retry it


class ProgramRun:
    """One run of a program.

    Args:
        seed: chooses the fault.
        baseline: None for a run without faults.

    Attributes:
        steps: the steps of the program that the brokers see.
    """

    def __init__(
        self, program: CheckedProgram, seed: int = 0, baseline: Baseline | None = None
    ) -> None:
        self._program = program
        self._seed = seed
        self._baseline = baseline
        self._known = baseline or Baseline(program.outputs)
        self._plan = (
            None if baseline is None else planned_fault(seed, baseline.steps, baseline.outputs)
        )
        self._trigger: FaultTrigger | None = None
        self._hiccup: ActiveFault | None = None
        self._results: dict[str, list[Position]] = defaultdict(list)
        self._advanced_at = -1
        self._cluster: AsyncCluster
        self.steps: ProgramSteps
        self._progress: RunProgress
        self._supervisor: ProgramSupervisor

    async def run(self) -> ApplicationRun:
        """Run the program until it has processed everything, or does nothing more.

        Raises:
            ProgramFailed: the program cannot be checked.
        """
        async with program_cluster(self._seed) as cluster:
            self._cluster = cluster
            topics = {**self._program.topics, **dict.fromkeys(self._known.outputs, 1)}
            for name, partitions in topics.items():
                await cluster.create_topic(name, partitions=partitions)
            self.steps = self._observed()
            places = self._known.outputs or (() if self._baseline is None else (OUTPUT,))
            commits = self._baseline is None or (
                self._known.commit_s is None and "committed" in self._known.steps
            )
            self._progress = RunProgress(
                self.steps, places, self._known.expected, commits=commits
            )
            self._supervisor = ProgramSupervisor(self._program.command, cluster, self.steps)
            await self._supervisor.start()
            try:
                await self._until_located()
                if self._plan is not None and self._plan.fault is not ProgramFault.ABORT_INPUT:
                    self._trigger = FaultTrigger(self.steps, self._plan, self._cause)
                await self._work()
            finally:
                await self._supervisor.end()
            await cluster.clock.advance(minutes=TRANSACTION_MINUTES)
            self._read()
        steps, inputs = self.steps.finished(), self.steps.inputs
        return ApplicationRun(
            steps,
            inputs,
            self._results,
            self._known.expected,
            aborted=frozenset(self.steps.aborted),
        )

    def _observed(self) -> ProgramSteps:
        """Return the steps to which the cluster adds each request from now on."""
        cluster, loop = self._cluster, asyncio.get_running_loop()
        began_s = loop.time()
        topics = self._program.topics
        steps = ProgramSteps(
            lambda: loop.time() - began_s,
            record_names(map(record_prefix, topics)),
            topics,
            lambda topic_id: cluster._view.image().topic_names.get(topic_id),  # noqa: PLW0108 - the image changes
            prints=not self._known.outputs,
        )
        watch_requests(cluster, steps.answered)
        return steps

    # --- input and faults ----------------------------------------------------------------------

    async def _until_located(self) -> None:
        """Wait until the program's consumers have their start offsets.

        A consumer with `auto.offset.reset=latest` would miss earlier records.
        """
        loop, steps = asyncio.get_running_loop(), self.steps
        end_s = loop.time() + READY_S
        wanted = {
            (topic, partition)
            for topic, partitions in self._program.topics.items()
            for partition in range(partitions)
        }
        while not wanted <= steps.located:
            if self._baseline is None:
                await self._supervisor.fail_if_ended()
            else:
                await self._supervisor.look()
            if loop.time() > end_s:
                if steps.located or self._baseline is not None:
                    return
                raise ProgramFailed(self._why_not_located(), self._supervisor.errors())
            await asyncio.sleep(LOOK_S)

    def _why_not_located(self) -> str:
        if self.steps.connected_s is None:
            return (
                f"the program has not connected within {READY_S:.0f} s: "
                f"it must use the address in the environment variable {ADDRESS}"
            )
        names = " and ".join(self._program.topics)
        return f"the program connected, but has not read {names} within {READY_S:.0f} s"

    async def _feed(self) -> None:
        """Write the input records.

        If a timer commits, delay the input so that the program is busy when the timer is due.
        """
        known, plan, steps = self._known, self._plan, self.steps
        if known.commit_s is not None and plan is not None and plan.step == "committed":
            due_s = (steps.connected_s or 0.0) + known.commit_s
            await asyncio.sleep(max(0.0, due_s - known.work_s / 2 - steps.now()))
        aborts = plan is not None and plan.fault is ProgramFault.ABORT_INPUT
        aborted_after = plan.number if plan is not None and aborts else 0
        draws = Seeds(self._seed).generator("feed")
        client = self._cluster.client()
        topics = list(self._program.topics.items())
        count = self._program.records
        for number in range(1, count + 1):
            topic, partitions = topics[number % len(topics)]
            partition = number // len(topics) % partitions
            name, value = input_record(topic, number)
            stored = await client.produce(topic, partition, [(name.encode(), value)])
            self._add_input(name, Position(topic, partition, stored.base_offset))
            if number == aborted_after:
                await self._feed_aborted(topic, partition)
            await asyncio.sleep(draws.uniform(0, 2 * FEED_S / count))

    async def _feed_aborted(self, topic: str, partition: int) -> None:
        """Write one more input record, and abort its transaction."""
        name, value = input_record(topic, self._program.records + 1)
        timestamp_ms = self._cluster.records(topic, partition)[-1].timestamp_ms
        record = DecodedRecord(0, timestamp_ms, name.encode(), value)
        self.steps.aborted[name] = None
        offset = await write_aborted(self._cluster, topic, partition, record)
        self._add_input(name, Position(topic, partition, offset))
        self.steps.add("aborted", (name,))

    def _add_input(self, name: str, position: Position) -> None:
        self.steps.inputs[name] = position
        leader = self._cluster.leader(position.topic, position.partition)
        self.steps.add("stored", (name,), position, f"broker {leader}")

    def _cause(self) -> None:
        """Cause the planned fault, or begin it."""
        assert self._plan is not None
        fault, topic = self._plan.fault, self._plan.topic
        if fault is ProgramFault.KILL:
            self._supervisor.kill()
        elif fault is ProgramFault.LOSE_RESPONSE:
            self._cluster.lose_response("Produce", topic=topic)
        elif fault is ProgramFault.REFUSE:
            self._cluster.fail_next("Produce", _REFUSAL, topic=topic)
        elif topic:
            self._hiccup = self._cluster.faults.add(
                FaultRule("Produce", error=_HICCUP, topic=topic)
            )
        else:
            self._supervisor.terminate()

    async def _keep_stopping(self, hiccup: ActiveFault) -> None:
        """Send SIGTERM while a result waits for its broker, which is back a little later."""
        if hiccup.fired:
            self._hiccup = None
            self._supervisor.terminate()
            await self._supervisor.ends_within(HICCUP_S)
            hiccup.remove()

    # --- the end -------------------------------------------------------------------------------

    async def _work(self) -> None:
        """Write the input, keep the program running, and return when its progress ends."""
        feeding = asyncio.create_task(self._feed())
        try:
            while not (feeding.done() and await self._is_over()):
                if self._hiccup is not None:
                    await self._keep_stopping(self._hiccup)
                await self._supervisor.look()
                await asyncio.sleep(LOOK_S)
            await feeding
        finally:
            feeding.cancel()
            with suppress(asyncio.CancelledError):
                await feeding

    async def _is_over(self) -> bool:
        """Return True if the program will do nothing more for its records."""
        if self._supervisor.has_given_up:
            return True
        progress, steps = self._progress, self.steps
        quiet_s = steps.now() - steps.last_s
        states = progress.states()
        if RecordProgress.OPEN not in states and quiet_s > SETTLE_S:
            if RecordProgress.ABANDONED not in states:
                return not self._awaits_commit()
            if self._baseline is None:
                return quiet_s > SETTLE_S_MAX
            # Only this process could still write these results.
            self._supervisor.kill()
        elif quiet_s > self._quiet_s():
            if self._advanced_at == len(steps.steps):
                return True
            # Another member of the group may have died with its partitions.
            await self._cluster.clock.advance(minutes=SESSION_MINUTES)
            self._advanced_at = len(steps.steps)
            steps.last_s = steps.now()
        return False

    def _awaits_commit(self) -> bool:
        """Return True if the planned fault comes with a commit that is still due."""
        return (
            self._known.commit_s is not None
            and self._trigger is not None
            and self._trigger.awaits("committed")
            and not self._progress.is_committed()
        )

    def _quiet_s(self) -> float:
        """Return the seconds without a step after which the program counts as finished."""
        if not self.steps.resumed and not self.steps.received:
            return READY_S
        if self._baseline is None:
            return QUIET_S
        return min(max(QUIET_S, 3 * self._baseline.step_s), READY_S)

    def _read(self) -> None:
        """Read the results."""
        topics = self._known.outputs
        if self._baseline is None and not topics:
            topics = [name for name in self.steps.written if name not in self._program.topics]
        if not topics:
            self._results.update(self.steps.lines)
        for topic in topics:
            for record in self._cluster.records(topic):
                position = Position(topic, record.partition, record.offset)
                parts = record_parts(record)
                for name in dict.fromkeys(
                    name for part in parts for name in self.steps.names(part)
                ):
                    self._results[name].append(position)

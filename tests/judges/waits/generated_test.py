"""Runs the steps of a plan with minikafka's public methods, and records when each wait ended."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf

import aiokafka

from minikafka import FaultRule, KafkaError
from tests.judges.waits.plans import GROUP, NEW_TOPIC, Partition, Plan, Step, Write
from tests.judges.waits.services import PAUSED, Note
from tests.judges.waits.worlds import SimulatedWorld, SocketWorld

HOPELESS_S = 1.0
"""The timeout of a wait for a service that has stopped."""
RECOVERY_S = 8.0
"""The time that clients get to find the new leaders and coordinators after a fault."""


@dataclass
class Written:
    """An acknowledged record, and the position in the plan of the step that wrote it."""

    time: float
    step: int
    partition: Partition
    offset: int
    value: str
    how: str


@dataclass
class Run:
    """The service from one start to its end. `ending` is empty while it runs."""

    processes: list[int]
    step: int
    started: float
    ended: float = inf
    ending: str = ""


@dataclass
class Call:
    """One call of a wait.

    Attributes:
        step: its position in the plan.
        outcome: "returned" or "timed out".
        committed: the group's offsets when it ended; None if no coordinator was available.
        uncommitted: the offsets of the readable records in the log that `committed` does not cover.
        members: the argument of `wait_for_group`, if it is not the size of the service.
        probes: the records that the test wrote as soon as it had returned.
    """

    step: int
    wait: str
    run: Run
    began: float
    ended: float = inf
    outcome: str = "returned"
    message: str = ""
    committed: dict[Partition, int] | None = None
    uncommitted: dict[Partition, list[int]] = field(default_factory=dict)
    members: int | None = None
    probes: list[Written] = field(default_factory=list)


@dataclass
class History:
    """All that happened in one test. `notes` are those of the service, without the bystander."""

    plan: Plan
    slack_s: float
    calls: list[Call] = field(default_factory=list)
    runs: list[Run] = field(default_factory=list)
    written: list[Written] = field(default_factory=list)
    notes: list[Note] = field(default_factory=list)
    fault_time: float = -inf
    fault_step: float = inf
    rewind_step: float = inf


class GeneratedTest:
    """One plan in one world."""

    def __init__(self, plan: Plan, world: SimulatedWorld | SocketWorld) -> None:
        self._plan = plan
        self._world = world
        self._cluster = world.cluster
        self._history = History(plan, world.slack_s)
        self._step = -1
        self._partitions = plan.partitions
        self._producer: aiokafka.AIOKafkaProducer | None = None
        self._is_transaction_open = False
        self._bystanders: list[int] = []
        self._attempts = 0

    async def run(self) -> History:
        """Run all steps, and let the service finish its work."""
        try:
            await self._write(self._plan.old_records)
            await self._commit_offsets(self._plan.old_commits)
            if self._plan.lookup_delay_s:
                self._cluster.faults.add(FaultRule("ListOffsets", delay=self._plan.lookup_delay_s))
            for step in self._plan.steps:
                self._step += 1
                await getattr(self, step.action)(step)
            await self._let_service_receive(self._history.written)
        finally:
            if self._producer is not None:
                await self._producer.stop()
        self._history.notes = self._notes()
        return self._history

    # --- the steps ---------------------------------------------------------------------------

    async def start(self, step: Step) -> None:
        now = self._world.now()
        self._history.runs.append(Run([self._world.start(member) for member in self._plan.members], self._step, now))

    async def close_bystander(self, step: Step) -> None:
        self._world.end(self._bystanders[-1], "close")
        await self._until(lambda: self._world.has_exited(self._bystanders[-1]))

    async def start_together(self, step: Step) -> None:
        if self._bystanders:
            await self.close_bystander(step)
        starts = [self.start, self.start_bystander]
        for start in reversed(starts) if self._plan.seed % 3 else starts:
            await start(step)

    async def start_bystander(self, step: Step) -> None:
        assert self._plan.bystander is not None
        self._bystanders.append(self._world.start(self._plan.bystander))
        if step.seconds:
            await self._until(lambda: any(note.kind == "assigned" for note in self._world.notes()))
            await asyncio.sleep(step.seconds + self._plan.lookup_delay_s)

    async def end(self, step: Step) -> None:
        run = self._run
        # A record that the service would still receive shows that the last wait ended too early.
        if self._history.calls:
            last = self._history.calls[-1].step
            await self._let_service_receive([record for record in self._history.written if record.step < last])
        run.ending = step.detail
        for number in run.processes:
            self._world.end(number, step.detail)

        def has_ended() -> bool:
            cancelled = {note.process for note in self._notes() if note.kind == "cancelled"}
            return all(number in cancelled or self._world.has_exited(number) for number in run.processes)

        if not await self._until(has_ended):
            for number in run.processes:  # a client can hang in its close after a fault
                self._world.end(number, "kill")
        run.ended = self._world.now()
        await asyncio.sleep(step.seconds)

    async def write(self, step: Step) -> None:
        await self._write(step.writes)

    async def rewind(self, step: Step) -> None:
        await self._until(lambda: not self._cluster.group(GROUP).members)
        await self._commit_offsets(dict.fromkeys(self._partitions, 0))
        self._history.rewind_step = self._step

    async def let_work(self, step: Step) -> None:
        await self._until(lambda: any(note.kind == "received" for note in self._notes()))
        await asyncio.sleep(step.seconds)

    async def wait_for_members(self, step: Step) -> None:
        members = int(step.detail)
        await self._call("wait_for_group", lambda: self._cluster.wait_for_group(GROUP, members, HOPELESS_S))
        self._history.calls[-1].members = members

    async def create_topic(self, step: Step) -> None:
        await self._cluster.create_topic(NEW_TOPIC, partitions=1)
        self._partitions.append((NEW_TOPIC, 0))
        await self._write([Write((NEW_TOPIC, 0))])

    async def fault(self, step: Step) -> None:
        action, role = step.detail.split()
        cluster = self._cluster
        leader = cluster.leader("in-a", 0)
        coordinator = await cluster.coordinator(group=GROUP)
        follower = next(broker for broker in cluster.brokers if broker not in (leader, coordinator))
        self._history.fault_time, self._history.fault_step = self._world.now(), self._step
        await getattr(cluster, action)({"leader": leader, "coordinator": coordinator, "follower": follower}[role])

    async def wait_until_ready(self, step: Step) -> None:
        plan, cluster = self._plan, self._cluster
        timeout = self._timeout()
        # A release may lack the wait. Any reader satisfies it, and it needs one in each partition.
        can_wait_for_reader = (
            hasattr(cluster, "wait_for_reader")
            and (plan.bystander is None or "in-a" not in plan.bystander.topics)
            and ("in-a", plan.topics["in-a"] - 1) in plan.partitions
        )
        if can_wait_for_reader and (step.detail == "wait_for_reader" or plan.service.selection == "assign"):
            await self._call("wait_for_reader", lambda: cluster.wait_for_reader("in-a", timeout))
        elif plan.service.selection != "assign":
            await self._call("wait_for_group", lambda: cluster.wait_for_group(GROUP, len(plan.members), timeout))
        elif not self._run.ending:
            await self._until(self._has_assignment)
            await asyncio.sleep(0.5 + plan.lookup_delay_s)

    async def probe(self, step: Step) -> None:
        partitions = self._partitions if step.detail == "all" else self._partitions[:1]
        probes = await self._write([Write(partition, "acks=1") for partition in partitions])
        calls = self._history.calls
        if calls and calls[-1].step == self._step - 1:
            is_for_all = calls[-1].wait == "wait_for_group"
            calls[-1].probes = [probe for probe in probes if is_for_all or probe.partition[0] == "in-a"]
        await self._let_service_receive(probes)

    async def wait_consumed(self, step: Step) -> None:
        if self._plan.service.group is None:
            return
        wait = self._cluster.wait_consumed
        topics = self._plan.topics_argument
        options = {"topics": list(topics)} if topics and "topics" in inspect.signature(wait).parameters else {}
        timeout = self._timeout()
        await self._call("wait_consumed", lambda: wait(GROUP, timeout, **options))

    # --- their parts -------------------------------------------------------------------------

    @property
    def _run(self) -> Run:
        return self._history.runs[-1]

    def _notes(self) -> list[Note]:
        return [note for note in self._world.notes() if note.process not in self._bystanders]

    def _timeout(self) -> float:
        if self._run.ending:
            return HOPELESS_S
        service = self._plan.service
        return 2 * HOPELESS_S if service.paused_s == inf else self._world.patience_s + service.listener_s

    async def _call(self, name: str, wait: Callable[[], Awaitable[None]]) -> None:
        call = Call(self._step, name, self._run, self._world.now())

        async def wait_and_look() -> None:
            try:
                await wait()
            except TimeoutError as error:
                call.outcome, call.message = "timed out", str(error)
            call.ended = self._world.now()
            if name == "wait_consumed":
                with suppress(KafkaError):
                    call.committed = {tuple(key): end for key, end in self._cluster.group(GROUP).committed.items()}
                    call.uncommitted = self._uncommitted_offsets(call.committed)

        await self._world.run_wait(wait_and_look())
        self._history.calls.append(call)

    def _uncommitted_offsets(self, committed: dict[Partition, int]) -> dict[Partition, list[int]]:
        offsets: dict[Partition, list[int]] = {}
        for topic, number in dict.fromkeys(record.partition for record in self._history.written):
            for record in self._cluster.records(topic, partition=number, isolation="read_committed"):
                if record.offset >= committed.get((topic, number), 0):
                    offsets.setdefault((topic, number), []).append(record.offset)
        return offsets

    async def _until(self, condition: Callable[[], object]) -> bool:
        deadline = self._world.now() + self._world.patience_s + 2 * self._plan.service.listener_s
        while not condition():
            if self._world.now() > deadline:
                return False
            await asyncio.sleep(0.1)
        return True

    def _has_assignment(self) -> bool:
        last = {note.process: note.kind for note in self._notes() if note.kind in ("assigned", "revoked")}
        # A member of the consumer protocol gets no callback for partitions that it keeps.
        is_incremental = self._plan.service.library == "confluent-consumer"
        states = [last.get(number) for number in self._run.processes]
        return any(states) if is_incremental else all(state == "assigned" for state in states)

    async def _let_service_receive(self, records: Sequence[Written]) -> None:
        """Give a running service the time to receive these records, unless it has skipped them."""
        if self._run.ending:
            return
        service = self._plan.service
        hidden = ("open", "aborted") if service.isolation == "read_committed" else ()
        expected = [
            record
            for record in records
            if record.partition in self._partitions and record.how not in hidden
            if not (record.partition == PAUSED and service.paused_s == inf)
        ]
        began = self._world.now()

        def is_done() -> bool:
            notes = self._notes()
            if self._history.rewind_step < self._step:
                notes = [note for note in notes if note.process in self._run.processes]
            furthest = {(note.topic, note.partition): note.offset for note in notes if note.kind == "received"}
            missing = [record for record in expected if furthest.get(record.partition, -1) < record.offset]
            if not missing:
                return True
            resumed = self._run.started + (service.paused_s if service.paused_s < inf else 0)
            last = max([began, resumed, self._history.fault_time + RECOVERY_S, *(note.time for note in notes)])
            # Records from before the start are often skipped, so they get less time.
            is_recent = any(record.step > self._run.step for record in missing)
            quiet_s = self._plan.lookup_s + (self._world.slack_s if is_recent else self._world.slack_s / 3)
            return self._has_assignment() and self._world.now() > last + quiet_s

        await self._until(is_done)

    async def _write(self, writes: Sequence[Write]) -> list[Written]:
        written = []
        for write in writes:
            for _ in range(100):
                self._attempts += 1
                value = f"record {self._attempts}"
                try:
                    offset = await self._write_one(write, value)
                except KafkaError:
                    await asyncio.sleep(0.2)
                    continue
                how = "open" if self._is_transaction_open and not write.how.startswith("acks") else write.how
                written.append(Written(self._world.now(), self._step, write.partition, offset, value, how))
                break
        self._history.written += written
        return written

    async def _write_one(self, write: Write, value: str) -> int:
        topic, number = write.partition
        if write.how.startswith("acks"):
            acks = 1 if write.how == "acks=1" else "all"
            return (await self._cluster.produce(topic, value, partition=number, acks=acks))[0].offset
        if self._producer is None:
            servers = self._cluster.bootstrap_servers
            self._producer = aiokafka.AIOKafkaProducer(
                bootstrap_servers=servers, transactional_id="test", client_id="test", transaction_timeout_ms=600_000
            )
            await self._producer.start()
        producer = self._producer
        if not self._is_transaction_open:
            await producer.begin_transaction()
        offset = (await producer.send_and_wait(topic, value.encode(), partition=number)).offset
        self._is_transaction_open |= write.how == "open"
        if not self._is_transaction_open:
            await (producer.commit_transaction() if write.how == "committed" else producer.abort_transaction())
        return offset

    async def _commit_offsets(self, ends: dict[Partition, int]) -> None:
        offsets = {aiokafka.TopicPartition(*partition): end for partition, end in ends.items()}
        if not offsets:
            return
        servers = self._cluster.bootstrap_servers
        consumer = aiokafka.AIOKafkaConsumer(
            bootstrap_servers=servers, group_id=GROUP, client_id="earlier", enable_auto_commit=False
        )
        async with consumer:
            consumer.assign(list(offsets))
            consumer.pause(*offsets)
            await consumer.commit(offsets)

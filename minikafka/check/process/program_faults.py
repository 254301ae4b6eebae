"""The script of a run: when it writes the input, and how it causes its fault.

A run with a fault writes its input in four portions. The program works off the first one. The
fault meets the second, the third arrives while the program is down, and the fourth after the fault.
A fault rule holds the request at which a kill comes, so the program cannot be faster than the kill.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.check.application_run import RunStep
from minikafka.check.check_options import CheckOptions
from minikafka.check.input_records import CheckInput
from minikafka.check.observed_run import ObservedRun
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_plan import ProgramFault, RunPlan
from minikafka.check.process.run_surroundings import BROKERS, surroundings
from minikafka.check.registry_client import with_schema_ids
from minikafka.check.results import RECEIVER
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.seeds import Seeds

__all__ = ["run_program"]

FEED_S = 0.5
"""The time in which a paced portion of the input is written."""
FEED_STEPS = 50
WORK_S = 0.25
"""The silence after which the program has worked off a portion, beside its time for a step."""
HOLD_S = 1.5
"""How long a result is held for the program to commit it, beside the interval of a known timer.
A short run does not show a timer that commits each second.
"""
HICCUP_S = 1.5
"""How long results cannot be written while the program gets SIGTERM."""
ZOMBIE_S = 5.0
"""The time in which a paused instance finds out that it has lost its partitions."""
SINGLE_S = 1.0
"""The longest wait for the result of a single record, beside the program's time for a step."""
SINGLE_RECORDS_MAX = 200

_REFUSAL = "TOPIC_AUTHORIZATION_FAILED"  # producers do not retry it
_HICCUP = "NOT_LEADER_OR_FOLLOWER"  # producers retry it
_INTERNAL = ("__consumer_offsets", "__transaction_state")


async def run_program(options: CheckOptions, given: CheckInput, plan: RunPlan) -> ObservedRun:
    """Run the program once.

    Raises:
        CheckImpossible: the program or a command fails.
        TopicsMissing: the first run needs more topics.
    """
    name = plan.fault.name if plan.fault else ""
    replicas = BROKERS if name in ("power-loss", "rolling-restart") else 1
    voters = BROKERS if name == "rolling-restart" else 1
    async with surroundings(options, plan.number, replicas=replicas, voters=voters) as around:
        await _create_topics(around.cluster, given, plan, options.output)
        ids = await around.registry.register_all(given.schemas) if around.registry else {}
        records = list(given.records)
        if plan.feed != "paced":
            records.sort(key=lambda each: (each.topic, each.partition), reverse=True)
        records = [with_schema_ids(each, ids) for each in (*records, *given.spare)]
        run = ProgramRun(around, given, records, plan)
        try:
            if run.receiver is not None:
                around.values["http"] = await run.receiver.start(options.receiver_port or 0)
            await around.begin()
            await run.start()
            await (_feed_calmly(run) if plan.fault is None else _Script(run, plan.fault).play())
            return await run.finish()
        finally:
            await run.close()


async def _create_topics(
    cluster: AsyncCluster, given: CheckInput, plan: RunPlan, outputs: Sequence[str]
) -> None:
    """Create the input topics, and those that the program uses and does not create itself."""
    habits = None if plan.baseline is None else plan.baseline.habits
    used = [name for name in habits.written if name not in habits.created] if habits else []
    others = [
        name
        for name in dict.fromkeys([*outputs, *plan.topics, *used])
        if name not in given.topics
    ]
    topics = {**given.topics, **dict.fromkeys(others, 1)}
    if plan.fault is None or plan.fault.name != "power-loss":
        for name, partitions in topics.items():
            with suppress(KafkaError):  # the registry has created its own
                await cluster.create_topic(name, partitions=partitions)
        return
    # Broker 1 never fails. It has all that the program needs to read and to commit.
    for name, partitions in {**dict.fromkeys(_INTERNAL, 1), **topics}.items():
        brokers = [2, 3, 1] if name in others else [1]
        configs = {} if name in others else {"min.insync.replicas": "1"}
        configs |= {"cleanup.policy": "compact"} if name in _INTERNAL else {}
        await _create_placed(cluster, name, partitions, brokers, configs)
    await cluster.wait_in_sync(timeout=60)


async def _create_placed(
    cluster: AsyncCluster,
    name: str,
    partitions: int,
    brokers: list[int],
    configs: Mapping[str, str],
) -> None:
    topic = {
        "name": name,
        "num_partitions": -1,
        "replication_factor": -1,
        "assignments": [
            {"partition_index": n, "broker_ids": brokers} for n in range(partitions)
        ],
        "configs": [{"name": key, "value": value} for key, value in configs.items()],
    }
    request = {"topics": [topic], "timeout": 10_000, "validate_only": False}
    (answer,) = (await cluster.client().call(1, "CreateTopics", 7, request)).topics
    if ErrorCode(answer.error_code) not in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
        raise KafkaError(ErrorCode(answer.error_code), answer.error_message)


async def _feed_calmly(run: ProgramRun) -> None:
    if run.plan.feed == "paced":
        await _trickle(run, len(run.feed.left), FEED_S)
    elif run.plan.feed == "single" and len(run.feed.left) <= SINGLE_RECORDS_MAX:
        await _feed_singly(run)
    await run.feed.write(len(run.feed.left))


async def _trickle(run: ProgramRun, count: int, seconds: float) -> None:
    """Write records over some time."""
    steps = min(count, FEED_STEPS)
    for step in range(steps):
        await run.feed.write(count * (step + 1) // steps - count * step // steps)
        await run.until(lambda: False, seconds / steps)


async def _feed_singly(run: ProgramRun) -> None:
    """Write one record at a time, and note the results that appear after each.

    The run gives up if the program takes too long for a result, or collects records for a batch.
    """
    assert run.plan.baseline is not None
    results, now = run.results, run.recorder.now
    patience_s = SINGLE_S + run.plan.baseline.habits.step_s
    end_s = now() + run.around.timeout_s / 8
    while run.feed.left and now() < end_s:
        known, version, began_s = set(results.counted), results.version, now()
        await run.feed.write(1)
        while results.version == version and now() < began_s + patience_s:
            await run.until(lambda: False, 0.005)
            await results.read()
        if results.version != version:
            patience_s = min(patience_s, 0.1 + 4 * (now() - began_s))
        while results.version != version:
            version = results.version
            await run.until(lambda: False, 0.01)
            await results.read()
        values = {(each.place, each.key, each.value) for each in known}
        new = [
            each
            for each in results.counted
            if each not in known
            and (
                each.position.partition >= 0 or (each.place, each.key, each.value) not in values
            )
        ]
        run.owners += [(run.feed.latest[0], each) for each in new]


class _Script:
    """Feeds a run and causes its fault."""

    def __init__(self, run: ProgramRun, fault: ProgramFault) -> None:
        assert run.plan.baseline is not None
        self._run = run
        self._fault = fault
        self._baseline = run.plan.baseline
        self._habits = self._baseline.habits
        self._draws = draws = Seeds(run.plan.seed).generator("program")
        self._topic = draws.choice(self._baseline.outputs) if self._baseline.outputs else None
        count = len(run.feed.left)
        self._first = draws.randint(count // 10, count * 2 // 5)
        if fault.step == "fetch" and not fault.after:
            self._first = 0  # only a group without a commit shows `auto.offset.reset=latest`
        self._second = max(1, count * 3 // 10)
        self._third = min(count - 1, max(3, count // 10)) if count else 0
        self._has_input = count > 0

    async def play(self) -> None:
        """Write all input, and cause the fault in its middle."""
        run = self._run
        acts: Mapping[str, Callable[[], Awaitable[bool]]] = {
            "kill": self._kill,
            "stop": self._stop,
            "lose-response": lambda: self._fail_produce(drop=True, after=True),
            "refuse": lambda: self._fail_produce(error=_REFUSAL),
            "http-503": self._refuse_requests,
            "second-instance": self._start_second,
            "pause": self._pause,
            "power-loss": self._lose_power,
            "rolling-restart": self._restart_brokers,
            "abort-input": self._abort_input,
            "bad-record": self._write_bad_record,
        }
        if self._has_input:
            await _trickle(run, self._first, FEED_S / 3)
            await self._worked_off()
        if await acts[self._fault.name]():
            run.faults.append(self._fault.words)
        await run.feed.write(self._third, at_once=False)
        await run.until_located()
        await run.feed.write(len(run.feed.left), at_once=False)
        run.progress.canaries = run.feed.latest

    async def _worked_off(self, condition: Callable[[], object] = lambda: False) -> bool:
        """Wait until a condition holds, and return True, or until the program has done its work."""
        run, progress = self._run, self._run.progress

        def is_done() -> bool:
            if not self._has_input:
                return progress.is_whole or progress.quiet_s > run.around.start_timeout_s / 4
            needed_s = WORK_S + 2 * self._habits.step_s
            is_finished = progress.has_caught_up and (
                not progress.lacking() or progress.is_committed
            )
            return progress.quiet_s > (WORK_S / 2 if is_finished else needed_s) and (
                progress.has_caught_up or progress.quiet_s > ZOMBIE_S
            )

        await run.until(lambda: condition() or run.is_idle or is_done())
        return bool(condition())

    async def _meet(self, has_fired: Callable[[], object], *, waits_s: float = 0.0) -> bool:
        """Write the second portion; return True if the fault has met it.

        Args:
            waits_s: the time for which the step may come after the program's work.
        """
        await self._run.feed.write(self._second)
        return await self._worked_off(has_fired) or await self._run.until(
            has_fired, waits_s + WORK_S
        )

    def _nth(self, per_run: int) -> int:
        """Draw at which request of a kind the fault comes, given their number in a whole run."""
        if not self._has_input:
            return self._draws.randint(1, max(1, min(per_run // 2, 3)))
        return self._draws.randint(1, 3) if per_run > 10 * self._second else 1

    @contextmanager
    def _rule(self, api: str, **arguments: Any) -> Iterator[Callable[[], int]]:
        """Apply a fault rule during the block; the value returns how often it has fired."""
        with self._run.cluster.faults.add(FaultRule(api, **arguments)) as fault:
            yield lambda: fault.fired

    @contextmanager
    def _at_step(
        self, kind: str, act: Callable[[], None], nth: int = 1
    ) -> Iterator[Callable[[], bool]]:
        """Act directly after a step; the value returns True when that has happened."""
        left = nth

        def on_step(step: RunStep) -> None:
            nonlocal left
            if step.kind == kind and left > 0:
                left -= 1
                if not left:
                    act()

        self._run.recorder.on_step.append(on_step)
        try:
            yield lambda: not left
        finally:
            self._run.recorder.on_step.remove(on_step)

    # --- kills and SIGTERM ---------------------------------------------------------------------

    async def _kill(self) -> bool:
        step, after, run = self._fault.step, self._fault.after, self._run
        if step == "commit":
            return await self._kill_at_commit(after=after)
        if step == "result" and not after:
            return await self._kill_before_result()
        if step == "result" and self._topic is not None:
            nth = self._nth(len(self._baseline.results))
            with self._killing("Produce", topic=self._topic, nth=nth, after=True) as has_fired:
                return await self._meet(has_fired)
        if not after:
            run.supervisor.kill()
            return True
        kind = "sent" if step == "result" else "received"
        nth = self._draws.randint(1, 3) if self._second > 3 else 1
        with self._at_step(
            kind, run.supervisor.kill if kind == "sent" else lambda: None, nth
        ) as has_fired:
            if not await self._meet(has_fired):
                return False
        run.supervisor.kill()
        return True

    @contextmanager
    def _killing(
        self, api: str, *, nth: int, after: bool, topic: str | None = None
    ) -> Iterator[Callable[[], bool]]:
        """Kill the program when a request arrives, which then takes effect or not."""
        left = nth

        def arrived() -> bool:
            nonlocal left
            left -= 1
            if not left:
                self._run.supervisor.kill()
            return not left

        # A rule lets the journal see a request whose connection is closed.
        action: dict[str, Any] = {"delay": 0.001, "after": True} if after else {"drop": True}
        with self._rule(api, topic=topic, when=arrived, **action):
            yield lambda: left <= 0

    async def _kill_at_commit(self, *, after: bool) -> bool:
        run, habits = self._run, self._habits
        api = "EndTxn" if habits.transactional else "OffsetCommit"
        due_s = self._next_commit_s()
        if due_s:
            # The program is to be busy when its timer commits.
            await run.until(lambda: False, max(0.0, due_s - min(FEED_S, 2 * habits.step_s) / 2))
        nth = (
            self._draws.randint(1, 3)
            if 2 * habits.commits > len(self._baseline.counts) > 20
            else 1
        )
        with self._killing(api, nth=nth, after=after) as has_fired:
            return await self._meet(has_fired, waits_s=(habits.commit_s or 0.0) + 1)

    def _next_commit_s(self) -> float:
        """Return the time until the first commit of a timer, or 0."""
        run, commit_s = self._run, self._habits.commit_s
        if commit_s is None:
            return 0.0
        return max(0.0, (run.view.connected_s or 0.0) + commit_s - run.recorder.now())

    async def _kill_before_result(self) -> bool:
        """Hold results back, give the program time to commit them, and kill it."""
        run, released = self._run, asyncio.Event()
        held = 0

        async def hold_request() -> None:
            nonlocal held
            held += 1
            await released.wait()

        with ExitStack() as stack:
            stack.callback(released.set)
            has_fired: Callable[[], object] = lambda: held  # noqa: E731 - replaced for a topic
            if self._topic is not None:
                has_fired = stack.enter_context(
                    self._rule("Produce", topic=self._topic, hold=True)
                )
                stack.enter_context(self._rule("Produce", topic=self._topic, drop=True))
            elif run.receiver is not None:
                run.receiver.intercept = hold_request
                stack.callback(setattr, run.receiver, "intercept", None)
            is_held = await self._meet(has_fired)
            positions = [run.recorder.inputs[name] for name in run.feed.latest]
            wait_s = HOLD_S + (self._habits.commit_s or 0.0)
            await run.until(lambda: any(map(run.recorder.is_committed, positions)), wait_s)
            run.recorder.add(
                "event",
                text=f"the results for {self._topic or RECEIVER} were still on their way",
            )
            run.supervisor.kill()
        return is_held

    async def _stop(self) -> bool:
        """Send SIGTERM. If results go to a topic, they wait for a leader that is back a little later."""
        run, supervisor = self._run, self._run.supervisor
        if self._topic is None:
            with self._at_step(
                "received" if self._has_input else "sent", lambda: None
            ) as has_fired:
                await self._meet(has_fired)
            supervisor.terminate()
            return True
        with self._rule("Produce", topic=self._topic, error=_HICCUP) as has_failed:
            await self._meet(has_failed)
            supervisor.terminate()
            tree = supervisor.first if supervisor.instances else None
            end_s = run.recorder.now() + HICCUP_S
            while (
                tree
                and tree.exit_code is None
                and not tree.has_program_ended
                and run.recorder.now() < end_s
            ):
                await asyncio.sleep(0.02)
        return True

    # --- results that fail ---------------------------------------------------------------------

    async def _fail_produce(self, **action: Any) -> bool:
        nth = self._nth(len(self._baseline.results))
        with self._rule("Produce", topic=self._topic, nth=nth, **action) as has_fired:
            if not await self._meet(has_fired):
                return False
        await self._worked_off()
        return True

    async def _refuse_requests(self) -> bool:
        receiver = self._run.receiver
        assert receiver is not None
        refused = 0

        async def refuse_once() -> bool:
            nonlocal refused
            refused += 1
            receiver.intercept = None
            return False

        receiver.intercept = refuse_once
        has_fired = await self._meet(lambda: refused)
        await self._worked_off()
        return has_fired

    # --- groups --------------------------------------------------------------------------------

    async def _start_second(self) -> bool:
        """Start another instance, and write records while the group rebalances."""
        run, view = self._run, self._run.view
        members = len(view.members)
        joins: list[None] = []

        def joined() -> bool:
            joins.append(None)
            return False

        with ExitStack() as stack:
            stack.enter_context(self._rule("FindCoordinator", hold=True, when=joined))
            await run.supervisor.start()
            await run.until(
                lambda: joins or run.supervisor.instances < 2, run.around.start_timeout_s
            )
        run.recorder.add("rebalanced", text="a second instance joins the group")

        def is_over() -> bool:
            return len(view.members) > members or run.supervisor.instances < 2

        for _ in range(self._second):
            await run.feed.write(1)
            await run.until(is_over, 3.5 / self._second)
        await run.until(is_over, run.around.start_timeout_s)
        await self._worked_off()
        return len(view.members) > members

    async def _pause(self) -> bool:
        """Freeze the program in its work until the group has removed it and has gone on."""
        run, view, supervisor = self._run, self._run.view, self._run.supervisor
        if supervisor.is_ending:
            return False
        tree, members = supervisor.first, len(view.members)
        with self._at_step("received", lambda: None) as has_fired:
            await self._meet(has_fired)
        tree.pause()
        try:
            run.recorder.add("event", text="the program was paused until its session had ended")
            await supervisor.expire(connected=True)
            if not run.plan.is_single and not self._habits.in_memory:
                await supervisor.start()
                await run.until(
                    lambda: len(view.members) > members or supervisor.instances < 2,
                    run.around.start_timeout_s,
                )
                run.recorder.add("rebalanced", text="a second instance got the partitions")
                await run.until(
                    lambda: (
                        run.recorder.now() - view.active_s > 2 * WORK_S + self._habits.step_s
                    ),
                    ZOMBIE_S,
                )
        finally:
            tree.resume()
        run.recorder.add("event", text="the paused instance continued")
        members = len(view.members)
        await run.until(lambda: len(view.members) > members or tree.has_program_ended, ZOMBIE_S)
        view.note_activity()
        return True

    # --- brokers -------------------------------------------------------------------------------

    async def _lose_power(self) -> bool:
        """Let the leader of a partition with results lose power before its followers have them."""
        run, cluster, topic = self._run, self._run.cluster, self._topic
        assert topic is not None
        known = cluster._view.image().topics.get(topic)
        places = range(len(known.partitions) if known else 0)
        partition = next((n for n in places if cluster.leader(topic, n) not in (1, None)), None)
        if partition is None:
            return False
        leader = cluster.leader(topic, partition)
        cluster.isolate(leader)
        with self._rule(
            "Produce", topic=topic, partition=partition, broker=leader, delay=0.001, after=True
        ) as has_fired:
            is_met = await self._meet(has_fired)
            await run.until(lambda: False, WORK_S)
        await cluster.crash(leader, "power")
        run.recorder.add(
            "event", text=f"broker {leader}, the leader of {topic}-{partition}, lost power"
        )
        cluster.network.heal()
        await run.until(lambda: cluster.leader(topic, partition) not in (leader, None))
        run.recorder.add(
            "event", text=f"broker {cluster.leader(topic, partition)} became the leader"
        )
        await cluster.restart(leader)
        await cluster.wait_in_sync(timeout=run.around.timeout_s)
        run.view.note_activity()
        return is_met

    async def _restart_brokers(self) -> bool:
        """Shut each broker down in order and start it again, while the program works."""
        run, cluster = self._run, self._run.cluster
        if not self._has_input:
            with self._at_step("sent", lambda: None) as has_fired:
                await self._meet(has_fired)
        for broker in cluster.brokers:
            await run.feed.write(max(1, self._second // BROKERS), at_once=False)
            await cluster.stop(broker)
            await cluster.restart(broker)
            run.recorder.add("event", text=f"broker {broker} was shut down and started again")
            await cluster.wait_in_sync(timeout=run.around.timeout_s)
            run.view.note_activity()
            await run.until(lambda: False, WORK_S)
        return True

    # --- input ---------------------------------------------------------------------------------

    async def _abort_input(self) -> bool:
        await self._run.feed.write_aborted()
        await self._run.feed.write(self._second)
        return True

    async def _write_bad_record(self) -> bool:
        feed = self._run.feed
        if not feed.left:
            return False
        self._run.view.awaits_retries = False  # no retry can parse it
        await feed.write_bad(feed.left[0])
        await feed.write(self._second)
        await self._worked_off()
        return True

"""Injects a fault into one write of a backlog, and triggers the second event during the recovery."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack
from itertools import chain, repeat

from minikafka.check.episode import LARGE_BACKLOG
from minikafka.check.episodes.episode_choice import error_path_sinks
from minikafka.check.episodes.kafka_events import move_input_partition_leaders, reject_one_commit_during_block
from minikafka.check.episodes.stage import STALL_S, TIMER_S, WORK_S, EpisodeContext
from minikafka.check.process.sinks import Action, Sink, WriteFaultGate, apply_fault_rule_during_block
from minikafka.check.process.sqlite_sink import SqliteSink

HOLD_S = 1.5
"""How long a write is held for the program to commit it, besides its commit interval and its time
for a step. A correct program never commits it, so only time can end this wait. The time covers the
timers that are too quick for the run without faults to show.
"""
OUTAGE_S = 7.0
"""How long a store stays down, unless the program gives up earlier. This outlasts the 5 s for which
Python waits for the lock of SQLite, and three retries with a back-off of 1, 2 and 4 s.
"""
ERRORS_IN_SERIES = 20
"""Twice the ten attempts after which Spring skips a record. A series also ends after `OUTAGE_S`."""
STOP_HOLD_S = 8.0
"""How long writes are held after SIGTERM, in real time. Spring waits 10 s for its listeners, and a
hold of that length would make the verdict a matter of chance.
"""
EARLY_RECORD = 6
"""The record of a large backlog that a fault meets, so that most of the backlog is still to come."""
ROUND_TRIPS_MAX = 3
"""A record often takes several round trips: a check, a write and a commit. Later seeds with the
same fault begin at the later ones.
"""

_ACTIONS: Mapping[str, Action] = {
    "error": "error",
    "hold": "hold",
    "lose-response": "lose-response",
    "cut": "cut",
    "slow": "hold",
    "hold-response": "hold-response",
    "outage": "down",
}


async def inject_write_fault(stage: EpisodeContext) -> None:
    """Play an episode with a write fault, and add the faults that fired to its report."""
    count = 0
    if not stage.episode.is_generated or stage.episode.fate == "outage":
        count = await _inject_fault_for_retry_topic_record(stage)
    count = max(count, await _WriteFault(stage, stage.portions.backlog).inject_and_count_faults())
    stage.report.faults[:0] = stage.episode.fault_descriptions[:count]
    if count and stage.episode.position == "backlog":
        stage.report.faults.insert(count, LARGE_BACKLOG)


async def _inject_fault_for_retry_topic_record(stage: EpisodeContext) -> int:
    """Inject the fault for a single record that passes through a retry topic, if there is one.

    Otherwise the write that the fault meets never comes from the consumer of that topic.
    """
    run = stage.run
    names = [record.name for record in run.feed.left]
    names = names[: max(0, stage.records_available_for_fault - stage.portions.backlog)]
    detour = next(filter(stage.baseline.detours.__contains__, names), None)
    if detour is None:
        return 0
    await run.feed.write_next_records(names.index(detour))
    await stage.wait_until_idle()
    with ExitStack() as rules:
        if stage.usage.commit_s is not None:
            # Let the timer commit the input first. Otherwise a restart would repair any loss.
            topic = next(t for t in stage.baseline.intermediate_topics if t in stage.usage.written)
            late = {"delay": stage.usage.commit_s, "after": True, "times": 1}
            rules.enter_context(apply_fault_rule_during_block(run.cluster, "Produce", topic=topic, **late))
        count = await _WriteFault(stage, 1).inject_and_count_faults()
    await run.wait_until_fetching()
    stage.is_ended = False
    stage.has_fired = lambda: False
    await stage.wait_until_idle()
    # A crash at the next fault would repair the loss of a record whose commit is still due.
    await stage.wait_until(
        lambda: not run.progress.uncommitted_intermediate_topic_records(), 2 * (stage.usage.commit_s or 0)
    )
    stage.rule.ignore_records_written_so_far()
    return count


async def join_second_instance(stage: EpisodeContext) -> bool:
    """Let another instance join the group while the first one has a backlog."""
    run = stage.run
    members = len(run.view.members)
    await _start_second_instance(stage)
    stage.has_fired = lambda: True

    def has_joined_or_exited() -> bool:
        return len(run.view.members) > members or run.supervisor.instance_count < 2

    notices = run.view.rebalance_notices
    gate = WriteFaultGate(repeat("hold"), run.recorder)
    with ExitStack() as holds:
        # A lock would also stop the new instance, which may create its tables.
        sinks = list(stage.usage.writes_per_record)
        for name in sinks:
            holds.enter_context(run.sink_named(name).intercept_writes(gate))
        for _ in range(stage.portions.backlog):
            await run.feed.write_next_records(1)
            # The records span the heartbeat from which the old member learns of the rebalance.
            if not (has_joined_or_exited() or run.view.rebalance_notices > notices or stage.is_ended):
                await run.sleep(0.7 * TIMER_S / stage.portions.backlog)
        await stage.wait_until(has_joined_or_exited, WORK_S)
        await _release_held_writes(stage, gate)
    await stage.wait_until(has_joined_or_exited, run.context.start_timeout_s)
    await stage.wait_until_idle()
    return len(run.view.members) > members


async def _start_second_instance(stage: EpisodeContext) -> None:
    """Start another instance, and return when it is about to join the group."""
    run = stage.run
    with apply_fault_rule_during_block(run.cluster, "FindCoordinator", delay=0.001) as joins:
        await run.supervisor.start_instance()
        await run.wait_until(lambda: joins() or run.supervisor.instance_count < 2, run.context.start_timeout_s)
    run.recorder.add_step("rebalanced", text="a second instance joins the group")


async def _release_held_writes(stage: EpisodeContext, gate: WriteFaultGate) -> None:
    """Let the held writes go on, or discard them if their program was killed."""
    supervisor = stage.run.supervisor
    if stage.is_ended and stage.run.recorder.has_process_exited and supervisor.is_program_stopping_or_stopped:
        await supervisor.wait_until_exited()
    gate.let_writes_through(discard=stage.run.recorder.ends > gate.ends_before)
    stage.run.view.mark_program_active()


class _WriteFault:
    """A fault that hits a write, and the second event that follows it.

    Args:
        count: the number of records in the backlog.
    """

    def __init__(self, stage: EpisodeContext, count: int) -> None:
        assert stage.episode.sink is not None
        self._stage = stage
        self._run = stage.run
        self._episode = stage.episode
        self._count = count
        self._kind = stage.episode.sink.kind
        self._sink_name = stage.episode.sink.name
        self._sink = stage.run.sink_named(self._sink_name)
        self._exits = len(stage.run.supervisor.exits)
        self._members = len(stage.run.view.members)
        self._rows: list[str] = []
        self._is_backlog_written = False
        self._gate = WriteFaultGate(self._fault_actions_for_next_writes(), stage.run.recorder, self._read_result_texts)
        self._gate.skip = self._count_writes_before_fault()
        self._gate.counts_round_trips = not stage.episode.is_generated
        # A run without the kill shows whether the commit was ahead of the work. A result that is stored after the
        # program has given it up would suggest that.
        self._gate.discards_abandoned = not stage.episode.allows_confirming_kill
        if stage.episode.statement is not None:
            self._gate.statement_kind = stage.episode.statement.kind
        self._fallback_gate = WriteFaultGate(["error"], stage.run.recorder)
        self._fallback_gate.announcement = "the write of a dead letter or retry was refused"
        self._gate.announcement = self._describe_fault_start()

    def _fault_actions_for_next_writes(self) -> Iterable[Action]:
        """Return what happens to the write that the fault meets, and to the writes after it."""
        fate = self._episode.fate
        event = self._episode.event
        # Held writes have left the program, but a flush at its end must have something to do.
        waiting: Action = "delay" if event == "stop" else "hold"
        if fate == "hold":
            return repeat(waiting)
        if fate in ("outage", "hold-response"):
            return repeat(_ACTIONS[fate])
        if fate == "errors":  # each partition may have a worker of its own
            return repeat("error", ERRORS_IN_SERIES * max(1, len(self._stage.usage.located)))
        if event == "error":
            return (_ACTIONS[fate], "pass", "error")
        if event and event not in ("refuse-commit", "fallback-error") and fate != "slow":
            # The recovery lasts until the event.
            return chain([_ACTIONS[fate]], repeat(waiting))
        return (_ACTIONS[fate],)

    def _describe_fault_start(self) -> str:
        one = {"topic": "the writes to one broker", "sqlite": "each write in turn"}
        texts = {
            "hold": "began to hold all writes",
            "hold-response": "began to store writes without responding",
            "slow": f"began to hold {one.get(self._kind, 'one write')}",
        }
        text = texts.get(self._episode.fate)
        return f"{self._sink.name} {text}" if text else ""

    def _count_writes_before_fault(self) -> int:
        episode = self._episode
        if episode.statement is not None:
            return episode.statement.number
        if self._kind == "sqlite":
            return 0  # a lock cannot count writes
        if episode.is_generated:
            numbers = {"first": 1, "last": self._count, "backlog": EARLY_RECORD}
            records = numbers.get(episode.position, self._count // 2)
            # Of a record's writes, the last one is the likeliest to store the result.
            per_record = self._stage.usage.writes_per_record.get(self._sink_name, 1)
            return max(1, records) * per_record - 1
        if episode.first_fault_name in ("refuse", "http-503", "lose-response") and episode.fate != "outage":
            return self._stage.pick_random_write_to_fail() - 1
        is_counted = self._kind == "relay" and episode.fate != "lose-response"
        return episode.turn % ROUND_TRIPS_MAX if is_counted else 0

    async def _read_result_texts(self) -> list[str]:
        """Return the results. Dead letters and forwarded records show nothing about the sink."""
        results = self._run.results
        await results.refresh_from_sources()
        return sorted(result.text for result in self._stage.baseline.select_results_to_compare(results.results))

    async def inject_and_count_faults(self) -> int:
        """Write the backlog, and return how many of the episode's faults took place."""
        stage = self._stage
        gate = self._gate
        event = self._episode.event
        stage.has_fired = gate.has_fired
        if event == "rebalance" and not stage.usage.has_classic_group:
            await _start_second_instance(stage)
        if self._episode.position == "backlog" and self._kind != "sqlite":
            await self._build_up_backlog()
        with ExitStack() as rules:
            has_refused: Callable[[], bool] = bool
            if event == "refuse-commit":
                has_refused = rules.enter_context(reject_one_commit_during_block(stage, gate.has_fired))
            for sink in self._failing_fallback_sinks():
                rules.enter_context(sink.intercept_writes(self._fallback_gate))
            with self._sink.intercept_writes(gate):
                did_fire = await (
                    self._write_input_while_sqlite_is_locked()
                    if self._kind == "sqlite"
                    else self._write_input_until_fault_fires()
                )
                if not did_fire and (event != "stop" or self._episode.is_generated):
                    await _release_held_writes(stage, gate)
                    return 0
                has_followed = await self._inject_overlapping_fault()
                is_effective = await self._verify_no_results_bypass_sqlite_lock()
                await _release_held_writes(stage, gate)
            if event == "refuse-commit":
                has_followed = await stage.wait_until_idle(has_refused) or await stage.wait_until(
                    has_refused, stage.usage.commit_s or 0
                )
        if self._episode.fate == "outage":
            self._run.recorder.add_step("event", text=f"{self._sink.name} accepted writes again")
        if event != "stop" and (not is_effective or stage.report.not_covered):
            return 0
        if event and not self._episode.is_generated:
            return int(has_followed)  # its fate only prepares for the event
        return 2 if has_followed else 1

    def _failing_fallback_sinks(self) -> list[Sink]:
        if self._episode.event != "fallback-error":
            return []
        names = error_path_sinks(self._run.context.options, self._stage.baseline)
        return list(map(self._run.sink_named, names))

    async def _build_up_backlog(self) -> None:
        """Write the backlog while the writes wait, so that the client's queues fill up."""
        if "slow-result" not in self._run.context.options.faults:
            return
        gate = WriteFaultGate(repeat("hold"), self._run.recorder)
        gate.announcement = f"{self._sink.name} held all writes while a backlog built up"
        with self._sink.intercept_writes(gate):
            await self._run.feed.write_next_records(self._count)
            await self._hold_writes_until_idle()
            await _release_held_writes(self._stage, gate)
        self._is_backlog_written = True

    async def _hold_writes_until_idle(self) -> None:
        """Wait until the program is idle, but no longer than for a program that has stalled.

        A program that gives up each write after a timeout keeps committing, and would time out on its whole backlog.
        """
        stage = self._stage
        clock = self._run.clock
        end_s = clock.now() + STALL_S + 2 * stage.usage.step_s
        is_rerun = not self._episode.allows_confirming_kill  # the hold then ends where the kill ended it
        await stage.wait_until_idle(lambda: clock.now() > end_s or (is_rerun and stage.report.has_suspicion))

    async def _write_backlog(self) -> None:
        if self._episode.name == "kill-before-result":
            # A program that times out quickly would exit before its timer commits the held record.
            # This wait comes last, because locking a sink and reading it can take longer than the lead.
            await self._stage.wait_until_commit_is_due(2 * WORK_S)
        await self._run.feed.write_next_records(self._count)

    async def _write_input_until_fault_fires(self) -> bool:
        stage = self._stage
        gate = self._gate
        if not self._is_backlog_written:
            await self._write_backlog()
        if await stage.wait_until_idle(gate.has_fired):
            return True
        if (gate.skip or self._is_backlog_written) and self._episode.is_generated and not stage.is_ended:
            # The program has combined the backlog into fewer writes than expected.
            gate.skip = 0
            await self._run.feed.write_next_records(min(stage.portions.during, stage.records_available_for_fault))
            await stage.wait_until_idle(gate.has_fired)
        return await stage.wait_until(gate.has_fired, (stage.usage.commit_s or 0) + WORK_S)

    async def _inject_overlapping_fault(self) -> bool:
        """Trigger the second event while the write fault lasts, and return True if it occurred."""
        stage = self._stage
        episode = self._episode
        if episode.event == "kill":
            await self._hold_write_and_await_commit()
            await self._kill_program_if_allowed()
            return True
        if stage.is_ended and episode.event:
            return self._fallback_gate.has_fired()
        if episode.event == "stop":
            return await self._terminate_program()
        if episode.event == "rebalance":
            return await self._trigger_rebalance()
        if episode.event == "leader-change":
            return await move_input_partition_leaders(stage)
        await self._let_fault_take_effect()
        if episode.event == "fallback-error":
            return self._fallback_gate.has_fired()
        if episode.event == "error" and episode.fate != "slow":
            await stage.wait_until(  # the program may back off before its next write
                lambda: self._gate.count > 1 or not self._run.progress.records_lacking_results(), HOLD_S
            )
        return episode.event == "error" and self._gate.count > 1

    async def _let_fault_take_effect(self) -> None:
        """Keep the write fault up for as long as its fate requires."""
        episode = self._episode
        if episode.fate == "outage":
            await self._keep_sink_down_until_retries_end()
        elif episode.fate == "errors":
            await self._wait_until_program_gives_up(OUTAGE_S, lambda: self._gate.upcoming == "pass")
        elif episode.fate in ("hold", "hold-response"):
            await self._hold_writes_until_idle()
        else:
            await self._stage.wait_until_idle(lambda: episode.event == "error" and self._gate.count > 1)

    async def _kill_program_if_allowed(self) -> None:
        """Kill the program, or else note whether a kill could have lost a record."""
        stage = self._stage
        if self._episode.allows_confirming_kill:
            stage.kill_program()
        elif await stage.rule.has_commit_without_result():
            stage.report.has_suspicion = True

    async def _terminate_program(self) -> bool:
        """Send SIGTERM, and hold the writes until the program exits or its grace period is over."""
        run = self._run
        if run.supervisor.is_program_stopping_or_stopped or len(run.supervisor.exits) > self._exits:
            return False
        # One long wait is enough, so other episodes let a patient program finish sooner.
        delay_s = HOLD_S if self._episode.turn or self._episode.is_generated else STOP_HOLD_S
        run.extend_deadline(delay_s)
        self._stage.send_sigterm_to_program(delay_s)
        await run.supervisor.wait_until_exited(delay_s)
        return True

    async def _trigger_rebalance(self) -> bool:
        """Make the group rebalance, and keep the writes waiting while the program reacts."""
        run = self._run
        stage = self._stage
        if not stage.usage.has_classic_group:
            await stage.sleep(HOLD_S)
            await _release_held_writes(stage, self._gate)
            return await stage.wait_until(lambda: len(run.view.members) > self._members, TIMER_S)

        def record_rebalance() -> bool:
            run.recorder.add_step("rebalanced", text="the group began a rebalance")
            return True

        joins = run.view.joins
        # This is all that a member sees if another one joins and leaves at once.
        notice = {"error": "REBALANCE_IN_PROGRESS", "times": 1, "when": record_rebalance}
        with apply_fault_rule_during_block(run.cluster, "Heartbeat", **notice) as has_fired:
            if await stage.wait_until(has_fired, 0.7 * TIMER_S):
                await stage.sleep(WORK_S)
            await _release_held_writes(stage, self._gate)
            await stage.wait_until(has_fired, WORK_S)  # kafkajs sends heartbeats between records
        if has_fired():
            await stage.wait_until(lambda: run.view.joins > joins, TIMER_S)
        return has_fired()

    async def _hold_write_and_await_commit(self) -> None:
        """Give the program the time to commit a record whose write is held."""
        episode = self._episode
        usage = self._stage.usage
        is_slow = episode.fate == "slow"
        # A program that also commits by itself hides auto-commit from the runs without faults.
        may_hide_timer = usage.commits and not (is_slow or episode.turn or episode.is_generated)
        timer_s = usage.commit_s or (TIMER_S if may_hide_timer else 0.0)
        if is_slow:
            timer_s *= 2  # the first commit may stop at the slow record, and the next pass it
        if is_slow and isinstance(self._sink, SqliteSink):
            await self._allow_one_transaction_at_a_time(self._sink, max(WORK_S / 2, timer_s / self._count))
        else:
            await self._wait_until_program_gives_up(HOLD_S + timer_s + usage.step_s)

    async def _keep_sink_down_until_retries_end(self) -> None:
        """Keep the sink down until the program gives up a write, or for the time of an outage."""
        run = self._run
        stage = self._stage
        is_sqlite = self._kind == "sqlite"
        outage_s = OUTAGE_S + stage.usage.step_s
        if is_sqlite and run.context.options.is_fault_requested("store-down"):
            outage_s = max(outage_s, run.progress.unfinished_work_timeout_s)
        began_s = self._gate.met_s
        errors = run.error_line_count
        has_given_up = await self._wait_until_program_gives_up(outage_s)
        stage.report.outage = self._sink.name, run.recorder.now() - began_s, has_given_up
        if has_given_up and stage.baseline.can_detect_early_commits:
            # The rule's kill must come before the sink is back, unless the program has exited by itself.
            await stage.wait_until(lambda: len(run.supervisor.exits) > self._exits, WORK_S)
        if is_sqlite and not has_given_up and run.error_line_count == errors:
            stage.report.not_covered = (
                f"the program showed no error while SQLite was locked for {outage_s:.0f} s; "
                "shorten its busy timeout, or add --fault store-down for a longer lock"
            )

    async def _wait_until_program_gives_up(
        self, seconds: float, is_fault_over: Callable[[], bool] = lambda: False
    ) -> bool:
        """Return True once the program has ended, or has committed a record without its result."""
        run = self._run
        rule = self._stage.rule
        run.extend_deadline(seconds)
        end_s = run.clock.now() + seconds
        # Without ids, the records before the position cannot be told from the blocked ones.
        can_tell = self._stage.baseline.compare == "ids" or self._episode.position == "first"

        def has_program_exited() -> bool:
            return self._stage.is_ended or len(run.supervisor.exits) > self._exits

        while not is_fault_over() and await run.wait_until(
            lambda: is_fault_over() or has_program_exited() or (can_tell and rule.committed_records_lacking_results()),
            end_s - run.clock.now(),
        ):
            if has_program_exited() or await rule.has_commit_without_result():
                return True
        return False

    # --- SQLite, whose lock shows no write ---------------------------------------------------------

    async def _write_input_while_sqlite_is_locked(self) -> bool:
        """Lock SQLite and write the backlog. Return True if the lock blocks the program's results."""
        run = self._run
        assert isinstance(self._sink, SqliteSink)
        if not await run.wait_until(self._sink.try_lock, OUTAGE_S):
            return False
        self._gate.take_action_for_next_write()
        if self._episode.fate == "outage":
            run.recorder.add_step("failed", text=f"{self._sink.name} was locked")
        self._rows = await self._read_result_texts()
        began_s = run.recorder.now()
        await self._write_backlog()
        await self._stage.wait_until_idle(lambda: run.results.delivered_s > began_s)
        await self._stage.sleep(WORK_S)
        is_delivered = run.results.delivered_s > began_s or not self._stage.has_input
        return is_delivered and await self._verify_no_results_bypass_sqlite_lock()

    async def _verify_no_results_bypass_sqlite_lock(self) -> bool:
        """Return False if results appear despite the SQLite lock, so they are stored elsewhere."""
        is_locked = self._kind == "sqlite" and not self._gate.is_open
        if is_locked and await self._read_result_texts() != self._rows:
            why = "results appeared while the SQLite files in {dir} were locked"
            self._stage.report.not_covered = why
            return False
        return True

    async def _allow_one_transaction_at_a_time(self, sink: SqliteSink, gap_s: float) -> None:
        """Let one transaction pass at a time, until a kill could lose a record.

        SQLite cannot hold one thread, but gives its lock to the waiting threads in any order. A
        transaction that stores no result may have marked a record as done.
        """
        for _ in range(self._count):
            if await self._wait_until_program_gives_up(gap_s) or self._run.progress.has_all_results:
                return
            before = self._rows
            has_passed = sink.allow_one_transaction()
            self._rows = await self._read_result_texts()
            if has_passed and before == self._rows:
                return

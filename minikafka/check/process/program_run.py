"""One run of a program: a cluster, input records, episodes, and what became of the records."""

import asyncio
import math
from collections import defaultdict, deque
from collections.abc import Callable, Sequence

from minikafka.check.check_impossible import CheckImpossible, TopicsMissing
from minikafka.check.input.input_records import CheckInput, find_record_ids
from minikafka.check.observation.application_run import KafkaUsage, PlayedEpisode, Position, RunStep
from minikafka.check.observation.loop_watch import LoopWatch
from minikafka.check.observation.observed_run import EndlessLoop, ObservedRun
from minikafka.check.observation.results import (
    LOGS,
    STDERR,
    STDOUT,
    AppResult,
    LogResults,
    ResultDecoder,
    ResultSource,
    TopicResults,
    is_internal_topic,
    list_vanished_offsets,
)
from minikafka.check.process.broker_view import start_recording_requests
from minikafka.check.process.keyed_rows import KeptRows, KeyedFeed
from minikafka.check.process.program_feed import ProgramFeed
from minikafka.check.process.program_supervisor import ProgramSupervisor
from minikafka.check.process.request_feed import RequestFeed
from minikafka.check.process.result_sources import CommandResults, HttpReceiver
from minikafka.check.process.run_context import RunContext
from minikafka.check.process.run_plan import RunPlan
from minikafka.check.process.run_progress import RunProgress
from minikafka.check.process.run_results import RunResults
from minikafka.check.process.sinks import Sink, TopicSink
from minikafka.check.process.sqlite_sink import SQLITE, SqliteSink
from minikafka.check.process.start_failures import build_program_crash_error, error_if_start_timed_out
from minikafka.cluster.internals import record_cache_of
from minikafka.core.base.addresses import parse_host_port, without_protocol
from minikafka.core.base.words import format_list
from minikafka.harness.record_reader import InputRecord

POLL_S = 0.02
QUIET_POLL_S = 0.06
"""The time between two polls of a program that has been silent for longer than `HURRY_S`."""
LOCATE_S = 2.0
"""The time in which a program that reads some input partitions must begin to read the others."""
MISSING_S = 1.0
"""The time in which a program must create a topic that it asked for."""
HURRY_S = 0.2
FRUITLESS_EXITS_MAX = 3
"""A program is in a crash loop if it ends this many times without progress."""


class ProgramRun:
    """One run of a program. A player feeds it and causes its faults, and the run keeps it running.

    Attributes:
        has_given_up: True if the program has ended and is not started again, or is in an endless loop.
        before: the results that existed before the first input record.
        owners: the record after which each result appeared, if that is known.
        episode: the one that is being played; None in a run without faults.
        played: the reports of the episodes that have begun.
    """

    def __init__(
        self, context: RunContext, check_input: CheckInput, records: Sequence[InputRecord], plan: RunPlan
    ) -> None:
        options = context.options
        self.context = context
        self.cluster = context.cluster
        self.plan = plan
        self.recorder, self.view = start_recording_requests(self.cluster, check_input.topics)
        recorder = self.recorder
        recorder.on_step.append(self._on_step_recorded)
        self._topics = list(check_input.topics)
        self._partitions = check_input.partitions
        self.supervisor = ProgramSupervisor(context, recorder, self.view, self._partitions, self._on_output_line)
        self.clock = self.supervisor.clock
        self._loop_watch = LoopWatch(self.cluster, recorder, self.clock.now)
        self._loop: EndlessLoop | None = None
        self._sqlite = SqliteSink(context.values["dir"])
        values = [record.value or b"" for record in check_input.records]
        self._logs = {1: LogResults(STDOUT, values), 2: LogResults(STDERR, values)}
        self._decoder = ResultDecoder(context.registry)
        self.receiver = None if options.receiver_port is None else HttpReceiver(recorder)
        self._command = None if (command := options.results_command) is None else CommandResults(context, command)
        self._rows: ResultSource | None = self._command
        self.feed = self._create_feed(records, len(check_input.records))
        self.results = RunResults(
            self._result_sources(),
            recorder,
            self.view,
            self._topics,
            plan.baseline,
            LOGS.get(options.results_stream_name or ""),
        )
        self.progress = RunProgress(
            recorder,
            self.view,
            self.results,
            plan.baseline,
            context.timeout_s,
            self.clock,
            options.late or 0,
            is_shared=plan.is_shared,
        )
        self._limit_s = _run_time_limit_s(context, plan)
        self._start_limit_s = context.start_timeout_s
        self._exits: list[tuple[int, ...]] = []
        self._hurried_s = 0.0
        self._ends_when_idle = False
        self._stored: set[Position] = set()
        self._uncommitted: dict[tuple[str, int], deque[int]] = defaultdict(deque)
        self.has_given_up = False
        self.before: list[AppResult] = []
        self.owners: list[tuple[str, AppResult]] = []
        self.episode = next(iter(plan.episodes), None)
        self.played: list[PlayedEpisode] = []

    def _create_feed(self, records: Sequence[InputRecord], judged_count: int) -> ProgramFeed:
        judged = records[:judged_count]
        baseline = self.plan.baseline
        if self.context.options.request is not None:
            return RequestFeed(self.context, self.recorder, judged)
        if baseline is None or not baseline.row_keys or self._command is None:
            return ProgramFeed(self.cluster, self.recorder, judged, records[judged_count:])
        self._rows = KeptRows(self._command, baseline)
        return KeyedFeed(self.cluster, self.recorder, judged, baseline, self._rows, self._read_finished_records)

    async def _read_finished_records(self) -> set[str]:
        """Return the records that have the same results as without faults."""
        written = set(self.recorder.inputs)
        if self.episode is None:
            return written
        await self.results.refresh_from_sources()
        if self._command is not None and self._command.failure:
            return set()
        progress = self.progress
        return written - {*progress.records_lacking_results(), *progress.records_with_changed_values()}

    def _result_sources(self) -> list[ResultSource]:
        baseline = self.plan.baseline
        outputs = self.context.options.output

        def result_topics() -> list[str]:
            return list(dict.fromkeys([*outputs, *self.recorder.usage.written]))

        logs = [log for log in self._logs.values() if not baseline or log.sink in baseline.sinks]
        others = [source for source in (self.receiver, self._rows) if source is not None]
        return [TopicResults(self.cluster, result_topics, self._decoder), *logs, *others]

    def _on_output_line(self, fd: int, line: str) -> None:
        result = self._logs[fd].add_line(line)
        baseline = self.plan.baseline
        if result is None:
            return
        if baseline is None:
            is_result = bool(find_record_ids(self._topics, line))
        else:
            is_result = result.sink in baseline.sinks and bool(baseline.record_ids_of(result))
        if is_result:
            self.recorder.add_sent_result(result.sink, result)

    def _on_step_recorded(self, step: RunStep) -> None:
        """Note the steps that concern the check's input; a program may also feed itself."""
        if step.kind == "answered":
            self.results.delivered_s = step.at_s
            self.view.mark_program_active()
        if step.position is None or step.kind not in ("stored", "received", "committed"):
            return
        uncommitted = self._uncommitted[step.position[:2]]
        if step.kind == "stored":
            self._stored.add(step.position)
            uncommitted.append(step.position.offset)
        if step.kind == "committed":
            if not uncommitted or uncommitted[0] >= step.position.offset:
                return
            while uncommitted and uncommitted[0] < step.position.offset:
                uncommitted.popleft()
        elif step.position in self._stored:
            self.results.delivered_s = step.at_s
        else:
            return
        self.view.mark_program_active()

    @property
    def _committed_count(self) -> int:
        """The number of input records that any commit has passed."""
        return len(self._stored) - sum(map(len, self._uncommitted.values()))

    # --- for episodes --------------------------------------------------------------------------

    @property
    def is_idle(self) -> bool:
        """True if the program exits when it has no input, and its last launch made no progress."""
        exits = self._exits
        return self._ends_when_idle and exits[-2:] == exits[-1:] * 2 and exits[-1][0] == len(self.recorder.inputs)

    def extend_deadline(self, seconds: float) -> None:
        """Extend the run's deadline, to allow for time in which the program cannot work."""
        self._limit_s += seconds

    @property
    def error_line_count(self) -> int:
        """The number of lines in which the program has reported an error."""
        return sum(log.errors for log in self._logs.values())

    def sink_named(self, name: str) -> Sink:
        """Return the sink with the name that an `Episode` has."""
        stores = (self.receiver, self._sqlite, *self.context.relays.values())
        named = (store for store in stores if store is not None and store.name == name)
        return next(named, None) or TopicSink(self.cluster, name)

    async def start(self) -> None:
        """Start the program, and wait until it fetches its input partitions.

        A consumer with `auto.offset.reset=latest` would miss earlier records.
        """
        record_cache_of(self.cluster).begin_caching()  # the run reads its results until the cluster is closed
        for relay in self.context.relays.values():
            relay.names_record = lambda data: find_record_ids(self._topics, data.decode("latin-1"))
            relay.has_input = lambda: self.feed.latest or self.recorder.inputs or not self.feed.left
            if self.plan.baseline is not None:
                relay.relevance = self.plan.baseline.usage.relevance.get(relay.name, relay.relevance)
        if self._partitions:
            await self.supervisor.start_instance()
            await self.wait_until_fetching()
        await self.results.refresh_from_sources()
        self.before = list(self.results.results)

    async def wait_until(self, condition: Callable[[], object], seconds: float = float("inf")) -> bool:
        """Keep the program running until a condition holds; return False if the time is over.

        The seconds are those of `clock`, so a busy machine makes the wait longer.

        Raises:
            CheckImpossible: the program fails, or the run has reached its deadline.
        """
        end_s = self.clock.now() + seconds
        while not condition():
            if self.clock.now() >= end_s or self.has_given_up:
                return False
            is_quiet = self.recorder.now() - self.view.active_s > HURRY_S
            await asyncio.sleep(QUIET_POLL_S if is_quiet else POLL_S)
            if not condition():
                await self._supervise_program_and_poll_results()
        return True

    async def sleep(self, seconds: float) -> None:
        """Keep the program running for some real time."""
        end_s = self.recorder.now() + seconds
        while (left_s := end_s - self.recorder.now()) > 0 and not self.has_given_up:
            await asyncio.sleep(min(POLL_S, left_s))
            await self._supervise_program_and_poll_results()

    async def wait_until_fetching(self) -> None:
        """Wait until the running process fetches the input partitions."""
        baseline = self.plan.baseline
        view = self.view
        wanted = set(self._partitions if baseline is None else baseline.usage.located)
        if wanted:
            await self.wait_until(
                lambda: self._ends_when_idle or (not self.supervisor.is_program_stopping_or_stopped and view.located)
            )
        if wanted and not self._ends_when_idle:
            await self.wait_until(
                lambda: wanted <= view.located or self.clock.seconds_since(view.active_s) > LOCATE_S,
                self.context.start_timeout_s,
            )

    async def stop_when_idle_and_collect_results(self) -> ObservedRun:
        """Wait until the program does nothing more, end it, and return what was observed."""
        await self.wait_until(self.has_idle_timeout_expired)
        may_flush_at_exit = True
        if self.episode is not None and self.progress.may_missing_results_still_arrive and not self.has_given_up:
            # A member that has died may still have partitions, or a batch may be incomplete.
            await self.supervisor.expire_group_sessions()
            if self.plan.baseline is not None and self.plan.baseline.compare == "ids":
                has_filled = await self.feed.write_batch_filler_records()
                # With a full batch, only a stalled program needs SIGTERM to write it, and that would hide the stall.
                may_flush_at_exit = not has_filled or self.plan.baseline.usage.flushes_at_exit
            self.view.mark_program_active()
            await self.wait_until(self.has_idle_timeout_expired)
        await self._wait_for_slow_run_without_faults()
        await self._wait_for_retries()
        await self._wait_for_outbox_records()
        usage = self.recorder.usage
        sinks = self._record_used_files_and_servers(usage) if self.plan.baseline is None else []
        await self._read_results_before_exit()
        lacking = len(self.progress.records_lacking_results())
        await self.supervisor.stop_all(graceful=may_flush_at_exit and not self.progress.has_all_results)
        # Until a transaction has ended, only its timeout (60 s by default) reveals it.
        if usage.transactional or self.view.timeout_s > 60:
            await self.supervisor.expire_group_sessions()  # an open transaction hides later results
        await self._read_results_after_exit(usage)
        usage.flushes_at_exit = len(self.progress.records_lacking_results()) < lacking
        run = await self.recorder.build_observed_run(self.results.results, self._decoder)
        usage.step_s = self.results.step_s
        run.before = self.before
        run.owners = self.owners
        run.episodes = self.played
        run.overwrites = self.results.overwrites
        run.sinks = sinks
        run.output = self.supervisor.recent_output_lines()
        run.unreached = self.progress.first_unfinished_record()
        run.is_unsure = self.progress.may_missing_results_still_arrive and self._loop is None
        run.errors = self.error_line_count
        run.vanished = list_vanished_offsets(self.cluster)
        run.loop = self._loop
        return run

    async def close(self) -> None:
        """Kill the program, and close the feed, the result reader and the HTTP receiver."""
        await self.supervisor.stop_all()
        await self.feed.close()
        await self.results.close()
        if self.receiver is not None:
            await self.receiver.stop()

    # --- keeping the program running -----------------------------------------------------------

    async def _supervise_program_and_poll_results(self) -> None:
        supervisor = self.supervisor
        view = self.view
        now_s = self.recorder.now()
        await supervisor.remove_exited_instances()
        missing = [name for name, at_s in view.missing.items() if now_s - at_s > MISSING_S or supervisor.exits]
        if missing and self.plan.baseline is None and not set(missing) <= set(self.plan.topics):
            raise TopicsMissing(missing)
        if not supervisor.instance_count and self._should_restart_program():
            if not supervisor.exits:
                self._start_limit_s += self.context.start_timeout_s
            await supervisor.start_instance()
        if (
            self._partitions
            and not view.located
            and (failure := error_if_start_timed_out(self.context, supervisor, view))
        ):
            raise failure
        if isinstance(self.feed, RequestFeed):
            self._check_program_accepts_http_input(self.feed)
        self._enforce_deadline()
        if view.located or self._ends_when_idle or not self._partitions:
            self.results.refresh_in_background_if_due()
        await self._end_waiting_fetch_early(now_s)

    def _enforce_deadline(self) -> None:
        """End a run that is overdue, unless it is about to end with a finding."""
        progress = self.progress
        context = self.context
        has_progressed = progress.track_progress(self._committed_count)
        is_overdue = self.clock.now() > self._start_limit_s + self._limit_s or self._has_timed_out()
        # During an episode, a fault may be what makes the program try again.
        is_stuck = self._loop_watch.seconds_without_progress > progress.unfinished_work_timeout_s
        if is_stuck and (is_overdue or not self.results.may_be_blocked) and self._loop is None:
            self._loop = self._loop_watch.find_loop(self.results.results)
            self.has_given_up |= self._loop is not None
        if self._loop is not None or not is_overdue:
            return
        is_hopeless = progress.has_stalled and (
            self.episode is None or progress.stalled_s > self._limit_s + context.start_timeout_s
        )
        if has_progressed:
            raise CheckImpossible(self._explain_unfinished_work(), self.supervisor.recent_output_lines())
        if is_hopeless:
            raise CheckImpossible(
                f"the program has had no new result or commit for {progress.stalled_s:.0f} s: "
                "look for an endless retry or wait in its last output",
                self.supervisor.recent_output_lines(),
            )

    def _explain_unfinished_work(self) -> str:
        """Return why a program that makes progress has not finished in time, and the fix."""
        problem = f"the program is still at work after {self.context.timeout_s:g} s"
        looped = [topic for topic in self._topics if self.view.produced[topic]]
        if looped and self.progress.first_unfinished_record() is None:
            return (
                f"{problem}, because it keeps writing to its own input, {format_list(looped)}: "
                "use --input to give it records that it does not pass on endlessly"
            )
        return f"{problem}: raise --timeout, or give it fewer records with --records"

    def _check_program_accepts_http_input(self, feed: RequestFeed) -> None:
        """Refuse a program that accepts no request without faults."""
        is_late = self.clock.seconds_since(self.supervisor.started_s) > self.context.start_timeout_s
        is_over = is_late or not (feed.left or feed.has_records_in_flight)
        if is_over and self.episode is None and not self.recorder.inputs:
            raise CheckImpossible(
                f"the program accepted no request; the last one {feed.last_failure or 'got no response'}: "
                "correct --request, --header or --input, and give the program its {free_port}",
                self.supervisor.recent_output_lines(),
            )

    def _has_timed_out(self) -> bool:
        """Return True if the running process has worked for longer than `--timeout`."""
        stored = next((step.at_s for step in self.recorder.steps if step.kind == "stored"), None)
        if self._partitions and (stored is None or not self.view.located):
            return False
        return self.clock.seconds_since(max(stored or 0.0, self.supervisor.started_s)) > self._limit_s

    def _should_restart_program(self) -> bool:
        """Return True if the program, which has ended, is to be started again.

        Raises:
            CheckImpossible: it is in a crash loop.
        """
        exits = self.supervisor.exits
        recorder = self.recorder
        if len(exits) == len(self._exits):
            return True  # the check has ended it
        progress = (len(recorder.inputs), self._committed_count, len(self.progress.records_lacking_results()))
        # A program that exits at each failed write is not in a crash loop.
        self._exits.append((*progress, recorder.disturbed_writes if exits[-1] else 0))
        is_loop = self._exits[-FRUITLESS_EXITS_MAX:] == self._exits[-1:] * FRUITLESS_EXITS_MAX
        if self._partitions and not exits[-1] and self.view.connected_s is not None:
            # It ends when it has no input left. It has finished if a whole start found none.
            self._ends_when_idle = True
            self.has_given_up = not self.feed.left and self.is_idle
            return not self.has_given_up
        is_calm = self.episode is None
        if is_calm and (sum(map(bool, exits)) > 1 or (self._partitions and not recorder.inputs)):
            raise build_program_crash_error(self.context, self.supervisor, self.view, has_input=bool(recorder.inputs))
        if is_loop and exits[-1] and self.episode is not None and self.episode.first_fault_name != "bad-record":
            raise CheckImpossible(
                f"after {self.episode.description}, the program ends with exit code {exits[-1]} at "
                f"each start: correct that, or add --skip-fault {self.episode.first_fault_name}",
                self.supervisor.recent_output_lines(),
            )
        self.has_given_up = is_loop or not (exits[-1] or self._partitions)
        return not self.has_given_up

    async def _end_waiting_fetch_early(self, now_s: float) -> None:
        """End a fetch that waits for more data, which takes 10 s with the defaults of kafka-go."""
        known = [source.usage for source in (self.recorder, self.plan.baseline) if source]
        wait_s = max(usage.fetch_wait_s for usage in known)
        is_due = now_s - max(self.view.active_s, self._hurried_s) > HURRY_S
        if wait_s and is_due and self.view.located and not self.progress.has_fetched_all_input:
            self._hurried_s = now_s
            if not any(usage.transactional for usage in known):
                await self.cluster.clock.advance(wait_s)

    # --- the end -------------------------------------------------------------------------------

    async def _wait_for_slow_run_without_faults(self) -> None:
        """Wait for a program that is behind its first run, and has not committed all its input."""
        baseline = self.plan.baseline
        progress = self.progress
        if baseline is None or self.episode is not None:
            return

        def is_behind() -> bool:
            if progress.is_all_input_committed or not progress.records_lacking_results():
                return False
            # A program that writes only full batches leaves other records over in each run, but not more.
            count = len(baseline.select_results_to_compare(self.results.results))
            return baseline.compare != "ids" or count < len(baseline.results)

        if is_behind():
            self.extend_deadline(progress.unfinished_work_timeout_s)
            await self.wait_until(lambda: not is_behind() or progress.has_stalled)
            await self.wait_until(self.has_idle_timeout_expired)

    async def _wait_for_retries(self) -> None:
        """Wait for a silent program that has not given its records up, as in a long back-off."""
        progress = self.progress
        if self.episode is not None and self.view.awaits_retries and progress.has_uncommitted_work:
            self.extend_deadline(progress.unfinished_work_timeout_s)
            await self.wait_until(lambda: not progress.has_uncommitted_work or progress.has_stalled)
            await self.wait_until(self.has_idle_timeout_expired)

    async def _wait_for_outbox_records(self) -> None:
        """Wait for records that the program has saved in its own database, as an inbox or outbox does."""
        baseline = self.plan.baseline
        progress = self.progress
        if baseline is None or self.episode is None or not progress.records_lacking_results():
            return
        saved = set(find_record_ids(self._topics, self._sqlite.dump_databases()))
        if not self.context.options.late:  # otherwise the run has waited already
            self.extend_deadline(progress.unfinished_work_timeout_s)
            await self.wait_until(
                lambda: saved.isdisjoint(progress.records_lacking_results()), progress.unfinished_work_timeout_s
            )
        for name in filter(saved.__contains__, progress.records_lacking_results()):
            self.recorder.add_step("saved", (name,), text=f"{progress.unfinished_work_timeout_s:g}")

    def has_idle_timeout_expired(self) -> bool:
        """Return True if the program has been silent or stalled for so long that nothing more will come."""
        if self.feed.has_records_in_flight:
            return False
        is_reading = not self.supervisor.is_program_stopping_or_stopped and (self.view.located or not self._partitions)
        if not self._partitions and self.view.connected_s is None:
            is_late = self.progress.program_idle_s > self.context.start_timeout_s
            return is_late and self.plan.baseline is not None
        limit_s = self.progress.idle_timeout_s() * self.plan.wait_factor
        has_stalled = self.episode is not None and self.progress.has_stalled
        return bool(is_reading) and (has_stalled or self.progress.program_idle_s > limit_s)

    def _record_used_files_and_servers(self, usage: KafkaUsage) -> list[str]:
        """Add what the processes show to the usage; return the files and servers that they use."""
        usage.located = sorted(self.view.ever_located)
        relays = [relay for relay in dict.fromkeys(self.context.relays.values()) if relay.is_used]
        usage.stores = [relay.name for relay in relays]
        if self._sqlite.find_database_files():
            usage.stores.append(SQLITE)
        usage.known_protocols = [relay.name for relay in relays if relay.knows_protocol]
        writes = {topic: self.view.produced[topic] for topic in usage.written if not is_internal_topic(topic)}
        writes |= {sink.name: sink.writes for sink in (self.receiver, *relays) if sink}
        records = len(self.recorder.inputs) or math.inf
        usage.writes_per_record = {name: max(1, round(n / records)) for name, n in writes.items()}
        usage.relevance = {relay.name: int(relay.relevance) for relay in relays}
        if count := len(self.recorder.inputs):
            usage.statements = {relay.name: relay.statements_per_record(count) for relay in relays}
        usage.keeps_files = bool(self.context.files_created_by_program())
        committed = {partition[0] for partition, offset in self.view.group_offsets.items() if offset >= 0}
        usage.changelogs = [
            topic
            for topic in usage.written
            if topic not in committed
            and (topic in usage.fetched or (is_internal_topic(topic) and "changelog" in topic))
        ]
        if not self.supervisor.instance_count:
            return []
        tree = self.supervisor.oldest_instance
        usage.serves_requests = not self.recorder.inputs and tree.has_accepted_connections()
        # By the real clock, a program would look lighter on a busier machine, and get more runs.
        usage.load = tree.cpu_time_s() / max(self.clock.now(), 1e-3)
        urls = (self.context.values.get(name, "") for name in ("registry", "http"))
        ports = [*self.context.ports, *(parse_host_port(without_protocol(url))[1] for url in urls if url)]
        ports += [relay.port for relay in self.context.relays.values()]
        usage.servers = list(dict.fromkeys(tree.external_server_addresses(ports)))
        return [*dict.fromkeys(tree.written_file_names()), *usage.servers, *(relay.name for relay in relays)]

    async def _read_results_before_exit(self) -> None:
        """Read the results while the program runs, because it may serve them itself."""
        await self.results.close()
        if self._command is not None and (
            self._command.failure or self.has_given_up or not self.progress.has_all_results
        ):
            await self.results.refresh_from_sources()
            if self._command.failure is not None and not self.has_given_up:
                raise self._command.failure

    async def _read_results_after_exit(self, usage: KafkaUsage) -> None:
        baseline = self.plan.baseline
        if self._command is not None and baseline is not None and self.progress.has_all_results:
            return
        await self.results.refresh_from_sources()
        usage.in_memory = self._command is not None and self._command.failure is not None


def _run_time_limit_s(context: RunContext, plan: RunPlan) -> float:
    """Return the time for the work of a run, with the waits that the check itself adds.

    An episode waits for a step or a commit of the program in each of its four portions, and the end of the run
    can wait twice for a late result.
    """
    usage = KafkaUsage() if plan.baseline is None or not plan.episodes else plan.baseline.usage
    waits_s = 4 * (usage.step_s + (usage.commit_s or 0)) + 2 * (context.options.late or 0)
    return context.timeout_s + waits_s

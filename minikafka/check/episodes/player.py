"""Plays the episodes of a run, one after the other, for as long as the program recovers."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from functools import partial

from minikafka.check.episodes import kafka_events, process_events
from minikafka.check.episodes.stage import EpisodeContext
from minikafka.check.episodes.write_faults import inject_write_fault, join_second_instance
from minikafka.check.observation.application_run import CONFIRMING_KILL
from minikafka.check.process.calm_feed import FEED_S, write_input_gradually
from minikafka.check.process.program_engines import cancel_and_wait
from minikafka.check.process.program_run import ProgramRun

EVENTS: Mapping[str, Callable[[EpisodeContext], Awaitable[bool]]] = {
    "kill-before-fetch": process_events.kill_program_before_fetch,
    "kill-after-fetch": process_events.kill_program_after_fetch,
    "kill-after-result": process_events.kill_program_after_result,
    "kill-before-commit": partial(process_events.kill_program_at_commit, after_request_applied=False),
    "kill-after-commit": partial(process_events.kill_program_at_commit, after_request_applied=True),
    "steady-input": process_events.write_input_during_commits,
    "stop": process_events.send_sigterm_while_processing,
    "lost-disk": process_events.kill_and_delete_program_files,
    "pause": process_events.pause_program_until_session_expires,
    "second-instance": join_second_instance,
    "rebalance-after-fetch": kafka_events.rebalance_after_fetch,
    "refuse-commit": kafka_events.inject_commit_rejection,
    "slow-coordinator": kafka_events.restart_with_slow_coordinator,
    "power": kafka_events.cut_power_of_leader,
    "rolling-restart": kafka_events.restart_brokers,
    "abort-input": kafka_events.write_aborted_record,
    "bad-record": kafka_events.write_unparsable_input_record,
}
"""The episodes without a fate. Each function writes the backlog, and returns True if its fault took
place.
"""


class EpisodePlayer:
    """Plays the episodes of one run, and adds a report of each to `run.played`."""

    def __init__(self, run: ProgramRun) -> None:
        self._run = run
        self._survived_fates: set[str] = set()

    async def run_planned_episodes(self) -> None:
        """Play episodes until one leaves a result missing or changed, or the input is used up."""
        run = self._run
        waiting = list(run.plan.episodes)
        while waiting:
            run.episode = waiting[0]
            stage = EpisodeContext(run, waiting[0], len(waiting))
            needs_all_input = stage.episode.position == "backlog"
            if run.played and (needs_all_input or len(run.feed.left) < stage.portions.total):
                break
            run.played.append(stage.report)
            await self._inject_episode_faults(stage)
            if not run.plan.is_shared or not await self._wait_for_program_to_recover(stage):
                break
            run.extend_deadline(run.clock.seconds_since(stage.report.began_s))
            if stage.report.faults != [CONFIRMING_KILL] or not stage.episode.fate:
                waiting.pop(0)  # otherwise the kill came before the fault, which is still due
            else:
                stage.report.is_complete = False
        if run.plan.uses_all_input and not waiting and run.feed.left:
            await run.feed.write_next_records(len(run.feed.left))
            run.progress.canaries = run.feed.latest
        run.feed.reserve_unwritten_input_as_filler()

    async def _inject_episode_faults(self, stage: EpisodeContext) -> None:
        run = self._run
        episode = stage.episode
        if stage.portions.before:
            await write_input_gradually(run, stage.portions.before, FEED_S / 3)
            await stage.wait_until_idle()
            stage.rule.ignore_records_written_so_far()
        earlier = len(run.recorder.inputs)
        run.results.may_be_blocked = True
        watching = asyncio.create_task(self._kill_program_on_early_commit(stage))
        try:
            if episode.fate:
                await inject_write_fault(stage)
            elif await EVENTS[episode.event](stage):
                stage.report.faults.insert(0, episode.description)
            if stage.baseline.row_keys:
                await stage.wait_until_idle()  # until then, the backlog occupies the keys
            await run.feed.write_next_records(stage.portions.during, as_batches=False)
            if not watching.done():
                await stage.wait_until_idle(lambda: not run.progress.records_lacking_results())
            if watching.done():
                watching.result()
        finally:
            run.results.may_be_blocked = False
            await cancel_and_wait([watching])
        has_fired = any(fault != CONFIRMING_KILL for fault in stage.report.faults)
        stage.report.has_failed_write = episode.disturbs_a_write and has_fired
        if met := list(run.recorder.inputs)[earlier:]:
            stage.report.can_show_loss = any(map(stage.baseline.would_show_loss_of, met))
        stage.report.output = stage.report.output or run.supervisor.recent_output_lines()
        await process_events.stop_second_instance(stage)
        await self._write_records_after_fault(stage)

    async def _write_records_after_fault(self, stage: EpisodeContext) -> None:
        """Write the records that show whether the program has gone on."""
        run = self._run
        await run.wait_until_fetching()
        run.progress.restart_stall_time()
        count = stage.portions.during if run.plan.is_shared else len(run.feed.left)
        await run.feed.write_next_records(count, as_batches=False)
        run.progress.canaries = run.feed.latest

    async def _kill_program_on_early_commit(self, stage: EpisodeContext) -> None:
        """Kill the program at a commit that breaks the rule, to see whether the record is lost."""
        episode = stage.episode
        if not stage.baseline.can_detect_early_commits or episode.first_fault_name == "stop":
            return  # a kill would take the place of SIGTERM
        if episode.first_fault_name == "bad-record":
            return  # a kill would make discarded records look like an early commit

        def active_write_fault() -> str:
            return episode.fate if stage.has_fired() else ""

        def should_check_commits() -> bool:
            # The fault of a seed keeps its moment, and a run of its own has no second chance.
            can_repeat = self._run.plan.is_shared and episode.position != "backlog"
            is_due = stage.has_fired() or (episode.is_generated and can_repeat)
            # A program with an outbox breaks the rule at each commit. One kill for each fate
            # is enough to show that it does no harm.
            is_open = active_write_fault() not in self._survived_fates
            return is_due and is_open and not stage.is_ended

        def confirm_loss_by_kill() -> None:
            self._survived_fates.add(active_write_fault())  # the run ends if it does not survive
            if episode.event == "kill" and episode.allows_confirming_kill and stage.has_fired():
                stage.kill_program()
            elif "kill" in self._run.context.options.faults and episode.allows_confirming_kill:
                stage.kill_program("at this commit")
                stage.report.faults.append(CONFIRMING_KILL)
            else:
                stage.report.has_suspicion = True

        await stage.rule.watch_for_early_commit(should_check_commits, confirm_loss_by_kill)

    async def _wait_for_program_to_recover(self, stage: EpisodeContext) -> bool:
        """Wait for the program to recover, and return True if it can start another episode."""
        run = self._run
        progress = run.progress

        def has_recovered() -> bool:
            if run.supervisor.is_program_stopping_or_stopped or not (
                progress.has_all_results and progress.has_fetched_all_input
            ):
                return False
            return progress.is_all_input_committed or (stage.usage.commit_s is not None and stage.is_program_idle())

        await run.wait_until(lambda: has_recovered() or run.is_idle or run.has_idle_timeout_expired())
        await run.results.refresh_from_sources()
        stage.report.repeated = stage.baseline.duplicated_records(run.results.results)
        is_alone = run.supervisor.instance_count == 1 and not run.has_given_up
        if stage.baseline.shortfalls(run.results.results, run.recorder.inputs):
            return False  # a repeated result without an id would hide a loss in the next episode
        return is_alone and progress.has_all_results and not progress.records_with_changed_values()

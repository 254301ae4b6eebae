"""The events that kill, stop or pause the program at a step of its work.

A fault rule holds the request at which a kill comes, so the program cannot be faster than the kill.
"""

import asyncio
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from minikafka.check.episodes.stage import TIMER_S, WORK_S, EpisodeContext
from minikafka.check.process.program_supervisor import GRACE_S
from minikafka.check.process.sinks import apply_fault_rule_during_block

STEADY_GAP_S = 0.05
"""The time between two records of steady traffic. A program that flushes its batch when a poll of
100 ms or more returns nothing stays busy.
"""


@contextmanager
def _kill_program_at_nth_request(
    stage: EpisodeContext, api: str, *, nth: int, after_request_applied: bool, topic: str | None = None
) -> Iterator[Callable[[], bool]]:
    """Kill the program at the nth request. If `after_request_applied` is True, that request takes effect."""
    left = nth

    def kill_on_nth_request() -> bool:
        nonlocal left
        left -= 1
        if not left:
            stage.kill_program()
        return not left

    # A rule lets the journal see a request whose connection is closed.
    action: dict[str, Any] = {"delay": 0.001, "after": True} if after_request_applied else {"drop": True}
    with apply_fault_rule_during_block(stage.run.cluster, api, topic=topic, when=kill_on_nth_request, **action):
        yield lambda: left <= 0


async def kill_program_before_fetch(stage: EpisodeContext) -> bool:
    """Kill the program before its first record, which shows `auto.offset.reset=latest`."""
    stage.kill_program()
    return True


async def kill_program_after_fetch(stage: EpisodeContext) -> bool:
    """Kill the program a moment after a delivery, so that it has begun its work."""
    if has_fired := await stage.write_input_and_wait_for_step("received"):
        stage.kill_program()
    return has_fired


async def kill_program_after_result(stage: EpisodeContext) -> bool:
    """Kill the program when a result is stored, before it gets the response."""
    sink = stage.episode.sink
    if sink is not None and sink.kind == "topic":
        nth = stage.pick_random_write_to_fail()
        killing = _kill_program_at_nth_request(stage, "Produce", topic=sink.name, nth=nth, after_request_applied=True)
    else:
        # A small backlog may have no second or third result.
        nth = stage.draws.randint(1, 3) if stage.portions.backlog > 3 else 1
        killing = stage.run.recorder.call_after_nth_step("sent", stage.kill_program, nth)
    with killing as has_fired:
        return await stage.write_input_until_fault_fires(has_fired)


async def kill_program_at_commit(stage: EpisodeContext, *, after_request_applied: bool) -> bool:
    """Kill the program before or after one of its next commits takes effect."""
    usage = stage.usage
    api = "EndTxn" if usage.commits_with_end_txn else "OffsetCommit"
    if usage.commit_s is not None:
        return await _kill_program_at_periodic_commit(
            stage, api, usage.commit_s, after_request_applied=after_request_applied
        )
    if after_request_applied and stage.episode.turn % 2 and stage.baseline.can_detect_early_commits:
        has_committed = await write_input_during_commits(stage)
        stage.kill_program()
        return has_committed
    # Such a program commits about three times or more in its backlog.
    is_frequent = 2 * usage.commits > len(stage.baseline.counts) > 20
    nth = stage.draws.randint(1, 3) if is_frequent and not stage.run.plan.is_shared else 1
    with _kill_program_at_nth_request(stage, api, nth=nth, after_request_applied=after_request_applied) as has_fired:
        return await stage.write_input_until_fault_fires(has_fired, waits_s=1)


async def _kill_program_at_periodic_commit(
    stage: EpisodeContext, api: str, interval_s: float, *, after_request_applied: bool
) -> bool:
    """Feed the program steadily, and kill it at its next periodic commit."""
    run = stage.run
    count = max(stage.portions.backlog, stage.records_available_for_fault)
    lead_s = max(count * STEADY_GAP_S, min(1.0, stage.usage.step_s)) / 2
    await stage.wait_until_commit_is_due(lead_s)
    with _kill_program_at_nth_request(stage, api, nth=1, after_request_applied=after_request_applied) as has_fired:
        for _ in range(count):
            await run.feed.write_next_records(1)
            await run.sleep(STEADY_GAP_S)
            if has_fired():
                return True
        return await run.wait_until(has_fired, 2 * interval_s + stage.usage.step_s)


async def write_input_during_commits(stage: EpisodeContext) -> bool:
    """Write records while each commit waits, so that the client always has a prefetched backlog."""
    run = stage.run
    commits = run.recorder.usage.commits
    reserve = len(run.feed.left) - stage.records_available_for_fault

    has_fed = False

    async def write_more_input() -> None:
        nonlocal has_fed
        count = min(2 * len(stage.usage.located), len(run.feed.left) - reserve)
        if count > 0:
            has_fed = True
            await run.feed.write_next_records(count)
            await asyncio.sleep(STEADY_GAP_S)  # the client fetches them

    def has_committed() -> bool:
        return stage.is_ended or run.recorder.usage.commits > commits

    stage.has_fired = lambda: True
    stage.rule.on_commit = write_more_input
    await run.feed.write_next_records(1)
    await stage.wait_until(has_committed, 1 + (stage.usage.commit_s or 0) + 2 * stage.usage.step_s)
    await stage.wait_until_idle()
    stage.rule.on_commit = None
    if stage.episode.is_generated and not has_fed:
        stage.report.not_covered = "it needs spare records, and results that are quick to read"
        return False
    return has_committed()


async def send_sigterm_while_processing(stage: EpisodeContext) -> bool:
    """Send SIGTERM to a program whose writes the check cannot hold, when it has begun its work."""
    await stage.write_input_and_wait_for_step("received" if stage.usage.located else "sent")
    stage.send_sigterm_to_program()
    return True


async def kill_and_delete_program_files(stage: EpisodeContext) -> bool:
    """Kill the program when it has committed its work, and remove what it created in `{dir}`."""
    run = stage.run
    await run.feed.write_next_records(stage.portions.backlog)
    await stage.wait_until_idle()
    await run.wait_until(lambda: run.progress.is_all_input_committed, 2 * (stage.usage.commit_s or WORK_S))
    stage.kill_program()
    await run.supervisor.wait_until_exited()
    paths = run.context.files_created_by_program()
    for path in paths:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()
    run.recorder.add_step("event", text="the files of the program were lost with its disk")
    return bool(paths)


async def pause_program_until_session_expires(stage: EpisodeContext) -> bool:
    """Suspend the program until its session expires and the group continues without it."""
    run = stage.run
    view = run.view
    supervisor = run.supervisor
    if supervisor.is_program_stopping_or_stopped:
        return False
    tree = supervisor.oldest_instance
    members = len(view.members)
    await stage.write_input_and_wait_for_step("received")
    tree.set_paused(True)
    try:
        run.recorder.add_step("disrupted", text="the program was paused until its session expired")
        await supervisor.expire_group_sessions(include_connected=True)
        if not run.plan.is_single and not stage.usage.in_memory:
            await supervisor.start_instance()
            await run.wait_until(
                lambda: len(view.members) > members or supervisor.instance_count < 2, run.context.start_timeout_s
            )
            run.recorder.add_step("rebalanced", text="a second instance got the partitions")
            idle_s = 2 * WORK_S + stage.usage.step_s
            await run.wait_until(lambda: run.clock.seconds_since(view.active_s) > idle_s, TIMER_S)
    finally:
        tree.set_paused(False)
    run.recorder.add_step("event", text="the paused instance continued")
    members = len(view.members)
    await run.wait_until(lambda: len(view.members) > members or tree.has_program_ended, TIMER_S)
    view.mark_program_active()
    return True


async def stop_second_instance(stage: EpisodeContext) -> None:
    """Leave the remaining records to the instance that met the fault, so that no other one works in its place.

    The second instance stays if results are missing: it may be the one that hangs, and its end would repair that.
    """
    run = stage.run
    progress = run.progress
    supervisor = run.supervisor

    def is_alone() -> bool:
        return supervisor.instance_count < 2

    def has_finished_work() -> bool:
        if stage.baseline.compare == "ids":
            return not progress.records_lacking_results()
        return progress.first_unfinished_record() is None

    if is_alone() or stage.is_ended:
        return
    await stage.wait_until_idle(lambda: is_alone() or has_finished_work())
    if stage.usage.commits:
        commit_s = WORK_S + stage.usage.step_s + 2 * (stage.usage.commit_s or 0)
        await run.wait_until(lambda: is_alone() or progress.is_all_input_committed, commit_s)
    await run.wait_until(lambda: is_alone() or has_finished_work(), TIMER_S)
    if is_alone():
        return
    if not has_finished_work():
        stage.report.kept_second_instance = True
        return
    # This stop excuses the repeats that it causes, but not earlier ones.
    may_repeat = not progress.is_all_input_committed and not stage.baseline.duplicated_records(run.results.results)
    run.recorder.add_step("disrupted" if may_repeat else "event", text="the second instance got SIGTERM")
    run.extend_deadline(GRACE_S + TIMER_S)
    supervisor.terminate_later_instances()
    await run.wait_until(is_alone)
    run.view.mark_program_active()

"""The events at the brokers, and the unusual input records."""

import asyncio
from collections.abc import Callable

from minikafka.check.episodes.stage import TIMER_S, WORK_S, EpisodeContext
from minikafka.check.process.run_context import BROKERS
from minikafka.check.process.sinks import Disturbance, apply_fault_rule_during_block
from minikafka.cluster.internals import metadata_image_of

SLOW_OFFSETS_S = 5.5
"""Longer than the 5 s after which impatient clients stop waiting for their committed offsets."""
DELIVERY_S = 0.1
"""The time for a client to pass fetched records to the program, which may then keep them in a buffer."""


def reject_one_commit_during_block(stage: EpisodeContext, is_due: Callable[[], bool] = lambda: True) -> Disturbance:
    """Refuse one commit during the block, as a coordinator does when the group rebalances."""
    is_transactional = stage.usage.commits_with_end_txn
    api = "TxnOffsetCommit" if is_transactional else "OffsetCommit"
    error = "ILLEGAL_GENERATION" if is_transactional else "REBALANCE_IN_PROGRESS"

    def record_rejection_if_due() -> bool:
        if not is_due():
            return False
        stage.run.recorder.add_step("disrupted", text=f"the coordinator refused a commit with {error}")
        return True

    return apply_fault_rule_during_block(stage.run.cluster, api, error=error, times=1, when=record_rejection_if_due)


async def inject_commit_rejection(stage: EpisodeContext) -> bool:
    """Refuse a commit, and let the program react."""
    with reject_one_commit_during_block(stage) as has_fired:
        stage.has_fired = has_fired
        await stage.write_input_until_fault_fires(has_fired, waits_s=(stage.usage.commit_s or 0.0) + 1)
    await stage.wait_until_idle()
    return has_fired()


async def rebalance_after_fetch(stage: EpisodeContext) -> bool:
    """Announce a rebalance when the program has just received the backlog.

    A member learns of a rebalance from a heartbeat, by which time it has usually flushed its buffers. So the
    heartbeat comes first, and its response waits for the fetch.
    """
    run = stage.run
    joins = run.view.joins
    with (
        apply_fault_rule_during_block(run.cluster, "Heartbeat", error="REBALANCE_IN_PROGRESS", times=1),
        apply_fault_rule_during_block(run.cluster, "Heartbeat", hold=True, times=1) as is_held,
        run.recorder.call_after_nth_step("received", lambda: None) as has_fetched,
    ):
        if not await stage.wait_until(is_held, TIMER_S + WORK_S):
            stage.report.not_covered = f"the program sent no heartbeat for {TIMER_S:g} s"
            return False
        await run.feed.write_next_records(stage.portions.backlog)
        has_met_records = await stage.wait_until(has_fetched, 2 * WORK_S + stage.usage.fetch_wait_s)
        await asyncio.sleep(DELIVERY_S)  # a reading of the results could outlast the buffer
        run.recorder.add_step("rebalanced", text="the group began a rebalance")
    stage.has_fired = lambda: True
    await stage.wait_until(lambda: run.view.joins > joins, TIMER_S)
    await stage.wait_until_idle()
    return has_met_records


async def restart_with_slow_coordinator(stage: EpisodeContext) -> bool:
    """Kill the program when its work is committed, and let the next process wait for its offsets."""
    run = stage.run
    await stage.wait_until(lambda: run.progress.is_all_input_committed, 2 * (stage.usage.commit_s or WORK_S))
    stage.kill_program()
    await run.supervisor.wait_until_exited()
    await run.feed.write_next_records(stage.portions.backlog)
    with apply_fault_rule_during_block(run.cluster, "OffsetFetch", hold=True) as has_fired:
        await run.supervisor.start_instance()
        # A fetch alone does not show that the program has started: it may be the last one of the killed process.
        await run.wait_until(
            lambda: has_fired() or (run.view.located and run.progress.is_all_input_committed),
            run.context.start_timeout_s,
        )
        if not has_fired():
            stage.report.not_covered = "the program did not ask for its committed offsets"
            return False
        run.recorder.add_step("event", text="the coordinator began to hold the committed offsets")
        run.extend_deadline(SLOW_OFFSETS_S)
        exits = len(run.supervisor.exits)
        end_s = run.recorder.now() + SLOW_OFFSETS_S
        while run.recorder.now() < end_s and len(run.supervisor.exits) == exits and not run.has_given_up:
            run.view.mark_program_active()  # the wait does not count towards --start-timeout
            await run.sleep(WORK_S)
    return True


async def cut_power_of_leader(stage: EpisodeContext) -> bool:
    """Let the leader of a partition with results lose power before its followers have them."""
    assert stage.episode.sink is not None
    run = stage.run
    cluster = run.cluster
    topic = stage.episode.sink.name
    known = metadata_image_of(cluster).topics.get(topic)
    indexes = range(len(known.partitions) if known else 0)
    partition = next((n for n in indexes if cluster.leader(topic, n) not in (1, None)), None)
    if partition is None:
        return False
    leader = cluster.leader(topic, partition)
    cluster.isolate(leader)
    with apply_fault_rule_during_block(
        cluster, "Produce", topic=topic, partition=partition, broker=leader, delay=0.001, after=True
    ) as has_fired:
        did_fire = await stage.write_input_until_fault_fires(has_fired)
        await run.sleep(WORK_S)
    await cluster.crash(leader, "power")
    text = f"broker {leader}, the leader of {topic}-{partition}, lost power"
    run.recorder.add_step("disrupted", text=text)
    cluster.network.heal()
    await run.wait_until(lambda: cluster.leader(topic, partition) not in (leader, None))
    run.recorder.add_step("event", text=f"broker {cluster.leader(topic, partition)} became the leader")
    await cluster.restart(leader)
    await cluster.wait_in_sync(timeout=run.context.timeout_s)
    run.view.mark_program_active()
    return did_fire


async def move_input_partition_leaders(stage: EpisodeContext) -> bool:
    """Give each input partition another leader, and let the consumer find it."""
    run = stage.run
    has_moved = False
    for topic, partition in stage.usage.located:
        followers = run.cluster.isr(topic, partition) - {run.cluster.leader(topic, partition)}
        if followers:  # --config can leave a topic with one replica
            await run.cluster.move_leader(topic, partition, min(followers))
            has_moved = True
    if has_moved:
        run.recorder.add_step("event", text="the input partitions got new leaders")
        await run.feed.write_next_records(
            min(stage.portions.during, stage.records_available_for_fault), as_batches=False
        )
        await stage.wait_until(lambda: run.progress.has_fetched_all_input, TIMER_S / 2)
    return has_moved


async def restart_brokers(stage: EpisodeContext) -> bool:
    """Shut each broker down cleanly and start it again, while the program works."""
    run = stage.run
    if not stage.has_input:
        await stage.write_input_and_wait_for_step("sent")
    for broker in run.cluster.brokers:
        await run.feed.write_next_records(max(1, stage.portions.backlog // BROKERS), as_batches=False)
        await run.cluster.stop(broker)
        await run.cluster.restart(broker)
        run.recorder.add_step("disrupted", text=f"broker {broker} was shut down and started again")
        await run.cluster.wait_in_sync(timeout=run.context.timeout_s)
        run.view.mark_program_active()
        await run.sleep(WORK_S)
    return True


async def write_aborted_record(stage: EpisodeContext) -> bool:
    """Begin the backlog with a record that only a consumer with `read_uncommitted` receives."""
    await stage.run.feed.write_aborted_record()
    await stage.run.feed.write_next_records(stage.portions.backlog)
    return True


async def write_unparsable_input_record(stage: EpisodeContext) -> bool:
    """Begin the backlog with a record that the program cannot parse."""
    feed = stage.run.feed
    if not feed.left:
        return False
    stage.run.view.awaits_retries = False  # no retry can parse it
    await feed.write_after_unparsable_record(stage.portions.backlog)
    return True

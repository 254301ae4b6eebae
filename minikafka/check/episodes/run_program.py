"""Runs a program once: prepares its topics, and plays its episodes."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.episodes.player import EpisodePlayer
from minikafka.check.input.input_records import CheckInput
from minikafka.check.input.input_schemas import register_schemas, remap_schema_ids
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.process.calm_feed import write_input_without_faults
from minikafka.check.process.program_feed import advance_log_start_to_input_offset
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_context import BROKERS, open_run_context
from minikafka.check.process.run_plan import RunPlan
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import admin_of
from minikafka.core.base.errors import ErrorCode, KafkaError

_INTERNAL = ("__consumer_offsets", "__transaction_state")


async def run_program(options: CheckOptions, check_input: CheckInput, plan: RunPlan, run_id: str) -> ObservedRun:
    """Run the program once, with `run_id` as the value of `{run}`.

    Raises:
        CheckImpossible: the program or a command fails.
        TopicsMissing: the first run needs more topics.
    """
    events = {episode.event for episode in plan.episodes}
    replicas = BROKERS if events & {"power", "rolling-restart", "leader-change"} else 1
    voters = BROKERS if "rolling-restart" in events else 1
    async with open_run_context(options, run_id, replicas=replicas, voters=voters) as context:
        await _create_topics(context.cluster, check_input, plan, options.output)
        partitions = check_input.partitions
        await asyncio.gather(
            *(advance_log_start_to_input_offset(context.cluster, *partition) for partition in partitions)
        )
        ids = await register_schemas(context.registry, check_input.schemas) if context.registry else {}
        records = list(check_input.records)
        if plan.feed != "paced":
            usual = slice(len(records) - plan.further)
            records[usual] = sorted(records[usual], key=lambda r: (r.topic, r.partition), reverse=True)
        records = [remap_schema_ids(record, ids) for record in (*records, *check_input.spare)]
        run = ProgramRun(context, check_input, records, plan)
        try:
            if run.receiver is not None:
                context.values["http"] = await run.receiver.start(options.receiver_port or 0)
            await context.write_files_and_run_before_hook()
            await run.start()
            if plan.episodes:
                await EpisodePlayer(run).run_planned_episodes()
            else:
                await write_input_without_faults(run)
            return await run.stop_when_idle_and_collect_results()
        except CheckImpossible as error:
            error.episode = run.played[-1].name if run.played else ""
            raise
        finally:
            await run.close()


async def _create_topics(cluster: AsyncCluster, check_input: CheckInput, plan: RunPlan, outputs: Sequence[str]) -> None:
    """Create the input topics, and those that the program uses and does not create itself."""
    usage = None if plan.baseline is None else plan.baseline.usage
    used = [name for name in usage.written if name not in usage.created] if usage else []
    others = [name for name in dict.fromkeys([*outputs, *plan.topics, *used]) if name not in check_input.topics]
    topics = {**check_input.topics, **dict.fromkeys(others, 1)}
    slow = {e.sink.name for e in plan.episodes if e.fate == "slow" and e.sink}
    topics |= {name: BROKERS for name in others if name in slow}
    if all(episode.event != "power" for episode in plan.episodes):
        for name, partitions in topics.items():
            with suppress(KafkaError):  # the registry has created its own
                await cluster.create_topic(name, partitions=partitions)
        return
    # Broker 1 never fails. It has all that the program needs to read and to commit.
    for name, partitions in {**dict.fromkeys(_INTERNAL, 1), **topics}.items():
        brokers = [2, 3, 1] if name in others else [1]
        configs = {} if name in others else {"min.insync.replicas": "1"}
        if name in _INTERNAL:
            configs["cleanup.policy"] = "compact"
        try:
            await admin_of(cluster).create_topic(name, config=configs, replicas=[brokers] * partitions)
        except KafkaError as error:
            if error.code != ErrorCode.TOPIC_ALREADY_EXISTS:
                raise
    await cluster.wait_in_sync(timeout=60)

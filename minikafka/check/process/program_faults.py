"""Runs a program once: prepares its topics, and plays the script of its fault."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress

from minikafka.check.check_options import CheckOptions
from minikafka.check.input_records import CheckInput
from minikafka.check.input_schemas import register_all, with_schema_ids
from minikafka.check.observed_run import ObservedRun
from minikafka.check.process import kafka_faults, process_faults, sink_faults
from minikafka.check.process.calm_feed import feed_calmly
from minikafka.check.process.fault_script import FaultScript
from minikafka.check.process.program_feed import move_log_start
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.process.run_context import BROKERS, run_context
from minikafka.check.process.run_plan import ProgramFault, RunPlan
from minikafka.cluster.client.errors import check
from minikafka.cluster.client.remote_cluster import topic_creation
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.errors import ErrorCode, KafkaError

_INTERNAL = ("__consumer_offsets", "__transaction_state")
_KILLS: Mapping[tuple[str, bool], type[FaultScript]] = {
    ("fetch", False): process_faults.KillBeforeFetch,
    ("fetch", True): process_faults.KillAfterFetch,
    ("result", False): sink_faults.KillBeforeResult,
    ("result", True): process_faults.KillAfterResult,
    ("commit", False): process_faults.KillAtCommit,
    ("commit", True): process_faults.KillAtCommit,
}
_SCRIPTS: Mapping[str, type[FaultScript]] = {
    "stop": sink_faults.StopDuringWrite,
    "lose-response": sink_faults.LostResponse,
    "refuse": sink_faults.RefusedWrite,
    "http-503": sink_faults.RefusedWrite,
    "slow-result": sink_faults.SlowResult,
    "store-down": sink_faults.StoreDown,
    "store-cut": sink_faults.LostResponse,
    "lost-disk": process_faults.LostDisk,
    "second-instance": process_faults.SecondInstance,
    "pause": process_faults.PausePastSession,
    "refuse-commit": kafka_faults.RefusedCommit,
    "power": kafka_faults.LeaderPowerLoss,
    "rolling-restart": kafka_faults.RollingRestart,
    "abort-input": kafka_faults.AbortedInput,
    "bad-record": kafka_faults.BadRecord,
}


def script_of(fault: ProgramFault) -> type[FaultScript]:
    """Return the class that causes a fault."""
    if fault.name == "stop" and fault.sink is None:
        return process_faults.StopAtWork
    return _KILLS[fault.step, fault.after] if fault.name == "kill" else _SCRIPTS[fault.name]


async def run_program(options: CheckOptions, given: CheckInput, plan: RunPlan) -> ObservedRun:
    """Run the program once.

    Raises:
        CheckImpossible: the program or a command fails.
        TopicsMissing: the first run needs more topics.
    """
    name = plan.fault.name if plan.fault else ""
    replicas = BROKERS if name in ("power", "rolling-restart") else 1
    voters = BROKERS if name == "rolling-restart" else 1
    async with run_context(options, plan.number, replicas=replicas, voters=voters) as context:
        await _create_topics(context.cluster, given, plan, options.output)
        places = [(name, n) for name, count in given.topics.items() for n in range(count)]
        await asyncio.gather(*(move_log_start(context.cluster, *each) for each in places))
        ids = await register_all(context.registry, given.schemas) if context.registry else {}
        records = list(given.records)
        if plan.feed != "paced":
            records.sort(key=lambda each: (each.topic, each.partition), reverse=True)
        records = [with_schema_ids(each, ids) for each in (*records, *given.spare)]
        run = ProgramRun(context, given, records, plan)
        try:
            if run.receiver is not None:
                context.values["http"] = await run.receiver.start(options.receiver_port or 0)
            await context.begin()
            await run.start()
            if plan.fault is None:
                await feed_calmly(run)
            else:
                await script_of(plan.fault)(run, plan.fault).play()
            return await run.finish()
        finally:
            await run.close()


async def _create_topics(
    cluster: AsyncCluster, given: CheckInput, plan: RunPlan, outputs: Sequence[str]
) -> None:
    """Create the input topics, and those that the program uses and does not create itself."""
    usage = None if plan.baseline is None else plan.baseline.usage
    used = [name for name in usage.written if name not in usage.created] if usage else []
    others = [
        name
        for name in dict.fromkeys([*outputs, *plan.topics, *used])
        if name not in given.topics
    ]
    topics = {**given.topics, **dict.fromkeys(others, 1)}
    if plan.fault and plan.fault.name == "slow-result" and plan.fault.sink:
        topics |= {name: BROKERS for name in others if name == plan.fault.sink.name}
    if plan.fault is None or plan.fault.name != "power":
        for name, partitions in topics.items():
            with suppress(KafkaError):  # the registry has created its own
                await cluster.create_topic(name, partitions=partitions)
        return
    # Broker 1 never fails. It has all that the program needs to read and to commit.
    for name, partitions in {**dict.fromkeys(_INTERNAL, 1), **topics}.items():
        brokers = [2, 3, 1] if name in others else [1]
        configs = {} if name in others else {"min.insync.replicas": "1"}
        configs |= {"cleanup.policy": "compact"} if name in _INTERNAL else {}
        request = topic_creation(name, -1, -1, configs, [brokers] * partitions)
        (answer,) = (await cluster.client().call(1, "CreateTopics", 7, request)).topics
        if answer.error_code != ErrorCode.TOPIC_ALREADY_EXISTS:
            check(answer.error_code, answer.error_message)
    await cluster.wait_in_sync(timeout=60)

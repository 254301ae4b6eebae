"""The states that hold up a client whichever partition it uses: its own, and faults of its requests. Pure."""

import math
from collections.abc import Iterator
from itertools import accumulate

from minikafka.bench.clients.client_configs import (
    client_setting_value,
    fetch_wait_setting,
    is_transactional,
    transactional_id_of,
)
from minikafka.bench.clients.events import PROCESSING, QUEUEING
from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.results import Stall
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.ledger import STALL_S, Ledger
from minikafka.bench.run.load import LoadClient
from minikafka.bench.run.obstacles import Obstacle, Rank, lasting
from minikafka.bench.run.pause_states import StateKind, state_of
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.versions import ApiKey

_OF_ALL_CLIENTS = (None, ApiKey.METADATA, ApiKey.API_VERSIONS, ApiKey.FIND_COORDINATOR)
_OF_WRITERS = (ApiKey.PRODUCE, ApiKey.INIT_PRODUCER_ID, ApiKey.ADD_PARTITIONS_TO_TXN, ApiKey.END_TXN)
_TICK_S = 0.1
"""A hit of a fault is noticed up to this much later."""
_RETRY_S = 1.2
"""The libraries repeat a failed request within a second."""
_REQUEST_BYTES = 200
"""At most this is added to a record that has a request of its own."""
_INITIAL_RECORD_BYTES = 110
_UNBROKEN_SHARE = 0.9
"""A series of short waits that fills this part of its time counts as one state."""
_SEND_DELAY_S = 0.05


def downtimes(client: LoadClient, history: FaultHistory) -> Iterator[Obstacle]:
    """Yield the times in which the process of a client did not work."""
    for each in history.faults:
        effect = each.effect
        if client.name in effect.stops:
            kind: StateKind = "paused" if effect.is_frozen else "stopped" if effect.is_orderly else "down"
            yield lasting(state_of(kind, client=client.name), each.span.at_s, each.ended_s)
    for failure in client.delays.exits:
        yield lasting(state_of("exited", client=client.name, error=failure.error), failure.from_s, failure.to_s)


def failed_work(client: LoadClient, partition: TopicPartition, work: str) -> Iterator[Obstacle]:
    """Yield the times in which the library reported errors for the writes or polls of a client."""
    for failure in client.delays.failures:
        if failure.partition in (None, partition.partition):
            state = state_of("failing", work=work, client=client.name, error=failure.error)
            yield lasting(state, failure.from_s, failure.to_s, Rank.REPORTED)


def own_steps(client: LoadClient, plan: ConsumerPlan, stall: Stall) -> Iterator[Obstacle]:
    """Yield the times in which a member did not poll."""
    spans_several_records = stall.to_s - stall.from_s > 1.5 * plan.work_ms / 1000
    for busy in client.delays.busy:
        if busy.share >= _UNBROKEN_SHARE:
            activity = (
                "processing other records" if busy.activity == PROCESSING and spans_several_records else busy.activity
            )
            yield lasting(
                state_of("busy", client=client.name, activity=activity), busy.from_s, busy.to_s, Rank.REPORTED
            )


def full_queue(client: LoadClient, stall: Stall) -> Iterator[Obstacle]:
    """Yield the times in which a producer could not send.

    A queue that filled up after the pause had begun is its consequence, not its cause.
    """
    waits = [busy for busy in client.delays.busy if busy.activity == QUEUEING and busy.share >= _UNBROKEN_SHARE]
    if any(wait.from_s - _SEND_DELAY_S <= stall.from_s < wait.to_s for wait in waits):
        for wait in waits:
            state = state_of("full-queue", client=client.name, activity=QUEUEING, limit=wait.limit)
            yield lasting(state, wait.from_s, wait.to_s, Rank.REMAINING)


def held_fetch(
    client: LoadClient, partition: TopicPartition, stall: Stall, experiment: Experiment, ledger: Ledger
) -> Iterator[Obstacle]:
    """Yield the time for which the leader had records for a member, but fewer bytes than the member asks for."""
    plan = client.plan
    least = client_setting_value(plan, "fetch.min.bytes", 1)
    name, wait_ms = fetch_wait_setting(plan)
    is_busy = any(
        busy.from_s < stall.to_s - STALL_S and busy.to_s > stall.from_s + STALL_S for busy in client.delays.busy
    )
    # A much longer pause has another reason, which may have kept the member from fetching at all.
    if least <= 1 or is_busy or stall.to_s - stall.from_s > 2 * wait_ms / 1000 + STALL_S:
        return
    writes = sorted(
        (run.at_s, run.count * stream.stride * _value_bytes(experiment.producers[producer]))
        for (producer, written), stream in ledger.streams.items()
        for run in (stream.samples if written == partition else ())
        if stall.from_s - _SEND_DELAY_S <= run.at_s < stall.to_s
    )
    if writes:
        totals = zip(writes, accumulate(size for _, size in writes), strict=True)
        enough_s = next((at_s for (at_s, _), total in totals if total >= least), math.inf)
        state = state_of("held-fetch", client=client.name, least=least, name=name, wait_ms=wait_ms)
        yield lasting(state, writes[0][0], min(enough_s, writes[0][0] + wait_ms / 1000), Rank.INJECTED)


def faults_of_requests(client: LoadClient, partition: TopicPartition, history: FaultHistory) -> Iterator[Obstacle]:
    """Yield the times just after `fail_next` or `lose_response` hit a request that a client may have sent."""
    plan = client.plan
    for each in history.faults:
        if not each.hits_s or not ((rule := each.rule.rule).error or rule.drop):
            continue
        writes = isinstance(plan, ProducerPlan) or getattr(plan, "writes_to", None)
        is_own_api = rule.key in _OF_ALL_CLIENTS or (
            writes if rule.key in _OF_WRITERS else isinstance(plan, ConsumerPlan)
        )
        is_own_topic = rule.topic in (None, getattr(plan, "writes_to", None) or plan.topic, plan.topic)
        is_own_group = rule.group in (None, getattr(plan, "group", None))
        is_own_target = rule.client_id in (None, client.name) and rule.partition in (None, partition.partition)
        is_own_id = rule.transactional_id is None or (
            is_transactional(plan) and rule.transactional_id == transactional_id_of(plan, client.name)
        )
        if is_own_api and is_own_topic and is_own_group and is_own_target and is_own_id:
            state = state_of("repeating", client=client.name, fault=each.text)
            yield from (lasting(state, at_s - _TICK_S, at_s + _RETRY_S, Rank.INJECTED) for at_s in each.hits_s)


def quotas(client: LoadClient, experiment: Experiment, history: FaultHistory, from_s: float) -> Iterator[Obstacle]:
    """Yield the quotas that a client's load can exceed, and that it had when a pause began.

    A broker imposes its delay with a response, so a later quota cannot cause the pause. The delay
    runs on after the end of the quota.
    """
    plan = client.plan
    for each in history.active_at(from_s):
        limits = each.effect.quota
        if limits is not None and limits.client_id in (None, "", client.name):
            name = "producer_byte_rate" if isinstance(plan, ProducerPlan) else "consumer_byte_rate"
            quota = getattr(limits, name)
            writers = [plan] if isinstance(plan, ProducerPlan) else experiment.producers
            load = sum(_bytes_per_s(writer) for writer in writers if writer.topic == plan.topic)
            has_backlog = isinstance(plan, ConsumerPlan) and experiment.topics[plan.topic].records
            if quota is not None and (quota < load or has_backlog or plan.command):
                state = state_of("throttled", client=client.name, name=name, quota=quota)
                yield lasting(state, each.span.at_s, None, Rank.REPORTED)
            elif (share := limits.request_percentage) is not None:
                state = state_of("throttled", client=client.name, name="request_percentage", quota=share)
                yield lasting(state, each.span.at_s, None, Rank.REMAINING)


def load_bytes(experiment: Experiment, topic: str, until_s: float) -> float:
    """Return an upper bound of the bytes that the clients of Python have sent to a topic until a time."""
    written = sum(_bytes_per_s(plan) * until_s for plan in experiment.producers if plan.topic == topic)
    return written + experiment.topics[topic].records * _INITIAL_RECORD_BYTES


def _bytes_per_s(plan: ProducerPlan) -> float:
    return plan.rate * (_REQUEST_BYTES + _value_bytes(plan))


def _value_bytes(plan: ProducerPlan) -> int:
    return plan.record_bytes if plan.value is None else len(plan.value)

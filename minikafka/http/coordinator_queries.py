"""Groups and transactions: every broker is asked for those that it coordinates.

A paused broker gets no request, so its groups and transactions are missing until it resumes.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.cluster.client.errors import check
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.waiting import cancel_and_wait
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, build_request, by_topic, to_ms
from minikafka.core.wire.versions import ApiKey

BROKER_SECONDS = 2.0
"""Time limit for the answers of one broker."""

_LIST_TRANSACTIONS_VERSION = 1
_DESCRIBE_TRANSACTIONS_VERSION = 0
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
SAMPLE_SECONDS = 2.0
PAUSE_RATIO = 50
"""The pause after a sample is at least this many times the duration of the sample."""
PAUSE_SECONDS_MAX = 10.0
"""On a busy machine, a sample also takes the time of other processes."""
KEPT_MS = 10 * 60_000
SAMPLES_MAX = 300
GROUPS_MAX = 500


async def ask_broker(
    cluster: AsyncCluster, broker: int, key: ApiKey, version: int, shape: Shape
) -> Any:
    """Return a broker's response; raises `KafkaError` if its top level has an error code."""
    answer = await cluster.client(client_id=MANAGEMENT_CLIENT).call(
        broker, key, version, build_request(key, version, shape)
    )
    check(getattr(answer, "error_code", ErrorCode.NONE))
    return answer


async def _ask_each(
    cluster: AsyncCluster, query: Callable[[int], Awaitable[list[dict[str, Any]]]], key: str
) -> tuple[list[dict[str, Any]], list[int]]:
    """Return all brokers' results, sorted by `key`, and the running brokers that did not answer."""
    found: list[dict[str, Any]] = []
    unanswered = []
    for broker in cluster.overview(with_topics=False).brokers:
        if broker.condition == "down":
            continue
        if broker.condition == "paused":
            unanswered.append(broker.id)
            continue
        try:
            async with asyncio.timeout(BROKER_SECONDS):
                found += await query(broker.id)
        except (TimeoutError, KafkaError):
            unanswered.append(broker.id)
    return sorted(found, key=lambda entry: str(entry[key])), unanswered


# --- groups ---------------------------------------------------------------------------------


async def groups_of(
    cluster: AsyncCluster, *, members: bool = True
) -> tuple[list[dict[str, Any]], list[int]]:
    """Return the groups, sorted by name, and the running brokers that did not answer.

    Args:
        members: include the groups' members.
    """

    async def query(broker: int) -> list[dict[str, Any]]:
        return [_group(each) for each in cluster.groups(broker, members=members)]

    return await _ask_each(cluster, query, "group_id")


def _group(group: Group) -> dict[str, Any]:
    return {
        "group_id": group.name,
        "type": group.kind,
        "protocol_type": group.protocol_type,
        "state": group.state,
        "coordinator": group.coordinator,
        "members": [_member(each) for each in group.members],
        "offsets": [
            {
                "topic": partition.topic,
                "partition": partition.partition,
                "committed_offset": offset.committed,
                "metadata": offset.metadata,
                "high_watermark": offset.high_watermark,
                "lag": offset.lag,
            }
            for partition, offset in group.offsets.items()
            if offset.committed is not None
        ],
    }


def _member(member: GroupMember) -> dict[str, Any]:
    return {
        "member_id": member.member_id,
        "instance_id": member.instance_id,
        "client_id": member.client_id,
        "client_host": member.client_host,
        "assignment": by_topic(member.partitions, "topic"),
    }


# --- transactions (KIP-664) -----------------------------------------------------------------


async def transactions_of(cluster: AsyncCluster) -> tuple[list[dict[str, Any]], list[int]]:
    """Return the transactional ids, sorted, and the running brokers that did not answer."""
    return await _ask_each(cluster, partial(_transactions_at, cluster), "transactional_id")


async def _transactions_at(cluster: AsyncCluster, broker: int) -> list[dict[str, Any]]:
    everything: Shape = {
        "state_filters": [],
        "producer_id_filters": [],
        "duration_filter": -1,
    }
    key, version = ApiKey.LIST_TRANSACTIONS, _LIST_TRANSACTIONS_VERSION
    listed = await ask_broker(cluster, broker, key, version, everything)
    names = [each.transactional_id for each in listed.transaction_states]
    if not names:
        return []
    wanted: Shape = {"transactional_ids": names}
    key, version = ApiKey.DESCRIBE_TRANSACTIONS, _DESCRIBE_TRANSACTIONS_VERSION
    answer = await ask_broker(cluster, broker, key, version, wanted)
    return [
        _transaction(each, broker)
        for each in answer.transaction_states
        # An id with an error has expired or has moved to another coordinator.
        if each.error_code == ErrorCode.NONE
    ]


def _transaction(state: Any, broker: int) -> dict[str, Any]:
    start = state.transaction_start_time
    return {
        "transactional_id": state.transactional_id,
        "state": state.transaction_state,
        "coordinator": broker,
        "producer_id": state.producer_id,
        "producer_epoch": state.producer_epoch,
        "timeout_ms": to_ms(state.transaction_timeout),
        "start_time_ms": (
            None if start is None else (start - _EPOCH) // timedelta(milliseconds=1)
        ),
        "partitions": [
            {"topic": topic.topic, "partitions": list(topic.partitions)}
            for topic in state.topics
        ],
    }


class LagHistory:
    """The lag of each group in the last ten minutes."""

    def __init__(self) -> None:
        self._samples: dict[str, deque[tuple[int, int]]] = {}
        self._task: asyncio.Task[None] | None = None

    def watch(self, cluster: AsyncCluster) -> None:
        """Begin to take samples."""
        self._task = asyncio.get_running_loop().create_task(self._watch(cluster))

    async def close(self) -> None:
        """Take no more samples; may be called again."""
        await cancel_and_wait(self._task)

    def add(self, time_ms: int, groups: Iterable[Mapping[str, Any]]) -> None:
        """Add a sample for each group whose lag is known in all partitions."""
        for name, samples in list(self._samples.items()):
            while samples and not time_ms - KEPT_MS <= samples[0][0] <= time_ms:
                samples.popleft()
            if not samples:
                del self._samples[name]
        for group in groups:
            name, lags = group["group_id"], [each["lag"] for each in group["offsets"]]
            has_room = name in self._samples or len(self._samples) < GROUPS_MAX
            if lags and None not in lags and has_room:
                samples = self._samples.setdefault(name, deque(maxlen=SAMPLES_MAX))
                samples.append((time_ms, sum(lags)))

    def groups(self) -> list[dict[str, Any]]:
        """Return the samples of each group."""
        return [
            {"group_id": name, "samples": list(samples)}
            for name, samples in sorted(self._samples.items())
        ]

    async def _watch(self, cluster: AsyncCluster) -> None:
        loop = asyncio.get_running_loop()
        while True:
            began = loop.time()
            groups, _ = await groups_of(cluster, members=False)
            self.add(cluster.overview(with_topics=False).timestamp_ms, groups)
            pause = max(SAMPLE_SECONDS, PAUSE_RATIO * (loop.time() - began))
            await asyncio.sleep(min(pause, PAUSE_SECONDS_MAX))

"""Groups and transactions: every coordinator is asked for its own.

The newest metadata says which brokers these are, so a former coordinator that is cut off adds nothing.
A list names each coordinator that is down, paused or not ready, because its entries are missing.
"""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Annotated, Any, TypeAlias

from msgspec import convert

from minikafka.http.struct_parts import Count, Fields, Id, Int16, Int32, Int64, Lag, openapi_description
lazy from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
lazy from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
lazy from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
lazy from minikafka.cluster.client.errors import raise_for_error_code
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.internals import brokers_of, waits_of
lazy from minikafka.cluster.views.coordinators import describe_missing_coordinator, find_missing_coordinators
lazy from minikafka.cluster.waits.group_view import Group, GroupMember, known_lag
lazy from minikafka.core.base.errors import ErrorCode, KafkaError
lazy from minikafka.core.base.ids import NO_LEADER, TopicPartition
lazy from minikafka.core.wire.shapes import Shape, build_request, group_entries_by_topic, to_ms
lazy from minikafka.core.wire.versions import ApiKey

BROKER_SECONDS = 2.0
"""Time limit for the answers of one broker."""

_LIST_TRANSACTIONS_VERSION = 1
_DESCRIBE_TRANSACTIONS_VERSION = 0
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class AssignedBody(Fields):
    """Some partitions of a topic."""

    topic: str
    partitions: list[Id]


class GroupMemberBody(Fields):
    """A member of a group."""

    member_id: str
    instance_id: Annotated[str | None, openapi_description("group.instance.id of a static member, or null.")]
    client_id: str
    client_host: str
    assignment: Annotated[list[AssignedBody], openapi_description("Partitions that the member reads.")]


class GroupOffsetBody(Fields):
    """A committed offset."""

    topic: str
    partition: Id
    committed_offset: Count
    metadata: str | None
    high_watermark: Annotated[Count | None, openapi_description("Null if the partition has no leader.")]
    lag: Annotated[Lag | None, openapi_description("High watermark minus committed offset; it can be negative.")]


class GroupBody(Fields):
    """A group."""

    group_id: str
    type: Annotated[str, openapi_description("classic, consumer, share or streams.")]
    protocol_type: str
    state: str
    coordinator: Id
    members: list[GroupMemberBody]
    offsets: list[GroupOffsetBody]
    lag: Annotated[
        Lag | None,
        openapi_description(
            "The total, in which a partition without a committed offset counts from the start of its log. Null if the group has no committed offset, or if a part is unknown."
        ),
    ] = None


_Unanswered: TypeAlias = Annotated[
    list[Id], openapi_description("Coordinators that are down or did not answer; their entries are missing.")
]
_Problem: TypeAlias = Annotated[str | None, openapi_description("Why entries may be missing; null if none are.")]


class GroupsBody(Fields):
    """All groups."""

    groups: list[GroupBody]
    unanswered: _Unanswered
    problem: _Problem


class TransactionBody(Fields):
    """A transactional id at its coordinator."""

    transactional_id: str
    state: Annotated[str, openapi_description("For example Ongoing, PrepareCommit or CompleteAbort.")]
    coordinator: Id
    producer_id: Count
    producer_epoch: Int16
    timeout_ms: Int32
    start_time_ms: Annotated[Int64 | None, openapi_description("Null if no transaction has started.")]
    partitions: Annotated[list[AssignedBody], openapi_description("Partitions in the transaction.")]


class TransactionsBody(Fields):
    """All transactional ids."""

    transactions: list[TransactionBody]
    unanswered: _Unanswered
    problem: _Problem


async def send_broker_request(
    cluster: AsyncCluster, broker: int, key: ApiKey, version: int, request_fields: Shape
) -> Any:
    """Return a broker's response; raises `KafkaError` if its top level has an error code."""
    answer = await cluster.client(client_id=MANAGEMENT_CLIENT).call(
        broker, key, version, build_request(key, version, request_fields)
    )
    raise_for_error_code(getattr(answer, "error_code", ErrorCode.NONE))
    return answer


async def _query_coordinators[T](
    cluster: AsyncCluster, topic: str, query: Callable[[int], Awaitable[list[T]]], key: Callable[[T], str]
) -> tuple[list[T], list[int], str | None]:
    """Return the results of the leaders of an internal topic, sorted by `key`, the other leaders, and why they are missing.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the metadata is unknown.
    """
    brokers = brokers_of(cluster)
    view = brokers.view
    missing = set(find_missing_coordinators(brokers.logs, topic))
    known = view.image().topics.get(topic)
    entries: list[T] = []
    for broker in sorted({state.leader for state in known.partitions} & view.nodes.keys()) if known else ():
        if broker not in view.nodes or view.is_paused(broker):
            missing.add(broker)
            continue
        try:
            async with asyncio.timeout(BROKER_SECONDS):
                entries += await query(broker)
        except TimeoutError, KafkaError:
            missing.add(broker)
    problems = [describe_missing_coordinator(view, topic, broker) for broker in sorted(missing)]
    return sorted(entries, key=key), sorted(missing - {NO_LEADER}), "; ".join(problems) or None


# --- groups ---------------------------------------------------------------------------------


async def fetch_all_groups(cluster: AsyncCluster, *, members: bool = True) -> GroupsBody:
    """Return the groups, sorted by name.

    Args:
        members: include the groups' members.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the metadata is unknown.
    """

    async def describe_own_groups(broker: int) -> list[GroupBody]:
        return [_describe_group(group, broker) for group in cluster.groups(broker, members=members)]

    return GroupsBody(
        *await _query_coordinators(cluster, OFFSETS_TOPIC, describe_own_groups, lambda each: each.group_id)
    )


async def sample_groups(cluster: AsyncCluster) -> GroupsBody:
    """Return the groups without their members, for observers that must work in any state of the cluster."""
    try:
        return await fetch_all_groups(cluster, members=False)
    except KafkaError as error:
        return GroupsBody([], [], error.message)


def _describe_group(group: Group, coordinator: int) -> GroupBody:
    return GroupBody(
        group_id=group.name,
        type=group.kind,
        protocol_type=group.protocol_type,
        state=group.state,
        coordinator=coordinator,
        members=[_describe_member(member) for member in group.members],
        offsets=[
            GroupOffsetBody(
                topic=partition.topic,
                partition=partition.partition,
                committed_offset=offset.committed,
                metadata=offset.metadata,
                high_watermark=offset.high_watermark,
                lag=offset.lag,
            )
            for partition, offset in group.offsets.items()
            if offset.committed is not None
        ],
        lag=known_lag(group) if any(offset.committed is not None for offset in group.offsets.values()) else None,
    )


def _describe_member(member: GroupMember) -> GroupMemberBody:
    return GroupMemberBody(
        member_id=member.member_id,
        instance_id=member.instance_id,
        client_id=member.client_id,
        client_host=member.client_host,
        assignment=convert(group_entries_by_topic(member.partitions, "topic"), list[AssignedBody]),
    )


# --- transactions (KIP-664) -----------------------------------------------------------------


async def fetch_all_transactions(cluster: AsyncCluster) -> TransactionsBody:
    """Return the transactional ids, sorted; raise KafkaError if the metadata is unknown."""
    await waits_of(cluster).catch_up.wait_for_metadata()
    await waits_of(cluster).catch_up.wait_for_leaders(TRANSACTIONS_TOPIC)
    query = partial(_query_transactions, cluster)
    return TransactionsBody(
        *await _query_coordinators(cluster, TRANSACTIONS_TOPIC, query, lambda each: each.transactional_id)
    )


async def _query_transactions(cluster: AsyncCluster, broker: int) -> list[TransactionBody]:
    view = brokers_of(cluster).view
    image, own = view.image(), view.node(broker).broker
    for number, state in enumerate(image.topics[TRANSACTIONS_TOPIC].partitions):
        applied = own.image.partition(TopicPartition(TRANSACTIONS_TOPIC, number))
        # A broker that has not learned of its election lists nothing for the partition, and reports no error.
        if state.leader == broker and (applied is None or applied.leader_epoch < state.leader_epoch):
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    everything: Shape = {"state_filters": [], "producer_id_filters": [], "duration_filter": -1}
    key = ApiKey.LIST_TRANSACTIONS
    version = _LIST_TRANSACTIONS_VERSION
    listed = await send_broker_request(cluster, broker, key, version, everything)
    names = [state.transactional_id for state in listed.transaction_states]
    names = [name for name in names if own.transactions.coordinator_of(name, image) == broker]
    if not names:
        return []
    wanted: Shape = {"transactional_ids": names}
    key = ApiKey.DESCRIBE_TRANSACTIONS
    version = _DESCRIBE_TRANSACTIONS_VERSION
    answer = await send_broker_request(cluster, broker, key, version, wanted)
    return [
        _describe_transaction(state, broker)
        for state in answer.transaction_states
        # An id with an error has expired or has moved to another coordinator.
        if state.error_code == ErrorCode.NONE
    ]


def _describe_transaction(state: Any, broker: int) -> TransactionBody:
    start = state.transaction_start_time
    return TransactionBody(
        transactional_id=state.transactional_id,
        state=state.transaction_state,
        coordinator=broker,
        producer_id=state.producer_id,
        producer_epoch=state.producer_epoch,
        timeout_ms=to_ms(state.transaction_timeout),
        start_time_ms=(None if start is None else (start - _EPOCH) // timedelta(milliseconds=1)),
        partitions=[AssignedBody(topic=topic.topic, partitions=list(topic.partitions)) for topic in state.topics],
    )

"""Describes a group: its state, members, assignment, committed offsets and lag.

This module sends Kafka's own requests, so the same code describes a group of this process and one
of any Kafka cluster. Counterpart: org.apache.kafka.clients.admin.ConsumerGroupDescription.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol, override

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.lag import sum_lags
from minikafka.core.base.words import format_count
from minikafka.core.groups.embedded_protocol import read_assignment, read_subscription
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.views.partition_state import MaybeNone

_NAMED = 9
"""The last version of OffsetFetch that has the names of topics."""
# The request that describes a group, by the group's kind.
DESCRIBED_BY: Mapping[str, ApiKey] = {
    "classic": ApiKey.DESCRIBE_GROUPS,
    "consumer": ApiKey.CONSUMER_GROUP_DESCRIBE,
    "share": ApiKey.SHARE_GROUP_DESCRIBE,
    "streams": ApiKey.STREAMS_GROUP_DESCRIBE,
}


@dataclass(frozen=True, slots=True)
class GroupMember:
    """One member of a group.

    Args:
        instance_id: `group.instance.id` of a static member, or None.
        partitions: the member's assignment. In a streams group, these are the partitions of its
            active tasks.
    """

    member_id: str
    instance_id: str | None
    client_id: str
    client_host: str
    partitions: tuple[TopicPartition, ...]


@dataclass(frozen=True, slots=True)
class GroupOffset:
    """The position of a group in one partition.

    Args:
        committed: the committed offset, or None.
        high_watermark: the end of the partition for consumers. None if the partition has no
            running leader.
        lag: number of offsets from the committed one to the high watermark; without a committed
            offset, from the start of the log. It is negative if the committed offset is beyond the high
            watermark, as in Kafka's tool. None if the high watermark is unknown.
    """

    committed: int | None
    metadata: str
    high_watermark: int | None
    lag: int | None


@dataclass(frozen=True, slots=True)
class Group:
    """A consumer group, share group or streams group at one moment.

    Args:
        state: Kafka's name of the state, for example `Stable` or `Empty`. `Dead` if there is no
            such group.
        kind: `classic`, `consumer`, `share` or `streams`.
        protocol_type: `consumer` if the members subscribe to topics; empty if clients only
            commit offsets.
        coordinator: id of the broker that coordinates the group, or None.
        offsets: a `GroupOffset` for each partition that has a committed offset or is assigned to a member. If the
            group subscribes to topics, the other partitions of the same topics are included too.
    """

    name: str
    state: str = "Dead"
    members: tuple[GroupMember, ...] = ()
    kind: str = "classic"
    protocol_type: str = ""
    coordinator: int | MaybeNone = None
    offsets: Mapping[TopicPartition, GroupOffset] = field(default_factory=dict)

    @property
    def assignment(self) -> dict[str, tuple[TopicPartition, ...]]:
        """The partitions that each member reads, by member id."""
        return {member.member_id: member.partitions for member in self.members}

    @property
    def committed(self) -> dict[tuple[str, int], int]:
        """The committed offsets: `group.committed["orders", 0]`."""
        return {
            partition: offset.committed for partition, offset in self.offsets.items() if offset.committed is not None
        }

    @property
    def lag(self) -> int:
        """The number of offsets that the group has not committed yet, summed over `offsets`.

        If a committed offset is beyond the end of its log, this is the sum of the negative lags.

        Raises:
            KafkaError: LEADER_NOT_AVAILABLE if the end of a partition is unknown, and OFFSET_NOT_AVAILABLE if
                the group has neither a committed offset nor an assignment. `wait_until` retries after both.
            ValueError: this is a share group, which commits no offsets.
        """
        if self.kind == "share":
            raise ValueError(f"{self.name!r} is a share group, which commits no offsets")
        if not self.offsets:
            message = f"the lag of group {self.name!r} is unknown: it has no committed offset and no assignment"
            raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, message)
        lags = []
        for partition, offset in self.offsets.items():
            if offset.lag is None:
                message = f"the lag of group {self.name!r} is unknown: {partition} is unavailable"
                raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, message)
            lags.append(offset.lag)
        return sum_lags(lags)

    @property
    def is_stable(self) -> bool:
        """True if the group has members and no rebalance is under way."""
        return self.state == "Stable"

    @override
    def __str__(self) -> str:
        members = format_count(len(self.members), "member")
        if self.kind != "share" and not self.offsets and not self.members:
            return f"group {self.name}: {self.state}, {members}, no committed offsets"  # its backlog is unknown
        lag = known_lag(self)
        return f"group {self.name}: {self.state}, {members}, lag {'unknown' if lag is None else lag}"


def known_lag(group: Group) -> int | None:
    """Return the lag over all partitions that a group reads; None if it reads none, or if a part is unknown."""
    lags = [offset.lag for offset in group.offsets.values()]
    return None if not lags or None in lags else group.lag


def describe_negative_lag(group: Group) -> str | None:
    """Return None unless a committed offset of a group is beyond the end of its log."""
    beyond = [(partition, offset) for partition, offset in group.offsets.items() if (offset.lag or 0) < 0]
    if not beyond:
        return None
    partition, offset = beyond[0]
    others = f", and likewise in {format_count(len(beyond) - 1, 'more partition')}" if beyond[1:] else ""
    return (
        f"group {group.name} has committed offset {offset.committed} in {partition}, "
        f"beyond the end of the log at offset {offset.high_watermark}{others}"
    )


class GroupSource(Protocol):
    """The source for `read_group`: the brokers of this process, or a Kafka cluster over TCP."""

    def send_request(self, broker_id: int, key: ApiKey, shape: Shape, max_version: int | None = None) -> Any:
        """Return a broker's response, in at most version `max_version`."""
        ...

    def group_coordinator(self, group_id: str) -> int | None:
        """Return the broker that coordinates a group; None if the cluster has no groups.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE.
        """
        ...

    def offset_ranges(self, topic: str) -> Sequence[tuple[int, int] | None]:
        """Return log start and high watermark of each partition; None without a leader."""
        ...


def read_group(source: GroupSource, name: str, *, offsets: bool = True) -> Group:
    """Return a group; its state is `Dead` if it does not exist.

    Raises:
        KafkaError: the coordinator is not available or is loading.
    """
    coordinator = source.group_coordinator(name)
    if coordinator is None:
        return Group(name)
    # Each kind has its own request. ListGroups would name the kind, but it reads all groups.
    unsupported = None
    for kind in DESCRIBED_BY:
        try:
            described = _request_description(source, coordinator, name, kind)
        except KafkaError as error:
            if error.code != ErrorCode.UNSUPPORTED_VERSION:
                raise
            unsupported = error
            continue
        if described is not None:
            group = Group(
                name=name,
                state=str(described.group_state),
                members=_members_of(source, described, kind),
                kind=kind,
                protocol_type=field_or_default(described, "protocol_type", kind),
                coordinator=coordinator,
            )
            return with_offsets(source, group) if offsets else group
    if unsupported and any(entry.group_id == name for entry in list_groups(source, coordinator)):
        raise unsupported  # the group exists, but its protocol was turned off
    return Group(name, coordinator=coordinator)


def list_groups(source: GroupSource, broker_id: int) -> Sequence[Any]:
    """Return the entries of a broker's ListGroups response."""
    shape: Shape = {"states_filter": [], "types_filter": []}
    response = source.send_request(broker_id, ApiKey.LIST_GROUPS, shape)
    _raise_if_error(response)
    return list(response.groups)


def read_groups_of_coordinator(
    source: GroupSource, broker_id: int, *, members: bool = True, offsets: bool = True
) -> list[Group]:
    """Return the groups that a broker coordinates.

    Args:
        members, offsets: False leaves them out, which saves requests for each group.
    """
    return [
        _describe_group(source, broker_id, listed, members=members, offsets=offsets)
        for listed in list_groups(source, broker_id)
    ]


def _describe_group(source: GroupSource, broker_id: int, group_listing: Any, *, members: bool, offsets: bool) -> Group:
    name = group_listing.group_id
    kind = str(field_or_default(group_listing, "group_type", None) or "classic").lower()
    # The group may have been deleted since the broker listed it.
    described = _request_description(source, broker_id, name, kind) if members else None
    group = Group(
        name=name,
        state=str(field_or_default(group_listing, "group_state", "")),
        members=() if described is None else _members_of(source, described, kind),
        kind=kind,
        protocol_type=group_listing.protocol_type,
        coordinator=broker_id,
    )
    return with_offsets(source, group) if offsets else group


def read_subscriptions(source: GroupSource, group: Group) -> dict[str, tuple[str, ...]]:
    """Return the topics that each consumer of a group has subscribed to by name, by member id.

    A classic group shows them only while it is stable.
    """
    if group.coordinator is None or group.protocol_type not in ("consumer", "share"):
        return {}
    described = _request_description(source, group.coordinator, group.name, group.kind)
    members = () if described is None else described.members
    if group.kind != "classic":
        return {member.member_id: tuple(member.subscribed_topic_names) for member in members}
    embedded = {member.member_id: read_subscription(member.member_metadata) for member in members}
    return {member_id: subscription.topics for member_id, subscription in embedded.items() if subscription}


def _request_description(source: GroupSource, broker_id: int, name: str, group_type: str) -> Any | None:
    """Return the coordinator's description of a group; None if it has none of this type."""
    key = DESCRIBED_BY.get(group_type, ApiKey.DESCRIBE_GROUPS)
    wanted = "groups" if key is ApiKey.DESCRIBE_GROUPS else "group_ids"
    shape: Shape = {wanted: [name], "include_authorized_operations": False}
    (described,) = source.send_request(broker_id, key, shape).groups
    if described.error_code == ErrorCode.GROUP_ID_NOT_FOUND:
        return None
    _raise_if_error(described)
    # Before version 6, DescribeGroups reports an unknown group without an error.
    return None if described.group_state == "Dead" else described


def _members_of(source: GroupSource, described: Any, group_type: str) -> tuple[GroupMember, ...]:
    if group_type == "streams":
        return tuple(
            _to_group_member(
                member, _streams_task_partitions(source, described.topology, member.assignment.active_tasks)
            )
            for member in described.members
        )
    return tuple(_to_group_member(member, _assigned_partitions(member)) for member in described.members)


def _to_group_member(member: Any, partitions: Iterable[TopicPartition]) -> GroupMember:
    """Return a member; the field names differ between the group protocols."""
    instance_id = field_or_default(member, "instance_id", None)
    return GroupMember(
        member_id=member.member_id,
        instance_id=field_or_default(member, "group_instance_id", instance_id),
        client_id=member.client_id,
        client_host=member.client_host,
        partitions=tuple(partitions),
    )


def _streams_task_partitions(source: GroupSource, topology: Any, tasks: Iterable[Any]) -> list[TopicPartition]:
    """Return the partitions that tasks read, in each source topic that has such a partition."""
    topics = {
        subtopology.subtopology_id: (
            *subtopology.source_topics,
            *(topic.name for topic in subtopology.repartition_source_topics),
        )
        for subtopology in topology.subtopologies
    }
    return [
        TopicPartition(topic, number)
        for task in tasks
        for topic in topics[task.subtopology_id]
        for number in task.partitions
        if number < len(source.offset_ranges(topic))
    ]


def _assigned_partitions(member: Any) -> Iterator[TopicPartition]:
    if hasattr(member, "member_assignment"):
        # Clients of the classic protocol define the format of an assignment; it may be any bytes.
        read = read_assignment(member.member_assignment)
        given: Iterable[tuple[str, Sequence[int]]] = () if read is None else read.partitions
    else:
        topics = member.assignment.topic_partitions
        given = [(entry.topic_name, entry.partitions) for entry in topics]
    for topic, numbers in given:
        for number in numbers:
            yield TopicPartition(topic, number)


def with_offsets(
    source: GroupSource,
    group: Group,
    subscribed: Iterable[str] = (),
    assigned: Iterable[TopicPartition] = (),
    *,
    only: Sequence[str] | None = None,
) -> Group:
    """Return a group with its offsets.

    Args:
        subscribed, assigned: topics and partitions that count even if the coordinator does not list them.
        only: the topics to include. If the group is not known to read one, all its partitions count.
    """
    if group.kind == "share":
        return group
    committed = committed_offsets(source, group.coordinator, group.name)
    shown = {*committed, *assigned, *(partition for member in group.members for partition in member.partitions)}
    known = {partition.topic for partition in shown}
    topics = sorted(known.union(subscribed) if only is None else set(only))
    offset_ranges = {topic: source.offset_ranges(topic) for topic in topics}
    shown = {partition for partition in shown if partition.topic in offset_ranges}
    for topic in topics:
        # A group that subscribes to a topic reads all of its partitions.
        if group.protocol_type or topic not in known:
            shown.update(TopicPartition(topic, number) for number in range(len(offset_ranges[topic])))
    offsets = {}
    for partition in sorted(shown):
        own = offset_ranges[partition.topic]
        span = own[partition.partition] if partition.partition < len(own) else None
        offset, metadata = committed.get(partition, (None, ""))
        offsets[partition] = _offset_with_lag(offset, metadata, span)
    return replace(group, offsets=offsets)


def _offset_with_lag(committed: int | None, metadata: str, offset_range: tuple[int, int] | None) -> GroupOffset:
    if offset_range is None:
        return GroupOffset(committed, metadata, None, None)
    start, end = offset_range
    return GroupOffset(committed, metadata, end, end - (start if committed is None else committed))


def committed_offsets(source: GroupSource, broker_id: int, name: str) -> dict[TopicPartition, tuple[int, str]]:
    """Return the committed offsets with their metadata."""
    group: Shape = {"group_id": name, "member_id": None, "member_epoch": -1, "topics": None}
    # Before version 8 (Kafka 3.0), the request and the response are about a single group.
    shape: Shape = {"groups": [group], "group_id": name, "topics": None, "require_stable": False}
    response = source.send_request(broker_id, ApiKey.OFFSET_FETCH, shape, _NAMED)
    (answer,) = field_or_default(response, "groups", [response])
    if answer.error_code == ErrorCode.GROUP_ID_NOT_FOUND:
        return {}  # the group was deleted after the broker listed it
    _raise_if_error(answer)
    committed = {}
    for topic in answer.topics:
        for entry in topic.partitions:
            _raise_if_error(entry)
            if entry.committed_offset >= 0:
                partition = TopicPartition(topic.name, entry.partition_index)
                committed[partition] = entry.committed_offset, entry.metadata or ""
    return committed


def _raise_if_error(answer: Any) -> None:
    if answer.error_code != ErrorCode.NONE:
        raise KafkaError(ErrorCode(int(answer.error_code)))

"""OffsetFetch (api key 9).

Behaviour
    Returns committed offsets. With `require_stable` the response waits for pending commits, and
    offsets of an ongoing transaction are UNSTABLE_OFFSET_COMMIT.
    A group or partition without an offset is not an error in any version: the response has offset
    -1, epoch -1 and no metadata. An offset is valid only for the topic with the id that it was
    committed for.
    A member may have to wait for a member of another group with its client id; see `namesakes`.

Versions
    1   partitions by name
    2   null for all partitions; an error for the whole response
    5   leader epochs (KIP-320)
    6   flexible
    7   require stable (KIP-447)
    8   several groups (KIP-709)
    9   member id and epoch, checked for groups of the consumer protocol (KIP-848)
    10  topic ids instead of names
"""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence

from minikafka.broker.apis.namesakes import wait_for_namesakes
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_OFFSET, ZERO_ID, Offset, TopicId, TopicPartition
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.records.group_records import CommittedOffset
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import OffsetFetchRequest

# Up to version 7, and from version 8 on.
type _RequestedTopic = OffsetFetchRequest.Topic | OffsetFetchRequest.Topics


_NO_EPOCH = -1
_IDS_FROM = 10
# Errors that Kafka sends as NOT_COORDINATOR, because older clients handle only that code.
_LOOK_ELSEWHERE = (ErrorCode.COORDINATOR_NOT_AVAILABLE,)


def _partition_result(index: int, value: CommittedOffset | None, code: ErrorCode) -> Shape:
    return {
        "partition_index": index,
        "committed_offset": NO_OFFSET if value is None else value.offset,
        "committed_leader_epoch": NO_LEADER_EPOCH if value is None else value.leader_epoch,
        "metadata": "" if value is None else value.metadata,
        "error_code": code,
    }


def _error_response(request: OffsetFetchRequest, error: KafkaError, version: int) -> Shape:
    if version >= 8:
        return {
            "groups": [{"group_id": group.group_id, "error_code": error.code, "topics": []} for group in request.groups]
        }
    topics = _partition_errors(request.topics or (), error.code) if version < 2 else []
    return {"error_code": error.code, "topics": topics}


@api_handler(ApiKey.OFFSET_FETCH, on_error=_error_response)
async def handle_offset_fetch(request: OffsetFetchRequest, context: RequestContext) -> Shape:
    """Return the committed offsets of groups."""
    stable = field_or_default(request, "require_stable", False)
    if context.api_version >= 8:
        groups = []
        for group in request.groups:
            member = (field_or_default(group, "member_id", None), field_or_default(group, "member_epoch", _NO_EPOCH))
            code, topics = await _fetch_group_offsets(group.group_id, group.topics, stable, context, member)
            groups.append({"group_id": group.group_id, "error_code": code, "topics": topics})
        return {"groups": groups}
    code, topics = await _fetch_group_offsets(request.group_id, request.topics, stable, context)
    if code != ErrorCode.NONE and context.api_version < 2:
        topics = _partition_errors(request.topics or (), code)
    return {"error_code": code, "topics": topics}


def _partition_errors(topics: Sequence[_RequestedTopic], code: ErrorCode) -> list[Shape]:
    """Return the error in each partition, because version 1 has no other place for it."""
    return build_partition_results(topics, lambda _, index: _partition_result(index, None, code), "partition_indexes")


async def _fetch_group_offsets(
    group_id: str,
    topics: Sequence[_RequestedTopic] | None,
    require_stable: bool,
    context: RequestContext,
    member: tuple[str | None, int] = (None, _NO_EPOCH),
) -> tuple[ErrorCode, list[Shape]]:
    """Return a group's error and its topics, which are empty after an error."""
    unstable: dict[TopicPartition, None] = {}
    broker = context.broker
    connection = (
        broker.clients.connection(context.connection_record_id, context.client_id)
        if context.connection_record_id
        else None
    )

    def read_offsets(groups: GroupCoordinator) -> dict[TopicPartition, CommittedOffset]:
        groups.check_offset_fetch(group_id, *member)
        if require_stable:
            unstable.update(dict.fromkeys(groups.unstable_partitions(group_id)))
        return dict(groups.committed_offsets_of(group_id))

    try:
        context.require_permission(Operation.DESCRIBE, ResourceType.GROUP, group_id)
        coordinator = context.broker.groups.runner_for(group_id)
        if connection is not None and topics is not None:
            key = group_id, member[0] or ""
            if expected_fetches := broker.clients.on_asking(connection, key, _partitions_in(topics, context)):
                await wait_for_namesakes(context, expected_fetches, coordinator.coordinator)
            coordinator = context.broker.groups.runner_for(group_id)  # it may have moved meanwhile
        if require_stable:
            offsets = await wait_for(coordinator.read_after_pending_writes(read_offsets))
        else:
            offsets = coordinator.run_read_operation(read_offsets)
    except KafkaError as error:
        elsewhere = error.code in _LOOK_ELSEWHERE
        return (ErrorCode.NOT_COORDINATOR if elsewhere else error.code), []
    group_offsets = _GroupOffsets(offsets, unstable, context)
    if topics is None:
        return ErrorCode.NONE, group_offsets.all_topic_results()
    results = group_offsets.requested_topic_results(topics)
    if connection is not None:
        arrived_ms = context.received_ms - broker.clock.advanced_by_ms
        stored = coordinator.coordinator.written_offsets
        written = {each for each in group_offsets.given if stored.get(group_id, *each) is not None}
        broker.clients.on_asked(connection, group_id, group_offsets.given, broker.image, arrived_ms, written)
    return ErrorCode.NONE, results


def _partitions_in(topics: Iterable[_RequestedTopic], context: RequestContext) -> Iterator[TopicPartition]:
    names = context.broker.image.topic_names
    for topic in topics:
        if (
            name := names.get(field_or_default(topic, "topic_id", ZERO_ID))
            if context.api_version >= _IDS_FROM
            else topic.name
        ):
            yield from (TopicPartition(name, index) for index in topic.partition_indexes)


class _GroupOffsets:
    """The offsets of a group, and the partitions for which an open transaction has one.

    Attributes:
        given: the offsets that the client gets; None if the group has none.
    """

    def __init__(
        self,
        offsets: Mapping[TopicPartition, CommittedOffset],
        unstable: Container[TopicPartition],
        context: RequestContext,
    ) -> None:
        self.given: dict[TopicPartition, Offset | None] = {}
        self._offsets = offsets
        self._unstable = unstable
        self._context = context
        self._image = context.broker.image
        # The response has the ids of topics instead of their names.
        self._by_id = context.api_version >= _IDS_FROM

    def all_topic_results(self) -> list[Shape]:
        """Return all offsets of topics that the client may describe.

        Deleted topics have no id, so a response by id leaves them out.
        """
        partition_indexes: dict[str, list[int]] = {}
        for name, number in self._offsets:
            partition_indexes.setdefault(name, []).append(number)
        topics = self._image.topics
        return [
            self._topic_result(name, topics[name].topic_id if name in topics else ZERO_ID, indexes)
            for name, indexes in partition_indexes.items()
            if (name in topics or not self._by_id) and self._may_describe(name)
        ]

    def requested_topic_results(self, topics: Iterable[_RequestedTopic]) -> list[Shape]:
        """Return the offsets of some topics, and then the topics with an error."""
        shapes: list[Shape] = []
        refused: list[Shape] = []
        for topic in topics:
            by_id = self._by_id
            partition_indexes = topic.partition_indexes
            topic_id = field_or_default(topic, "topic_id", None)
            name = self._image.topic_names.get(topic_id) if by_id else topic.name
            if name is not None and self._may_describe(name):
                shapes.append(self._topic_result(name, topic_id if by_id else ZERO_ID, partition_indexes))
                continue
            code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
            if name is None:
                code = ErrorCode.UNKNOWN_TOPIC_ID
            partitions = [_partition_result(index, None, code) for index in partition_indexes]
            label = {"topic_id": topic_id} if by_id else {"name": name}
            refused.append({**label, "partitions": partitions})
        return shapes + refused

    def _may_describe(self, name: str) -> bool:
        return self._context.is_authorized(Operation.DESCRIBE, ResourceType.TOPIC, name)

    def _topic_result(self, name: str, topic_id: TopicId, partition_indexes: Iterable[int]) -> Shape:
        partitions = [self._offset_result(TopicPartition(name, number), topic_id) for number in partition_indexes]
        if self._by_id:
            return {"topic_id": topic_id, "partitions": partitions}
        return {"name": name, "partitions": partitions}

    def _offset_result(self, partition: TopicPartition, topic_id: TopicId) -> Shape:
        value = self._offsets.get(partition)
        if partition in self._unstable:
            return _partition_result(partition.partition, None, ErrorCode.UNSTABLE_OFFSET_COMMIT)
        if value is not None and ZERO_ID not in (topic_id, value.topic_id):
            value = value if topic_id == value.topic_id else None
        self.given[partition] = None if value is None or value.offset < 0 else value.offset
        return _partition_result(partition.partition, value, ErrorCode.NONE)

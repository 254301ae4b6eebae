"""The topics of OffsetCommit and TxnOffsetCommit, which have names or ids.

Counterpart: the Builders of OffsetCommitResponse and TxnOffsetCommitResponse. KIP-848, KIP-1319.
"""

from collections.abc import Callable, Iterable, Iterator

from msgspec.structs import replace

from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import CommitWentBack
from minikafka.core.base.ids import NO_LEADER_EPOCH, ZERO_ID, ProducerId, TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit, PartitionResult
from minikafka.core.groups.records.group_records import OffsetCommitted, PendingOffset
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
lazy from minikafka.core.base.decisions import Decision, Moment
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator
lazy from minikafka.core.wire.request_types import OffsetCommitRequest, TxnOffsetCommitRequest

type _CommitRequest = OffsetCommitRequest | TxnOffsetCommitRequest
type _Topic = OffsetCommitRequest.Topic | TxnOffsetCommitRequest.Topic


class OffsetsInRequest:
    """The offsets of a request, and the errors of its partitions.

    Attributes:
        to_commit: the offsets of existing partitions; if the request names one twice, the last one.
    """

    def __init__(self, request: _CommitRequest, context: RequestContext) -> None:
        image = context.image
        self._request = request
        self._codes: dict[object, ErrorCode] = {}
        self._names: dict[object, str] = {}
        to_commit: dict[TopicPartition, OffsetToCommit] = {}
        for topic in request.topics:
            name = field_or_default(topic, "name", None)
            missing = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            if name is None:
                name = image.topic_names.get(topic.topic_id or ZERO_ID)
                if name is None:
                    self._codes[topic.topic_id] = ErrorCode.UNKNOWN_TOPIC_ID
                    continue
                self._names[topic.topic_id] = name
            topic_image = image.topics.get(name)
            count = 0 if topic_image is None else len(topic_image.partitions)
            if not context.is_authorized(Operation.READ, ResourceType.TOPIC, name):
                topic_image = None
                missing = ErrorCode.TOPIC_AUTHORIZATION_FAILED
            for commit in topic.partitions:
                partition = TopicPartition(name, commit.partition_index)
                if topic_image is None or not 0 <= commit.partition_index < count:
                    self._codes[partition] = missing
                    context.broker.clients.on_commit_without_topic(
                        context.connection_record_id, request.group_id, partition, commit.committed_offset
                    )
                    continue
                to_commit[partition] = OffsetToCommit(
                    name,
                    commit.partition_index,
                    commit.committed_offset,
                    field_or_default(commit, "committed_leader_epoch", NO_LEADER_EPOCH),
                    commit.committed_metadata,
                    topic_image.topic_id,
                )
        self.to_commit = tuple(to_commit.values())

    def build_command(
        self, generation_id: int, *, supports_member_epochs: bool, producer: tuple[ProducerId, int] | None = None
    ) -> CommitOffsets:
        """Return the command that commits the offsets in `to_commit`."""
        request = self._request
        retention = field_or_default(request, "retention_time", None)
        return CommitOffsets(
            group_id=request.group_id,
            generation_id=generation_id,
            member_id=field_or_default(request, "member_id", ""),
            group_instance_id=field_or_default(request, "group_instance_id", None),
            offsets=self.to_commit,
            retention_ms=-1 if retention is None else to_ms(retention),
            unknown_group_error=ErrorCode.GROUP_ID_NOT_FOUND
            if supports_member_epochs
            else ErrorCode.ILLEGAL_GENERATION,
            supports_member_epochs=supports_member_epochs,
            producer=producer,
        )

    def error_response(self, code: ErrorCode) -> Shape:
        """Return a response with this error. Partitions that do not exist keep their own error."""
        return self.response_with_results(
            PartitionResult(offset.topic, offset.partition, code) for offset in self.to_commit
        )

    def response_with_results(self, results: Iterable[PartitionResult]) -> Shape:
        """Return a response with the error of each partition."""
        self._codes.update({TopicPartition(topic, partition): code for topic, partition, code in results})
        return self.response_with_known_errors()

    def response_with_known_errors(self) -> Shape:
        """Return a response with the errors that are known so far."""
        return _build_response(self._request, self._partition_error_code)

    def _partition_error_code(self, topic: _Topic, index: int) -> ErrorCode:
        name = field_or_default(topic, "name", None)
        if name is None:
            name = self._names.get(topic.topic_id)
        key = topic.topic_id if name is None else TopicPartition(name, index)
        return self._codes[key]


def commit_and_record(
    command: CommitOffsets, context: RequestContext, coordinator: GroupCoordinator, now: Moment
) -> Decision[tuple[PartitionResult, ...]]:
    """Let a coordinator decide on a commit, and report the offsets that it accepts to the history of clients."""
    decision = coordinator.commit_offsets(command, now)
    clients = context.broker.clients
    connection = clients.connection(context.connection_record_id, context.client_id)
    producer_id = None if command.producer is None else command.producer[0]
    now_ms = context.received_ms - context.broker.clock.advanced_by_ms
    events: list[CommitWentBack] = []
    for record in decision.records:
        commit = record.offset if type(record) is PendingOffset else record
        if type(commit) is OffsetCommitted and not (
            producer_id is None and clients.is_steady_commit(connection, commit, now_ms)
        ):
            clients.on_commit(connection, context.client_id, command.member_id, commit, producer_id, context.image)
            if producer_id is None:
                events += report_lower_commits([commit], coordinator, clients, is_groups=bool(command.member_id))
    return replace(decision, events=(*decision.events, *events)) if events else decision


def report_lower_commits(
    commits: Iterable[OffsetCommitted], coordinator: GroupCoordinator, clients: ClientHistory, *, is_groups: bool
) -> Iterator[CommitWentBack]:
    """Yield an event for each commit of a member or a transaction that is about to lower an offset."""
    for commit in commits:
        former = coordinator.written_offsets.get(commit.group_id, commit.topic, commit.partition)
        is_lower = former is not None and commit.value is not None and 0 <= commit.value.offset < former.offset
        if former and is_lower and (event := clients.on_lower_commit(commit, former.offset, is_groups=is_groups)):
            yield event


def commit_error_response(request: _CommitRequest, error: KafkaError, version: int) -> Shape:
    """Return a response with the same error for all partitions."""
    return _build_response(request, lambda topic, index: error.code)


def _build_response(request: _CommitRequest, code: Callable[[_Topic, int], ErrorCode]) -> Shape:
    return {
        "topics": [
            {
                "name": field_or_default(topic, "name", ""),
                "topic_id": field_or_default(topic, "topic_id", None),
                "partitions": [
                    {"partition_index": partition.partition_index, "error_code": code(topic, partition.partition_index)}
                    for partition in topic.partitions
                ],
            }
            for topic in request.topics
        ]
    }

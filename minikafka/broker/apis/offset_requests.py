"""The topics of OffsetCommit and TxnOffsetCommit, which have names or ids.

Counterpart: the Builders of OffsetCommitResponse and TxnOffsetCommitResponse. KIP-848, KIP-1319.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, TypeAlias

from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, ZERO_ID, ProducerId, TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit, PartitionResult
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, optional, to_ms

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import OffsetCommitRequest, TxnOffsetCommitRequest

    _CommitRequest: TypeAlias = OffsetCommitRequest | TxnOffsetCommitRequest
    _Topic: TypeAlias = OffsetCommitRequest.Topic | TxnOffsetCommitRequest.Topic


class OffsetsInRequest:
    """The offsets of a request, and the errors of its partitions.

    Attributes:
        wanted: the offsets of existing partitions; if the request names one twice, the last one.
    """

    def __init__(self, request: _CommitRequest, context: RequestContext) -> None:
        image = context.broker.image
        self._request = request
        self._codes: dict[object, ErrorCode] = {}
        self._names: dict[object, str] = {}
        wanted: dict[TopicPartition, OffsetToCommit] = {}
        for topic in request.topics:
            name = optional(topic, "name", None)
            missing = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            if name is None:
                name = image.topic_names.get(topic.topic_id or ZERO_ID)
                if name is None:
                    self._codes[topic.topic_id] = ErrorCode.UNKNOWN_TOPIC_ID
                    continue
                self._names[topic.topic_id] = name
            known = image.topics.get(name)
            count = 0 if known is None else len(known.partitions)
            if not context.may(Operation.READ, ResourceType.TOPIC, name):
                known = None
                missing = ErrorCode.TOPIC_AUTHORIZATION_FAILED
            for each in topic.partitions:
                partition = TopicPartition(name, each.partition_index)
                if known is None or not 0 <= each.partition_index < count:
                    self._codes[partition] = missing
                    continue
                wanted[partition] = OffsetToCommit(
                    name,
                    each.partition_index,
                    each.committed_offset,
                    optional(each, "committed_leader_epoch", NO_LEADER_EPOCH),
                    each.committed_metadata,
                    known.topic_id,
                )
        self.wanted = tuple(wanted.values())

    def command(
        self,
        generation_id: int,
        *,
        speaks_epochs: bool,
        producer: tuple[ProducerId, int] | None = None,
    ) -> CommitOffsets:
        """Return the command that commits the wanted offsets."""
        request = self._request
        retention = optional(request, "retention_time", None)
        return CommitOffsets(
            request.group_id,
            generation_id,
            optional(request, "member_id", ""),
            optional(request, "group_instance_id", None),
            self.wanted,
            -1 if retention is None else to_ms(retention),
            ErrorCode.GROUP_ID_NOT_FOUND if speaks_epochs else ErrorCode.ILLEGAL_GENERATION,
            speaks_epochs,
            producer,
        )

    def refused(self, code: ErrorCode) -> Shape:
        """Return a response with this error. Partitions that do not exist keep their own error."""
        return self.committed(
            PartitionResult(each.topic, each.partition, code) for each in self.wanted
        )

    def committed(self, results: Iterable[PartitionResult]) -> Shape:
        """Return a response with the error of each partition."""
        self._codes.update(
            {TopicPartition(topic, partition): code for topic, partition, code in results}
        )
        return self.response()

    def response(self) -> Shape:
        """Return a response with the errors that are known so far."""
        return _response(self._request, self._code)

    def _code(self, topic: _Topic, index: int) -> ErrorCode:
        name = optional(topic, "name", None) or self._names.get(topic.topic_id)
        key = topic.topic_id if name is None else TopicPartition(name, index)
        return self._codes[key]


def commit_refused(request: _CommitRequest, error: KafkaError, version: int) -> Shape:
    """Return a response with the same error for all partitions."""
    return _response(request, lambda topic, index: error.code)


def _response(request: _CommitRequest, code: Callable[[_Topic, int], ErrorCode]) -> Shape:
    return {
        "topics": [
            {
                "name": optional(topic, "name", ""),
                "topic_id": optional(topic, "topic_id", None),
                "partitions": [
                    {
                        "partition_index": each.partition_index,
                        "error_code": code(topic, each.partition_index),
                    }
                    for each in topic.partitions
                ],
            }
            for topic in request.topics
        ]
    }

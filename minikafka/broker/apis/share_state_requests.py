"""Helpers for the APIs of the share coordinator. KIP-932."""

from collections.abc import Callable, Sequence
from typing import Protocol
from uuid import UUID

from minikafka.broker.apis.registry import ErrorResponseBuilder, error_fields
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.shares.share_coordinator import ShareCoordinator
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.shapes import Shape, build_partition_results, group_entries_by_topic


class _Partition(Protocol):
    partition: int


class _Topic[P: _Partition](Protocol):
    topic_id: UUID | None

    @property
    def partitions(self) -> Sequence[P]: ...


class _StateRequest[P: _Partition](Protocol):
    """A request to the share coordinator; its APIs differ only in the fields of a partition."""

    group_id: str

    @property
    def topics(self) -> Sequence[_Topic[P]]: ...


type Decide[P, T] = Callable[[ShareCoordinator, ShareKey, P, Moment], Decision[T]]
"""Calls the coordinator for one share-partition, with its part of the request."""


def error_response_builder(default_fields: Shape) -> ErrorResponseBuilder:
    """Return a function that builds a response with an error for every share-partition.

    Args:
        default_fields: the other fields that this API requires, with their defaults.
    """

    def error_response(request: _StateRequest[_Partition], error: KafkaError, version: int) -> Shape:
        results = build_partition_results(
            request.topics,
            lambda _, partition: _partition_result(partition.partition, error, default_fields),
            topic_field="topic_id",
        )
        return {"results": results}

    return error_response


def _partition_result(partition: int, error: KafkaError | None, fields: Shape) -> Shape:
    return {"partition": partition, **error_fields(error), **fields}


async def handle_share_state_request[P: _Partition, T](
    request: _StateRequest[P],
    context: RequestContext,
    decide: Decide[P, T],
    build_fields: Callable[[T], Shape] = lambda _: {},
    default_fields: Shape = frozendict(),
) -> Shape:
    """Require CLUSTER_ACTION, and return the response; `build_fields` builds the fields of each success.

    As in Kafka the response is empty if there is no group id, or if a topic has no partitions.
    """
    context.require_permission(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)
    if not request.group_id or any(not topic.partitions for topic in request.topics):
        return {"results": []}
    pending = [
        (topic.topic_id, partition, _submit_to_coordinator(request.group_id, topic, partition, context, decide))
        for topic in request.topics
        for partition in topic.partitions
    ]
    results: list[tuple[object, Shape]] = []
    for topic_id, partition, answer in pending:
        try:
            result = await wait_for(answer)
        except KafkaError as error:
            results.append((topic_id, _partition_result(partition.partition, error, default_fields)))
        else:
            results.append((topic_id, _partition_result(partition.partition, None, build_fields(result))))
    return {"results": group_entries_by_topic(results, "topic_id")}


def _submit_to_coordinator[P: _Partition, T](
    group_id: str, topic: _Topic[P], partition: P, context: RequestContext, decide: Decide[P, T]
) -> Deferred[T]:
    key = ShareKey(group_id, topic.topic_id or ZERO_ID, partition.partition)
    try:
        return context.broker.share_state.run_write_operation(
            str(key), lambda coordinator, now: decide(coordinator, key, partition, now)
        )
    except KafkaError as error:
        refused: Deferred[T] = Deferred()
        refused.set_exception(error)
        return refused

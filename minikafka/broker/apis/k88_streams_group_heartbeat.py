"""StreamsGroupHeartbeat (api key 88).

Behaviour
    The only request that the threads of a Kafka Streams application send to their group. Epoch 0
    joins and brings the topology, -1 leaves, and -2 is a static member that will return; other
    epochs extend the session. The response has the member's epoch and, if they have changed, its
    tasks.
    The broker creates missing repartition and changelog topics. Until they exist, the status of the
    response names them, and there are no tasks.

Versions
    0   streams groups (KIP-1071)
    1   acceptable lag as a long; a request for the description of the topology, which we never
        send (KIP-1331); missing client tags
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from minikafka.broker.apis.group_requests import (
    check_protocol,
    check_subscription,
    note_member,
    shown_host,
)
from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api, error_and_message
from minikafka.broker.apis.streams_requests import (
    assigned_tasks,
    create_internal_topics,
)
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.records.streams_group_records import (
    CopartitionGroup,
    InternalTopic,
    Subtopology,
    TargetTasks,
    TaskId,
    Topology,
)
from minikafka.core.groups.streams.internal_topics import StatusCode
from minikafka.core.groups.streams.streams_commands import (
    EndpointPartitions,
    StreamsHeartbeat,
    StreamsHeartbeatAnswer,
)
from minikafka.core.metadata.names import is_internal_topic, topic_name_problem
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import StreamsGroupHeartbeatRequest


def _error_shape(
    request: StreamsGroupHeartbeatRequest, error: KafkaError, version: int
) -> Shape:
    unchanged = ("active_tasks", "standby_tasks", "warmup_tasks", "partitions_by_user_endpoint")
    return {**error_and_message(request, error, version), **dict.fromkeys(unchanged)}


@api(ApiKey.STREAMS_GROUP_HEARTBEAT, on_error=_error_shape)
async def streams_group_heartbeat(
    request: StreamsGroupHeartbeatRequest, context: RequestContext
) -> Shape:
    """Let a member join, stay or leave."""
    check_protocol(context, "streams")
    check_permission(context, Operation.READ, ResourceType.GROUP, request.group_id)
    topology = None if request.topology is None else _topology(request.topology)
    if topology is not None:
        _check_names(topology, context)
    command = StreamsHeartbeat(
        request.group_id,
        request.member_id,
        request.member_epoch,
        request.endpoint_information_epoch,
        request.instance_id,
        request.rack_id,
        to_ms(request.rebalance_timeout),
        topology,
        _owned(request),
        request.process_id,
        None
        if request.user_endpoint is None
        else (request.user_endpoint.host, request.user_endpoint.port),
        None if request.client_tags is None else tuple(sorted(_pairs(request.client_tags))),
        _offsets(request.task_offsets),
        _offsets(request.task_end_offsets),
        request.shutdown_application,
        context.client_id or "",
        shown_host(context),
        gets_tag_status=context.api_version >= 1,
    )
    note_member(context, request.group_id, request.member_id)
    answer = await wait_for(
        context.broker.groups.write(
            request.group_id,
            lambda coordinator, now: coordinator.streams_heartbeat(command, now),
        )
    )
    failures = create_internal_topics(answer, context)
    return _response(answer, failures, context.api_version)


# --- the request -------------------------------------------------------------------------


def _pairs(
    items: Iterable[StreamsGroupHeartbeatRequest.KeyValue],
) -> tuple[tuple[str, str], ...]:
    return tuple((each.key, each.value) for each in items)


def _internal_topics(
    topics: Iterable[StreamsGroupHeartbeatRequest.TopicInfo],
) -> tuple[InternalTopic, ...]:
    return tuple(
        InternalTopic(
            each.name, each.partitions, each.replication_factor, _pairs(each.topic_configs)
        )
        for each in topics
    )


def _topology(given: StreamsGroupHeartbeatRequest.Topology) -> Topology:
    return Topology(
        given.epoch,
        tuple(
            Subtopology(
                each.subtopology_id,
                tuple(each.source_topics),
                tuple(each.source_topic_regex),
                _internal_topics(each.state_changelog_topics),
                tuple(each.repartition_sink_topics),
                _internal_topics(each.repartition_source_topics),
                tuple(
                    CopartitionGroup(
                        tuple(group.source_topics),
                        tuple(group.source_topic_regex),
                        tuple(group.repartition_source_topics),
                    )
                    for group in each.copartition_groups
                ),
            )
            for each in given.subtopologies
        ),
    )


def _check_names(topology: Topology, context: RequestContext) -> None:
    """Raise KafkaError if a topic is internal, is invalid, or may not be described."""
    names = dict.fromkeys(
        name
        for each in topology.subtopologies
        for name in (
            *each.source_topics,
            *each.repartition_sink_topics,
            *(topic.name for topic in each.repartition_source_topics),
            *(topic.name for topic in each.state_changelog_topics),
        )
    )
    internal = ",".join(name for name in names if is_internal_topic(name))
    if internal:
        raise KafkaError(
            ErrorCode.STREAMS_INVALID_TOPOLOGY,
            f"Use of Kafka internal topics {internal} in a Kafka Streams topology is prohibited.",
        )
    invalid = ",".join(name for name in names if topic_name_problem(name))
    if invalid:
        raise KafkaError(
            ErrorCode.STREAMS_INVALID_TOPOLOGY,
            f"Topic names {invalid} are not valid topic names.",
        )
    check_subscription(context, names)


def _owned(request: StreamsGroupHeartbeatRequest) -> TargetTasks | None:
    given = request.active_tasks, request.standby_tasks, request.warmup_tasks
    if all(tasks is None for tasks in given):
        return None
    if any(tasks is None for tasks in given):
        raise KafkaError(
            ErrorCode.INVALID_REQUEST, "If one task-type is non-null, all must be non-null."
        )
    return TargetTasks(
        *(
            frozenset(
                TaskId(each.subtopology_id, number)
                for each in tasks or ()
                for number in each.partitions
            )
            for tasks in given
        )
    )


def _offsets(
    given: Sequence[StreamsGroupHeartbeatRequest.TaskOffset] | None,
) -> dict[TaskId, int] | None:
    if given is None:
        return None
    found: dict[TaskId, int] = {}
    for each in given:
        task = TaskId(each.subtopology_id, each.partition)
        if task in found:
            raise KafkaError(
                ErrorCode.INVALID_REQUEST,
                f"Task offsets contain a duplicate entry for subtopology {task.subtopology_id} "
                f"and partition {task.partition}.",
            )
        found[task] = each.offset
    return found


# --- the response ------------------------------------------------------------------------


def _response(answer: StreamsHeartbeatAnswer, failures: str, version: int) -> Shape:
    return {
        "member_id": answer.member_id,
        "member_epoch": answer.member_epoch,
        "heartbeat_interval": answer.heartbeat_interval_ms,
        "task_offset_interval": answer.task_offset_interval_ms,
        # Version 0 has only a field that Kafka no longer sets.
        "acceptable_recovery_lag": answer.acceptable_recovery_lag if version else 0,
        "status": [
            {
                "status_code": status.code,
                "status_detail": status.detail + failures
                if status.code == StatusCode.MISSING_INTERNAL_TOPICS
                else status.detail,
            }
            for status in answer.statuses
        ],
        **assigned_tasks(answer.assigned),
        "endpoint_information_epoch": answer.endpoint_epoch,
        "partitions_by_user_endpoint": None
        if answer.endpoints is None
        else [_endpoint(each) for each in answer.endpoints],
    }


def _endpoint(each: EndpointPartitions) -> Shape:
    host, port = each.endpoint
    return {
        "user_endpoint": {"host": host, "port": port},
        "active_partitions": [
            {"topic": topic, "partitions": numbers} for topic, numbers in each.active
        ],
        "standby_partitions": [
            {"topic": topic, "partitions": numbers} for topic, numbers in each.standby
        ],
    }

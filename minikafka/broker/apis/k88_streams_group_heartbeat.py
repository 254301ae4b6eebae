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

from collections.abc import Iterable, Sequence

from minikafka.broker.apis.group_requests import (
    check_can_describe_topics,
    format_client_host,
    report_share_or_streams_heartbeat,
    require_rebalance_protocol,
    track_member_connection,
)
from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.apis.streams_requests import assigned_task_fields, create_internal_topics_and_describe_failures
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
from minikafka.core.groups.streams.streams_commands import EndpointPartitions, StreamsHeartbeat, StreamsHeartbeatAnswer
from minikafka.core.metadata.names import is_internal_topic, topic_name_problem
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import StreamsGroupHeartbeatRequest


def _error_response(request: StreamsGroupHeartbeatRequest, error: KafkaError, version: int) -> Shape:
    unchanged = ("active_tasks", "standby_tasks", "warmup_tasks", "partitions_by_user_endpoint")
    return {**error_message_response(request, error, version), **dict.fromkeys(unchanged)}


@api_handler(ApiKey.STREAMS_GROUP_HEARTBEAT, on_error=_error_response)
async def handle_streams_group_heartbeat(request: StreamsGroupHeartbeatRequest, context: RequestContext) -> Shape:
    """Add a member to its group, extend its session, or remove it."""
    require_rebalance_protocol(context, "streams")
    check_permission(context, Operation.READ, ResourceType.GROUP, request.group_id)
    topology = None if request.topology is None else _parse_topology(request.topology)
    if topology is not None:
        _validate_and_authorize_topics(topology, context)
    command = StreamsHeartbeat(
        group_id=request.group_id,
        member_id=request.member_id,
        member_epoch=request.member_epoch,
        endpoint_epoch=request.endpoint_information_epoch,
        instance_id=request.instance_id,
        rack_id=request.rack_id,
        rebalance_timeout_ms=to_ms(request.rebalance_timeout),
        topology=topology,
        owned=_parse_owned_tasks(request),
        process_id=request.process_id,
        endpoint=None if request.user_endpoint is None else (request.user_endpoint.host, request.user_endpoint.port),
        tags=None if request.client_tags is None else tuple(sorted(_key_value_pairs(request.client_tags))),
        offsets=_parse_task_offsets(request.task_offsets),
        end_offsets=_parse_task_offsets(request.task_end_offsets),
        shuts_down=request.shutdown_application,
        client_id=context.client_id or "",
        client_host=format_client_host(context),
        gets_tag_status=context.api_version >= 1,
    )
    track_member_connection(context, request.group_id, request.member_id)
    answer = await wait_for(
        context.broker.groups.run_write_operation(
            request.group_id, lambda coordinator, now: coordinator.streams_heartbeat(command, now)
        )
    )
    report_share_or_streams_heartbeat(context, (request.group_id, request.member_id), request.member_epoch)
    failures = create_internal_topics_and_describe_failures(answer, context)
    return _build_response(answer, failures)


# --- the request -------------------------------------------------------------------------


def _key_value_pairs(items: Iterable[StreamsGroupHeartbeatRequest.KeyValue]) -> tuple[tuple[str, str], ...]:
    return tuple((item.key, item.value) for item in items)


def _parse_internal_topics(topics: Iterable[StreamsGroupHeartbeatRequest.TopicInfo]) -> tuple[InternalTopic, ...]:
    return tuple(
        InternalTopic(topic.name, topic.partitions, topic.replication_factor, _key_value_pairs(topic.topic_configs))
        for topic in topics
    )


def _parse_topology(topology: StreamsGroupHeartbeatRequest.Topology) -> Topology:
    return Topology(
        topology.epoch,
        tuple(
            Subtopology(
                subtopology.subtopology_id,
                tuple(subtopology.source_topics),
                tuple(subtopology.source_topic_regex),
                _parse_internal_topics(subtopology.state_changelog_topics),
                tuple(subtopology.repartition_sink_topics),
                _parse_internal_topics(subtopology.repartition_source_topics),
                tuple(
                    CopartitionGroup(
                        tuple(group.source_topics),
                        tuple(group.source_topic_regex),
                        tuple(group.repartition_source_topics),
                    )
                    for group in subtopology.copartition_groups
                ),
            )
            for subtopology in topology.subtopologies
        ),
    )


def _validate_and_authorize_topics(topology: Topology, context: RequestContext) -> None:
    """Raise KafkaError if a topic is internal, is invalid, or may not be described."""
    names = dict.fromkeys(
        name
        for subtopology in topology.subtopologies
        for name in (
            *subtopology.source_topics,
            *subtopology.repartition_sink_topics,
            *(topic.name for topic in subtopology.repartition_source_topics),
            *(topic.name for topic in subtopology.state_changelog_topics),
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
        raise KafkaError(ErrorCode.STREAMS_INVALID_TOPOLOGY, f"Topic names {invalid} are not valid topic names.")
    check_can_describe_topics(context, names)


def _parse_owned_tasks(request: StreamsGroupHeartbeatRequest) -> TargetTasks | None:
    tasks_by_role = request.active_tasks, request.standby_tasks, request.warmup_tasks
    if all(tasks is None for tasks in tasks_by_role):
        return None
    if any(tasks is None for tasks in tasks_by_role):
        raise KafkaError(ErrorCode.INVALID_REQUEST, "If one task-type is non-null, all must be non-null.")
    return TargetTasks(
        *(
            frozenset(
                TaskId(task_ids.subtopology_id, number) for task_ids in tasks or () for number in task_ids.partitions
            )
            for tasks in tasks_by_role
        )
    )


def _parse_task_offsets(
    task_offsets: Sequence[StreamsGroupHeartbeatRequest.TaskOffset] | None,
) -> dict[TaskId, int] | None:
    if task_offsets is None:
        return None
    offsets: dict[TaskId, int] = {}
    for task_offset in task_offsets:
        task = TaskId(task_offset.subtopology_id, task_offset.partition)
        if task in offsets:
            raise KafkaError(
                ErrorCode.INVALID_REQUEST,
                f"Task offsets contain a duplicate entry for subtopology {task.subtopology_id} "
                f"and partition {task.partition}.",
            )
        offsets[task] = task_offset.offset
    return offsets


# --- the response ------------------------------------------------------------------------


def _build_response(answer: StreamsHeartbeatAnswer, topic_creation_errors: str) -> Shape:
    return {
        "member_id": answer.member_id,
        "member_epoch": answer.member_epoch,
        "heartbeat_interval": answer.heartbeat_interval_ms,
        "task_offset_interval": answer.task_offset_interval_ms,
        "acceptable_recovery_lag": answer.acceptable_recovery_lag,
        "status": [
            {
                "status_code": status.code,
                "status_detail": status.detail + topic_creation_errors
                if status.code == StatusCode.MISSING_INTERNAL_TOPICS
                else status.detail,
            }
            for status in answer.statuses
        ],
        **assigned_task_fields(answer.assigned),
        "endpoint_information_epoch": answer.endpoint_epoch,
        "partitions_by_user_endpoint": None
        if answer.endpoints is None
        else [_describe_endpoint(endpoint) for endpoint in answer.endpoints],
    }


def _describe_endpoint(endpoint_partitions: EndpointPartitions) -> Shape:
    host, port = endpoint_partitions.endpoint
    return {
        "user_endpoint": {"host": host, "port": port},
        "active_partitions": [{"topic": topic, "partitions": numbers} for topic, numbers in endpoint_partitions.active],
        "standby_partitions": [
            {"topic": topic, "partitions": numbers} for topic, numbers in endpoint_partitions.standby
        ],
    }

"""StreamsGroupDescribe (api key 89).

Behaviour
    Each group has its own error; a group that does not exist or has another type is
    GROUP_ID_NOT_FOUND. The topology has the names and the partitions of its internal topics if all
    topics exist, and otherwise what the members sent.

Versions
    0   streams groups (KIP-1071)
    1   the assignor; a description of the topology, which is never stored here (KIP-1331)
"""

from collections.abc import Iterable, Mapping
from typing import Any

from minikafka.broker.apis.group_requests import check_can_describe_group, require_rebalance_protocol
from minikafka.broker.apis.permissions import NOT_ASKED, authorized_operations_field, unauthorized_topics
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.apis.streams_requests import assigned_task_fields
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.records.streams_group_records import (
    InternalTopic,
    Subtopology,
    TargetTasks,
    TaskId,
    Topology,
)
from minikafka.core.groups.state.streams_group import (
    ConfiguredSubtopology,
    ConfiguredTopology,
    StreamsGroup,
    StreamsMember,
    TaskOffsets,
)
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import StreamsGroupDescribeRequest

_NOT_REQUESTED = 0
_NOT_STORED = 1


def _error_response(request: StreamsGroupDescribeRequest, error: KafkaError, version: int) -> Shape:
    return {"groups": [_group_error(group_id, error) for group_id in request.group_ids]}


@api_handler(ApiKey.STREAMS_GROUP_DESCRIBE, on_error=_error_response)
def handle_streams_group_describe(request: StreamsGroupDescribeRequest, context: RequestContext) -> Shape:
    """Return the state, the topology and the members of streams groups."""
    require_rebalance_protocol(context, "streams")
    includes_description = field_or_default(request, "include_topology_description", False)
    status = {"topology_description_status": _NOT_STORED if includes_description else _NOT_REQUESTED}
    includes_operations = request.include_authorized_operations

    def describe_group(group_id: str) -> Shape:
        try:
            check_can_describe_group(context, group_id)
            runner = context.broker.groups.runner_for(group_id)
            group = runner.run_read_operation(
                lambda coordinator: _group_result(*coordinator.describe_streams_group(group_id))
            )
            _check_topic_permissions(group["topology"], context)
        except KafkaError as error:
            return _group_error(group_id, error)
        operations = authorized_operations_field(
            context, ResourceType.GROUP, group_id, is_requested=includes_operations
        )
        return {**group, **status, "authorized_operations": operations}

    return {"groups": [describe_group(group_id) for group_id in request.group_ids]}


def _check_topic_permissions(topology: Any, context: RequestContext) -> None:
    """Raise KafkaError if the client may not describe a topic of the topology."""
    names = [
        name
        for subtopology in topology["subtopologies"]
        for name in (
            *subtopology["source_topics"],
            *subtopology["repartition_sink_topics"],
            *(topic["name"] for topic in subtopology["repartition_source_topics"]),
            *(topic["name"] for topic in subtopology["state_changelog_topics"]),
        )
    ]
    if unauthorized_topics(context, Operation.DESCRIBE, names):
        raise KafkaError(
            ErrorCode.TOPIC_AUTHORIZATION_FAILED,
            "The described group uses topics that the client is not authorized to describe.",
        )


def _group_error(group_id: str, error: KafkaError) -> Shape:
    return {
        **error_fields(error),
        "group_id": group_id,
        "topology": None,
        "members": [],
        "authorized_operations": NOT_ASKED,
        "topology_description": None,
        "assignor_name": None,
    }


def _group_result(group: StreamsGroup, latest_group: StreamsGroup) -> dict[str, Any]:
    assert group.topology is not None
    return {
        **error_fields(None),
        "group_id": group.group_id,
        "group_state": group.state_name,
        "group_epoch": group.epoch,
        "assignment_epoch": group.assignment_epoch,
        "topology": _describe_topology(group.topology, latest_group.configured),
        "members": [
            _describe_member(
                member,
                group.targets.get(member.member_id, TargetTasks()),
                latest_group.task_offsets.get(member.member_id, TaskOffsets()),
            )
            for member in group.members.values()
        ],
        "topology_description": None,
        "assignor_name": "sticky",
    }


# --- the topology ------------------------------------------------------------------------


def _describe_topology(topology: Topology, configured: ConfiguredTopology | None) -> Shape:
    if configured is not None and configured.subtopologies and configured.problem is None:
        shapes = [
            _describe_subtopology(subtopology.source, subtopology) for subtopology in configured.subtopologies.values()
        ]
    else:
        sent = sorted(topology.subtopologies, key=lambda subtopology: subtopology.subtopology_id)
        shapes = [_describe_subtopology(subtopology, subtopology) for subtopology in sent]
    return {"epoch": topology.epoch, "subtopologies": shapes}


def _describe_subtopology(source: Subtopology, internal: Subtopology | ConfiguredSubtopology) -> Shape:
    return {
        "subtopology_id": source.subtopology_id,
        "source_topics": sorted(source.source_topics),
        "repartition_sink_topics": sorted(source.repartition_sink_topics),
        "state_changelog_topics": _describe_internal_topics(internal.state_changelog_topics),
        "repartition_source_topics": _describe_internal_topics(internal.repartition_source_topics),
    }


def _describe_internal_topics(topics: Iterable[InternalTopic]) -> list[Shape]:
    return [
        {
            "name": topic.name,
            "partitions": topic.partitions,
            "replication_factor": topic.replication_factor,
            "topic_configs": [{"key": name, "value": value} for name, value in topic.configs],
        }
        for topic in sorted(topics, key=lambda topic: topic.name)
    ]


# --- the members -------------------------------------------------------------------------


def _describe_member(member: StreamsMember, target: TargetTasks, offsets: TaskOffsets) -> Shape:
    endpoint = member.endpoint
    return {
        "member_id": member.member_id,
        "member_epoch": member.epoch,
        "instance_id": member.instance_id,
        "rack_id": member.rack_id,
        "client_id": member.client_id,
        "client_host": member.client_host,
        "topology_epoch": member.topology_epoch,
        "process_id": member.process_id,
        "user_endpoint": (None if endpoint is None else {"host": endpoint[0], "port": endpoint[1]}),
        "client_tags": [{"key": name, "value": value} for name, value in member.tags],
        "task_offsets": _describe_task_offsets(offsets.offsets),
        "task_end_offsets": _describe_task_offsets(offsets.end_offsets),
        "assignment": assigned_task_fields(member.assigned),
        "target_assignment": assigned_task_fields(target),
        "is_classic": False,
    }


def _describe_task_offsets(offsets: Mapping[TaskId, int]) -> list[Shape]:
    return [
        {"subtopology_id": task.subtopology_id, "partition": task.partition, "offset": offset}
        for task, offset in sorted(offsets.items())
    ]

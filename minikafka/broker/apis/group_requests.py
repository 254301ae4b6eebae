"""Helpers for the APIs of groups. Counterpart: parts of GroupCoordinatorService."""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from minikafka.broker.apis.permissions import (
    NOT_ASKED,
    authorized_operations_field,
    check_permission,
    unauthorized_topics,
)
from minikafka.broker.apis.registry import error_fields
from minikafka.broker.clients.connections import MemberKey
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.assignable_topics import Partitions
from minikafka.core.groups.embedded_protocol import read_assignment
from minikafka.core.groups.group_commands import ConsumerHeartbeatAnswer, ShareHeartbeatAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.state.classic_group import GroupState
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.share_group import ShareGroup, ShareMember
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
lazy from minikafka.core.wire.request_types import ConsumerGroupDescribeRequest, ShareGroupDescribeRequest

type _DescribeRequest = ConsumerGroupDescribeRequest | ShareGroupDescribeRequest


def check_group_id(group_id: str) -> None:
    """Raise KafkaError INVALID_GROUP_ID if the group id is empty."""
    if not group_id:
        raise KafkaError(ErrorCode.INVALID_GROUP_ID)


def check_can_describe_group(context: RequestContext, group_id: str) -> None:
    """Raise KafkaError if the client may not describe the group, or if the id is empty."""
    check_permission(context, Operation.DESCRIBE, ResourceType.GROUP, group_id)
    check_group_id(group_id)


def check_can_describe_topics(context: RequestContext, topic_names: Iterable[str] | None) -> None:
    """Raise KafkaError if the client may not describe a topic that it subscribes to."""
    if unauthorized_topics(context, Operation.DESCRIBE, topic_names or ()):
        # Kafka sends no message here.
        raise KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)


def describable_topic_filter(context: RequestContext) -> Callable[[str], bool] | None:
    """Return a predicate for topics that the client may describe; None allows all topics."""
    if context.authorizer is None:
        return None
    return partial(context.is_authorized, Operation.DESCRIBE, ResourceType.TOPIC)


_FEATURES = {"consumer": "group.version", "streams": "streams.version"}


def require_rebalance_protocol(context: RequestContext, name: str) -> None:
    """Raise KafkaError UNSUPPORTED_VERSION if the cluster does not have this rebalance protocol."""
    protocols = context.broker.config.get_parsed("group.coordinator.rebalance.protocols")
    assert isinstance(protocols, tuple)
    if name not in protocols or not context.broker.image.feature_level(_FEATURES[name]):
        raise KafkaError(ErrorCode.UNSUPPORTED_VERSION)


def track_member_connection(context: RequestContext, group_id: str, member_id: str) -> None:
    """Record the connection of a member, for `clock.advance`, waits and reports."""
    context.broker.groups.connected.record_connection(group_id, member_id, context.connection_id)
    context.broker.clients.on_member(context.connection_record_id, context.client_id, (group_id, member_id))


def report_share_or_streams_heartbeat(context: RequestContext, key: MemberKey, epoch: int) -> None:
    """Tell the history of clients that a member has joined, stayed or left."""
    clients = context.broker.clients
    clients.on_accepted(context.connection_record_id, key, (), is_join=epoch == 0)
    if epoch < 0:
        clients.on_left(context.connection_record_id, context.client_id, key, "")


def report_unknown_assignment(context: RequestContext, key: MemberKey, coordinator: GroupCoordinator) -> None:
    """Give the history of clients the partitions of a member that has reconnected, or is older than the cluster."""
    clients, image = context.broker.clients, context.broker.image
    if not clients.lacks_assignment(key):
        return
    classic, modern = coordinator.classic_group(key[0]), coordinator.consumer_group(key[0])
    if modern is not None and key[1] in modern.members:
        clients.on_assigned(key, partitions_by_name(modern.members[key[1]].assigned, image), image, is_new=False)
    elif classic is not None and classic.state is GroupState.STABLE and key[1] in classic.members:
        clients.on_assigned(key, embedded_partitions(classic.members[key[1]].assignment), image, is_new=False)


def embedded_partitions(assignment: bytes) -> Iterable[tuple[str, Iterable[int]]]:
    """Return the partitions in an assignment of the classic protocol; none if it is not a consumer's."""
    parsed = read_assignment(assignment)
    return () if parsed is None else parsed.partitions


def partitions_by_name(partitions: Partitions, image: MetadataImage) -> Iterable[tuple[str, Iterable[int]]]:
    """Return partitions with the names of their topics, without deleted topics."""
    return [(image.topic_names[key], numbers) for key, numbers in partitions.items() if key in image.topic_names]


def format_client_host(context: RequestContext) -> str:
    """Return a client's address as Java prints it: with a slash after the empty host name."""
    return f"/{context.client_host}"


def unknown_partitions(image: MetadataImage, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, ErrorCode]:
    """Return the partitions that do not exist, with their error."""
    return {
        partition: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        for partition in partitions
        if image.partition(partition) is None
    }


def build_heartbeat_response(answer: ConsumerHeartbeatAnswer | ShareHeartbeatAnswer) -> Shape:
    """Return the response to a heartbeat of the consumer protocol or of a share group."""
    assignment = answer.assignment
    return {
        "member_id": answer.member_id,
        "member_epoch": answer.member_epoch,
        "heartbeat_interval": answer.heartbeat_interval_ms,
        "assignment": None
        if assignment is None
        else {
            "topic_partitions": [
                {"topic_id": topic_id, "partitions": numbers} for topic_id, numbers in assignment.items()
            ]
        },
    }


def respond_if_write_fails[T](
    log_write: Deferred[None], answer: Deferred[T], build_error_answer: Callable[[ErrorCode], T]
) -> None:
    """Complete a pending `answer` with an error if the write to the log fails."""

    def on_written(done: Deferred[None]) -> None:
        try:
            done.result()
        except KafkaError as error:
            if not answer.done:
                answer.set_result(build_error_answer(error.code))

    log_write.on_done(on_written)


# --- consumer groups and share groups -----------------------------------------------------


def describe_groups(
    request: _DescribeRequest,
    context: RequestContext,
    describe: Callable[[GroupCoordinator, str], tuple[ConsumerGroup | ShareGroup, str]],
    member_fields: Callable[[Any, Any, MetadataImage], Shape] = lambda *_: {},
) -> Shape:
    """Return the response to ConsumerGroupDescribe or ShareGroupDescribe.

    Args:
        describe: returns a group and the name of its assignor.
        member_fields: returns the fields that only members of this type have, from the group, the
            member and the metadata.
    """
    includes_operations = request.include_authorized_operations
    image = context.broker.image

    def describe_group(group_id: str) -> Shape:
        try:
            check_can_describe_group(context, group_id)
            runner = context.broker.groups.runner_for(group_id)
            group, assignor = runner.run_read_operation(lambda coordinator: describe(coordinator, group_id))
        except KafkaError as error:
            return _group_error(group_id, error)
        members = [
            {
                "member_id": member.member_id,
                "rack_id": member.rack_id,
                "member_epoch": member.epoch,
                "client_id": member.client_id,
                "client_host": member.client_host,
                "subscribed_topic_names": member.topic_names,
                "assignment": build_assignment_fields(_owned_partitions(member), image),
                **member_fields(group, member, image),
            }
            for member in group.members.values()
        ]
        return {
            **error_fields(None),
            "group_id": group_id,
            "group_state": group.state_name,
            "group_epoch": group.epoch,
            "assignment_epoch": group.assignment_epoch,
            "assignor_name": assignor,
            "members": members,
            "authorized_operations": authorized_operations_field(
                context, ResourceType.GROUP, group_id, is_requested=includes_operations
            ),
        }

    groups = [describe_group(group_id) for group_id in request.group_ids]
    if context.authorizer is not None:
        groups = [_hide_if_unauthorized(group, context) for group in groups]
    return {"groups": groups}


def _hide_if_unauthorized(group: Any, context: RequestContext) -> Shape:
    """Return a group, or an error if a member has a topic that the client may not describe."""
    names = [
        topic["topic_name"]
        for member in group["members"]
        for name in ("assignment", "target_assignment")
        for topic in member.get(name, {"topic_partitions": ()})["topic_partitions"]
    ]
    if not unauthorized_topics(context, Operation.DESCRIBE, names):
        return group  # type: ignore[no-any-return]
    error = KafkaError(
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        "The group has described topic(s) that the client is not authorized to describe.",
    )
    return _group_error(group["group_id"], error)


def _owned_partitions(member: ConsumerMember | ShareMember) -> Partitions:
    """Return the partitions of a member; those that it must revoke come last."""
    revoked = member.pending_revocation if isinstance(member, ConsumerMember) else {}
    if not revoked:
        return member.assigned
    return {
        topic_id: (*member.assigned.get(topic_id, ()), *revoked.get(topic_id, ()))
        for topic_id in (*member.assigned, *revoked)
    }


def group_describe_error_response(request: _DescribeRequest, error: KafkaError, version: int) -> Shape:
    """Return a response of `describe_groups` in which each group has this error."""
    return {"groups": [_group_error(group_id, error) for group_id in request.group_ids]}


def _group_error(group_id: str, error: KafkaError) -> Shape:
    return {
        **error_fields(error),
        "group_id": group_id,
        "group_state": "",
        "group_epoch": 0,
        "assignment_epoch": 0,
        "assignor_name": "",
        "members": [],
        "authorized_operations": NOT_ASKED,
    }


def build_assignment_fields(partitions: Partitions, image: MetadataImage) -> Shape:
    """Return partitions with the names of their topics, without deleted topics."""
    return {
        "topic_partitions": [
            {"topic_id": topic_id, "topic_name": image.topic_names[topic_id], "partitions": numbers}
            for topic_id, numbers in partitions.items()
            if topic_id in image.topic_names
        ]
    }

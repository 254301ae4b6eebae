"""ConsumerGroupHeartbeat (api key 68).

Behaviour
    The only request that members of the consumer protocol send to their group. Epoch 0 joins,
    -1 leaves, and -2 is a static member that will return; other epochs extend the session. The
    response has the member's epoch and, if it has changed, the assignment.
    No member waits for another: a partition that another member has to revoke first is assigned
    in a later heartbeat.
    UNSUPPORTED_VERSION if the protocol is off: group.version is 0, or
    group.coordinator.rebalance.protocols lacks `consumer`.

Versions
    0   the coordinator can create the member id
    1   the member creates its id; subscriptions by regular expression (KIP-848, KIP-1082)
"""

from collections.abc import Coroutine, Sequence
from functools import partial
from typing import Any

from msgspec.structs import replace

from minikafka.broker.apis.group_requests import (
    build_heartbeat_response,
    check_can_describe_topics,
    describable_topic_filter,
    format_client_host,
    partitions_by_name,
    report_unknown_assignment,
    require_rebalance_protocol,
    track_member_connection,
)
from minikafka.broker.apis.namesakes import expected_hold_ms
from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.groups.assignable_topics import Partitions, group_partitions_by_topic
from minikafka.core.groups.group_commands import ConsumerHeartbeat, ConsumerHeartbeatAnswer
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ConsumerGroupHeartbeatRequest


@api_handler(ApiKey.CONSUMER_GROUP_HEARTBEAT, on_error=error_message_response)
def handle_consumer_group_heartbeat(
    request: ConsumerGroupHeartbeatRequest, context: RequestContext
) -> Deferred[Shape] | Coroutine[Any, Any, Shape]:
    """Add a member to its group, extend its session, or remove it."""
    require_rebalance_protocol(context, "consumer")
    check_permission(context, Operation.READ, ResourceType.GROUP, request.group_id)
    check_can_describe_topics(context, request.subscribed_topic_names)
    command = ConsumerHeartbeat(
        group_id=request.group_id,
        member_id=request.member_id,
        member_epoch=request.member_epoch,
        instance_id=request.instance_id,
        rack_id=request.rack_id,
        rebalance_timeout_ms=to_ms(request.rebalance_timeout),
        topic_names=_parse_subscribed_topic_names(request.subscribed_topic_names),
        regex=field_or_default(request, "subscribed_topic_regex", None),
        server_assignor=request.server_assignor,
        owned=_parse_owned_partitions(request.topic_partitions),
        client_id=context.client_id or "",
        client_host=format_client_host(context),
        makes_own_id=context.api_version >= 1,
        may_describe=describable_topic_filter(context),
    )
    groups = context.broker.groups
    groups.check_heartbeat(command)
    track_member_connection(context, request.group_id, request.member_id)
    answer = groups.run_write_operation(request.group_id, partial(_heartbeat, context, command))
    has_safeguards = context.broker.config.group_consumer_heartbeat_safeguards_enable
    if has_safeguards and command.member_epoch < 0:
        return _respond_to_leave(answer, context)
    return map_deferred(answer, build_heartbeat_response)


def _heartbeat(
    context: RequestContext, command: ConsumerHeartbeat, coordinator: GroupCoordinator, now: Moment
) -> Decision[ConsumerHeartbeatAnswer]:
    """Decide on a heartbeat, and add the member's subscription and assignment to the history."""
    group = coordinator.consumer_group(command.group_id)
    member = None if group is None else group.members.get(command.member_id)
    # Only the group knows the topics that a regular expression has matched.
    topics = () if group is None or member is None else group.subscribed_topics_of(member)
    decision = coordinator.consumer_heartbeat(command, now)
    clients, connection, image = context.broker.clients, context.connection_record_id, context.broker.image
    key, assignment = (command.group_id, decision.result.member_id), decision.result.assignment
    if not command.member_id:
        clients.on_member(connection, context.client_id, key)
    clients.on_accepted(
        connection,
        key,
        command.topic_names or topics,
        is_join=command.member_epoch == 0,
        rebalance_timeout_ms=command.rebalance_timeout_ms,
    )
    if command.member_epoch < 0:
        clients.on_left(connection, context.client_id, key, "")
    elif assignment is not None and (member is None or assignment != member.assigned or not command.member_epoch):
        clients.on_assigned(key, partitions_by_name(assignment, image), image, is_new=True)
    else:
        report_unknown_assignment(context, key, coordinator)
    # librdkafka disconnects if a heartbeat waits for one interval behind an OffsetFetch. It acknowledges an
    # assignment at once, but sends any other heartbeat only after an interval.
    interval_ms = expected_hold_ms(context, key, coordinator) // (2 if assignment is None else 1)
    if interval_ms > decision.result.heartbeat_interval_ms:
        return replace(decision, result=replace(decision.result, heartbeat_interval_ms=interval_ms))
    return decision


async def _respond_to_leave(pending: Deferred[ConsumerHeartbeatAnswer], context: RequestContext) -> Shape:
    answer = await wait_for(pending)
    if answer.delay_ms:
        await context.broker.purgatory.sleep(answer.delay_ms)
    return build_heartbeat_response(answer)


def _parse_subscribed_topic_names(names: Sequence[str] | None) -> tuple[str, ...] | None:
    return None if names is None else tuple(names)


def _parse_owned_partitions(
    topics: Sequence[ConsumerGroupHeartbeatRequest.TopicPartitions] | None,
) -> Partitions | None:
    if topics is None:
        return None
    return group_partitions_by_topic((topic.topic_id or ZERO_ID, topic.partitions) for topic in topics)

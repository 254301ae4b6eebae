"""JoinGroup (api key 11).

Behaviour
    The response arrives when the group's next generation begins. It has the generation and the
    protocol, and for the group leader also all members. A new group waits
    `group.initial.rebalance.delay.ms` for more members. A rebalance waits for all members, or
    until the longest rebalance timeout.

Versions
    0   one timeout for session and rebalance
    1   rebalance timeout (KIP-62)
    4   a member without an id receives one, and joins again with it (KIP-394)
    5   group.instance.id (KIP-345)
    6   flexible
    7   protocol type in the response (KIP-559)
    8   reason (KIP-800), which is ignored
    9   a static leader may skip the assignment (KIP-814)
"""

from minikafka.broker.apis.group_requests import (
    check_group_id,
    describable_topic_filter,
    format_client_host,
    respond_if_write_fails,
    track_member_connection,
)
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import UNKNOWN_MEMBER, GroupProtocol, JoinAnswer, JoinGroup
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, subscribed_topics
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import JoinGroupRequest

# Kafka checks these before it looks up the group, and then returns the member id.
_BY_FORM = (ErrorCode.INVALID_GROUP_ID, ErrorCode.INVALID_SESSION_TIMEOUT)


def _build_response(answer: JoinAnswer, version: int) -> Shape:
    name = answer.protocol_name
    return {
        "error_code": answer.error,
        "generation_id": answer.generation_id,
        "protocol_type": answer.protocol_type,
        "protocol_name": name if version >= 7 else name or "",
        "leader": answer.leader,
        "skip_assignment": answer.skip_assignment,
        "member_id": answer.member_id,
        "members": [member._asdict() for member in answer.members],
    }


def _error_response(request: JoinGroupRequest, error: KafkaError, version: int) -> Shape:
    member_id = request.member_id if error.code in _BY_FORM else UNKNOWN_MEMBER
    return _build_response(JoinAnswer(error.code, member_id), version)


@api_handler(ApiKey.JOIN_GROUP, on_error=_error_response)
def handle_join_group(request: JoinGroupRequest, context: RequestContext) -> Deferred[Shape]:
    """Add a consumer to a group."""
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    config = context.broker.config
    version = context.api_version
    session_ms = to_ms(request.session_timeout)
    shortest_ms = config.group_min_session_timeout_ms
    if not shortest_ms <= session_ms <= config.group_max_session_timeout_ms:
        raise KafkaError(ErrorCode.INVALID_SESSION_TIMEOUT)
    rebalance = field_or_default(request, "rebalance_timeout", request.session_timeout)
    command = JoinGroup(
        group_id=request.group_id,
        member_id=request.member_id,
        group_instance_id=field_or_default(request, "group_instance_id", None),
        client_id=context.client_id or "",
        client_host=format_client_host(context),
        session_timeout_ms=session_ms,
        rebalance_timeout_ms=to_ms(rebalance),
        protocol_type=request.protocol_type,
        protocols=tuple(GroupProtocol(protocol.name, protocol.metadata) for protocol in request.protocols),
        requires_known_member_id=version >= 4,
        supports_skip_assignment=version >= 9,
        may_describe=describable_topic_filter(context),
    )
    track_member_connection(context, request.group_id, request.member_id)
    answer: Deferred[JoinAnswer] = Deferred()
    written = context.broker.groups.run_write_operation(
        request.group_id, lambda coordinator, now: coordinator.join_group(command, answer, now)
    )
    respond_if_write_fails(written, answer, lambda code: JoinAnswer(code, UNKNOWN_MEMBER))

    def on_joined(joined: JoinAnswer) -> Shape:
        track_member_connection(context, request.group_id, joined.member_id)
        if joined.error is ErrorCode.NONE:
            is_consumer = command.protocol_type == CONSUMER_PROTOCOL_TYPE
            topics = subscribed_topics(command.protocols[0].metadata) if is_consumer else None
            key = request.group_id, joined.member_id
            context.broker.clients.on_accepted(
                context.connection_record_id,
                key,
                topics or (),
                is_join=True,
                rebalance_timeout_ms=command.rebalance_timeout_ms,
                is_static=command.group_instance_id is not None,
            )
        return _build_response(joined, version)

    return map_deferred(answer, on_joined)

"""SyncGroup (api key 14).

Behaviour
    The response arrives after the group leader has sent the assignment and it is committed; in
    a stable group, at once.

Versions
    3   group.instance.id (KIP-345)
    4   flexible
    5   protocol type and name, which must match the group's (KIP-559)
"""

from minikafka.broker.apis.group_requests import check_group_id, embedded_partitions, respond_if_write_fails
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import SyncAnswer, SyncGroup
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import SyncGroupRequest


def _build_response(answer: SyncAnswer) -> Shape:
    return {
        "error_code": answer.error,
        "protocol_type": answer.protocol_type,
        "protocol_name": answer.protocol_name,
        "assignment": answer.assignment,
    }


def _error_response(request: SyncGroupRequest, error: KafkaError, version: int) -> Shape:
    return _build_response(SyncAnswer(error.code))


@api_handler(ApiKey.SYNC_GROUP, on_error=_error_response)
def handle_sync_group(request: SyncGroupRequest, context: RequestContext) -> Deferred[Shape]:
    """Return a member's assignment."""
    protocol_type = field_or_default(request, "protocol_type", None)
    protocol_name = field_or_default(request, "protocol_name", None)
    if context.api_version >= 5 and (protocol_type is None or protocol_name is None):
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    command = SyncGroup(
        request.group_id,
        request.generation_id,
        request.member_id,
        field_or_default(request, "group_instance_id", None),
        protocol_type,
        protocol_name,
        tuple((assignment.member_id, assignment.assignment) for assignment in request.assignments),
    )
    answer: Deferred[SyncAnswer] = Deferred()
    written = context.broker.groups.run_write_operation(
        request.group_id, lambda coordinator, now: coordinator.sync_group(command, answer, now)
    )
    respond_if_write_fails(written, answer, SyncAnswer)

    def on_synced(synced: SyncAnswer) -> Shape:
        if synced.error is ErrorCode.NONE:
            broker, key = context.broker, (request.group_id, request.member_id)
            broker.clients.on_assigned(key, embedded_partitions(synced.assignment), broker.image, is_new=True)
        return _build_response(synced)

    return map_deferred(answer, on_synced)

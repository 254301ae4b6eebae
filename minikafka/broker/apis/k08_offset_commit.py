"""OffsetCommit (api key 8).

Behaviour
    Partitions that do not exist get an error of their own. All other offsets are written in one
    batch to the group's partition of `__consumer_offsets`; the response waits until it is
    committed.
    A member must send its generation. Generation -1 is for clients without membership, and is
    valid only while the group has no members.

Versions
    1   member id and generation
    2   a retention time for these offsets, up to 4 (KIP-211)
    6   leader epochs (KIP-320)
    7   group.instance.id (KIP-345)
    8   flexible
    9   member epochs of the consumer protocol; an unknown group is GROUP_ID_NOT_FOUND instead of
        ILLEGAL_GENERATION (KIP-848)

    10  topic ids instead of names
"""

from functools import partial

from minikafka.broker.apis.offset_requests import OffsetsInRequest, commit_and_record, commit_error_response
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import OffsetCommitRequest

_NO_GENERATION = -1
_EPOCHS_FROM = 9


@api_handler(ApiKey.OFFSET_COMMIT, on_error=commit_error_response)
def handle_offset_commit(request: OffsetCommitRequest, context: RequestContext) -> Shape | Deferred[Shape]:
    """Commit a group's offsets."""
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    offsets = OffsetsInRequest(request, context)
    if not offsets.to_commit:
        return offsets.response_with_known_errors()
    generation_id = field_or_default(request, "generation_id_or_member_epoch", _NO_GENERATION)
    command = offsets.build_command(generation_id, supports_member_epochs=context.api_version >= _EPOCHS_FROM)
    try:
        answer = context.broker.groups.run_write_operation(
            request.group_id, partial(commit_and_record, command, context)
        )
    except KafkaError as error:
        return offsets.error_response(error.code)
    return map_deferred(answer, offsets.response_with_results, lambda error: offsets.error_response(error.code))

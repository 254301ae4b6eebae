"""ShareAcknowledge (api key 79).

Behaviour
    Acknowledges records without fetching more. The request continues the member's share
    session, or ends it with epoch -1, which releases the records that the member still holds.
    The response waits until the share coordinator has stored the new states.
    If the request has `is_renew_ack`, the member can also renew the locks of records.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    1   share groups (KIP-932); only Kafka 4.0 had version 0
    2   renewed locks (KIP-1222)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.share_requests import (
    await_acknowledgements,
    begin_acknowledging,
    build_share_response,
    check_group_access_and_member_id,
    require_share_groups_enabled,
    session_key,
    share_partition_fields,
)
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, error_with_default_message
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ShareAcknowledgeRequest


@api_handler(ApiKey.SHARE_ACKNOWLEDGE, on_error=error_code_response)
async def handle_share_acknowledge(request: ShareAcknowledgeRequest, context: RequestContext) -> Shape:
    """Acknowledge records that a member holds."""
    require_share_groups_enabled(context)
    check_group_access_and_member_id(request, context)
    epoch = request.share_session_epoch
    if epoch == INITIAL_EPOCH:
        raise error_with_default_message(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    shares = context.broker.shares
    key = session_key(request)
    shares.sessions.get_and_advance_epoch(key, epoch)
    errors = await await_acknowledgements(begin_acknowledging(request, context))
    if epoch == FINAL_EPOCH:
        shares.end_session(key)
    results = [
        (partition_key[0], share_partition_fields(partition_key, error, context))
        for partition_key, error in errors.items()
    ]
    return build_share_response(key.group_id, results, errors.items(), context)

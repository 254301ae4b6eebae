"""TxnOffsetCommit (api key 28).

Behaviour
    The offsets become valid when the producer's transaction commits. An ordinary commit that
    comes later in the log, but before the marker, keeps precedence.
    The transaction coordinator verifies that the group is part of the transaction (KIP-890).
    Member and generation are optional; if present, they are checked (KIP-447).

Versions
    2   leader epochs (KIP-320)
    3   flexible; member, generation and instance (KIP-447)
    4   TRANSACTION_ABORTABLE (KIP-890)
    5   the request itself adds the group (KIP-890)
    6   topic ids instead of names; GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319)
"""

from functools import partial

from minikafka.broker.apis.group_requests import check_group_id
from minikafka.broker.apis.offset_requests import OffsetsInRequest, commit_and_record, commit_error_response
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.coordinator_runner import append_error_to_coordinator_error
from minikafka.broker.coordinators.transaction_verification import transaction_to_verify
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import CommitOffsets, PartitionResult
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import TxnOffsetCommitRequest

# For each version of this API, the version of Produce that verifies in the same way.
_PRODUCE_VERSIONS = {4: 11, 5: 12, 6: 12}
_PRODUCE_BEFORE = 10
_ADDS_FROM = 5
_EPOCHS_FROM = 6
_NO_GENERATION = -1
_TOO_LARGE = (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE)


@api_handler(ApiKey.TXN_OFFSET_COMMIT, on_error=commit_error_response)
async def handle_txn_offset_commit(request: TxnOffsetCommitRequest, context: RequestContext) -> Shape:
    """Commit a group's offsets in a transaction."""
    context.require_permission(Operation.WRITE, ResourceType.TRANSACTIONAL_ID, request.transactional_id)
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    offsets = OffsetsInRequest(request, context)
    if not offsets.to_commit:
        return offsets.response_with_known_errors()
    command = offsets.build_command(
        field_or_default(request, "generation_id_or_member_epoch", _NO_GENERATION),
        supports_member_epochs=context.api_version >= _EPOCHS_FROM,
        producer=(request.producer_id, request.producer_epoch),
    )
    try:
        return offsets.response_with_results(await _commit_offsets(request.transactional_id, command, context))
    except KafkaError as error:
        return offsets.error_response(error.code)


async def _commit_offsets(
    transactional_id: str, command: CommitOffsets, context: RequestContext
) -> tuple[PartitionResult, ...]:
    check_group_id(command.group_id)
    groups = context.broker.groups
    await _verify_transaction(transactional_id, command, context)
    try:
        answer = groups.run_write_operation(command.group_id, partial(commit_and_record, command, context))
        return await wait_for(answer)
    except KafkaError as error:
        if error.code in _TOO_LARGE:
            raise KafkaError(ErrorCode.INVALID_COMMIT_OFFSET_SIZE) from error
        raise


async def _verify_transaction(transactional_id: str, command: CommitOffsets, context: RequestContext) -> None:
    """Verify that the group is part of the transaction, unless the log shows it already."""
    assert command.producer is not None
    broker = context.broker
    adds = context.api_version >= _ADDS_FROM
    config = broker.image.broker_config()
    if not config.rules.verifies_offset_commits:
        return
    if not adds and not config.get_parsed("transaction.partition.verification.enable"):
        return
    transaction = transaction_to_verify(broker.groups.runner_for(command.group_id).partition, *command.producer)
    if transaction is None:
        return
    like_produce = _PRODUCE_VERSIONS.get(context.api_version, _PRODUCE_BEFORE)
    refusals = await broker.transaction_verifier.verify_with_coordinator(transactional_id, (transaction,), like_produce)
    for refusal in refusals.values():
        raise KafkaError(append_error_to_coordinator_error(refusal.code))
    if not adds:
        transaction.check_not_ended()

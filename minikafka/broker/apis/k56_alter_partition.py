"""AlterPartition (api key 56), from partition leaders to the controller.

Behaviour
    A leader requests a new ISR for partitions that it leads. The controller accepts or rejects
    each change on its own, and responds with the state of the partition. The leader applies the
    new ISR when it reads the change from the metadata log, not from this response. A stale
    broker epoch fails the whole request.
    DIVERGENCE(best-copy): a replica that has compared its log asks for its election this way.

Versions
    2   topic ids (KIP-841)
    3   broker epochs of the requested ISR (KIP-903)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID, TopicId
from minikafka.core.metadata.controller_commands import AlterPartition, IsrChange, IsrChangeResult
from minikafka.core.wire.shapes import Shape, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterPartitionRequest

_RECOVERING = 1
_UNKNOWN_BROKER_EPOCH = -1


@api_handler(ApiKey.ALTER_PARTITION, controller=True, on_error=error_code_response)
async def handle_alter_partition(request: AlterPartitionRequest, context: RequestContext) -> Shape:
    """Change ISRs as a leader requests."""
    command = AlterPartition(
        request.broker_id,
        request.broker_epoch,
        tuple(
            _parse_isr_change(topic.topic_id or ZERO_ID, partition, context.api_version)
            for topic in request.topics
            for partition in topic.partitions
        ),
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.alter_partition(command)
    )
    topics = group_entries_by_topic(((result.topic_id, _partition_result(result)) for result in results), "topic_id")
    return {"error_code": ErrorCode.NONE, "topics": topics}


def _parse_isr_change(topic_id: TopicId, partition: AlterPartitionRequest.PartitionData, version: int) -> IsrChange:
    if version < 3:
        isr = tuple((broker_id, _UNKNOWN_BROKER_EPOCH) for broker_id in partition.new_isr)
    else:
        isr = tuple((replica.broker_id, replica.broker_epoch) for replica in partition.new_isr_with_epochs)
    return IsrChange(
        topic_id,
        partition.partition_index,
        partition.leader_epoch,
        partition.partition_epoch,
        isr,
        recovering=partition.leader_recovery_state == _RECOVERING,
    )


def _partition_result(result: IsrChangeResult) -> Shape:
    return {
        "partition_index": result.partition,
        "error_code": result.error,
        "leader_id": result.leader,
        "leader_epoch": result.leader_epoch,
        "isr": result.isr,
        "leader_recovery_state": int(result.recovering),
        "partition_epoch": result.partition_epoch,
    }

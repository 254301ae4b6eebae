"""WriteTxnMarkers (api key 27), from the transaction coordinator to partition leaders.

Behaviour
    Appends one control batch to each partition, and responds when the in-sync replicas have it.
    Each partition succeeds or fails on its own. A marker with an older producer epoch is
    INVALID_PRODUCER_EPOCH, one from an older coordinator TRANSACTION_COORDINATOR_FENCED.
    If each transaction has an epoch of its own (KIP-890), a marker in the epoch of an open
    transaction is late, and INVALID_PRODUCER_EPOCH, too.

Versions
    1   flexible
    2   transaction version of the marker (KIP-1228)
"""

from collections.abc import Callable

from msgspec.structs import replace

from minikafka.broker.apis.offset_requests import report_lower_commits
from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ProducerId, TopicPartition
from minikafka.core.groups.records.group_records import TransactionEnded
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.security.authorization import Operation
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.shapes import Shape, build_partition_results, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import WriteTxnMarkersRequest

_EPOCH_MAX = 2**15 - 1


def _build_response(
    request: WriteTxnMarkersRequest, code: Callable[[WriteTxnMarkersRequest.WritableTxnMarker, str, int], ErrorCode]
) -> Shape:
    """Return a response in which each partition has `code(marker, topic, index)`."""

    def topic_results(marker: WriteTxnMarkersRequest.WritableTxnMarker) -> list[Shape]:
        def partition_result(topic: str, index: int) -> Shape:
            return {"partition_index": index, "error_code": code(marker, topic, index)}

        return build_partition_results(marker.topics, partition_result, "partition_indexes")

    return {
        "markers": [{"producer_id": marker.producer_id, "topics": topic_results(marker)} for marker in request.markers]
    }


def _error_response(request: WriteTxnMarkersRequest, error: KafkaError, version: int) -> Shape:
    return _build_response(request, lambda *_: error.code)


@api_handler(ApiKey.WRITE_TXN_MARKERS, on_error=_error_response)
async def handle_write_txn_markers(request: WriteTxnMarkersRequest, context: RequestContext) -> Shape:
    """Write the markers of ended transactions."""
    require_cluster_permission(context, Operation.ALTER, Operation.CLUSTER_ACTION)
    writes = [
        (marker, topic, index, _start_marker_write(marker, TopicPartition(topic.name, index), context))
        for marker in request.markers
        for topic in marker.topics
        for index in topic.partition_indexes
    ]
    codes = {
        (_producer_id_and_epoch(marker), topic.name, index): await _await_error_code(answer)
        for marker, topic, index, answer in writes
    }
    return _build_response(request, lambda marker, topic, index: codes[_producer_id_and_epoch(marker), topic, index])


def _producer_id_and_epoch(marker: WriteTxnMarkersRequest.WritableTxnMarker) -> tuple[int, int]:
    """Return the key that distinguishes the markers of a request."""
    return marker.producer_id, marker.producer_epoch


def _start_marker_write(
    marker: WriteTxnMarkersRequest.WritableTxnMarker, partition: TopicPartition, context: RequestContext
) -> Deferred[ErrorCode] | ErrorCode:
    end_marker = EndTransactionMarker(marker.transaction_result, marker.coordinator_epoch)
    try:
        producer = _producer_id_and_epoch(marker)
        if field_or_default(marker, "transaction_version", 0) >= V2:
            _reject_marker_of_earlier_transaction(context.broker, partition, producer)
        return _write_marker(context.broker, partition, producer, end_marker)
    except KafkaError as error:
        return error.code


def _reject_marker_of_earlier_transaction(
    broker: Broker, topic_partition: TopicPartition, producer: tuple[ProducerId, int]
) -> None:
    """Raise KafkaError if the marker belongs to an earlier transaction than the open one.

    No epoch follows the last epoch of a producer id, so its marker has the same epoch as the
    transaction.
    """
    producer_id, epoch = producer
    log = broker.replicas.get_leader_partition(*topic_partition).log
    entry = log.producers.entries.get(producer_id)
    if entry is None or entry.transaction_start is None:
        return
    if entry.producer_epoch == epoch < _EPOCH_MAX:
        raise KafkaError(ErrorCode.INVALID_PRODUCER_EPOCH)


def _write_marker(
    broker: Broker, topic_partition: TopicPartition, producer: tuple[ProducerId, int], marker: EndTransactionMarker
) -> Deferred[ErrorCode]:
    """Append a marker; the value comes when the in-sync replicas have it, or at the deadline.

    Args:
        producer: its id, and the epoch that the marker belongs to.

    Raises:
        KafkaError: UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS,
            COORDINATOR_LOAD_IN_PROGRESS, INVALID_PRODUCER_EPOCH,
            TRANSACTION_COORDINATOR_FENCED; nothing was written.
    """
    topic, index = topic_partition
    partition = broker.replicas.get_leader_partition(topic, index)
    # The group coordinator needs the marker to commit or drop the transaction's offsets.
    groups = broker.groups.runner_for_partition(index) if topic == broker.groups.topic else None
    leader = partition.leader
    assert leader is not None
    timestamp_ms = broker.clock.wall_ms()
    batch = build_marker(*producer, marker, timestamp_ms)
    info = leader.append(batch, -1, timestamp_ms, AppendOrigin.COORDINATOR)
    end_offset = info.last_offset + 1
    tenure = leader.tenure
    if groups is not None:
        commits = groups.coordinator.written_offsets.pending_offsets_of(producer[0]) if marker.committed else ()
        events = report_lower_commits(commits, groups.coordinator, broker.replicas.clients, is_groups=True)
        broker.replicas.events.propose(partition.log, [replace(event, broker=broker.node_id) for event in events])
        groups.replay_appended_records((TransactionEnded(producer[0], marker.committed),), end_offset)
        broker.replicas.clients.ledger.on_transaction_ended(producer[0], is_committed=marker.committed)

    def is_replicated_or_leadership_lost() -> bool:
        current_leader = partition.leader
        return (
            current_leader is None or current_leader.tenure is not tenure or partition.log.high_watermark >= end_offset
        )

    def final_error_code(in_time: bool) -> ErrorCode:
        current_leader = partition.leader
        if not in_time:
            return ErrorCode.REQUEST_TIMED_OUT
        if current_leader is None or current_leader.tenure is not tenure:
            return ErrorCode.NOT_LEADER_OR_FOLLOWER
        return current_leader.acks_all_error_after_append()

    broker.replicas.on_appended(partition, -1)
    deadline_ms = broker.clock.monotonic_ms() + broker.config.request_timeout_ms
    conditions = (partition.high_watermark_moved,)
    return map_deferred(
        broker.purgatory.wait_until(is_replicated_or_leadership_lost, conditions, deadline_ms), final_error_code
    )


async def _await_error_code(answer: Deferred[ErrorCode] | ErrorCode) -> ErrorCode:
    return answer if isinstance(answer, ErrorCode) else await wait_for(answer)

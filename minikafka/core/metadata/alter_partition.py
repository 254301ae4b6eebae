"""Handles ISR changes that partition leaders request.

Pure functions on an image. Counterpart: org.apache.kafka.controller.ReplicationControlManager;
KIP-497, KIP-841, KIP-903.

A replica that has compared its log with the others asks for its election in the same way, with
itself as the only member of the ISR: DIVERGENCE(best-copy).

Rules of this file
    isr-from-current-leader: An ISR change is accepted only from the current leader, and only if
        the leader has the current state of the partition.
    isr-of-live-brokers: The new ISR contains only live replicas, in their current registration.
"""

from minikafka.core.base.decisions import Cause, Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.metadata.controller_commands import AlterPartition, IsrChange, IsrChangeResult
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.leadership import change_partition_in_image
from minikafka.core.metadata.metadata_records import MetadataRecord, PartitionChanged


def check_broker_epoch(image: MetadataImage, broker_id: BrokerId, broker_epoch: int) -> None:
    """Raise KafkaError STALE_BROKER_EPOCH unless this is the broker's current registration."""
    broker = image.brokers.get(broker_id)
    if broker is None:
        raise KafkaError(ErrorCode.STALE_BROKER_EPOCH, f"No broker registration found for broker id {broker_id}")
    if broker.broker_epoch != broker_epoch:
        raise KafkaError(
            ErrorCode.STALE_BROKER_EPOCH,
            f"Expected broker epoch {broker.broker_epoch}, but got broker epoch {broker_epoch}",
        )


def alter_partition(image: MetadataImage, command: AlterPartition) -> Decision[tuple[IsrChangeResult, ...]]:
    """Decide on the ISR changes of a leader; the results have the order of the changes.

    Errors in the results: UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION; NOT_CONTROLLER if the
    leader has newer metadata than this controller; FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION
    if it has older metadata; INVALID_REQUEST; INELIGIBLE_REPLICA for a replica that is fenced,
    shutting down or registered again. NEW_LEADER_ELECTED means that the change was made, but
    the partition has another leader now.

    Raises:
        KafkaError: STALE_BROKER_EPOCH; nothing changes.
    """
    check_broker_epoch(image, command.broker_id, command.broker_epoch)
    records: list[MetadataRecord] = []
    results = []
    done: dict[tuple[object, int], None] = {}
    for change in command.changes:
        topic = image.topic_by_id(change.topic_id)
        if topic is None:
            results.append(_error_result(change, ErrorCode.UNKNOWN_TOPIC_ID))
            continue
        key = (change.topic_id, change.partition)
        if not 0 <= change.partition < len(topic.partitions):
            results.append(_error_result(change, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION))
            continue
        partition = topic.partitions[change.partition]
        error = _isr_change_error(image, command.broker_id, partition, change)
        if key in done:
            error = ErrorCode.INVALID_REQUEST
        done[key] = None
        if error is not ErrorCode.NONE:
            results.append(_error_result(change, error))
            continue
        if partition.has_leader:
            isr = tuple(broker_id for broker_id, _ in change.new_isr)
            record = change_partition_in_image(image, topic, change.partition, isr, recovering=change.recovering)
        else:
            record = change_partition_in_image(image, topic, change.partition, ends_comparison=True)
        if record is not None:
            records.append(record)
        results.append(_isr_change_result(change, command.broker_id, record or partition))
    return Decision(tuple(records), tuple(results), cause=Cause("leader_request"))


def _isr_change_error(
    image: MetadataImage, sender: BrokerId, partition: PartitionImage, change: IsrChange
) -> ErrorCode:
    """Return the error of a change, in Kafka's order of checks, or NONE."""
    new_isr = [broker_id for broker_id, _ in change.new_isr]
    leader = partition.leader if partition.has_leader else partition.comparing_replica
    well_formed = (
        len(dict.fromkeys(new_isr)) == len(new_isr)
        and all(replica in partition.replicas for replica in new_isr)
        and leader in new_isr
        and not (change.recovering and len(new_isr) > 1)
        and not (change.recovering and not partition.recovering)
    )
    checks = (
        (change.leader_epoch > partition.leader_epoch, ErrorCode.NOT_CONTROLLER),
        (change.partition_epoch > partition.partition_epoch, ErrorCode.NOT_CONTROLLER),
        (change.leader_epoch < partition.leader_epoch, ErrorCode.FENCED_LEADER_EPOCH),
        (sender != leader, ErrorCode.INVALID_REQUEST),
        (change.partition_epoch < partition.partition_epoch, ErrorCode.INVALID_UPDATE_VERSION),
        (not well_formed, ErrorCode.INVALID_REQUEST),
        (not _are_all_eligible_for_isr(image, change.new_isr), ErrorCode.INELIGIBLE_REPLICA),
    )
    return next((error for wrong, error in checks if wrong), ErrorCode.NONE)


def _are_all_eligible_for_isr(image: MetadataImage, new_isr: tuple[tuple[BrokerId, int], ...]) -> bool:
    for broker_id, broker_epoch in new_isr:
        broker = image.brokers.get(broker_id)
        if broker is None or not broker.is_active:
            return False
        if broker_epoch not in (-1, broker.broker_epoch):
            return False
    return True


def _isr_change_result(
    change: IsrChange, sender: BrokerId, state: PartitionImage | PartitionChanged
) -> IsrChangeResult:
    if state.leader != sender:
        return _error_result(change, ErrorCode.NEW_LEADER_ELECTED)
    return IsrChangeResult(
        topic_id=change.topic_id,
        partition=change.partition,
        leader=state.leader,
        leader_epoch=state.leader_epoch,
        isr=state.isr,
        recovering=state.recovering,
        partition_epoch=state.partition_epoch,
    )


def _error_result(change: IsrChange, error: ErrorCode) -> IsrChangeResult:
    return IsrChangeResult(change.topic_id, change.partition, error)

"""Rules of responses before they are sent: R11, R16, R19, W4 (docs/maintainers/invariants.md)."""

from collections.abc import Iterator
from typing import NamedTuple

from minikafka.broker.partition import Partition
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER_EPOCH, Offset, TopicId, TopicPartition
from minikafka.core.records.batch import Batch, assign_offset_and_epoch, split_batches
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.log_chains import BatchHashChain, Entry
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.rules.invariants import FailureEvent, ResponseEvent, register_check
from minikafka.sim.rules.subjects import Problem

ALL = -1


def acknowledged_batches(answer: ResponseEvent) -> Iterator[tuple[Partition, int, memoryview]]:
    """Yield partition, base offset and sent bytes of each acknowledged batch."""
    image = answer.broker.image
    for topic, sent in zip(answer.response.topics, answer.request.topics, strict=False):
        name = topic.name
        if name is None and topic.topic_id is not None:
            name = image.topic_names.get(topic.topic_id)
        records = {asked.index: asked.records for asked in sent.partitions}
        for result in topic.partitions:
            if name is None or result.error_code != ErrorCode.NONE:
                continue
            partition = answer.broker.replicas.partition(TopicPartition(name, result.index))
            data = records.get(result.index)
            if partition is not None and data is not None:
                yield partition, result.base_offset, data


@register_check("W4", "failed")
def _check_handlers_raise_only_kafka_errors(failure_event: FailureEvent) -> str | None:
    """A handler rejects a request only with a Kafka error, and raises no other exception."""
    name = next(key.name for key in ApiKey if key == failure_event.api_key)
    return f"broker {failure_event.broker}: the handler of {name} failed with {failure_event.error!r}"


@register_check("R11", "answered", ApiKey.PRODUCE)
def _check_acked_batches_are_durable(answer: ResponseEvent) -> Problem | None:
    """An acknowledged batch is on the leader, and with acks=all on every in-sync replica."""
    if answer.response is None:
        return None
    for partition, base_offset, _ in acknowledged_batches(answer):
        expected = answer.model.get_or_create_partition(partition.log)
        entry = _replica_entry_at(expected, answer.broker.node_id, base_offset)
        if entry is None:
            return Problem(
                f"{expected.name}: offset {base_offset} was acknowledged but is not in the log",
                expected.name,
                base_offset,
                answer.broker.node_id,
            )
        leader = partition.leader
        epoch = entry.epoch if leader is None else leader.leader_epoch
        if epoch < expected.generation:
            # An unclean election has ended this leader's history. The broker has not applied
            # the election yet, or has just applied it and sends a response decided earlier.
            continue
        if answer.request.acks == ALL:
            wrong = _explain_missing_isr_copy(answer, partition, expected, entry)
            if wrong is not None:
                return Problem(
                    f"{expected.name}: offset {base_offset} was acknowledged with acks=all, {wrong}",
                    expected.name,
                    base_offset,
                    answer.broker.node_id,
                )
    return None


def _explain_missing_isr_copy(
    answer: ResponseEvent, partition: Partition, partition_model: PartitionModel, entry: Entry
) -> str | None:
    if partition.log.high_watermark < entry.next_offset:
        return f"but the high watermark is {partition.log.high_watermark}"
    for member in answer.model.isr(partition.topic_id, partition.topic_partition.partition):
        held = _replica_entry_at(partition_model, member, entry.base_offset)
        if (held is None or held.prefix_hash != entry.prefix_hash) and not partition_model.has_disk_lost_batch(
            member, entry
        ):
            return f"but broker {member} of the ISR does not have it"
    return None


def _replica_entry_at(partition_model: PartitionModel, broker: int, base_offset: int) -> Entry | None:
    chain: BatchHashChain | None = partition_model.chains.get(broker)
    return None if chain is None else chain.entry_at(base_offset)


def _fetched_batches(answer: ResponseEvent) -> Iterator[tuple[PartitionModel, Partition, Batch]]:
    for topic_partition, result in answer.partition_results():
        partition = answer.broker.replicas.partition(topic_partition) if result.batches else None
        if partition is not None:
            expected = answer.model.get_or_create_partition(partition.log)
            for batch in result.batches:
                yield expected, partition, batch


@register_check("R16", "answered", ApiKey.FETCH)
def _check_consumers_read_what_is_committed(answer: ResponseEvent) -> Problem | None:
    """A consumer receives only batches that are in the log and below the high watermark."""
    if answer.request.replica_id >= 0:
        return None
    for expected, partition, batch in _fetched_batches(answer):
        if batch.next_offset > partition.log.high_watermark:
            return Problem(
                f"{expected.name}: broker {answer.broker.node_id} sends offset "
                f"{batch.last_offset} to a consumer, but the high watermark is "
                f"{partition.log.high_watermark}",
                expected.name,
                batch.last_offset,
                answer.broker.node_id,
            )
        entry = _replica_entry_at(expected, answer.broker.node_id, batch.base_offset)
        if entry is None or entry.epoch != batch.leader_epoch:
            return Problem(
                f"{expected.name}: a consumer receives {batch!r}, which is not in the log",
                expected.name,
                batch.base_offset,
                answer.broker.node_id,
            )
    return None


@register_check("R16", "answered", ApiKey.FETCH)
def _check_consumers_are_sent_to_replicas_in_sync(answer: ResponseEvent) -> str | None:
    """A leader names only a member of the ISR as the preferred read replica (KAFKA-14372)."""
    if answer.request.replica_id >= 0:
        return None
    for topic_partition, result in answer.partition_results():
        if result.preferred_read_replica < 0:
            continue
        partition = answer.broker.replicas.partition(topic_partition)
        leader = None if partition is None else partition.leader
        if leader is not None and result.preferred_read_replica not in leader.isr:
            return (
                f"broker {answer.broker.node_id} redirects a consumer of {topic_partition} to "
                f"broker {result.preferred_read_replica}, which is not in the ISR {leader.isr}"
            )
    return None


def _may_be_truncated_after_unclean_election(partition_model: PartitionModel, entry: Entry) -> bool:
    """Return True if a follower's entry may be from a history that an unclean election ended.

    The follower has applied its new leader, but has not compared logs with it yet. It serves
    consumers up to its own high watermark (KIP-392).
    """
    generation = partition_model.generation
    return entry.epoch < generation and entry.base_offset >= partition_model.begun.get(generation, 0)


@register_check("R19", "answered", ApiKey.FETCH)
def _check_reads_are_repeatable(answer: ResponseEvent) -> Problem | None:
    """All consumers receive the same batch at an offset."""
    if answer.request.replica_id >= 0:
        return None
    for expected, partition, batch in _fetched_batches(answer):
        entry = _replica_entry_at(expected, answer.broker.node_id, batch.base_offset)
        role = partition.leader or partition.follower
        if entry is None or role is None or role.leader_epoch < expected.generation:
            continue
        if partition.leader is None and _may_be_truncated_after_unclean_election(expected, entry):
            continue
        known = expected.exposed.setdefault(batch.base_offset, entry.prefix_hash)
        if known != entry.prefix_hash:
            return Problem(
                f"{expected.name}: the batch at offset {batch.base_offset}, or a batch before "
                "it, differs from what a consumer received earlier",
                expected.name,
                batch.base_offset,
                answer.broker.node_id,
            )
    return None


class _Sent(NamedTuple):
    """The acknowledged batches of one partition in one produce request."""

    topic_id: TopicId
    partition: int
    base_offset: Offset
    data: memoryview
    acks: int


class AckedRecords:
    """All acknowledged records, in the order of the responses."""

    def __init__(self) -> None:
        self._sent: list[_Sent] = []

    def add_from_produce_response(self, answer: ResponseEvent) -> None:
        """Store the records that a produce response acknowledges."""
        for partition, base_offset, data in acknowledged_batches(answer):
            index = partition.topic_partition.partition
            acks = answer.request.acks
            self._sent.append(_Sent(partition.topic_id, index, base_offset, data, acks))

    def records_of_topic(self, topic: str, topic_id: TopicId, acks: int) -> list[Record]:
        """Return the acknowledged records of a topic.

        Args:
            acks: -1 for the records sent with acks=all; 1 for all acknowledged records.
        """
        records: list[Record] = []
        for sent in self._sent:
            if sent.topic_id != topic_id or (sent.acks != -1 and acks != 1):
                continue
            for batch in split_batches(sent.data):
                if batch.base_offset != sent.base_offset:
                    # The broker did not append this duplicate, so it has no offset yet.
                    batch = Batch(memoryview(bytearray(batch.view)))
                    assign_offset_and_epoch(batch, sent.base_offset, NO_LEADER_EPOCH)
                topic_partition = TopicPartition(topic, sent.partition)
                records += consumer_records(topic_partition, batch, sent.base_offset)
        return records

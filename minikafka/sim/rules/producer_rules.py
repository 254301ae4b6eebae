"""Rules of idempotent producers: P1, P3, P4, P5, P7 (docs/maintainers/invariants.md).

The checks read the batches of the log again, with code of their own, and compare the result
with the broker's producer state.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import HEADER_BYTES, Batch
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.rules.answer_rules import acknowledged_batches
from minikafka.sim.rules.invariants import OpenEvent, ReplicaEvent, ResponseEvent, register_check

WINDOW = 5
"""The number of a producer's latest batches whose duplicates a leader recognizes."""
_SEQUENCES = 2**31


@dataclass
class _Producer:
    """The state of one producer according to the batches of one log."""

    epoch: int = -1
    coordinator_epoch: int = -1
    opened: Offset | None = None
    batches: list[tuple[int, int, Offset, Offset, int]] = field(default_factory=list)
    last_offset: Offset = -1
    marker_offset: Offset = field(default=-1, repr=False)

    def apply_batch(self, batch: Batch) -> None:
        """Apply one batch."""
        marker = decode_marker(batch) if batch.is_control else None
        if batch.is_control and marker is None:
            return
        if batch.producer_epoch != self.epoch:
            self.epoch = batch.producer_epoch
            self.batches = []
        self.last_offset = batch.last_offset
        if marker is not None:
            self.coordinator_epoch = marker.coordinator_epoch
            self.opened = None
            self.marker_offset = batch.base_offset
            return
        first = batch.base_sequence
        last = _last_sequence(batch)
        kept = (first, last, batch.base_offset, batch.last_offset, batch.max_timestamp_ms)
        self.batches = [*self.batches[1 - WINDOW :], kept]
        if batch.is_transactional and self.opened is None:
            self.opened = batch.base_offset

    def load_snapshot(self, offset: Offset) -> None:
        """Keep only the last of the batches before `offset`, as Kafka's producer snapshot does."""
        earlier = [kept for kept in self.batches if kept[3] < offset]
        self.batches = earlier[-1:] + self.batches[len(earlier) :]

    def comparable_state_from_offset(self, start: Offset) -> tuple[object, ...]:
        """Return the state from `start` on. A broker need not have the state before it."""
        opened = None if self.opened is None else max(self.opened, start)
        batches = [kept for kept in self.batches if kept[2] >= start]
        return self.epoch, opened, self.last_offset, batches


def _last_sequence(batch: Batch) -> int:
    if batch.base_sequence < 0:
        return -1
    return (batch.base_sequence + batch.last_offset - batch.base_offset) % _SEQUENCES


def _rebuild_producer_states(batches: Iterable[Batch]) -> dict[int, _Producer]:
    """Return the state of each producer according to `batches`."""
    producers: dict[int, _Producer] = {}
    for batch in batches:
        if batch.producer_id >= 0:
            producers.setdefault(batch.producer_id, _Producer()).apply_batch(batch)
    return {key: producer for key, producer in producers.items() if producer.last_offset >= 0}


def earlier_batches_of_producer(log: PartitionLog, batch: Batch) -> Iterator[Batch]:
    """Yield the earlier batches of a batch's producer, newest first."""
    for segment in reversed(log.segments):
        for earlier in reversed(list(segment.all_batches())):
            if is_placeholder(earlier):
                raise DamagedRecords(segment.name, 0)
            if earlier.last_offset < log.log_start_offset:
                return
            if earlier.producer_id == batch.producer_id and earlier.base_offset < batch.base_offset:
                yield earlier


def earlier_batches_since_producer_expiry(replica: ReplicaEvent, batch: Batch) -> Iterator[Batch]:
    """Yield a producer's earlier batches, back to the last time that it may have expired.

    As in Kafka, a leader then no longer knows the epochs of the producer and of its coordinator.
    """
    if batch.producer_id in replica.expected.expired_producers:
        return
    model = replica.model
    later = batch
    for earlier in earlier_batches_of_producer(replica.log, batch):
        is_open = earlier.is_transactional and not earlier.is_control
        if model.image is not None and model.may_expire_producers and not is_open:
            silent_ms = later.max_timestamp_ms - earlier.max_timestamp_ms
            if silent_ms >= model.image.broker_config().producer_id_expiration_ms:
                return
        yield earlier
        later = earlier


def _appended_producer_batch(replica: ReplicaEvent) -> Batch | None:
    """Return the batch that a leader has just appended, if the batch has a producer id."""
    if replica.epoch < 0 or replica.expected.internal:
        return None
    batch = replica.log.segments[-1].batches[-1]
    return batch if batch.producer_id >= 0 else None


@register_check("P1", "appended")
def _check_sequences_have_no_gaps(replica: ReplicaEvent) -> str | None:
    """A leader appends the next sequence of a producer epoch, or sequence 0 of a new epoch.

    So no batch is in the log twice.
    """
    batch = _appended_producer_batch(replica)
    if batch is None or batch.is_control or batch.base_sequence < 0:
        return None
    if batch.producer_id in replica.expected.expired_producers:
        return None
    before = next(
        (earlier for earlier in earlier_batches_of_producer(replica.log, batch) if not earlier.is_control), None
    )
    if before is None or batch.producer_epoch < before.producer_epoch:
        return None  # earlier batches may be deleted (KIP-360); P3 checks older epochs
    expected = 0
    if before.producer_epoch == batch.producer_epoch:
        expected = (_last_sequence(before) + 1) % _SEQUENCES
    if batch.base_sequence == expected:
        return None
    return (
        f"broker {replica.broker} appends sequence number {batch.base_sequence} of "
        f"producer {batch.producer_id} in epoch {batch.producer_epoch} to "
        f"{replica.expected.name} at offset {batch.base_offset}, but {expected} was next"
    )


@register_check("P3", "appended")
def _check_producer_epochs_never_fall(replica: ReplicaEvent) -> str | None:
    """No older epoch of a producer id follows a newer one, in data batches or markers."""
    batch = _appended_producer_batch(replica)
    before = None if batch is None else next(earlier_batches_since_producer_expiry(replica, batch), None)
    if batch is None or before is None or batch.producer_epoch >= before.producer_epoch:
        return None
    return (
        f"broker {replica.broker} appends epoch {batch.producer_epoch} of producer "
        f"{batch.producer_id} to {replica.expected.name} after epoch "
        f"{before.producer_epoch}"
    )


@register_check("P4", "led")
@register_check("P4", "truncated")
def _check_producer_state_matches_log(replica: ReplicaEvent) -> str | None:
    """The producer state of a new leader, or of a truncated replica, matches its log."""
    if replica.expected.internal or replica.model.may_expire_producers:
        return None
    return _check_producer_state(replica.broker, replica.log, replica.expected)


@register_check("P4", "opened")
def _check_recovered_producer_state_matches_log(open_event: OpenEvent) -> str | None:
    """The producer state of a recovered log matches its batches."""
    if open_event.expected.internal:
        return None
    return _check_producer_state(open_event.broker, open_event.log, open_event.expected)


def _check_producer_state(broker: BrokerId, log: PartitionLog, partition_model: PartitionModel) -> str | None:
    """Return how a log's producer state differs from its batches, or None.

    State from before the log start offset, or from compacted batches, is optional. The state
    has the last five batches of each producer, but only one of them precedes the
    producer snapshot that the replica loaded last. It may have those that a user has given up.
    """
    if partition_model.given_up:
        return None
    start = max(log.log_start_offset, log.compaction_gaps_below)
    in_log = _rebuild_producer_states(log.batches())
    for producer in in_log.values():
        producer.load_snapshot(partition_model.chains[broker].loaded_snapshot)
    expired = partition_model.expired_producers
    in_log = {key: producer for key, producer in in_log.items() if key not in expired}
    known = {key: entry for key, entry in log.producers.entries.items() if key not in expired}
    for producer_id, entry in known.items():
        logged = in_log.get(producer_id, _Producer())
        have = _Producer(
            entry.producer_epoch,
            entry.coordinator_epoch,
            entry.transaction_start,
            list(entry.batches),
            entry.last_offset,
        )
        if max(have.last_offset, logged.last_offset) < start:
            continue
        is_first_transaction = logged.opened is not None and logged.marker_offset < start
        if is_first_transaction and have.opened is not None and have.opened < start:
            logged.opened = have.opened  # retention has deleted the start of the transaction
        marked = logged.coordinator_epoch in (-1, have.coordinator_epoch)
        if have.comparable_state_from_offset(start) != logged.comparable_state_from_offset(start) or not marked:
            return (
                f"broker {broker} has the state {have} for producer {producer_id} in "
                f"{log.partition}, but the log has {logged}"
            )
    missing = [key for key, producer in in_log.items() if key not in known and producer.last_offset >= start]
    if missing:
        return f"broker {broker} has no state for the producers {missing} of {log.partition}"
    return None


@register_check("P5", "answered", ApiKey.PRODUCE)
def _check_acked_batch_matches_sent_batch(answer: ResponseEvent) -> str | None:
    """The offset in a produce response holds the producer's batch, or the first copy of it."""
    if answer.response is None:
        return None
    for partition, base_offset, data in acknowledged_batches(answer):
        if len(data) < HEADER_BYTES:
            continue
        sent = Batch(data)
        log = partition.log
        expected = answer.model.get_or_create_partition(log)
        leader = partition.leader
        late = leader is None or leader.leader_epoch < expected.generation
        if sent.producer_id < 0 or late or log.config.has_compact_policy:
            continue
        if base_offset < log.log_start_offset:
            continue
        stored = log.read(base_offset, 1, log.log_end_offset, at_least_one=True).batches
        if not stored or stored[0].base_offset != base_offset or _batch_identity(stored[0]) != _batch_identity(sent):
            return (
                f"{expected.name}: sequence number {sent.base_sequence} of producer "
                f"{sent.producer_id} was acknowledged at offset {base_offset}, where the log "
                f"has {stored}"
            )
    return None


def _batch_identity(batch: Batch) -> tuple[int, int, int, int]:
    return batch.producer_id, batch.producer_epoch, batch.base_sequence, batch.record_count


@register_check("P7", "answered", ApiKey.INIT_PRODUCER_ID)
def _check_producer_id_and_epoch_are_unique(answer: ResponseEvent) -> str | None:
    """No two producers get the same id and epoch, except after a permitted loss."""
    if answer.response["error_code"]:
        return None
    if answer.request.transactional_id and answer.model.transactions.may_have_lost:
        return None
    identity = answer.response["producer_id"], answer.response["producer_epoch"]
    if identity in answer.model.identities:
        return f"producer id {identity[0]} was assigned again in epoch {identity[1]}"
    answer.model.identities[identity] = None
    return None

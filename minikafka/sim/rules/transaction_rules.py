"""Rules of transactions: T1 to T5, T8 to T11 (docs/maintainers/invariants.md).

Coordinators write their decisions to `__transaction_state`, and partition leaders append the
markers. The checks compare the committed decisions with the batches that leaders append.
"""

from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.definitions import PREPARED
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.model.transaction_model import DecidedTxn
from minikafka.sim.rules.invariants import ReplicaEvent, ResponseEvent, TransactionEvent, register_check
from minikafka.sim.rules.producer_rules import earlier_batches_of_producer, earlier_batches_since_producer_expiry

_S = TransactionState
_FOLLOWS = {
    _S.EMPTY: (_S.EMPTY, _S.ONGOING, _S.PREPARE_ABORT),
    _S.ONGOING: (_S.ONGOING, _S.PREPARE_COMMIT, _S.PREPARE_ABORT),
    _S.PREPARE_COMMIT: (_S.COMPLETE_COMMIT,),
    _S.PREPARE_ABORT: (_S.COMPLETE_ABORT,),
    _S.COMPLETE_COMMIT: (_S.EMPTY, _S.ONGOING, _S.PREPARE_ABORT),
    _S.COMPLETE_ABORT: (_S.EMPTY, _S.ONGOING, _S.PREPARE_ABORT),
}
"""The valid successors of each state. An empty abort only bumps the epoch (KIP-890)."""


# --- committed decisions -------------------------------------------------------------------


@register_check("T1", "transacted")
def _check_state_transitions_are_valid(step: TransactionEvent) -> str | None:
    """The committed states of a transactional id follow the valid transitions."""
    before = step.before
    after = step.after
    if before is None:
        begins = after is None or after.state is _S.EMPTY
        return None if begins else f"{step.transactional_id} starts with the state {after}"
    if after is None:
        forgotten = before.state in (_S.EMPTY, _S.COMPLETE_COMMIT, _S.COMPLETE_ABORT)
        return None if forgotten else f"{step.transactional_id} expires in the state {before}"
    if after.state in _FOLLOWS[before.state]:
        return None
    return f"{step.transactional_id} changes from {before} to {after}"


@register_check("T2", "transacted")
def _check_commits_follow_end_txn_request(step: TransactionEvent) -> str | None:
    """A transaction commits only if its producer requested the commit."""
    after = step.after
    if step.asked or after is None or after.state is not _S.PREPARE_COMMIT:
        return None
    return f"{step.transactional_id} is committed, but no client requested this: {after}"


@register_check("T11", "transacted")
def _check_forced_aborts_fence_the_producer(step: TransactionEvent) -> str | None:
    """An abort that the producer did not request increases its epoch (KAFKA-6119)."""
    before = step.before
    after = step.after
    if step.asked or after is None or before is None or after.state is not _S.PREPARE_ABORT:
        return None
    if after.producer_epoch > before.producer_epoch:
        return None
    return f"{step.transactional_id} is aborted, but its producer is not fenced: {after}"


@register_check("T9", "transacted")
def _check_epochs_never_fall(step: TransactionEvent) -> str | None:
    """The epoch of a producer id never decreases, and increases by at most one.

    So a fenced producer stays fenced, and a record that was never written uses up no epoch.
    """
    before = step.before
    after = step.after
    if before is None or after is None or before.producer_id != after.producer_id:
        return None
    # A new producer gets the next epoch. A retry may get the same epoch (KIP-360).
    if after.producer_epoch - before.producer_epoch in (0, 1):
        return None
    return f"{step.transactional_id} changes from {before} to {after}"


@register_check("T10", "answered", ApiKey.INIT_PRODUCER_ID)
def _check_init_producer_id_waits_for_transaction_end(answer: ResponseEvent) -> str | None:
    """InitProducerId returns only an epoch that is committed with no transaction open."""
    request = answer.request
    response = answer.response
    transactions = answer.model.transactions
    if response["error_code"] or not request.transactional_id or transactions.may_have_lost:
        return None
    identity = response["producer_id"], response["producer_epoch"]
    if identity in transactions.initialized:
        return None
    return f"{request.transactional_id} receives {identity}, but {transactions.known} is committed"


# --- appended batches ----------------------------------------------------------------------


def _appended_marker(replica: ReplicaEvent) -> Batch | None:
    """Return the batch of `_appended_transactional_batch` if it is a marker, or None."""
    batch = _appended_transactional_batch(replica)
    return batch if batch is not None and batch.is_control else None


def _appended_transactional_batch(replica: ReplicaEvent) -> Batch | None:
    """Return the transactional batch that the latest leader has just appended, or None.

    Deposed leaders do not count, because their writes are lost.
    """
    latest = max(replica.expected.leaders, default=0)
    if replica.expected.internal or not replica.is_current_leader or replica.epoch < latest:
        return None
    if replica.model.transactions.may_have_lost:
        return None
    batch = replica.log.segments[-1].batches[-1]
    return batch if batch.producer_id >= 0 and batch.is_transactional else None


@register_check("T2", "appended")
def _check_markers_match_commit_or_abort_decision(replica: ReplicaEvent) -> str | None:
    """A marker is written only after its decision is committed, and matches it."""
    batch = _appended_marker(replica)
    marker = None if batch is None else decode_marker(batch)
    if batch is None or marker is None:
        return None
    decided = _decision_for_marker(replica, batch)
    where = f"{replica.expected.name}: {marker} of {batch!r}"
    if decided is None:
        return f"{where}, but no decision about its transaction is committed"
    if decided.committed != marker.committed:
        return f"{where}, but the committed decision is {decided}"
    decided.marked[replica.log.partition] = batch.base_offset, batch.leader_epoch
    return None


def _decision_for_marker(replica: ReplicaEvent, batch: Batch) -> DecidedTxn | None:
    """Return the committed decision about the transaction that a marker ends, or None."""
    identity = batch.producer_id, batch.producer_epoch
    return replica.model.transactions.decided.get(identity)


@register_check("T4", "appended")
def _check_markers_go_only_to_transaction_partitions(replica: ReplicaEvent) -> str | None:
    """A marker is written only to partitions of its transaction."""
    batch = _appended_marker(replica)
    decided = None if batch is None else _decision_for_marker(replica, batch)
    if decided is None or replica.log.partition in decided.partitions:
        return None
    return f"{replica.expected.name}: {batch!r}, but the partition is not in the transaction {decided}"


@register_check("T8", "appended")
def _check_marker_coordinator_epochs_never_fall(replica: ReplicaEvent) -> str | None:
    """No marker of a previous coordinator follows a marker of a later one (KAFKA-9144)."""
    batch = _appended_marker(replica)
    marker = None if batch is None else decode_marker(batch)
    if batch is None or marker is None:
        return None
    for earlier in earlier_batches_since_producer_expiry(replica, batch):
        known = decode_marker(earlier) if earlier.is_control else None
        if known is not None:
            if known.coordinator_epoch <= marker.coordinator_epoch:
                return None
            return f"{replica.expected.name}: {marker} of {batch!r} after {known}"
    return None


@register_check("T5", "appended")
def _check_batches_are_part_of_a_transaction(replica: ReplicaEvent) -> str | None:
    """A transactional batch is written only while its transaction is open in the partition.

    Otherwise no marker would end the transaction (KIP-890).
    """
    batch = _appended_transactional_batch(replica)
    if batch is None or batch.is_control or not _is_verified(replica):
        return None
    transactions = replica.model.transactions
    partition = replica.log.partition
    known = transactions.metadata_for_producer(batch.producer_id)
    where = f"{replica.expected.name}: {batch!r} is appended"
    if known is None or partition not in known.topic_partitions:
        return f"{where}, but the partition is in no transaction: {known}"
    if known.state is _S.ONGOING:
        fenced = batch.producer_epoch != known.producer_epoch
        return f"{where}, but its producer is fenced: {known}" if fenced else None
    decided = transactions.decided.get((known.producer_id, known.producer_epoch))
    if known.state in PREPARED and not _has_marker_before_batch(replica.log, batch, decided):
        return None  # the marker will follow this batch
    return f"{where} after the end of its transaction: {known}"


def _is_verified(replica: ReplicaEvent) -> bool:
    """Return False if the leader's release appends to this topic without asking the coordinator."""
    broker = replica.model.brokers.get(replica.broker)
    is_offsets = is_internal_topic(replica.log.partition.topic)
    return broker is None or broker.config.release >= ("3.7" if is_offsets else "3.6")


def _has_marker_before_batch(log: PartitionLog, batch: Batch, decided: DecidedTxn | None) -> bool:
    """Return True if a log has the decision's marker before `batch`.

    The marker of a previous leader may be lost if it was not committed.
    """
    marker_position = None if decided is None else decided.marked.get(log.partition)
    return marker_position is not None and any(
        marker_position == (earlier.base_offset, earlier.leader_epoch)
        for earlier in earlier_batches_of_producer(log, batch)
    )


@register_check("T3", "transacted")
def _check_completed_transactions_have_all_markers(step: TransactionEvent) -> str | None:
    """A complete transaction's marker is its producer's last batch in each partition."""
    before = step.before
    after = step.after
    model = step.model
    if before is None or after is None or before.state not in PREPARED:
        return None
    decided = model.transactions.decided.get((before.producer_id, before.producer_epoch))
    for partition in before.topic_partitions:
        log = _current_leader_log(model, partition)
        marked = None if decided is None else decided.marked.get(partition)
        # Retention may delete a marker while the marker of another partition is still missing.
        if log is None or (marked is not None and marked[0] < log.log_start_offset):
            continue
        if (wrong := _check_last_batch_is_marker(log, before)) is not None:
            return f"{step.transactional_id} is complete as {after}, but in {partition} {wrong}"
    return None


def _current_leader_log(model: ClusterModel, topic_partition: TopicPartition) -> PartitionLog | None:
    """Return the current leader's log; None without a leader, or after a permitted loss."""
    state = None if model.image is None else model.image.partition(topic_partition)
    partition = model.leader_replica(topic_partition)
    if state is None or partition is None or partition.leader is None:
        return None
    if partition.leader.leader_epoch != state.leader_epoch:
        return None
    return None if model.get_or_create_partition(partition.log).may_have_lost else partition.log


def _check_last_batch_is_marker(log: PartitionLog, decided: TransactionMetadata) -> str | None:
    """Return the problem if the producer's last batch is not the decision's marker, or None."""
    for segment in reversed(log.segments):
        for batch in reversed(list(segment.all_batches())):
            if log.holes and is_placeholder(batch):
                return None  # the marker may be in the hole
            if batch.producer_id != decided.producer_id:
                continue
            marker = decode_marker(batch) if batch.is_control else None
            if marker is None or batch.producer_epoch != decided.producer_epoch:
                return f"the last batch of its producer is {batch!r}"
            if marker.committed != (decided.state is _S.PREPARE_COMMIT):
                return f"the last batch of its producer is {marker}"
            return None
    return "there is no batch of its producer"

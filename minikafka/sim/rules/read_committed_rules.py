"""Rules of responses to read_committed consumers: T6, T7 (docs/maintainers/invariants.md).

The checks find the last stable offset and the aborted transactions by reading the log, with
code of their own.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from minikafka.broker.partition import Partition
from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.wire.fetch import FetchPartitionResponse
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent, register_check
from minikafka.sim.rules.subjects import Problem

READ_COMMITTED = 1
CONSUMER = -1


@dataclass
class ScannedTransactions:
    """The transactions in one log.

    Attributes:
        stable: exclusive end of the records whose transactions have a settled marker.
        aborted: producer, first batch and marker of each aborted transaction.
        markers: producer and offset of each marker, and whether it commits.
    """

    stable: Offset
    aborted: list[tuple[ProducerId, Offset, Offset]] = field(default_factory=list)
    markers: list[tuple[ProducerId, Offset, bool]] = field(default_factory=list)

    def next_abort_marker_offset(self, producer_id: ProducerId, offset: Offset) -> Offset | None:
        """Return the offset of a producer's next marker if that aborts; otherwise None."""
        later = (entry for entry in self.markers if entry[0] == producer_id and entry[1] > offset)
        _, marker, is_committed = next(later, (0, 0, True))
        return None if is_committed else marker


def scan_transactions(log: PartitionLog, settled_end: Offset = 0) -> ScannedTransactions:
    """Read the transactions of a log. A marker is settled below the high watermark or `settled_end`."""
    transactions = ScannedTransactions(log.high_watermark)
    started: dict[ProducerId, Offset] = {}
    for batch in log.batches():
        if batch.producer_id < 0 or not batch.is_transactional:
            continue
        if not batch.is_control:
            started.setdefault(batch.producer_id, batch.base_offset)
            continue
        marker = decode_marker(batch)
        first = started.pop(batch.producer_id, None)
        if marker is not None:
            transactions.markers.append((batch.producer_id, batch.base_offset, marker.committed))
        if marker is None or first is None:
            continue
        if batch.base_offset >= max(log.high_watermark, settled_end):
            transactions.stable = min(transactions.stable, first)
        if not marker.committed:
            transactions.aborted.append((batch.producer_id, first, batch.base_offset))
    transactions.stable = min([transactions.stable, *started.values()])
    return transactions


def _read_committed_results(answer: ResponseEvent) -> Iterator[tuple[Partition, FetchPartitionResponse]]:
    """Yield each partition that has producers, with its part of a read_committed response."""
    request = answer.request
    if request.isolation_level != READ_COMMITTED or request.replica_id != CONSUMER:
        return
    for topic_partition, result in answer.partition_results():
        partition = None if result.error_code else answer.broker.replicas.partition(topic_partition)
        if partition is None or not partition.log.producers.entries:
            continue
        # A broker may still know the markers that a user has given up.
        if not answer.model.get_or_create_partition(partition.log).given_up:
            yield partition, result


@register_check("T6", "answered", ApiKey.FETCH)
def _check_reads_stop_at_last_stable_offset(answer: ResponseEvent) -> Problem | None:
    """A read_committed consumer reads only below the last stable offset.

    That is the first offset of a transaction that is open, or whose marker is not committed. A
    producer snapshot has only the open transactions, so Kafka forgets the markers before one that it
    loads (ProducerStateManager.truncateAndReload).
    """
    for partition, result in _read_committed_results(answer):
        chain = answer.model.get_or_create_partition(partition.log).chains[answer.broker.node_id]
        stable = scan_transactions(partition.log, chain.loaded_snapshot).stable
        # The high watermark may have moved since the read, but that only raises `stable`.
        if result.last_stable_offset > stable:
            return Problem(
                f"{partition.log.partition}: broker {answer.broker.node_id} returns "
                f"{result.last_stable_offset} as the last stable offset, but in its log it is "
                f"{stable}",
                partition.log.partition,
                stable,
                answer.broker.node_id,
            )
        end = _fetched_end_offset(result)
        if end is not None and end > stable:
            return Problem(
                f"{partition.log.partition}: broker {answer.broker.node_id} sends records up to "
                f"{end} to a read_committed consumer, but the last stable offset is {stable}",
                partition.log.partition,
                stable,
                answer.broker.node_id,
            )
    return None


@register_check("T7", "answered", ApiKey.FETCH)
def _check_aborted_transactions_are_listed(answer: ResponseEvent) -> Problem | None:
    """A response lists all aborted transactions of its records, and none that did not abort."""
    for partition, result in _read_committed_results(answer):
        end = _fetched_end_offset(result)
        if end is None:
            continue
        start = _fetched_batches(result)[0].base_offset
        transactions = scan_transactions(partition.log)
        listed = result.aborted_transactions or []
        # Compaction or retention may have removed the first batches of a listed transaction, or all.
        whole_from = max(partition.log.compaction_gaps_below, partition.log.segments[0].base_offset)
        thinned = {
            aborted: transactions.next_abort_marker_offset(*aborted) for aborted in listed if aborted[1] < whole_from
        }
        missing = [
            (producer_id, first)
            for producer_id, first, marker in transactions.aborted
            if first < end and marker >= start and (producer_id, first) not in listed
            if not any(at == marker and aborted[1] < first for aborted, at in thinned.items())
        ]
        known = [aborted[:2] for aborted in transactions.aborted]
        invented = [aborted for aborted in listed if aborted not in known and thinned.get(aborted) is None]
        if missing or invented:
            return Problem(
                f"{partition.log.partition}: broker {answer.broker.node_id} sends {start} to "
                f"{end} with the aborted transactions {listed}; {missing} are missing and "
                f"{invented} are wrong",
                partition.log.partition,
                (missing or invented)[0][1],
                answer.broker.node_id,
            )
    return None


def _fetched_batches(result: FetchPartitionResponse) -> Sequence[Batch]:
    return result.batches  # type: ignore[return-value]  # the log's own Batch objects


def _fetched_end_offset(result: FetchPartitionResponse) -> Offset | None:
    """Return the exclusive end of the records in a response; None if it has no records."""
    return _fetched_batches(result)[-1].next_offset if result.batches else None

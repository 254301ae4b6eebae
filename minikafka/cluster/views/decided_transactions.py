"""Finds the outcome of transactions whose markers are still on their way.

A producer gets its response when the decision is committed in `__transaction_state`. The markers
follow, and only they move the last stable offset.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cached_property
from typing import NamedTuple

from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.transactions.metadata import PREPARED, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_records import decode_transaction


class Outcome(NamedTuple):
    """The end of a producer's transaction."""

    producer_id: ProducerId
    committed: bool


class DecidedTransactions:
    """The decisions of all coordinators at one moment. Create a new object for each read."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._is_complete = True

    def partitions(self) -> list[TopicPartition]:
        """Return the partitions that may still wait for a marker."""
        return list(dict.fromkeys(partition for partition, _ in self._decisions))

    def outcomes(self, log: PartitionLog, end: Offset, shown: Mapping[Offset, Outcome]) -> dict[Offset, Outcome | None]:
        """Return the transactions that hold back a leader's last stable offset, by first offset.

        The outcome is None if the transaction is open, or if a fault holds back its marker.

        Args:
            end: the end of the committed records.
            shown: the outcomes of an earlier read, which a later fault does not hide again.
        """
        outcomes: dict[Offset, Outcome | None] = {}
        is_stalled = self._view.is_replication_stalled(*log.partition)
        for first, marker in log.producers.transactions.unreplicated.items():
            is_held = marker >= end and is_stalled and first not in shown
            outcomes[first] = None if is_held else _outcome_of_marker(log, marker)
        for producer_id, entry in log.producers.entries.items():
            if (start := entry.transaction_start) is None:
                continue
            decision = self._decisions.get((log.partition, producer_id))
            if decision is None:
                outcomes[start] = None if self._is_complete else shown.get(start)
            else:
                coordinator, committed = decision
                is_held = is_stalled or self._holds_back_markers(coordinator, log.partition)
                outcomes[start] = None if is_held and start not in shown else Outcome(producer_id, committed)
        return outcomes

    def held_outcomes(self, log: PartitionLog, firsts: Collection[Offset]) -> dict[Offset, Outcome]:
        """Return the transactions among those with these first offsets that have ended, and only lack their marker."""
        markers = log.producers.transactions.unreplicated
        held = {first: _outcome_of_marker(log, markers[first]) for first in firsts if first in markers}
        for producer_id, entry in log.producers.entries.items():
            start = entry.transaction_start
            if start is not None and start in firsts and (found := self._decisions.get((log.partition, producer_id))):
                held[start] = Outcome(producer_id, committed=found[1])
        return {first: outcome for first, outcome in held.items() if outcome is not None}

    def _holds_back_markers(self, coordinator: int, partition: TopicPartition) -> bool:
        if self._view.nodes[coordinator].config.transaction_marker_delay_ms:
            return True
        return self._view.leader(*partition) not in self._view.brokers_reachable_from(coordinator)

    @cached_property
    def _decisions(self) -> dict[tuple[TopicPartition, ProducerId], tuple[int, bool]]:
        """The coordinator of each decided transaction, and whether it commits."""
        topic = self._view.image().topics.get(TRANSACTIONS_TOPIC)
        decisions = {}
        for number, state in enumerate(() if topic is None else topic.partitions):
            for transaction in self._transactions_of(number, state.leader):
                if transaction.state in PREPARED:
                    commits = transaction.state is TransactionState.PREPARE_COMMIT
                    for partition in transaction.topic_partitions:
                        decisions[partition, transaction.producer_id] = state.leader, commits
        return decisions

    def _transactions_of(self, number: int, leader: int) -> Iterable[TransactionMetadata]:
        """Return the committed state of one coordinator, from its log if it is still loading."""
        log = self._view.leader_log(TRANSACTIONS_TOPIC, number)
        if log is not None:
            end = self._view.committed_end(log)
            runner = self._view.nodes[leader].broker.transactions.runner_loaded_up_to(number, end)
            if runner is not None:
                undecided = {record.transactional_id for record in runner.uncommitted_records()}
                return [state for name, state in runner.coordinator.metadata_by_id.items() if name not in undecided]
            try:
                return list(_replay_transactions(log, end))
            except KafkaError:
                pass  # the log is damaged, so no coordinator can load it either
        self._is_complete = False
        return ()


def _replay_transactions(log: PartitionLog, end: Offset) -> Iterator[TransactionMetadata]:
    last_values = {
        record.key: record.value
        for batch in log.batches()
        if batch.next_offset <= end
        for record in decode_records(batch)
    }
    for key, value in last_values.items():
        record = decode_transaction(key, value)
        if record is not None and record.metadata is not None:
            yield record.metadata


def _outcome_of_marker(log: PartitionLog, offset: Offset) -> Outcome | None:
    (batch,) = log.read(offset, 1, offset + 1, at_least_one=True).batches
    marker = decode_marker(batch)
    return None if marker is None else Outcome(batch.producer_id, marker.committed)

"""Reads the logs of a cluster as they will be once the brokers have finished what they acknowledged.

A new leader's high watermark starts below that of its predecessor, and the markers of a transaction
follow the response to its producer. A consumer waits for both. These methods cannot wait, so they
work out the result from the memory of all brokers, which they do not change.

Rules of this file
    acknowledged-is-shown: A record is shown once its write with acks=all, or its transaction, is
        acknowledged, unless a fault or an open transaction holds it back.
    only-committed-is-shown: A record is shown only if it is in the leader's log, and some replica
        has had it below its high watermark.
    shown-stays-shown: A later fault hides no record that is still in the leader's log.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.record_cache import RecordCache
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.txn_index import NEVER
from minikafka.core.metadata.image import PartitionImage
from minikafka.core.records.batch import Batch
lazy from minikafka.cluster.views.decided_transactions import DecidedTransactions, Outcome
lazy from minikafka.cluster.views.fetched_records import Isolation, parse_isolation
lazy from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
lazy from minikafka.cluster.views.replica_reading import CommittedLog

# A byte limit that is larger than any log in memory.
_EVERYTHING_BYTES = 1 << 60


class CommittedLogs:
    """The part of `AsyncCluster` that shows records and offsets."""

    def __init__(self, view: ClusterView) -> None:
        self.view = view
        self.record_cache = RecordCache()
        self._shown: dict[tuple[TopicId, int], Mapping[Offset, Outcome]] = {}

    def of_partitions(self, topic: str, numbers: Sequence[int] | None = None) -> list[CommittedLog | None]:
        """Return the logs of some or all partitions; None for one without a running leader.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        decided = None
        logs: list[CommittedLog | None] = []
        for number in self.view.partitions(topic) if numbers is None else numbers:
            log = self.view.leader_log(topic, number)
            if log is None:
                logs.append(CommittedLog(None) if self.view.leader_awaits_replica(topic, number) else None)
            elif log.producers.transactions.first_unstable == NEVER or log.holes:
                end = self.view.committed_end(log)
                self._shown.pop((log.topic_id, number), None)
                stable_end = log.last_stable_offset if log.holes else end
                logs.append(CommittedLog(log, log.log_start_offset, end, stable_end))
            else:
                decided = decided or self._decided_transactions()
                logs.append(self._with_transactions(log, decided))
        return logs

    def _decided_transactions(self) -> DecidedTransactions:
        return DecidedTransactions(self.view)

    def _with_transactions(self, log: PartitionLog, decided: DecidedTransactions) -> CommittedLog:
        key = log.topic_id, log.partition.partition
        end = self.view.committed_end(log)
        found = decided.outcomes(log, end, self._shown.get(key, {}))
        self._shown[key] = outcomes = {first: outcome for first, outcome in found.items() if outcome is not None}
        unfinished = found.keys() - outcomes.keys()
        stable_end = max(min([end, *unfinished]), log.last_stable_offset)
        held = decided.held_outcomes(log, unfinished)
        return CommittedLog(log, log.log_start_offset, end, stable_end, outcomes, held)

    def keep_decided_transactions_visible(self) -> None:
        """Call this before a fault, so that the view does not depend on a race with the markers."""
        if (image := self.view.image_if_known()) is not None and TRANSACTIONS_TOPIC in image.topics:
            decided = self._decided_transactions()
            for partition in decided.partitions():
                if image.partition(partition) is not None and (log := self.view.leader_log(*partition)) is not None:
                    self._with_transactions(log, decided)

    def forget_transactions(self) -> None:
        """Forget which transactions were shown, because a restore has replaced the logs."""
        self._shown.clear()

    def records(
        self, topic: str, partition: int | None = None, *, isolation: Isolation = "read_committed"
    ) -> list[Record]:
        """Return the committed records of a topic, ordered by partition and offset.

        These are the records that a consumer gets from the beginning of the log. You need not wait for
        a write with `acks=all` or for a transaction: the method shows it as soon as its producer has the response.

        Like a `read_committed` consumer, the method stops at the first open transaction of a partition. It also
        stops at a transaction that a fault keeps from completing.

        Args:
            topic: name of the topic.
            partition: number of the only partition to read; the default is all partitions.
            isolation: "read_committed" leaves out aborted and open transactions;
                "read_uncommitted" includes them.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE if a partition has no
                running leader.
        """
        isolation = parse_isolation(isolation)

        def read(log: CommittedLog) -> Sequence[Batch]:
            batches = log.read(log.start, _EVERYTHING_BYTES, isolation)
            return log.without_aborted(batches, log.start) if isolation == "read_committed" else batches

        return self._decode(topic, self.view.partitions(topic) if partition is None else [partition], read)

    def committed_records(self, topic: str) -> list[Record]:
        """Return the result of `records`, and the committed records that wait behind an open transaction."""
        return self._decode(topic, self.view.partitions(topic), lambda log: log.committed_batches(_EVERYTHING_BYTES))

    def _decode(
        self, topic: str, numbers: Sequence[int], read: Callable[[CommittedLog], Sequence[Batch]]
    ) -> list[Record]:
        records: list[Record] = []
        for number, log in zip(numbers, self.of_partitions(topic, numbers), strict=True):
            topic_partition = TopicPartition(topic, number)
            if log is None:
                raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{topic_partition} has no running leader")
            records += self.record_cache.decode(topic_partition, read(log), log.start)
        return records

    def describe(self, topic: str, partition: int) -> PartitionState:
        """Return leader, epochs, replicas and ISR of a partition, and each replica's offsets.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        image = self.view.partition_image(topic, partition)
        return self.partition_state(topic, partition, image, self.view.logs_by_broker(topic, partition))

    def partition_state(
        self, topic: str, number: int, image: PartitionImage, logs: Mapping[int, PartitionLog]
    ) -> PartitionState:
        """Return the controller's decisions about a partition, and the offsets of its replicas."""
        states = {
            broker: ReplicaState(log.log_start_offset, log.log_end_offset, log.high_watermark, log.last_stable_offset)
            for broker, log in logs.items()
            if broker in image.replicas
        }
        led = logs.get(image.leader)
        # An overview is read in steps, so a later change may have replaced `image`.
        if (led is None or led.last_stable_offset < led.log_end_offset) and self.view.is_current(topic, number, image):
            (committed,) = self.of_partitions(topic, [number])
            if committed is not None:
                log_end = 0 if committed.log is None else committed.log.log_end_offset
                states[image.leader] = ReplicaState(committed.start, log_end, committed.end, committed.stable_end)
        return PartitionState(
            topic=topic,
            partition=number,
            leader=image.leader if image.has_leader else None,
            leader_epoch=image.leader_epoch,
            partition_epoch=image.partition_epoch,
            replicas=tuple(image.replicas),
            isr=frozenset(image.isr),
            elr=tuple(image.elr),
            replica_states=states,
        )

    def status(self) -> str:
        """Return the cluster's state as text, a line for each broker and partition."""
        view = self.view
        image = view.image_if_known()
        if image is None:
            return view.why_metadata_is_unknown()
        unfenced = {broker for broker, state in image.brokers.items() if not state.fenced}
        lines = [f"metadata offset {image.offset}"]
        lines += [
            f"broker {broker}: applied {view.nodes[broker].broker.image.offset}, "
            + ("unfenced" if broker in unfenced else "fenced")
            for broker in view.running_brokers()
        ]
        lines += [
            str(self.describe(topic, partition))
            for topic in sorted(image.topics)
            for partition in view.partitions(topic)
        ]
        return "\n".join(lines)

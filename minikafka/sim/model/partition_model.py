"""The model of partitions and brokers: all batches ever written, and the committed logs.

The checks in `minikafka.sim.rules` compare brokers with this model.
"""

import uuid
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from minikafka.core.base.ids import (
    CLUSTER_METADATA_TOPIC_ID,
    BrokerId,
    LeaderEpoch,
    Offset,
    TopicId,
    TopicPartition,
    java_hash,
)
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.records.batch import Batch
from minikafka.sim.model.group_model import GroupModel
from minikafka.sim.model.log_chains import BatchHashChain, DiskFiles, Entry
from minikafka.sim.model.share_model import ShareModel
from minikafka.sim.model.transaction_model import TransactionModel
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.partition import Partition
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.metadata.image_parts import PartitionImage
lazy from minikafka.core.quorum.voters import VoterSet

_OFFSETS_TOPIC = "__consumer_offsets"
_SHARE_STATE = "__share_group_state-"
_EXPIRY_IN_RUNS_MS = 60_000

LAST_KNOWN_LEADER = "last known leader"
"""The reason for an election from outside ISR and ELR without a config or request (KIP-966)."""

LAST_IN_SYNC_REPLICA = "last in-sync replica"
"""The reason for electing a replica that may have lost records in a cluster without ELR."""

type Key = tuple[TopicId, int]
"""A topic id and a partition number. A topic that is created again has other keys."""


_ALL: Offset = 2**63 - 1


class Loss(NamedTuple):
    """Data that a disk has lost: one replica's log between two offsets, `end` exclusive."""

    broker: BrokerId
    from_offset: Offset
    end: Offset = _ALL


@dataclass
class PartitionModel:
    """The history of one partition.

    Attributes:
        entries: identity of every entry that any replica has appended, by base offset and
            epoch.
        committed: the batches of the committed log.
        exposed: the records that consumers have received, by base offset.
        losses: the data that each broker's disk has lost, until the broker has caught up.
        kept: end offset of the intact log on a disk that has lost data, by broker; until the
            broker opens the log.
        closed_at: the log end offset at a clean shutdown, by broker; until its next process ends.
        earlier_watermarks: by broker, the highest high watermark with which one of its logs was closed or deleted.
        deleted_below: by broker, the low watermark that DeleteRecords has confirmed while it was
            in sync, and how often its disk had lost data by then.
        leaders: the leader of each epoch.
        begun: exclusive end of the committed log when the leader of an epoch started.
        watermarks: highest high watermark of each epoch's leader.
        latest: highest latest offset that ListOffsets has returned, by leader epoch.
        ends: by epoch, the leader's log end offset at each ISR check, oldest first, with the
            time and the registrations of the followers.
        permitted_losses: committed batches whose loss the settings permit.
        lost: the offsets of these batches, as ranges with an exclusive end.
        promises: the offsets from which records were committed with at least a certain number of in-sync
            replicas, ordered by offset. The number is min.insync.replicas, or the controller's
            number if that was lower: as in Kafka, a leader may still count a member that the
            controller has removed after an unclean shutdown.
        unclean: log end offsets of brokers that have shut down uncleanly and not rejoined the
            ISR.
        unclean_elections: the reason for each election from outside the ISR and ELR, by leader
            epoch.
        adopted: the last uncommitted batch on which a new transaction coordinator has acted.
        emptied_elr: the members of the ELR that a reassignment has removed, with their logs.
        generation: the leader epoch of the last permitted loss. Leaders of older epochs may
            still have and return records of the history before it.
        unclean_count: number of unclean elections that the topic's configuration permits.
        unclean_epoch: the epoch of the last one until its leader starts; None otherwise.
        compacted_below: a replica has compacted its log up to this offset. A log that lacks
            records below it still represents the committed log. The compaction itself is
            checked separately.
        forgotten: offsets of tombstones that a compaction has removed.
        given_up: the offsets of holes that a user has given up, as ranges with an exclusive end.
        expired_producers: the producers that a replica has skipped as expired
            when it loaded a producer snapshot.
        revived: a replica has copied the log after such a tombstone was removed, and has kept
            the records that the tombstone deleted.
    """

    name: str
    internal: bool
    entries: dict[tuple[Offset, LeaderEpoch], int] = field(default_factory=dict)
    chains: dict[BrokerId, BatchHashChain] = field(default_factory=dict)
    earlier_watermarks: dict[BrokerId, Offset] = field(default_factory=dict)
    committed: list[Entry] = field(default_factory=list)
    exposed: dict[Offset, int] = field(default_factory=dict)
    losses: dict[BrokerId, Loss] = field(default_factory=dict)
    kept: dict[BrokerId, Offset] = field(default_factory=dict)
    closed_at: dict[BrokerId, Offset] = field(default_factory=dict)
    deleted_below: dict[BrokerId, tuple[Offset, int]] = field(default_factory=dict)
    leaders: dict[LeaderEpoch, BrokerId] = field(default_factory=dict)
    begun: dict[LeaderEpoch, Offset] = field(default_factory=dict)
    watermarks: dict[LeaderEpoch, Offset] = field(default_factory=dict)
    latest: dict[LeaderEpoch, Offset] = field(default_factory=dict)
    ends: dict[LeaderEpoch, list[tuple[int, Offset, dict[BrokerId, int]]]] = field(default_factory=dict)
    promises: list[tuple[Offset, int]] = field(default_factory=list)
    unclean: dict[BrokerId, Offset] = field(default_factory=dict)
    unclean_elections: dict[LeaderEpoch, str] = field(default_factory=dict)
    adopted: Entry | None = None
    emptied_elr: tuple[BrokerId, ...] = ()
    permitted_losses: int = 0
    lost: list[tuple[Offset, Offset]] = field(default_factory=list)
    generation: LeaderEpoch = 0
    unclean_count: int = 0
    unclean_epoch: LeaderEpoch | None = None
    compacted_below: Offset = 0
    forgotten: list[Offset] = field(default_factory=list)
    given_up: list[tuple[Offset, Offset]] = field(default_factory=list)
    revived: bool = False
    expired_producers: dict[int, None] = field(default_factory=dict)

    def append_to_chain(self, chain: BatchHashChain, batch: Batch, source: BatchHashChain | None = None) -> list[Entry]:
        """Add a batch to a replica's chain; return the new entries.

        The entries of preceding batches that compaction has removed come first.

        Args:
            source: the log that the batch comes from: the leader's, or the replica's own log
                before a crash. It may contain records that are not committed.
        """
        if source is not None and self.is_offset_discarded_by_user(batch.base_offset) and is_placeholder(batch):
            entries = source.entries_between(chain.end, batch.next_offset)
            chain.extend(entries, all_compacted=True)
            return entries
        if batch.base_offset >= self.compacted_below:
            missing = self._append_compacted_entries(chain, batch.base_offset, source)
            return [*missing, chain.append(batch)]
        for history in (self.committed, () if source is None else source.entries):
            entries = _entries_up_to(history, chain.end, batch)
            if entries:
                chain.extend(entries)
                return entries
        return [chain.append(batch)]

    def _append_compacted_entries(
        self, chain: BatchHashChain, start: Offset, source: BatchHashChain | None
    ) -> list[Entry]:
        """Add and return the entries that compaction removed between a chain and `start`."""
        if chain.end >= start:
            return []
        for history in (self.committed, () if source is None else source.entries):
            first = bisect_right(history, chain.end, key=lambda entry: entry.next_offset)
            last = bisect_left(history, start, key=lambda entry: entry.base_offset)
            missing = list(history[first:last])
            if missing and missing[-1].next_offset <= self.compacted_below:
                chain.extend(missing, all_compacted=True)
                return missing
        return []

    @property
    def may_have_lost(self) -> bool:
        """True if the settings in force permitted a loss of committed records."""
        return self.permitted_losses > 0 or self.unclean_count > 0 or self.revived

    def may_have_lost_record_at(self, offset: Offset) -> bool:
        """Return True if the settings permitted the loss of a record at this offset."""
        return self.revived or any(first <= offset < end for first, end in self.lost)

    @property
    def surviving_committed_end(self) -> Offset:
        """Exclusive end of the records that were committed and not lost by a permitted loss."""
        return self.committed[-1].next_offset if self.committed else 0

    def committed_end_at_epoch(self, epoch: LeaderEpoch) -> Offset:
        """Return the end of the committed log before any leader of a later epoch started."""
        later = [offset for other, offset in self.begun.items() if other > epoch]
        return min((*later, self.surviving_committed_end))

    def committed_prefix_hash(self, offset: Offset) -> int | None:
        """Return the hash of the committed log below `offset`."""
        index = bisect_right(self.committed, offset, key=lambda entry: entry.next_offset) - 1
        if index < 0:
            return 0
        entry = self.committed[index]
        return entry.prefix_hash if entry.next_offset == offset else None

    def hash_before_log_start(self, start: Offset, source: BatchHashChain | None) -> int:
        """Return the hash of the records before a log that starts at `start`.

        Args:
            source: the leader's log, or the replica's own log before a crash. Only this log
                has the hash if a disk has lost a file with uncommitted records.
        """
        if source is not None and start == source.root:
            return source.root_hash
        if source is not None and start > self.surviving_committed_end and (last := source.entry_at(start - 1)):
            return last.prefix_hash
        return self.committed_prefix_hash(start) or 0

    def complete_replicas(self, state: PartitionImage) -> tuple[BrokerId, ...]:
        """Return the members of the ISR and the ELR that must have all committed records."""
        return (*state.isr, *(broker for broker in state.elr if broker not in self.emptied_elr))

    def record_min_isr(self, offset: Offset, min_isr: int) -> None:
        """Store the minimum ISR size with which records from `offset` on are committed."""
        if not self.promises or self.promises[-1][1] != min_isr:
            self.promises.append((offset, min_isr))

    def cap_min_isr(self, replicas: int) -> None:
        """Store a partition's new number of replicas, which limits the number of failures."""
        self.promises = [(offset, min(count, replicas)) for offset, count in self.promises]

    def failures_until_loss_permitted(self, entry: Entry) -> int:
        """Return how many more replicas must fail before the loss of `entry` is permitted.

        KIP-966: a record that was committed with min.insync.replicas survives the unclean
        shutdowns of all but one of these replicas. A replica counts as failed from its unclean
        shutdown until it is in the ISR again, because it may have lost data.
        """
        index = bisect_right(self.promises, entry.base_offset, key=lambda promise: promise[0]) - 1
        min_isr = self.promises[index][1] if index >= 0 else 1
        return min_isr - sum(end >= entry.next_offset for end in self.unclean.values())

    def has_disk_lost_batch(self, broker: BrokerId, entry: Entry) -> bool:
        """Return True if a replica has lost a batch from its disk and has not caught up."""
        loss = self.losses.get(broker)
        return loss is not None and loss.from_offset < entry.next_offset <= loss.end

    def record_disk_loss(self, broker: BrokerId, from_offset: Offset, end: Offset) -> None:
        """Store the range that a replica's disk has lost, merged with its earlier losses."""
        before = self.losses.get(broker)
        if before is not None:
            from_offset = min(before.from_offset, from_offset)
            end = max(before.end, end)
        self.losses[broker] = Loss(broker, from_offset, end)

    def last_committed_batch_below(self, offset: Offset) -> Entry | None:
        """Return the last committed batch that ends at `offset` or before, or None."""
        index = bisect_right(self.committed, offset, key=lambda entry: entry.next_offset)
        return self.committed[index - 1] if index else None

    def first_missing_offset(self, chain: BatchHashChain) -> Offset:
        """Return the offset of the first committed batch that `chain` lacks, or -1."""
        return next((entry.base_offset for entry in self.committed if not chain.matches_through(entry)), -1)

    def permit_deposed_leader_losses(self, entries: Iterable[Entry]) -> None:
        """Count a deposed leader's commits as lost if the committed log lacks them.

        The unclean election of the new leader permits the loss of the records that it lacks.
        """
        gone = [
            entry
            for entry in entries
            if entry.next_offset > self.surviving_committed_end
            or self.last_committed_batch_below(entry.next_offset) != entry
        ]
        self.record_permitted_loss(gone)

    def record_permitted_loss(self, entries: Sequence[Entry]) -> None:
        """Count committed batches as lost with the permission of the settings."""
        self.permitted_losses += len(entries)
        self.lost += [(entry.base_offset, entry.next_offset) for entry in entries]

    def record_range_discarded_by_user(self, chain: BatchHashChain, start: Offset, end: Offset) -> None:
        """Store that a user has deleted the damaged bytes of a hole that no replica can fill."""
        self.given_up.append((start, end))
        self.record_permitted_loss(chain.entries_between(start, end))

    def permit_loss_of_sole_copies(self, chain: BatchHashChain, start: Offset, end: Offset) -> None:
        """Permit the loss of the batches in a missing first file that no other replica has.

        The broker then starts its log later, without asking a user.
        """
        others = [other for other in self.chains.values() if other is not chain]
        entries = chain.entries_between(start, end)
        self.record_permitted_loss([e for e in entries if all(o.entry_at(e.base_offset) != e for o in others)])

    def is_offset_discarded_by_user(self, offset: Offset) -> bool:
        """Return True if an empty batch stands for the record at this offset, for good."""
        return any(start <= offset < end for start, end in self.given_up)

    def batches_lost_with_first_segment(self, broker: BrokerId) -> list[Entry]:
        """Return the committed batches before a replica's log that its disk has lost."""
        if broker not in self.losses:
            return []
        root = self.chains[broker].root
        return [
            entry for entry in self.committed if entry.next_offset <= root and self.has_disk_lost_batch(broker, entry)
        ]

    def drop_lost_committed_batches(self, chain: BatchHashChain, epoch: LeaderEpoch) -> int:
        """Remove and count the committed batches that `chain` lacks after a permitted loss.

        Args:
            epoch: the epoch of the leader that has this log.
        """
        self.generation = epoch
        count = len(self.committed)
        while count and not chain.matches_through(self.committed[count - 1]):
            count -= 1
        lost = len(self.committed) - count
        if lost:
            gone = self.committed[count:]
            self.lost.append((gone[0].base_offset, gone[-1].next_offset))
        del self.committed[count:]
        end = self.surviving_committed_end
        self.exposed = {base: known for base, known in self.exposed.items() if base < end}
        self.latest.clear()
        self.permitted_losses += lost
        return lost


class ClusterModel:
    """The state of all partitions, the newest committed metadata, and the running brokers.

    Attributes:
        brokers: the last start of each broker, running or not.
        controller_since_ms: when a broker first applied the current controller epoch.
        applied_ms: when each broker applied its newest metadata, on its own clock.
        disk_losses: returns how often the disk of a broker has lost data.
        files: the disk of each broker.
        asked: the partitions that each follower fetches from each leader in each fetch session,
            for R16.
        unclean_asked: partitions for which the scenario requests unclean elections
            (ElectLeaders).
        unclean_starts: by incarnation of a broker, whether the previous one ended uncleanly.
        damaged: brokers whose logs a fault has damaged after a clean shutdown, until they start.
        has_had_damage: a fault has damaged a log in this run.
        user_files: by broker and name, the files that a user has put on a disk: the size then,
            and a function that returns the current size.
        living: the latest incarnation of each broker.
        producer_blocks: assigned blocks of producer ids, as (first, count).
        identities: producer ids and epochs in responses to producers.
        topic_ids: names of all topics of the run, deleted ones included.
        votes: the candidate that each node of the quorum voted for, by node and epoch.
        quorum_leaders: the leader of the quorum in each epoch, and its log, which identifies
            the process.
        quorum_epochs: the highest epoch in a response or request of each node.
        voter_records: the voters that leaders of the quorum have written, by offset and epoch.
        disks: the current disk of each broker.
        replaced: for each replaced disk, how much metadata was durable on it.
        leader_of: the leader by topic id, partition and leader epoch.
        groups: the model of consumer groups.
        shares: the model of share groups.
        transactions: the model of transactions.
    """

    def __init__(self) -> None:
        self.partitions: dict[Key, PartitionModel] = {}
        self.image: MetadataImage | None = None
        self.brokers: dict[BrokerId, Broker] = {}
        self.controller_since_ms = 0
        self.applied_ms: dict[BrokerId, int] = {}
        self.disk_losses: Callable[[BrokerId], int] = lambda broker: 0
        self.files: dict[BrokerId, DiskFiles] = {}
        self.asked: dict[tuple[BrokerId, BrokerId, int], Any] = {}
        self.unclean_asked: dict[Key, None] = {}
        self.unclean_starts: dict[uuid.UUID, bool] = {}
        self.damaged: dict[BrokerId, None] = {}
        self.has_had_damage = False
        self.user_files: dict[BrokerId, dict[str, tuple[int, Callable[[], int]]]] = {}
        self.living: dict[BrokerId, uuid.UUID] = {}
        self.producer_blocks: list[tuple[int, int]] = []
        self.identities: dict[tuple[int, int], None] = {}
        self.topic_ids: dict[TopicId, str] = {}
        self.votes: dict[tuple[BrokerId, int], BrokerId] = {}
        self.quorum_leaders: dict[int, tuple[BrokerId, PartitionLog]] = {}
        self.quorum_epochs: dict[BrokerId, int] = {}
        self.leader_of: dict[tuple[TopicId, int, LeaderEpoch], BrokerId] = {}
        self.voter_records: dict[tuple[Offset, int], VoterSet] = {}
        self.disks: dict[BrokerId, uuid.UUID] = {}
        self.replaced: dict[uuid.UUID, Offset] = {}
        self.groups = GroupModel()
        self.shares = ShareModel()
        self.transactions = TransactionModel()
        self._stopped: dict[BrokerId, bool] = {}

    def record_broker_start(self, broker: BrokerId, incarnation_id: uuid.UUID) -> None:
        """Store a start, and whether the previous process ended without a clean shutdown."""
        unclean = not self._stopped.get(broker, True)
        self._stopped[broker] = False
        self.unclean_starts[incarnation_id] = unclean
        self.living[broker] = incarnation_id
        for partition in self.partitions.values():
            chain = partition.chains.get(broker)
            if unclean and chain is not None:
                partition.closed_at.pop(broker, None)
                before = partition.unclean.get(broker, 0)
                partition.unclean[broker] = max(before, chain.end)

    def on_disk_data_lost(self, broker: BrokerId, end_offsets: Mapping[str, Offset]) -> None:
        """Store the end offsets of a disk's logs after a loss; `end_offsets` is by directory."""
        for partition in self.partitions.values():
            if broker in partition.chains:
                partition.kept[broker] = end_offsets.get(partition.name, 0)

    def on_disk_replaced(self, broker: BrokerId) -> None:
        """Store that a stopped broker now has an empty disk."""
        if broker not in self.disks:
            return  # the run checks no invariants, or the disk is still empty
        self.replaced[self.disks.pop(broker)] = self.metadata_log(broker).durable_end_offset
        self.quorum_epochs.pop(broker, None)
        self.user_files.pop(broker, None)
        self.damaged.pop(broker, None)
        for partition in self.partitions.values():
            partition.closed_at.pop(broker, None)

    def on_disk_damaged(self, broker: BrokerId) -> None:
        """Store that a stopped broker's logs are damaged. That permits no loss."""
        self.has_had_damage = True
        hosted = [partition for partition in self.partitions.values() if broker in partition.chains]
        # The record of a shutdown may lack a log that the process has not opened.
        is_recorded = all(partition.internal or broker in partition.closed_at for partition in hosted)
        if self.is_stopped_cleanly(broker) and is_recorded:
            self.damaged[broker] = None

    def on_disk_restored(self, broker: BrokerId) -> None:
        """Store that a stopped broker has an old backup, which counts as an unclean shutdown."""
        self._stopped[broker] = False
        self.has_had_damage = True

    def has_started_from_backup(self, broker: BrokerId) -> bool:
        """Return True if a broker's process has started from an old backup."""
        lifecycle = self.brokers[broker].lifecycle
        is_unclean = self.unclean_starts.get(lifecycle.incarnation_id, False)
        return is_unclean and lifecycle.previous_broker_epoch >= 0

    def record_clean_shutdown(self, broker: BrokerId) -> None:
        """Store a clean shutdown."""
        self._stopped[broker] = True
        for partition in self.partitions.values():
            chain = partition.chains.get(broker)
            is_open = chain is not None and self.hosted_partition(broker, chain.log) is not None
            if chain is not None and is_open:
                partition.closed_at[broker] = chain.log.log_end_offset
            else:
                partition.closed_at.pop(broker, None)

    def is_stopped_cleanly(self, broker: BrokerId) -> bool:
        """Return True if a broker has shut down cleanly, and has not started again."""
        return self._stopped.get(broker, False)

    def get_or_create_partition(self, log: PartitionLog) -> PartitionModel:
        """Return the model of a log's partition."""
        key = (log.topic_id, log.partition.partition)
        model = self.partitions.get(key)
        if model is None:
            internal = log.topic_id == CLUSTER_METADATA_TOPIC_ID
            model = self.partitions[key] = PartitionModel(str(log.partition), internal)
        return model

    def metadata_log(self, broker: BrokerId) -> PartitionLog:
        """Return a broker's metadata log, which exists from its start on."""
        return self.partitions[CLUSTER_METADATA_TOPIC_ID, 0].chains[broker].log

    def find_partition(self, topic_id: TopicId, index: int) -> PartitionModel | None:
        """Return the model of a partition, or None before it has a log."""
        return self.partitions.get((topic_id, index))

    def committed_partition_state(self, topic_id: TopicId, index: int) -> PartitionImage | None:
        """Return the partition's state in the newest committed metadata, or None."""
        image = self.image
        name = None if image is None else image.topic_names.get(topic_id)
        if image is None or name is None:
            return None
        partitions = image.topics[name].partitions
        return partitions[index] if index < len(partitions) else None

    def isr(self, topic_id: TopicId, index: int) -> Iterable[BrokerId]:
        """Return the ISR in the newest committed metadata."""
        state = self.committed_partition_state(topic_id, index)
        return () if state is None else state.isr

    def hosted_partition(self, broker: BrokerId, log: PartitionLog) -> Partition | None:
        """Return a log's partition on the latest incarnation of a broker, or None."""
        living = self.brokers.get(broker)
        if living is None:
            return None
        partition = living.replicas.partition(log.partition)
        if partition is None or partition.topic_id != log.topic_id:
            return None
        return partition

    def leader(self, partition: TopicPartition) -> Broker | None:
        """Return the broker that leads a partition in the newest committed metadata, or None."""
        state = None if self.image is None else self.image.partition(partition)
        return None if state is None else self.brokers.get(state.leader)

    def leader_replica(self, partition: TopicPartition) -> Partition | None:
        """Return the replica of a partition on its `leader`, or None."""
        broker = self.leader(partition)
        return None if broker is None else broker.replicas.partition(partition)

    def count_isr_and_elr(self, topic_id: TopicId, index: int) -> int:
        """Return the size of ISR plus ELR: the replicas that count as complete."""
        image = self.image
        topic = None if image is None else image.topic_by_id(topic_id)
        if topic is None:
            return 0
        return len(self.partitions[topic_id, index].complete_replicas(topic.partitions[index]))

    @property
    def may_expire_producers(self) -> bool:
        """True if producers may expire during a run, so that their state is not in every log."""
        image = self.image
        return image is not None and (image.broker_config().producer_id_expiration_ms < _EXPIRY_IN_RUNS_MS)

    def offsets_partition_of(self, group_id: str) -> int:
        """Return a group's partition of `__consumer_offsets`; 0 before that topic exists."""
        topic = None if self.image is None else self.image.topics.get(_OFFSETS_TOPIC)
        code = java_hash(group_id)
        return 0 if topic is None or code == -(1 << 31) else abs(code) % len(topic.partitions)

    def may_have_lost_share_group_state(self, group_id: str) -> bool:
        """Return True if a permitted loss may affect a share group's members or state."""
        index = self.offsets_partition_of(group_id)
        return any(
            partition.may_have_lost
            and (partition.name == f"{_OFFSETS_TOPIC}-{index}" or partition.name.startswith(_SHARE_STATE))
            for partition in self.partitions.values()
        )

    @property
    def permitted_losses(self) -> int:
        """Number of committed batches that were lost as the settings permit."""
        return sum(partition.permitted_losses for partition in self.partitions.values())

    @property
    def may_have_lost(self) -> bool:
        """True if any partition may have had a permitted loss."""
        return any(partition.may_have_lost for partition in self.partitions.values())


def _entries_up_to(history: Sequence[Entry], start: Offset, batch: Batch) -> list[Entry]:
    """Return the entries from `start` through `batch`; none if `history` lacks the batch."""
    # DeleteRecords can make a log start inside a batch.
    first = bisect_right(history, start, key=lambda entry: entry.next_offset)
    last = bisect_right(history, batch.base_offset, key=lambda entry: entry.base_offset)
    entries = list(history[first:last])
    known = entries[-1] if entries else None
    if known is None:
        return []
    same = (known.base_offset, known.epoch) == (batch.base_offset, batch.leader_epoch)
    return entries if same else []

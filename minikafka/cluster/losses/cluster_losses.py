"""Receives what the brokers report about their leaders, and knows which records are lost."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from typing import NamedTuple, override

from minikafka import faults
from minikafka.broker.event_history import EventHistory
from minikafka.broker.leader_watch import LeaderWatch
from minikafka.broker.ledgers import Restoration
from minikafka.broker.partition import Partition
from minikafka.cluster.losses.replay_facts import ReplayFacts
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.quorum_health import QuorumHealth, describe_lost_majority
from minikafka.core.base.events import Event
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.base.mappings import with_keys_from
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_watermarks import StoredWatermark
from minikafka.core.metadata.image import MetadataImage, PartitionImage
from minikafka.core.metadata.leadership import all_partitions
from minikafka.core.metadata.names import is_internal_topic
lazy from minikafka.cluster.losses.causes import Harm, Harms
lazy from minikafka.cluster.losses.leader_log import LeaderLog
lazy from minikafka.cluster.losses.leadership import Leadership
lazy from minikafka.cluster.losses.lost_batches import Loss
lazy from minikafka.cluster.losses.partition_losses import PartitionLosses, SavedPartition
lazy from minikafka.core.groups.committed_offsets import OffsetTable

KEPT_BYTES_MAX = 64 << 20
"""The memory for the lost batches of a cluster. As much is read from the files of a disk that is about to fail."""

type SavedLosses = Mapping[TopicPartition, "SavedPartition"]


class LossReport(NamedTuple):
    """The losses of some topics.

    Args:
        unsettled: for each partition that may lose more without a further fault, the reason.
        unknown: for each partition whose losses can never be listed, the reason.
    """

    losses: list[Loss]
    unsettled: dict[TopicPartition, str]
    unknown: dict[TopicPartition, str]


class ClusterLosses(LeaderWatch):
    """Knows which records the partitions of a cluster have lost.

    Args:
        open_disk: returns the files of a broker, without injected faults.

    Attributes:
        unknown: the partitions that may have lost records before this run, with the reason.
    """

    def __init__(self, view: ClusterView, history: EventHistory, open_disk: Callable[[int], Storage]) -> None:
        self.harms: Harms = {}
        self.fault_count = 0
        self.unknown: dict[tuple[TopicId, int], str] = {}
        self.replay = ReplayFacts()
        self._view = view
        self._history = history
        self._open_disk = open_disk
        self._partitions: dict[tuple[TopicId, int], PartitionLosses] = {}
        self._leaderships: dict[
            Partition, tuple[PartitionLosses, Leadership]
        ] = {}  # the last leadership of each open replica
        self._kept_bytes = 0

    # --- what users ask ---

    def report(self, topic: str | None = None) -> LossReport:
        """Return the losses of a topic, or of all but the internal ones, ordered by topic and partition.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        # The answer does not depend on a running broker.
        image = self._view.commits.newest_image()
        if topic is not None and (image is None or topic not in image.topics):
            self._view.partitions(topic)  # raises the usual error
        report = LossReport([], {}, {})
        if image is None:
            return report
        names = [topic] if topic is not None else sorted(name for name in image.topics if not is_internal_topic(name))
        for name in names:
            for number, state in enumerate(image.topics[name].partitions):
                key = image.topics[name].topic_id, number
                losses = self._partitions.get(key)
                if key in self.unknown:
                    report.unknown[TopicPartition(name, number)] = self.unknown[key]
                if losses is not None:
                    report.losses.extend(losses.losses())
                if reason := self._reason_unsettled(losses, state):
                    report.unsettled[TopicPartition(name, number)] = reason
        if report.unsettled and (quorum := QuorumHealth(self._view)).lost_votes and not quorum.can_recover:
            reason = f"can never get another leader: {describe_lost_majority(quorum.lost_votes)}"
            report.unknown.update(dict.fromkeys(report.unsettled, reason))
        return report

    def latest_log(self, topic_id: TopicId, number: int) -> LeaderLog | None:
        """Return the log of a partition's latest leader, even if it is down; None before the first leader."""
        losses = self._partitions.get((topic_id, number))
        return None if losses is None or losses.latest is None else losses.latest.batches

    def _reason_unsettled(self, losses: PartitionLosses | None, state: PartitionImage) -> str | None:
        leaderless = "has no leader, and its next leader may lack records"
        node = self._view.nodes.get(state.leader)
        if node is None:
            return leaderless
        if losses is None or losses.latest is None:
            return None
        latest = losses.latest
        if losses.awaits_copy:
            return "has damaged records, and waits for a copy from another replica"
        if latest.epoch >= state.leader_epoch:
            return leaderless if latest.has_ended else None
        # The elected broker begins to lead in a moment.
        replica = node.broker.replicas.partition(losses.partition)
        promised_end = latest.promises().end
        is_complete = replica is not None and not replica.log.holes and latest.shared_end(replica.log) >= promised_end
        return None if is_complete or not promised_end else leaderless

    # --- what the brokers report ---

    @override
    def on_led(self, partition: Partition) -> None:
        """Begin a leadership, and compare it with the former ones."""
        self.on_resigned(partition)
        leader = partition.leader
        assert leader is not None
        batches = LeaderLog(partition.log, partial(self._open_disk, leader.broker_id))
        leadership = Leadership(leader.broker_id, leader.leader_epoch, batches)
        losses = self._losses_of(partition.topic_id, partition.topic_partition)
        self._leaderships[partition] = losses, leadership
        losses.on_led(leadership, leader)

    @override
    def on_isr_changed(self, partition: Partition, isr: tuple[int, ...]) -> None:
        """Note which replicas are in sync."""
        if partition in self._leaderships and partition.leader is not None:
            losses, leadership = self._leaderships[partition]
            losses.on_isr_changed(leadership, isr, len(partition.leader.replicas))

    @override
    def on_appended(self, partition: Partition, acks: int) -> None:
        """Note a promise. This is on the path of every Produce request."""
        known = self._leaderships.get(partition)
        if known is not None:
            losses, leadership = known
            if acks != -1:
                leadership.weak_end = partition.log.log_end_offset
            if acks == 1:
                leadership.promise(partition.log.last_appended_batch)
            if losses.follows_writes:
                losses.on_appended(leadership, partition.log.last_appended_batch)
                self.replay.on_appended(partition.log)

    @override
    def on_offsets_loaded(self, partition: Partition, table: OffsetTable) -> None:
        """Follow the commits of a coordinator's groups."""
        self.replay.on_offsets_loaded(partition.topic_partition, table)

    @override
    def on_resigned(self, partition: Partition) -> None:
        """End the replica's leadership, if it has one."""
        if partition in self._leaderships:
            losses, leadership = self._leaderships[partition]
            losses.on_ended(leadership)

    @override
    def on_repair(self, partition: Partition) -> None:
        """Follow the holes of a replica."""
        self._losses_of(partition.topic_id, partition.topic_partition).on_repair(partition.log)

    @override
    def on_hole_skipped(self, partition: Partition, end: Offset) -> None:
        """Count the records that a leader gives up."""
        self._losses_of(partition.topic_id, partition.topic_partition).on_hole_skipped(partition.log, end)

    @override
    def on_closing(self, partitions: Iterable[Partition]) -> None:
        """Keep the batches of each latest leader until its successor starts."""
        for partition in partitions:
            self.on_resigned(partition)
            losses, leadership = self._leaderships.pop(partition, (None, None))
            if losses is not None and leadership is not None and leadership is losses.latest:
                leadership.batches.keep_batches_in_memory()

    @override
    def on_deleted(self, partition: Partition) -> None:
        """Forget a partition."""
        self._leaderships.pop(partition, None)
        self.replay.on_deleted(partition.log)
        self._forget((partition.topic_id, partition.topic_partition.partition))

    def on_fault(self, fault: faults.Fault) -> None:
        """Note what happens to a broker. Call this before the fault changes a file."""
        harm = _harm_of(fault)
        broker = getattr(fault, "broker", None)
        if harm is None or not isinstance(broker, int):
            return
        self._add_harm(broker, harm)
        self._forget_deleted_topics(self._view.commits.newest_image())
        room = KEPT_BYTES_MAX
        for losses in () if harm == "killed" else self._partitions.values():
            leadership = losses.latest
            if leadership is not None and leadership.broker == broker:
                start = leadership.log.durable_end_offset if harm == "unflushed" else leadership.log.log_start_offset
                room -= leadership.batches.back_up_files(start, room)

    def _add_harm(self, broker: int, harm: Harm) -> None:
        self.fault_count += 1
        # A `Succession` keeps the former mapping.
        self.harms = {**self.harms, broker: {**self.harms.get(broker, {}), harm: self.fault_count}}

    def _losses_of(self, topic_id: TopicId, partition: TopicPartition) -> PartitionLosses:
        key = topic_id, partition.partition
        if key not in self._partitions:
            self._partitions[key] = PartitionLosses(partition, topic_id, self)
        return self._partitions[key]

    def _forget(self, key: tuple[TopicId, int]) -> None:
        if (losses := self._partitions.pop(key, None)) is not None:
            losses.close()

    def _forget_deleted_topics(self, image: MetadataImage | None) -> None:
        """Forget the topics that were deleted while all their replicas were down."""
        running = {losses for losses, _ in self._leaderships.values()}
        for key, losses in list(self._partitions.items()):
            if image is not None and key[0] not in image.topic_names and losses not in running:
                self._forget(key)

    # --- what the partitions share; see `Surroundings` ---

    def has_elr(self) -> bool:
        """Return True if the cluster has eligible leader replicas."""
        image = self._view.commits.newest_image()
        return image is not None and image.is_elr_enabled

    def reserve_kept_bytes(self, size: int) -> bool:
        """Count the bytes of a lost batch against the limit; return False if they do not fit."""
        fits = self._kept_bytes + size <= KEPT_BYTES_MAX
        if fits:
            self._kept_bytes += size
        return fits

    def count_kept_bytes(self, size: int) -> None:
        """Count bytes against the limit even if they exceed it; a negative size frees them."""
        self._kept_bytes += size

    def record(self, *events: Event) -> None:
        """Add events to the history."""
        self._history.record(*events)

    # --- folders; see `loss_file.py` ---

    def states(self) -> list[SavedPartition]:
        """Return all that is known of each partition."""
        return [losses.state() for losses in self._partitions.values()]

    def continue_run(self, saved: Iterable[SavedPartition], harms: Harms, emptied: Iterable[int]) -> None:
        """Begin where the last run of a folder has ended, and count each emptied directory as a replaced disk."""
        self.harms = harms
        self.fault_count = max((number for each in harms.values() for number in each.values()), default=0)
        for broker in emptied:
            self._add_harm(broker, "wiped")
        for state in saved:
            self._losses_of(state.topic_id, state.partition).load(state)

    def on_stored_start(
        self,
        doubts: Mapping[int, str],
        watermarks: Collection[Mapping[str, StoredWatermark]],
        known: Collection[tuple[TopicId, int]],
    ) -> None:
        """Note the partitions that may have lost records, unless their last leader is `known`.

        Args:
            doubts: for each broker whose files may lack records, the reason.
            watermarks: those that each broker had stored before this start, by the name of the log.
        """
        image = self._view.commits.newest_image()
        assert image is not None
        self._forget_deleted_topics(image)
        for topic, number, state in all_partitions(image):
            reason = next((doubts[replica] for replica in state.replicas if replica in doubts), None)
            stored = (each.get(f"{topic.name}-{number}") for each in watermarks)
            committed = max((each.offset for each in stored if each and each.topic_id == topic.topic_id), default=0)
            if (latest := self.latest_log(topic.topic_id, number)) and latest.log.log_end_offset < committed:
                reason = f"its log ends before offset {committed}, which was its high watermark"
            if reason and (topic.topic_id, number) not in known:
                self.unknown[topic.topic_id, number] = (
                    f"may have lost records before this start, because {reason}, "
                    "and the last run has not stored what it had acknowledged"
                )

    # --- snapshots ---

    def save(self) -> SavedLosses:
        """Return what a copy of the logs does not show."""
        self._forget_deleted_topics(image := self._view.commits.newest_image())
        current = (losses for losses in self._partitions.values() if image and losses.topic_id in image.topic_names)
        return {losses.partition: saved for losses in current if (saved := losses.save()) is not None}

    def restore(self, saved: SavedLosses, restoration: Restoration) -> None:
        """Go back to saved losses, because the logs of some or all partitions are being replaced."""
        partitions = restoration.partitions
        for key, losses in list(self._partitions.items()):
            if partitions is None or losses.partition in partitions:
                self._forget(key)
        self._leaderships = {
            replica: known
            for replica, known in self._leaderships.items()
            if partitions is not None and replica.topic_partition not in partitions
        }
        for partition, state in saved.items():
            if partitions is None or partition in partitions:
                self._losses_of(state.topic_id, partition).load(state)

    def merge(self, base: SavedLosses, before: SavedLosses, after: SavedLosses, topics: Collection[str]) -> SavedLosses:
        """Return `base` with what `after` has for the changed topics."""
        return with_keys_from(base, after, [partition for partition in {**base, **after} if partition.topic in topics])

    def close(self) -> None:
        """Release the logs of former leaders."""
        self.restore({}, Restoration())


def _harm_of(fault: faults.Fault) -> Harm | None:
    match fault:
        case faults.ReplaceDisk():
            return "wiped"
        case faults.Rot() | faults.CutFile() | faults.LoseFile() | faults.PutFile():
            return "damaged"
        case faults.Crash(mode="power"):
            return "unflushed"
        case faults.Crash():
            return "killed"
        case faults.Exit(reason=reason) if reason:  # a clean shutdown has none
            return "killed"
        case _:
            return None

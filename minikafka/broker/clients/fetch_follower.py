"""Hands each fetch that begins a run to the groups that `Ownership` names."""

from collections.abc import Sequence
from functools import partial

from minikafka.broker.clients.claim_table import HOLD_MS
from minikafka.broker.clients.connections import (
    ClientConnection,
    FetchKey,
    LogEdge,
    Lookup,
    Move,
    Reading,
    put_newest,
)
from minikafka.broker.clients.group_ledger import READINGS_MAX, GroupLedger, Replica
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.partition_log import PartitionLog


class FetchFollower:
    """Follows the positions of consumers."""

    def __init__(self, ledger: GroupLedger) -> None:
        self._ledger = ledger

    def on_fetch(self, connection: ClientConnection, key: FetchKey, offset: Offset, replica: Replica) -> Reading | None:
        """Begin a run, unless the offset is out of range. Call this only if a fetch may not continue the last run."""
        log, partition, reading = replica.log, replica.topic_partition, connection.readings.get(key)
        if reading is not None and reading.topic_id != replica.topic_id:
            del connection.readings[key]
            reading = None
        if not log.log_start_offset <= offset <= log.log_end_offset:
            if reading is not None:
                self._drop_pending(reading, offset)
            return None
        if reading is None or reading.end != offset:
            self._take_over_refusal(connection, replica, offset)
        if reading is None:
            began_ms, is_recreated = connection.last_fetch_ms, partition in connection.partitions
            reading = Reading(
                connection, key, partition, replica.topic_id, began_ms, offset, offset, offset, is_recreated
            )
            reads = self._ledger.reads(replica.topic_id, partition.partition)
            connection.readings[key] = connection.partitions[partition] = reading
            self._note_move(reading, log)
            if not connection.is_proven:
                put_newest(reads.unproven, reading, None, READINGS_MAX)
            self._ledger.ownership.on_new_reading(reading)
        else:
            reading.share_topic_id(replica.topic_id)
            if reading.end != offset or partition in connection.out_of_range:
                self._jump(reading, offset, log)
        connection.out_of_range.pop(partition, None)
        return reading

    def wake_held_members(self) -> None:
        """Call this after the runs that one request has begun, because a namesake may have waited for them."""
        self._ledger.claims.changed.notify_watchers()

    def _drop_pending(self, reading: Reading, offset: Offset) -> None:
        for trail in (trail for each in self._followers(reading) for trail in each.trails if reading in trail.cursors):
            trail.drop_pending_from(offset)

    def on_out_of_range(
        self, connection: ClientConnection, topic_id: TopicId, partition: TopicPartition, offset: Offset
    ) -> None:
        """Note that a response has refused an offset."""
        put_newest(connection.out_of_range, partition, None)
        put_newest(connection.refused_offsets, partition, offset)
        refused = self._ledger.reads(topic_id, partition.partition).refused
        put_newest(refused, connection, connection.last_fetch_ms, READINGS_MAX)

    def _take_over_refusal(self, connection: ClientConnection, replica: Replica, offset: Offset) -> None:
        """Give a connection the refusal that another broker has sent its client, if it now begins at a log's edge.

        A former leader that has truncated its log can refuse an offset, and the client then resets at the new leader.
        """
        partition = replica.topic_partition
        refused = self._ledger.reads(replica.topic_id, partition.partition).refused
        if not refused or partition in connection.out_of_range:
            return
        found_at = partial(self._ledger.found_edge_ms, connection, replica.topic_id, partition)
        found_ms = max(found_at("earliest", offset), found_at("latest", offset))
        for other, refused_ms in refused.items():
            is_related = other.client_id == connection.client_id and other.broker != connection.broker
            if is_related and partition in other.refused_offsets and refused_ms <= found_ms < refused_ms + HOLD_MS:
                connection.out_of_range[partition] = other.out_of_range.pop(partition, None)
                connection.refused_offsets[partition] = other.refused_offsets[partition]
                return

    def _jump(self, reading: Reading, offset: Offset, log: PartitionLog) -> None:
        followers = self._followers(reading)
        reading.begin_run(offset)
        self._note_move(reading, log)
        for trail in (trail for each in followers for trail in each.trails if reading in trail.cursors):
            trail.cursors[reading] = offset
        taken = self._ledger.ownership.on_moved(reading)
        for progress in followers:
            if progress.group not in taken:
                progress.jump(reading, reading.move)
        for seat in list(reading.seats):
            if any(each.is_crowded and each.group == seat.consumer.group for each in followers):
                self._ledger.give_up(seat.consumer)

    def _note_move(self, reading: Reading, log: PartitionLog) -> None:
        """Store the facts about the start of a reading's current run."""
        connection, offset = reading.connection, reading.start
        found_at = partial(self._ledger.found_edge_ms, connection, reading.topic_id, reading.partition)
        found_ms = found_at("latest", offset)
        is_earliest = offset == log.log_start_offset and found_at("earliest", offset) >= 0
        origin: LogEdge | None = "earliest" if is_earliest else "latest" if found_ms >= 0 else None
        was_refused = reading.partition in connection.out_of_range
        refused = connection.refused_offsets.get(reading.partition, offset) if was_refused else None
        epoch, start, end = log.epochs.latest_epoch, log.log_start_offset, log.log_end_offset
        reading.note_move(Move(offset, epoch, start, found_ms, refused, end, connection.last_fetch_ms), origin)

    def _followers(self, reading: Reading) -> list[GroupProgress]:
        """Return the entries that follow a reading, ready for a change."""
        groups = self._ledger.reads(reading.topic_id, reading.partition.partition).groups
        names = dict.fromkeys(each.consumer.group for each in reading.seats)
        followers = [groups[name] for name in names if name in groups]
        for progress in followers:
            progress.catch_up(ends_steady=True)
        return followers

    def on_sent(self, reading: Reading, batches: Sequence[Batch], records_end: Offset) -> None:
        """Continue a run with batches that may be of a new epoch; `records_end` is 0 for only markers."""
        for batch in batches:
            if batch.leader_epoch != reading.epoch and reading.start < reading.end:
                self._followers(reading)
                reading.begin_run(reading.end)
            reading.advance(batch.next_offset, batch.leader_epoch)
        reading.advance(reading.end, reading.epoch, records_end)

    def on_lookup(self, connection: ClientConnection, replica: Replica, edge: LogEdge, lookup: Lookup) -> None:
        """Note that ListOffsets has returned the start or the end of a log."""
        partition, log = replica.topic_partition, replica.log
        connection.on_lookup(partition, edge, lookup)
        put_newest(self._ledger.reads(replica.topic_id, partition.partition).looking, connection, None, READINGS_MAX)
        if edge == "earliest":
            return
        reading = connection.partitions.get(partition)
        if reading is not None and (reading.topic_id, reading.end) == (replica.topic_id, lookup.offset):
            self._take_over_refusal(connection, replica, lookup.offset)
            if (
                partition in connection.out_of_range
                and connection.refused_offsets.get(partition) == reading.move.offset
            ):
                # Another broker has refused the offset at which this run began, so the client drops its records.
                self._drop_pending(reading, reading.move.offset)
                self.on_fetch(connection, reading.key, lookup.offset, replica)
        # A consumer drops its fetched records in a rebalance, although its next fetch may look continuous.
        for claim, reading in list(self._ledger.claims.claims_that_reset_in_place(connection, partition, lookup.at_ms)):
            assert claim.question is not None
            committed = claim.question.offset
            is_reset = committed is None or not log.log_start_offset <= committed <= lookup.offset
            if is_reset and (reading.topic_id, reading.end) == (replica.topic_id, lookup.offset):
                self._jump(reading, lookup.offset, log)
                self.wake_held_members()

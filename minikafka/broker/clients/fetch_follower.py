"""Hands each fetch that begins a run to the groups that `Ownership` names."""

from collections.abc import Sequence
from functools import partial

from minikafka.broker.clients.connections import (
    ClientConnection,
    FetchKey,
    LogEdge,
    Lookup,
    Move,
    PartitionFetcher,
    put_newest,
)
from minikafka.broker.clients.expected_fetch_table import HOLD_MS
from minikafka.broker.clients.group_ledger import FETCHERS_MAX, GroupLedger, Replica
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.partition_log import PartitionLog


class FetchFollower:
    """Follows the positions of consumers. A run is the offsets that a fetcher is sent without a gap, in one epoch."""

    def __init__(self, ledger: GroupLedger) -> None:
        self._ledger = ledger

    def on_fetch(
        self, connection: ClientConnection, key: FetchKey, offset: Offset, replica: Replica
    ) -> PartitionFetcher | None:
        """Begin a run, unless the offset is out of range. Call this only if a fetch might not continue the last run."""
        log, partition, fetcher = replica.log, replica.topic_partition, connection.fetchers.get(key)
        if fetcher is not None and fetcher.topic_id != replica.topic_id:
            del connection.fetchers[key]
            fetcher = None
        if not log.log_start_offset <= offset <= log.log_end_offset:
            if fetcher is not None:
                self._drop_pending(fetcher, offset)
            return None
        if fetcher is None or fetcher.end != offset:
            self._take_over_refusal(connection, replica, offset)
        if fetcher is None:
            began_ms, is_recreated = connection.last_fetch_ms, partition in connection.partitions
            fetcher = PartitionFetcher(
                connection, key, partition, replica.topic_id, began_ms, offset, offset, offset, is_recreated
            )
            reads = self._ledger.reads(replica.topic_id, partition.partition)
            connection.fetchers[key] = connection.partitions[partition] = fetcher
            self._note_move(fetcher, log)
            if not connection.is_proven:
                put_newest(reads.unproven, fetcher, None, FETCHERS_MAX)
            self._ledger.ownership.on_new_fetcher(fetcher)
        else:
            fetcher.share_topic_id(replica.topic_id)
            if fetcher.end != offset or partition in connection.out_of_range:
                self._jump(fetcher, offset, log)
        connection.out_of_range.pop(partition, None)
        return fetcher

    def wake_held_members(self) -> None:
        """Call this after the runs that one request has begun, because a namesake may have waited for them."""
        self._ledger.expected_fetches.changed.notify_watchers()

    def _drop_pending(self, fetcher: PartitionFetcher, offset: Offset) -> None:
        for hypothesis in (
            hypothesis
            for each in self._caught_up_groups(fetcher)
            for hypothesis in each.hypotheses
            if fetcher in hypothesis.cursors
        ):
            hypothesis.drop_pending_from(offset)

    def on_out_of_range(
        self, connection: ClientConnection, topic_id: TopicId, partition: TopicPartition, offset: Offset
    ) -> None:
        """Note that a response has refused an offset."""
        put_newest(connection.out_of_range, partition, None)
        put_newest(connection.refused_offsets, partition, offset)
        refused = self._ledger.reads(topic_id, partition.partition).refused
        put_newest(refused, connection, connection.last_fetch_ms, FETCHERS_MAX)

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

    def _jump(self, fetcher: PartitionFetcher, offset: Offset, log: PartitionLog) -> None:
        following = self._caught_up_groups(fetcher)
        fetcher.begin_run(offset)
        self._note_move(fetcher, log)
        for hypothesis in (
            hypothesis for progress in following for hypothesis in progress.hypotheses if fetcher in hypothesis.cursors
        ):
            hypothesis.cursors[fetcher] = offset
        taken = self._ledger.ownership.on_moved(fetcher)
        for progress in following:
            if progress.group not in taken:
                progress.jump(fetcher, fetcher.move)
        for slot in list(fetcher.slots):
            if any(progress.exceeds_limit and progress.group == slot.consumer.group for progress in following):
                self._ledger.give_up(slot.consumer)

    def _note_move(self, fetcher: PartitionFetcher, log: PartitionLog) -> None:
        """Store the facts about the start of a fetcher's current run."""
        connection, offset = fetcher.connection, fetcher.start
        found_at = partial(self._ledger.found_edge_ms, connection, fetcher.topic_id, fetcher.partition)
        found_ms = found_at("latest", offset)
        is_earliest = offset == log.log_start_offset and found_at("earliest", offset) >= 0
        origin: LogEdge | None = "earliest" if is_earliest else "latest" if found_ms >= 0 else None
        was_refused = fetcher.partition in connection.out_of_range
        refused = connection.refused_offsets.get(fetcher.partition, offset) if was_refused else None
        epoch, start, end = log.epochs.latest_epoch, log.log_start_offset, log.log_end_offset
        fetcher.note_move(Move(offset, epoch, start, found_ms, refused, end, connection.last_fetch_ms), origin)

    def _caught_up_groups(self, fetcher: PartitionFetcher) -> list[GroupProgress]:
        """Return the entries that follow a fetcher, ready for a change."""
        groups = self._ledger.reads(fetcher.topic_id, fetcher.partition.partition).groups
        names = dict.fromkeys(slot.consumer.group for slot in fetcher.slots)
        following = [groups[name] for name in names if name in groups]
        for progress in following:
            progress.catch_up(ends_steady=True)
        return following

    def on_sent(self, fetcher: PartitionFetcher, batches: Sequence[Batch], records_end: Offset) -> None:
        """Continue a run with batches that may be of a new epoch; `records_end` is 0 for only markers."""
        for batch in batches:
            if batch.leader_epoch != fetcher.epoch and fetcher.start < fetcher.end:
                self._caught_up_groups(fetcher)
                fetcher.begin_run(fetcher.end)
            fetcher.advance(batch.next_offset, batch.leader_epoch)
        fetcher.advance(fetcher.end, fetcher.epoch, records_end)

    def on_lookup(self, connection: ClientConnection, replica: Replica, edge: LogEdge, lookup: Lookup) -> None:
        """Note that ListOffsets has returned the start or the end of a log."""
        partition, log = replica.topic_partition, replica.log
        connection.on_lookup(partition, edge, lookup)
        put_newest(self._ledger.reads(replica.topic_id, partition.partition).looking, connection, None, FETCHERS_MAX)
        if edge == "earliest":
            return
        fetcher = connection.partitions.get(partition)
        if fetcher is not None and (fetcher.topic_id, fetcher.end) == (replica.topic_id, lookup.offset):
            self._take_over_refusal(connection, replica, lookup.offset)
            if (
                partition in connection.out_of_range
                and connection.refused_offsets.get(partition) == fetcher.move.offset
            ):
                # Another broker has refused the offset at which this run began, so the client drops its records.
                self._drop_pending(fetcher, fetcher.move.offset)
                self.on_fetch(connection, fetcher.key, lookup.offset, replica)
        # A consumer drops its fetched records in a rebalance, although its next fetch may look continuous.
        for expected, fetcher in list(
            self._ledger.expected_fetches.resets_in_place(connection, partition, lookup.at_ms)
        ):
            assert expected.offset_request is not None
            committed = expected.offset_request.offset
            is_reset = committed is None or not log.log_start_offset <= committed <= lookup.offset
            if is_reset and (fetcher.topic_id, fetcher.end) == (replica.topic_id, lookup.offset):
                self._jump(fetcher, lookup.offset, log)
                self.wake_held_members()

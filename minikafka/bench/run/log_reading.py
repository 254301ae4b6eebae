"""Reads offsets and records from the brokers into the ledger."""

import asyncio
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from typing import cast

from minikafka.bench.clients.client_configs import resets_offset_to_latest
from minikafka.bench.clients.events import parse_producer_and_record_number
from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.fault_kinds import SIDES
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterMonitor
from minikafka.bench.run.ledger import Ledger, StoredRecords
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.views.fetched_records import fetch_request, records_and_next_offset
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

_TRAIL_S = 0.5
"""The time between two reads of a topic whose records expire."""
_SETTLED_S = 0.3
"""The time for which the ends of all logs must stand still. A request may still be on its way."""
_UNSETTLED_S = 5.0
"""The time limit of each read from a cluster that has not settled."""
_POLL_S = 0.1
_FETCH_BYTES = 128 << 10
"""Small, because the brokers of this process wait while the records are counted."""
_EARLIEST = -2
_LATEST = -1
_LOG_END = None
_WATERMARK = 0
_LAST_STABLE = 1


class LogReader:
    """The requests of one run for offsets and records."""

    def __init__(self, experiment: Experiment, monitor: ClusterMonitor, ledger: Ledger) -> None:
        self._experiment = experiment
        self._monitor = monitor
        self._ledger = ledger
        self._doubt: str | None = None

    async def poll_offsets_of_external_clients(self) -> None:
        """Count the writes and commits of the user's commands, until cancelled."""
        experiment = self._experiment
        ledger = self._ledger
        watch = self._monitor
        own = {plan.topic for plan in experiment.producers if not plan.command}
        groups = dict.fromkeys(plan.group for plan in experiment.consumers if plan.command)
        results = {plan.writes_to for plan in experiment.consumers if plan.writes_to}
        unread = results - {plan.topic for plan in experiment.consumers}
        written = [partition for partition in ledger.ends if partition.topic not in own | unread]
        has_writer = any(plan.command for plan in experiment.producers)
        if not (groups or has_writer or any(partition.topic in results for partition in written)):
            return
        async with watch.open_client() as client:
            while True:
                for partition in written:
                    if watch.partitions[partition].leader not in watch.struck:
                        with suppress(KafkaError, OSError):
                            end = await self._list_offset(client, partition, _LATEST)
                            at_s = None if partition.topic in results else watch.now_s()
                            ledger.record_end_offset(partition, end, at_s)
                for group in groups:
                    with suppress(KafkaError, OSError):
                        broker = min(watch.healthy_brokers(), default=-1)
                        commits = await self._fetch_committed_offsets(group, client, broker)
                        for partition, offset in commits.items():
                            ledger.record_commit(group, partition, offset, watch.now_s())
                await asyncio.sleep(_POLL_S)

    async def watch_for_expired_offsets(self) -> None:
        """Poll the commits of groups that lack a member, until cancelled."""
        known: dict[str, Collection[TopicPartition]] = {}
        async with self._monitor.open_client() as client:
            while self._ledger.groups:
                await asyncio.sleep(_TRAIL_S)
                for group, account in self._ledger.groups.items():
                    if not account.owners.has_idle_partition:
                        known.pop(group, None)
                        continue
                    with suppress(KafkaError, OSError):
                        broker = min(self._monitor.healthy_brokers(), default=-1)
                        commits = await self._fetch_committed_offsets(group, client, broker)
                        for partition in known.get(group, ()):
                            if partition not in commits:
                                account.owners.note_expired_offset(partition)
                        known[group] = commits

    async def poll_last_stable_offsets(self) -> None:
        """Poll the ends of consumed topics whose producer has a bad link, until cancelled.

        The ledger learns of other records from their acknowledgements. If those are late, the
        lag of a group would leave out records that it could already read.
        """
        experiment = self._experiment
        watch = self._monitor
        sides = [step.arguments.get(side, ()) for step in experiment.faults for side in SIDES]
        topics = {p.topic for p in experiment.producers if any(p.name in ends for ends in sides)}
        topics &= {plan.topic for plan in experiment.consumers}
        async with watch.open_client() as client:
            while topics:
                await asyncio.sleep(_POLL_S)
                for partition in self._ledger.ends:
                    if partition.topic in topics and watch.partitions[partition].leader not in watch.struck:
                        with suppress(KafkaError, OSError):
                            end = await self._list_offset(client, partition, _LATEST, _LAST_STABLE)
                            self._ledger.stable_ends[partition] = end

    async def read_records_before_they_expire(self, topics: Collection[str]) -> None:
        """Read the records of some topics before retention deletes them, until cancelled."""
        async with self._monitor.open_client() as client:
            while topics:
                await asyncio.sleep(_TRAIL_S)
                for partition, stored in self._ledger.stored.items():
                    leader = self._monitor.partitions[partition].leader
                    if partition.topic in topics and leader not in self._monitor.struck:
                        with suppress(KafkaError, OSError):
                            await self._read_to_end(client, partition, stored)

    async def wait_until_logs_stop_changing(self) -> None:
        """Wait until the logs are final, and store their ends.

        Only then is a missing record lost. Before, it may lie above the high watermark, or behind
        an open transaction, where no consumer can see it.
        """
        partitions = self._ledger.ends

        async def are_logs_final(client: RemoteCluster, _: int) -> bool:
            stable = [await self._list_offset(client, p, _LATEST, _LAST_STABLE) for p in partitions]
            await asyncio.sleep(_SETTLED_S)
            ends = [await self._list_offset(client, p, _LATEST, _LOG_END) for p in partitions]
            for partition, end in zip(partitions, stable, strict=True):
                self._ledger.record_end_offset(partition, end, None)
            return stable == ends

        try:
            if self._doubt is None:
                await self._monitor.wait_until_replicas_in_sync()
                await self._monitor.retry_on_healthy_broker(are_logs_final, "the wait for all records to be committed")
        except ExperimentFailed as error:
            self._doubt = str(error)

    async def read_remaining_records(self, may_have_lost_committed_records: Callable[[TopicPartition], bool]) -> None:
        """Read all partitions to their ends, and find the records that lie ahead of each group.

        Args:
            may_have_lost_committed_records: True if a partition may have lost committed records. What the run has read
                from it earlier is then no evidence.
        """
        ledger = self._ledger
        timeout_s = TIMEOUT_S if self._doubt is None else _UNSETTLED_S

        async def read_rest_of_partition(partition: TopicPartition, client: RemoteCluster, _: int) -> bool:
            start = await self._list_offset(client, partition, _EARLIEST)
            if start == 0 or may_have_lost_committed_records(partition):
                ledger.stored[partition] = StoredRecords()
            ledger.stored[partition].start = start
            await self._read_to_end(client, partition, ledger.stored[partition])
            return True

        for partition in ledger.ends:
            doubt = self._doubt
            try:
                await self._monitor.retry_on_healthy_broker(
                    partial(read_rest_of_partition, partition), f"the read of {partition}", timeout_s
                )
            except ExperimentFailed as error:
                doubt = doubt or str(error)
            ledger.stored[partition].doubt = doubt
        for group in ledger.groups:
            with suppress(ExperimentFailed):  # `ahead` then lacks the partitions
                await self._monitor.retry_on_healthy_broker(
                    partial(self._read_unconsumed_records, group), group, timeout_s
                )

    async def _read_unconsumed_records(self, group: str, client: RemoteCluster, broker: int) -> bool:
        commits = await self._fetch_committed_offsets(group, client, broker)
        for plan in (plan for plan in self._experiment.consumers if plan.group == group):
            for partition, stored in self._ledger.stored.items():
                if partition.topic == plan.topic:
                    position = commits.get(partition, -1)
                    if not stored.start <= position <= stored.position:
                        position = stored.position if resets_offset_to_latest(plan) else stored.start
                    await self._read_to_end(client, partition, rest := StoredRecords(position))
                    self._ledger.groups[group].ahead[partition] = rest.numbers
        return True

    async def _list_offset(
        self, client: RemoteCluster, partition: TopicPartition, time: int, isolation_level: int | None = _WATERMARK
    ) -> int:
        leader = self._monitor.partitions[partition].leader
        offsets = await client.admin.list_offsets_at(
            leader, partition.topic, [partition.partition], time, isolation_level
        )
        return offsets[partition.partition]

    async def _read_to_end(self, client: RemoteCluster, partition: TopicPartition, stored: StoredRecords) -> None:
        end = await self._list_offset(client, partition, _LATEST, _LAST_STABLE)
        while (position := stored.position) < end:
            request = fetch_request(
                {partition: position}, 0, isolation="read_committed", partition_bytes_max=_FETCH_BYTES
            )
            result = (await client.fetch(self._monitor.partitions[partition].leader, request))[partition]
            is_gone = result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE
            if is_gone and (start := await self._list_offset(client, partition, _EARLIEST)) > position:
                stored.skip_to_offset(start)
                continue
            raise_for_error_code(result.error_code)
            for batch in cast("Sequence[Batch]", result.batches):
                if not stored.epochs or stored.epochs[-1][1] != batch.leader_epoch:
                    stored.epochs.append((batch.base_offset, batch.leader_epoch))
                if batch.producer_id >= 0 and not batch.is_transactional:
                    stored.epoch_starts.setdefault((batch.producer_id, batch.producer_epoch), batch.base_offset)
            records, stored.position = records_and_next_offset(partition, result, position, "read_committed")
            stored.add((r.offset, *parse_producer_and_record_number(r.offset, r.key, r.headers)) for r in records)
            if stored.position == position:
                raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)

    async def _fetch_committed_offsets(
        self, group: str, client: RemoteCluster, broker: int
    ) -> dict[TopicPartition, int]:
        coordinator = await self._monitor.find_coordinator(group, client, broker)
        if coordinator is None or coordinator in self._monitor.struck:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        shape: Shape = {"group_id": group, "topics": None, "require_stable": False}
        response = await client.request(coordinator, ApiKey.OFFSET_FETCH, shape, 7)
        raise_for_error_code(response.error_code)
        return {
            partition: entry.committed_offset
            for topic in response.topics
            for entry in topic.partitions
            if (partition := TopicPartition(topic.name, entry.partition_index)) in self._ledger.ends
        }

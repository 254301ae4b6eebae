"""Reads offsets and records from the brokers into the ledger."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from typing import cast

from minikafka.bench.clients.client_configs import starts_at_end
from minikafka.bench.clients.events import record_id
from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.fault_kinds import SIDES
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterWatch
from minikafka.bench.run.ledger import Ledger, StoredRecords
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.errors import check
from minikafka.cluster.views.fetched_records import fetch_request, read_partition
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

    def __init__(self, experiment: Experiment, watch: ClusterWatch, ledger: Ledger) -> None:
        self._experiment = experiment
        self._watch = watch
        self._ledger = ledger
        self._doubt: str | None = None

    async def follow_commands(self) -> None:
        """Count the writes and commits of the user's commands, without end."""
        experiment = self._experiment
        ledger = self._ledger
        watch = self._watch
        own = {each.topic for each in experiment.producers if not each.command}
        groups = dict.fromkeys(each.group for each in experiment.consumers if each.command)
        results = {each.writes_to for each in experiment.consumers if each.writes_to}
        unread = results - {each.topic for each in experiment.consumers}
        written = [place for place in ledger.ends if place.topic not in own | unread]
        has_writer = any(each.command for each in experiment.producers)
        if not (groups or has_writer or any(place.topic in results for place in written)):
            return
        async with watch.client() as client:
            while True:
                for place in written:
                    if watch.partitions[place].leader not in watch.struck:
                        with suppress(KafkaError, OSError):
                            end = await self._offset(client, place, _LATEST)
                            at_s = None if place.topic in results else watch.now_s()
                            ledger.ended_at(place, end, at_s)
                for group in groups:
                    with suppress(KafkaError, OSError):
                        sound = min(watch.sound(), default=-1)
                        commits = await self._commits(group, client, sound)
                        for place, offset in commits.items():
                            ledger.committed(group, place, offset, watch.now_s())
                await asyncio.sleep(_POLL_S)

    async def follow_stable_ends(self) -> None:
        """Poll the ends of consumed topics whose producer has a bad link, without end.

        The ledger learns of other records from their acknowledgements. If those are late, the
        lag of a group would leave out records that it could already read.
        """
        experiment = self._experiment
        watch = self._watch
        sides = [step.arguments.get(side, ()) for step in experiment.faults for side in SIDES]
        topics = {
            p.topic for p in experiment.producers if any(p.name in ends for ends in sides)
        }
        topics &= {plan.topic for plan in experiment.consumers}
        async with watch.client() as client:
            while topics:
                await asyncio.sleep(_POLL_S)
                for place in self._ledger.ends:
                    if (
                        place.topic in topics
                        and watch.partitions[place].leader not in watch.struck
                    ):
                        with suppress(KafkaError, OSError):
                            end = await self._offset(client, place, _LATEST, _LAST_STABLE)
                            self._ledger.stable_ends[place] = end

    async def trail(self, topics: Collection[str]) -> None:
        """Read the records of some topics before retention deletes them, without end."""
        async with self._watch.client() as client:
            while topics:
                await asyncio.sleep(_TRAIL_S)
                for place, stored in self._ledger.stored.items():
                    leader = self._watch.partitions[place].leader
                    if place.topic in topics and leader not in self._watch.struck:
                        with suppress(KafkaError, OSError):
                            await self._read(client, place, stored)

    async def settle(self) -> None:
        """Wait until the logs are final, and store their ends.

        Only then is a missing record lost. Before, it may lie above the high watermark, or behind
        an open transaction, where no consumer can see it.
        """
        places = self._ledger.ends

        async def is_settled(client: RemoteCluster, _: int) -> bool:
            stable = [await self._offset(client, p, _LATEST, _LAST_STABLE) for p in places]
            await asyncio.sleep(_SETTLED_S)
            ends = [await self._offset(client, p, _LATEST, _LOG_END) for p in places]
            for place, end in zip(places, stable, strict=True):
                self._ledger.ended_at(place, end, None)
            return stable == ends

        try:
            if self._doubt is None:
                await self._watch.wait_in_sync()
                await self._watch.attempt(
                    is_settled, "the wait for all records to be committed"
                )
        except ExperimentFailed as error:
            self._doubt = str(error)

    async def read_rest(self, is_rewritten: Callable[[TopicPartition], bool]) -> None:
        """Read all partitions to their ends, and find the records that lie ahead of each group.

        Args:
            is_rewritten: True if a partition may have lost committed records. What the run has read
                from it earlier is then no evidence.
        """
        ledger = self._ledger
        timeout_s = TIMEOUT_S if self._doubt is None else _UNSETTLED_S

        async def read(place: TopicPartition, client: RemoteCluster, _: int) -> bool:
            start = await self._offset(client, place, _EARLIEST)
            if start == 0 or is_rewritten(place):
                ledger.stored[place] = StoredRecords()
            ledger.stored[place].start = start
            await self._read(client, place, ledger.stored[place])
            return True

        for place in ledger.ends:
            doubt = self._doubt
            try:
                await self._watch.attempt(
                    partial(read, place), f"the read of {place}", timeout_s
                )
            except ExperimentFailed as error:
                doubt = doubt or str(error)
            ledger.stored[place].doubt = doubt
        for group in ledger.groups:
            with suppress(ExperimentFailed):  # `ahead` then lacks the partitions
                await self._watch.attempt(partial(self._read_ahead, group), group, timeout_s)

    async def _read_ahead(self, group: str, client: RemoteCluster, broker: int) -> bool:
        commits = await self._commits(group, client, broker)
        for plan in (each for each in self._experiment.consumers if each.group == group):
            for place, stored in self._ledger.stored.items():
                if place.topic == plan.topic:
                    position = commits.get(place, -1)
                    if not stored.start <= position <= stored.position:
                        position = stored.position if starts_at_end(plan) else stored.start
                    await self._read(client, place, rest := StoredRecords(position))
                    self._ledger.groups[group].ahead[place] = rest.numbers
        return True

    async def _offset(
        self,
        client: RemoteCluster,
        place: TopicPartition,
        time: int,
        level: int | None = _WATERMARK,
    ) -> int:
        leader = self._watch.partitions[place].leader
        found = await client.list_offsets(place.topic, leader, [place.partition], time, level)
        return found[place.partition]

    async def _read(
        self, client: RemoteCluster, place: TopicPartition, stored: StoredRecords
    ) -> None:
        end = await self._offset(client, place, _LATEST, _LAST_STABLE)
        while (position := stored.position) < end:
            request = fetch_request(
                {place: position},
                0,
                isolation="read_committed",
                partition_bytes_max=_FETCH_BYTES,
            )
            result = (await client.fetch(self._watch.partitions[place].leader, request))[place]
            is_gone = result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE
            if is_gone and (start := await self._offset(client, place, _EARLIEST)) > position:
                stored.jump(start)
                continue
            check(result.error_code)
            for batch in cast("Sequence[Batch]", result.batches):
                if not stored.epochs or stored.epochs[-1][1] != batch.leader_epoch:
                    stored.epochs.append((batch.base_offset, batch.leader_epoch))
            records, stored.position = read_partition(place, result, position, "read_committed")
            stored.add((r.offset, *record_id(r.offset, r.key, r.headers)) for r in records)
            if stored.position == position:
                raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)

    async def _commits(
        self, group: str, client: RemoteCluster, broker: int
    ) -> dict[TopicPartition, int]:
        coordinator = await self._watch.find_coordinator(group, client, broker)
        if coordinator is None or coordinator in self._watch.struck:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        shape: Shape = {"group_id": group, "topics": None, "require_stable": False}
        answer = await client.request(coordinator, ApiKey.OFFSET_FETCH, shape, 7)
        check(answer.error_code)
        return {
            place: each.committed_offset
            for topic in answer.topics
            for each in topic.partitions
            if (place := TopicPartition(topic.name, each.partition_index)) in self._ledger.ends
        }

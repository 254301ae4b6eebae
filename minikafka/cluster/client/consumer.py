"""RemoteConsumer: reads a topic of any Kafka cluster, without a consumer group.

It polls all leaders at the same time and follows new partitions and leaders. With
read_committed it drops the records of aborted transactions, as Kafka's clients do (KIP-98).
Each fetch names the epoch of the last batch, so the leader reports a truncation (KIP-595).
Counterpart: the Java KafkaConsumer with assign().
"""

from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import suppress
from typing import Literal, NamedTuple, cast

from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.errors import RETRIES, RETRY_S, is_retriable_error, raise_for_error_code
from minikafka.cluster.views.fetched_records import (
    ISOLATION_LEVELS,
    Isolation,
    delivered_records,
    fetch_request,
    visible_batches_and_next_offset,
)
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.unpatched import asyncio

_DAMAGE = (ErrorCode.CORRUPT_MESSAGE, ErrorCode.KAFKA_STORAGE_ERROR)
_MAX_WAIT_MS = 500
_FETCH_BYTES_MAX = 50 << 20
_QUEUED_FETCHES_MAX = 16
_METADATA_AGE_S = 1.0
_EARLIEST = -2
_LATEST = -1
_NO_TOPIC = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


class IncompleteRead(Exception):
    """The records up to the end of a partition cannot all be read."""


class HiddenByTransaction(IncompleteRead):
    """An open transaction hides the last records of a partition.

    Attributes:
        problem: the message without its advice.
    """

    def __init__(self, problem: str) -> None:
        advice = (
            "end the transaction, raise --timeout, or read uncommitted records too with --isolation read_uncommitted"
        )
        super().__init__(f"{problem}; {advice}")
        self.problem = problem


class _Fetched(NamedTuple):
    """The records of one partition from one fetch, and the position after them.

    Args:
        epoch: the leader epoch of the last batch before `position`; -1 if it is unknown.
        jump: why `position` does not follow the earlier one, if the log has changed.
    """

    partition: int
    position: int
    records: list[DecodedRecord]
    epoch: int = -1
    stable_offset: int = -1
    high_watermark: int = -1
    jump: Literal["deleted", "truncated"] | None = None


class RemoteConsumer:
    """Consumer of some or all partitions of one topic.

    Args:
        partitions: None reads all partitions, including those that are added later.
        retry_s: how long a partition may be unreadable, as during a failover.
        on_jump: gets a message if a consumer that follows the topic has to skip offsets or go back.

    Attributes:
        positions: next offset after the records that `fetch` has yielded, by partition. They can
            be changed between `start` and `fetch`.
    """

    def __init__(
        self,
        cluster: RemoteCluster,
        topic: str,
        *,
        partitions: Sequence[int] | None = None,
        isolation: Isolation = "read_committed",
        retry_s: float = RETRIES * RETRY_S,
        on_jump: Callable[[str], object] = lambda _: None,
    ) -> None:
        self.positions: dict[int, int] = {}
        self._cluster = cluster
        self._topic = topic
        self._topic_id: str | None = None
        self._wanted = partitions
        self._isolation = isolation
        self._retry_s = retry_s
        self._on_jump = on_jump
        # The ends at the time of `start`. A partition that is added later has none.
        self._ends: dict[int, int] = {}
        self._stops_at_end = False
        self._epochs: dict[int, int] = {}
        self._stalled_since: dict[int, float] = {}
        # `_fetched` is ahead of `positions` by the items in `_queue`, and `_epochs` belongs to `_fetched`.
        self._fetched: dict[int, int] = {}
        self._queue: asyncio.Queue[_Fetched | Exception] = asyncio.Queue(_QUEUED_FETCHES_MAX)
        self._failing_since: dict[int, float] = {}
        self._fetch_failed = asyncio.Event()

    async def start(self, *, tail: int | None, until: Mapping[int, int] | None = None) -> None:
        """Record the end of each partition, and find the start positions.

        Args:
            tail: how many existing records of each partition to read; None reads all.
            until: an earlier end for each partition.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        for leader, partitions in (await self._partitions_by_leader()).items():
            starts = await self._list_offsets(leader, partitions, _EARLIEST)
            readable = (
                await self._list_offsets(leader, partitions, _LATEST, self._isolation) if tail is not None else {}
            )
            # The end lies beyond open transactions, because they can hide committed records.
            ends = await self._list_offsets(leader, partitions, _LATEST)
            for partition in partitions:
                number = partition.partition
                end = self._ends[number] = min(ends[number], (until or ends).get(number, 0))
                offset = starts[number]
                if tail is not None:
                    offset = await self._find_tail(leader, partition, range(offset, min(end, readable[number])), tail)
                self.positions[number] = offset

    async def _find_tail(self, leader: int, partition: TopicPartition, readable: range, count: int) -> int:
        """Return the offset at which the last `count` records of a partition begin.

        Markers, aborted transactions and compaction leave gaps between offsets, so this counts
        the records in ever larger ranges, backwards from the end.
        """
        log_start, end = readable.start, readable.stop
        width = count
        while count and end > log_start:
            position = begin = max(log_start, end - width)
            offsets: list[int] = []
            while position < end:
                (fetched,) = await self._fetch_once(leader, {partition: position})
                if fetched.position <= position or fetched.jump == "truncated":
                    raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, f"{partition} has shrunk")
                offsets += [record.offset for record in fetched.records if record.offset < end]
                position = fetched.position
            if len(offsets) >= count:
                return offsets[-count]
            count -= len(offsets)
            end = begin
            width *= 2
        return end

    async def fetch(self, *, stop_at_end: bool) -> AsyncGenerator[tuple[TopicPartition, list[DecodedRecord]]]:
        """Yield each fetched partition with its records; the list is empty if the fetch had none.

        Args:
            stop_at_end: yield only the records that existed at `start`.

        Raises:
            KafkaError: an error that a retry does not repair, or that lasts for `retry_s`.
            ConnectionLost: a leader cannot be reached for `retry_s`.
            IncompleteRead: with `stop_at_end`, records have left the log, or stay hidden for `retry_s`.
        """
        self._stops_at_end = stop_at_end
        begun: set[int] = set()
        self._fetched = dict(self.positions)
        unfinished = {number for number, end in self._ends.items() if self.positions[number] < end}
        following = asyncio.create_task(self._follow_metadata())
        try:
            while unfinished or not stop_at_end:
                item = await self._queue.get()
                if isinstance(item, Exception):
                    raise item
                number = item.partition
                if item.jump is not None:
                    self._report_jump(item, has_begun=number in begun)
                elif stop_at_end:
                    await self._require_progress(item)
                self.positions[number] = item.position
                if item.records:
                    begun.add(number)
                end = self._ends.get(number, 0)
                records = item.records
                if stop_at_end and item.position >= end:
                    unfinished.discard(number)
                if stop_at_end and item.position > end:
                    records = [record for record in records if record.offset < end]
                yield TopicPartition(self._topic, number), records
        finally:
            await _stop_tasks(following)

    def _report_jump(self, item: _Fetched, *, has_begun: bool) -> None:
        partition = TopicPartition(self._topic, item.partition)
        if item.jump == "truncated":
            problem = f"{partition} was truncated to offset {item.position} while it was being read"
        elif has_begun:
            skipped = f"{self.positions[item.partition]} to {item.position - 1}"
            problem = f"the offsets {skipped} of {partition} were deleted before they were read"
        else:  # the start of the log has moved, which leaves no gap in the output
            return
        if self._stops_at_end:
            raise IncompleteRead(f"{problem}, so the output is incomplete; run the command again")
        self._on_jump(f"{problem}; reading continues at offset {item.position}")

    async def _require_progress(self, item: _Fetched) -> None:
        """Raise `IncompleteRead` if a partition has not come closer to its end for `retry_s`."""
        if item.position > self.positions[item.partition]:
            self._stalled_since.pop(item.partition, None)
            return
        now = asyncio.get_running_loop().time()
        if now - self._stalled_since.setdefault(item.partition, now) < self._retry_s:
            return
        partition = TopicPartition(self._topic, item.partition)
        end = self._ends[item.partition]
        if self._isolation == "read_committed" and 0 <= item.stable_offset < min(end, item.high_watermark):
            transaction = await self._cluster.admin.describe_open_transaction(partition, item.stable_offset)
            raise HiddenByTransaction(
                f"{transaction} still hides the offsets up to {end - 1} after {self._retry_s:g} s"
            )
        if item.high_watermark < end:
            raise IncompleteRead(f"{partition} has shrunk from offset {end} to {item.high_watermark} during the read")

    async def _follow_metadata(self) -> None:
        """Keep one task fetching from each current leader."""
        fetchers: dict[int, tuple[list[TopicPartition], asyncio.Task[None]]] = {}
        admin = AdminClient(self._cluster.send_admin_request, retry_s=self._retry_s)
        try:
            while True:
                self._fetch_failed.clear()
                led = await admin.call_with_retries(self._partitions_by_leader)
                for leader, (partitions, task) in list(fetchers.items()):
                    if task.done() or led.get(leader) != partitions:
                        await _stop_tasks(task)
                        del fetchers[leader]
                for leader, partitions in led.items():
                    if leader not in fetchers:
                        task = asyncio.create_task(self._fetch_from_leader(leader, partitions))
                        fetchers[leader] = partitions, task
                await asyncio.sleep(RETRY_S)
                with suppress(TimeoutError):
                    async with asyncio.timeout(_METADATA_AGE_S):
                        await self._fetch_failed.wait()
        except Exception as error:  # noqa: BLE001 - `fetch` raises it
            await self._queue.put(error)
        finally:
            await _stop_tasks(*(task for _, task in fetchers.values()))

    async def _partitions_by_leader(self) -> dict[int, list[TopicPartition]]:
        """Request metadata, and return the partitions of each leader; -1 stands for no leader."""
        topic = await self._cluster.describe_topic(self._topic)
        if self._topic_id not in (None, topic.topic_id):
            raise KafkaError(_NO_TOPIC, f"topic {self._topic!r} was deleted and created again")
        self._topic_id = topic.topic_id
        if any(number >= len(topic.partitions) for number in self._wanted or ()):
            message = f"topic {self._topic!r} has {len(topic.partitions)} partitions"
            raise KafkaError(ErrorCode.INVALID_PARTITIONS, message)
        led: dict[int, list[TopicPartition]] = {}
        for partition in topic.partitions:
            if self._wanted is None or partition.number in self._wanted:
                led.setdefault(partition.leader, []).append(TopicPartition(self._topic, partition.number))
        return led

    async def _list_offsets(
        self, leader: int, partitions: list[TopicPartition], timestamp: int, isolation: Isolation = "read_uncommitted"
    ) -> dict[int, int]:
        numbers = [topic_partition.partition for topic_partition in partitions]
        return await self._cluster.admin.list_offsets_at(
            leader, self._topic, numbers, timestamp, ISOLATION_LEVELS[isolation]
        )

    async def _fetch_from_leader(self, leader: int, partitions: list[TopicPartition]) -> None:
        """Fetch from one leader until an error, which ends `fetch` unless a retry may help."""
        now = asyncio.get_running_loop().time
        began = now()
        try:
            while positions := self._positions_to_fetch(partitions):
                if leader < 0:
                    raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{next(iter(positions))} has no leader")
                began = now()
                for fetched in await self._fetch_once(leader, positions):
                    await self._queue.put(fetched)
                    # After the put: a cancelled put must be fetched again.
                    self._fetched[fetched.partition] = fetched.position
                    self._epochs[fetched.partition] = fetched.epoch
                    self._failing_since.pop(fetched.partition, None)
        except Exception as error:  # noqa: BLE001 - `fetch` raises it
            # The failed attempt counts, but a caller that blocks on a full pipe must not use up the retries.
            began = max(began, now() - self._retry_s / 2)
            unread = self._positions_to_fetch(partitions)
            since = min((self._failing_since.setdefault(number, began) for _, number in unread), default=began)
            if not is_retriable_error(error) or now() - since >= self._retry_s:
                await self._queue.put(error)
            self._fetch_failed.set()

    def _positions_to_fetch(self, partitions: Sequence[TopicPartition]) -> dict[TopicPartition, int]:
        # All records of a partition that was added after the start are new.
        positions = {partition: self._fetched.get(partition.partition, 0) for partition in partitions}
        if not self._stops_at_end:
            return positions
        return {where: offset for where, offset in positions.items() if offset < self._ends.get(where.partition, 0)}

    async def _fetch_once(self, leader: int, positions: Mapping[TopicPartition, int]) -> list[_Fetched]:
        request = fetch_request(positions, _MAX_WAIT_MS, isolation=self._isolation, max_bytes=_FETCH_BYTES_MAX)
        for wanted in request.topics[0].partitions:
            wanted.last_fetched_epoch = self._epochs.get(wanted.index, -1)
        fetched = []
        for partition, result in (await self._cluster.fetch(leader, request)).items():
            number = partition.partition
            if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
                fetched.append(await self._jump_into_log(leader, partition, positions[partition]))
                continue
            if result.error_code in _DAMAGE:
                place = f"{partition} at offset {positions[partition]}"
                message = f"broker {leader} cannot read {place}; look for a damaged file in that broker's warnings"
                raise KafkaError(result.error_code, message)
            raise_for_error_code(result.error_code)
            if result.diverging_epoch is not None:
                shared_end = min(result.diverging_epoch[1], positions[partition])
                fetched.append(_Fetched(number, shared_end, [], jump="truncated"))
                continue
            batches, position = visible_batches_and_next_offset(result, positions[partition], self._isolation)
            records: list[DecodedRecord] = []
            for batch in batches:
                records += delivered_records(batch, positions[partition])
            epoch = self._epochs.get(number, -1)
            if result.batches:
                epoch = cast("Batch", result.batches[-1]).leader_epoch
            fetched.append(_Fetched(number, position, records, epoch, result.last_stable_offset, result.high_watermark))
        return fetched

    async def _jump_into_log(self, leader: int, partition: TopicPartition, position: int) -> _Fetched:
        number = partition.partition
        start = (await self._list_offsets(leader, [partition], _EARLIEST))[number]
        if position < start:
            return _Fetched(number, start, [], jump="deleted")
        end = (await self._list_offsets(leader, [partition], _LATEST, self._isolation))[number]
        return _Fetched(number, min(position, end), [], jump="truncated")


async def _stop_tasks(*tasks: asyncio.Task[None]) -> None:
    """Cancel tasks and wait for their end, without swallowing a cancellation of the caller."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)

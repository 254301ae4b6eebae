"""The consumers of the three libraries behind one interface."""

import asyncio
import sys
from collections.abc import Callable, Iterable
from typing import Any, override

lazy import aiokafka
lazy import confluent_kafka
lazy import kafka

from minikafka.bench.clients.confluent_errors import ConfluentClient
from minikafka.bench.clients.events import ClientEvent, ClientReady, Revoked, parse_producer_and_record_number

type PolledRecords = list[tuple[int, int, int, int]]
"""Partition, offset, producer and number of records."""
type _Report = Callable[[list[ClientEvent]], Any]

POLL_S = 0.2
UNANSWERED_MAX = 1_000
"""The limit of commits without a response. A later commit covers those that are left out."""


class GroupReader:
    """A member of a group that reads one topic. It reports its assignments."""

    def __init__(self, config: dict[str, Any], topic: str, report: _Report) -> None:
        self._config = config
        self._topic = topic
        self._report = report
        self._consumer: Any = None
        self._positions: dict[int, int] = {}
        self._partitions: set[int] = set()
        self._unanswered = 0

    async def start(self) -> None:
        """Subscribe."""
        raise NotImplementedError

    async def poll(self, max_records: int) -> PolledRecords:
        """Return the next records, or an empty list if none arrive within `POLL_S`."""
        raise NotImplementedError

    def store_offsets(self, positions: dict[int, int]) -> None:
        """Let the next commit include these offsets."""
        self._positions |= positions

    async def commit(self, *, synchronous: bool) -> None:
        """Commit the offsets of the processed records."""
        has_room = synchronous or self._unanswered < UNANSWERED_MAX
        if has_room and (offsets := self._to_client_offsets(self._pop_offsets_of_assigned_partitions())):
            self._unanswered += not synchronous
            await self._commit_offsets(offsets, synchronous)

    def pop_offsets_for_transaction(self) -> tuple[object, ...]:
        """Return the arguments of `send_offsets_to_transaction` for the processed records."""
        # Offsets of revoked partitions stay in, so that the coordinator can refuse the transaction.
        positions = self._positions
        self._positions = {}
        return self._to_client_offsets(positions), self._group_metadata()

    async def close(self) -> None:
        """Leave the group."""
        self._consumer.close()

    def _pop_offsets_of_assigned_partitions(self) -> dict[int, int]:
        positions = self._positions
        self._positions = {}
        return {number: at for number, at in positions.items() if number in self._partitions}

    def _on_assign(self, _: object, partitions: Iterable[Any]) -> None:
        numbers = sorted(topic_partition.partition for topic_partition in partitions)
        self._partitions |= set(numbers)
        self._report([ClientReady(numbers, self._generation_id())])

    def _on_revoke(self, _: object, partitions: Iterable[Any]) -> None:
        numbers = sorted(topic_partition.partition for topic_partition in partitions)
        self._partitions -= set(numbers)
        self._report([Revoked(numbers)])

    def _subscribe(self, listener: type) -> None:
        """Subscribe with aiokafka or kafka-python, whose listeners extend a class of their own."""
        methods = {
            "on_partitions_revoked": lambda _, gone: self._on_revoke(None, gone),
            "on_partitions_assigned": lambda _, new: self._on_assign(None, new),
        }
        self._consumer.subscribe([self._topic], listener=type("Own", (listener,), methods)())

    def _on_commit_response(self, *_: object) -> None:
        self._unanswered = max(0, self._unanswered - 1)

    def _to_client_offsets(self, positions: dict[int, int]) -> Any:
        raise NotImplementedError

    async def _commit_offsets(self, offsets: Any, synchronous: bool) -> None:
        raise NotImplementedError

    def _group_metadata(self) -> Any:
        raise NotImplementedError

    def _generation_id(self) -> int | None:
        raise NotImplementedError


def _flatten_batches(batches: dict[Any, list[Any]]) -> PolledRecords:
    return [
        (record.partition, record.offset, *parse_producer_and_record_number(record.offset, record.key, record.headers))
        for records in batches.values()
        for record in records
    ]


class _ConfluentReader(GroupReader):
    @override
    async def start(self) -> None:
        self._consumer = ConfluentClient(
            confluent_kafka.Consumer({**self._config, "on_commit": self._on_commit_response})
        )
        self._consumer.subscribe([self._topic], self._on_assign, self._on_revoke)

    @override
    async def poll(self, max_records: int) -> PolledRecords:
        records: PolledRecords = []
        # `consume` would return records of partitions that were revoked in the same call.
        while len(records) < max_records:
            message: Any = self._consumer.poll(0 if records else POLL_S)
            if message is None or (message.error() is not None and records):
                break
            if message.error() is not None:
                raise RuntimeError(message.error().str())
            offset = message.offset()
            producer, number = parse_producer_and_record_number(offset, message.key(), message.headers())
            records.append((message.partition(), offset, producer, number))
        return records

    @override
    def store_offsets(self, positions: dict[int, int]) -> None:
        super().store_offsets(positions)
        is_manual = self._config.get("enable.auto.offset.store") is False
        if is_manual and self._config["enable.auto.commit"] and (taken := self._pop_offsets_of_assigned_partitions()):
            self._consumer.store_offsets(offsets=self._to_client_offsets(taken))

    @override
    def _to_client_offsets(self, positions: dict[int, int]) -> Any:
        return [confluent_kafka.TopicPartition(self._topic, *position) for position in positions.items()]

    @override
    async def _commit_offsets(self, offsets: Any, synchronous: bool) -> None:
        self._consumer.commit(offsets=offsets, asynchronous=not synchronous)

    @override
    def _group_metadata(self) -> Any:
        return self._consumer.consumer_group_metadata()

    @override
    def _generation_id(self) -> int | None:
        # librdkafka has no accessor in Python, but its serialized form begins with the generation.
        _, is_known, rest = self._group_metadata().partition(b"CGMDv2:")
        return int.from_bytes(rest[:4], sys.byteorder, signed=True) if is_known else None


class _KafkaPythonReader(GroupReader):
    @override
    async def start(self) -> None:
        self._consumer = kafka.KafkaConsumer(**self._config)
        self._subscribe(kafka.ConsumerRebalanceListener)

    @override
    async def poll(self, max_records: int) -> PolledRecords:
        return _flatten_batches(self._consumer.poll(timeout_ms=POLL_S * 1000, max_records=max_records))

    @override
    def _to_client_offsets(self, positions: dict[int, int]) -> Any:
        return {
            kafka.TopicPartition(self._topic, number): kafka.OffsetAndMetadata(offset, "", -1)
            for number, offset in positions.items()
        }

    @override
    async def _commit_offsets(self, offsets: Any, synchronous: bool) -> None:
        if synchronous:
            self._consumer.commit(offsets)
        else:
            self._consumer.commit_async(offsets, self._on_commit_response)

    @override
    def _group_metadata(self) -> Any:
        return getattr(self._consumer, "group_metadata", lambda: self._config["group_id"])()

    @override
    def _generation_id(self) -> int | None:
        return getattr(self._group_metadata(), "generation_id", None)  # since kafka-python 3


class _AiokafkaReader(GroupReader):
    @override
    async def start(self) -> None:
        self._consumer = aiokafka.AIOKafkaConsumer(**self._config)
        self._commits: dict[asyncio.Task[None], None] = {}
        self._subscribe(aiokafka.ConsumerRebalanceListener)
        await self._consumer.start()

    @override
    async def poll(self, max_records: int) -> PolledRecords:
        await asyncio.sleep(0)  # `getmany` does not yield while it has records
        return _flatten_batches(await self._consumer.getmany(timeout_ms=POLL_S * 1000, max_records=max_records))

    @override
    def _to_client_offsets(self, positions: dict[int, int]) -> Any:
        return {aiokafka.TopicPartition(self._topic, number): at for number, at in positions.items()}

    @override
    async def _commit_offsets(self, offsets: Any, synchronous: bool) -> None:
        if synchronous:
            await self._consumer.commit(offsets)
        else:
            task = asyncio.create_task(self._consumer.commit(offsets))
            self._commits[task] = None
            task.add_done_callback(self._on_commit_done)

    def _on_commit_done(self, task: asyncio.Task[None]) -> None:
        del self._commits[task]
        self._on_commit_response()
        if not task.cancelled():
            task.exception()  # as with Java's commitAsync, a failure changes nothing

    @override
    def _group_metadata(self) -> Any:
        return self._config["group_id"]

    @override
    def _generation_id(self) -> int | None:
        # aiokafka has no public accessor.
        return getattr(getattr(self._consumer, "_coordinator", None), "generation", None)

    @override
    async def close(self) -> None:
        await asyncio.gather(*self._commits, return_exceptions=True)
        await self._consumer.stop()


READERS: dict[str, type[GroupReader]] = {
    "aiokafka": _AiokafkaReader,
    "confluent-kafka": _ConfluentReader,
    "kafka-python": _KafkaPythonReader,
}

"""The producers of the three libraries behind one interface."""

import asyncio
import inspect
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, override

lazy import aiokafka
lazy import aiokafka.partitioner
lazy import confluent_kafka
lazy import kafka

from minikafka.bench.clients.client_configs import is_transactional
from minikafka.bench.clients.confluent_errors import ConfluentClient
from minikafka.bench.clients.events import COMMITTING, QUEUEING
from minikafka.bench.clients.wait_meter import WatchedCall
from minikafka.bench.experiment import ClientPlan

type DeliveryCallback = Callable[[int, int, int | None, object], None]
"""Gets partition, number, offset and error of each record. Any thread may call it."""
ANY_PARTITION = -1
"""Leaves the choice to the library. A record that fails may keep this as its partition."""
type WaitCallback = Callable[[str, float, str], None]
"""Gets the activity, the length and the limit of a wait of `send` that has just ended."""
type _Headers = list[tuple[str, bytes]] | None


class RecordSender:
    """A producer of one topic.

    Attributes:
        on_wait: is called if `send` had to wait. kafka-python 3 has no limit for its queue.
    """

    def __init__(self, plan: ClientPlan, config: dict[str, Any], topic: str, on_delivery: DeliveryCallback) -> None:
        self._plan = plan
        self._config = config
        self._topic = topic
        self._on_delivery = on_delivery
        self._producer: Any = None
        self._time = asyncio.get_running_loop().time
        self.on_wait: WaitCallback = lambda *_: None

    async def start(self) -> None:
        """Connect, and fetch the metadata of the topic."""
        raise NotImplementedError

    async def send(
        self, partition: int, record_number: int, key: bytes | None, value: bytes, headers: _Headers = None
    ) -> None:
        """Give a record to the client. This waits only if the client does."""
        raise NotImplementedError

    async def wait_for_deliveries(self, seconds: float) -> None:
        """Let the client work, at most for this time."""
        await asyncio.sleep(seconds)

    async def commit_batch(self, offsets: Sequence[object] = ()) -> object:
        """Finish the current batch, if this sender has batches, and return its error."""
        return None

    async def call_producer_method(self, method: str, *arguments: object) -> None:
        """Call a method that has the same name in all libraries."""
        if inspect.isawaitable(result := getattr(self._producer, method)(*arguments)):
            await result

    async def close(self) -> None:
        """Close the client."""


class _ConfluentSender(RecordSender):
    @override
    async def start(self) -> None:
        self._producer = ConfluentClient(
            confluent_kafka.Producer({**self._config, "on_delivery": self._on_delivery_report})
        )
        self._producer.list_topics(self._topic, timeout=60)
        if is_transactional(self._plan):
            self._producer.init_transactions()

    def _on_delivery_report(self, error: Any, message: Any, record_number: int | None = None) -> None:
        record_number = int(message.key().rpartition(b"-")[2]) if record_number is None else record_number
        partition = ANY_PARTITION if message.partition() is None else message.partition()
        self._on_delivery(partition, record_number, message.offset(), error and error.str())

    @override
    async def send(
        self, partition: int, record_number: int, key: bytes | None, value: bytes, headers: _Headers = None
    ) -> None:
        # A delivery report has the key of its record, but not the headers.
        more = headers and {
            "headers": headers,
            "on_delivery": partial(self._on_delivery_report, record_number=record_number),
        }
        while True:
            try:
                self._producer.produce(self._topic, value, key, partition, **more or {})
            except BufferError:
                from_s = self._time()
                self._producer.poll(0.05)
                self.on_wait(QUEUEING, self._time() - from_s, "queue.buffering.max.messages or .kbytes")
                continue
            except Exception as error:  # noqa: BLE001 - for example a record that is too large
                self._on_delivery(partition, record_number, None, error)
            return

    @override
    async def wait_for_deliveries(self, seconds: float) -> None:
        self._producer.poll(seconds)

    @override
    async def close(self) -> None:
        self._producer.purge(blocking=False)


class _KafkaPythonSender(RecordSender):
    @override
    async def start(self) -> None:
        self._producer = kafka.KafkaProducer(**self._config)
        self._producer.partitions_for(self._topic)
        if is_transactional(self._plan):
            self._producer.init_transactions()

    @override
    async def send(
        self, partition: int, record_number: int, key: bytes | None, value: bytes, headers: _Headers = None
    ) -> None:
        try:
            future = self._producer.send(self._topic, value, key, headers, _named_partition(partition))
        except Exception as error:  # noqa: BLE001 - the report shows it
            return self._on_delivery(partition, record_number, None, error)
        if partition == ANY_PARTITION:
            with suppress(AttributeError):  # only a result names the partition in public
                partition = future._produce_future.topic_partition.partition  # noqa: SLF001
        future.add_callback(lambda result: self._on_delivery(result.partition, record_number, result.offset, None))
        future.add_errback(partial(self._on_delivery, partition, record_number, None))
        return None

    @override
    async def close(self) -> None:
        self._producer.close(timeout=1)


class _AiokafkaSender(RecordSender):
    @override
    async def start(self) -> None:
        self._default_partitioner = aiokafka.partitioner.DefaultPartitioner()
        self._producer = aiokafka.AIOKafkaProducer(**self._config | {"partitioner": self._choose_partition})
        await self._producer.start()
        await self._producer.partitions_for(self._topic)

    @override
    async def send(
        self, partition: int, record_number: int, key: bytes | None, value: bytes, headers: _Headers = None
    ) -> None:
        self._partition = partition
        from_s = self._time()
        call = WatchedCall(self._producer.send(self._topic, value, key, _named_partition(partition), None, headers))
        try:
            future = await call
        except Exception as error:  # noqa: BLE001 - the report shows it
            self._report_wait(call, from_s)
            self._on_delivery(self._partition, record_number, None, error)
            if type(error).__name__ == "KafkaError" and not is_transactional(self._plan):
                # A reset connection with acks=0 ends the client's sender task.
                await self.close()
                with suppress(Exception):  # the next record tries again
                    await self.start()
        else:
            self._report_wait(call, from_s)
            future.add_done_callback(partial(self._on_send_done, self._partition, record_number))

    def _report_wait(self, call: WatchedCall, from_s: float) -> None:
        """The library gives up the event loop only while a batch is full. A slow call may just be a busy machine."""
        if call.has_waited:
            self.on_wait(QUEUEING, self._time() - from_s, "one batch of max_batch_size for each partition")

    def _choose_partition(self, *arguments: object) -> int:
        """Remember the library's choice, because neither an error nor acks=0 tells it."""
        self._partition = self._default_partitioner(*arguments)
        return self._partition

    def _on_send_done(self, partition: int, record_number: int, future: asyncio.Future[Any]) -> None:
        error = "cancelled" if future.cancelled() else future.exception()
        result = None if error else future.result()
        self._on_delivery(partition, record_number, None if result is None else result.offset, error)

    @override
    async def close(self) -> None:
        with suppress(Exception):
            await asyncio.wait_for(self._producer.stop(), 1)


def _named_partition(partition: int) -> int | None:
    return None if partition == ANY_PARTITION else partition


SENDERS: dict[str, type[RecordSender]] = {
    "aiokafka": _AiokafkaSender,
    "confluent-kafka": _ConfluentSender,
    "kafka-python": _KafkaPythonSender,
}


class BatchWriter(RecordSender):
    """Delivers records as a unit: a transaction, or the results of a consumer's poll.

    After an error, the next batch gets a new client. The libraries disagree on which errors permit
    an abort, but in all of them a new client with the same transactional id ends the transaction.
    """

    def __init__(self, plan: ClientPlan, config: dict[str, Any], topic: str, on_delivery: DeliveryCallback) -> None:
        super().__init__(plan, config, topic, on_delivery)
        self.records_in_next_transaction: int | None = getattr(plan, "transaction_records", None)
        self._batch: list[tuple[int, int]] = []
        self._outcomes: list[tuple[int, int, int | None, object]] = []
        self._error: object = None

    @override
    async def start(self) -> None:
        """Start a client, whose late outcomes cannot be taken for those of its successor."""
        outcomes = self._outcomes = []
        self._producer = SENDERS[self._plan.client](
            self._plan, self._config, self._topic, lambda *outcome: outcomes.append(outcome)
        )
        self._producer.on_wait = self.on_wait
        await self._producer.start()

    @override
    async def send(
        self, partition: int, record_number: int, key: bytes | None, value: bytes, headers: _Headers = None
    ) -> None:
        """Add a record to the batch, and commit a transaction that is full."""
        self._batch.append((partition, record_number))
        try:
            if self._producer is None:
                await self.start()
            if len(self._batch) == 1 and is_transactional(self._plan):
                await self._producer.call_producer_method("begin_transaction")
            if self._error is None:
                await self._producer.send(partition, record_number, key, value, headers)
        except Exception as error:  # noqa: BLE001 - each library has errors of its own
            self._error = error
        if len(self._batch) == self.records_in_next_transaction:
            self.records_in_next_transaction = getattr(self._plan, "transaction_records", None)
            from_s = self._time()
            await self.commit_batch()
            self.on_wait(COMMITTING, self._time() - from_s, "")

    @override
    async def commit_batch(self, offsets: Sequence[object] = ()) -> object:
        """Wait for the batch, and commit its transaction together with a consumer's offsets."""
        batch = self._batch
        error = self._error
        self._batch = []
        self._error = None
        try:
            if batch and error is None:
                await self._producer.call_producer_method("flush")
                while len(self._outcomes) < len(batch):
                    await self._producer.wait_for_deliveries(0.001)
                error = next((outcome[3] for outcome in self._outcomes if outcome[3] is not None), None)
            if batch and error is None and is_transactional(self._plan):
                if offsets:
                    await self._producer.call_producer_method("send_offsets_to_transaction", *offsets)
                await self._producer.call_producer_method("commit_transaction")
        except Exception as failure:  # noqa: BLE001 - each library has errors of its own
            error = failure
        failures = ((partition, number, None, error) for partition, number in batch)
        for outcome in self._outcomes if error is None else failures:
            self._on_delivery(*outcome)
        self._outcomes.clear()
        if error is not None:
            await self.close()
        return error

    @override
    async def close(self) -> None:
        """Close the client."""
        sender = self._producer
        self._producer = None
        if sender is not None:
            with suppress(Exception):  # it may have failed to start
                await sender.close()

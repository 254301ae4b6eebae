"""Unmodified aiokafka producers and consumers of a trial.

Each client runs on its own host and writes its operations to the history, which the trial
checks at the end. Values contain the producer's name and a count, so each is unique.

A consumer with a rack fetches from preferred read replicas (KIP-392). It sends raw requests, because
aiokafka does not support racks. The rules for Fetch responses check the fetched records.
"""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from random import Random
from typing import Any

lazy import aiokafka
lazy import aiokafka.errors

from minikafka.cluster.polling import cancel_and_wait
from minikafka.cluster.views.fetched_records import FETCH_VERSION, fetch_request
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchResponse
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.engine.hosts import Host
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.simulation import Simulation
from tests.trials.histories.history import History
from tests.trials.logins import login_options

WAIT_MS = 300
GAP_S = 0.1
REQUEST_TIMEOUT_MS = 8_000
RETRY_BACKOFF_MS = 500
"""With aiokafka's default of 100 ms, retries to a missing broker are half of a trial's work."""
RETRY_S = 1.0
STOP_S = 10.0
"""How long a client may take to close."""
WATCH_S = 0.5
"""Seconds that the watcher waits between two requests for end offsets."""


async def fetch_from_preferred_replicas(simulation: Simulation, partitions: list[tuple[str, int]], rack: str) -> None:
    """Read all partitions until cancelled, each from the replica that its leader names."""
    draws = Random(f"{simulation.seed}:rack-{rack}")  # noqa: S311 - reproducible
    offsets = dict.fromkeys(partitions, 0)
    nearby: dict[tuple[str, int], int | None] = {}
    while True:
        await asyncio.sleep(draws.expovariate(1 / GAP_S))
        topic_partition = partitions[draws.randrange(len(partitions))]
        try:
            leader = simulation.cluster.leader(*topic_partition)
            broker = nearby.get(topic_partition, leader)
            if broker is None:
                continue
            result = await _fetch(simulation, broker, topic_partition, offsets[topic_partition], rack)
        except KafkaError:
            nearby.pop(topic_partition, None)
            continue
        simulation.operations += 1
        if result.error_code or draws.random() < 0.05:
            # Return to the leader after an error and from time to time, as real clients do.
            nearby.pop(topic_partition, None)
            if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE and broker == leader:
                offsets[topic_partition] = 0
        elif result.preferred_read_replica >= 0:
            nearby[topic_partition] = result.preferred_read_replica
        for batch in result.batches:
            offsets[topic_partition] = max(offsets[topic_partition], batch.next_offset)  # type: ignore[attr-defined]  # in process they are our Batch


async def _fetch(
    simulation: Simulation, broker: int, topic_partition: tuple[str, int], offset: int, rack: str
) -> FetchPartitionResponse:
    request = fetch_request({TopicPartition(*topic_partition): offset}, WAIT_MS, rack_id=rack)
    client = simulation.cluster.client()
    response: FetchResponse = await client.call(broker, ApiKey.FETCH, FETCH_VERSION, request)
    if response.error_code:
        raise KafkaError(ErrorCode(response.error_code))
    return response.topics[0].partitions[0]


class ClientWorkload:
    """Producers, consumers and a client that reads log end offsets, for some topics.

    Args:
        topics: topics with their numbers of partitions.
        end_s: virtual time, in seconds of the run, after which producers send nothing new.
    """

    def __init__(self, simulation: Simulation, topics: dict[str, int], history: History, end_s: float) -> None:
        self._simulation = simulation
        self._partitions = [(name, p) for name, count in topics.items() for p in range(count)]
        self._history = history
        self._end_s = end_s
        self._producers: list[asyncio.Task[Any]] = []
        self._consumers: list[asyncio.Task[Any]] = []

    def add_producer(self, name: str, *, acks: int | str, idempotent: bool, gap_s: float) -> None:
        """Start a producer that sends one record every `gap_s` seconds on average."""
        host = self._simulation.host(name)
        work = self._run_producer(name, acks, idempotent, gap_s)
        self._producers.append(host.spawn(work, name=name))

    def add_consumer(self, name: str) -> None:
        """Start a consumer that has all partitions assigned and reads from their start."""
        self._consumers.append(self._simulation.host(name).spawn(self._run_consumer(name), name=name))

    def add_end_offset_poller(self, name: str) -> None:
        """Start a client that repeatedly requests the latest offset of each partition."""
        self._consumers.append(self._simulation.host(name).spawn(self._poll_end_offsets(name), name=name))

    def add_rack_aware_consumer(self, rack: str) -> None:
        """Start a consumer that fetches from replicas in its rack if possible."""
        work = fetch_from_preferred_replicas(self._simulation, self._partitions, rack)
        name = f"rack-{rack}"
        self._consumers.append(self._simulation.host(name).spawn(work, name=name))

    async def wait_for_producers(self) -> None:
        """Wait until every producer has a result for all its records."""
        for producer in self._producers:
            await producer

    async def stop_consumers(self) -> None:
        """Stop the consumers."""
        await cancel_and_wait(*self._consumers)

    async def _run_producer(self, name: str, acks: int | str, idempotent: bool, gap_s: float) -> None:
        draws = Random(f"{self._simulation.seed}:{name}")  # noqa: S311 - reproducible
        producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=self._simulation.bootstrap_servers,
            **login_options(self._simulation),
            client_id=name,
            acks=acks,
            enable_idempotence=idempotent,
            linger_ms=draws.choice((0, 5, 20)),
            request_timeout_ms=REQUEST_TIMEOUT_MS,
            retry_backoff_ms=draws.choice((100, RETRY_BACKOFF_MS, RETRY_BACKOFF_MS)),
        )
        await _start_with_retries(producer)
        loop = asyncio.get_running_loop()
        sent = 0
        pending: list[asyncio.Future[Any]] = []
        while loop.time() < self._end_s:
            await asyncio.sleep(draws.expovariate(1 / gap_s))
            topic_partition = self._partitions[draws.randrange(len(self._partitions))]
            for _ in range(draws.choice((1, 5, 10, 20))):
                value = f"{name}-{sent}".encode()
                sent += 1
                future = await self._send_and_record_outcome(producer, name, acks, topic_partition, value)
                if future is not None:
                    pending.append(future)
        for future in pending:
            if not future.done():
                await asyncio.wait([future])  # noqa: TID251 - a single future has a fixed order
        await producer.stop()

    async def _send_and_record_outcome(
        self, producer: Any, name: str, acks: int | str, topic_partition: tuple[str, int], value: bytes
    ) -> asyncio.Future[Any] | None:
        topic, partition = topic_partition
        history = self._history
        simulation = self._simulation
        number = -1 if acks == "all" else int(acks)
        token = history.record_send_start(name, topic, partition, value, number, _now_ms())
        try:
            future: asyncio.Future[Any] = await producer.send(topic, value, partition=partition)
        except aiokafka.errors.KafkaError:
            history.record_send_failure(token, _now_ms())  # the record was never queued
            return None

        def on_done(done: asyncio.Future[Any]) -> None:
            simulation.operations += 1
            if done.cancelled() or done.exception() is not None:
                history.record_unknown_send_outcome(token, _now_ms())
            else:
                offset = done.result().offset if done.result() is not None else -1
                history.record_send_success(token, offset if offset >= 0 else None, _now_ms())

        future.add_done_callback(on_done)
        return future

    async def _run_consumer(self, name: str) -> None:
        while True:
            consumer = self._create_consumer(name, auto_offset_reset="none", fetch_max_wait_ms=1_000)
            await _start_with_retries(consumer)
            try:
                await self._poll_records(consumer, name)
            finally:
                await close_consumer(consumer)
            self._simulation.note(f"{name} does not fetch any more")

    def _create_consumer(self, name: str, **options: object) -> Any:
        return aiokafka.AIOKafkaConsumer(
            bootstrap_servers=self._simulation.bootstrap_servers,
            **login_options(self._simulation),
            client_id=name,
            enable_auto_commit=False,
            request_timeout_ms=REQUEST_TIMEOUT_MS,
            retry_backoff_ms=RETRY_BACKOFF_MS,
            **options,
        )

    async def _poll_records(self, consumer: Any, name: str) -> None:
        """Read all partitions from their beginnings, until the fetcher has ended.

        aiokafka 0.14 does not report the end of its fetcher. The fetcher ends with a KeyError
        if a request times out on a closed connection.
        """
        partitions = [aiokafka.TopicPartition(*topic_partition) for topic_partition in self._partitions]
        consumer.assign(partitions)
        self._seek_to_beginning(consumer, name, partitions)
        while not consumer._fetcher.error_future.done():
            try:
                batches = await consumer.getmany(timeout_ms=1_000, max_records=200)
            except aiokafka.errors.OffsetOutOfRangeError as error:
                self._seek_to_beginning(consumer, name, list(error.args[0]))
                continue
            except aiokafka.errors.KafkaError:
                continue
            self._record_polls(name, batches)

    async def _poll_end_offsets(self, name: str) -> None:
        consumer = self._create_consumer(name)
        await _start_with_retries(consumer)
        partitions = [aiokafka.TopicPartition(*topic_partition) for topic_partition in self._partitions]
        try:
            while True:
                try:
                    await consumer.end_offsets(partitions)
                except aiokafka.errors.KafkaError, KeyError:  # as in `_poll_records`
                    await asyncio.sleep(WATCH_S)
                    continue
                self._simulation.operations += 1
                await asyncio.sleep(WATCH_S)
        finally:
            await consumer.stop()

    def _record_polls(self, name: str, batches: dict[Any, Sequence[Any]]) -> None:
        for partition, records in batches.items():
            self._simulation.operations += 1
            pairs = [(record.offset, bytes(record.value)) for record in records]
            self._history.record_poll(name, partition.topic, partition.partition, pairs, _now_ms())

    def _seek_to_beginning(self, consumer: Any, name: str, partitions: list[Any]) -> None:
        """Seek to offset 0: at the start, and if a log is shorter than the read position."""
        for partition in partitions:
            consumer.seek(partition, 0)
            self._history.record_seek(name, partition.topic, partition.partition, 0, _now_ms())


async def _start_with_retries(client: Any) -> None:
    """Start a client, and retry until that succeeds."""
    while True:
        try:
            await client.start()
        except aiokafka.errors.KafkaError, OSError:
            await asyncio.sleep(RETRY_S)
        else:
            return


async def close_consumer(consumer: Any) -> None:
    """Close a consumer, even if `stop` raises the error that ended its fetcher."""
    try:
        await consumer.stop()
    except aiokafka.errors.KafkaError, KeyError:
        await consumer._client.close()


def _now_ms() -> int:
    return int(asyncio.get_running_loop().time() * 1000)


@contextmanager
def fail_run_on_error(simulation: Simulation, name: str) -> Iterator[None]:
    """End the run if the program of a host fails: no task awaits it, so it would vanish silently."""
    try:
        yield
    except Exception as error:  # noqa: BLE001 - the run ends with it
        ended = SimError(f"{name} has ended: {error!r}")
        ended.__cause__ = error
        simulation.loop.abort_run(ended)


async def close_client_or_restart_its_process(
    simulation: Simulation, name: str, client: Any, *errors: type[BaseException]
) -> None:
    """Close a client. Restart its process if closing times out or fails, also with `errors`."""
    errors += (TimeoutError, asyncio.CancelledError, aiokafka.errors.KafkaError, KeyError)
    try:
        async with asyncio.timeout(STOP_S):
            await client.stop()
    except errors:
        simulation.note(f"{name} does not close")
        loop = simulation.loop
        host = simulation.host(name)
        loop.schedule_at_ns(loop.now_ns, lambda: _restart_process(host))
        await asyncio.sleep(STOP_S)


def _restart_process(host: Host) -> None:
    """End a process, and start the next."""
    if host.up and host.program is not None:
        host.crash()
        host.restart()

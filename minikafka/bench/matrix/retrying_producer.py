"""A producer that pipelines and retries batches as Kafka's Java client does.

No Python client pipelines batches of one partition, and only a pipeline can reorder records.
Counterpart: Sender, RecordAccumulator and TransactionManager of the Java client.

How it differs from sending each batch once
    retried-first: Without idempotence, a failed batch returns to the front of the queue. So
        batches that fail together are sent again in reverse order (RecordAccumulator.reenqueue).
    retried-in-order: With idempotence, batches are sent again one at a time, in the order of
        their sequence numbers (shouldStopDrainBatchesForPartition).
    gap-bumps-epoch: If the leader lacks earlier batches that it has acknowledged, the producer
        continues with the next epoch and sequence number 0 (KIP-360).
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from minikafka.bench.matrix.table import format_order_name
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProducePartitionResult, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey

REQUEST_TIMEOUT_S = 3.0
"""`request.timeout.ms`, a tenth of the default, as is `replica.lag.time.max.ms`."""
IN_FLIGHT = 5
"""`max.in.flight.requests.per.connection`."""
RETRY_S = 0.1
"""`retry.backoff.ms`; doubled with each attempt."""
RETRY_S_MAX = 1.0
"""`retry.backoff.max.ms`."""
CONNECT_S = 1.0
"""`socket.connection.setup.timeout.ms`, a tenth of the default."""
_FAILURES_MAX = 3
"""The most failed attempts that the story of a record shows."""
_VERSION = 11  # the last version with topic names and without the rules of KIP-890
_GAPS = (ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID)
_TAKEN = (ErrorCode.NONE, ErrorCode.DUPLICATE_SEQUENCE_NUMBER)


@dataclass(slots=True, eq=False)
class _Batch:
    """One record that has no result yet.

    Args:
        sequence: -1 until the first attempt, and without idempotence.
        retry_at_s: virtual time of the next attempt.
        attempts: number of requests so far.
        link: the connection of the last request.
    """

    number: int
    sequence: int = -1
    retry_at_s: float = 0.0
    attempts: int = 0
    link: ClientConnection | None = None


class RetryingProducer:
    """Writes to partition 0 of a topic, a batch for each record, until it is stopped.

    Args:
        bootstrap: (host, port) of all brokers.
        acks: -1 for all, 0 or 1.
        producer_id: the id of an idempotent producer; -1 for others.
        wall_ms: returns the timestamp of a record.

    Attributes:
        last_success_s: virtual time of the last record that was reported as written.
        written: the numbers of the records that were reported as written.
        stories: what happened to each record, as (virtual seconds, text), by its number.
    """

    def __init__(
        self,
        bootstrap: list[tuple[str, int]],
        topic: str,
        rng: Random,
        *,
        acks: int,
        producer_id: int,
        wall_ms: Callable[[], int],
    ) -> None:
        self.last_success_s = 0.0
        self.written: list[int] = []
        self.stories: dict[int, list[tuple[float, str]]] = defaultdict(list)
        self._bootstrap = bootstrap
        self._topic = topic
        self._wall_ms = wall_ms
        self._draws = rng
        self._acks = acks
        self._producer_id = producer_id
        self._epoch = 0
        self._next_sequence = 0
        self._acknowledged = -1  # the last sequence number
        self._queue: deque[_Batch] = deque()
        self._in_flight: list[_Batch] = []
        self._links: dict[int, ClientConnection] = {}
        self._receivers: list[asyncio.Task[None]] = []
        self._leader = -1
        self._asked: tuple[str, int] | None = None
        self._ready = asyncio.Event()
        self._loop = asyncio.get_running_loop()

    @property
    def is_idle(self) -> bool:
        """True if every record has a result."""
        return not self._queue and not self._in_flight

    def produce(self, record_number: int) -> None:
        """Add a record to the queue."""
        self._queue.append(_Batch(record_number))
        self._ready.set()

    async def run(self) -> None:
        """Send batches from the queue in an endless loop."""
        try:
            await self._send_batches()
        finally:
            for task in self._receivers:
                task.cancel()

    async def _send_batches(self) -> None:
        while True:
            batch = self._next_batch()
            if batch is None:
                self._ready.clear()
                await self._ready.wait()
                continue
            pause_s = batch.retry_at_s - self._loop.time()
            if pause_s > 0:
                await asyncio.sleep(pause_s)
                continue  # another batch may be first now
            link = self._links.get(self._leader)
            if link is None or link.is_closed:
                await self._connect()
                continue
            self._queue.popleft()
            self._send_produce_request(link, batch)

    def _next_batch(self) -> _Batch | None:
        """Return the first batch of the queue if it may be sent now."""
        if not self._queue or len(self._in_flight) >= IN_FLIGHT:
            return None
        first = self._queue[0]
        if first.sequence >= 0 and any(other.sequence < first.sequence for other in self._in_flight):
            return None
        return first

    # --- finding the leader ------------------------------------------------------------------

    async def _connect(self) -> None:
        """Ask another broker for the leader and connect to it, or wait a little.

        The Java client asks the broker with the fewest requests in flight, which is not the one
        that has just failed.
        """
        others = [address for address in self._bootstrap if address != self._asked]
        self._asked = others[self._draws.randrange(len(others))]
        cluster = RemoteCluster([self._asked], CONNECT_S)
        try:
            topic = await cluster.describe_topic(self._topic)
            leader = cluster.brokers.get(topic.partitions[0].leader)
            if leader is not None:
                known = self._links.get(leader.broker_id)
                if known is None or known.is_closed:
                    link = self._links[leader.broker_id] = await ClientConnection.open(
                        leader.host, leader.port, "producer", CONNECT_S, handshake=False
                    )
                    self._receivers.append(self._loop.create_task(self._receive_responses(link)))
                self._leader = leader.broker_id
                self._asked = leader.host, leader.port
                return
        except ConnectionLost, KafkaError:
            pass
        finally:
            await cluster.close()
        await asyncio.sleep(RETRY_S)

    # --- one request -------------------------------------------------------------------------

    def _send_produce_request(self, link: ClientConnection, batch: _Batch) -> None:
        if self._producer_id >= 0 and batch.sequence < 0:
            batch.sequence = self._next_sequence
            self._next_sequence += 1
        batch.attempts += 1
        built = build_batch(
            [DecodedRecord(0, self._wall_ms(), None, format_order_name(batch.number).encode())],
            producer_id=self._producer_id,
            producer_epoch=self._epoch if self._producer_id >= 0 else -1,
            base_sequence=batch.sequence,
        )
        request = ProduceRequest(
            None,
            self._acks,
            int(REQUEST_TIMEOUT_S * 1000),
            [ProduceTopic(self._topic, None, [ProducePartition(0, memoryview(built.view))])],
        )
        link.send(ApiKey.PRODUCE, _VERSION, request)
        if not self._acks:
            self._record_success(batch, "the producer sends {} and does not wait for a response")
            return
        self._in_flight.append(batch)
        batch.link = link
        self._loop.call_later(REQUEST_TIMEOUT_S, self._time_out_request, link, batch, batch.attempts)

    def _time_out_request(self, link: ClientConnection, batch: _Batch, attempt: int) -> None:
        """Close the connection if the response is late, as the Java client does."""
        if batch in self._in_flight and batch.attempts == attempt and not link.is_closed:
            link.stream.transport.abort()

    async def _receive_responses(self, link: ClientConnection) -> None:
        """Pass responses to the batches in their order; then fail those without a response."""
        try:
            while True:
                result = (await link.receive_response()).topics[0].partitions[0]
                oldest = next(batch for batch in self._in_flight if batch.link is link)
                self._handle_response(link, oldest, result)
        except ConnectionLost:
            for batch in [batch for batch in self._in_flight if batch.link is link]:
                self._handle_response(link, batch, None)

    def _handle_response(self, link: ClientConnection, batch: _Batch, result: ProducePartitionResult | None) -> None:
        self._in_flight.remove(batch)
        self._ready.set()
        code = ErrorCode.NETWORK_EXCEPTION if result is None else ErrorCode(result.error_code)
        if result is not None and code in _TAKEN:
            self._acknowledged = max(self._acknowledged, batch.sequence)
            offset = result.base_offset
            news = f"written {{}} at offset {offset}" if offset >= 0 else "{} already"
            self._record_success(batch, f"a broker reports that it has {news}")
            return
        if batch.attempts <= _FAILURES_MAX:
            self._log_batch_event(batch, f"{{}} failed with {code.name}: the producer sends it again")
        backoff_s = min(RETRY_S * 2 ** (batch.attempts - 1), RETRY_S_MAX)
        batch.retry_at_s = self._loop.time() + backoff_s
        self._requeue_batch(batch)
        if code in _GAPS:
            if batch.sequence == self._acknowledged + 1:
                self._bump_epoch()
        elif not link.is_closed and code != ErrorCode.NOT_ENOUGH_REPLICAS:
            self._leader = -1  # the leader may have changed

    def _record_success(self, batch: _Batch, step: str) -> None:
        self.last_success_s = self._loop.time()
        self.written.append(batch.number)
        self._log_batch_event(batch, step)

    def _log_batch_event(self, batch: _Batch, text: str) -> None:
        """Add a line to the story of a record; `{}` stands for its name."""
        line = self._loop.time(), text.format(format_order_name(batch.number))
        self.stories[batch.number].append(line)

    def _requeue_batch(self, batch: _Batch) -> None:
        self._queue.appendleft(batch)
        if batch.sequence >= 0:
            retried = [queued for queued in self._queue if queued.sequence >= 0]
            new = [queued for queued in self._queue if queued.sequence < 0]
            retried.sort(key=lambda queued: queued.sequence)
            self._queue = deque([*retried, *new])

    def _bump_epoch(self) -> None:
        """Number all batches without a result from 0, in the next epoch."""
        self._epoch += 1
        self._acknowledged = -1
        numbered = [*self._in_flight, *(batch for batch in self._queue if batch.sequence >= 0)]
        numbered.sort(key=lambda batch: batch.sequence)
        for sequence, batch in enumerate(numbered):
            batch.sequence = sequence
        self._next_sequence = len(numbered)

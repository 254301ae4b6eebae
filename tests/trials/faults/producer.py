"""Faults of idempotent producers: requests and responses that are lost in a pipeline.

aiokafka sends one batch per partition at a time, Kafka's Java client five.
"""

import asyncio
from dataclasses import dataclass
from random import Random

from minikafka.cluster.client.single_requests import Client, ProducerIdResult
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
lazy from minikafka.sim.simulation import Simulation

__all__ = ["PRODUCER_KINDS", "pipelined_producer"]

PIPELINED = "pipelined"
IN_FLIGHT = 5
"""Batches in flight at once (max.in.flight.requests): as many as a log can deduplicate."""
_ANSWER_S = 2.5
_TIMEOUT_MS = 2_000
_LOST = 0.3
"""The probability that a response is lost. A request is lost half as often."""
_BUMPS = 0.2
_ATTEMPTS = 6
BRIEF = {"retention.ms": 2_000, "segment.ms": 500}
"""A retention so short that frequent retention checks drop the state of active producers."""


@dataclass
class _SentBatch:
    """One batch. `offset` is set when the batch is acknowledged."""

    epoch: int
    sequence: int
    records: tuple[Record, ...]
    offset: int | None = None


class _PipelinedProducer:
    """An idempotent producer with several batches in flight to one partition."""

    def __init__(self, simulation: Simulation, client: Client, identity: ProducerIdResult, draws: Random) -> None:
        self._loop = simulation.loop
        self._client = client
        self._producer_id = identity.producer_id
        self._epoch = identity.producer_epoch
        self._draws = draws
        self._next = 0
        self._done: list[_SentBatch] = []

    async def send_batches_until_acknowledged(self) -> None:
        """Send some batches, and retry until all are acknowledged.

        Raises:
            KafkaError: REQUEST_TIMED_OUT if a batch is unacknowledged after the last attempt.
        """
        window = [self._next_batch() for _ in range(self._draws.randint(2, IN_FLIGHT))]
        for _ in range(_ATTEMPTS):
            left = [sent for sent in window if sent.offset is None]
            if not left:
                break
            await self._send_all(left)
        else:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "never acknowledged")
        self._done = [*self._done, *window][-IN_FLIGHT:]
        if self._draws.random() < _LOST:
            # Send an acknowledged batch again, as if its response had been lost.
            await self._send_all([self._done[self._draws.randrange(len(self._done))]])
        if self._draws.random() < _BUMPS:
            # Bump the epoch, as Kafka's client does if a batch's outcome is unknown (KIP-360).
            self._epoch = self._epoch + 1
            self._next = 0

    def _next_batch(self) -> _SentBatch:
        count = self._draws.randint(1, 3)
        now_timestamp_ms = self._loop.wall_ms()
        values = [b"%d-%d" % (self._producer_id, self._next + at) for at in range(count)]
        records = tuple(Record(PIPELINED, 0, -1, now_timestamp_ms, None, value) for value in values)
        sent = _SentBatch(self._epoch, self._next, records)
        self._next += count
        return sent

    async def _send_all(self, batches: list[_SentBatch]) -> None:
        """Send batches concurrently and in order. Drop some requests and some responses."""
        loop = asyncio.get_running_loop()
        on_the_way = [
            (sent, loop.create_task(self._send_batch(sent))) for sent in batches if self._draws.random() >= _LOST / 2
        ]
        for sent, task in on_the_way:
            try:
                offset = await task
            except KafkaError, TimeoutError:
                continue
            if self._draws.random() >= _LOST:
                sent.offset = offset

    async def _send_batch(self, sent: _SentBatch) -> int:
        async with asyncio.timeout(_ANSWER_S):
            result = await self._client.produce(
                PIPELINED,
                0,
                sent.records,
                producer_id=self._producer_id,
                producer_epoch=sent.epoch,
                base_sequence=sent.sequence,
                timeout_ms=_TIMEOUT_MS,
            )
        return result.base_offset


async def pipelined_producer(simulation: Simulation, draws: Random) -> None:
    """Let an idempotent producer send several rounds of batches, and lose some of them."""
    cluster = simulation.cluster
    image = simulation.invariants.model.image
    simulation.faults += 1
    try:
        if image is not None and PIPELINED not in image.topics:
            await cluster.create_topic(PIPELINED, config=BRIEF)
        client = cluster.client()
        pipeline = _PipelinedProducer(simulation, client, await client.init_producer_id(), draws)
        for _ in range(draws.randint(3, 8)):
            await pipeline.send_batches_until_acknowledged()
    except KafkaError, TimeoutError:
        return


PRODUCER_KINDS = (pipelined_producer,)
"""Every kind of this file, in a fixed order."""

"""Writes the input records of a checked application."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from aiokafka import AIOKafkaProducer

from minikafka.check.application_run import Position
from minikafka.check.input_records import input_record
from minikafka.check.simulated.step_recorder import StepRecorder
from minikafka.sim.simulation import Simulation

__all__ = ["ApplicationFeed"]

GAP_S_MAX = 0.2
"""The longest time between two input records."""
TRANSACTION_RECORDS_MAX = 4
ABORTED = 0.3
"""The fraction of the transactions that are aborted."""


class ApplicationFeed:
    """The producer of the input records.

    Args:
        topics: the topics that get the records, round-robin.
        transactions: write in transactions, some of which are aborted.

    Attributes:
        inputs: the position of each judged record, by name.
        aborted: the judged records of aborted transactions.
    """

    def __init__(
        self,
        simulation: Simulation,
        recorder: StepRecorder,
        topics: Sequence[str],
        *,
        transactions: bool = False,
    ) -> None:
        self._simulation = simulation
        self._recorder = recorder
        self._topics = topics
        self._transactions = transactions
        self._judged = True
        self.inputs: dict[str, Position] = {}
        self.aborted: dict[str, None] = {}

    async def write(self, numbers: Sequence[int], *, judged: bool = True) -> None:
        """Write the records with these numbers.

        Args:
            judged: False for records whose results do not matter.
        """
        self._judged = judged
        await self._simulation.host("feed").spawn(self._write(numbers))

    async def _write(self, numbers: Sequence[int]) -> None:
        transactions = self._transactions and self._judged
        producer = AIOKafkaProducer(
            bootstrap_servers=self._simulation.bootstrap,
            acks="all",
            enable_idempotence=True,
            transactional_id="feed" if transactions else None,
        )
        async with producer:
            if not transactions:
                for number in numbers:
                    await self._send(producer, number)
                return
            draws, left = self._simulation.rng, list(numbers)
            while left:
                count = draws.randint(1, TRANSACTION_RECORDS_MAX)
                await self._transact(producer, left[:count], abort=draws.random() < ABORTED)
                del left[:count]

    async def _transact(
        self, producer: AIOKafkaProducer, numbers: Sequence[int], *, abort: bool
    ) -> None:
        await producer.begin_transaction()
        names = tuple([await self._send(producer, number) for number in numbers])
        if not abort:
            await producer.commit_transaction()
            return
        self.aborted.update(dict.fromkeys(names))
        await producer.abort_transaction()
        self._recorder.add("aborted", names)

    async def _send(self, producer: AIOKafkaProducer, number: int) -> str:
        """Write a record, and wait a little; return its name."""
        topic = self._topics[number % len(self._topics)]
        name, value = input_record(topic, number)
        stored = await producer.send_and_wait(topic, value, key=name.encode())
        position = Position(stored.topic, stored.partition, stored.offset)
        if self._judged:
            self.inputs[name] = position
            broker = self._recorder.broker(stored.topic, stored.partition)
            self._recorder.add("stored", (name,), position, broker)
        await asyncio.sleep(self._simulation.rng.uniform(0, GAP_S_MAX))
        return name

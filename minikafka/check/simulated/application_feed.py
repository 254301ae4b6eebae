"""Writes the input records of a checked application."""

import asyncio
from collections.abc import Callable, Sequence

from aiokafka import AIOKafkaProducer

from minikafka.check.observation.application_run import Position
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.harness.record_reader import InputRecord
from minikafka.sim.simulation import Simulation

GAP_S_MAX = 0.2
"""The longest time between two input records."""
TRANSACTION_RECORDS_MAX = 4
ABORTED = 0.3
"""The fraction of the transactions that are aborted."""


class ApplicationFeed:
    """The producer of the input records.

    Args:
        broker: returns the name of a partition's leader.
        transactions: write in transactions, some of which are aborted.
        keeps_partitions: write each record to its own partition, even if its key is its id.
    """

    def __init__(
        self,
        simulation: Simulation,
        recorder: StepRecorder,
        broker: Callable[[str, int], str],
        *,
        transactions: bool = False,
        keeps_partitions: bool = False,
    ) -> None:
        self._simulation = simulation
        self._recorder = recorder
        self._broker = broker
        self._transactions = transactions
        self._keeps_partitions = keeps_partitions
        self._judged = True

    async def write_input_records(self, records: Sequence[InputRecord], *, check_results: bool = True) -> None:
        """Write records.

        Args:
            check_results: False for records whose results do not matter.
        """
        self._judged = check_results
        await self._simulation.host("feed").spawn(self._produce_records(records))

    async def _produce_records(self, records: Sequence[InputRecord]) -> None:
        transactions = self._transactions and self._judged
        producer = AIOKafkaProducer(
            bootstrap_servers=self._simulation.bootstrap_servers,
            acks="all",
            enable_idempotence=True,
            transactional_id="feed" if transactions else None,
        )
        async with producer:
            if not transactions:
                for record in records:
                    await self._send_record_and_return_id(producer, record)
                return
            draws = self._simulation.rng
            left = list(records)
            while left:
                count = draws.randint(1, TRANSACTION_RECORDS_MAX)
                await self._write_transaction(producer, left[:count], abort=draws.random() < ABORTED)
                del left[:count]

    async def _write_transaction(
        self, producer: AIOKafkaProducer, records: Sequence[InputRecord], *, abort: bool
    ) -> None:
        await producer.begin_transaction()
        names = tuple([await self._send_record_and_return_id(producer, record) for record in records])
        if not abort:
            await producer.commit_transaction()
            return
        self._recorder.aborted.update(dict.fromkeys(names))
        await producer.abort_transaction()
        self._recorder.add_step("aborted", names)

    async def _send_record_and_return_id(self, producer: AIOKafkaProducer, record: InputRecord) -> str:
        """Write a record, and wait a little; return its name."""
        # Keys that are ids spread the records over the partitions.
        is_spread = record.key == record.name.encode() and not self._keeps_partitions
        partition = None if is_spread else record.partition
        stored = await producer.send_and_wait(
            record.topic, record.value, record.key, partition, headers=list(record.headers)
        )
        position = Position(stored.topic, stored.partition, stored.offset)
        if self._judged:
            self._recorder.add_input_record(record.name, position, self._broker(*position[:2]))
        await asyncio.sleep(self._simulation.rng.uniform(0, GAP_S_MAX))
        return record.name

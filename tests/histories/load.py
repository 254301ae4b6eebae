"""The load of a history: one producer and one member of a group, with their default settings.

All three clients run the same program. It writes the numbers -2 and -1, and waits until it has read
them. Then it writes the numbers from 0 at a steady rate, to the two partitions in turn. After a
failed transaction, it continues with a new producer.

As a process, it takes the servers, the number of records, the rate and the size of a transaction
(0 for none), and prints lines such as "acknowledged 7", "failed 8" and "read 7".
"""

from __future__ import annotations

import asyncio
import sys
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

from tests.conformance.kafka import ends_with_parent
from tests.histories.history import GROUP, ORDERS, RECORDS_PER_S, History
from tests.histories.java import java_command
from tests.histories.ledger import Ledger

_TRANSACTION_SIZE = 20


async def run_load(history: History, servers: str, ledger: Ledger) -> None:
    """Run the history's client until the task is cancelled."""
    if history.client == "aiokafka":
        await _AiokafkaLoad(history, servers, ledger).run()
        return
    if history.client == "java":
        command = java_command("JavaLoad")
    else:
        script = Path(__file__).with_name("confluent_load.py")
        command = [*ends_with_parent(), sys.executable, str(script)]
    size = _TRANSACTION_SIZE if history.transactions else 0
    command += map(str, (servers, ledger.count, RECORDS_PER_S, size))
    with tempfile.TemporaryFile() as log:
        process = await asyncio.create_subprocess_exec(
            *command, stdout=asyncio.subprocess.PIPE, stderr=log
        )
        try:
            async for line in process.stdout:
                ledger.note(*line.decode().split())
            log.seek(0)
            raise RuntimeError(f"the load exited: {log.read().decode()}")
        finally:
            with suppress(ProcessLookupError):
                process.kill()
            await process.communicate()


async def run_like_java(history: History, servers: str, ledger: Ledger) -> None:
    """Run aiokafka with the Java producer's idempotence and `acks=all`."""
    await _AiokafkaLoad(history, servers, ledger, enable_idempotence=True).run()


class _AiokafkaLoad:
    def __init__(
        self, history: History, servers: str, ledger: Ledger, **config: object
    ) -> None:
        self._has_transactions = history.transactions
        self._servers = servers
        self._ledger = ledger
        self._config = config | ({"transactional_id": "shop"} if history.transactions else {})
        self._producer = None

    async def run(self) -> None:
        try:
            await asyncio.gather(self._consume(), self._produce())
        finally:
            await self._close_producer()

    async def _consume(self) -> None:
        consumer = AIOKafkaConsumer(
            ORDERS,
            bootstrap_servers=self._servers,
            group_id=GROUP,
            auto_offset_reset="earliest",
        )
        try:
            await consumer.start()
            while True:
                with suppress(KafkaError):
                    self._ledger.note("read", (await consumer.getone()).value.decode())
        finally:
            await _stop(consumer)

    async def _produce(self) -> None:
        now = asyncio.get_running_loop().time
        await self._write(range(-2, 0))
        await self._ledger.has_begun.wait()
        size = _TRANSACTION_SIZE if self._has_transactions else 1
        for first in range(0, self._ledger.count, size):
            await asyncio.sleep(self._ledger.began + first / RECORDS_PER_S - now())
            await self._write(range(first, first + size))

    async def _write(self, numbers: range) -> None:
        try:
            if self._producer is None:
                self._producer = AIOKafkaProducer(
                    bootstrap_servers=self._servers, **self._config
                )
                await self._producer.start()
            if self._has_transactions:
                async with self._producer.transaction():
                    await asyncio.gather(*[await self._send(number) for number in numbers])
                self._report(numbers, None)
            else:
                for number in numbers:
                    (await self._send(number)).add_done_callback(
                        partial(self._delivered, number)
                    )
        except KafkaError as error:
            self._report(numbers, error)
            if self._has_transactions:
                await self._close_producer()

    async def _send(self, number: int) -> asyncio.Future:
        return await self._producer.send(ORDERS, b"%d" % number, partition=number % 2)

    def _delivered(self, number: int, delivery: asyncio.Future) -> None:
        self._report([number], delivery.cancelled() or delivery.exception())

    def _report(self, numbers: Iterable[int], error: object) -> None:
        for number in numbers:
            self._ledger.note("failed" if error else "acknowledged", str(number))

    async def _close_producer(self) -> None:
        if self._producer is not None:
            await _stop(self._producer)
            self._producer = None


async def _stop(client: AIOKafkaConsumer | AIOKafkaProducer) -> None:
    with suppress(KafkaError, TimeoutError):
        await asyncio.wait_for(client.stop(), 2)

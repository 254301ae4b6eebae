"""The load of a history: one producer and one member of a group.

All three clients run the same program. It writes the numbers -2 and -1, and waits until it has read
them. Then it writes the numbers from 0 at a steady rate, to the two partitions in turn. After a
failed transaction, it continues with a new producer.

As a process, it takes the servers, the number of records, the rate, the size of a transaction (0 for
none) and the producer's settings as NAME=VALUE. It prints lines such as "acknowledged 7", "failed 8" and "read 7".

Only aiokafka aborts transactions on purpose, and follows the steps "hold" and "release".
"""

import asyncio
import sys
import tempfile
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

from tests.conformance.kafka import ends_with_parent
from tests.histories.history import GROUP, ORDERS, PRODUCER, RECORDS_PER_S, TRANSACTION_SIZE, History
from tests.histories.java import java_command
from tests.histories.ledger import ABORTED, Ledger

Spawn = Callable[[Coroutine], asyncio.Task]

_POLL_S = 0.1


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
    size = TRANSACTION_SIZE if history.transactions else 0
    command += map(str, (servers, ledger.count, RECORDS_PER_S, size))
    config = {"client.id": PRODUCER} | history.producer_config
    command += [f"{name}={value}".lower() for name, value in config.items()]
    with tempfile.TemporaryFile() as log:
        process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE, stderr=log)
        try:
            async for line in process.stdout:
                ledger.note(*line.decode().split())
            log.seek(0)
            raise RuntimeError(f"the load exited: {log.read().decode()}")
        finally:
            with suppress(ProcessLookupError):
                process.kill()
            await process.communicate()


async def run_in_virtual_time(spawn_producer: Spawn, history: History, servers: str, ledger: Ledger) -> None:
    """Run aiokafka with the `acks` and the idempotence of the history's client."""
    config = {} if history.client == "aiokafka" else {"acks": "all"}
    await _AiokafkaLoad(history, servers, ledger, **config).run(spawn_producer)


class _AiokafkaLoad:
    def __init__(self, history: History, servers: str, ledger: Ledger, **config: object) -> None:
        self._has_transactions = history.transactions
        self._aborts = history.aborts
        self._servers = servers
        self._ledger = ledger
        self._config = config | {"client_id": PRODUCER, "enable_idempotence": history.is_idempotent}
        if history.transactions:
            self._config["transactional_id"] = "shop"
        if "request.timeout.ms" in history.producer_config:
            self._config["request_timeout_ms"] = history.producer_config["request.timeout.ms"]
        self._producer = None

    async def run(self, spawn_producer: Spawn = asyncio.create_task) -> None:
        try:
            await asyncio.gather(self._consume(), spawn_producer(self._produce()))
        finally:
            await self._close_producer()

    async def _wait_while_held(self, part: str) -> None:
        while part in self._ledger.held:
            await asyncio.sleep(_POLL_S)

    async def _consume(self) -> None:
        while True:
            await self._consume_until_held()
            await self._wait_while_held("consumer")

    async def _consume_until_held(self) -> None:
        consumer = AIOKafkaConsumer(
            ORDERS,
            bootstrap_servers=self._servers,
            group_id=GROUP,
            auto_offset_reset="earliest",
            isolation_level="read_committed" if self._aborts else "read_uncommitted",
        )
        try:
            await consumer.start()
            while "consumer" not in self._ledger.held:
                with suppress(KafkaError):
                    self._ledger.note("read", (await consumer.getone()).value.decode())
        finally:
            await _stop(consumer)

    async def _produce(self) -> None:
        now = asyncio.get_running_loop().time
        await self._write(range(-2, 0))
        await self._ledger.has_begun.wait()
        size = TRANSACTION_SIZE if self._has_transactions else 1
        for first in range(0, self._ledger.count, size):
            await asyncio.sleep(self._ledger.began + first / RECORDS_PER_S - now())
            await self._write(range(first, first + size))

    async def _write(self, numbers: range) -> None:
        try:
            if self._producer is None:
                self._producer = AIOKafkaProducer(bootstrap_servers=self._servers, **self._config)
                await self._producer.start()
            if self._aborts:
                await self._write_and_abort()
            if self._has_transactions:
                async with self._producer.transaction():
                    await asyncio.gather(*[await self._send(number) for number in numbers])
                    await self._wait_while_held("commit")
                self._report(numbers, None)
            else:
                for number in numbers:
                    (await self._send(number)).add_done_callback(partial(self._delivered, number))
        except KafkaError as error:
            self._report(numbers, error)
            if self._has_transactions:
                await self._close_producer()

    async def _write_and_abort(self) -> None:
        await self._producer.begin_transaction()
        await self._producer.send_and_wait(ORDERS, ABORTED.encode(), partition=0)
        await asyncio.sleep(_POLL_S)  # the consumer fetches while the transaction is open
        await self._producer.abort_transaction()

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

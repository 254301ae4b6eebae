"""Runs a cell of the consumers' table: orders come in, and each must have one invoice."""

import asyncio
import logging
from collections.abc import Sequence
from typing import Any, override

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka import TopicPartition as ClientPartition
from aiokafka.errors import KafkaError as ClientError

from minikafka.bench.matrix.table import CellRun, Column, MatrixTable, Row, format_order_name, parse_order_number
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.sim.clients.own_producer import TransactionalProducer
from minikafka.sim.engine.hosts import Host
from minikafka.sim.simulation import Simulation

ORDERS = "orders"
INVOICES = "invoices"
APPLICATION = "billing"
GROUP = f"{APPLICATION}-offsets"
CONFIG = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "group.min.session.timeout.ms": 1_000,
}
SESSION_MS = 2_000
_COUNT = 60
NUMBERS = range(1, _COUNT + 1)
_AT_ONCE = 5
"""`max.poll.records`."""
_WORK_S = 0.01
"""How long the application takes for a record."""
_AUTO_COMMIT_S = 0.1
_PAUSE_S = 4.0
QUIET_S = 5.0
"""Longer than the session of a killed member, which keeps its partition until then."""
_DONE_S = 30.0


class BillingScenario(CellRun):
    """An application that reads orders and writes an invoice for each; all its processes.

    Attributes:
        last_step_s: virtual time of the last invoice.
        tasks: the main task of each process.
    """

    def __init__(self, simulation: Simulation, row: Row) -> None:
        super().__init__(simulation, row, APPLICATION)
        self.commit = row.settings["commit"]
        self.last_step_s = 0.0
        self.tasks: list[asyncio.Task[Any]] = []

    @override
    async def run(self, fault: Column) -> None:
        """Let the application work through the orders; each must have one invoice."""
        logging.getLogger("aiokafka").setLevel(logging.CRITICAL)  # it logs each fault
        simulation = self.simulation
        for topic in (ORDERS, INVOICES):
            await simulation.cluster.create_topic(topic)
        orders = [format_order_name(number).encode() for number in NUMBERS]
        for at in range(0, _COUNT, _AT_ONCE):
            await simulation.cluster.client().produce(ORDERS, 0, orders[at : at + _AT_ONCE])
        await fault.cause(self)
        await simulation.wait_until(lambda: simulation.now - self.last_step_s > QUIET_S, _DONE_S)
        for host in list(simulation.network.hosts.values()):
            if host.name.startswith(APPLICATION):
                host.program = None
                host.crash()
        self.count_outcomes([record.value for record in simulation.records(INVOICES)])

    def count_outcomes(self, invoices: Sequence[bytes | None]) -> None:
        """Count the orders without exactly one invoice. The order of invoices does not matter."""
        numbers = [parse_order_number(invoice) for invoice in invoices]
        self.outcome.count_delivery_anomalies(NUMBERS, numbers, "LD")
        for letter, name in self.outcome.examples.items():
            self.log_event(f"{name} has {'no' if letter == 'L' else 'more than one'} invoice")

    def start_consumer_process(self, name: str) -> Host:
        """Start a process of the application on a new host."""
        host = self.simulation.host(name)
        self.tasks.append(host.start(lambda: ConsumerProcess(self, name).run()))
        return host

    async def wait_for_first_invoice(self) -> None:
        """Wait until the application has begun."""
        await self.simulation.wait_until(lambda: self.last_step_s > 0)

    async def wait_for_some_orders(self) -> None:
        """Wait until the application has begun, and then for a random time."""
        await self.wait_for_first_invoice()
        await asyncio.sleep(self.draws.uniform(0, _COUNT * _WORK_S / 2))


class ConsumerProcess:
    """One process of the application."""

    def __init__(self, billing: BillingScenario, name: str) -> None:
        self._billing = billing
        self._name = name
        self._consumer: Any
        self._producer: Any
        self._polled: Any = None  # the last record that a poll has returned
        self._committed_s = 0.0
        self._waiting: asyncio.Queue[Any] = asyncio.Queue()

    async def run(self) -> None:
        """Work until the process ends, or a successor with the same transactional id starts."""
        await self._connect()
        work = _ORDERS_OF_WORK[self._billing.commit]
        while True:
            try:
                await self._auto_commit()
                batches = await self._consumer.getmany(timeout_ms=100, max_records=_AT_ONCE)
                for records in batches.values():
                    await work(self, records)
            except ClientError:  # the process has lost its membership, and joins again
                self._polled = None
            except KafkaError, ConnectionLost:
                return

    async def _connect(self) -> None:
        billing = self._billing
        bootstrap = billing.simulation.bootstrap_servers
        if billing.commit == "transaction":
            self._producer = TransactionalProducer(bootstrap, APPLICATION, [INVOICES], billing.draws, 2)
            await self._producer.init_producer_id(10_000)
        else:
            self._producer = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True)
            await self._producer.start()
        self._consumer = AIOKafkaConsumer(
            ORDERS,
            bootstrap_servers=bootstrap,
            group_id=GROUP,
            enable_auto_commit=False,
            auto_offset_reset="earliest",
            session_timeout_ms=SESSION_MS,
            heartbeat_interval_ms=500,
            fetch_max_wait_ms=100,
        )
        await self._consumer.start()
        if billing.commit == "automatic-other-thread":
            host = billing.simulation.host(self._name)
            billing.tasks.append(host.spawn(self._process_queued_records()))

    # --- orders of work ----------------------------------------------------------------------

    async def commit_then_process(self, records: Sequence[Any]) -> None:
        """Commit the offsets of a poll, then process its records."""
        await self._commit_offset_after(records[-1])
        await self._produce_invoices(records)

    async def process_then_commit(self, records: Sequence[Any]) -> None:
        """Process the records of a poll, then commit their offsets."""
        await self._produce_invoices(records)
        await self._commit_offset_after(records[-1])

    async def process_with_auto_commit(self, records: Sequence[Any]) -> None:
        """Process the records of a poll; a later poll commits their offsets."""
        self._polled = records[-1]
        await self._produce_invoices(records)

    async def process_in_background(self, records: Sequence[Any]) -> None:
        """Pass records to another task; a later poll commits their offsets."""
        self._polled = records[-1]
        self._waiting.put_nowait(records)

    async def process_in_transaction(self, records: Sequence[Any]) -> None:
        """Write the results and the offset in one transaction."""
        values = []
        for record in records:
            await asyncio.sleep(_WORK_S)
            values.append(record.value)
        await self._producer.send_with_retries(self._producer.build_next_batch(TopicPartition(INVOICES, 0), values))
        coordinator = self._consumer._coordinator  # noqa: SLF001 - of aiokafka
        await self._producer.commit_offset(
            TopicPartition(ORDERS, 0), records[-1].offset + 1, coordinator.generation, coordinator.member_id
        )
        await self._producer.end_transaction(committed=True)
        self._billing.last_step_s = self._billing.simulation.now

    async def _process_queued_records(self) -> None:
        while True:
            await self._produce_invoices(await self._waiting.get())

    async def _produce_invoices(self, records: Sequence[Any]) -> None:
        for record in records:
            await asyncio.sleep(_WORK_S)
            await self._producer.send_and_wait(INVOICES, record.value)
            self._billing.last_step_s = self._billing.simulation.now

    async def _auto_commit(self) -> None:
        """Commit the offsets of earlier polls, as a poll of the Java consumer does."""
        now_s = self._billing.simulation.now
        if self._polled is not None and now_s - self._committed_s >= _AUTO_COMMIT_S:
            self._committed_s = now_s
            newest = self._polled
            self._polled = None
            await self._commit_offset_after(newest)

    async def _commit_offset_after(self, record: Any) -> None:
        await self._consumer.commit({ClientPartition(ORDERS, 0): record.offset + 1})


_ORDERS_OF_WORK = {
    "first": ConsumerProcess.commit_then_process,
    "last": ConsumerProcess.process_then_commit,
    "automatic": ConsumerProcess.process_with_auto_commit,
    "automatic-other-thread": ConsumerProcess.process_in_background,
    "transaction": ConsumerProcess.process_in_transaction,
}

_ROWS = (
    Row({"commit": "first"}, "offsets are committed before the records are processed", "L ."),
    Row({"commit": "last"}, "offsets are committed after the records are processed", "D D"),
    Row({"commit": "automatic"}, "enable.auto.commit=true, processing between polls", "D D"),
    Row({"commit": "automatic-other-thread"}, "enable.auto.commit=true, processing in another thread", "Ld d"),
    Row({"commit": "transaction"}, "results and offsets are written in one transaction", ". ."),
)


async def _kill_consumer(billing: BillingScenario) -> None:
    host = billing.start_consumer_process("billing")
    await billing.wait_for_some_orders()
    billing.log_event("the application is killed, and started again")
    host.crash()
    await asyncio.sleep(0.2)
    host.restart()


async def _pause_consumer(billing: BillingScenario) -> None:
    host = billing.start_consumer_process("billing")
    await billing.wait_for_some_orders()
    billing.log_event("the application stands still for longer than its session, and another starts")
    host.pause(_PAUSE_S)
    billing.start_consumer_process("billing-2")
    await asyncio.sleep(_PAUSE_S)
    billing.log_event("the first one continues")


_FAULTS = (
    Column("consumer-killed", "The application is killed and started again", _kill_consumer),
    Column(
        "consumer-paused",
        "The application stands still for longer than its session; another one takes over, and "
        "then the first one continues",
        _pause_consumer,
    ),
)

_REASONS = {
    "commit=first": "The offset was committed, so no consumer reads the record again.",
    "commit=automatic-other-thread": "A poll commits the records of earlier polls, although they still wait.",
}
CONSUMERS = MatrixTable(
    "Consumers",
    _ROWS,
    _FAULTS,
    BillingScenario,
    {"brokers": 1, "config": CONFIG},
    lambda row, fault: _REASONS.get(row.name, ""),
)

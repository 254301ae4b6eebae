"""Runs a cell of the transactions' table: does a consumer ever see a part of a transaction?"""

import asyncio
from collections import Counter
from contextlib import suppress
from typing import cast, override

from minikafka.bench.matrix.table import CellRun, Column, MatrixTable, Row
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.views.fetched_records import Isolation
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import Shape
from minikafka.sim.clients.own_producer import TransactionalProducer
from minikafka.sim.simulation import Simulation

TOPIC = "payments"
APPLICATION = "bank"
"""The transactional id."""
CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 500,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
    "transaction.state.log.num.partitions": 1,
}
_TIMEOUT_MS = 3_000
_DECISION_S = 0.01
"""About how long a coordinator takes to end a transaction."""
_READABLE_S = 20.0


class BankTransferScenario(CellRun):
    """An application that writes a debit and a credit in each transaction.

    Attributes:
        decisions: True for each transaction that was committed, False if not, None if unknown.
    """

    def __init__(self, simulation: Simulation, row: Row) -> None:
        super().__init__(simulation, row, APPLICATION)
        self.decisions: dict[str, bool | None] = {}

    @override
    async def run(self, fault: Column) -> None:
        """Compare the records that a consumer gets with the decisions of the application."""
        simulation = self.simulation
        await simulation.cluster.create_topic(TOPIC, partitions=2)
        await fault.cause(self)
        simulation.calm()
        await simulation.wait_until(lambda: _has_no_open_transaction(simulation), _READABLE_S)
        isolation = cast("Isolation", self.settings["isolation.level"])
        records = simulation.cluster.records(TOPIC, isolation=isolation)
        self.count_outcomes([(record.value or b"").decode() for record in records])

    def count_outcomes(self, values: list[str]) -> None:
        """Count the transactions that the consumer has got in part, twice or not at all."""
        outcome = self.outcome
        visible = Counter(value.partition(":")[0] for value in set(values))
        for name, committed in self.decisions.items():
            if visible[name] == 1 or (visible[name] and committed is False):
                outcome.count_affected_record("T", name)
            elif committed and not visible[name]:
                outcome.count_affected_record("L", name)
        if len(set(values)) < len(values):
            outcome.count_affected_record("D", next(value for value in values if values.count(value) > 1))
        if shown := outcome.examples.get("T") or outcome.examples.get("L"):
            parts = [value for value in values if value.startswith(f"{shown}:")]
            self.log_event(f"the consumer gets {' and '.join(parts) or f'nothing of {shown}'}")

    def kill_coordinator(self) -> None:
        """Kill the broker that is the transaction coordinator."""
        self.simulation.broker(self.simulation.cluster.leader(TRANSACTIONS_TOPIC, 0)).crash()

    async def start_producer(self) -> TransactionalProducer:
        """Start a producer with the application's transactional id."""
        servers = self.simulation.bootstrap_servers
        version = int(self.settings["transaction.version"])
        producer = TransactionalProducer(servers, APPLICATION, [TOPIC], self.draws, version)
        await producer.init_producer_id(_TIMEOUT_MS)
        return producer

    async def begin_transfer_with_debit(self, producer: TransactionalProducer) -> str:
        """Begin a transaction with its first record; return its name."""
        name = f"transfer-{len(self.decisions) + 1}"
        self.decisions[name] = None
        await self._send_transfer_record(producer, name, 0)
        return name

    async def send_credit_record(self, producer: TransactionalProducer, name: str) -> None:
        """Write the second record, to another partition."""
        await self._send_transfer_record(producer, name, 1)

    async def _send_transfer_record(self, producer: TransactionalProducer, name: str, partition: int) -> None:
        value = f"{name}:{('debit', 'credit')[partition]}".encode()
        await producer.send_with_retries(producer.build_next_batch(TopicPartition(TOPIC, partition), [value]))

    async def end_transaction(self, producer: TransactionalProducer, name: str, *, committed: bool) -> Shape:
        """Commit or abort a transaction; return the request."""
        request = await producer.end_transaction(committed=committed)
        self.decisions[name] = committed
        self.log_event(f"the producer {'commits' if committed else 'aborts'} {name}")
        return request

    async def write_and_commit_transfer(self, producer: TransactionalProducer) -> Shape:
        """Write and commit a whole transaction; return the last request."""
        name = await self.begin_transfer_with_debit(producer)
        await self.send_credit_record(producer, name)
        return await self.end_transaction(producer, name, committed=True)

    async def try_to_commit_aborted_transaction(self, producer: TransactionalProducer, name: str) -> None:
        """Try to complete a transaction that the coordinator must have aborted."""
        self.decisions[name] = False
        with suppress(KafkaError):
            await self.send_credit_record(producer, name)
        with suppress(KafkaError):
            await self.end_transaction(producer, name, committed=True)


def _has_no_open_transaction(simulation: Simulation) -> bool:
    """Return True if no open transaction hides records."""
    states = [simulation.cluster.describe(TOPIC, partition) for partition in (0, 1)]
    leaders = [state.replica_states.get(state.leader) for state in states]
    return all(leader is not None and leader.last_stable_offset == leader.log_end_offset for leader in leaders)


async def _repeat_commit_request(bank: BankTransferScenario) -> None:
    producer = await bank.start_producer()
    request = await bank.write_and_commit_transfer(producer)
    name = await bank.begin_transfer_with_debit(producer)
    bank.log_event(f"the commit request arrives a second time, during {name}")
    with suppress(KafkaError, ConnectionLost):
        await producer.resend_end_txn(request)
    await bank.send_credit_record(producer, name)
    await bank.end_transaction(producer, name, committed=False)
    await producer.close()


async def _kill_coordinator(bank: BankTransferScenario) -> None:
    producer = await bank.start_producer()
    await bank.write_and_commit_transfer(producer)
    transferring = asyncio.create_task(bank.write_and_commit_transfer(producer))
    await asyncio.sleep(bank.draws.uniform(0, 3 * _DECISION_S))
    bank.log_event("the coordinator is killed")
    bank.kill_coordinator()
    await transferring
    await bank.write_and_commit_transfer(producer)
    await producer.close()


async def _kill_producer(bank: BankTransferScenario) -> None:
    producer = await bank.start_producer()
    await bank.write_and_commit_transfer(producer)
    name = await bank.begin_transfer_with_debit(producer)
    bank.log_event(f"the producer is killed during {name}, and started again")
    await producer.close()
    bank.decisions[name] = False
    successor = await bank.start_producer()
    await bank.write_and_commit_transfer(successor)
    await successor.close()


async def _fence_producer(bank: BankTransferScenario) -> None:
    producer = await bank.start_producer()
    await bank.write_and_commit_transfer(producer)
    name = await bank.begin_transfer_with_debit(producer)
    bank.log_event(f"another producer with the same transactional.id starts during {name}")
    successor = await bank.start_producer()
    await bank.try_to_commit_aborted_transaction(producer, name)
    await bank.write_and_commit_transfer(successor)
    await successor.close()
    await producer.close()


async def _let_transaction_time_out(bank: BankTransferScenario) -> None:
    producer = await bank.start_producer()
    await bank.write_and_commit_transfer(producer)
    name = await bank.begin_transfer_with_debit(producer)
    bank.log_event(f"the producer stands still during {name}, for longer than its timeout")
    await asyncio.sleep(2 * _TIMEOUT_MS / 1000)
    await bank.try_to_commit_aborted_transaction(producer, name)
    await producer.close()
    successor = await bank.start_producer()
    await bank.write_and_commit_transfer(successor)
    await successor.close()


_FAULTS = (
    Column(
        "commit-repeated",
        "A commit request arrives a second time, during the next transaction, which is aborted",
        _repeat_commit_request,
    ),
    Column("coordinator-killed", "The transaction coordinator is killed while a transaction ends", _kill_coordinator),
    Column("producer-killed", "The producer is killed during a transaction", _kill_producer),
    Column(
        "producer-replaced",
        "A second producer with the same `transactional.id` starts, and the first one goes on",
        _fence_producer,
    ),
    Column(
        "transaction-timeout",
        "The producer stands still for longer than `transaction.timeout.ms`, then goes on",
        _let_transaction_time_out,
    ),
)


def _make_row(version: int, isolation: Isolation, expected: str) -> Row:
    """Return a row; `version` is 2 for a producer that follows KIP-890, and 0 for an older one."""
    settings = {"transaction.version": str(version), "isolation.level": isolation}
    client = "producer of Kafka 4" if version else "older producer"
    return Row(settings, f"{client}, isolation.level={isolation}", expected)


_ROWS = (
    _make_row(2, "read_committed", ". . . . ."),
    _make_row(0, "read_committed", "T . . . ."),
    _make_row(2, "read_uncommitted", "T . T T T"),
)
TRANSACTIONS = MatrixTable("Transactions", _ROWS, _FAULTS, BankTransferScenario, {"brokers": 3, "config": CONFIG})

"""Stages the tables of transactions and consumers on Apache Kafka, with the matrix's own clients."""

import asyncio
import itertools
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Sequence
from types import SimpleNamespace

from minikafka.bench.matrix import consumer_cell, transaction_cell
from minikafka.bench.matrix.consumer_cell import CONSUMERS, INVOICES, ORDERS, BillingScenario, ConsumerProcess
from minikafka.bench.matrix.table import Cell, CellOutcome, Column, Row, format_order_name
from minikafka.bench.matrix.transaction_cell import TOPIC, TRANSACTIONS, BankTransferScenario
from minikafka.core.base.ids import TopicPartition
from tests.conformance.kafka import ends_with_parent
from tests.histories import history
from tests.histories.kafka_nodes import KafkaNodes, kafka_nodes
from tests.histories.ledger import PROBE
from tests.histories.probe import Probe, poll

_DONE_S = 60
_BROKER_IDS = dict(zip(history.BROKERS, (2, 3, 4), strict=True))


class _RealTime:
    """The members of a `Simulation` that the scenarios of both tables use."""

    def __init__(self, servers: str, seed: int) -> None:
        self.bootstrap_servers = servers
        self.seed = seed

    @property
    def now(self) -> float:
        return time.monotonic()

    def host(self, _name: str) -> SimpleNamespace:
        return SimpleNamespace(spawn=asyncio.create_task)


class _Bank(BankTransferScenario):
    def __init__(self, nodes: KafkaNodes, probe: Probe, row: Row, seed: int) -> None:
        super().__init__(_RealTime(probe.bootstrap_servers, seed), row)
        self._nodes = nodes
        self._probe = probe
        self._killing = None

    async def run(self, fault: Column) -> None:
        probe = self._probe
        await probe.create_topic(TOPIC, ["ABC", "BCA"], {})
        self._coordinator = (await probe.describe("A"))[f"{history.TRANSACTIONS}-0"].leader
        await _wait_until_in_sync(probe, TOPIC)
        await fault.cause(self)
        if self._killing is not None:
            await self._killing
            await self._nodes.restart(probe.ids[self._coordinator], 0)
            await _wait_until_in_sync(probe, TOPIC)
        await asyncio.sleep(1)  # the markers follow the response to the last commit
        views = await probe.describe("A")
        values = []
        for partition in (TopicPartition(TOPIC, 0), TopicPartition(TOPIC, 1)):
            leader = views[str(partition)].leader
            values += await probe.read_values(leader, partition, self.settings["isolation.level"])
        self.count_outcomes([value.decode() for value in values])
        await probe.admin.delete_topic(TOPIC)

    def kill_coordinator(self) -> None:
        self._killing = asyncio.create_task(self._nodes.kill(self._probe.ids[self._coordinator]))


class _Process:
    """A process of the billing application, with the faults of a simulated host."""

    def __init__(self, servers: str, commit: str) -> None:
        self._command = [*ends_with_parent(), sys.executable, "-m", __name__, servers, commit]
        self.restart()

    def restart(self) -> None:
        self._process = subprocess.Popen(self._command, stderr=subprocess.DEVNULL)

    def crash(self) -> None:
        self._process.kill()
        self._process.wait()

    def pause(self, seconds: float) -> None:
        self._process.send_signal(signal.SIGSTOP)
        asyncio.get_running_loop().call_later(seconds, self._process.send_signal, signal.SIGCONT)


class _Billing(BillingScenario):
    def __init__(self, _nodes: KafkaNodes, probe: Probe, row: Row, seed: int) -> None:
        super().__init__(_RealTime(probe.bootstrap_servers, seed), row)
        self._probe = probe
        self._processes = []

    async def run(self, fault: Column) -> None:
        for topic in (ORDERS, INVOICES):
            await self._probe.create_topic(topic, ["A"], {})
        for order in map(format_order_name, consumer_cell.NUMBERS):
            await poll(lambda order=order: self._probe.write("A", ORDERS, 4000, order), "NONE".__eq__)
        await poll(lambda: self._probe.write("A", INVOICES, 4000), "NONE".__eq__)
        await fault.cause(self)
        async with asyncio.timeout(_DONE_S):
            await poll(self._committed_offsets, [len(consumer_cell.NUMBERS)].__eq__)
        invoices = None
        while invoices != (invoices := await self._invoices()):
            await asyncio.sleep(consumer_cell.QUIET_S)
        for process in self._processes:
            process.crash()
        self.count_outcomes(invoices)
        for topic in (ORDERS, INVOICES):  # this deletes the group's offsets, too
            await self._probe.admin.delete_topic(topic)

    def start_consumer_process(self, name: str) -> _Process:
        self._processes.append(_Process(self._probe.bootstrap_servers, self.commit))
        return self._processes[-1]

    async def wait_for_first_invoice(self) -> None:
        while not await self._invoices():
            await asyncio.sleep(0.03)

    async def _committed_offsets(self) -> list[int]:
        return [
            offset
            for broker in history.BROKERS
            for offset in await self._probe.committed_offsets(broker, consumer_cell.GROUP)
        ]

    async def _invoices(self) -> list[bytes]:
        values = await self._probe.read_values("A", TopicPartition(INVOICES, 0))
        return [value for value in values if value != PROBE.encode()]


async def _wait_until_in_sync(probe: Probe, topic: str) -> None:
    def is_in_sync(views: dict) -> bool:
        return f"{topic}-0" in views and all(len(v.isr) == len(v.replicas) for v in views.values())

    for broker in history.BROKERS:
        await poll(lambda broker=broker: probe.describe(broker), is_in_sync)


async def stage_applications(columns: Sequence[Column], runs: int) -> AsyncIterator[tuple[Cell, CellOutcome]]:
    """Yield the outcome of each run of these columns."""
    config = transaction_cell.CONFIG | consumer_cell.CONFIG | {"auto.create.topics.enable": "false"}
    async with kafka_nodes([1], list(_BROKER_IDS.values()), config) as nodes:
        probe = Probe(nodes.addresses, _BROKER_IDS)
        await probe.wait_for_brokers()
        internal = {"cleanup.policy": "compact", "min.insync.replicas": "2"}
        await probe.create_topic(history.TRANSACTIONS, ["CBA"], internal)
        await _wait_until_in_sync(probe, history.TRANSACTIONS)
        for table, scenario in ((TRANSACTIONS, _Bank), (CONSUMERS, _Billing)):
            own = [column for column in columns if column in table.columns]
            for column, row, seed in itertools.product(own, table.rows, range(runs)):
                run = scenario(nodes, probe, row, seed)
                await run.run(column)
                yield Cell(table, row, column), run.outcome


if __name__ == "__main__":
    _, servers, commit = sys.argv
    billing = BillingScenario(_RealTime(servers, 0), Row({"commit": commit}, "", ""))
    asyncio.run(ConsumerProcess(billing, "billing").run())

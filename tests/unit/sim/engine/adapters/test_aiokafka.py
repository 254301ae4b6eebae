"""aiokafka runs unmodified; what is replaced for it is there, and is put back."""

import asyncio
import gc
import subprocess
import sys
import warnings
from typing import Any

import aiokafka
import pytest
from aiokafka.producer.message_accumulator import BatchBuilder
from aiokafka.structs import BrokerMetadata, TopicPartition

from minikafka.sim.engine.loop import EPOCH_NS
from minikafka.sim.engine.virtual_run import simulate
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


async def round_trip(simulation: Simulation) -> list[Any]:
    """Send with an idempotent producer, read with an assigned consumer, on a host of its own."""

    async def client() -> list[Any]:
        bootstrap = simulation.bootstrap_servers
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True, linger_ms=5)
        await producer.start()
        for number in range(100):
            await producer.send("t", f"{number}".encode(), partition=number % 3)
        await producer.flush()
        await producer.stop()
        consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=bootstrap, enable_auto_commit=False)
        await consumer.start()
        partitions = [TopicPartition("t", number) for number in range(3)]
        consumer.assign(partitions)
        for partition in partitions:
            consumer.seek(partition, 0)
        found: list[Any] = []
        while len(found) < 100:
            for records in (await consumer.getmany(timeout_ms=1_000)).values():
                found += [(record.value, record.timestamp) for record in records]
        await consumer.stop()
        return found

    result: list[Any] = await simulation.host("client").spawn(client())
    return result


def test_aiokafka_producer_and_consumer_work_in_the_simulator() -> None:
    """A hundred records there and back; linger does not spin; timestamps are virtual."""
    result = run(round_trip, seed=1, topics={"t": 3})
    assert result.error is None, result.error
    assert sorted(int(value) for value, _ in result.value) == list(range(100))
    epoch_ms = EPOCH_NS // 1_000_000
    assert all(0 <= timestamp - epoch_ms < 60_000 for _, timestamp in result.value)


@pytest.mark.long
def test_same_seed_gives_the_same_trace_hash_with_aiokafka() -> None:
    hashes = [run(round_trip, seed=5, topics={"t": 3}).hash for _ in range(2)]
    assert hashes[0] == hashes[1]


@pytest.mark.parametrize(
    ("owner", "name"),
    [
        (BatchBuilder, "append"),
        (TopicPartition, "__hash__"),
        (BrokerMetadata, "__hash__"),
        (aiokafka.AIOKafkaProducer, "_PRODUCER_CLIENT_ID_SEQUENCE"),
    ],
)
def test_aiokafka_attributes_that_the_simulator_patches_exist_and_are_restored(owner: Any, name: str) -> None:
    """A release of aiokafka that moves one of them must not go unnoticed."""
    before = getattr(owner, name)
    during: list[Any] = []

    async def main() -> None:
        await asyncio.sleep(0)
        during.append(getattr(owner, name))

    assert simulate(main, seed=1).error is None
    assert getattr(owner, name) == before
    assert len(during) == 1


@pytest.mark.parametrize("fails", [True, False])
@pytest.mark.long
def test_unclosed_clients_do_not_warn_after_the_run(fails: bool) -> None:
    """The result keeps them until another test runs, in which pytest would show the warnings."""

    async def scenario(simulation: Simulation) -> object:
        servers = simulation.bootstrap_servers
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=servers)
        await producer.start()
        consumer = aiokafka.AIOKafkaConsumer("t", bootstrap_servers=servers)
        await consumer.start()
        if fails:
            raise LookupError("the clients are not stopped")
        return producer, consumer

    result = run(scenario, seed=1, topics={"t": 1}, random_faults=False)
    assert isinstance(result.error, LookupError) if fails else result.error is None
    with warnings.catch_warnings(record=True) as shown:
        warnings.simplefilter("always")
        del result
        gc.collect()
    assert [str(each.message) for each in shown] == []


SCRIPT = """
{lazy}from socket import gethostname
{lazy}from time import time
{lazy}from aiokafka import AIOKafkaProducer
from minikafka import sim

async def sell(bootstrap):
    async with AIOKafkaProducer(bootstrap_servers=bootstrap, acks="all") as producer:
        await producer.send_and_wait("orders", gethostname().encode())

async def scenario(s):
    await s.cluster.create_topic("orders")
    await s.host("shop").spawn(sell(s.bootstrap_servers))
    assert [record.value for record in s.cluster.records("orders")] == [b"shop"]
    return time() if results else None  # the first use of this name is between two runs

results = []
for _ in range(3):
    results.append(sim.run(scenario, seed=1))
    time()
assert not any(result.error for result in results), results[0].error
print([(result.hash, result.value) for result in results], gethostname())
"""


@pytest.mark.long
def test_lazy_imports_give_the_run_of_ordinary_ones() -> None:
    eager, *others = (
        subprocess.check_output([sys.executable, "-X", f"lazy_imports={mode}", "-c", SCRIPT.format(lazy=lazy)])
        for lazy, mode in (("", "normal"), ("lazy ", "normal"), ("", "all"))
    )
    assert others == [eager, eager]

"""A simulation changes nothing for the other threads of its process, and they change nothing for it."""

import asyncio
import datetime
import logging
import os
import random
import socket
import subprocess
import sys
import threading
import time
import uuid
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from confluent_kafka import Producer

from minikafka import Cluster, sim
from minikafka.cluster import lingering
from tests.support.bystanders import busy_cluster

pytestmark = [pytest.mark.client, pytest.mark.slow]

GENERATOR = random.Random(5)
REAL_DATETIME = [datetime.datetime]


def run_simulation(meanwhile=lambda: None):
    """Return the hash and the value of a run. `meanwhile` is called in its middle."""

    async def scenario(s):
        await s.cluster.create_topic("orders", partitions=3)
        drawn = [random.random(), GENERATOR.gauss(0, 1), uuid.uuid4()]
        meanwhile()
        drawn += [random.randint(0, 10**9), GENERATOR.gauss(0, 1), os.urandom(4), time.time()]
        async with AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers) as producer:
            await producer.send_and_wait("orders", repr(drawn).encode())
        options = {"group_id": "billing", "auto_offset_reset": "earliest"}
        async with AIOKafkaConsumer("orders", bootstrap_servers=s.cluster.bootstrap_servers, **options) as consumer:
            return (await consumer.getone()).value

    result = sim.run(scenario, seed=17)
    assert result.error is None
    return result.hash, result.value


@contextmanager
def call_in_waiting_thread(function):
    """Yield a call that lets another thread run the function, and the future of its result."""
    begin = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(lambda: begin.wait() and function())
        try:
            yield lambda: (begin.set(), future.exception()), future
        finally:
            begin.set()


@contextmanager
def lingering_cluster():
    with Cluster(topics=["orders"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        producer.produce("orders", b"one coffee")
        assert producer.flush(120) == 0
        lingering.linger_if_clients_remain(cluster, "a test")
    try:
        yield
        producer.produce("orders", b"one tea")
        assert producer.flush(120) == 0
    finally:
        lingering.close_lingering_clusters()
        lingering.take_writers()  # or pytest's summary would name this test


@pytest.mark.long
@pytest.mark.parametrize("surroundings", [busy_cluster, lingering_cluster])
def test_hash_is_the_same_alone_and_beside_a_real_cluster(surroundings, caplog):
    alone = run_simulation()
    with surroundings():
        beside = run_simulation(lambda: threading.Event().wait(1.5))  # the real brokers run their timers
    assert beside == alone
    assert [record for record in caplog.records if record.levelno >= logging.ERROR] == []


def test_real_cluster_fails_over_during_and_after_a_run():
    def fail_over():
        first = cluster.leader("orders", 0)
        cluster.crash(first)
        assert cluster.wait_for_leader("orders", 0) != first
        cluster.restart(first)
        cluster.wait_in_sync()

    with Cluster(topics=["orders"]) as cluster:
        with call_in_waiting_thread(fail_over) as (meanwhile, during):
            run_simulation(meanwhile)
        during.result()
        fail_over()


def test_other_thread_keeps_its_clocks_processes_threads_and_sockets():
    def observe():
        time.sleep(0.001)
        thread = threading.Thread(target=time.sleep, args=[0])
        thread.start()
        thread.join()
        with socket.create_server(("127.0.0.1", 0)) as server:
            socket.create_connection(("localhost", server.getsockname()[1])).close()
        now = datetime.datetime.now(datetime.UTC)
        clocks = [time.time(), time.time_ns() / 1e9, now.timestamp(), time.mktime(time.localtime())]
        return (
            [abs(each - began) < 86_400 for each in clocks],
            time.monotonic() >= began_monotonic,
            type(now) is REAL_DATETIME[0],
            os.getpid(),
            socket.gethostname(),
            hash(TopicPartition("orders", 1)),
            subprocess.run([sys.executable, "-c", ""], check=True).returncode,
        )

    began, began_monotonic = time.time(), time.monotonic()
    with call_in_waiting_thread(observe) as (meanwhile, observed):
        run_simulation(meanwhile)
    assert observed.result() == observe()


@pytest.mark.long
def test_other_thread_and_the_run_each_keep_their_sequence_of_random_numbers():
    def draw():
        uuid.uuid4()
        return [random.random(), random.choice(range(10**9)), GENERATOR.gauss(0, 1), GENERATOR.getrandbits(30)]

    alone = run_simulation()
    states = random.getstate(), GENERATOR.getstate()
    expected = [draw(), draw()]
    random.setstate(states[0])
    GENERATOR.setstate(states[1])
    with call_in_waiting_thread(draw) as (meanwhile, drawn):
        assert run_simulation(meanwhile) == alone
    assert [drawn.result(), draw()] == expected


@pytest.mark.long
def test_other_thread_uses_aiokafka_and_a_new_cluster_during_a_run():
    async def write(servers):
        async with AIOKafkaProducer(bootstrap_servers=servers) as producer:
            await producer.send_and_wait("orders", b"one coffee")

    def timestamp_of_a_record():
        with Cluster(topics=["orders"]) as cluster:
            asyncio.run(write(cluster.bootstrap_servers))
            return cluster.records("orders")[0].timestamp_ms

    alone = run_simulation()
    began_ms = int(time.time() * 1000)
    with call_in_waiting_thread(timestamp_of_a_record) as (meanwhile, timestamp):
        assert run_simulation(meanwhile) == alone
    assert timestamp.result() >= began_ms


def test_end_of_a_run_silences_only_its_own_logs_and_warnings(caplog):
    def complain(who):
        logging.getLogger("shop").error(who)
        warnings.warn(who, stacklevel=1)

    async def unfinished(meanwhile):
        try:
            await asyncio.Event().wait()
        finally:
            complain("the run")
            meanwhile()

    async def main():
        tasks.append(asyncio.ensure_future(unfinished(meanwhile)))
        await asyncio.sleep(1)

    tasks = []
    with (
        warnings.catch_warnings(record=True, action="always") as warned,
        call_in_waiting_thread(lambda: complain("another thread")) as (meanwhile, _),
    ):
        sim.simulate(main, seed=1)
    assert [record.message for record in caplog.records if record.name == "shop"] == ["another thread"]
    assert [str(each.message) for each in warned if each.category is UserWarning] == ["another thread"]


@pytest.mark.long
def test_runs_in_two_threads_have_the_results_of_a_single_run():
    alone = run_simulation()
    begin = threading.Barrier(2)
    with ThreadPoolExecutor(2) as pool:
        results = list(pool.map(lambda _: (begin.wait(), run_simulation())[1], range(2)))
    assert results == [alone, alone]
    assert datetime.datetime is REAL_DATETIME[0]

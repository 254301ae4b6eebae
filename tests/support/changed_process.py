"""The tests of a project that changes its process as the variable ENVIRONMENT names.

`tests/realtime/cluster/runtime/test_patched_processes.py` runs this file with pytest, in a new process each time.
"""

# ruff: noqa: E402 - gevent and eventlet patch before the other imports
import os

ENVIRONMENT = os.environ["ENVIRONMENT"]
# These patches come before all other imports, as their manuals demand.
if ENVIRONMENT == "gevent":
    from gevent import monkey

    monkey.patch_all()
elif ENVIRONMENT == "eventlet":
    import eventlet

    eventlet.monkey_patch()

import asyncio
import multiprocessing
import resource
import socket
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, nullcontext
from datetime import UTC, datetime
from multiprocessing.connection import Connection
from typing import Any
from unittest import mock

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Consumer, Producer

import minikafka

BEGAN_MS = time.time() * 1000
OTHER_TIME = datetime(2020, 1, 1, tzinfo=UTC)
MOVES_TIME = ENVIRONMENT in ("freezegun", "time-machine", "mock")
HAS_GREENLETS = ENVIRONMENT in ("gevent", "eventlet")
SECURITIES = [
    pytest.param(marks=pytest.mark.kafka(security=each), id=each or "plaintext") for each in (None, "sasl_ssl")
]

if ENVIRONMENT == "uvloop":
    import uvloop

    asyncio.set_event_loop_policy(uvloop.EventLoopPolicy())

pytestmark = pytest.mark.kafka(topics=["orders"])
each_security = pytest.mark.parametrize((), SECURITIES)


def only(condition: bool) -> Any:
    """Return a decorator that removes a test unless it concerns this environment."""
    return lambda test: test if condition else None


def change() -> AbstractContextManager[object]:
    """Return the change of the process that begins and ends with a test."""
    if ENVIRONMENT == "freezegun":
        import freezegun

        return freezegun.freeze_time(OTHER_TIME)
    if ENVIRONMENT == "time-machine":
        import time_machine

        return time_machine.travel(OTHER_TIME, tick=False)
    if ENVIRONMENT == "mock":
        stack = ExitStack()
        for name in ("time", "time_ns", "monotonic", "sleep"):
            stack.enter_context(mock.patch(f"time.{name}", return_value=0))
        stack.enter_context(mock.patch("asyncio.sleep"))
        return stack
    return nullcontext()


@pytest.fixture(autouse=True)
def _changed() -> Iterator[None]:
    """Change the process before the cluster starts, and before the brokers are imported."""
    with change():
        yield


def write(producer: Producer, value: bytes) -> None:
    """Write one order and wait for the broker's response."""
    errors: list[object] = []
    producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(120)
    assert errors == [None]


def new_producer(settings: dict[str, Any]) -> Producer:
    """Return a producer that finds a new leader soon."""
    quick = {"retry.backoff.max.ms": 100, "topic.metadata.refresh.interval.ms": 100}
    return Producer({**settings, **quick, "enable.idempotence": True, "log_level": 0})


def work(settings: dict[str, Any], pipe: Connection) -> None:
    """Write each order that the parent sends, in a forked process."""
    producer = new_producer(settings)
    while True:
        write(producer, pipe.recv())
        pipe.send(True)


@each_security
def test_records_produced_before_and_after_a_leader_crash_are_consumed(kafka: minikafka.Cluster) -> None:
    """The dead broker refuses connections, another one leads, and a group reads all orders."""
    settings = kafka.client_settings("confluent-kafka")
    with ExitStack() as stack:
        if ENVIRONMENT == "fork":
            ours, theirs = multiprocessing.Pipe()
            worker = multiprocessing.get_context("fork").Process(target=work, args=(settings, theirs))
            worker.start()
            theirs.close()
            stack.callback(worker.kill)

            def send(value: bytes) -> None:
                ours.send(value)
                assert ours.recv()
        else:
            producer = new_producer(settings)
            stack.callback(producer.close)

            def send(value: bytes) -> None:
                write(producer, value)

        send(b"before")
        crashed = kafka.leader("orders", 0)
        kafka.crash(crashed)
        host, port = kafka.bootstrap_servers.split(",")[crashed - 1].split(":")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, int(port)))
        send(b"after")
        kafka.restart(crashed)
        kafka.wait_in_sync("orders", timeout=120)
    group = {"group.id": "billing", "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10}
    consumer = Consumer({**settings, **group})
    consumer.subscribe(["orders"])
    assert [each.value() for each in consumer.consume(2, 120)] == [b"before", b"after"]
    consumer.close()


@only(MOVES_TIME)
def test_brokers_use_the_real_clock_while_time_is_patched(kafka: minikafka.Cluster) -> None:
    """Timestamps are those of today, and a wait ends at its timeout."""
    kafka.client().produce("orders", 0, [b"tea"])
    assert kafka.records("orders")[0].timestamp_ms >= BEGAN_MS
    with pytest.raises(TimeoutError):
        kafka.wait_for_records("orders", 2, timeout=0.05)


@only(MOVES_TIME)
def test_async_cluster_elects_leaders_and_times_out_waits_while_time_is_patched() -> None:
    """`AsyncCluster` elects a leader, ends a wait and advances its clock."""

    async def run() -> None:
        async with minikafka.AsyncCluster() as kafka:
            await kafka.create_topic("orders")
            crashed = kafka.leader("orders", 0)
            await kafka.crash(crashed)
            await kafka.wait_until(lambda: kafka.leader("orders", 0) != crashed, timeout=120)
            await kafka.clock.advance(minutes=1)
            with pytest.raises(TimeoutError):
                await kafka.wait_for_records("orders", 1, timeout=0.05)

    asyncio.run(run())


@only(ENVIRONMENT == "uvloop")
@pytest.mark.parametrize("security", [None, "sasl_ssl"])
def test_async_cluster_survives_a_leader_crash_on_uvloop(security: str | None) -> None:
    """uvloop runs the brokers, their links over TCP, and the client."""

    async def run() -> None:
        assert isinstance(asyncio.get_running_loop(), uvloop.Loop)
        async with minikafka.AsyncCluster(security=security, transport="tcp") as kafka:
            await kafka.create_topic("orders")
            snapshot = await kafka.snapshot()
            settings = kafka.client_settings("aiokafka")
            async with AIOKafkaProducer(**settings, enable_idempotence=True) as producer:
                await producer.send_and_wait("orders", b"before")
                await kafka.crash(kafka.leader("orders", 0))
                await producer.send_and_wait("orders", b"after")
            assert [each.value for each in kafka.records("orders")] == [b"before", b"after"]
            await kafka.restore(snapshot)
            async with AIOKafkaProducer(**settings) as producer:
                assert (await producer.send_and_wait("orders", b"again")).offset == 0

    asyncio.run(run())


@only(HAS_GREENLETS)
@pytest.mark.kafka(host="localhost", transport="tcp", schema_registry=True)
def test_waiting_for_records_does_not_block_other_greenlets(kafka: minikafka.Cluster) -> None:
    """The application is a greenlet. Host names and schemas need further threads."""

    def application() -> None:
        time.sleep(0.05)
        kafka.client().produce("orders", 0, [b"tea"])

    threading.Thread(target=application).start()
    assert len(kafka.wait_for_records("orders", 1, timeout=120)) == 1
    request = urllib.request.Request(
        f"{kafka.schema_registry_url}/subjects/orders-value/versions",
        b'{"schema": "\\"string\\""}',
        {"Content-Type": "application/json"},
    )
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(request) as response:
        assert response.status == 200


@only(ENVIRONMENT == "fork")
@pytest.mark.kafka(brokers=1, schema_registry=True)
def test_forked_child_cannot_use_the_cluster_or_keep_its_sockets_open(kafka: minikafka.Cluster) -> None:
    """It keeps no connection and no port open, and it can neither call nor close the cluster."""
    host, port = kafka.bootstrap_servers.split(":")
    ours, theirs = multiprocessing.Pipe()

    def child() -> None:
        client.close()
        kafka.close()
        try:
            kafka.leader("orders", 0)
        except RuntimeError as error:
            theirs.send(str(error))
        theirs.recv()

    with socket.create_connection((host, int(port))) as client:
        client.sendall(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff")  # ApiVersions
        assert client.recv(65_536)
        worker = multiprocessing.get_context("fork").Process(target=child, daemon=True)
        worker.start()
        assert "parent of this forked process" in ours.recv()
        kafka.stop_schema_registry()
        kafka.start_schema_registry()
        kafka.crash(1)
        with pytest.raises(ConnectionResetError):
            client.recv(1)
    worker.kill()


@only(ENVIRONMENT == "fork")
@pytest.mark.kafka(brokers=1)
def test_brokers_do_not_use_up_the_descriptors_of_clients(kafka: minikafka.Cluster) -> None:
    """The test can open nearly as many connections as its soft limit allows."""
    host, port = kafka.bootstrap_servers.split(":")
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with ExitStack() as stack:
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (128, limits[1]))
        for _ in range(90):
            client = stack.enter_context(socket.create_connection((host, int(port))))
            client.sendall(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff")
            assert client.recv(65_536)

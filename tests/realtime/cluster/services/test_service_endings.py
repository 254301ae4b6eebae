"""The end of a service's block, with real consumers: what it waits for, and what a report shows."""

import json
import sys

import pytest
from confluent_kafka import Consumer

from minikafka import AsyncCluster
from tests.realtime.cluster.services.programs import LAUNCHER, WORKER, python
from tests.realtime.cluster.services.test_service_in_pytest import run_tests

FRAGILE = """
import json, os, sys, time
from confluent_kafka import Consumer
settings = {"group.id": "billing", "auto.offset.reset": "earliest", **json.loads(sys.argv[1])}
consumer = Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], **settings})
consumer.subscribe(["orders"])
try:
    while True:
        if order := consumer.poll(1):
            json.loads(order.value())
finally:
    consumer.close()
    print("closed")
    time.sleep(float(sys.argv[2]))
"""
FAILING = """
import pytest

@pytest.mark.kafka(topics=["orders"])
def test_fails(kafka):
    try:
        with kafka.service([*PYTHON, "import time; time.sleep(600)"]), kafka.service(COMMAND):
            kafka.wait_for_group("billing", timeout=120)
            pytest.fail("inside")
    except pytest.fail.Exception as error:
        kafka.create_topic("later")
        HANDLER
    assert False
"""
LONG_S = 120

pytestmark = [pytest.mark.client, pytest.mark.kafka(topics=["orders"])]


def fragile(settings=None, shutdown_s=0.3):
    return [sys.executable, "-c", FRAGILE, json.dumps(settings or {}), str(shutdown_s)]


def send_junk(kafka, command):
    with kafka.service(command) as billing:
        kafka.produce("orders", b"junk")
        kafka.wait_until(lambda: "closed" in billing.output, LONG_S)
    return billing.output


@pytest.mark.wide
@pytest.mark.parametrize(
    "command",
    [
        fragile(),
        fragile({"group.protocol": "consumer"}),
        fragile({"group.instance.id": "1"}),
        python(LAUNCHER, *fragile()),
    ],
    ids=["classic", "consumer", "static", "launcher"],
)
def test_service_that_dies_slowly_fails_its_block(kafka, command):
    with pytest.raises(RuntimeError, match="JSONDecodeError"):
        send_junk(kafka, command)


@pytest.mark.long
async def test_service_that_dies_slowly_fails_its_block_in_an_async_test():
    async with AsyncCluster(1, topics=["orders"]) as kafka:
        await kafka.produce("orders", b"junk")
        with pytest.raises(RuntimeError, match="JSONDecodeError"):
            async with kafka.service(fragile()) as billing:
                await kafka.wait_until(lambda: "closed" in billing.output, LONG_S)


@pytest.mark.long
def test_service_that_lives_on_without_its_consumer_is_killed(kafka):
    assert "JSONDecodeError" not in send_junk(kafka, fragile(shutdown_s=3600))


@pytest.mark.long
def test_block_does_not_wait_for_the_consumer_of_the_test_or_of_a_former_start(kafka):
    with kafka.service(python(WORKER)) as web, kafka.service(fragile()) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        own = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "test"})
        own.subscribe(["orders"])
        kafka.wait_until(lambda: own.poll(0.01) or own.assignment(), LONG_S)
        own.close()
        billing.restart()
        # A measured time would depend on the load of the machine.
        assert [each._service._host.seconds_without_members() for each in (web, billing)] == [None, None]


@pytest.mark.long
@pytest.mark.parametrize(
    "handler", ["raise", "raise KeyError from error", "raise BaseExceptionGroup('', [error])", "pass"]
)
@pytest.mark.sampled(4)
def test_report_shows_the_cluster_before_the_kill_unless_the_error_is_caught(handler, tmp_path):
    output = run_tests(tmp_path, f"COMMAND = {fragile()!r}\n{FAILING.replace('HANDLER', handler)}")
    assert "group billing" in output, output
    assert ("later-0" in output, "is disconnected" in output) == (handler == "pass",) * 2, output

"""An application reaches the cluster at the address in its code."""

import asyncio

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import sim

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("address", ["localhost:9092", "127.0.0.1:9092", "kafka:9092"])
def test_usual_address_leads_to_a_running_broker(address):
    async def sell():
        async with AIOKafkaProducer(bootstrap_servers=address, acks="all") as producer:
            await producer.send_and_wait("orders", b"coffee")

    async def scenario(s):
        s.host("kafka")
        await s.broker(1).stop()
        await s.host("shop").spawn(sell())
        return len(s.records("orders"))

    assert sim.run(scenario, seed=1, topics={"orders": 1}).value == 1


def test_own_server_on_that_port_is_not_bypassed_even_after_it_has_closed():
    def greet(_, writer):
        writer.write(b"proxy")
        writer.close()

    async def scenario(s):
        server = await asyncio.start_server(greet, port=9092)
        reader, writer = await asyncio.open_connection("localhost", 9092)
        assert await reader.read() == b"proxy"
        writer.close()
        server.close()
        await asyncio.open_connection("localhost", 9092)

    assert isinstance(sim.run(scenario, seed=1).error, ConnectionRefusedError)


def test_proxy_that_has_not_started_is_not_bypassed():
    async def scenario(s):
        s.host("proxy")
        await asyncio.open_connection("proxy", 9092)

    assert isinstance(sim.run(scenario, seed=1).error, ConnectionRefusedError)

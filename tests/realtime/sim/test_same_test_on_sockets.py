"""One failover test runs unchanged on sockets and in virtual time."""

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import sim


async def failover(cluster):
    """Write before and after each fault of the leader; every record is there once, in order."""
    await cluster.create_topic("orders", config={"min.insync.replicas": 2})
    producer = AIOKafkaProducer(bootstrap_servers=cluster.bootstrap_servers, enable_idempotence=True)
    await producer.start()
    try:
        await producer.send_and_wait("orders", b"first")
        for number, fault in enumerate((cluster.crash, cluster.stop)):
            leader = cluster.leader("orders", 0)
            await fault(leader)
            await cluster.wait_until(lambda old=leader: cluster.leader("orders", 0) not in (None, old), timeout=120)
            await producer.send_and_wait("orders", b"after %d" % number)
            await cluster.restart(leader)
            await cluster.wait_in_sync("orders", timeout=120)
    finally:
        await producer.stop()
    values = [record.value for record in cluster.records("orders")]
    assert values == [b"first", b"after 0", b"after 1"]


async def test_failover_keeps_records_in_order_on_sockets(async_kafka):
    await failover(async_kafka)


@pytest.mark.long
@sim.test(seeds=3)
async def test_failover_keeps_records_in_order_in_virtual_time(s):
    await failover(s.cluster)

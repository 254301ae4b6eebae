"""The summary and the waits name what has silently changed under a client."""

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

from minikafka import sim
from minikafka.cluster.internals import admin_of
from minikafka.core.base.ids import TopicPartition

ORDERS = TopicPartition("orders", 0)


def play(scenario, config, brokers=1, **options):
    result = sim.run(scenario, seed=1, brokers=brokers, config=config, topics={"orders": 1}, **options)
    assert result.error is None, result.text()


def causes(s):
    return s.cluster.summary().partition("brokers up:")[0]


def test_isr_below_the_min_isr_of_the_brokers_is_a_cause_unless_the_replicas_cap_it():
    async def scenario(s):
        await s.cluster.create_topic("single", replication_factor=1)
        survivor = s.cluster.leader("single", 0)
        await s.cluster.coordinator(group="billing")
        assert causes(s) == ""
        for broker in set(s.cluster.brokers) - {survivor}:
            await s.cluster.stop(broker)
        own, internal = causes(s).splitlines()
        assert own.startswith("orders-0: fewer replicas are in sync than min.insync.replicas=2 requires")
        assert "__consumer_offsets" in internal

    play(scenario, {"min.insync.replicas": 2}, brokers=2, controllers=1)


def test_expired_offsets_are_an_event_and_a_cause_once_the_group_misses_them():
    async def scenario(s):
        await admin_of(s.cluster, 5).commit_offsets("billing", {ORDERS: 0})
        await s.cluster.produce("orders", b"tea")
        await s.cluster.clock.advance(hours=2)
        await s.wait_until(lambda: s.cluster.events.filter(kind="expiry"))
        (event,) = s.cluster.events.filter(kind="expiry", reason="offsets", group="billing")
        assert event.partitions == (ORDERS,)
        assert str(event) not in causes(s)
        async with AIOKafkaConsumer("orders", bootstrap_servers=s.bootstrap_servers, group_id="billing") as consumer:
            await consumer.getmany(timeout_ms=2_000)
            assert "group billing in orders-0 expired after offsets.retention.minutes" in causes(s)

    play(scenario, {"offsets.retention.minutes": 60})


def test_expired_transactional_id_is_the_cause_of_its_producers_error():
    async def scenario(s):
        producer = AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="shop")
        await producer.start()
        async with producer.transaction():
            await producer.send_and_wait("orders", b"tea")
        await s.sleep(1)
        await s.cluster.clock.advance(days=8)
        await s.wait_until(lambda: s.cluster.events.filter(kind="expiry", reason="transactional_id"))
        await producer.begin_transaction()
        with pytest.raises(KafkaError):
            await producer.send_and_wait("orders", b"cake")
        await producer.stop()
        assert "the transactional id shop of producer" in causes(s)

    play(scenario, {"transaction.state.log.num.partitions": 1})

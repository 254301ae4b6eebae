"""Correct tests that come close to a failure of a wait, and tests that follow the advice of such a failure."""

import threading
import time
from contextlib import closing, contextmanager

import pytest
from aiokafka import AIOKafkaConsumer
from confluent_kafka import Consumer, TopicPartition

from minikafka import Cluster, KafkaError
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.long, pytest.mark.kafka(brokers=1, topics={"orders": 2, "invoices": 1})]
EARLIEST = {"auto.offset.reset": "earliest"}


def consumer(kafka, settings=()):
    defaults = {"group.id": "billing", "enable.auto.commit": False, "fetch.wait.max.ms": 50, "log_level": 0}
    return closing(Consumer(kafka.client_settings("confluent-kafka") | defaults | dict(settings)))


@contextmanager
def billing(kafka, settings=(), **callbacks):
    """Run a service that commits each order, and yield the list of their values."""
    billed, done = [], threading.Event()

    def serve():
        with consumer(kafka, settings) as service:
            service.subscribe(["orders"], **callbacks)
            while not done.is_set():
                if (record := service.poll(0.05)) is not None and not record.error():
                    billed.append(record.value())
                    service.commit(record, asynchronous=False)

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield billed
    finally:
        done.set()
        thread.join()


def bill(kafka, value, partition=0):
    kafka.wait_for_group("billing", timeout=PATIENCE_S)
    kafka.produce("orders", value, partition=partition)
    kafka.wait_consumed("billing", PATIENCE_S)


def test_slow_start_gets_the_whole_timeout(kafka):
    with billing(kafka, on_assign=lambda *_: time.sleep(5.5)) as billed:
        bill(kafka, "tea")
    assert billed == [b"tea"]


def test_consumer_that_is_paused_on_purpose_follows_the_advice(kafka):
    def pause(service, partitions):
        service.assign(partitions)
        service.pause(partitions)

    with billing(kafka, on_assign=pause):
        kafka.wait_until(lambda: kafka.group("billing").is_stable, PATIENCE_S)
        with pytest.raises(TimeoutError, match=r"kafka.group\('billing'\).is_stable"):
            kafka.wait_for_group("billing", timeout=0)


def test_reader_that_starts_after_the_wait_has_begun(kafka):
    with consumer(kafka) as reader:
        start = threading.Timer(0.3, reader.assign, [[TopicPartition("invoices", 0)]])
        start.start()
        kafka.wait_for_reader("invoices", PATIENCE_S)
        start.join()
        kafka.produce("invoices", "tea")
        assert reader.poll(PATIENCE_S).value() == b"tea"


def test_group_without_any_input_has_consumed_everything(kafka):
    with billing(kafka) as billed:
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        kafka.wait_consumed("billing", PATIENCE_S)
    assert billed == []


def test_old_records_in_a_partition_that_gets_no_new_one(kafka):
    kafka.produce("orders", "old", partition=1)
    with billing(kafka) as billed:
        bill(kafka, "new")
    assert billed == [b"new"]


def test_restart_at_latest_that_has_missed_nothing(kafka):
    kafka.produce("orders", "old", partition=1)
    for value in ("tea", "cake"):
        with billing(kafka) as billed:
            bill(kafka, value)
        assert billed == [value.encode()]


def test_restart_that_skips_a_record_on_purpose_follows_the_advice(kafka):
    with billing(kafka):
        bill(kafka, "tea", partition=0)
    kafka.produce("orders", "stale", partition=1)
    with billing(kafka):
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
    with pytest.raises(TimeoutError, match=r"orders-1 .*allow_missed=True"):
        kafka.wait_consumed("billing", 0)
    with billing(kafka) as billed:
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        kafka.produce("orders", "cake", partition=1)
        kafka.wait_consumed("billing", PATIENCE_S, allow_missed=True)
    assert billed == [b"cake"]


def test_skipped_record_is_consumed_after_the_advice(kafka):
    kafka.produce("orders", "tea")
    with billing(kafka):
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
    with pytest.raises(TimeoutError, match=r"auto.offset.reset=earliest"):
        kafka.wait_consumed("billing", 0)
    with billing(kafka, EARLIEST) as billed:
        kafka.wait_until(lambda: billed, PATIENCE_S)
        kafka.wait_consumed("billing", PATIENCE_S)
    assert billed == [b"tea"]


async def test_aiokafka_commits_its_start_beside_a_consumed_record(async_kafka):
    await async_kafka.produce("orders", "old", partition=1)
    async with AIOKafkaConsumer("orders", group_id="billing", **async_kafka.client_settings("aiokafka")) as service:
        await async_kafka.wait_for_group("billing", timeout=PATIENCE_S)
        await async_kafka.produce("orders", "new", partition=0)
        assert (await service.getone()).value == b"new"
    await async_kafka.wait_consumed("billing", PATIENCE_S)


def test_own_reader_in_the_group_of_the_service_follows_the_advice(kafka):
    kafka.produce("orders", "tea", partition=0)
    kafka.produce("invoices", "one tea")
    with consumer(kafka, EARLIEST) as service, consumer(kafka, EARLIEST) as reader:
        service.assign([TopicPartition("orders", 0)])
        service.commit(service.poll(PATIENCE_S), asynchronous=False)
        reader.assign([TopicPartition("invoices", 0)])
        assert reader.poll(PATIENCE_S).value() == b"one tea"
        with pytest.raises(TimeoutError, match="Pass the service's topics"):
            kafka.wait_consumed("billing", 0)
        kafka.wait_consumed("billing", PATIENCE_S, topics=["orders"])


def test_offsets_that_the_test_has_moved_to_the_end(kafka):
    kafka.produce("orders", "poison", partition=0)
    with consumer(kafka) as tool:
        tool.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
    with billing(kafka, EARLIEST) as billed:
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        kafka.wait_consumed("billing", PATIENCE_S)
    assert billed == []


def test_absence_of_a_record_follows_the_advice(kafka):
    with pytest.raises(ValueError, match="send a later input"):
        kafka.wait_for_records("invoices", 0)
    kafka.produce("invoices", "later")
    assert [record.value for record in kafka.wait_for_records("invoices", 1)] == [b"later"]


def test_lost_records_after_an_outage_follows_the_advice():
    with Cluster(2, controllers=1) as kafka:
        kafka.create_topic("orders", replication_factor=1)
        kafka.produce("orders", "tea")
        leader = kafka.leader("orders", 0)
        kafka.stop(leader)
        with pytest.raises(KafkaError, match=r"Restart any replica.*wait_for_leader\('orders'\)"):
            kafka.lost_records("orders")
        kafka.restart(leader)
        kafka.wait_for_leader("orders", timeout=PATIENCE_S)
        assert kafka.lost_records("orders") == []

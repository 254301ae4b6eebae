"""An error in the history of clients reaches no client, and fails the queries instead."""

import inspect

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from minikafka import Cluster
from minikafka.broker.apis import consumer_fetches
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.guard import guarded
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.clients.writes import WriteLedger
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client

ENTRY_POINTS = {
    function.__qualname__: function.__wrapped__
    for owner in (ClientHistory, GroupLedger, WriteLedger, consumer_fetches)
    for _, function in inspect.getmembers(owner, inspect.isfunction)
    if function.__code__ is guarded(len).__code__
}


def fail(*args, **kwargs):
    raise KeyError("planted")


def use_clients(cluster):
    """Two namesakes consume and commit. A transaction commits an offset, and an admin client deletes things."""
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
    producer = Producer({**settings, "transactional.id": "shop"})
    producer.init_transactions(PATIENCE_S)
    cluster.fail_next("Produce", "NOT_ENOUGH_REPLICAS")
    producer.begin_transaction()
    producer.produce("orders", b"tea")
    producer.commit_transaction(PATIENCE_S)
    settings |= {"auto.offset.reset": "earliest", "enable.auto.commit": False, "fetch.wait.max.ms": 50}
    consumers = [Consumer({**settings, "group.id": name, "group.protocol": name}) for name in ("classic", "consumer")]
    for consumer in consumers:
        consumer.subscribe(["orders"])
    for consumer in consumers:
        record = consumer.poll(PATIENCE_S)
        assert record.value() == b"tea"
        for offset in (1, 0, 1):
            consumer.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
        assert consumer.committed([TopicPartition("orders", 0)], PATIENCE_S)[0].offset == 1
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition("orders", 0, 2)], consumer.consumer_group_metadata())
    producer.commit_transaction(PATIENCE_S)
    for consumer in consumers:
        consumer.close()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    for futures in (
        admin.delete_records([TopicPartition("orders", 0, 1)]),
        admin.delete_consumer_groups(["classic"]),
    ):
        for future in futures.values():
            future.result(PATIENCE_S)
    admin.delete_topics(["orders"])["orders"].result(PATIENCE_S)


@pytest.mark.wide
@pytest.mark.parametrize("names", [list(ENTRY_POINTS), *([name] for name in ENTRY_POINTS)], ids=["all", *ENTRY_POINTS])
def test_clients_work_as_usual_with_an_error_in_an_entry_point(names, monkeypatch, history_errors):
    for name in names:
        monkeypatch.setattr(ENTRY_POINTS[name], "__code__", fail.__code__)
    with Cluster(1, topics=["orders"]) as cluster:
        use_clients(cluster)
    assert all("planted" in str(record.exc_info[1]) for record in history_errors)
    history_errors.clear()


def test_queries_fail_with_the_error_that_was_logged_once(monkeypatch, history_errors):
    monkeypatch.setattr(ENTRY_POINTS["WriteLedger.on_appended"], "__code__", fail.__code__)
    with Cluster(1, topics=["orders"]) as cluster:
        cluster.produce("orders", "tea")
        cluster.produce("orders", "tea")
        consumer = Consumer({"bootstrap.servers": cluster.bootstrap_servers, "group.id": "billing"})
        consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
        consumer.close()
        assert len(cluster.records("orders")) == 2
        queries = [cluster.missed_records, cluster.wait_consumed, cluster.wait_for_group]
        calls = [
            *((query, "billing") for query in queries),
            (cluster.duplicate_records, "orders"),
            (cluster.trace, "tea"),
        ]
        for query, argument in calls:
            with pytest.raises(RuntimeError, match=r"history of clients has failed with KeyError\('planted'\)"):
                query(argument)
    assert len(history_errors) == 1
    history_errors.clear()


def test_offsets_can_be_looked_up_after_a_restore_that_follows_a_refused_fetch():
    with Cluster(1, topics=["orders"]) as cluster:
        cluster.produce("orders", "tea")
        snapshot = cluster.snapshot()
        consumer = Consumer(
            {"bootstrap.servers": cluster.bootstrap_servers, "group.id": "billing", "auto.offset.reset": "error"}
        )
        try:
            consumer.assign([TopicPartition("orders", 0, 0)])
            assert consumer.poll(PATIENCE_S).value() == b"tea"
            consumer.seek(TopicPartition("orders", 0, 1000))
            assert consumer.poll(PATIENCE_S).error()
            cluster.restore(snapshot, keep_clients=True)
            assert consumer.get_watermark_offsets(TopicPartition("orders", 0), timeout=PATIENCE_S) == (0, 1)
        finally:
            consumer.close()

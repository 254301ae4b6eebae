"""Each reading method gives the same answer on the built-in cluster and on an existing one.

The tests run through both implementations. To run them on three brokers of Apache Kafka, add
`--kafka-bootstrap HOST:PORT`.
"""

import inspect
from contextlib import closing
from dataclasses import replace

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from minikafka import AsyncCluster, Cluster, KafkaError, ReplicaState
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.release.surface import parameters
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.kafka(brokers=3)]

NOT_OFFERED = {
    "faults": """broker crash fail_next faults freeze_metadata isolate kill lose_response network on_fault
        pause replace_disk restart resume stop thaw_metadata""",
    "control of time and state": "clock compact restore snapshot",
    "changes to a cluster that others share": """add_broker add_voter allow deny elect_leader move_coordinator
        move_leader reassign remove_voter retire_broker rotate_certificate set_config set_quotas
        subscribe_client_metrics""",
    "views inside the brokers": (
        "client_metrics committed_by connections events log_bytes lost_records missed_records requests trace wait_for_reader"
    ),
    "parts of our own setup": """addresses ca_file listeners load_balancer schema_registry_url
        fail_schema_registry heal_schema_registry set_schema_registry_users start_schema_registry
        stop_schema_registry""",
}
"""The members that skip a test on an existing cluster, by the reason."""


@pytest.fixture(params=["fixture", "existing"])
def reader(request, kafka):
    """The cluster of `kafka`, whose partition `orders-0` has two records."""
    kafka.create_topic("orders", partitions=2, config={"retention.ms": 3_600_000})
    kafka.produce("orders", [b"tea", b"cake"], partition=0)
    if request.param == "fixture":
        yield kafka
    else:
        with ExistingCluster(kafka.bootstrap_servers, pytest.fail) as existing:
            yield existing


def visible_to_clients(state):
    """Leave out the parts of a partition's state that an existing cluster does not report."""
    of_leader = {state.leader: state.replica_states[state.leader]}
    return replace(state, partition_epoch=-1, elr=(), replica_states=of_leader)


def test_existing_cluster_offers_all_other_members_with_the_same_parameters():
    existing = ExistingCluster("127.0.0.1:9092", pytest.fail)  # it never connects
    public = {name for name in dir(Cluster) if not name.startswith("_")}
    assert public - set(dir(existing)) == set(" ".join(NOT_OFFERED.values()).split())
    for name, method in inspect.getmembers(ExistingCluster, inspect.isfunction):
        if name in public - {"start", "close"}:
            assert parameters(method) == parameters(getattr(Cluster, name)), name
            is_awaited = inspect.iscoroutinefunction(getattr(AsyncExistingCluster(existing), name))
            assert is_awaited == inspect.iscoroutinefunction(getattr(AsyncCluster, name)), name


def test_brokers_have_the_same_roles(kafka, reader):
    assert reader.brokers == reader.voters == (1, 2, 3)
    assert reader.controller() == kafka.controller() in reader.voters
    for key in ({"group": "billing"}, {"transactional_id": "shop"}):
        assert reader.coordinator(**key) == kafka.coordinator(**key) in reader.brokers
    with pytest.raises(ValueError, match="either a group or a transactional_id"):
        reader.coordinator()


def test_partition_has_the_same_state(kafka, reader):
    reader.wait_in_sync("orders")
    state = reader.describe("orders", 0)
    assert visible_to_clients(state) == visible_to_clients(kafka.describe("orders", 0))
    assert state.replica_states[reader.leader("orders", 0)] == ReplicaState(0, 2, 2, 2)
    assert reader.isr("orders", 0) == {1, 2, 3}
    assert f"orders-0: leader=b{state.leader} epoch=0 " in reader.status()
    assert f"orders-0: leader={state.leader} isr=1,2,3, 2 records" in reader.summary()


def test_overview_has_the_same_brokers_and_topics(kafka, reader):
    state, expected = reader.overview(), kafka.overview()
    assert (state.cluster_id, state.brokers) == (expected.cluster_id, expected.brokers)
    assert state.controller == kafka.controller()
    assert 0 < state.metadata_offset <= expected.metadata_offset
    assert state.timestamp_ms == pytest.approx(expected.timestamp_ms, abs=PATIENCE_S * 1000)
    topic = state.topics["orders"]
    assert replace(topic, partitions=()) == replace(expected.topics["orders"], partitions=())
    assert topic.config == {"retention.ms": "3600000"}
    assert topic.log_bytes == ({1: 82, 2: 82, 3: 82}, {1: 0, 2: 0, 3: 0})
    assert list(map(visible_to_clients, topic.partitions)) == [
        visible_to_clients(kafka.describe("orders", number)) for number in (0, 1)
    ]
    assert reader.overview(with_topics=False).topics == {}


@pytest.mark.wide
def test_records_are_the_same_at_both_isolation_levels(kafka, reader):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "shop"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("orders", b"aborted", partition=1)
    producer.flush(PATIENCE_S)
    producer.abort_transaction(PATIENCE_S)
    assert reader.wait_for_records("orders", 2) == reader.records("orders") == kafka.records("orders")
    assert [record.value for record in reader.records("orders")] == [b"tea", b"cake"]
    [aborted] = reader.records("orders", 1, isolation="read_uncommitted")
    assert aborted.value == b"aborted"
    assert reader.client().list_offsets("orders", 0).offset == 2


@pytest.mark.wide
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_group_has_the_same_members_and_offsets(kafka, reader, protocol):
    assert reader.groups() == []
    assert reader.group("billing").state == "Dead"
    config = {
        "group.id": "billing",
        "group.protocol": protocol,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
    with closing(Consumer(kafka.client_settings("confluent-kafka") | config)) as consumer:
        consumer.subscribe(["orders"])
        consumer.commit(consumer.poll(PATIENCE_S), asynchronous=False)
        reader.wait_for_group("billing")
        group = reader.group("billing")
        assert (group.kind, group.lag, len(group.members)) == (protocol, 1, 1)
        assert reader.groups() == reader.groups(group.coordinator) == [group] == kafka.groups()
        assert reader.groups(group.coordinator % 3 + 1) == []
        assert reader.groups(members=False)[0].members == ()
        consumer.commit(offsets=[TopicPartition("orders", 0, 2)], asynchronous=False)
        reader.wait_consumed("billing")


def test_missing_topics_partitions_and_brokers_cause_the_same_errors(reader):
    for read in (reader.leader, reader.isr, reader.describe, reader.records):
        for place in (("missing", 0), ("orders", 2)):
            with pytest.raises(KafkaError, match="UNKNOWN_TOPIC_OR_PARTITION"):
                read(*place)
    with pytest.raises(KafkaError, match="broker 9 is not running"):
        reader.groups(9)


def test_stopped_broker_is_shown_as_down(kafka, reader):
    kafka.stop(3)
    reader.wait_until(lambda: reader.overview().brokers[2].fenced)
    state = reader.overview()
    assert [broker.condition for broker in state.brokers] == ["up", "up", "down"]
    assert state.topics["orders"].log_bytes[0].keys() == reader.isr("orders", 0) == {1, 2}

"""With `races=True`, a real client loses each of Kafka's four races, and one that retries gets through."""

import gc
import re
import sys
import time
from contextlib import ExitStack

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AclBinding, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions

from minikafka import Cluster
from minikafka.broker.races.race import HOLD_MS
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import async_cluster_and_thread_of
from tests.support.racy_clients import LIBRARIES, RACES, TIMEOUT_S, ConfluentKafka, at_once, polling, succeeds
from tests.support.user_project import run_pytest, run_python

pytestmark = [pytest.mark.client, pytest.mark.slow]

ALLOWS_WITHOUT_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": True,
}

each_race = pytest.mark.parametrize("race", RACES)
each_library = pytest.mark.parametrize("library", LIBRARIES)


@pytest.fixture(autouse=True)
def _sockets_of_clients_are_collected():
    yield
    gc.collect()  # while this module's filter is active


def outcomes(race, library, brokers):
    found = []
    for check in (at_once, polling):
        with Cluster(brokers, races=True) as cluster:
            found.append(succeeds(race, library, check, cluster.bootstrap_servers))
            found.append(bool(cluster.events.filter(kind="race", reason=race)))
    return found


@pytest.mark.wide
@each_race
@each_library
def test_client_that_looks_at_once_loses_the_race_and_one_that_polls_succeeds(race, library):
    assert outcomes(race, library, 3) == [False, True, True, True]


@pytest.mark.long
@each_race
@each_library
def test_single_broker_has_every_race_except_that_of_replication(race, library):
    is_racy = race != "replication"
    assert outcomes(race, library, 1) == [not is_racy, is_racy, True, is_racy]


@pytest.mark.nightly
@each_race
@each_library
@pytest.mark.parametrize("brokers", [3, 1])
def test_outcome_is_the_same_in_fifty_runs(race, library, brokers):
    is_racy = race != "replication" or brokers > 1
    assert [outcomes(race, library, brokers) for _ in range(50)] == [[not is_racy, is_racy, True, is_racy]] * 50


@pytest.mark.wide
@each_race
def test_no_client_loses_a_race_without_the_switch(race, kafka):
    assert succeeds(race, "confluent-kafka", polling, kafka.bootstrap_servers)
    assert kafka.events.filter(kind="race") == []


@pytest.fixture
def client(kafka):
    with ExitStack() as stack:
        yield ConfluentKafka(kafka.bootstrap_servers, stack)


def seen_in_races(kafka):
    return [event.seen for event in kafka.events.filter(kind="race")]


def retention_of_orders(client):
    resource = ConfigResource("topic", "orders")
    return client.admin.describe_configs([resource])[resource].result(TIMEOUT_S)["retention.ms"].value


racing = pytest.mark.kafka(races=True, topics=["orders"])


@racing
def test_first_look_finds_the_former_partitions_configs_and_topics(kafka, client):
    client.admin.create_partitions([NewPartitions("orders", 4)])["orders"].result(TIMEOUT_S)
    assert [len(client.topics()["orders"].partitions) for _ in range(2)] == [1, 4]

    entry = ConfigEntry("retention.ms", "1000", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource("topic", "orders", incremental_configs=[entry])
    client.admin.incremental_alter_configs([resource])[resource].result(TIMEOUT_S)
    assert [retention_of_orders(client) for _ in range(2)] == ["604800000", "1000"]

    client.admin.delete_topics(["orders"])["orders"].result(TIMEOUT_S)
    assert ["orders" in client.topics() for _ in range(2)] == [True, False]
    assert seen_in_races(kafka) == [
        "1 partition of orders, although it had been given 4",
        "the former configs of orders",
        "the topic orders, although it had been deleted",
    ]


@pytest.mark.kafka(races=True, topics=["orders"], config=ALLOWS_WITHOUT_ACLS)
def test_first_request_is_authorized_by_the_former_acls(kafka, client):
    acl = AclBinding("topic", "orders", "literal", "User:*", "*", "all", "deny")
    client.admin.create_acls([acl])[acl].result(TIMEOUT_S)
    assert ["orders" in client.topics() for _ in range(2)] == [True, False]
    assert seen_in_races(kafka) == ["the former ACLs"]


@racing
def test_request_for_another_topic_does_not_end_the_race(kafka, client):
    client.create_topic("invoices")
    client.admin.list_topics("orders", timeout=TIMEOUT_S)
    assert "invoices" not in client.topics()


@racing
def test_first_commit_misses_a_new_topic(kafka, client):
    kafka.coordinator(group="billing")
    consumer = Consumer({**client.settings, "group.id": "billing"})
    client.stack.callback(consumer.close)
    consumer.committed([TopicPartition("orders", 0)], TIMEOUT_S)
    client.create_topic("invoices")
    consumer.commit(offsets=[TopicPartition("invoices", 0, 0)], asynchronous=False)  # librdkafka retries
    refused = ["UNKNOWN_TOPIC" in repr(request) for request in kafka.requests.filter(api="OffsetCommit")]
    assert refused == [True, False]


@pytest.mark.long
@racing
@pytest.mark.parametrize("race", ["metadata", "replication", "transaction"])
def test_change_becomes_visible_after_the_time_limit(race, kafka):
    clock = brokers_of(async_cluster_and_thread_of(kafka)[0]).watch.time  # a method would end the race

    def check(look):
        limit_s = clock.last_time + HOLD_MS / 1000 + 0.5
        while clock.last_time < limit_s:
            time.sleep(0.05)
        return look()

    assert succeeds(race, "confluent-kafka", check, kafka.bootstrap_servers, "invoices")


@racing
def test_own_methods_show_each_change_and_no_client_sees_the_former_state_afterwards(kafka, client):
    client.create_topic("invoices")
    assert "invoices" in kafka.overview().topics
    assert "invoices" in client.topics()

    client.write("orders", acks=1)
    kafka.wait_for_records("orders", 1)
    assert client.stable_offset("orders") == 1

    client.write_in_transaction("invoices")
    assert len(kafka.records("invoices")) == 1
    assert [event.reason for event in kafka.events.filter(kind="race")] == ["coordinator"]


@racing
@pytest.mark.parametrize("proof", ["fetch", "acks=all"])
def test_end_offset_never_goes_back_behind_what_a_client_has_seen(proof, kafka, client):
    client.write("orders", acks=1)
    if proof == "fetch":
        consumer = Consumer({**client.settings, "group.id": "billing", "enable.auto.commit": False})
        client.stack.callback(consumer.close)
        consumer.assign([TopicPartition("orders", 0, 0)])
        assert consumer.poll(TIMEOUT_S).value() == b"one coffee"
    else:
        client.write("orders", acks="all")
    assert client.stable_offset("orders") == (1 if proof == "fetch" else 2)


@pytest.mark.long
@racing
def test_group_offsets_of_a_transaction_are_late_and_the_next_transaction_is_not_held_up(kafka, client):
    kafka.coordinator(group="billing")
    kafka.coordinator(transactional_id="shop")
    consumer = Consumer({**client.settings, "group.id": "billing", "isolation.level": "read_uncommitted"})
    client.stack.callback(consumer.close)
    producer = Producer({**client.settings, "transactional.id": "shop"})
    producer.init_transactions(TIMEOUT_S)
    for offset in (1, 2):
        producer.begin_transaction()
        offsets = [TopicPartition("orders", 0, offset)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
        producer.commit_transaction(TIMEOUT_S)
    assert consumer.committed([TopicPartition("orders", 0)], TIMEOUT_S)[0].offset == 1
    assert polling(lambda: consumer.committed([TopicPartition("orders", 0)], TIMEOUT_S)[0].offset == 2)
    assert seen_in_races(kafka) == ["the former group offsets, although the transaction shop had been committed"]


RACY_TESTS = """
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

def lists_new_topic(servers):
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    admin.create_topics([NewTopic("orders", 1)])["orders"].result(120)
    assert "orders" in admin.list_topics(timeout=120).topics

def test_fixture(kafka):
    lists_new_topic(kafka.bootstrap_servers)

def test_shared(kafka_session):
    lists_new_topic(kafka_session.bootstrap_servers)

def test_container():
    from testcontainers.community.kafka import KafkaContainer

    with KafkaContainer() as container:
        lists_new_topic(container.get_bootstrap_server())

@pytest.mark.kafka(races=False)
def test_without_races(kafka):
    lists_new_topic(kafka.bootstrap_servers)
"""


@pytest.mark.long
def test_option_of_pytest_reaches_every_cluster_and_the_report_names_the_race(tmp_path):
    options = ("--kafka-races", "--kafka-testcontainers")
    output = run_pytest(tmp_path, {"test_shop.py": RACY_TESTS}, *options, EXIT_CODE="1").stdout
    assert re.findall(r"^FAILED \S+::(\w+)", output, re.MULTILINE) == ["test_fixture", "test_shared", "test_container"]
    line = (
        "client rdkafka lost a race: its Metadata request saw no topic orders, although it had been created. "
        "Kafka has this race, too: poll until the change is visible."
    )
    assert output.splitlines().count(line) == 2


@pytest.mark.long
def test_option_of_pytest_says_that_it_has_no_effect_on_an_existing_cluster(kafka, tmp_path):
    tests = "import pytest\n\n@pytest.mark.kafka(races=True)\ndef test_runs(kafka):\n    assert kafka.brokers\n"
    options = ("-v", "--kafka-races", f"--kafka-bootstrap={kafka.bootstrap_servers}")
    output = run_pytest(tmp_path, {"test_shop.py": tests}, *options).stdout
    assert "--kafka-races has no effect" in output
    assert "1 passed" in output


@pytest.mark.long
def test_option_of_run_lets_the_command_lose_a_race(tmp_path):
    code = RACY_TESTS + "import os\nlists_new_topic(os.environ['KAFKA_BOOTSTRAP_SERVERS'])"
    (tmp_path / "shop.py").write_text(code)
    done = run_python(
        "-m", "minikafka", "run", "--races", "--", sys.executable, "shop.py", folder=tmp_path, EXIT_CODE="1"
    )
    assert "AssertionError" in done.stderr

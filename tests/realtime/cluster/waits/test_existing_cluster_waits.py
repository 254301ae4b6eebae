"""The waits for clients on a cluster that is only known through Kafka's requests."""

import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions

from minikafka import Cluster
from minikafka.cluster.remote import remote_groups
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.support.late_reader_suite import LATE_READERS
from tests.support.offset_commits import commit_offset
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.kafka(topics=["orders", "refunds"])]

OPTIONS = ("-p", "no:anyio", "--asyncio-mode=auto", "-o", "asyncio_default_fixture_loop_scope=function", "-rs")
each_protocol = pytest.mark.parametrize("protocol", ["classic", "consumer"])


@pytest.fixture
def existing(kafka):
    with ExistingCluster(kafka.bootstrap_servers, pytest.fail) as cluster:
        yield cluster


def billing(kafka, protocol, *topics):
    """Return a consumer that has its assignment, and closes at the end of a block."""
    settings = {"group.id": "billing", "group.protocol": protocol, "enable.auto.commit": False}
    consumer = Consumer(kafka.client_settings("confluent-kafka") | settings)
    consumer.subscribe(list(topics))
    kafka.wait_until(lambda: consumer.poll(0.05) is None and len(consumer.assignment()) == len(topics), PATIENCE_S)
    return closing(consumer)


@pytest.mark.long
def test_record_that_is_written_after_wait_for_group_reaches_each_client_library(pytester):
    """tests/conformance/test_kafka_bootstrap.py runs the same on Apache Kafka."""
    pytester.makepyfile(LATE_READERS)
    with Cluster() as cluster:
        result = pytester.runpytest_subprocess(*OPTIONS, f"--kafka-bootstrap={cluster.bootstrap_servers}")
    result.assert_outcomes(passed=8)


@pytest.mark.long
@each_protocol
def test_wait_for_group_gives_consumers_time_to_look_up_their_start_offsets(kafka, existing, protocol):
    with billing(kafka, protocol, "orders"):
        began = time.monotonic()
        existing.wait_for_group("billing", timeout=PATIENCE_S)
        assert time.monotonic() - began >= remote_groups.SETTLE_S


@pytest.mark.long
@each_protocol
def test_members_get_their_time_despite_an_old_commit_and_a_short_timeout(kafka, existing, protocol):
    commit_offset(kafka, "billing", "orders", 0)
    with billing(kafka, protocol, "orders"):
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        began = time.monotonic()
        existing.wait_for_group("billing", timeout=0)
        assert time.monotonic() - began >= remote_groups.SETTLE_S


@pytest.mark.long
def test_wait_consumed_can_be_limited_to_topics(kafka, existing):
    commit_offset(kafka, "billing", "orders", 0)
    kafka.produce("orders", "one coffee")
    existing.wait_consumed("billing", timeout=PATIENCE_S, topics=["refunds"])
    kafka.produce("refunds", "one coffee")
    with pytest.raises(TimeoutError, match="everything: refunds-0 ends at offset 1 and has no committed offset\n"):
        existing.wait_consumed("billing", timeout=0.1, topics=["refunds"])


@pytest.mark.long
def test_wait_for_group_fails_if_a_partition_is_unassigned(kafka, existing):
    commit_offset(kafka, "billing", "orders", 0)
    with billing(kafka, "classic", "orders"):
        # The consumer notices a new partition only when it refreshes its metadata, after five minutes.
        admin = AdminClient(kafka.client_settings("confluent-kafka"))
        admin.create_partitions([NewPartitions("orders", 2)])["orders"].result(PATIENCE_S)
        existing.wait_for_leader("orders", 1)
        with pytest.raises(TimeoutError, match="has assigned orders-1 to no member yet"):
            existing.wait_for_group("billing", timeout=0)


@pytest.mark.long
@each_protocol
def test_member_that_leaves_before_it_has_had_its_time_is_not_ready(kafka, existing, protocol, monkeypatch):
    check = remote_groups.SettlingGroup._reason_without_positions
    with billing(kafka, protocol, "orders") as consumer:

        def look_and_leave(*arguments):
            reason = check(*arguments)
            consumer.close()
            kafka.wait_until(lambda: not kafka.group("billing").members, PATIENCE_S)
            return reason

        monkeypatch.setattr(remote_groups.SettlingGroup, "_reason_without_positions", look_and_leave)
        with pytest.raises(TimeoutError, match="has 0 members"):
            existing.wait_for_group("billing", timeout=5)


@pytest.mark.long
@each_protocol
@pytest.mark.parametrize("look", ["wait_for_group", "wait_consumed", "group"])
def test_topic_of_a_member_that_has_left_counts_until_another_member_replaces_it(kafka, existing, protocol, look):
    with billing(kafka, protocol, "orders", "refunds") as consumer:
        consumer.commit(offsets=[TopicPartition("orders", 0, 0)], asynchronous=False)
        getattr(existing, look)("billing")
    kafka.produce("refunds", "one coffee")
    with pytest.raises(TimeoutError, match="refunds-0 ends at offset 1 and has no commit"):
        existing.wait_consumed("billing", timeout=0.1)

    with billing(kafka, protocol, "orders"):
        existing.wait_consumed("billing", timeout=PATIENCE_S)


def test_later_test_does_not_inherit_the_topics_of_a_deleted_group(kafka, existing):
    with existing.clean_up_after_test(), billing(kafka, "classic", "refunds"):
        existing.group("billing")
    kafka.produce("refunds", "one coffee")
    with existing.clean_up_after_test():
        commit_offset(kafka, "billing", "orders", 0)
        existing.wait_consumed("billing", timeout=PATIENCE_S)


NAMED_WAITS = """
import pytest

pytestmark = pytest.mark.kafka(topics={"orders": 2})

def test_leader_and_where(kafka):
    assert kafka.wait_for_leader("orders", 1) == kafka.leader("orders", 1)
    kafka.produce("orders", ["tea", "milk"])
    assert [record.value for record in kafka.wait_for_records("orders", 1, where=is_milk)] == [b"milk"]

async def test_async_leader_and_where(async_kafka):
    assert await async_kafka.wait_for_leader("orders", 1) == async_kafka.leader("orders", 1)
    await async_kafka.produce("orders", ["tea", "milk"])
    assert [record.value for record in await async_kafka.wait_for_records("orders", 1, where=is_milk)] == [b"milk"]

def test_reader(kafka):
    kafka.wait_for_reader("orders")

async def test_async_reader(async_kafka):
    await async_kafka.wait_for_reader("orders")

def is_milk(record):
    return record.value == b"milk"
"""


@pytest.mark.long
def test_named_waits_work_or_skip_the_test(pytester):
    pytester.makepyfile(NAMED_WAITS)
    with Cluster() as cluster:
        result = pytester.runpytest_inprocess(*OPTIONS, f"--kafka-bootstrap={cluster.bootstrap_servers}")
    result.assert_outcomes(passed=2, skipped=2)
    result.stdout.fnmatch_lines(["SKIPPED * `wait_for_reader` needs a cluster of minikafka*"])

"""A wait reads only what is new, and a value that is unknown never counts as zero."""

import asyncio
from collections import Counter
from contextlib import ExitStack

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import AsyncCluster, KafkaError
from minikafka.cluster.internals import waits_of
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.cluster.remote.remote_reader import RemoteReader
from minikafka.cluster.sync import async_cluster_and_thread_of
from minikafka.cluster.waits import log_progress
from minikafka.cluster.waits.observed_cluster import ObservedCluster
from minikafka.cluster.waits.waits import Waits
from tests.support.http_api import api_of
from tests.support.offset_commits import commit_offset
from tests.support.patience import PATIENCE_S


@pytest.fixture
def reads(monkeypatch):
    """Count how often waits read the batch at each offset."""
    counts = Counter()
    for source in (ObservedCluster, RemoteReader):

        def read(*arguments, original=source.read):
            chunk = original(*arguments)
            counts.update(batch.base_offset for batch in chunk.batches)
            return chunk

        monkeypatch.setattr(source, "read", read)
    return counts


@pytest.fixture(params=["in this process", "over TCP"])
def observer(request, kafka):
    """Return the cluster as the fixture shows it, without and with --kafka-bootstrap."""
    with ExitStack() as stack:
        if request.param == "over TCP":
            kafka = stack.enter_context(ExistingCluster(kafka.bootstrap_servers, pytest.fail))
        yield kafka


@pytest.mark.long
@pytest.mark.kafka(topics=["orders"])
async def test_wait_for_records_reads_each_batch_once(kafka, observer, reads):
    def write():
        for number in range(200):
            kafka.produce("orders", number)

    records, _ = await asyncio.gather(
        asyncio.to_thread(observer.wait_for_records, "orders", 200, PATIENCE_S), asyncio.to_thread(write)
    )
    assert records == kafka.records("orders")
    assert reads == Counter(range(200))


@pytest.mark.kafka(topics=["orders"])
@pytest.mark.parametrize("is_blocking", [True, False])
async def test_decoded_records_are_cached_only_for_the_duration_of_wait_until(kafka, async_kafka, is_blocking):
    cluster = kafka if is_blocking else async_kafka
    kafka.produce("orders", "a")
    await async_kafka.produce("orders", "a")
    seen = []

    def has_read_twice():
        seen.extend(cluster.records("orders"))
        return len(seen) == 2

    if is_blocking:
        kafka.wait_until(has_read_twice)
    else:
        await async_kafka.wait_until(has_read_twice)
    assert seen[0] is seen[1]
    assert cluster.records("orders")[0] is not seen[0]


def test_wait_until_predicate_sees_the_new_records_of_a_recreated_topic(kafka):
    seen = []

    def recreate_topic():
        kafka.create_topic("orders")
        kafka.produce("orders", str(len(seen)))
        seen.extend(record.value for record in kafka.records("orders"))
        kafka.delete_topic("orders")
        return len(seen) == 2

    kafka.wait_until(recreate_topic)
    assert seen == [b"0", b"1"]


@pytest.mark.wide
@pytest.mark.kafka(topics=["orders"])
def test_wait_consumed_reads_only_unconsumed_records_and_each_only_once(kafka, observer, reads, monkeypatch):
    for number in range(20):
        kafka.produce("orders", number)
    commit_offset(kafka, "billing", "orders", 18)
    monkeypatch.setattr(waits_of(async_cluster_and_thread_of(kafka)[0]), "_summary", str)
    monkeypatch.setattr(ExistingCluster, "summary", lambda _: "")
    with pytest.raises(TimeoutError, match="orders-0 at 18 of 20"):
        observer.wait_consumed("billing", timeout=0.15)
    assert reads == Counter([18, 19])


@pytest.mark.wide
@pytest.mark.kafka(topics=["orders"])
def test_wait_for_records_times_out_without_reading_all_of_a_large_topic(kafka, observer, reads):
    kafka.produce("orders", [bytes(log_progress.CHECK_BYTES_MAX // 3)] * 20)
    with pytest.raises(TimeoutError, match=r"(?s)has at most 20 records.*, at most 20 records"):
        observer.wait_for_records("orders", 21, timeout=0.1)
    assert len(reads) < 6
    assert len(observer.wait_for_records("orders", 20, timeout=PATIENCE_S)) == 20


@pytest.mark.long
@pytest.mark.kafka(topics=["orders"])
async def test_wait_consumed_and_wait_for_records_ignore_transaction_markers_and_aborted_records(kafka, observer):
    large = bytes(600_000)  # a read returns one such batch, so it splits the transactions
    servers = kafka.bootstrap_servers
    async with AIOKafkaProducer(bootstrap_servers=servers, transactional_id="t") as producer:
        for end in (producer.commit_transaction, producer.abort_transaction):
            await producer.begin_transaction()
            await producer.send_and_wait("orders", large)
            await producer.send_and_wait("orders", large)
            await end()
    commit_offset(kafka, "billing", "orders", 2)
    observer.wait_consumed("billing", timeout=PATIENCE_S)
    kafka.produce("orders", b"c")
    records = observer.wait_for_records("orders", 3, timeout=PATIENCE_S)
    assert [len(record.value) for record in records] == [600_000, 600_000, 1]


async def test_wait_for_records_returns_only_new_records_if_the_topic_is_recreated_meanwhile():
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        await cluster.produce("orders", b"old")
        wait = asyncio.create_task(cluster.wait_for_records("orders", 2, PATIENCE_S))
        await asyncio.sleep(0)
        await cluster.delete_topic("orders")
        await cluster.create_topic("orders")
        await cluster.produce("orders", [b"a", b"b"])
        assert [record.value for record in await wait] == [b"a", b"b"]


async def test_http_wait_ends_when_its_client_leaves(monkeypatch):
    tasks = asyncio.Queue()
    original = Waits.wait_for_record_count

    def wait_for_record_count(*arguments):
        tasks.put_nowait(asyncio.current_task())
        return original(*arguments)

    monkeypatch.setattr(Waits, "wait_for_record_count", wait_for_record_count)
    async with AsyncCluster(1) as cluster, api_of(cluster) as api:
        body = {"topic": "orders", "count": 1, "timeout": 10 * PATIENCE_S}
        client = asyncio.create_task(api.post("/v1/waits/for-records", body))
        handler = await tasks.get()
        client.cancel()
        await cluster.wait_until(handler.done, PATIENCE_S)


@pytest.mark.wide
@pytest.mark.kafka(topics=["orders"], config={"broker.session.timeout.ms": 600_000})
def test_lag_and_record_count_are_unknown_while_the_leader_is_down(kafka, observer):
    kafka.produce("orders", [b"a", b"b"])
    commit_offset(kafka, "billing", "orders", 1)
    kafka.move_leader("orders", 0, to=3)
    kafka.move_coordinator(to=1, group="billing")
    observer.wait_until(lambda: observer.group("billing").lag == 1, PATIENCE_S)
    kafka.crash(3)
    assert str(observer.group("billing")).endswith("lag unknown")
    with pytest.raises(TimeoutError, match="the lag of group 'billing' is unknown"):
        observer.wait_until(lambda: observer.group("billing").lag == 0, timeout=0)
    with pytest.raises(TimeoutError, match="orders-0 has no running leader"):
        observer.wait_consumed("billing", timeout=0)
    with pytest.raises(TimeoutError, match=r"(?s)no running leader.*records unknown"):
        observer.wait_for_records("orders", 1, timeout=0)


@pytest.mark.kafka(topics=["orders"], config={"broker.session.timeout.ms": 600_000})
def test_groups_of_a_crashed_coordinator_are_not_reported_as_absent(kafka):
    commit_offset(kafka, "billing", "orders", 0)
    kafka.crash(kafka.coordinator(group="billing"))
    with pytest.raises(KafkaError, match="COORDINATOR_NOT_AVAILABLE"):
        kafka.groups()
    assert "groups may be missing" in kafka.summary()


@pytest.mark.long
@pytest.mark.parametrize("had_group", [False, True])
@pytest.mark.kafka(topics=["orders"])
def test_groups_are_listed_throughout_the_failover_of_a_broker_without_groups(kafka, had_group):
    commit_offset(kafka, "billing", "orders", 0)
    if had_group:
        commit_offset(kafka, "audit", "orders", 0)
        coordinator = kafka.coordinator(group="audit")
        kafka.client().call(coordinator, "DeleteGroups", 2, {"groups_names": ["audit"]})
    kafka.move_coordinator(to=3, group="audit")
    kafka.move_coordinator(to=1, group="billing")
    assert kafka.coordinator(group="audit") == 3
    kafka.crash(3)
    is_replaced = False
    while not is_replaced:
        is_replaced = kafka.coordinator(group="audit") != 3
        assert [group.name for group in kafka.groups()] == ["billing"]


@pytest.mark.long
@pytest.mark.parametrize("api", ["OffsetFetch", "DescribeGroups"])
@pytest.mark.kafka(brokers=1, topics=["orders"])
def test_coordinator_error_is_not_reported_as_an_empty_group(kafka, api):
    commit_offset(kafka, "billing", "orders", 0)
    kafka.fail_next(api, "COORDINATOR_LOAD_IN_PROGRESS", times=1_000)
    with (
        ExistingCluster(kafka.bootstrap_servers, pytest.fail) as existing,
        pytest.raises(KafkaError, match="COORDINATOR_LOAD_IN_PROGRESS"),
    ):
        existing.group("billing")

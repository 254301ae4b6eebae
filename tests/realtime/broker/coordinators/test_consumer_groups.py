"""Consumer groups of the consumer protocol (KIP-848): unmodified librdkafka, on real sockets."""

import gc
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from minikafka import Cluster
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from tests.realtime.broker.coordinators.test_classic_groups import (
    ENDS,
    PARTITIONS,
    RECORDS,
    everything,
    produce,
    read,
    shared,
)
from tests.support.external import BOOTSTRAP_VARIABLE, external_bootstrap
from tests.support.group_members import ConsumerProtocolMember, Member, commit_everything, member
from tests.support.patience import until

QUICK = {
    "group.consumer.min.heartbeat.interval.ms": 100,
    "group.consumer.heartbeat.interval.ms": 200,
    "group.consumer.min.session.timeout.ms": 1_000,
    "group.consumer.session.timeout.ms": 6_000,
}
ALL = frozenset(range(PARTITIONS))

pytestmark = [
    pytest.mark.client,
    pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning"),
    pytest.mark.kafka(brokers=3, topics={"orders": PARTITIONS}, config=QUICK),
    pytest.mark.skipif(external_bootstrap() is not None, reason=f"{BOOTSTRAP_VARIABLE}: no brokers to kill there"),
]


@pytest.fixture
def join(kafka: Cluster) -> Iterator[Callable[..., Member]]:
    """Start members of group `g`; those that still run are stopped at the end."""
    pytest.importorskip("confluent_kafka")
    with ExitStack() as stack:

        def start(topic: str = "orders", **options: Any) -> Member:
            made = ConsumerProtocolMember(kafka.bootstrap_servers, topic, "g", **options)
            stack.callback(made.stop)
            return made

        yield start
    gc.collect()


def group(kafka: Cluster) -> Any:
    """Return group g as its coordinator holds it."""
    coordinator = kafka.leader(OFFSETS_TOPIC, ord("g") % 50)
    assert coordinator is not None
    node = kafka._cluster._nodes[coordinator]
    return node.broker.groups.runner_for("g").run_read_operation(lambda groups: groups.consumer_group("g"))


def test_members_share_the_partitions_and_read_every_record(kafka: Cluster, join: Callable[..., Member]) -> None:
    produce(kafka)
    first, second = join(), join()
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")
    assert group(kafka).state.value in {"Stable", "Reconciling"}


@pytest.mark.long
def test_remaining_member_takes_over_without_repeating_committed_records(
    kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first, second = join(), join()
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")
    until(lambda: commit_everything(ENDS, first, second), "they do not commit all")
    before = len(read(first, second))
    first.stop()
    until(lambda: second.owned == ALL, "the other does not take over")
    produce(kafka, PARTITIONS)
    until(lambda: len(read(first, second)) >= before + PARTITIONS, "nothing new is read")
    assert len(read(first, second)) == before + PARTITIONS


def test_restarted_consumer_resumes_at_the_committed_offset(kafka: Cluster, join: Callable[..., Member]) -> None:
    produce(kafka)
    first = join()
    until(lambda: read(first) == everything(), "it does not read all")
    first.commit()
    produce(kafka, PARTITIONS)
    until(lambda: len(first.seen) == RECORDS + PARTITIONS, "it does not read what is new")
    first.stop()
    again = join()
    until(lambda: len(again.seen) == PARTITIONS, "it does not read what was not committed")
    assert read(again) == [(p, RECORDS // PARTITIONS) for p in range(PARTITIONS)]


@pytest.mark.long
@pytest.mark.kafka(
    config={
        **QUICK,
        "broker.heartbeat.interval.ms": 100,
        "broker.session.timeout.ms": 1_000,
        "replica.lag.time.max.ms": 1_000,
    }
)
def test_group_keeps_consuming_after_a_coordinator_crash(kafka: Cluster, join: Callable[..., Member]) -> None:
    produce(kafka)
    first, second = join(), join()
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")
    until(lambda: commit_everything(ENDS, first, second), "they do not commit all")
    epoch = group(kafka).epoch
    coordinator = kafka.leader(OFFSETS_TOPIC, ord("g") % 50)
    assert coordinator is not None
    kafka.broker(coordinator).crash()
    kafka.wait_until(lambda: all(kafka.leader("orders", each) != coordinator for each in range(PARTITIONS)))
    produce(kafka, PARTITIONS)
    last = {(partition, RECORDS // PARTITIONS) for partition in range(PARTITIONS)}
    until(lambda: last <= set(read(first, second)), "they do not go on")
    assert shared(first, second)
    first.commit()
    second.commit()
    assert group(kafka).epoch == epoch


def test_static_member_comes_back_without_a_rebalance(kafka: Cluster, join: Callable[..., Member]) -> None:
    """It leaves with epoch -2; the other keeps what it has, in the same epoch."""
    first, second = join(group_instance_id="one"), join(group_instance_id="two")
    until(lambda: shared(first, second), "they do not share")
    until(lambda: group(kafka).state.value == "Stable", "the group does not come to rest")
    mine, epoch = second.owned, group(kafka).epoch
    second.stop(leave=False)
    again = join(group_instance_id="two")
    until(lambda: again.owned == mine, "it does not get back what it had")
    assert group(kafka).epoch == epoch
    assert first.owned == ALL - mine


def test_remote_range_assignor_assigns_contiguous_partitions(kafka: Cluster, join: Callable[..., Member]) -> None:
    first = join(group_remote_assignor="range")
    second = join(group_remote_assignor="range")
    until(lambda: shared(first, second), "they do not share")
    assert {first.owned, second.owned} == {frozenset({0, 1}), frozenset({2, 3})}


def test_added_partition_is_assigned_to_a_member(kafka: Cluster, join: Callable[..., Member]) -> None:
    reader = join()
    until(lambda: reader.owned == ALL, "it does not get all")
    admin = pytest.importorskip("confluent_kafka.admin")
    client = admin.AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    wanted = admin.NewPartitions("orders", PARTITIONS + 1)
    client.create_partitions([wanted])["orders"].result()
    until(lambda: PARTITIONS in reader.owned, "it does not get the new one")


def test_regex_subscription_reads_matching_topics(kafka: Cluster, join: Callable[..., Member]) -> None:
    produce(kafka)
    reader = join("^ord.*")
    until(lambda: set(everything()) <= set(read(reader)), "it does not read what is there")


@pytest.mark.long
def test_group_migrates_from_the_classic_to_the_consumer_protocol_online(
    kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    with ExitStack() as stack:
        old = member("confluent_kafka", kafka.bootstrap_servers, "orders", "g")
        stack.callback(old.stop)
        until(lambda: old.owned == ALL, "it does not get all")
        new = join()
        until(lambda: shared(old, new), "they do not share")
        until(lambda: set(everything()) <= set(read(old, new)), "they do not read all")
        assert group(kafka).classic_member_count == 1
    until(lambda: new.owned == ALL, "the new one does not take over")
    assert group(kafka).classic_member_count == 0


def test_group_reverts_to_classic_when_its_last_consumer_protocol_member_leaves(
    kafka: Cluster, join: Callable[..., Member]
) -> None:
    """The last member of the new protocol leaves; the classic one goes on."""
    produce(kafka)
    new = join()
    until(lambda: new.owned == ALL, "it does not get all")
    with ExitStack() as stack:
        old = member("confluent_kafka", kafka.bootstrap_servers, "orders", "g")
        stack.callback(old.stop)
        until(lambda: shared(old, new), "they do not share")
        new.stop()
        until(lambda: old.owned == ALL, "the old one does not take over")
        assert group(kafka) is None


@pytest.mark.long
@pytest.mark.kafka(config={**QUICK, "group.consumer.session.timeout.ms": 2_000})
def test_member_that_exceeds_max_poll_interval_is_replaced_and_cannot_commit(
    kafka: Cluster, join: Callable[..., Member]
) -> None:
    library = pytest.importorskip("confluent_kafka")
    produce(kafka)
    busy = join(max_poll_interval_ms=1_500)
    until(lambda: len(busy.seen) == RECORDS, "it does not read all")
    other = join()
    until(lambda: shared(busy, other), "they do not share")

    def work_too_long() -> None:
        until(lambda: other.owned == ALL, "the other does not take over")
        with pytest.raises(library.KafkaException):
            busy.commit_now()

    busy.do(work_too_long)

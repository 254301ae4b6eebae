"""Consumer groups of unmodified clients, alone and mixed, on real sockets."""

import gc
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from minikafka import Cluster
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from tests.support.external import BOOTSTRAP_VARIABLE, external_bootstrap
from tests.support.group_members import CLIENTS, Member, commit_everything, each_client, member
from tests.support.patience import until

PARTITIONS = 4
RECORDS = 40

pytestmark = [
    pytest.mark.client,
    # Clients leave sockets behind when a broker dies; `join` collects them.
    pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning"),
    pytest.mark.kafka(brokers=3, topics={"orders": PARTITIONS}),
    pytest.mark.skipif(external_bootstrap() is not None, reason=f"{BOOTSTRAP_VARIABLE}: no brokers to kill there"),
]
ENDS = [RECORDS // PARTITIONS] * PARTITIONS


@pytest.fixture
def join(kafka: Cluster) -> Iterator[Callable[..., Member]]:
    """Start members of group `g`; those that still run are stopped at the end."""
    with ExitStack() as stack:

        def start(client: str, **options: Any) -> Member:
            pytest.importorskip(client)
            made = member(client, kafka.bootstrap_servers, "orders", "g", **options)
            stack.callback(made.stop)
            return made

        yield start
    gc.collect()


def shared(*members: Member) -> bool:
    """Say whether the members own all partitions, each partition once and each member some."""
    owned = [*each.owned for each in members]
    return sorted(owned) == list(range(PARTITIONS)) and all(each.owned for each in members)


def produce(kafka: Cluster, count: int = RECORDS) -> None:
    """Produce records, a quarter to each partition."""
    client = kafka.client()
    for number in range(count):
        client.produce("orders", number % PARTITIONS, [b"%d" % number])


def read(*members: Member) -> list[tuple[int, int]]:
    """Return all that was read, in order."""
    return sorted(pair for each in members for pair in each.seen)


def everything(per_partition: int = RECORDS // PARTITIONS) -> list[tuple[int, int]]:
    """Return what there is to read."""
    return [(p, offset) for p in range(PARTITIONS) for offset in range(per_partition)]


@pytest.mark.wide
@each_client()
def test_members_share_the_partitions_and_read_every_record(
    client: str, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first, second = join(client), join(client)
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")


@pytest.mark.long
@each_client()
def test_remaining_member_takes_over_without_repeating_committed_records(
    client: str, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first, second = join(client), join(client)
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")
    until(lambda: commit_everything(ENDS, first, second), "they do not commit all")
    before = len(read(first, second))
    first.stop()
    until(lambda: second.owned == frozenset(range(PARTITIONS)), "the other does not take over")
    produce(kafka, PARTITIONS)
    until(lambda: len(read(first, second)) >= before + PARTITIONS, "nothing new is read")
    assert len(read(first, second)) == before + PARTITIONS


@pytest.mark.long
@each_client()
def test_restarted_consumer_resumes_at_the_committed_offset(
    client: str, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first = join(client)
    until(lambda: read(first) == everything(), "it does not read all")
    first.commit()
    produce(kafka, PARTITIONS)
    until(lambda: len(first.seen) == RECORDS + PARTITIONS, "it does not read what is new")
    first.stop()
    again = join(client)
    until(lambda: len(again.seen) == PARTITIONS, "it does not read what was not committed")
    assert read(again) == [(p, RECORDS // PARTITIONS) for p in range(PARTITIONS)]


@pytest.mark.long
@each_client(by_day="aiokafka")
@pytest.mark.kafka(
    config={"broker.heartbeat.interval.ms": 100, "broker.session.timeout.ms": 1_000, "replica.lag.time.max.ms": 1_000}
)
def test_group_keeps_its_offsets_and_continues_after_a_coordinator_crash(
    client: str, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first, second = join(client), join(client)
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")
    until(lambda: commit_everything(ENDS, first, second), "they do not commit all")
    coordinator = kafka.leader(OFFSETS_TOPIC, ord("g") % 50)
    assert coordinator is not None
    kafka.broker(coordinator).crash()
    offsets = [first.committed(partition) for partition in range(PARTITIONS)]
    assert offsets == ENDS
    kafka.wait_until(lambda: all(kafka.leader("orders", each) != coordinator for each in range(PARTITIONS)))
    produce(kafka, PARTITIONS)
    last = {(partition, RECORDS // PARTITIONS) for partition in range(PARTITIONS)}
    until(lambda: last <= set(read(first, second)), "they do not go on")
    until(lambda: shared(first, second), "they do not share any more")
    first.commit()
    second.commit()


@pytest.mark.long
def test_different_client_libraries_share_one_group(kafka: Cluster, join: Callable[..., Member]) -> None:
    produce(kafka)
    members = [join(client) for client in sorted(CLIENTS)]
    until(lambda: shared(*members), "they do not share")
    until(lambda: set(everything()) <= set(read(*members)), "they do not read all")


@pytest.mark.parametrize("client", ["confluent_kafka"])
def test_static_member_comes_back_without_a_rebalance(client: str, kafka: Cluster, join: Callable[..., Member]) -> None:
    """KIP-345: the other keeps reading what it has, in the same generation."""
    first = join(client, group_instance_id="one")
    second = join(client, group_instance_id="two")
    until(lambda: shared(first, second), "they do not share")
    mine = second.owned
    generation = _generation(kafka)
    second.stop(leave=False)
    again = join(client, group_instance_id="two")
    until(lambda: again.owned == mine, "it does not get back what it had")
    assert _generation(kafka) == generation
    assert first.owned == frozenset(range(PARTITIONS)) - mine


@pytest.mark.long
@pytest.mark.parametrize("client", ["confluent_kafka"])
def test_cooperative_sticky_members_share_the_partitions(
    client: str, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    first = join(client, partition_assignment_strategy="cooperative-sticky")
    until(lambda: len(first.owned) == PARTITIONS, "it does not get all")
    second = join(client, partition_assignment_strategy="cooperative-sticky")
    until(lambda: shared(first, second), "they do not share")
    until(lambda: set(everything()) <= set(read(first, second)), "they do not read all")


@pytest.mark.long
@each_client(by_day="confluent_kafka")
@pytest.mark.parametrize(("reset", "want"), [("earliest", RECORDS), ("latest", 0)])
def test_group_without_offsets_follows_auto_offset_reset(
    client: str, reset: str, want: int, kafka: Cluster, join: Callable[..., Member]
) -> None:
    produce(kafka)
    option = "auto_offset_reset"
    reader = join(client, **{option: reset})
    until(lambda: len(reader.owned) == PARTITIONS, "it does not get all")
    reader.do(reader.poll)
    until(lambda: len(reader.seen) >= want, "it does not read what there was")

    def reads_what_is_new() -> bool:
        produce(kafka, PARTITIONS)
        return len(reader.seen) > want

    until(reads_what_is_new, "it does not read what is new")
    assert (min(read(reader))[1] == 0) is (reset == "earliest")


@pytest.mark.long
@pytest.mark.kafka(config={"group.min.session.timeout.ms": 1_000})
def test_member_that_exceeds_max_poll_interval_is_replaced_and_cannot_commit(
    kafka: Cluster, join: Callable[..., Member]
) -> None:
    library = pytest.importorskip("confluent_kafka")
    produce(kafka)
    busy = join("confluent_kafka", session_timeout_ms=1_000, max_poll_interval_ms=1_500)
    until(lambda: len(busy.seen) == RECORDS, "it does not read all")
    other = join("confluent_kafka")
    until(lambda: shared(busy, other), "they do not share")

    def work_too_long() -> None:
        everything = frozenset(range(PARTITIONS))
        until(lambda: other.owned == everything, "the other does not take over")
        with pytest.raises(library.KafkaException):
            busy.commit_now()

    busy.do(work_too_long)
    assert other.committed(0) is None


def test_metadata_of_a_commit_is_kept(kafka: Cluster, join: Callable[..., Member]) -> None:
    library = pytest.importorskip("confluent_kafka")
    reader = join("confluent_kafka")
    until(lambda: len(reader.owned) == PARTITIONS, "it does not get all")
    offset = library.TopicPartition("orders", 0, 7, metadata="up to here")
    consumer = reader._consumer
    reader.do(lambda: consumer.commit(offsets=[offset], asynchronous=False))
    asked = [library.TopicPartition("orders", 0)]
    [found] = reader.do(lambda: consumer.committed(asked))
    assert (found.offset, found.metadata) == (7, "up to here")


def _generation(kafka: Cluster) -> int:
    """Return the generation of group g from its coordinator."""
    coordinator = kafka.leader(OFFSETS_TOPIC, ord("g") % 50)
    assert coordinator is not None
    node = kafka._cluster._nodes[coordinator]
    group = node.broker.groups.runner_for("g").run_read_operation(lambda groups: groups.classic_group("g"))
    assert group is not None
    return group.generation_id

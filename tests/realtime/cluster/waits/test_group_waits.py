"""Ready-made waits with consumers of real clients: classic, consumer and share groups."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from typing import Any

import pytest
from kafka import KafkaConsumer

from minikafka import Cluster, FaultRule
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.kafka(brokers=1, topics={"orders": 2})]


@contextmanager
def polling(consumer: Any) -> Iterator[None]:
    """Let a consumer of confluent-kafka read `orders` in a thread."""
    done = threading.Event()

    def poll() -> None:
        while not done.is_set():
            consumer.poll(0.05)

    consumer.subscribe(["orders"])
    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        consumer.close()


def config(kafka: Cluster, **more: Any) -> dict[str, Any]:
    """Return the configuration of a consumer of the group `billing`."""
    base = {"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing", "log_level": 0}
    return {**base, **more}


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_group_forms_and_consumes_everything(kafka: Cluster, protocol: str) -> None:
    """Two members share two partitions, and commit what they read."""
    from confluent_kafka import Consumer

    options = {"group.protocol": protocol, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 50}
    first, second = (Consumer(config(kafka, **options, **{"client.id": name})) for name in ("a", "b"))
    for partition in (0, 1):
        kafka.client().produce("orders", partition, [b"x"] * 5)
    with polling(first), polling(second):
        kafka.wait_for_group("billing", 2, timeout=PATIENCE_S)
        group = kafka.group("billing")
        assert (group.kind, group.state) == (protocol, "Stable")
        read = [*each for each in group.assignment.values()]
        assert sorted(read) == [("orders", 0), ("orders", 1)]
        kafka.wait_consumed("billing", timeout=PATIENCE_S)
        assert kafka.group("billing").lag == 0


def test_wait_for_group_supports_share_groups(kafka: Cluster) -> None:
    """A share group has members and an assignment, and commits no offsets."""
    from confluent_kafka import ShareConsumer

    with polling(ShareConsumer(config(kafka))):
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        assert kafka.group("billing").kind == "share"
        assert kafka.requests.filter(api="ShareFetch")  # the first one sets the start offsets
        with pytest.raises(ValueError, match="share group"):
            kafka.wait_consumed("billing")


@pytest.mark.long
def test_wait_for_group_returns_once_the_members_have_their_fetch_positions(kafka: Cluster) -> None:
    """The fetches of another group with the same client id do not count."""
    from confluent_kafka import Consumer

    with polling(Consumer(config(kafka, **{"group.id": "audit"}))):
        kafka.wait_for_group("audit", timeout=PATIENCE_S)
        late = Consumer(config(kafka, **{"auto.commit.interval.ms": 50}))
        with ExitStack() as running, ThreadPoolExecutor() as pool:
            with kafka.faults.add(FaultRule(api="ListOffsets", error="LEADER_NOT_AVAILABLE")):
                running.enter_context(polling(late))
                waiting = pool.submit(kafka.wait_for_group, "billing", timeout=PATIENCE_S)
                kafka.wait_until(lambda: kafka.group("billing").is_stable, PATIENCE_S)
                with pytest.raises(TimeoutError, match="have fetched"):
                    kafka.wait_for_group("billing", timeout=0.6)
                assert not waiting.done()
            waiting.result()
            kafka.produce("orders", "input")
            kafka.wait_until(lambda: kafka.group("billing").committed, PATIENCE_S)


@pytest.mark.long
def test_wait_for_group_fails_if_a_consumer_is_paused(kafka: Cluster) -> None:
    from confluent_kafka import Consumer

    def pause(consumer: Any, partitions: Any) -> None:
        consumer.assign(partitions)
        consumer.pause(partitions)

    with closing(Consumer(config(kafka))) as consumer:
        consumer.subscribe(["orders"], on_assign=pause)
        kafka.wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), PATIENCE_S)
        with pytest.raises(TimeoutError, match=r"not all members of the group 'billing' have fetched.*is_stable"):
            kafka.wait_for_group("billing", timeout=0.2)
        assert kafka.group("billing").is_stable
        assert "Fetch" not in {each.api for each in kafka.requests}
        with pytest.raises(TimeoutError, match="expected 2 members"):
            kafka.wait_for_group("billing", 2, timeout=0)


@pytest.mark.long
@pytest.mark.kafka(brokers=1, topics={"orders": 1})
def test_kafka_python_is_reading_while_it_has_fetched_records_left(kafka):
    kafka.produce("orders", ["coffee"] * 10, partition=0)
    settings = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    with closing(KafkaConsumer("orders", bootstrap_servers=kafka.bootstrap_servers, **settings)) as consumer:
        kafka.wait_until(lambda: consumer.poll(1_000, max_records=1), PATIENCE_S)
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        kafka.wait_for_reader("orders", timeout=PATIENCE_S)

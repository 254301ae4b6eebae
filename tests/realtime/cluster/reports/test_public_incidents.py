"""Public incidents of duplicates and broken order: the summary begins with the cause, and its cure works.

Each incident is a function that returns its symptom. One test runs it as it was reported and reads the summary, both
in the report of a failed test and from `minikafka summary`. Another runs it with the cure that the summary prints. The
gate has neither Go nor Flink, so Python clients stand in for them.
"""

import io
import json
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, redirect_stdout
from itertools import takewhile
from typing import Any

import pytest
from confluent_kafka import Consumer, Message, Producer
from kafka import KafkaProducer

from minikafka import Cluster, HttpServer
from minikafka.cli import main
from minikafka.cluster.failure_report import failure_report
from tests.house.tree import ROOT
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.long]

KAFKAJS = ROOT / "build" / "node" / "node_modules" / "kafkajs"
READINGS_MAX = 5


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with Cluster(brokers=1, config={"group.min.session.timeout.ms": 1_000}) as cluster:
        yield cluster


def assert_summary_begins_with(cluster: Cluster, *patterns: str) -> None:
    """Check that a failed test and `minikafka summary` begin alike, and that one of three lines matches all patterns.

    A member's line counts the seconds until its removal, so the two are read again until no change falls between them.
    """
    with HttpServer(cluster) as server:
        for _ in range(READINGS_MAX):
            report = failure_report(cluster)
            with redirect_stdout(io.TextIOWrapper(io.BytesIO(), "utf-8", write_through=True)) as stdout:
                assert main(["summary", "--http", server.url]) == 0
            printed = stdout.buffer.getvalue().decode()
            if causes_in(report) == causes_in(failure_report(cluster)):
                break
    assert causes_in(printed) == causes_in(report)
    assert any(all(re.search(pattern, line) for pattern in patterns) for line in causes_in(printed)[:3]), printed


def causes_in(report: str) -> list[str]:
    """Return the lines before the brokers, or before the fault rules of a failed test."""
    return list(takewhile(lambda line: not line.startswith(("brokers up:", "fault rule:")), report.splitlines()))


def kafkajs_program(name: str, **options: object) -> list[str]:
    if not (shutil.which("node") and KAFKAJS.exists()):
        pytest.skip("kafkajs is not installed: make clients installs it")
    return ["node", str(ROOT / "tests" / "support" / "node" / "incidents.cjs"), str(KAFKAJS), name, json.dumps(options)]


def producer_of(cluster: Cluster, client_id: str, settings: dict[str, Any] | None = None) -> Producer:
    return Producer({"bootstrap.servers": cluster.bootstrap_servers, "client.id": client_id, **(settings or {})})


@contextmanager
def member_of(
    cluster: Cluster, client_id: str, topic: str, settings: dict[str, Any] | None = None
) -> Iterator[Consumer]:
    defaults = {
        "bootstrap.servers": cluster.bootstrap_servers,
        "client.id": client_id,
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "heartbeat.interval.ms": 200,
        "fetch.wait.max.ms": 100,
    }
    with closing(Consumer(defaults | (settings or {}))) as consumer:
        consumer.subscribe([topic])
        yield consumer


def take(consumer: Consumer, count: int) -> list[Message]:
    messages = consumer.consume(count, PATIENCE_S)
    assert [message.error() for message in messages] == [None] * count
    return messages


# https://github.com/tulios/kafkajs/issues/822


def write_readings_through_an_outage(cluster: Cluster, *, awaits_each_send: bool) -> list[int]:
    """Return the readings in the order of the log. kafkajs retries each send on a timer of its own.

    A broker that is shutting down refuses writes for a moment, and the fault makes sure that one is among them. After a
    crash, the brokers would see no sign of the new order.
    """
    cluster.create_topic("readings")
    with cluster.service(kafkajs_program("meter", count=40, awaitsEachSend=awaits_each_send)):
        cluster.wait_for_records("readings", 3)
        cluster.fail_next("Produce", "NOT_LEADER_OR_FOLLOWER")
        cluster.wait_for_records("readings", len(cluster.records("readings")) + 2)
        cluster.stop(1)
        time.sleep(1)  # the length of the outage
        cluster.restart(1)
        cluster.wait_until(lambda: len({record.value for record in cluster.records("readings")}) == 40)
    return list(dict.fromkeys(int(record.value or b"") for record in cluster.records("readings")))


def test_summary_names_the_refused_send_that_later_ones_overtook(cluster: Cluster) -> None:
    numbers = write_readings_through_an_outage(cluster, awaits_each_send=False)
    assert numbers != sorted(numbers)
    assert_summary_begins_with(
        cluster, "client meter", "refused", "overtook", "order is broken", "Wait for the result of each send"
    )


def test_awaiting_each_send_keeps_the_order(cluster: Cluster) -> None:
    assert write_readings_through_an_outage(cluster, awaits_each_send=True) == list(range(40))


# https://github.com/segmentio/kafka-go/issues/1427


def export_with_a_deadline(cluster: Cluster, *, resends: bool) -> list[bytes | None]:
    """Return the stored exports. Like kafka-go's Writer, the client keeps a write that its caller has given up."""
    cluster.create_topic("exports")
    exporter = producer_of(cluster, "exporter")
    exporter.produce("exports", "call-1")
    assert exporter.flush(PATIENCE_S) == 0
    cluster.pause(1)
    exporter.produce("exports", "call-2")
    is_late = exporter.flush(1.5) > 0
    cluster.resume(1)
    assert exporter.flush(PATIENCE_S) == 0
    if is_late and resends:
        exporter.produce("exports", "call-2")
    assert exporter.flush(PATIENCE_S) == 0
    return [record.value for record in cluster.records("exports")]


def test_summary_names_the_slow_write_that_was_sent_again(cluster: Cluster) -> None:
    assert export_with_a_deadline(cluster, resends=True) == [b"call-1", b"call-2", b"call-2"]
    assert_summary_begins_with(cluster, "client exporter wrote 1 duplicate", "slow", "wait for the outcome of a write")


def test_waiting_for_the_outcome_stores_each_export_once(cluster: Cluster) -> None:
    assert export_with_a_deadline(cluster, resends=False) == [b"call-1", b"call-2"]


# https://github.com/confluentinc/confluent-kafka-python/issues/1481


def erase_customers(cluster: Cluster, settings: dict[str, Any]) -> list[bytes | None]:
    """Return the keys that survive their tombstones. kafka-python hashes a key as the Java client does."""
    cluster.create_topic("customers", partitions=6, config={"cleanup.policy": "compact"})
    keys = [b"ann", b"bob", b"cem", b"dua"]
    with closing(KafkaProducer(bootstrap_servers=cluster.bootstrap_servers, client_id="signup")) as signup:
        for key in keys:
            signup.send("customers", b"active", key).get(PATIENCE_S)
    eraser = producer_of(cluster, "eraser", settings)
    for key in keys:
        eraser.produce("customers", None, key)
    assert eraser.flush(PATIENCE_S) == 0
    cluster.compact("customers")
    return [record.key for record in cluster.records("customers") if record.value is not None]


def test_summary_names_the_clients_that_hash_keys_differently(cluster: Cluster) -> None:
    assert erase_customers(cluster, {})
    assert_summary_begins_with(
        cluster,
        "signup follows the hash murmur2",
        "eraser follows the hash CRC32",
        "partitioner=murmur2_random",
    )


def test_same_partitioner_erases_all_customers(cluster: Cluster) -> None:
    assert erase_customers(cluster, {"partitioner": "murmur2_random"}) == []


# https://github.com/segmentio/kafka-go/issues/1308


def finish_a_record_after_a_rebalance(cluster: Cluster, *, checks_assignment: bool) -> int | None:
    """Return the lag at the end. Like kafka-go's Reader, the client commits for a partition that it has lost."""
    cluster.create_topic("orders", partitions=2)
    cluster.produce("orders", ["tea", "cake", "pie", "soup"], partition=0)
    with member_of(cluster, "worker-b", "orders") as former:
        [slow] = take(former, 1)
        # The range assignor gives partition 0 to the member whose id comes first.
        with member_of(cluster, "worker-a", "orders") as owner:

            def has_moved() -> bool:
                former.poll(0.05)
                return [each.partition for each in former.assignment()] == [1]

            cluster.wait_until(has_moved)
            owner.commit(take(owner, 4)[-1], asynchronous=False)
            if not checks_assignment or slow.partition() in [each.partition for each in former.assignment()]:
                former.commit(slow, asynchronous=False)
    return cluster.group("billing").offsets["orders", 0].lag


def test_summary_names_the_former_owner_whose_commit_went_back(cluster: Cluster) -> None:
    assert finish_a_record_after_a_rebalance(cluster, checks_assignment=False) == 3
    assert_summary_begins_with(
        cluster,
        "went back from 4 to 1",
        "worker-b .* no longer had the partition",
        "only for partitions that are still assigned",
    )


def test_committing_only_assigned_partitions_leaves_no_lag(cluster: Cluster) -> None:
    assert finish_a_record_after_a_rebalance(cluster, checks_assignment=True) == 0


# https://github.com/tulios/kafkajs/issues/1277


@contextmanager
def encoding_slowly(cluster: Cluster, *, session_timeout_ms: int) -> Iterator[int]:
    """Yield how often the only record was begun, which is at most twice, while the encoder still runs."""
    cluster.create_topic("uploads")
    cluster.produce("uploads", "holiday.mov")
    with cluster.service(kafkajs_program("encoder", workMs=2_500, sessionTimeout=session_timeout_ms)) as encoder:

        def is_committed() -> bool:
            return any(each.lag == 0 for group in cluster.groups() for each in group.offsets.values())

        cluster.wait_until(lambda: encoder.output.count("began 0") > 1 or is_committed())
        yield encoder.output.count("began 0")


def test_summary_names_the_handler_that_outlasts_its_session(cluster: Cluster) -> None:
    with encoding_slowly(cluster, session_timeout_ms=1_500) as attempts:
        assert attempts > 1
        assert_summary_begins_with(
            cluster, "sent the same records again, in uploads-0", "no heartbeat", "raise session.timeout.ms"
        )


def test_longer_session_lets_a_slow_handler_commit(cluster: Cluster) -> None:
    with encoding_slowly(cluster, session_timeout_ms=60_000) as attempts:
        assert attempts == 1


# https://github.com/immerok/recipes/issues/2


def read_results_of_a_restarted_job(cluster: Cluster, isolation_level: str) -> list[bytes | None]:
    """Return what reaches the sink. The job and the sink stand in for Flink, whose source reads uncommitted records."""
    cluster.create_topic("totals")
    for is_last_run in (False, True):
        job = producer_of(cluster, "job", {"transactional.id": "job"})
        job.init_transactions(PATIENCE_S)  # aborts the transaction of the run before
        job.begin_transaction()
        for total in ("monday", "tuesday"):
            job.produce("totals", total)
        assert job.flush(PATIENCE_S) == 0
        if is_last_run:
            job.produce("totals", "end")
            job.commit_transaction(PATIENCE_S)
    with member_of(cluster, "sink", "totals", {"isolation.level": isolation_level}) as sink:
        received = []
        while (total := take(sink, 1)[0].value()) != b"end":
            received.append(total)
        sink.commit(asynchronous=False)
    return received


def test_summary_names_the_sink_that_reads_aborted_records(cluster: Cluster) -> None:
    assert read_results_of_a_restarted_job(cluster, "read_uncommitted") == [b"monday", b"tuesday"] * 2
    assert_summary_begins_with(
        cluster, "reads with read_uncommitted", "2 aborted records", "isolation.level=read_committed"
    )


def test_read_committed_hides_the_aborted_results(cluster: Cluster) -> None:
    assert read_results_of_a_restarted_job(cluster, "read_committed") == [b"monday", b"tuesday"]

"""A check passes only with a verdict on everything that it ran, and still passes correct filters and batches."""

import sys
from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import read_options
from minikafka.check.checking import run_check_and_write_reports
from minikafka.check.judging.verdict import Verdict

pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, pytest.mark.slow, pytest.mark.long]

SERVICE = """
import json, os, sys
from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer({**servers, "enable.idempotence": True})
consumer.subscribe(["orders"])
design = sys.argv[1]
while True:
    orders = [order for order in consumer.consume(100, 0.1) if not order.error()]
    try:
        numbers = [json.loads(order.value())["number"] for order in orders]
    except ValueError:
        if design != "drops-batch":
            raise
        consumer.commit(asynchronous=False)
        continue
    for order, number in zip(orders, numbers):
        if (design == "filters" and number % 3) or (design == "omits-partition" and order.partition() == 2):
            continue
        producer.produce("invoices", order.value())
        producer.flush()
        consumer.commit(order, asynchronous=False)
"""
TIMED_PRODUCER = """
import os, pathlib, sys
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "enable.idempotence": True})
failed = pathlib.Path(sys.argv[1])  # a failure changes how far it gets, as it would in a fixed time

def on_delivery(error, _):
    if error is not None:
        failed.touch()
        os._exit(1)

for number in range(int(sys.argv[2]) if failed.exists() else 20):
    producer.produce("readings", f"reading {number}", on_delivery=on_delivery)
    producer.flush()
"""


def check(*program: str, **options: Any) -> Verdict:
    """Check a Python program with one run at a time."""
    options = {"program": [sys.executable, "-c", *program], "jobs": 1, "timeout": 20, **options}
    return run_check_and_write_reports(read_options(None, options))


def test_good_records_that_are_dropped_with_a_bad_one_are_a_finding():
    verdict = check(SERVICE, "drops-batch", topic="orders:1", episode="bad-record")
    assert [(finding.kind, finding.cause) for finding in verdict.findings] == [("lost", AnomalyCause.DROPPED)]
    assert verdict.findings[0].cures[0].startswith("catch the error for each record")


def test_service_that_only_stops_at_a_bad_record_gets_a_remark():
    verdict = check(SERVICE, "stops", topic="orders:1", episode="bad-record")
    assert not verdict.findings
    assert any("never processed" in remark for remark in verdict.remarks)


@pytest.mark.costly
def test_service_that_leaves_out_a_partition_has_no_verdict():
    with pytest.raises(CheckImpossible, match="16 of 47 records stalled even without faults: orders-2 got"):
        check(SERVICE, "omits-partition", topic="orders:3", episode="lose-response", late=1, timeout=60)


def test_filter_passes_although_it_skips_whole_partitions_without_a_commit():
    verdict = check(SERVICE, "filters", topic="orders:3", episode="lose-response", late=1)
    assert verdict.headline.startswith("The check passed. This short check covered 1 of ")


@pytest.mark.parametrize("count", ["18", "22"])
def test_producer_that_sends_another_number_of_records_after_a_fault_is_not_accused(count):
    with pytest.raises(CheckImpossible, match="sent a different number of records"):
        check(TIMED_PRODUCER, "{dir}/failed", count, episode="refuse", repeats="any")

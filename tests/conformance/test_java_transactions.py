"""Java's transactional producer of the release that we follow, against brokers of ours (KIP-98, KIP-890).

It is the one client here whose every transaction has an epoch of its own: transaction.version 2.
"""

import subprocess
from collections import defaultdict
from pathlib import Path

import pytest

from minikafka import Cluster
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from tests.conformance.kafka import fetch_jars, missing_tools
from tests.conformance.test_java_share_consumer import JVM

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.timeout(3_600),
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
PROGRAM = Path(__file__).with_name("TransactionalCopier.java")
RECORDS = 1_500
CONFIG = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500, "min.insync.replicas": 2}


def test_transactional_producers_lose_no_records_over_slow_broker_links(pytestconfig: pytest.Config) -> None:
    """Batches follow each other while the broker still verifies the first one (KIP-890)."""
    runs = pytestconfig.getoption("java_producers")
    with Cluster(brokers=3, config=CONFIG) as kafka:
        kafka.create_topic("out", partitions=2, replication_factor=3)
        for one, other in ((1, 2), (1, 3), (2, 3)):
            kafka.network.set_link(one, other, latency=0.01)
        program = [str(PROGRAM.with_name("TransactionalRuns.java")), kafka.bootstrap_servers]
        outcome = subprocess.run(
            ["java", *JVM, "-cp", f"{fetch_jars()}/*", *program, str(runs)], capture_output=True, text=True, check=False
        )
        assert outcome.stdout == "ended\n", outcome.stdout + outcome.stderr[-4000:]
        # A commit returns before its markers are written, and only they make records readable.
        kafka.wait_for_records("out", 48 * runs, timeout=60)
        found: dict[tuple[int, int], list[int]] = defaultdict(list)
        for partition in range(2):
            for record in kafka.records("out", partition):
                run, count = (record.value or b"").split()
                found[int(run), partition].append(int(count))
    expected = {(run, partition): [*range(partition, 48, 2)] for run in range(runs) for partition in range(2)}
    assert found == expected


@pytest.mark.parametrize("dies", [False, True], ids=["calm", "coordinator-dies"])
def test_transactional_copier_writes_each_record_once_and_in_order(dies: bool) -> None:
    """Each record is copied once, although transactions abort and the coordinator is killed."""
    with Cluster(brokers=3, config=CONFIG) as kafka:
        for topic in ("in", "out"):
            kafka.create_topic(topic, partitions=2, replication_factor=3)
        for partition in range(2):
            for at in range(0, RECORDS // 2, 50):
                values = [b"%d" % each for each in range(at, at + 50)]
                kafka.client().produce("in", partition, values)
        copier = subprocess.Popen(
            [*("java", *JVM, "-cp", f"{fetch_jars()}/*", str(PROGRAM)), *(kafka.bootstrap_servers, str(RECORDS))],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        try:
            if dies:
                _kill_the_coordinator(kafka)
            out, log = copier.communicate(timeout=100)
        finally:
            copier.kill()
        assert out.startswith("ended "), out + log
        commits, aborts = (int(each) for each in out.split()[1:])
        assert commits >= 15
        assert aborts >= 5
        for partition in range(2):
            found = kafka.records("out", partition)
            assert [int(record.value or b"-1") for record in found] == [*range(RECORDS // 2)]


def _kill_the_coordinator(kafka: Cluster) -> None:
    """Crash a transaction coordinator after some records are copied, then restart it."""
    kafka.wait_until(lambda: len(kafka.records("out", 0)) > 50, timeout=60)
    partitions = kafka.overview().topics[TRANSACTIONS_TOPIC].partitions
    leaders = [each.leader for each in partitions]
    busy = max((each for each in leaders if each is not None), key=leaders.count)
    kafka.broker(busy).crash()
    kafka.wait_until(lambda: busy not in [kafka.leader("out", index) for index in range(2)])
    kafka.broker(busy).restart()

"""`restart()` of a service with real consumers: their sessions are skipped, and no other member's."""

from __future__ import annotations

import json
import sys
import time

import pytest

CONSUMER = """
import json, os, sys
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": os.environ["MINIKAFKA_BOOTSTRAP_SERVERS"], **json.loads(sys.argv[1])})
consumer.subscribe(["orders"])
while True:
    consumer.poll(1)
"""
LONG_S = 120

pytestmark = [pytest.mark.client, pytest.mark.kafka(topics={"orders": 2})]


def consumer(group="billing", **settings):
    settings = {"group.id": group, **{name.replace("_", "."): value for name, value in settings.items()}}
    return [sys.executable, "-c", CONSUMER, json.dumps(settings)]


def member_ids(kafka, group="billing"):
    return {member.member_id for member in kafka.group(group).members}


def skipped_s(kafka):
    """Return how far the clock of the brokers is ahead."""
    kafka.create_topic("now", config={"message.timestamp.type": "LogAppendTime"})
    kafka.produce("now", "")
    return kafka.records("now")[0].timestamp_ms / 1000 - time.time()


@pytest.mark.parametrize(
    ("settings", "session_s"),
    [({"session_timeout_ms": 200_000}, 200), ({"group_protocol": "consumer"}, 45)],
    ids=["classic", "consumer"],
)
def test_restart_skips_the_session_of_its_member_and_no_more(kafka, settings, session_s):
    with kafka.service(consumer(**settings)) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.restart()
        assert not killed & member_ids(kafka)
        assert skipped_s(kafka) <= session_s + 1
        kafka.wait_for_group("billing", timeout=LONG_S)


def test_kill_and_start_keep_the_member_until_a_restart(kafka):
    with kafka.service(consumer()) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.kill()
        billing.start()
        kafka.wait_until(lambda: len(member_ids(kafka)) == 2, LONG_S)
        killed |= member_ids(kafka)  # the second one waits in its join
        billing.restart()
        assert not killed & member_ids(kafka)


def test_restart_skips_no_time_for_the_member_of_another_service(kafka):
    with (
        kafka.service(consumer()) as billing,
        kafka.service([sys.executable, "-c", "import time; time.sleep(600)"]) as web,
    ):
        kafka.wait_for_group("billing", timeout=LONG_S)
        billing.kill()
        web.restart()
        assert len(member_ids(kafka)) == 1
        assert skipped_s(kafka) < 1


def test_restart_during_a_failover_of_the_coordinator_removes_only_the_killed_member(kafka):
    with kafka.service(consumer(client_id="stays", heartbeat_interval_ms=500)):
        kafka.wait_for_group("billing", timeout=LONG_S)
        running = member_ids(kafka)
        with kafka.service(consumer()) as second:
            kafka.wait_for_group("billing", members=2, timeout=LONG_S)
            killed = member_ids(kafka) - running
            kafka.crash(kafka.coordinator(group="billing"))
            second.restart()
            assert not killed & member_ids(kafka)
            kafka.wait_for_group("billing", members=2, timeout=LONG_S)
            assert running < member_ids(kafka)


def test_restart_during_a_rebalance_removes_only_the_killed_member(kafka):
    """The skipped session is longer than the time that the running member has to join."""
    quick = {"session_timeout_ms": 30_000, "max_poll_interval_ms": 30_000}
    with kafka.service(consumer(heartbeat_interval_ms=1500, **quick)):
        kafka.wait_for_group("billing", timeout=LONG_S)
        running = member_ids(kafka)
        with kafka.service(consumer(**quick)) as second:
            kafka.wait_until(lambda: len(member_ids(kafka)) == 2, LONG_S)
            killed = member_ids(kafka) - running
            second.restart()
            assert running <= member_ids(kafka) - killed == member_ids(kafka)

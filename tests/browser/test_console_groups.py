"""The Groups view tells all that `minikafka lost --group` does, for each kind of group."""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import pytest
from confluent_kafka import Consumer, ShareConsumer

from minikafka import Cluster, FaultRule, HttpServer
from tests.browser.test_console import opened
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

expect = pytest.importorskip("playwright.sync_api").expect

# Two consumers with one client id start at once, and only one of them commits.
NAMESAKES = """
import asyncio, sys
from aiokafka import AIOKafkaConsumer, TopicPartition
async def main():
    first = TopicPartition("alerts", 0)
    pair = [
        AIOKafkaConsumer(bootstrap_servers=sys.argv[1], group_id=group, auto_offset_reset=reset, enable_auto_commit=False)
        for group, reset in (("archive", "earliest"), ("pager", "latest"))
    ]
    await asyncio.gather(*(each.start() for each in pair))
    for each in pair:
        each.assign([first])
    await asyncio.gather(*(each.position(first) for each in pair))
    await pair[0].getone()
    await asyncio.to_thread(input)
    await pair[1].commit({first: 3})
    await asyncio.to_thread(sys.stdin.read)
    await asyncio.gather(*(each.stop() for each in pair))
asyncio.run(main())
"""


@pytest.fixture(scope="module")
def kafka() -> Iterator[Cluster]:
    with Cluster(3, {"offsets.topic.num.partitions": 1}, controllers=1) as found:
        yield found


@pytest.fixture(scope="module")
def up(kafka: Cluster) -> Iterator[Up]:
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)


def open_card(page: Any, up: Up, group: str) -> Any:
    opened(page, up, "groups")
    card = page.locator(f'[data-group="{group}"]')
    card.locator("summary").click()
    return card


def test_card_lists_every_range_and_marks_a_total_that_is_not_final(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("orders", partitions=6, replication_factor=1)
    for number in range(6):
        kafka.produce("orders", ["a"] * 15, partition=number)
    for to in ("earliest", "latest"):
        up.ask("/v1/groups/reset-offsets", {"group": "billing", "topic": "orders", "to": to})
    card = open_card(page, up, "billing")
    expect(card.locator("summary")).to_contain_text("missed 90 records: reset")
    expect(card.locator(".ranges tbody tr")).to_have_text([f"orders-{n}offsets 0 to 1415resetno" for n in range(6)])
    broker = kafka.leader("orders", 0)
    offline = ", ".join(f"orders-{number}" for number in range(6) if kafka.leader("orders", number) == broker)
    kafka.stop(broker)
    try:
        expect(card.locator("summary")).to_contain_text("missed at least 60 records")
        expect(card.locator("summary")).to_contain_text("unknown in 2 offline partitions")
        expect(card).to_contain_text(f"not final, because there is no running leader for {offline}.")
        shots("groups-offline")
    finally:
        kafka.restart(broker)
    expect(card.locator("summary")).to_contain_text("missed 90 records: reset")


def test_console_and_cli_show_records_that_a_group_may_have_missed(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("alerts")
    kafka.produce("alerts", ["old"] * 3)
    command = [sys.executable, "-c", NAMESAKES, up.bootstrap]
    hold = kafka.faults.add(FaultRule("ListOffsets", topic="alerts", hold=True))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as consumers:
        kafka.wait_until(lambda: hold.fired >= 2, PATIENCE_S)
        hold.remove()
        kafka.wait_until(lambda: len({r.connection for r in kafka.requests.filter(api="Fetch")}) >= 2, PATIENCE_S)
        print(file=consumers.stdin, flush=True)
        card = open_card(page, up, "pager")
        expect(card.locator("summary")).to_contain_text("may have missed 3 records: latest")
        expect(card).to_contain_text("Give the group's consumers a client.id of their own")
        expect(card.locator(".ranges tbody")).to_contain_text("offsets 0 to 2 (uncertain)")
        expect(card.locator(".ranges tbody td").last).to_have_text("unknown")
        shots("groups-uncertain")
        describe = [sys.executable, "-m", "minikafka", "groups", "describe", "pager", "-b", up.bootstrap]
        notes = subprocess.run(
            describe, env=os.environ | {"MINIKAFKA_HTTP": up.url}, capture_output=True, text=True, check=True
        )
        assert notes.stderr.count("may have missed 3 records in alerts-0 (offsets 0 to 2)") == 1
        assert "a client.id of their own" in notes.stderr


def test_group_of_the_new_protocol_has_its_member_and_a_reset_that_asks_for_a_topic(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("invoices", partitions=2)
    config = {"group.id": "modern", "group.protocol": "consumer", "client.id": "ledger", "enable.auto.commit": False}
    with closing(Consumer({"bootstrap.servers": up.bootstrap, **config})) as consumer:
        consumer.subscribe(["invoices"])
        kafka.wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), PATIENCE_S)
        card = open_card(page, up, "modern")
        expect(card.locator("summary")).to_contain_text(re.compile("Stable.*consumer · 1 member.*no committed offsets"))
        expect(card.locator("tbody tr")).to_contain_text(re.compile("ledger.*invoices: 0, 1"))
    expect(card.locator("summary")).to_contain_text("Empty")
    card.get_by_role("button", name="Reset offsets").click()
    expect(page.locator("#reset-about")).to_contain_text("no committed offsets. Choose the topic")
    shots("reset-without-offsets")
    page.select_option("#reset-topic", "invoices")
    page.click("#reset [type=submit]")
    expect(card.locator("summary")).to_contain_text("lag 0")


def test_console_shows_a_share_groups_member_and_its_lag_as_unknown(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("jobs")
    config = {"bootstrap.servers": up.bootstrap, "group.id": "workers", "client.id": "worker"}
    with closing(ShareConsumer(config)) as consumer:
        consumer.subscribe(["jobs"])
        # The second fetch follows the one that sets the start offset.
        kafka.wait_until(lambda: consumer.poll(0.05) or kafka.requests.filter(api="ShareFetch")[1:], PATIENCE_S)
        card = open_card(page, up, "workers")
        expect(card.locator("summary")).to_contain_text("share · 1 member")
        expect(card.locator("tbody tr").first).to_contain_text(re.compile("worker.*jobs: 0"))
    expect(card.locator("summary")).to_contain_text("lag unknown")
    expect(card).to_contain_text("run kafka-share-groups.sh")
    shots("groups-share")
    expect(card.get_by_role("button", name="Reset offsets")).to_be_hidden()

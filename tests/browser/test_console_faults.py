"""Request faults, dedicated controllers and advice, and the gaps of the history."""

import os
import re
import signal
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from confluent_kafka import Producer

from minikafka import Cluster, FaultRule, HttpServer, KafkaError
from tests.browser.conftest import leave
from tests.browser.test_console import opened
from tests.browser.test_console_picture import printed_text, save
from tests.browser.test_console_state import GAP, SOON
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up, running

pytestmark = pytest.mark.browser

expect = pytest.importorskip("playwright.sync_api").expect


@pytest.fixture(scope="module")
def kafka() -> Iterator[Cluster]:
    with Cluster(3, SOON, controllers=1, topics=["orders"]) as found:
        yield found


@pytest.fixture(scope="module")
def up(kafka: Cluster) -> Iterator[Up]:
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)


def test_history_shows_the_start_end_and_hit_count_of_a_request_fault(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    words = "(Produce for topic orders: gets NOT_ENOUGH_REPLICAS)"
    earlier = len(kafka.events.filter(kind="fault"))
    opened(page, up, "history")
    drawing = page.locator("#history-drawing")
    with kafka.faults.add(FaultRule("DeleteTopics", drop=True)) as idle:
        with kafka.faults.add(FaultRule("Produce", topic="orders", error="NOT_ENOUGH_REPLICAS")) as outage:
            for _ in range(24):
                with pytest.raises(KafkaError):
                    kafka.client().produce("orders", 0, [b"a"])
            expect(drawing).to_contain_text(f"fault {outage.number}: 24 hits so far")
        expect(page.locator("#timeline")).to_contain_text(f"was removed after 24 hits {words}")
        page.reload()
        expect(drawing).to_contain_text(f"fault {idle.number}: 0 hits so far")
        shots("history-request-faults")
        text = printed_text(save(page, "SVG"))
    assert f"request fault {outage.number} was added {words}" in text
    assert f"request fault {outage.number} was removed after 24 hits {words}" in text
    assert "(DeleteTopics: the request is lost): 0 hits so far" in text
    assert "FaultRule" not in text + page.inner_text("#timeline")
    assert len(kafka.events.filter(kind="fault")) == earlier + 1  # only the first hit


def test_held_request_is_listed_while_it_waits(page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]) -> None:
    opened(page, up, "requests")
    producer = Producer({"bootstrap.servers": up.bootstrap, "client.id": "patient", "socket.timeout.ms": 300_000})
    with kafka.faults.add(FaultRule("Produce", hold=True, times=1)):
        producer.produce("orders", b"a")
        row = page.locator("#requests tr", has_text="patient").filter(has_text="Produce")
        expect(row).to_contain_text(re.compile("orders.*waiting, by a fault"))
        expect(page.locator("#requests-about")).to_contain_text("1 request is waiting")
        shots("requests-held")
    assert producer.flush(PATIENCE_S) == 0
    expect(row).to_contain_text("ok (slowed by a fault)")


def test_real_error_is_not_blamed_on_a_fault_that_only_delays(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("tiny", config={"max.message.bytes": 10})
    with kafka.faults.add(FaultRule("Produce", delay=0.2)), pytest.raises(KafkaError):
        kafka.client().produce("tiny", 0, [b"too large"])
    opened(page, up, "requests")
    row = page.locator("#requests tr", has_text="MESSAGE_TOO_LARGE")
    expect(row.locator("td").last).to_have_text("MESSAGE_TOO_LARGE (slowed by a fault)")
    kafka.delete_topic("tiny")


@pytest.mark.usefixtures("failed_requests")
def test_fault_form_warns_of_a_missing_topic_and_refuses_a_fault_that_cannot_hit(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    opened(page, up, "requests")
    page.fill("#fault-topic", "ordres")
    expect(page.locator("#fault-hint")).to_contain_text("There is no topic ordres. Check the name")
    page.keyboard.press("Enter")
    expect(page.locator("#faults tr", has_text="ordres")).to_contain_text("no such topic")
    shots("requests-form")
    page.click("#clear-faults")
    page.fill("#fault-api", "Heartbeat")
    page.fill("#fault-topic", "orders")
    page.keyboard.press("Enter")
    expect(page.locator("#notices")).to_contain_text("Heartbeat requests name no topic")
    expect(page.locator("#faults tr")).to_have_count(0)


def test_dedicated_controller_has_a_card_a_lane_and_its_name_in_events(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    opened(page, up)
    card = page.locator('#brokers [data-broker="4"]')
    expect(card).to_contain_text(re.compile("Controller 4.*active.*up"))
    page.get_by_role("button", name="Crash controller 4").click()
    expect(page.locator("#quorum")).to_contain_text("Under Cluster, click “Restart” on controller 4.")
    expect(page.locator("#timeline")).to_contain_text("controller 4 was killed; it was the active controller")
    shots("controller-down")
    page.get_by_role("button", name="Restart controller 4").click()
    expect(page.locator("#quorum")).to_be_hidden()
    expect(page.locator("#timeline")).to_contain_text("Controller 4 is active")
    page.click("#cut")
    expect(page.locator("#side-a label").last).to_have_text("Controller 4")
    page.keyboard.press("Escape")
    page.click('.views [href="#history"]')
    expect(page.locator("#history svg text", has_text=re.compile("^controller 4$"))).to_have_count(1)
    expect(page.locator("#history svg rect:has(title:text('controller 4 was killed'))")).to_have_count(1)
    assert "broker 4" not in (page.inner_text("#timeline") + page.text_content("#history svg")).lower()


def test_advice_for_a_sole_replica_names_the_control_that_helps(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("single", replication_factor=1)
    broker = kafka.leader("single", 0)
    opened(page, up, "replicas/single/0")
    cures = (
        (kafka.pause, f"“Resume” on broker {broker}", f"Resume broker {broker}"),
        (kafka.isolate, "“Heal links”", "Heal links"),
        (kafka.crash, f"“Restart” on broker {broker}", f"Restart broker {broker}"),
    )
    for fault, advice, button in cures:
        fault(broker)
        expect(page.locator("#log-offline:visible")).to_contain_text(f"Click {advice}.")
        shots(f"advice-{fault.__name__}")
        page.get_by_role("button", name=button).click()
        expect(page.locator("#log-offline")).to_be_hidden()


def test_saved_history_picture_numbers_each_fault_separately(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    opened(page, up, "history")
    for _ in range(2):
        for broker in (1, 2):
            kafka.freeze_metadata(broker)
            kafka.thaw_metadata(broker)
    kafka.freeze_metadata(3)
    kafka.thaw_metadata(3)
    page.wait_for_selector("#history svg text:has-text('broker 3 sent current metadata')")
    shots("history-numbers")
    numbers = re.findall(r" (\S+) \d\d:\d\d:\d\d\.\d{3} · ", printed_text(save(page, "SVG")))
    numbers = [int(number) for number in numbers if number != "since"]
    assert numbers == list(range(1, len(numbers) + 1))
    assert len(numbers) >= 10


def test_history_after_a_reload_keeps_old_faults_and_marks_the_dropped_elections(
    page: Any, shots: Callable[[str], None]
) -> None:
    """The creation of the large topic alone has more events than the server keeps."""
    with Cluster(3, SOON, topics=["orders"]) as kafka, HttpServer(kafka) as server:
        up = Up(kafka.bootstrap_servers, server.url)
        first = up.ask("/v1/topics/orders")["partitions"][0]["leader"]
        kafka.crash(first)
        kafka.wait_until(lambda: kafka.leader("orders", 0) not in (first, None), PATIENCE_S)
        leader = kafka.leader("orders", 0)
        for topic in ("big", "large"):
            kafka.create_topic(topic, partitions=900, replication_factor=1)
        opened(page, up, "history/orders-0")
        drawing = page.locator("#history-drawing")
        expect(drawing).to_contain_text(f"broker {first} was killed")
        assert "Some earlier leaders and ISRs are unknown: the server has dropped" in printed_text(save(page, "SVG"))
        expect(drawing.locator(f"rect:has(title:text-is('broker {leader} leads orders-0'))")).to_have_count(1)
        expect(page.locator("#timeline")).to_contain_text("The server has dropped")
        assert page.locator("#history-partition option").all_text_contents()[:12] == [f"big-{n}" for n in range(12)]
        shots("history-dropped")
        leave(page)


@pytest.mark.usefixtures("failed_requests")
def test_frozen_cluster_is_reported_and_its_history_outlives_it(page: Any, shots: Callable[[str], None]) -> None:
    with running("--topic", "orders") as up:
        page.clock.install()
        opened(page, up, "history")
        up.ask("/v1/brokers/2/crash", {})
        expect(page.locator("#history-drawing")).to_contain_text("broker 2 was killed")
        os.kill(up.process.pid, signal.SIGSTOP)
        try:
            os.waitpid(up.process.pid, os.WUNTRACED)
            page.clock.pause_at(page.evaluate("Date.now()") / 1_000 + 1)
            for _ in range(9):
                page.clock.run_for(1_000)
            expect(page.locator("#live")).to_have_text("not responding")
            page.clock.resume()
            expect(page.locator("#quorum")).to_contain_text("has not responded")
            shots("frozen")
        finally:
            os.kill(up.process.pid, signal.SIGCONT)
        expect(page.locator("#live")).to_have_text("live")
        expect(page.locator(GAP)).to_have_count(0)
    expect(page.locator(GAP)).to_have_count(1)
    with running("--topic", "orders", "--http-port", up.url.rpartition(":")[2]):
        expect(page.locator("#timeline")).to_contain_text("Another cluster has started at this address")
        expect(page.locator("#history-drawing")).to_contain_text("another cluster has started")
        expect(page.locator("#history-drawing")).to_contain_text("broker 2 was killed")
        expect(page.locator(GAP)).to_have_count(1)
        shots("history-former")
        leave(page)

"""The console says what has happened and what to do next, also if a client, a response or a link is gone."""

import re
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

from minikafka import Cluster, FaultRule, HttpServer
from tests.browser.conftest import leave
from tests.browser.test_console import cell, expand, opened
from tests.browser.test_console_picture import printed_text, save
from tests.browser.test_console_state import SOON
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

expect = pytest.importorskip("playwright.sync_api").expect

type Shots = Callable[[str], None]


@pytest.fixture(scope="module")
def kafka() -> Iterator[Cluster]:
    with Cluster(3, SOON, controllers=1, topics=["orders"], schema_registry=True) as found:
        yield found


@pytest.fixture(scope="module")
def up(kafka: Cluster) -> Iterator[Up]:
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)


def open_produce(page: Any, up: Up, topic: str) -> None:
    opened(page, up, f"records/{topic}")
    page.click("#write")
    page.wait_for_selector("#value")


def test_response_after_the_client_has_left_is_not_ok(page: Any, kafka: Cluster, up: Up, shots: Shots) -> None:
    opened(page, up, "requests")
    row = page.locator("#requests tr", has_text="impatient").filter(has_text="Produce")
    with kafka.faults.add(FaultRule("Produce", client_id="impatient", hold=True, times=1)):
        producer = Producer({"bootstrap.servers": up.bootstrap, "client.id": "impatient"})
        producer.produce("orders", b"late")
        expect(row).to_contain_text("waiting, by a fault")
        producer.purge()
        producer.close()
        up.ask("/v1/cluster")  # the event loop that responds has then read the end of the connection
    expect(row.locator("td").last).to_have_text("stored, but the client was no longer connected (slowed by a fault)")
    assert kafka.records("orders")[-1].value == b"late"
    (request,) = up.ask("/v1/requests?api=Produce&client_id=impatient")["requests"]
    assert (request["answered"], request["unreceived"]) == (False, True)
    shots("requests-unreceived")


@pytest.mark.usefixtures("failed_requests")
@pytest.mark.parametrize("lost", ["all", "end"])
def test_write_whose_response_is_lost_is_not_called_failed(
    page: Any, kafka: Cluster, up: Up, shots: Shots, lost: str
) -> None:
    def cut_response(route: Any) -> None:
        response = route.fetch()
        if lost == "all":
            route.abort("connectionreset")
        else:
            route.fulfill(body=response.body()[:5])

    open_produce(page, up, "orders")
    page.route("**/v1/topics/orders/records", cut_response)
    page.fill("#value", lost)
    page.get_by_role("button", name="Send").click()
    expect(page.locator("#produced")).to_contain_text("Produce to orders may have taken effect, so check before")
    assert kafka.records("orders")[-1].value == lost.encode()
    shots("produce-lost")


def test_decimal_of_confluents_python_client_is_written_and_read(page: Any, kafka: Cluster, up: Up) -> None:
    text = 'syntax = "proto3"; import "confluent/types/decimal.proto"; message F { confluent.type.Decimal price = 1; }'
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as client:
        client.register_schema("fees-value", Schema(text, "PROTOBUF"))
    kafka.create_topic("fees")
    open_produce(page, up, "fees")
    page.fill("#value", '{"price": 1.50}')
    page.get_by_role("button", name="Send").click()
    expect(page.locator("#records")).to_contain_text('{"price":1.50}')


def test_history_has_bars_for_faults_from_before_the_visible_period(
    page: Any, kafka: Cluster, up: Up, shots: Shots
) -> None:
    opened(page, up)
    kafka.network.partition(1, 2)
    kafka.freeze_metadata(3)
    page.wait_for_timeout(2_500)
    opened(page, up, "history/orders-0//2")
    page.reload()
    sentences = ("broker 1 was cut off from broker 2", "broker 3 began to send stale metadata")
    for sentence in sentences:
        expect(page.locator(f"#history-drawing rect:has(title:text-is('{sentence}'))")).to_have_count(1)
    shots("history-lasting")
    text = printed_text(save(page, "SVG"))
    for sentence in sentences:
        assert re.search(rf"Active since [\d:.]+ · {sentence}", text)
    kafka.network.heal()
    kafka.thaw_metadata(3)
    expect(page.locator("#history-drawing")).not_to_contain_text("Active since")
    expect(page.locator("#history-drawing")).not_to_contain_text("cut: 1 ↔ 2")


def test_search_ignores_spaces_between_json_tokens_but_not_in_strings(
    page: Any, kafka: Cluster, up: Up, shots: Shots
) -> None:
    kafka.create_topic("spaced")
    values = [b'{"status" : "PAID"}', b'{"id":17,"item":"tea"}', b'{"note":"a,b"}', b'{"note":"a, b"}']
    kafka.produce("spaced", values)
    opened(page, up, "records/spaced")
    for text, marked in (
        ('"status": "PAID"', '"status" : "PAID"'),
        ("a, b", "a, b"),
        ('tus":"pa', 'tus" : "PA'),
        ('"id": 17, "item"', '"id":17,"item"'),
    ):
        page.fill("#text", text)
        page.press("#text", "Enter")
        expect(page.locator("#records mark")).to_have_text([marked])
        expect(page.locator("#records details")).to_have_count(1)
    shots("search-spaces")


@pytest.mark.usefixtures("failed_requests")
@pytest.mark.parametrize("is_open", [False, True], ids=["new page", "open page"])
def test_token_after_a_view_signs_in_and_leaves_the_address(page: Any, kafka: Cluster, is_open: bool) -> None:
    with HttpServer(kafka, token="SECRET") as server:
        if is_open:
            page.goto(f"{server.url}/#records/orders")
            page.wait_for_selector("#token")
        page.goto(f"{server.url}/#records/orders#token=SECRET")
        expect(page.locator("#live")).to_have_text("live")
        expect(page.locator("#topic")).to_have_value("orders")
        assert page.url == f"{server.url}/#records/orders"
        assert "SECRET" not in page.inner_text("body")
        leave(page)


@pytest.mark.usefixtures("failed_requests")
def test_reset_dialog_notices_that_the_consumer_has_stopped(page: Any, kafka: Cluster, up: Up, shots: Shots) -> None:
    kafka.produce("orders", b"read")
    consumer = Consumer({"bootstrap.servers": up.bootstrap, "group.id": "busy", "auto.offset.reset": "earliest"})
    try:
        consumer.subscribe(["orders"])
        consumer.commit(consumer.poll(PATIENCE_S), asynchronous=False)
        opened(page, up, "groups")
        page.click('[data-group="busy"] summary')
        page.get_by_role("button", name="Reset offsets…").click()
        expect(page.locator("#reset-about")).to_contain_text("NON_EMPTY_GROUP")
        expect(page.locator("#reset [type=submit]")).to_be_disabled()
    finally:
        consumer.close()
    expect(page.locator("#reset [type=submit]")).to_be_enabled()
    shots("reset-free")
    page.click("#reset [type=submit]")
    expect(page.locator("#notices")).to_contain_text("The offsets of busy in orders were reset")


def test_header_with_a_colon_for_the_equals_sign_is_refused(page: Any, kafka: Cluster, up: Up, shots: Shots) -> None:
    kafka.create_topic("headed")
    open_produce(page, up, "headed")
    for value in ("text/plain", "text/plain; charset=utf-8"):
        page.fill("#headers", f"content-type: {value}")
        page.get_by_role("button", name="Send").click()
        expect(page.locator("#produced")).to_contain_text(f"write the header as content-type={value}, with")
    shots("produce-header")
    page.fill("#headers", "ce:source=http://shop: east\nflag")
    page.get_by_role("button", name="Send").click()
    expect(page.locator("#produced")).to_contain_text("offset 0")
    assert list(kafka.records("headed")[0].headers) == [("ce:source", b"http://shop: east"), ("flag", None)]


def test_record_and_its_history_have_the_same_time_zone(page: Any, kafka: Cluster, up: Up, shots: Shots) -> None:
    kafka.create_topic("timed")
    up.ask("/v1/topics/timed/records", {"value": "tea"})
    page.context.new_cdp_session(page).send("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Kathmandu"})
    opened(page, up, "records/timed")
    page.click("#records summary")
    expect(page.locator(".record-history")).to_contain_text("History, in UTC+05:45")
    row, step = (page.locator(f"{place} .time").first.inner_text() for place in ("#records summary", ".steps"))
    assert row.endswith("+05:45")
    created, written = (re.search(r"(\d\d):(\d\d):", text) for text in (row, step))
    assert ((int(written[1]) - int(created[1])) * 60 + int(written[2]) - int(created[2])) % (24 * 60) <= 1
    shots("record-zone")


def test_cut_dialog_says_why_it_cannot_cut(page: Any, up: Up, shots: Shots) -> None:
    opened(page, up)
    page.click("#cut")
    problem, submit = page.locator("#cut-problem"), page.locator("#cut-dialog [type=submit]")
    expect(problem).to_have_text("Select at least one on each side.")
    for box in ("#side-a [value='1']", "#side-b [value='1']", "#side-b [value='2']"):
        page.check(box)
    expect(problem).to_have_text("Broker 1 is on both sides. Clear it on one of them.")
    expect(submit).to_be_disabled()
    shots("cut-both")
    page.uncheck("#side-b [value='1']")
    expect(problem).to_have_text("")
    expect(submit).to_be_enabled()


def test_follower_with_a_lag_says_that_it_is_out_of_sync(page: Any, kafka: Cluster, up: Up, shots: Shots) -> None:
    kafka.create_topic("lagging")
    follower = kafka.leader("lagging", 0) % 3 + 1
    opened(page, up)
    expand(page, "lagging")
    kafka.network.partition(follower, kafka.leader("lagging", 0))
    kafka.client().produce("lagging", 0, [b"a", b"b", b"c"], acks=1)
    expect(page.locator(cell("lagging-0", follower))).to_have_text("out of sync, \N{MINUS SIGN}3")
    shots("follower-behind")
    page.set_viewport_size({"width": 390, "height": 2_000})
    expect(page.locator(cell("lagging-0", follower))).to_have_text("≠ \N{MINUS SIGN}3")
    kafka.network.heal()


def test_reload_keeps_topics_expanded_or_collapsed(page: Any, up: Up) -> None:
    opened(page, up)
    for state in ("true", "false"):
        expand(page, "orders")
        page.reload()
        expect(page.locator('[data-topic="orders"] .toggle')).to_have_attribute("aria-expanded", state)


def test_quorum_warning_separates_the_cure_from_the_advice_for_another_cluster(page: Any, shots: Shots) -> None:
    with Cluster(3, SOON) as kafka, HttpServer(kafka) as server:
        opened(page, Up(kafka.bootstrap_servers, server.url))
        kafka.crash(1)
        kafka.crash(2)
        expect(page.locator("#quorum")).to_contain_text("start 1 more voter (next time, use controllers=1")
        shots("quorum-warning")
        leave(page)

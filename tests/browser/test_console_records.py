"""Records says what it leaves out, finds what it shows, and shows what it has found."""

import json
import re
import struct
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

from minikafka import Cluster, HttpServer
from tests.browser.test_console import opened
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

expect = pytest.importorskip("playwright.sync_api").expect

DUE = {"name": "due", "type": {"type": "int", "logicalType": "date"}}
PRICE = {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}}


@pytest.fixture(scope="module")
def kafka() -> Iterator[Cluster]:
    with Cluster(3, schema_registry=True) as found:
        yield found


@pytest.fixture(scope="module")
def up(kafka: Cluster) -> Iterator[Up]:
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)


def register(kafka: Cluster, topic: str, schema: object, kind: str) -> None:
    kafka.create_topic(topic)
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as registry:
        registry.register_schema(f"{topic}-value", Schema(json.dumps(schema), kind))


def search(page: Any, text: str) -> None:
    page.fill("#text", text)
    page.keyboard.press("Enter")


def send(page: Any, value: str, result: str) -> None:
    page.fill("#value", value)
    page.click("#produce [type=submit]")
    expect(page.locator("#produced")).to_contain_text(result)


def test_records_of_transactions_are_counted_if_hidden_and_labelled_if_shown(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    kafka.create_topic("payments")
    producer = Producer({"bootstrap.servers": up.bootstrap, "transactional.id": "t", "transaction.timeout.ms": 900_000})
    producer.init_transactions(PATIENCE_S)
    for value, end in (("paid", producer.commit_transaction), ("undone", producer.abort_transaction), ("due", None)):
        producer.begin_transaction()
        producer.produce("payments", value)
        assert producer.flush(PATIENCE_S) == 0
        if end is not None:
            end(PATIENCE_S)
    kafka.produce("payments", "behind")
    opened(page, up, "records/payments//behind")
    expect(page.locator("#read-about")).to_contain_text("0 matches in 1 record")
    expect(page.locator("#read-hidden")).to_have_text(
        "Left out: 2 offsets behind an open transaction in partition 0, and 1 aborted record. "
        "To see all records, clear “Committed transactions only”."
    )
    shots("records-hidden")
    page.fill("#text", "")
    page.get_by_label("Committed transactions only").uncheck()
    page.click("#follow")
    values = page.locator("#records summary .value")
    expect(values).to_have_text(["behind", "open transactiondue", "abortedundone", "paid"])
    expect(page.locator("#read-hidden")).to_have_text("")
    shots("records-labels")
    producer.abort_transaction(PATIENCE_S)
    expect(values).to_have_text(["behind", "aborteddue", "abortedundone", "paid"])


def test_each_match_is_marked_in_its_row(page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]) -> None:
    kafka.create_topic("mixed")
    kafka.produce("mixed", [(struct.pack(">q", 42), "small"), b"\xff\0needle\xfe", json.dumps({"name": "Müller"})])
    kafka.produce("mixed", '{"cents":7,"text":"say \\"hi\\" \u202e"}', headers={"trace": "a1"})
    opened(page, up, "records/mixed")
    expect(page.locator("#records summary .key").last).to_have_text("base64 AAAAAAAAACo=")
    marks = {
        "AAAAAAAAACo=": "AAAAAAAAACo=",
        "\\u0000*": "\\u0000*",
        "needle": "needle",
        "müller": "Müller",
        '"cents": 7': '"cents":7',
        'say "hi"': 'say \\"hi\\"',
        "\\u202e": "\\u202e",
        "trace=a1": "trace=a1",
    }
    for text, marked in marks.items():
        search(page, text)
        expect(page.locator("#records summary mark")).to_have_text([marked])
        expect(page.locator("#read-about")).to_contain_text("1 match in 4 records")
    shots("records-header")
    search(page, "needle")
    page.click("#records summary:has-text('needle')")
    expect(page.locator("#records pre")).to_have_text(["base64 /wBuZWVkbGX+", "\ufffd\\u0000needle\ufffd"])
    shots("records-binary")


@pytest.mark.usefixtures("failed_requests")
def test_dates_and_decimals_are_shown_as_such_and_the_advice_on_them_can_be_followed(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    register(kafka, "bills", {"type": "record", "name": "Bill", "fields": [DUE, PRICE]}, "AVRO")
    opened(page, up, "records/bills")
    page.click("#write")
    send(page, '{"due": "2030-12-31", "price": 12.50}', "offset 0")
    send(page, '{"due": 0, "price": "12"}', "select “Native JSON”")
    shots("produce-native")
    page.get_by_label("Native JSON").check()
    send(page, '{"due": 0, "price": "12"}', "offset 1")
    page.keyboard.press("Escape")
    expect(page.locator("#records summary .value")).to_have_text(
        ['Avro{"due":"1970-01-01","price":125.94}', 'Avro{"due":"2030-12-31","price":12.50}']
    )
    for text in ("2030-12-31", "12.50"):
        search(page, text)
        expect(page.locator("#records mark")).to_have_text([text])
    opened(page, up, "replicas/bills/0")
    page.locator('#lanes [data-offset="0"]').first.click()
    expect(page.locator("#entry")).to_contain_text('"due": "2030-12-31"')


@pytest.mark.usefixtures("failed_requests")
def test_json_schema_record_is_validated_written_and_found_with_the_keyboard_alone(
    page: Any, kafka: Cluster, up: Up
) -> None:
    def tab_to(selector: str, key: str = "Tab") -> None:
        page.wait_for_selector(selector)
        for _ in range(60):
            if page.evaluate("(selector) => document.activeElement.matches(selector)", selector):
                return
            page.keyboard.press(key)
        raise AssertionError(f"the keyboard does not reach {selector}")

    def press(selector: str) -> None:
        tab_to(selector)
        page.keyboard.press("Enter")

    register(kafka, "people", {"type": "object", "properties": {"age": {"type": "integer"}}}, "JSON")
    opened(page, up)
    press('[aria-label="Records of people"]')
    press("#write:enabled")
    for value, result in (('{"age": "old"}', "does not fit people-value"), ('{"age": 7, "name": "Zoë"}', "offset 0")):
        tab_to("#value")
        page.keyboard.press("Control+a")
        page.keyboard.type(value)
        page.keyboard.press("Control+Enter")
        expect(page.locator("#produced")).to_contain_text(result)
    page.keyboard.press("Escape")
    expect(page.locator("#write")).to_be_focused()
    page.keyboard.press("/")
    page.keyboard.type('"name": "zoë"\n')
    expect(page.locator("#records summary .value")).to_have_text('JSON Schema{"age":7,"name":"Zoë"}')
    expect(page.locator("#records mark")).to_have_text('"name":"Zoë"')
    press("#records summary")
    expect(page.locator("#records pre mark")).to_have_text('"name": "Zoë"')
    press('.views [href="#history"]')
    tab_to("#history-search")
    page.keyboard.type("people-0")
    press("#history-events li")
    expect(page.locator("#history-all")).to_have_attribute("aria-pressed", "false")


def test_url_holds_the_selection_of_records_replicas_and_history(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("shared", partitions=2)
    kafka.produce("shared", list("abcde"), partition=1)
    opened(page, up, "records/shared/1")
    page.select_option("#from", "offset")
    page.fill("#offset", "3")
    page.get_by_label("Committed transactions only").uncheck()
    page.wait_for_url("**/#records/shared/1//offset/3/uncommitted")
    page.reload()
    expect(page.locator("#records summary .value")).to_have_text(["d", "e"])
    expect(page.locator("#offset")).to_have_value("3")
    expect(page.locator("#committed")).not_to_be_checked()
    page.select_option("#from", "before")
    page.fill("#time", "2020-02-03T04:05:06")
    page.keyboard.press("Enter")
    page.wait_for_url(re.compile(r"/before/\d+/"))
    page.reload()
    expect(page.locator("#time")).to_have_value("2020-02-03T04:05:06")
    expect(page.locator("#read-about")).to_contain_text("0 records")

    opened(page, up, "replicas/shared/1")
    page.fill("#log-offset", "2")
    page.wait_for_url("**/#replicas/shared/1/2")
    page.reload()
    expect(page.locator("#lanes .entry").first).to_have_attribute("data-offset", "2")

    opened(page, up, "history")
    page.select_option("#history-partition", label="shared-1")
    page.click("#history-recent")
    page.wait_for_url("**/#history/shared-1//60")
    page.reload()
    expect(page.locator("#history-recent")).to_have_attribute("aria-pressed", "true")
    page.fill("#history-search", "shared-1")
    page.locator("#history-events li").first.click()
    page.wait_for_url(re.compile(r"#history/shared-1//[\d.]+/[\d.]+$"))
    period = page.get_attribute("#history svg", "aria-label")
    page.reload()
    expect(page.locator("#history svg")).to_have_attribute("aria-label", period)


def test_records_without_a_key_go_to_the_available_partitions_in_turn(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("spread", partitions=3, replication_factor=1)
    broker = kafka.leader("spread", 0)
    opened(page, up, "records/spread")
    page.click("#write")
    page.wait_for_selector("#produce")
    kafka.stop(broker)
    try:
        for partition, offset in ((1, 0), (2, 0), (1, 1)):
            send(page, "a", f"Sent to partition {partition}, offset {offset}")
    finally:
        kafka.restart(broker)


def test_fast_double_click_on_more_loads_a_page(page: Any, kafka: Cluster, up: Up) -> None:
    kafka.create_topic("many")
    kafka.produce("many", ["a"] * 200)
    opened(page, up, "records/many")
    page.locator("#more:text-is('More')").evaluate(
        """(button) => [1, 2].forEach((detail) =>
            button.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail })))"""
    )
    expect(page.locator("#records details")).to_have_count(100)


def test_new_topic_gets_the_replicas_that_the_dialog_announces(
    page: Any, kafka: Cluster, up: Up, shots: Callable[[str], None]
) -> None:
    opened(page, up)
    page.click("#create")
    expect(page.locator("#topic-dialog")).to_contain_text(re.compile("up to three.*only if you have set it"))
    page.fill("#new-name", "fresh")
    shots("new-topic")
    page.keyboard.press("Enter")
    expect(page.locator('[data-topic="fresh"]')).to_contain_text("3 replicas")

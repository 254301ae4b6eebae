"""Data in the console: search, schemas, offsets of groups, configs, ACLs and past events."""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from minikafka import Cluster, Record
from minikafka.http.server import HttpServer
from tests.browser.conftest import leave
from tests.browser.test_console import opened
from tests.support.running_up import Up

pytestmark = pytest.mark.browser

EVIL = '<script>alert("a\'")</script>&amp;\x1b[2J\u202e'
SHOWN = '<script>alert("a\'")</script>&amp;\\u001b[2J\\u202e'
STATUS = {"type": "enum", "name": "Status", "symbols": ["PAID", "DISPUTED"]}
FIELDS = {"id": "long", "customer": "string", "cents": "long", "status": STATUS}
ORDER = json.dumps({"type": "record", "name": "Order", "fields": [{"name": n, "type": t} for n, t in FIELDS.items()]})
RECORDS, WANTED = 100_000, 1_234
# Writes one record after the other. For each line of input, it prints the number of
# acknowledgements since the last line, and the longest time between two of them in milliseconds.
PRODUCER = """
import select, sys, time
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": sys.argv[1], "acks": "all", "linger.ms": 0})
pauses, last, errors = [], time.monotonic(), []
while not errors:
    producer.produce("beside", b"a", on_delivery=lambda error, _: error and errors.append(error))
    producer.flush()
    pauses.append(time.monotonic() - last)
    last += pauses[-1]
    if select.select([sys.stdin], [], [], 0.002)[0]:
        if not sys.stdin.readline():
            break
        print(len(pauses), round(max(pauses) * 1000), flush=True)
        pauses = []
"""


@pytest.fixture
def kafka() -> Iterator[Cluster]:
    """Three brokers and a registry."""
    with Cluster(3, schema_registry=True) as found:
        yield found


@pytest.fixture
def up(kafka: Cluster, page: Any) -> Iterator[Up]:
    """The HTTP API of the cluster."""
    with HttpServer(kafka) as server:
        yield Up(kafka.bootstrap_servers, server.url)
        leave(page)


@pytest.fixture
def registry(kafka: Cluster) -> Iterator[Any]:
    """Confluent's client of the registry."""
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as client:
        yield client


def write_orders(up: Up, registry: Any) -> None:
    """Write with Confluent's serializer. Only a decoded record has the name of its status."""
    serialize, context = (AvroSerializer(registry, ORDER), SerializationContext("orders", MessageField.VALUE))
    producer = Producer({"bootstrap.servers": up.bootstrap, "linger.ms": 200})
    for number in range(RECORDS):
        status = "DISPUTED" if number == WANTED else "PAID"
        order = {"id": number, "customer": f"c-{number % 97}", "cents": number, "status": status}
        producer.produce("orders", serialize(order, context), b"order-%d" % number)
    assert producer.flush(120) == 0


@contextmanager
def producing(up: Up) -> Iterator[Callable[[], list[int]]]:
    """Run the producer in another process; yield a function that returns its next figures."""
    command = [sys.executable, "-c", PRODUCER, up.bootstrap]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def figures() -> list[int]:
            assert process.stdin is not None
            assert process.stdout is not None
            print(file=process.stdin, flush=True)
            return [int(each) for each in process.stdout.readline().split()]

        figures()
        yield figures


@pytest.mark.timeout(600)
def test_one_avro_record_among_100_000_is_found_and_a_group_is_reset_to_it(
    page: Any, kafka: Cluster, up: Up, registry: Any, shot: Callable[[str], None]
) -> None:
    """A producer goes on during the search, and the group's consumer gets that record next."""
    kafka.create_topic("orders", partitions=6)
    kafka.create_topic("beside")
    write_orders(up, registry)
    up.ask("/v1/groups/reset-offsets", {"group": "billing", "topic": "orders", "to": "latest"})
    opened(page, up, "records/orders")
    page.wait_for_selector("#records details >> nth=49")
    with producing(up) as figures:
        began = page.evaluate("performance.now()")
        page.fill("#text", "disputed")
        page.keyboard.press("Enter")
        page.wait_for_selector("#read-about:text-is('1 match in 100,000 records')")
        took_ms, during = page.evaluate("performance.now()") - began, figures()
        page.wait_for_timeout(took_ms)
        print(f"search: {took_ms:.0f} ms; acknowledgements, longest pause: {during}; idle: {figures()}")
    assert during[0] > 50  # more than the search has requests
    page.click("#records summary")
    assert f'"id": {WANTED},' in page.inner_text("#records .whole pre")
    shot("found")
    page.click("text=Reset a group to this record")
    page.wait_for_selector("#reset-offsets td")
    assert page.input_value("#reset-group") == "billing"
    shot("reset")
    page.click("#reset [type=submit]")
    page.wait_for_selector("#notices >> text=The offsets of billing in orders were reset")
    consumer = Consumer({"bootstrap.servers": up.bootstrap, "group.id": "billing"})
    consumer.subscribe(["orders"])
    try:
        record = consumer.poll(60)
        assert record is not None
        assert record.key() == b"order-%d" % WANTED
    finally:
        consumer.close()


def test_record_list_can_start_at_an_offset_or_a_timestamp(page: Any, kafka: Cluster, up: Up) -> None:
    """More continues the list, and a reload keeps the search."""
    kafka.create_topic("orders", partitions=2, config={"retention.ms": -1})
    noon = page.evaluate("new Date('2020-05-05T12:00').getTime()")
    for number in (0, 1):
        records = [Record("", 0, 0, noon + n * 60_000, None, b"v%d" % n, ()) for n in range(number, 120, 2)]
        kafka.produce("orders", records, partition=number)

    def shows(first: int, count: int) -> None:
        page.wait_for_selector(f"#records details:first-of-type .value:text-is('v{first}')")
        page.wait_for_selector(f"#read-about:text-matches('^{count} ')")

    opened(page, up, "records/orders")
    shows(119, 50)
    page.click("#more")
    shows(119, 100)
    page.select_option("#from", "offset")
    page.fill("#offset", "55")
    page.keyboard.press("Enter")
    shows(110, 10)
    page.select_option("#from", "time")
    page.fill("#time", "2020-05-05T13:40")
    page.click("#read [type=submit]")
    shows(100, 20)
    page.select_option("#from", "before")
    shows(100, 50)
    opened(page, up, "records/orders/0/V11")
    page.reload()
    page.wait_for_selector("#read-about:text('5 matches in 60 records')")


def test_console_produces_records_with_avro_protobuf_and_json_schemas(
    page: Any, kafka: Cluster, up: Up, registry: Any, complaints: list[str], shot: Callable[[str], None]
) -> None:
    """The topic's subject is the default; a value that does not fit stays in the dialog."""
    kafka.create_topic("orders")
    proto = 'syntax = "proto3"; message A { int32 a = 1; } message B { string b = 1; }'
    registry.register_schema("orders-value", Schema(ORDER, "AVRO"))
    registry.register_schema("proto", Schema(proto, "PROTOBUF"))
    registry.register_schema("json", Schema('{"type": "object"}', "JSON"))
    opened(page, up, "records/orders")
    page.click("#write")
    page.fill("#value", '{"id": 9007199254740993, "customer": "a", "cents": 1, "status": "LOST"}')
    page.click("#produce [type=submit]")
    page.wait_for_selector("#produced:text('must be one of PAID, DISPUTED')")
    shot("produce")
    values = (page.input_value("#value").replace("LOST", "PAID"), '{"b": "x"}', '{"c": [1.10, {}]}')
    for offset, (subject, value) in enumerate(zip(("orders-value", "proto", "json"), values, strict=True)):
        page.select_option("#value-schema", subject)
        if subject == "proto":
            page.fill("#value-message", "B")
        page.fill("#value", value)
        page.click("#produce [type=submit]")
        page.wait_for_selector(f"#produced:text('offset {offset}')")
    page.keyboard.press("Escape")
    page.wait_for_selector("#read-about:text('3 records')")
    assert page.locator("#records .pill").all_inner_texts() == ["JSON Schema", "Protobuf", "Avro"]
    page.click('#records [data-offset="0"] summary')
    assert '"id": 9007199254740993,' in page.inner_text("#records .whole pre")
    opened(page, up, "schemas")
    page.click("#schemas >> text=orders-value")
    page.wait_for_selector("#schema-text >> text=DISPUTED")
    shot("schemas")
    assert all("400 (Bad Request)" in said for said in complaints)  # the browser's own words
    complaints.clear()


def test_markup_and_control_characters_are_escaped_in_each_view(
    page: Any, kafka: Cluster, up: Up, registry: Any, shot: Callable[[str], None]
) -> None:
    kafka.create_topic("orders")
    subject = EVIL.replace("\x1b", "")  # the registry refuses control characters
    text = json.dumps({**json.loads(ORDER), "doc": EVIL})
    order = {"id": 1, "customer": EVIL, "cents": 1, "status": "PAID"}
    registry.register_schema(subject, Schema(text, "AVRO"))
    value = AvroSerializer(registry, text)(order, SerializationContext("orders", MessageField.VALUE))
    kafka.produce("orders", value, key=EVIL, headers={EVIL: EVIL})
    kafka.allow(EVIL, "read", topic=EVIL)
    kafka.network.set_link([1], [2], latency=0.001)
    up.ask("/v1/groups/reset-offsets", {"group": EVIL, "topic": "orders", "to": "earliest"})

    def shows(selector: str, wanted: str = SHOWN) -> None:
        has = "([at, text]) => document.querySelector(at)?.textContent.includes(text)"
        page.wait_for_function(has, arg=[selector, wanted])
        assert page.locator("body script, img").count() == 0
        assert not set(page.text_content("body")) & set("\x1b\u202e")

    opened(page, up, "records/orders")
    page.fill("#text", '<script>alert("a')
    page.keyboard.press("Enter")
    page.wait_for_selector("#read-about:text('1 match')")
    page.click("#records summary")
    shows("#records .side")
    shot("text")
    page.click("#write")
    shows("#value-schema", "<script>alert")
    page.keyboard.press("Escape")
    page.click("text=Reset a group to this record")
    page.wait_for_selector("#reset-offsets td")
    page.click("#reset [type=submit]")
    shows("#notices")
    for view, wanted in (("groups", SHOWN), ("acls", SHOWN), ("schemas", "<script>alert")):
        opened(page, up, view)
        shows(f"#{view}", wanted)
        shot(f"text-{view}")
    shows("#schema-text", "<script>alert")
    opened(page, up, "records/%3Cimg%20src=x%3E")
    shows("#read-about", "There is no topic <img src=x>")


def test_topic_config_is_edited_and_reset_in_the_console(
    page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]
) -> None:
    kafka.create_topic("orders")
    opened(page, up, "configs")
    page.click('[aria-label="Edit retention.ms"]')
    page.fill("#config-value", "60000")
    page.keyboard.press("Enter")
    page.wait_for_selector("#configs tr:has-text('60000') >> text=dynamic topic")
    assert kafka.overview().topics["orders"].config == {"retention.ms": "60000"}
    shot("configs")
    page.click('[aria-label="Edit retention.ms"]')
    page.click("#config-default")
    page.wait_for_selector("#configs >> text=dynamic topic", state="detached")
    page.select_option("#config-of", label="broker 2")
    page.fill("#config-filter", "node.id")
    page.wait_for_selector("#configs tr:has-text('node.id') td:text-is('2')")


def test_event_timeline_and_consumer_lag_history_survive_a_page_reload(
    page: Any, kafka: Cluster, up: Up, shot: Callable[[str], None]
) -> None:
    """The server keeps both."""
    opened(page, up, "groups")
    kafka.create_topic("orders")
    up.ask("/v1/groups/reset-offsets", {"group": "billing", "topic": "orders", "to": "latest"})
    page.click('[data-group="billing"] summary')
    page.wait_for_selector("text=the highest was 0")
    kafka.produce("orders", ["a"] * 40)
    page.wait_for_selector("text=the highest was 40")
    page.click("text=Reset offsets…")
    page.select_option("#reset-to", "shift")
    page.fill("#reset-number", "30")
    page.wait_for_selector("#reset-offsets td:text-is('30')")
    page.click("#reset [type=submit]")
    page.wait_for_selector(".lag:text-is('lag 10')")
    kafka.network.set_link([1], [2], latency=0.001)
    page.wait_for_selector("#timeline >> text=got a delay")
    before = page.locator("#timeline li").all_text_contents()
    page.reload()
    page.click('[data-group="billing"] summary')
    page.wait_for_selector("text=the highest was 40")
    assert page.locator("#timeline li").all_text_contents() == before
    shot("lag")

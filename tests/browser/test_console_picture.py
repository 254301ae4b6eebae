"""The console's saved pictures, its lists of faults and requests, and its views with long names."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from minikafka.broker.requests.request_journal import ENTRIES_MAX
from tests.browser.conftest import leave
from tests.browser.test_console import EVIL, VIEWS, opened
from tests.support.running_up import Up, running

pytestmark = pytest.mark.browser

SVG = "{http://www.w3.org/2000/svg}"
LONG = "com.example.billing.invoice_events." + "x" * 150
UNSAFE = f"{EVIL}\x01\u202e"
UNSAFE_SHOWN = f"{EVIL}\\u0001\\u202e"
AUTHORIZER = (
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
)


def save(page: Any, kind: str) -> bytes:
    """Click Save SVG or Save PNG, and return the file."""
    with page.expect_download() as download:
        page.get_by_role("button", name=f"Save {kind}").click()
    return Path(download.value.path()).read_bytes()


def printed_text(svg: bytes) -> str:
    """Return what a viewer of the file prints, which excludes tooltips."""
    return " ".join(text.text or "" for text in ElementTree.fromstring(svg).iter(f"{SVG}text"))


def produce(up: Up, topic: str, count: int = 1, **config: object) -> None:
    """Send each record in a request of its own."""
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": up.bootstrap, "batch.num.messages": 1, "linger.ms": 0, **config})
    for _ in range(count):
        producer.produce(topic, b"tea", partition=0)
    assert producer.flush(60) == 0


def test_history_finds_a_crash_and_saves_a_picture_with_title_and_legend(
    page: Any, shot: Callable[[str], None]
) -> None:
    with running("--topic", "orders:1:3") as up:
        opened(page, up, "history")
        up.ask("/v1/faults", {"api": "Produce", "delay_ms": 1, "times": 1})
        produce(up, "orders", **{"client.id": UNSAFE})
        for fault in ("3/pause", "3/resume", "2/crash"):
            up.ask(f"/v1/brokers/{fault}", {})
        for words, found in (("killed", "broker 2 was killed"), ("ISR", "broker 2 left the ISR")):
            page.fill("#history-search", words)
            page.locator("#history-events li", has_text=found).first.wait_for()
        page.select_option("#kinds", label="faults")
        page.wait_for_selector("#timeline >> text=broker 2 was killed")
        shot("history-faults")
        svg = save(page, "SVG")
        text = printed_text(svg)
        for words in ("History of", "orders-0", "in the ISR", "fault or repair", "3 was paused", "2 was killed"):
            assert words in text
        assert f"hit a request of {EVIL}\\x01\\u202e" in text
        assert b"var(" not in svg
        png = save(page, "PNG")
        assert png.startswith(b"\x89PNG")
        assert int.from_bytes(png[16:20]) == 2 * int(ElementTree.fromstring(svg).attrib["width"])
        leave(page)


def test_history_shows_the_whole_run_or_its_last_minute(page: Any) -> None:
    with running("--topic", "orders:1:3") as up:
        opened(page, up, "history")
        up.ask("/v1/brokers/3/freeze-metadata", {})
        page.wait_for_selector("#history svg text:has-text('stale metadata')")
        up.ask("/v1/clock/advance", {"minutes": 2})
        up.ask("/v1/brokers/3/thaw-metadata", {})
        page.wait_for_selector("#history svg text:has-text('current metadata')")
        note = re.compile(r" 1 [\d:.]+ · broker 3 (began to send stale|sent current) metadata")
        assert note.findall(printed_text(save(page, "SVG"))) == ["began to send stale"]
        page.get_by_role("button", name="Last minute").click()
        text = printed_text(save(page, "SVG"))
        assert note.findall(text) == ["sent current"]
        assert re.search(r"Active from [\d:.]+ to [\d:.]+ · broker 3 began to send stale metadata", text)
        leave(page)


def test_hit_of_a_fault_stays_readable_under_load(page: Any, shot: Callable[[str], None]) -> None:
    with running("--brokers", "1", "--topic", "orders:1:1") as up:
        opened(page, up, "requests")
        up.ask("/v1/faults", {"api": "DeleteTopics", "hold": True})
        page.select_option("#fault-kind", label="lose the response")
        page.click("#fault-form button")
        page.wait_for_selector("#faults tr:has-text('the response is lost') >> text=active")
        produce(up, "orders", **{"client.id": "victim"})
        produce(up, "orders", ENTRIES_MAX + 1, acks=0)
        page.wait_for_selector("#requests >> text=acks=0 expects no response")
        page.wait_for_selector("#faults tr:has-text('the response is lost'):has-text('1 of 1') >> text=spent")
        page.get_by_label("Only faulted").check()
        page.wait_for_selector("#requests-about:has-text('The last 1 faulted request')")
        assert page.locator("#requests td").all_inner_texts()[2:] == [
            "victim",
            "1",
            "orders-0 offset 0",
            "connection closed (by a fault)",
        ]
        assert re.fullmatch(r"\d\d:\d\d:\d\d\.\d{3}", page.locator("#requests td").first.inner_text())
        shot("requests-faulted")
        page.get_by_role("button", name="Remove fault 2").click()
        page.wait_for_selector("#faults >> text=spent", state="detached")
        assert [fault["id"] for fault in up.ask("/v1/faults")["faults"]] == [1]
        leave(page)


@pytest.fixture(scope="module")
def crowded() -> Iterator[Up]:
    """A cluster in which every name is long."""
    from confluent_kafka import Producer
    from confluent_kafka import admin as kafka

    with running("--topic", f"{LONG}:1:3", config=AUTHORIZER) as up:
        client = kafka.AdminClient({"bootstrap.servers": up.bootstrap, "client.id": LONG})
        acl = kafka.AclBinding("TOPIC", LONG, "LITERAL", f"User:CN={LONG}{UNSAFE}", "*", "READ", "ALLOW")
        client.create_acls([acl])[acl].result(20)
        producer = Producer({"bootstrap.servers": up.bootstrap, "transactional.id": LONG, "client.id": LONG})
        producer.init_transactions(20)
        producer.begin_transaction()
        producer.produce(LONG, LONG, LONG)
        producer.commit_transaction(20)
        up.ask("/v1/groups/reset-offsets", {"group": LONG, "topic": LONG, "to": "earliest"})
        up.ask("/v1/faults", {"topic": LONG, "client_id": LONG, "error": "NOT_ENOUGH_REPLICAS_AFTER_APPEND"})
        yield up


@pytest.mark.parametrize("width", [390, 1280])
def test_long_names_push_nothing_off_the_screen(page: Any, crowded: Up, width: int) -> None:
    """Neither the page nor a table scrolls sideways, and the names of all views are in sight."""
    too_wide = """() => [document.documentElement, ...document.querySelectorAll(".scroll, .views")]
        .filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.innerText.slice(0, 60))"""
    page.set_viewport_size({"width": width, "height": 800})
    for view in (view for view in VIEWS if view != "schemas"):
        opened(page, crowded, view)
        place = "aside" if view == "events" else f'main [data-view="{view}"]'
        awaited = {"configs": "retention.ms", "events": "was created", "history": "Leader and ISR of"}.get(view, LONG)
        page.locator(f"{place} :not(option)").get_by_text(awaited).locator("visible=true").first.wait_for()
        assert page.evaluate(too_wide) == [], view
    opened(page, crowded, "acls")
    page.wait_for_selector(f"#acls >> text={UNSAFE_SHOWN}")
    opened(page, crowded, "configs")
    value = page.locator("#configs tr", has_text="segment.bytes").get_by_text("1073741824")
    assert (
        value.evaluate(
            "(cell) => { const all = new Range(); all.selectNode(cell.lastChild); return all.getClientRects().length; }"
        )
        == 1
    )
    leave(page)

"""The console of a running cluster: what is seen, and what a click does."""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from tests.browser.conftest import leave, load
from tests.support.running_up import Up, running

pytestmark = pytest.mark.browser

VIEWS = (
    "cluster",
    "replicas",
    "records",
    "groups",
    "transactions",
    "schemas",
    "configs",
    "acls",
    "requests",
    "history",
    "events",
)
EVIL = "<img src=x onerror=alert(1)>"


@pytest.fixture(scope="module")
def up() -> Iterator[Up]:
    """One cluster for all that breaks nothing for long."""
    with running("--topic", "orders:6:3", "--topic", "payments:3:3") as found:
        yield found


def opened(page: Any, up: Up, view: str = "cluster") -> None:
    """Open a view, which is live."""
    page.goto(f"{up.url}/#{view}")
    page.wait_for_selector("#live[data-tone=good]")


def expand(page: Any, topic: str) -> None:
    """Show the partitions of a topic."""
    page.click(f'[data-topic="{topic}"] .toggle')


def choose(page: Any, topic: str, action: str) -> None:
    """Click an action in the menu of a topic."""
    page.click(f'[aria-label="More actions for {topic}"]')
    page.click(f'[aria-label="{action} of {topic}"]')


def cell(partition: str, broker: int) -> str:
    """Return the selector of what a broker is to a partition."""
    return f'[data-partition="{partition}"] [data-broker="{broker}"]'


def told(page: Any, kind: str, words: str) -> Any:
    """Return the first event of that kind with those words, once it is shown."""
    find = """([kind, words]) => diary.lines.find((line) =>
        line.kind === kind && new RegExp(words).test(line.text))"""
    return page.wait_for_function(find, arg=[kind, words]).json_value()


def test_crashing_a_broker_in_the_console_shows_the_election_and_the_isr(
    page: Any, shot: Callable[[str], None]
) -> None:
    """Leaders, then broker 2 dies: others lead, the ISR shrinks, and grows again."""
    with running("--topic", "orders:6:3") as up, load(up, "orders", 6):
        opened(page, up)
        expand(page, "orders")
        page.wait_for_selector('[data-partition="orders-5"] [data-role=leader]')
        partitions = up.ask("/v1/topics/orders")["partitions"]
        for each in partitions:
            place = f"orders-{each['partition']}"
            for broker in each["replicas"]:
                role = "leader" if broker == each["leader"] else "in-sync"
                page.wait_for_selector(f"{cell(place, broker)}[data-role={role}]")
        watermark = page.inner_text('[data-partition="orders-0"] .offset')
        page.wait_for_function(
            """(was) => document.querySelector('[data-partition="orders-0"] .offset')
                .innerText !== was""",
            arg=watermark,
        )
        shot("light")
        page.click('[aria-label="Crash broker 2"]')
        page.wait_for_selector('[data-broker="2"][data-state=down]')
        led = [f"orders-{each['partition']}" for each in partitions if each["leader"] == 2]
        told(page, "broker", "Broker 2 is down")
        told(page, "isr", "[Bb]roker 2 left")
        page.wait_for_selector(cell("orders-0", 2) + "[data-role=down]")
        if led:
            told(page, "leader", "instead of broker 2")
        shot("broker-down")
        for place in led:
            page.wait_for_selector(f'[data-partition="{place}"] [data-role=leader]:not([data-broker="2"])')
        page.click('[aria-label="More faults of broker 2"]')
        page.click('[aria-label="Replace disk broker 2"]')
        page.click('#sure-dialog button:text-is("Cancel")')
        page.click('[aria-label="Restart broker 2"]')
        told(page, "isr", "[Bb]roker 2 joined")
        page.wait_for_selector(cell("orders-0", 2) + "[data-role=in-sync]")
        shot("broker-back")
        leave(page)


def test_page_load_is_small_and_uses_no_other_host(page: Any, up: Up) -> None:
    sizes: dict[str, int] = {}

    def came(response: Any) -> None:
        if "/v1/" not in response.url:
            sizes[response.url] = len(response.body())

    page.on("response", came)
    opened(page, up)
    page.wait_for_load_state("load")
    assert len(sizes) > 10
    assert all(url.startswith(f"{up.url}/") for url in sizes)
    assert sum(sizes.values()) < 250_000


def test_console_navigation_dialogs_and_buttons_work_with_the_keyboard(page: Any, up: Up) -> None:
    """Tab reaches all, focus is seen, dialogs open, close, and give the focus back."""
    opened(page, up)
    page.keyboard.press("Tab")
    assert page.evaluate("document.activeElement.id") == "skip"
    page.keyboard.press("Enter")
    assert page.evaluate("document.activeElement.id") == "main"
    page.keyboard.press("Tab")
    assert page.evaluate("document.activeElement.id") == "cut"
    assert page.evaluate("getComputedStyle(document.activeElement).outlineStyle") == "solid"
    page.keyboard.press("Enter")
    page.wait_for_selector("#cut-dialog")
    page.keyboard.press("Escape")
    assert not page.is_visible("#cut-dialog")
    assert page.evaluate("document.activeElement.id") == "cut"
    page.keyboard.press("/")
    assert page.evaluate("document.activeElement.id") == "filter"
    page.keyboard.type("pay")
    page.wait_for_selector('[data-topic="orders"]', state="detached")
    assert page.is_visible('[data-topic="payments"]')
    page.fill("#filter", "")
    page.focus('[aria-label="Pause broker 3"]')
    page.keyboard.press("Enter")
    page.wait_for_selector('[aria-label="Resume broker 3"]')
    page.focus('[aria-label="Resume broker 3"]')
    page.keyboard.press("Enter")
    page.wait_for_selector('[aria-label="Pause broker 3"]')


def test_network_links_can_be_cut_and_healed_in_the_console(page: Any, up: Up, shot: Callable[[str], None]) -> None:
    """The dialog wants two sides that are not the same; what is cut is shown until it is healed."""
    opened(page, up)
    page.click("#cut")
    page.wait_for_selector("#cut-dialog[open]")
    assert page.is_disabled("#cut-dialog [type=submit]")
    page.check('#side-a input[value="1"]')
    page.check('#side-b input[value="2"]')
    shot("cut-dialog")
    page.click("#cut-dialog [type=submit]")
    page.wait_for_selector("text=1 ↔ 2 cut")
    page.click("#heal")
    page.wait_for_selector("text=1 ↔ 2 cut", state="detached")
    told(page, "heal", "healed")


def test_topic_is_created_and_deleted_in_the_console(page: Any, up: Up, complaints: list[str]) -> None:
    opened(page, up)
    page.click("#create")
    page.fill("#new-name", "a b")
    page.click("#topic-dialog [type=submit]")
    page.wait_for_selector("text=INVALID_TOPIC_EXCEPTION")
    page.fill("#new-name", "brand-new")
    page.click("#topic-dialog [type=submit]")
    expand(page, "brand-new")
    page.wait_for_selector('[data-partition="brand-new-2"]')
    for answer in ("Cancel", "Delete"):
        choose(page, "brand-new", "Delete…")
        page.click(f'#sure-dialog button:text-is("{answer}")')
    page.wait_for_selector('[data-topic="brand-new"]', state="detached")
    assert all("400 (Bad Request)" in said for said in complaints)  # the browser's own words
    complaints.clear()


def test_console_can_purge_a_topic_add_partitions_and_delete_a_group(
    page: Any, up: Up, shot: Callable[[str], None]
) -> None:
    up.ask("/v1/topics", {"name": "stock"})
    up.ask("/v1/topics/stock/partitions/0/records", {"records": [{"value": "tea"}] * 7})
    up.ask("/v1/groups/reset-offsets", {"group": "a/..", "topic": "stock", "to": "latest"})
    opened(page, up)
    page.wait_for_selector('[data-topic="stock"] >> text=7 records')
    choose(page, "stock", "Empty…")
    page.click("#sure-yes")
    page.wait_for_selector('[data-topic="stock"] >> text=· 0 records')
    choose(page, "stock", "Add partitions…")
    page.fill("#grow-total", "4")
    shot("add-partitions")
    page.keyboard.press("Enter")
    page.wait_for_selector('[data-topic="stock"] >> text=4 partitions')
    choose(page, "stock", "Configs")
    page.wait_for_selector("#configs >> text=retention.ms")
    assert page.input_value("#config-of") == "#configs/stock"
    opened(page, up, "groups")
    page.click('[data-group="a/.."] summary')
    page.click('[data-group="a/.."] >> text=Delete…')
    page.click("#sure-yes")
    page.wait_for_selector('[data-group="a/.."]', state="detached")


def test_console_produces_records_and_shows_new_ones_in_the_live_tail(
    page: Any, up: Up, shot: Callable[[str], None]
) -> None:
    """A produced record appears with its headers, and following shows new records."""
    opened(page, up, "records/payments/1")
    page.click("#write")
    page.fill("#key", "k-1")
    page.fill("#value", '{"total": 7}')
    page.fill("#headers", "trace=abc")
    page.click("#produce [type=submit]")
    page.wait_for_selector("#produced:text('offset 0')")
    page.keyboard.press("Escape")
    page.wait_for_selector("#read-about:text-is('1 record · offset 0')")
    page.click("#records details summary")
    for text in ("k-1", '"total": 7', "Header trace", "abc"):
        page.wait_for_selector(f"#records .whole >> text={text}")
    shot("records")
    page.click("#follow")
    path = "/v1/topics/payments/partitions/1/records"
    up.ask(path, {"records": [{"value": "followed"}]})
    page.wait_for_selector("#records >> text=followed")
    page.click("#write")
    page.check("#tombstone")
    page.press("#headers", "Control+Enter")
    page.wait_for_selector("#produced:text('offset 2')")
    page.wait_for_selector('#records [data-offset="2"] .value.none')
    page.wait_for_selector("#read-about:text('offsets 0 to 2')")


def test_markup_in_records_and_group_names_is_not_rendered(page: Any, up: Up) -> None:
    from confluent_kafka import Consumer

    header = {"key": EVIL, "value": EVIL}
    up.ask("/v1/topics/payments/partitions/2/records", {"records": [{"key": EVIL, "value": EVIL, "headers": [header]}]})
    consumer = Consumer({"bootstrap.servers": up.bootstrap, "group.id": EVIL, "client.id": EVIL})
    consumer.subscribe(["payments"])
    try:
        consumer.poll(5)
        opened(page, up, "records/payments/2")
        page.click("#records details summary")
        page.wait_for_selector("#records .whole")
        assert page.locator("#records .whole pre").all_inner_texts() == [EVIL] * 3
        opened(page, up, "groups")
        page.wait_for_selector(f"details.group >> text={EVIL}")
        assert page.locator("img").count() == 0
    finally:
        consumer.close()


def test_groups_view_shows_assignments_and_lag(page: Any, up: Up, shot: Callable[[str], None]) -> None:
    from confluent_kafka import Consumer, TopicPartition

    for _ in range(3):
        up.ask("/v1/topics/orders/partitions/0/records", {"records": [{"value": "a"}]})
    consumer = Consumer(
        {"bootstrap.servers": up.bootstrap, "group.id": "billing", "client.id": "till",
         "auto.offset.reset": "earliest"}
    )  # fmt: skip
    consumer.subscribe(["orders"])
    try:
        assert consumer.poll(15) is not None
        consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
        opened(page, up, "groups")
        page.click('[data-group="billing"] summary')
        page.wait_for_selector('[data-group="billing"] >> text=orders: 0, 1, 2, 3, 4, 5')
        row = page.locator('[data-group="billing"] tr', has_text="orders-0")
        assert re.split(r"\s+", row.inner_text()) == ["orders-0", "1", "3", "2"]
        shot("groups")
    finally:
        consumer.close()


def test_groups_view_names_missed_records_and_a_negative_lag(page: Any, shot: Callable[[str], None]) -> None:
    from confluent_kafka import Consumer, TopicPartition

    with running("--brokers", "1", "--topic", "clicks:2:1:retention.ms=3600000") as own:
        own.ask("/v1/topics/clicks/partitions/0/records", {"records": [{"value": "a"}] * 3})
        consumer = Consumer({"bootstrap.servers": own.bootstrap, "group.id": EVIL})
        consumer.commit(offsets=[TopicPartition("clicks", 0, 0), TopicPartition("clicks", 1, 3)], asynchronous=False)
        consumer.close()
        own.ask("/v1/clock/advance", {"hours": 2})
        opened(page, own, "groups")
        page.click(".group summary >> text=missed 3 records: retention")
        sentence = page.locator(".group .missed li").inner_text()
        assert sentence.startswith(f"group {EVIL} has missed 3 records in clicks-0 (offsets 0 to 2): retention")
        assert (page.locator(".group .lag").inner_text(), page.locator("#groups img").count()) == ("lag -3", 0)
        page.wait_for_selector('#timeline [data-kind="retention"]')
        shot("missed")
        leave(page)


def test_transactions_view_updates_from_ongoing_to_committed(page: Any, up: Up, shot: Callable[[str], None]) -> None:
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": up.bootstrap, "transactional.id": "till-7"})
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce("orders", b"a", partition=4)
    producer.flush(10)
    opened(page, up, "transactions")
    page.wait_for_selector("tr:has-text('till-7') >> text=Ongoing")
    page.wait_for_selector("tr:has-text('till-7') >> text=orders: 4")
    shot("transactions")
    producer.commit_transaction(20)
    page.wait_for_selector("tr:has-text('till-7') >> text=CompleteCommit")


@pytest.mark.parametrize("width", [360, 768])
def test_every_view_fits_a_narrow_screen(page: Any, up: Up, width: int, shot: Callable[[str], None]) -> None:
    """Nothing has to be moved sideways, and every button has a name."""
    page.set_viewport_size({"width": width, "height": 740})
    for view in VIEWS:
        opened(page, up, view)
        page.wait_for_selector(f'[data-view="{view}"]')
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        names = page.locator("button:visible").evaluate_all(
            "(all) => all.map((each) => each.ariaLabel ?? each.innerText)"
        )
        assert all(name.strip() for name in names)
        shot(f"{width}-{view}")


def test_color_theme_follows_the_system_setting_or_the_toggle(page: Any, up: Up, shot: Callable[[str], None]) -> None:
    """The button goes from auto to light to dark, and is remembered."""
    back = "getComputedStyle(document.body).backgroundColor"
    opened(page, up)
    light = page.evaluate(back)
    page.emulate_media(color_scheme="dark")
    dark = page.evaluate(back)
    assert dark != light
    shot("dark")
    page.click("#theme")
    assert page.evaluate(back) == light
    page.click("#theme")
    page.emulate_media(color_scheme="light")
    page.reload()
    page.wait_for_selector("#live[data-tone=good]")
    assert page.evaluate(back) == dark


def test_console_prompts_for_the_token_of_a_protected_cluster(page: Any, complaints: list[str]) -> None:
    """In the address behind the #, or in the dialog; it is in no request's address."""
    asked: list[str] = []
    page.on("request", lambda each: asked.append(each.url))
    with running(token="s3cret-token") as up:
        page.goto(f"{up.url}/#token=s3cret-token")
        page.wait_for_selector("#live[data-tone=good]")
        assert "token" not in page.url
        page.click('[aria-label="Pause broker 3"]')
        page.wait_for_selector('[aria-label="Resume broker 3"]')
        page.click('[aria-label="Resume broker 3"]')
        assert not [url for url in asked if "s3cret" in url]
        page.evaluate("sessionStorage.clear()")
        page.goto(f"{up.url}/#cluster")
        page.reload()
        page.fill("#token", "wrong")
        page.keyboard.press("Enter")
        page.wait_for_function("() => document.getElementById('token').value === ''")
        page.fill("#token", "s3cret-token")
        page.keyboard.press("Enter")
        page.wait_for_selector("#live[data-tone=good]")
        leave(page)
    assert all("401 (Unauthorized)" in said for said in complaints)  # the browser's own words
    complaints.clear()


def test_console_of_a_secured_cluster_opens_from_the_url_on_the_terminal(page: Any) -> None:
    options = "--port 0 --http-port 0 --no-project-file --topic orders --security sasl_plaintext --user admin=pw"
    ours, theirs = os.openpty()
    command = [sys.executable, "-m", "minikafka", "up", *options.split()]
    with open(ours) as terminal, subprocess.Popen(command, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        try:
            page.goto(next(line.split()[-1] for line in terminal if "#token=" in line))
            page.wait_for_selector("#live[data-tone=good]")
            expand(page, "orders")
            page.wait_for_selector('[data-partition="orders-0"] [data-role=leader]')
            leave(page)
        finally:
            process.terminate()


def test_console_adds_a_fault_rule_and_shows_the_affected_request(
    page: Any, up: Up, shot: Callable[[str], None]
) -> None:
    """The producer gets the error, and the fault is spent after one request."""
    opened(page, up, "requests")
    page.fill("#fault-error", "INVALID_RECORD")
    page.fill("#fault-topic", "payments")
    page.click("#fault-form button")
    page.wait_for_selector("#faults >> text=INVALID_RECORD")
    shot("requests")
    body = {"records": [{"value": "a"}]}
    refused = page.request.post(f"{up.url}/v1/topics/payments/partitions/0/records", data=body)
    assert refused.json()["error"]["name"] == "INVALID_RECORD"
    page.wait_for_selector("#requests >> text=INVALID_RECORD (by a fault)")
    page.wait_for_selector("#faults tr:has-text('INVALID_RECORD') >> text=spent")


def test_history_view_shows_a_crash_and_the_new_leader(page: Any, shot: Callable[[str], None]) -> None:
    with running("--topic", "orders:1:3") as up, load(up, "orders", 1):
        opened(page, up, "history")
        page.wait_for_selector("#history-story li >> nth=3")
        leader = up.ask("/v1/topics/orders")["partitions"][0]["leader"]
        up.ask(f"/v1/brokers/{leader}/crash", {})
        page.fill("#history-search", "orders-0 became the leader")
        page.wait_for_function(
            """(old) => document.querySelector("#history-events li")
                ?.textContent.includes(`broker ${old} became`) === false""",
            arg=leader,
        )
        assert page.locator("#history-drawing rect title", has_text=f"broker {leader} was killed").count() == 1
        shot("history")
        leave(page)


def test_timeline_shows_an_unclean_election_and_the_records_that_it_discards(
    page: Any, shot: Callable[[str], None]
) -> None:
    with running("--brokers", "2", "--controllers", "1", "--topic", "orders:1:2") as up:
        opened(page, up)
        expand(page, "orders")
        leader, follower = up.ask("/v1/topics/orders")["partitions"][0]["replicas"]
        up.ask(f"/v1/brokers/{follower}/stop", {})
        up.ask("/v1/topics/orders/records", {"value": "lost"})
        up.ask(f"/v1/brokers/{leader}/crash", {})
        told(page, "leader", f"orders-0 has no leader.*waiting for broker {leader}")
        up.ask(f"/v1/brokers/{follower}/restart", {})
        up.ask("/v1/cluster/elect-leader", {"topic": "orders", "partition": 0, "unclean": True})
        told(page, "leader", f"orders-0 is led by broker {follower}.*unclean election")
        up.ask(f"/v1/brokers/{leader}/restart", {})
        told(page, "truncation", f"orders-0: broker {leader} discarded offset 0, which had been committed")
        told(page, "isr", f"broker {leader} joined the ISR.*caught up")
        shot("unclean-election")
        leave(page)


def test_lost_records_appear_as_text_in_a_banner(page: Any, shot: Callable[[str], None]) -> None:
    with running("--brokers", "1", "--controllers", "1", "--topic", "orders:1:1") as own:
        opened(page, own)
        own.ask("/v1/topics/orders/partitions/0/records", {"records": [{"key": EVIL, "value": f"{EVIL}\u202e"}]})
        assert page.is_hidden("#losses")
        for fault in ("crash", "replace-disk", "restart"):
            own.ask(f"/v1/brokers/1/{fault}", {})
        page.click("#losses-count")
        assert page.inner_text("#losses-count") == "1 acknowledged record is lost"
        assert "after its disk was replaced" in page.inner_text("#timeline [data-kind=loss]")
        assert page.locator("#losses td").all_inner_texts() == ["orders-0", "0", EVIL, f"{EVIL}\\u202e"]
        shot("losses")
        leave(page)

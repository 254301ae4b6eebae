"""The console with a hundred topics, and with a thousand partitions."""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tests.browser.conftest import leave, load
from tests.browser.test_console import expand, opened
from tests.support.running_up import running

pytestmark = pytest.mark.browser

PARTITIONS = 1_000
BUSY_MS_MAX = 200
# A thousand partitions under load keep a busy machine from heartbeats for a while.
PATIENT = ("broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=5000")


@contextmanager
def never_busy_for_long(page: Any) -> Iterator[None]:
    """Check the processor time of the page's longest task, which other programs do not lengthen."""
    browser = page.context.browser
    browser.start_tracing(page=page, categories=["disabled-by-default-devtools.timeline"])
    try:
        yield
    finally:
        events = json.loads(browser.stop_tracing())["traceEvents"]
    threads = {(each["pid"], each["tid"]) for each in events if each["args"].get("name") == "CrRendererMain"}
    tasks = [each for each in events if each["name"] == "RunTask" and (each["pid"], each["tid"]) in threads]
    longest_ms = max(task["tdur"] for task in tasks if "tdur" in task) / 1_000
    print(f"the longest task took {longest_ms:.0f} ms")
    assert longest_ms <= BUSY_MS_MAX


def wait_for_records(page: Any, partition: int) -> None:
    watermark = page.locator(f'[data-partition="many-{partition}"] .offset')
    watermark.filter(has_text=re.compile("[1-9]")).wait_for()


def test_thousand_partitions_render_and_update_without_blocking(page: Any, shot: Callable[[str], None]) -> None:
    """First paint, every partition moving, a broker's end, scrolling: 200 ms each at most."""
    with running(config=PATIENT) as up:
        opened(page, up)
        with never_busy_for_long(page):
            up.ask("/v1/topics", {"name": "many", "partitions": PARTITIONS})
            expand(page, "many")
            page.wait_for_selector('[data-partition="many-5"] [data-role=leader]')
        with never_busy_for_long(page):
            page.reload()
            page.wait_for_selector('[data-partition="many-5"] [data-role=leader]')
        assert page.locator("#rows > *").count() < 100
        with load(up, "many", PARTITIONS, per_second=2_000):
            with never_busy_for_long(page):
                wait_for_records(page, 9)
                page.evaluate("scrollTo(0, document.body.scrollHeight)")
                wait_for_records(page, PARTITIONS - 1)
            shot("thousand")
            with never_busy_for_long(page):
                page.evaluate("scrollTo(0, 0)")
                page.click('[aria-label="Crash broker 2"]')
                page.wait_for_selector('#timeline li[data-kind="leader"]')
                page.wait_for_function("() => document.querySelectorAll('[data-role=down]').length > 5")
            shot("thousand-broker-down")
        leave(page)


def test_at_least_ten_topics_fit_on_a_laptop_screen_without_scrolling(page: Any, shot: Callable[[str], None]) -> None:
    page.set_viewport_size({"width": 1366, "height": 768})
    with running(*(f"--topic=events-{n:02}:3" for n in range(100)), config=()) as up:
        opened(page, up)
        page.wait_for_selector('[aria-label="Crash broker 3"]')
        visible = page.locator(".topic-row").evaluate_all(
            "(rows) => rows.filter((row) => row.getBoundingClientRect().bottom <= innerHeight).length"
        )
        print(f"{visible} topics are visible")
        assert visible >= 10
        assert page.locator("#brokers button:visible").count() == 12
        page.click('[aria-label="More faults of broker 1"]')
        shot("hundred-topics")
        page.keyboard.press("Escape")
        page.evaluate("scrollTo(0, document.body.scrollHeight)")
        expand(page, "events-96")
        page.click('[aria-label="More actions for events-97"]')
        box = page.locator(".menu:visible").bounding_box()
        assert 0 < box["y"] < 768 - box["height"]
        shot("hundred-topics-end")
        leave(page)

"""The likely causes on the Cluster view."""

from collections.abc import Callable
from contextlib import closing
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.browser.conftest import leave, load
from tests.browser.test_console import EVIL, opened
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up, running

pytestmark = pytest.mark.browser


def read_twice(up: Up, name: str) -> None:
    """Let one member leave without a commit, so that the next one gets the same record."""
    up.ask("/v1/topics/orders/partitions/0/records", {"records": [{"value": "tea"}]})
    settings = {"group.id": name, "client.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    for _ in range(2):
        with closing(Consumer({"bootstrap.servers": up.bootstrap, **settings})) as consumer:
            consumer.subscribe(["orders"])
            assert consumer.poll(PATIENCE_S).value() == b"tea"


def test_causes_appear_as_text_and_fit_the_screen(page: Any, shot: Callable[[str], None]) -> None:
    with running("--topic", "orders") as up:
        with page.expect_response("**/v1/summary"):
            opened(page, up)
        assert page.is_hidden("#causes")
        read_twice(up, f"{EVIL}\u202e{'x' * 60}")
        page.wait_for_selector("#causes li:has-text('was sent the same records again')")
        (cause,) = up.ask("/v1/summary")["causes"]
        assert f"group {EVIL}\\u202e" in cause
        assert page.locator("#causes li").all_inner_texts() == [cause]
        assert page.inner_text("#causes-count") == "1 likely cause of a failure"
        assert page.locator("#causes img").count() == 0
        for width in (1280, 390):
            page.set_viewport_size({"width": width, "height": 800})
            shot(f"causes-{width}")
            assert page.evaluate("document.documentElement.scrollWidth") <= width
            assert page.locator("#causes-list").evaluate("(list) => list.scrollWidth <= list.clientWidth")
        leave(page)


def test_every_likely_cause_is_listed(page: Any) -> None:
    groups = [f"group-{number}" for number in range(9)]
    with running("--topic", "orders") as up:
        for name in groups:
            read_twice(up, name)
        opened(page, up)
        page.wait_for_selector("#causes-count:has-text('9 likely causes of a failure')")
        assert sorted(text.split()[1] for text in page.locator("#causes li").all_inner_texts()) == groups
        assert page.is_hidden("#causes-doubt")
        leave(page)


def test_clients_that_work_are_no_likely_cause(page: Any) -> None:
    """The producer has overcome an error, and the consumer uses `assign()`, so it never joins its group."""
    with running("--topic", "orders") as up:
        up.ask("/v1/faults", {"api": "Produce", "error": "NOT_LEADER_OR_FOLLOWER", "times": 1})
        producer = Producer({"bootstrap.servers": up.bootstrap})
        producer.produce("orders", b"tea", partition=0)
        assert producer.flush(PATIENCE_S) == 0
        with closing(Consumer({"bootstrap.servers": up.bootstrap, "group.id": "audit"})) as consumer:
            consumer.assign([TopicPartition("orders", 0, 0)])
            assert consumer.poll(PATIENCE_S).value() == b"tea"
            with page.expect_response("**/v1/summary") as summary:
                opened(page, up)
            assert summary.value.json()["causes"] == []
            assert page.is_hidden("#causes")
        leave(page)


def test_outage_does_not_look_like_no_causes(page: Any, shot: Callable[[str], None]) -> None:
    with running("--brokers", "1", "--topic", "orders") as up:
        opened(page, up)
        up.ask("/v1/brokers/1/crash", {})
        page.wait_for_selector("#causes-doubt:has-text('no broker is running')")
        assert page.inner_text("#causes-count") == "The likely causes are unknown"
        shot("causes-unknown")
        up.ask("/v1/brokers/1/restart", {})
        page.wait_for_selector("#causes", state="hidden")
        leave(page)


def test_console_requests_the_summary_rarely_and_only_on_the_cluster_view(page: Any) -> None:
    asked = []
    page.on("request", lambda request: request.url.endswith("/v1/summary") and asked.append(request))
    with running("--topic", "orders") as up, load(up, "orders", 1):
        opened(page, up, "groups")
        page.wait_for_timeout(2_000)
        assert asked == []
        with page.expect_response("**/v1/summary"):
            page.click(".views a[href='#cluster']")
        with page.expect_response("**/v1/summary"):
            pass
        first, second, *_ = (request.timing["startTime"] for request in asked)
        assert second - first >= 2_900
        leave(page)

"""The console in a browser: a cluster of its own process, and a fresh profile for each test.

`MINIKAFKA_CHROMIUM` names the browser, `MINIKAFKA_SHOTS` a folder for pictures of each state.
"""

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.browser.chromium import running_chromium
from tests.support.patience import PATIENCE_S
from tests.support.running_up import Up

SHOTS = os.environ.get("MINIKAFKA_SHOTS")
# The page notes each event that it shows, because later ones push it out of the list.
DIARY = """
window.diary = { lines: [] };
addEventListener("DOMContentLoaded", () => {
  if (document.getElementById("timeline") === null) return;
  new MutationObserver((changes) => {
    for (const { addedNodes } of changes) for (const li of addedNodes) {
      if (li.dataset?.time) diary.lines.push({ kind: li.dataset.kind, text: li.textContent });
    }
  }).observe(document.getElementById("timeline"), { childList: true });
});
"""


def leave(page: Any) -> None:
    """Leave the console before its cluster ends: it would complain, and rightly."""
    page.goto("about:blank")


@contextmanager
def load(up: Up, topic: str, partitions: int, per_second: int = 400) -> Iterator[None]:
    """Produce with acks=all from a thread of its own."""
    from confluent_kafka import Producer

    end = threading.Event()

    def work() -> None:
        producer = Producer({"bootstrap.servers": up.bootstrap, "acks": "all", "linger.ms": 5})
        number = 0
        while not end.wait(0.02):
            for _ in range(max(1, per_second // 50)):
                producer.produce(topic, b"order %d" % number, partition=number % partitions)
                number += 1
            producer.poll(0)
        producer.flush(20)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        end.set()
        thread.join(30)


@pytest.fixture(scope="session")
def chromium() -> Iterator[Any]:
    """The browser."""
    pytest.importorskip("playwright.sync_api").expect.set_options(timeout=PATIENCE_S * 1_000)
    with running_chromium() as browser:
        yield browser


@pytest.fixture
def complaints() -> Iterator[list[str]]:
    """What the browser's console says; at the end of a test there may be nothing."""
    said: list[str] = []
    yield said
    assert said == []


@pytest.fixture
def page(chromium: Any, complaints: list[str]) -> Iterator[Any]:
    """A page in a fresh profile."""
    context = chromium.new_context(viewport={"width": 1440, "height": 900}, color_scheme="light")
    context.set_default_timeout(PATIENCE_S * 1_000)
    context.add_init_script(DIARY)
    page = context.new_page()
    page.on("console", lambda said: complaints.append(f"{said.type}: {said.text}"))
    page.on("pageerror", lambda error: complaints.append(f"error: {error}"))
    page.on("dialog", lambda dialog: complaints.append(f"dialog: {dialog.message}"))
    yield page
    context.close()


@pytest.fixture
def shot(page: Any) -> Callable[[str], None]:
    """Take a picture of the page as it is, where somebody wants to look at it."""

    def take(name: str) -> None:
        if SHOTS is not None:
            Path(SHOTS).mkdir(parents=True, exist_ok=True)
            page.screenshot(path=Path(SHOTS, f"{name}.png"))

    return take


@pytest.fixture
def shots(page: Any) -> Callable[[str], None]:
    """Take pictures of the whole page at the widths of a laptop and of a phone."""

    def take(name: str) -> None:
        if SHOTS is not None:
            size = page.viewport_size
            for width in (1280, 390):
                page.set_viewport_size({"width": width, "height": 700})
                page.wait_for_timeout(600)  # History draws a few times a second
                page.screenshot(path=Path(SHOTS, f"{name}-{width}.png"), full_page=True)
            page.set_viewport_size(size)

    return take


@pytest.fixture
def failed_requests(complaints: list[str]) -> Iterator[None]:
    """Allow requests to fail. The browser logs each of them."""
    yield
    complaints[:] = [said for said in complaints if "Failed to load resource" not in said]

"""The picture of a run in a browser: lanes, a record's way, search, zoom and download."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from minikafka import sim
from tests.browser.test_console_picture import printed_text, save

pytestmark = pytest.mark.browser


async def scenario(s: sim.Simulation) -> None:
    """Write a record, and crash its leader."""
    client = s.cluster.client()
    await client.produce("orders", 0, [b"tea"])
    leader = s.cluster.leader("orders", 0)
    s.broker(leader).crash("power")
    await s.wait_until(lambda: s.cluster.leader("orders", 0) not in (leader, None))
    s.broker(leader).restart()
    await s.converged()


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the file with the picture; Playwright's own event loop occupies this thread."""

    def picture() -> str:
        return sim.run(scenario, seed=1, topics={"orders": 1}).picture("A crash\x01<b>")

    with ThreadPoolExecutor(1) as threads:
        text = threads.submit(picture).result()
    path = tmp_path_factory.mktemp("picture") / "run.html"
    path.write_text(text, "utf-8")
    return path


def test_simulation_diagram_traces_a_record_and_supports_search_zoom_and_download(page: Any, file: Path) -> None:
    page.goto(file.as_uri())
    assert page.inner_text("h1") == "A crash\x01<b>"
    assert page.locator("#drawing").get_by_text("broker 3", exact=True).count() == 1
    assert "stored it as orders-0@0" in page.inner_text("#story")
    assert "lost power" in page.inner_text("#story")
    page.fill("#search", "lost power")
    assert page.locator("#events li").count() == 1
    before = page.inner_html("#drawing")
    page.click("#in")
    assert page.inner_html("#drawing") != before
    page.click("#all")
    assert page.inner_html("#drawing") == before
    for button, ending in (("#svg", ".svg"), ("#png", ".png")):
        with page.expect_download() as download:
            page.click(button)
        assert download.value.suggested_filename == f"A-crash-b-{ending}"


def test_saved_diagram_has_its_title_legend_and_faults(page: Any, file: Path) -> None:
    page.goto(file.as_uri())
    text = printed_text(save(page, "SVG"))
    for words in ("A crash\\u0001<b>", "Leader and ISR of orders-0", "has the record", "lost power"):
        assert words in text

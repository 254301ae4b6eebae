"""How much processor time and memory does an open console cost?

Two clusters run side by side and get the same records at the same moments, so that a change in the
machine's speed affects both. Chromium then opens the console of one; the first row shows how much the
two differ without it. Retention keeps the logs from growing. `MINIKAFKA_CHROMIUM` names the browser.

    python -m benchmarks.bench_console [--minutes 10] [--view cluster] [--partitions 1000] [--rate 4000]
    python -m benchmarks.bench_console --follow [--search TEXT]
"""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import pairwise
from typing import Any, NamedTuple

import click
from confluent_kafka import KafkaError, Message, Producer
from playwright.sync_api import sync_playwright

from benchmarks.processes import cpu_seconds, resident_mib
from benchmarks.report import publish, table_of
from tests.browser.chromium import ARGUMENTS, CHROMIUM
from tests.support.running_up import Up, running

__all__ = ["main"]

TOPIC = "many"
TICK_S = 0.1
RETENTION_S = 10
WARM_UP_S = 3 * RETENTION_S
"""Until then, the logs or the page's history are still filling."""
ROWS = 5
TIMEOUT_S = 60


class Sample(NamedTuple):
    """The figures at one moment. The pairs are for the cluster without and with a console."""

    seconds: float
    records: int
    processor_s: tuple[float, ...]
    resident_mib: tuple[float, ...]
    heap_mib: float | None


@contextmanager
def cluster(partitions: int) -> Iterator[Up]:
    """Run a cluster with the topic."""
    with running(config=(f"log.retention.check.interval.ms={1000 * RETENTION_S}",)) as up:
        config = {"retention.ms": 1000 * RETENTION_S, "segment.ms": 1000 * RETENTION_S}
        up.ask("/v1/topics", {"name": TOPIC, "partitions": partitions, "config": config})
        yield up


@contextmanager
def console(up: Up, view: str, followed_text: str | None) -> Iterator[Any]:
    """Open a view of the console, or follow the records with a text, and yield the page."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=list(ARGUMENTS))
        page = browser.new_page(viewport={"width": 1280, "height": 900})
        page.goto(up.url)
        page.click(f'[data-topic="{TOPIC}"] .toggle')
        page.click(f'.views [href^="#{view}"]')
        if followed_text is not None:
            page.fill("#text", followed_text)
            page.click("#follow")
        yield page
        if followed_text is not None:  # a page that has fallen behind has not paid for its records
            page.wait_for_selector("#follow[aria-pressed=true]")
            print("Follow:", page.inner_text("#read-about"))
        # A page that has lost its connection costs nothing.
        assert page.inner_text("#live") == "live"
        browser.close()


class Load:
    """Writes the same records to several clusters, spread evenly over the partitions."""

    def __init__(self, clusters: Sequence[Up], partitions: int, rate: int) -> None:
        self.records = 0
        self._partitions = partitions
        self._per_tick = round(rate * TICK_S)
        self._failures: list[KafkaError] = []
        # Only the flush sends, so that the batches are the same for all clusters.
        config: dict[str, Any] = {"linger.ms": 1000, "log_level": 0, "delivery.report.only.error": True}
        config |= {"on_delivery": self._note_failure}
        self._producers = [Producer({"bootstrap.servers": up.bootstrap, **config}) for up in clusters]

    def _note_failure(self, error: KafkaError, _: Message) -> None:
        self._failures.append(error)

    def run(self, seconds: float) -> None:
        """Write at the fixed rate for this long."""
        began = time.monotonic()
        for tick in range(1, round(seconds / TICK_S) + 1):
            self._producers.reverse()  # neither is always first
            for producer in self._producers:
                for number in range(self.records, self.records + self._per_tick):
                    producer.produce(TOPIC, b"x" * 100, partition=number % self._partitions)
                assert producer.flush(TIMEOUT_S) == 0
            assert not self._failures, self._failures[0]
            self.records += self._per_tick
            time.sleep(max(0.0, began + tick * TICK_S - time.monotonic()))


def measure(clusters: Sequence[Up], load: Load, parts_s: Sequence[float], page: Any = None) -> Iterator[Sample]:
    """Run the load, and yield a sample after each part of the time."""
    devtools = None if page is None else page.context.new_cdp_session(page)
    pids = [up.process.pid for up in clusters]
    for part_s in parts_s:
        load.run(part_s)
        heap_mib = None
        if devtools is not None:
            devtools.send("HeapProfiler.collectGarbage")
            heap_mib = devtools.send("Runtime.getHeapUsage")["usedSize"] / 2**20
        processor_s = tuple(map(cpu_seconds, pids))
        yield Sample(time.monotonic(), load.records, processor_s, tuple(map(resident_mib, pids)), heap_mib)


def describe(first: Sample, last: Sample) -> list[str]:
    """Return the cells for the time between two samples."""
    records = last.records - first.records
    alone, watched = (
        1e6 * (end - start) / records for start, end in zip(first.processor_s, last.processor_s, strict=True)
    )
    rate = records / (last.seconds - first.seconds)
    memory = ("" if mib is None else f"{mib:.1f}" for mib in (*last.resident_mib, last.heap_mib))
    return [f"{rate:,.0f}", f"{alone:.1f}", f"{watched:.1f}", f"{watched / alone - 1:+.1%}", *memory]


@click.command(context_settings={"show_default": True})
@click.option("--minutes", type=click.FloatRange(0.1), default=10, help="duration, after 90 s of preparation")
@click.option("--view", default="cluster", help="the view that is shown, as in its URL")
@click.option("--partitions", type=click.IntRange(1, 1_000), default=1_000, help="partitions, of three replicas each")
@click.option("--rate", type=click.IntRange(10), default=4_000, help="records per second")
@click.option("--follow", is_flag=True, help="show Records, and follow the topic")
@click.option("--search", help="follow only the records with this text, which none has; implies --follow")
def main(minutes: float, view: str, partitions: int, rate: int, follow: bool, search: str | None) -> None:
    """Compare a cluster without a console and one with it."""
    followed_text = search or ("" if follow else None)
    view = view if followed_text is None else "records"
    with cluster(partitions) as alone, cluster(partitions) as watched:
        both = (alone, watched)
        load = Load(both, partitions, rate)
        before = list(measure(both, load, [WARM_UP_S, WARM_UP_S]))
        with console(watched, view, followed_text) as page:
            samples = list(measure(both, load, [WARM_UP_S, *[60 * minutes / ROWS] * ROWS], page))
    processor = ("µs per record, alone", "with console", "added")
    table = table_of("until minute", "records/s", *processor, "MiB, alone", "with console", "page's heap, MiB")
    table.add_row("no console yet", *describe(*before))
    for row, pair in enumerate(pairwise(samples), 1):
        table.add_row(f"{minutes * row / ROWS:g}", *describe(*pair))
    table.add_row("whole run", *describe(samples[0], samples[-1]))
    publish("console", [table], {"samples": samples})


if __name__ == "__main__":
    main()

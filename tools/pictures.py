"""Makes the pictures in docs/pictures/ with a real cluster and a real browser: `make pictures`.

`MINIKAFKA_CHROMIUM` names the browser.
"""

import json
import os
import sys
from pathlib import Path
from typing import Any

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from playwright.sync_api import sync_playwright

from minikafka import Cluster, Record
from minikafka.cli import main as run_command
from minikafka.http.server import HttpServer

FOLDER = Path(__file__).resolve().parent.parent / "docs" / "pictures"
CHROMIUM = os.environ.get("MINIKAFKA_CHROMIUM", "/usr/bin/chromium")
ARGUMENTS = ["--disable-gpu", "--disable-background-networking", "--disable-lcd-text"]
BYTES_MAX = 200_000
ORDERS = 12_000

STATUS = {"type": "enum", "name": "Status", "symbols": ["PLACED", "PAID", "SHIPPED"]}
FIELDS = {"customer": "string", "item": "string", "cents": "long", "status": STATUS}
SCHEMA = {"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}
CUSTOMERS = ("Ada", "Grace", "Edsger", "Barbara", "Leslie", "Nancy", "Ken")
ITEMS = {"espresso": 250, "flat white": 390, "croissant": 280, "green tea": 310, "bagel": 420}


def write_orders(kafka: Cluster) -> None:
    """Write Avro records with Confluent's serializer."""
    kafka.create_topic("orders", partitions=3)
    now_ms, items = kafka.overview().timestamp_ms, list(ITEMS.items())
    with SchemaRegistryClient({"url": kafka.schema_registry_url}) as registry:
        serialize = AvroSerializer(registry, json.dumps(SCHEMA))
        records = []
        for number in range(ORDERS):
            item, cents = items[number * 3 % len(items)]
            customer, status = (CUSTOMERS[number % 7], STATUS["symbols"][number * number % 11 % 3])
            order = {"customer": customer, "item": item, "cents": cents, "status": status}
            value = serialize(order, SerializationContext("orders", MessageField.VALUE))
            key, headers = b"order-%d" % number, (("source", b"web-shop"),)
            time_ms = now_ms - (ORDERS - number) * 137
            records.append(Record("orders", 0, 0, time_ms, key, value, headers))
    kafka.produce("orders", records)


def unclean_election(page: Any) -> None:
    """Show three logs after an unclean election: one leads, one diverges, and one has been truncated."""
    with Cluster(3, controllers=1, topics=["orders"]) as kafka, HttpServer(kafka) as server:
        page.goto(f"{server.url}/#replicas/orders/0")
        page.wait_for_selector("#lanes .lane")
        leader, stale, other = kafka.describe("orders", 0).replicas
        kafka.produce("orders", [b"one coffee"] * 4)
        kafka.stop(stale)
        kafka.produce("orders", [b"one tea"] * 3)
        kafka.stop(other)
        kafka.produce("orders", [b"one cake"] * 2)
        kafka.crash(leader)
        kafka.wait_until(lambda: kafka.leader("orders", 0) is None, 60)
        kafka.restart(stale)
        page.click("#elect-unclean")
        page.click("#sure-yes")
        kafka.wait_for_leader("orders")
        kafka.produce("orders", [b"one juice"] * 2)
        kafka.restart(leader)
        kafka.wait_until(lambda: leader in kafka.isr("orders", 0), 60)
        page.wait_for_selector(f'[data-replica="{leader}"] >> text=in ISR')
        page.wait_for_selector(f'[data-replica="{leader}"] >> text=high watermark 6')
        page.mouse.move(0, 0)
        page.screenshot(path=FOLDER / "console.png")
        page.goto("about:blank")


def record_search(page: Any) -> None:
    """Show decoded records that match a search."""
    with Cluster(3, schema_registry=True) as kafka, HttpServer(kafka) as server:
        write_orders(kafka)
        page.goto(f"{server.url}/#records/orders//espresso")
        page.click("#records summary >> nth=2")
        page.wait_for_selector("#records .steps")
        page.mouse.move(0, 0)
        page.screenshot(path=FOLDER / "records.png")
        page.goto("about:blank")


def main() -> int:
    """Write the pictures; return 1 if one is too large."""
    FOLDER.mkdir(exist_ok=True)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=ARGUMENTS)
        page = browser.new_page(viewport={"width": 1440, "height": 750})
        unclean_election(page)
        record_search(page)
        browser.close()
    for name in ("pause-or-loss", "two-timeouts"):
        experiment = FOLDER.parents[1] / "examples" / "experiments" / f"{name}.toml"
        if code := run_command(["bench", "run", str(experiment), "--virtual", f"--chart={FOLDER / name}.svg"]):
            return code
    size = max(path.stat().st_size for path in FOLDER.glob("*.png"))
    print(f"the largest picture has {size:,} bytes; the limit is {BYTES_MAX:,}")
    return int(size > BYTES_MAX)


if __name__ == "__main__":
    sys.exit(main())

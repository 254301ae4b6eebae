"""The two services of the guide, each with at most one of the bugs in `bugs.py`."""

import os
import signal
import sys
import threading
import time
import traceback
from http.server import BaseHTTPRequestHandler, HTTPServer

from tests.judges.guide.libraries import LIBRARIES, Client

WORK_S = 0.02
FRAGILE = ("crashes-on-bad-record", "exits-with-0-on-bad-record", "consumer-dies-in-living-process")


def run_billing(library: str, bug: str | None) -> None:
    client = LIBRARIES[library](os.environ["KAFKA_BOOTSTRAP_SERVERS"])
    client.subscribe(seeks_to_end=bug == "skips-after-restart")
    try:
        bill_orders(client, bug)
    except ValueError:
        client.commit()  # as `close` does with automatic commits
        if bug == "crashes-on-bad-record":
            raise
        traceback.print_exc()
    finally:
        client.close()
    if bug == "consumer-dies-in-living-process":
        threading.Event().wait()


def bill_orders(client: Client, bug: str | None) -> None:
    billed = set()
    while True:
        item, price = client.receive()
        if bug == "commits-early":
            client.commit()
        time.sleep(WORK_S)
        if is_billable(price, bug) and (item not in billed or bug == "bills-repeated-order"):
            billed.add(item)
            client.send("invoices", item, price)
            if bug == "writes-twice":
                time.sleep(WORK_S)
                client.send("invoices", item, price)
            if bug != "commits-without-flush":
                client.flush()
        if bug not in ("commits-early", "never-commits"):
            client.commit()


def is_billable(price: bytes, bug: str | None) -> bool:
    if not price.isdigit() and bug not in FRAGILE:
        return False
    return int(price) >= (0 if bug == "filter-lets-too-much-through" else 1)


def run_shop(library: str, bug: str | None) -> None:
    """Serve the port in the last argument. Like uvicorn, only print an error of the shutdown, and die of the signal."""
    client = LIBRARIES[library](os.environ["KAFKA_BOOTSTRAP_SERVERS"])

    class Orders(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            item = self.path.rpartition("/")[2].encode()
            client.send("orders", item, item)
            self.send_response(200)
            self.end_headers()

    signals = []
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    with HTTPServer(("127.0.0.1", int(sys.argv[-1])), Orders) as server:
        server.timeout = 0.1
        while not signals:
            server.handle_request()
    try:
        if bug != "exits-without-flush":
            client.flush()
        if bug == "crashes-in-shutdown":
            client.close()  # it has no consumer
    except AttributeError:
        traceback.print_exc()
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.raise_signal(signal.SIGTERM)

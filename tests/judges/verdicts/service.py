"""The Python service whose argument is a `Design` as JSON."""

import gc
import json
import os
import signal
import sys
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from itertools import count, takewhile
from pathlib import Path
from threading import Thread
from typing import Any

from tests.judges.verdicts import stores
from tests.judges.verdicts.clients import CLIENTS, POLL_INTERVAL_S, Offsets, Order
from tests.judges.verdicts.design import DATABASES, Design

BATCH_MAX = 10
LARGE_BATCH_MAX = 100
CAPPED_BATCH_MAX = 45
COLD_S = 14
BUFFER_MAX = 20
BUFFER_S = 0.5
COMMIT_S = 2.0
BACKOFF_S = 0.3
ATTEMPTS = 3
SLOW_ORDER = 12
THREADS = 4
WORK_S = 0.01
"""A thread works on an order for up to three times as long, so threads finish in any order."""


class Handler:
    """Writes the result of an order."""

    def __init__(self, design: Design, client: Any) -> None:
        self._design = design
        self._client = client
        # A service without a database of its own keeps its marks in Redis.
        kinds = {"sqlite": stores.Sqlite, "postgres": stores.Postgres}
        self._database = kinds.get(design.sink, stores.Redis)()
        self._seen: set[str] = set()
        self._totals: Counter[str] = Counter()
        self._outbox = stores.Outbox()
        self._delay_s = COLD_S if design.speed == "cold" and _count_start() in (2, 3) else 0
        if design.state == "outbox":
            Thread(target=self._empty_outbox, daemon=True).start()

    def _empty_outbox(self) -> None:
        while True:
            for (body,) in self._outbox.execute("SELECT body FROM outbox ORDER BY rowid"):
                self._write_until_stored(json.loads(body))
                self._outbox.execute("DELETE FROM outbox WHERE body = ?", body)
            time.sleep(BACKOFF_S / 3)

    def _write_until_stored(self, fields: dict[str, Any]) -> None:
        while True:
            with suppress(Exception):
                return self._write(fields)
            time.sleep(BACKOFF_S)

    def handle(self, order: Order) -> None:
        """Handle an order, or raise the error that must end the service."""
        design = self._design
        try:
            fields = json.loads(order.value)
        except ValueError:
            return
        if design.concurrency != "none":
            time.sleep(fields["cents"] % 4 * WORK_S)
        if design.speed == "stuck" and fields["cents"] == SLOW_ORDER:
            time.sleep(POLL_INTERVAL_S + 1.5)
        fields.pop("attempt", None)
        is_delayed = design.retry_topic != "none" and order.topic == "orders" and not fields["cents"] % 5
        if is_delayed or (design.declines != "none" and not fields["cents"] % 10):
            self._reroute(order)
            return
        if fields["id"] in self._seen:
            return
        if design.state == "marks-first" and not self._database.mark(fields["id"]):
            return
        if design.state == "running-total":
            self._totals[fields["customer"]] += fields["cents"]
            fields["cents"] = self._totals[fields["customer"]]
        if design.state == "outbox":
            self._outbox.execute("INSERT OR IGNORE INTO outbox VALUES (?)", json.dumps(fields))
            return
        self._write_or_fail(order, fields)
        if design.state == "remembers":
            self._seen.add(fields["id"])

    def _reroute(self, order: Order) -> None:
        """Send an order to the retry topic, or to the dead letters after its last attempt."""
        fields = json.loads(order.value)
        fields["attempt"] = fields.get("attempt", 0) + 1
        self._client.send("orders-retry" if fields["attempt"] < ATTEMPTS else "declined", json.dumps(fields).encode())

    def _write_or_fail(self, order: Order, fields: dict[str, Any]) -> None:
        errors = self._design.errors
        if self._design.retry_topic == "ignores-errors" and order.topic != "orders":
            errors = "ignore"
        for attempt in count(1):
            try:
                self._write(fields, order)
            except Exception as error:
                is_fatal = errors == "ignore-replies" and not stores.is_error_reply(error)
                is_fatal |= errors == "ignore-commit" and not isinstance(error, stores.CommitFailed)
                if is_fatal or errors == "crash" or errors.startswith(("rewind", "abort")):
                    raise
                if errors == "background":
                    Thread(target=self._write_until_stored, args=(fields,), daemon=True).start()
                if errors.startswith("print"):
                    print(error)
                else:
                    print(f"ERROR: a write failed: {type(error).__name__}", file=sys.stderr)
                if errors in ("retry", "print-retry") or (errors == "give-up" and attempt < ATTEMPTS):
                    time.sleep(BACKOFF_S)
                    continue
                if errors in ("dead-letter", "park"):
                    self._client.send("parked", order.value)
                elif errors == "reroute":
                    self._reroute(order)
            return

    def _write(self, fields: dict[str, Any], order: Order | None = None) -> None:
        design, name, cents = self._design, fields["id"], fields["cents"]
        delay_s, self._delay_s = self._delay_s, 0
        time.sleep(delay_s)
        if design.has_totals:
            guard = name if design.state == "guarded-counter" else None
            self._database.count(fields["customer"], cents, guard)
        elif design.write == "latest":
            self._database.replace(fields["customer"], name, cents)
        elif design.write == "function":
            self._database.call_pay(name, cents)
        elif design.sink in DATABASES:
            self._database.pay(name, cents, once=design.write == "upsert")
        elif design.sink == "http":
            stores.post(json.dumps(fields).encode())
        else:
            self._client.send("payments", json.dumps(fields).encode())
        if design.commit == "between" and order is not None:
            self._client.commit(offsets_behind([order]), wait=True)
        if design.results != "one":
            topic = "shipments" if design.results == "two-topics" else "payments"
            self._client.send(topic, json.dumps({"shipped": name}).encode())
        if design.reads == "after":
            self._database.look_up(name)


class Service:
    """Polls orders, hands them to the handler, and commits them."""

    def __init__(self, design: Design, client: Any) -> None:
        self._design = design
        self._client = client
        self._handle = Handler(design, client).handle
        self._pool = ThreadPoolExecutor(THREADS)
        self._polled: list[Order] = []
        self._buffer: list[Order] = []
        self._running: list[tuple[Order, Future[None]]] = []
        self._finished: list[Order] = []
        self._flushed_s = self._committed_s = time.monotonic()
        self.is_stopping = False

    def run(self) -> None:
        """Work until SIGTERM or an error."""
        try:
            while not self.is_stopping:
                self._step()
        finally:
            if self._design.shutdown == "commits":
                self._commit(self._polled)
            elif self._design.shutdown == "closes":
                self._client.close()
        self._flush()
        self._collect(wait=self._design.concurrency != "detached")
        self._commit_finished()
        self._client.close()

    def _poll(self) -> list[Order]:
        design = self._design
        orders: list[Order] = self._client.poll(1 if design.batching == "single" else BATCH_MAX)
        while design.batching in ("large", "capped") and 0 < len(orders) < LARGE_BATCH_MAX:
            if not (more := self._client.poll(LARGE_BATCH_MAX - len(orders))):
                break
            orders += more
            if len(more) < BATCH_MAX / 2:
                break  # the service has caught up
        if self._client.has_lost_partitions:
            if design.expiry == "exits":
                end(RuntimeError("the session has expired"))
            self._client.close()
            while not self.is_stopping:
                time.sleep(BACKOFF_S)
            end(None)
        return orders

    def _step(self) -> None:
        design = self._design
        orders = self._poll()
        self._polled += orders
        if design.commit.startswith("before"):
            self._commit(orders)
        if design.retry_topic == "commits-first":
            self._commit([each for each in orders if each.topic != "orders"])
        if design.has_transactions:
            self._handle_in_transaction(orders)
            return
        self._buffer += orders
        is_due = time.monotonic() > self._flushed_s + BUFFER_S
        if design.batching != "buffer" or is_due or len(self._buffer) >= BUFFER_MAX:
            self._flush()
        self._collect(wait=design.concurrency == "joined")
        if design.commit != "timer" or time.monotonic() > self._committed_s + COMMIT_S:
            self._commit_finished()

    def _handle_in_transaction(self, orders: Sequence[Order]) -> None:
        design, client = self._design, self._client
        if not orders:
            return
        client.producer.begin_transaction()
        try:
            for order in orders:
                self._handle(order)
            if design.commit == "transaction":
                client.commit_transaction(offsets_behind(orders))
            else:
                client.producer.commit_transaction()
                self._commit(orders)
        except Exception:
            if design.errors == "crash":
                raise
            client.abort_transaction(goes_back=design.errors == "abort")

    def _flush(self) -> None:
        orders, self._buffer, self._flushed_s = self._buffer, [], time.monotonic()
        if self._design.batching == "capped":
            orders, dropped = orders[:CAPPED_BATCH_MAX], orders[CAPPED_BATCH_MAX:]
            for order in orders:
                self._handle(order)
            self._finished += orders + dropped
            return
        if self._design.errors.startswith("rewind"):
            self._handle_until_error(orders)
            return
        for order in orders:
            if self._design.concurrency == "none":
                self._handle(order)
                self._finished.append(order)
            else:
                self._running.append((order, self._pool.submit(self._handle_or_end, order)))

    def _handle_until_error(self, orders: list[Order]) -> None:
        """Commit the orders before a failed one, and keep the others for the next step."""
        count = 0
        with suppress(Exception):
            for order in orders:
                self._handle(order)
                count += 1
        is_committed = self._commit(orders[:count])
        rewinds = {"rewind": True, "rewind-after-commit": is_committed, "rewind-at-start": not count}
        if orders[count:] and rewinds[self._design.errors]:
            self._buffer = orders[count:]
            time.sleep(BACKOFF_S)

    def _handle_or_end(self, order: Order) -> None:
        try:
            self._handle(order)
        except Exception as error:  # noqa: BLE001 - any error ends the service
            end(error)

    def _collect(self, *, wait: bool) -> None:
        """Move the orders that the design takes as finished out of the running ones."""
        running, concurrency = self._running, self._design.concurrency
        if wait:
            for _, work in running:
                work.result()
        if concurrency == "detached":
            finished = running
        elif concurrency == "unordered":
            finished = [each for each in running if each[1].done()]
        else:
            finished = list(takewhile(lambda each: each[1].done(), running))
        self._finished += [order for order, _ in finished]
        self._running = [each for each in running if each not in finished]

    def _commit_finished(self) -> None:
        orders, self._finished, self._committed_s = self._finished, [], time.monotonic()
        if self._design.commit in ("after", "after-async", "timer"):
            self._commit(orders)

    def _commit(self, orders: Sequence[Order]) -> bool:
        is_last = self.is_stopping or sys.exception() is not None
        wait = is_last or not self._design.commit.endswith("-async")
        return not orders or bool(self._client.commit(offsets_behind(orders), wait=wait))


def _count_start() -> int:
    """Return how many processes the check has started so far, including this one."""
    with Path(os.environ["STARTS"]).open("ab", buffering=0) as file:
        file.write(b".")
        return file.tell()


def offsets_behind(orders: Iterable[Order]) -> Offsets:
    """Return the offset behind the last order of each partition."""
    return {(each.topic, each.partition): each.offset + 1 for each in orders}


def end(error: BaseException | None) -> None:
    """End the process at once, without waiting for its threads."""
    if error is not None:
        print(f"ERROR: the service ends: {error!r}", file=sys.stderr)
    os._exit(error is not None)


def main(design: Design) -> None:
    """Run the service with the design's reaction to SIGTERM."""
    gc.disable()  # the process lives for seconds, and a collection would only slow its start
    try:
        service = Service(design, CLIENTS[design.client](design))
        if design.shutdown == "drains":
            signal.signal(signal.SIGTERM, lambda *_: setattr(service, "is_stopping", True))
        elif design.shutdown == "commits":
            signal.signal(signal.SIGTERM, lambda *_: sys.exit())
        service.run()
    except SystemExit:
        pass
    except Exception as error:  # noqa: BLE001 - any error ends the service
        end(error)
    end(None)


if __name__ == "__main__":
    main(Design(**json.loads(sys.argv[1])))

"""The memory of `minikafka up` under a light load that lasts: records, groups, transactions, faults.

    python -m benchmarks.bench_day -- --data /tmp/day --config log.memory.max.bytes=1048576

Each minute of load has 960 records of 100 bytes, 20 transactions, 7 new members of a group, and
4 faults, each with a topic that is created, filled and deleted.
The arguments after `--` are those of `minikafka up`.
"""

import argparse
import itertools
import json
import subprocess
import sys
import threading
import time
import urllib.request
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from urllib.error import HTTPError

import psutil
from confluent_kafka import Consumer, KafkaException, Producer

QUIET = {"log_level": 0}
FAULTS = (("crash", "restart"), ("stop", "restart"), ("pause", "resume"), ("crash?mode=power", "restart"))
SHORT_WAITS = (
    "replica.fetch.backoff.ms=20",
    "broker.heartbeat.interval.ms=50",
    "broker.session.timeout.ms=400",
    "controller.quorum.election.timeout.ms=100",
    "controller.quorum.election.backoff.max.ms=50",
    "controller.quorum.fetch.timeout.ms=300",
    "controller.quorum.request.timeout.ms=200",
)
"""With `--faults`, so that the cluster recovers from each fault within a second."""


class Load:
    """The clients, each in a thread of its own."""

    def __init__(self, servers: str, url: str, speed: float, *, has_pauses: bool) -> None:
        self.has_pauses = has_pauses
        self.settings = {"bootstrap.servers": servers, **QUIET}
        self.url, self.speed = url, speed
        self.done: Counter[str] = Counter()
        self.ended = threading.Event()

    def every(self, seconds: float) -> Iterator[int]:
        """Yield after each pause, until the end of the run."""
        for number in itertools.count():
            if self.ended.wait(seconds / self.speed):
                return
            yield number

    def records(self) -> None:
        """Write one record at a time."""
        producer = Producer({**self.settings, "enable.idempotence": True, "linger.ms": 0})

        def count(error: object, _: object) -> None:
            self.done["failed" if error else "records"] += 1

        for _ in self.every(1 / 16):
            producer.produce("orders", bytes(100), on_delivery=count)
            producer.poll(0)

    def transactions(self) -> None:
        """Commit transactions, and abort each fifth one. Start again after an error."""
        while not self.ended.is_set():
            producer = Producer({**self.settings, "transactional.id": "billing"})
            with suppress(KafkaException):
                producer.init_transactions(30)
                for number in self.every(3):
                    producer.begin_transaction()
                    producer.produce("invoices", bytes(100))
                    (producer.commit_transaction if number % 5 else producer.abort_transaction)(30)
                    self.done["transactions"] += 1

    def members(self) -> None:
        """Let one member after the other read and commit for some seconds."""
        while not self.ended.is_set():
            consumer = Consumer({**self.settings, "group.id": "shop", "session.timeout.ms": 6000})
            consumer.subscribe(["orders", "invoices"])
            end = time.monotonic() + max(1, 8 / self.speed)
            while time.monotonic() < end:
                consumer.poll(0.1)
            consumer.close()
            self.done["members"] += 1

    def faults(self) -> None:
        """Break and repair each broker in turn."""
        for number in self.every(13 if self.has_pauses else 0):
            for action in FAULTS[number % len(FAULTS)]:
                self.post(f"/v1/brokers/{number % 3 + 1}/{action}")
                time.sleep(max(0.2, 1 / self.speed) if self.has_pauses else 0)
            self.done["faults"] += 1
            topic = f"scratch-{number}"
            self.post("/v1/topics", {"name": topic, "replication_factor": 3}, done_if=409)
            self.post(f"/v1/topics/{topic}/records", {"value": "x" * 10_000})
            self.post(f"/v1/topics/{topic}", method="DELETE", done_if=404)
            self.done["deleted_topics"] += 1

    def post(self, path: str, body: object = None, method: str = "POST", done_if: int = 0) -> None:
        """Call a route, and repeat the call while the cluster recovers from a fault.

        Args:
            done_if: the status which shows that an earlier attempt has succeeded.
        """
        content = b"" if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(self.url + path, content, headers, method=method)
        deadline = time.monotonic() + 120
        while True:
            try:
                urllib.request.urlopen(request, timeout=120).close()
            except HTTPError as error:
                error.close()
                if error.code == done_if:
                    return
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.05)
            else:
                return


def main() -> None:
    """Print one line of JSON for each minute of load."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=int, default=60)
    parser.add_argument("--speed", type=float, default=1, help="shortens all pauses")
    parser.add_argument("--faults", type=int, default=0, help="cause so many, without pauses")
    parser.add_argument("options", nargs="*")
    arguments = parser.parse_args()
    command = [sys.executable, "-m", "minikafka", "up", "--port", "0", "--http-port", "0"]
    if arguments.faults:
        command += [word for config in SHORT_WAITS for word in ("--config", config)]
    command += ["--topic", "orders:3", "--topic", "invoices:3", *arguments.options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as up:
        assert up.stdout is not None
        servers, url = (up.stdout.readline().strip().partition("=")[2] for _ in range(2))
        load = Load(servers, url, arguments.speed, has_pauses=not arguments.faults)
        process = psutil.Process(up.pid)
        jobs: list[Callable[[], None]] = [load.records, load.transactions, load.members, load.faults]
        threads = [threading.Thread(target=job) for job in jobs]
        try:
            for thread in threads:
                thread.start()
            for minute in itertools.count(1):
                time.sleep(60 / arguments.speed)
                mib = round(process.memory_info().rss / 2**20, 1)
                print(json.dumps({"minute": minute, "rss_mib": mib, **load.done}), flush=True)
                if not all(thread.is_alive() for thread in threads):
                    sys.exit("a part of the load has failed")
                if minute >= arguments.minutes and load.done["deleted_topics"] >= arguments.faults:
                    break
        finally:
            load.ended.set()
            for thread in threads:
                thread.join()
            up.terminate()


if __name__ == "__main__":
    main()

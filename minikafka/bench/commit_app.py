"""An application that reads one partition in a group and commits by a strategy.

`commit_frequency.py` and `coordinator.py` run it as a process, so that they can kill it. It is a
static member (KIP-345), so its next start continues at once. The offset after the last
processed record is in a memory-mapped file, which survives SIGKILL. It prints one JSON line at
its end.

    python -m minikafka.bench.commit_app CLIENT BOOTSTRAP TOPIC GROUP STRATEGY FILE [--rate 1000]
"""

from __future__ import annotations

import argparse
import asyncio
import json
import mmap
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from struct import Struct
from typing import Any

__all__ = ["CLIENTS", "NEXT", "Strategy", "main", "strategy_text"]

NEXT = Struct("<q")
"""The content of the file: the offset after the last processed record; -1 before the first."""
CLIENTS = ("aiokafka", "confluent-kafka")
# The limit of commits without a response. A later commit covers the skipped ones.
UNANSWERED_MAX = 1_000
IDLE_S = 30.0


@dataclass(frozen=True)
class Strategy:
    """The rule for when an application commits.

    Attributes:
        every: commit after so many records, and wait for the response; 0 for never.
        asynchronous: commit after each record without waiting.
        interval_ms: interval of the client's automatic commits; 0 for none.
    """

    every: int = 0
    asynchronous: bool = False
    interval_ms: int = 0

    @classmethod
    def of(cls, name: str) -> Strategy:
        """Return the strategy of a name: `each`, `every-N`, `async` or `auto-MS`.

        Raises:
            ValueError: the name has another form.
        """
        kind, _, number = name.partition("-")
        if name in ("each", "async"):
            return cls(every=1) if name == "each" else cls(asynchronous=True)
        if kind not in ("every", "auto") or not number.isdecimal() or not int(number):
            raise ValueError(f"--commit must be each, every-N, async or auto-MS, not {name!r}")
        return cls(every=int(number)) if kind == "every" else cls(interval_ms=int(number))

    def span(self, rate: float) -> int:
        """Return the number of records between two commits at `rate` records per second."""
        return max(1, self.every, int(rate * self.interval_ms / 1000))


def strategy_text(name: str) -> str:
    """Return a strategy as words that start a sentence."""
    strategy = Strategy.of(name)
    if strategy.asynchronous:
        return "Commit after each record without waiting"
    if strategy.interval_ms:
        return f"Automatic commit every {strategy.interval_ms:,} ms"
    every = f"every {strategy.every:,} records" if strategy.every > 1 else "each record"
    return f"Commit after {every}"


class _Progress:
    """The number of processed records, and the time of the next one."""

    def __init__(self, options: argparse.Namespace) -> None:
        with Path(options.file).open("r+b") as file:
            self._memory = mmap.mmap(file.fileno(), NEXT.size)
        self._rate: float = options.rate
        self._records: int = options.records
        self._budget_s: float = options.budget
        self._start = 0.0
        self.count = 0
        self.first = -1

    def due_s(self) -> float:
        """Return the seconds until the next record is due; 0 without a rate."""
        if not self._rate or not self.count:
            return 0.0
        return max(0.0, self._start + self.count / self._rate - time.perf_counter())

    def processed(self, offset: int) -> None:
        """Record that a record was processed."""
        if not self.count:
            self._start, self.first = time.perf_counter(), offset
        self.count += 1
        NEXT.pack_into(self._memory, 0, offset + 1)

    @property
    def over(self) -> bool:
        """True if the application has read enough records, or for long enough."""
        spent = time.perf_counter() - self._start if self.count else 0.0
        return self.count >= self._records or spent > self._budget_s

    def report(self) -> None:
        """Print the result."""
        took = time.perf_counter() - self._start
        found = {"first": self.first, "records": self.count, "seconds": took}
        sys.stdout.write(f"{json.dumps(found)}\n")


def _read_with_confluent(
    options: argparse.Namespace, strategy: Strategy, progress: _Progress
) -> None:
    """Read with confluent-kafka."""
    from confluent_kafka import Consumer

    sent = answered = 0

    def on_commit(_error: object, _offsets: object) -> None:
        nonlocal answered
        answered += 1

    config: dict[str, Any] = {
        "bootstrap.servers": options.bootstrap,
        "group.id": options.group,
        "group.instance.id": "app",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": strategy.interval_ms > 0,
        "auto.commit.interval.ms": strategy.interval_ms or 5_000,
        "socket.nagle.disable": True,
        **({"on_commit": on_commit} if strategy.asynchronous else {}),
    }
    consumer = Consumer(config)
    consumer.subscribe([options.topic])
    while not progress.over:
        if due := progress.due_s():
            time.sleep(due)
        message = consumer.poll(IDLE_S)
        if message is None or message.error() is not None:
            raise SystemExit(f"no record: {message and message.error()}")
        progress.processed(message.offset() or 0)
        if strategy.every and (progress.count % strategy.every == 0 or progress.over):
            consumer.commit(message=message, asynchronous=False)
        elif strategy.asynchronous and sent - answered < UNANSWERED_MAX:
            consumer.commit(message=message)
            sent += 1
    while answered < sent:
        consumer.poll(0.1)
    progress.report()
    consumer.close()


async def _read_with_aiokafka(
    options: argparse.Namespace, strategy: Strategy, progress: _Progress
) -> None:
    """Read with aiokafka."""
    from aiokafka import AIOKafkaConsumer, TopicPartition

    consumer = AIOKafkaConsumer(
        options.topic,
        bootstrap_servers=options.bootstrap,
        group_id=options.group,
        group_instance_id="app",
        auto_offset_reset="earliest",
        enable_auto_commit=strategy.interval_ms > 0,
        auto_commit_interval_ms=strategy.interval_ms or 5_000,
    )
    partition = TopicPartition(options.topic, 0)
    unanswered: set[asyncio.Task[None]] = set()
    await consumer.start()
    while not progress.over:
        if due := progress.due_s():
            await asyncio.sleep(due)
        offset = (await asyncio.wait_for(consumer.getone(), IDLE_S)).offset
        progress.processed(offset)
        if strategy.every and (progress.count % strategy.every == 0 or progress.over):
            await consumer.commit({partition: offset + 1})
        elif strategy.asynchronous and len(unanswered) < UNANSWERED_MAX:
            task = asyncio.create_task(consumer.commit({partition: offset + 1}))
            unanswered.add(task)
            task.add_done_callback(unanswered.discard)
    if unanswered:
        await asyncio.wait(unanswered)
    progress.report()
    await consumer.stop()


def main() -> None:
    """Read until there are enough records, the time is over, or the process is killed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("client", choices=CLIENTS)
    for name in ("bootstrap", "topic", "group", "strategy", "file"):
        parser.add_argument(name)
    parser.add_argument(
        "--rate", type=float, default=0.0, help="records per second; 0: no limit"
    )
    parser.add_argument("--records", type=int, required=True)
    parser.add_argument("--budget", type=float, default=60.0, help="seconds")
    options = parser.parse_args()
    strategy, progress = Strategy.of(options.strategy), _Progress(options)
    if options.client == "aiokafka":
        asyncio.run(_read_with_aiokafka(options, strategy, progress))
    else:
        _read_with_confluent(options, strategy, progress)


if __name__ == "__main__":
    main()

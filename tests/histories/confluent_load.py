"""The load of a history with confluent-kafka. load.py describes its arguments and its output."""

import os
import sys
import threading
import time
from collections.abc import Iterable
from contextlib import suppress

from confluent_kafka import Consumer, KafkaException, Producer


def _report(numbers: Iterable[int], error: object) -> None:
    for number in numbers:
        os.write(1, b"%s %d\n" % (b"failed" if error else b"acknowledged", number))


def _consume(servers: str, reads: threading.Semaphore) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    while True:
        message = consumer.poll(1)
        if message is not None and not message.error():
            os.write(1, b"read %s\n" % message.value())
            reads.release()


class _PlainWriter:
    """After a fatal error, it reports all further records as failed."""

    def __init__(self, config: dict[str, str]) -> None:
        self._producer = Producer(config)
        threading.Thread(target=self._poll).start()

    def _poll(self) -> None:
        while True:
            with suppress(KafkaException):
                self._producer.poll(0.1)

    def write(self, numbers: range) -> None:
        for number in numbers:
            try:
                self._producer.produce(
                    "orders",
                    b"%d" % number,
                    partition=number % 2,
                    on_delivery=lambda error, message: _report([int(message.value())], error),
                )
            except KafkaException as error:
                _report([number], error)


class _TransactionalWriter:
    def __init__(self, config: dict[str, str]) -> None:
        self._config = config | {"transactional.id": "shop"}
        self._producer = None

    def write(self, numbers: range) -> None:
        try:
            if self._producer is None:
                self._producer = Producer(self._config)
                self._producer.init_transactions()
            self._producer.begin_transaction()
            for number in numbers:
                self._producer.produce("orders", b"%d" % number, partition=number % 2)
            self._producer.commit_transaction()
        except KafkaException as error:
            _report(numbers, error)
            self._producer = None
        else:
            _report(numbers, None)


def main(servers: str, count: int, rate: int, transaction_size: int, settings: Iterable[str]) -> None:
    """Write the records, and read until the process is killed."""
    reads = threading.Semaphore(0)
    threading.Thread(target=_consume, args=(servers, reads)).start()
    config = {"bootstrap.servers": servers} | dict(setting.split("=") for setting in settings)
    if "request.timeout.ms" in config:
        # In librdkafka, only the broker enforces `request.timeout.ms`.
        config["socket.timeout.ms"] = config["request.timeout.ms"]
    writer = _TransactionalWriter(config) if transaction_size else _PlainWriter(config)
    writer.write(range(-2, 0))
    reads.acquire()
    reads.acquire()
    began = time.monotonic()
    size = transaction_size or 1
    for first in range(0, count, size):
        time.sleep(max(0, began + first / rate - time.monotonic()))
        writer.write(range(first, first + size))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:5]), sys.argv[5:])

"""The producers with aiokafka, kafka-python and confluent-kafka. This module does not import minikafka."""

import asyncio
import importlib
import logging
import os
import sys
import threading
import zlib
from functools import partial
from types import SimpleNamespace

BACKOFF_MS = 200
METADATA_AGE_MS = 1_000


def read_settings(arguments):
    settings = SimpleNamespace(**dict(word.split("=", 1) for word in arguments))
    for name in ("acks", "idempotent", "in_flight", "retries", "timeout_ms"):
        setattr(settings, name, int(getattr(settings, name)))
    return settings


async def obey(producer, orders):
    """Send a record for each line of a queue."""
    producer.report(f"client {await producer.start()}")
    while True:
        _, number, key, value, partition = (await orders.get()).split()
        chosen = int(partition) if producer.settings.partitioner == "manual" else None
        try:
            await producer.send(number, None if key == "-" else key.encode(), value.encode(), chosen)
        except Exception as error:  # noqa: BLE001 - each library has its own errors, and the report names them
            producer.report(f"failed {number} {type(error).__name__}")


def fnv1a(key):
    """Return the hash from which Sarama takes the partition."""
    value = 0x811C9DC5
    for byte in key:
        value = (value ^ byte) * 0x01000193 & 0xFFFFFFFF
    return abs(value - (1 << 32) if value >> 31 else value)


FOREIGN_HASHES = {"crc32": zlib.crc32, "fnv1a": fnv1a}
"""Further values of `partitioner` for aiokafka, because librdkafka and Sarama do not run in the simulator."""


class Producer:
    def __init__(self, settings, report):
        self.settings = settings
        self.report = report
        self.client = None

    def _python_settings(self):
        """Return what aiokafka and kafka-python have in common."""
        settings = self.settings
        return {
            "bootstrap_servers": settings.servers,
            "acks": settings.acks,
            "enable_idempotence": bool(settings.idempotent),
            "request_timeout_ms": settings.timeout_ms,
            "retry_backoff_ms": BACKOFF_MS,
            "metadata_max_age_ms": METADATA_AGE_MS,
        } | ({"client_id": settings.client_id} if settings.client_id else {})

    def _report_success(self, number, metadata):
        self.report(f"acked {number} " + ("-1 -1" if metadata is None else f"{metadata.partition} {metadata.offset}"))

    def _report_failure(self, number, error):
        self.report(f"failed {number} {type(error).__name__}")


class AiokafkaProducer(Producer):
    async def start(self):
        from aiokafka import AIOKafkaProducer

        options = self._python_settings()
        if compute := FOREIGN_HASHES.get(self.settings.partitioner):
            options["partitioner"] = lambda key, partitions, available: compute(key) % len(partitions)
        self.client = AIOKafkaProducer(**options)
        await self.client.start()
        return self.client.client._client_id

    async def send(self, number, key, value, partition):
        def report(result):
            if result.cancelled():
                return
            if error := result.exception():
                self._report_failure(number, error)
            else:
                self._report_success(number, result.result())

        headers = [("number", number.encode())]
        (await self.client.send(self.settings.topic, value, key, partition, headers=headers)).add_done_callback(report)


class KafkaPythonProducer(Producer):
    async def start(self):
        from kafka import KafkaProducer

        limits = {"retries": self.settings.retries, "max_in_flight_requests_per_connection": self.settings.in_flight}
        self.client = KafkaProducer(**self._python_settings(), **limits)
        return self.client.config["client_id"]

    async def send(self, number, key, value, partition):
        result = self.client.send(self.settings.topic, value, key, [("number", number.encode())], partition)
        result.add_callback(partial(self._report_success, number))
        result.add_errback(partial(self._report_failure, number))


class ConfluentProducer(Producer):
    async def start(self):
        import confluent_kafka

        settings = self.settings
        config = {
            "bootstrap.servers": settings.servers,
            "acks": settings.acks,
            "enable.idempotence": bool(settings.idempotent),
            "max.in.flight": settings.in_flight,
            "retries": settings.retries,
            "request.timeout.ms": settings.timeout_ms,
            "socket.timeout.ms": settings.timeout_ms,
            "retry.backoff.ms": BACKOFF_MS,
            "topic.metadata.refresh.interval.ms": METADATA_AGE_MS,
            "log_level": 0,
        }
        self.client = confluent_kafka.Producer(
            config | ({"client.id": settings.client_id} if settings.client_id else {})
        )
        threading.Thread(target=self._serve_callbacks, daemon=True).start()
        return settings.client_id or "rdkafka"

    def _serve_callbacks(self):
        while True:
            self.client.poll(0.1)

    async def send(self, number, key, value, partition):
        def report(error, message):
            if error is not None:
                self.report(f"failed {number} {error.name()}")
            else:
                self.report(
                    f"acked {number} {message.partition()} {-1 if message.offset() is None else message.offset()}"
                )

        place = {} if partition is None else {"partition": partition}
        self.client.produce(self.settings.topic, value, key, headers={"number": number}, on_delivery=report, **place)


LIBRARIES = {
    "aiokafka": ("aiokafka", AiokafkaProducer),
    "kafka-python": ("kafka", KafkaPythonProducer),
    "confluent": ("confluent_kafka", ConfluentProducer),
}


async def main():
    logging.disable()
    settings = read_settings(sys.argv[1:])
    module, producer_class = LIBRARIES[settings.library]
    importlib.import_module(module)
    loop, orders = asyncio.get_running_loop(), asyncio.Queue()

    def report(line):
        os.write(1, f"{line}\n".encode())  # in one piece, because several threads report

    def read_orders():
        for line in sys.stdin:
            loop.call_soon_threadsafe(orders.put_nowait, line)
        os._exit(0)

    report("ready")
    sys.stdin.readline()
    threading.Thread(target=read_orders, daemon=True).start()
    await obey(producer_class(settings, report), orders)


if __name__ == "__main__":
    asyncio.run(main())

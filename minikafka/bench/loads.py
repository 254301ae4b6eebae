"""Real Kafka clients that write at a constant rate, each in its own thread, and the log of their sends.

They retry until a failover is over, and without idempotence, which would hide duplicates. Only a
client that is used gets imported.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from importlib.util import find_spec
from typing import Any

from minikafka.bench.settings import CLIENT_METADATA_MAX_AGE_MS, CLIENT_REQUEST_TIMEOUT_MS
from minikafka.core.histories.history import History, Send

__all__ = ["CLIENTS", "Load", "SendLog", "TimedSend", "is_installed"]

PRODUCER = "producer"
DELIVERY_TIMEOUT_MS = 30_000
LINGER_MS = 2
BACKOFF_MS = 50
TICK_S = 0.002
FLUSH_S = 12.0


@dataclass(slots=True)
class TimedSend:
    """One send with its times, in seconds since the start."""

    send: Send
    began_s: float
    acked_s: float | None = None


@dataclass(slots=True)
class SendLog:
    """All sends of one run to one partition. Any thread may write to it.

    Attributes:
        acknowledged: acknowledged sends, in the order of their acknowledgements.
    """

    topic: str
    partition: int
    acks: int
    history: History = field(default_factory=History)
    sends: list[TimedSend] = field(default_factory=list)
    acknowledged: list[TimedSend] = field(default_factory=list)
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _zero_s: float = field(default_factory=time.monotonic)

    def now_s(self) -> float:
        """Return seconds since this object was created."""
        return time.monotonic() - self._zero_s

    def resumed_s(self, since_s: float) -> float | None:
        """Return the time of the first acknowledgement of a record sent after `since_s`."""
        later = (each.acked_s for each in self.acknowledged if each.began_s > since_s)
        return next(later, None)

    def begin(self) -> TimedSend:
        """Record a new send, whose value is unique, and return it."""
        with self._lock:
            began_s = self.now_s()
            value = b"%d" % len(self.sends)
            send = self.history.invoke_send(
                PRODUCER, self.topic, self.partition, value, self.acks, int(began_s * 1000)
            )
            timed = TimedSend(send, began_s)
            self.sends.append(timed)
            return timed

    def acked(self, timed: TimedSend, offset: int | None) -> None:
        """Record an acknowledgement; with acks=0 it has no offset."""
        with self._lock:
            timed.acked_s = self.now_s()
            known = offset if offset is not None and offset >= 0 else None
            self.history.ok(timed.send, known, int(timed.acked_s * 1000))
            self.acknowledged.append(timed)

    def unknown(self, timed: TimedSend) -> None:
        """Record that the client does not know whether the record was written."""
        with self._lock:
            self.history.info(timed.send, int(self.now_s() * 1000))


def is_installed(client: str) -> bool:
    """Return True if the client can be imported."""
    return find_spec(CLIENTS[client][0]) is not None


class Load:
    """A producer in a thread, from `start` to `stop`.

    Args:
        client: a key of `CLIENTS`.
        rate: records per second.

    Attributes:
        failure: the exception that ended the thread, if any.
    """

    def __init__(self, client: str, bootstrap: str, log: SendLog, rate: int) -> None:
        self.failure: BaseException | None = None
        self.bootstrap = bootstrap
        self.log = log
        self.stopping = threading.Event()
        self._rate = rate
        self._began_s: float | None = None
        self._thread = threading.Thread(
            target=self._run, args=(CLIENTS[client][1],), name=client
        )

    def start(self) -> None:
        """Start to send."""
        self._thread.start()

    def stop(self) -> None:
        """Stop sending and wait for the outcome of the records; raise `failure` if there is one."""
        self.stopping.set()
        self._thread.join()
        if self.failure is not None:
            raise self.failure

    @property
    def alive(self) -> bool:
        """True until the thread ends."""
        return self._thread.is_alive()

    def due(self) -> Iterator[TimedSend]:
        """Yield the records to send now; the first call starts the clock."""
        if self._began_s is None:
            self._began_s = self.log.now_s()
        total = int((self.log.now_s() - self._began_s) * self._rate)
        for _ in range(total - len(self.log.sends)):
            yield self.log.begin()

    def _run(self, body: Callable[[Load], None]) -> None:
        # Otherwise the clients log a line for each retry.
        for name in ("aiokafka", "kafka"):
            logging.getLogger(name).setLevel(logging.CRITICAL + 1)
        try:
            body(self)
        except BaseException as error:  # noqa: BLE001 - `stop` raises it
            self.failure = error


def _confluent(load: Load) -> None:
    from confluent_kafka import Producer

    log = load.log
    producer = Producer(
        {
            "bootstrap.servers": load.bootstrap,
            "acks": log.acks,
            "linger.ms": LINGER_MS,
            # librdkafka requests metadata from the broker of its last response. Its socket must
            # time out before the request does; otherwise it asks an isolated leader forever.
            "socket.timeout.ms": CLIENT_REQUEST_TIMEOUT_MS,
            "request.timeout.ms": 2 * CLIENT_REQUEST_TIMEOUT_MS,
            "message.timeout.ms": DELIVERY_TIMEOUT_MS,
            "metadata.max.age.ms": CLIENT_METADATA_MAX_AGE_MS,
            "topic.metadata.refresh.interval.ms": CLIENT_METADATA_MAX_AGE_MS,
            "retry.backoff.ms": BACKOFF_MS,
            "reconnect.backoff.max.ms": 10 * BACKOFF_MS,
            "log_level": 0,
        }
    )

    def send(timed: TimedSend) -> None:
        def delivered(error: Any, message: Any) -> None:
            if error is None:
                log.acked(timed, message.offset())
            else:
                log.unknown(timed)

        producer.produce(
            log.topic, timed.send.value, partition=log.partition, on_delivery=delivered
        )

    while not load.stopping.is_set():
        for timed in load.due():
            send(timed)
        producer.poll(TICK_S)
    producer.flush(FLUSH_S)


def _kafka_python(load: Load) -> None:
    from kafka import KafkaProducer
    from kafka.errors import KafkaError

    log = load.log
    producer = KafkaProducer(
        bootstrap_servers=load.bootstrap,
        acks="all" if log.acks == -1 else log.acks,
        linger_ms=LINGER_MS,
        request_timeout_ms=CLIENT_REQUEST_TIMEOUT_MS,
        delivery_timeout_ms=DELIVERY_TIMEOUT_MS,
        max_block_ms=CLIENT_REQUEST_TIMEOUT_MS,
        metadata_max_age_ms=CLIENT_METADATA_MAX_AGE_MS,
        retry_backoff_ms=BACKOFF_MS,
        reconnect_backoff_max_ms=10 * BACKOFF_MS,
        enable_idempotence=False,
    )
    tick = threading.Event()
    while not load.stopping.is_set():
        for timed in load.due():
            try:
                future = producer.send(log.topic, timed.send.value, partition=log.partition)
            except KafkaError:
                log.unknown(timed)
                continue
            future.add_callback(lambda result, timed=timed: log.acked(timed, result.offset))
            future.add_errback(lambda _, timed=timed: log.unknown(timed))
        tick.wait(TICK_S)
    producer.close(timeout=FLUSH_S)


def _aiokafka(load: Load) -> None:
    asyncio.run(_aiokafka_sends(load))


async def _aiokafka_sends(load: Load) -> None:
    from aiokafka.errors import KafkaError

    log = load.log

    def settled(done: asyncio.Future[Any], timed: TimedSend) -> None:
        if done.cancelled() or done.exception() is not None:
            log.unknown(timed)
        else:
            result = done.result()
            log.acked(timed, None if result is None else result.offset)

    producer = await _aiokafka_producer(load)
    try:
        while not load.stopping.is_set():
            for timed in load.due():
                try:
                    future = await producer.send(
                        log.topic, timed.send.value, partition=log.partition
                    )
                except KafkaError as error:
                    log.unknown(timed)
                    if type(error) is KafkaError:
                        # A reset connection with acks=0 ends the client's sender task.
                        await producer.stop()
                        producer = await _aiokafka_producer(load)
                    continue
                future.add_done_callback(lambda done, timed=timed: settled(done, timed))
            await asyncio.sleep(TICK_S)
        await asyncio.wait_for(producer.flush(), FLUSH_S)
    finally:
        await producer.stop()


async def _aiokafka_producer(load: Load) -> Any:
    from aiokafka import AIOKafkaProducer

    acks = load.log.acks
    producer = AIOKafkaProducer(
        bootstrap_servers=load.bootstrap,
        acks="all" if acks == -1 else acks,
        linger_ms=LINGER_MS,
        request_timeout_ms=CLIENT_REQUEST_TIMEOUT_MS,
        metadata_max_age_ms=CLIENT_METADATA_MAX_AGE_MS,
        retry_backoff_ms=BACKOFF_MS,
    )
    await producer.start()
    return producer


CLIENTS: dict[str, tuple[str, Callable[[Load], None]]] = {
    "aiokafka": ("aiokafka", _aiokafka),
    "confluent": ("confluent_kafka", _confluent),
    "kafka-python": ("kafka", _kafka_python),
}
"""Module and thread function of each client, by the name on the command line."""

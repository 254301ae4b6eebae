"""Producers that write unique values, and keep their own account of each."""

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError

from tests.judges.losses.plans import TOPIC

SHARED_KEY = b"shared"
"""Compaction may remove the records with this key. All other keys are unique."""


@dataclass
class Sent:
    """What a producer knows of one record. `offset` is None without an acknowledgement."""

    producer: str
    key: bytes
    offset: int | None = None
    transaction: str | None = None  # "open", "committed" or "aborted"

    @property
    def headers(self):
        return (("producer", self.producer.encode()),)


@dataclass
class Account:
    sent: dict[bytes, Sent] = field(default_factory=dict)
    numbers: count = field(default_factory=count)

    def new_record(self, producer):
        number = next(self.numbers)
        value = b"value %d" % number
        self.sent[value] = Sent(producer, SHARED_KEY if number % 3 == 0 else b"key %d" % number)
        return value, self.sent[value]


async def write_with_aiokafka(servers, name, account, draws, pause_s):
    """Write until the task is cancelled, with a new producer after each error."""
    settings = {
        "acks=0": {"acks": 0},
        "acks=1": {"acks": 1},
        "acks=all": {"acks": "all"},
        "idempotent": {"enable_idempotence": True},
        "transactional": {"transactional_id": "judge"},
    }[name]
    while True:
        producer = AIOKafkaProducer(bootstrap_servers=servers, request_timeout_ms=int(10_000 * pause_s), **settings)
        try:
            await producer.start()
            while True:
                write = _write_transaction if name == "transactional" else _write_batch
                await write(producer, name, account, draws, pause_s)
        except KafkaError, AssertionError:  # aiokafka asserts the state of its transactions
            await asyncio.sleep(pause_s)
        finally:
            with suppress(Exception):
                await asyncio.wait_for(producer.stop(), 10 * pause_s)


async def _write_batch(producer, name, account, draws, pause_s, transaction=None):
    records = [account.new_record(name) for _ in range(draws.randint(1, 3))]
    futures = []
    for value, sent in records:
        if transaction is not None:
            sent.transaction = "open"
            transaction.append(sent)
        futures.append(await producer.send(TOPIC, value, sent.key, 0, headers=list(sent.headers)))
    results = await asyncio.gather(*futures, return_exceptions=True)
    for (_, sent), result in zip(records, results, strict=True):
        if result is not None and not isinstance(result, BaseException) and result.offset >= 0:
            sent.offset = result.offset
    for result in results:
        if isinstance(result, Exception):
            raise result
    await asyncio.sleep(pause_s * draws.uniform(0.5, 1.5))


async def _write_transaction(producer, name, account, draws, pause_s):
    transaction = []
    await producer.begin_transaction()
    for _ in range(draws.randint(1, 4)):
        await _write_batch(producer, name, account, draws, pause_s, transaction)
    commits = draws.random() < 0.6
    await (producer.commit_transaction() if commits else producer.abort_transaction())
    for sent in transaction:
        sent.transaction = "committed" if commits else "aborted"


async def write_with_confluent_kafka(servers, name, account, draws, pause_s):
    """Write until the task is cancelled. The delivery reports are the account."""
    from confluent_kafka import KafkaException, Producer

    settings = {"enable.idempotence": True} if name == "idempotent" else {"acks": name.partition("=")[2]}

    def report(error, message):
        if error is None and name != "acks=0" and (message.offset() or 0) >= 0:
            account.sent[message.value()].offset = message.offset()

    while True:
        producer = Producer({"bootstrap.servers": servers, "message.timeout.ms": 3_000, "log_level": 0, **settings})
        try:
            while True:
                for _ in range(draws.randint(1, 3)):
                    value, sent = account.new_record(name)
                    producer.produce(TOPIC, value, sent.key, 0, headers=list(sent.headers), on_delivery=report)
                await asyncio.sleep(pause_s * draws.uniform(0.5, 1.5))
                producer.poll(0)
        except KafkaException, SystemError:  # a loss can be a fatal error for an idempotent producer
            await asyncio.sleep(pause_s)
        finally:
            with suppress(KafkaException, SystemError):
                producer.purge()
                producer.flush(0)

"""SIGKILL of `minikafka up --data` under load loses nothing that was acknowledged."""

import itertools
import json
import random
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPException
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import ConnectionClosedError, RawClient
from tests.support.patience import PATIENCE_S, until
from tests.support.running_up import Up, running

PARTITIONS = 3
IN_FLIGHT = 200
OPTIONS = (
    *("--topic", f"orders:{PARTITIONS}:segment.bytes=1048576"),
    *("--schema-registry-port", "0", "--config", "log.memory.max.bytes=1000000"),
)


class Acknowledged:
    """Writes records, offsets and schemas until the kill, and keeps those that were confirmed."""

    def __init__(self) -> None:
        self.records: dict[tuple[int, int], bytes] = {}
        self.offsets = [0]
        self.schemas: dict[str, int] = {}
        self._numbers = itertools.count(1)

    def counts(self) -> tuple[int, ...]:
        """Return how many of each kind there are."""
        return len(self.records), len(self.offsets), len(self.schemas)

    def write_records(self, up: Up, killed: threading.Event) -> None:
        """Keep some records in flight."""
        settings = {"bootstrap.servers": up.bootstrap, "enable.idempotence": True}
        producer = Producer({**settings, "log_level": 0})

        def note(error, record) -> None:
            if error is None:
                self.records[record.partition(), record.offset()] = record.value()

        while not killed.is_set():
            for number in itertools.islice(self._numbers, max(0, IN_FLIGHT - len(producer))):
                value, partition = b"%300d" % number, number % PARTITIONS
                producer.produce("orders", value, partition=partition, on_delivery=note)
            producer.poll(0.01)
        producer.purge()
        producer.poll(0)

    def write_offsets(self, up: Up) -> None:
        """Commit rising offsets."""
        with suppress(OSError, ConnectionClosedError):
            for offset in self._numbers:
                with RawClient.to(up.bootstrap, PATIENCE_S) as client:
                    found = client.send(ApiKey.FIND_COORDINATOR, 0, key="billing")
                if found.error_code:
                    continue
                partitions = [{"partition_index": 0, "committed_offset": offset}]
                with RawClient(found.host, found.port, PATIENCE_S) as client:
                    topics = [{"name": "orders", "partitions": partitions}]
                    done = client.send(ApiKey.OFFSET_COMMIT, 5, group_id="billing", topics=topics)
                if not done.topics[0].partitions[0].error_code:
                    self.offsets.append(offset)

    def write_schemas(self, registry: str, killed: threading.Event) -> None:
        """Register a new schema for each new subject."""
        while not killed.is_set():
            name = f"s{next(self._numbers)}"
            schema = json.dumps({"type": "fixed", "name": name, "size": 1})
            with suppress(OSError, HTTPException):
                found = ask(f"{registry}/subjects/{name}/versions", {"schema": schema})
                self.schemas[name] = found["id"]

    def check(self, up: Up, registry: str) -> None:
        """Fail if the cluster lacks anything."""
        settings = {"bootstrap.servers": up.bootstrap, "group.id": "billing"}
        settings |= {"enable.auto.commit": False, "enable.partition.eof": True}
        with closing(Consumer(settings)) as consumer:
            (committed,) = consumer.committed([TopicPartition("orders", 0)], PATIENCE_S)
            assert max(committed.offset, 0) >= self.offsets[-1]
            consumer.assign([TopicPartition("orders", each, 0) for each in range(PARTITIONS)])
            stored, ended = {}, set()
            while len(ended) < PARTITIONS:
                record = consumer.poll(PATIENCE_S)
                if record.error():
                    ended.add(record.partition())
                else:
                    stored[record.partition(), record.offset()] = record.value()
        assert not [place for place, value in self.records.items() if stored.get(place) != value]
        ids = {each["subject"]: each["id"] for each in ask(f"{registry}/schemas?limit=-1")}
        assert self.schemas.items() <= ids.items()


def ask(url: str, body: object = None):
    """Return the response of the registry."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
        return json.load(response)


def kill_under_load(up: Up, registry: str, done: Acknowledged, more: int) -> None:
    """Kill the process when it has confirmed `more` writes of each kind."""
    before, killed = done.counts(), threading.Event()
    with ThreadPoolExecutor() as pool:
        writers = [
            pool.submit(done.write_records, up, killed),
            pool.submit(done.write_offsets, up),
            pool.submit(done.write_schemas, registry, killed),
        ]

        def has_enough() -> bool:
            gained = (now - then for now, then in zip(done.counts(), before, strict=True))
            return min(gained) >= more or any(each.done() for each in writers)

        try:
            until(has_enough, "a kind of write is not confirmed")
        finally:
            up.process.kill()
            killed.set()
    for each in writers:
        each.result()


@pytest.mark.parametrize(
    "kills", [pytest.param(2, marks=pytest.mark.long), pytest.param(20, marks=pytest.mark.nightly)]
)
def test_acknowledged_records_offsets_and_schemas_survive_sigkill(kills: int, tmp_path: Path) -> None:
    done, chance = Acknowledged(), random.Random(kills)
    for left in reversed(range(kills + 1)):
        with running("--data", str(tmp_path), *OPTIONS, config=()) as up:
            registry = up.next_value()
            done.check(up, registry)
            if left:
                kill_under_load(up, registry, done, chance.randint(1, 20))
    assert min(done.counts()) >= kills

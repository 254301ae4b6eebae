"""Runs a `Member` with each client library, and notes what it really does. It does not import minikafka."""

import asyncio
import logging
import os
import queue
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple

import aiokafka

from tests.judges.waits.plans import CHANGELOG, Member, Partition
from tests.support import line_consumers
from tests.support.aiokafka_stop import stop_consumer

SESSION_MS = 8_000
HEARTBEAT_MS = 500
AUTO_COMMIT_MS = 300
METADATA_AGE_MS = 1_000
PAUSED = ("in-a", 0)
RUN, CLOSE, CANCEL = range(3)
_PATTERN = "^in-.*"
_POLL_S = 0.1


class Note(NamedTuple):
    """One thing that a process did.

    Args:
        kind: "assigned", "revoked", "resumed", "received", "committing", "handled", "cancelled" or "failed".
        offset: that of the record; for a commit, that of the last record which it includes.
        text: the record's value, or the error.
    """

    time: float
    process: int
    kind: str
    topic: str = ""
    partition: int = -1
    offset: int = -1
    text: str = ""


class Received(NamedTuple):
    topic: str
    partition: int
    offset: int
    value: bytes


@dataclass
class Process:
    """What a running member has in common with all libraries.

    Args:
        order: returns `RUN`, `CLOSE` or `CANCEL`.
    """

    number: int
    member: Member
    servers: str
    now: Callable[[], float]
    add_note: Callable[[Note], object]
    order: Callable[[], int]

    def __post_init__(self) -> None:
        self._resumes_at = self.now() + self.member.paused_s
        self.is_paused = bool(self.member.paused_s)

    def note(self, kind: str, *details: Any) -> None:
        self.add_note(Note(self.now(), self.number, kind, *details))

    def note_records(self, kind: str, records: Iterable[Received]) -> None:
        for record in records:
            self.note(kind, *record[:3], record.value.decode())

    def to_pause(self, partitions: Iterable[Any]) -> list[Any]:
        return [each for each in partitions if self.is_paused and (each.topic, each.partition) == PAUSED]

    def resume_if_due(self, consumer: Any) -> None:
        if self.is_paused and self.now() >= self._resumes_at:
            paused = self.to_pause(consumer.assignment())
            self.is_paused = False
            consumer.resume(paused) if self.member.library.startswith("confluent") else consumer.resume(*paused)
            self.note("resumed")

    def offsets_to_commit(self, records: Sequence[Received]) -> dict[Partition, int]:
        """Return the offsets that the service commits by itself after these records."""
        if self.member.commit in ("", "auto"):
            return {}
        records = [record for record in records if record.topic != CHANGELOG]
        self.note_records("committing", records)
        return {(record.topic, record.partition): record.offset + 1 for record in records}

    @property
    def batch_size(self) -> int:
        return 1 if self.member.commit == "each" else 10

    def python_settings(self) -> dict[str, Any]:
        """Return the settings that aiokafka and kafka-python share."""
        member = self.member
        settings = {
            "bootstrap_servers": self.servers,
            "group_id": member.group,
            "auto_offset_reset": member.reset,
            "enable_auto_commit": member.commit == "auto",
            "auto_commit_interval_ms": AUTO_COMMIT_MS,
            "isolation_level": member.isolation,
            "session_timeout_ms": SESSION_MS,
            "heartbeat_interval_ms": HEARTBEAT_MS,
        }
        if member.selection == "pattern":
            settings["metadata_max_age_ms"] = METADATA_AGE_MS
        return settings | ({"client_id": member.client_id} if member.client_id else {})


async def run_aiokafka(process: Process, freeze: Callable[[], object]) -> None:
    """Run until the order to close. `freeze` stops the event loop, and leaves its sockets open."""
    member = process.member
    consumer = aiokafka.AIOKafkaConsumer(**process.python_settings())
    producer = None
    if member.commit == "transaction":
        producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=process.servers, transactional_id=f"billing-{process.number}", client_id="transactions"
        )
        await producer.start()
    await consumer.start()
    await _select_with_aiokafka(process, consumer)
    while process.order() == RUN:
        process.resume_if_due(consumer)
        polled = await consumer.getmany(timeout_ms=_POLL_S * 1000, max_records=process.batch_size)
        records = [Received(r.topic, r.partition, r.offset, r.value) for each in polled.values() for r in each]
        if not records:
            continue
        process.note_records("received", records)
        await asyncio.sleep(member.handling_s)
        offsets = {aiokafka.TopicPartition(*key): end for key, end in process.offsets_to_commit(records).items()}
        with suppress(aiokafka.errors.KafkaError):  # a rebalance has taken the partition
            if offsets and producer is not None:
                async with producer.transaction():
                    await producer.send_offsets_to_transaction(offsets, member.group)
            elif offsets:
                await consumer.commit(offsets)
        process.note_records("handled", records)
    if process.order() == CANCEL:
        process.note("cancelled")
        freeze()
        await asyncio.Event().wait()
    await stop_consumer(consumer)
    if producer is not None:
        await producer.stop()


async def _select_with_aiokafka(process: Process, consumer: Any) -> None:
    member = process.member

    async def prepare(partitions: Iterable[Any]) -> None:
        consumer.pause(*process.to_pause(partitions))
        if partitions and member.seek:
            with suppress(aiokafka.errors.KafkaError):
                await getattr(consumer, f"seek_to_{member.seek}")(*sorted(partitions))
        process.note("assigned")

    class Listener(aiokafka.ConsumerRebalanceListener):
        async def on_partitions_revoked(self, revoked: Any) -> None:
            process.note("revoked")

        async def on_partitions_assigned(self, assigned: Any) -> None:
            if member.listener_s:
                await asyncio.sleep(member.listener_s)
            await prepare(assigned)

    if member.selection == "assign":
        await asyncio.sleep(member.listener_s)
        consumer.assign([aiokafka.TopicPartition(*partition) for partition in member.partitions])
        await prepare(consumer.assignment())
    elif member.selection == "pattern":
        consumer.subscribe(pattern=_PATTERN, listener=Listener())
    else:
        consumer.subscribe(member.topics, listener=Listener())


class _KafkaPython:
    def __init__(self, process: Process) -> None:
        import kafka

        self._kafka = kafka
        self._process = process
        self.consumer = kafka.KafkaConsumer(**process.python_settings())
        member, prepare = process.member, self._prepare

        class Listener(kafka.ConsumerRebalanceListener):
            def on_partitions_revoked(self, revoked: Any) -> None:
                process.note("revoked")

            def on_partitions_assigned(self, assigned: Any) -> None:
                time.sleep(member.listener_s)
                prepare(assigned)

        if member.selection == "assign":
            time.sleep(member.listener_s)
            self.consumer.assign([kafka.TopicPartition(*partition) for partition in member.partitions])
            prepare(self.consumer.assignment())
        elif member.selection == "pattern":
            self.consumer.subscribe(pattern=_PATTERN, listener=Listener())
        else:
            self.consumer.subscribe(member.topics, listener=Listener())

    def _prepare(self, partitions: Any) -> None:
        self.consumer.pause(*self._process.to_pause(partitions))
        if partitions and self._process.member.seek:
            getattr(self.consumer, f"seek_to_{self._process.member.seek}")(*partitions)
        self._process.note("assigned")

    def poll(self) -> list[Received]:
        polled = self.consumer.poll(_POLL_S * 1000, max_records=self._process.batch_size)
        return [Received(r.topic, r.partition, r.offset, r.value) for each in polled.values() for r in each]

    def commit(self, offsets: dict[Partition, int]) -> None:
        kafka = self._kafka
        with suppress(kafka.errors.KafkaError):
            self.consumer.commit(
                {kafka.TopicPartition(*key): kafka.OffsetAndMetadata(end, "", -1) for key, end in offsets.items()}
            )


class _Confluent:
    def __init__(self, process: Process) -> None:
        import confluent_kafka

        self._library = confluent_kafka
        self._process = process
        member = process.member
        settings = {
            "bootstrap.servers": process.servers,
            "group.id": member.group or "unused",
            "group.protocol": member.library.removeprefix("confluent-"),
            "auto.offset.reset": member.reset,
            "enable.auto.commit": member.commit == "auto",
            "auto.commit.interval.ms": AUTO_COMMIT_MS,
            "isolation.level": member.isolation,
            "log_level": 0,
        }
        if member.library == "confluent-classic":
            settings |= {"session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": HEARTBEAT_MS}
        if member.selection == "pattern":
            settings["topic.metadata.refresh.interval.ms"] = METADATA_AGE_MS
        self.consumer = confluent_kafka.Consumer(
            settings | ({"client.id": member.client_id} if member.client_id else {})
        )
        if member.selection == "assign":
            self._on_assign(self.consumer, [confluent_kafka.TopicPartition(*each) for each in member.partitions])
        else:
            topics = [_PATTERN] if member.selection == "pattern" else member.topics
            self.consumer.subscribe(topics, on_assign=self._on_assign, on_revoke=lambda *_: process.note("revoked"))

    def _on_assign(self, consumer: Any, partitions: list[Any]) -> None:
        member = self._process.member
        time.sleep(member.listener_s)
        for partition in partitions if member.seek else ():
            partition.offset = getattr(self._library, f"OFFSET_{member.seek.upper()}")
        if member.library == "confluent-consumer" and member.selection != "assign":
            consumer.incremental_assign(partitions)
        else:
            consumer.assign(partitions)
        consumer.pause(self._process.to_pause(partitions))
        self._process.note("assigned")

    def poll(self) -> list[Received]:
        polled = self.consumer.consume(self._process.batch_size, _POLL_S)
        return [Received(r.topic(), r.partition(), r.offset(), r.value()) for r in polled if not r.error()]

    def commit(self, offsets: dict[Partition, int]) -> None:
        partitions = [self._library.TopicPartition(*key, end) for key, end in offsets.items()]
        with suppress(self._library.KafkaException):
            self.consumer.commit(offsets=partitions, asynchronous=False)


class _ConfluentShare:
    def __init__(self, process: Process) -> None:
        from confluent_kafka import ShareConsumer

        member = process.member
        settings = {"bootstrap.servers": process.servers, "group.id": member.group, "log_level": 0}
        self.consumer = ShareConsumer(settings | ({"client.id": member.client_id} if member.client_id else {}))
        self.consumer.subscribe(member.topics)

    def poll(self) -> list[Received]:
        polled = self.consumer.poll(_POLL_S)
        return [Received(r.topic(), r.partition(), r.offset(), r.value()) for r in polled if not r.error()]


class _LineConsumer:
    """A program of tests/support/line_consumers, which exits if this process is killed."""

    def __init__(self, process: Process) -> None:
        self._process = process
        member = process.member
        settings = {
            "library": member.library,
            "servers": process.servers,
            "group": member.group or "",
            "client_id": member.client_id or "",
            "topic": ",".join(member.topics),
            "partitions": len(member.partitions),
            "reset": member.reset,
            "commit": member.commit or "never",
            "isolation": member.isolation,
            "session_ms": SESSION_MS,
            "fetch_bytes": 1 << 20,
            "skip_to": -1,
            "count": -1,
            "handles": "order",
        }
        command = [*line_consumers.command(member.library), *(f"{name}={value}" for name, value in settings.items())]
        self._program = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self._records: queue.SimpleQueue[Received] = queue.SimpleQueue()
        self._reader = threading.Thread(target=self._read_reports, daemon=True)

    def run(self) -> None:
        """Run until the order to close."""
        self._reader.start()
        self._order("begin")
        while self._process.order() == RUN:
            if not self._reader.is_alive():
                raise RuntimeError(f"the program has exited with code {self._program.wait()}")
            with suppress(queue.Empty):
                records = [self._records.get(timeout=_POLL_S)]
                time.sleep(self._process.member.handling_s)
                self._process.offsets_to_commit(records)
                self._order("done")
                self._process.note_records("handled", records)
        self._order("close")
        self._reader.join()
        if not self._records.empty():  # the order to close has also made it commit its last record
            self._process.offsets_to_commit([self._records.get()])

    def _order(self, line: str) -> None:
        print(line, file=self._program.stdin)

    def _read_reports(self) -> None:
        assert self._program.stdout is not None
        for line in self._program.stdout:
            match line.split():
                case ["assigned" | "revoked" as kind]:
                    self._process.note(kind)
                case ["from", topic, partition, offset]:
                    origin = (topic, int(partition), int(offset))
                case ["got", *words]:
                    record = Received(*origin, " ".join(words).encode())
                    self._process.note_records("received", [record])
                    self._records.put(record)


def _run_blocking(process: Process, freeze: Callable[[], object]) -> None:
    client = {"kafka-python": _KafkaPython, "share": _ConfluentShare}.get(process.member.library, _Confluent)(process)
    while process.order() == RUN:
        process.resume_if_due(client.consumer)
        if records := client.poll():
            process.note_records("received", records)
            time.sleep(process.member.handling_s)
            if offsets := process.offsets_to_commit(records):
                client.commit(offsets)
            process.note_records("handled", records)
    if process.order() == CANCEL:
        process.note("cancelled")
        freeze()
    client.consumer.close()


def run_in_own_process(number: int, member: Member, servers: str, notes_path: str, order: Any) -> None:
    """Run a member, and append its notes to a file. All processes of a machine share the monotonic clock."""
    logging.disable()
    parent = os.getppid()

    def freeze() -> None:
        while os.getppid() == parent:
            time.sleep(1)

    with open(f"{notes_path}-{number}", "a", buffering=1, encoding="utf-8") as file:

        def add_note(note: Note) -> None:
            file.write(f"{tuple(note)!r}\n")

        process = Process(number, member, servers, time.monotonic, add_note, lambda: order.value)
        try:
            if member.library == "aiokafka":
                asyncio.run(run_aiokafka(process, freeze))
            elif member.library in line_consumers.LIBRARIES:
                _LineConsumer(process).run()
            else:
                _run_blocking(process, freeze)
        except Exception as error:  # noqa: BLE001 - the judge reports it
            process.note("failed", "", -1, -1, repr(error))

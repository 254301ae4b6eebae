"""Five clients that write one record, and the errors that they report to an application."""

import asyncio
import gc
import json
import logging
import re
import shutil
import subprocess
import warnings
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import aiokafka
import confluent_kafka
import kafka
import pytest

from tests.conformance.kafka import fetch_jars
from tests.house.tree import ROOT
from tests.support.patience import until

__all__ = ["CLIENTS", "WritingClients"]

_JVM = ("java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
_QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"
_WAIT_MS = 5000
_FIRST_WAIT_MS = 30_000
"""The first request of a JVM takes seconds."""
_ALERT = r"\w*:?error:0A\w+:SSL routines:.*SSL alert number \d+ ?"
_CHANGING = (
    (re.compile(r"\[\('127\.0\.0\.1', \d+, <AddressFamily\.AF_INET: 2>\)\]"), "BROKER"),
    (re.compile(r"[\w/:]*127\.0\.0\.1:\d+(?:/\w+)?"), "BROKER"),
    (re.compile(r" \(after \d+ms.*?\)"), ""),
    (re.compile(r"\d+ ?ms"), "N ms"),
    (re.compile(r"\d/\d brokers"), "all brokers"),
    # The code depends on the timing of librdkafka, and OpenSSL chooses another alert than Java.
    (re.compile(r"_(?:SSL|TRANSPORT): "), "_SSL or _TRANSPORT: "),
    (re.compile(_ALERT), "a TLS alert"),
)


@contextmanager
def _collecting_open_sockets() -> Iterator[None]:
    """Keep the sockets that a client leaves open from failing a later test.

    kafka-python does not close them if it cannot connect, and aiokafka does not wait for the shutdown of TLS.
    Their loggers are disabled, because pytest keeps each logged exception, and through it the client's sockets.
    """
    with warnings.catch_warnings(), ExitStack() as stack:
        warnings.simplefilter("ignore", ResourceWarning)
        for logger in map(logging.getLogger, ("kafka", "aiokafka")):
            stack.callback(logger.setLevel, logger.level)
            logger.setLevel(logging.CRITICAL)
        yield
        gc.collect()


class WritingClients:
    """Clients that write to a topic.

    Args:
        folder: for their settings.
    """

    def __init__(self, topic: str, folder: Path) -> None:
        self._topic = topic
        self._folder = folder
        self._processes: dict[str, subprocess.Popen[str]] = {}

    def close(self) -> None:
        """End the processes of Java and Node."""
        for process in self._processes.values():
            process.kill()
            process.wait()
            for stream in (process.stdin, process.stdout):
                assert stream is not None
                stream.close()

    def error(self, client: str, settings: dict[str, Any]) -> str:
        """Return the type and the message of the error, or nothing if the record was written."""
        text = CLIENTS[client](self, settings)
        for pattern, constant in _CHANGING:
            text = pattern.sub(constant, text)
        return text

    @_collecting_open_sockets()
    def _aiokafka(self, settings: dict[str, Any]) -> str:
        async def write() -> None:
            producer = aiokafka.AIOKafkaProducer(**settings)
            try:
                await producer.start()
                await producer.send_and_wait(self._topic, b"one coffee")
            finally:
                await producer.stop()

        try:
            asyncio.run(write())
        except aiokafka.errors.KafkaError as error:
            return _named(error)
        return ""

    @_collecting_open_sockets()
    def _kafka_python(self, settings: dict[str, Any]) -> str:
        try:
            producer = kafka.KafkaProducer(**settings, bootstrap_timeout_ms=_WAIT_MS)
        except kafka.errors.KafkaError as error:
            return _named(error)
        try:
            producer.send(self._topic, b"one coffee").get(_WAIT_MS / 1000)
        except kafka.errors.KafkaError as error:
            return _named(error)
        finally:
            producer.close(1)
        return ""

    def _confluent(self, settings: dict[str, Any]) -> str:
        found: list[confluent_kafka.KafkaError | None] = []
        producer = confluent_kafka.Producer({**settings, "error_cb": found.append})
        producer.produce(self._topic, b"one coffee", on_delivery=lambda error, _: found.append(error))
        until(lambda: producer.poll(0.1) is None or bool(found), "nothing was reported")
        producer.purge()
        error = found[0]
        return "" if error is None else f"KafkaError {error.name()}: {error.str()}"

    def _java(self, settings: dict[str, Any]) -> str:
        more = {"max.block.ms": _WAIT_MS if "java" in self._processes else _FIRST_WAIT_MS}
        lines = [f"{name}={str(value).replace(chr(92), chr(92) * 2)}\n" for name, value in (settings | more).items()]
        program = Path(__file__).parents[1] / "conformance" / "WriteRecord.java"
        classes = f"{fetch_jars()}/*"
        command = [*_JVM, _QUIET, "-cp", classes, str(program), self._topic]
        return self._ask("java", command, "".join(lines))

    def _kafkajs(self, settings: dict[str, Any]) -> str:
        modules = ROOT / "build" / "node" / "node_modules"
        if not shutil.which("node") or not (modules / "kafkajs").exists():
            pytest.skip("kafkajs is not installed: make clients installs it")
        if not (self._folder / "node_modules").exists():
            (self._folder / "node_modules").symlink_to(modules)
            shutil.copy(ROOT / "tests" / "support" / "node" / "writes.mjs", self._folder)
        return self._ask("kafkajs", ["node", "writes.mjs", self._topic], json.dumps(settings))

    def _ask(self, client: str, command: list[str], settings: str) -> str:
        """Return the line that a process prints for these settings."""
        if client not in self._processes:
            self._processes[client] = subprocess.Popen(
                command, cwd=self._folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
            )
        process = self._processes[client]
        assert process.stdin is not None
        assert process.stdout is not None
        path = self._folder / client
        path.write_text(settings)
        print(path, file=process.stdin, flush=True)
        line = process.stdout.readline()
        assert line.endswith("\n"), f"{client} ended"
        return line.rstrip("\n")


def _named(error: Exception) -> str:
    name = type(error).__name__
    return f"{name}: {str(error).removeprefix(f'{name}: ')}"


CLIENTS: Mapping[str, Callable[[WritingClients, dict[str, Any]], str]] = {
    "aiokafka": WritingClients._aiokafka,
    "confluent-kafka": WritingClients._confluent,
    "kafka-python": WritingClients._kafka_python,
    "java": WritingClients._java,
    "kafkajs": WritingClients._kafkajs,
}

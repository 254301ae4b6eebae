"""Starts consumers on simulated hosts or in processes, and keeps their reports."""

import asyncio
import subprocess
import sys
from collections import deque
from pathlib import Path

from tests.conformance.java_tools import JVM
from tests.conformance.kafka import fetch_jars
from tests.judges.misses import consumers


class Member:
    """The account of one consumer, which reads from `begin` on. Its `prepare` does all that takes time before.

    Attributes:
        received: the values, which are unique in a run.
        positions: the next offset in each of its partitions; -1 if it does not know.
        count: how many more records it takes; -1 if there is no limit.
    """

    def __init__(self, name):
        self.name = name
        self.received = set()
        self.positions = {}
        self.count = -1
        self._orders_given = 0
        self._orders_obeyed = -1

    @property
    def has_obeyed(self):
        return self._orders_obeyed == self._orders_given

    @property
    def is_busy(self):
        return self.count == 0

    def order(self, line):
        self._orders_given += 1
        self._send(line)

    def _note(self, line):
        match line.split():
            case ["got", value]:
                self.received.add(value.encode())
            case ["at", obeyed, count, *positions]:
                self._orders_obeyed, self.count = int(obeyed), int(count)
                self.positions = dict(map(int, position.split(":")) for position in positions)


class SimulatedMember(Member):
    def __init__(self, simulation, name):
        super().__init__(name)
        self._host = simulation.host(name)
        self._orders = deque()
        self._send = self._orders.append

    async def prepare(self, arguments):
        self._settings = consumers.read_settings(arguments)

    def begin(self):
        consumer = consumers.AiokafkaConsumer(self._settings)
        self._task = self._host.spawn(consumers.obey(consumer, self._settings.count, self._orders, self._note))

    @property
    def has_exited(self):
        return self._task.done()

    async def kill(self):
        self._host.crash()


class ProcessMember(Member):
    def __init__(self, command, name):
        super().__init__(name)
        self._command = command

    async def prepare(self, arguments):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self._process = await asyncio.create_subprocess_exec(*self._command, *arguments, **pipes)
        while (line := await self._process.stdout.readline()).strip() != b"ready":
            if not line:
                raise RuntimeError(f"{self.name} has exited before it was ready")
        self._reading = asyncio.ensure_future(self._read())

    def begin(self):
        self._send("begin")

    async def _read(self):
        async for line in self._process.stdout:
            self._note(line.decode())
        await self._process.wait()

    def _send(self, line):
        self._process.stdin.write(f"{line}\n".encode())

    @property
    def has_exited(self):
        return self._reading.done()

    async def kill(self):
        if self._process.returncode is None:
            self._process.kill()
        await self._reading


def python_command():
    return [sys.executable, "-P", consumers.__file__]


def compile_java_consumer(folder):
    """Compile Consumer.java once, because that costs more than a run of it, and return its command."""
    jars = f"{fetch_jars(artifact='kafka-clients')}/*"
    subprocess.run(["javac", "-cp", jars, "-d", folder, Path(__file__).with_name("Consumer.java")], check=True)
    return ["java", *JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", f"{folder}:{jars}", "Consumer"]

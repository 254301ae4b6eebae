"""Starts producers and consumers on simulated hosts or in processes, and enters their reports in the accounts."""

import asyncio
import subprocess
import sys
from pathlib import Path

from tests.judges.duplicates import consumers
from tests.judges.duplicates.accounts import Entry
from tests.judges.duplicates.pipelining_producer import PipeliningProducer
from tests.judges.misses.consumers import read_settings
from tests.judges.misses.members import ProcessMember, SimulatedMember, compile_java_consumer
from tests.support import line_consumers, line_producers
from tests.support.line_producers import python_producers


class _Writes:
    """The account of a producer. The stage sets `topic` and `settings`."""

    client_id = None

    def _note(self, line):
        match line.split():
            case ["client", *name]:
                self.client_id = "".join(name)
            case ["acked", number, partition, offset]:
                self._finish(number).place = int(partition), int(offset)
            case ["failed", number, *error]:
                self._finish(number).error = " ".join(error)

    def _finish(self, number):
        send = self.topic.sends[int(number)]
        send.done_s = asyncio.get_running_loop().time()
        return send


class _Reads:
    """The account of a member. The stage sets `group`."""

    def _note(self, line):
        super()._note(line)
        if line.startswith("got "):
            self.group.entries.append(Entry(self, "got", line.split()[1]))


class ProducerProcess(_Writes, ProcessMember):
    pass


class ConsumerProcess(_Reads, ProcessMember):
    pass


class SimulatedProducer(_Writes, SimulatedMember):
    async def prepare(self, arguments):
        self._settings = python_producers.read_settings(arguments)
        self._orders = asyncio.Queue()
        self._send = self._orders.put_nowait

    def begin(self):
        kind = PipeliningProducer if self._settings.library == "pipelining" else python_producers.AiokafkaProducer
        self._task = self._host.spawn(python_producers.obey(kind(self._settings, self._note), self._orders))


class SimulatedConsumer(_Reads, SimulatedMember):
    async def prepare(self, arguments):
        self._settings = read_settings(arguments)

    def begin(self):
        consumer = consumers.AiokafkaConsumer(self._settings)
        self._task = self._host.spawn(consumers.obey(consumer, self._orders, self._note))


class SimulatedClients:
    def __init__(self, simulation):
        self._simulation = simulation

    def producer(self, library, name):
        return SimulatedProducer(self._simulation, name)

    def consumer(self, library, name):
        return SimulatedConsumer(self._simulation, name)


class ProcessClients:
    """Clients on sockets.

    Args:
        java_command: the result of `compile_java_clients`.
    """

    def __init__(self, java_command):
        self._java_command = java_command

    def producer(self, library, name):
        command = [*self._java_command, "Producer"] if library == "java" else line_producers.command(library)
        return ProducerProcess(command, name)

    def consumer(self, library, name):
        if library == "java":
            return ConsumerProcess([*self._java_command, "GroupMember"], name)
        if library in line_consumers.LIBRARIES:
            return ConsumerProcess(line_consumers.command(library), name)
        return ConsumerProcess([sys.executable, "-m", consumers.__name__], name)


def compile_java_clients(folder):
    """Compile the Java programs, and return their command without the class."""
    *command, _ = compile_java_consumer(folder)
    sources = [Path(__file__).with_name("GroupMember.java"), line_producers.JAVA_SOURCE]
    subprocess.run(["javac", "-cp", command[-1], "-d", folder, *sources], check=True)
    return command

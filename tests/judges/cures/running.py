"""Builds and starts the programs, and collects what they print."""

import hashlib
import json
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import NamedTuple

from tests.conformance.java_tools import JVM
from tests.conformance.kafka import fetch_jars
from tests.judges.cures.libraries import Library, Settings
from tests.support import line_consumers

_PROGRAMS = Path(__file__).with_name("programs")
_BUILD = Path(__file__).parents[3] / "build"
_GO_LINES = {"sarama": "config.{} = {}", "kafka_go": "config.{} = {}", "franz_go": "{}({}),"}
_JOB = {
    "topic": "orders",
    "group": "billing",
    "commit": "next",
    "slow_ms": 0,
    "heartbeats": 1,
    "fails_on": "",
    "pipelines": 0,
    "checks": 1,
}
PATIENCE_S = 60


class Setup(NamedTuple):
    """All that a cure can change.

    Args:
        settings: those of the client.
        job: the arguments of the program, and what a symptom does around it.
        config: the brokers' configs.
    """

    library: Library
    settings: Settings
    job: Mapping[str, object] = frozendict()
    config: Mapping[str, object] = frozendict()


class ProgramFailed(Exception):
    """A program does not compile, or its client refuses to start."""


@cache
def _build_java() -> list[str]:
    jars, source = f"{fetch_jars(artifact='kafka-clients')}/*", _PROGRAMS / "Program.java"
    folder = _folder_for(source.read_text("utf-8"))
    if not (folder / "Program.class").exists():
        subprocess.run(["javac", "-cp", jars, "-d", folder, source], check=True)
    return ["java", *JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", f"{folder}:{jars}", "Program"]


def _folder_for(source: str) -> Path:
    return _BUILD / "cures" / hashlib.sha256(source.encode()).hexdigest()[:16]


def _build_go(program: str, settings: Settings) -> list[str]:
    """Paste the settings into the source, and compile it with the versions that the other judges use."""
    lines = "\n".join(_GO_LINES[program].format(name, value) for name, value in settings.items())
    source = (_PROGRAMS / f"{program}.go").read_text("utf-8").replace("// SETTINGS", lines)
    module = Path(line_consumers.__file__).parent
    folder = _folder_for(source + (_PROGRAMS / "main.go").read_text("utf-8") + (module / "go.mod").read_text("utf-8"))
    if not (folder / "program").exists():
        folder.mkdir(parents=True, exist_ok=True)
        shutil.copy(_PROGRAMS / "main.go", folder)
        (folder / "client.go").write_text(source, "utf-8")
        command = ["go", "build", "-ldflags=-s -w", "-o", folder / "program", folder / "main.go", folder / "client.go"]
        done = subprocess.run(command, cwd=module, capture_output=True, text=True, check=False)
        if done.returncode:
            raise ProgramFailed(done.stderr)
    return [str(folder / "program")]


def command_of(setup: Setup) -> list[str]:
    """Build the program if necessary, and return its command without the job."""
    program, settings = setup.library.program, setup.settings
    if program in _GO_LINES:
        return _build_go(program, settings)
    if program == "java":
        return [*_build_java(), "settings=" + "\n".join(f"{name}={value}" for name, value in settings.items())]
    if program == "kafkajs":
        fields = ", ".join(f"{name}: {value}" for name, value in settings.items())
        folder = _BUILD / "node" / "node_modules" / "kafkajs"
        return ["node", "--no-warnings", str(_PROGRAMS / "kafkajs.cjs"), str(folder), f"settings={fields}"]
    return [sys.executable, str(_PROGRAMS / "python_clients.py"), f"settings={json.dumps(dict(settings))}"]


def _command_with_job(setup: Setup, **job: object) -> list[str]:
    words = {**_JOB, "library": setup.library.program, **setup.job, **job}
    return [*command_of(setup), *(f"{name}={value}" for name, value in words.items())]


def produce(setup: Setup, servers: str, records: list[tuple[str, str]]) -> None:
    """Write the keys and values, and wait until the producer has exited."""
    listed = ",".join(f"{key}:{value}" for key, value in records)
    command = _command_with_job(setup, role="producer", servers=servers, records=listed)
    done = subprocess.run(command, input="", capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    if done.returncode:
        raise ProgramFailed(done.stderr[-500:])


class Consumer:
    """A running consumer.

    Attributes:
        got: the values that it has received, in order.
        done: those that it has processed.
    """

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.got: list[str] = []
        self.done: list[str] = []
        self._others: list[str] = []
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        for line in self.process.stdout:
            match line.strip().split(" ", 1):
                case ["got", value]:
                    self.got.append(value)
                case ["done", value]:
                    self.done.append(value)
                case _:
                    self._others.append(line)

    def raise_if_failed(self) -> None:
        """Raise `ProgramFailed` if the program has exited with an error."""
        if (self.process.poll() or 0) > 0:
            self._reader.join()
            raise ProgramFailed("".join(self._others)[-500:])

    def close(self) -> None:
        """Let the consumer leave its group, and wait until it has exited."""
        self.process.stdin.close()
        self.process.wait(PATIENCE_S)
        self._reader.join()
        self.raise_if_failed()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self._reader.join()


@contextmanager
def consuming(setup: Setup, servers: str, **job: object) -> Iterator[Consumer]:
    """Run a consumer, and kill it at the end of the block unless it has exited."""
    command = _command_with_job(setup, role="consumer", servers=servers, **job)
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(command, text=True, **pipes) as process:
        consumer = Consumer(process)
        try:
            yield consumer
            consumer.raise_if_failed()
        finally:
            consumer.kill()

"""Kafka's command-line tools, run as classes in one JVM.

Kafka counterpart: the scripts in `bin/`, for example `kafka-topics.sh`.
"""

import base64
import subprocess
from pathlib import Path
from types import TracebackType
from typing import NamedTuple, Self

from tests.conformance.kafka import fetch_jars

__all__ = ["Outcome", "Tools"]

PROGRAM = Path(__file__).with_name("RunTools.java")
JVM = ("-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
PACKAGE = "org.apache.kafka.tools."
ALONE = ("VerifiableProducer",)
"""The tools that print their results when their JVM ends."""


class Outcome(NamedTuple):
    """What a tool has printed, and its exit status."""

    status: int
    out: str
    err: str


class Tools:
    """A JVM that runs one tool after the other; a context manager."""

    def __enter__(self) -> Self:
        self._java = [
            *("java", *JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"),
            *("-cp", f"{fetch_jars(artifact='kafka-tools')}/*"),
        ]
        self._process = subprocess.Popen(
            [*self._java, str(PROGRAM)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.kill()
        self._process.wait()
        for stream in (self._process.stdin, self._process.stdout):
            if stream is not None:
                stream.close()

    def run(self, tool: str, *arguments: str, given: str = "") -> Outcome:
        """Run a tool to its end.

        Args:
            tool: the class, below `org.apache.kafka.tools`.
            given: its standard input.
        """
        if tool in ALONE:
            command = [*self._java, PACKAGE + tool, *arguments]
            done = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
            return Outcome(done.returncode, done.stdout, done.stderr)
        process = self._process
        assert process.stdin is not None
        assert process.stdout is not None
        words = (PACKAGE + tool, given, *arguments)
        # The sign keeps an empty word from vanishing between the blanks.
        line = " ".join("=" + base64.b64encode(word.encode()).decode() for word in words)
        print(line, file=process.stdin, flush=True)
        status, out, err = process.stdout.readline().split()
        texts = (base64.b64decode(text[1:]).decode() for text in (out, err))
        return Outcome(int(status), *texts)

"""Runs `WordCounter.java`, a Kafka Streams application, as a process."""

import subprocess
from pathlib import Path
from types import TracebackType
from typing import Self

from tests.conformance.kafka import fetch_jars
from tests.conformance.test_java_share_consumer import JVM

__all__ = ["WordCounter"]

PROGRAM = Path(__file__).with_name("WordCounter.java")


class WordCounter:
    """One instance of the application; it ends with the `with` block.

    Args:
        folder: for its state and its log.
        config: further configs of the application.
    """

    def __init__(self, bootstrap_servers: str, folder: Path, **config: object) -> None:
        folder.mkdir(exist_ok=True)
        self._output, self._log = folder / "output", folder / "log"
        settings = [f"{name.replace('_', '.')}={value}" for name, value in config.items()]
        with self._output.open("wb") as output, self._log.open("wb") as log:
            self._process = subprocess.Popen(
                [
                    *("java", *JVM, "-cp", f"{fetch_jars(artifact='kafka-streams')}/*", str(PROGRAM)),
                    *(bootstrap_servers, str(folder / "state"), *settings),
                ],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=log,
            )

    @property
    def log(self) -> str:
        """What it has logged."""
        return self._log.read_text()

    @property
    def errors(self) -> list[str]:
        """The lines of its log that report an error, and the failures of its threads."""
        lines = [*self.log.splitlines(), *self._output.read_text().splitlines()]
        return [line for line in lines if " ERROR " in line or line.startswith("failed")]

    @property
    def state(self) -> str:
        """Its state, such as RUNNING; empty at first."""
        lines = self._output.read_text().splitlines()
        states = [line.split()[1] for line in lines if line.startswith("state ")]
        return states[-1] if states else ""

    def kill(self) -> None:
        """End it without a farewell to its group."""
        self._process.kill()
        self._process.communicate()

    def stop(self) -> None:
        """End it in good order, or at all."""
        if self._process.poll() is not None:
            return
        try:
            self._process.communicate(b"", timeout=30)
        except subprocess.TimeoutExpired:
            self.kill()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.stop()

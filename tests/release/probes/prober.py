"""Runs commands for the probes, and collects the facts about their outputs."""

import json
import os
import shlex
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from typing import TextIO

from minikafka.cli import main
from tests.release.shapes import Facts, json_shape

__all__ = ["Prober", "as_json", "as_text"]

Reader = Callable[[str], Facts]


class Prober:
    """Collects facts.

    Attributes:
        facts: the facts of each probe, by its name.
    """

    def __init__(self) -> None:
        self.facts: dict[str, Facts] = {}

    def add(self, name: str, facts: Facts) -> None:
        """Store the facts of a probe."""
        assert name not in self.facts, f"two probes have the name {name!r}"
        self.facts[name] = facts

    def command(self, line: str, read: Reader | None = None, *, stdin: str = "", name: str = "") -> None:
        """Run `minikafka LINE` in this process, and store its exit code and the shape of stdout.

        Args:
            name: of the probe, if it is not the command line.
        """
        with _replaced(sys.stdin, stdin), _replaced(sys.stdout, "") as output:
            code = main([word.replace("PYTHON", sys.executable) for word in shlex.split(line)])
            sys.stdout.flush()
            output.seek(0)
            text = output.read()
        facts = {"exit code": code, **(read(text) if read and text else {})}
        self.add(f"minikafka {name or line}", facts)


def as_json(*maps: str) -> Reader:
    """Return a reader for output with one JSON value on each line; see `json_shape` for `maps`."""
    return lambda text: _merged([json.loads(line) for line in text.splitlines()], maps)


def _merged(values: list[object], maps: Collection[str]) -> Facts:
    shape = json_shape(values, [path.replace("$", "$[]", 1) for path in maps])
    return {path.replace("$[]", "$", 1): kind for path, kind in shape.items() if path != "$"}


def as_text(text: str) -> Facts:
    """Return the whole output, for a command whose output is the same in each run."""
    return {"output": text}


@contextmanager
def _replaced(stream: TextIO, text: str) -> Iterator[TextIO]:
    """Put a file behind a standard stream. Commands also use its descriptor directly."""
    sys.stdout.flush()
    saved = os.dup(stream.fileno())
    with tempfile.TemporaryFile("w+", encoding="utf-8") as file:
        file.write(text)
        file.seek(0)
        os.dup2(file.fileno(), stream.fileno())
        try:
            yield file
        finally:
            os.dup2(saved, stream.fileno())
            os.close(saved)

"""Producers with seven libraries that obey lines of text, for the judges.

The arguments are words NAME=VALUE:

- `library`, `servers`, `topic`, and `client_id`, which is empty for the library's default;
- `acks` is 0, 1 or -1, and `idempotent` is 0 or 1;
- `in_flight`, `retries` and `timeout_ms` limit the requests, if the library has such settings;
- `partitioner` is "hash" for the library's own hash of the key, or "manual".

A process reports `ready`, waits for the line `begin`, and reports `client ID`. It then takes the orders
`send NUMBER KEY VALUE PARTITION`, in which the key `-` is none, and does not wait for one write before the next. The
record gets the header `number`. The result is `acked NUMBER PARTITION OFFSET` or `failed NUMBER ERROR`. An unknown offset
is negative. The process exits if its input ends.
"""

import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from tests.support import line_consumers

_FOLDER = Path(__file__).parent
_BUILD = _FOLDER.parents[2] / "build"
_GO_PROGRAM = _BUILD / "go" / "producer"
_GO_LIBRARIES = ("sarama", "kafka-go")
JAVA_SOURCE = _FOLDER / "Producer.java"


def build(libraries: Iterable[str]) -> None:
    """Compile the Go program if one of these libraries needs it, with the versions that the consumers use."""
    if any(name in _GO_LIBRARIES for name in libraries):
        module = Path(line_consumers.__file__).parent
        subprocess.run(["go", "build", "-o", _GO_PROGRAM, *sorted(_FOLDER.glob("*.go"))], cwd=module, check=True)


def command(library: str) -> list[str]:
    """Return the command of a producer, without its settings. The caller compiles and starts that of Java."""
    if library == "kafkajs":
        return ["node", str(_FOLDER / "producer.cjs"), str(_BUILD / "node" / "node_modules" / "kafkajs")]
    if library in _GO_LIBRARIES:
        return [str(_GO_PROGRAM)]
    return [sys.executable, "-m", f"{__name__}.python_producers"]

"""A small log directory that Apache Kafka 4.4.0 wrote; `tests/conformance/kafka_files.py` makes it."""

import json
import os
import tarfile
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

__all__ = ["CLEAN", "RUNNING", "kafka_contents", "kafka_files", "unpack_kafka_data"]

_ARCHIVE = Path(__file__).with_name("kafka-4.4.0.tar.xz")
RUNNING = "running"
"""The directory as it was copied while the broker ran."""
CLEAN = "stopped"
"""The directory after a clean shutdown."""


def unpack_kafka_data(folder: Path) -> None:
    """Write the directories `RUNNING` and `CLEAN` into a folder."""
    for name, modified, content in _entries():
        path = folder / name
        if content is None:
            path.mkdir(parents=True, exist_ok=True)
        else:
            path.write_bytes(content)
            os.utime(path, (modified, modified))


@cache
def _entries() -> list[tuple[str, float, bytes | None]]:
    """Return the name, the time and the content of each file, and of each directory without a content.

    To decompress them takes longer than most tests that need them.
    """
    with tarfile.open(_ARCHIVE) as archive:
        return [
            (member.name, member.mtime, reader and reader.read())
            for member in archive
            for reader in [archive.extractfile(member)]
        ]


@cache
def kafka_files() -> Mapping[str, bytes]:
    """Return the content of each file; the names begin with `RUNNING` or `CLEAN`."""
    return {name.removeprefix("./"): content for name, _, content in _entries() if content is not None}


def kafka_contents() -> Any:
    """Return the records and offsets that clients found while the broker ran."""
    return json.loads(kafka_files()["contents.json"])

"""Runs of `commit_app.py` in processes of their own, to be measured and killed."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from itertools import count
from pathlib import Path
from typing import Any

from minikafka.bench.commit_app import NEXT

__all__ = ["CommitRuns"]

TIMEOUT_S = 60.0
APPLICATION = "minikafka.bench.commit_app"


class CommitRuns:
    """Starts the application on one topic, each time in a group of its own.

    Args:
        folder: for the files in which the applications note their progress.

    Raises:
        RuntimeError: an application failed; the message has the end of its output.
    """

    def __init__(self, client: str, bootstrap: str, topic: str, folder: Path) -> None:
        self._client, self._bootstrap, self._topic = client, bootstrap, topic
        self._folder = folder
        self._numbers = count()

    def new_group(self) -> str:
        """Return the name of a new group."""
        return f"{self._topic}-{next(self._numbers)}"

    def start(self, group: str, strategy: str, *options: str) -> subprocess.Popen[str]:
        """Start the application."""
        file = self._folder / group
        file.write_bytes(NEXT.pack(-1))
        arguments = (self._client, self._bootstrap, self._topic, group, strategy, str(file))
        return subprocess.Popen(
            [sys.executable, "-m", APPLICATION, *arguments, *options],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def finish(self, group: str, strategy: str, *options: str) -> dict[str, Any]:
        """Run the application until it ends by itself; return its report."""
        with self.start(group, strategy, *options) as app:
            out, error = app.communicate(timeout=2 * TIMEOUT_S)
        if app.returncode != 0 or not out:
            raise RuntimeError(f"{self._client}, {strategy}: {error[-500:]}")
        report: dict[str, Any] = json.loads(out)
        return report

    def next_offset(self, group: str) -> int:
        """Return the offset after the last record that the group's application has processed."""
        return int(NEXT.unpack((self._folder / group).read_bytes())[0])

    def wait_for(self, app: subprocess.Popen[str], group: str, offset: int) -> None:
        """Wait until the application has processed the records below an offset."""
        deadline = time.monotonic() + TIMEOUT_S
        while self.next_offset(group) < offset:
            if app.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"the consumer of {group} did not reach offset {offset}")
            time.sleep(0.0005)

    @staticmethod
    def kill(app: subprocess.Popen[str]) -> None:
        """Kill the application."""
        app.kill()
        app.communicate()

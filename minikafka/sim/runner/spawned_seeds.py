"""A seed in a new Python process, for systems without `fork`.

The process imports the target and runs one seed, so every seed starts from the same state. Its
standard input has one line, `[order, asked]`, with the two messages that `worker.py` describes. Its
standard output has the answer and then the report. If its standard input is closed, the process
ends, so it does not survive the runner. Output of the target goes to standard error.
"""

import faulthandler
import json
import os
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from minikafka import system
from minikafka.sim.runner.job import Report
from minikafka.sim.runner.worker import (
    OnProgress,
    build_crash_report,
    build_timeout_report,
    kill_timeout_s,
    load_job_and_reply,
    run_seed_and_exit,
    take_progress,
)


class SpawnedSeed:
    """The process of one seed, and a thread that reads its output.

    Args:
        on_progress: called in that thread.
        on_end: called in that thread when the process has ended.

    Attributes:
        answer: the line about the import of the target; empty if the process ended before it.
    """

    def __init__(
        self,
        job_request: dict[str, Any],
        seed_request: dict[str, Any],
        on_progress: OnProgress,
        on_end: Callable[[SpawnedSeed], object],
    ) -> None:
        self.answer = b""
        self._output = bytearray()
        self._on_progress = on_progress
        self._seed: int = seed_request["seed"]
        self._is_late = False
        self._process = subprocess.Popen(
            [sys.executable, "-P", "-m", __name__],  # -P: not from the current directory
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=2,
            env=job_request["environment"],
            **system.detached_popen_options(),
        )
        self._reader = threading.Thread(
            target=self._send_job_and_read_output, args=(job_request, seed_request, on_end), daemon=True
        )
        self._reader.start()

    def _send_job_and_read_output(
        self, job_request: dict[str, Any], seed_request: dict[str, Any], on_end: Callable[[SpawnedSeed], object]
    ) -> None:
        process = self._process
        assert process.stdin is not None and process.stdout is not None
        limit = threading.Timer(kill_timeout_s(seed_request["processor_limit_s"]), self._kill_on_timeout)
        limit.daemon = True
        try:
            with suppress(OSError):  # the process has ended
                process.stdin.write(json.dumps([job_request, seed_request]).encode() + b"\n")
                process.stdin.flush()
            # Python's start may print lines of its own, for example from `sitecustomize`.
            self.answer = next((line for line in process.stdout if line[:1] == b"{"), b"")
            limit.start()
            for line in process.stdout:
                self._output += line
                for text in take_progress(self._output):
                    self._on_progress(self._seed, text)
            process.wait()
        finally:
            limit.cancel()
            on_end(self)

    def _kill_on_timeout(self) -> None:
        self._is_late = True
        self._process.kill()

    def close(self) -> int:
        """Kill the process if it still runs; return its exit code."""
        self._process.kill()
        self._reader.join()
        with suppress(OSError), self._process:  # closes the pipes
            pass
        return self._process.wait()

    def report(self) -> Report:
        """Return the report of a process that has ended."""
        with suppress(ValueError):
            return Report.from_dict(json.loads(self._output.strip().rpartition(b"\n")[2]))
        return build_timeout_report(self._seed) if self._is_late else build_crash_report(self._seed, self.close())


def main() -> None:
    """Run the seed that standard input names."""
    faulthandler.enable()
    lines, reports = open(os.dup(0), "rb"), open(os.dup(1), "wb")  # noqa: SIM115 - until the exit
    with open(os.devnull, "rb") as nothing:
        os.dup2(nothing.fileno(), 0)
    os.dup2(2, 1)
    line = lines.readline()
    if not line.endswith(b"\n"):
        return  # the runner has ended
    order, asked = json.loads(line)

    def exit_when_runner_exits() -> None:
        os.read(lines.fileno(), 1)
        os._exit(1)

    def send_to_runner(data: bytes) -> None:
        reports.write(data)
        reports.flush()

    threading.Thread(target=exit_when_runner_exits, daemon=True).start()
    job = load_job_and_reply(order, send_to_runner)
    if job is not None:
        run_seed_and_exit(job, send_to_runner, **asked)
    sys.stdout.flush()
    os._exit(0)  # Windows cannot close a pipe from which a thread reads


if __name__ == "__main__":
    main()

"""Runs of real programs whose right verdict is known, stored so that the judge can be tested quickly.

`python -m tests.support.recorded_checks [NAME ...]` records them again. The expected findings come
from the source of each program, and are never recorded.
"""

import asyncio
import re
import sys
from typing import Any, NamedTuple
from unittest.mock import patch

import msgspec
from msgspec.structs import replace

from minikafka.check import program_check
from minikafka.check.check_options import CheckOptions, read_options
from minikafka.check.judging.verdict import Progress
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.program_check import ProgramCheck
from minikafka.system import join_shell_command
from tests.house.tree import ROOT

__all__ = ["CHECKS", "options_of", "recorded_runs"]

FOLDER = ROOT / "tests" / "unit" / "check" / "judging" / "recorded"
ROWS = "import sqlite3, sys; [print(*r) for r in sqlite3.connect(sys.argv[1]).execute('select * from payments')]"
SQLITE = {"results": join_shell_command([sys.executable, "-c", ROWS]) + " {dir}/db"}
HTTP = {"results": "http", "env": "URL={http}"}


class KnownCheck(NamedTuple):
    """A program with one fault, the names of the causes that it must get, and a line of the story."""

    program: str
    options: dict[str, Any]
    causes: set[str]
    line: str = ""


CHECKS = {
    "commit-first": KnownCheck("commit-first", {"fault": "kill"}, {"COMMITTED_EARLY"}, "killed"),
    "auto-commit": KnownCheck("auto-commit", {"fault": "kill", "seed": 3}, {"COMMITTED_EARLY"}, "hold all writes"),
    "no-flush": KnownCheck("no-flush", {"fault": "stop"}, {"NOT_FLUSHED"}, "SIGTERM"),
    "no-idempotence": KnownCheck("no-idempotence", {"fault": "lose-response"}, {"RETRY"}, "was lost"),
    "read-uncommitted": KnownCheck("read-uncommitted", {"fault": "abort-input"}, {"READ_ABORTED"}, "aborted"),
    "commit-last": KnownCheck("none", {"fault": "kill", "seed": 1}, {"COMMIT_LATE"}, "killed"),
    "refused-commit": KnownCheck("stores", {**SQLITE, "fault": "refuse-commit"}, set()),
    "locked-and-ended": KnownCheck("stores", {**SQLITE, "fault": "store-down"}, set()),
    "locked-and-ignored": KnownCheck(
        "ignores_errors", {**SQLITE, "fault": "store-down"}, {"ERROR_SWALLOWED"}, "was locked"
    ),
    "commit-without-waiting": KnownCheck(
        "commits_without_waiting", {**SQLITE, "fault": "kill", "seed": 2}, {"COMMITTED_EARLY"}, "hold all writes"
    ),
    "marked-first": KnownCheck("marks_first", {"fault": "kill", "seed": 3, "late": 1}, {"SAVED_ONLY"}, "unfinished"),
    "slow-result-in-order": KnownCheck("posts", {**HTTP, "fault": "slow-result"}, set()),
    "slow-result-overtaken": KnownCheck(
        "posts_in_threads", {**HTTP, "fault": "slow-result", "at_least_once": True}, {"HIGHEST_OFFSET"}, "one write"
    ),
    "unconfirmed-write": KnownCheck("posts", {**HTTP, "fault": "store-cut"}, {"COMMIT_LATE"}, "response was lost"),
    "set-aside": KnownCheck("sets_aside", {"fault": "refuse"}, {"SET_ASIDE"}, "on to parked"),
    "dead-letter": KnownCheck("sets_aside", {"fault": "refuse", "dead_letters": "parked"}, set()),
    "retry-topic": KnownCheck("retries", {"fault": "refuse"}, {"LOST_ON_THE_WAY"}, "on to orders-retry"),
    "total-in-memory": KnownCheck("counts_in_memory", {"fault": "kill"}, {"STATE_LOST"}, "killed"),
}


def options_of(name: str) -> CheckOptions:
    """Return the options of a known check."""
    check = CHECKS[name]
    is_service = "-" not in check.program and check.program != "none"
    file = ROOT / "tests" / "support" / f"{'service' if is_service else 'program'}_with_mistake.py"
    given = {"topic": "orders:1", "records": 10, "seed": 0, "jobs": 1, "env": "DATABASE={dir}/db"}
    program = [sys.executable, str(file), check.program]
    return read_options(None, {**given, **check.options, "program": program})


def recorded_runs(name: str) -> tuple[ObservedRun, ObservedRun]:
    """Return the run without faults, and the run with the fault."""
    text = (FOLDER / f"{name}.json").read_bytes()
    return msgspec.json.decode(text, type=tuple[ObservedRun, ObservedRun])


def record(name: str) -> None:
    """Run a known check, and store its runs with one step on each line."""
    check = ProgramCheck(options_of(name), Progress(), asyncio.run)
    with patch.object(
        program_check, "compare_run_with_baseline", wraps=program_check.compare_run_with_baseline
    ) as judge:
        check.run()
    faulty = judge.call_args.args[0]
    faulty.episodes[0].output = []
    runs = [
        replace(run, output=[], steps=[s._replace(at_s=round(s.at_s, 6)) for s in run.steps])
        for run in (check._first, faulty)
    ]
    text = re.sub(rb"(?<=[]}],)(?=\[\d|\{)", b"\n", msgspec.json.encode(runs))
    (FOLDER / f"{name}.json").write_bytes(text + b"\n")


if __name__ == "__main__":
    for each in sys.argv[1:] or CHECKS:
        record(each)

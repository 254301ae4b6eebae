"""Runs a failed seed again in a second process, before the failure is reported.

If the second run differs, something other than the seed has influenced the runs. The first
difference of the two traces is then the first symptom.
"""

import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from minikafka.sim.engine.trace import first_difference
from minikafka.sim.runner.job import Job, Report, read_trace
from minikafka.sim.runner.seed_runner import run_seeds
lazy from minikafka.sim.runner.timeline import format_timeline


@dataclass(frozen=True)
class Replay:
    """The result of running a seed again.

    Args:
        report: the report of the second run with its timeline, or of the first if there was no
            second.
        identical: True if both runs were equal, byte for byte; None if the seed ran in this
            process. False also if the first run took too long to be repeated.
        difference: the first difference of the runs, or another remark.
        timeline: the last events of the second run, and the state at its end, if asked for.
    """

    report: Report
    identical: bool | None
    difference: str = ""
    timeline: str = ""

    def describe_outcome(self) -> str:
        """Return the result as a sentence."""
        if self.identical is None:
            return not_replayed_message()
        if self.identical:
            return "replayed: identical"
        return f"replayed: NOT the same run\n{self.difference}"


def replay_failed_seed(job: Job, failed: Report, *, timeline_lines: int = 0) -> Replay:
    """Run a seed again in another process, and compare.

    Args:
        timeline_lines: number of events to return as text.
    """
    if "wall-clock" in failed.violations:
        # A second run would also exceed the time limit.
        return Replay(failed, identical=False, difference="not tried: it would take as long")
    with tempfile.TemporaryDirectory() as folder:
        second_trace, third_trace = Path(folder, "second"), Path(folder, "third")
        second = _run_once(job, failed.seed, second_trace)
        shown = second if second.text else failed
        events = format_last_events(second, second_trace, timeline_lines)
        if (second.hash, second.verdict) == (failed.hash, failed.verdict):
            return Replay(shown, identical=True, timeline=events)
        third = _run_once(job, failed.seed, third_trace)
        where = _describe_trace_difference(second_trace, third_trace)
    heads = [
        f"  {name}: {report.verdict} hash={report.hash or 'none'}"
        for name, report in (("first", failed), ("second", second), ("third", third))
    ]
    return Replay(shown, identical=False, difference="\n".join([*heads, where]), timeline=events)


def hash_seed_warning() -> str:
    """Return why a run in this process may differ from a worker's; empty if it cannot.

    Clients store names in sets, whose order depends on PYTHONHASHSEED.
    """
    if not sys.flags.hash_randomization:
        return ""
    return "string hashes are salted here, PYTHONHASHSEED=0 makes it the run of a worker"


def not_replayed_message() -> str:
    """Return a remark on a run in this process that was not repeated."""
    why = hash_seed_warning()
    return "not replayed: it ran in this process" + (f"; {why}" if why else "")


def _run_once(job: Job, seed: int, trace_file: Path) -> Report:
    (report,) = run_seeds(job, [seed], jobs=1, trace_file=str(trace_file))
    return report


def format_last_events(report: Report, trace_file: Path, lines: int) -> str:
    """Return the last events of a trace and the state at its end, as text."""
    if not lines or not trace_file.exists():
        return ""
    parts = [format_timeline(read_trace(str(trace_file)), last=lines), report.details]
    return "\n\n".join(filter(None, parts))


def _describe_trace_difference(one: Path, other: Path) -> str:
    if not one.exists() or not other.exists():
        return "one of the two replays left no trace"
    difference = first_difference(read_trace(str(one)), read_trace(str(other)))
    if difference is None:
        # Keeping a trace allocates memory, which affects code that orders objects by address.
        return "the two replays, which keep a trace, were the same: the first run was not"
    index, left, right = difference
    return f"the two replays part at event {index}:\n  {left}\n  {right}"

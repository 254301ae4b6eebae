"""Finds the records that get neither a result nor a commit without faults, and tests whether they only wait.

A filter need not commit a record that it skips, and a batch may be incomplete. Both move on when more input
arrives, so the check repeats the run with further records behind the stalled ones. These include records that are
known to have a result, because a filter may reject everything else that the partition gets.
"""

from collections.abc import Iterable, Sequence
from itertools import cycle
from typing import TypeAlias

from msgspec.structs import replace

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.input.input_records import CheckInput
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.core.base.words import format_count, format_list
from minikafka.harness.record_reader import InputRecord

_Partition: TypeAlias = tuple[str, int]
_PARTITIONS_SHOWN_MAX = 3
_FIXES = (
    "If the application hangs or leaves out a partition, correct that. If it skips these records on purpose, let it "
    "commit them. If it is meant to read fewer topics or partitions, name them with --topic NAME:PARTITIONS"
)


def find_stalled_records(baseline: Baseline, run: ObservedRun) -> list[str]:
    """Return the records that the application had not finished at the end of a run.

    A record that it has received counts only if it commits, and handles other records of that topic. Otherwise the
    record may be a row of a table that the application reads again at each start.
    """
    topics = {run.inputs[name].topic for name in _handled_records(baseline, run)} if run.usage.commits else ()
    received = {step.position[:2] for step in run.steps if step.kind == "received" and step.position}
    finished = _finished_records(baseline, run)
    return [
        name
        for name, position in run.inputs.items()
        if name not in finished and (position.topic in topics or (received and position[:2] not in received))
    ]


def _records_with_results(baseline: Baseline, run: ObservedRun) -> set[str]:
    results = [*baseline.select_results_to_compare(run.results), *baseline.dead_letters(run.results)]
    return baseline.record_ids_in(results) & run.inputs.keys()


def _finished_records(baseline: Baseline, run: ObservedRun) -> set[str]:
    """Return the records that a commit or a result has reached, and the requests."""
    reached = [run.inputs[name] for name in _records_with_results(baseline, run)]
    commits = (step.position for step in run.steps if step.kind == "committed" and step.position)
    reached += [commit._replace(offset=commit.offset - 1) for commit in commits]
    ends = {position[:2]: position.offset for position in sorted(reached)}
    return {name for name, at in run.inputs.items() if at.partition < 0 or at.offset <= ends.get(at[:2], -1)}


def _handled_records(baseline: Baseline, run: ObservedRun) -> set[str]:
    """Return the records that are known to move the application on. Without ids, only commits show that."""
    return (_records_with_results if baseline.compare == "ids" else _finished_records)(baseline, run)


class StallProbe:
    """Chooses the input of further runs without faults, until they explain all stalled records.

    Args:
        first: the run that got the records of `check_input` in their order.
    """

    def __init__(self, baseline: Baseline, first: ObservedRun, check_input: CheckInput) -> None:
        self._baseline = baseline
        self._first = first
        self._input = check_input
        self._handled = _handled_records(baseline, first)
        self._has_skipped = bool(_finished_records(baseline, first) - _records_with_results(baseline, first))
        self._stalled: dict[_Partition, list[str]] = {}
        for name in find_stalled_records(baseline, first):
            self._stalled.setdefault(first.inputs[name][:2], []).append(name)
        self._targets = sorted(self._stalled)

    def next_input(self) -> CheckInput | None:
        """Return the input of the next run, or None if no stalled record is left."""
        if not self._targets:
            return None
        positions = self._first.inputs
        records = [
            replace(record, partition=positions[record.name].partition)
            for record in self._input.records
            if record.name in positions
        ]
        further: list[InputRecord] = []
        for topic in dict.fromkeys(topic for topic, _ in self._targets):
            further += self._further_records(topic, records)
        moved = {record.name for record in further}
        return replace(self._input, records=[*(r for r in records if r.name not in moved), *further], spare=[])

    def _further_records(self, topic: str, records: Sequence[InputRecord]) -> list[InputRecord]:
        """Return handled and spare records for the target partitions of a topic, enough to fill any batch seen."""
        partitions = [partition for name, partition in self._targets if name == topic]
        spare = [record for record in self._input.spare if record.topic == topic]
        handled = [record for record in records if record.topic == topic and record.name in self._handled]
        handled.sort(key=lambda record: record.partition in partitions)
        count = max(len(partitions), len(handled) - len(spare))
        return [replace(r, partition=partition) for r, partition in zip([*handled[-count:], *spare], cycle(partitions))]

    def judge(self, run: ObservedRun) -> None:
        """Take note of the run with the last `next_input`.

        Raises:
            CheckImpossible: a partition has stalled although it got all further records.
        """
        finished = _finished_records(self._baseline, run)
        self._has_skipped |= bool(finished - _records_with_results(self._baseline, run))
        # A filter that remembers keys may accept a stalled record in place of one that was moved, and no further one.
        # Without spare records, all handled ones are moved, so it may have no occasion to show that it skips.
        has_moved_on = any if self._has_skipped or not self._input.spare else all
        left = {at: names for at, names in self._stalled.items() if not has_moved_on(n in finished for n in names)}
        has_progressed = len(left) < len(self._stalled)
        self._stalled = left
        if len(self._targets) == 1 and self._targets[0] in left:
            raise CheckImpossible(f"{self._describe_stall()}, although further input arrived. {_FIXES}", run.output)
        self._targets = sorted(left) if has_progressed else [min(left)]

    def judge_failure(self, error: CheckImpossible) -> None:
        """Go on without the spare records, which the application may not know.

        Raises:
            CheckImpossible: the run has failed without them.
        """
        if not self._input.spare:
            problem = f"{self._describe_stall()}. A run with further input failed: {error}"
            raise CheckImpossible(problem, error.output) from error
        self._input = replace(self._input, spare=[])

    def _describe_stall(self) -> str:
        names = [*names for names in self._stalled.values()]
        return (
            f"there is no verdict, because {len(names)} of {format_count(len(self._first.inputs), 'record')} stalled "
            f"even without faults: {_format_partitions(self._stalled)} got neither a result nor a commit from "
            f"{names[0]} on"
        )


def _format_partitions(partitions: Iterable[_Partition]) -> str:
    names = [f"{topic}-{partition}" for topic, partition in sorted(partitions)]
    more = names[_PARTITIONS_SHOWN_MAX:]
    return format_list(
        [*names[:_PARTITIONS_SHOWN_MAX], *([format_count(len(more), "other partition")] if more else [])]
    )

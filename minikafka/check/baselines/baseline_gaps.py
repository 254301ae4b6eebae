"""Finds the records that have a result in one run without faults, and none in another.

A filter drops the same records in each run, so such a record must never become part of the baseline.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.row_keys import input_fields
from minikafka.check.check_impossible import ResultsVary
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.result_fields import KEY
from minikafka.core.base.words import format_count
from minikafka.harness.record_reader import InputRecord


class Gap(NamedTuple):
    """A finished record that lacks a result, although another run has one.

    Args:
        run: the index of the run without the result.
        sink: where the other run has the result.
    """

    run: int
    record: str
    sink: str


class RunGaps:
    """The gaps of some runs without faults.

    Args:
        records: the input, whose fields show which records can replace each other's results.

    Attributes:
        gaps: in order of the runs and their records.
    """

    def __init__(self, baseline: Baseline, runs: Sequence[ObservedRun], records: Sequence[InputRecord]) -> None:
        self._baseline = baseline
        self._runs = runs
        self._sinks = [_sinks_with_results(baseline, run) for run in runs]
        self._positions = {name: position for run in runs for name, position in run.inputs.items()}
        self.gaps = [*self._find_gaps(index) for index in range(len(runs))]
        self._fields = {record.name: input_fields(record) for record in records} if self.gaps else {}
        self.gaps = self._without_replaced_results(self.gaps)

    def _find_gaps(self, index: int) -> Iterator[Gap]:
        run, own = self._runs[index], self._sinks[index]
        # Whether a record reaches a further sink may depend on time or order, unless that sink gets every record.
        for_all = {*set.intersection(*other.values()) for other in self._sinks if other}
        dead_lettered = self._baseline.record_ids_in(self._baseline.dead_letters(run.results))
        for name in _finished_records(run, own):
            has = own.get(name, set())
            fuller = [other[name] for other in self._sinks if has < other.get(name, set())]
            missing = {sink for sinks in fuller for sink in sinks - has if not has or sink in for_all}
            if missing and name not in dead_lettered:
                yield Gap(index, name, min(missing))

    def _without_replaced_results(self, gaps: list[Gap]) -> list[Gap]:
        """Drop the gaps of a program that keeps one result for each key, if another record has that result."""
        if self._baseline.row_keys:
            keys = {name: key.partition(" ")[2] for name, key in self._baseline.row_keys.items()}
            # These runs read each row in time, unless a record of another partition overwrites it.
            return [gap for gap in gaps if all(self._is_in_partition_of(gap, r) for r in self._rivals(gap, keys))]
        for field in next(iter(self._fields.values()), ()):
            keys = self._values_of(field)
            if all(len({keys.get(name) for name in sinks}) == len(sinks) for sinks in self._sinks):
                gaps = [gap for gap in gaps if not self._is_superseded(gap, keys)]
        return gaps

    def _values_of(self, field: str) -> dict[str, str]:
        return {name: fields[field] for name, fields in self._fields.items() if field in fields}

    def _rivals(self, gap: Gap, keys: Mapping[str, str]) -> Iterator[str]:
        """Yield the other records with the same key that have a result in the run of a gap."""
        key = keys.get(gap.record)
        return (name for name in self._sinks[gap.run] if name != gap.record and key and keys.get(name) == key)

    def _is_in_partition_of(self, gap: Gap, record: str) -> bool:
        return self._positions[record][:2] == self._positions[gap.record][:2]

    def _is_superseded(self, gap: Gap, keys: Mapping[str, str]) -> bool:
        """Return True if a record with the same key has a result, and may have come later."""
        return any(
            not self._is_in_partition_of(gap, name) or self._positions[name] > self._positions[gap.record]
            for name in self._rivals(gap, keys)
        )

    def is_at_end_of_work(self, gap: Gap) -> bool:
        """Return True if the result was still on its way, for all that the run shows."""
        results = self._runs[gap.run].results
        if gap.record in self._baseline.record_ids_in(
            r for r in results if r.sink in self._baseline.intermediate_topics
        ):
            return True
        return not any(
            self._is_in_partition_of(gap, name) and self._positions[name] > self._positions[gap.record]
            for name, sinks in self._sinks[gap.run].items()
            if gap.sink in sinks
        )

    @property
    def looks_merged(self) -> bool:
        """True if a later record with the same Kafka key has a result for each gap."""
        keys = {name: key for name, key in self._values_of(KEY).items() if key != repr(None)}
        return all(self._is_superseded(gap, keys) for gap in self.gaps)

    def build_error(self, explanation: str = "") -> ResultsVary:
        """Return the error that says why there is no verdict."""
        count = len({gap.record for gap in self.gaps})
        first = self.gaps[0]
        explanation = explanation or (
            "If the program keeps only the last record of each key in a batch, add --compare last"
            if self.looks_merged
            else "If the program samples at random, make it choose by the record's content or keep every record "
            "for the check"
        )
        return ResultsVary(
            f"there is no verdict, because {format_count(count, 'record')}, such as {first.record}, had a result in one "
            f"run without faults and none in another, although the program had moved on. {explanation}. "
            "Otherwise, it loses records even without a fault",
            self._runs[first.run].output,
        )


def refuse_gaps(baseline: Baseline, runs: Sequence[ObservedRun], records: Sequence[InputRecord]) -> None:
    """Refuse runs without faults that disagree on whether a finished record has a result.

    Raises:
        ResultsVary: they disagree.
    """
    if baseline.compare == "ids" and (found := RunGaps(baseline, runs, records)).gaps:
        raise found.build_error()


def _sinks_with_results(baseline: Baseline, run: ObservedRun) -> dict[str, set[str]]:
    """Return the sinks in which each input record has a result. Records without any are left out."""
    by_record = baseline.group_by_record(run.results)
    return {name: set(by_sink) for name, by_sink in by_record.items() if name in run.inputs}


def _finished_records(run: ObservedRun, with_results: Mapping[str, object]) -> Iterator[str]:
    """Yield the records that the program has committed or accepted.

    A program that never commits has finished the records before its last result in each partition.
    """
    commits = [step.position for step in run.steps if step.kind == "committed" and step.position]
    ends: dict[tuple[str, int], Position] = {}
    for position in commits or map(run.inputs.__getitem__, with_results):
        ends[position[:2]] = max(position, ends.get(position[:2], position))
    for name, position in run.inputs.items():
        if position.partition < 0 or position < ends.get(position[:2], position):
            yield name

"""The steps of a run by record, kind and partition, and the questions that several parts of the judge ask of them."""

from collections import defaultdict
from collections.abc import Iterable
from math import inf

from minikafka.advice.cure import Setting
from minikafka.check.observation.application_run import ApplicationRun, Position, RunStep

OF_RESULT = ("sent", "acknowledged", "refused", "unconfirmed")
_ENDS = ("killed", "stopped")


class StepIndex:
    """The steps of a run, each list oldest first.

    Attributes:
        by_record: the steps of each record, without the writes that have no part in its anomaly.
        exits: the ends of the application's processes.
    """

    def __init__(self, run: ApplicationRun) -> None:
        self._run = run
        self.by_record: dict[str, list[RunStep]] = defaultdict(list)
        self.by_kind: dict[str, list[RunStep]] = defaultdict(list)
        self._by_partition: dict[tuple[str, str, int], list[RunStep]] = defaultdict(list)
        for step in run.steps:
            self.by_kind[step.kind].append(step)
            for record in step.records:
                if step.kind not in OF_RESULT or step.number not in run.other_writes.get(record, ()):
                    self.by_record[record].append(step)
            if step.position is not None:
                self._by_partition[step.kind, *step.position[:2]].append(step)
        self.exits = [step for step in run.steps if step.kind in _ENDS]
        self._transaction_ends = [s for s in run.steps if s.kind in _ENDS or s.kind.startswith("transaction-")]
        self.record_at = {position: record for record, position in run.inputs.items()}

    def of_record(self, record: str, kind: str) -> list[RunStep]:
        """Return the steps of a kind that concern a record."""
        return [step for step in self.by_record[record] if step.kind == kind]

    def in_partition(self, position: Position, kind: str) -> list[RunStep]:
        """Return the steps of a kind in the partition of a position."""
        return self._by_partition[kind, *position[:2]]

    def process_start_s(self, step: RunStep) -> float:
        """Return the start time of the process that made a step."""
        starts = steps_between(self.by_kind["started"], 0, step.at_s)
        return starts[-1].at_s if starts else 0.0

    def exit_after(self, step: RunStep) -> RunStep | None:
        """Return the exit of the process that made a step, or None if it kept running."""
        return next(iter(steps_between(self.exits, step.at_s)), None)

    def commit_past(self, record: str) -> RunStep | None:
        """Return the first commit that covers a record."""
        position = self._run.inputs[record]
        commits = self.in_partition(position, "committed")
        return next((commit for commit in commits if offset_of(commit) > position.offset), None)

    def last_record_of_commit(self, commit: RunStep) -> str:
        """Return the last record that a commit covers; empty if it is not judged."""
        assert commit.position is not None
        return self.record_at.get(commit.position._replace(offset=commit.position.offset - 1), "")

    def transaction_end_after(self, write: RunStep) -> RunStep | None:
        """Return the commit, abort or exit that ended the transaction of a write."""
        return next(iter(steps_between(self._transaction_ends, write.at_s)), None)

    def is_transaction_committed(self, write: RunStep) -> bool:
        """Return True if the transaction of a write was committed."""
        end = self.transaction_end_after(write)
        return end is not None and end.kind == "transaction-committed"

    def abort_since_delivery(self, record: str) -> RunStep | None:
        """Return an abort after which the same process went on without getting or writing the record again."""
        commit = self.commit_past(record)
        until_s = inf if commit is None else commit.at_s
        received = steps_between(self.of_record(record, "received"), 0, until_s)
        # The last commit of a process can have the same time as its exit.
        if not received or any(received[-1].at_s <= end.at_s < until_s for end in self.exits):
            return None
        last = max([received[-1], *steps_between(self.of_record(record, "sent"), 0, until_s)], key=lambda s: s.at_s)
        return next(iter(steps_between(self.by_kind["transaction-aborted"], last.at_s, until_s)), None)

    def has_offsets_outside_transaction(self, record: str) -> bool:
        """Return True if the application writes a record's results in transactions, and commits offsets without one."""
        usage = self._run.usage
        has_plain_commits = usage.settings.get(Setting.OFFSETS_IN_TRANSACTION) is False
        return has_plain_commits and self._run.sinks.get(record) in usage.transactional_topics


def offset_of(step: RunStep) -> int:
    """Return the offset of a step that has one."""
    assert step.position is not None
    return step.position.offset


def steps_between(steps: Iterable[RunStep], since_s: float, until_s: float = inf) -> list[RunStep]:
    """Return the steps between two times, including those at these times."""
    return [step for step in steps if since_s <= step.at_s <= until_s]


def has_step_beyond(steps: Iterable[RunStep], position: Position) -> bool:
    """Return True if any step has a higher offset than the position."""
    return any(offset_of(step) > position.offset for step in steps)

"""Finds the records that an application lost, repeated, reordered or never reached, and the cause.

Pure logic over an `ApplicationRun`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.application_run import ApplicationRun, Position, RunStep

_WORK = ("received", "sent", "acknowledged", "refused", "committed")
_EARLY = (
    AnomalyCause.COMMIT_FIRST,
    AnomalyCause.AUTO_COMMIT,
    AnomalyCause.HIGHEST_OFFSET,
    AnomalyCause.COMMIT_AT_END,
    AnomalyCause.NOT_FLUSHED,
    AnomalyCause.NOT_AWAITED,
)
"""Kinds of an early commit that only the calls of the application can tell apart."""
_ANSWERS = ("acknowledged", "refused", "unconfirmed")
_OUT_OF_SEQUENCE = "outofordersequence"


class ApplicationAnomaly(NamedTuple):
    """One record with an anomaly.

    Args:
        name: `lost`, `duplicated`, `reordered`, `aborted-read` or `stuck`.
        record: name of the input record.
        commit: the commit after which the record was not delivered again.
        other: a step of another record that shows the cause.
    """

    name: str
    record: str
    cause: AnomalyCause
    commit: RunStep | None = None
    other: RunStep | None = None


def application_anomalies(run: ApplicationRun) -> list[ApplicationAnomaly]:
    """Return the anomalies of a run, in order of the input records."""
    known = _Known(run)
    found = []
    for record in run.inputs:
        expected = run.expected.get(record, 1)
        stored = len(run.outputs.get(record, ()))
        if record in run.aborted:
            if stored:
                found.append(
                    ApplicationAnomaly("aborted-read", record, AnomalyCause.READ_ABORTED)
                )
        elif stored < expected:
            found.append(known.missing(record))
        elif stored > expected > 0:
            found.append(ApplicationAnomaly("duplicated", record, known.why_repeated(record)))
    return found + list(known.reordered())


class _Known:
    """A run with its steps by record and by partition."""

    def __init__(self, run: ApplicationRun) -> None:
        self._run = run
        self._of_record: dict[str, list[RunStep]] = defaultdict(list)
        self._of_kind: dict[str, list[RunStep]] = defaultdict(list)
        self._of_partition: dict[tuple[str, str, int], list[RunStep]] = defaultdict(list)
        for step in run.steps:
            self._of_kind[step.kind].append(step)
            for record in step.records:
                self._of_record[record].append(step)
            if step.position is not None:
                self._of_partition[step.kind, *step.position[:2]].append(step)
        self._ended = [step for step in run.steps if step.kind in ("killed", "stopped")]
        self._answers = {step.number: step for step in run.steps if step.kind in _ANSWERS}
        self._at = {position: record for record, position in run.inputs.items()}

    def _steps(self, record: str, kind: str) -> list[RunStep]:
        return [step for step in self._of_record[record] if step.kind == kind]

    def _beside(self, position: Position, kind: str) -> list[RunStep]:
        """Return the steps of a kind in the partition of a position."""
        return self._of_partition[kind, *position[:2]]

    def missing(self, record: str) -> ApplicationAnomaly:
        """Return why a record has too few results."""
        position = self._run.inputs[record]
        if (known := self._why_unfinished(record)) is not None:
            usage = self._run.usage
            commits = self._beside(position, "committed")
            is_open = all(_offset(each) <= position.offset for each in commits)
            is_open &= usage.commits > 0 and usage.commit_s is None  # a timer may yet commit
            is_stuck = is_open and known is AnomalyCause.SET_ASIDE
            return ApplicationAnomaly("stuck" if is_stuck else "lost", record, known)
        for commit in self._beside(position, "committed"):
            if _offset(commit) > position.offset:
                cause = self._why_lost(record, commit)
                if not self._run.usage.sees_calls:
                    cause = self._as_brokers_see(record, commit, cause)
                other = None
                if cause is AnomalyCause.SEQUENCE_GAP:
                    other = self._fault_before(self._steps(record, "refused")[0])
                if cause is AnomalyCause.SKIPPED_AFTER_ERROR:
                    other = self._refusal_before(record, commit)
                if cause in (AnomalyCause.HIGHEST_OFFSET, AnomalyCause.WRONG_OFFSET):
                    other = self._committed_for(
                        commit, same=cause is AnomalyCause.HIGHEST_OFFSET
                    )
                return ApplicationAnomaly("lost", record, cause, commit, other)
        if self._is_passed(record, position):
            cause = self._why_skipped(record, position, 0.0, inf)
            return ApplicationAnomaly("lost", record, cause)
        if self._went_past(position):
            is_vanished = bool(self._steps(record, "acknowledged"))
            cause = AnomalyCause.RESULT_VANISHED if is_vanished else AnomalyCause.WENT_ON
            return ApplicationAnomaly("lost", record, cause)
        # A refusal is the likely reason why the application does nothing more.
        work = [step for step in self._run.steps if step.kind in _WORK]
        last = next(reversed([step for step in work if step.kind == "refused"] or work), None)
        return ApplicationAnomaly("stuck", record, AnomalyCause.NOT_REACHED, other=last)

    def _why_unfinished(self, record: str) -> AnomalyCause | None:
        """Return the cause of a loss that the offsets of the input do not explain."""
        is_request = self._run.inputs[record].partition < 0
        if self._steps(record, "acknowledged"):
            return AnomalyCause.RESULT_VANISHED if is_request else None
        if forwarded := self._steps(record, "forwarded"):
            assert forwarded[-1].position is not None
            is_read = forwarded[-1].position.topic in self._run.usage.fetched
            return AnomalyCause.LOST_ON_THE_WAY if is_read else AnomalyCause.SET_ASIDE
        if self._steps(record, "saved") and not self._steps(record, "refused"):
            return AnomalyCause.SAVED_ONLY
        return AnomalyCause.ANSWERED_EARLY if is_request else None

    def _went_past(self, position: Position) -> bool:
        """Return True if a program that never commits has a result for a later record."""
        usage = self._run.usage
        has_group = usage.sees_calls and self._of_kind["resumed"]
        return not (has_group or usage.commits) and any(
            other[:2] == position[:2]
            and other.offset > position.offset
            and self._run.outputs.get(name)
            for name, other in self._run.inputs.items()
        )

    def _as_brokers_see(
        self, record: str, commit: RunStep, cause: AnomalyCause
    ) -> AnomalyCause:
        """Return the cause of a loss as far as the requests of a program show it."""
        usage = self._run.usage
        places = [step.position for step in self._steps(record, "acknowledged")]
        if usage.in_memory:
            return AnomalyCause.IN_MEMORY
        if usage.idempotent and any(
            position in places for each in self._run.outputs.values() for position in each
        ):
            return AnomalyCause.RENUMBERED
        if places and usage.transactional:
            return AnomalyCause.RESULT_ABORTED
        if cause not in _EARLY:
            return cause
        if places and not usage.waits_for_replicas:
            return AnomalyCause.RESULT_VANISHED
        if not usage.awaits_acks and self._steps(record, "sent"):
            return AnomalyCause.NOT_ACKNOWLEDGED
        return self._why_not_written(record, commit)

    def _why_not_written(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return why a committed record has no result, by what became of the process."""
        end = self._end_after(commit)
        if end is None or (
            end.kind == "killed" and end.text
        ):  # that kill only confirms the loss
            return self._why_omitted(record, commit)
        if end.clean and not self._steps(record, "refused"):
            received_s = self._steps(record, "received")[-1].at_s
            has_failed = _between(self._of_kind["failed"], received_s, commit.at_s)
            return AnomalyCause.WRITE_DROPPED if has_failed else AnomalyCause.NOT_FLUSHED
        return self._why_early_commit(record, commit)

    def _why_omitted(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return why a process that kept running committed a record without writing its result."""
        if not self._steps(record, "sent") and self._refusal_before(record, commit):
            return AnomalyCause.SKIPPED_AFTER_ERROR
        episode, _ = self._run.episode_of("lost", record)
        if _between(self._of_kind["failed"], max(self._start_before(commit), episode.began_s)):
            return AnomalyCause.WRITE_DROPPED
        if self._steps(record, "received")[0].at_s < self._start_before(commit):
            return AnomalyCause.TAKEN_FOR_DONE
        return self._why_early_commit(record, commit)

    def _why_early_commit(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return the kind of an early commit, as far as requests show it."""
        if (last := self._last_of(commit)) != record and self._run.outputs.get(last):
            return AnomalyCause.HIGHEST_OFFSET
        is_timed = self._run.usage.commit_s is not None and not self._may_be_closing(commit)
        return AnomalyCause.COMMITTED_BY_TIMER if is_timed else AnomalyCause.COMMITTED_EARLY

    def _may_be_closing(self, commit: RunStep) -> bool:
        """Return True if the process ended after a commit, as after that of a consumer's `close`."""
        end = self._end_after(commit)
        if end is None or _between(self._of_kind["received"], commit.at_s, end.at_s):
            return False
        signals = _between(self._of_kind["signalled"], self._start_before(commit), commit.at_s)
        return end.kind == "stopped" or bool(signals)

    def _last_of(self, commit: RunStep) -> str:
        """Return the last record that a commit covers; empty if it is not judged."""
        assert commit.position is not None
        return self._at.get(commit.position._replace(offset=commit.position.offset - 1), "")

    def _refusal_before(self, record: str, commit: RunStep) -> RunStep | None:
        """Return a refusal of any result between the last delivery of a record and its commit."""
        since_s = max(s.at_s for s in self._steps(record, "received") if s.at_s <= commit.at_s)
        return next(iter(_between(self._of_kind["refused"], since_s, commit.at_s)), None)

    def _fault_before(self, answer: RunStep) -> RunStep | None:
        """Return the last failed request before an answer."""
        return next(reversed(_between(self._of_kind["fault"], 0, answer.at_s)), None)

    def _committed_for(self, commit: RunStep, *, same: bool) -> RunStep | None:
        """Return the delivery of the record whose offset plus 1 was committed.

        Args:
            same: True for a record of the commit's partition, False for one of another partition.
        """
        assert commit.position is not None
        beside = self._beside(commit.position, "received")
        for step in reversed(_between(self._of_kind["received"], 0, commit.at_s)):
            if _offset(step) + 1 == _offset(commit) and (step in beside) == same:
                return step
        return None

    def _is_passed(self, record: str, position: Position, until_s: float = inf) -> bool:
        """Return True if the consumer read on behind the record without having received it.

        A record that the consumer received before a restart or a rebalance must come again.
        """
        since_s = 0.0
        if received := _between(self._steps(record, "received"), 0, until_s):
            breaks = [*self._of_kind["started"], *self._beside(position, "resumed")]
            later = (step.at_s for step in breaks if step.at_s > received[-1].at_s)
            since_s = min(later, default=inf)
        reads = [*self._beside(position, "received"), *self._beside(position, "began")]
        return _passes(_between(reads, since_s, until_s), position)

    def _why_skipped(
        self, record: str, position: Position, since_s: float, until_s: float
    ) -> AnomalyCause:
        """Return why the consumer did not receive a record between two times."""
        if _passes(self._beside(position, "sought"), position):
            return AnomalyCause.SOUGHT_PAST
        stored = self._steps(record, "stored")
        if stored:
            since_s = max(since_s, stored[0].at_s)
        resumed = _between(self._beside(position, "resumed"), since_s, until_s)
        if any(_offset(step) < 0 for step in resumed):
            return AnomalyCause.SKIPPED
        if not self._is_passed(record, position, until_s):
            return AnomalyCause.WRONG_OFFSET
        if not self._beside(position, "resumed") and self._of_kind["started"]:
            return AnomalyCause.NO_GROUP
        return AnomalyCause.SOUGHT_PAST if resumed else AnomalyCause.SKIPPED

    def _start_before(self, step: RunStep) -> float:
        """Return the start time of the process that made a step."""
        starts = _between(self._of_kind["started"], 0, step.at_s)
        return starts[-1].at_s if starts else 0.0

    def _why_lost(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return why the offset after an unprocessed record was committed."""
        position = self._run.inputs[record]
        since_s = self._start_before(commit)
        received = _between(self._steps(record, "received"), since_s, commit.at_s)
        if not received:
            return self._why_skipped(record, position, since_s, commit.at_s)
        if not self._steps(record, "sent") and any(
            received[-1].at_s < step.at_s < commit.at_s and _offset(step) < 0
            for step in self._beside(position, "resumed")
        ):
            return AnomalyCause.SKIPPED  # after a rebalance before the first commit
        sent = _between(self._steps(record, "sent"), 0, commit.at_s)
        answers = [self._answers[step.number] for step in sent if step.number in self._answers]
        refused = [each for each in _between(answers, 0, commit.at_s) if each.kind == "refused"]
        if any(answer.kind == "acknowledged" for answer in answers):
            return self._run.vanished.get(record, AnomalyCause.RESULT_VANISHED)
        if self._is_ending(commit) and (refused or not sent):
            return AnomalyCause.COMMIT_AT_END
        if refused and self._went_on(refused[-1], commit):
            return self._why_refused(refused)
        if any(answer.kind == "unconfirmed" for answer in answers):
            return AnomalyCause.NOT_ACKNOWLEDGED
        return self._why_early(record, commit, sent)

    def _why_refused(self, refused: Sequence[RunStep]) -> AnomalyCause:
        """Return who went on after a result was refused: the application or its client."""
        usage = self._run.usage
        unseen = all(answer.number in self._run.unseen for answer in refused)
        if not unseen and usage.sees_calls:
            return AnomalyCause.ERROR_SWALLOWED
        if _OUT_OF_SEQUENCE in refused[0].text.lower().replace("_", ""):
            return AnomalyCause.SEQUENCE_GAP
        if usage.transactional:
            return AnomalyCause.CLIENT_COMMITTED
        return AnomalyCause.ERROR_UNSEEN if unseen else AnomalyCause.ERROR_SWALLOWED

    def _why_early(self, record: str, commit: RunStep, sent: Sequence[RunStep]) -> AnomalyCause:
        """Return why the application committed before it had a response for the result."""
        last = self._last_of(commit)
        if last != record and _between(self._steps(last, "acknowledged"), 0, commit.at_s):
            return AnomalyCause.HIGHEST_OFFSET
        end = self._end_after(sent[-1]) if sent else None
        if end and end.kind == "stopped" and sent[-1].number not in self._answers:
            return AnomalyCause.NOT_FLUSHED
        if commit.automatic:
            return AnomalyCause.AUTO_COMMIT
        return AnomalyCause.NOT_AWAITED if sent else AnomalyCause.COMMIT_FIRST

    def _is_ending(self, commit: RunStep) -> bool:
        """Return True if the application committed because SIGTERM or an error ended it."""
        if commit.automatic or commit.ending:
            return commit.ending
        end = self._end_after(commit)
        if end is None or end.kind != "stopped":
            return False
        answers = _between(self._answers.values(), self._start_before(commit), commit.at_s)
        return any(each.kind == "refused" and each.text in end.text for each in answers)

    def _end_after(self, step: RunStep) -> RunStep | None:
        """Return the end of the process that made a step."""
        return next(iter(_between(self._ended, step.at_s)), None)

    def _went_on(self, refusal: RunStep, commit: RunStep) -> bool:
        """Return True if the application itself committed, or read on, after an error.

        A consumer with auto-commit commits when it is closed, even because of that error.
        """
        read_on = _between(self._of_kind["received"], refusal.at_s, commit.at_s)
        return not commit.automatic or bool(read_on)

    def why_repeated(self, record: str) -> AnomalyCause:
        """Return why a record has too many results."""
        received = self._steps(record, "received")
        sent = self._steps(record, "sent")
        usage = self._run.usage
        if sent and len(self._run.outputs[record]) > len(sent):
            is_renumbered = usage.idempotent and not usage.sees_calls
            return AnomalyCause.RENUMBERED if is_renumbered else AnomalyCause.RETRY
        episode, end_s = self._run.episode_of("duplicated", record)
        pairs = [
            pair for pair in pairwise(received) if episode.began_s <= pair[1].at_s <= end_s
        ]
        if not pairs:
            return AnomalyCause.SENT_AGAIN
        position = self._run.inputs[record]
        for one, other in pairs:
            cause = self._why_again(position, one.at_s, other.at_s)
            if cause is AnomalyCause.REBALANCED and not usage.sees_calls:
                # After a fault, joining the group again is only the way in which a client recovers.
                if self._run.excuses_repeats(episode.began_s, end_s):
                    continue
                if _between(self._of_kind["fault"], episode.began_s, end_s):
                    return AnomalyCause.SENT_AGAIN
            if cause is not None:
                return cause
        return AnomalyCause.READ_AGAIN

    def _why_again(
        self, position: Position, since_s: float, until_s: float
    ) -> AnomalyCause | None:
        """Return why the consumer received the record at a position twice; None if unknown."""
        commits = _between(self._beside(position, "committed"), 0, until_s)
        is_committed = _passes(commits, position)
        resumed = _between(self._beside(position, "resumed"), since_s, until_s)
        sought = _between(self._beside(position, "sought"), since_s, until_s)
        if is_committed and any(_offset(step) <= position.offset for step in sought):
            return AnomalyCause.SOUGHT_BACK
        if resumed and _offset(resumed[-1]) > position.offset:
            return AnomalyCause.BEHIND_END
        if ends := _between(self._ended, since_s, until_s):
            if not self._beside(position, "resumed") or (
                is_committed and resumed and _offset(resumed[-1]) < 0
            ):
                return AnomalyCause.FROM_BEGINNING
            return self._why_uncommitted(position, ends[0])
        if resumed and self._is_one_behind(position):
            return AnomalyCause.ONE_BEHIND
        return AnomalyCause.REBALANCED if resumed else None

    def _why_uncommitted(self, position: Position, end: RunStep) -> AnomalyCause:
        """Return why a process ended without having committed a record that has its result.

        Only a kill between the result and the commit is beyond the program's control.
        """
        usage = self._run.usage
        if usage.ignores_copies:
            return AnomalyCause.FORGOTTEN
        if not (usage.sees_calls or usage.commits or self._of_kind["committed"]):
            return AnomalyCause.FROM_BEGINNING
        if self._is_one_behind(position):
            return AnomalyCause.ONE_BEHIND
        signals = _between(self._of_kind["signalled"], self._start_before(end), end.at_s)
        since_s = self._run.episode_of("duplicated", self._at[position])[0].began_s
        setbacks = [
            step for kind in ("failed", "refused", "disrupted") for step in self._of_kind[kind]
        ]
        is_stopped = end.clean and signals and not _between(setbacks, since_s, end.at_s)
        return AnomalyCause.UNCOMMITTED_AT_STOP if is_stopped else AnomalyCause.COMMIT_LATE

    def _is_one_behind(self, position: Position) -> bool:
        """Return True if a record's own offset was committed, as was that of each last record."""
        last = {each[:2]: each for each in sorted(self._run.inputs.values())}
        committed = [step.position for step in self._of_kind["committed"]]
        return position in committed and all(
            [step.position for step in self._beside(each, "committed")[-1:]] == [each]
            and self._run.outputs.get(self._at[each])
            for each in last.values()
        )

    def reordered(self) -> Iterator[ApplicationAnomaly]:
        """Yield each record whose result was sent before another one and stored after it.

        An application that works on records in parallel sends results in any order.
        """
        stored: dict[object, list[tuple[int, int, str]]] = defaultdict(list)
        for record, source in self._run.inputs.items():
            # The requests of a process may come from one thread for each partition.
            sender = None if self._run.usage.sees_calls else source[:2]
            first = next(iter(self._run.outputs.get(record, ())), None)
            for step in self._steps(record, "acknowledged"):
                if first is not None and step.position == first:
                    stored[first[:2], sender].append((step.number, first.offset, record))
        for results in stored.values():
            lowest = None
            for _, offset, record in sorted(results, reverse=True):
                if lowest is not None and offset > lowest:
                    yield ApplicationAnomaly("reordered", record, AnomalyCause.OVERTAKEN)
                lowest = offset if lowest is None else min(lowest, offset)


def _offset(step: RunStep) -> int:
    """Return the offset of a step that has one."""
    assert step.position is not None
    return step.position.offset


def _between(steps: Iterable[RunStep], since_s: float, until_s: float = inf) -> list[RunStep]:
    return [step for step in steps if since_s <= step.at_s <= until_s]


def _passes(steps: Iterable[RunStep], position: Position) -> bool:
    """Return True if one of the steps has an offset behind a record."""
    return any(_offset(step) > position.offset for step in steps)

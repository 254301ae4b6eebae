"""Finds the records that an application lost, repeated, reordered or never reached, and the cause.

Pure logic over an `ApplicationRun`.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

from minikafka.advice.cure import Setting
from minikafka.check.anomaly_cause import COMMITS_WITHOUT_RESULT, EARLY_COMMITS, AnomalyCause
from minikafka.check.evidence import Fact
from minikafka.check.judging.record_facts import find_facts
from minikafka.check.judging.step_index import StepIndex, has_step_beyond, offset_of, steps_between
from minikafka.check.observation.application_run import ApplicationRun, Position, RunStep

CLOSE_S = 2.0
"""A process that commits while it closes its consumer exits within this time."""

_WORK = ("received", "sent", "acknowledged", "refused", "committed")
_EARLY = (*EARLY_COMMITS, AnomalyCause.NOT_FLUSHED)
"""Kinds of an early commit that only the calls of the application can tell apart."""
_MISSING_COMMITS = (AnomalyCause.COMMIT_LATE, AnomalyCause.UNCOMMITTED_AT_STOP, AnomalyCause.READ_AGAIN, None)
"""Causes of a repeat that offsets in the transaction of the results would have prevented."""
_ANSWERS = ("acknowledged", "refused", "unconfirmed")


class ApplicationAnomaly(NamedTuple):
    """One record with an anomaly.

    Args:
        name: `lost`, `repeated`, `reordered`, `aborted-read` or `stuck`.
        record: name of the input record.
        commit: the commit after which the record was not delivered again.
        other: a step of another record that shows the cause.
        alternative_causes: other causes that the steps cannot rule out.
        has_kept_running: True if the record was lost although no process ended after its delivery.
        facts: what the run shows about the record.
    """

    name: str
    record: str
    cause: AnomalyCause
    commit: RunStep | None = None
    other: RunStep | None = None
    alternative_causes: tuple[AnomalyCause, ...] = ()
    has_kept_running: bool = False
    facts: frozenset[Fact] = frozenset()


def find_anomalies(run: ApplicationRun) -> list[ApplicationAnomaly]:
    """Return the anomalies of a run, in order of the input records."""
    index = StepIndex(run)
    finder = _AnomalyCauseFinder(run, index)
    anomalies = []
    for record in run.inputs:
        expected = run.expected.get(record, 1)
        stored = len(run.outputs.get(record, ()))
        if record in run.aborted:
            if stored:
                anomalies.append(ApplicationAnomaly("aborted-read", record, AnomalyCause.READ_ABORTED))
        elif stored < expected:
            anomalies.append(finder.explain_missing_result(record))
        elif stored > expected > 0:
            anomalies.append(ApplicationAnomaly("repeated", record, finder.cause_of_duplicate(record)))
    return [_with_evidence(each, run, index) for each in anomalies + list(finder.find_reordered_results())]


def _with_evidence(anomaly: ApplicationAnomaly, run: ApplicationRun, index: StepIndex) -> ApplicationAnomaly:
    """Add the facts about the anomaly's record, and withdraw a cause that they do not show."""
    facts = anomaly.facts | find_facts(run, index, anomaly.record, is_missing=anomaly.name in ("lost", "stuck"))
    return anomaly._replace(cause=anomaly.cause.if_shown_by(facts), facts=facts)


class _AnomalyCauseFinder:
    """Proposes the likeliest cause of an anomaly. `find_anomalies` accepts it only with its evidence."""

    def __init__(self, run: ApplicationRun, index: StepIndex) -> None:
        self._run = run
        self._index = index
        self._exits_of_any_instance = [
            *index.exits,
            *(step for step in index.by_kind["event"] if step.ends_instance),
        ]
        self._answers = {step.number: step for step in run.steps if step.kind in _ANSWERS}

    def explain_missing_result(self, record: str) -> ApplicationAnomaly:
        """Return why a record has too few results."""
        position = self._run.inputs[record]
        commit = self._index.commit_past(record)
        if record in self._run.vanished:
            return ApplicationAnomaly("lost", record, self._run.vanished[record], commit)
        is_in_transaction = self._run.usage.settings.get(Setting.OFFSETS_IN_TRANSACTION, False)
        if (abort := self._index.abort_since_delivery(record)) and (is_in_transaction or commit is None):
            return ApplicationAnomaly("lost" if commit else "stuck", record, AnomalyCause.NOT_REWOUND, commit, abort)
        if (direct_cause := self._find_loss_cause_other_than_offsets(record)) is not None:
            usage = self._run.usage
            commits = self._index.in_partition(position, "committed")
            is_open = all(offset_of(commit) <= position.offset for commit in commits)
            is_open &= usage.commits > 0 and usage.commit_s is None  # a timer may yet commit
            is_stuck = is_open and direct_cause is AnomalyCause.SET_ASIDE
            return ApplicationAnomaly("stuck" if is_stuck else "lost", record, direct_cause)
        if commit is not None:
            return self._explain_committed_record(record, commit)
        if self._did_consumer_skip_record(record, position):
            cause = self._cause_of_skip(record, position, 0.0, inf)
            return ApplicationAnomaly("lost", record, cause)
        if self._never_commits_but_processed_later_record(position):
            return ApplicationAnomaly("lost", record, self._cause_of_loss_without_commits(record))
        # A refusal is the likely reason why the application does nothing more.
        work = [step for step in self._run.steps if step.kind in _WORK]
        last = next(reversed([step for step in work if step.kind == "refused"] or work), None)
        # Without commits, nothing shows whether the program has gone on, so it may well have processed the record.
        is_unheeded = last is not None and last.kind == "refused" and self._index.exit_after(last) is None
        cause = AnomalyCause.STOPPED_WRITING if is_unheeded and self._never_commits else AnomalyCause.NOT_REACHED
        return ApplicationAnomaly("stuck", record, cause, other=last)

    def _explain_committed_record(self, record: str, commit: RunStep) -> ApplicationAnomaly:
        cause = self._cause_of_loss(record, commit)
        if not self._run.usage.sees_calls:
            cause = self._infer_loss_cause_from_requests(record, commit, cause)
            cause = self._reconcile_cause_with_exit(record, commit, cause)
        other = None
        if cause is AnomalyCause.SEQUENCE_GAP:
            other = self._last_failed_request_before(self._index.of_record(record, "refused")[0])
        if cause is AnomalyCause.CLIENT_COMMITTED:
            other = self._index.transaction_end_after(self._index.of_record(record, "refused")[-1])
        if cause is AnomalyCause.ERROR_SWALLOWED and not self._index.of_record(record, "sent"):
            other = self._find_rejected_write_before_commit(record, commit)
        if cause in (AnomalyCause.HIGHEST_OFFSET, AnomalyCause.WRONG_OFFSET):
            other = self._find_delivery_of_last_committed_record(
                commit, same_partition=cause is AnomalyCause.HIGHEST_OFFSET
            )
        alternatives = tuple(self._alternative_causes_of_loss(record, commit, cause))
        has_kept_running = self._has_kept_running_since_delivery(record)
        return ApplicationAnomaly("lost", record, cause, commit, other, alternatives, has_kept_running)

    def _has_kept_running_since_delivery(self, record: str) -> bool:
        received = self._index.of_record(record, "received")
        return bool(received) and not steps_between(self._exits_of_any_instance, received[0].at_s)

    def _alternative_causes_of_loss(self, record: str, commit: RunStep, cause: AnomalyCause) -> Iterator[AnomalyCause]:
        """Yield the causes that remain possible, because a fetch does not prove that the program began the record."""
        if self._run.usage.sees_calls or cause not in COMMITS_WITHOUT_RESULT:
            return
        resumed = steps_between(self._index.in_partition(self._run.inputs[record], "resumed"), 0, commit.at_s)
        if len(resumed) > 1 and offset_of(resumed[-1]) < 0:
            yield AnomalyCause.SKIPPED  # a rebalance or a restart came before the first commit
        received = steps_between(self._index.of_record(record, "received"), 0, commit.at_s)
        is_passed_over = received[1:] and not steps_between(self._index.of_record(record, "sent"), received[-1].at_s)
        if is_passed_over and cause is not AnomalyCause.TAKEN_FOR_DONE:
            yield AnomalyCause.TAKEN_FOR_DONE
        if cause in _EARLY and self._has_rebalanced_before(record, commit):
            yield AnomalyCause.DROPPED

    def _has_rebalanced_before(self, record: str, commit: RunStep) -> bool:
        """Return True if the process went through a rebalance in the episode of a lost record, before its commit."""
        started_s = self._index.process_start_s(commit)
        episode, _ = self._run.find_episode_causing_anomaly("lost", record)
        assignments = steps_between(self._index.in_partition(self._run.inputs[record], "resumed"), started_s)
        rebalances = [*assignments[1:], *self._index.by_kind["rebalanced"]]
        return bool(steps_between(rebalances, max(started_s, episode.began_s), commit.at_s))

    def _cause_of_loss_without_commits(self, record: str) -> AnomalyCause:
        if self._index.of_record(record, "acknowledged"):
            return AnomalyCause.RESULT_ABORTED
        has_failed = any(self._index.by_kind[kind] for kind in ("refused", "failed", "fault"))
        return AnomalyCause.ERROR_SWALLOWED if has_failed else AnomalyCause.NOT_SENT_AGAIN

    def _find_loss_cause_other_than_offsets(self, record: str) -> AnomalyCause | None:
        """Return the cause of a loss that the offsets of the input do not explain."""
        is_request = self._run.inputs[record].partition < 0
        if self._index.of_record(record, "acknowledged"):
            return AnomalyCause.RESULT_ABORTED if is_request else None
        if forwarded := self._index.of_record(record, "forwarded"):
            assert forwarded[-1].position is not None
            is_read = forwarded[-1].position.topic in self._run.usage.fetched
            return AnomalyCause.LOST_ON_THE_WAY if is_read else AnomalyCause.SET_ASIDE
        if self._index.of_record(record, "saved") and not self._index.of_record(record, "refused"):
            return AnomalyCause.SAVED_ONLY
        return AnomalyCause.ANSWERED_EARLY if is_request else None

    @property
    def _never_commits(self) -> bool:
        usage = self._run.usage
        has_group = usage.sees_calls and self._index.by_kind["resumed"]
        return not (has_group or usage.commits)

    def _never_commits_but_processed_later_record(self, position: Position) -> bool:
        """Return True if a program that never commits has a result for a later record."""
        return self._never_commits and any(
            other[:2] == position[:2] and other.offset > position.offset and self._run.outputs.get(name)
            for name, other in self._run.inputs.items()
        )

    def _infer_loss_cause_from_requests(self, record: str, commit: RunStep, cause: AnomalyCause) -> AnomalyCause:
        """Return the cause of a loss as far as the requests of a program show it."""
        usage = self._run.usage
        acknowledged = [step.position for step in self._index.of_record(record, "acknowledged")]
        if usage.in_memory:
            return AnomalyCause.IN_MEMORY
        if usage.idempotent and any(
            position in acknowledged for outputs in self._run.outputs.values() for position in outputs
        ):
            return AnomalyCause.RENUMBERED
        if acknowledged and usage.transactional and cause is not AnomalyCause.SKIPPED:
            return AnomalyCause.RESULT_ABORTED
        # A process cannot ignore the error that an earlier process got.
        own_refusals = steps_between(self._index.of_record(record, "refused"), self._index.process_start_s(commit))
        is_refuted = cause is AnomalyCause.ERROR_SWALLOWED and not own_refusals
        if cause not in _EARLY and not is_refuted:
            return cause
        # A result on a closed or held connection reaches no broker, so it leaves no step.
        if not usage.awaits_acks and (self._index.of_record(record, "sent") or not self._uses_acks_0_for_other_data()):
            return AnomalyCause.NOT_ACKNOWLEDGED
        return self._cause_of_unwritten_result(record, commit)

    def _uses_acks_0_for_other_data(self) -> bool:
        """Return True if the program gets responses for its results, or sends only heartbeats and the like."""
        sent = self._index.by_kind["sent"]
        sends_no_result = bool(sent) and not any(step.records for step in sent)
        return sends_no_result or any(step.records for step in self._index.by_kind["acknowledged"])

    def _cause_of_unwritten_result(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return why a committed record has no result, from what its process went through."""
        started_s = self._index.process_start_s(commit)
        received_s = self._index.of_record(record, "received")[0].at_s
        failures = steps_between(self._index.by_kind["failed"], started_s, commit.at_s)
        episode, _ = self._run.find_episode_causing_anomaly("lost", record)
        if steps_between(failures, min(received_s, episode.began_s)) or self._find_rejected_write_before_commit(
            record, commit
        ):
            return AnomalyCause.ERROR_SWALLOWED
        end = self._index.exit_after(commit)
        if end is not None and end.clean:
            return AnomalyCause.NOT_FLUSHED
        # A kill with a reason only confirms the loss.
        has_kept_running = end is None or (end.kind == "killed" and end.text)
        if has_kept_running and received_s < started_s:
            return AnomalyCause.TAKEN_FOR_DONE
        if not self._is_work_interrupted_after(commit):
            return AnomalyCause.DROPPED
        return self._infer_early_commit_cause_from_requests(record, commit)

    def _reconcile_cause_with_exit(self, record: str, commit: RunStep, cause: AnomalyCause) -> AnomalyCause:
        """Return another cause if a failed write ended the process, which therefore did not go on."""
        end = self._index.exit_after(commit)
        if end is None or not self._is_last_act_of_process(commit, end):
            return cause
        is_closing = end.at_s - commit.at_s <= CLOSE_S
        if cause is AnomalyCause.ERROR_SWALLOWED and end.clean:
            # A program that exits when it has no input left may have ignored the error.
            last = self._index.last_record_of_commit(commit)
            has_gone_on = last != record and self._run.outputs.get(last)
            return AnomalyCause.COMMITTED_ON_CLOSE if is_closing and not has_gone_on else cause
        if cause is AnomalyCause.ERROR_SWALLOWED:
            early = self._infer_early_commit_cause_from_requests(record, commit)
            return AnomalyCause.COMMITTED_ON_CLOSE if is_closing else early
        # No step shows that a held write has timed out, but the crash does.
        episode, _ = self._run.find_episode_causing_anomaly("lost", record)
        has_timed_out = episode.has_failed_write and not end.clean
        has_auto_commit = self._run.usage.commit_s is not None
        if cause is AnomalyCause.COMMITTED_EARLY and is_closing and has_timed_out and has_auto_commit:
            return AnomalyCause.COMMITTED_ON_CLOSE
        return cause

    def _is_last_act_of_process(self, commit: RunStep, end: RunStep) -> bool:
        """Return True if the process ended by itself after a commit, without any further work."""
        assert commit.position is not None
        signals = steps_between(self._index.by_kind["signalled"], self._index.process_start_s(commit), end.at_s)
        work = [*self._index.by_kind["sent"], *self._index.in_partition(commit.position, "committed")]
        has_worked = any(commit.at_s < step.at_s <= end.at_s for step in work)
        return end.kind == "stopped" and not (signals or has_worked)

    def _is_work_interrupted_after(self, commit: RunStep) -> bool:
        """Return True if a process ended or a write failed after a commit. Only then can an early commit do harm."""
        interruptions = [*self._exits_of_any_instance, *self._index.by_kind["failed"], *self._index.by_kind["refused"]]
        return bool(steps_between(interruptions, commit.at_s))

    def _infer_early_commit_cause_from_requests(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return the kind of an early commit. Requests do not show whether the client or the program made it."""
        if (last := self._index.last_record_of_commit(commit)) != record and self._run.outputs.get(last):
            return AnomalyCause.HIGHEST_OFFSET
        return AnomalyCause.COMMITTED_EARLY

    def _find_rejected_write_before_commit(self, record: str, commit: RunStep) -> RunStep | None:
        """Return a refusal of any result between the last delivery of a record and its commit."""
        since_s = max(s.at_s for s in self._index.of_record(record, "received") if s.at_s <= commit.at_s)
        return next(iter(steps_between(self._index.by_kind["refused"], since_s, commit.at_s)), None)

    def _last_failed_request_before(self, answer: RunStep) -> RunStep | None:
        """Return the last failed request before a response."""
        return next(reversed(steps_between(self._index.by_kind["fault"], 0, answer.at_s)), None)

    def _find_delivery_of_last_committed_record(self, commit: RunStep, *, same_partition: bool) -> RunStep | None:
        """Return the delivery of the record whose offset plus 1 was committed.

        Args:
            same_partition: True for a record of the commit's partition, False for one of another partition.
        """
        assert commit.position is not None
        in_partition = self._index.in_partition(commit.position, "received")
        for step in reversed(steps_between(self._index.by_kind["received"], 0, commit.at_s)):
            if offset_of(step) + 1 == offset_of(commit) and (step in in_partition) == same_partition:
                return step
        return None

    def _did_consumer_skip_record(self, record: str, position: Position, until_s: float = inf) -> bool:
        """Return True if the consumer read past the record without receiving it.

        A record that the consumer received before a restart or a rebalance must come again.
        """
        since_s = 0.0
        if received := steps_between(self._index.of_record(record, "received"), 0, until_s):
            breaks = [*self._index.by_kind["started"], *self._index.in_partition(position, "resumed")]
            later = (step.at_s for step in breaks if step.at_s > received[-1].at_s)
            since_s = min(later, default=inf)
        reads = [*self._index.in_partition(position, "received"), *self._index.in_partition(position, "began")]
        return has_step_beyond(steps_between(reads, since_s, until_s), position)

    def _cause_of_skip(self, record: str, position: Position, since_s: float, until_s: float) -> AnomalyCause:
        """Return why the consumer did not receive a record between two times."""
        if has_step_beyond(self._index.in_partition(position, "sought"), position):
            return AnomalyCause.SOUGHT_PAST
        stored = self._index.of_record(record, "stored")
        if stored:
            since_s = max(since_s, stored[0].at_s)
        resumed = steps_between(self._index.in_partition(position, "resumed"), since_s, until_s)
        if any(offset_of(step) < 0 for step in resumed):
            return AnomalyCause.SKIPPED
        if not self._did_consumer_skip_record(record, position, until_s):
            return AnomalyCause.WRONG_OFFSET
        if self._has_restarted_without_reading_offsets(position, until_s):
            return AnomalyCause.OFFSETS_UNREAD
        return AnomalyCause.SOUGHT_PAST if resumed else AnomalyCause.SKIPPED

    def _has_restarted_without_reading_offsets(self, position: Position, until_s: float) -> bool:
        """Return True if a partition had a committed offset at a restart, and no process ever asked for it."""
        restarts = steps_between(self._index.by_kind["started"], 0, until_s)
        if not restarts or self._index.in_partition(position, "resumed"):
            return False
        return bool(steps_between(self._index.in_partition(position, "committed"), 0, restarts[-1].at_s))

    def _cause_of_loss(self, record: str, commit: RunStep) -> AnomalyCause:
        """Return why the offset after an unprocessed record was committed."""
        position = self._run.inputs[record]
        since_s = self._index.process_start_s(commit)
        received = steps_between(self._index.of_record(record, "received"), since_s, commit.at_s)
        if not received:
            return self._cause_of_skip(record, position, since_s, commit.at_s)
        if not self._index.of_record(record, "sent") and any(
            received[-1].at_s < step.at_s < commit.at_s and offset_of(step) < 0
            for step in self._index.in_partition(position, "resumed")
        ):
            return AnomalyCause.SKIPPED  # after a rebalance before the first commit
        sent = steps_between(self._index.of_record(record, "sent"), 0, commit.at_s)
        answers = [self._answers[step.number] for step in sent if step.number in self._answers]
        refused = [answer for answer in steps_between(answers, 0, commit.at_s) if answer.kind == "refused"]
        if any(answer.kind == "acknowledged" for answer in answers):
            return AnomalyCause.RESULT_ABORTED
        if self._is_shutdown_commit(commit) and (refused or not sent):
            return AnomalyCause.NOT_FLUSHED
        if refused and self._has_continued_after_rejected_write(refused[-1], commit):
            return self._cause_of_loss_after_rejected_write(refused)
        if any(answer.kind == "unconfirmed" for answer in answers):
            return AnomalyCause.NOT_ACKNOWLEDGED
        return self._infer_early_commit_cause_from_client_calls(record, commit, sent)

    def _cause_of_loss_after_rejected_write(self, rejected_writes: Sequence[RunStep]) -> AnomalyCause:
        """Return the cause of a loss after a refused result: the application or its client library."""
        usage = self._run.usage
        unseen = all(answer.number in self._run.unseen for answer in rejected_writes)
        if not unseen and usage.sees_calls:
            return AnomalyCause.ERROR_SWALLOWED
        if rejected_writes[0].is_sequence_error:
            return AnomalyCause.SEQUENCE_GAP
        if self._index.is_transaction_committed(rejected_writes[-1]):
            return AnomalyCause.CLIENT_COMMITTED
        return AnomalyCause.ERROR_SWALLOWED

    def _infer_early_commit_cause_from_client_calls(
        self, record: str, commit: RunStep, send_steps: Sequence[RunStep]
    ) -> AnomalyCause:
        """Return why the application committed before it had a response for the result."""
        last = self._index.last_record_of_commit(commit)
        if last != record and steps_between(self._index.of_record(last, "acknowledged"), 0, commit.at_s):
            return AnomalyCause.HIGHEST_OFFSET
        end = self._index.exit_after(send_steps[-1]) if send_steps else None
        if end and end.kind == "stopped" and send_steps[-1].number not in self._answers:
            return AnomalyCause.NOT_FLUSHED
        if commit.automatic:
            return AnomalyCause.COMMITTED_BY_TIMER
        return AnomalyCause.COMMITTED_EARLY

    def _is_shutdown_commit(self, commit: RunStep) -> bool:
        """Return True if the application committed because SIGTERM or an error ended it."""
        if commit.automatic or commit.ending:
            return commit.ending
        end = self._index.exit_after(commit)
        if end is None or end.kind != "stopped":
            return False
        answers = steps_between(self._answers.values(), self._index.process_start_s(commit), commit.at_s)
        return any(answer.kind == "refused" and answer.text in end.text for answer in answers)

    def _has_continued_after_rejected_write(self, refusal: RunStep, commit: RunStep) -> bool:
        """Return True if the application itself committed, or read on, after an error.

        A consumer with auto-commit commits when it is closed, even because of that error.
        """
        read_on = steps_between(self._index.by_kind["received"], refusal.at_s, commit.at_s)
        return not commit.automatic or bool(read_on)

    def cause_of_duplicate(self, record: str) -> AnomalyCause:
        """Return why a record has too many results."""
        received = self._index.of_record(record, "received")
        sent = self._index.of_record(record, "sent")
        usage = self._run.usage
        if sent and len(self._run.outputs[record]) > len(sent):
            is_renumbered = usage.idempotent and not usage.sees_calls
            return AnomalyCause.RENUMBERED if is_renumbered else AnomalyCause.RETRY
        episode, end_s = self._run.find_episode_causing_anomaly("repeated", record)
        pairs = [pair for pair in pairwise(received) if episode.began_s <= pair[1].at_s <= end_s]
        if not pairs:
            # Only deliveries from input topics are steps, so one from a retry topic cannot be ruled out.
            is_rerouted = self._was_passed_to_own_topic_before_any_result(record)
            return AnomalyCause.REPEATED_ON_THE_WAY if is_rerouted else AnomalyCause.SENT_AGAIN
        position = self._run.inputs[record]
        for one, other in pairs:
            cause = self._cause_of_redelivery(position, one.at_s, other.at_s)
            if cause in _MISSING_COMMITS and self._index.has_offsets_outside_transaction(record):
                return AnomalyCause.OFFSETS_OUTSIDE
            if cause is AnomalyCause.READ_AGAIN and not usage.sees_calls:
                # After a fault, joining the group again is only the way in which a client recovers.
                if self._run.are_duplicates_unavoidable(episode.began_s, end_s):
                    continue
                faults, rebalances = (
                    steps_between(self._index.by_kind[kind], episode.began_s, end_s) for kind in ("fault", "rebalanced")
                )
                if faults and not rebalances:
                    return AnomalyCause.SENT_AGAIN
            if cause is not None:
                return cause
        return AnomalyCause.READ_AGAIN

    def _was_passed_to_own_topic_before_any_result(self, record: str) -> bool:
        """Return True if the first successful write for a record went to a topic that the application reads."""
        refused = {step.number for step in self._index.of_record(record, "refused")}
        writes = (step for step in self._index.by_record[record] if step.kind in ("sent", "forwarded"))
        first = next((step for step in writes if step.number not in refused), None)
        if first is None or first.kind != "forwarded":
            return False
        assert first.position is not None
        return first.position.topic in self._run.usage.fetched

    def _cause_of_redelivery(self, position: Position, since_s: float, until_s: float) -> AnomalyCause | None:
        """Return why the consumer received the record at a position twice; None if unknown."""
        commits = steps_between(self._index.in_partition(position, "committed"), 0, until_s)
        is_committed = has_step_beyond(commits, position)
        resumed = steps_between(self._index.in_partition(position, "resumed"), since_s, until_s)
        sought = steps_between(self._index.in_partition(position, "sought"), since_s, until_s)
        if is_committed and any(offset_of(step) <= position.offset for step in sought):
            return AnomalyCause.SOUGHT_BACK
        if resumed and offset_of(resumed[-1]) > position.offset:
            return AnomalyCause.SOUGHT_BACK
        if ends := steps_between(self._index.exits, since_s, until_s):
            if self._has_restarted_without_reading_offsets(position, until_s):
                return AnomalyCause.OFFSETS_UNREAD
            if not self._index.in_partition(position, "resumed") or (
                is_committed and resumed and offset_of(resumed[-1]) < 0
            ):
                return AnomalyCause.FROM_BEGINNING
            last_commit = steps_between(commits, 0, ends[-1].at_s)[-1:]
            is_new_process = until_s > ends[-1].at_s
            if is_new_process and not resumed and has_step_beyond(last_commit, position):
                return AnomalyCause.SOUGHT_BACK  # the new process did not wait for its offset
            return self._cause_of_missing_commit(position, ends[0])
        if resumed and self._is_commit_off_by_one(position):
            return AnomalyCause.ONE_BEHIND
        return AnomalyCause.READ_AGAIN if resumed else None

    def _cause_of_missing_commit(self, position: Position, end: RunStep) -> AnomalyCause:
        """Return why a process ended without having committed a record that has its result.

        Only a kill between the result and the commit is beyond the program's control.
        """
        usage = self._run.usage
        if usage.ignores_copies:  # only its exit made it forget the record
            return AnomalyCause.COMMIT_LATE
        if not (usage.sees_calls or usage.commits or self._index.by_kind["committed"]):
            return AnomalyCause.FROM_BEGINNING
        if self._is_commit_off_by_one(position):
            return AnomalyCause.ONE_BEHIND
        signals = steps_between(self._index.by_kind["signalled"], self._index.process_start_s(end), end.at_s)
        since_s = self._run.find_episode_causing_anomaly("repeated", self._index.record_at[position])[0].began_s
        setbacks = [*self._index.by_kind[kind] for kind in ("failed", "refused", "disrupted")]
        is_stopped = end.clean and signals and not steps_between(setbacks, since_s, end.at_s)
        return AnomalyCause.UNCOMMITTED_AT_STOP if is_stopped else AnomalyCause.COMMIT_LATE

    def _is_commit_off_by_one(self, position: Position) -> bool:
        """Return True if the program commits a record's own offset instead of the next offset."""
        if self._run.usage.commits_next_offset:
            return False  # its last commits are only pending
        last = {source[:2]: source for source in sorted(self._run.inputs.values())}
        committed = [step.position for step in self._index.by_kind["committed"]]
        return position in committed and all(
            [step.position for step in self._index.in_partition(source, "committed")[-1:]] == [source]
            and self._run.outputs.get(self._index.record_at[source])
            for source in last.values()
        )

    def find_reordered_results(self) -> Iterator[ApplicationAnomaly]:
        """Yield each record whose result was sent before another one and stored after it.

        An application that works on records in parallel sends results in any order.
        """
        stored: dict[object, list[tuple[int, int, str]]] = defaultdict(list)
        for record, source in self._run.inputs.items():
            # The requests of a process may come from one thread for each partition.
            sender = None if self._run.usage.sees_calls else source[:2]
            first = next(iter(self._run.outputs.get(record, ())), None)
            for step in self._index.of_record(record, "acknowledged"):
                if first is not None and step.position == first:
                    stored[first[:2], sender].append((step.number, first.offset, record))
                    break  # an idempotent retry is acknowledged with the same offset
        for results in stored.values():
            lowest = None
            for _, offset, record in sorted(results, reverse=True):
                if lowest is not None and offset > lowest:
                    yield ApplicationAnomaly(
                        "reordered", record, AnomalyCause.OVERTAKEN, facts=frozenset({Fact.STORED_LATER})
                    )
                lowest = offset if lowest is None else min(lowest, offset)

"""Reads the facts about one record from the steps of a run. No fact depends on the cause that is proposed."""

from collections.abc import Mapping
from math import inf

from minikafka.check.evidence import Fact
from minikafka.check.judging.step_index import StepIndex, has_step_beyond, offset_of, steps_between
from minikafka.check.observation.application_run import ApplicationRun


def find_facts(run: ApplicationRun, index: StepIndex, record: str, *, is_missing: bool) -> frozenset[Fact]:
    """Return what a run shows about a record.

    Args:
        is_missing: True if the record lacks a result.
    """
    of_results = _of_missing_result if is_missing else _of_stored_results
    tests = {
        **_of_deliveries(run, index, record),
        **_of_writes(run, index, record),
        **of_results(run, index, record),
        **_of_commits(run, index, record),
    }
    return frozenset(fact for fact, holds in tests.items() if holds)


def _of_deliveries(run: ApplicationRun, index: StepIndex, record: str) -> Mapping[Fact, object]:
    position = run.inputs[record]
    received = index.of_record(record, "received")
    first_s, last_s = (received[0].at_s, received[-1].at_s) if received else (inf, -inf)
    resumed, commits = (index.in_partition(position, kind) for kind in ("resumed", "committed"))
    reads = [*index.in_partition(position, kind) for kind in ("received", "began", "sought")]
    is_in_partition = position.partition >= 0
    return {
        Fact.DELIVERED: received,
        Fact.DELIVERED_AGAIN: received[1:],
        Fact.DELIVERED_AFTER_COMMIT: has_step_beyond(steps_between([*commits, *resumed], 0, last_s), position),
        Fact.EXIT_BETWEEN_DELIVERIES: received[1:] and steps_between(index.exits, first_s, last_s),
        Fact.PASSED_OVER: has_step_beyond(reads, position),
        Fact.NO_OFFSET: is_in_partition and (not (resumed and commits) or min(map(offset_of, resumed)) < 0),
        Fact.OFFSETS_NOT_ASKED: commits and index.by_kind["started"] and not resumed,
        Fact.INPUT_ABORTED: record in run.aborted,
        Fact.ACCEPTED: not is_in_partition,
        Fact.SIGNALLED: index.by_kind["signalled"],
    }


def _of_writes(run: ApplicationRun, index: StepIndex, record: str) -> Mapping[Fact, object]:
    usage = run.usage
    places = {step.position.topic for step in index.of_record(record, "forwarded") if step.position}
    episode, _ = run.find_episode_causing_anomaly("lost", record)
    return {
        Fact.WRITE_FAILED: episode.has_failed_write or any(index.by_kind[k] for k in ("refused", "failed", "fault")),
        Fact.WITHOUT_ACKS: not usage.awaits_acks or index.of_record(record, "unconfirmed"),
        Fact.IN_OWN_TOPIC: places.intersection(usage.fetched),
        Fact.IN_OTHER_TOPIC: places.difference(usage.fetched),
        Fact.OFFSETS_OUTSIDE_TRANSACTION: index.has_offsets_outside_transaction(record),
    }


def _of_missing_result(run: ApplicationRun, index: StepIndex, record: str) -> Mapping[Fact, object]:
    usage = run.usage
    acknowledged, refused = (index.of_record(record, kind) for kind in ("acknowledged", "refused"))
    positions = {step.position for step in acknowledged}
    # The result of a transaction that was not committed is as good as never written.
    standing = [step for step in acknowledged if not usage.transactional or index.is_transaction_committed(step)]
    is_taken = bool(positions) and any(not positions.isdisjoint(own) for own in run.outputs.values())
    return {
        Fact.ACKNOWLEDGED: acknowledged,
        Fact.UNACKNOWLEDGED: not standing,
        Fact.RESULT_UNCOMMITTED: acknowledged and not standing,
        Fact.LISTED_AS_LOST: record in run.vanished,
        Fact.MISNUMBERED: usage.idempotent and is_taken and record not in run.vanished,
        Fact.SEQUENCE_ERROR: any(step.is_sequence_error for step in refused),
        Fact.REFUSAL_COMMITTED: any(map(index.is_transaction_committed, refused)),
        Fact.ABORTED_SINCE_DELIVERY: index.abort_since_delivery(record),
        Fact.SAVED: index.of_record(record, "saved"),
        Fact.GONE_WITH_PROCESS: usage.in_memory,
    }


def _of_stored_results(run: ApplicationRun, index: StepIndex, record: str) -> Mapping[Fact, object]:
    sent = len(index.of_record(record, "sent"))
    stored, expected = len(run.outputs.get(record, ())), run.expected.get(record, 1)
    # The writes to a database are no steps, but only the program can have added its rows.
    return {
        Fact.STORED_MORE_THAN_SENT: 0 < sent < stored,
        Fact.MISNUMBERED: 0 < sent < stored and run.usage.idempotent,
        Fact.WRITTEN_AGAIN: (sent or stored) > expected,
    }


def _of_commits(run: ApplicationRun, index: StepIndex, record: str) -> Mapping[Fact, object]:
    position = run.inputs[record]
    is_own = any(step.position == position for step in index.in_partition(position, "committed"))
    commit = index.commit_past(record)
    if commit is None:
        return {Fact.UNCOMMITTED: position.partition >= 0, Fact.OWN_OFFSET_COMMITTED: is_own}
    last = index.last_record_of_commit(commit)
    received = index.of_record(record, "received")
    return {
        Fact.COMMITTED: True,
        Fact.UNDELIVERED: not steps_between(received, index.process_start_s(commit), commit.at_s),
        Fact.COMMITTED_AUTOMATICALLY: commit.automatic,
        Fact.OWN_OFFSET_COMMITTED: is_own,
        Fact.LATER_RECORD_FINISHED: last != record and (run.outputs.get(last) or index.of_record(last, "acknowledged")),
        Fact.EXIT_AFTER_COMMIT: index.exit_after(commit),
    }

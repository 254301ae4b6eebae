"""Names the causes of anomalies as far as the brokers can see them.

The brokers see neither which record the program works on nor whether a client commits
automatically. So several causes of `application_anomalies` are one cause here.
"""

from __future__ import annotations

from enum import Enum

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.application_anomalies import ApplicationAnomaly
from minikafka.check.application_run import ApplicationRun
from minikafka.check.process.program_baseline import Baseline
from minikafka.check.process.program_steps import CLEAN_END

__all__ = ["ProgramCause", "cures", "program_cause"]

_TRANSACTION = (
    "write the result and the offset in one transaction, and read with "
    "isolation.level=read_committed"
)
_KEYS = "let readers of the result ignore repeated keys"


class ProgramCause(Enum):
    """The cause of an anomaly: a sentence, and the measures that prevent it."""

    COMMITTED_FIRST = (
        "the offset was committed before a result was written.",
        "commit after the result is written: wait for its acknowledgement, with flush or await",
    )
    NOT_ACKNOWLEDGED = (
        "the result was sent with acks=0, so the program did not see that it was not written.",
        "set acks=all, and commit after the result is acknowledged",
    )
    COMMITTED_BY_TIMER = (
        "a timer committed the offset before a result was written, as auto-commit does.",
        "set enable.auto.commit=false, and commit after the result is acknowledged",
    )
    ENDED_UNSENT = (
        "the program committed the offset and ended before a result was written.",
        "before the program ends, flush the producer, and commit after that",
    )
    REFUSED = (
        "a broker refused the result, and the offset was committed nevertheless.",
        "check the result of each send; after an error, send again or let the program end",
    )
    VANISHED = (
        "a broker acknowledged the result, but its transaction was not committed.",
        "commit the offset in the transaction of the result",
    )
    SKIPPED = (
        "the group had no committed offset, so the consumer started behind the record.",
        "set auto.offset.reset=earliest",
    )
    WRONG_OFFSET = (
        "an offset behind the record was committed before the program had received the record.",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    RETRY = (
        "the result was sent again after a lost response, and stored twice.",
        "set enable.idempotence=true, and leave retries to the producer",
    )
    RENUMBERED = (
        "the producer used a sequence number twice, so the broker took a new result for a copy.",
        "wait for the acknowledgement of each result before the program sends the next one",
    )
    SENT_AGAIN = (
        "the program sent the result again, though the first one had been stored.",
        "leave retries to the producer, with enable.idempotence=true",
    )
    COMMIT_LATE = (
        "the program ended after it wrote the result and before it committed the offset.",
        _TRANSACTION,
        _KEYS,
    )
    READ_AGAIN = (
        "the program received the record again, because its offset was not committed.",
        _TRANSACTION,
        _KEYS,
    )
    READ_ABORTED = (
        "the program also receives records of aborted transactions, which do not count.",
        "set isolation.level=read_committed",
    )
    OVERTAKEN = (
        "a later record's result was stored first.",
        "set enable.idempotence=true, which keeps results of one partition in order",
    )
    NOT_REACHED = (
        "the program did not process it, although its offset was never committed.",
        "let the program end on an error, so that it is started again",
    )

    def __init__(self, sentence: str, *cures: str) -> None:
        self.sentence = sentence
        self.cures = cures


_CAUSES = {
    AnomalyCause.ERROR_SWALLOWED: ProgramCause.REFUSED,
    AnomalyCause.ERROR_UNSEEN: ProgramCause.REFUSED,
    AnomalyCause.RESULT_VANISHED: ProgramCause.VANISHED,
    AnomalyCause.SKIPPED: ProgramCause.SKIPPED,
    AnomalyCause.WRONG_OFFSET: ProgramCause.WRONG_OFFSET,
    AnomalyCause.RETRY: ProgramCause.RETRY,
    AnomalyCause.SENT_AGAIN: ProgramCause.SENT_AGAIN,
    AnomalyCause.COMMIT_LATE: ProgramCause.COMMIT_LATE,
    AnomalyCause.READ_AGAIN: ProgramCause.READ_AGAIN,
    AnomalyCause.REBALANCED: ProgramCause.READ_AGAIN,
    AnomalyCause.BEHIND_END: ProgramCause.WRONG_OFFSET,
    AnomalyCause.READ_ABORTED: ProgramCause.READ_ABORTED,
    AnomalyCause.OVERTAKEN: ProgramCause.OVERTAKEN,
    AnomalyCause.NOT_REACHED: ProgramCause.NOT_REACHED,
}


def program_cause(
    run: ApplicationRun, anomaly: ApplicationAnomaly, baseline: Baseline
) -> ProgramCause | AnomalyCause:
    """Return the cause of an anomaly, as far as the brokers can see it.

    Args:
        baseline: what the program does without faults.
    """
    if anomaly.cause is AnomalyCause.RETRY and baseline.idempotent:
        return ProgramCause.RENUMBERED
    if anomaly.name == "lost" and _is_taken(run, anomaly.record):
        return ProgramCause.RENUMBERED
    if anomaly.cause in _CAUSES:
        return _CAUSES[anomaly.cause]
    if anomaly.commit is None:
        return anomaly.cause
    commit_s = anomaly.commit.at_s
    if not baseline.awaits_acks and _is_sent(run, anomaly.record, commit_s):
        return ProgramCause.NOT_ACKNOWLEDGED
    ends = (step for step in run.steps if step.kind in ("killed", "stopped"))
    end = next((step for step in ends if step.at_s >= commit_s), None)
    if end is not None and end.text == CLEAN_END:
        return ProgramCause.ENDED_UNSENT
    timed = baseline.commit_s is not None
    return ProgramCause.COMMITTED_BY_TIMER if timed else ProgramCause.COMMITTED_FIRST


def _is_sent(run: ApplicationRun, record: str, until_s: float) -> bool:
    """Return True if the program had sent a result of the record by `until_s`."""
    return any(
        step.kind == "sent" and record in step.records and step.at_s <= until_s
        for step in run.steps
    )


def _is_taken(run: ApplicationRun, record: str) -> bool:
    """Return True if a stored result has the offset acknowledged for this record's result."""
    positions = [
        step.position
        for step in run.steps
        if step.kind == "acknowledged" and record in step.records
    ]
    return any(position in positions for each in run.outputs.values() for position in each)


def cures(cause: ProgramCause | AnomalyCause, baseline: Baseline) -> list[str]:
    """Return the cures of a cause; a transaction is no cure for results on standard output."""
    return [each for each in cause.cures if baseline.outputs or each != _TRANSACTION]

"""The causes of lost, repeated or misread records in an application, and their cures."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum

__all__ = ["AnomalyCause", "is_related", "settings_against"]

_TRANSACTION = "write the result and the offset in one transaction, and read with isolation_level=read_committed"
_FLUSH = (
    "await producer.flush() before the last commit, and producer.stop() before the program ends"
)
_RESTART = "commit only after the result is acknowledged; after an error, send again or let the program end"


class AnomalyCause(Enum):
    """The cause of an anomaly: a sentence, and the measures that prevent it."""

    COMMIT_FIRST = (
        "the offset was committed before the record was processed.",
        "commit after processing",
    )
    AUTO_COMMIT = (
        "auto-commit committed the offset before the record was processed.",
        "set enable_auto_commit=False and commit after processing",
    )
    HIGHEST_OFFSET = (
        "the offset of a later record was committed while this one was still being processed.",
        "commit only up to the first record that is not processed yet",
    )
    COMMIT_AT_END = (
        "the program committed the offset when it ended, before it had processed the record.",
        "when the program ends, commit only the offsets of processed records",
    )
    NOT_FLUSHED = (
        "the program ended while its producer still held the result in memory.",
        _FLUSH,
    )
    SOUGHT_PAST = (
        "the application called seek, and so the consumer skipped the record.",
        "do not seek after a rebalance: a consumer goes on at the committed offset",
    )
    NOT_AWAITED = (
        "the offset was committed before a broker had acknowledged the result.",
        "await the result of send(), or use send_and_wait(), before the commit",
    )
    NOT_ACKNOWLEDGED = (
        "the result was sent with acks=0, so the application did not see that it was not written.",
        "set acks=all, and commit after the result is acknowledged",
    )
    ERROR_SWALLOWED = (
        "the broker refused the result, and the application committed the offset nevertheless.",
        _RESTART,
    )
    ERROR_UNSEEN = (
        "the broker refused the result, and the application never looked at the error.",
        "await the result of send(), or use send_and_wait(), before the commit",
    )
    RESULT_VANISHED = (
        "the result was acknowledged and is not in the log any more.",
        "set acks=all for the producer, and min.insync.replicas=2 for the topic",
    )
    ONE_REPLICA = (
        "the topic with the result has only one replica, and its broker lost the result.",
        "create the topic with replication factor 3 and min.insync.replicas=2",
    )
    ONE_IN_SYNC = (
        "only one replica of the topic with the result was in sync, and its broker lost the result.",
        "set min.insync.replicas=2 for the topic with the results",
    )
    UNCLEAN_ELECTION = (
        "a replica without the result became the leader, because the topic allows unclean elections.",
        "set unclean.leader.election.enable=false and min.insync.replicas=2 for the topic with the results",
    )
    SKIPPED = (
        "the group had no committed offset, so the consumer started behind the record.",
        "set auto_offset_reset=earliest",
    )
    WRONG_OFFSET = (
        "an offset behind the record was committed before the consumer had received the record.",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    RETRY = (
        "the producer sent the result again after a lost response, and the broker stored it twice.",
        "set enable_idempotence=True",
    )
    SENT_AGAIN = (
        "the application sent the result again, though the first one had been stored.",
        "leave retries to the producer, with enable_idempotence=True",
    )
    FORGOTTEN = (
        "the application remembers processed records only in memory, and forgot them at its restart.",
        _TRANSACTION,
        "store the ids of processed records together with the results",
    )
    SOUGHT_BACK = (
        "the application called seek, and so the consumer received the record again.",
        "do not seek after a rebalance: a consumer goes on at the committed offset",
    )
    BEHIND_END = (
        "an offset behind the end of the partition was committed, so the consumer started from the first record.",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    COMMIT_LATE = (
        "the application ended after it wrote the result and before it committed the offset.",
        _TRANSACTION,
        "let readers of the result ignore repeated keys",
    )
    READ_AGAIN = (
        "the consumer received the record again, because its offset was not committed.",
        _TRANSACTION,
        "let readers of the result ignore repeated keys",
    )
    READ_ABORTED = (
        "the consumer also receives records of aborted transactions, which do not count.",
        "set isolation_level=read_committed",
    )
    REBALANCED = (
        "the group rebalanced before the offset was committed, so the consumer received the record again.",
        "in on_partitions_revoked, finish the received records and commit",
        "let readers of the result ignore repeated keys",
    )
    OVERTAKEN = (
        "a later record's result was stored first.",
        "send the results of one partition in order, with enable_idempotence=True",
    )
    NOT_REACHED = (
        "the application did not process it, although its offset was never committed.",
        "let the program end on an error, so that it is started again",
    )

    def __init__(self, sentence: str, *cures: str) -> None:
        self.sentence = sentence
        self.cures = cures


_REPLICATED = {"replication.factor": "3"}
_TWO_IN_SYNC = {"min.insync.replicas": "2"}
_CLEAN = {"unclean.leader.election.enable": "false"}
_SETTINGS: dict[AnomalyCause, Sequence[Mapping[str, object]]] = {
    AnomalyCause.RETRY: [{"acks": "all", "enable_idempotence": True}],
    AnomalyCause.RESULT_VANISHED: [{"acks": "all"}, {"acks": "all", **_TWO_IN_SYNC}],
    AnomalyCause.ONE_REPLICA: [_REPLICATED, _REPLICATED | _TWO_IN_SYNC],
    AnomalyCause.ONE_IN_SYNC: [_TWO_IN_SYNC, _TWO_IN_SYNC | _CLEAN],
    AnomalyCause.UNCLEAN_ELECTION: [_CLEAN, _CLEAN | _TWO_IN_SYNC],
    AnomalyCause.NOT_ACKNOWLEDGED: [{"acks": "all"}],
    AnomalyCause.SKIPPED: [{"auto_offset_reset": "earliest"}],
    AnomalyCause.READ_ABORTED: [{"isolation_level": "read_committed"}],
}
_BY_BROKERS = (
    AnomalyCause.RESULT_VANISHED,
    AnomalyCause.ONE_REPLICA,
    AnomalyCause.ONE_IN_SYNC,
    AnomalyCause.UNCLEAN_ELECTION,
)
"""With another setting, the same faults may lose a result for another of these causes."""


def settings_against(sentence: str) -> Sequence[Mapping[str, object]]:
    """Return settings that may prevent a cause, given by its sentence; the simplest first.

    Names with dots are those of topics, the others are arguments of aiokafka's clients.
    """
    return next(
        (settings for cause, settings in _SETTINGS.items() if cause.sentence == sentence), ()
    )


def is_related(one: str, other: str) -> bool:
    """Return True if both sentences are one cause, or both blame the brokers for a loss."""
    return one == other or {one, other} <= {cause.sentence for cause in _BY_BROKERS}

"""The causes of lost, repeated or misread records in an application, each with its evidence and its cures."""

from collections.abc import Sequence, Set
from enum import Enum
from typing import Any, override

from msgspec import Struct

from minikafka.advice import cures
from minikafka.advice.cure import Cure
from minikafka.advice.reasons import DEPARTURES, DepartureReason
from minikafka.check.evidence import Fact

_EARLY_COMMIT = (Fact.DELIVERED, Fact.COMMITTED, Fact.UNACKNOWLEDGED)


def _loop(departure: DepartureReason) -> tuple[str, tuple[Fact, ...], Cure]:
    """Return the cause of an endless loop in the words of the cluster's summary."""
    cause, cure = DEPARTURES[departure]
    sentence = f"the program gets the same record again and again, because each time its consumer {cause}."
    return sentence, (Fact.LOOPING, Fact.DROPPED_OUT), cure


class AnomalyCause(Enum):
    """The cause of an anomaly. Its value and its string are a sentence.

    A member consists of that sentence, the facts that a run must show for it, and the cures that prevent it.
    """

    UNKNOWN = ("no known cause fits what the check saw.", ())

    COMMITTED_EARLY = (
        "the offset was committed before a result was written.",
        _EARLY_COMMIT,
        cures.COMMIT_AFTER,
    )
    COMMITTED_BY_TIMER = (
        "the offset was committed automatically before a result was written: by a timer, in a rebalance or on close.",
        (*_EARLY_COMMIT, Fact.COMMITTED_AUTOMATICALLY),
        cures.COMMIT_AFTER,
    )
    HIGHEST_OFFSET = (
        "the offset of a later record was committed while this one was still being processed.",
        (*_EARLY_COMMIT, Fact.LATER_RECORD_FINISHED),
        cures.COMMIT_UP_TO_UNPROCESSED,
    )
    NOT_FLUSHED = (
        "the program committed the offset, and ended before the result was written.",
        (*_EARLY_COMMIT, Fact.EXIT_AFTER_COMMIT),
        cures.FLUSH,
    )
    COMMITTED_ON_CLOSE = (
        "after a failed write, the program committed the offset and exited: it commits on close, or ignores the error.",
        (Fact.COMMITTED, Fact.WRITE_FAILED, Fact.EXIT_AFTER_COMMIT),
        cures.COMMIT_AFTER,
    )
    UNDETERMINED = (
        (
            "the offset was committed while a write was failing or waiting. The runs do not show whether the program "
            "commits too early, gives up such a write, or commits when it closes its consumer."
        ),
        (Fact.COMMITTED, Fact.WRITE_FAILED),
        cures.COMMIT_AFTER,
    )
    SOUGHT_PAST = (
        "the consumer moved past the record without receiving it.",
        (Fact.PASSED_OVER,),
        cures.DO_NOT_SEEK,
    )
    NOT_ACKNOWLEDGED = (
        "the application sends with acks=0, so it committed without knowing whether the result was written.",
        (Fact.WITHOUT_ACKS, Fact.COMMITTED),
        cures.ACKS_AND_COMMIT_AFTER,
    )
    ERROR_SWALLOWED = (
        "after a failed write, the program went on without storing this record's result.",
        (Fact.WRITE_FAILED, Fact.UNACKNOWLEDGED),
        cures.CHECK_OUTCOME,
        cures.COMMIT_UP_TO_UNSTORED,
    )
    SAVED_ONLY = (
        "the program saved the record in its database, but did not write its result in time.",
        (Fact.SAVED,),
        cures.MARK_WITH_RESULT,
        cures.LATE_UNFINISHED,
    )
    ANSWERED_EARLY = (
        "the program accepted the request, although its result was not stored.",
        (Fact.ACCEPTED, Fact.UNACKNOWLEDGED),
        cures.RESPOND_AFTER_WRITE,
    )
    TAKEN_FOR_DONE = (
        "the program received the record again after its restart, and committed it without writing a result.",
        (*_EARLY_COMMIT, Fact.EXIT_BETWEEN_DELIVERIES),
        cures.MARK_WITH_RESULT,
    )
    DROPPED = (
        "the program committed the offset and kept running, but did not store a result for the record.",
        _EARLY_COMMIT,
        cures.COMMIT_STORED,
        cures.LATE_RESULT,
    )
    CLIENT_COMMITTED = (
        "the client library committed a transaction in which a broker had refused the result.",
        (Fact.REFUSAL_COMMITTED,),
        cures.ABORT_AFTER_ERROR,
    )
    NOT_REWOUND = (
        "the program aborted a transaction, and did not go back to the records in it.",
        (Fact.ABORTED_SINCE_DELIVERY,),
        cures.REWIND_AFTER_ABORT,
    )
    SEQUENCE_GAP = (
        "after a refused batch, the client library went on with the next sequence number, so the broker refused this result too.",
        (Fact.SEQUENCE_ERROR,),
        cures.NEW_PRODUCER,
    )
    RENUMBERED = (
        "the client library gave a batch the wrong sequence number, so the broker could not tell results from their copies.",
        (Fact.MISNUMBERED,),
        cures.ONE_BY_ONE,
    )
    RESULT_ABORTED = (
        "a broker acknowledged the result, but its transaction was not committed.",
        (Fact.ACKNOWLEDGED, Fact.RESULT_UNCOMMITTED),
        cures.OFFSETS_IN_TRANSACTION,
        cures.REWIND_AFTER_FAILURE,
    )
    LOST_ON_THE_WAY = (
        "the application passed the record on to a topic that it reads itself, and wrote no result from there.",
        (Fact.IN_OWN_TOPIC,),
        cures.COMMIT_AFTER_OWN_TOPIC,
        cures.LATE_RETRY,
    )
    SET_ASIDE = (
        "the application wrote the record to another topic instead of writing its result.",
        (Fact.IN_OTHER_TOPIC,),
        cures.WRITE_AGAIN,
        cures.NAME_DEAD_LETTERS,
    )
    IN_MEMORY = (
        "the program keeps its results only in memory, and commits their offsets.",
        (Fact.GONE_WITH_PROCESS,),
        cures.STORE_BEFORE_COMMIT,
        cures.READ_FROM_BEGINNING,
    )
    RESULT_VANISHED = (
        "the result was acknowledged and is not in the log any more.",
        (Fact.LISTED_AS_LOST,),
        cures.DURABLE,
    )
    ONE_REPLICA = (
        "the topic with the result has only one replica, and its broker lost the result.",
        (Fact.LISTED_AS_LOST,),
        cures.REPLICATE,
    )
    ONE_IN_SYNC = (
        "only one replica of the topic with the result was in sync, and its broker lost the result.",
        (Fact.LISTED_AS_LOST,),
        cures.TWO_IN_SYNC,
    )
    UNCLEAN_ELECTION = (
        "a replica without the result became the leader, because the topic allows unclean elections.",
        (Fact.LISTED_AS_LOST,),
        cures.CLEAN_ELECTIONS,
    )
    SKIPPED = (
        "the consumer had no committed offset, and started past the record.",
        (Fact.NO_OFFSET,),
        cures.EARLIEST,
        cures.GROUP,
    )
    OFFSETS_UNREAD = (
        "the consumer commits offsets, but did not ask for them when it started again.",
        (Fact.OFFSETS_NOT_ASKED,),
        cures.START_AT_COMMITTED,
    )
    WRONG_OFFSET = (
        "an offset past the record was committed before the consumer had received the record.",
        (Fact.COMMITTED, Fact.UNDELIVERED),
        cures.COMMIT_NEXT_OFFSET,
    )
    RETRY = (
        "the producer sent the result again after a lost response, and the broker stored it twice.",
        (Fact.STORED_MORE_THAN_SENT,),
        cures.IDEMPOTENCE,
    )
    SENT_AGAIN = (
        "the application sent the result again, though the first one had been stored.",
        (Fact.WRITTEN_AGAIN,),
        cures.PRODUCER_RETRIES,
        cures.KEYS,
    )
    REPEATED_ON_THE_WAY = (
        "the application passed the record on to a topic that it reads itself; the check cannot see which step repeated it.",
        (Fact.IN_OWN_TOPIC,),
        cures.FINISH_RETRIES,
        cures.TRANSACTION,
        cures.KEYS,
    )
    SOUGHT_BACK = (
        "the consumer went back to the record, although a later offset was committed.",
        (Fact.DELIVERED_AFTER_COMMIT,),
        cures.DO_NOT_SEEK,
        cures.COMMIT_NEXT_OFFSET,
    )
    COMMIT_LATE = (
        "the application ended after it wrote the result and before it committed the offset.",
        (Fact.EXIT_BETWEEN_DELIVERIES,),
        cures.TRANSACTION,
        cures.KEYS,
    )
    OFFSETS_OUTSIDE = (
        "the program writes its results in a transaction, but commits the offsets outside of that transaction.",
        (Fact.DELIVERED_AGAIN, Fact.OFFSETS_OUTSIDE_TRANSACTION),
        cures.OFFSETS_IN_TRANSACTION,
    )
    UNCOMMITTED_AT_STOP = (
        "after SIGTERM, the program ended normally without committing the offset of a written result.",
        (Fact.SIGNALLED, Fact.EXIT_BETWEEN_DELIVERIES),
        cures.FINISH_ON_SIGTERM,
        cures.KEYS,
    )
    ONE_BEHIND = (
        "the program commits the offset of a processed record instead of the next offset.",
        (Fact.DELIVERED_AGAIN, Fact.OWN_OFFSET_COMMITTED),
        cures.COMMIT_NEXT_OFFSET,
    )
    FROM_BEGINNING = (
        "the consumer has no committed offsets of an earlier process, so it read the partition again.",
        (Fact.DELIVERED_AGAIN, Fact.NO_OFFSET),
        cures.GROUP,
        cures.KEYS,
    )
    READ_AGAIN = (
        "the consumer received the record again, and the application processed it again.",
        (Fact.DELIVERED_AGAIN,),
        cures.FINISH_RECEIVED,
        cures.TRANSACTION,
        cures.KEYS,
    )
    READ_ABORTED = (
        "the consumer also receives records of aborted transactions, which do not count.",
        (Fact.INPUT_ABORTED,),
        cures.READ_COMMITTED,
    )
    OVERTAKEN = (
        "a later record's result was stored first.",
        (Fact.STORED_LATER,),
        cures.IN_ORDER,
        cures.ONE_BY_ONE,
    )
    NOT_REACHED = (
        "the application did not process it, although its offset was never committed.",
        (Fact.UNCOMMITTED, Fact.UNACKNOWLEDGED),
        cures.EXIT_ON_ERROR,
    )
    STOPPED_WRITING = (
        "after a failed write, the program kept running but stored no further result: it ignores the error, or hangs.",
        (Fact.WRITE_FAILED, Fact.UNCOMMITTED),
        cures.CHECK_OUTCOME_OR_RESTART,
    )
    COUNTED_TWICE = (
        "the numbers are higher than without faults, because records were processed twice.",
        (Fact.VALUES_HIGHER, Fact.WORK_REPEATED),
        cures.TRANSACTION,
        cures.STORE_OFFSET_WITH_TOTAL,
    )
    STATE_LOST = (
        "the results differ from those without faults: the program lost records or a part of its state.",
        (Fact.VALUES_DIFFER, Fact.WORK_INTERRUPTED),
        cures.RESTORE_STATE,
    )
    NOT_SENT_AGAIN = (
        "the result was not stored, and the program did not send it again before the run ended.",
        (Fact.UNACKNOWLEDGED,),
        cures.MARK_AFTER_WRITE,
        cures.SHORTEN_CLAIMS,
    )
    LOOP_SLOW = _loop("slow")
    LOOP_SILENT = _loop("silent")
    LOOP_LATE = _loop("late")
    LOOP_UNCOMMITTED = _loop("uncommitted")
    LOOP_SEEKING = (
        "the consumer goes back to the same record again and again, and never commits it.",
        (Fact.LOOPING, Fact.STAYED_IN_GROUP),
        cures.LIMIT_ATTEMPTS,
    )

    def __new__(cls, sentence: str, *_: object) -> AnomalyCause:
        """Make the sentence the value, by which JSON and pickle identify the cause."""
        cause = object.__new__(cls)
        cause._value_ = sentence
        return cause

    def __init__(self, sentence: str, evidence: tuple[Fact, ...], *measures: Cure) -> None:
        if not isinstance(evidence, tuple) or (measures and not evidence):
            raise TypeError(f"the cause {sentence!r} must name its evidence")
        self.sentence = sentence
        self.evidence = frozenset(evidence)
        self.cures = measures

    @override
    def __str__(self) -> str:
        return self.sentence

    def if_shown_by(self, facts: Set[Fact]) -> AnomalyCause:
        """Return this cause if the facts include its evidence, and otherwise `UNKNOWN`."""
        return self if self.evidence <= facts else AnomalyCause.UNKNOWN


EARLY_COMMITS = (AnomalyCause.COMMITTED_BY_TIMER, AnomalyCause.COMMITTED_EARLY, AnomalyCause.HIGHEST_OFFSET)
"""The causes of a program's loss that need no failed write. Each can also look like the later ones."""
COMMITS_WITHOUT_RESULT = (
    *EARLY_COMMITS,
    AnomalyCause.ERROR_SWALLOWED,
    AnomalyCause.COMMITTED_ON_CLOSE,
    AnomalyCause.NOT_FLUSHED,
    AnomalyCause.TAKEN_FOR_DONE,
    AnomalyCause.DROPPED,
    AnomalyCause.LOST_ON_THE_WAY,
)
"""One mistake can show as several of these causes, depending on the faults that it meets."""
ALWAYS_AVOIDABLE = (
    AnomalyCause.UNCOMMITTED_AT_STOP,
    AnomalyCause.ONE_BEHIND,
    AnomalyCause.FROM_BEGINNING,
    AnomalyCause.OFFSETS_UNREAD,
    AnomalyCause.SOUGHT_BACK,
    AnomalyCause.RENUMBERED,
    AnomalyCause.OFFSETS_OUTSIDE,
)
"""The causes of repeats that no fault excuses."""
LOOPS = {
    "slow": AnomalyCause.LOOP_SLOW,
    "silent": AnomalyCause.LOOP_SILENT,
    "late": AnomalyCause.LOOP_LATE,
    "uncommitted": AnomalyCause.LOOP_UNCOMMITTED,
    "": AnomalyCause.LOOP_SEEKING,
}
"""The causes of an endless loop, by the summary's reason for which the consumer drops out of its group."""


class TriedSettings(Struct, frozen=True):
    """Settings that replace the application's own in a simulation.

    Args:
        of_clients: arguments of aiokafka's clients.
        of_topics: settings of the topics with results.
    """

    of_clients: dict[str, Any] = {}
    of_topics: dict[str, str] = {}


_ALL_ACKS = {"acks": "all"}
_REPLICATED = {"replication.factor": "3"}
_TWO_IN_SYNC = {"min.insync.replicas": "2"}
_CLEAN = {"unclean.leader.election.enable": "false"}
SETTINGS_AGAINST: dict[AnomalyCause, Sequence[TriedSettings]] = {
    AnomalyCause.RETRY: [TriedSettings({**_ALL_ACKS, "enable_idempotence": True})],
    AnomalyCause.RESULT_VANISHED: [TriedSettings(_ALL_ACKS), TriedSettings(_ALL_ACKS, _TWO_IN_SYNC)],
    AnomalyCause.ONE_REPLICA: [TriedSettings({}, _REPLICATED), TriedSettings({}, _REPLICATED | _TWO_IN_SYNC)],
    AnomalyCause.ONE_IN_SYNC: [TriedSettings({}, _TWO_IN_SYNC), TriedSettings({}, _TWO_IN_SYNC | _CLEAN)],
    AnomalyCause.UNCLEAN_ELECTION: [TriedSettings({}, _CLEAN), TriedSettings({}, _CLEAN | _TWO_IN_SYNC)],
    AnomalyCause.NOT_ACKNOWLEDGED: [TriedSettings(_ALL_ACKS)],
    AnomalyCause.SKIPPED: [TriedSettings({"auto_offset_reset": "earliest"})],
    AnomalyCause.READ_ABORTED: [TriedSettings({"isolation_level": "read_committed"})],
}
"""Settings that may prevent a cause, the simplest first."""
_BY_BROKERS = (
    AnomalyCause.RESULT_VANISHED,
    AnomalyCause.ONE_REPLICA,
    AnomalyCause.ONE_IN_SYNC,
    AnomalyCause.UNCLEAN_ELECTION,
)
"""With another setting, the same faults may lose a result for another of these causes."""


def are_causes_related(one: AnomalyCause, other: AnomalyCause) -> bool:
    """Return True if both are the same cause, or both blame the brokers for a loss."""
    return one is other or (one in _BY_BROKERS and other in _BY_BROKERS)

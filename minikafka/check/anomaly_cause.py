"""The causes of lost, repeated or misread records in an application, and their cures."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from enum import StrEnum
from typing import Any, NamedTuple

from msgspec import Struct

_TRANSACTION = "write the result and the offset in one transaction, and read with isolation.level=read_committed"
_FLUSH = "before the program ends, flush the producer, and then commit only the records whose results are stored"
_IDEMPOTENT = "enable.idempotence=true and acks=all"
"""These always come together, because clients refuse idempotence with another value of acks."""
_IDEMPOTENCE = f"set {_IDEMPOTENT}"
_PRODUCER_RETRIES = f"leave retries to the producer, with {_IDEMPOTENT}"
_READ_COMMITTED = "set isolation.level=read_committed"
_KEYS = "let readers of the result ignore repeated keys"
_OUTCOME = "the outcome of each write"
_RETRY_OR_EXIT = "and retry or exit if it failed"
_CHECK_OUTCOME = f"check {_OUTCOME}; after an error, write again, or exit without a commit"
_COMMIT_STORED = (
    f"commit only records whose results are stored: check {_OUTCOME}, write again after a timeout, "
    "and read discarded records again"
)
_COMMIT_AFTER = (
    f"commit only after the result is stored: set enable.auto.commit=false, wait for {_OUTCOME}, {_RETRY_OR_EXIT}"
)
"""Requests do not show who commits too early, or whether it has ignored an error. This cures each such mistake."""
_GROUP = f"read as a group with a fixed group.id and auto.offset.reset=earliest; {_COMMIT_AFTER}"
"""A group alone would trade the loss for another one, because most clients then commit by a timer."""


class AnomalyCause(StrEnum):
    """The cause of an anomaly, and the measures that prevent it. As a string, it is a sentence."""

    COMMITTED_EARLY = (
        "the offset was committed before a result was written.",
        _COMMIT_AFTER,
    )
    COMMITTED_BY_TIMER = (
        "the offset was committed automatically before a result was written: by a timer, in a rebalance or on close.",
        _COMMIT_AFTER,
    )
    HIGHEST_OFFSET = (
        "the offset of a later record was committed while this one was still being processed.",
        "commit only up to the first record that is not processed yet",
    )
    NOT_FLUSHED = (
        "the program committed the offset, and ended before the result was written.",
        _FLUSH,
    )
    COMMITTED_ON_CLOSE = (
        "after a failed write, the program committed the offset and exited: it commits on close, or ignores the error.",
        _COMMIT_AFTER,
    )
    UNDETERMINED = (
        (
            "the offset was committed while a write was failing or waiting. The runs do not show whether the program "
            "commits too early, gives up such a write, or commits when it closes its consumer."
        ),
        _COMMIT_AFTER,
    )
    SOUGHT_PAST = (
        "the consumer moved past the record without receiving it.",
        "wait for the committed offset, and do not seek after a restart or a rebalance",
    )
    NOT_ACKNOWLEDGED = (
        "the application sends with acks=0, so it committed without knowing whether the result was written.",
        f"set acks=all; {_COMMIT_AFTER}",
    )
    ERROR_SWALLOWED = (
        "after a failed write, the program went on without storing this record's result.",
        _CHECK_OUTCOME,
        "commit only up to the first record whose result is not stored",
    )
    SAVED_ONLY = (
        "the program saved the record in its database, but did not write its result in time.",
        "mark a record as processed only together with its result, or after it",
        "if the program takes up unfinished records after a longer time, add --late SECONDS",
    )
    ANSWERED_EARLY = (
        "the program accepted the request, although its result was not stored.",
        "respond only after the write is acknowledged, and with an error if it has failed",
    )
    TAKEN_FOR_DONE = (
        "the program received the record again after its restart, and committed it without writing a result.",
        "mark a record as processed only together with its result, or after it",
    )
    DROPPED = (
        "the program committed the offset and kept running, but did not store a result for the record.",
        _COMMIT_STORED,
        "if the result only takes longer, add --late SECONDS",
    )
    CLIENT_COMMITTED = (
        "the client library committed a transaction in which a broker had refused the result.",
        "wait for the result of each send inside the transaction, and abort it after an error",
    )
    SEQUENCE_GAP = (
        "after a refused batch, the client library went on with the next sequence number, so the broker refused this result too.",
        "wait for the result of each send; after an error, create a new producer or let the program end",
    )
    RENUMBERED = (
        "the client library gave a batch the wrong sequence number, so the broker could not tell results from their copies.",
        "wait for the acknowledgement of each result before the program sends the next one",
    )
    RESULT_ABORTED = (
        "a broker acknowledged the result, but its transaction was not committed.",
        "commit the offset in the transaction of the result",
        "after a failed transaction, seek back to the committed offsets or let the program end",
    )
    LOST_ON_THE_WAY = (
        "the application passed the record on to a topic that it reads itself, and wrote no result from there.",
        "in the consumer of that topic, too, commit only after the result is written",
        "if that consumer waits before it tries again, add --late SECONDS",
    )
    SET_ASIDE = (
        "the application wrote the record to another topic instead of writing its result.",
        "after an error that can pass, write the result again or let the program end",
        "if records may end in that topic, name it with --dead-letters",
    )
    IN_MEMORY = (
        "the program keeps its results only in memory, and commits their offsets.",
        "store the results before the commit",
        "read the topic from its beginning at each start",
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
        "the consumer had no committed offset, and started past the record.",
        _GROUP,
    )
    OFFSETS_UNREAD = (
        "the consumer commits offsets, but did not ask for them when it started again.",
        "start each partition at the group's committed offset, and not at its beginning or end",
    )
    WRONG_OFFSET = (
        "an offset past the record was committed before the consumer had received the record.",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    RETRY = (
        "the producer sent the result again after a lost response, and the broker stored it twice.",
        _IDEMPOTENCE,
    )
    SENT_AGAIN = (
        "the application sent the result again, though the first one had been stored.",
        _PRODUCER_RETRIES,
        _KEYS,
    )
    REPEATED_ON_THE_WAY = (
        "the application passed the record on to a topic that it reads itself; the check cannot see which step repeated it.",
        f"commit the offsets of that topic before a rebalance or an exit, and write to it with {_IDEMPOTENT}",
        _TRANSACTION,
        _KEYS,
    )
    SOUGHT_BACK = (
        "the consumer went back to the record, although a later offset was committed.",
        "wait for the committed offset, and do not seek after a restart or a rebalance",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    COMMIT_LATE = (
        "the application ended after it wrote the result and before it committed the offset.",
        _TRANSACTION,
        _KEYS,
    )
    UNCOMMITTED_AT_STOP = (
        "after SIGTERM, the program ended normally without committing the offset of a written result.",
        "on SIGTERM, finish the running writes, commit their offsets, and then close the consumer",
        _KEYS,
    )
    ONE_BEHIND = (
        "the program commits the offset of a processed record instead of the next offset.",
        "commit the offset of the last processed record plus 1, each in its own partition",
    )
    FROM_BEGINNING = (
        "the consumer has no committed offsets of an earlier process, so it read the partition again.",
        _GROUP,
        _KEYS,
    )
    READ_AGAIN = (
        "the consumer received the record again, and the application processed it again.",
        "before a rebalance or a seek, finish the received records and commit them",
        _TRANSACTION,
        _KEYS,
    )
    READ_ABORTED = (
        "the consumer also receives records of aborted transactions, which do not count.",
        _READ_COMMITTED,
    )
    OVERTAKEN = (
        "a later record's result was stored first.",
        f"send the results of one partition in order, with {_IDEMPOTENT}",
    )
    NOT_REACHED = (
        "the application did not process it, although its offset was never committed.",
        "let the program end on an error, so that it is started again",
    )
    STOPPED_WRITING = (
        "after a failed write, the program kept running but stored no further result: it ignores the error, or hangs.",
        f"check {_OUTCOME}; after an error, exit, or write again with a new producer",
    )
    COUNTED_TWICE = (
        "the numbers are higher than without faults, because records were processed twice.",
        _TRANSACTION,
        "store the offset or the id of each record together with the total, and skip known ones",
    )
    STATE_LOST = (
        "the results differ from those without faults: the program lost records or a part of its state.",
        "store the state before the commit, and restore it when partitions are assigned",
    )
    NOT_SENT_AGAIN = (
        "the result was not stored, and the program did not send it again before the run ended.",
        "mark a record as sent only after a broker has acknowledged it",
        "if the program takes up claimed records again after a time, shorten that time",
    )

    def __new__(cls, sentence: str, *_: str) -> AnomalyCause:
        """Make the sentence the value, by which JSON and pickle identify the cause."""
        cause = str.__new__(cls, sentence)
        cause._value_ = sentence
        return cause

    def __init__(self, sentence: str, *cures: str) -> None:
        self.sentence = sentence
        self.cures = cures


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
)
"""The causes of repeats that no fault excuses."""


class _Library(NamedTuple):
    """How the cures change for a client library.

    Args:
        name: a pattern for the name that the client sends to the brokers.
        wording: the replacements for settings, phrases and whole cures. An empty cure is left out.
        has_keywords: True if settings are keyword arguments in Python.
        keeps_auto_commit: another way to commit only after the result is stored.
    """

    name: str
    wording: Mapping[str, str] = {}
    has_keywords: bool = False
    keeps_auto_commit: str = ""


_AFTER_OUTCOME = f"wait for {_OUTCOME}, retry or exit if it failed, and then call"
_UPGRADE = "upgrade to the latest kafka-python (not the fork kafka-python-ng)"
_DELIVERY_REPORT = {_OUTCOME: f"{_OUTCOME} (its delivery report)"}
_STORE_OFFSETS = (
    "to keep auto-commit, set enable.auto.offset.store=false, and store each offset after its result: "
    "librdkafka stores it when poll returns"
)
_SPRING = (
    "with Spring, join() each send, let errors leave the listener, and add the bean "
    "new DefaultErrorHandler(new FixedBackOff(1000, Long.MAX_VALUE)), because the default skips a record "
    "after ten attempts; without Spring, "
)
_CLOUD_STREAM = (
    "let errors leave the function, and set spring.cloud.stream.kafka.default.producer.sync=true and "
    "spring.cloud.stream.default.consumer.max-attempts=2147483647"
)
_OF_FAILED_WRITES = (_COMMIT_AFTER, _CHECK_OUTCOME, _COMMIT_STORED)
_SARAMA_IDEMPOTENT = "Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1"
_KGO_ACKS = "kgo.RequiredAcks(kgo.AllISRAcks())"
_KGO_COMMITTED = "kgo.FetchIsolationLevel(kgo.ReadCommitted())"
_LIBRARIES = (
    # The names of confluent-kafka contain those of kafka-python and kafka-go, so it comes first.
    # Only in Python does a commit without arguments return before it has read the positions.
    _Library(
        "confluent-kafka-python",
        {
            **_DELIVERY_REPORT,
            _RETRY_OR_EXIT: (
                "retry or exit if it failed, and then call commit(message): "
                "a bare commit() can take the next record's offset"
            ),
        },
        keeps_auto_commit=_STORE_OFFSETS,
    ),
    _Library("confluent-kafka", _DELIVERY_REPORT, keeps_auto_commit=_STORE_OFFSETS),
    # Idempotence came with 2.2. The fork lacks it, but has the same client ids as the releases up to 2.2.3.
    # A producer's id has no version, but a recent release sends the name of its software first.
    _Library(
        r"kafka-python-(1\.|2\.[01]\.|2\.2\.[0-3]\b)|^kafka-python-producer",
        {
            **{cure: f"{_UPGRADE}, and {cure}" for cure in (_IDEMPOTENCE, _TRANSACTION, _READ_COMMITTED)},
            f"with {_IDEMPOTENT}": f"with {_IDEMPOTENT}, after an {_UPGRADE}",
            _COMMIT_AFTER: f"{_COMMIT_AFTER}; {_UPGRADE}, because older releases can commit records that are only fetched",
        },
        has_keywords=True,
    ),
    _Library("kafka-python", has_keywords=True),
    # It rebalances in the background, so a commit after the work alone would repeat the running record.
    _Library(
        "aiokafka",
        {_COMMIT_AFTER: f"{_COMMIT_AFTER}; let on_partitions_revoked wait for the running record's commit"},
        has_keywords=True,
    ),
    _Library(
        "kafkajs",
        {
            _COMMIT_AFTER: (
                "await each write in the handler, because kafkajs commits when it returns; let its errors propagate, "
                "exit on the consumer's CRASH event, and call commitOffsets or resolveOffset only after the write"
            ),
            "let the program end on an error": "let the program end on an error and on the consumer's CRASH event",
            "enable.idempotence=true": "idempotent: true",
            "auto.offset.reset=earliest": "fromBeginning: true",
            "isolation.level=read_committed": "readUncommitted: false",
            "group.id": "groupId",
            "acks=all": "acks: -1",
        },
    ),
    # It has neither an idempotent producer nor transactions.
    _Library(
        "kafka-go",
        {
            _COMMIT_AFTER: f"use FetchMessage, because ReadMessage commits first; {_AFTER_OUTCOME} CommitMessages",
            _IDEMPOTENCE: _KEYS,
            _PRODUCER_RETRIES: "",
            _TRANSACTION: "",
            # It discards the list of aborted transactions in a fetch response (kafka-go#1332).
            _READ_COMMITTED: (
                "read with another library, because kafka-go delivers aborted records at any IsolationLevel: "
                f"for example franz-go, with {_KGO_COMMITTED}"
            ),
            f", and write to it with {_IDEMPOTENT}": "",
            f"in order, with {_IDEMPOTENT}": "one after the other",
            "auto.offset.reset=earliest": "StartOffset: kafka.FirstOffset",
            "group.id": "GroupID",
            "acks=all": "RequiredAcks: kafka.RequireAll",
        },
    ),
    _Library(
        "sarama",
        {
            _COMMIT_AFTER: f"mark only processed records: {_AFTER_OUTCOME} MarkMessage",
            _IDEMPOTENT: _SARAMA_IDEMPOTENT,
            "auto.offset.reset=earliest": "Consumer.Offsets.Initial = sarama.OffsetOldest",
            "isolation.level=read_committed": "Consumer.IsolationLevel = sarama.ReadCommitted",
            "group.id": "name",
            "acks=all": "Producer.RequiredAcks = sarama.WaitForAll",
        },
    ),
    _Library(
        r"\bkgo\b",  # franz-go
        {
            # It refuses DisableAutoCommit beside GreedyAutoCommit or AutoCommitMarks.
            "enable.auto.commit=false": "kgo.DisableAutoCommit() instead of any other auto-commit option",
            _RETRY_OR_EXIT: "retry or exit if it failed, and then call CommitRecords",
            _IDEMPOTENT: f"{_KGO_ACKS} and no kgo.DisableIdempotentWrite()",
            # ConsumeStartOffset outranks ConsumeResetOffset, and older releases lack it. Both default to the start.
            "auto.offset.reset=earliest": (
                "kgo.NewOffset().AtStart() in any kgo.ConsumeStartOffset or kgo.ConsumeResetOffset"
            ),
            "isolation.level=read_committed": _KGO_COMMITTED,
            "group.id": "kgo.ConsumerGroup",
            "acks=all": _KGO_ACKS,
        },
    ),
    # It overrides group.id, and ignores a bean that handles errors. A named group starts at the earliest offset.
    _Library(
        r"spring-cloud-stream|consumer-anonymous\.",
        {
            **dict.fromkeys(_OF_FAILED_WRITES, _CLOUD_STREAM),
            _GROUP: f"read as a group with a fixed spring.cloud.stream.default.group; {_CLOUD_STREAM}",
        },
    ),
    # Requests do not show Spring Kafka. It turns auto-commit off, and commits a record that its listener gave up.
    _Library("apache-kafka-java", {cure: _SPRING + cure for cure in _OF_FAILED_WRITES}),
)
_OUTSIDE_KAFKA = {
    _TRANSACTION: "",
    _PRODUCER_RETRIES: "make the write idempotent, for example with the id of the record as a unique key",
    _FLUSH: "before the program ends, finish the running writes, and then commit only the records whose results are stored",
    _OUTCOME: _OUTCOME,  # without the words for the library's producer
}
"""The wording if the results are not in Kafka. It takes precedence over that of the library."""
_CLIENT_SETTING = re.compile(r"(?:enable|auto|isolation|group)\.[a-z.]+(?:=[a-z_]+)?|acks=all")


def suggest_fixes_for_cause(cause: AnomalyCause, client: str, *, has_topics: bool) -> list[str]:
    """Return the cures of a cause that fit an application. The first is true for each mistake with that cause.

    Args:
        client: the names of its clients. An unknown library gets Kafka's names of the settings.
        has_topics: False if the results are not in Kafka, so that no transaction covers them.
    """
    library = next((each for each in _LIBRARIES if re.search(each.name, client)), _Library(""))
    wording = {**library.wording, **({} if has_topics else _OUTSIDE_KAFKA)}
    cures = [_reword(cure, wording) for cure in cause.cures]
    if _COMMIT_AFTER in cause.cures:
        cures.append(library.keeps_auto_commit)
    if library.has_keywords:
        cures = [_CLIENT_SETTING.sub(_config_as_python_keyword_argument, cure) for cure in cures]
    return list(filter(None, cures))


def _reword(cure: str, wording: Mapping[str, str]) -> str:
    """Replace the phrases of a cure, and prefer a long phrase to the settings in it."""
    phrases = "|".join(map(re.escape, sorted(wording, key=len, reverse=True)))
    return re.sub(phrases, lambda phrase: wording[phrase[0]], cure) if wording else cure


def _config_as_python_keyword_argument(setting: re.Match[str]) -> str:
    name, equals, value = setting[0].partition("=")
    literal = value.title() if value in ("true", "false", "") else f'"{value}"'
    return name.replace(".", "_") + equals + literal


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

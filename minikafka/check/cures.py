"""The cures that several causes share, and their wording for a program's client library and settings."""

import re
from collections.abc import Collection, Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple

from minikafka.cluster.reports.client_spelling import spell_settings


class Setting(StrEnum):
    """A value that a cure can advise, and that the check can see a program use. As a string, it is as in a cure."""

    ACKS_ALL = "acks=all"
    IDEMPOTENCE = "enable.idempotence=true"
    READ_COMMITTED = "isolation.level=read_committed"
    MANUAL_COMMITS = "enable.auto.commit=false"
    EARLIEST = "auto.offset.reset=earliest"
    FIXED_GROUP = "group.id"
    OFFSETS_IN_TRANSACTION = "sendOffsetsToTransaction"
    TWO_IN_SYNC = "min.insync.replicas=2"


TRANSACTION = "write the result and the offset in one transaction, and read with isolation.level=read_committed"
OFFSETS_IN_TRANSACTION = (
    "commit the offsets in the transaction of the results, with sendOffsetsToTransaction; "
    "remove every other commit, and set enable.auto.commit=false"
)
FLUSH = "before the program ends, flush the producer, and then commit only the records whose results are stored"
IDEMPOTENT = "enable.idempotence=true and acks=all"
"""Clients refuse idempotence with another value of acks."""
IDEMPOTENCE = f"set {IDEMPOTENT}"
PRODUCER_RETRIES = f"leave retries to the producer, with {IDEMPOTENT}"
DURABLE = "set acks=all for the producer, and min.insync.replicas=2 for the topic"
READ_COMMITTED = "set isolation.level=read_committed"
KEYS = "let readers of the result ignore repeated keys"
IN_ORDER = f"send the results of one partition in order, with {IDEMPOTENT}"
ONE_BY_ONE = "wait for the acknowledgement of each result before the program sends the next one"
FINISH_RECEIVED = "before a rebalance or a seek, finish the received records and commit them"
FINISH_RETRIES = f"commit the offsets of that topic before a rebalance or an exit, and write to it with {IDEMPOTENT}"
OUTCOME = "the outcome of each write"
_RETRY_OR_EXIT = "and retry or exit if it failed"
CHECK_OUTCOME = f"check {OUTCOME}; after an error, write again, or exit without a commit"
COMMIT_STORED = (
    f"commit only records whose results are stored: check {OUTCOME}, write again after a timeout, "
    "and read discarded records again"
)
COMMIT_AFTER = (
    f"commit only after the result is stored: set enable.auto.commit=false, wait for {OUTCOME}, {_RETRY_OR_EXIT}"
)
"""Requests do not show who commits too early, or whether it has ignored an error. This cures each such mistake."""
GROUP = f"read as a group with a fixed group.id and auto.offset.reset=earliest; {COMMIT_AFTER}"
"""A group alone would trade the loss for another one, because most clients then commit by a timer."""
EARLIEST = "set auto.offset.reset=earliest"
"""Takes the place of `GROUP` for a program that has a group."""

_WITHOUT: Mapping[Setting, Mapping[str, str]] = {
    Setting.IDEMPOTENCE: {
        PRODUCER_RETRIES: "leave retries to the producer: wait for the outcome of a write instead of sending it again",
        f", and write to it with {IDEMPOTENT}": "",
    },
    Setting.ACKS_ALL: {" and acks=all": "", "set acks=all; ": "", "acks=all for the producer, and ": ""},
    Setting.READ_COMMITTED: {", and read with isolation.level=read_committed": ""},
    Setting.MANUAL_COMMITS: {"set enable.auto.commit=false, ": "", ", and set enable.auto.commit=false": ""},
    Setting.EARLIEST: {" and auto.offset.reset=earliest": ""},
    Setting.FIXED_GROUP: {
        "read as a group with a fixed group.id and ": "set ",
        "read as a group with a fixed group.id; ": "",
    },
    Setting.OFFSETS_IN_TRANSACTION: {"the offset in one transaction": "sendOffsetsToTransaction"},
    Setting.TWO_IN_SYNC: {", and min.insync.replicas=2 for the topic": "", " and min.insync.replicas=2": ""},
}
"""How a cure changes if the program has a setting already. A cure that still names the setting is left out."""


class _Library(NamedTuple):
    """How the cures change for a client library.

    Args:
        name: a pattern for the name that the client sends to the brokers.
        wording: the replacements for phrases and whole cures. An empty cure is left out.
        keeps_auto_commit: another way to commit only after the result is stored.
    """

    name: str
    wording: Mapping[str, str] = {}
    keeps_auto_commit: str = ""


_AFTER_OUTCOME = f"wait for {OUTCOME}, retry or exit if it failed, and then call"
_UPGRADE = "upgrade to the latest kafka-python (not the fork kafka-python-ng)"
_DELIVERY_REPORT = {OUTCOME: f"{OUTCOME} (its delivery report)"}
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
_OF_FAILED_WRITES = (COMMIT_AFTER, CHECK_OUTCOME, COMMIT_STORED)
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
            **{cure: f"{_UPGRADE}, and {cure}" for cure in (IDEMPOTENCE, TRANSACTION, READ_COMMITTED)},
            f"with {IDEMPOTENT}": f"with {IDEMPOTENT}, after an {_UPGRADE}",
            COMMIT_AFTER: f"{COMMIT_AFTER}; {_UPGRADE}, because older releases can commit records that are only fetched",
        },
    ),
    _Library("kafka-python"),
    # It rebalances in the background, so a commit after the work alone would repeat the running record.
    _Library(
        "aiokafka",
        {
            COMMIT_AFTER: f"{COMMIT_AFTER}; let on_partitions_revoked wait for the running record's commit",
            FINISH_RECEIVED: f"{FINISH_RECEIVED}: let on_partitions_revoked wait for that",
        },
    ),
    _Library(
        "kafkajs",
        {
            COMMIT_AFTER: (
                "await each write in the handler, because kafkajs commits when it returns; let its errors propagate, "
                "exit on the consumer's CRASH event, and call commitOffsets or resolveOffset only after the write"
            ),
            "let the program end on an error": "let the program end on an error and on the consumer's CRASH event",
            "send them from the handler": "call heartbeat() in the handler",
            # Concurrent sends overtake each other with any settings.
            IN_ORDER: "",
            ONE_BY_ONE: "await each send before you start the next one",
        },
    ),
    # It has neither an idempotent producer nor transactions.
    _Library(
        "kafka-go",
        {
            COMMIT_AFTER: f"use FetchMessage, because ReadMessage commits first; {_AFTER_OUTCOME} CommitMessages",
            IDEMPOTENCE: KEYS,
            PRODUCER_RETRIES: "",
            TRANSACTION: "",
            OFFSETS_IN_TRANSACTION: "",
            # It discards the list of aborted transactions in a fetch response (kafka-go#1332).
            READ_COMMITTED: (
                "read with another library, because kafka-go delivers aborted records at any IsolationLevel: "
                f"for example franz-go, with {_KGO_COMMITTED}"
            ),
            f", and write to it with {IDEMPOTENT}": "",
            IN_ORDER: "",
        },
    ),
    _Library(
        "sarama",
        {
            COMMIT_AFTER: f"mark only processed records: {_AFTER_OUTCOME} MarkMessage",
        },
    ),
    _Library(
        r"\bkgo\b",  # franz-go
        {
            _RETRY_OR_EXIT: "retry or exit if it failed, and then call CommitRecords",
            ", and set enable.auto.commit=false": "",  # a session turns it off
        },
    ),
    # It overrides group.id, and ignores a bean that handles errors. A named group starts at the earliest offset.
    _Library(
        r"spring-cloud-stream|consumer-anonymous\.",
        {
            **dict.fromkeys(_OF_FAILED_WRITES, _CLOUD_STREAM),
            GROUP: f"read as a group with a fixed spring.cloud.stream.default.group; {_CLOUD_STREAM}",
        },
    ),
    # Requests do not show Spring Kafka. It turns auto-commit off, and commits a record that its listener gave up.
    _Library("apache-kafka-java", {cure: _SPRING + cure for cure in _OF_FAILED_WRITES}),
)
_OUTSIDE_KAFKA = {
    TRANSACTION: "",
    PRODUCER_RETRIES: "make the write idempotent, for example with the id of the record as a unique key",
    FLUSH: "before the program ends, finish the running writes, and then commit only the records whose results are stored",
    OUTCOME: OUTCOME,  # without the words for the library's producer
}
"""The wording if the results are not in Kafka. It takes precedence over that of the library."""
_SEVERAL_RESULTS = {"after the result is stored": "after all results of the record are stored"}


def fit_cures(
    cures: Sequence[str],
    client: str,
    *,
    has_topics: bool,
    in_use: Collection[Setting] = (),
    has_several_results: bool = False,
    is_avoidable: bool = True,
    commits_by_timer: bool = True,
) -> list[str]:
    """Return the cures of a cause as they apply to a program. The first is true for each mistake with that cause.

    Args:
        client: the names of its clients. An unknown library gets Kafka's names of the settings.
        has_topics: False if the results are not in Kafka, so that no transaction covers them.
        in_use: the settings that the program is known to have. No cure advises them.
        has_several_results: True if the record has more than one result without faults.
        is_avoidable: False for a repeat whose fault left the program no time to commit.
        commits_by_timer: False if the program commits as a part of its work, so it has no auto-commit to keep.
    """
    library = next((each for each in _LIBRARIES if re.search(each.name, client)), _Library(""))
    wording = {**library.wording, **({} if has_topics else _OUTSIDE_KAFKA)}
    unfitting = [] if is_avoidable else [FINISH_RECEIVED, FINISH_RETRIES]
    unfitting.append(GROUP if EARLIEST in cures and Setting.FIXED_GROUP in in_use else EARLIEST)
    cures = [cure for cure in cures if cure not in unfitting]
    fitted = [_reword(cure, wording) for cure in cures]
    if COMMIT_AFTER in cures and commits_by_timer:
        fitted.append(library.keeps_auto_commit)
    for setting in filter(in_use.__contains__, _WITHOUT):
        fitted = [shorter for cure in fitted if setting not in (shorter := _reword(cure, _WITHOUT[setting]))]
    fitted = [spell_settings(_reword(cure, _SEVERAL_RESULTS if has_several_results else {}), client) for cure in fitted]
    return list(filter(None, fitted))


def _reword(cure: str, wording: Mapping[str, str]) -> str:
    """Replace the phrases of a cure, and prefer a long phrase to the settings in it."""
    phrases = "|".join(map(re.escape, sorted(wording, key=len, reverse=True)))
    return re.sub(phrases, lambda phrase: wording[phrase[0]], cure) if wording else cure

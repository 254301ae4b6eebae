"""One profile for each client library: how it is recognized, how it spells a setting, and which cures differ for it."""

import re
from dataclasses import dataclass, replace

from minikafka.advice import cures
from minikafka.advice.cure import Cure, Setting, Step, Timeout, build_cure, set_step


@dataclass(frozen=True, slots=True, eq=False)
class ClientProfile:
    """What a cure must know about a client library in order to work as it is printed.

    Attributes:
        name: the name of the library.
        pattern: matches the software name or the default client id that the library sends to the brokers.
        spelling: the library's names for the settings and timeouts that it does not spell as Kafka does.
        needs: for a setting, the other settings without which the library refuses to start.
        lacks: the settings that the library does not have, or ignores. No cure advises them.
        after_upgrade: the settings that only a later release has. A cure that advises one begins with `upgrade`.
        replacements: the cures that take the place of those in the catalogue; None if a cure does not help.
            A replacement can contain the cure that it replaces.
        outcome: how the library reports the outcome of a write.
        keeps_auto_commit: another way than `COMMIT_AFTER` to commit only after the result is stored.
    """

    name: str
    pattern: str
    spelling: frozendict[Setting | Timeout, str] = frozendict()
    needs: frozendict[Setting, tuple[Setting, ...]] = frozendict({Setting.IDEMPOTENCE: (Setting.ACKS_ALL,)})
    lacks: frozenset[Setting] = frozenset()
    after_upgrade: frozenset[Setting] = frozenset()
    upgrade: Step | None = None
    replacements: frozendict[Cure, Cure | None] = frozendict()
    outcome: str = "the outcome of each write"
    keeps_auto_commit: Cure | None = None


def _commit_after_outcome(call: str, *first: Step) -> Cure:
    return build_cure(*first, f"wait for {{outcome}}, retry or exit if it failed, and then call {call}")


_MANUAL_COMMITS = (cures.COMMIT_ONLY_AFTER, set_step(Setting.MANUAL_COMMITS, then=", "))
_AGAINST_FAILED_WRITES = (cures.COMMIT_AFTER, cures.CHECK_OUTCOME, cures.COMMIT_STORED)
_BACKGROUND_HEARTBEATS = frozendict[Cure, Cure | None]({cures.KEEP_HEARTBEATS: cures.RAISE_SESSION_TIMEOUT})
"""For a library that sends heartbeats from a thread of its own, and has no call with which a handler could send one."""
_IDEMPOTENCE_KEEPS_ORDER = frozendict[Cure, Cure | None](
    {
        cures.ORDERED_RETRIES: build_cure(
            Step("wait for the result of each send before the next", then=", or "), set_step(Setting.IDEMPOTENCE)
        )
    }
)

UNKNOWN_CLIENT = ClientProfile(
    "an unknown library",
    "",
    # A writer of kafka-go, which lacks idempotence, sends neither a client id nor the name of its software.
    replacements=frozendict(
        {
            cures.IDEMPOTENT_PRODUCER: build_cure(
                cures.IDEMPOTENCE, Step("if the client lacks idempotence", then=", "), cures.DROP_REPEATS
            )
        }
    ),
)

LIBRDKAFKA = ClientProfile(
    "librdkafka",
    "confluent-kafka|rdkafka",
    replacements=_BACKGROUND_HEARTBEATS
    | _IDEMPOTENCE_KEEPS_ORDER
    | {
        # It refuses to start if the session timeout is the longer one.
        cures.RAISE_SESSION_TIMEOUT: build_cure("raise {session_timeout}, and keep {poll_interval} at least as long"),
        cures.MURMUR2: build_cure("set partitioner=murmur2_random"),
    },
    outcome="the outcome of each write (its delivery report)",
    keeps_auto_commit=build_cure(
        "to keep auto-commit, set enable.auto.offset.store=false, and store each offset after its result: "
        "librdkafka stores it when poll returns"
    ),
)
CONFLUENT_KAFKA_PYTHON = replace(
    LIBRDKAFKA,
    name="confluent-kafka",
    pattern="confluent-kafka-python",
    spelling=frozendict({Setting.OFFSETS_IN_TRANSACTION: "send_offsets_to_transaction"}),
    replacements=LIBRDKAFKA.replacements
    | {
        # Only in Python does a commit without arguments return before it has read the positions.
        cures.COMMIT_AFTER: _commit_after_outcome(
            "commit(message): a bare commit() can take the next record's offset", *_MANUAL_COMMITS
        )
    },
)

KAFKA_PYTHON = ClientProfile(
    "kafka-python",
    "kafka-python",
    spelling=frozendict(
        {
            Setting.ACKS_ALL: 'acks="all"',
            Setting.IDEMPOTENCE: "enable_idempotence=True",
            Setting.READ_COMMITTED: 'isolation_level="read_committed"',
            Setting.MANUAL_COMMITS: "enable_auto_commit=False",
            Setting.EARLIEST: 'auto_offset_reset="earliest"',
            Setting.FIXED_GROUP: "group_id",
            Setting.OFFSETS_IN_TRANSACTION: "send_offsets_to_transaction",
            Timeout.SESSION: "session_timeout_ms",
            Timeout.POLL_INTERVAL: "max_poll_interval_ms",
            Timeout.REBALANCE: "max_poll_interval_ms",
        }
    ),
    replacements=_BACKGROUND_HEARTBEATS,
)
_UPGRADE = "upgrade to the latest kafka-python (not the fork kafka-python-ng)"
# Idempotence came with 2.2. The fork lacks it, but has the same client ids as the releases up to 2.2.3.
# A producer's id has no version, but a recent release sends the name of its software first.
OLD_KAFKA_PYTHON = replace(
    KAFKA_PYTHON,
    pattern=r"kafka-python-(1\.|2\.[01]\.|2\.2\.[0-3]\b)|^kafka-python-producer",
    after_upgrade=frozenset({Setting.IDEMPOTENCE, Setting.OFFSETS_IN_TRANSACTION, Setting.READ_COMMITTED}),
    upgrade=Step(_UPGRADE, then=", and "),
    replacements=KAFKA_PYTHON.replacements
    | {
        cures.COMMIT_AFTER: build_cure(
            cures.COMMIT_AFTER, f"{_UPGRADE}, because older releases can commit records that are only fetched"
        )
    },
)

AIOKAFKA = ClientProfile(
    "aiokafka",
    "aiokafka",
    # Its rebalance timeout is a setting of its own, and defaults to the session timeout.
    spelling=KAFKA_PYTHON.spelling | {Timeout.REBALANCE: "rebalance_timeout_ms"},
    replacements=frozendict(
        {
            # It rebalances in the background, so a commit after the work alone would repeat the running record.
            cures.COMMIT_AFTER: build_cure(
                cures.COMMIT_AFTER, "let on_partitions_revoked wait for the running record's commit"
            ),
            cures.FINISH_RECEIVED: build_cure(
                "before a rebalance or a seek, finish the received records and commit them: "
                "let on_partitions_revoked wait for that"
            ),
            cures.KEEP_HEARTBEATS: build_cure(
                Step("if the handler blocks the event loop, move that work to a thread", then=", or "),
                cures.RAISE_SESSION_TIMEOUT,
            ),
        }
    ),
)

KAFKAJS = ClientProfile(
    "kafkajs",
    "kafkajs",
    spelling=frozendict(
        {
            Setting.ACKS_ALL: "acks: -1",
            Setting.IDEMPOTENCE: "idempotent: true",
            Setting.READ_COMMITTED: "readUncommitted: false",
            Setting.MANUAL_COMMITS: "autoCommit: false",
            Setting.EARLIEST: "fromBeginning: true",
            Setting.FIXED_GROUP: "groupId",
            Setting.OFFSETS_IN_TRANSACTION: "transaction.sendOffsets",
            Timeout.SESSION: "sessionTimeout",
            Timeout.POLL_INTERVAL: "rebalanceTimeout",
            Timeout.REBALANCE: "rebalanceTimeout",
        }
    ),
    replacements=frozendict(
        {
            cures.COMMIT_AFTER: build_cure(
                "await each write in the handler, because kafkajs commits when it returns",
                "let its errors propagate, exit on the consumer's CRASH event, "
                "and call commitOffsets or resolveOffset only after the write",
            ),
            cures.EXIT_ON_ERROR: build_cure(
                "let the program end on an error and on the consumer's CRASH event, so that it is started again"
            ),
            cures.KEEP_HEARTBEATS: build_cure(
                Step("if a slow handler blocks the heartbeats, call heartbeat() in the handler", then=", or "),
                cures.RAISE_SESSION_TIMEOUT,
            ),
            # It chooses the partition again for each retry, and idempotence covers only one partition.
            cures.IDEMPOTENCE: build_cure(cures.IDEMPOTENCE, cures.KEYED_RECORDS),
            # Concurrent sends overtake each other with any settings.
            cures.IN_ORDER: None,
            cures.ONE_BY_ONE: build_cure("await each send before you start the next one"),
        }
    ),
)

_KGO_COMMITTED = "kgo.FetchIsolationLevel(kgo.ReadCommitted())"
KAFKA_GO = ClientProfile(
    "kafka-go",
    "kafka-go",
    spelling=frozendict(
        {
            Setting.ACKS_ALL: "RequiredAcks: kafka.RequireAll",
            Setting.EARLIEST: "StartOffset: kafka.FirstOffset",
            Setting.FIXED_GROUP: "GroupID",
            Timeout.SESSION: "SessionTimeout",
            Timeout.POLL_INTERVAL: "RebalanceTimeout",
            Timeout.REBALANCE: "RebalanceTimeout",
        }
    ),
    # It has neither an idempotent producer nor transactions, and discards the list of aborted transactions in a fetch
    # response (kafka-go#1332).
    lacks=frozenset({Setting.IDEMPOTENCE, Setting.OFFSETS_IN_TRANSACTION, Setting.READ_COMMITTED}),
    replacements=_BACKGROUND_HEARTBEATS
    | {
        cures.COMMIT_AFTER: _commit_after_outcome(
            "CommitMessages", Step("use FetchMessage, because ReadMessage commits first")
        ),
        cures.IDEMPOTENCE: cures.KEYS,
        cures.IDEMPOTENT_PRODUCER: cures.DROP_REPEATS,
        cures.READ_COMMITTED: build_cure(
            "read with another library, because kafka-go delivers aborted records at any IsolationLevel: "
            f"for example franz-go, with {_KGO_COMMITTED}"
        ),
        cures.TOPIC_FIRST: build_cure(
            Step("create the topic with all its partitions before the consumer starts", then=", or "),
            "set WatchPartitionChanges: true",
        ),
        cures.MURMUR2: build_cure("set Balancer: kafka.Murmur2Balancer{{}}"),
    },
)

SARAMA = ClientProfile(
    "Sarama",
    "sarama",
    spelling=frozendict(
        {
            Setting.ACKS_ALL: "Producer.RequiredAcks = sarama.WaitForAll",
            Setting.IDEMPOTENCE: "Producer.Idempotent = true, Net.MaxOpenRequests = 1",
            Setting.READ_COMMITTED: "Consumer.IsolationLevel = sarama.ReadCommitted",
            Setting.MANUAL_COMMITS: "Consumer.Offsets.AutoCommit.Enable = false",
            Setting.EARLIEST: "Consumer.Offsets.Initial = sarama.OffsetOldest",
            Setting.FIXED_GROUP: "name",
            Setting.OFFSETS_IN_TRANSACTION: "AddMessageToTxn",
            Timeout.SESSION: "Consumer.Group.Session.Timeout",
            Timeout.POLL_INTERVAL: "Consumer.Group.Rebalance.Timeout",
            Timeout.REBALANCE: "Consumer.Group.Rebalance.Timeout",
        }
    ),
    replacements=_BACKGROUND_HEARTBEATS
    | {
        cures.COMMIT_AFTER: _commit_after_outcome("MarkMessage", Step("mark only processed records", then=": ")),
        cures.MURMUR2: build_cure("set Producer.Partitioner = sarama.NewMurmur2Partitioner"),
    },
)

FRANZ_GO = ClientProfile(
    "franz-go",
    r"\bkgo\b",
    spelling=frozendict(
        {
            Setting.ACKS_ALL: "kgo.RequiredAcks(kgo.AllISRAcks())",
            Setting.IDEMPOTENCE: "idempotent writes (no kgo.DisableIdempotentWrite())",
            Setting.READ_COMMITTED: _KGO_COMMITTED,
            # It refuses DisableAutoCommit beside GreedyAutoCommit or AutoCommitMarks.
            Setting.MANUAL_COMMITS: "kgo.DisableAutoCommit() instead of any other auto-commit option",
            # ConsumeStartOffset outranks ConsumeResetOffset, and older releases lack it. Both default to the start.
            Setting.EARLIEST: "kgo.NewOffset().AtStart() in any kgo.ConsumeStartOffset or kgo.ConsumeResetOffset",
            Setting.FIXED_GROUP: "kgo.ConsumerGroup",
            Setting.OFFSETS_IN_TRANSACTION: "a kgo.GroupTransactSession",
            Timeout.SESSION: "kgo.SessionTimeout",
            Timeout.POLL_INTERVAL: "kgo.RebalanceTimeout",
            Timeout.REBALANCE: "kgo.RebalanceTimeout",
        }
    ),
    replacements=_BACKGROUND_HEARTBEATS
    | {
        cures.COMMIT_AFTER: _commit_after_outcome("CommitRecords", *_MANUAL_COMMITS),
        # A session turns auto-commit off.
        cures.OFFSETS_IN_TRANSACTION: build_cure(
            cures.SEND_OFFSETS, "remove every other commit", point=Setting.OFFSETS_IN_TRANSACTION
        ),
    },
)

# Requests do not show Spring Kafka. It turns auto-commit off, and commits a record that its listener gave up.
_WITH_SPRING = Step(
    "with Spring, join() each send, let errors leave the listener, and add the bean "
    "new DefaultErrorHandler(new FixedBackOff(1000, Long.MAX_VALUE)), because the default skips a record "
    "after ten attempts; without Spring",
    then=", ",
)
JAVA = ClientProfile(
    "Java",
    "apache-kafka-java",
    replacements=_BACKGROUND_HEARTBEATS
    | _IDEMPOTENCE_KEEPS_ORDER
    | {cure: build_cure(_WITH_SPRING, cure) for cure in _AGAINST_FAILED_WRITES},
)

_SYNCHRONOUS_BINDER = build_cure(
    "let errors leave the function, and set spring.cloud.stream.kafka.default.producer.sync=true and "
    "spring.cloud.stream.default.consumer.max-attempts=2147483647"
)
# It overrides group.id, and ignores a bean that handles errors. A named group starts at the earliest offset.
SPRING_CLOUD_STREAM = ClientProfile(
    "Spring Cloud Stream",
    r"spring-cloud-stream|consumer-anonymous\.",
    replacements=JAVA.replacements
    | dict.fromkeys(_AGAINST_FAILED_WRITES, _SYNCHRONOUS_BINDER)
    | {cures.GROUP: build_cure("read as a group with a fixed spring.cloud.stream.default.group", _SYNCHRONOUS_BINDER)},
)

PROFILES = (
    CONFLUENT_KAFKA_PYTHON,
    LIBRDKAFKA,
    OLD_KAFKA_PYTHON,
    KAFKA_PYTHON,
    AIOKAFKA,
    KAFKAJS,
    KAFKA_GO,
    SARAMA,
    FRANZ_GO,
    SPRING_CLOUD_STREAM,
    JAVA,
)
"""The first match wins. The names of confluent-kafka contain those of kafka-python and kafka-go, so it comes first."""


def recognize_client(*names: str | None) -> ClientProfile:
    """Return the profile of the library that sends these names. Pass its software name before its client id.

    >>> recognize_client("confluent-kafka-go", "billing").name
    'librdkafka'
    >>> recognize_client(None, "billing") is UNKNOWN_CLIENT
    True
    """
    joined = " ".join(filter(None, names))
    return next((each for each in PROFILES if re.search(each.pattern, joined)), UNKNOWN_CLIENT)

"""The client libraries, and the settings with which their programs make each mistake.

These names come from each library's documentation, and not from the profiles that are under test.
"""

from collections.abc import Mapping
from typing import NamedTuple

type Settings = Mapping[str, str]
"""The source text of each value, by the name of its setting. An option of franz-go has its arguments as its value."""


class Library(NamedTuple):
    """One client library under one group protocol.

    Args:
        program: the name by which running.py finds its program.
        syntax: the notation of its settings, which reader.py knows.
        consumer: the settings of a consumer that makes no mistake.
        resends: those of a producer that retries without idempotence.
        latest, uncommitted: those of a consumer that starts at the end, and of one that gets aborted records.
        session, poll_interval, rebalance: the names of its timeouts; empty if a program cannot exceed or set one.
        duration: the source text of a time in milliseconds.
        other_hash: the settings of a producer that does not hash keys with murmur2; None if murmur2 is its hash.
        no_retries: those of a producer that gives up after one attempt; None if it has no such setting.
    """

    program: str
    syntax: str
    consumer: Settings
    resends: Settings
    latest: Settings
    uncommitted: Settings
    session: str
    poll_interval: str
    rebalance: str
    duration: str = "{}"
    other_hash: Settings | None = None
    no_retries: Settings | None = None
    has_new_protocol: bool = False

    def timeouts(self, **milliseconds: int) -> dict[str, str]:
        """Return the settings for the timeouts that this library has."""
        names = {kind: getattr(self, kind) for kind in milliseconds}
        return {name: self.duration.format(milliseconds[kind]) for kind, name in names.items() if name}


def _with_new_protocol(library: Library) -> Library:
    consumer = {"auto.offset.reset": "earliest", "group.protocol": "consumer"}
    return library._replace(consumer=consumer, session="", has_new_protocol=True)


_JAVA = Library(
    "java",
    "properties",
    {"auto.offset.reset": "earliest", "heartbeat.interval.ms": "500"},
    resends={"enable.idempotence": "false", "acks": "1"},
    latest={"auto.offset.reset": "latest"},
    uncommitted={"isolation.level": "read_uncommitted"},
    session="session.timeout.ms",
    poll_interval="max.poll.interval.ms",
    rebalance="max.poll.interval.ms",
    no_retries={"retries": "0"},
)
_CONFLUENT = _JAVA._replace(program="confluent", other_hash={})
_KAFKA_PYTHON = Library(
    "kafka-python",
    "keywords",
    {"auto_offset_reset": '"earliest"', "heartbeat_interval_ms": "500"},
    resends={"enable_idempotence": "False", "acks": "1"},
    latest={"auto_offset_reset": '"latest"'},
    uncommitted={"isolation_level": '"read_uncommitted"'},
    session="session_timeout_ms",
    poll_interval="max_poll_interval_ms",
    rebalance="max_poll_interval_ms",
    no_retries={"retries": "0"},
)
_GO_DURATION = "{} * time.Millisecond"

LIBRARIES = {
    "confluent-classic": _CONFLUENT,
    "confluent-consumer": _with_new_protocol(_CONFLUENT),
    "aiokafka": _KAFKA_PYTHON._replace(program="aiokafka", rebalance="rebalance_timeout_ms", no_retries=None),
    "kafka-python": _KAFKA_PYTHON,
    "kafkajs": Library(
        "kafkajs",
        "fields",
        {"fromBeginning": "true", "heartbeatInterval": "500"},
        resends={"acks": "1"},
        latest={"fromBeginning": "false"},
        uncommitted={"readUncommitted": "true"},
        session="sessionTimeout",
        poll_interval="",
        rebalance="rebalanceTimeout",
        no_retries={"retry": "{ retries: 0 }"},
    ),
    "java-classic": _JAVA,
    "java-consumer": _with_new_protocol(_JAVA),
    "sarama": Library(
        "sarama",
        "assignments",
        {"Consumer.Offsets.Initial": "sarama.OffsetOldest"},
        resends={},
        latest={"Consumer.Offsets.Initial": "sarama.OffsetNewest"},
        uncommitted={},
        session="Consumer.Group.Session.Timeout",
        poll_interval="",
        rebalance="Consumer.Group.Rebalance.Timeout",
        no_retries={"Producer.Retry.Max": "0"},
        duration=_GO_DURATION,
        other_hash={},
    ),
    "franz-go": Library(
        "franz_go",
        "options",
        {},
        resends={"kgo.DisableIdempotentWrite": "", "kgo.RequiredAcks": "kgo.LeaderAck()"},
        latest={"kgo.ConsumeResetOffset": "kgo.NewOffset().AtEnd()"},
        uncommitted={},
        session="kgo.SessionTimeout",
        poll_interval="",
        rebalance="kgo.RebalanceTimeout",
        no_retries={"kgo.RecordRetries": "0"},
        duration=_GO_DURATION,
    ),
    # Its reader joins again in the background, so a busy program never misses a rebalance.
    "kafka-go": Library(
        "kafka_go",
        "fields",
        {},
        resends={"RequiredAcks": "kafka.RequireOne"},
        latest={"StartOffset": "kafka.LastOffset"},
        uncommitted={},
        session="SessionTimeout",
        poll_interval="",
        rebalance="",
        duration=_GO_DURATION,
        other_hash={"Balancer": "&kafka.Hash{}"},
        no_retries={"Writer.MaxAttempts": "1"},
    ),
}
PYTHON_LIBRARIES = ("confluent-classic", "confluent-consumer", "aiokafka", "kafka-python")

"""The names that client libraries have for Kafka's settings, so that a cure works as it is printed."""

import re
from collections.abc import Mapping

_SEND_OFFSETS = {"sendOffsetsToTransaction": "send_offsets_to_transaction"}
_KEYWORDS = {
    **_SEND_OFFSETS,
    "enable.auto.commit=false": "enable_auto_commit=False",
    "session.timeout.ms": "session_timeout_ms",
    "max.poll.interval.ms": "max_poll_interval_ms",
    "enable.idempotence=true": "enable_idempotence=True",
    "auto.offset.reset=earliest": 'auto_offset_reset="earliest"',
    "isolation.level=read_committed": 'isolation_level="read_committed"',
    "group.id": "group_id",
    "acks=all": 'acks="all"',
}
_SPELLINGS: Mapping[str, Mapping[str, str]] = {
    # The names of confluent-kafka contain those of kafka-python and kafka-go, so it comes first.
    "confluent-kafka-python": _SEND_OFFSETS,
    "confluent-kafka": {},
    "kafka-python|aiokafka": _KEYWORDS,
    "kafkajs": {
        "sendOffsetsToTransaction": "transaction.sendOffsets",
        "enable.auto.commit=false": "autoCommit: false",
        "session.timeout.ms": "sessionTimeout",
        "max.poll.interval.ms": "rebalanceTimeout",
        "enable.idempotence=true": "idempotent: true",
        "auto.offset.reset=earliest": "fromBeginning: true",
        "isolation.level=read_committed": "readUncommitted: false",
        "group.id": "groupId",
        "acks=all": "acks: -1",
    },
    "kafka-go": {
        "session.timeout.ms": "SessionTimeout",
        "max.poll.interval.ms": "RebalanceTimeout",
        "auto.offset.reset=earliest": "StartOffset: kafka.FirstOffset",
        "group.id": "GroupID",
        "acks=all": "RequiredAcks: kafka.RequireAll",
    },
    "sarama": {
        "sendOffsetsToTransaction": "AddMessageToTxn",
        "enable.auto.commit=false": "Consumer.Offsets.AutoCommit.Enable = false",
        "session.timeout.ms": "Consumer.Group.Session.Timeout",
        "max.poll.interval.ms": "Consumer.Group.Rebalance.Timeout",
        "enable.idempotence=true": "Producer.Idempotent = true, Net.MaxOpenRequests = 1",
        "auto.offset.reset=earliest": "Consumer.Offsets.Initial = sarama.OffsetOldest",
        "isolation.level=read_committed": "Consumer.IsolationLevel = sarama.ReadCommitted",
        "group.id": "name",
        "acks=all": "Producer.RequiredAcks = sarama.WaitForAll",
    },
    r"\bkgo\b": {
        "sendOffsetsToTransaction": "a kgo.GroupTransactSession",
        "session.timeout.ms": "kgo.SessionTimeout",
        "max.poll.interval.ms": "kgo.RebalanceTimeout",
        # It refuses DisableAutoCommit beside GreedyAutoCommit or AutoCommitMarks.
        "enable.auto.commit=false": "kgo.DisableAutoCommit() instead of any other auto-commit option",
        "enable.idempotence=true": "idempotent writes (no kgo.DisableIdempotentWrite())",
        # ConsumeStartOffset outranks ConsumeResetOffset, and older releases lack it. Both default to the start.
        "auto.offset.reset=earliest": (
            "kgo.NewOffset().AtStart() in any kgo.ConsumeStartOffset or kgo.ConsumeResetOffset"
        ),
        "isolation.level=read_committed": "kgo.FetchIsolationLevel(kgo.ReadCommitted())",
        "group.id": "kgo.ConsumerGroup",
        "acks=all": "kgo.RequiredAcks(kgo.AllISRAcks())",
    },
}
"""By a pattern for the software name or the default client id of a library."""
_SETTING = re.compile("|".join(map(re.escape, _KEYWORDS)))


def _spelling_of(client: str) -> Mapping[str, str]:
    return next((spelling for name, spelling in _SPELLINGS.items() if re.search(name, client)), {})


def spell_settings(cure: str, client: str) -> str:
    """Return a cure with the library's names for its settings.

    >>> spell_settings("set acks=all", "kafkajs")
    'set acks: -1'
    """
    spelling = _spelling_of(client)
    return _SETTING.sub(lambda setting: spelling.get(setting[0], setting[0]), cure)


def add_spelling(cure: str, client_id: str | None) -> str:
    """Return a cure with both names of each setting, because a client id only suggests a library.

    >>> add_spelling("Set enable.idempotence=true", "kafkajs")
    'Set enable.idempotence=true (in this client, idempotent: true)'
    """
    spelling = _spelling_of(client_id or "")

    def both(setting: re.Match[str]) -> str:
        return f"{setting[0]} (in this client, {spelling[setting[0]]})" if setting[0] in spelling else setting[0]

    return _SETTING.sub(both, cure)

"""The state of partitions and their records, as plain frozen values.

`committed_logs.py` creates them. End offsets are exclusive. Kafka counterpart: org.apache.kafka.clients.admin.TopicDescription and
org.apache.kafka.clients.consumer.ConsumerRecord.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, override

type MaybeNone = Any
"""For a value that is None in rare cases, so that type checkers accept `crash(leader(…))`."""


@dataclass(frozen=True, slots=True)
class Record:
    """One record, as a consumer gets it.

    Args:
        timestamp_ms: milliseconds since 1970; -1 if the record has none.
        key: None if the record has no key; an empty key is `b""`.
        value: None for a tombstone.
    """

    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()


@dataclass(frozen=True, slots=True)
class ReplicaState:
    """The offsets of one replica.

    Args:
        log_end_offset: offset of the next record.
        high_watermark: the offset after the last committed record. For the leader, it includes all records
            that former leaders have committed. A follower's high watermark is one fetch behind.
        last_stable_offset: the offset at which a `read_committed` consumer stops. For the leader, this value
            agrees with `records`: it moves past a transaction as soon as the commit is acknowledged. Kafka's own
            last stable offset moves a moment later, when the transaction's marker arrives.
    """

    log_start_offset: int
    log_end_offset: int
    high_watermark: int
    last_stable_offset: int


@dataclass(frozen=True, slots=True)
class PartitionState:
    """The leader, replicas and ISR of a partition, and the offsets of each replica.

    Args:
        leader: None if there is no leader.
        partition_epoch: counts the changes of the partition's leader and ISR (KIP-497).
        replicas: broker ids; the first is the preferred leader.
        elr: eligible leader replicas (KIP-966).
        replica_states: the state of each running replica, by broker id.
    """

    topic: str
    partition: int
    leader: int | MaybeNone
    leader_epoch: int
    partition_epoch: int
    replicas: tuple[int, ...]
    isr: frozenset[int]
    elr: tuple[int, ...]
    replica_states: Mapping[int, ReplicaState]

    @override
    def __str__(self) -> str:
        leader = "none" if self.leader is None else f"b{self.leader}"
        isr = ",".join(str(broker) for broker in sorted(self.isr))
        replicas = ",".join(str(broker) for broker in self.replicas)
        logs = " ".join(
            f"b{broker}[{state.log_start_offset},{state.log_end_offset}) hw={state.high_watermark}"
            for broker, state in self.replica_states.items()
        )
        return (
            f"{self.topic}-{self.partition}: leader={leader} epoch={self.leader_epoch} "
            f"replicas={replicas} isr={isr} {logs}"
        ).rstrip()

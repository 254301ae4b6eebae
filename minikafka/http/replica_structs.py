"""Types of the routes that show the logs of a partition's replicas. All end offsets are exclusive."""

from typing import Annotated, Literal, TypeAlias

from msgspec import Meta

from minikafka.core.base.event_reasons import TruncationReason
from minikafka.http.struct_parts import Count, Fields, Id, Int32, Int64, RecordBody, openapi_description

DETAIL_OFFSETS_MAX = 100

_Content: TypeAlias = Annotated[
    Literal["record", "commit", "abort", "control"],
    openapi_description("A client's record, the marker of a transaction, or another control record."),
]


class ReplicasQuery(Fields):
    """Selects the offsets that are listed one by one."""

    offset: Annotated[Count | None, openapi_description("The first one; the default is the end of the logs.")] = None
    limit: Annotated[int, Meta(ge=1, le=DETAIL_OFFSETS_MAX), openapi_description("Their number.")] = 20


class OffsetSpanBody(Fields):
    """Consecutive offsets."""

    start_offset: Count
    end_offset: Annotated[Count, openapi_description("Exclusive.")]


class EpochSpanBody(OffsetSpanBody):
    """The offsets that were written in one leader epoch."""

    leader_epoch: Int32


class LogEntryBody(Fields):
    """An offset of a log that compaction has not removed."""

    offset: Count
    leader_epoch: Int32
    content: _Content
    transaction: Annotated[
        Literal["committed", "aborted", "open", "unknown"] | None,
        openapi_description("The state of a record's transaction in this log; unknown if its marker is far away."),
    ]


class ReplicaLogBody(Fields):
    """The log of one replica."""

    source: Annotated[Literal["broker", "disk"], openapi_description("The disk, unless a broker has it open.")]
    log_start_offset: Count
    log_end_offset: Count
    high_watermark: Annotated[Count, openapi_description("As this replica knows it, or has stored it.")]
    committed_end_offset: Annotated[Count, openapi_description("End of its records that any replica saw committed.")]
    diverging_offset: Annotated[
        Count | None, openapi_description("First record that the leader, or the winner of unclean_election, lacks.")
    ]
    epochs: list[EpochSpanBody]
    entries: Annotated[list[LogEntryBody] | None, openapi_description("Those in detail; null if they are damaged.")]


class TruncationBody(OffsetSpanBody):
    """The offsets that a replica has lost."""

    reason: TruncationReason
    committed_count: Annotated[Count, openapi_description("How many of them, from the first on, were committed.")]
    time_ms: Int64
    text: str


class ReplicaViewBody(Fields):
    """A replica."""

    broker: Id
    state: Literal["up", "paused", "down"]
    log: Annotated[ReplicaLogBody | None, openapi_description("Null if it is unknown.")]
    problem: Annotated[str | None, openapi_description("Why the log or its entries are unknown.")]
    truncation: Annotated[TruncationBody | None, openapi_description("The latest one in the history of events.")]


class UncleanElectionBody(Fields):
    """What an unclean election would do now."""

    leader: Id
    lost: Annotated[
        list[OffsetSpanBody] | None, openapi_description("Committed offsets that it would lose; null if unknown.")
    ]


class GroupPositionBody(Fields):
    """The committed offset of a group."""

    group_id: str
    committed_offset: Count


class ReplicasBody(Fields):
    """A partition with the logs of all its replicas."""

    leader: Annotated[Id | None, openapi_description("Null if there is none.")]
    leader_epoch: Int32
    isr: list[Id]
    elr: Annotated[list[Id], openapi_description("The eligible leader replicas (KIP-966).")]
    min_insync_replicas: Count
    last_stable_offset: Annotated[Count | None, openapi_description("Null without a running leader.")]
    detail: Annotated[OffsetSpanBody, openapi_description("The offsets that are listed one by one.")]
    replicas: Annotated[list[ReplicaViewBody], openapi_description("The first is the preferred leader.")]
    unclean_election: Annotated[
        UncleanElectionBody | None, openapi_description("Null if there is a leader, or no replica can be elected.")
    ]
    groups: list[GroupPositionBody]
    has_all_groups: Annotated[bool, openapi_description("False if a group coordinator is not available.")]


class ReplicaRecordQuery(Fields):
    """Selects a record."""

    offset: Annotated[Count, openapi_description("Offset of the record.")]
    decode: Annotated[bool, openapi_description("Decode the key and the value with their schemas.")] = False
    dates_as_text: Annotated[bool, openapi_description("Decode an Avro date as 2030-12-31.")] = False


class ReplicaRecordBody(RecordBody, kw_only=True):
    """A record in the log of one replica, committed or not."""

    leader_epoch: Int32
    content: _Content

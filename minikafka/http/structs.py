"""The bodies and parameters that only the server reads; fields have Kafka's names if Kafka has them.

A handler gets the body of a request as one of these types. A response that a command decodes is
declared beside its handler, in a module that imports the cluster lazily. The OpenAPI document has the names of the classes without the suffix `Body`.
"""

from typing import Annotated, Literal, TypeAlias

from msgspec import Meta, field

from minikafka.http.struct_parts import (
    BROKERS_MAX,
    FETCH_BYTES_MAX,
    HEADERS_MAX,
    PARTITIONS_MAX,
    RANGES_MAX,
    RECORDS_MAX,
    Blob,
    Count,
    Fields,
    HeaderBody,
    Id,
    Int16,
    Int32,
    Int64,
    Lag,
    Name,
    Positive,
    RecordBody,
    WaitMs,
    openapi_description,
)


class ErrorDetail(Fields):
    """An error."""

    name: Annotated[str, openapi_description("Kafka's name for the error.")]
    code: Annotated[int, openapi_description("Kafka's code for the error.")]
    message: Annotated[str, openapi_description("The problem, and how to fix it.")]


class ErrorBody(Fields):
    """The response to a request that failed."""

    error: ErrorDetail


class EventsQuery(Fields):
    """Selects events."""

    offsets: Annotated[
        bool, openapi_description("One offsets event for all replicas that changed, not watermark events.")
    ] = False
    past: Annotated[bool, openapi_description("The latest earlier events come before hello.")] = False
    state: Annotated[bool, openapi_description("A state event repeats hello whenever its content changes.")] = False


# --- changes -----------------------------------------------------------------------------


class NewTopicBody(Fields):
    """A topic to create."""

    name: Annotated[str, Meta(min_length=1, max_length=1_000)]
    partitions: Annotated[int, Meta(ge=1, le=PARTITIONS_MAX)] = 1
    replication_factor: Annotated[
        Annotated[int, Meta(ge=1, le=BROKERS_MAX)] | None,
        openapi_description("Null means 3, or the number of brokers if that is lower."),
    ] = None
    config: Annotated[
        dict[Name, Name | bool | Int64], Meta(max_length=100, description="Topic configs under Kafka's names.")
    ] = field(default_factory=dict)


class DoneBody(Fields):
    """The request has taken effect."""


_Time: TypeAlias = Annotated[float, Meta(ge=0, le=2**31 - 1)]


class AdvanceBody(Fields):
    """The time to pass: the sum of all fields."""

    seconds: _Time = 0
    minutes: _Time = 0
    hours: _Time = 0
    days: _Time = 0


class RestoreQuery(Fields):
    """Options of a restore."""

    keep_clients: Annotated[bool, openapi_description("Let running clients continue.")] = False


class SnapshotBody(Fields):
    """A saved state."""

    id: Annotated[Positive, openapi_description("Restores the state later.")]


# --- requests ------------------------------------------------------------------------------


class RecordedPartitionBody(Fields):
    """A partition of a request, with the offsets that it wrote or read. For a commit, both are the committed offset."""

    topic: str
    partition: int
    start_offset: Annotated[int | None, openapi_description("The first offset; null if it wrote or read nothing.")]
    end_offset: Annotated[int | None, openapi_description("The offset after the last one.")]


class RecordedRequestBody(Fields):
    """A request of a client."""

    time_ms: Annotated[int, openapi_description("When the broker received it, in milliseconds since 1970.")]
    api: str
    version: Count
    client_id: str
    broker: Id
    topics: list[str]
    partitions: list[RecordedPartitionBody]
    answered: Annotated[bool, openapi_description("False if the client got no response.")]
    unreceived: Annotated[bool, openapi_description("True if the broker responded after the connection had ended.")]
    acks: Annotated[int | None, openapi_description("Of a Produce request. With 0, the client expects no response.")]
    closed: Annotated[str | None, openapi_description("Why the broker closed the connection instead.")]
    errors: Annotated[list[str], openapi_description("Names of the errors in the response.")]
    faults: Annotated[list[str], openapi_description("The faults that changed the request.")]
    fault_errors: Annotated[list[str], openapi_description("Those of `errors` that a fault gave.")]
    slowed: Annotated[bool, openapi_description("True if a fault delayed, held or throttled it.")]
    dropped: Annotated[bool, openapi_description("True if a fault is the reason why the client got no response.")]


class RequestsBody(Fields):
    """Requests of clients, the newest last."""

    requests: list[RecordedRequestBody]
    waiting: Annotated[list[RecordedRequestBody], openapi_description("Those that a fault holds or delays now.")]


class RequestsQuery(Fields):
    """Selects requests."""

    api: Annotated[Name | None, openapi_description("Name of the API, for example Produce.")] = None
    client_id: Annotated[Name | None, openapi_description("The client's client.id.")] = None
    topic: Annotated[Name | None, openapi_description("A topic that the request names or has read.")] = None
    broker: Annotated[Id | None, openapi_description("Id of the broker that got the request.")] = None
    faulted: Annotated[bool, openapi_description("Only requests that a fault changed, which are kept longer.")] = False
    limit: Annotated[int, Meta(ge=1, le=1_000), openapi_description("Return only the newest ones.")] = 100


# --- records -----------------------------------------------------------------------------


class NewRecordBody(Fields):
    """A record to append."""

    value: Annotated[Blob | None, openapi_description("Null makes a tombstone.")]
    key: Blob | None = None
    headers: Annotated[list[HeaderBody], Meta(max_length=HEADERS_MAX)] = field(default_factory=list)
    timestamp_ms: Annotated[Int64, openapi_description("Milliseconds since 1970; -1 means now.")] = -1


_ACKS = {"-1": -1, "0": 0, "1": 1, "all": -1}


class NewRecordsBody(Fields):
    """Records to append as one batch."""

    records: Annotated[list[NewRecordBody], Meta(min_length=1, max_length=RECORDS_MAX)]
    acks: Annotated[
        int | str,
        Meta(extra_json_schema={"enum": [-1, 0, 1, "all"]}),
        openapi_description("Wait for all in-sync replicas (all or -1), for the leader (1), or for none (0)."),
    ] = -1
    timeout_ms: WaitMs = 30_000
    producer_id: Annotated[Int64, openapi_description("From POST /v1/producers; -1: not idempotent.")] = -1
    producer_epoch: Int16 = -1
    base_sequence: Annotated[
        Int32, openapi_description("Number of records that the producer has written to this partition before.")
    ] = -1

    def __post_init__(self) -> None:
        # Kafka's clients have this setting as a text, in any letter case.
        acks = _ACKS.get(str(self.acks).strip().lower())
        if acks is None:
            raise ValueError(f"acks must be one of {', '.join(_ACKS)}, not {self.acks!r}")
        self.acks = acks


class AppendedBody(Fields):
    """The response of the leader."""

    base_offset: Annotated[Int64, openapi_description("Offset of the first record; -1 with acks 0.")]
    log_append_time_ms: Annotated[Int64, openapi_description("-1 unless the topic has LogAppendTime.")]
    log_start_offset: Int64


class FetchedBody(Fields):
    """Records, and the offsets of their partition."""

    records: list[RecordBody]
    next_offset: Annotated[Count, openapi_description("Offset for the next fetch.")]
    high_watermark: Annotated[Int64, openapi_description("Offset after the last committed record.")]
    last_stable_offset: Int64
    log_start_offset: Int64


class FetchQuery(Fields):
    """Selects records."""

    offset: Annotated[Count, openapi_description("Offset of the first record to return.")]
    max_wait_ms: Annotated[WaitMs, openapi_description("Time to wait for records.")] = 500
    min_bytes: Annotated[int, Meta(ge=0, le=FETCH_BYTES_MAX), openapi_description("Bytes to wait for.")] = 1
    max_bytes: Annotated[
        int,
        Meta(ge=1, le=FETCH_BYTES_MAX),
        openapi_description("Limit for the response; the first batch may be larger."),
    ] = 1 << 20
    isolation: Literal["read_uncommitted", "read_committed"] = "read_committed"
    decode: Annotated[bool, openapi_description("Decode keys and values with their schemas.")] = False


class ProducerBody(Fields):
    """The id of an idempotent producer."""

    producer_id: Count
    producer_epoch: Annotated[int, Meta(ge=0, le=2**15 - 1)]


# --- searches and single records ---------------------------------------------------------

_Given: TypeAlias = Annotated[str, Meta(min_length=1, max_length=1_000)]
_TimestampMs: TypeAlias = Annotated[int, Meta(ge=0, le=2**62)]
_Partition: TypeAlias = Annotated[Id | None, openapi_description("Null means all partitions.")]


class OffsetRangeBody(Fields):
    """Offsets of a partition."""

    partition: Id
    start_offset: Count
    end_offset: Annotated[
        Count | None, openapi_description("Offset after the last record; null is the end of the partition.")
    ] = None
    timestamp_ms: Annotated[_TimestampMs | None, openapi_description("The search's time, while it applies.")] = None


class SearchBody(Fields):
    """Selects records of a topic."""

    text: Annotated[Name, openapi_description("Part of a key, value or header, in any letter case.")] = ""
    order: Annotated[Literal["newest", "oldest"], openapi_description("The records that come first.")] = "newest"
    partition: _Partition = None
    offset: Annotated[Count | None, openapi_description("Begin at this offset of each partition.")] = None
    timestamp_ms: Annotated[
        _TimestampMs | None,
        openapi_description("Begin at this time. With the order newest, leave out every later record."),
    ] = None
    ranges: Annotated[
        Annotated[list[OffsetRangeBody], Meta(max_length=RANGES_MAX)] | None,
        openapi_description("The `remaining` of the last response, in place of partition, offset and time."),
    ] = None
    limit: Annotated[int, Meta(ge=1, le=1_000), openapi_description("Most records in the response.")] = 50
    isolation: Literal["read_uncommitted", "read_committed"] = "read_committed"
    allow_open_transactions: Annotated[
        bool, openapi_description("End before a transaction that stays open, instead of failing.")
    ] = False
    decode: Annotated[bool, openapi_description("Decode keys and values with their schemas.")] = True
    dates_as_text: Annotated[bool, openapi_description("Decode an Avro date as 2030-12-31.")] = False

    def __post_init__(self) -> None:
        if self.offset is not None and self.timestamp_ms is not None:
            raise ValueError("give offset or timestamp_ms, not both")
        if self.ranges is not None:
            if (self.partition, self.offset, self.timestamp_ms) != (None, None, None):
                raise ValueError("with ranges, leave out partition, offset and timestamp_ms")
            if len({offsets.partition for offsets in self.ranges}) < len(self.ranges):
                raise ValueError("give only one range for each partition")


class FoundRecordBody(RecordBody, kw_only=True):
    """A stored record with its partition."""

    partition: Id
    transaction: Annotated[
        Literal["committed", "aborted", "open"] | None, openapi_description("Null if it is part of none.")
    ]


class UnavailableBody(Fields):
    """A partition that cannot be read."""

    partition: Id
    message: str


class FoundBody(Fields):
    """The result of one slice of a search."""

    records: list[FoundRecordBody]
    searched: Annotated[Count, openapi_description("Number of records that this request has looked at.")]
    remaining: Annotated[list[OffsetRangeBody], openapi_description("Not searched yet; empty at the end.")]
    partitions: Annotated[list[OffsetRangeBody], openapi_description("All offsets of the partitions.")]
    unavailable: Annotated[
        list[UnavailableBody], openapi_description("This request could not read these; they remain.")
    ]
    unstable: Annotated[
        list[OffsetRangeBody], openapi_description("From an open transaction on; read_committed leaves these out.")
    ]
    aborted: Annotated[Count, openapi_description("Number of aborted records that this request has left out.")]


class SchemaChoiceBody(Fields):
    """A registered schema."""

    subject: _Given
    version: Annotated[Positive | None, openapi_description("Null means the latest.")] = None
    message: Annotated[_Given | None, openapi_description("Of Protobuf; null means the first.")] = None
    native_json: Annotated[
        bool, openapi_description("The text is the JSON that Avro or Protobuf specifies, so a decimal is its bytes.")
    ] = False


class SingleRecordBody(NewRecordBody):
    """A record to append. A key or value with a schema is a JSON text."""

    partition: Annotated[Id | None, openapi_description("Null: chosen by the key; 0 without a key.")] = None
    partitioner: Annotated[
        Literal["java", "librdkafka", "sarama"] | None,
        openapi_description("Hashes the key. Null means java, and is refused if the topic's keys contradict it."),
    ] = None
    acks: Literal[-1, 0, 1] = -1
    key_schema: SchemaChoiceBody | None = None
    value_schema: SchemaChoiceBody | None = None


class PlacedBody(Fields):
    """The place of a new record."""

    partition: Id
    offset: Annotated[Int64, openapi_description("-1 with acks 0.")]


# --- schemas -----------------------------------------------------------------------------


class SubjectBody(Fields):
    """A subject of the registry."""

    subject: str
    type: Annotated[str, openapi_description("AVRO, PROTOBUF or JSON.")]
    versions: list[int]
    compatibility: str


class SubjectsBody(Fields):
    """All subjects."""

    subjects: list[SubjectBody]


class SchemaQuery(Fields):
    """Selects a schema."""

    subject: Annotated[_Given, openapi_description("Name of the subject.")]
    version: Annotated[Positive | None, openapi_description("The default is the latest.")] = None


class SchemaReferenceBody(Fields):
    """A schema that another schema uses."""

    name: str
    subject: str
    version: int


class SchemaBody(Fields):
    """A version of a subject."""

    subject: str
    version: int
    id: int
    type: str
    schema: str
    references: list[SchemaReferenceBody]


# --- groups ------------------------------------------------------------------------------


class GroupNameBody(Fields):
    """A group. Its name can be any text, such as `..`, so it is not a part of the path."""

    group: _Given


class PartitionCountBody(Fields):
    """The number of partitions that a topic should have."""

    partitions: Annotated[int, Meta(ge=1, le=PARTITIONS_MAX)]


class NewOffsetBody(Fields):
    """The offset to commit in a partition."""

    partition: Id
    offset: Count


class OffsetResetBody(Fields):
    """New offsets for a group without members."""

    group: _Given
    topic: _Given
    to: Literal["earliest", "latest", "offset", "timestamp", "shift", "offsets"]
    value: Annotated[
        Annotated[int, Meta(ge=-(2**62), le=2**62)] | None,
        openapi_description("The offset, the milliseconds since 1970, or the number of offsets to add."),
    ] = None
    partition: _Partition = None
    dry_run: Annotated[bool, openapi_description("Return the new offsets, and change nothing.")] = False
    offsets: Annotated[
        Annotated[list[NewOffsetBody], Meta(min_length=1)] | None,
        openapi_description("For a reset to `offsets`: the exact offsets, such as those of a dry run."),
    ] = None

    def __post_init__(self) -> None:
        if (self.offsets is None) == (self.to == "offsets"):
            need = "needs a list of" if self.offsets is None else "takes no list of"
            raise ValueError(f"a reset to {self.to} {need} offsets")
        if self.offsets is not None:
            partitions = {new.partition for new in self.offsets}
            if self.partition is not None or len(partitions) < len(self.offsets):
                raise ValueError("a reset to offsets must name each partition once, and only in its list of offsets")
        if (self.value is None) != (self.to in ("earliest", "latest", "offsets")):
            need = "needs a" if self.value is None else "takes no"
            raise ValueError(f"a reset to {self.to} {need} value")
        if (self.value or 0) < 0 and self.to != "shift":
            raise ValueError(f"the {self.to} must not be negative")


class MovedOffsetBody(Fields):
    """The offset of a group in a partition."""

    partition: Id
    previous_offset: Count | None
    offset: Count


class MovedOffsetsBody(Fields):
    """The result of a reset."""

    offsets: list[MovedOffsetBody]


class GroupLagBody(Fields):
    """The lag of a group over time."""

    group_id: str
    samples: Annotated[list[tuple[Count, Lag]], openapi_description("Time in ms and lag, oldest first.")]


class LagBody(Fields):
    """The lag of all groups over time."""

    groups: list[GroupLagBody]


# --- configs, ACLs and buttons -----------------------------------------------------------


class ConfigBody(Fields):
    """A config with its effective value."""

    name: str
    value: Annotated[str | None, openapi_description("Null if it has none, or is sensitive.")]
    source: Annotated[str, openapi_description("Kafka's name, for example DEFAULT_CONFIG.")]
    read_only: bool
    sensitive: bool


class ConfigsBody(Fields):
    """All configs of a topic or a broker."""

    configs: list[ConfigBody]


class NewConfigsBody(Fields):
    """Configs to change."""

    config: Annotated[
        dict[Name, Name | bool | Int64 | None],
        Meta(max_length=100, description="By Kafka's names; null restores the default."),
    ] = field(default_factory=dict)


class AclBody(Fields):
    """An ACL."""

    principal: str
    permission: str
    operation: str
    resource_type: str
    resource_name: str
    pattern_type: str
    host: str


class AclsBody(Fields):
    """All ACLs."""

    authorizer: Annotated[bool, openapi_description("False if the brokers allow everything.")]
    acls: list[AclBody]


class BrokerActionBody(Fields):
    """A fault of a broker."""

    label: str
    route: Annotated[str, openapi_description("Follows /v1/brokers/{broker}/.")]
    summary: str
    states: Annotated[list[str], openapi_description("The states of a broker in which it has an effect.")]
    erases: Annotated[bool, openapi_description("It deletes all data of the broker.")]


class BrokerActionsBody(Fields):
    """All faults of brokers."""

    faults: list[BrokerActionBody]

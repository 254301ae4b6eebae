"""Types of all bodies and parameters; fields have Kafka's names if Kafka has them.

A handler gets the body of a request as one of these types. It returns plain values that fit the
type of its response. The OpenAPI document has the names of the classes without the suffix `Body`.
"""

from typing import Annotated, Literal, TypeAlias

from msgspec import Meta, Struct, defstruct, field
from msgspec.structs import fields

from minikafka.http.fields import Blob

RECORDS_MAX = 100_000
HEADERS_MAX = 1_000
PARTITIONS_MAX = 1_000
BROKERS_MAX = 1_000
RANGES_MAX = 100_000
WAIT_MS_MAX = 60_000
FETCH_BYTES_MAX = 16 << 20

Int16: TypeAlias = Annotated[int, Meta(ge=-1, le=2**15 - 1)]
Int32: TypeAlias = Annotated[int, Meta(ge=-1, le=2**31 - 1)]
Int64: TypeAlias = Annotated[int, Meta(ge=-1, le=2**63 - 1)]
Count: TypeAlias = Annotated[int, Meta(ge=0, le=2**63 - 1)]
Lag: TypeAlias = Annotated[int, Meta(le=2**63 - 1)]
Id: TypeAlias = Annotated[int, Meta(ge=0, le=2**31 - 1)]
Positive: TypeAlias = Annotated[int, Meta(ge=1, le=2**31 - 1)]
WaitMs: TypeAlias = Annotated[int, Meta(ge=0, le=WAIT_MS_MAX)]
Name: TypeAlias = Annotated[str, Meta(max_length=1_000)]
Text: TypeAlias = Annotated[str, Meta(max_length=100_000)]


def openapi_description(text: str) -> Meta:
    """Return the description of a field in the OpenAPI document."""
    return Meta(description=text)


class Fields(Struct, forbid_unknown_fields=True):
    """An object that rejects unknown fields, which are probably typos."""


class ErrorDetail(Fields):
    """An error."""

    name: Annotated[str, openapi_description("Kafka's name for the error.")]
    code: Annotated[int, openapi_description("Kafka's code for the error.")]
    message: Annotated[str, openapi_description("The problem, and how to fix it.")]


class ErrorBody(Fields):
    """The response to a request that failed."""

    error: ErrorDetail


# --- state -------------------------------------------------------------------------------


class ClusterBody(Fields):
    """The controller, the brokers and counts."""

    cluster_id: str
    bootstrap_servers: Annotated[str, openapi_description("Addresses for Kafka clients.")]
    schema_registry_url: Annotated[str | None, openapi_description("Null if the cluster has no registry.")]
    controller: Annotated[Id | None, openapi_description("Id of the controller; null if there is none.")]
    controllers: Annotated[list[BrokerBody], openapi_description("The dedicated controllers.")]
    quorum_problem: Annotated[str | None, openapi_description("The votes that the metadata quorum lacks, and the fix.")]
    topics_problem: Annotated[str | None, openapi_description("Why the metadata is unknown; null if it is known.")]
    metadata_offset: Annotated[Int64, openapi_description("Of the newest applied metadata record, or -1.")]
    brokers: Annotated[list[Id], openapi_description("Ids of all brokers.")]
    brokers_up: Annotated[list[Id], openapi_description("Ids of the brokers that are up.")]
    topics: Annotated[Count | None, openapi_description("All counts are null while the metadata is unknown.")]
    partitions: Count | None
    leaderless_partitions: Count | None
    under_replicated_partitions: Annotated[Count | None, openapi_description("With a replica that is not in sync.")]


class BrokerBody(Fields):
    """A broker."""

    id: Id
    state: Literal["up", "paused", "down"]
    halt_reason: Annotated[str | None, openapi_description("Why it has halted by itself, and the fix; usually null.")]
    fenced: Annotated[bool | None, openapi_description("By the controller; null if unregistered or unknown.")]
    controller: bool
    host: str | None
    port: Annotated[int, Meta(ge=0, le=65_535)] | None
    rack: str | None
    leads: Annotated[Count | None, openapi_description("Number of partitions that it leads; null if unknown.")]


class BrokersBody(Fields):
    """All brokers."""

    brokers: list[BrokerBody]


class TopicLineBody(Fields):
    """A topic without its partitions."""

    name: str
    topic_id: str
    internal: Annotated[bool, openapi_description("Whether it is one of Kafka's internal topics.")]
    partitions: Count
    replication_factor: Count


class TopicsBody(Fields):
    """A list of topics."""

    topics: list[TopicLineBody]


class TopicsQuery(Fields):
    """Selects topics."""

    internal: Annotated[bool, openapi_description("Include Kafka's internal topics.")] = False


class ReplicaBody(Fields):
    """The log of a replica."""

    broker: Id
    log_start_offset: Count
    log_end_offset: Annotated[Count, openapi_description("Offset after the last record.")]
    high_watermark: Annotated[Count, openapi_description("As this replica knows it.")]
    last_stable_offset: Count
    log_bytes: Count


class PartitionBody(Fields):
    """A partition."""

    partition: Id
    leader: Annotated[Id | None, openapi_description("Null if there is none.")]
    leader_epoch: Int32
    partition_epoch: Annotated[Int32, openapi_description("Number of changes of leader and ISR.")]
    replicas: Annotated[list[Id], openapi_description("The first is the preferred leader.")]
    isr: Annotated[list[Id], openapi_description("The in-sync replicas.")]
    elr: Annotated[list[Id], openapi_description("The eligible leader replicas (KIP-966).")]
    logs: Annotated[list[ReplicaBody], openapi_description("Logs of the replicas that are up.")]


class TopicBody(Fields):
    """A topic with its partitions."""

    name: str
    topic_id: str
    internal: bool
    config: Annotated[dict[str, str], openapi_description("Configs that were set for this topic.")]
    partitions: list[PartitionBody]


class AssignedBody(Fields):
    """Some partitions of a topic."""

    topic: str
    partitions: list[Id]


class GroupMemberBody(Fields):
    """A member of a group."""

    member_id: str
    instance_id: Annotated[str | None, openapi_description("group.instance.id of a static member, or null.")]
    client_id: str
    client_host: str
    assignment: Annotated[list[AssignedBody], openapi_description("Partitions that the member reads.")]


class GroupOffsetBody(Fields):
    """A committed offset."""

    topic: str
    partition: Id
    committed_offset: Count
    metadata: str | None
    high_watermark: Annotated[Count | None, openapi_description("Null if the partition has no leader.")]
    lag: Annotated[Lag | None, openapi_description("High watermark minus committed offset; it can be negative.")]


class GroupBody(Fields):
    """A group."""

    group_id: str
    type: Annotated[str, openapi_description("classic, consumer, share or streams.")]
    protocol_type: str
    state: str
    coordinator: Id
    members: list[GroupMemberBody]
    offsets: list[GroupOffsetBody]


_Unanswered: TypeAlias = Annotated[
    list[Id], openapi_description("Coordinators that are down or did not answer; their entries are missing.")
]
_Problem: TypeAlias = Annotated[str | None, openapi_description("Why entries may be missing; null if none are.")]


class GroupsBody(Fields):
    """All groups."""

    groups: list[GroupBody]
    unanswered: _Unanswered
    problem: _Problem


class TransactionBody(Fields):
    """A transactional id at its coordinator."""

    transactional_id: str
    state: Annotated[str, openapi_description("For example Ongoing, PrepareCommit or CompleteAbort.")]
    coordinator: Id
    producer_id: Count
    producer_epoch: Int16
    timeout_ms: Int32
    start_time_ms: Annotated[Int64 | None, openapi_description("Null if no transaction has started.")]
    partitions: Annotated[list[AssignedBody], openapi_description("Partitions in the transaction.")]


class TransactionsBody(Fields):
    """All transactional ids."""

    transactions: list[TransactionBody]
    unanswered: _Unanswered
    problem: _Problem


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


# --- faults and requests -------------------------------------------------------------------

_DelayMs: TypeAlias = Annotated[int, Meta(ge=1, le=3_600_000)]
_Percent: TypeAlias = Annotated[int, Meta(ge=1, le=100)]


class NewFaultBody(Fields):
    """A rule for requests of clients."""

    api: Annotated[Text | None, openapi_description("For example Produce. Null matches every API.")] = None
    error: Annotated[Text | None, openapi_description("Name or number of the error in the response.")] = None
    drop: Annotated[bool, openapi_description("Close the connection instead of responding.")] = False
    delay_ms: Annotated[_DelayMs | None, openapi_description("Wait.")] = None
    hold: Annotated[bool, openapi_description("Wait until the fault is removed.")] = False
    throttle_ms: Annotated[_DelayMs | None, openapi_description("Throttle the client for this time.")] = None
    after: Annotated[bool, openapi_description("Let the request take effect first.")] = False
    topic: Text | None = None
    partition: Id | None = None
    broker: Annotated[Id | None, openapi_description("Id of the broker that gets the request.")] = None
    group: Text | None = None
    client_id: Text | None = None
    transactional_id: Text | None = None
    times: Annotated[
        Positive | None, openapi_description("Number of requests that fail; null is no limit, or 1 with nth.")
    ] = None
    nth: Annotated[Positive | None, openapi_description("The first matching request that fails.")] = None
    chance_percent: Annotated[_Percent | None, openapi_description("For each matching request.")] = None


FaultBody = defstruct(
    "FaultBody",
    [
        ("id", Count),
        ("fired", Annotated[Count, openapi_description("Number of requests that it has changed.")]),
        *((rule_field.name, rule_field.type) for rule_field in fields(NewFaultBody)),
        ("selection", Annotated[str, openapi_description("The requests that it applies to, in words.")]),
        ("effect", Annotated[str, openapi_description("What happens to them, in words.")]),
    ],
    bases=(Fields,),
)


class FaultsBody(Fields):
    """The rules that can still fire, and in `spent` up to ten that have reached their limit."""

    faults: list[FaultBody]  # type: ignore[valid-type]
    spent: list[FaultBody]  # type: ignore[valid-type]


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


class HeaderBody(Fields):
    """A header of a record."""

    key: Text
    value: Blob | None = None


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


class DecodedBody(Fields):
    """A key or a value that names a registered schema."""

    schema_id: Id
    type: Annotated[str, openapi_description("AVRO, PROTOBUF or JSON.")]
    json: Annotated[str | None, openapi_description("The data as a JSON text, unless it has an error.")] = None
    error: str | None = None


class RecordBody(Fields):
    """A stored record."""

    offset: Count
    timestamp_ms: Int64
    key: Blob | None
    value: Blob | None
    headers: list[HeaderBody]
    decoded_key: Annotated[DecodedBody | None, openapi_description("Only with decode=true.")] = None
    decoded_value: Annotated[DecodedBody | None, openapi_description("Only with decode=true.")] = None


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

"""Builds the requests and responses of any version from one version-neutral mapping, a shape.

A shape has the schemas' field names, in snake case and without units (`throttle_time`,
`timeout`, `log_append_time`). Nested structs are mappings, arrays are any sequence. Fields that
the requested version lacks are dropped; fields that the shape lacks get their default.
Counterpart: the setters and defaults of Kafka's generated message classes.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from functools import lru_cache
from typing import Any, TypeAlias

from msgspec import Struct

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.broker_messages import BrokerMessage
from minikafka.core.wire.codec import with_cached_encoding
from minikafka.core.wire.schemas import (
    EntityClass,
    SchemaField,
    datetime_from_epoch_ms,
    default_value,
    error_codes_by_number,
    field_names,
    request_class,
    response_class,
    schema_fields,
    timedelta_from_ms,
)
from minikafka.core.wire.versions import SERVED, ApiKey

type Shape = Mapping[str, object]

type _StructBuilder = Callable[[Shape], Any]
_FieldConverter: TypeAlias = Callable[[Any], Any]

# Fields of older versions that the newest served version lacks, by API key and path. A shape may
# name them although they are dropped. A test checks that the list is complete.
REMOVED_NAMES: dict[tuple[int, str], frozenset[str]] = {
    (ApiKey.PRODUCE, "request.topic_data"): frozenset({"name"}),
    (ApiKey.PRODUCE, "response.responses"): frozenset({"name"}),
    (ApiKey.FETCH, "request"): frozenset({"replica_id"}),
    (ApiKey.FETCH, "request.topics"): frozenset({"topic"}),
    (ApiKey.FETCH, "request.forgotten_topics_data"): frozenset({"topic"}),
    (ApiKey.FETCH, "response.responses"): frozenset({"topic"}),
    (ApiKey.LIST_OFFSETS, "request.topics.partitions"): frozenset({"max_num_offsets"}),
    (ApiKey.LIST_OFFSETS, "response.topics.partitions"): frozenset({"old_style_offsets"}),
    (ApiKey.METADATA, "request"): frozenset({"include_cluster_authorized_operations"}),
    (ApiKey.METADATA, "response"): frozenset({"cluster_authorized_operations"}),
    (ApiKey.OFFSET_COMMIT, "request"): frozenset({"retention_time"}),
    (ApiKey.OFFSET_COMMIT, "request.topics"): frozenset({"name"}),
    (ApiKey.OFFSET_COMMIT, "response.topics"): frozenset({"name"}),
    (ApiKey.OFFSET_COMMIT, "request.topics.partitions"): frozenset({"commit_timestamp"}),
    (ApiKey.OFFSET_FETCH, "request"): frozenset({"group_id", "topics"}),
    (ApiKey.OFFSET_FETCH, "request.groups.topics"): frozenset({"name"}),
    (ApiKey.OFFSET_FETCH, "response.groups.topics"): frozenset({"name"}),
    (ApiKey.OFFSET_FETCH, "response"): frozenset({"error_code", "topics"}),
    (ApiKey.TXN_OFFSET_COMMIT, "request.topics"): frozenset({"name"}),
    (ApiKey.TXN_OFFSET_COMMIT, "response.topics"): frozenset({"name"}),
    (ApiKey.LEAVE_GROUP, "request"): frozenset({"member_id"}),
    (ApiKey.FIND_COORDINATOR, "request"): frozenset({"key"}),
    (ApiKey.FIND_COORDINATOR, "response"): frozenset({"error_code", "error_message", "host", "node_id", "port"}),
    (ApiKey.DELETE_TOPICS, "request"): frozenset({"topic_names"}),
    (ApiKey.ADD_PARTITIONS_TO_TXN, "request"): frozenset(
        {
            "v3_and_below_producer_epoch",
            "v3_and_below_producer_id",
            "v3_and_below_topics",
            "v3_and_below_transactional_id",
        }
    ),
    (ApiKey.ADD_PARTITIONS_TO_TXN, "response"): frozenset({"results_by_topic_v3_and_below"}),
    (ApiKey.STREAMS_GROUP_HEARTBEAT, "response"): frozenset({"acceptable_recovery_lag_legacy"}),
    (ApiKey.END_QUORUM_EPOCH, "request.topics.partitions"): frozenset({"preferred_successors"}),
    (ApiKey.ALTER_PARTITION, "request.topics.partitions"): frozenset({"new_isr"}),
    (ApiKey.DESCRIBE_CONFIGS, "response.results.configs"): frozenset({"is_default"}),
    (ApiKey.UPDATE_FEATURES, "request.feature_updates"): frozenset({"allow_downgrade"}),
    (ApiKey.UPDATE_FEATURES, "response"): frozenset({"results"}),
}

CHECKS_RESPONSES = False
"""Tests set this to find misspelt fields in handlers. It loads the newest schemas, which slows a first request."""

_MILLISECOND = timedelta(milliseconds=1)


class RepeatedShape(dict[str, object]):
    """A struct that one message has many times. It is built and encoded only once."""

    entity: Any = None


def build_response(api_key: int, version: int, shape: Shape) -> Any:
    """Return the response entity of this version; for APIs between brokers a `BrokerMessage`.

    Error codes are numbers. Durations and times are milliseconds, with -1 for no time. ZERO_ID
    means no id. A field that the shape lacks gets the schema's default, or else zero, "", (), or
    None for a nullable string.

    Raises:
        TypeError: a struct is missing, or no version of the API has a field of the shape; see `CHECKS_RESPONSES`.
    """
    if SERVED[api_key].internal:
        return BrokerMessage(shape, lambda: _message_builder(api_key, version, "response")(shape))
    return _message_builder(api_key, version, "response")(shape)


def build_request(api_key: int, version: int, shape: Shape) -> Any:
    """Return the request entity of this version; see `build_response`."""
    if SERVED[api_key].internal:
        return BrokerMessage(shape, lambda: _message_builder(api_key, version, "request")(shape))
    return _message_builder(api_key, version, "request")(shape)


def create_topics_entry(
    name: str, partitions: int, replication_factor: int, configs: Iterable[tuple[str, object]]
) -> Shape:
    """Return a topic of a CreateTopics request whose replicas the controller places."""
    return {
        "name": name,
        "num_partitions": partitions,
        "replication_factor": replication_factor,
        "assignments": [],
        "configs": [{"name": key, "value": value} for key, value in configs],
    }


def group_entries_by_topic(
    entries: Iterable[tuple[object, object]], topic_field: str = "name", partitions_field: str = "partitions"
) -> list[Shape]:
    """Group pairs of a topic and an entry; `topic_field` and `partitions_field` are the fields for them.

    >>> group_entries_by_topic([("a", 0), ("b", 0), ("a", 1)])
    [{'name': 'a', 'partitions': [0, 1]}, {'name': 'b', 'partitions': [0]}]
    """
    topics: dict[object, list[object]] = {}
    for topic, entry in entries:
        topics.setdefault(topic, []).append(entry)
    return [{topic_field: topic, partitions_field: topic_entries} for topic, topic_entries in topics.items()]


def build_partition_results(
    topics: Iterable[Any],
    result_for_partition: Callable[[Any, Any], Shape],
    partitions_field: str = "partitions",
    topic_field: str = "name",
) -> list[Shape]:
    """Return the topics of a request with `result_for_partition(topic's name, partition)` for each partition.

    Args:
        partitions_field: the field of a request's topic that lists its partitions.
        topic_field: the field that identifies a topic, in the request and in the response.
    """
    return [
        {
            topic_field: getattr(topic, topic_field),
            "partitions": [
                result_for_partition(getattr(topic, topic_field), partition)
                for partition in getattr(topic, partitions_field)
            ],
        }
        for topic in topics
    ]


def field_or_default(entity: Any, name: str, default: Any) -> Any:
    """Return a field, or `default` if the entity's version lacks the field."""
    return getattr(entity, name, default)


def to_ms(duration: timedelta | int) -> int:
    """Return a duration in milliseconds."""
    return duration if isinstance(duration, int) else duration // _MILLISECOND


@lru_cache(maxsize=1024)
def _message_builder(api_key: int, version: int, kind: str) -> _StructBuilder:
    load = request_class if kind == "request" else response_class
    return _struct_builder(load(api_key, version), (api_key, kind))


def _struct_builder(struct: EntityClass, struct_path: tuple[int, str]) -> _StructBuilder:
    """Return a function that builds an entity of `struct` from a shape.

    Args:
        struct: class of the requested version.
        struct_path: API key and path, as in `REMOVED_NAMES`.
    """
    described = schema_fields(struct)
    converters = {item.name: _field_converter(item, struct_path) for item in described}
    defaults = {item.name: default_value(item) for item in described}
    # Each handler writes its shape with the same names, so there are few plans.
    plans: dict[tuple[str, ...], _ConversionPlan] = {}

    def build_struct(field_values: Shape) -> Any:
        if type(field_values) is RepeatedShape:
            if field_values.entity is None:
                field_values.entity = with_cached_encoding(build_struct(dict(field_values)))
            return field_values.entity
        names = tuple(field_values)
        plan = plans.get(names)
        if plan is None:
            plan = plans[names] = _plan_field_conversions(names, converters, struct_path)
        values = {**defaults, **field_values}
        for name, convert in plan.converted:
            values[name] = convert(field_values[name])
        for name in plan.dropped:
            del values[name]
        return struct(**values)

    return build_struct


class _ConversionPlan(Struct, frozen=True):
    """The fields to convert and to drop, for shapes with the same names."""

    converted: tuple[tuple[str, _FieldConverter], ...]
    dropped: tuple[str, ...]


def _plan_field_conversions(
    names: Sequence[str], converters: Mapping[str, _FieldConverter], struct_path: tuple[int, str]
) -> _ConversionPlan:
    dropped = tuple(name for name in names if name not in converters)
    for name in dropped:
        _check_field_exists_in_other_version(name, struct_path)
    known = [(name, converters[name]) for name in names if name in converters]
    return _ConversionPlan(tuple(item for item in known if item[1] is not _identity), dropped)


def _check_field_exists_in_other_version(name: str, struct_path: tuple[int, str]) -> None:
    api_key, path = struct_path
    if path.startswith("response") and not CHECKS_RESPONSES:
        return
    newest = _newest_struct_class(api_key, path)
    if newest is not None and name in field_names(newest):
        return
    if name in REMOVED_NAMES.get(struct_path, ()):
        return
    raise TypeError(f"no version of {SERVED[api_key].pascal_case_name} has the field {path}.{name}")


@lru_cache(maxsize=512)
def _newest_struct_class(api_key: int, path: str) -> EntityClass | None:
    """Return the struct at `path` in the newest version that has one.

    Called only if a struct lacks a name of the shape, because loading schemas is slow.
    """
    kind, *names = path.split(".")
    load = request_class if kind == "request" else response_class
    row = SERVED[api_key]
    for version in range(row.max, row.min - 1, -1):
        struct: EntityClass | None = load(api_key, version)
        for name in names:
            if struct is not None:
                inner = [field.struct for field in schema_fields(struct) if field.name == name]
                struct = inner[0] if inner else None
        if struct is not None:
            return struct
    return None


def _field_converter(item: SchemaField, struct_path: tuple[int, str]) -> _FieldConverter:
    if item.struct is not None:
        api_key, path = struct_path
        convert = _struct_builder(item.struct, (api_key, f"{path}.{item.name}"))
    else:
        convert = _CONVERTING.get(item.kafka_type or "", _identity)
    if item.is_array:
        convert = _array_converter(convert)
    return _nullable_converter(convert) if item.nullable else convert


def _identity(value: Any) -> Any:
    return value


def _array_converter(convert: _FieldConverter) -> _FieldConverter:
    if convert is _identity:
        return tuple

    def convert_array(values: Any) -> Any:
        return tuple([convert(value) for value in values])

    return convert_array


def _nullable_converter(convert: _FieldConverter) -> _FieldConverter:
    if convert is _identity or convert is _zero_id_to_none:
        return convert

    def convert_or_null(value: Any) -> Any:
        return None if value is None else convert(value)

    return convert_or_null


def _to_error_code(value: int) -> Any:
    return error_codes_by_number()[value]


def _zero_id_to_none(value: Any) -> Any:
    return None if value == ZERO_ID else value


_CONVERTING: dict[str, _FieldConverter] = {
    "error_code": _to_error_code,
    "timedelta_i32": timedelta_from_ms,
    "timedelta_i64": timedelta_from_ms,
    "datetime_i64": datetime_from_epoch_ms,
    "uuid": _zero_id_to_none,
}

"""Writes errors of single partitions, topics or groups into the response of any API and version.

The error fields are looked up in the schema of the response. Produce and Fetch have handwritten
classes with the same structure.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from minikafka.broker.requests.request_parts import ID_FIELDS, ResourceRef
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchResponse, FetchTopicResponse
from minikafka.core.wire.message_fields import field_names, replace_fields
from minikafka.core.wire.produce import ProducePartitionResult, ProduceResponse, ProduceTopicResult
from minikafka.core.wire.schemas import EntityClass, response_class, schema_fields
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey

INJECTED = "injected by a fault rule"
"""The error message, in responses that have a field for it."""

_TOPIC_RESOURCE = 2
_IDENTIFYING = (*ID_FIELDS, "key", "resource_name")
# Values of fields that have no default in the schema, in a response with an error.
_NO_VALUES: Mapping[str, object] = {
    "committed_offset": -1,
    "leader_id": -1,
    "low_watermark": -1,
    "node_id": -1,
    "port": -1,
    "records": b"",
    "transaction_start_time": -1,
}


class _ResultArraySchema(NamedTuple):
    """An array of a response whose structs have an error each."""

    array: str
    ids: tuple[tuple[str, int], ...]
    code: str | None
    inner: tuple[_ResultArraySchema, ...]
    extra: Mapping[str, object]


@lru_cache(maxsize=512)
def _arrays_with_error_fields(struct: EntityClass) -> tuple[_ResultArraySchema, ...]:
    """Return the arrays of a struct that have error fields, by partition, topic or group."""
    levels = []
    for item in schema_fields(struct):
        if item.struct is None or not item.is_array:
            continue
        described = schema_fields(item.struct)
        names = [field.name for field in described]
        ids = tuple((name, ID_FIELDS[name]) for name in names if name in ID_FIELDS)
        extra = {name: _NO_VALUES[name] for name in names if name in _NO_VALUES}
        if "resource_name" in names:
            ids = (("resource_name", ID_FIELDS["topic"]),)
            extra["resource_type"] = _TOPIC_RESOURCE
        elif "key" in names:
            ids = (("key", ID_FIELDS["group_id"]),)
        if "error_message" in names:
            extra["error_message"] = INJECTED
        codes = [field.name for field in described if field.kafka_type == "error_code"]
        inner = _arrays_with_error_fields(item.struct)
        if ids and (codes or inner):
            code = codes[0] if codes else None
            levels.append(_ResultArraySchema(item.name, ids, code, inner, extra))
    return tuple(levels)


def has_error_field_for(api_key: int, version: int, parts: Iterable[ResourceRef]) -> bool:
    """Return True if responses of this version have an error for each of these parts."""
    if api_key in _OWN:  # Produce names a transactional id, but has errors only for partitions
        return all(part.topic is not None or part.topic_id is not None for part in parts)
    levels = _arrays_with_error_fields(response_class(api_key, version))
    return any(part[at] is not None for level in levels for part in parts for _, at in level.ids)


def build_error_response(api_key: int, version: int, parts: Sequence[ResourceRef], code: ErrorCode) -> Any:
    """Return a response that has only these parts, each with the error."""
    if api_key in _OWN:
        return _build_produce_or_fetch_error_response(api_key, parts, code)
    shape = _build_error_arrays(_arrays_with_error_fields(response_class(api_key, version)), parts, code)
    return build_response(api_key, version, shape)


def _build_error_arrays(
    levels: tuple[_ResultArraySchema, ...], parts: Sequence[ResourceRef], code: ErrorCode
) -> dict[str, object]:
    """Return the arrays with one struct for each id that the parts have at this level."""
    arrays: dict[str, object] = {}
    for level in levels:
        groups: dict[tuple[object, ...], list[ResourceRef]] = {}
        for part in parts:
            key = tuple(part[index] for _, index in level.ids)
            if any(value is not None for value in key):
                groups.setdefault(key, []).append(part)
        if groups:
            arrays[level.array] = [_build_error_struct(level, key, members, code) for key, members in groups.items()]
    return arrays


def _build_error_struct(
    level: _ResultArraySchema, key: tuple[object, ...], parts: Sequence[ResourceRef], code: ErrorCode
) -> dict[str, object]:
    ids = {name: value for (name, _), value in zip(level.ids, key, strict=True)}
    deeper = _build_error_arrays(level.inner, parts, code)
    if deeper or level.code is None:
        return {**ids, **deeper}
    return {**level.extra, **ids, level.code: code}


_OWN: Mapping[int, tuple[Any, Any, Any]] = {
    ApiKey.PRODUCE: (ProduceResponse, ProduceTopicResult, ProducePartitionResult),
    ApiKey.FETCH: (FetchResponse, FetchTopicResponse, FetchPartitionResponse),
}
"""The classes of responses that do not come from the schemas: whole, topic and partition."""


def _build_produce_or_fetch_error_response(api_key: int, parts: Sequence[ResourceRef], code: ErrorCode) -> Any:
    whole, of_topic, of_partition = _OWN[api_key]
    topics: dict[object, Any] = {}
    for part in parts:
        topic = topics.setdefault((part.topic, part.topic_id), of_topic(part.topic, part.topic_id, []))
        if part.partition is not None:
            result = of_partition(part.partition, code)
            if api_key == ApiKey.FETCH:
                result.aborted_transactions = []
            topic.partitions.append(result)
    return whole(topics=list(topics.values()))


def merge_errors(response: Any, errors: Any) -> Any:
    """Return the response with the parts of `errors` in place of its own, or added to them."""
    arrays: dict[str, Any] = {}
    for name in field_names(type(response)):
        failed = getattr(errors, name)
        if isinstance(failed, (tuple, list)) and failed and _identifying_fields(failed[0]):
            own = getattr(response, name) or ()
            arrays[name] = type(failed)(_merge_items(own, failed))
    return replace_fields(response, **arrays) if arrays else response


def _merge_items(response_items: Iterable[Any], error_items: Iterable[Any]) -> list[Any]:
    """Return `response_items` with matching structs replaced from `error_items`, then the rest of `error_items`."""
    waiting = list(error_items)
    items = []
    for item in response_items:
        ids = _identifying_fields(item)
        match = next((candidate for candidate in waiting if ids & _identifying_fields(candidate)), None)
        if match is None:
            items.append(item)
            continue
        waiting.remove(match)
        items.append(merge_errors(item, match) if _has_nested_results(match) else match)
    return items + waiting


def _identifying_fields(item: Any) -> frozenset[tuple[str, object]]:
    """Return the ids of a struct; two structs match if they have an id in common."""
    names = field_names(type(item))
    ids = ((name, getattr(item, name)) for name in _IDENTIFYING if name in names)
    return frozenset((name, value) for name, value in ids if value not in (None, ZERO_ID))


def _has_nested_results(item: Any) -> bool:
    """Return True if the errors are in structs inside of this one."""
    return any(
        isinstance(value := getattr(item, name), (tuple, list)) and bool(value) and bool(_identifying_fields(value[0]))
        for name in field_names(type(item))
    )

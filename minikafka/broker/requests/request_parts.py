"""Finds the topics, partitions and groups that a request or response of any API names.

The functions read the fields of the message by their names, so they serve all APIs and versions.
"""

from collections.abc import Callable, Collection, Iterator
from functools import cache, lru_cache
from typing import Any, NamedTuple
from uuid import UUID

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.fetch import FetchRequest
from minikafka.core.wire.message_fields import field_names, replace_fields
from minikafka.core.wire.produce import ProduceRequest
from minikafka.core.wire.schemas import EntityClass, request_class, schema_fields
from minikafka.core.wire.versions import SERVED, ApiKey

_GROUP, _TRANSACTION, _TOPIC, _TOPIC_ID, _PARTITION = range(5)

ID_FIELDS = {
    "group_id": _GROUP,
    "transactional_id": _TRANSACTION,
    "v3_and_below_transactional_id": _TRANSACTION,
    "topic": _TOPIC,
    "topic_name": _TOPIC,
    "name": _TOPIC,
    "topic_id": _TOPIC_ID,
    "partition": _PARTITION,
    "partition_index": _PARTITION,
    "partition_id": _PARTITION,
    "index": _PARTITION,
}
"""The index in `ResourceRef` of the value that a field has."""

# Arrays of plain values.
_ID_ARRAYS = {
    "groups": _GROUP,
    "groups_names": _GROUP,
    "group_ids": _GROUP,
    "transactional_ids": _TRANSACTION,
    "topic_names": _TOPIC,
    "partitions": _PARTITION,
    "partition_indexes": _PARTITION,
}
# Structs that have a name, an index or a topic without being a part of the request.
_OTHERS = frozenset(
    {
        "acquired_records",
        "assignment",
        "assignments",
        "configs",
        "cursor",
        "finalized_features",
        "forgotten",
        "forgotten_topics_data",
        "listeners",
        "members",
        "next_cursor",
        "protocols",
        "record_errors",
        "supported_features",
    }
)
# Fields whose meaning depends on `resource_type` or `key_type`.
_TYPED_NAMES = {_TOPIC: ("resource_name",), _GROUP: ("coordinator_keys",), _TRANSACTION: ("coordinator_keys",)}
_TOPIC_RESOURCE = 2
_GROUP_KEY = 0


class ResourceRef(NamedTuple):
    """A partition, topic, group or transactional id in a message; other fields are None."""

    group: str | None = None
    transactional_id: str | None = None
    topic: str | None = None
    topic_id: UUID | None = None
    partition: int | None = None


def resources_named_in(message: Any) -> Iterator[ResourceRef]:
    """Return the smallest parts that a message names: partitions, else topics, else groups."""
    return _walk_resources(message, ResourceRef())


def topics_named_in(request: Any, response: Any) -> list[str | int]:
    """Return the topics that a request names or has read, each as its name or as the number of its id.

    A topic can occur twice. Fetches and commits are frequent, so they do not take the general way.
    """
    if type(request) is FetchRequest:
        topics: list[Any] = [*request.topics]
        # A fetch in a session does not repeat the partitions that it has named before.
        for topic in () if response is None or not request.session_id else response.topics:
            for each in topic.partitions:
                if each.size or each.records:
                    topics.append(topic)
                    break
        return [topic.name or (topic.topic_id or ZERO_ID).int for topic in topics]
    if type(request) is ProduceRequest or hasattr(request, "generation_id_or_member_epoch"):
        labels = [getattr(topic, "name", None) or getattr(topic, "topic_id", None) for topic in request.topics]
    else:
        labels = [part.topic or part.topic_id for part in resources_named_in(request)]
        if response is not None and hasattr(request, "share_session_epoch"):
            read = [t for t in response.responses if any(getattr(p, "acquired_records", ()) for p in t.partitions)]
            labels += [topic.topic_id for topic in read]
    return [label if isinstance(label, str) else label.int for label in labels if label]


@cache
def can_name(api: ApiKey, field: str) -> bool:
    """Return False if `resources_named_in` never sets a field of `ResourceRef` for the requests of an API.

    >>> can_name(ApiKey.HEARTBEAT, "group"), can_name(ApiKey.HEARTBEAT, "topic")
    (True, False)
    """
    served = SERVED[api]
    index = ResourceRef._fields.index(field)
    indexes = (_TOPIC, _TOPIC_ID) if index == _TOPIC else (index,)
    names = {name for name, each in (ID_FIELDS | _ID_ARRAYS).items() if each in indexes}
    names.update(_TYPED_NAMES.get(index, ()))
    return any(_has_field(request_class(api, version), names) for version in range(served.max, served.min - 1, -1))


def _has_field(struct: EntityClass, names: Collection[str]) -> bool:
    return any(
        item.name in names or (item.struct is not None and item.name not in _OTHERS and _has_field(item.struct, names))
        for item in schema_fields(struct)
    )


def remove_resources[M](message: M, should_remove: Callable[[ResourceRef], bool]) -> tuple[M, bool]:
    """Return the message without the parts for which `should_remove` is true, and whether any is left."""
    return _remove_from_struct(message, ResourceRef(), should_remove)


class _Fields(NamedTuple):
    """The fields of a struct that matter here."""

    ids: tuple[tuple[str, int], ...]
    arrays: tuple[str, ...]


@lru_cache(maxsize=2048)
def _id_and_array_fields(struct: Any) -> _Fields:
    names = list(field_names(struct))
    ids = tuple((name, ID_FIELDS[name]) for name in names if name in ID_FIELDS)
    arrays = tuple(name for name in names if name not in ID_FIELDS and name not in _OTHERS)
    return _Fields(ids, arrays)


def _resource_named_by_struct(message: Any, outer_part: ResourceRef) -> ResourceRef:
    """Return the ids of a struct and of those around it."""
    values: list[Any] = list(outer_part)
    struct: Any = type(message)
    for name, index in _id_and_array_fields(struct).ids:
        value = getattr(message, name)
        if value is not None and value != ZERO_ID:
            values[index] = value
    current_part = ResourceRef(*values)
    resource = getattr(message, "resource_type", None)
    if resource == _TOPIC_RESOURCE:
        return current_part._replace(topic=message.resource_name)
    if hasattr(message, "key"):
        return _with_coordinator_key(current_part, message, message.key)
    return current_part


def _with_coordinator_key(current_part: ResourceRef, message: Any, key: str) -> ResourceRef:
    """Add the key of a FindCoordinator request: a group or a transactional id."""
    if getattr(message, "key_type", _GROUP_KEY) == _GROUP_KEY:
        return current_part._replace(group=key)
    return current_part._replace(transactional_id=key)


def _nested_arrays(
    message: Any, current_part: ResourceRef
) -> Iterator[tuple[str, list[tuple[Any, ResourceRef | None]]]]:
    """Return each array of a struct: its values, with their parts if they are not structs."""
    struct: Any = type(message)
    for name in _id_and_array_fields(struct).arrays:
        values = getattr(message, name)
        if not isinstance(values, (tuple, list)) or not values:
            continue
        if name == "coordinator_keys":
            yield (name, [(key, _with_coordinator_key(current_part, message, key)) for key in values])
        elif field_names(type(values[0])):
            if any(next(_walk_resources(value, current_part), None) for value in values):
                yield name, [(value, None) for value in values]
        elif (index := _ID_ARRAYS.get(name)) is not None:
            yield (name, [(value, _replace_resource_field(current_part, index, value)) for value in values])


def _replace_resource_field(part: ResourceRef, index: int, value: Any) -> ResourceRef:
    values: list[Any] = list(part)
    values[index] = value
    return ResourceRef(*values)


def _walk_resources(message: Any, outer_part: ResourceRef) -> Iterator[ResourceRef]:
    current_part = _resource_named_by_struct(message, outer_part)
    has_inner_parts = False
    for _, values in _nested_arrays(message, current_part):
        for value, part in values:
            for inner_part in (part,) if part is not None else _walk_resources(value, current_part):
                has_inner_parts = True
                yield inner_part
    if not has_inner_parts and current_part != outer_part:
        yield current_part


def _remove_from_struct(
    message: Any, outer_part: ResourceRef, should_remove: Callable[[ResourceRef], bool]
) -> tuple[Any, bool]:
    """Return a struct without the `should_remove` parts, and whether anything is left of it."""
    current_part = _resource_named_by_struct(message, outer_part)
    kept_arrays: dict[str, Any] = {}
    for name, values in _nested_arrays(message, current_part):
        kept = []
        for value, part in values:
            rest, has_remainder = (
                _remove_from_struct(value, current_part, should_remove)
                if part is None
                else (value, not should_remove(part))
            )
            if has_remainder:
                kept.append(rest)
        kept_arrays[name] = type(getattr(message, name))(kept)
    if kept_arrays:
        return replace_fields(message, **kept_arrays), any(kept_arrays.values())
    return message, not (current_part != outer_part and should_remove(current_part))

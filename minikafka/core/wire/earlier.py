"""Messages of Kafka 2.8 and 3.9 that kio has no schemas for: the versions that Kafka 4.0 removed.

Each is derived from the oldest version that kio has. Counterpart: the JSON files in
clients/src/main/resources/common/message. KIP-896.
"""

from collections.abc import Mapping
from dataclasses import fields
from typing import Any, get_args

lazy from kio import index

from minikafka.core.wire.message_classes import MessageVersion

# The oldest version in kio.
_OLDEST = {
    0: 3,
    1: 4,
    2: 1,
    8: 2,
    9: 1,
    19: 2,
    20: 1,
    23: 2,
    27: 1,
    29: 1,
    30: 1,
    31: 1,
    32: 1,
    34: 1,
    35: 1,
    38: 1,
    39: 1,
    40: 1,
    41: 1,
}

# The first version that has a field, for fields that the oldest one in kio has.
_REQUEST_FIELDS: Mapping[int, Mapping[str, int]] = {
    0: {"transactional_id": 3},
    1: {"max_bytes": 3, "isolation_level": 4},
    8: {"generation_id_or_member_epoch": 1, "member_id": 1, "retention_time": 2},
    19: {"validate_only": 1},
    23: {"topics.partitions.current_leader_epoch": 2},
    29: {"pattern_type_filter": 1},
    30: {"creations.resource_pattern_type": 1},
    31: {"filters.pattern_type_filter": 1},
    32: {"include_synonyms": 1},
}
_RESPONSE_FIELDS: Mapping[int, Mapping[str, int]] = {
    0: {"throttle_time": 1, "responses.partition_responses.log_append_time": 2},
    1: {
        "throttle_time": 1,
        "responses.partitions.last_stable_offset": 4,
        "responses.partitions.aborted_transactions": 4,
    },
    2: {"topics.partitions.timestamp": 1, "topics.partitions.offset": 1},
    19: {"throttle_time": 2, "topics.error_message": 1},
    20: {"throttle_time": 1},
    23: {"throttle_time": 2, "topics.partitions.leader_epoch": 1},
    29: {"resources.pattern_type": 1},
    31: {"filter_results.matching_acls.pattern_type": 1},
    32: {"results.configs.config_source": 1, "results.configs.synonyms": 1},
}

# Fields that only this version has, with their type, by the field before them.
_OWN_FIELDS: Mapping[tuple[int, int, bool], Mapping[str, tuple[str, Any]]] = {
    (2, 0, True): {"topics.partitions.timestamp": ("max_num_offsets", "int32")},
    (2, 0, False): {"topics.partitions.error_code": ("old_style_offsets", ["int64"])},
    (8, 1, True): {"topics.partitions.committed_offset": ("commit_timestamp", "int64")},
    (32, 0, False): {"results.configs.read_only": ("is_default", "bool")},
}


def older_version_message_class(api_key: int, version: int, is_request: bool) -> Any:
    """Return the class of a request or response body; None if kio has its schema."""
    oldest = _OLDEST.get(api_key, 0)
    if not 0 <= version < oldest:
        return None
    load = index.load_request_schema if is_request else index.load_response_schema
    message = MessageVersion(api_key, version, is_request, flexible=False)
    return _derive_older_struct(message, load(api_key, oldest), "")


def _derive_older_struct(message: MessageVersion, newer: Any, path: str) -> Any:
    """Return a struct as it was in an earlier version.

    Args:
        path: the path of the struct in the message, with a dot at its end; empty for the body.
    """
    api_key, version, is_request, _ = message
    since = (_REQUEST_FIELDS if is_request else _RESPONSE_FIELDS).get(api_key, {})
    own = _OWN_FIELDS.get((api_key, version, is_request), {})
    field_types: dict[str, Any] = {}
    for item in fields(newer):
        field_path = path + item.name
        if since.get(field_path, 0) <= version:
            (inner, *_) = get_args(item.type) or (None,)
            is_struct = hasattr(inner, "__api_key__")
            field_types[item.name] = [_derive_older_struct(message, inner, f"{field_path}.")] if is_struct else item
        if field_path in own:
            name, kind = own[field_path]
            field_types[name] = kind
    make = message.define_struct_class if path else message.define_body_class
    return make(newer.__name__, **field_types)

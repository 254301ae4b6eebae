"""Injecting an error for one topic, partition or group, in all APIs and versions."""

from typing import Any
from uuid import UUID

import pytest

from minikafka.broker.requests.request_parts import ResourceRef, remove_resources, resources_named_in
from minikafka.broker.requests.response_errors import build_error_response, has_error_field_for, merge_errors
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.codec import decode_request, decode_response, encode_request, encode_response
from minikafka.core.wire.message_fields import field_names
from minikafka.core.wire.schemas import EntityClass, default_value, request_class, schema_fields
from minikafka.core.wire.struct_writer import struct_writer
from minikafka.core.wire.versions import ApiKey

TOPIC_IDS = (UUID(int=7), UUID(int=8))
NAMES = ("a", "b")
# Requests whose response has an error for each partition, topic or group.
IN_PARTS = (
    ApiKey.PRODUCE,
    ApiKey.FETCH,
    ApiKey.LIST_OFFSETS,
    ApiKey.METADATA,
    ApiKey.OFFSET_COMMIT,
    ApiKey.OFFSET_FETCH,
    ApiKey.DESCRIBE_GROUPS,
    ApiKey.CREATE_TOPICS,
    ApiKey.DELETE_TOPICS,
    ApiKey.DELETE_RECORDS,
    ApiKey.OFFSET_FOR_LEADER_EPOCH,
    ApiKey.ADD_PARTITIONS_TO_TXN,
    ApiKey.TXN_OFFSET_COMMIT,
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.CREATE_PARTITIONS,
    ApiKey.DELETE_GROUPS,
    ApiKey.ELECT_LEADERS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    ApiKey.OFFSET_DELETE,
    ApiKey.DESCRIBE_PRODUCERS,
    ApiKey.DESCRIBE_TRANSACTIONS,
    ApiKey.CONSUMER_GROUP_DESCRIBE,
    ApiKey.DESCRIBE_TOPIC_PARTITIONS,
    ApiKey.SHARE_GROUP_DESCRIBE,
    ApiKey.SHARE_FETCH,
    ApiKey.SHARE_ACKNOWLEDGE,
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
    ApiKey.ALTER_SHARE_GROUP_OFFSETS,
    ApiKey.DELETE_SHARE_GROUP_OFFSETS,
)
VERSIONS = [
    pytest.param(key, version, marks=() if version in (key.min, key.flexible_from, key.max) else pytest.mark.nightly)
    for key in IN_PARTS
    for version in range(key.min, key.max + 1)
]


def sample(struct: EntityClass, number: int = 0) -> Any:
    """Return a struct with two elements in each array, and different names and numbers."""
    values: dict[str, Any] = {}
    for item in schema_fields(struct):
        if item.struct is not None and item.is_array:
            values[item.name] = tuple(sample(item.struct, each) for each in (0, 1))
        elif item.name == "resource_type":
            values[item.name] = 2
        elif item.name == "key_type":
            values[item.name] = 0
        elif item.kafka_type == "uuid":
            values[item.name] = TOPIC_IDS[number]
        elif item.kafka_type == "string":
            values[item.name] = NAMES if item.is_array else NAMES[number]
        elif item.kafka_type in ("int32", "int8", "int16", "int64"):
            values[item.name] = (0, 1) if item.is_array else number
        else:
            values[item.name] = default_value(item)
    return struct(**values)


def sent(key: ApiKey, version: int) -> Any:
    """Return a request as the broker decodes it, with two topics of two partitions."""
    struct = request_class(key, version)
    out = bytearray()
    struct_writer(struct)(out, sample(struct))
    return decode_request(key, version, memoryview(out), 0)


@pytest.mark.wide
@pytest.mark.parametrize(("key", "version"), VERSIONS)
def test_error_injected_for_one_resource_is_not_set_on_the_other_resources_in_the_response(
    key: ApiKey, version: int
) -> None:
    parts = list(resources_named_in(sent(key, version)))
    assert len(parts) >= 2
    wrong, code = parts[1], ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert has_error_field_for(key, version, [wrong])
    fine = build_error_response(key, version, parts, ErrorCode.NONE)
    response = merge_errors(fine, build_error_response(key, version, [wrong], code))
    frame = memoryview(b"".join(encode_response(key, version, 1, response)))[4:]
    decoded = decode_response(key, version, frame)[1]
    assert codes_in(decoded).count(code) == 1
    assert len(codes_in(decoded)) == len(codes_in(fine))


def codes_in(value: Any) -> list[int]:
    """Return all error codes of a response."""
    if isinstance(value, (tuple, list)):
        return [*codes_in(item) for item in value]
    names = field_names(type(value))
    found = []
    for name in names:
        item = getattr(value, name)
        if name.endswith("error_code"):
            found.append(int(getattr(item, "value", item)))
        else:
            found += codes_in(item)
    return found


@pytest.mark.wide
@pytest.mark.parametrize(("key", "version"), VERSIONS)
def test_removing_one_resource_from_a_request_leaves_an_encodable_request_with_the_others(
    key: ApiKey, version: int
) -> None:
    """A part that fails is removed from the request before the request runs."""
    request = sent(key, version)
    parts = list(resources_named_in(request))
    rest, left = remove_resources(request, lambda part: part == parts[0])
    assert left
    assert list(resources_named_in(rest)) == parts[1:]
    assert remove_resources(request, lambda part: True)[1] is False
    assert encode_request(key, version, 1, "c", rest)


def test_produce_response_has_an_error_field_for_a_partition_but_not_for_a_transactional_id() -> None:
    """Produce has errors only for partitions, so a rule without a topic fails each of them."""
    partition = ResourceRef(transactional_id="t", topic="a", partition=0)
    assert has_error_field_for(ApiKey.PRODUCE, 9, [partition])
    assert not has_error_field_for(ApiKey.PRODUCE, 9, [ResourceRef(transactional_id="t")])

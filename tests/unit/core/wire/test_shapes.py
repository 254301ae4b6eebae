"""Building messages of any version from a shape: a dict of field values."""

from collections import defaultdict
from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.broker_messages import BrokerMessage
from minikafka.core.wire.codec import encode_request, encode_response
from minikafka.core.wire.schemas import EntityClass, request_class, response_class, schema_fields
from minikafka.core.wire.shapes import REMOVED_NAMES, build_request, build_response, field_or_default, to_ms
from minikafka.core.wire.versions import SERVED, ApiKey
from tests.unit.core.wire.entities import ALL_VERSIONS, EVERY_API, frame_of, read, served, written

TOPIC_ID = UUID(int=7)
METADATA: dict[str, Any] = {
    "throttle_time": 5,
    "brokers": [{"node_id": 1, "host": "localhost", "port": 9092, "rack": None}],
    "cluster_id": "cluster",
    "controller_id": 1,
    "cluster_authorized_operations": 3,
    "error_code": 0,
    "topics": [
        {
            "error_code": ErrorCode.LEADER_NOT_AVAILABLE,
            "name": "topic",
            "topic_id": TOPIC_ID,
            "partitions": [{"partition_index": 0, "leader_id": 1, "replica_nodes": [1, 2]}],
        }
    ],
}


def full_shape(newest_last: list[EntityClass]) -> dict[str, Any]:
    """Return a shape with every field that any of these versions of a struct has."""
    shape: dict[str, Any] = {}
    nested: dict[str, list[EntityClass]] = defaultdict(list)
    for struct in newest_last:
        for item in schema_fields(struct):
            if item.struct is not None:
                nested[item.name].append(item.struct)
                inner = full_shape(nested[item.name])
                shape[item.name] = [inner] if item.is_array else inner
            else:
                value = "x" if item.kafka_type == "string" else sample(item.kafka_type)
                shape[item.name] = [value] if item.is_array else value
    return shape


def sample(kafka_type: str | None) -> Any:
    """Return a value of a type, as a shape has it."""
    return {"uuid": TOPIC_ID, "bool": True, "records": b"batch", "bytes": b"data"}.get(kafka_type or "", 1)


@pytest.mark.wide
@EVERY_API
@pytest.mark.slow
def test_message_built_with_all_fields_set_round_trips_at_every_api_version(api_key: int) -> None:
    versions = range(SERVED[api_key].min, SERVED[api_key].max + 1)
    for load, build in ((request_class, build_request), (response_class, build_response)):
        shape = full_shape([load(api_key, version) for version in versions])
        for version in versions:
            entity = build(api_key, version, shape)
            if isinstance(entity, BrokerMessage):
                entity = entity.to_encodable_message()
            assert read(load(api_key, version), written(entity)) == entity


@pytest.mark.wide
@EVERY_API
@pytest.mark.slow
def test_message_built_from_defaults_alone_can_be_encoded_at_every_api_version(api_key: int) -> None:
    for version in served(api_key):
        request = build_request(api_key, version, {})
        response = build_response(api_key, version, {})
        if api_key in (ApiKey.PRODUCE, ApiKey.FETCH):
            assert read(request_class(api_key, version), written(request))
            assert read(response_class(api_key, version), written(response))
        else:
            assert encode_request(api_key, version, 1, None, request)
            assert encode_response(api_key, version, 1, response)


@pytest.mark.parametrize("version", range(14))
def test_unknown_field_name_raises_type_error(version: int) -> None:
    with pytest.raises(TypeError, match=r"Metadata has the field response\.throttle$"):
        build_response(ApiKey.METADATA, version, METADATA | {"throttle": 5})
    topics = [METADATA["topics"][0] | {"leader": 5}]
    with pytest.raises(TypeError, match=r"response\.topics\.leader$"):
        build_response(ApiKey.METADATA, version, METADATA | {"topics": topics})
    with pytest.raises(TypeError, match=r"request\.topic_names$"):
        build_request(ApiKey.METADATA, version, {"topic_names": []})


@pytest.mark.slow
def test_removed_names_table_lists_exactly_the_fields_absent_from_the_newest_api_version() -> None:
    found: dict[tuple[int, str], set[str]] = defaultdict(set)

    def compare(old: EntityClass, new: EntityClass | None, where: tuple[int, str]) -> None:
        newer = {item.name: item for item in schema_fields(new)} if new is not None else None
        for item in schema_fields(old):
            if newer is not None and item.name not in newer:
                found[where].add(item.name)
            if item.struct is not None:
                inner = newer[item.name].struct if newer and item.name in newer else None
                compare(item.struct, inner, (where[0], f"{where[1]}.{item.name}"))

    for api_key, version in ALL_VERSIONS:
        newest = SERVED[api_key].max
        compare(request_class(api_key, version), request_class(api_key, newest), (api_key, "request"))
        compare(response_class(api_key, version), response_class(api_key, newest), (api_key, "response"))
    assert found == REMOVED_NAMES


def test_building_a_response_converts_plain_values_to_durations_error_codes_and_tuples() -> None:
    entity = build_response(ApiKey.METADATA, 13, METADATA)
    (topic,) = entity.topics
    assert to_ms(entity.throttle_time) == 5
    assert topic.error_code.name == "leader_not_available"
    assert topic.topic_id == TOPIC_ID
    assert topic.partitions[0].replica_nodes == (1, 2)


def test_zero_uuid_and_missing_timestamp_become_null() -> None:
    """The schema has None where the wire has zeros, and -1 for a time."""
    topics = [METADATA["topics"][0] | {"topic_id": ZERO_ID}]
    entity = build_response(ApiKey.METADATA, 12, METADATA | {"topics": topics})
    assert entity.topics[0].topic_id is None
    result = {"index": 0, "log_append_time": -1}
    shape = {"responses": [{"name": "topic", "partition_responses": [result]}]}
    produced = build_response(ApiKey.PRODUCE, 7, shape)
    assert produced.responses[0].partition_responses[0].log_append_time is None


def test_omitted_fields_get_the_schema_defaults() -> None:
    topic = {"name": "topic"}
    (created,) = build_response(ApiKey.CREATE_TOPICS, 7, {"topics": [topic]}).topics
    assert (created.num_partitions, created.error_code) == (-1, 0)
    assert (created.error_message, created.topic_id) == (None, None)
    # Null here stops the admin client of Java: an empty list it is.
    assert created.configs == ()
    request = build_request(ApiKey.CREATE_TOPICS, 7, {})
    assert (request.timeout, request.validate_only) == (timedelta(seconds=60), False)


def test_null_and_empty_arrays_stay_distinct() -> None:
    assert build_request(ApiKey.METADATA, 12, {"topics": None}).topics is None
    assert build_request(ApiKey.METADATA, 12, {"topics": []}).topics == ()


def test_field_missing_in_a_version_reads_as_the_given_default() -> None:
    old, new = (build_request(ApiKey.METADATA, version, {}) for version in (3, 4))
    assert field_or_default(old, "allow_auto_topic_creation", "absent") == "absent"
    assert field_or_default(new, "allow_auto_topic_creation", "absent") is True


def test_nested_struct_may_be_null() -> None:
    """KIP-893: a cursor is sent or it is not."""
    for cursor in (None, {"topic_name": "topic", "partition_index": 3}):
        entity = build_response(ApiKey.DESCRIBE_TOPIC_PARTITIONS, 0, {"next_cursor": cursor})
        frame = frame_of(written(entity))
        assert (entity.next_cursor is None) == (cursor is None)
        assert read(type(entity), bytes(frame)) == entity

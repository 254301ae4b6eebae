"""The serializers of confluent-kafka use the schema registry beside the cluster, unmodified."""

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest

from minikafka import Cluster

registry = pytest.importorskip("confluent_kafka.schema_registry")
pytest.importorskip("fastavro")
pytest.importorskip("google.protobuf")

from confluent_kafka.schema_registry import avro, json_schema, protobuf  # noqa: E402
from confluent_kafka.serialization import MessageField, SerializationContext  # noqa: E402
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory  # noqa: E402

pytestmark = pytest.mark.client

USER = {"type": "record", "name": "User", "fields": [{"name": "name", "type": "string"}]}
ADA = {"name": "Ada"}


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Return a cluster with a registry, for all tests here."""
    with Cluster(1, schema_registry=True) as started:
        yield started


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Any]:
    """Return a client with an empty cache."""
    with registry.SchemaRegistryClient({"url": cluster.schema_registry_url}) as opened:
        yield opened


reader = client


def context(topic: str) -> SerializationContext:
    """Return the place of a value."""
    return SerializationContext(topic, MessageField.VALUE)


def test_avro_record_round_trips(client, reader):
    data = avro.AvroSerializer(client, json.dumps(USER))(ADA, context("users"))
    assert avro.AvroDeserializer(reader)(data, context("users")) == ADA
    assert "users-value" in client.get_subjects()


def test_json_schema_record_round_trips(client):
    text = json.dumps({"title": "User", "type": "object", "properties": {"name": {"type": "string"}}})
    data = json_schema.JSONSerializer(text, client)(ADA, context("json-users"))
    read = json_schema.JSONDeserializer(None, schema_registry_client=client)
    assert read(data, context("json-users")) == ADA


def test_protobuf_record_round_trips(client, reader):
    file = descriptor_pb2.FileDescriptorProto(name="shop.proto", package="shop", syntax="proto3")
    kind = file.message_type.add(name="User")
    kind.field.add(name="name", number=1, type=9, label=1)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    user = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.User"))
    options = {"use.deprecated.format": False}
    write = protobuf.ProtobufSerializer(user, client, options)
    data = write(user(name="Ada"), context("proto-users"))
    read = protobuf.ProtobufDeserializer(user, options, reader)
    assert read(data, context("proto-users")).name == "Ada"


def test_incompatible_schema_is_rejected_with_409(client):
    client.register_schema("strict-value", registry.Schema(json.dumps(USER), "AVRO"))
    wider = {**USER, "fields": [*USER["fields"], {"name": "age", "type": "int"}]}
    schema = registry.Schema(json.dumps(wider), "AVRO")
    assert not client.test_compatibility("strict-value", schema)
    with pytest.raises(registry.SchemaRegistryError, match="'age'") as caught:
        client.register_schema("strict-value", schema)
    assert (caught.value.http_status_code, caught.value.error_code) == (409, 40901)


def answer(url: str, body: bytes | None = None, kind: str = "application/json") -> tuple[int, Any]:
    """Return the status and the content of a response."""
    request = urllib.request.Request(url, body, {"Content-Type": kind})
    try:
        with urllib.request.urlopen(request) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        with error:
            return error.code, json.load(error)


def test_invalid_registry_requests_get_their_error_codes(cluster):
    """The first digits of the code are the status."""
    url = cluster.schema_registry_url
    for expected, *request in (
        (404, f"{url}/nowhere"),
        (40401, f"{url}/subjects/nobody/versions"),
        (42202, f"{url}/subjects/users-value/versions/zero"),
        (40403, f"{url}/schemas/ids/999"),
        (415, f"{url}/subjects/a/versions", b"{}", "text/plain"),
        (400, f"{url}/subjects/a/versions", b"{"),
        (42201, f"{url}/subjects/a/versions", b'{"schema": "{"}'),
        (42201, f"{url}/subjects/a/versions", b'{"schema": "1", "schemaType": "XML"}'),
    ):
        status, found = answer(*request)
        assert found["error_code"] == expected, request
        assert status == int(str(expected)[:3])


def test_name_with_a_slash_is_one_subject(cluster):
    """Names of subjects can have any character but control characters."""
    url = f"{cluster.schema_registry_url}/subjects/a%2Fb%20c/versions"
    assert answer(url, b'{"schema": "\\"string\\""}')[0] == 200
    assert answer(url) == (200, [1])
    assert "a/b c" in answer(f"{cluster.schema_registry_url}/subjects")[1]


@pytest.mark.long
def test_restarted_registry_keeps_its_address_and_schemas(cluster, client):
    """A client works again after the pause."""
    schema = registry.Schema('"string"', "AVRO")
    number = client.register_schema("kept-value", schema)
    address = cluster.schema_registry_url
    cluster.stop_schema_registry()
    with pytest.raises(OSError, match="refused"):
        urllib.request.urlopen(f"{address}/subjects")
    cluster.start_schema_registry()
    assert cluster.schema_registry_url == address
    assert client.register_schema("kept-value", schema) == number


def test_restore_rolls_back_registered_schemas():
    with Cluster(1, schema_registry=True) as kafka:
        url = f"{kafka.schema_registry_url}/subjects"
        answer(f"{url}/first/versions", b'{"schema": "\\"string\\""}')
        snapshot = kafka.snapshot()
        answer(f"{url}/second/versions", b'{"schema": "\\"int\\""}')
        kafka.restore(snapshot)
        assert answer(url) == (200, ["first"])


def test_missing_or_invalid_schema_registry_argument_gives_a_clear_error():
    with pytest.raises(RuntimeError, match="schema_registry=True"):
        _ = Cluster(1).schema_registry_url
    with pytest.raises(ValueError, match="not 70000"):
        Cluster(1, schema_registry=70_000)


def protobuf_order() -> Any:
    """Return the class of a message whose file imports another one."""
    item = descriptor_pb2.FileDescriptorProto(name="item.proto", package="shop", syntax="proto3")
    item.message_type.add(name="Item").field.add(name="name", number=1, type=9, label=1)
    order = descriptor_pb2.FileDescriptorProto(
        name="order.proto", package="shop", syntax="proto3", dependency=["item.proto"]
    )
    order.message_type.add(name="Order").field.add(name="item", number=1, type=11, label=1, type_name=".shop.Item")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(item)
    pool.Add(order)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


PROTO_HEAD = 'syntax = "proto3"; package shop;'
# By type: the name of the reference, its text, and the text that uses it.
WITH_REFERENCE = {
    "AVRO": (
        "Item",
        json.dumps({**USER, "name": "Item"}),
        json.dumps({**USER, "fields": [{"name": "item", "type": "Item"}]}),
    ),
    "JSON": (
        "item.json",
        '{"type": "object", "required": ["name"]}',
        '{"title": "Order", "properties": {"item": {"$ref": "item.json"}}}',
    ),
    "PROTOBUF": (
        "item.proto",
        f"{PROTO_HEAD} message Item {{ string name = 1; }}",
        f'{PROTO_HEAD} import "item.proto"; message Order {{ Item item = 1; }}',
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("kind", WITH_REFERENCE)
@pytest.mark.parametrize("option", ["use.latest.version", "normalize.schemas"])
def test_serializer_round_trips_with_a_preregistered_schema_that_references_another(cluster, client, kind, option):
    """A deployment registers the texts, and the application registers nothing."""
    name, inner, outer = WITH_REFERENCE[kind]
    schema = registry.Schema(outer, kind, [registry.SchemaReference(name, name, 1)])
    client.register_schema(name, registry.Schema(inner, kind), normalize_schemas=True)
    client.register_schema(f"{kind}-value", schema, normalize_schemas=True)
    options, value = {"auto.register.schemas": False, option: True}, {"item": ADA}
    with registry.SchemaRegistryClient({"url": cluster.schema_registry_url}) as fresh:
        if kind == "AVRO":
            write = avro.AvroSerializer(fresh, schema, conf=options)
            read = avro.AvroDeserializer(fresh)
        elif kind == "JSON":
            write = json_schema.JSONSerializer(schema, fresh, conf=options)
            read = json_schema.JSONDeserializer(None, schema_registry_client=fresh)
        else:
            order = protobuf_order()
            write, value = protobuf.ProtobufSerializer(order, fresh, options), order(item=ADA)
            read = protobuf.ProtobufDeserializer(order, {}, fresh)
        assert read(write(value, context(kind)), context(kind)) == value


@pytest.mark.wide
@pytest.mark.parametrize(
    ("status", "times", "works"), [(429, 3, True), (503, 3, True), (503, 4, False), (401, 1, False)]
)
def test_registry_client_retries_after_429_and_503_but_not_after_401(cluster, status, times, works):
    """The client repeats a request after 429 and 503, and not after 401."""
    settings = {"url": cluster.schema_registry_url, "retries.wait.ms": 1, "max.retries": 3}
    cluster.fail_schema_registry(status, times=times)
    with registry.SchemaRegistryClient(settings) as client:
        if not works:
            with pytest.raises(registry.SchemaRegistryError) as caught:
                client.get_subjects()
            assert caught.value.http_status_code == caught.value.error_code == status
        assert isinstance(client.get_subjects(), list)


@pytest.mark.long
def test_delayed_registry_request_times_out_and_does_not_block_cluster_shutdown():
    """A request that waits does not keep the cluster from closing."""
    with Cluster(1, schema_registry=True) as kafka:
        kafka.fail_schema_registry(delay=3_600)
        settings = {"url": kafka.schema_registry_url, "timeout": 0.1, "max.retries": 0}
        with registry.SchemaRegistryClient(settings) as client, pytest.raises(Exception, match="timed out"):
            client.register_schema("slow-value", registry.Schema('"string"', "AVRO"))

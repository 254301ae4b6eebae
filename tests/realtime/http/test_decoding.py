"""The HTTP API decodes the records of Confluent's serializers."""

import json
from urllib.error import HTTPError

import pytest

from minikafka import Cluster, Record
from minikafka.http.fields import validate_value
from minikafka.http.server import HttpServer
from minikafka.http.structs import FetchedBody
from tests.realtime.http.test_synchronous_cluster import ask
from tests.realtime.schema_registry.test_confluent_serializers import avro, context, json_schema, protobuf, registry

pytestmark = pytest.mark.client

ITEM = {"type": "record", "name": "Item", "fields": [{"name": "next", "type": ["null", "Item"]}]}
FIELDS = {
    "flag": ("boolean", True),
    "count": ("long", -(2**63)),
    "price": ("double", 2.5),
    "weight": ("float", 0.5),
    "name": ("string", "é"),
    "size": ({"type": "enum", "name": "Size", "symbols": ["S", "L"]}, "L"),
    "tags": ({"type": "map", "values": {"type": "array", "items": "int"}}, {"a": [1, 300]}),
    "item": ("Item", {"next": {"next": None}}),
    "code": ({"type": "fixed", "name": "Code", "size": 1}, "\xff"),
    "raw": ("bytes", "\xff\0"),
}


@pytest.fixture(scope="module")
def served():
    """Return a cluster, a client of its registry, and the address of its API."""
    with (
        Cluster(1, schema_registry=True) as kafka,
        HttpServer(kafka) as server,
        registry.SchemaRegistryClient({"url": kafka.schema_registry_url}) as client,
    ):
        yield kafka, client, server.url


def shown(served, topic, records):
    """Write records, and return them as the API decodes them."""
    kafka, _, url = served
    kafka.create_topic(topic)
    kafka.client().produce(topic, 0, records)
    found = ask(f"{url}/v1/topics/{topic}/partitions/0/records?offset=0&decode=true")
    validate_value(found, FetchedBody, "the response")
    return found["records"]


def test_avro_of_each_type_is_decoded(served):
    """The schema has a reference, and the key is decoded, too."""
    client = served[1]
    client.register_schema("item", registry.Schema(json.dumps(ITEM), "AVRO"))
    fields = [{"name": name, "type": kind} for name, (kind, _) in FIELDS.items()]
    text = json.dumps({"type": "record", "name": "Order", "fields": fields})
    schema = registry.Schema(text, "AVRO", [registry.SchemaReference("Item", "item", 1)])
    value = {name: each for name, (_, each) in FIELDS.items()}
    binary = {name: value[name].encode("latin-1") for name in ("code", "raw")}
    data = avro.AvroSerializer(client, schema)({**value, **binary}, context("avro"))
    key = json_schema.JSONSerializer('{"type":"array"}', client)([1], context("keys"))
    (record,) = shown(served, "avro", [(key, data)])
    assert json.loads(record["decoded_value"]["json"]) == value
    assert record["decoded_key"]["json"] == "[1]"


def test_protobuf_records_with_imported_or_nested_message_types_are_decoded(served):
    """One message has imports, and the other one is nested."""
    from google.protobuf.api_pb2 import Api
    from google.protobuf.descriptor_pb2 import DescriptorProto

    values = (Api(source_context={"file_name": "a"}), DescriptorProto.ReservedRange(start=7))
    records = [
        protobuf.ProtobufSerializer(type(each), served[1], {})(each, context(f"proto{number}"))
        for number, each in enumerate(values)
    ]
    found = [each["decoded_value"]["json"] for each in shown(served, "proto", records)]
    assert found == [
        '{"source_context":{"file_name":"a"}}',
        '{"google.protobuf.DescriptorProto.ReservedRange":{"start":7}}',
    ]


@pytest.mark.long
def test_data_that_does_not_match_its_schema_gets_a_decoding_error(served):
    def framed(subject, schema, data):
        number = served[1].register_schema(subject, registry.Schema(json.dumps(schema), "AVRO"))
        return b"\0" + number.to_bytes(4) + data

    cases = {
        framed("text", "string", b"\x08a"): "ends too early",
        framed("text", "string", b"\x02ab"): "bytes after its end",
        framed("item", ITEM, b"\x04"): "the index 2",
        framed("item", ITEM, b"\x02" * 5_000): "nested too deeply",
        framed("nulls", {"type": "array", "items": "null"}, b"\xfe" * 8 + b"\1"): "too many",
    }
    records = shown(served, "wrong", [b"plain", b"\0\0\0\xff\xffa", *cases])
    assert [each["decoded_value"] for each in records[:2]] == [None, None]
    for record, problem in zip(records[2:], cases.values(), strict=True):
        assert problem in record["decoded_value"]["error"]


def test_decoding_does_not_create_the_schemas_topic():
    """The console always asks for decoded records."""
    with Cluster(1) as kafka, HttpServer(kafka) as server:
        (record,) = shown((kafka, None, server.url), "plain", [b"\0\0\0\0\1a"])
        assert record["decoded_value"] is None
        assert [each["name"] for each in ask(f"{server.url}/v1/topics")["topics"]] == ["plain"]


def test_record_is_decoded_with_the_schema_referenced_in_its_header(served):
    """The header has the GUID, and for Protobuf the path of the message."""
    from google.protobuf.api_pb2 import Method

    config = {"schema.id.serializer": registry.header_schema_id_serializer}
    serializers = (
        (avro.AvroSerializer(served[1], '"string"', conf=config), "Müller"),
        (protobuf.ProtobufSerializer(Method, served[1], config), Method(name="a")),
        (avro.AvroSerializer(served[1], '"bytes"'), b"raw"),
    )
    records = []
    for number, (serialize, value) in enumerate(serializers):
        place = context(f"header{number}")
        place.headers = []
        data = serialize(value, place)
        records.append(Record("", 0, 0, -1, None, data, tuple(place.headers)))
    found = [each["decoded_value"]["json"] for each in shown(served, "header", records)]
    assert found == ['"Müller"', '{"google.protobuf.Method":{"name":"a"}}', '"raw"']


def test_record_produced_over_http_is_confluent_readable_and_searchable_as_text(served):
    """The number and the symbol are not in the bytes as text."""
    kafka, client, url = served
    fields = [{"name": "cents", "type": "long"}, {"name": "size", "type": FIELDS["size"][0]}]
    text = json.dumps({"type": "record", "name": "Sale", "fields": fields})
    client.register_schema("a/../<b>", registry.Schema(text, "AVRO"))
    kafka.create_topic("sales", partitions=3)
    body = {"key": "k", "value": '{"cents": 987, "size": "L"}', "value_schema": {"subject": "a/../<b>"}}
    placed = ask(f"{url}/v1/topics/sales/records", body)
    assert placed["partition"] == kafka.produce("sales", "other", key="k")[0].partition
    data = kafka.records("sales")[0].value
    assert avro.AvroDeserializer(client)(data, context("sales")) == {"cents": 987, "size": "L"}
    for decode, count in ((True, 1), (False, 0)):
        found = ask(f"{url}/v1/topics/sales/search", {"text": "987", "decode": decode})
        assert len(found["records"]) == count
    assert "a/../<b>" in [each["subject"] for each in ask(f"{url}/v1/subjects")["subjects"]]
    assert "Sale" in ask(f"{url}/v1/schema?subject=a%2F..%2F%3Cb%3E")["schema"]
    wrongs = (
        ({"value": "{}"}, 400, "cents is missing"),
        ({"value": "a"}, 400, "must be JSON"),
        ({"value": None}, 400, "leave out value_schema"),
        ({"key_schema": {"subject": "none"}}, 404, "no subject"),
    )
    for change, status, message in wrongs:
        with pytest.raises(HTTPError) as raised:
            ask(f"{url}/v1/topics/sales/records", body | change)
        with raised.value as error:
            assert (error.code, message in error.read().decode()) == (status, True)
    assert len(kafka.records("sales")) == 2


def test_decimal_is_a_number_and_in_native_json_its_bytes(served):
    kafka, client, url = served
    price = {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}
    text = json.dumps({"type": "record", "name": "Bill", "fields": [{"name": "price", "type": ["null", price]}]})
    client.register_schema("bills", registry.Schema(text, "AVRO"))
    kafka.create_topic("bills")

    def send(value, **options):
        body = {"value": json.dumps({"price": value}), "value_schema": {"subject": "bills", **options}}
        body["headers"] = [{"key": "__value_schema_id", "value": "stale"}]
        return ask(f"{url}/v1/topics/bills/records", body)

    assert send(2) == {"partition": 0, "offset": 0}
    assert send({"bytes": "2"}, native_json=True) == {"partition": 0, "offset": 1}
    with pytest.raises(HTTPError) as raised:
        send("2")
    with raised.value as error:
        assert (error.code, "add native_json" in error.read().decode()) == (400, True)
    read = avro.AvroDeserializer(client)
    assert [str(read(each.value, context("bills"))["price"]) for each in kafka.records("bills")] == ["2.00", "0.50"]
    assert not any(each.headers for each in kafka.records("bills"))
    with pytest.raises(HTTPError) as raised:
        ask(f"{url}/v1/topics/bills/records", {"key": "not a tombstone"})
    with raised.value as error:
        assert (error.code, "value" in error.read().decode()) == (400, True)


@pytest.mark.parametrize("folder", ["type", "types"])
def test_protobuf_decimal_is_a_number_too(served, folder):
    """Its fields are refused, because "1234" would be read as Base64."""
    kafka, client, url = served
    fee = "message Fee { confluent.type.Decimal price = 1; }"
    text, name = f'syntax = "proto3"; import "confluent/{folder}/decimal.proto"; {fee}', f"fees-{folder}"
    client.register_schema(name, registry.Schema(text, "PROTOBUF"))
    kafka.create_topic(name)
    path, schema = f"{url}/v1/topics/{name}", {"value_schema": {"subject": name}}
    with pytest.raises(HTTPError) as raised:
        ask(f"{path}/records", {"value": '{"price": {"value": "1234", "scale": 2}}', **schema})
    with raised.value as error:
        assert (error.code, "price" in error.read().decode()) == (400, True)
    ask(f"{path}/records", {"value": '{"price": 99.90}', **schema})
    assert [each["decoded_value"]["json"] for each in ask(f"{path}/search", {})["records"]] == ['{"price":99.90}']


def test_avro_date_is_found_as_it_was_typed(served):
    """Another number that equals its days does not match."""
    kafka, client, url = served
    fields = [{"name": "due", "type": ["null", {"type": "int", "logicalType": "date"}]}, {"name": "n", "type": "int"}]
    client.register_schema("dues", registry.Schema(json.dumps({"type": "record", "name": "Due", "fields": fields})))
    kafka.create_topic("dues")
    for value in ('{"due": "2030-12-31", "n": 1}', '{"due": null, "n": 22279}'):
        ask(f"{url}/v1/topics/dues/records", {"value": value, "value_schema": {"subject": "dues"}})
    for text in ("2030-12-31", "2030-12", '"due": "2030-12-31"', '"due": 22279'):
        found = ask(f"{url}/v1/topics/dues/search", {"text": text})["records"]
        assert [each["decoded_value"]["json"] for each in found] == ['{"due":22279,"n":1}']

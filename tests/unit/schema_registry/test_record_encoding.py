"""JSON becomes the bytes that other libraries write, and comes back as the same JSON."""

import io
import json
from datetime import date
from decimal import Decimal
from typing import Any

import fastavro
import pytest

from minikafka.schema_registry.record_decoding import build_payload_decoder
from minikafka.schema_registry.record_encoding import NoJson, build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences

MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
SIZE = {"type": "enum", "name": "Size", "symbols": ["S", "L"]}
INNER = {"type": "record", "name": "a.Inner", "fields": [{"name": "n", "type": "int"}]}
PROTO = """syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto";
message Note { string id = 1; }
message Order { map<string, int32> m = 1; message Line { google.protobuf.Timestamp at = 1; } }"""


def avro(kind: Any, **more: Any) -> SchemaWithReferences:
    """Return the schema of a record with the field `f`."""
    fields = [{"name": "f", "type": kind, **more}]
    return SchemaWithReferences(7, "AVRO", json.dumps({"type": "record", "name": "R", "fields": fields}))


def written(schema: SchemaWithReferences, value: Any) -> bytes:
    """Return the bytes of fastavro for the field."""
    data = io.BytesIO()
    fastavro.schemaless_writer(data, json.loads(schema.text), {"f": value})
    return b"\0\0\0\0\7" + data.getvalue()


@pytest.mark.parametrize(
    ("kind", "text", "value"),
    [
        ("long", str(-(2**63)), -(2**63)),
        ("int", "2147483647", 2**31 - 1),
        ("boolean", "true", True),
        ("float", "0.1", 0.1),
        ("double", '"-Infinity"', float("-inf")),
        ("string", '"é日本"', "é日本"),
        (["null", "bytes"], '"ÿ"', b"\xff"),
        (["bytes", "string"], '"a"', "a"),
        (["float", "double"], "0.1", 0.1),
        (["null", "string"], "null", None),
        (["null", SIZE, INNER], '{"n":1}', {"n": 1}),
        (SIZE, '"L"', "L"),
        ({"type": "fixed", "name": "F", "size": 2}, '"ab"', b"ab"),
        ({"type": "map", "values": {"type": "array", "items": "int"}}, '{"a":[1],"b":[]}', {"a": [1], "b": []}),
        (MONEY, "1234567890123456789012345.60", Decimal("1234567890123456789012345.60")),
        (MONEY, "1.28", Decimal("1.28")),
        ({**MONEY, "type": "fixed", "name": "M", "size": 16}, "-0.05", Decimal("-0.05")),
    ],
)  # fmt: skip
def test_avro_encoding_matches_fastavro_and_round_trips(kind: Any, text: str, value: Any) -> None:
    """`produce` accepts the text that `consume` prints."""
    schema, whole = avro(kind), f'{{"f":{text}}}'
    data = build_payload_encoder(schema)(whole)
    assert data == written(schema, value)
    assert build_payload_decoder(schema)(data[5:]) == whole


@pytest.mark.parametrize(
    ("schema", "text", "value"),
    [
        (avro(["int", "long"]), '{"f": {"long": 1}}', ("long", 1)),
        (avro(["null", INNER]), '{"f": {"a.Inner": {"n": 1}}}', {"n": 1}),
        (avro("string", default="x"), "{}", "x"),
        (avro({"type": "int", "logicalType": "date"}), '{"f": "2030-01-02"}', date(2030, 1, 2)),
        (avro(MONEY), '{"f": 3}', Decimal(3)),
    ],
)
def test_avro_encoder_accepts_tagged_unions_defaults_and_logical_types(
    schema: SchemaWithReferences, text: str, value: Any
) -> None:
    assert build_payload_encoder(schema)(text) == written(schema, value)


@pytest.mark.parametrize(
    ("kind", "text", "message"),
    [
        ("int", "2147483648", r"\$.f must be of type int"),
        ("int", "true", "not true"),
        ("long", "1.5", "not 1.5"),
        ("float", "1e99", "of type float"),
        (SIZE, '"M"', "one of S, L"),
        ("bytes", '"日"', "characters up to"),
        (["null", INNER], '{"m": 1}', "no field m; its fields are: n"),
        ({"type": "array", "items": INNER}, "[{}]", r"\$.f\[0\].n is missing"),
        (["int", "string"], "[]", "int or string"),
        (MONEY, "0.001", "2 of them after the point"),
        (MONEY, "1e999999999", "at most 30 digits"),
        (MONEY, '"1.50"', "without quotes"),
    ],
)
def test_value_that_violates_the_schema_is_rejected_with_the_reason(kind: Any, text: str, message: str) -> None:
    """Nothing is rounded, cut or dropped."""
    with pytest.raises(SchemaMismatch, match=message):
        build_payload_encoder(avro(kind))(f'{{"f": {text}}}')


@pytest.mark.parametrize("text", ["", "{'f': 1}", "[" * 100, b"\xff", "1e99999999999999999999"], ids=range(5))
def test_invalid_json_input_is_rejected(text: str | bytes) -> None:
    with pytest.raises(NoJson):
        build_payload_encoder(avro("int"))(text)


def test_protobuf_message_is_chosen_by_its_name() -> None:
    """The entry of a map counts in the path, and is not a choice."""
    schema, text = SchemaWithReferences(1, "PROTOBUF", PROTO), '{"at":"1970-01-01T00:00:01Z"}'
    data = build_payload_encoder(schema, "shop.Order.Line")(text)[5:]
    assert data.endswith(b"\n\2\x08\1")
    assert build_payload_decoder(schema)(data) == text
    with pytest.raises(ValueError, match=r"its messages: Note, Order, Order\.Line$"):
        build_payload_encoder(schema, "Bill")
    with pytest.raises(SchemaMismatch, match="JSON object"):
        build_payload_encoder(schema)("[]")


def test_json_encoder_validates_values_against_referenced_schemas() -> None:
    """A reference that the registry lacks is an error."""
    root = '{"properties": {"n": {"$ref": "n.json"}}}'
    schema = SchemaWithReferences(1, "JSON", root, (("n.json", '{"type": "integer"}'),))
    assert build_payload_encoder(schema)('{"n":1}')[5:] == b'{"n": 1}'
    with pytest.raises(SchemaMismatch, match=r"\$\.n: 'a' is not of type"):
        build_payload_encoder(schema)('{"n": "a"}')
    with pytest.raises(SchemaMismatch, match=r"n\.json"):
        build_payload_encoder(schema._replace(references=()))('{"n": 1}')


def test_numbers_that_json_lacks_are_not_decoded_as_null() -> None:
    decode = build_payload_decoder(SchemaWithReferences(7, "JSON", "{}"))
    assert decode(b"[NaN,-Infinity,1e999,null]") == '["NaN","-Infinity",1e999,null]'

"""JSON becomes the bytes that other libraries write, and comes back as the same JSON."""

from __future__ import annotations

import io
import json
from datetime import date
from decimal import Decimal
from typing import Any

import fastavro
import pytest

from minikafka.schema_registry.record_decoding import decoder_of
from minikafka.schema_registry.record_encoding import Misfit, NoJson, encoder_of
from minikafka.schema_registry.whole_schema import WholeSchema

MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
SIZE = {"type": "enum", "name": "Size", "symbols": ["S", "L"]}
INNER = {"type": "record", "name": "a.Inner", "fields": [{"name": "n", "type": "int"}]}
PROTO = """syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto";
message Note { string id = 1; }
message Order { map<string, int32> m = 1; message Line { google.protobuf.Timestamp at = 1; } }"""


def avro(kind: Any, **more: Any) -> WholeSchema:
    """Return the schema of a record with the field `f`."""
    fields = [{"name": "f", "type": kind, **more}]
    return WholeSchema(7, "AVRO", json.dumps({"type": "record", "name": "R", "fields": fields}))


def written(schema: WholeSchema, value: Any) -> bytes:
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
def test_avro_encoding_matches_fastavro_and_round_trips(
    kind: Any, text: str, value: Any
) -> None:
    """`produce` accepts the text that `consume` prints."""
    schema, whole = avro(kind), f'{{"f":{text}}}'
    data = encoder_of(schema)(whole)
    assert data == written(schema, value)
    assert decoder_of(schema)(data[5:]) == whole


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
    schema: WholeSchema, text: str, value: Any
) -> None:
    assert encoder_of(schema)(text) == written(schema, value)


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
def test_value_that_violates_the_schema_is_rejected_with_the_reason(
    kind: Any, text: str, message: str
) -> None:
    """Nothing is rounded, cut or dropped."""
    with pytest.raises(Misfit, match=message):
        encoder_of(avro(kind))(f'{{"f": {text}}}')


@pytest.mark.parametrize("text", ["", "{'f': 1}", "[" * 100_000, b"\xff"], ids=range(4))
def test_invalid_json_input_is_rejected(text: str | bytes) -> None:
    with pytest.raises(NoJson):
        encoder_of(avro("int"))(text)


def test_protobuf_message_is_chosen_by_its_name() -> None:
    """The entry of a map counts in the path, and is no choice."""
    schema, text = WholeSchema(1, "PROTOBUF", PROTO), '{"at":"1970-01-01T00:00:01Z"}'
    data = encoder_of(schema, "shop.Order.Line")(text)[5:]
    assert data.endswith(b"\n\2\x08\1")
    assert decoder_of(schema)(data) == text
    with pytest.raises(ValueError, match=r"its messages: Note, Order, Order\.Line$"):
        encoder_of(schema, "Bill")
    with pytest.raises(Misfit, match="JSON object"):
        encoder_of(schema)("[]")


def test_json_schema_is_checked_with_its_references() -> None:
    """A reference that the registry lacks is an error."""
    root = '{"properties": {"n": {"$ref": "n.json"}}}'
    schema = WholeSchema(1, "JSON", root, (("n.json", '{"type": "integer"}'),))
    assert encoder_of(schema)('{"n":1}')[5:] == b'{"n": 1}'
    with pytest.raises(Misfit, match=r"\$\.n: 'a' is not of type"):
        encoder_of(schema)('{"n": "a"}')
    with pytest.raises(Misfit, match=r"n\.json"):
        encoder_of(schema._replace(references=()))('{"n": 1}')

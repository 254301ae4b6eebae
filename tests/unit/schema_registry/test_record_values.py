"""A value keeps its meaning for other libraries, or is refused with the name of its field."""

import io
import json
import sys
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any
from uuid import UUID

import fastavro
import pytest
from google.protobuf import any_pb2, message_factory, text_format
from hypothesis import given
from hypothesis import strategies as st

from minikafka.schema_registry.record_decoding import build_payload_decoder
from minikafka.schema_registry.record_encoding import build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences
from tests.unit.schema_registry.test_record_encoding import MONEY, avro


def logical(kind: str, logical_type: str, **more: Any) -> dict[str, Any]:
    return {"type": kind, "logicalType": logical_type, **more}


FIXED_MONEY = {**MONEY, "type": "fixed", "name": "M", "size": 2, "precision": 4}
BIG = logical("bytes", "big-decimal")
DATE = logical("int", "date")
DURATION = logical("fixed", "duration", name="D", size=12)
ID = "0a1b2c3d-0000-4000-8000-00000000000f"
ORDER = SchemaWithReferences(
    1,
    "PROTOBUF",
    """syntax = "proto3";
    import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
    import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
    import "google/protobuf/any.proto"; import "confluent/type/decimal.proto";
    message Order {
      enum Size { S = 0; L = 1; }
      int64 big_id = 1; uint64 count = 2; float weight = 3; double ratio = 4; bytes raw = 5; Size size = 6;
      google.protobuf.Timestamp at = 7; google.protobuf.Duration wait = 8; google.protobuf.Int64Value wrapped = 9;
      google.protobuf.Struct more = 10; google.protobuf.Any any = 11; confluent.type.Decimal price = 12;
      repeated sint64 ids = 13; map<int64, float> weights = 14; Order next = 15; string name = 16;
      map<bool, bool> flags = 17;
    }""",
)
CHAIN = SchemaWithReferences(
    1, "AVRO", json.dumps({"type": "record", "name": "R", "fields": [{"name": "next", "type": ["null", "R"]}]})
)


def read_with_fastavro(schema: SchemaWithReferences, text: str) -> Any:
    """Encode a record, check that its decoded form can be encoded again, and return its field."""
    encode, decode = build_payload_encoder(schema), build_payload_decoder(schema)
    data = encode(text)[5:]
    assert json.loads(decode(encode(decode(data))[5:])) == json.loads(decode(data))
    record: Any = fastavro.schemaless_reader(io.BytesIO(data), json.loads(schema.text))
    return record["f"]


@pytest.mark.parametrize(
    ("kind", "text", "value"),
    [
        (MONEY, "1.2e3", Decimal(1200)),
        (MONEY, "-1250E-2", Decimal("-12.5")),
        (["null", MONEY], '{"bytes": 2}', Decimal(2)),
        (["string", {"type": "map", "values": "string"}], '{"string": "Oslo"}', "Oslo"),
        ([FIXED_MONEY, "string"], '"12"', "12"),
        (["double", MONEY], "12345678901234567890.12", Decimal("12345678901234567890.12")),
        (["double", MONEY], "0.1", 0.1),
        (["double", "long"], "9007199254740993", 9007199254740993),
        (["float", "double"], "0.12345678901234567890", 0.12345678901234568),
        (BIG, "-12.50", b"\x04\xfb\x1e\x04"),
        (BIG, "1e3", b"\x02\x01\x05"),
        (DATE, '"2030-01-02"', date(2030, 1, 2)),
        (DATE, "-1", date(1969, 12, 31)),
        (logical("string", "date"), '"2030-01-02"', "2030-01-02"),
        (logical("int", "time-millis"), "1000", time(0, 0, 1)),
        (logical("long", "timestamp-micros"), "-1000000", datetime(1969, 12, 31, 23, 59, 59, tzinfo=UTC)),
        (logical("string", "uuid"), f'"{ID}"', UUID(ID)),
        ("double", "123456789012345680000", 1.2345678901234568e20),
        ("double", str(2**70), 2.0**70),
        ("double", "0", 0.0),
        ("float", "16777217", 16777216.0),
        ("float", "1e-60", 0.0),
        ("float", "3.4028235e38", 3.4028234663852886e38),
        (["null", "double"], "Infinity", float("inf")),
    ],
)
def test_avro_value_keeps_its_meaning(kind: Any, text: str, value: Any) -> None:
    found = read_with_fastavro(avro(kind), f'{{"f": {text}}}')
    assert (found, type(found)) == (value, type(value))


@pytest.mark.parametrize(
    ("kind", "text", "fix"),
    [
        (["null", MONEY], '{"bytes": "12.5"}', "without quotes"),
        (MONEY, "true", "a number"),
        (MONEY, '"12"', "without quotes"),
        (MONEY, r'"\u0004\u00e2"', "without quotes"),
        (["null", MONEY], '"5 EUR"', "without quotes"),
        (BIG, '"12"', "without quotes"),
        (DATE, '"20300102"', "2030-12-31"),
        (logical("string", "uuid"), '"payment-1"', "a uuid"),
        (logical("int", "time-millis"), "86400000", "from 0 to 86399999"),
        (logical("long", "timestamp-millis"), "1700000000000000", "years 1 to 9999"),
        (MONEY, "NaN", "at most 30 digits"),
        ({**FIXED_MONEY, "precision": 5}, "999.99", "fits into 2 bytes"),
        (BIG, "1e9999999999", "a scale of 32 bits"),
        (DURATION, '"P1Y2M3DT4H5M"', "months, days and milliseconds"),
        (DATE, '"1700010212"', "2030-12-31"),
        (DATE, '"2030-W01"', "2030-12-31"),
        (DATE, '"2030-01-02T23:00:00-05:00"', "2030-12-31"),
        (logical("long", "time-micros"), '"10:00"', "microseconds since midnight"),
        (logical("long", "timestamp-millis"), '"2030-01-02T03:04:05Z"', "milliseconds since 1970-01-01T00:00Z"),
        (logical("long", "local-timestamp-nanos"), '"2030-01-02T03:04"', "nanoseconds since 1970-01-01T00:00 "),
        (logical("fixed", "uuid", name="U", size=16), f'"{ID}"', "16 characters"),
        ("long", '"12"', "without quotes"),
        ("long", "1e3", "without a point or an exponent"),
        ("long", str(2**63), f"to {2**63 - 1}"),
        ("double", "1e999", "1.7e308"),
        ("double", "-1" + "0" * 400, "1.7e308"),
        (["null", "string", "double"], "1e999", "1.7e308"),
        ("double", "true", "type double"),
        ("string", r'"\ud83d"', "surrogate"),
    ],
    ids=lambda each: str(each)[:30],
)
def test_avro_value_that_would_change_is_refused_with_its_field(kind: Any, text: str, fix: str) -> None:
    with pytest.raises(SchemaMismatch, match=rf"^\$\.f must be .*{fix}"):
        build_payload_encoder(avro(kind))(f'{{"f": {text}}}')


@pytest.mark.parametrize(
    ("kind", "default", "value"),
    [(MONEY, "d", Decimal(1)), ([MONEY, "string"], "\0", Decimal(0)), ("float", 16777217, 16777216.0)],
)
def test_avro_default_means_what_it_means_to_a_reader(kind: Any, default: Any, value: Any) -> None:
    assert read_with_fastavro(avro(kind, default=default), "{}") == value


def test_duration_is_written_as_its_bytes() -> None:
    assert build_payload_encoder(avro(DURATION))(json.dumps({"f": "\1\0\0\0" * 3}))[5:] == b"\1\0\0\0" * 3


@given(st.decimals(-(10**27), 10**27, places=2), st.floats(width=32, allow_nan=False), st.floats(allow_nan=False))
def test_decoded_avro_numbers_are_encoded_to_the_same_bytes(amount: Decimal, single: float, double: float) -> None:
    for kind, value in ((MONEY, amount), ("float", single), ("double", double)):
        schema, data = avro(kind), io.BytesIO()
        fastavro.schemaless_writer(data, json.loads(schema.text), {"f": value})
        assert build_payload_encoder(schema)(build_payload_decoder(schema)(data.getvalue()))[5:] == data.getvalue()


@pytest.mark.parametrize(
    ("text", "fields"),
    [
        ('"bigId": 9007199254740993.0', "big_id: 9007199254740993"),
        ('"big_id": "-9.007199254740993e15"', "big_id: -9007199254740993"),
        ('"count": 1.681583295157626e+18', "count: 1681583295157626000"),
        ('"big_id": "1152921504606847000"', "big_id: 1152921504606847000"),
        ('"big_id": 1.23456789012345e18', "big_id: 1234567890123450000"),
        ('"count": "+18446744073709551615"', "count: 18446744073709551615"),
        ('"wrapped": 1234567890123456789e0', "wrapped { value: 1234567890123456789 }"),
        ('"ids": [1.234567890123456789e18]', "ids: 1234567890123456789"),
        ('"weights": {"9007199254740993.0": "0.1"}', "weights { key: 9007199254740993 value: 0.1 }"),
        ('"flags": {"true": false}', "flags { key: true value: false }"),
        ('"weight": 3.4028235e38, "ratio": "-Infinity"', "weight: 3.4028234e38 ratio: -inf"),
        ('"raw": "-_8", "size": 1.0, "name": null', r'raw: "\373\377" size: L'),
        ('"at": "1970-01-01T01:00:01.5+01:00"', "at { seconds: 1 nanos: 500000000 }"),
        ('"wait": "1.5e-3s"', "wait { nanos: 1500000 }"),
        ('"wait": "0.5E-3s"', "wait { nanos: 500000 }"),
        ('"wait": "-0.5s"', "wait { nanos: -500000000 }"),
        ('"wait": "-0.000000001s"', "wait { nanos: -1 }"),
        ('"wait": "0.30000000000000004s"', "wait { nanos: 300000000 }"),
        ('"more": {"a": [0.5]}', 'more { fields { key: "a" value { list_value { values { number_value: 0.5 }}}}}'),
        ('"any": {"@type": "a/Order", "count": 1.0}', r'any { type_url: "a/Order" value: "\020\001" }'),
        ('"price": 12.50', r'price { value: "\004\342" precision: 4 scale: 2 }'),
    ],
)
def test_protobuf_value_keeps_its_meaning(text: str, fields: str) -> None:
    order = message_factory.GetMessageClass(ORDER.protobuf_file()[1].FindMessageTypeByName("Order"))
    encode = build_payload_encoder(ORDER)
    data = encode(f"{{{text}}}")
    assert order.FromString(data[6:]) == text_format.Parse(fields, order())
    assert encode(build_payload_decoder(ORDER)(data[5:])) == data


@pytest.mark.parametrize(
    ("field", "text", "fix"),
    [
        ("big_id", "1.00000000000000001", "a whole number"),
        ("big_id", '"1e999999999"', "a whole number"),
        ("big_id", "1e-999999999", "a whole number"),
        ("count", "-1", "out of range"),
        ("weight", '"1e39"', "3.4e38"),
        ("weight", "1" + "0" * 39, "3.4e38"),
        ("count", "true", "a whole number"),
        ("weight", "true", "a number"),
        ("size", "true", "one of S, L"),
        ("raw", '"hello, world!"', "Base64"),
        ("raw", '"test data"', "Base64"),
        ("raw", '"[+/8=]"', "Base64"),
        ("raw", '"aGk=aGk="', "Base64"),
        ("raw", "\"b'aGk='\"", "Base64"),
        ("raw", "\"'hello'\"", "Base64"),
        ("raw", '"this is my data"', "Base64"),
        ("size", "1.5", "one of S, L"),
        ("at", '"2030-01-02T03:04:05"', "with its zone"),
        ("at", '"2030-01-02T03:04:05+0100:00"', "with its zone"),
        ("wait", '"1e999999999s"', "1.5s"),
        ("wait", '"1.5ms"', "1.5s"),
        ("wait", '"1 5s"', "1.5s"),
        ("any", '{"@type": "a/google.protobuf.FloatValue", "value": "1e39"}', "3.4e38"),
        ("price", '"12.5"', "without quotes"),
        ("price", '{"value": "BOI=", "scale": 2}', "without quotes"),
        ("next", "[]", "JSON object"),
        ("next", '""', "JSON object"),
        ("wait", '"30 s"', "1.5s"),
        ("at", '"1970-01- 1T00:00:01.5 Z"', "with its zone"),
        ("next", '"tea"', "JSON object"),
        ("name", "1.5", "in quotes"),
    ],
)
def test_protobuf_value_that_would_change_is_refused_with_its_field(field: str, text: str, fix: str) -> None:
    with pytest.raises(SchemaMismatch, match=f"{field}.*{fix}"):
        build_payload_encoder(ORDER)(f'{{"{field}": {text}}}')


@pytest.mark.parametrize(
    ("schema", "text", "is_native", "fix"),
    [
        (avro(MONEY), '{"f": "12"}', False, "if the input has the bytes of its decimals, turn it on"),
        (
            avro(["null", MONEY]),
            r'{"f": "\u0004\u00e2"}',
            False,
            "if the input has the bytes of its decimals, turn it on",
        ),
        (
            ORDER,
            '{"price": {"value": "BOI=", "scale": 2}}',
            False,
            "if the input has the bytes of its decimals, turn it on",
        ),
        (avro(MONEY), '{"f": 12}', True, "for a number, turn it off"),
        (avro(["null", "string"]), '{"f": "a"}', True, "for bare values, turn it off"),
    ],
)
def test_value_in_the_other_form_gets_the_instruction_of_the_interface(schema, text, is_native, fix):
    with pytest.raises(SchemaMismatch) as raised:
        build_payload_encoder(schema, native_json=is_native)(text)
    assert raised.value.describe(to_native="turn it on", from_native="turn it off").endswith(f"; {fix}")


@pytest.mark.parametrize(
    ("kind", "text", "message"),
    [
        (MONEY, "12", "a text of characters"),
        (["null", "string"], '"a"', "the name of a branch"),
        (DATE, '"2030-01-02"', "days since"),
        ({**MONEY, "precision": 2}, '"12"', "at most 2 digits"),
    ],
)
def test_native_form_refuses_what_the_specification_of_avro_lacks(kind: Any, text: str, message: str) -> None:
    with pytest.raises(SchemaMismatch, match=message):
        build_payload_encoder(avro(kind), native_json=True)(f'{{"f": {text}}}')


def test_record_that_fits_two_branches_names_its_branch() -> None:
    fields = [{"name": "id", "type": "int"}]
    schema = avro([{"type": "record", "name": name, "fields": fields} for name in ("Created", "Cancelled")])
    text = build_payload_decoder(schema)(b"\2\x0e")
    assert (text, build_payload_encoder(schema)(text)[5:]) == ('{"f":{"Cancelled":{"id":7}}}', b"\2\x0e")
    with pytest.raises(SchemaMismatch, match=r"\$\.f fits both Created and Cancelled"):
        build_payload_encoder(schema)('{"f": {"id": 7}}')


def test_quoted_negative_zero_keeps_its_sign() -> None:
    encode = build_payload_encoder(ORDER)
    assert encode('{"ratio": "-0"}') == encode('{"ratio": -0.0}') != encode('{"ratio": 0}')


def test_json_schema_keeps_all_digits_and_names_the_field_of_a_number_that_json_lacks() -> None:
    encode = build_payload_encoder(SchemaWithReferences(1, "JSON", '{"properties": {"m": {"multipleOf": 2}}}'))
    text = '[1e999, -0.0, 1.10, 123456789012345678901234567890.5, "NaN"]'
    assert encode(text)[5:].decode() == text
    with pytest.raises(SchemaMismatch, match=r"\$\.a\[1\] must be valid JSON, not -Infinity"):
        encode('{"a": [1.5, -Infinity]}')
    with pytest.raises(SchemaMismatch, match=r"\$\.m: the number is too large"):
        encode('{"m": 1e999}')


def chain(levels: int, start: str = '{"next":', end: str = "}") -> str:
    return start * levels + "null" + end * levels


@pytest.mark.parametrize("schema", [CHAIN, SchemaWithReferences(1, "JSON", "{}")], ids=["avro", "json"])
def test_record_can_have_200_levels(schema: SchemaWithReferences) -> None:
    encode, decode = build_payload_encoder(schema), build_payload_decoder(schema)
    assert decode(encode(chain(200))[5:]) == chain(200)
    with pytest.raises(SchemaMismatch, match="the limit is 200 levels"):
        encode(chain(201))
    with pytest.raises(ValueError, match="the limit is 200 levels"):
        decode(b"\2" * 200 + b"\0" if schema is CHAIN else chain(201).encode())


def test_brackets_in_texts_and_in_siblings_do_not_count_as_levels() -> None:
    text = json.dumps(['"' + "[" * 300, *[[]] * 300])
    assert build_payload_encoder(SchemaWithReferences(1, "JSON", "{}"))(text)[5:].decode() == text


def test_names_of_union_branches_do_not_count_as_levels() -> None:
    encode = build_payload_encoder(CHAIN)
    assert encode('{"next":' + chain(199, '{"R":{"next":', "}}") + "}") == encode(chain(200))


def deepest_stack_until_refusal(convert: Callable[[Any], object], record: str | bytes) -> int:
    deepest = 0

    def measure(*_: object) -> None:
        nonlocal deepest
        with suppress(ValueError):
            while sys._getframe(deepest):
                deepest += 1

    sys.setprofile(measure)
    try:
        with pytest.raises(ValueError, match="the limit is"):
            convert(record)
    finally:
        sys.setprofile(None)
    return deepest


@pytest.mark.parametrize(
    ("schema", "text"),
    [
        (CHAIN, chain(300)),
        (CHAIN, "[" * 10_000),
        (avro("R", default={}), "{}"),
        (ORDER, chain(200)),
        (SchemaWithReferences(1, "JSON", '{"$ref": "#"}'), "1"),
        (SchemaWithReferences(1, "JSON", '{"anyOf": [{"properties": {"next": {"$ref": "#"}}}]}'), chain(200)),
    ],
    ids=["avro", "brackets", "default", "protobuf", "reference", "any-of"],
)
def test_nested_input_is_refused_before_the_recursion_limit(schema: SchemaWithReferences, text: str) -> None:
    assert deepest_stack_until_refusal(build_payload_encoder(schema), text) < sys.getrecursionlimit() - 50


def test_nested_data_is_refused_before_the_recursion_limit() -> None:
    nested = any_pb2.Any()
    for _ in range(1_000):
        nested = any_pb2.Any(type_url="a/google.protobuf.Any", value=nested.SerializeToString())
    order = message_factory.GetMessageClass(ORDER.protobuf_file()[1].FindMessageTypeByName("Order"))()
    order.any.MergeFromString(nested.SerializeToString())
    for schema, data in ((CHAIN, b"\2" * 5_000), (ORDER, b"\0" + order.SerializeToString())):
        assert deepest_stack_until_refusal(build_payload_decoder(schema), data) < sys.getrecursionlimit() - 50

"""Input records that a schema encodes, read by the library of each format."""

import io
import json
from pathlib import Path

import avro.io
import avro.schema
import pytest
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import build_input_records, load_input_sources
from minikafka.check.input.input_schemas import encode_input_with_schemas, find_array_inputs

pytestmark = pytest.mark.realtime

AVRO = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": ["null", "string"]}]})
FILES = {
    "order.avsc": AVRO,
    "licensed.avsc": f"/* Apache License,\n http://www.apache.org/licenses */\n{AVRO} // the end",
    "licensed.json": f"// An Avro record.\n{AVRO}",
    "unfinished.avsc": "/* two\nlines */\n{,}",
    "unclosed.avsc": f"/* {AVRO}",
    "commented.proto": "/*\nimport \"gone.proto\";\n*/ syntax = 'proto3'; import /* for prices */ 'money.proto';"
    "message Order { string id = 1; Money price = 2; }",
    "price.avsc": '["null", {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}]',
    "order.json": '{"type": "object", "required": ["id"]}',
    "money.proto": 'syntax = "proto3";\nmessage Money { int32 cents = 1; }',
    "order.proto": 'syntax = "proto3";\nimport "money.proto";\nmessage Note { string id = 1; }\n'
    "message Order { string id = 1; Money price = 2; }",
}


async def encoded(folder: Path, schema: str, template: str) -> bytes:
    """Return the first value, behind the id of its schema."""
    for name, text in FILES.items():
        (folder / name).write_text(text)
    options = CheckOptions(folder=str(folder), schema=(schema,), input=(template,), records=1)
    found = await encode_input_with_schemas(
        options, build_input_records(options, load_input_sources(options), {"orders": 1})
    )
    value, last = found.records[0].value or b"", found.schemas[-1]
    assert (last.subject, value[:5]) == ("orders-value", b"\0" + last.id.to_bytes(4, "big"))
    return value[5:]


@pytest.mark.parametrize("template", ['{"id": "{id}"}', '{"id": {"string": "{id}"}}'])
async def test_input_is_encoded_with_an_avro_schema(tmp_path: Path, template: str) -> None:
    """A union is written plainly, or with the name of its branch."""
    data = io.BytesIO(await encoded(tmp_path, "order.avsc", template))
    reader = avro.io.DatumReader(avro.schema.parse(AVRO))
    assert reader.read(avro.io.BinaryDecoder(data)) == {"id": "order-1"}


@pytest.mark.parametrize("text", ['[\n  {"id": 1},\n  {"id": 2}\n]\n', '[{"id": 1}, {"id": 2}]\n'])
@pytest.mark.parametrize(("schema_topic", "input_topic"), [("", ""), ("orders=", ""), ("", "orders=")])
@pytest.mark.parametrize(("kind", "count"), [("array", 1), ("object", 2)])
async def test_array_in_a_file_stays_whole_if_the_schema_describes_one(
    tmp_path, text, schema_topic, input_topic, kind, count
):
    (tmp_path / "schema.json").write_text(f'{{"type": "{kind}"}}')
    (tmp_path / "values.json").write_text(text)
    options = CheckOptions(
        folder=str(tmp_path), schema=(f"{schema_topic}schema.json",), input=(f"{input_topic}@values.json",)
    )
    sources = load_input_sources(options, await find_array_inputs(options))
    found = await encode_input_with_schemas(options, build_input_records(options, sources, {"orders": 1}))
    assert len(found.records) == count


async def test_quoted_decimal_is_refused(tmp_path: Path) -> None:
    with pytest.raises(CheckImpossible, match='must be a number without quotes, not "1"'):
        await encoded(tmp_path, "price.avsc", '"{n}"')


async def test_input_is_encoded_with_a_protobuf_schema(tmp_path: Path) -> None:
    """The value names its message, which can use one of an imported file."""
    assert await encoded(tmp_path, "order.proto", '{"id": "{id}"}') == b"\0\n\x07order-1"
    data = await encoded(tmp_path, "order.proto:Order", '{"id": "{id}", "price": {"cents": 7}}')
    assert data[:2] == b"\2\2"
    message = Empty.FromString(data[2:])
    assert [(each.field_number, each.data) for each in UnknownFieldSet(message)] == [(1, b"order-1"), (2, b"\x08\x07")]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("commented", "plain"),
    [("licensed.avsc", "order.avsc"), ("licensed.json", "order.avsc"), ("commented.proto", "order.proto")],
)
async def test_schema_file_may_have_the_comments_that_the_registry_accepts(
    tmp_path: Path, commented: str, plain: str
) -> None:
    assert await encoded(tmp_path, commented, '{"id": "{id}"}') == await encoded(tmp_path, plain, '{"id": "{id}"}')


async def test_input_is_encoded_with_a_json_schema(tmp_path: Path) -> None:
    assert json.loads(await encoded(tmp_path, "order.json", '{"id": {n}}')) == {"id": 1}


@pytest.mark.long
@pytest.mark.parametrize(
    ("schema", "template", "message"),
    [
        ("order.avsc", "{id}", "order-1 is not valid JSON"),
        ("order.avsc", '{"id": 1}', "does not fit"),
        ("unfinished.avsc", "{}", "unfinished.avsc is not valid JSON .*line 3"),
        ("unclosed.avsc", "{}", "a comment has no end"),
        ("order.json", "{}", "does not fit"),
        ("order.proto", '{"other": 1}', "does not fit"),
        ("order.proto:Bill", "{}", "its messages: Note, Order"),
    ],
)
async def test_input_that_does_not_match_its_schema_is_refused(
    tmp_path: Path, schema: str, template: str, message: str
) -> None:
    with pytest.raises(CheckImpossible, match=message):
        await encoded(tmp_path, schema, template)

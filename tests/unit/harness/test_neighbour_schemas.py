"""`produce --schema FILE` finds the types that a project keeps in other files."""

import json
from pathlib import Path
from typing import Any

import fastavro
import pytest

from minikafka.harness.neighbour_schemas import NeighbourSchemas
from minikafka.harness.user_files import InvalidInput
from minikafka.schema_registry.json.json_types import JsonDocuments
from minikafka.schema_registry.record_encoding import build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences

NUMBER = {"type": "integer"}


def record(name: str, **fields: Any) -> dict[str, Any]:
    listed = [{"name": field, "type": kind} for field, kind in fields.items()]
    return {"type": "record", "name": name, "namespace": "sky", "fields": listed}


def complete(folder: Path, files: dict[str, Any]) -> str:
    """Write the files, and return the whole schema of the first."""
    for name, content in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
    path = folder / next(iter(files))
    schemas = NeighbourSchemas(path, "--schema")
    return (schemas.complete_avro if path.suffix == ".avsc" else schemas.complete_json_schema)(path.read_text())


def test_avro_types_come_from_files_with_any_name_and_may_form_a_cycle(tmp_path: Path) -> None:
    files = {
        "event.avsc": record("Event", start="sky.Place", end="Place", size="Size"),
        "a.avsc": record("Place", cause=["null", "Event"], size="Size"),
        "b.avsc": [{"type": "enum", "name": "sky.Size", "symbols": ["S"]}],
        "broken.avsc": "{",
    }
    place = {"cause": None, "size": "S"}
    schema = fastavro.parse_schema(json.loads(complete(tmp_path, files)))
    assert fastavro.validate({"start": place, "end": place, "size": "S"}, schema)


@pytest.mark.parametrize(
    ("others", "message"),
    [
        ({}, "needs the type sky.Place, which no file in its folder defines"),
        ({"place.avsc": "{"}, "place.avsc is invalid"),
        ({"a.avsc": record("Place", x="int"), "b.avsc": record("Place", x="long")}, "a.avsc, b.avsc: Can't redefine"),
    ],
)
def test_avro_type_without_one_definition_is_refused(others: dict[str, Any], message: str, tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=message):
        complete(tmp_path, {"event.avsc": record("Event", at="Place"), **others})


@pytest.mark.parametrize("name", ["a.avsc", "a.json"])
def test_complete_schema_keeps_its_text(name: str, tmp_path: Path) -> None:
    text = json.dumps({**record("Event", next=["null", "Event"]), "not": {"$ref": "#"}}, indent=3)
    assert complete(tmp_path, {name: text}) == text


@pytest.mark.parametrize(
    ("main", "reference", "others"),
    [
        ({}, "a b.json", {"a b.json": NUMBER}),
        ({}, "x/a.json", {"x/a.json": {"$ref": "b.json"}, "x/b.json": NUMBER, "b.json": {}}),
        ({}, "a.json#/$defs/n", {"a.json": {"$defs": {"n": {"$ref": "#/$defs/id"}, "id": NUMBER}}}),
        ({}, "a.json#n", {"a.json": {"definitions": {"a/b": {"$id": "#n", **NUMBER}}}}),
        ({"definitions": {"a.json": NUMBER}}, "a.json", {"a.json": {"$ref": "main.json#/definitions/a.json"}}),
        ({"definitions": {"n": NUMBER}}, "file://main.json#/definitions/n", {}),
        ({}, "urn:number", {"any.json": {"$id": "urn:number", **NUMBER}, "sample.json": "[1"}),
        ({"$id": "https://example.com/s/main.json"}, "/s/x/a.json", {"x/a.json": NUMBER}),
        ({"$id": "urn:same"}, "a.json", {"a.json": {"$id": "urn:same", "$ref": "#/$defs/n", "$defs": {"n": NUMBER}}}),
    ],
    ids=["path", "subfolder", "pointer", "anchor", "cycle", "own-name", "id", "url", "copied-id"],
)
def test_json_schema_validates_with_its_files(main: Any, reference: str, others: Any, tmp_path: Path) -> None:
    text = complete(tmp_path, {"main.json": {**main, "properties": {"n": {"$ref": reference}}}, **others})
    JsonDocuments(text, {})  # the registry accepts it
    encode = build_payload_encoder(SchemaWithReferences(1, "JSON", text))
    assert encode('{"n": 1}')[5:] == b'{"n": 1}'
    with pytest.raises(SchemaMismatch, match="not of type 'integer'"):
        encode('{"n": "one"}')


def test_dynamic_reference_across_files_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=r"a\.json has a dynamic reference"):
        complete(tmp_path, {"main.json": {"$ref": "a.json"}, "a.json": {"items": {"$recursiveRef": "#"}}})

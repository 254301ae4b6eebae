"""The files that a Protobuf schema imports without a reference."""

from importlib import import_module
from pathlib import Path

import pytest

from minikafka.schema_registry.protobuf.built_in_files import BUILT_IN_FILES, module_of
from minikafka.schema_registry.whole_schema import SchemaWithReferences


@pytest.mark.parametrize("name", BUILT_IN_FILES)
def test_schema_can_use_each_type_of_a_built_in_file(name: str) -> None:
    file = import_module(module_of(name)).DESCRIPTOR
    types = [
        each.full_name
        for source in (file, *file.public_dependencies)
        for each in (*source.message_types_by_name.values(), *source.enum_types_by_name.values())
    ]
    fields = " ".join(f"optional {each} field{number} = {number};" for number, each in enumerate(types, 1))
    text = f'syntax = "proto2"; import "{name}"; message All {{ {fields} }}'
    descriptor, pool = SchemaWithReferences(1, "PROTOBUF", text).protobuf_file()
    assert list(descriptor.dependency) == [name]
    found = [(field.message_type or field.enum_type).full_name for field in pool.FindMessageTypeByName("All").fields]
    assert found == types != []


@pytest.mark.parametrize(
    ("package", "folder"), [("confluent_kafka.schema_registry.confluent", "confluent"), ("google.type", "google/type")]
)
def test_each_file_that_comes_with_confluents_python_serializer_is_built_in(package: str, folder: str) -> None:
    """That serializer sends no reference for any file in these folders."""
    root = Path(next(iter(import_module(package).__path__)))
    modules = [path.relative_to(root).as_posix() for path in root.rglob("*_pb2.py")]
    assert {f"{folder}/{each.removesuffix('_pb2.py')}.proto" for each in modules} == {
        name for name in BUILT_IN_FILES if name.startswith(f"{folder}/")
    }

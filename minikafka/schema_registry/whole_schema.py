"""A schema with the texts that it refers to: all that encoding and decoding need.

The texts come from the topic `_schemas`, or from the REST API of any registry.
"""

from base64 import b64decode
from importlib import import_module
from typing import Any, NamedTuple

from minikafka.core.base.extras import install_instruction
from minikafka.schema_registry.avro.avro_schema import parse_avro_schema
from minikafka.schema_registry.avro.avro_types import AvroType
from minikafka.schema_registry.protobuf.built_in_files import BUILT_IN_FILES, BUILT_IN_TEXTS, module_of
lazy from minikafka.schema_registry.protobuf.protobuf_schema import parse_protobuf_schema

_PACKAGES = {"google/type/": "googleapis-common-protos", "confluent/type/": "confluent-kafka[protobuf]"}
"""The packages with the types of the built-in files that have no text here, by the start of their names."""


class SchemaWithReferences(NamedTuple):
    """A registered schema.

    Attributes:
        references: names and texts of all schemas that it needs; each follows those that it needs.
        write_rule: the name of a rule with which serializers change a record; see `find_write_rule`.
    """

    id: int
    schema_type: str
    text: str
    references: tuple[tuple[str, str], ...] = ()
    write_rule: str | None = None

    def avro_type(self) -> AvroType:
        """Return the type of an Avro schema."""
        return parse_avro_schema(self.text, dict(self.references), is_new=False).root

    def protobuf_file(self) -> Any:
        """Return the `FileDescriptorProto` of a Protobuf schema, and the pool that has its types.

        Raises:
            ValueError: a package is missing, or refuses the schema.
        """
        import_optional("proto_schema_parser")
        pool = import_optional("google.protobuf.descriptor_pool").DescriptorPool()
        return _add_file_to_pool(pool, {}, "the schema", self.text, dict(self.references)), pool


def import_optional(name: str) -> Any:
    """Import a module of the extra `schemas`; raise ValueError if it is missing."""
    try:
        return import_module(name)
    except ImportError as error:
        message = f"this schema needs {name}; {install_instruction('schemas')}"
        raise ValueError(message) from error


def _add_file_to_pool(
    pool: Any, added_files: dict[str, Any], name: str, text: str | None, references: dict[str, str]
) -> Any:
    """Add a file after its imports; one without a text is a file of Google or Confluent."""
    text = text or BUILT_IN_TEXTS.get(name)
    if text is None:
        raw = _built_in_descriptor(name)
    else:
        parsed = parse_protobuf_schema(text, references, is_new=False)
        raw = b64decode(parsed.text_in_format("serialized"))
    file = import_optional("google.protobuf.descriptor_pb2").FileDescriptorProto.FromString(raw)
    file.name = name
    added_files[name] = file
    for other in file.dependency:
        if other not in added_files:
            _add_file_to_pool(pool, added_files, other, references.get(other), references)
    try:
        pool.Add(file)
    except TypeError as error:
        for other in file.dependency:
            for start, package in _PACKAGES.items():
                if other.startswith(start) and not (added_files[other].package or other in references):
                    raise ValueError(f"{other} needs the package {package}; {install_instruction(package)}") from None
        raise ValueError(f"the package protobuf refuses {name}: {error}") from None
    return file


def _built_in_descriptor(name: str) -> bytes:
    """Return the descriptor of an installed file, or an empty one, which suffices for options."""
    if name not in BUILT_IN_FILES:
        return b""
    try:
        descriptor: bytes = import_module(module_of(name)).DESCRIPTOR.serialized_pb
    except ImportError:
        return b""
    return descriptor

"""Turns JSON into keys and values as Confluent's serializers write them.

It reads one of two forms. The default form is the JSON that `record_decoding` prints. The native form is
the JSON that the specification of Avro or Protobuf defines. docs/reference/schema-registry.md compares them.

A value that would change its meaning is refused, with the path of its field.
"""

import json
from collections.abc import Callable
from functools import cache, partial
from typing import Any, TypeAlias

import msgspec

from minikafka.core.records.varints import VARINTS
from minikafka.schema_registry.avro.avro_values import build_avro_writer
from minikafka.schema_registry.json.json_types import COMBINATIONS, JsonDocuments
from minikafka.schema_registry.json.json_validation import build_json_validator
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_messages import FileMessages
from minikafka.schema_registry.protobuf.protobuf_values import prepare_message
from minikafka.schema_registry.record_values import (
    NestedTooDeeply,
    SchemaMismatch,
    check_json_nesting,
    decode_json_bytes,
    mismatch_error,
    parse_exact_json,
)
from minikafka.schema_registry.schema_limits import enforce_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, import_optional

Encoder: TypeAlias = Callable[[str | bytes], bytes]
"""Returns the id of the schema and the data for a JSON text; raises `NoJson` or `SchemaMismatch`."""

_REASON_MAX = 300


class NoJson(ValueError):
    """A text is not JSON."""


def add_schema_id(schema_id: int, data: bytes) -> bytes:
    """Return data in the registry's wire format: a zero byte, the schema's id, and the data."""
    return b"\0" + schema_id.to_bytes(4, "big") + data


def build_payload_encoder(
    schema: SchemaWithReferences,
    protobuf_message: str | None = None,
    *,
    refuse_unbounded_patterns: bool = False,
    native_json: bool = False,
) -> Encoder:
    """Return the encoder of a schema.

    Args:
        protobuf_message: the name of a Protobuf message; the default is the first one of the file.
        refuse_unbounded_patterns: brokers run in this process; see `build_json_validator`.
        native_json: read the native form. With a JSON Schema, both forms are the same.

    Raises:
        ValueError: the schema is invalid, has no such message or has a rule that changes records, or a package is missing.
    """
    if protobuf_message is not None and schema.schema_type != "PROTOBUF":
        raise ValueError(f"only Protobuf has messages: leave out {protobuf_message}")
    _refuse_write_rule(schema)
    try:
        write = _build_value_writer(schema, protobuf_message, refuse_unbounded_patterns, native_json)
    except InvalidSchema as error:
        raise ValueError(f"schema {schema.id} is invalid: {error}") from None
    parse = json.loads if schema.schema_type == "JSON" else parse_exact_json
    # In Avro, an object that names the branch of a union can surround each level.
    brackets_per_level = 2 if schema.schema_type == "AVRO" else 1
    prefix = add_schema_id(schema.id, b"")

    def encode(text: str | bytes) -> bytes:
        try:
            text = decode_json_bytes(text)
            check_json_nesting(text, brackets_per_level)
            value = parse(text)
        except NestedTooDeeply as error:
            raise SchemaMismatch(str(error)) from None
        except (ValueError, RecursionError) as error:
            raise NoJson(str(error)) from None
        try:
            with enforce_work_limit():
                return prefix + write(value, text)
        except InvalidSchema:
            raise SchemaMismatch("it is nested too deeply, or has too many values") from None
        except Exception as error:  # each library has errors of its own
            why = str(getattr(error, "message", error)).strip().partition("\n")[0]
            why = why if len(why) <= _REASON_MAX else f"{why[:_REASON_MAX]}…"
            raise SchemaMismatch(why, error.other_form if isinstance(error, SchemaMismatch) else None) from error

    return encode


def _build_value_writer(
    schema: SchemaWithReferences, protobuf_message: str | None, refuse_unbounded_patterns: bool, is_native: bool
) -> Callable[[Any, str], bytes]:
    """Return a function that gets a parsed value with its JSON text, and returns its data."""
    if schema.schema_type == "JSON":
        return partial(_encode_json, build_json_validator(schema, refuse_unbounded_patterns=refuse_unbounded_patterns))
    if schema.schema_type == "PROTOBUF":
        write = _protobuf_writer(schema, protobuf_message, is_native=is_native)
    else:
        write = build_avro_writer(schema.avro_type(), is_native=is_native)
    return lambda value, _: write(value)


def describes_array(schema: SchemaWithReferences) -> bool:
    """Return True if a valid schema names an array as its value, or as one of its alternatives."""
    if schema.schema_type == "PROTOBUF":
        return False
    if schema.schema_type == "AVRO":
        root = schema.avro_type()
        return any(branch.kind == "array" for branch in (root.parts if root.kind == "union" else [root]))
    documents = JsonDocuments(schema.text, dict(schema.references), strict=False)
    seen = set()
    waiting = [documents.root]
    while waiting:
        json_type = documents.type_of(waiting.pop())
        if json_type.kind == "array":
            return True
        if json_type.kind in COMBINATIONS and json_type not in seen:
            seen.add(json_type)
            waiting += json_type.parts
    return False


def _refuse_write_rule(schema: SchemaWithReferences) -> None:
    if schema.write_rule is not None:
        raise ValueError(
            f"schema {schema.id} has the rule {schema.write_rule}, which minikafka cannot apply; "
            "write the record with a serializer that executes the rule"
        )


def _protobuf_writer(schema: SchemaWithReferences, name: str | None, *, is_native: bool) -> Callable[[Any], bytes]:
    file, pool = schema.protobuf_file()
    messages = FileMessages(file, pool)
    chosen = messages.find(name) if name else None
    class_of = cache(import_optional("google.protobuf.message_factory").GetMessageClass)
    json_format = import_optional("google.protobuf.json_format")

    def write(value: Any) -> bytes:
        message, value = (chosen or messages.first, value) if is_native else messages.choose(value, chosen)
        prepared = prepare_message(message.descriptor, value, "$", is_native=is_native)
        try:
            parsed = json_format.ParseDict(prepared, class_of(message.descriptor)(), descriptor_pool=pool)
        except json_format.ParseError as error:
            if "Message too deep" in str(error):  # these words follow the names of a hundred fields
                raise NestedTooDeeply("it is nested too deeply: the limit is 100 levels of messages") from None
            raise
        # The data begins with the path of its message in the file. [0] is written as one zero.
        path = message.path
        prefix = b"\0" if path == (0,) else b"".join(VARINTS[number] for number in (len(path), *path))
        return prefix + bytes(parsed.SerializeToString())

    return write


def _encode_json(validator: Any, value: Any, text: str) -> bytes:
    """Return a valid text on one line. Its numbers keep their digits."""
    if "NaN" in text or "Infinity" in text:
        _refuse_non_finite_numbers(json.loads(text, parse_float=str), "$")
    for error in validator.iter_errors(value):
        raise SchemaMismatch(f"{error.json_path}: {error.message}")
    return msgspec.json.format(text, indent=0).encode()


def _refuse_non_finite_numbers(value: Any, path: str) -> None:
    """Refuse each `float`. Python reads NaN and Infinity as such, although JSON does not have them."""
    if isinstance(value, float):
        raise mismatch_error(path, "valid JSON", value, "write a finite number, null or a text in quotes")
    if isinstance(value, dict):
        for name, item in value.items():
            _refuse_non_finite_numbers(item, f"{path}.{name}")
    elif isinstance(value, list):
        for at, item in enumerate(value):
            _refuse_non_finite_numbers(item, f"{path}[{at}]")

"""Encodes input records with Avro, Protobuf or JSON Schema, as Confluent's serializers do."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from minikafka.check.check_impossible import CheckImpossible, reraise_invalid_input_as_check_impossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import CheckInput
from minikafka.cluster.cluster import AsyncCluster
from minikafka.harness.input_sources import split_topic_prefix
from minikafka.harness.record_reader import InputRecord
from minikafka.harness.registry_client import HEADER_BYTES, InputSchema, RegistryClient, schema_id
from minikafka.harness.schema_files import SchemaFiles
from minikafka.schema_registry.record_decoding import drop_schema_header
from minikafka.schema_registry.record_encoding import Encoder, NoJson, add_schema_id
from minikafka.schema_registry.record_values import SchemaMismatch

_MESSAGE = re.compile(r"(.+\.proto):([\w.]+)", re.IGNORECASE)
_SHOWN_MAX = 80


async def encode_input_with_schemas(options: CheckOptions, unencoded_input: CheckInput) -> CheckInput:
    """Return the input with the schemas of `--schema`, and with values that they encode.

    Raises:
        CheckImpossible: a schema is invalid, or a value does not fit it.
    """
    if not options.schema:
        return unencoded_input
    with reraise_invalid_input_as_check_impossible():
        schema_names = dict(split_topic_prefix(text, unencoded_input.topics, "--schema") for text in options.schema)
    async with AsyncCluster(1, schema_registry=True) as cluster:
        schemas = SchemaFiles(RegistryClient(cluster.schema_registry_url))
        encoders = {}
        for topic in unencoded_input.topics:
            name = schema_names.get(topic, schema_names.get(None))
            if name is not None:
                match = _MESSAGE.fullmatch(name.strip())
                path = options.resolve_file_path(match[1] if match else name)
                message = match[2] if match else None
                with reraise_invalid_input_as_check_impossible():
                    subject = f"{topic}-value"
                    schema, encode = await schemas.register_and_build_encoder(subject, path, message)
                    encoders[topic] = schema.id, encode
    return CheckInput(
        unencoded_input.topics,
        [_encode_record(record, encoders) for record in unencoded_input.records],
        [_encode_record(record, encoders) for record in unencoded_input.spare],
        schemas.registered,
    )


def _encode_record(record: InputRecord, encoders: Mapping[str, tuple[int, Encoder]]) -> InputRecord:
    if record.topic not in encoders or record.value is None:
        return record
    number, encode = encoders[record.topic]
    record = replace(record, headers=drop_schema_header("value", record.headers))
    # A decoded string is JSON only with its quotes.
    value = dict(record.decoded).get("value", record.value) or b""
    if schema_id(value) is not None:  # consumed from a real topic
        return replace(record, value=add_schema_id(number, value[HEADER_BYTES:]))
    text = value.decode(errors="replace")
    shown = text if len(text) <= _SHOWN_MAX else text[:_SHOWN_MAX] + "…"
    try:
        return replace(record, value=encode(value))
    except NoJson as error:
        raise CheckImpossible(
            f"--schema needs JSON as --input, and {shown} is not valid JSON ({error}); "
            'write for example --input \'{"id": "{id}", "cents": {n}}\''
        ) from error
    except SchemaMismatch as error:
        reason = str(error).replace("add --native-json", "convert them to numbers")  # `check` has no such option
        raise CheckImpossible(
            f"the input {shown} does not fit the schema of {record.topic} ({reason}): "
            "give --input a template with the fields of the schema"
        ) from error


def remap_schema_ids(record: InputRecord, ids: Mapping[int, int]) -> InputRecord:
    """Return a record that refers to its schemas by the ids of another registry."""

    def replace_schema_id(data: bytes | None) -> bytes | None:
        number = ids.get(schema_id(data) or 0)
        return data if data is None or number is None else add_schema_id(number, data[HEADER_BYTES:])

    return replace(record, key=replace_schema_id(record.key), value=replace_schema_id(record.value))


async def register_schemas(registry: RegistryClient, schemas: Iterable[InputSchema]) -> dict[int, int]:
    """Register the schemas of the input; return the new id for each of their ids."""
    with reraise_invalid_input_as_check_impossible():
        return {schema.id: await registry.register_schema(schema.subject, schema.body) for schema in schemas}

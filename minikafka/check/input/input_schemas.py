"""Encodes input records with Avro, Protobuf or JSON Schema, as Confluent's serializers do."""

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
from minikafka.schema_registry.record_encoding import Encoder, NoJson, add_schema_id, describes_array
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences

_MESSAGE = re.compile(r"(.+\.proto):([\w.]+)", re.IGNORECASE)
_SHOWN_MAX = 80


async def encode_input_with_schemas(options: CheckOptions, unencoded_input: CheckInput) -> CheckInput:
    """Return the input with the schemas of `--schema`, and with values that they encode.

    Raises:
        CheckImpossible: a schema is invalid, or a value does not fit it.
    """
    if not options.schema:
        return unencoded_input
    schemas, registered = await _register_schema_files(options, unencoded_input.topics)
    encoders = {topic: (schema.id, encode) for topic, (schema, encode) in schemas.items()}
    return CheckInput(
        unencoded_input.topics,
        [_encode_record(record, encoders) for record in unencoded_input.records],
        [_encode_record(record, encoders) for record in unencoded_input.spare],
        registered,
    )


async def find_array_inputs(options: CheckOptions) -> list[str]:
    """Return the files of `--input` whose schema describes an array.

    Raises:
        CheckImpossible: a schema is invalid.
    """
    with reraise_invalid_input_as_check_impossible():
        inputs = {text: split_topic_prefix(text, options.topics, "--input") for text in options.input}
        named = [split_topic_prefix(text, options.topics, "--schema")[0] for text in options.schema]
    # A file without a topic goes to the one that has no input of its own, which may not be known yet.
    own = {topic for topic, _ in inputs.values()}
    default = next((topic for topic in options.topics or named if topic and topic not in own), "input")
    files = {text: topic or default for text, (topic, rest) in inputs.items() if rest.startswith("@")}
    if not (files and options.schema):
        return []
    schemas, _ = await _register_schema_files(options, dict.fromkeys([*filter(None, named), *files.values()], 1))
    return [text for text, topic in files.items() if topic in schemas and describes_array(schemas[topic][0])]


async def _register_schema_files(
    options: CheckOptions, topics: Mapping[str, int]
) -> tuple[dict[str, tuple[SchemaWithReferences, Encoder]], list[InputSchema]]:
    """Return the schema and the encoder of each topic that has one, and all schemas that had to be registered."""
    with reraise_invalid_input_as_check_impossible():
        schema_names = dict(split_topic_prefix(text, topics, "--schema") for text in options.schema)
    async with AsyncCluster(1, schema_registry=True) as cluster:
        files = SchemaFiles(RegistryClient(cluster.schema_registry_url))
        schemas = {}
        for topic in topics:
            name = schema_names.get(topic, schema_names.get(None))
            if name is not None:
                match = _MESSAGE.fullmatch(name.strip())
                path = options.resolve_file_path(match[1] if match else name)
                message = match[2] if match else None
                with reraise_invalid_input_as_check_impossible():
                    schemas[topic] = await files.register_and_build_encoder(f"{topic}-value", path, message)
    return schemas, files.registered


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
        reason = error.describe(to_native="convert them to numbers")  # `check` never reads the native form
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

"""Decodes keys and values with the schemas in a registry's state, for the searches of the console and of `trace`."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.record_decoding import (
    Decoder,
    PayloadWithSchemaId,
    build_payload_decoder,
    split_schema_id,
)
from minikafka.schema_registry.records import StoredSchema
from minikafka.schema_registry.schema_limits import enforce_work_limit
from minikafka.schema_registry.schema_reading import SchemaReader
from minikafka.schema_registry.state import RegistryState
from minikafka.schema_registry.subject_names import DEFAULT_CONTEXT
from minikafka.schema_registry.whole_schema import SchemaWithReferences
from minikafka.schema_registry.write_rules import find_write_rule

_DECODERS_MAX = 64
_PARTS = ("key", "value")


def split_keys_and_values(records: Sequence[Any]) -> list[PayloadWithSchemaId | None]:
    """Return the key and then the value of each record; None for one that names no schema."""
    return [split_schema_id(name, getattr(record, name), record.headers) for record in records for name in _PARTS]


class StoredSchemaDecoder:
    """Keeps the decoders of the latest schemas."""

    def __init__(self) -> None:
        self._decoder_of = lru_cache(_DECODERS_MAX)(build_payload_decoder)

    def decode(
        self, state: RegistryState, parts: Sequence[PayloadWithSchemaId | None], *, dates_as_text: bool = False
    ) -> list[dict[str, Any] | None]:
        """Return the schema's id and type, and `json` or `error`; None if the registry lacks the schema."""
        stored: dict[int | str, list[StoredSchema]] = {}
        decoders: dict[int | str, Decoder] = {}

        def decode_part(name: int | str, data: bytes) -> dict[str, Any] | None:
            if name not in stored:
                is_id = isinstance(name, int)
                stored[name] = state.find_by_id(DEFAULT_CONTEXT, int(name)) if is_id else state.find_by_guid(str(name))
            if not stored[name]:
                return None
            schema = stored[name][0]
            about = {"schema_id": schema.id, "type": schema.schema_type}
            try:
                if name not in decoders:
                    decoders[name] = self._decoder_of(
                        schema_with_references(state, schema), dates_as_text=dates_as_text
                    )
                return {**about, "json": decoders[name](data)}
            except (ValueError, RegistryError) as error:
                return {**about, "error": f"cannot decode the data: {error!s:.300}"}

        with enforce_work_limit():
            return [None if part is None else decode_part(part.schema, part.data) for part in parts]


def schema_with_references(state: RegistryState, schema: StoredSchema) -> SchemaWithReferences:
    """Return a stored schema with the texts that it refers to."""
    references = SchemaReader(state).referenced_texts(schema)
    rule = find_write_rule(schema.rule_set, schema.metadata, [schema.schema, *references.values()])
    return SchemaWithReferences(schema.id, schema.schema_type, schema.schema, tuple(references.items()), rule)

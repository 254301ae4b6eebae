"""The schemas in the topic `_schemas`: lists them, and decodes and encodes records with them.

The registry itself need not run. The work runs in a thread that pauses for each turn of the event
loop, because the brokers run in that loop.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing
from functools import lru_cache, partial
from typing import Any

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.broker.net.http.errors import NOT_FOUND, UNAVAILABLE, HttpError, bad_request
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.http.structs import SchemaChoiceBody
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.record_decoding import (
    Decoder,
    PayloadWithSchemaId,
    build_payload_decoder,
    split_schema_id,
)
from minikafka.schema_registry.record_encoding import NoJson, build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.records import StoredSchema
from minikafka.schema_registry.registry_server import PausingThread
from minikafka.schema_registry.schema_limits import enforce_work_limit
from minikafka.schema_registry.schema_reading import SchemaReader
from minikafka.schema_registry.schema_topic import SCHEMAS_TOPIC, SchemaTopic
from minikafka.schema_registry.state import RegistryState
from minikafka.schema_registry.subject_names import DEFAULT_CONTEXT
from minikafka.schema_registry.whole_schema import SchemaWithReferences
from minikafka.schema_registry.write_rules import find_write_rule

_DECODERS_MAX = 64
_PARTS = ("key", "value")


class _ManagementCluster:
    """A `SchemaCluster` whose requests use up no fault, and stay out of `cluster.requests`."""

    def __init__(self, cluster: AsyncCluster) -> None:
        self._cluster = cluster
        self.brokers: Sequence[int] = cluster.brokers
        self.listeners: Collection[str] = cluster.listeners

    def addresses(self, listener: str, /) -> str:
        """Return the bootstrap servers of a listener, comma separated."""
        return self._cluster.addresses(listener)

    def leader(self, topic: str, partition: int, /) -> int | None:
        """Return the id of a partition's leader; None if it has none."""
        return self._cluster.leader(topic, partition)

    def client(self) -> Any:
        """Return a `Client` whose requests bypass faults and the request log."""
        return self._cluster.client(client_id=MANAGEMENT_CLIENT)

    async def create_topic(self, name: str, /, *, config: Mapping[str, str]) -> object:
        """Create nothing: only a registry creates its topic."""
        return None


class RecordSchemas:
    """The schemas of a cluster. Each method raises a 503 if their topic is not available."""

    def __init__(self, cluster: AsyncCluster) -> None:
        self._cluster = cluster
        self._topic = SchemaTopic(_ManagementCluster(cluster))
        self._decoder_of = lru_cache(_DECODERS_MAX)(build_payload_decoder)

    async def decode_records(self, records: Sequence[Any], *, dates_as_text: bool = False) -> list[dict[str, Any]]:
        """Return `decoded_key` and `decoded_value` for records with `key`, `value`, `headers`."""
        parts = [split_schema_id(name, getattr(record, name), record.headers) for record in records for name in _PARTS]
        decoded: list[Any] = parts
        if any(parts):
            decode = partial(self._decode_keys_and_values, parts=parts, dates_as_text=dates_as_text)
            decoded = await self._run_on_registry_state(decode)
        return [
            {"decoded_key": key, "decoded_value": value} for key, value in zip(decoded[::2], decoded[1::2], strict=True)
        ]

    async def encode_key_or_value(self, part: str, text: bytes, choice: SchemaChoiceBody) -> bytes:
        """Return the key or value for a JSON text.

        Raises:
            HttpError: 404, there is no such schema; 400, the text does not fit it.
        """

        def encode(state: RegistryState) -> bytes:
            stored = _require_version(state, choice.subject, choice.version)
            try:
                return build_payload_encoder(
                    _schema_with_references(state, stored),
                    choice.message,
                    refuse_unbounded_patterns=True,
                    native_json=choice.native_json,
                )(text)
            except NoJson as error:
                raise bad_request(f"with a schema, the {part} must be JSON: {error}") from None
            except SchemaMismatch as error:
                reason = str(error).replace("--native-json", "native_json")
                raise bad_request(f"the {part} does not fit {stored.subject}: {reason}") from None
            except (ValueError, RegistryError) as error:
                raise bad_request(f"cannot encode the {part}: {error}") from None

        return await self._run_on_registry_state(encode)

    async def describe_subjects(self) -> list[dict[str, Any]]:
        """Return the subjects of all contexts, sorted."""

        def describe_subject(state: RegistryState, subject: str) -> dict[str, Any]:
            versions = state.list_versions(subject)
            config = state.effective_setting("CONFIG", subject) or {}
            return {
                "subject": subject,
                "type": versions[-1].schema_type,
                "versions": [schema.version for schema in versions],
                "compatibility": config.get("compatibilityLevel") or "BACKWARD",
            }

        return await self._run_on_registry_state(
            lambda state: [describe_subject(state, subject) for subject in state.list_subjects(":*:")]
        )

    async def get_schema_version(self, subject: str, version: int | None) -> StoredSchema:
        """Return a version of a subject; None is the latest. Raise a 404 if there is none."""
        return await self._run_on_registry_state(lambda state: _require_version(state, subject, version))

    async def _run_on_registry_state[T](self, work: Callable[[RegistryState], T]) -> T:
        try:
            self._cluster.leader(SCHEMAS_TOPIC, 0)
        except KafkaError as error:
            if error.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise
            return work(RegistryState())
        try:
            async with self._topic.lock_latest_state() as state:
                with closing(PausingThread()) as thread:
                    return await thread.run_yielding_to_event_loop(lambda: work(state))
        except RegistryError as error:
            message = f"{error.message}; retry later, or use no schemas"
            raise HttpError(UNAVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE, message) from error

    def _decode_keys_and_values(
        self, state: RegistryState, parts: Sequence[PayloadWithSchemaId | None], *, dates_as_text: bool
    ) -> list[Any]:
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
                        _schema_with_references(state, schema), dates_as_text=dates_as_text
                    )
                return {**about, "json": decoders[name](data)}
            except (ValueError, RegistryError) as error:
                return {**about, "error": f"cannot decode the data: {error!s:.300}"}

        with enforce_work_limit():
            return [None if part is None else decode_part(part.schema, part.data) for part in parts]


def _schema_with_references(state: RegistryState, schema: StoredSchema) -> SchemaWithReferences:
    references = SchemaReader(state).referenced_texts(schema)
    rule = find_write_rule(schema.rule_set, schema.metadata, [schema.schema, *references.values()])
    return SchemaWithReferences(schema.id, schema.schema_type, schema.schema, tuple(references.items()), rule)


def _require_version(state: RegistryState, subject: str, version: int | None) -> StoredSchema:
    schema = state.find_version(state.resolve_alias(subject), version or -1)
    if schema is None:
        what = "no subject" if version is None else f"no version {version} of"
        message = f"there is {what} {subject!a}; GET /v1/subjects lists the subjects"
        raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)
    return schema

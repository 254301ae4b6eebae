"""The schemas in the topic `_schemas`: lists them, and decodes and encodes records with them.

The registry itself need not run. The work runs in a thread that pauses for each turn of the event
loop, because the brokers run in that loop.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing
from functools import partial
from typing import Any

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.broker.net.http.errors import NOT_FOUND, UNAVAILABLE, HttpError, bad_request
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.http.structs import SchemaChoiceBody
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.record_encoding import NoJson, build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.records import StoredSchema
from minikafka.schema_registry.registry_server import PausingThread
from minikafka.schema_registry.schema_topic import SCHEMAS_TOPIC, SchemaTopic
from minikafka.schema_registry.state import RegistryState
from minikafka.schema_registry.stored_decoding import StoredSchemaDecoder, schema_with_references, split_keys_and_values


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
        self._decoder = StoredSchemaDecoder()

    async def decode_records(self, records: Sequence[Any], *, dates_as_text: bool = False) -> list[dict[str, Any]]:
        """Return `decoded_key` and `decoded_value` for records with `key`, `value`, `headers`."""
        parts = split_keys_and_values(records)
        decoded: list[Any] = parts
        if any(parts):
            decode = partial(self._decoder.decode, parts=parts, dates_as_text=dates_as_text)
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
                    schema_with_references(state, stored),
                    choice.message,
                    refuse_unbounded_patterns=True,
                    native_json=choice.native_json,
                )(text)
            except NoJson as error:
                raise bad_request(f"with a schema, the {part} must be JSON: {error}") from None
            except SchemaMismatch as error:
                reason = error.describe(to_native="add native_json", from_native="leave out native_json")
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


def _require_version(state: RegistryState, subject: str, version: int | None) -> StoredSchema:
    schema = state.find_version(state.resolve_alias(subject), version or -1)
    if schema is None:
        what = "no subject" if version is None else f"no version {version} of"
        message = f"there is {what} {subject!a}; GET /v1/subjects lists the subjects"
        raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)
    return schema

"""Registers and reads schemas through the REST API of a registry."""

import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote

from msgspec import Struct
lazy import aiohttp

from minikafka.harness.user_files import InvalidInput
from minikafka.schema_registry.record_decoding import Decoder, PayloadWithSchemaId, build_payload_decoder
from minikafka.schema_registry.schema_limits import enforce_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences
from minikafka.schema_registry.write_rules import find_write_rule

HEADER_BYTES = 5
_REFERENCES_MAX = 1_000
_DECODERS_MAX = 1_000
_VERDICTS = (200, 400, 404, 409, 413, 422)
"""The statuses that say something about the request. Any other one means that the registry has not served it."""


def schema_id(data: bytes | None) -> int | None:
    """Return the id of the schema, if the data may have the registry's wire format."""
    if data is None or len(data) < HEADER_BYTES or data[0] != 0:
        return None
    return int.from_bytes(data[1:HEADER_BYTES], "big") or None


class InputSchema(Struct, frozen=True):
    """A schema that each run registers, with the id by which input records refer to it.

    Args:
        body: the request that registers it.
    """

    id: int
    subject: str
    body: dict[str, Any]


class RegistryClient:
    """A client of the schema registry at a URL, which may have a user and a password.

    Its methods raise ConnectionError if the registry does not answer, or refuses the user.

    Args:
        cluster_id: refuse a registry that reports another Kafka cluster as its own.
    """

    def __init__(self, url: str, timeout_s: float = 300.0, cluster_id: str | None = None) -> None:
        self._unchecked_cluster_id = cluster_id
        self._url = url
        self._shown_url = re.sub(r"//.*@", "//", url)  # without the password
        self._timeout_s = timeout_s
        self._decoders: dict[int | str, Decoder | str] = {}

    async def decode_to_json(self, data: PayloadWithSchemaId) -> str:
        """Return the JSON text of a key or a value that names its schema.

        Raises:
            ValueError: the schema is missing or invalid, or the data does not fit it.
        """
        name = data.schema
        if name not in self._decoders:
            if len(self._decoders) >= _DECODERS_MAX:
                self._decoders.clear()
            schema = await self.fetch_schema_with_references(name)
            self._decoders[name] = f"the registry has no schema {name}"
            try:
                if schema is not None:
                    self._decoders[name] = build_payload_decoder(schema)
            except ValueError as error:
                self._decoders[name] = str(error)
        decoder = self._decoders[name]
        if isinstance(decoder, str):
            raise ValueError(decoder)
        with enforce_work_limit():
            return decoder(data.data)

    async def register_schema(self, subject: str, body: Mapping[str, Any], option: str = "--schema") -> int:
        """Register the schema that an option names; return its id.

        Raises:
            InvalidInput: the registry refuses the schema.
        """
        status, answer = await self._verify_cluster_and_request(f"/subjects/{quote(subject, safe='')}/versions", body)
        if status != 200:
            why = answer.get("message")
            raise InvalidInput(f"{option}: the registry refuses {subject}: {why}")
        return int(answer["id"])

    async def fetch_schema_version(self, subject: str, body: Mapping[str, Any]) -> int:
        """Return the version of a registered schema."""
        _, answer = await self._verify_cluster_and_request(f"/subjects/{quote(subject, safe='')}", body)
        return int(answer["version"])

    async def fetch_schema_with_references(self, name: int | str) -> SchemaWithReferences | None:
        """Return the schema with an id or a GUID, and all that it refers to; or None."""
        if isinstance(name, int):
            schema = await self._get_or_none(f"/schemas/ids/{name}")
            return None if schema is None else await self._resolve_references({**schema, "id": name})
        schema = await self._get_or_none(f"/schemas/guids/{name}")
        return None if schema is None else await self._resolve_references(schema)

    async def latest_schema(self, subject: str) -> SchemaWithReferences | None:
        """Return the latest schema of a subject, and all that it refers to; or None."""
        schema = await self._get_or_none(f"/subjects/{quote(subject, safe='')}/versions/latest")
        return None if schema is None else await self._resolve_references(schema)

    async def _resolve_references(self, schema: Mapping[str, Any]) -> SchemaWithReferences:
        texts: dict[str, str] = {}
        seen: set[str] = set()

        async def fetch_references(references: Any) -> None:
            for reference in references or ():
                if reference["name"] not in seen and len(seen) < _REFERENCES_MAX:
                    seen.add(reference["name"])
                    subject = quote(reference["subject"], safe="")
                    path = f"/subjects/{subject}/versions/{reference['version']}?deleted=true"
                    if (referenced := await self._get_or_none(path)) is not None:
                        await fetch_references(referenced.get("references"))
                        texts[reference["name"]] = referenced["schema"]

        await fetch_references(schema.get("references"))
        kind = schema.get("schemaType", "AVRO")
        rule = find_write_rule(schema.get("ruleSet"), schema.get("metadata"), [schema["schema"], *texts.values()])
        return SchemaWithReferences(schema.get("id", 0), kind, schema["schema"], tuple(texts.items()), rule)

    async def _get_or_none(self, path: str) -> dict[str, Any] | None:
        status, answer = await self._verify_cluster_and_request(path)
        if status not in (200, 404):
            raise self._refusal(status, answer)
        return dict(answer) if status == 200 else None

    def _refusal(self, status: int, answer: Mapping[str, Any]) -> ConnectionError:
        return ConnectionError(f"the registry at {self._shown_url} answers: {answer.get('message')} (HTTP {status})")

    async def fetch_all_schemas(self) -> list[InputSchema]:
        """Return all schemas, in an order in which another registry accepts them."""
        _, entries = await self._verify_cluster_and_request("/schemas")
        fields = ("schema", "schemaType", "references")
        return [
            InputSchema(entry["id"], entry["subject"], {key: entry[key] for key in fields if key in entry})
            for entry in sorted(entries, key=lambda entry: entry["id"])
        ]

    async def _verify_cluster_and_request(self, path: str, body: Mapping[str, Any] | None = None) -> tuple[int, Any]:
        if self._unchecked_cluster_id is not None:
            if await self._reported_cluster_id() not in (None, self._unchecked_cluster_id):
                raise ConnectionError(
                    f"the schema registry at {self._shown_url} belongs to another cluster; "
                    "name the registry to use with --schema-registry URL"
                )
            self._unchecked_cluster_id = None
        return await self._request(path, body)

    async def _reported_cluster_id(self) -> str | None:
        """Return None for the registries of other vendors, which lack this route."""
        try:
            _, answer = await self._request("/v1/metadata/id")
            return str(answer["scope"]["clusters"]["kafka-cluster"])
        except ConnectionError, LookupError, TypeError:
            return None

    async def _request(self, path: str, body: Mapping[str, Any] | None = None) -> tuple[int, Any]:
        method = "GET" if body is None else "POST"
        try:
            async with (
                aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(self._timeout_s)) as session,
                session.request(method, self._url + path, json=body) as response,
            ):
                status, answer = response.status, await response.json(content_type=None)
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            raise ConnectionError(f"no schema registry answers at {self._shown_url}") from error
        is_error = isinstance(answer, dict) and "error_code" in answer
        if answer is None or not (status == 200 or is_error):
            raise ConnectionError(f"no schema registry answers at {self._shown_url} (HTTP {status})")
        if status not in _VERDICTS:
            raise self._refusal(status, answer)
        return status, answer

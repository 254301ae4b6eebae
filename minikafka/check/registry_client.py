"""Registers and reads the schemas of a run, through the REST API of its registry."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import quote

from msgspec.structs import replace

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.input_records import InputRecord, InputSchema

__all__ = ["RegistryClient", "framed", "schema_id", "with_schema_ids"]

_HEADER_BYTES = 5


def framed(number: int, data: bytes) -> bytes:
    """Return data in the registry's wire format: a zero byte, the schema's id, and the data."""
    return b"\0" + number.to_bytes(4, "big") + data


def schema_id(data: bytes | None) -> int | None:
    """Return the id of the schema, if the data may have the registry's wire format."""
    if data is None or len(data) < _HEADER_BYTES or data[0] != 0:
        return None
    return int.from_bytes(data[1:_HEADER_BYTES], "big") or None


def with_schema_ids(record: InputRecord, ids: Mapping[int, int]) -> InputRecord:
    """Return a record that refers to its schemas by the ids of another registry."""

    def changed(data: bytes | None) -> bytes | None:
        number = ids.get(schema_id(data) or 0)
        return data if data is None or number is None else framed(number, data[_HEADER_BYTES:])

    return replace(record, key=changed(record.key), value=changed(record.value))


class RegistryClient:
    """A client of the schema registry at a URL."""

    def __init__(self, url: str) -> None:
        self._url = url

    async def register(self, subject: str, body: Mapping[str, Any]) -> int:
        """Register a schema; return its id.

        Raises:
            CheckImpossible: the registry refuses the schema.
        """
        status, answer = await self._ask(f"/subjects/{quote(subject, safe='')}/versions", body)
        if status != 200:
            why = answer.get("message")
            raise CheckImpossible(f"--schema: the registry refuses {subject}: {why}")
        return int(answer["id"])

    async def register_all(self, schemas: Iterable[InputSchema]) -> dict[int, int]:
        """Register the schemas of the input; return the new id for each of their ids."""
        return {each.id: await self.register(each.subject, each.body) for each in schemas}

    async def schema(self, number: int, *, serialized: bool = False) -> dict[str, Any] | None:
        """Return the schema with an id, or None.

        Args:
            serialized: return a Protobuf schema as a descriptor in base64.
        """
        query = "?format=serialized" if serialized else ""
        status, answer = await self._ask(f"/schemas/ids/{number}{query}")
        return dict(answer) if status == 200 else None

    async def schemas(self) -> list[InputSchema]:
        """Return all schemas, in an order in which another registry accepts them."""
        _, found = await self._ask("/schemas")
        fields = ("schema", "schemaType", "references")
        return [
            InputSchema(
                each["id"], each["subject"], {key: each[key] for key in fields if key in each}
            )
            for each in sorted(found, key=lambda each: each["id"])
        ]

    async def _ask(self, path: str, body: Mapping[str, Any] | None = None) -> tuple[int, Any]:
        import aiohttp  # most checks have no registry

        method = "GET" if body is None else "POST"
        async with (
            aiohttp.ClientSession() as session,
            session.request(method, self._url + path, json=body) as response,
        ):
            return response.status, await response.json(content_type=None)

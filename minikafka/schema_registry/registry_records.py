"""The records of the topic `_schemas`: JSON keys and values, as Confluent Schema Registry has them.

A later record replaces an earlier one with the same key. A record without a value deletes it.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from struct import pack
from typing import Any, NamedTuple, TypeAlias
from uuid import UUID

import msgspec
from msgspec import Struct

__all__ = [
    "ContextKey",
    "RegistryRecord",
    "SchemaKey",
    "SchemaReference",
    "StoredSchema",
    "SubjectKey",
    "decode_record",
    "encode_record",
]


class SchemaKey(NamedTuple):
    """Key of a version of a subject."""

    subject: str
    version: int


class SubjectKey(NamedTuple):
    """Key of something that a subject has once; without a subject, of the default context.

    `kind` is CONFIG, MODE, DELETE_SUBJECT or CLEAR_SUBJECT.
    """

    kind: str
    subject: str | None


class ContextKey(NamedTuple):
    """Key of a context."""

    context: str


class SchemaReference(Struct, frozen=True):
    """Another schema that this schema uses, by the name in its text."""

    name: str
    subject: str
    version: int


class StoredSchema(Struct, frozen=True, rename="camel"):
    """One version of a subject.

    Attributes:
        id: the same for equal schemas of a context.
        schema: the canonical text.
        metadata: tags and properties that a user has set.
        rule_set: rules for serializers; the registry only stores them.
        deleted: the version is hidden, but its id can still be read.
        ts: the time of its record; the record itself does not have it.
    """

    subject: str
    version: int
    id: int
    schema: str
    schema_type: str = "AVRO"
    references: tuple[SchemaReference, ...] = ()
    metadata: dict[str, Any] | None = None
    rule_set: dict[str, Any] | None = None
    deleted: bool = False
    ts: int | None = None

    @property
    def content(self) -> tuple[object, ...]:
        """The fields that decide whether two schemas are equal, in any subject."""
        return (
            self.schema_type,
            self.schema,
            self.references,
            None
            if self.metadata is None
            else msgspec.json.encode(self.metadata, order="sorted"),
            None
            if self.rule_set is None
            else msgspec.json.encode(self.rule_set, order="sorted"),
        )

    @property
    def digest(self) -> bytes:
        """The MD5 hash of the content, which is the same in every registry."""
        hashed = hashlib.md5(self.schema.encode(), usedforsecurity=False)
        for each in self.references:
            hashed.update(each.name.encode() + each.subject.encode() + pack(">i", each.version))
        for part, hash_part in ((self.metadata, _hash_metadata), (self.rule_set, _hash_rules)):
            if part is not None:
                hashed.update(b"\x01" + hash_part(part))
        return hashed.digest()

    @property
    def guid(self) -> str:
        """The hash as a UUID."""
        return str(UUID(bytes=self.digest))


RegistryKey: TypeAlias = SchemaKey | SubjectKey | ContextKey


class RegistryRecord(NamedTuple):
    """A record of the topic; `value` is None for a deletion."""

    key: RegistryKey
    value: StoredSchema | Mapping[str, Any] | None


def encode_record(record: RegistryRecord) -> tuple[bytes, bytes | None]:
    """Return the key and the value of a record as JSON."""
    key, value = record
    if isinstance(key, SchemaKey):
        fields: dict[str, Any] = {"keytype": "SCHEMA", **key._asdict(), "magic": 1}
    elif isinstance(key, ContextKey):
        fields = {"keytype": "CONTEXT", "tenant": "default", "context": key.context, "magic": 0}
    else:
        named = {} if key.subject is None else {"subject": key.subject}
        fields = {"keytype": key.kind, **named, "magic": 0}
    if isinstance(value, StoredSchema):
        value = _schema_fields(value)
    return msgspec.json.encode(fields), None if value is None else msgspec.json.encode(value)


def _schema_fields(schema: StoredSchema) -> dict[str, Any]:
    fields = msgspec.to_builtins(schema)
    del fields["ts"]
    return {name: each for name, each in fields.items() if each not in (None, [], ())}


def decode_record(
    key: bytes | None, value: bytes | None, timestamp_ms: int
) -> RegistryRecord | None:
    """Return a record; None for a kind that this registry does not have, such as NOOP.

    Raises:
        msgspec.MsgspecError: the key or the value is not that of a registry.
    """
    fields = msgspec.json.decode(key or b"{}", type=dict[str, Any])
    content = None if value is None else msgspec.json.decode(value, type=dict[str, Any])
    match fields:
        case {"keytype": "SCHEMA", "subject": str(subject), "version": int(version)}:
            stored = None
            if content is not None:
                stored = msgspec.convert({**content, "ts": timestamp_ms}, StoredSchema)
            return RegistryRecord(SchemaKey(subject, version), stored)
        case {"keytype": "CONTEXT", "context": str(context)}:
            return RegistryRecord(ContextKey(context), content)
        case {"keytype": "CONFIG" | "MODE" | "DELETE_SUBJECT" | "CLEAR_SUBJECT" as kind}:
            return RegistryRecord(SubjectKey(kind, fields.get("subject")), content)
    return None


def _hash_metadata(metadata: Mapping[str, Any]) -> bytes:
    parts: list[str] = []
    for key, values in sorted((metadata.get("tags") or {}).items()):
        parts += [key, *sorted(values)]
    for key, text in sorted((metadata.get("properties") or {}).items()):
        parts += [key, text]
    return "".join([*parts, *sorted(metadata.get("sensitive") or ())]).encode()


def _hash_rules(rule_set: Mapping[str, Any]) -> bytes:
    rules = [
        rule
        for kind in ("migrationRules", "domainRules", "encodingRules")
        for rule in rule_set.get(kind) or ()
    ]
    return b"".join(map(_hash_rule, rules)) + (rule_set.get("enableAt") or "").encode()


def _hash_rule(rule: Mapping[str, Any]) -> bytes:
    parts = [rule.get(name) or "" for name in ("name", "doc", "kind", "mode", "type")]
    parts += sorted(rule.get("tags") or ())
    for key, text in sorted((rule.get("params") or {}).items()):
        parts += [key, text]
    parts += [rule.get(name) or "" for name in ("expr", "onSuccess", "onFailure")]
    return "".join(parts).encode() + (b"\x01" if rule.get("disabled") else b"")

"""The records of the topic `_schemas`: JSON keys and values, as Confluent Schema Registry has them.

A later record replaces an earlier one with the same key. A record without a value deletes it.
"""

import hashlib
from collections.abc import Mapping
from contextlib import suppress
from struct import pack
from typing import Annotated, Any, Literal, NamedTuple, TypeAlias
from uuid import UUID

import msgspec
from msgspec import Struct

LEVELS = ("NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE")
"""BACKWARD: the new schema reads older data. FORWARD: older schemas read new data. FULL: both.

Only the latest earlier schema counts, unless the level is transitive.
"""
MODES = ("READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD")

Int32: TypeAlias = Annotated[int, msgspec.Meta(ge=-(2**31), le=2**31 - 1)]


class SchemaKey(NamedTuple):
    """Key of a version of a subject."""

    subject: str
    version: int


class SubjectKey(NamedTuple):
    """Key of a per-subject record. A subject of None means the default context.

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
    version: Int32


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
    def equality_key(self) -> tuple[object, ...]:
        """The fields that decide whether two schemas are equal, in any subject."""
        metadata, rules = (
            None if part is None else msgspec.json.encode(part, order="sorted")
            for part in (self.metadata, self.rule_set)
        )
        return self.schema_type, self.schema, self.references, metadata, rules

    @property
    def md5_digest(self) -> bytes:
        """The MD5 hash of the content, which is the same in every registry."""
        hashed = hashlib.md5(self.schema.encode(), usedforsecurity=False)
        for reference in self.references:
            hashed.update(reference.name.encode() + reference.subject.encode() + pack(">i", reference.version))
        for part, hash_part in ((self.metadata, _hash_metadata), (self.rule_set, _hash_rules)):
            if part is not None:
                hashed.update(b"\x01" + hash_part(part))
        return hashed.digest()

    @property
    def guid(self) -> str:
        """The hash as a UUID."""
        return str(UUID(bytes=self.md5_digest))


type RegistryKey = SchemaKey | SubjectKey | ContextKey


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
    return {name: value for name, value in fields.items() if value not in (None, [], ())}


def decode_record(key: bytes | None, value: bytes | None, timestamp_ms: int) -> RegistryRecord | None:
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
                stored = _decode_stored_schema({**content, **fields, "ts": timestamp_ms})
            return RegistryRecord(SchemaKey(subject, version), stored)
        case {"keytype": "CONTEXT", "context": str(context)}:
            return RegistryRecord(ContextKey(context), content)
        case {"keytype": "CONFIG" | "MODE" | "DELETE_SUBJECT" | "CLEAR_SUBJECT" as kind}:
            name = msgspec.convert(fields.get("subject"), str | None)
            return RegistryRecord(SubjectKey(kind, name), _validate_stored_value(kind, content))
    return None


def _decode_stored_schema(fields: dict[str, Any]) -> StoredSchema:
    """Return a stored version, without metadata or rules that no client could read."""
    for name, validate in (("metadata", validate_metadata), ("ruleSet", validate_rule_set)):
        stated = fields.pop(name, None)
        with suppress(msgspec.ValidationError):
            fields[name] = None if stated is None else validate(stated)
    return msgspec.convert(fields, StoredSchema)


def _validate_stored_value(key_type: str, content: dict[str, Any] | None) -> dict[str, Any] | None:
    if content is None:
        return None
    if key_type == "MODE":
        msgspec.convert(content.get("mode"), Literal[MODES])
    elif key_type == "DELETE_SUBJECT":
        msgspec.convert(content.get("version"), int)
    elif key_type == "CONFIG":
        valid = {}
        for name, value in content.items():
            with suppress(msgspec.ValidationError):
                valid[name] = validate_config_value(name, value)
        return {name: value for name, value in valid.items() if value is not None}
    return content


# --- values that users choose ------------------------------------------------------------------

_Scalar: TypeAlias = str | int | float | bool


class _Metadata(Struct, omit_defaults=True):
    tags: dict[str, list[str]] | None = None
    properties: dict[str, _Scalar] | None = None
    sensitive: list[str] | None = None


class _Rule(Struct, rename="camel"):
    name: str | None = None
    doc: str | None = None
    kind: str | None = None
    mode: str | None = None
    type: str | None = None
    tags: list[str] | None = None
    params: dict[str, str] | None = None
    expr: str | None = None
    on_success: str | None = None
    on_failure: str | None = None
    disabled: bool | None = None


class _RuleSet(Struct, rename="camel"):
    migration_rules: list[_Rule] | None = None
    domain_rules: list[_Rule] | None = None
    encoding_rules: list[_Rule] | None = None
    enable_at: str | None = None


def validate_metadata(value: object) -> dict[str, Any]:
    """Return metadata with texts as properties. Raises ValidationError if it is invalid."""
    metadata = msgspec.convert(value, _Metadata)
    for name, scalar in (metadata.properties or {}).items():
        if metadata.properties and not isinstance(scalar, str):
            metadata.properties[name] = msgspec.json.encode(scalar).decode()
    return {name: part for name, part in msgspec.to_builtins(metadata).items() if part}


def validate_rule_set(value: object) -> dict[str, Any]:
    """Return a rule set without empty values. Raises ValidationError if it is invalid."""
    rule_set = _without_none(msgspec.to_builtins(msgspec.convert(value, _RuleSet)))
    return {name: part if isinstance(part, str) else list(map(_without_none, part)) for name, part in rule_set.items()}


def _without_none(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def validate_config_value(name: str, value: Any) -> Any:
    """Return the value of a config. Raises ValidationError if it is invalid."""
    if value is None:
        return None
    if name.endswith("Metadata"):
        return validate_metadata(value)
    if name.endswith("RuleSet"):
        return validate_rule_set(value)
    if name == "compatibilityLevel":
        return msgspec.convert(msgspec.convert(value, str).upper(), Literal[LEVELS])
    is_flag = name == "normalize" or name.startswith("validate")
    return msgspec.convert(value, bool if is_flag else str, strict=not is_flag)


def _hash_metadata(metadata: Mapping[str, Any]) -> bytes:
    parts: list[str] = []
    for key, values in sorted((metadata.get("tags") or {}).items()):
        parts += [key, *sorted(values)]
    for key, text in sorted((metadata.get("properties") or {}).items()):
        parts += [key, text]
    return "".join([*parts, *sorted(metadata.get("sensitive") or ())]).encode()


def _hash_rules(rule_set: Mapping[str, Any]) -> bytes:
    rules = [rule for kind in ("migrationRules", "domainRules", "encodingRules") for rule in rule_set.get(kind) or ()]
    return b"".join(map(_hash_rule, rules)) + (rule_set.get("enableAt") or "").encode()


def _hash_rule(rule: Mapping[str, Any]) -> bytes:
    parts = [rule.get(name) or "" for name in ("name", "doc", "kind", "mode", "type")]
    parts += sorted(rule.get("tags") or ())
    for key, text in sorted((rule.get("params") or {}).items()):
        parts += [key, text]
    parts += [rule.get(name) or "" for name in ("expr", "onSuccess", "onFailure")]
    return "".join(parts).encode() + (b"\x01" if rule.get("disabled") else b"")

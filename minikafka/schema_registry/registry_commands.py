"""Decides what a request to the registry changes.

A command reads the state and returns the records to write, with the response that is valid once they
are written. Counterpart: io.confluent.kafka.schemaregistry.storage.KafkaSchemaRegistry.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from minikafka.base.decisions import Decision
from minikafka.schema_registry.compatibility import incompatibilities
from minikafka.schema_registry.registry_errors import (
    RegistryError,
    incompatible,
    invalid_schema,
    not_permitted,
    subject_not_found,
    version_not_found,
)
from minikafka.schema_registry.registry_records import (
    ContextKey,
    RegistryRecord,
    SchemaKey,
    SchemaReference,
    StoredSchema,
    SubjectKey,
)
from minikafka.schema_registry.registry_state import RegistryState
from minikafka.schema_registry.schema_reading import SchemaReader
from minikafka.schema_registry.subject_names import DEFAULT_CONTEXT, SubjectName

__all__ = ["MODES", "RegistryCommands", "SchemaRequest", "requested_schema"]

_DEFAULT_LEVEL = "BACKWARD"
MODES = ("READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD")
_IMPORTING = ("IMPORT", "FORWARD")


class SchemaRequest(Struct, rename="camel"):
    """A schema in a request.

    Attributes:
        id: of an imported schema; -1 for a new one.
        version: of an imported schema; 0 for the next one, -1 for the latest one.
    """

    schema: str | None = None
    schema_type: str | None = None
    references: tuple[SchemaReference, ...] | None = None
    metadata: dict[str, Any] | None = None
    rule_set: dict[str, Any] | None = None
    id: int | None = None
    version: int | None = None


class RegistryCommands:
    """The commands on one state."""

    def __init__(self, state: RegistryState) -> None:
        self._state = state
        self.reader = SchemaReader(state)

    # --- register --------------------------------------------------------------------------

    def register(
        self,
        subject: str,
        request: SchemaRequest,
        *,
        normalize: bool = False,
        force: bool = False,
    ) -> Decision[StoredSchema]:
        """Add a version to a subject, unless a version has the same schema.

        Raises:
            RegistryError: the schema is invalid or incompatible, or the mode forbids it.
        """
        imports = self._check_mode(subject, request)
        state = self._state
        kept = state.versions(subject)
        config = self.config_in_scope(subject)
        candidate = self._candidate(subject, request, kept, config)
        schema, parsed = self.reader.canonical(
            candidate,
            is_new=not imports and config.get("validateNewSchemas") is not False,
            normalize=normalize or bool(config.get("normalize")),
        )
        wanted = request.version or 0
        if wanted <= 0:
            same = self.find_equal(subject, schema)
            if same is not None and request.id in (None, -1, same.id):
                return Decision((), same)
        if not imports and not force:
            problems = incompatibilities(self.reader, config, parsed, schema, kept)
            if problems:
                raise incompatible(subject, problems)
        used = state.versions(subject, deleted=True)
        version = used[-1].version + 1 if used else 1
        if wanted > 0 and wanted != version and not imports:
            raise invalid_schema("Version is not one more than previous version")
        context = SubjectName.parse(subject).context
        new_id = self._id_for(context, schema, request)
        schema = replace(schema, version=wanted if wanted > 0 else version, id=new_id)
        records: list[RegistryRecord] = []
        if context != DEFAULT_CONTEXT and context not in state.contexts:
            content = {"tenant": "default", "context": context}
            records.append(RegistryRecord(ContextKey(context), content))
        for old in used:
            key = SchemaKey(subject, old.version)
            if old.deleted and old.id == new_id and not state.users_of(key, deleted=True):
                records.append(RegistryRecord(key, None))
        records.append(RegistryRecord(SchemaKey(subject, schema.version), schema))
        return Decision(tuple(records), schema)

    def _check_mode(self, subject: str, request: SchemaRequest) -> bool:
        """Return whether the subject imports schemas with their ids."""
        mode = self.mode_in_scope(subject)
        place = f"Subject {subject} in context {SubjectName.parse(subject).prefix}"
        if mode.startswith("READONLY"):
            raise not_permitted(f"{place} is in read-only mode")
        if request.id is not None and request.id >= 0:
            if mode not in _IMPORTING:
                raise not_permitted(f"{place} is not in import mode")
        elif mode != "READWRITE":
            raise not_permitted(f"{place} is not in read-write mode")
        return mode in _IMPORTING

    def _candidate(
        self,
        subject: str,
        request: SchemaRequest,
        kept: Sequence[StoredSchema],
        config: Mapping[str, Any],
    ) -> StoredSchema:
        """Return the schema of a request, with missing parts from the latest version."""
        latest = kept[-1] if kept else None
        if not (request.schema or "").strip():
            if latest is None:
                raise invalid_schema("Empty schema")
            found = replace(latest, version=0, id=-1)
        else:
            found = requested_schema(subject, request)
        before = (None, None) if latest is None else (latest.metadata, latest.rule_set)
        metadata = _merged(config, "Metadata", request.metadata or before[0])
        rules = _merged(config, "RuleSet", request.rule_set or before[1])
        return replace(found, metadata=metadata, rule_set=rules)

    def find_equal(
        self, subject: str, schema: StoredSchema, *, deleted: bool = False
    ) -> StoredSchema | None:
        """Return the latest version of a subject that has the same schema, or None.

        A schema without references is also equal to one that refers to the same definitions.
        """
        versions = self._state.versions(subject, deleted=deleted)
        for old in reversed(versions):
            if old.content == schema.content:
                return old
        for old in reversed(versions):
            if self.reader.means_the_same(schema, old):
                return old
        return None

    def _id_for(self, context: str, schema: StoredSchema, request: SchemaRequest) -> int:
        if request.id is None or request.id < 0:
            return self._state.id_of(context, schema.content) or self._state.next_id(context)
        for other in self._state.with_id(context, request.id):
            if other.content != schema.content:
                raise not_permitted(
                    f"Overwrite new schema with id {request.id} in context {context} is not "
                    "permitted."
                )
        return request.id

    # --- delete ----------------------------------------------------------------------------

    def delete_subject(self, subject: str, *, permanent: bool) -> Decision[list[int]]:
        """Hide all versions of a subject, or remove the hidden ones; return their numbers."""
        state = self._state
        known = state.versions(subject, deleted=True)
        kept = state.versions(subject)
        if not known:
            raise subject_not_found(subject)
        if not kept and not permanent:
            raise RegistryError(
                40404,
                f"Subject '{subject}' was soft deleted.Set permanent=true to delete permanently",
            )
        self._check_writable(subject)
        affected = known if permanent else kept
        for schema in affected:
            self._check_unused(SchemaKey(subject, schema.version), subject, deleted=permanent)
        if permanent and kept:
            raise RegistryError(
                40405,
                f"Subject '{subject}' was not deleted first before being permanently deleted",
            )
        numbers = [schema.version for schema in affected]
        if not permanent:
            value = {"subject": subject, "version": numbers[-1]}
            return Decision(
                (RegistryRecord(SubjectKey("DELETE_SUBJECT", subject), value),), numbers
            )
        records = [RegistryRecord(SchemaKey(subject, each), None) for each in reversed(numbers)]
        return Decision((*records, *self._settings_removed(subject)), numbers)

    def delete_version(self, subject: str, version: int, *, permanent: bool) -> Decision[int]:
        """Hide a version of a subject, or remove a hidden one; return its number."""
        state = self._state
        schema = state.version(subject, version, deleted=True)
        if schema is None:
            known = state.versions(subject, deleted=True)
            raise version_not_found(version) if known else subject_not_found(subject)
        name = f"Subject '{subject}' Version {schema.version}"
        if schema.deleted and not permanent:
            raise RegistryError(
                40406, f"{name} was soft deleted.Set permanent=true to delete permanently"
            )
        self._check_writable(subject)
        key = SchemaKey(subject, schema.version)
        self._check_unused(key, None, deleted=permanent)
        if not permanent:
            hidden = replace(schema, deleted=True)
            return Decision((RegistryRecord(key, hidden),), schema.version)
        if not schema.deleted:
            raise RegistryError(
                40407, f"{name} was not deleted first before being permanently deleted"
            )
        records: tuple[RegistryRecord, ...] = (RegistryRecord(key, None),)
        if len(state.versions(subject, deleted=True)) == 1:
            records += self._settings_removed(subject)
        return Decision(records, schema.version)

    def _check_writable(self, subject: str) -> None:
        if self.mode_in_scope(subject).startswith("READONLY"):
            context = SubjectName.parse(subject).prefix
            raise not_permitted(f"Subject {subject} in context {context} is in read-only mode")

    def _check_unused(self, key: SchemaKey, subject: str | None, *, deleted: bool) -> None:
        """Raise an error if a schema outside of `subject` refers to a version."""
        users = self._state.users_of(key, deleted=deleted)
        if any(user.subject != subject for user in users):
            raise RegistryError(
                42206,
                "One or more references exist to the schema {magic=1,keytype=SCHEMA,"
                f"subject={key.subject},version={key.version}}}.",
            )

    def _settings_removed(self, subject: str) -> tuple[RegistryRecord, ...]:
        keys = (SubjectKey("MODE", subject), SubjectKey("CONFIG", subject))
        return tuple(RegistryRecord(key, None) for key in keys if self._state.setting(*key))

    # --- settings --------------------------------------------------------------------------

    def config_in_scope(self, subject: str | None) -> Mapping[str, Any]:
        """Return the settings that apply to a subject."""
        own = self._state.setting("CONFIG", subject)
        found = (
            own if own is not None else self._state.setting_in_scope("CONFIG", subject) or {}
        )
        shared = self._state.setting("CONFIG", None) or {}
        inherited = {
            name: shared[name]
            for name in (
                "normalize",
                "validateFields",
                "validateNewSchemas",
                "compatibilityGroup",
            )
            if own is not None and name in shared
        }
        return {"compatibilityLevel": _DEFAULT_LEVEL, **inherited, **_stated(found)}

    def config(self, subject: str | None) -> Mapping[str, Any] | None:
        """Return the settings of a subject itself, or None; without one, those of all subjects."""
        found = self._state.setting("CONFIG", subject)
        if found is None and subject is not None:
            return None
        return {"compatibilityLevel": _DEFAULT_LEVEL, **_stated(found or {})}

    def update_config(
        self, subject: str | None, changes: Mapping[str, Any]
    ) -> Decision[Mapping[str, Any]]:
        """Change some settings; None removes one."""
        if subject is not None:
            self._check_writable(subject)
        old = self._state.setting("CONFIG", subject) or {}
        merged = {**old, **changes}
        kept = {name: value for name, value in merged.items() if value is not None}
        value = kept if subject is None else {"subject": subject, **kept}
        key = SubjectKey("CONFIG", subject)
        return Decision((RegistryRecord(key, value),), _stated(value))

    def mode_in_scope(self, subject: str | None) -> str:
        """Return the mode that applies to a subject."""
        found = self._state.setting_in_scope("MODE", subject)
        return "READWRITE" if found is None else str(found["mode"])

    def mode(self, subject: str | None) -> str | None:
        """Return the mode of a subject itself, or None; without one, that of all subjects."""
        found = self._state.setting("MODE", subject)
        if found is None:
            return None if subject is not None else "READWRITE"
        return str(found["mode"])

    def set_mode(self, subject: str | None, mode: str, *, force: bool) -> Decision[str]:
        """Set the mode. Importing needs an empty subject, unless `force`."""
        importing = mode == "IMPORT" and self.mode_in_scope(subject) != "IMPORT" and not force
        records: list[RegistryRecord] = []
        if importing:
            prefix = subject or ""
            if self._state.subjects(prefix):
                raise not_permitted("Cannot import since found existing subjects")
            records += [
                RegistryRecord(SchemaKey(name, schema.version), None)
                for name in self._state.subjects(prefix, deleted=True)
                for schema in self._state.versions(name, deleted=True)
            ]
            cleared = {} if subject is None else {"subject": subject}
            records.append(RegistryRecord(SubjectKey("CLEAR_SUBJECT", subject), cleared))
        value = {"mode": mode} if subject is None else {"subject": subject, "mode": mode}
        records.append(RegistryRecord(SubjectKey("MODE", subject), value))
        return Decision(tuple(records), mode)

    def remove_setting(self, kind: str, subject: str | None) -> Decision[None]:
        """Remove the config or the mode of a subject, which then follows its context."""
        return Decision((RegistryRecord(SubjectKey(kind, subject), None),), None)


def requested_schema(subject: str, request: SchemaRequest) -> StoredSchema:
    """Return the schema of a request unchanged, without id and version."""
    return StoredSchema(
        subject,
        0,
        -1,
        request.schema or "",
        request.schema_type or "AVRO",
        request.references or (),
        request.metadata,
        request.rule_set,
    )


def _stated(config: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings of a stored value."""
    return {name: value for name, value in config.items() if name != "subject"}


def _merged(
    config: Mapping[str, Any], part: str, stated: Mapping[str, Any] | None
) -> dict[str, Any] | None:
    """Return metadata or rules with the defaults and the overrides of the config."""
    merged: dict[str, Any] = {}
    for layer in (config.get(f"default{part}"), stated, config.get(f"override{part}")):
        for name, value in (layer or {}).items():
            old = merged.get(name)
            merged[name] = {**old, **value} if isinstance(old, dict) else value
    return merged or None

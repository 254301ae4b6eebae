"""Decides what a request to the registry changes.

A command reads the state and returns the records to write, with the response that is valid once they
are written. Counterpart: io.confluent.kafka.schemaregistry.storage.KafkaSchemaRegistry.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.schema_registry.errors import (
    RegistryError,
    incompatible_schema_error,
    invalid_schema,
    not_permitted_error,
    not_supported_error,
    subject_not_found,
    version_not_found,
)
from minikafka.schema_registry.parsed_schema import ParsedSchema
from minikafka.schema_registry.records import (
    ContextKey,
    Int32,
    RegistryRecord,
    SchemaKey,
    SchemaReference,
    StoredSchema,
    SubjectKey,
    validate_metadata,
    validate_rule_set,
)
from minikafka.schema_registry.schema_reading import SchemaReader, find_compatibility_violations
from minikafka.schema_registry.state import RegistryState
from minikafka.schema_registry.subject_names import DEFAULT_CONTEXT, SubjectName

_DEFAULT_LEVEL = "BACKWARD"
_IMPORTING = ("IMPORT", "FORWARD")


class SchemaRequest(Struct, rename="camel"):
    """A schema in a request.

    Attributes:
        id: the id of an imported schema; -1 for a new one.
        version: the version of an imported schema; 0 for the next one, -1 for the latest one.
    """

    schema: str | None = None
    schema_type: str | None = None
    references: tuple[SchemaReference, ...] | None = None
    metadata: dict[str, Any] | None = None
    rule_set: dict[str, Any] | None = None
    id: Int32 | None = None
    version: Int32 | None = None
    schema_tags_to_add: Any = None
    schema_tags_to_remove: Any = None
    propagate_schema_tags: Any = None

    def __post_init__(self) -> None:
        if self.schema_tags_to_add or self.schema_tags_to_remove or self.propagate_schema_tags:
            raise not_supported_error("changes of tags in a schema")
        self.metadata = None if self.metadata is None else validate_metadata(self.metadata)
        self.rule_set = None if self.rule_set is None else validate_rule_set(self.rule_set)


class RegistryCommands:
    """The registry's operations, decided against one `RegistryState`."""

    def __init__(self, state: RegistryState) -> None:
        self._state = state
        self.reader = SchemaReader(state)

    # --- register --------------------------------------------------------------------------

    def register_schema(
        self, subject: str, request: SchemaRequest, *, normalize: bool = False, force: bool = False
    ) -> Decision[StoredSchema]:
        """Add a version to a subject, unless a version has the same schema.

        Raises:
            RegistryError: the schema is invalid or incompatible, or the mode forbids it.
        """
        try:
            return self._register_schema(subject, request, normalize=normalize, force=force)
        except RegistryError as error:
            # A serializer registers its schema at each start. That changes nothing, so it also
            # works in read-only mode, and for a version that is not valid as a new one.
            if error.code in (42201, 42205) and not request.version and request.id in (None, -1):
                with suppress(RegistryError):
                    if same := self.look_up_schema(subject, request, normalize=normalize):
                        return Decision((), same)
            raise

    def _register_schema(
        self, subject: str, request: SchemaRequest, *, normalize: bool, force: bool
    ) -> Decision[StoredSchema]:
        imports = self._check_mode_and_detect_import(subject, request)
        state = self._state
        live_versions = state.list_versions(subject)
        config = self.effective_config(subject)
        schema, parsed = self._prepare_schema(subject, request, is_new=not imports, normalize=normalize)
        wanted = request.version or 0
        if wanted <= 0:
            same = self.find_equal_schema(subject, schema)
            if same is not None and request.id in (None, -1, same.id):
                return Decision((), same)
        if not imports and not force:
            problems = find_compatibility_violations(self.reader, config, parsed, schema, live_versions)
            if problems:
                raise incompatible_schema_error(subject, problems)
        used = state.list_versions(subject, include_deleted=True)
        version = used[-1].version + 1 if used else 1
        if wanted > 0 and wanted != version and not imports:
            raise invalid_schema("Version is not one more than previous version")
        context = SubjectName.parse(subject).context
        new_id = self._choose_schema_id(context, schema, request)
        schema = replace(schema, version=wanted if wanted > 0 else version, id=new_id)
        _check_id_and_version_range(schema)
        replaced = state.find_version(subject, schema.version, include_deleted=True)
        if replaced is not None and replaced.equality_key != schema.equality_key:
            self._check_unreferenced(SchemaKey(subject, schema.version), (), include_deleted=True)
        records: list[RegistryRecord] = []
        if context != DEFAULT_CONTEXT and context not in state.contexts:
            content = {"tenant": "default", "context": context}
            records.append(RegistryRecord(ContextKey(context), content))
        for old in used:
            key = SchemaKey(subject, old.version)
            if old.deleted and old.id == new_id and not state.schemas_referencing(key, include_deleted=True):
                records.append(RegistryRecord(key, None))
        records.append(RegistryRecord(SchemaKey(subject, schema.version), schema))
        return Decision(tuple(records), schema)

    def find_incompatibilities(
        self, subject: str, request: SchemaRequest, earlier_versions: Sequence[StoredSchema], *, normalize: bool = False
    ) -> list[str]:
        """Return why `register_schema` would find a schema incompatible with some versions."""
        if not (request.schema or "").strip():
            raise invalid_schema("Empty schema")
        schema, parsed = self._prepare_schema(subject, request, is_new=True, normalize=normalize)
        return find_compatibility_violations(
            self.reader, self.effective_config(subject), parsed, schema, earlier_versions
        )

    def look_up_schema(
        self, subject: str, request: SchemaRequest, *, normalize: bool = False, include_deleted: bool = False
    ) -> StoredSchema | None:
        """Return the latest version of a subject that has the schema of a request, or None."""
        if not (request.schema or "").strip():
            return None
        filled, _ = self._prepare_schema(subject, request, is_new=False, normalize=normalize)
        stated = replace(filled, metadata=request.metadata or None, rule_set=request.rule_set or None)
        match = self.find_equal_schema(subject, stated, include_deleted=include_deleted)
        if match is None and stated != filled:
            return self.find_equal_schema(subject, filled, include_deleted=include_deleted)
        return match

    def _prepare_schema(
        self, subject: str, request: SchemaRequest, *, is_new: bool, normalize: bool
    ) -> tuple[StoredSchema, ParsedSchema]:
        """Return the schema that a request would store, and the parsed schema."""
        config = self.effective_config(subject)
        candidate = self._schema_from_request(subject, request, self._state.list_versions(subject), config)
        is_lenient = candidate.schema_type == "AVRO" and config.get("validateNewSchemas") is False
        return self.reader.canonicalize(
            candidate, is_new=is_new and not is_lenient, normalize=normalize or bool(config.get("normalize"))
        )

    def _check_mode_and_detect_import(self, subject: str, request: SchemaRequest) -> bool:
        """Raise an error if the mode forbids the request. Return True in import mode."""
        mode = self.effective_mode(subject)
        description = f"Subject {subject} in context {SubjectName.parse(subject).context_prefix}"
        if mode.startswith("READONLY"):
            raise not_permitted_error(f"{description} is in read-only mode")
        if request.id is not None and request.id >= 0:
            if mode not in _IMPORTING:
                raise not_permitted_error(f"{description} is not in import mode")
        elif mode != "READWRITE":
            raise not_permitted_error(f"{description} is not in read-write mode")
        return mode in _IMPORTING

    def _schema_from_request(
        self, subject: str, request: SchemaRequest, live_versions: Sequence[StoredSchema], config: Mapping[str, Any]
    ) -> StoredSchema:
        """Return the schema of a request, with missing parts from the latest version."""
        latest = live_versions[-1] if live_versions else None
        if not (request.schema or "").strip():
            if latest is None:
                raise invalid_schema("Empty schema")
            candidate = replace(latest, version=0, id=-1)
        else:
            kind = request.schema_type or "AVRO"
            references = request.references or ()
            candidate = StoredSchema(subject, 0, -1, request.schema or "", kind, references)
        before = (None, None) if latest is None else (latest.metadata, latest.rule_set)
        metadata = _merge_defaults_and_overrides(
            config, "Metadata", before[0] if request.metadata is None else request.metadata
        )
        rules = _merge_defaults_and_overrides(
            config, "RuleSet", before[1] if request.rule_set is None else request.rule_set
        )
        return replace(candidate, metadata=metadata, rule_set=rules)

    def find_equal_schema(
        self, subject: str, schema: StoredSchema, *, include_deleted: bool = False
    ) -> StoredSchema | None:
        """Return the latest version of a subject that has the same schema, or None.

        A schema without references is also equal to one that refers to the same definitions.
        """
        versions = self._state.list_versions(subject, include_deleted=include_deleted)
        content = schema.equality_key
        for old in reversed(versions):
            if old.equality_key == content:
                return old
        for old in reversed(versions):
            if self.reader.is_equivalent(schema, old):
                return old
        return None

    def _choose_schema_id(self, context: str, schema: StoredSchema, request: SchemaRequest) -> int:
        if request.id is None or request.id < 0:
            return self._state.find_id_by_content(context, schema.equality_key) or self._state.next_id(context)
        for other in self._state.find_by_id(context, request.id):
            if other.equality_key != schema.equality_key:
                raise not_permitted_error(
                    f"Overwrite new schema with id {request.id} in context {context} is not permitted."
                )
        return request.id

    # --- delete ----------------------------------------------------------------------------

    def delete_subject(self, subject: str, *, permanent: bool) -> Decision[list[int]]:
        """Soft-delete or permanently delete a subject, and return its version numbers."""
        state = self._state
        known = state.list_versions(subject, include_deleted=True)
        live_versions = state.list_versions(subject)
        if not known:
            raise subject_not_found(subject)
        if not live_versions and not permanent:
            raise RegistryError(40404, f"Subject '{subject}' was soft deleted.Set permanent=true to delete permanently")
        self._check_writable(subject)
        affected = known if permanent else live_versions
        for schema in affected:
            self._check_unreferenced(SchemaKey(subject, schema.version), (subject,), include_deleted=permanent)
        if permanent and live_versions:
            raise RegistryError(40405, f"Subject '{subject}' was not deleted first before being permanently deleted")
        numbers = [schema.version for schema in affected]
        if not permanent:
            value = {"subject": subject, "version": numbers[-1]}
            return Decision((RegistryRecord(SubjectKey("DELETE_SUBJECT", subject), value),), numbers)
        records = [RegistryRecord(SchemaKey(subject, number), None) for number in reversed(numbers)]
        return Decision((*records, *self._mode_and_config_tombstones(subject)), numbers)

    def delete_version(self, subject: str, version: int, *, permanent: bool) -> Decision[int]:
        """Soft-delete or permanently delete a version, and return its number."""
        state = self._state
        schema = state.find_version(subject, version, include_deleted=True)
        if schema is None:
            known = state.list_versions(subject, include_deleted=True)
            raise version_not_found(version) if known else subject_not_found(subject)
        name = f"Subject '{subject}' Version {schema.version}"
        if schema.deleted and not permanent:
            raise RegistryError(40406, f"{name} was soft deleted.Set permanent=true to delete permanently")
        self._check_writable(subject)
        key = SchemaKey(subject, schema.version)
        self._check_unreferenced(key, (), include_deleted=permanent)
        if not permanent:
            hidden = replace(schema, deleted=True)
            return Decision((RegistryRecord(key, hidden),), schema.version)
        if not schema.deleted:
            raise RegistryError(40407, f"{name} was not deleted first before being permanently deleted")
        records: tuple[RegistryRecord, ...] = (RegistryRecord(key, None),)
        if len(state.list_versions(subject, include_deleted=True)) == 1:
            records += self._mode_and_config_tombstones(subject)
        return Decision(records, schema.version)

    def _check_writable(self, subject: str) -> None:
        if self.effective_mode(subject).startswith("READONLY"):
            context = SubjectName.parse(subject).context_prefix
            raise not_permitted_error(f"Subject {subject} in context {context} is in read-only mode")

    def _check_unreferenced(self, key: SchemaKey, removed: Collection[str], *, include_deleted: bool) -> None:
        """Raise an error if a schema outside of the `removed` subjects refers to a version."""
        users = self._state.schemas_referencing(key, include_deleted=include_deleted)
        if any(user.subject not in removed for user in users):
            raise RegistryError(
                42206,
                "One or more references exist to the schema {magic=1,keytype=SCHEMA,"
                f"subject={key.subject},version={key.version}}}.",
            )

    def _mode_and_config_tombstones(self, subject: str) -> tuple[RegistryRecord, ...]:
        keys = (SubjectKey("MODE", subject), SubjectKey("CONFIG", subject))
        return tuple(RegistryRecord(key, None) for key in keys if self._state.explicit_setting(*key))

    # --- settings --------------------------------------------------------------------------

    def effective_config(self, subject: str | None) -> Mapping[str, Any]:
        """Return the settings that apply to a subject."""
        own = self._state.explicit_setting("CONFIG", subject)
        settings = own if own is not None else self._state.effective_setting("CONFIG", subject) or {}
        shared = self._state.explicit_setting("CONFIG", None) or {}
        inherited = {
            name: shared[name]
            for name in ("normalize", "validateFields", "validateNewSchemas", "compatibilityGroup")
            if own is not None and name in shared
        }
        return {"compatibilityLevel": _DEFAULT_LEVEL, **inherited, **_without_subject(settings)}

    def explicit_config(self, subject: str | None) -> Mapping[str, Any] | None:
        """Return a subject's own settings or None; for no subject, the default settings."""
        settings = self._state.explicit_setting("CONFIG", subject)
        if settings is None and subject is not None:
            return None
        return {"compatibilityLevel": _DEFAULT_LEVEL, **_without_subject(settings or {})}

    def update_config(self, subject: str | None, changes: Mapping[str, Any]) -> Decision[Mapping[str, Any]]:
        """Change some settings; None removes one."""
        if subject is not None:
            self._check_writable(subject)
        old = self._state.explicit_setting("CONFIG", subject) or {}
        merged = {**old, **changes}
        kept = {name: value for name, value in merged.items() if value is not None}
        value = kept if subject is None else {"subject": subject, **kept}
        key = SubjectKey("CONFIG", subject)
        return Decision((RegistryRecord(key, value),), _without_subject(value))

    def effective_mode(self, subject: str | None) -> str:
        """Return the mode that applies to a subject."""
        setting = self._state.effective_setting("MODE", subject)
        return "READWRITE" if setting is None else str(setting["mode"])

    def explicit_mode(self, subject: str | None) -> str | None:
        """Return a subject's own mode or None; for no subject, the default mode."""
        setting = self._state.explicit_setting("MODE", subject)
        if setting is None:
            return None if subject is not None else "READWRITE"
        return str(setting["mode"])

    def set_mode(self, subject: str | None, mode: str, *, force: bool) -> Decision[str]:
        """Set the mode. Importing needs an empty subject, unless `force`."""
        importing = mode == "IMPORT" and self.effective_mode(subject) != "IMPORT" and not force
        records: list[RegistryRecord] = []
        if importing:
            if self._state.subjects_in(subject):
                raise not_permitted_error("Cannot import since found existing subjects")
            names = self._state.subjects_in(subject, include_deleted=True)
            for name in names:
                for schema in self._state.list_versions(name, include_deleted=True):
                    self._check_unreferenced(SchemaKey(name, schema.version), names, include_deleted=True)
                    records.append(RegistryRecord(SchemaKey(name, schema.version), None))
            cleared = {} if subject is None else {"subject": subject}
            records.append(RegistryRecord(SubjectKey("CLEAR_SUBJECT", subject), cleared))
        value = {"mode": mode} if subject is None else {"subject": subject, "mode": mode}
        records.append(RegistryRecord(SubjectKey("MODE", subject), value))
        return Decision(tuple(records), mode)

    def remove_setting(self, setting_type: str, subject: str | None, *, recursive: bool = False) -> Decision[None]:
        """Remove the config or the mode of a subject, which then follows its context.

        Args:
            setting_type: CONFIG or MODE.
            subject: a subject or a context.
            recursive: for a context, also remove the setting of each of its subjects.
        """
        scopes = [subject]
        context, name = SubjectName.parse(subject or "")
        if recursive and not name:
            scopes += [
                scope
                for scope in self._state.subjects_with_setting(setting_type)
                if scope != subject and SubjectName.parse(scope).context == context
            ]
        return Decision(tuple(RegistryRecord(SubjectKey(setting_type, scope), None) for scope in scopes), None)

    def delete_context(self, context: str) -> Decision[None]:
        """Remove a context that has no subjects."""
        prefix = SubjectName(context, "").context_prefix
        if self._state.list_subjects(prefix, include_deleted=True):
            raise RegistryError(42211, f"The specified context '{context}' is not empty.")
        return Decision((RegistryRecord(ContextKey(context), None),), None)


def _check_id_and_version_range(schema: StoredSchema) -> None:
    if max(schema.version, schema.id) >= 2**31:
        raise not_permitted_error(
            f"An import has used the highest id or version for subject {schema.subject}: use another context"
        )


def _without_subject(config: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings of a stored value."""
    return {name: value for name, value in config.items() if name != "subject"}


def _merge_defaults_and_overrides(
    config: Mapping[str, Any], field_name: str, request_value: Mapping[str, Any] | None
) -> dict[str, Any] | None:
    """Return metadata or rules with the defaults and the overrides of the config."""
    merged: dict[str, Any] = {}
    for layer in (config.get(f"default{field_name}"), request_value, config.get(f"override{field_name}")):
        for name, value in (layer or {}).items():
            old = merged.get(name)
            if isinstance(old, dict):
                value = {**old, **value}
            elif isinstance(old, list):  # names, or rules with names
                by_name = {entry if name == "sensitive" else entry.get("name"): entry for entry in old + value}
                value = list(by_name.values())
            merged[name] = value
    return merged or None

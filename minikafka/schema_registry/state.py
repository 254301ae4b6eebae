"""The state that results from the records of `_schemas`. It changes only by `replay`.

Counterpart: io.confluent.kafka.schemaregistry.storage.InMemoryCache.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from msgspec.structs import replace

from minikafka.schema_registry.records import ContextKey, RegistryRecord, SchemaKey, StoredSchema
from minikafka.schema_registry.subject_names import GLOBAL_CONTEXT, SubjectName, has_prefix


class RegistryState:
    """Subjects with their versions, and settings.

    Attributes:
        contexts: all but the default one, in the order of their creation.
    """

    def __init__(self) -> None:
        self.contexts: dict[str, None] = {}
        self._subjects: dict[str, dict[int, StoredSchema]] = {}
        self._settings: dict[tuple[str, str | None], Mapping[str, Any]] = {}
        # By context: the versions of each id, the id of each content, and the highest id so far.
        self._by_id: dict[tuple[str, int], dict[SchemaKey, None]] = {}
        self._by_content: dict[tuple[str, object], int] = {}
        self._last_ids: dict[str, int] = {}

    # --- replay ----------------------------------------------------------------------------

    def replay(self, record: RegistryRecord) -> None:
        """Apply a record."""
        key, value = record
        if isinstance(key, SchemaKey):
            self._remove_version(key)
            if isinstance(value, StoredSchema):
                self._add_version(value)
        elif isinstance(key, ContextKey):
            if value is None:
                self.contexts.pop(key.context, None)
            else:
                self.contexts[key.context] = None
        elif key.kind == "DELETE_SUBJECT" and isinstance(value, Mapping):
            self._soft_delete_versions(str(key.subject), value["version"])
        elif key.kind == "CLEAR_SUBJECT":
            self._purge_deleted_versions(key.subject)
        elif isinstance(value, Mapping):
            self._settings[key] = value
        else:
            self._settings.pop(key, None)

    def _soft_delete_versions(self, subject: str, last_version: int) -> None:
        for schema in self.list_versions(subject):
            if schema.version <= last_version:
                self._add_version(replace(schema, deleted=True))

    def _purge_deleted_versions(self, subject_or_context: str | None) -> None:
        """Remove the deleted versions of a subject or a context."""
        for subject in self.subjects_in(subject_or_context, include_deleted=True):
            for schema in self.list_versions(subject, include_deleted=True):
                if schema.deleted:
                    self._remove_version(SchemaKey(subject, schema.version))

    def _add_version(self, schema: StoredSchema) -> None:
        context = SubjectName.parse(schema.subject).context
        self._subjects.setdefault(schema.subject, {})[schema.version] = schema
        key = SchemaKey(schema.subject, schema.version)
        self._by_id.setdefault((context, schema.id), {})[key] = None
        self._by_content[context, schema.equality_key] = schema.id
        self._last_ids[context] = max(schema.id, self._last_ids.get(context, 0))

    def _remove_version(self, key: SchemaKey) -> None:
        versions = self._subjects.get(key.subject, {})
        schema = versions.pop(key.version, None)
        if schema is None:
            return
        if not versions:
            del self._subjects[key.subject]
        context = SubjectName.parse(key.subject).context
        same = self._by_id[context, schema.id]
        del same[key]
        if not same:
            del self._by_id[context, schema.id]
            self._by_content.pop((context, schema.equality_key), None)

    # --- schemas ---------------------------------------------------------------------------

    def list_subjects(self, prefix: str = "", *, include_deleted: bool = False) -> list[str]:
        """Return the names that begin with a prefix, sorted.

        Args:
            prefix: begins with `:*:` for subjects of all contexts.
            include_deleted: include subjects whose versions are all deleted.
        """
        return sorted(
            subject
            for subject in self._subjects
            if has_prefix(subject, prefix)
            and (include_deleted or any(not schema.deleted for schema in self._subjects[subject].values()))
        )

    def subjects_in(self, subject_or_context: str | None, *, include_deleted: bool = False) -> list[str]:
        """Return the subjects of a context, or the one with this name; None is the default context."""
        if subject_or_context is None or not SubjectName.parse(subject_or_context).name:
            return self.list_subjects(subject_or_context or "", include_deleted=include_deleted)
        return [subject_or_context] if self.list_versions(subject_or_context, include_deleted=include_deleted) else []

    def list_versions(self, subject: str, *, include_deleted: bool = False) -> list[StoredSchema]:
        """Return the versions of a subject, oldest first."""
        by_version = self._subjects.get(subject, {})
        return [
            by_version[number] for number in sorted(by_version) if include_deleted or not by_version[number].deleted
        ]

    def find_version(self, subject: str, version: int, *, include_deleted: bool = False) -> StoredSchema | None:
        """Return one version; -1 is the latest one that is not deleted."""
        if version == -1:
            return next(reversed(self.list_versions(subject)), None)
        schema = self._subjects.get(subject, {}).get(version)
        return None if schema is None or (schema.deleted and not include_deleted) else schema

    def find_by_id(self, context: str, schema_id: int) -> list[StoredSchema]:
        """Return all versions with an id, deleted ones too."""
        keys = self._by_id.get((context, schema_id), {})
        return [self._subjects[subject][version] for subject, version in keys]

    def find_id_by_content(self, context: str, content: object) -> int | None:
        """Return the id that a schema with this content has in the context, or None."""
        return self._by_content.get((context, content))

    def next_id(self, context: str) -> int:
        """Return an id that no schema of the context has had."""
        return self._last_ids.get(context, 0) + 1

    def last_id(self, context: str) -> int:
        """Return the highest id of the context so far."""
        return max(1, self._last_ids.get(context, 0))

    def schemas_referencing(self, key: SchemaKey, *, include_deleted: bool = False) -> list[StoredSchema]:
        """Return the schemas that refer to a version."""
        return [schema for schema in self._all_versions(include_deleted) if key in _referenced_keys(schema)]

    def find_by_guid(self, guid: str) -> list[StoredSchema]:
        """Return the schemas with this hash, deleted ones too."""
        return [schema for schema in self._all_versions(include_deleted=True) if schema.guid == guid]

    def _all_versions(self, include_deleted: bool) -> Iterator[StoredSchema]:
        for versions in self._subjects.values():
            yield from (schema for schema in versions.values() if include_deleted or not schema.deleted)

    # --- settings --------------------------------------------------------------------------

    def explicit_setting(self, setting_type: str, subject: str | None) -> Mapping[str, Any] | None:
        """Return the setting of a subject or context itself, or None."""
        return self._settings.get((setting_type, subject))

    def subjects_with_setting(self, setting_type: str) -> list[str]:
        """Return the subjects and the named contexts that have a setting, sorted."""
        return sorted(
            subject_or_context
            for setting_kind, subject_or_context in self._settings
            if setting_kind == setting_type and subject_or_context
        )

    def resolve_alias(self, subject: str) -> str:
        """Return the subject that a name stands for: its `alias`, or the name itself."""
        alias = (self.explicit_setting("CONFIG", subject) or {}).get("alias")
        return SubjectName.parse(subject).qualify_referenced_subject(alias) if alias else subject

    def effective_setting(self, setting_type: str, subject: str | None) -> Mapping[str, Any] | None:
        """Return a subject's effective setting: its own, its context's, or the global one."""
        name = SubjectName.parse(subject or "")
        for subject_or_context in (subject, name.context_prefix or None, f":{GLOBAL_CONTEXT}:"):
            if (setting := self._settings.get((setting_type, subject_or_context))) is not None:
                return setting
        return None


def _referenced_keys(schema: StoredSchema) -> list[SchemaKey]:
    """Return the versions that a schema refers to."""
    owner = SubjectName.parse(schema.subject)
    return [
        SchemaKey(owner.qualify_referenced_subject(reference.subject), reference.version)
        for reference in schema.references
    ]

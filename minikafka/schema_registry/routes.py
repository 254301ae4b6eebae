"""The routes of the REST API, as functions of a request and the registry's state.

They have the paths, parameters, responses and error codes of Confluent Schema Registry.
Counterparts: io.confluent.kafka.schemaregistry.rest.resources, ContextFilter, AliasFilter.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import parse_qs, unquote

import msgspec
from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.schema_registry.commands import RegistryCommands, SchemaRequest
from minikafka.schema_registry.errors import (
    RegistryError,
    invalid_subject,
    not_supported_error,
    schema_not_found,
    subject_not_found,
    version_not_found,
)
from minikafka.schema_registry.records import LEVELS, MODES, SchemaKey, StoredSchema, validate_config_value
from minikafka.schema_registry.schema_reading import SCHEMA_TYPES
from minikafka.schema_registry.subject_names import (
    DEFAULT_CONTEXT,
    EVERY_CONTEXT,
    GLOBAL_CONTEXT,
    SubjectName,
    has_prefix,
    is_valid_subject,
)

RELEASE = "8.3.1"
"""The release of Confluent Schema Registry that this registry behaves like."""

_NUMBER = re.compile(r"[+-]?[0-9]{1,10}")
_UNSUPPORTED_PARAMETERS = ("findTags", "associationType", "resourceType", "lifecycle")
_CONFIGS = (
    "alias",
    "normalize",
    "validateNewSchemas",
    "compatibilityLevel",
    "compatibilityGroup",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
)
# Configs of which the registry has only the default.
_FIXED_CONFIGS = {"compatibilityPolicy": "STRICT", "validateFields": False, "validateRules": False}


class RegistryCall(NamedTuple):
    """A request with its route.

    Attributes:
        handler: returns the response, or a `Decision` with the response.
        changes: the handler can return records to write.
        names: the variable parts of the path.
        context: the prefix of the context in a path that begins with `/contexts/NAME`, or None.
        query: the parameters.
        body: the body.
    """

    handler: Callable[[_Handlers], Any]
    changes: bool
    names: Mapping[str, str]
    context: str | None
    query: Mapping[str, Sequence[str]]
    body: bytes = b""

    @property
    def needs_cluster_id(self) -> bool:
        """Whether the response has the id of the Kafka cluster."""
        return self.handler is _Handlers.get_cluster_ids

    def plan_records_and_response(self, commands: RegistryCommands, cluster_id: str = "") -> Decision[bytes]:
        """Return the records to write, and the body of the response; it is empty for status 204.

        Raises:
            RegistryError: the request is refused.
        """
        try:
            result = self.handler(_Handlers(self, commands, cluster_id))
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise RegistryError(400, f"the request body is not valid: {error}") from None
        decision = result if isinstance(result, Decision) else Decision((), result)
        value = decision.result
        if not isinstance(value, bytes):
            value = b"" if value is None else msgspec.json.encode(value)
        return Decision(decision.records, value)


def route_request(method: str, path: str, query: str) -> RegistryCall:
    """Return the call for a path and a query that still have their percent signs.

    Raises:
        RegistryError: no route has the path or the method, or a parameter is not supported.
    """
    parts = [unquote(segment) for segment in path.split("/") if segment]
    context = None
    if len(parts) > 2 and parts[0] == "contexts":
        context = _parse_context_name(parts[1]).context_prefix
        parts = parts[2:]
    parameters = parse_qs(query, keep_blank_values=True)
    for pattern, handlers in _ROUTES.items():
        steps = pattern.split("/")[1:] if pattern != "/" else []
        pairs = list(zip(steps, parts, strict=False))
        if len(steps) == len(parts) and all(a == b or a.startswith("{") for a, b in pairs):
            handler = handlers.get("GET" if method == "HEAD" else method)
            if handler is None:
                raise RegistryError(405, "HTTP 405 Method Not Allowed")
            for name in _UNSUPPORTED_PARAMETERS:
                if any(parameters.get(name, ())):
                    raise not_supported_error(f"the parameter {name}")
            names = {step[1:-1]: part for step, part in pairs if step.startswith("{")}
            changes = method in ("PUT", "DELETE") or handler is _Handlers.register_schema
            return RegistryCall(handler, changes, names, context, parameters)
    raise _not_found()


def _not_found() -> RegistryError:
    return RegistryError(404, "HTTP 404 Not Found")


def _parse_context_name(text: str) -> SubjectName:
    """Return the context of `shop`, `.shop` or `:.shop:`."""
    name = text.removeprefix(":").removesuffix(":")
    if ":" in name:
        raise RegistryError(400, "Context name cannot contain a colon")
    return SubjectName(f".{name.removeprefix('.')}", "")


class _Handlers:
    """The handlers of the routes, for one request."""

    def __init__(self, call: RegistryCall, commands: RegistryCommands, cluster_id: str) -> None:
        self._call = call
        self._commands = commands
        self._state = commands.reader.state
        self._cluster_id = cluster_id

    # --- the request -----------------------------------------------------------------------

    def _query_parameter(self, name: str) -> str:
        return self._call.query.get(name, [""])[0]

    def _query_flag(self, name: str) -> bool:
        return self._query_parameter(name).lower() == "true"

    def _paginate[T](self, entries: list[T]) -> list[T]:
        """Return the entries that `offset` and `limit` select."""
        offset, limit = (_parse_integer(self._query_parameter(name) or "0") for name in ("offset", "limit"))
        return entries[max(offset, 0) :][: limit if limit > 0 else None]

    def _decode_body[T](self, body_type: type[T]) -> T:
        if not self._call.body:
            raise RegistryError(422, "the request needs a body")
        return msgspec.json.decode(self._call.body.removeprefix(b"\xef\xbb\xbf"), type=body_type)

    def _qualify_with_context(self, name: str) -> str:
        """Return a name in the context of the path, unless the name has a context."""
        if not name.startswith((":.", EVERY_CONTEXT)):
            name = (self._call.context or "") + name
        return str(SubjectName.parse(name))

    def _requested_subject(self) -> str:
        return self._state.resolve_alias(self._qualify_with_context(self._call.names["subject"]))

    def _subjects_to_search(self, subject: str) -> list[str]:
        """Return the subjects to search: a name without a context can be in any of them."""
        if SubjectName.parse(subject).context_prefix:
            return [subject]
        return [subject, *(f":{context}:{subject}" for context in sorted(self._state.contexts))]

    def _config_or_mode_subject(self) -> str | None:
        """Return the subject or the context of a setting; None for the default context."""
        return self._qualify_with_context(self._call.names.get("subject", "")) or None

    def _requested_version(self) -> int:
        """Return the version in the path; -1 for the latest."""
        text = self._call.names["version"].strip()
        if text.lower() == "latest" or text == "-1":
            return -1
        if not _NUMBER.fullmatch(text) or not 0 < int(text) < 2**31:
            raise RegistryError(
                42202,
                f"The specified version '{text}' is not a valid version id. Allowed values are "
                'between [1, 2^31-1] and the string "latest"',
            )
        return int(text)

    # --- the response ----------------------------------------------------------------------

    def _schema_text(self, schema: StoredSchema) -> str:
        notation = self._query_parameter("format").strip().lower()
        if notation == "logical":
            raise not_supported_error("format=logical")
        return self._commands.reader.text_in_format(schema, notation)

    def _schema_response(self, schema: StoredSchema, *left_out: str) -> dict[str, Any]:
        """Return the fields of a version; those without a value are left out."""
        references = schema.references
        if self._query_parameter("referenceFormat") == "qualified":
            owner = SubjectName.parse(schema.subject)
            references = tuple(
                replace(reference, subject=owner.qualify_referenced_subject(reference.subject))
                for reference in references
            )
        fields = {
            "subject": schema.subject,
            "version": schema.version,
            "id": schema.id,
            "guid": schema.guid,
            "schemaType": schema.schema_type,
            "references": references,
            "metadata": schema.metadata,
            "ruleSet": schema.rule_set,
            "schema": self._schema_text(schema),
            "ts": schema.ts,
            "deleted": schema.deleted,
        }
        return {name: value for name, value in fields.items() if value not in (None, ()) and name not in left_out}

    def _subject_not_found_or_fallback(self, subject: str, fallback_error: RegistryError) -> RegistryError:
        """Return the error for a missing part of a subject, which can be missing itself."""
        known = self._state.list_versions(subject, include_deleted=self._query_flag("deleted"))
        return fallback_error if known else subject_not_found(subject)

    # --- subjects --------------------------------------------------------------------------

    def list_subjects(self) -> object:
        """List subjects; without a prefix or a context, those of all contexts."""
        is_limited = self._call.context is not None or "subjectPrefix" in self._call.query
        prefix = self._qualify_with_context(self._query_parameter("subjectPrefix")) if is_limited else EVERY_CONTEXT
        only = self._query_flag("deletedOnly")
        names = self._state.list_subjects(prefix, include_deleted=only or self._query_flag("deleted"))
        kept = set(self._state.list_subjects(prefix) if only else ())
        return self._paginate([subject for subject in names if subject not in kept])

    def look_up_schema(self) -> object:
        """Find the version that has a schema."""
        subject = self._requested_subject()
        request = self._decode_body(SchemaRequest)
        normalize = self._query_flag("normalize")
        deleted = self._query_flag("deleted")
        for candidate in self._subjects_to_search(subject):
            try:
                schema = self._commands.look_up_schema(candidate, request, normalize=normalize, include_deleted=deleted)
            except RegistryError:
                if candidate == subject:
                    raise
            else:
                if schema is not None:
                    return self._schema_response(schema, "ts", "deleted")
        raise self._subject_not_found_or_fallback(subject, schema_not_found())

    def get_latest_version_with_metadata(self) -> object:
        """Find the latest version that has some properties."""
        subject = self._requested_subject()
        query = self._call.query
        wanted = dict(zip(query.get("key", ()), query.get("value", ()), strict=False))
        for schema in reversed(self._state.list_versions(subject, include_deleted=self._query_flag("deleted"))):
            properties = (schema.metadata or {}).get("properties")
            if properties and wanted.items() <= properties.items():
                return self._schema_response(schema)
        raise self._subject_not_found_or_fallback(subject, schema_not_found())

    def delete_subject(self) -> object:
        """Soft-delete or permanently delete a subject."""
        return self._commands.delete_subject(self._requested_subject(), permanent=self._query_flag("permanent"))

    def list_versions(self) -> object:
        """List the versions of a subject."""
        subject = self._requested_subject()
        only = self._query_flag("deletedOnly")
        negative = self._query_flag("deletedAsNegative")
        schemas = self._state.list_versions(subject, include_deleted=only or negative or self._query_flag("deleted"))
        if not schemas:
            raise subject_not_found(subject)
        numbers = [
            -schema.version if negative and schema.deleted else schema.version
            for schema in schemas
            if schema.deleted or not only
        ]
        return self._paginate(numbers)

    def register_schema(self) -> object:
        """Add a version."""
        subject = self._requested_subject()
        request = self._decode_body(SchemaRequest)
        if not is_valid_subject(subject):
            raise invalid_subject(subject)
        decision = self._commands.register_schema(
            subject, request, normalize=self._query_flag("normalize"), force=self._query_flag("force")
        )
        fields = self._schema_response(decision.result, "subject", "ts", "deleted")
        return Decision(decision.records, fields)

    def get_version(self) -> object:
        """Return a version."""
        return self._schema_response(self._find_requested_version())

    def get_schema_text_by_version(self) -> object:
        """Return the text of a version."""
        return self._schema_text(self._find_requested_version()).encode()

    def _find_requested_version(self, *, include_deleted: bool = False) -> StoredSchema:
        subject = self._requested_subject()
        version = self._requested_version()
        for candidate in self._subjects_to_search(subject):
            schema = self._state.find_version(
                candidate, version, include_deleted=include_deleted or self._query_flag("deleted")
            )
            if schema is not None:
                return schema
        raise self._subject_not_found_or_fallback(subject, version_not_found(version))

    def delete_version(self) -> object:
        """Soft-delete or permanently delete a version."""
        subject = self._requested_subject()
        version = self._requested_version()
        return self._commands.delete_version(subject, version, permanent=self._query_flag("permanent"))

    def list_referencing_ids(self) -> object:
        """List the ids of the schemas that refer to a version."""
        schema = self._find_requested_version(include_deleted=True)
        key = SchemaKey(schema.subject, schema.version)
        users = self._state.schemas_referencing(key, include_deleted=self._query_flag("deleted"))
        return self._paginate(sorted({user.id for user in users}))

    # --- schemas ---------------------------------------------------------------------------

    def list_schemas(self) -> object:
        """List the versions of the subjects with a prefix."""
        prefix = self._qualify_with_context(self._query_parameter("subjectPrefix"))
        deleted = self._query_flag("deleted")
        aliases: dict[str, list[str]] = {}
        for name in self._state.subjects_with_setting("CONFIG") if self._query_flag("aliases") else ():
            if (target := self._state.resolve_alias(name)) != name and has_prefix(name, prefix):
                aliases.setdefault(target, []).append(name)
        schemas: list[StoredSchema] = []
        for subject in sorted({*self._state.list_subjects(prefix, include_deleted=deleted), *aliases}):
            versions = self._state.list_versions(subject, include_deleted=deleted)
            schemas += versions[-1:] if self._query_flag("latestOnly") else versions
        if rule_type := self._query_parameter("ruleType"):
            schemas = [schema for schema in schemas if rule_type in _rule_types(schema)]
        return [
            self._schema_response(schema) | ({"aliases": aliases[schema.subject]} if schema.subject in aliases else {})
            for schema in self._paginate(schemas)
        ]

    def get_schema_by_id(self) -> object:
        """Return the schema with an id."""
        schema = self._versions_with_requested_id()[0]
        fields = self._schema_response(schema, "id")
        if self._query_flag("fetchMaxId"):
            fields["maxId"] = self._state.last_id(SubjectName.parse(schema.subject).context)
        return fields

    def get_schema_text_by_id(self) -> object:
        """Return the text of the schema with an id."""
        return self._schema_text(self._versions_with_requested_id()[0]).encode()

    def list_subjects_by_schema_id(self) -> object:
        """List the subjects that have an id."""
        return self._paginate(
            list(dict.fromkeys(schema.subject for schema in self._visible_versions_with_requested_id()))
        )

    def list_versions_by_schema_id(self) -> object:
        """List the versions that have an id."""
        schemas = self._visible_versions_with_requested_id()
        return self._paginate([{"subject": schema.subject, "version": schema.version} for schema in schemas])

    def _visible_versions_with_requested_id(self) -> list[StoredSchema]:
        return [
            schema for schema in self._versions_with_requested_id() if self._query_flag("deleted") or not schema.deleted
        ]

    def _versions_with_requested_id(self) -> list[StoredSchema]:
        """Return the versions with the id in the path; those of `subject` first."""
        number = _parse_integer(self._call.names["id"])
        subject = self._state.resolve_alias(self._qualify_with_context(self._query_parameter("subject")))
        schemas = self._state.find_by_id(SubjectName.parse(subject).context, number)
        for name in self._subjects_to_search(subject):
            others = self._state.find_by_id(SubjectName.parse(name).context, number)
            if any(schema.subject == name for schema in others):
                subject = name
                schemas = others
                break
        if not schemas:
            raise schema_not_found(number)
        return sorted(schemas, key=lambda schema: (schema.subject != subject, schema.subject, schema.version))

    def get_schema_by_guid(self) -> object:
        """Return the schema with a hash."""
        guid = self._call.names["guid"]
        schemas = self._state.find_by_guid(guid)
        if not schemas:
            raise schema_not_found(guid)
        return self._schema_response(schemas[0], "id", "subject", "version")

    def list_schema_ids_by_guid(self) -> object:
        """List the ids of the schema with a hash."""
        schemas = self._state.find_by_guid(self._call.names["guid"])
        ids = sorted({(SubjectName.parse(schema.subject).context, schema.id) for schema in schemas})
        return [{"context": context, "id": number} for context, number in ids]

    # --- compatibility ---------------------------------------------------------------------

    def check_compatibility(self) -> object:
        """Compare a schema with one version, or with the versions that a registration would."""
        subject = self._requested_subject()
        request = self._decode_body(SchemaRequest)
        earlier = self._state.list_versions(subject)
        if "version" in self._call.names:
            version = self._requested_version()
            earlier = earlier[-1:] if version == -1 else [schema for schema in earlier if schema.version == version]
            if not earlier and version != -1:
                raise version_not_found(version)
        try:
            problems = self._commands.find_incompatibilities(
                subject, request, earlier, normalize=self._query_flag("normalize")
            )
        except RegistryError as error:
            if not self._query_flag("verbose"):
                raise
            problems = [error.message]
        answer: dict[str, object] = {"is_compatible": not problems}
        return {**answer, "messages": problems} if self._query_flag("verbose") else answer

    # --- settings --------------------------------------------------------------------------

    def _validated_config_or_mode_subject(self) -> str | None:
        scope = self._config_or_mode_subject()
        if scope is not None and not is_valid_subject(scope, for_settings=True):
            raise invalid_subject(scope)
        return scope

    def _falls_back_to_global_setting(self) -> bool:
        return self._query_flag("defaultToGlobal") or self._config_or_mode_subject() == f":{GLOBAL_CONTEXT}:"

    def get_config(self) -> object:
        """Return the config of a subject or a context."""
        scope = self._config_or_mode_subject()
        commands = self._commands
        config = (
            commands.effective_config(scope)
            if self._falls_back_to_global_setting()
            else commands.explicit_config(scope)
        )
        if config is None:
            raise RegistryError(40408, f"Subject '{scope}' does not have subject-level compatibility configured")
        return config

    def set_config(self) -> object:
        """Change some settings of a config."""
        given = self._decode_body(dict[str, Any])
        if "compatibility" in given:
            level = given.pop("compatibility")
            given["compatibilityLevel"] = given.get("compatibilityLevel") if level is None else level
        level = given.get("compatibilityLevel")
        if level is not None and str(level).upper() not in LEVELS:
            names = ", ".join(LEVELS).lower()
            raise RegistryError(42203, f"Invalid compatibility level. Valid values are {names}")
        changes = {name: validate_config_value(name, value) for name, value in given.items()}
        for name, value in changes.items():
            if name not in _CONFIGS and value not in (None, _FIXED_CONFIGS.get(name)):
                raise not_supported_error(f"the config {name:.100}={value!s:.100}")
        decision = self._commands.update_config(self._validated_config_or_mode_subject(), changes)
        config = decision.result
        renamed = {name.replace("compatibilityLevel", "compatibility"): config[name] for name in config}
        return Decision(decision.records, renamed)

    def delete_config(self) -> object:
        """Remove a config."""
        scope = self._config_or_mode_subject()
        old = self._commands.explicit_config(scope)
        if old is None:
            raise subject_not_found(str(scope))
        return Decision(self._commands.remove_setting("CONFIG", scope).records, old)

    def get_mode(self) -> object:
        """Return the mode of a subject or a context."""
        scope = self._config_or_mode_subject()
        commands = self._commands
        mode = commands.effective_mode(scope) if self._falls_back_to_global_setting() else commands.explicit_mode(scope)
        if mode is None:
            raise RegistryError(40409, f"Subject '{scope}' does not have subject-level mode configured")
        return {"mode": mode}

    def set_mode(self) -> object:
        """Change a mode."""
        mode = str(self._decode_body(dict[str, Any]).get("mode", "")).upper()
        if mode not in MODES:
            raise RegistryError(42204, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.")
        decision = self._commands.set_mode(
            self._validated_config_or_mode_subject(), mode, force=self._query_flag("force")
        )
        return Decision(decision.records, {"mode": mode})

    def delete_mode(self) -> object:
        """Remove a mode."""
        scope = self._config_or_mode_subject()
        old = self._commands.explicit_mode(scope)
        if old is None:
            raise subject_not_found(str(scope))
        decision = self._commands.remove_setting("MODE", scope, recursive=self._query_flag("recursive"))
        return Decision(decision.records, {"mode": old})

    # --- the registry itself ---------------------------------------------------------------

    def list_contexts(self) -> object:
        """List the contexts."""
        names = [DEFAULT_CONTEXT, *sorted(self._state.contexts)]
        prefix = self._query_parameter("contextPrefix")
        return self._paginate([name for name in names if name.startswith(prefix)])

    def delete_context(self) -> object:
        """Remove an empty context."""
        return self._commands.delete_context(_parse_context_name(self._call.names["context"]).context)

    def get_cluster_ids(self) -> object:
        """Return the ids of the clusters."""
        ids = {"kafka-cluster": self._cluster_id, "schema-registry-cluster": "schema-registry"}
        return {"scope": {"path": [], "clusters": ids}}


def _parse_integer(text: str) -> int:
    if not _NUMBER.fullmatch(text):
        raise _not_found()  # as JAX-RS does for a parameter that it cannot convert
    return int(text)


def _rule_types(schema: StoredSchema) -> list[str | None]:
    lists = (part for part in (schema.rule_set or {}).values() if isinstance(part, list))
    return [rule.get("type") for rules in lists for rule in rules]


_VERSION = "/subjects/{subject}/versions/{version}"
_CONFIG = {"GET": _Handlers.get_config, "PUT": _Handlers.set_config, "DELETE": _Handlers.delete_config}
_MODE = {"GET": _Handlers.get_mode, "PUT": _Handlers.set_mode, "DELETE": _Handlers.delete_mode}
_ROUTES: Mapping[str, Mapping[str, Callable[[_Handlers], Any]]] = {
    "/": {"GET": lambda _: {}, "POST": lambda _: {}},
    "/subjects": {"GET": _Handlers.list_subjects},
    "/subjects/{subject}": {"POST": _Handlers.look_up_schema, "DELETE": _Handlers.delete_subject},
    "/subjects/{subject}/metadata": {"GET": _Handlers.get_latest_version_with_metadata},
    "/subjects/{subject}/versions": {"GET": _Handlers.list_versions, "POST": _Handlers.register_schema},
    _VERSION: {"GET": _Handlers.get_version, "DELETE": _Handlers.delete_version},
    f"{_VERSION}/schema": {"GET": _Handlers.get_schema_text_by_version},
    f"{_VERSION}/referencedby": {"GET": _Handlers.list_referencing_ids},
    "/schemas": {"GET": _Handlers.list_schemas},
    "/schemas/types": {"GET": lambda _: SCHEMA_TYPES},
    "/schemas/ids/{id}": {"GET": _Handlers.get_schema_by_id},
    "/schemas/ids/{id}/schema": {"GET": _Handlers.get_schema_text_by_id},
    "/schemas/ids/{id}/subjects": {"GET": _Handlers.list_subjects_by_schema_id},
    "/schemas/ids/{id}/versions": {"GET": _Handlers.list_versions_by_schema_id},
    "/schemas/guids/{guid}": {"GET": _Handlers.get_schema_by_guid},
    "/schemas/guids/{guid}/ids": {"GET": _Handlers.list_schema_ids_by_guid},
    "/compatibility/subjects/{subject}/versions": {"POST": _Handlers.check_compatibility},
    f"/compatibility{_VERSION}": {"POST": _Handlers.check_compatibility},
    "/config": _CONFIG,
    "/config/{subject}": _CONFIG,
    "/mode": _MODE,
    "/mode/{subject}": _MODE,
    "/contexts": {"GET": _Handlers.list_contexts},
    "/contexts/{context}": {"GET": lambda _: {}, "DELETE": _Handlers.delete_context},
    "/v1/metadata/id": {"GET": _Handlers.get_cluster_ids},
    "/v1/metadata/version": {"GET": lambda _: {"version": RELEASE, "commitId": ""}},
}

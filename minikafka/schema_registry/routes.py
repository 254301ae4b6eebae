"""The routes of the REST API, as functions of a request and the registry's state.

They have the paths, parameters, responses and error codes of Confluent Schema Registry.
Counterparts: io.confluent.kafka.schemaregistry.rest.resources, ContextFilter, AliasFilter.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar
from urllib.parse import parse_qs, unquote

import msgspec
from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.schema_registry.commands import RegistryCommands, SchemaRequest
from minikafka.schema_registry.errors import (
    RegistryError,
    invalid_subject,
    not_supported,
    schema_not_found,
    subject_not_found,
    version_not_found,
)
from minikafka.schema_registry.records import (
    LEVELS,
    MODES,
    SchemaKey,
    StoredSchema,
    checked_setting,
)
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
_FIXED_CONFIGS = {
    "compatibilityPolicy": "STRICT",
    "validateFields": False,
    "validateRules": False,
}

T = TypeVar("T")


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
        return self.handler is _Handlers.scope

    def decide(self, commands: RegistryCommands, cluster_id: str = "") -> Decision[bytes]:
        """Return the records to write, and the body of the response; it is empty for status 204.

        Raises:
            RegistryError: the request is refused.
        """
        try:
            found = self.handler(_Handlers(self, commands, cluster_id))
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise RegistryError(400, f"the request body is not valid: {error}") from None
        decision = found if isinstance(found, Decision) else Decision((), found)
        value = decision.result
        if not isinstance(value, bytes):
            value = b"" if value is None else msgspec.json.encode(value)
        return Decision(decision.records, value)


def route_of(method: str, path: str, query: str) -> RegistryCall:
    """Return the call for a path and a query that still have their percent signs.

    Raises:
        RegistryError: no route has the path or the method, or a parameter is not supported.
    """
    parts = [unquote(each) for each in path.split("/") if each]
    context = None
    if len(parts) > 2 and parts[0] == "contexts":
        context = _context_of(parts[1]).prefix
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
                    raise not_supported(f"the parameter {name}")
            names = {step[1:-1]: part for step, part in pairs if step.startswith("{")}
            changes = method in ("PUT", "DELETE") or handler is _Handlers.register
            return RegistryCall(handler, changes, names, context, parameters)
    raise _not_found()


def _not_found() -> RegistryError:
    return RegistryError(404, "HTTP 404 Not Found")


def _context_of(text: str) -> SubjectName:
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

    def _text(self, name: str) -> str:
        return self._call.query.get(name, [""])[0]

    def _flag(self, name: str) -> bool:
        return self._text(name).lower() == "true"

    def _page(self, found: list[T]) -> list[T]:
        """Return the entries that `offset` and `limit` select."""
        offset, limit = (_integer(self._text(name) or "0") for name in ("offset", "limit"))
        return found[max(offset, 0) :][: limit if limit > 0 else None]

    def _body(self, kind: type[T]) -> T:
        if not self._call.body:
            raise RegistryError(422, "the request needs a body")
        return msgspec.json.decode(self._call.body.removeprefix(b"\xef\xbb\xbf"), type=kind)

    def _qualified(self, name: str) -> str:
        """Return a name in the context of the path, unless the name has a context."""
        if not name.startswith((":.", EVERY_CONTEXT)):
            name = (self._call.context or "") + name
        return str(SubjectName.parse(name))

    def _subject(self) -> str:
        return self._state.aliased(self._qualified(self._call.names["subject"]))

    def _in_any_context(self, subject: str) -> list[str]:
        """Return the subjects to search: a name without a context can be in any of them."""
        if SubjectName.parse(subject).prefix:
            return [subject]
        return [subject, *(f":{each}:{subject}" for each in sorted(self._state.contexts))]

    def _place(self) -> str | None:
        """Return the subject or the context of a setting; None for the default context."""
        return self._qualified(self._call.names.get("subject", "")) or None

    def _version(self) -> int:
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
        notation = self._text("format").strip().lower()
        if notation == "logical":
            raise not_supported("format=logical")
        return self._commands.reader.text_in(schema, notation)

    def _entity(self, schema: StoredSchema, *left_out: str) -> dict[str, Any]:
        """Return the fields of a version; those without a value are left out."""
        references = schema.references
        if self._text("referenceFormat") == "qualified":
            owner = SubjectName.parse(schema.subject)
            references = tuple(
                replace(each, subject=owner.sibling(each.subject)) for each in references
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
        return {
            name: value
            for name, value in fields.items()
            if value not in (None, ()) and name not in left_out
        }

    def _missing(self, subject: str, inner: RegistryError) -> RegistryError:
        """Return the error for a missing part of a subject, which can be missing itself."""
        known = self._state.versions(subject, deleted=self._flag("deleted"))
        return inner if known else subject_not_found(subject)

    # --- subjects --------------------------------------------------------------------------

    def subjects(self) -> object:
        """List subjects; without a prefix or a context, those of all contexts."""
        is_limited = self._call.context is not None or "subjectPrefix" in self._call.query
        prefix = self._qualified(self._text("subjectPrefix")) if is_limited else EVERY_CONTEXT
        only = self._flag("deletedOnly")
        found = self._state.subjects(prefix, deleted=only or self._flag("deleted"))
        kept = set(self._state.subjects(prefix) if only else ())
        return self._page([subject for subject in found if subject not in kept])

    def look_up(self) -> object:
        """Find the version that has a schema."""
        subject = self._subject()
        request = self._body(SchemaRequest)
        normalize = self._flag("normalize")
        deleted = self._flag("deleted")
        for each in self._in_any_context(subject):
            try:
                found = self._commands.look_up(
                    each, request, normalize=normalize, deleted=deleted
                )
            except RegistryError:
                if each == subject:
                    raise
            else:
                if found is not None:
                    return self._entity(found, "ts", "deleted")
        raise self._missing(subject, schema_not_found())

    def latest_with_metadata(self) -> object:
        """Find the latest version that has some properties."""
        subject = self._subject()
        query = self._call.query
        wanted = dict(zip(query.get("key", ()), query.get("value", ()), strict=False))
        for schema in reversed(self._state.versions(subject, deleted=self._flag("deleted"))):
            properties = (schema.metadata or {}).get("properties")
            if properties and wanted.items() <= properties.items():
                return self._entity(schema)
        raise self._missing(subject, schema_not_found())

    def delete_subject(self) -> object:
        """Hide or remove a subject."""
        return self._commands.delete_subject(self._subject(), permanent=self._flag("permanent"))

    def versions(self) -> object:
        """List the versions of a subject."""
        subject = self._subject()
        only = self._flag("deletedOnly")
        negative = self._flag("deletedAsNegative")
        found = self._state.versions(subject, deleted=only or negative or self._flag("deleted"))
        if not found:
            raise subject_not_found(subject)
        numbers = [
            -schema.version if negative and schema.deleted else schema.version
            for schema in found
            if schema.deleted or not only
        ]
        return self._page(numbers)

    def register(self) -> object:
        """Add a version."""
        subject = self._subject()
        request = self._body(SchemaRequest)
        if not is_valid_subject(subject):
            raise invalid_subject(subject)
        decision = self._commands.register(
            subject, request, normalize=self._flag("normalize"), force=self._flag("force")
        )
        fields = self._entity(decision.result, "subject", "ts", "deleted")
        return Decision(decision.records, fields)

    def version(self) -> object:
        """Return a version."""
        return self._entity(self._named_version())

    def version_text(self) -> object:
        """Return the text of a version."""
        return self._schema_text(self._named_version()).encode()

    def _named_version(self, *, deleted: bool = False) -> StoredSchema:
        subject = self._subject()
        version = self._version()
        for each in self._in_any_context(subject):
            found = self._state.version(each, version, deleted=deleted or self._flag("deleted"))
            if found is not None:
                return found
        raise self._missing(subject, version_not_found(version))

    def delete_version(self) -> object:
        """Hide or remove a version."""
        subject = self._subject()
        version = self._version()
        return self._commands.delete_version(
            subject, version, permanent=self._flag("permanent")
        )

    def users(self) -> object:
        """List the ids of the schemas that refer to a version."""
        schema = self._named_version(deleted=True)
        key = SchemaKey(schema.subject, schema.version)
        users = self._state.users_of(key, deleted=self._flag("deleted"))
        return self._page(sorted({user.id for user in users}))

    # --- schemas ---------------------------------------------------------------------------

    def schemas(self) -> object:
        """List the versions of the subjects with a prefix."""
        prefix = self._qualified(self._text("subjectPrefix"))
        deleted = self._flag("deleted")
        aliases: dict[str, list[str]] = {}
        for name in self._state.places_with("CONFIG") if self._flag("aliases") else ():
            if (target := self._state.aliased(name)) != name and has_prefix(name, prefix):
                aliases.setdefault(target, []).append(name)
        found: list[StoredSchema] = []
        for subject in sorted({*self._state.subjects(prefix, deleted=deleted), *aliases}):
            versions = self._state.versions(subject, deleted=deleted)
            found += versions[-1:] if self._flag("latestOnly") else versions
        if rule_type := self._text("ruleType"):
            found = [each for each in found if rule_type in _rule_types(each)]
        return [
            self._entity(each)
            | ({"aliases": aliases[each.subject]} if each.subject in aliases else {})
            for each in self._page(found)
        ]

    def schema(self) -> object:
        """Return the schema with an id."""
        schema = self._with_id()[0]
        fields = self._entity(schema, "id")
        if self._flag("fetchMaxId"):
            fields["maxId"] = self._state.last_id(SubjectName.parse(schema.subject).context)
        return fields

    def schema_text(self) -> object:
        """Return the text of the schema with an id."""
        return self._schema_text(self._with_id()[0]).encode()

    def schema_subjects(self) -> object:
        """List the subjects that have an id."""
        return self._page(list(dict.fromkeys(each.subject for each in self._shown_with_id())))

    def schema_versions(self) -> object:
        """List the versions that have an id."""
        found = self._shown_with_id()
        return self._page(
            [{"subject": each.subject, "version": each.version} for each in found]
        )

    def _shown_with_id(self) -> list[StoredSchema]:
        return [each for each in self._with_id() if self._flag("deleted") or not each.deleted]

    def _with_id(self) -> list[StoredSchema]:
        """Return the versions with the id in the path; those of `subject` first."""
        number = _integer(self._call.names["id"])
        subject = self._state.aliased(self._qualified(self._text("subject")))
        found = self._state.with_id(SubjectName.parse(subject).context, number)
        for name in self._in_any_context(subject):
            others = self._state.with_id(SubjectName.parse(name).context, number)
            if any(each.subject == name for each in others):
                subject = name
                found = others
                break
        if not found:
            raise schema_not_found(number)
        return sorted(
            found, key=lambda each: (each.subject != subject, each.subject, each.version)
        )

    def schema_with_guid(self) -> object:
        """Return the schema with a hash."""
        guid = self._call.names["guid"]
        found = self._state.with_guid(guid)
        if not found:
            raise schema_not_found(guid)
        return self._entity(found[0], "id", "subject", "version")

    def ids_of_guid(self) -> object:
        """List the ids of the schema with a hash."""
        found = self._state.with_guid(self._call.names["guid"])
        ids = sorted({(SubjectName.parse(each.subject).context, each.id) for each in found})
        return [{"context": context, "id": number} for context, number in ids]

    # --- compatibility ---------------------------------------------------------------------

    def check(self) -> object:
        """Compare a schema with one version, or with the versions that a registration would."""
        subject = self._subject()
        request = self._body(SchemaRequest)
        earlier = self._state.versions(subject)
        if "version" in self._call.names:
            version = self._version()
            earlier = (
                earlier[-1:]
                if version == -1
                else [each for each in earlier if each.version == version]
            )
            if not earlier and version != -1:
                raise version_not_found(version)
        try:
            problems = self._commands.problems(
                subject, request, earlier, normalize=self._flag("normalize")
            )
        except RegistryError as error:
            if not self._flag("verbose"):
                raise
            problems = [error.message]
        answer: dict[str, object] = {"is_compatible": not problems}
        return {**answer, "messages": problems} if self._flag("verbose") else answer

    # --- settings --------------------------------------------------------------------------

    def _valid_place(self) -> str | None:
        place = self._place()
        if place is not None and not is_valid_subject(place, for_settings=True):
            raise invalid_subject(place)
        return place

    def _inherits(self) -> bool:
        return self._flag("defaultToGlobal") or self._place() == f":{GLOBAL_CONTEXT}:"

    def config(self) -> object:
        """Return the config of a subject or a context."""
        place = self._place()
        commands = self._commands
        found = commands.config_in_scope(place) if self._inherits() else commands.config(place)
        if found is None:
            raise RegistryError(
                40408, f"Subject '{place}' does not have subject-level compatibility configured"
            )
        return found

    def set_config(self) -> object:
        """Change some settings of a config."""
        given = self._body(dict[str, Any])
        if "compatibility" in given:
            level = given.pop("compatibility")
            given["compatibilityLevel"] = (
                given.get("compatibilityLevel") if level is None else level
            )
        level = given.get("compatibilityLevel")
        if level is not None and str(level).upper() not in LEVELS:
            names = ", ".join(LEVELS).lower()
            raise RegistryError(42203, f"Invalid compatibility level. Valid values are {names}")
        changes = {name: checked_setting(name, value) for name, value in given.items()}
        for name, value in changes.items():
            if name not in _CONFIGS and value not in (None, _FIXED_CONFIGS.get(name)):
                raise not_supported(f"the config {name:.100}={value!s:.100}")
        decision = self._commands.update_config(self._valid_place(), changes)
        found = decision.result
        renamed = {
            name.replace("compatibilityLevel", "compatibility"): found[name] for name in found
        }
        return Decision(decision.records, renamed)

    def delete_config(self) -> object:
        """Remove a config."""
        place = self._place()
        old = self._commands.config(place)
        if old is None:
            raise subject_not_found(str(place))
        return Decision(self._commands.remove_setting("CONFIG", place).records, old)

    def mode(self) -> object:
        """Return the mode of a subject or a context."""
        place = self._place()
        commands = self._commands
        found = commands.mode_in_scope(place) if self._inherits() else commands.mode(place)
        if found is None:
            raise RegistryError(
                40409, f"Subject '{place}' does not have subject-level mode configured"
            )
        return {"mode": found}

    def set_mode(self) -> object:
        """Change a mode."""
        mode = str(self._body(dict[str, Any]).get("mode", "")).upper()
        if mode not in MODES:
            raise RegistryError(
                42204, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD."
            )
        decision = self._commands.set_mode(self._valid_place(), mode, force=self._flag("force"))
        return Decision(decision.records, {"mode": mode})

    def delete_mode(self) -> object:
        """Remove a mode."""
        place = self._place()
        old = self._commands.mode(place)
        if old is None:
            raise subject_not_found(str(place))
        decision = self._commands.remove_setting(
            "MODE", place, recursive=self._flag("recursive")
        )
        return Decision(decision.records, {"mode": old})

    # --- the registry itself ---------------------------------------------------------------

    def contexts(self) -> object:
        """List the contexts."""
        names = [DEFAULT_CONTEXT, *sorted(self._state.contexts)]
        prefix = self._text("contextPrefix")
        return self._page([each for each in names if each.startswith(prefix)])

    def delete_context(self) -> object:
        """Remove an empty context."""
        return self._commands.delete_context(_context_of(self._call.names["context"]).context)

    def scope(self) -> object:
        """Return the ids of the clusters."""
        ids = {"kafka-cluster": self._cluster_id, "schema-registry-cluster": "schema-registry"}
        return {"scope": {"path": [], "clusters": ids}}


def _integer(text: str) -> int:
    if not _NUMBER.fullmatch(text):
        raise _not_found()  # as JAX-RS does for a parameter that it cannot convert
    return int(text)


def _rule_types(schema: StoredSchema) -> list[str | None]:
    lists = (each for each in (schema.rule_set or {}).values() if isinstance(each, list))
    return [rule.get("type") for rules in lists for rule in rules]


_VERSION = "/subjects/{subject}/versions/{version}"
_CONFIG = {
    "GET": _Handlers.config,
    "PUT": _Handlers.set_config,
    "DELETE": _Handlers.delete_config,
}
_MODE = {"GET": _Handlers.mode, "PUT": _Handlers.set_mode, "DELETE": _Handlers.delete_mode}
_ROUTES: Mapping[str, Mapping[str, Callable[[_Handlers], Any]]] = {
    "/": {"GET": lambda _: {}, "POST": lambda _: {}},
    "/subjects": {"GET": _Handlers.subjects},
    "/subjects/{subject}": {"POST": _Handlers.look_up, "DELETE": _Handlers.delete_subject},
    "/subjects/{subject}/metadata": {"GET": _Handlers.latest_with_metadata},
    "/subjects/{subject}/versions": {"GET": _Handlers.versions, "POST": _Handlers.register},
    _VERSION: {"GET": _Handlers.version, "DELETE": _Handlers.delete_version},
    f"{_VERSION}/schema": {"GET": _Handlers.version_text},
    f"{_VERSION}/referencedby": {"GET": _Handlers.users},
    "/schemas": {"GET": _Handlers.schemas},
    "/schemas/types": {"GET": lambda _: SCHEMA_TYPES},
    "/schemas/ids/{id}": {"GET": _Handlers.schema},
    "/schemas/ids/{id}/schema": {"GET": _Handlers.schema_text},
    "/schemas/ids/{id}/subjects": {"GET": _Handlers.schema_subjects},
    "/schemas/ids/{id}/versions": {"GET": _Handlers.schema_versions},
    "/schemas/guids/{guid}": {"GET": _Handlers.schema_with_guid},
    "/schemas/guids/{guid}/ids": {"GET": _Handlers.ids_of_guid},
    "/compatibility/subjects/{subject}/versions": {"POST": _Handlers.check},
    f"/compatibility{_VERSION}": {"POST": _Handlers.check},
    "/config": _CONFIG,
    "/config/{subject}": _CONFIG,
    "/mode": _MODE,
    "/mode/{subject}": _MODE,
    "/contexts": {"GET": _Handlers.contexts},
    "/contexts/{context}": {"GET": lambda _: {}, "DELETE": _Handlers.delete_context},
    "/v1/metadata/id": {"GET": _Handlers.scope},
    "/v1/metadata/version": {"GET": lambda _: {"version": RELEASE, "commitId": ""}},
}

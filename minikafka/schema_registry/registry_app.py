"""The REST API of the registry.

It has the paths, parameters, responses and error codes of Confluent Schema Registry. Not served:
associations, tags, `format=logical`, and the key registry for encrypted fields.
Counterpart: io.confluent.kafka.schemaregistry.rest.resources.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any, TypeVar

import msgspec
from aiohttp import web

from minikafka.base.decisions import Decision
from minikafka.schema_registry.compatibility import LEVELS, incompatibilities
from minikafka.schema_registry.registry_commands import (
    MODES,
    RegistryCommands,
    SchemaRequest,
    requested_schema,
)
from minikafka.schema_registry.registry_errors import (
    RegistryError,
    invalid_schema,
    schema_not_found,
    subject_not_found,
    version_not_found,
)
from minikafka.schema_registry.registry_records import SchemaKey, StoredSchema
from minikafka.schema_registry.registry_state import RegistryState
from minikafka.schema_registry.schema_reading import SCHEMA_TYPES
from minikafka.schema_registry.schema_topic import SchemaTopic
from minikafka.schema_registry.subject_names import (
    DEFAULT_CONTEXT,
    EVERY_CONTEXT,
    SubjectName,
    is_valid_subject,
)

__all__ = ["registry_app"]

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"
BODY_BYTES = 16 << 20
_ACCEPTED = (
    CONTENT_TYPE,
    "application/vnd.schemaregistry+json",
    "application/json",
    "application/octet-stream",
)

T = TypeVar("T")


def registry_app(topic: SchemaTopic) -> web.Application:
    """Return the application that serves a registry."""
    api = _Api(topic)
    app = web.Application(middlewares=[_errors], client_max_size=BODY_BYTES)
    app.add_routes(api.routes())
    return app


@web.middleware
async def _errors(
    request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
) -> web.StreamResponse:
    """Turn every error into a response with `error_code` and `message`."""
    try:
        return await handler(request)
    except RegistryError as error:
        return _response({"error_code": error.code, "message": error.message}, error.status)
    except msgspec.MsgspecError as error:
        message = f"the request body is not valid: {error}"
        return _response({"error_code": 400, "message": message}, 400)
    except web.HTTPException as error:
        if error.status < 400:
            raise
        message = f"HTTP {error.status} {error.reason}"
        return _response({"error_code": error.status, "message": message}, error.status)
    except Exception as error:  # noqa: BLE001 - every request gets a response
        context = {"message": f"{request.method} {request.path} failed", "exception": error}
        asyncio.get_running_loop().call_exception_handler(context)
        message = "this is a bug in minikafka; its stderr has the traceback"
        return _response({"error_code": 500, "message": message}, 500)


def _response(value: object, status: int = 200) -> web.Response:
    return web.Response(
        body=msgspec.json.encode(value), status=status, content_type=CONTENT_TYPE
    )


class _Api:
    """The handlers. Each reads the newest state of the topic first."""

    def __init__(self, topic: SchemaTopic) -> None:
        self._topic = topic
        self._writing = asyncio.Lock()
        self._current = RegistryCommands(topic.state)

    def routes(self) -> Iterable[web.RouteDef]:
        """Return all routes."""
        version = "/subjects/{subject}/versions/{version}"
        compatibility = "/compatibility/subjects/{subject}/versions"
        yield web.get("/", self._empty)
        yield web.get("/subjects", self._subjects)
        yield web.post("/subjects/{subject}", self._look_up)
        yield web.delete("/subjects/{subject}", self._delete_subject)
        yield web.get("/subjects/{subject}/versions", self._versions)
        yield web.post("/subjects/{subject}/versions", self._register)
        yield web.get(version, self._version)
        yield web.delete(version, self._delete_version)
        yield web.get(f"{version}/schema", self._version_text)
        yield web.get(f"{version}/referencedby", self._users)
        yield web.get("/schemas", self._schemas)
        yield web.get("/schemas/types", self._types)
        yield web.get("/schemas/ids/{id}", self._schema)
        yield web.get("/schemas/ids/{id}/schema", self._schema_text)
        yield web.get("/schemas/ids/{id}/subjects", self._schema_subjects)
        yield web.get("/schemas/ids/{id}/versions", self._schema_versions)
        yield web.get("/schemas/guids/{guid}", self._schema_with_guid)
        yield web.get("/schemas/guids/{guid}/ids", self._ids_of_guid)
        yield web.post(compatibility, self._check_all)
        yield web.post(f"{compatibility}/{{version}}", self._check_version)
        yield web.get("/contexts", self._contexts)
        yield web.get("/v1/metadata/id", self._metadata_id)
        yield web.get("/v1/metadata/version", self._metadata_version)
        for kind, read, write, remove in (
            ("config", self._config, self._set_config, self._delete_config),
            ("mode", self._mode, self._set_mode, self._delete_mode),
        ):
            for path in (f"/{kind}", f"/{kind}/{{subject}}"):
                yield web.get(path, read)
                yield web.put(path, write)
                yield web.delete(path, remove)

    # --- state -----------------------------------------------------------------------------

    async def _commands(self) -> RegistryCommands:
        """Return the commands on the newest state."""
        await self._topic.catch_up()
        return self._latest()

    def _latest(self) -> RegistryCommands:
        if self._current.reader.state is not self._topic.state:
            self._current = RegistryCommands(self._topic.state)
        return self._current

    async def _state(self) -> RegistryState:
        await self._topic.catch_up()
        return self._topic.state

    async def _change(self, decide: Callable[[RegistryCommands], Decision[T]]) -> T:
        """Carry out one command after the other."""
        async with self._writing:
            decision = decide(await self._commands())
            if decision.records:
                await self._topic.append(decision.records)
            return decision.result

    # --- subjects --------------------------------------------------------------------------

    async def _empty(self, _: web.Request) -> web.Response:
        return _response({})

    async def _subjects(self, request: web.Request) -> web.Response:
        state = await self._state()
        prefix = request.query.get("subjectPrefix", EVERY_CONTEXT)
        only = _flag(request, "deletedOnly")
        found = state.subjects(prefix, deleted=only or _flag(request, "deleted"))
        if only:
            kept = set(state.subjects(prefix))
            found = [subject for subject in found if subject not in kept]
        return _response(_page(request, found))

    async def _look_up(self, request: web.Request) -> web.Response:
        subject, deleted = _subject_of(request), _flag(request, "deleted")
        wanted = requested_schema(subject, await _body(request, SchemaRequest))
        commands = await self._commands()
        schema, _ = commands.reader.canonical(wanted, normalize=_flag(request, "normalize"))
        found = commands.find_equal(subject, schema, deleted=deleted)
        latest = self._topic.state.version(subject, -1)
        if found is None and latest is not None and schema.metadata is None:
            # As at registration, parts that the request omits come from the latest version.
            filled = msgspec.structs.replace(
                schema, metadata=latest.metadata, rule_set=schema.rule_set or latest.rule_set
            )
            found = commands.find_equal(subject, filled, deleted=deleted)
        if found is None:
            known = self._topic.state.versions(subject, deleted=deleted)
            raise schema_not_found() if known else subject_not_found(subject)
        return _response(_without(_entity(found), "ts", "deleted"))

    async def _delete_subject(self, request: web.Request) -> web.Response:
        subject, permanent = _subject_of(request), _flag(request, "permanent")
        numbers = await self._change(lambda do: do.delete_subject(subject, permanent=permanent))
        return _response(numbers)

    async def _versions(self, request: web.Request) -> web.Response:
        subject, state = _subject_of(request), await self._state()
        only, negative = _flag(request, "deletedOnly"), _flag(request, "deletedAsNegative")
        deleted = only or negative or _flag(request, "deleted")
        found = state.versions(subject, deleted=deleted)
        if not found:
            raise subject_not_found(subject)
        numbers = [
            -schema.version if negative and schema.deleted else schema.version
            for schema in found
            if schema.deleted or not only
        ]
        return _response(_page(request, numbers))

    async def _register(self, request: web.Request) -> web.Response:
        subject = _subject_of(request)
        if not is_valid_subject(subject):
            raise RegistryError(42208, f"The specified subject '{subject}' is not a valid.")
        body = await _body(request, SchemaRequest)
        normalize, force = _flag(request, "normalize"), _flag(request, "force")
        schema = await self._change(
            lambda do: do.register(subject, body, normalize=normalize, force=force)
        )
        return _response(_without(_entity(schema), "subject", "ts", "deleted"))

    async def _version(self, request: web.Request) -> web.Response:
        return _response(_entity(await self._named_version(request)))

    async def _version_text(self, request: web.Request) -> web.Response:
        text = (await self._named_version(request)).schema
        return web.Response(text=text, content_type=CONTENT_TYPE)

    async def _named_version(self, request: web.Request) -> StoredSchema:
        subject, version = _subject_of(request), _version_of(request)
        state, deleted = await self._state(), _flag(request, "deleted")
        found = state.version(subject, version, deleted=deleted)
        if found is None:
            known = state.versions(subject, deleted=deleted)
            raise version_not_found(version) if known else subject_not_found(subject)
        return found

    async def _delete_version(self, request: web.Request) -> web.Response:
        subject, version = _subject_of(request), _version_of(request)
        permanent = _flag(request, "permanent")
        number = await self._change(
            lambda do: do.delete_version(subject, version, permanent=permanent)
        )
        return _response(number)

    async def _users(self, request: web.Request) -> web.Response:
        schema = await self._named_version(request)
        key = SchemaKey(schema.subject, schema.version)
        users = self._topic.state.users_of(key, deleted=_flag(request, "deleted"))
        return _response(_page(request, sorted({user.id for user in users})))

    # --- schemas ---------------------------------------------------------------------------

    async def _schemas(self, request: web.Request) -> web.Response:
        state, deleted = await self._state(), _flag(request, "deleted")
        found: list[StoredSchema] = []
        for subject in state.subjects(request.query.get("subjectPrefix", ""), deleted=deleted):
            versions = state.versions(subject, deleted=deleted)
            found += versions[-1:] if _flag(request, "latestOnly") else versions
        return _response([_entity(schema) for schema in _page(request, found)])

    async def _types(self, _: web.Request) -> web.Response:
        return _response(SCHEMA_TYPES)

    async def _schema(self, request: web.Request) -> web.Response:
        schema = (await self._with_id(request))[0]
        text = schema.schema
        if wanted := request.query.get("format", "").strip().lower():
            text = self._latest().reader.parse(schema).text_in(wanted)
        fields = _without(_entity(schema), "id", "schema")
        if _flag(request, "fetchMaxId"):
            context = SubjectName.parse(schema.subject).context
            fields["maxId"] = self._topic.state.last_id(context)
        return _response({"schema": text, **fields})

    async def _schema_text(self, request: web.Request) -> web.Response:
        text = (await self._with_id(request))[0].schema
        return web.Response(text=text, content_type=CONTENT_TYPE)

    async def _schema_subjects(self, request: web.Request) -> web.Response:
        found = _shown(request, await self._with_id(request))
        return _response(_page(request, list(dict.fromkeys(each.subject for each in found))))

    async def _schema_versions(self, request: web.Request) -> web.Response:
        found = _shown(request, await self._with_id(request))
        pairs = [{"subject": each.subject, "version": each.version} for each in found]
        return _response(_page(request, pairs))

    async def _with_id(self, request: web.Request) -> list[StoredSchema]:
        """Return the versions with the id in the path; those of `subject` first."""
        text = request.match_info["id"]
        if not text.isdecimal():
            raise RegistryError(404, "HTTP 404 Not Found")
        state = await self._state()
        name = SubjectName.parse(request.query.get("subject", ""))
        found = state.with_id(name.context, int(text))
        if name.name and name.context == DEFAULT_CONTEXT:
            # A subject without a context can be in any of them.
            for context in (DEFAULT_CONTEXT, *state.contexts):
                others = state.with_id(context, int(text))
                if any(SubjectName.parse(each.subject).name == name.name for each in others):
                    found = others
                    break
        if not found:
            raise schema_not_found(int(text))
        return sorted(
            found,
            key=lambda each: (
                SubjectName.parse(each.subject).name != name.name,
                each.subject,
                each.version,
            ),
        )

    async def _schema_with_guid(self, request: web.Request) -> web.Response:
        guid = request.match_info["guid"]
        found = (await self._state()).with_guid(guid)
        if not found:
            raise schema_not_found(guid)
        return _response(_without(_entity(found[0]), "id", "subject", "version"))

    async def _ids_of_guid(self, request: web.Request) -> web.Response:
        found = (await self._state()).with_guid(request.match_info["guid"])
        ids = {(SubjectName.parse(each.subject).context, each.id): None for each in found}
        return _response([{"context": context, "id": number} for context, number in ids])

    # --- compatibility ---------------------------------------------------------------------

    async def _check_all(self, request: web.Request) -> web.Response:
        subject, state = _subject_of(request), await self._state()
        return await self._check(request, subject, state.versions(subject))

    async def _check_version(self, request: web.Request) -> web.Response:
        subject, version = _subject_of(request), _version_of(request)
        found = (await self._state()).version(subject, version)
        if found is None and version != -1:
            raise version_not_found(version)
        return await self._check(request, subject, [] if found is None else [found])

    async def _check(
        self, request: web.Request, subject: str, earlier: list[StoredSchema]
    ) -> web.Response:
        body = await _body(request, SchemaRequest)
        verbose, commands = _flag(request, "verbose"), self._latest()
        config = commands.config_in_scope(subject)
        try:
            if not (body.schema or "").strip():
                raise invalid_schema("Empty schema")
            schema, parsed = commands.reader.canonical(requested_schema(subject, body))
            problems = incompatibilities(commands.reader, config, parsed, schema, earlier)
        except RegistryError as error:
            if not verbose:
                raise
            problems = [error.message]
        answer: dict[str, object] = {"is_compatible": not problems}
        return _response({**answer, "messages": problems} if verbose else answer)

    # --- settings --------------------------------------------------------------------------

    async def _config(self, request: web.Request) -> web.Response:
        subject, commands = _place(request), await self._commands()
        in_scope = _flag(request, "defaultToGlobal")
        found = commands.config_in_scope(subject) if in_scope else commands.config(subject)
        if found is None:
            raise RegistryError(
                40408,
                f"Subject '{subject}' does not have subject-level compatibility configured",
            )
        return _response(found)

    async def _set_config(self, request: web.Request) -> web.Response:
        subject = _place(request)
        given = await _body(request, dict[str, Any])
        changes = {"compatibilityLevel" if name == "compatibility" else name: value
                   for name, value in given.items()}  # fmt: skip
        level = changes.get("compatibilityLevel")
        if level is not None:
            changes["compatibilityLevel"] = str(level).upper()
            if changes["compatibilityLevel"] not in LEVELS:
                names = ", ".join(LEVELS).lower()
                raise RegistryError(
                    42203, f"Invalid compatibility level. Valid values are {names}"
                )
        found = await self._change(lambda do: do.update_config(subject, changes))
        return _response({"compatibility" if name == "compatibilityLevel" else name: value
                          for name, value in found.items()})  # fmt: skip

    async def _delete_config(self, request: web.Request) -> web.Response:
        subject = _place(request)
        old = (await self._commands()).config(subject)
        if old is None:
            raise subject_not_found(str(subject))
        await self._change(lambda do: do.remove_setting("CONFIG", subject))
        return _response(old)

    async def _mode(self, request: web.Request) -> web.Response:
        subject, commands = _place(request), await self._commands()
        in_scope = _flag(request, "defaultToGlobal")
        found = commands.mode_in_scope(subject) if in_scope else commands.mode(subject)
        if found is None:
            raise RegistryError(
                40409, f"Subject '{subject}' does not have subject-level mode configured"
            )
        return _response({"mode": found})

    async def _set_mode(self, request: web.Request) -> web.Response:
        subject, force = _place(request), _flag(request, "force")
        mode = str((await _body(request, dict[str, Any])).get("mode", "")).upper()
        if mode not in MODES:
            raise RegistryError(
                42204, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD."
            )
        return _response(
            {"mode": await self._change(lambda do: do.set_mode(subject, mode, force=force))}
        )

    async def _delete_mode(self, request: web.Request) -> web.Response:
        subject = _place(request)
        old = (await self._commands()).mode(subject)
        if old is None:
            raise subject_not_found(str(subject))
        await self._change(lambda do: do.remove_setting("MODE", subject))
        return _response({"mode": old})

    # --- the registry itself ---------------------------------------------------------------

    async def _contexts(self, request: web.Request) -> web.Response:
        state = await self._state()
        return _response(_page(request, [DEFAULT_CONTEXT, *sorted(state.contexts)]))

    async def _metadata_id(self, _: web.Request) -> web.Response:
        cluster = await self._topic.cluster_id()
        scope = {"kafka-cluster": cluster, "schema-registry-cluster": "schema-registry"}
        return _response({"scope": {"path": [], "clusters": scope}})

    async def _metadata_version(self, _: web.Request) -> web.Response:
        return _response({"version": "8.1.0", "commitId": ""})


# --- requests and responses ------------------------------------------------------------------


async def _body(request: web.Request, kind: type[T]) -> T:
    """Return the body.

    As in Confluent's registry, a content type that forms and plain requests of web pages have is
    refused.
    """
    if request.content_type not in _ACCEPTED:
        raise RegistryError(
            415,
            f"HTTP 415 Unsupported Media Type: send {CONTENT_TYPE}, not {request.content_type}",
        )
    data = await request.read()
    if not data:
        raise RegistryError(422, "the request needs a body")
    return msgspec.json.decode(data.removeprefix(b"\xef\xbb\xbf"), type=kind)


def _subject_of(request: web.Request) -> str:
    return str(SubjectName.parse(request.match_info["subject"]))


def _place(request: web.Request) -> str | None:
    """Return the subject of a setting; None for the default context."""
    return _subject_of(request) or None if "subject" in request.match_info else None


def _version_of(request: web.Request) -> int:
    """Return the version in the path; -1 for the latest."""
    text = request.match_info["version"].strip()
    if text.lower() == "latest" or text == "-1":
        return -1
    if not text.isdecimal() or not 0 < int(text) < 2**31:
        raise RegistryError(
            42202,
            f"The specified version '{text}' is not a valid version id. Allowed values are "
            'between [1, 2^31-1] and the string "latest"',
        )
    return int(text)


def _flag(request: web.Request, name: str) -> bool:
    return request.query.get(name, "").lower() == "true"


def _page(request: web.Request, found: list[T]) -> list[T]:
    """Return the entries that `offset` and `limit` select."""
    offset, limit = (_number(request, name) for name in ("offset", "limit"))
    return found[max(offset, 0) :][: limit if limit > 0 else None]


def _number(request: web.Request, name: str) -> int:
    try:
        return int(request.query.get(name, "0"))
    except ValueError:
        raise RegistryError(404, "HTTP 404 Not Found") from None


def _shown(request: web.Request, found: list[StoredSchema]) -> list[StoredSchema]:
    """Leave out deleted versions, unless the request wants them."""
    return [each for each in found if _flag(request, "deleted") or not each.deleted]


def _entity(schema: StoredSchema) -> dict[str, Any]:
    """Return the fields of a version; those without a value are left out."""
    fields = {
        "subject": schema.subject,
        "version": schema.version,
        "id": schema.id,
        "guid": schema.guid,
        "schemaType": schema.schema_type,
        "references": schema.references,
        "metadata": schema.metadata,
        "ruleSet": schema.rule_set,
        "schema": schema.schema,
        "ts": schema.ts,
        "deleted": schema.deleted,
    }
    return {name: value for name, value in fields.items() if value not in (None, ())}


def _without(fields: Mapping[str, Any], *names: str) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if name not in names}

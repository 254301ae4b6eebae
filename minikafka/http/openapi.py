"""Makes the OpenAPI 3.1 document from the routes; msgspec writes the schemas of their types. Pure."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

import msgspec

from minikafka.http.media import CONTENT_TYPES
from minikafka.http.route import Route
from minikafka.http.struct_parts import Blob
from minikafka.http.structs import ErrorBody
from minikafka.version import __version__

_EVERY_ROUTE = (400, 401, 403, 406, 503)
_ERRORS = {
    400: "The request is invalid, or Kafka rejected it as invalid.",
    401: "The token is missing or wrong.",
    403: "The Host or Origin header does not belong to this server.",
    404: "The topic, partition or broker does not exist.",
    406: "The Accept header allows neither JSON nor MessagePack.",
    408: "The request body took too long.",
    409: "The current state does not allow this, for example the topic already exists.",
    413: "The request body or a record is too large.",
    415: "The Content-Type is neither JSON nor MessagePack.",
    503: "Temporarily unavailable; retry as Kafka's clients do.",
    504: "The cluster did not answer in time; the request may still take effect.",
}
_WITH_BODY = (408, 413, 415)

_REFERENCE = "#/components/schemas/{name}"
_BYTES = {
    "description": "Bytes. In JSON they are a string if they are UTF-8, otherwise base64.",
    "anyOf": [
        {"type": "string"},
        {
            "type": "object",
            "properties": {"base64": {"type": "string", "contentEncoding": "base64"}},
            "required": ["base64"],
            "additionalProperties": False,
        },
    ],
}


def describe_api(routes: Sequence[Route]) -> dict[str, Any]:
    """Return the OpenAPI document of these routes."""
    bodies = (kind for route in routes for kind in (route.answer, route.body) if kind)
    kinds = list(dict.fromkeys((ErrorBody, *bodies)))
    references, components = msgspec.json.schema_components(
        kinds, schema_hook=_json_schema_hook_for_bytes, ref_template=_REFERENCE
    )
    schemas = dict(zip(kinds, references, strict=True))
    paths: dict[str, dict[str, Any]] = {}
    for route in routes:
        paths.setdefault(route.path, {})[route.method.lower()] = _describe_operation(route, schemas)
    document = {
        "openapi": "3.1.0",
        "info": {
            "title": "minikafka",
            "version": __version__,
            "description": "Inspect a Kafka cluster, produce and fetch records, inject faults.",
        },
        "paths": paths,
        "components": {
            "schemas": {**components, "Bytes": _BYTES},
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
        "security": [{}, {"token": []}],
    }
    text = json.dumps(document)
    for name in components:  # the suffix only separates the classes from others in Python
        for before in '"/':
            text = text.replace(f'{before}{name}"', f'{before}{name.removesuffix("Body")}"')
    described: dict[str, Any] = json.loads(text)
    return described


def _json_schema_hook_for_bytes(value_type: type) -> dict[str, Any]:
    if value_type is not Blob:
        raise NotImplementedError
    return {"$ref": _REFERENCE.format(name="Bytes")}


def possible_statuses(route: Route) -> list[int]:
    """Return every status that the route can return, in ascending order."""
    late = () if route.seconds is None else (504,)
    body = () if route.body is None else _WITH_BODY
    errors = (*_EVERY_ROUTE, *route.errors, *late, *body)
    return sorted({route.status, *errors})


def _describe_operation(route: Route, schemas: Mapping[Any, Any]) -> dict[str, Any]:
    operation: dict[str, Any] = {
        "operationId": route.name,
        "summary": route.about,
        "parameters": [
            *(_describe_parameter(name, kind, "path") for name, kind in route.path_parameters.items()),
            *(
                _describe_parameter(name, field.type, "query", field.default)
                for name, field in route.parameters.items()
            ),
        ],
        "responses": {str(code): _describe_response(route, code, schemas) for code in possible_statuses(route)},
    }
    if route.body is not None:
        content = _describe_content(schemas[route.body])
        operation["requestBody"] = {"required": True, "content": content}
    return operation


def _describe_response(route: Route, status: int, schemas: Mapping[Any, Any]) -> dict[str, Any]:
    if status != route.status:
        return {"description": _ERRORS[status], "content": _describe_content(schemas[ErrorBody])}
    if route.kind == "text":
        return {"description": route.about, "content": {"text/plain": {}}}
    if route.kind == "events":
        return {"description": route.about, "content": {"text/event-stream": {}}}
    schema = {"type": "object"} if route.answer is None else schemas[route.answer]
    return {"description": route.about, "content": _describe_content(schema)}


def _describe_content(schema: dict[str, Any]) -> dict[str, Any]:
    return {name: {"schema": schema} for name in CONTENT_TYPES.values()}


def _describe_parameter(
    name: str, value_type: Any, location: str, default: object = msgspec.NODEFAULT
) -> dict[str, Any]:
    schema = msgspec.json.schema(value_type)
    shown = {"name": name, "in": location, "required": default is msgspec.NODEFAULT}
    if "description" in schema:
        shown["description"] = schema.pop("description")
    if default is None:
        schema = schema["anyOf"][0]  # a URL has no null: the parameter is left out
    elif default is not msgspec.NODEFAULT:
        schema["default"] = default
    return {**shown, "schema": schema}

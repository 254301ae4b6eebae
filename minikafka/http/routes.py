"""`Route`: the definition of one route, and the search for the route of a request.

Routing, validation and the OpenAPI document all use the same definition.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, TypeAlias
from urllib.parse import unquote

from minikafka.broker.net.http.errors import NOT_FOUND, HttpError, bad_request
from minikafka.core.base.errors import ErrorCode
from minikafka.http.fields import Field, Property, Struct, Text, Whole

__all__ = ["Kind", "Route", "find_route", "read_parameters"]

Kind: TypeAlias = Literal["data", "text", "events"]

READ_SECONDS = 30.0
"""Time limit of a handler that does not wait for anything by itself."""

PATH_PARAMETERS: Mapping[str, Property] = {
    # 600 characters fit into a request line even if all are percent-encoded.
    "topic": Property(Text(most=600, least=1), "Name of the topic.", required=True),
    "partition": Property(Whole(0, 2**31 - 1), "Number of the partition.", required=True),
    "broker": Property(Whole(0, 2**31 - 1), "Id of the broker.", required=True),
    "id": Property(Whole(1, 2**31 - 1), "Id of the snapshot.", required=True),
    "fault": Property(Whole(1, 2**31 - 1), "Id of the fault.", required=True),
}


@dataclass(frozen=True)
class Route:
    """One method on one path.

    Args:
        path: the path, with names of PATH_PARAMETERS in braces.
        name: name of the operation; generated clients use it.
        about: summary for the OpenAPI document.
        handler: takes a `Call` and returns the value of the response.
        answer: type of a successful response; None if it is neither JSON nor MessagePack.
        parameters: parameters of the query.
        errors: error statuses besides those that every route has.
        seconds: time limit of the handler; None if the handler has its own.
    """

    method: str
    path: str
    name: str
    about: str
    handler: Callable[[Any], Awaitable[Any]]
    answer: Field | None = None
    status: int = 200
    kind: Kind = "data"
    parameters: Mapping[str, Property] = field(default_factory=dict)
    body: Struct | None = None
    errors: tuple[int, ...] = ()
    seconds: float | None = READ_SECONDS

    @property
    def segments(self) -> list[str]:
        """The parts of the path between slashes."""
        return self.path.split("/")

    @property
    def path_parameters(self) -> dict[str, Property]:
        """The parameters in the path, in their order."""
        names = [part[1:-1] for part in self.segments if part.startswith("{")]
        return {name: PATH_PARAMETERS[name] for name in names}

    def match(self, segments: Sequence[str]) -> dict[str, str] | None:
        """Return the path parameters as text, or None if the path does not match."""
        if len(segments) != len(self.segments):
            return None
        found = {}
        for ours, given in zip(self.segments, segments, strict=True):
            if ours.startswith("{"):
                found[ours[1:-1]] = given
            elif ours != given:
                return None
        return found


def find_route(
    routes: Sequence[Route], method: str, raw_path: str
) -> tuple[Route, dict[str, str]]:
    """Return the route of a request, and its path parameters as text.

    Args:
        raw_path: the path as sent, still percent-encoded.

    Raises:
        HttpError: 404 or 405; 400 if the path is not UTF-8.
    """
    try:
        segments = [unquote(part, errors="strict") for part in raw_path.split("/")]
    except UnicodeDecodeError:
        raise bad_request("the path is not valid UTF-8") from None
    allowed = []
    for route in routes:
        texts = route.match(segments)
        if texts is not None:
            if route.method == method:
                return route, texts
            allowed.append(route.method)
    if allowed:
        methods = ", ".join(allowed)
        message = f"this path supports {methods}, not {method!a}"
        raise HttpError(405, ErrorCode.INVALID_REQUEST, message, {"Allow": methods})
    message = "there is no such path; GET /v1/openapi.json lists all paths"
    raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)


def read_parameters(
    route: Route, texts: Mapping[str, str], query: Sequence[tuple[str, str]]
) -> dict[str, Any]:
    """Return the values of all path and query parameters, by name.

    Raises:
        HttpError: 400, a parameter is invalid, missing, unknown or repeated.
    """
    given = {
        name: member.read_text(texts[name], name)
        for name, member in route.path_parameters.items()
    }
    for name, text in query:
        member = route.parameters.get(name)
        if member is None or name in given:
            problem = "unknown" if member is None else "repeated"
            known = ", ".join(route.parameters) or "none"
            message = f"the query parameter {name!a} is {problem}; known are: {known}"
            raise bad_request(message)
        given[name] = member.read_text(text, name)
    for name, member in route.parameters.items():
        if name not in given:
            if member.required:
                raise bad_request(f"the query parameter {name} is missing")
            given[name] = member.default
    return given

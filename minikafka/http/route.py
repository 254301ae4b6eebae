"""`Route`: the definition of one route; `ApiRequest`: the checked request that its handler gets.

Routing, validation and the OpenAPI document all use the same definition.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Annotated, Any, Literal
from urllib.parse import unquote

from msgspec import Meta
from msgspec.structs import FieldInfo, fields

from minikafka.broker.net.http.errors import NOT_FOUND, HttpError, bad_request
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.exposed_methods import cli_command_for_method
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.replica_logs import ReplicaLogs
from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
from minikafka.core.base.errors import ErrorCode
from minikafka.http.feed import EventFeed
from minikafka.http.fields import parse_url_parameter
from minikafka.http.lag_history import LagHistory
from minikafka.http.struct_parts import Fields, Id, Positive, openapi_description
lazy from minikafka.cluster.tracing.search import Progress
lazy from minikafka.http.record_schemas import RecordSchemas

type Kind = Literal["data", "text", "events"]

READ_SECONDS = 30.0
"""Time limit of a handler that does not wait for anything by itself."""

PATH_PARAMETERS: Mapping[str, Any] = {
    # 600 characters fit into a request line even if all are percent-encoded.
    "topic": Annotated[str, Meta(min_length=1, max_length=600), openapi_description("Name of the topic.")],
    "partition": Annotated[Id, openapi_description("Number of the partition.")],
    "broker": Annotated[Id, openapi_description("Id of the broker.")],
    "id": Annotated[Positive, openapi_description("Id of the snapshot.")],
    "fault": Annotated[Positive, openapi_description("Id of the fault.")],
}


@dataclass(frozen=True)
class Route:
    """One method on one path.

    Args:
        path: the path, with names of PATH_PARAMETERS in braces.
        name: name of the operation; generated clients use it.
        about: summary for the OpenAPI document.
        handler: takes a `ApiRequest` and returns the value of the response.
        answer: type of a successful response; None if it has no fixed type.
        query: has a field for each parameter of the query.
        body: type of the body of a request; None if the route has no body.
        errors: error statuses besides those that every route has.
        seconds: time limit of the handler; None if the handler has its own.
    """

    method: str
    path: str
    name: str
    about: str
    handler: Callable[[ApiRequest], Awaitable[Any]]
    answer: Any = None
    status: int = 200
    kind: Kind = "data"
    query: type[Fields] = Fields
    body: Any = None
    errors: tuple[int, ...] = ()
    seconds: float | None = READ_SECONDS

    @property
    def segments(self) -> list[str]:
        """The parts of the path between slashes."""
        return self.path.split("/")

    @cached_property
    def parameters(self) -> dict[str, FieldInfo]:
        """The parameters of the query, by name."""
        return {parameter.name: parameter for parameter in fields(self.query)}

    @property
    def path_parameters(self) -> dict[str, Any]:
        """The types of the parameters in the path, in their order."""
        names = [part[1:-1] for part in self.segments if part.startswith("{")]
        return {name: PATH_PARAMETERS[name] for name in names}

    def match(self, segments: Sequence[str]) -> dict[str, str] | None:
        """Return the path parameters as text, or None if the path does not match."""
        if len(segments) != len(self.segments):
            return None
        parameters = {}
        for ours, given in zip(self.segments, segments, strict=True):
            if ours.startswith("{"):
                parameters[ours[1:-1]] = given
            elif ours != given:
                return None
        return parameters


def find_route(routes: Sequence[Route], method: str, raw_path: str) -> tuple[Route, dict[str, str]]:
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
    if segments[1:-1] == ["v1", "waits"]:
        segments[-1] = cli_command_for_method(segments[-1])  # the name of the method works, too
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


def read_parameters(route: Route, texts: Mapping[str, str], query: Sequence[tuple[str, str]]) -> dict[str, Any]:
    """Return the values of all path and query parameters, by name.

    Raises:
        HttpError: 400, a parameter is invalid, missing, unknown or repeated.
    """
    given = {name: parse_url_parameter(texts[name], kind, name) for name, kind in route.path_parameters.items()}
    for name, text in query:
        member = route.parameters.get(name)
        if member is None or name in given:
            problem = "unknown" if member is None else "repeated"
            known = ", ".join(route.parameters) or "none"
            message = f"the query parameter {name!a} is {problem}; known are: {known}"
            raise bad_request(message)
        given[name] = parse_url_parameter(text, member.type, name)
    for name, member in route.parameters.items():
        if name not in given:
            if member.required:
                raise bad_request(f"the query parameter {name} is missing")
            given[name] = member.default
    return given


@dataclass
class ServerState:
    """State that the handlers of one server share.

    Args:
        routes: all routes, for the OpenAPI document.
        broker_lock: serializes changes of brokers: two concurrent starts of one broker would
            both find it down.
        answered: number of responses, by route and status.
        snapshots: the snapshots by id, beginning with the one that was used least recently.
        snapshot_count: number of snapshots so far, and the id of the last one.
        traces: the running ones, by their text and topic.
    """

    cluster: AsyncCluster
    feed: EventFeed
    routes: Sequence[Route] = ()
    broker_lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    answered: dict[tuple[str, int], int] = field(default_factory=dict)
    snapshots: dict[int, ClusterSnapshot] = field(default_factory=dict)
    snapshot_count: int = 0
    traces: dict[tuple[bytes, str | None], Progress] = field(default_factory=dict)
    lag: LagHistory = field(default_factory=LagHistory)

    @cached_property
    def replica_logs(self) -> ReplicaLogs:
        """The logs of all replicas, with those that were read from disks."""
        return ReplicaLogs(brokers_of(self.cluster))

    @cached_property
    def schemas(self) -> RecordSchemas:
        """The schemas of the registry. Its modules are loaded at the first use."""
        return RecordSchemas(self.cluster)


@dataclass(frozen=True)
class ApiRequest:
    """One request whose parameters and body are valid.

    Args:
        given: parameters of path and query, by name.
        body: an instance of the route's type of body; None if the route has no body.
    """

    server: ServerState
    given: Mapping[str, Any]
    body: Any

    @property
    def cluster(self) -> AsyncCluster:
        """The cluster behind the API."""
        return self.server.cluster

"""The routes for waits, and for the faults that a cluster on real sockets supports.

Changes of brokers run one after the other. They have no time limit and continue if the client
disconnects, because an interrupted start would leave a broker half started.
"""

import dataclasses
from collections.abc import Iterator, Mapping
from contextlib import AbstractAsyncContextManager, nullcontext
from functools import partial
from inspect import isawaitable
from typing import Annotated, Any, Literal, get_args, get_origin

import msgspec
from msgspec import Meta, structs

from minikafka.broker.net.connection_log import ConnectionRecord
from minikafka.broker.net.http.errors import bad_request, unknown_broker_error
from minikafka.cluster.exposed_methods import (
    CLUSTER_CALLS,
    WAIT_CALLS,
    AddBroker,
    MethodCall,
    WaitCall,
    WaitForRecords,
    cli_command_for_method,
)
from minikafka.cluster.internals import brokers_of, waits_of
from minikafka.faults import (
    BrokerFault,
    Crash,
    ElectLeader,
    Endpoint,
    Fault,
    LeaderFault,
    LinkFault,
    RegistryFault,
    ReplaceDisk,
    Restart,
    Resume,
    RotateCertificate,
    StartSchemaRegistry,
    StopSchemaRegistry,
    cluster_faults,
)
from minikafka.http.route import ApiRequest, Route
from minikafka.http.routes.actions import translate_cluster_errors
from minikafka.http.routes.views import BrokerBody, get_broker
from minikafka.http.struct_parts import BROKERS_MAX, Fields, Id, openapi_description
from minikafka.http.structs import DoneBody

_STATES: Mapping[type[Fault], tuple[str, ...]] = {
    Crash: ("up", "paused"),
    Resume: ("paused",),
    Restart: ("down",),
    ReplaceDisk: ("down",),
}
"""All other faults need a broker that is up."""
_SERIAL = (BrokerFault, MethodCall, StopSchemaRegistry, StartSchemaRegistry)
"""Changes that run one after the other. They may wait for a `resume` or for a link."""
_Name = Annotated[str, Meta(min_length=1, max_length=1_000)]
_Amount = Annotated[float, Meta(ge=0, le=2**31 - 1)]
_CONFIGS: Any = dict[str, Any] | None
"""In a query, this is the text of a JSON object."""
_BOUNDED: Mapping[Any, Any] = {
    tuple[Endpoint, ...]: Annotated[list[Id | _Name], Meta(min_length=1, max_length=BROKERS_MAX)],
    str: _Name,
    str | None: _Name | None,
    list[str] | None: Annotated[list[_Name], Meta(min_length=1, max_length=1_000)] | None,
    int: Id,
    float: _Amount,
    int | None: Id | None,
    float | None: _Amount | None,
    float | tuple[float, float] | None: _Amount | None,
    str | float | None: _Name | None,
    _CONFIGS: Annotated[str, Meta(max_length=4_000)] | None,
}
"""The types of fields in a request, which have limits, by their types in a fault."""


async def list_injectable_broker_faults(call: ApiRequest) -> dict[str, Any]:
    """Return each fault that every broker can have, and each of its modes."""
    # Most clusters have no TLS, and a new certificate without options breaks nothing.
    kinds = (k for k in cluster_faults() if issubclass(k, BrokerFault) and k is not RotateCertificate)
    return {"faults": [*_web_console_actions_for_fault(kind) for kind in kinds]}


def _web_console_actions_for_fault(fault_class: type[Fault]) -> Iterator[dict[str, Any]]:
    label = fault_class.name.replace("_", " ").capitalize()
    route = fault_class.name.replace("_", "-")
    common = {"states": _STATES.get(fault_class, ("up",)), "erases": fault_class is ReplaceDisk}
    yield {"label": label, "route": route, "summary": fault_class.summary(), **common}
    for field, text in fault_class.arguments():
        for mode in get_args(field.type) if get_origin(field.type) is Literal else ():
            if mode != field.default:
                path = f"{route}?{field.name}={mode}"
                yield {"label": f"{label}: {mode}", "route": path, "summary": text, **common}


def _build_fault_route(fault_class: type[Fault]) -> Route:
    """Return the route of a fault: a broker's has a query, and any other has a body."""
    path = cli_command_for_method(fault_class.name)
    handler = partial(_handle_fault_request, fault_class)
    fields = _build_request_struct(fault_class)
    if issubclass(fault_class, BrokerFault):
        return _build_broker_route(path, fault_class.summary(), handler, fields or Fields)
    return Route(
        "POST",
        f"{fault_class.path}/{path}",
        f"{fault_class.name}_network" if issubclass(fault_class, LinkFault) else fault_class.name,
        fault_class.summary(),
        handler,
        BrokerBody if fault_class in (AddBroker, ElectLeader) else DoneBody,
        body=fields,
        errors=(404, 409, 504)
        if issubclass(fault_class, LeaderFault | MethodCall)
        else (409,)
        if issubclass(fault_class, RegistryFault)
        else (404,)
        if fields
        else (),
        seconds=None,
    )


def _build_broker_route(path: str, summary: str, handler: Any, query: Any = Fields) -> Route:
    return Route(
        "POST",
        f"/v1/brokers/{{broker}}/{path}",
        f"{path.replace('-', '_')}_broker",
        summary,
        handler,
        BrokerBody,
        query=query,
        errors=(404, 409),
        seconds=None,
    )


def _build_request_struct(fault_class: type[Fault]) -> Any:
    """Return the struct with the fields that are not in the path; None if there are none."""
    fields = [
        (
            field.name,
            Annotated[
                _BOUNDED.get(field.type, field.type),
                openapi_description(f"{text} A JSON object." if field.type == _CONFIGS else text),
            ],
            field.default,
        )
        for field, text in fault_class.arguments()
        if not (field.name == "broker" and issubclass(fault_class, BrokerFault))
    ]
    namespace = {"__doc__": fault_class.summary()}
    return (
        msgspec.defstruct(f"{fault_class.__name__}Body", fields, bases=(Fields,), namespace=namespace)
        if fields
        else None
    )


async def _handle_fault_request(fault_class: type[Fault], call: ApiRequest) -> BrokerBody | DoneBody:
    """Cause a fault; return the state of its broker, if it has one."""
    body = {} if call.body is None else structs.asdict(call.body)
    values = {**call.given, **body}
    if values.get("config") is not None:
        values["config"] = _parse_configs(values["config"])
    try:
        fault = msgspec.convert(values, fault_class)
    except msgspec.ValidationError as error:
        raise bad_request(str(error)) from None
    for endpoint in fault.endpoints:
        if isinstance(endpoint, int) and endpoint not in brokers_of(call.cluster).node_ids:
            raise unknown_broker_error(endpoint, call.cluster.brokers)
    is_serial = isinstance(fault, _SERIAL) and not isinstance(fault, Resume | WaitCall)
    lock: AbstractAsyncContextManager[None] = call.server.broker_lock if is_serial else nullcontext()
    async with lock:
        with translate_cluster_errors(call, is_wait=isinstance(fault, WaitCall)):
            result = _apply_fault(fault, call)
            result = await result if isawaitable(result) else result
    if isinstance(fault, AddBroker | ElectLeader):
        return await get_broker(dataclasses.replace(call, given={"broker": result}))
    return await get_broker(call) if isinstance(fault, BrokerFault) else DoneBody()


def _apply_fault(fault: Fault, call: ApiRequest) -> Any:
    if isinstance(fault, WaitForRecords):  # the response does not include the records
        return waits_of(call.cluster).wait_for_record_count(*structs.astuple(fault))
    return fault.apply(call.cluster)


def _parse_configs(text: str) -> dict[str, Any]:
    try:
        return msgspec.json.decode(text, type=dict[str, str | int | float | bool])
    except msgspec.DecodeError:
        example = '{"num.partitions": 3}'
        raise bad_request(f"config must be a JSON object such as {example}") from None


class LoadBalancerBody(Fields):
    """An address that leads to any running broker."""

    bootstrap_servers: Annotated[str, openapi_description("Address for Kafka clients.")]


async def _open_load_balancer(call: ApiRequest) -> dict[str, Any]:
    return {"bootstrap_servers": call.cluster.load_balancer}


class ConnectionsQuery(Fields):
    """Selects connections."""

    client_id: Annotated[_Name | None, openapi_description("The client's client.id.")] = None
    broker: Annotated[Id | None, openapi_description("Id of the broker.")] = None
    limit: Annotated[int, Meta(ge=1, le=10_000), openapi_description("Return only the newest ones.")] = 100


class ConnectionsBody(Fields):
    """Connections of clients, oldest first."""

    connections: list[ConnectionRecord]


async def _list_connections(call: ApiRequest) -> dict[str, Any]:
    client_id = call.given["client_id"]
    broker = call.given["broker"]
    connections = [
        structs.asdict(connection)
        for connection in call.cluster.connections
        if client_id in (None, connection.client_id) and broker in (None, connection.broker)
    ]
    return {"connections": connections[-call.given["limit"] :]}


FAULT_ROUTES = (
    Route(
        "GET",
        "/v1/connections",
        "connections",
        "List the open and closed connections of clients, with the reason of each close.",
        _list_connections,
        ConnectionsBody,
        query=ConnectionsQuery,
    ),
    *map(_build_fault_route, (*cluster_faults(), *CLUSTER_CALLS, *WAIT_CALLS)),
    Route(
        "POST",
        "/v1/cluster/load-balancer",
        "open_load_balancer",
        "Open one address that leads to any running broker; further calls return the same.",
        _open_load_balancer,
        LoadBalancerBody,
    ),
    _build_broker_route(
        "kill", "An alias of crash.", partial(_handle_fault_request, Crash), _build_request_struct(Crash)
    ),
)

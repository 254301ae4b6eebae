"""Handlers that manage request faults and list the requests of clients."""

import dataclasses
from collections.abc import Sequence
from typing import Annotated, Any

from msgspec import Meta, defstruct
from msgspec.structs import asdict

from minikafka.faults.requests import ACTIONS, RuleOption, Unit, require_one_action, rule_options
from minikafka.http.struct_parts import Count, Fields, Text, openapi_description
lazy from minikafka.broker.net.http.errors import CONFLICT, NOT_FOUND, HttpError, unknown_broker_error
lazy from minikafka.broker.requests.fault_rule import FaultRule
lazy from minikafka.broker.requests.fault_rules import ActiveFault
lazy from minikafka.broker.requests.protocol_names import parse_api_key
lazy from minikafka.broker.requests.request_log import Exchange, RecordedRequest
lazy from minikafka.cluster.internals import brokers_of
lazy from minikafka.core.base.errors import ErrorCode
lazy from minikafka.http.route import ApiRequest
lazy from minikafka.http.routes.actions import translate_cluster_errors
lazy from minikafka.http.rule_words import describe_effect, describe_selection


def _type_in_request(option: RuleOption) -> Any:
    if option.unit is not None:
        return Annotated[float, Meta(gt=0, le=option.unit.most)] | None
    if option.kind is int:
        return Annotated[int, Meta(ge=option.least, le=2**31 - 1)] | None
    return Text | None if option.kind is str else bool


def _type_in_response(option: RuleOption) -> Any:
    """Leave out the limits, which a rule from Python can exceed."""
    return bool if option.kind is bool else (option.kind if option.unit is None else int | float) | None


NewFaultBody = defstruct(
    "NewFaultBody",
    [
        (each.name_with_unit, Annotated[_type_in_request(each), openapi_description(each.text)], each.default)
        for each in rule_options()
    ],
    bases=(Fields,),
    namespace={"__doc__": "A rule for requests of clients."},
)

FaultBody: Any = defstruct(
    "FaultBody",
    [
        ("id", Count),
        ("fired", Annotated[Count, openapi_description("Number of requests that it has changed.")]),
        *(
            (each.name_with_unit, Annotated[_type_in_response(each), openapi_description(each.text)])
            for each in rule_options()
        ),
        ("selection", Annotated[str, openapi_description("The requests that it applies to, in words.")]),
        ("effect", Annotated[str, openapi_description("What happens to them, in words.")]),
    ],
    bases=(Fields,),
)


class FaultsBody(Fields):
    """The rules that can still fire, and in `spent` up to ten that have reached their limit."""

    faults: list[FaultBody]
    spent: list[FaultBody]


async def list_faults(call: ApiRequest) -> FaultsBody:
    """Return the rules that can still fire, and the latest that have reached their limit."""
    return FaultsBody(
        faults=[_describe_fault(fault) for fault in call.cluster.faults],
        spent=[_describe_fault(fault) for fault in _spent_faults(call)],
    )


def _spent_faults(call: ApiRequest) -> tuple[ActiveFault, ...]:
    rules = brokers_of(call.cluster).traffic.rules
    return () if rules is None else rules.spent


async def add_fault(call: ApiRequest) -> FaultBody:
    """Add a rule."""
    given = asdict(call.body)
    brokers = call.cluster.brokers
    if given["broker"] is not None and given["broker"] not in brokers:
        raise unknown_broker_error(given["broker"], brokers)
    with translate_cluster_errors(call):
        require_one_action(
            {each.name_with_unit: given[each.name_with_unit] for each in rule_options() if each.name in ACTIONS}
        )
        for option in rule_options():
            value = given.pop(option.name_with_unit)
            given[option.name] = value if value is None or option.unit is None else value / option.unit.factor
        rule = FaultRule(**given)
    return _describe_fault(call.cluster.faults.add(rule))


async def remove_fault(call: ApiRequest) -> dict[str, Any]:
    """Remove one rule."""
    number = call.given["fault"]
    for fault in (*call.cluster.faults, *_spent_faults(call)):
        if fault.number == number:
            fault.remove()
            return {}
    message = f"there is no fault {number}; GET /v1/faults lists those that can still happen"
    raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)


async def remove_faults(call: ApiRequest) -> dict[str, Any]:
    """Remove all rules."""
    call.cluster.faults.clear()
    return {}


async def list_requests(call: ApiRequest) -> dict[str, Any]:
    """Return the newest requests of clients, newest last, and those that a fault keeps waiting."""
    filters = {name: call.given[name] for name in ("api", "client_id", "topic", "broker")}
    faulted = call.given["faulted"]
    requests: Sequence[RecordedRequest] = call.cluster.requests
    # The console asks once a second, and a filter reads the whole log.
    if faulted or any(value is not None for value in filters.values()):
        with translate_cluster_errors(call):
            try:
                requests = call.cluster.requests.filter(**filters, faulted=faulted)
            except RuntimeError as error:
                raise HttpError(CONFLICT, ErrorCode.OFFSET_OUT_OF_RANGE, str(error)) from error
    limit = call.given["limit"]
    return {
        "requests": list(map(_describe_request, requests[-limit:])),
        "waiting": list(map(_describe_request, _waiting_requests(call, **filters)[-limit:])),
    }


def _waiting_requests(
    call: ApiRequest, api: str | None, client_id: str | None, topic: str | None, broker: int | None
) -> list[RecordedRequest]:
    brokers = brokers_of(call.cluster)
    if brokers.traffic.rules is None:
        return []
    image = brokers.view.image_if_known()
    names = {} if image is None else image.topic_names
    return [
        request
        for request in (
            RecordedRequest(Exchange(*entry), names.get) for entry in brokers.traffic.rules.waiting.values()
        )
        if (api is None or parse_api_key(api).pascal_case_name == request.api)
        and client_id in (None, request.client_id)
        and topic in (None, *request.topics)
        and broker in (None, request.broker)
    ]


def _describe_request(request: RecordedRequest) -> dict[str, Any]:
    return {
        "time_ms": request.time_ms,
        "api": request.api,
        "version": request.version,
        "client_id": request.client_id,
        "broker": request.broker,
        "topics": list(request.topics),
        "partitions": [dataclasses.asdict(each) for each in request.partitions],
        "answered": request.response is not None and not request.unreceived,
        "unreceived": request.unreceived,
        "acks": getattr(request.request, "acks", None),
        "closed": request.closed,
        "errors": [code.name for code in request.errors],
        "faults": [repr(rule) for rule in request.faults],
        "fault_errors": [code.name for code in request.errors if any(rule.code == code for rule in request.faults)],
        "slowed": any(rule.delay or rule.hold or rule.throttle for rule in request.faults),
        "dropped": request.response is None and any(rule.drop or rule.error for rule in request.faults),
    }


def _describe_fault(fault: ActiveFault) -> FaultBody:
    rule = fault.rule
    shown = {option.name_with_unit: _in_unit(getattr(rule, option.name), option.unit) for option in rule_options()}
    shown["api"] = None if rule.key is None else rule.key.pascal_case_name
    shown["error"] = None if rule.code is None else rule.code.name
    return FaultBody(
        id=fault.number, fired=fault.fired, **shown, selection=describe_selection(rule), effect=describe_effect(rule)
    )


def _in_unit(value: Any, unit: Unit | None) -> Any:
    """Return an option in its unit, without the error of the multiplication, and without a needless `.0`."""
    if value is None or unit is None:
        return value
    number = float(f"{value * unit.factor:.12g}")
    return int(number) if number.is_integer() else number

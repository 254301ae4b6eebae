"""Handlers that manage request faults and list the requests of clients."""

import dataclasses
from collections.abc import Sequence
from typing import Any

from msgspec.structs import asdict

from minikafka.broker.net.http.errors import CONFLICT, NOT_FOUND, HttpError, bad_request, unknown_broker_error
from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.broker.requests.protocol_names import parse_api_key
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import ErrorCode
from minikafka.http.route import ApiRequest
from minikafka.http.routes.actions import translate_cluster_errors
from minikafka.http.rule_words import describe_effect, describe_selection

_ACTIONS = ("error", "drop", "delay_ms", "hold", "throttle_ms")
_FILTERS = ("topic", "partition", "broker", "group", "client_id", "transactional_id")


async def list_faults(call: ApiRequest) -> dict[str, Any]:
    """Return the rules that can still fire, and the latest that have reached their limit."""
    return {
        "faults": [_describe_fault(fault) for fault in call.cluster.faults],
        "spent": [_describe_fault(fault) for fault in _spent_faults(call)],
    }


def _spent_faults(call: ApiRequest) -> tuple[ActiveFault, ...]:
    rules = brokers_of(call.cluster).traffic.rules
    return () if rules is None else rules.spent


async def add_fault(call: ApiRequest) -> dict[str, Any]:
    """Add a rule."""
    given = asdict(call.body)
    brokers = call.cluster.brokers
    if given["broker"] is not None and given["broker"] not in brokers:
        raise unknown_broker_error(given["broker"], brokers)
    actions = [name for name in _ACTIONS if given[name] not in (None, False)]
    if len(actions) != 1:  # `FaultRule` would name its own arguments
        raise bad_request(f"a rule needs one of {', '.join(_ACTIONS)}, not {' and '.join(actions) or 'none'}")
    for name in ("delay", "throttle"):
        wait_ms = given.pop(f"{name}_ms")
        given[name] = None if wait_ms is None else wait_ms / 1000
    percent = given.pop("chance_percent")
    with translate_cluster_errors(call):
        rule = FaultRule(**given, chance=None if percent is None else percent / 100)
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


def _describe_fault(fault: ActiveFault) -> dict[str, Any]:
    rule = fault.rule
    return {
        "id": fault.number,
        "fired": fault.fired,
        "api": None if rule.key is None else rule.key.pascal_case_name,
        "error": None if rule.code is None else rule.code.name,
        "drop": rule.drop,
        "delay_ms": None if rule.delay is None else round(rule.delay * 1000),
        "hold": rule.hold,
        "throttle_ms": None if rule.throttle is None else round(rule.throttle * 1000),
        "after": rule.after,
        **{name: getattr(rule, name) for name in (*_FILTERS, "times", "nth")},
        "chance_percent": None if rule.chance is None else round(rule.chance * 100),
        "selection": describe_selection(rule),
        "effect": describe_effect(rule),
    }

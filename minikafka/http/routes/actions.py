"""Handlers that create and delete topics, advance the clock, and save and restore the cluster."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from msgspec.structs import asdict

from minikafka.broker.net.http.errors import CONFLICT, GATEWAY_TIMEOUT, NOT_FOUND, HttpError, bad_request
from minikafka.cluster.brokers import UnknownEndpoint
from minikafka.cluster.client.admin_client import refuse_protected_topic
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.overview import topic_state
from minikafka.core.base.errors import ErrorCode
from minikafka.http.route import ApiRequest
from minikafka.http.routes.summary_routes import describe_likely_causes
from minikafka.http.routes.views import TopicBody, describe_topic

SNAPSHOTS_MAX = 16
"""How many snapshots a server keeps; a new one replaces the one that was used least recently."""


@contextmanager
def translate_cluster_errors(call: ApiRequest, *, is_wait: bool = False) -> Iterator[None]:
    """Convert the exceptions of a cluster method into HTTP errors. The timeout of a wait has the likely causes."""
    try:
        yield
    except RuntimeError as error:
        # For example, the broker is down already, or it is up already.
        is_up = call.given.get("broker") in brokers_of(call.cluster).nodes
        code = ErrorCode.INVALID_REQUEST if is_up else ErrorCode.BROKER_NOT_AVAILABLE
        raise HttpError(CONFLICT, code, str(error)) from error
    except UnknownEndpoint as error:
        raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, str(error)) from error
    except ValueError as error:
        raise bad_request(str(error)) from error
    except TimeoutError as error:
        message = str(error).partition("\n")[0]
        if problem := call.cluster.overview(with_topics=False).quorum_problem:
            message = f"{message}; {problem}"
        if is_wait:
            message = "\n".join([message, *describe_likely_causes(call)])
        raise HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message) from error
    except OSError as error:
        message = f"the server cannot listen on its port: {error.strerror or type(error).__name__}"
        raise HttpError(CONFLICT, ErrorCode.BROKER_NOT_AVAILABLE, message) from error


async def take_snapshot(call: ApiRequest) -> dict[str, Any]:
    """Save the state of the cluster in memory."""
    server = call.server
    async with server.broker_lock:
        with translate_cluster_errors(call):
            snapshot = await call.cluster.snapshot()
    if len(server.snapshots) >= SNAPSHOTS_MAX:
        del server.snapshots[next(iter(server.snapshots))]
    server.snapshot_count += 1
    server.snapshots[server.snapshot_count] = snapshot
    return {"id": server.snapshot_count}


async def restore_snapshot(call: ApiRequest) -> dict[str, Any]:
    """Return the cluster to a saved state."""
    server = call.server
    number = call.given["id"]
    async with server.broker_lock:
        snapshot = server.snapshots.pop(number, None)
        if snapshot is None:
            message = f"there is no snapshot {number}; the server keeps the last {SNAPSHOTS_MAX}"
            raise HttpError(NOT_FOUND, ErrorCode.RESOURCE_NOT_FOUND, message)
        server.snapshots[number] = snapshot
        with translate_cluster_errors(call):
            await call.cluster.restore(snapshot, keep_clients=call.given["keep_clients"])
    return {}


async def create_topic(call: ApiRequest) -> TopicBody:
    """Create a topic; return when every partition has a leader."""
    body = call.body
    try:
        await call.cluster.create_topic(**asdict(body))
    except TimeoutError:
        raise _propagation_timeout_error("the topic was created") from None
    topic = topic_state(brokers_of(call.cluster), body.name)
    if topic is None:
        message = "the topic was created, but another client has deleted it"
        raise HttpError(CONFLICT, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    return describe_topic(topic)


async def delete_topic(call: ApiRequest) -> dict[str, Any]:
    """Delete a topic; return when no running broker has it any more."""
    refuse_protected_topic(call.given["topic"], "cannot be deleted")
    try:
        await call.cluster.delete_topic(call.given["topic"])
    except TimeoutError:
        raise _propagation_timeout_error("the topic was deleted") from None
    return {}


def _propagation_timeout_error(completed_action: str) -> HttpError:
    message = f"{completed_action}, but some brokers do not have the change yet; do not repeat the request"
    return HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message)


async def advance_clock(call: ApiRequest) -> dict[str, Any]:
    """Let time pass for the brokers."""
    async with call.server.broker_lock:
        with translate_cluster_errors(call):
            await call.cluster.clock.advance(**asdict(call.body))
    return {}

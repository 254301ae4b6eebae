"""Handlers of the routes that change topics, brokers and links.

Changes of brokers run one after the other. They have no time limit and continue if the client
disconnects, because an interrupted start would leave a broker half started.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from msgspec.structs import asdict

from minikafka.broker.net.http.errors import (
    CONFLICT,
    GATEWAY_TIMEOUT,
    HttpError,
    bad_request,
    unknown_broker,
)
from minikafka.core.base.errors import ErrorCode
from minikafka.http.routes import Call
from minikafka.http.views import get_broker, topic_shape

__all__ = [
    "advance_clock",
    "crash_broker",
    "create_topic",
    "cut_links",
    "delete_topic",
    "heal_links",
    "isolate_broker",
    "pause_broker",
    "power_off_broker",
    "resume_broker",
    "start_broker",
    "stop_broker",
]


async def create_topic(call: Call) -> dict[str, Any]:
    """Create a topic; return when every partition has a leader."""
    body = call.body
    try:
        await call.cluster.create_topic(
            body.name,
            partitions=body.partitions,
            replication_factor=body.replication_factor,
            config=body.config,
        )
    except TimeoutError:
        raise _not_everywhere("the topic was created") from None
    topic = call.cluster.overview().topics.get(body.name)
    if topic is None:
        message = "the topic was created, but another client has deleted it"
        raise HttpError(CONFLICT, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    return topic_shape(topic)


async def delete_topic(call: Call) -> dict[str, Any]:
    """Delete a topic; return when no running broker has it any more."""
    try:
        await call.cluster.delete_topic(call.given["topic"])
    except TimeoutError:
        raise _not_everywhere("the topic was deleted") from None
    return {}


def _not_everywhere(done: str) -> HttpError:
    message = f"{done}, but some brokers do not have the change yet; do not repeat the request"
    return HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message)


async def stop_broker(call: Call) -> dict[str, Any]:
    """Shut a broker down cleanly."""
    return await _change(call, call.cluster.stop)


async def crash_broker(call: Call) -> dict[str, Any]:
    """Kill a broker; its stored data stays."""
    return await _change(call, call.cluster.crash)


async def power_off_broker(call: Call) -> dict[str, Any]:
    """Cut a broker's power; it loses the data that it has not flushed."""
    return await _change(call, lambda broker: call.cluster.crash(broker, "power"))


async def start_broker(call: Call) -> dict[str, Any]:
    """Start a broker that is down, with its stored data."""
    try:
        return await _change(call, call.cluster.restart)
    except OSError as error:
        reason = error.strerror or type(error).__name__
        message = f"the broker cannot listen on its port: {reason}"
        raise HttpError(CONFLICT, ErrorCode.BROKER_NOT_AVAILABLE, message) from error


async def pause_broker(call: Call) -> dict[str, Any]:
    """Freeze a broker."""
    return await _change(call, _at_once(call.cluster.pause))


async def resume_broker(call: Call) -> dict[str, Any]:
    """Continue a paused broker; takes no lock, because another change may wait for this broker."""
    await _carry_out(call, _at_once(call.cluster.resume))
    return await get_broker(call)


async def isolate_broker(call: Call) -> dict[str, Any]:
    """Disconnect a broker from all others; its clients stay connected."""
    shape = await _change(call, _at_once(call.cluster.isolate))
    others = [each for each in call.cluster.brokers if each != call.given["broker"]]
    call.server.feed.cut([call.given["broker"]], others, oneway=False)
    return shape


async def cut_links(call: Call) -> dict[str, Any]:
    """Cut the links between brokers."""
    body = call.body
    known = call.cluster.brokers
    unknown = [each for each in (*body.a, *body.b) if each not in known]
    if unknown:
        raise unknown_broker(unknown[0], known)
    call.cluster.network.partition(body.a, body.b, oneway=body.oneway)
    call.server.feed.cut(body.a, body.b, oneway=body.oneway)
    return {}


async def advance_clock(call: Call) -> dict[str, Any]:
    """Let time pass for the brokers."""
    try:
        async with call.server.broker_lock:
            await call.cluster.clock.advance(**asdict(call.body))
    except ValueError as error:
        raise bad_request(str(error)) from error
    return {}


async def heal_links(call: Call) -> dict[str, Any]:
    """Restore all links between brokers, without latency or loss."""
    call.cluster.network.heal()
    call.server.feed.healed()
    return {}


async def _change(call: Call, work: Callable[[int], Awaitable[None]]) -> dict[str, Any]:
    async with call.server.broker_lock:
        await _carry_out(call, work)
    return await get_broker(call)


async def _carry_out(call: Call, work: Callable[[int], Awaitable[None]]) -> None:
    broker = call.given["broker"]
    if broker not in call.cluster.brokers:
        raise unknown_broker(broker, call.cluster.brokers)
    down = _is_down(call, broker)
    try:
        await work(broker)
    except RuntimeError as error:
        # The broker is down already, or it is up already.
        up_already = ErrorCode.DUPLICATE_BROKER_REGISTRATION
        code = ErrorCode.BROKER_NOT_AVAILABLE if down else up_already
        raise HttpError(CONFLICT, code, str(error)) from error


def _is_down(call: Call, broker: int) -> bool:
    states = call.cluster._overview_without_topics().brokers
    return any(each.id == broker and each.condition == "down" for each in states)


def _at_once(act: Callable[[int], None]) -> Callable[[int], Awaitable[None]]:
    async def work(broker: int) -> None:
        act(broker)

    return work

"""Sends single requests to the brokers of this process, as objects."""

from datetime import timedelta
from operator import itemgetter
from typing import Any

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.broker.apis.registry import CloseConnection
from minikafka.broker.forwarding import RETRY_TIMEOUT_MS
from minikafka.broker.net.channel import ChannelClosed
from minikafka.cluster.runtime.timeouts import timeout_on_timers
from minikafka.cluster.timing.cluster_clock import sleep_on_timers
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.versions import ApiKey

HTTP_CLIENT_ID = "minikafka-http"
"""The client id of the writes and reads that the HTTP API makes for its callers."""
CLIENT_ID = "minikafka-client"
"""The client id of `cluster.client()`."""

_ELECTION_POLL_S = 0.05
_ELECTION_POLLS_MAX = 600
_REQUEST_TIMEOUT_MS = 30_000
_RESPONSE_MARGIN_S = 5.0
_PARTITION_APIS = (ApiKey.PRODUCE, ApiKey.FETCH, ApiKey.LIST_OFFSETS)
_WAIT_FIELDS = ("timeout", "timeout_ms", "max_wait", "max_wait_ms", "rebalance_timeout")
"""The fields in which a request allows the broker to wait."""


async def call_broker(
    view: ClusterView, broker_id: int, key: ApiKey, version: int, request: Any, *, client_id: str = MANAGEMENT_CLIENT
) -> Any:
    """Send one request to a broker and return the response, both as objects.

    Args:
        client_id: the default keeps the request out of `cluster.requests`, and fault rules do not
            apply to it.

    Cancellation: the request may still take effect, as on a broken connection.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the broker is not running; NETWORK_EXCEPTION if it
            closed the connection; REQUEST_TIMED_OUT if it does not respond.
    """
    node = view.node(broker_id)
    timeout_s = _response_timeout_s(key, request, client_id, node.config.request_timeout_ms)
    try:
        async with timeout_on_timers(node.time, timeout_s):
            return await node.handle_local_request(key, version, request, client_id)
    except (CloseConnection, ChannelClosed) as error:
        raise KafkaError(ErrorCode.NETWORK_EXCEPTION, "the broker closed the connection") from error
    except TimeoutError:
        message = f"broker {broker_id} did not respond to {key.pascal_case_name} within {timeout_s:g} s"
        if view.nodes.get(broker_id) is not node:
            message += ", because it went down"
        elif view.is_paused(broker_id):
            message += ", because it is paused: resume it, or wait until another broker takes over"
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, message) from None


def _response_timeout_s(key: ApiKey, request: Any, client_id: str, broker_timeout_ms: int) -> float:
    """Return a time that is longer than a working broker may take for the request."""
    may_be_forwarded = key not in _PARTITION_APIS and client_id != MANAGEMENT_CLIENT
    waits: list[int | timedelta] = [RETRY_TIMEOUT_MS if may_be_forwarded else _REQUEST_TIMEOUT_MS, broker_timeout_ms]
    waits += [getattr(request, name, 0) for name in _WAIT_FIELDS]
    return _RESPONSE_MARGIN_S + max(
        wait.total_seconds() if isinstance(wait, timedelta) else wait / 1000 for wait in waits
    )


async def call_controller(view: ClusterView, key: ApiKey, version: int, request: Any) -> Any:
    """Send a request through a broker that reaches the controller, and return the response.

    If the controller is down, or separated from most voters, wait for their election.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if no broker is running; see also `call_broker`.
    """
    for _ in range(_ELECTION_POLLS_MAX):
        broker = _broker_that_reaches_controller(view)
        if broker is not None:
            response = await call_broker(view, broker, key, version, request)
            await _wait_for_delayed_metadata_to_apply(view)
            return response
        await sleep_on_timers(next(iter(view.nodes.values())).time, _ELECTION_POLL_S)
    raise KafkaError(
        ErrorCode.NOT_CONTROLLER, "the voters have elected no controller: heal the network and resume paused brokers"
    )


async def _wait_for_delayed_metadata_to_apply(view: ClusterView) -> None:
    """Wait out `metadata.apply.delay.ms`, so that the caller finds its change in the view."""
    delays = [(node.broker.config.metadata_apply_delay_ms, node.time) for node in view.nodes.values()]
    delay_ms, time = max(delays, key=itemgetter(0), default=(0, None))
    if not delay_ms or time is None:
        return
    committed = max(node.broker.quorum.machine.log.high_watermark for node in view.nodes.values())
    await sleep_on_timers(time, delay_ms / 1000)
    # The controller's timer is due at the same instant, and may run after this one.
    for _ in range(_ELECTION_POLLS_MAX):
        if (image := view.image_if_known()) is None or image.offset >= committed:
            return
        await sleep_on_timers(time, _ELECTION_POLL_S)


def _broker_that_reaches_controller(view: ClusterView) -> int | None:
    """Return a broker that can forward to the controller; None until an election is over."""
    if not view.nodes:
        raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, "no broker is running")
    electable = QuorumHealth(view).electable
    reached = {broker: view.brokers_reachable_from(broker) for broker in view.nodes}
    first = min(view.nodes, key=lambda broker: (view.nodes[broker].paused, broker))
    if not electable:
        return first  # it waits for a controller, or returns the error
    # A controller that has lost power refuses no connection, so a request to it would time out.
    knows_running_controller = view.nodes[first].broker.metadata.controller_id in view.nodes
    is_connected = all(len(brokers) == len(view.nodes) for brokers in reached.values())
    if knows_running_controller and is_connected:
        return first
    controller = view.controller()
    if controller is None or controller not in electable:
        return None
    for broker in reached[controller]:
        if view.nodes[broker].broker.metadata.controller_id == controller:
            return broker
    return None

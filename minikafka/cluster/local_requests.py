"""Sends single requests to the brokers of this process, as objects."""

from __future__ import annotations

from operator import itemgetter
from typing import Any

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.broker.apis.registry import CloseConnection
from minikafka.broker.net.channel import ChannelClosed
from minikafka.cluster.timing.cluster_clock import sleep_on_timers
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.versions import ApiKey

CLIENT_ID = "minikafka-client"
"""The client id of `cluster.client()`."""

_ELECTION_POLL_S = 0.05
_ELECTION_POLLS_MAX = 600


async def call_broker(
    view: ClusterView,
    broker_id: int,
    key: ApiKey,
    version: int,
    request: Any,
    *,
    client_id: str = MANAGEMENT_CLIENT,
) -> Any:
    """Send one request to a broker and return the response, both as objects.

    Args:
        client_id: the default keeps the request out of `cluster.requests`, and fault rules do not
            apply to it.

    Cancellation: the request may still take effect, as on a broken connection.

    Raises:
        KafkaError: BROKER_NOT_AVAILABLE if the broker is not running; NETWORK_EXCEPTION if it
            closed the connection.
    """
    try:
        return await view.node(broker_id).handle_local_request(key, version, request, client_id)
    except (CloseConnection, ChannelClosed) as error:
        raise KafkaError(
            ErrorCode.NETWORK_EXCEPTION, "the broker closed the connection"
        ) from error


async def call_controller(view: ClusterView, key: ApiKey, version: int, request: Any) -> Any:
    """Send a request through a broker that reaches the controller, and return the response.

    If a cut or a pause has separated the controller from most voters, wait for their election.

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
        ErrorCode.NOT_CONTROLLER,
        "the voters have elected no controller: heal the network and resume paused brokers",
    )


async def _wait_for_delayed_metadata_to_apply(view: ClusterView) -> None:
    """Wait out `metadata.apply.delay.ms`, so that the caller finds its change in the view."""
    delays = [
        (node.broker.config.metadata_apply_delay_ms, node.time) for node in view.nodes.values()
    ]
    delay_ms, time = max(delays, key=itemgetter(0), default=(0, None))
    if not delay_ms or time is None:
        return
    committed = max(
        node.broker.quorum.machine.log.high_watermark for node in view.nodes.values()
    )
    await sleep_on_timers(time, delay_ms / 1000)
    # The controller's timer is due at the same instant, and may run after this one.
    for _ in range(_ELECTION_POLLS_MAX):
        if not view.nodes or view.image().offset >= committed:
            return
        await sleep_on_timers(time, _ELECTION_POLL_S)


def _broker_that_reaches_controller(view: ClusterView) -> int | None:
    """Return a broker that can forward to the controller; None until an election is over."""
    voters = view.voter_set()
    if voters is None:
        raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, "no broker is running")
    reached = {
        voter: view.brokers_reachable_from(voter) for voter in voters.ids if voter in view.nodes
    }
    electable = [
        voter
        for voter, brokers in reached.items()
        if 2 * sum(broker in reached for broker in brokers) > len(voters)
    ]
    if not electable or all(len(brokers) == len(view.nodes) for brokers in reached.values()):
        # The broker itself waits for a controller, or returns the error.
        return min(view.nodes, key=lambda broker: (view.nodes[broker].paused, broker))
    controller = view.controller()
    if controller is None or controller not in electable:
        return None
    for broker in reached[controller]:
        if view.nodes[broker].broker.metadata.controller_id == controller:
            return broker
    return None

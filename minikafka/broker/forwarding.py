"""Forwards client requests that only the active controller can handle.

Counterpart: ForwardingManager. KIP-590.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from minikafka.broker.forwarded_client import ForwardedClient
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.purgatory import wait_for
from minikafka.broker.services import FORWARDING, BrokerServices
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.message_fields import has_error
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.envelope import unwrap_response, wrap_request

RETRY_TIMEOUT_MS = 60_000
"""How long a request is repeated; a constant in Kafka (BrokerServer), too."""


def uses_former_controller(services: BrokerServices, api_key: int, *, is_management: bool = False) -> bool:
    """Return True if a request must first fail at a former controller, as in Kafka.

    That applies even if this broker is the active controller.
    """
    return services.channels.keeps_former_controller(_purpose(services, api_key, is_management))


def _purpose(services: BrokerServices, api_key: int, is_management: bool) -> str:
    # DIVERGENCE(controller-always-visible): tests and experiments must see and steer a failover.
    is_exempt = is_management or api_key == ApiKey.DESCRIBE_QUORUM
    return "management" if is_exempt and not services.config.shortcuts_enable else FORWARDING


async def forward_to_controller(
    services: BrokerServices,
    api_key: int,
    version: int,
    request: object,
    client: ForwardedClient | None = None,
    *,
    is_management: bool = False,
) -> Any:
    """Send a request to the active controller and return the response.

    As in Kafka, the request is sent again if the controller changes or the connection breaks,
    so the controller may carry it out twice.

    Args:
        client: the client that has sent the request; None if the controller needs no user.
        is_management: True for a method of the cluster. It waits only for request.timeout.ms, and
            gets NOT_CONTROLLER if no controller has accepted the request.

    Raises:
        KafkaError: REQUEST_TIMED_OUT if no active controller responds within `RETRY_TIMEOUT_MS`.
            A controller may have carried the request out.
    """
    clock = services.clock
    config = services.config
    timeout_ms = config.request_timeout_ms if is_management else RETRY_TIMEOUT_MS
    deadline_ms = clock.monotonic_ms() + timeout_ms
    unaccepted = ErrorCode.NOT_CONTROLLER if is_management else ErrorCode.REQUEST_TIMED_OUT
    problem = KafkaError(unaccepted)
    purpose = _purpose(services, api_key, is_management)
    send = partial(services.channels.send_to_controller, purpose)
    while await services.metadata.wait_for_controller(deadline_ms):
        try:
            if client is None:
                response = await wait_for(send(api_key, version, request))
            else:
                response = await _send_in_envelope(send, api_key, version, request, client)
        except ChannelClosed as error:
            problem = KafkaError(ErrorCode.REQUEST_TIMED_OUT, str(error))
        else:
            if not has_error(response, ErrorCode.NOT_CONTROLLER):
                return response
            problem = KafkaError(unaccepted)
        pause_ms = config.controller_quorum_retry_backoff_ms
        if clock.monotonic_ms() + pause_ms >= deadline_ms:
            break
        await services.purgatory.sleep(pause_ms)
    raise problem


async def _send_in_envelope(
    send: Callable[[int, int, object], Deferred[Any]],
    api_key: int,
    version: int,
    request: object,
    client: ForwardedClient,
) -> Any:
    """Send a request in an envelope; return the response, or the envelope's if it has an error."""
    envelope = wrap_request(api_key, version, request, client)
    response = await wait_for(send(ApiKey.ENVELOPE, 0, envelope))
    if has_error(response, ErrorCode.NOT_CONTROLLER):
        return response
    return unwrap_response(api_key, version, response)

"""Envelope (api key 58), between brokers.

Behaviour
    The active controller handles the enclosed request with the permissions of the client that sent
    it to another broker. The response encloses the response for the client, including its
    errors.

Versions
    0   KIP-590
"""

from collections.abc import Mapping
from typing import Any

from minikafka.broker.apis.registry import REGISTERED, api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.envelope import ForwardedRequest, unwrap_request, wrap_response
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.session import Session
from minikafka.core.wire.primitives import FrameError
from minikafka.core.wire.shapes import Shape, build_response
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import EnvelopeRequest


def _error_response(request: EnvelopeRequest, error: KafkaError, version: int) -> Shape:
    return {"response_data": None, "error_code": error.code}


@api_handler(ApiKey.ENVELOPE, controller=True, on_error=_error_response)
async def handle_envelope(request: EnvelopeRequest, context: RequestContext) -> Shape:
    """Handle a client's request that another broker has forwarded."""
    try:
        forwarded = unwrap_request(request)
    except FrameError as error:
        # Kafka's code if the enclosed request cannot be read.
        raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, str(error)) from error
    response = await _run_forwarded_request(forwarded, context)
    if isinstance(response, Mapping):
        response = build_response(forwarded.api_key, forwarded.version, response)
    return wrap_response(forwarded.api_key, forwarded.version, response)


async def _run_forwarded_request(forwarded: ForwardedRequest, context: RequestContext) -> Any:
    client = forwarded.client
    broker = context.broker
    session = Session(client.principal, token_authenticated=client.token_authenticated)
    own = RequestContext(
        broker,
        forwarded.version,
        client.client_id,
        0,
        context.received_ms,
        from_broker=True,
        client_host=client.host,
        session=session,
        authorizer=broker.authorizer,
        quotas=broker.quotas,
    )
    registration = REGISTERED[forwarded.api_key]
    try:
        result = registration.handler(forwarded.request, own)
        if isinstance(result, Deferred):
            return await wait_for(result)
        return result if isinstance(result, Mapping) else await result
    except KafkaError as error:
        if registration.on_error is None:
            raise
        return registration.on_error(forwarded.request, error, forwarded.version)

"""Helpers for the APIs of delegation tokens: access checks, and principals in responses."""

from collections.abc import Callable
from typing import Any

from minikafka.broker.context import RequestContext
from minikafka.broker.forwarding import forward_to_controller
from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import ANONYMOUS, Principal
from minikafka.core.metadata.delegation_tokens import token_hmac
from minikafka.core.metadata.image_parts import DelegationToken
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ExpireDelegationTokenRequest, RenewDelegationTokenRequest

type _ExpiryRequest = RenewDelegationTokenRequest | ExpireDelegationTokenRequest


_NO_TIME = -1
_OF_BROKER = (
    ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
    ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    ErrorCode.INVALID_PRINCIPAL_TYPE,
)


def require_non_token_authentication(context: RequestContext) -> None:
    """Reject a client that is not authenticated, or has logged in with a token itself.

    Raises:
        KafkaError: DELEGATION_TOKEN_REQUEST_NOT_ALLOWED.
    """
    session = context.session
    if session.token_authenticated or session.principal == ANONYMOUS:
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)


async def forward_token_request(key: ApiKey, request: object, context: RequestContext) -> Any:
    """Return the active controller's response."""
    services = context.broker.services
    client = context.forwarded_client
    return await forward_to_controller(services, key, context.api_version, request, client)


def error_response_timestamp(error: KafkaError) -> int:
    """Return an error's timestamp: as in Kafka, -1 from a broker, 0 from the controller."""
    return _NO_TIME if error.code in _OF_BROKER else 0


def principal_fields(principal: Principal, prefix: str = "") -> Shape:
    """Return the fields for a principal."""
    return {f"{prefix}principal_type": principal.type, f"{prefix}principal_name": principal.name}


def owner_and_requester_fields(owner: Principal, requester: Principal) -> Shape:
    """Return the fields for the owner of a token and for the user who requested it."""
    return {**principal_fields(owner), **principal_fields(requester, "token_requester_")}


def token_fields(token_id: str, token: DelegationToken, context: RequestContext) -> Shape:
    """Return the times, the id and the HMAC of a token."""
    return {
        "issue_timestamp": token.issued_ms,
        "expiry_timestamp": token.expires_ms,
        "max_timestamp": token.expires_ms_max,
        "token_id": token_id,
        "hmac": token_hmac(context.broker.config, token_id),
    }


def expiry_error_response(request: object, error: KafkaError, version: int) -> Shape:
    """Return the response to a failed request to renew or expire a token."""
    return {"error_code": error.code, "expiry_timestamp": error_response_timestamp(error)}


async def renew_or_expire_token(
    key: ApiKey, request: _ExpiryRequest, context: RequestContext, change: Callable[..., Decision[int]], period_ms: int
) -> Any:
    """Let the active controller call `change`, which is `renew_token` or `expire_token`."""
    require_non_token_authentication(context)
    broker = context.broker
    proof = bytes(request.hmac)
    if not broker.is_controller:
        return await forward_token_request(key, request, context)
    expires_ms = await broker.quorum.run_controller_operation(
        lambda controller, _: change(controller.image, proof, context.principal, period_ms, broker.clock.wall_ms())
    )
    return {"error_code": ErrorCode.NONE, "expiry_timestamp": expires_ms}

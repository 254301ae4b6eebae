"""CreateDelegationToken (api key 38).

Behaviour
    The active controller creates the token; other brokers forward the request. The client must be
    authenticated, and not by a token. Without `delegation.token.secret.key`, the error is
    DELEGATION_TOKEN_AUTH_DISABLED.

Versions
    1   KIP-48
    2   flexible
    3   tokens for other users (KIP-373)
"""

from typing import Any

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.token_requests import (
    error_response_timestamp,
    forward_token_request,
    owner_and_requester_fields,
    require_non_token_authentication,
    token_fields,
)
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.base.principal import ANONYMOUS, USER_TYPE, Principal
from minikafka.core.base.seeds import random_id
from minikafka.core.metadata.controller import Controller
from minikafka.core.metadata.delegation_tokens import NewToken, create_token
from minikafka.core.metadata.image_parts import DelegationToken
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import CreateDelegationTokenRequest


def _error_response(request: CreateDelegationTokenRequest, error: KafkaError, version: int) -> Shape:
    return _error_response_for_user(request, error, ANONYMOUS)


def _error_response_for_user(request: CreateDelegationTokenRequest, error: KafkaError, requester: Principal) -> Shape:
    time_ms = error_response_timestamp(error)
    times = dict.fromkeys(("issue_timestamp", "expiry_timestamp", "max_timestamp"), time_ms)
    people = owner_and_requester_fields(_token_owner(request, requester), requester)
    return {"error_code": error.code, **people, **times}


def _token_owner(request: CreateDelegationTokenRequest, requester: Principal) -> Principal:
    name = field_or_default(request, "owner_principal_name", None)
    return Principal(name, request.owner_principal_type or "") if name else requester


@api_handler(ApiKey.CREATE_DELEGATION_TOKEN, on_error=_error_response)
async def handle_create_delegation_token(request: CreateDelegationTokenRequest, context: RequestContext) -> Any:
    """Create a token for the client, or for another user."""
    requester = context.principal
    try:
        new_token = _validate_request(request, context)
        if not context.broker.is_controller:
            return await forward_token_request(ApiKey.CREATE_DELEGATION_TOKEN, request, context)
        token_id, token = await _create_on_controller(new_token, context.broker)
    except KafkaError as error:
        return _error_response_for_user(request, error, requester)
    people = owner_and_requester_fields(_token_owner(request, requester), requester)
    return {"error_code": ErrorCode.NONE, **people, **token_fields(token_id, token, context)}


def _validate_request(request: CreateDelegationTokenRequest, context: RequestContext) -> NewToken:
    """Validate the request and return the token to create; as in Kafka, each broker checks."""
    require_non_token_authentication(context)
    requester = context.principal
    owner = _token_owner(request, requester)
    if owner != requester:
        context.require_permission(Operation.CREATE_TOKENS, ResourceType.USER, str(owner))
    renewers = tuple(Principal(renewer.principal_name, renewer.principal_type) for renewer in request.renewers)
    if any(renewer.type != USER_TYPE for renewer in renewers):
        raise KafkaError(ErrorCode.INVALID_PRINCIPAL_TYPE)
    return NewToken(owner, requester, renewers, to_ms(request.max_lifetime))


async def _create_on_controller(new_token: NewToken, broker: Broker) -> tuple[str, DelegationToken]:
    token_id = ""

    def create_token_with_new_id(controller: Controller, _: int) -> Decision[DelegationToken]:
        nonlocal token_id
        image = controller.image
        # Each token is created at another metadata offset, and so gets another id.
        chance = broker.services.seeds.new_generator(f"delegation-token:{image.offset}")
        token_id = format_base64_uuid(random_id(chance))
        return create_token(image, new_token, token_id, broker.clock.wall_ms())

    token = await broker.quorum.run_controller_operation(create_token_with_new_id)
    return token_id, token

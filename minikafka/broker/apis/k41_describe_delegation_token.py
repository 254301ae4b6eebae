"""DescribeDelegationToken (api key 41).

Behaviour
    Returns the tokens that the client owns, has requested or may renew, with their HMACs. Any
    broker answers. An empty list of owners has no tokens, and null has all.

Versions
    1   KIP-48
    2   flexible
    3   tokens for other users (KIP-373)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.token_requests import (
    owner_and_requester_fields,
    principal_fields,
    require_non_token_authentication,
    token_fields,
)
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.metadata.delegation_tokens import describe_tokens, parse_principal, tokens_are_enabled
from minikafka.core.metadata.image_parts import DelegationToken
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeDelegationTokenRequest


@api_handler(ApiKey.DESCRIBE_DELEGATION_TOKEN, on_error=error_code_response)
def handle_describe_delegation_token(request: DescribeDelegationTokenRequest, context: RequestContext) -> Shape:
    """Return the tokens that the client may see."""
    require_non_token_authentication(context)
    if not tokens_are_enabled(context.broker.config):
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
    owners = None
    if request.owners is not None:
        owners = {Principal(owner.principal_name, owner.principal_type) for owner in request.owners}

    def may_describe_token(token_id: str, owner: Principal) -> bool:
        return context.is_authorized(
            Operation.DESCRIBE, ResourceType.DELEGATION_TOKEN, token_id
        ) or context.is_authorized(Operation.DESCRIBE_TOKENS, ResourceType.USER, str(owner))

    visible_tokens = describe_tokens(context.broker.image, context.principal, owners, may_describe_token)
    tokens = [_describe_token(token_id, token, context) for token_id, token in visible_tokens]
    return {"error_code": ErrorCode.NONE, "tokens": tokens}


def _describe_token(token_id: str, token: DelegationToken, context: RequestContext) -> Shape:
    return {
        **owner_and_requester_fields(parse_principal(token.owner), parse_principal(token.requester)),
        **token_fields(token_id, token, context),
        "renewers": [principal_fields(parse_principal(renewer)) for renewer in token.renewers],
    }

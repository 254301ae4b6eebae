"""RenewDelegationToken (api key 39).

Behaviour
    The owner or a renewer moves the time at which a token expires, up to its maximum lifetime. The
    active controller does it; other brokers forward the request.

Versions
    1   KIP-48
    2   flexible
"""

from typing import Any

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.token_requests import expiry_error_response, renew_or_expire_token
from minikafka.broker.context import RequestContext
from minikafka.core.metadata.delegation_tokens import renew_token
from minikafka.core.wire.shapes import to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import RenewDelegationTokenRequest


@api_handler(ApiKey.RENEW_DELEGATION_TOKEN, on_error=expiry_error_response)
async def handle_renew_delegation_token(request: RenewDelegationTokenRequest, context: RequestContext) -> Any:
    """Renew the token with this HMAC."""
    # DIVERGENCE(token-renewal-overflow): the longest period gives no negative expiry time here.
    return await renew_or_expire_token(
        ApiKey.RENEW_DELEGATION_TOKEN, request, context, renew_token, to_ms(request.renew_period)
    )

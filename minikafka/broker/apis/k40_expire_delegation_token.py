"""ExpireDelegationToken (api key 40).

Behaviour
    The owner or a renewer lets a token expire after a period, or deletes it at once if the period
    is negative. The active controller does it; other brokers forward the request.

Versions
    1   KIP-48
    2   flexible
"""

from typing import Any

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.token_requests import expiry_error_response, renew_or_expire_token
from minikafka.broker.context import RequestContext
from minikafka.core.metadata.delegation_tokens import expire_token
from minikafka.core.wire.shapes import to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ExpireDelegationTokenRequest


@api_handler(ApiKey.EXPIRE_DELEGATION_TOKEN, on_error=expiry_error_response)
async def handle_expire_delegation_token(request: ExpireDelegationTokenRequest, context: RequestContext) -> Any:
    """Change when the token with this HMAC expires, or delete it."""
    return await renew_or_expire_token(
        ApiKey.EXPIRE_DELEGATION_TOKEN, request, context, expire_token, to_ms(request.expiry_time_period)
    )

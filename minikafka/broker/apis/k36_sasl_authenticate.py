"""SaslAuthenticate (api key 36).

Behaviour
    Carries the tokens of the mechanism that SaslHandshake has chosen. If the credentials are
    wrong, the response comes after connection.failed.authentication.delay.ms, and the connection
    closes.
    On a listener without SASL, and after the authentication, the error is ILLEGAL_SASL_STATE.

Versions
    0   KIP-152
    1   lifetime of the session (KIP-368)
    2   flexible

Not done
    GSSAPI.
"""

from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.apis.rejected_logins import delay_and_disconnect
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.sasl.exchange import AuthenticationRefused
from minikafka.core.security.sasl.sasl_session import SaslSession
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import SaslAuthenticateRequest


@api_handler(ApiKey.SASL_AUTHENTICATE, on_error=error_message_response)
async def handle_sasl_authenticate(request: SaslAuthenticateRequest, context: RequestContext) -> Shape:
    """Check a token of a client."""
    session = context.session
    clock = context.broker.clock
    if not isinstance(session, SaslSession) or session.is_complete:
        raise KafkaError(
            ErrorCode.ILLEGAL_SASL_STATE, "SaslAuthenticate request received after successful authentication"
        )
    try:
        token, lifetime_ms = session.authenticate(bytes(request.auth_bytes), clock.monotonic_ms(), clock.wall_ms())
    except AuthenticationRefused as error:
        code = ErrorCode.SASL_AUTHENTICATION_FAILED
        return await delay_and_disconnect({"error_code": code, "error_message": str(error)}, context)
    return {
        "error_code": ErrorCode.NONE,
        "error_message": "",  # not null, as in Kafka
        "auth_bytes": token,
        "session_lifetime": lifetime_ms,
    }

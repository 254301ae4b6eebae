"""SaslHandshake (api key 17).

Behaviour
    Chooses the mechanism with which the client authenticates. The response has all enabled
    mechanisms. If the mechanism is not enabled, the response comes after
    connection.failed.authentication.delay.ms, and the connection closes.
    On a listener without SASL, and after the authentication, the error is ILLEGAL_SASL_STATE.
    But if the session has a limited lifetime, the client begins to authenticate again
    (KIP-368).

Versions
    0   raw tokens follow (KIP-43)
    1   SaslAuthenticate requests follow (KIP-152)

Not done
    GSSAPI.
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.rejected_logins import delay_and_disconnect
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.sasl.sasl_session import SaslSession
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import SaslHandshakeRequest


@api_handler(ApiKey.SASL_HANDSHAKE, on_error=error_code_response)
async def handle_sasl_handshake(request: SaslHandshakeRequest, context: RequestContext) -> Shape:
    """Begin to authenticate a client."""
    session = context.session
    if not isinstance(session, SaslSession) or session.is_complete:
        raise KafkaError(ErrorCode.ILLEGAL_SASL_STATE)
    response = {"error_code": ErrorCode.NONE, "mechanisms": session.mechanisms}
    if session.select_mechanism(request.mechanism, raw_tokens=context.api_version == 0):
        return response
    code = ErrorCode.UNSUPPORTED_SASL_MECHANISM
    return await delay_and_disconnect({**response, "error_code": code}, context)

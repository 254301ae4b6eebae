"""Requests that a broker forwards with the user and the address of the client.

The controller checks the permissions of that user, and gives it delegation tokens. A client without a
user needs an envelope only if the brokers have an authorizer. Counterpart: EnvelopeRequest,
EnvelopeUtils; KIP-590.
"""

from typing import Any, NamedTuple, cast

from msgspec import msgpack

from minikafka.broker.forwarded_client import ForwardedClient
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.wire.codec import decode_header, decode_request, decode_response, encode_request, encode_response
from minikafka.core.wire.primitives import LENGTH_BYTES
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import EnvelopeRequest


class ForwardedRequest(NamedTuple):
    """The request in an envelope."""

    api_key: int
    version: int
    request: Any
    client: ForwardedClient


def wrap_request(api_key: int, version: int, request: object, client: ForwardedClient) -> Any:
    """Return the envelope with a client's request."""
    buffers = encode_request(api_key, version, 0, client.client_id, request)
    principal = client.principal
    user = (principal.type, principal.name, client.token_authenticated)
    shape = {
        "request_data": b"".join(buffers)[LENGTH_BYTES:],
        "request_principal": msgpack.encode(user),
        "client_host_address": client.host.encode(),
    }
    return build_request(ApiKey.ENVELOPE, 0, shape)


def unwrap_request(envelope: EnvelopeRequest) -> ForwardedRequest:
    """Return the request in an envelope."""
    frame = memoryview(envelope.request_data)
    header = decode_header(frame)
    key = header.api_key
    version = header.api_version
    principal = cast("bytes", envelope.request_principal)  # `wrap_request` always sets it
    kind, name, token_authenticated = msgpack.decode(principal)
    client = ForwardedClient(
        header.client_id, Principal(name, kind), str(envelope.client_host_address, "utf-8"), token_authenticated
    )
    request = decode_request(key, version, frame, header.body_position)
    return ForwardedRequest(key, version, request, client)


def wrap_response(api_key: int, version: int, response: object) -> Shape:
    """Return the response to an envelope."""
    buffers = encode_response(api_key, version, 0, response)
    return {"response_data": b"".join(buffers)[LENGTH_BYTES:], "error_code": ErrorCode.NONE}


def unwrap_response(api_key: int, version: int, envelope: Any) -> Any:
    """Return the response to the client's request.

    Raises:
        KafkaError: the controller did not handle the request.
    """
    code = ErrorCode(int(getattr(envelope.error_code, "value", envelope.error_code)))
    if code != ErrorCode.NONE:
        raise KafkaError(code)
    return decode_response(api_key, version, memoryview(envelope.response_data))[1]

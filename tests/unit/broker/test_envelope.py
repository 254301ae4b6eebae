"""Envelopes: the controller reads what the broker of the client has written."""

import pytest

from minikafka.broker.envelope import unwrap_request, unwrap_response, wrap_request, wrap_response
from minikafka.broker.forwarded_client import ForwardedClient
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


def test_envelope_round_trips_request_response_and_principal() -> None:
    key, version = ApiKey.DELETE_TOPICS, 6
    client = ForwardedClient("c", Principal("ä:b", "Group"), "fe80::1", True)
    request = build_request(key, version, {"topics": [{"name": "t"}], "timeout": 5})
    assert unwrap_request(wrap_request(key, version, request, client)) == (key, version, request, client)
    response = build_response(key, version, {"responses": [{"name": "t", "error_code": 29}]})
    envelope = build_response(ApiKey.ENVELOPE, 0, wrap_response(key, version, response))
    assert unwrap_response(key, version, envelope) == response


def test_error_code_in_an_envelope_response_is_raised() -> None:
    """The client gets it in the response to its own request."""
    shape = {"response_data": None, "error_code": ErrorCode.UNSUPPORTED_VERSION}
    with pytest.raises(KafkaError) as raised:
        unwrap_response(ApiKey.DELETE_TOPICS, 6, build_response(ApiKey.ENVELOPE, 0, shape))
    assert raised.value.code == ErrorCode.UNSUPPORTED_VERSION


async def test_envelope_with_an_unparsable_request_is_rejected() -> None:
    """Brokers of different releases can meet."""
    stub = BrokerStub()
    shape = {"request_data": b"?", "request_principal": b"", "client_host_address": b""}
    answer = await stub.ask(ApiKey.ENVELOPE, 0, **shape)
    stub.close()
    assert code(answer) == ErrorCode.UNSUPPORTED_VERSION

"""SaslHandshake on a listener without SASL."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


@pytest.mark.parametrize("version", [0, 1])
async def test_sasl_handshake_on_a_plaintext_listener_gets_illegal_sasl_state(version: int) -> None:
    stub = BrokerStub()
    answer = await stub.ask(ApiKey.SASL_HANDSHAKE, version, mechanism="PLAIN")
    stub.close()
    assert code(answer) is ErrorCode.ILLEGAL_SASL_STATE
    assert answer.mechanisms == ()

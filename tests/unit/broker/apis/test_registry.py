"""Registration of handlers."""

import pytest

from minikafka.broker.apis.registry import REGISTERED, api_handler
from minikafka.core.base.errors import BrokerBug
from minikafka.core.wire.versions import ApiKey


def test_registering_a_second_handler_for_an_api_raises() -> None:
    first = REGISTERED[ApiKey.METADATA]
    with pytest.raises(BrokerBug):
        api_handler(ApiKey.METADATA)(lambda request, context: {})
    assert REGISTERED[ApiKey.METADATA] is first

"""Registration of handlers."""

from __future__ import annotations

import pytest

from minikafka.broker.apis.registry import REGISTERED, api
from minikafka.core.base.errors import BrokerBug
from minikafka.core.wire.versions import ApiKey


def test_second_handler_of_an_api_is_a_bug() -> None:
    """The first registration stands."""
    first = REGISTERED[ApiKey.METADATA]
    with pytest.raises(BrokerBug):
        api(ApiKey.METADATA)(lambda request, context: {})
    assert REGISTERED[ApiKey.METADATA] is first

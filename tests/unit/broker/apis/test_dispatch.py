"""Which requests the dispatcher passes to a handler, and which it rejects."""

from types import SimpleNamespace
from typing import cast

import pytest

from minikafka.broker.apis.dispatch import Dispatcher
from minikafka.broker.apis.registry import CloseConnection
from minikafka.broker.broker import Broker
from minikafka.broker.net.connection import Connection, ResponseSlot
from minikafka.core.security.session import OPEN_SESSION
from minikafka.core.wire.codec import encode_request
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import SERVED, ApiKey
from tests.support.broker_stub import BrokerStub

BETWEEN_BROKERS = [key for key, row in SERVED.items() if row.internal]


class OneSlot:
    """A connection that records the outcome of one request."""

    def __init__(self) -> None:
        self.number = self.record_id = 1
        self.peer_host, self.peer_port = "10.0.0.1", 5000
        self.session = OPEN_SESSION
        self.closed = self.client_has_left = False
        self.outcome = "waiting"

    def schedule_flush(self) -> None:
        """Record that the request got a response."""
        self.outcome = "answered"

    def close_for_client_error(self, reason: str, frame: memoryview | None) -> None:
        """Record that the connection was closed."""
        self.outcome = "closed"


@pytest.mark.wide
@pytest.mark.parametrize("api_key", BETWEEN_BROKERS)
@pytest.mark.parametrize(("from_broker", "closed"), [(False, True), (True, False)])
async def test_inter_broker_request_from_a_client_closes_the_connection(
    api_key: int, from_broker: bool, closed: bool
) -> None:
    stub = BrokerStub()
    version = SERVED[api_key].max
    buffers = encode_request(api_key, version, 7, "c", build_request(api_key, version, {}))
    frame = memoryview(bytearray(b"".join(buffers)[4:]))
    connection = cast("Connection", OneSlot())
    dispatcher = Dispatcher(cast("Broker", stub))
    dispatcher.on_frame(frame, connection, ResponseSlot(connection), from_broker=from_broker)
    stub.close()
    assert (cast("OneSlot", connection).outcome == "closed") is closed


@pytest.mark.parametrize("api_key", BETWEEN_BROKERS)
async def test_inter_broker_request_from_an_in_process_client_is_rejected(api_key: int) -> None:
    stub = BrokerStub()
    request = build_request(api_key, SERVED[api_key].max, {})
    dispatcher = Dispatcher(cast("Broker", stub))
    refused = dispatcher.handle_request(api_key, SERVED[api_key].max, request, client_id="c")
    with pytest.raises(CloseConnection):
        refused.result()
    asked = dispatcher.handle_request(api_key, SERVED[api_key].max, request, client_id="broker-2", from_broker=True)
    stub.close()
    if asked.done:
        asked.result()  # answered at once; raises where it was refused


@pytest.mark.parametrize("closed", [False, True])
async def test_response_observer_is_not_called_for_a_request_on_a_closed_connection(closed: bool) -> None:
    stub = BrokerStub()
    heard: list[int] = []
    observer = SimpleNamespace(on_response_ready=lambda key, *rest: heard.append(key))
    setattr(stub, "observer", observer)  # noqa: B010 - the stub has none
    version = SERVED[ApiKey.API_VERSIONS].max
    request = build_request(ApiKey.API_VERSIONS, version, {})
    buffers = encode_request(ApiKey.API_VERSIONS, version, 7, "c", request)
    frame = memoryview(bytearray(b"".join(buffers)[4:]))
    end = OneSlot()
    end.closed = closed
    connection = cast("Connection", end)
    dispatcher = Dispatcher(cast("Broker", stub))
    dispatcher.on_frame(frame, connection, ResponseSlot(connection), from_broker=False)
    stub.close()
    outcome = "waiting" if closed else "answered"
    assert (heard, end.outcome) == ([] if closed else [ApiKey.API_VERSIONS], outcome)

"""Client metrics subscriptions and pushes."""

import random
import uuid

import pytest

from minikafka.broker import client_telemetry
from minikafka.broker.client_telemetry import ClientIdentity, ClientSubscription, ClientTelemetry
from minikafka.broker.requests.client_metric import PushedMetrics
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.compressors import Codec, compress

CLIENT = ClientIdentity(1, "app-1", "java", "4.4.0", "127.0.0.1", 5000)


def telemetry(**configs: dict[str, str]) -> ClientTelemetry:
    """Return the state of a broker with these subscriptions."""
    made = ClientTelemetry(1, 100, random.Random(1))
    made.set_subscription_configs(configs)
    return made


def push(
    state: ClientTelemetry,
    to: ClientSubscription,
    now_ms: int,
    *,
    payload: bytes = b"x",
    codec: int = 0,
    subscription_id: int | None = None,
    terminating: bool = False,
) -> ErrorCode:
    """Push as the client of a subscription."""
    metrics = PushedMetrics(1, "app-1", to.instance_id, now_ms, terminating, payload)
    number = to.subscription_id if subscription_id is None else subscription_id
    try:
        state.accept_pushed_metrics(metrics, codec, number, CLIENT, now_ms)
    except KafkaError as error:
        return error.code
    return ErrorCode.NONE


def test_client_matching_several_subscriptions_gets_all_their_metrics_and_the_shortest_interval() -> None:
    """The shortest interval and all metrics; `*` stands for all."""
    state = telemetry(
        a={"metrics": "a.,b.", "interval.ms": "500"},
        b={"metrics": "c.", "match": "client_id=app-.*,client_source_port=5.*"},
        c={"metrics": "d.", "match": "client_software_name=other"},
    )
    found = state.get_subscription(None, CLIENT, 0)
    assert (found.metrics, found.interval_ms) == (("a.", "b.", "c."), 500)
    state.set_subscription_configs({"a": {"metrics": "a.,*"}})
    assert state.get_subscription(found.instance_id, CLIENT, 1).metrics == ("*",)


def test_telemetry_requests_within_the_push_interval_are_throttled() -> None:
    """After an unknown subscription id it may ask at once, and so after a reconnection."""
    state = telemetry(a={"interval.ms": "500"})
    found = state.get_subscription(None, CLIENT, 0)
    with pytest.raises(KafkaError) as raised:
        state.get_subscription(found.instance_id, CLIENT, 499)
    assert raised.value.code is ErrorCode.THROTTLING_QUOTA_EXCEEDED
    assert push(state, found, 500, subscription_id=5) is ErrorCode.UNKNOWN_SUBSCRIPTION_ID
    assert state.get_subscription(found.instance_id, CLIENT, 501) is found
    assert push(state, found, 600) is ErrorCode.THROTTLING_QUOTA_EXCEEDED
    assert push(state, found, 1000) is ErrorCode.NONE
    state.on_disconnect(CLIENT.connection_id)
    again = state.get_subscription(found.instance_id, ClientIdentity(2, "app-1"), 1001)
    assert (again.instance_id, again.last_get_ms) == (found.instance_id, 1001)


def test_push_telemetry_rejects_bad_compression_oversized_payloads_and_terminated_clients() -> None:
    state = telemetry(a={"interval.ms": "100"})
    found = state.get_subscription(None, CLIENT, 0)
    assert push(state, found, 100, codec=9) is ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    assert push(state, found, 200, payload=b"x" * 101) is ErrorCode.TELEMETRY_TOO_LARGE
    assert push(state, found, 300, payload=b"xyz", codec=1) is ErrorCode.INVALID_RECORD
    bomb = compress(Codec.GZIP, b"x" * 1000)
    assert push(state, found, 400, payload=bomb, codec=1) is ErrorCode.INVALID_RECORD
    assert push(state, found, 401, terminating=True) is ErrorCode.NONE
    assert push(state, found, 900) is ErrorCode.INVALID_REQUEST
    nobody = ClientSubscription(uuid.UUID(int=0), 0, (), 100, 0, 1)
    assert push(state, nobody, 900) is ErrorCode.INVALID_REQUEST


@pytest.mark.long
def test_pushed_metrics_are_stored_decompressed_and_the_oldest_are_dropped_at_the_size_limit() -> None:
    """The oldest push is dropped first."""
    size = client_telemetry.PUSHED_BYTES_MAX // 2
    state = ClientTelemetry(1, size, random.Random(1))
    state.set_subscription_configs({"a": {"interval.ms": "100"}})
    subscription = state.get_subscription(None, CLIENT, 0)
    for number in range(3):
        data = compress(Codec.ZSTD, bytes([number]) * size)
        assert push(state, subscription, number * 100, payload=data, codec=4) is ErrorCode.NONE
    kept = [(metrics.payload[0], len(metrics.payload)) for metrics in state.pushed]
    assert kept == [(1, size), (2, size)]

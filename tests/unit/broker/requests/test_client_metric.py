"""Metrics in the format of OpenTelemetry."""

import struct
import uuid

import pytest

from minikafka.broker.requests.client_metric import ClientMetric, PushedMetrics, decode_metrics


def field(number: int, content: bytes) -> bytes:
    """Return a field that has a length of less than 128 bytes."""
    return bytes([number << 3 | 2, len(content)]) + content


def label(key: str, value: str) -> bytes:
    """Return a key-value pair."""
    return field(1, key.encode()) + field(2, field(1, value.encode()))


def payload() -> bytes:
    """Return a sum of integers and a gauge, of a client with a label."""
    total = b"\x31" + struct.pack("<q", 7) + field(7, label("topic", "t"))
    rate = b"\x21" + struct.pack("<d", 0.5)
    metrics = field(2, field(1, b"sent") + field(7, field(1, total)))
    metrics += field(2, field(1, b"rate") + field(5, field(1, rate)))
    return field(1, field(1, field(1, label("rack", "a"))) + field(2, metrics))


def pushed(data: bytes) -> PushedMetrics:
    """Return a push with this payload."""
    return PushedMetrics(1, "app", uuid.UUID(int=5), 0, False, data)


def test_metric_values_and_labels_are_decoded() -> None:
    assert list(decode_metrics(payload())) == [
        ClientMetric("sent", 7, {"rack": "a", "topic": "t"}),
        ClientMetric("rate", 0.5, {"rack": "a"}),
    ]
    assert pushed(payload()).value("rate") == 0.5
    assert pushed(payload()).value("other") is None


@pytest.mark.parametrize("data", [b"xyz", payload()[:-3], b"\x0a\xff"])
def test_malformed_metrics_payload_raises_value_error(data: bytes) -> None:
    """A client may push anything; the test that reads it gets the error."""
    with pytest.raises(ValueError, match="not OpenTelemetry MetricsData"):
        _ = pushed(data).metrics

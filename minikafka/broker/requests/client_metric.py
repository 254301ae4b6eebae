"""Decodes the metrics that clients push to brokers: OpenTelemetry's protocol buffers.

Reads only the types that Kafka's clients send: gauges and sums of numbers, with their labels.
Counterpart: opentelemetry/proto/metrics/v1/metrics.proto. KIP-714.
"""

import struct
import uuid
from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import TypeAlias

from msgspec import Struct

_Field: TypeAlias = int | memoryview

_VARINT = 0
_FIXED64 = 1
_BYTES = 2
_FIXED32 = 5
_LONG = struct.Struct("<q")
_DOUBLE = struct.Struct("<d")
_GAUGE = 5
_SUM = 7
_AS_DOUBLE = 4
_AS_LONG = 6
_LABELS = 7


class ClientMetric(Struct, frozen=True):
    """One value of a client's metric, for example `org.apache.kafka.producer.record.error.total`.

    `labels` has the labels of the value, for example the topic, and those of the client.
    """

    name: str
    value: float
    labels: Mapping[str, str]


class PushedMetrics(Struct, frozen=True, dict=True):
    """The metrics that a client sent in one PushTelemetry request.

    Attributes:
        broker: the broker that received it.
        client_instance_id: identifies the client instance; `clientInstanceId()` in Java.
        received_ms: milliseconds since 1970, on the clock of the brokers.
        terminating: True for the last push of a client that closes.
        payload: the decompressed bytes, in the format of OpenTelemetry.
    """

    broker: int
    client_id: str | None
    client_instance_id: uuid.UUID
    received_ms: int
    terminating: bool
    payload: bytes

    @cached_property
    def metrics(self) -> tuple[ClientMetric, ...]:
        """The decoded metrics.

        Raises:
            ValueError: the payload is malformed.
        """
        return tuple(decode_metrics(self.payload))

    def value(self, name: str) -> float | None:
        """Return the first value of a metric, or None if the client did not push it."""
        return next((metric.value for metric in self.metrics if metric.name == name), None)


def decode_metrics(payload: bytes) -> Iterator[ClientMetric]:
    """Return the metrics in an OpenTelemetry `MetricsData` message.

    Raises:
        ValueError: the payload is malformed.
    """
    try:
        for resource in _length_delimited_fields(memoryview(payload), 1):
            labels: dict[str, str] = {}
            for attributes in _length_delimited_fields(resource, 1):
                labels |= _decode_labels(attributes, 1)
            for scope in _length_delimited_fields(resource, 2):
                for metric in _length_delimited_fields(scope, 2):
                    yield from _decode_data_points(metric, labels)
    except (IndexError, struct.error, UnicodeDecodeError) as error:
        raise ValueError("the payload is not OpenTelemetry MetricsData") from error


def _decode_data_points(metric: memoryview, labels: Mapping[str, str]) -> Iterator[ClientMetric]:
    name = "".join(str(text, "utf-8") for text in _length_delimited_fields(metric, 1))
    for kind in (_GAUGE, _SUM):
        for data in _length_delimited_fields(metric, kind):
            for point in _length_delimited_fields(data, 1):
                value = 0.0
                for number, field in _decode_fields(point):
                    if isinstance(field, memoryview) and number == _AS_DOUBLE:
                        value = _DOUBLE.unpack(field)[0]
                    elif isinstance(field, memoryview) and number == _AS_LONG:
                        value = _LONG.unpack(field)[0]
                yield ClientMetric(name, value, {**labels, **_decode_labels(point, _LABELS)})


def _decode_labels(message: memoryview, field_number: int) -> dict[str, str]:
    """Return the key-value pairs in field `field_number`, with values as text."""
    labels = {}
    for pair in _length_delimited_fields(message, field_number):
        key = "".join(str(text, "utf-8") for text in _length_delimited_fields(pair, 1))
        labels[key] = "".join(
            str(value, "utf-8") if isinstance(value, memoryview) else str(value)
            for held in _length_delimited_fields(pair, 2)
            for _, value in _decode_fields(held)
        )
    return labels


def _length_delimited_fields(message: memoryview, wanted_field_number: int) -> Iterator[memoryview]:
    """Return the fields `wanted_field_number` that have a length: messages, texts and bytes."""
    for field_number, field in _decode_fields(message):
        if field_number == wanted_field_number and isinstance(field, memoryview):
            yield field


def _decode_fields(message: memoryview) -> Iterator[tuple[int, _Field]]:
    """Return number and value of each field; fixed numbers stay bytes."""
    position = 0
    while position < len(message):
        tag, position = _read_varint(message, position)
        kind = tag & 7
        field = tag >> 3
        if kind == _VARINT:
            value, position = _read_varint(message, position)
            yield field, value
            continue
        if kind == _BYTES:
            size, position = _read_varint(message, position)
        elif kind in (_FIXED64, _FIXED32):
            size = 8 if kind == _FIXED64 else 4
        else:
            raise ValueError(f"the payload is not OpenTelemetry MetricsData: wire type {kind}")
        if position + size > len(message):
            raise ValueError("the payload is not OpenTelemetry MetricsData: it is cut off")
        yield field, message[position : position + size]
        position += size


def _read_varint(message: memoryview, position: int) -> tuple[int, int]:
    """Return the number at a position, and the position after it."""
    value = shift = 0
    while True:
        byte = message[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value, position
        shift += 7

"""Random messages of any API and version, with kio as the reference codec."""

import io
import random
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from typing import Any
from uuid import UUID

import pytest
from hypothesis import settings
from kio.schema.errors import ErrorCode
from kio.serial import entity_reader, entity_writer

from minikafka.core.wire.broker_messages import BrokerMessage
from minikafka.core.wire.schemas import EntityClass, SchemaField, schema_fields
from minikafka.core.wire.versions import SERVED

EVERY_API = pytest.mark.parametrize("api_key", list(SERVED))
ALL_VERSIONS = [(int(key), version) for key, row in SERVED.items() for version in range(row.min, row.max + 1)]

_LETTERS = "aZ0 .-\0\n\x7féß€\ud7ff\ufffd\U0001f41f\U0010ffff"
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def served(api_key: int) -> range:
    """Return the served versions of an API."""
    return range(SERVED[api_key].min, SERVED[api_key].max + 1)


def examples(*test: object, share: int = 10) -> Iterator[random.Random]:
    """Return a generator of chance for each example of a test.

    To build strategies of Hypothesis for whole messages takes longer than to test their codecs.
    The profile of Hypothesis still decides whether the examples are new ones, and a `share` of
    its number how many there are. The report of a failed test shows the seed of the example.
    """
    new = "" if settings.default.derandomize else f"{random.getrandbits(64):x} "
    for number in range(max(settings.default.max_examples // share, 1)):
        seed = f"{new}{' '.join(map(str, test))} {number}"
        print(f"example: random.Random({seed!r})")
        yield random.Random(seed)


def _integer(low: int, high: int) -> Callable[[random.Random], int]:
    edges = [edge for edge in (low, -1, 0, 1, 127, 128, high) if low <= edge <= high]

    def draw(chance: random.Random) -> int:
        if chance.random() < 0.3:
            return chance.choice(edges)
        return chance.randint(low, high) >> chance.randrange(high.bit_length())

    return draw


def text(chance: random.Random) -> str:
    """Return any text; its length takes two bytes now and then."""
    if chance.random() < 0.2:
        return "é" * chance.randint(60, 130)
    return "".join(chance.choices(_LETTERS, k=chance.randint(0, 6)))


def binary(chance: random.Random, most: int = 200) -> bytes:
    """Return any bytes."""
    return chance.randbytes(chance.choice((0, 1, chance.randint(0, most))))


_I64 = _integer(-(2**40), 2**40)
_I32 = _integer(-(2**31), 2**31 - 1)
_PRIMITIVES: dict[str, Callable[[random.Random], Any]] = {
    "int8": _integer(-(2**7), 2**7 - 1),
    "int16": _integer(-(2**15), 2**15 - 1),
    "int32": _I32,
    "int64": _integer(-(2**63), 2**63 - 1),
    "uint16": _integer(0, 2**16 - 1),
    "bool": lambda chance: chance.random() < 0.5,
    "float64": lambda chance: chance.choice((0.0, -0.5, 1e300, chance.random())),
    "string": text,
    "bytes": binary,
    "records": binary,
    "uuid": lambda chance: UUID(int=chance.getrandbits(128)) if chance.random() < 0.7 else None,
    "error_code": lambda chance: chance.choice(list(ErrorCode)),
    "timedelta_i32": lambda chance: timedelta(milliseconds=_I32(chance)),
    "timedelta_i64": lambda chance: timedelta(milliseconds=_I64(chance)),
    "datetime_i64": lambda chance: _EPOCH + timedelta(milliseconds=chance.randint(0, 4_000_000_000_000)),
}


def _value(chance: random.Random, item: SchemaField) -> Any:
    # The schema library cannot write null in a tagged field; the default stands for absent, but
    # for structs, of which it knows no default.
    nullable = item.nullable and (item.is_array or item.kafka_type != "uuid")
    if item.tag is None:
        if nullable and chance.random() < 0.3:
            return None
    elif (item.struct is None or item.is_array) and chance.random() < 0.4:
        return item.default
    while True:
        if item.is_array:
            value: Any = tuple(_one(chance, item) for _ in range(chance.randint(0, 3)))
        else:
            value = _one(chance, item)
        if item.tag is None or not (
            value is None or (item.struct is not None and not item.is_array and value == item.default)
        ):
            return value


def _one(chance: random.Random, item: SchemaField) -> Any:
    if item.struct is not None:
        return entity_of(chance, item.struct)
    return _PRIMITIVES[item.kafka_type or ""](chance)


def entity_of(chance: random.Random, struct: EntityClass) -> Any:
    """Return an arbitrary entity of a struct."""
    return struct(**{item.name: _value(chance, item) for item in schema_fields(struct)})


def written(entity: Any) -> bytes:
    """Return the bytes of an entity by the schema library's own writer."""
    if isinstance(entity, BrokerMessage):
        entity = entity.to_encodable_message()
    with io.BytesIO() as out:
        entity_writer(type(entity))(out, entity)
        return out.getvalue()


def read(struct: EntityClass, body: bytes) -> Any:
    """Return the entity in `body` by the schema library's own reader."""
    entity, size = entity_reader(struct)(body, 0)
    assert size == len(body)
    return entity


def frame_of(body: bytes) -> memoryview:
    """Return bytes as a connection hands them in: writable."""
    return memoryview(bytearray(body))

"""Other libraries write values of generated schemas, and judge what minikafka makes of them.

`MINIKAFKA_SCHEMA_EXAMPLES=5000` tries more than the gate does.
"""

import io
import json
import os
from base64 import urlsafe_b64encode
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from itertools import count
from random import Random
from struct import pack, unpack
from typing import Any
from uuid import UUID

import fastavro
from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    header_schema_id_serializer,
    prefix_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format, message_factory

from minikafka.cli.data.record_codecs import LineEncoder
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.schema_registry.record_decoding import build_payload_decoder, split_schema_id
from minikafka.schema_registry.record_encoding import build_payload_encoder
from minikafka.schema_registry.whole_schema import SchemaWithReferences

SEEDS = range(int(os.environ.get("MINIKAFKA_SCHEMA_EXAMPLES", "60")))
# Names of branches and symbols, and texts that look like other types.
TEXTS = ["", "a", "A", "12", "NaN", "2030-01-02", "string", "null", "é日本", "int"]
Draw = Callable[[], Any]


def draw_float(random: Random) -> float:
    return float(unpack("<f", pack("<f", random.choice([0.0, 1.0, 0.1, -2.5e30, random.random()])))[0])


def draw_double(random: Random) -> float:
    return random.choice([0.0, 1.0, 0.1, 1e300, 2.0**60, random.random()])


def draw_integer(random: Random, bits: int) -> int:
    return random.choice([0, 12, -(2 ** (bits - 1)), random.getrandbits(bits - 1)])


def draw_bytes(random: Random) -> bytes:
    return random.choice([b"", b"A", b"12", random.randbytes(5)])


class AvroTypes:
    """Generates types, each with a function that draws its values as fastavro takes them."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.names = (f"shop.T{number}" for number in count())

    def scalar(self) -> tuple[Any, Draw]:
        random, name, scale = self.random, next(self.names), self.random.choice([0, 2, 9])
        decimal = {"logicalType": "decimal", "precision": 25, "scale": scale}

        def amount() -> Decimal:
            return Decimal(f"{random.choice([0, 5, 12594, -random.getrandbits(80)])}e-{scale}")

        def moment() -> datetime:
            return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=random.randint(-(10**9), 10**10))

        choices: list[tuple[Any, Draw]] = [
            ("null", lambda: None),
            ("boolean", lambda: random.random() < 0.5),
            ("int", lambda: draw_integer(random, 32)),
            ("long", lambda: draw_integer(random, 64)),
            ("float", lambda: draw_float(random)),
            ("double", lambda: draw_double(random)),
            ("string", lambda: random.choice(TEXTS)),
            ("bytes", lambda: draw_bytes(random)),
            ({"type": "enum", "name": name, "symbols": ["A", "NaN"]}, lambda: random.choice(["A", "NaN"])),
            ({"type": "fixed", "name": name, "size": 2}, lambda: random.choice([b"12", random.randbytes(2)])),
            ({"type": "bytes", **decimal}, amount),
            ({"type": "fixed", "name": name, "size": 12, **decimal}, amount),
            ({"type": "string", "logicalType": "uuid"}, lambda: UUID(int=random.getrandbits(128))),
            ({"type": "int", "logicalType": "date"}, lambda: date.fromordinal(random.randint(1, 3_652_059))),
            ({"type": "int", "logicalType": "time-millis"}, lambda: time(random.randrange(24), 59, 59, 999_000)),
            ({"type": "long", "logicalType": "timestamp-millis"}, moment),
            ({"type": "long", "logicalType": "timestamp-micros"}, moment),
        ]
        return random.choice(choices)

    def record(self, depth: int) -> tuple[Any, Draw]:
        names = self.random.sample(["a", "b", "string"], self.random.randint(1, 2))
        fields = {name: self.union(depth) if self.random.random() < 0.6 else self.single(depth) for name in names}
        listed = [{"name": name, "type": kind} for name, (kind, _) in fields.items()]
        schema = {"type": "record", "name": next(self.names), "fields": listed}
        return schema, lambda: {name: draw() for name, (_, draw) in fields.items()}

    def single(self, depth: int) -> tuple[Any, Draw]:
        random = self.random
        kind = random.choice(["scalar", "scalar", "record", "record", "array", "map"]) if depth else "scalar"
        if kind in ("scalar", "record"):
            return self.scalar() if kind == "scalar" else self.record(depth - 1)
        inner, draw = random.choice([self.single, self.union])(depth - 1)
        if kind == "array":
            return {"type": kind, "items": inner}, lambda: [draw() for _ in range(random.randrange(3))]
        keys = ["a", "b", "string", "map"]
        return {"type": kind, "values": inner}, lambda: {
            key: draw() for key in random.sample(keys, random.randrange(3))
        }

    def union(self, depth: int) -> tuple[Any, Draw]:
        branches = {}
        for _ in range(self.random.randint(2, 5)):
            kind, draw = self.single(depth)
            branches[kind if isinstance(kind, str) else kind.get("name", kind["type"])] = kind, draw

        def draw_branch() -> tuple[str, Any]:
            name = self.random.choice(list(branches))
            return name, branches[name][1]()

        return [kind for kind, _ in branches.values()], draw_branch


def generate_avro(seed: int) -> tuple[SchemaWithReferences, Any]:
    schema, draw = AvroTypes(Random(seed)).record(2)
    return SchemaWithReferences(1, "AVRO", json.dumps(schema)), draw()


def generate_protobuf(seed: int) -> tuple[SchemaWithReferences, Any]:
    """Return a file whose messages share the names of their fields, and one of its messages."""
    random = Random(seed)
    kinds = ["int32", "sint64", "uint64", "float", "double", "bool", "string", "bytes", "Size", "M0", "M2"]
    kinds += ["confluent.type.Decimal"] * 3 + [f"google.protobuf.{name}" for name in ("Timestamp", "Int64Value")]
    shapes = ["{} {};", "optional {} {};", "repeated {} {};", "map<string, {}> {};", "oneof of{2} {{ {0} {1}; }}"]
    imports = ["confluent/type/decimal", "google/protobuf/timestamp", "google/protobuf/wrappers"]
    text = 'syntax = "proto3";' + random.choice(["", "package shop;"])
    text += "".join(f'import "{name}.proto";' for name in imports) + "enum Size { S = 0; L = 1; }"
    for index in range(3):
        names = enumerate(random.sample(["a", "b", "order_id", "note"], random.randint(1, 3)), 1)
        fields = [random.choice(shapes).format(random.choice(kinds), f"{name} = {at}", at) for at, name in names]
        text += f"message M{index} {{ {' '.join(fields)} }}"
    schema = SchemaWithReferences(1, "PROTOBUF", text)
    file, pool = schema.protobuf_file()
    descriptor = pool.FindMessageTypeByName(f"{file.package}.M{random.randrange(3)}".lstrip("."))
    message = message_factory.GetMessageClass(descriptor)()
    json_format.ParseDict(draw_message(random, descriptor, 3), message)
    return schema, message


def draw_message(random: Random, descriptor: Any, depth: int) -> Any:
    if descriptor.name == "Decimal":  # as Confluent's libraries fill it
        number = random.choice([0, 5, 12594, -random.getrandbits(80)])
        raw = number.to_bytes(max(number, ~number).bit_length() // 8 + 1, signed=True)
        return {
            "value": urlsafe_b64encode(raw).decode(),
            "precision": len(str(abs(number))),
            "scale": random.randint(-2, 9),
        }
    if descriptor.name == "Timestamp":
        return f"2030-01-02T03:04:05.{random.randrange(10**9):09}Z"
    if descriptor.name == "Int64Value":
        return str(draw_integer(random, 64))
    message = {}
    for field in descriptor.fields:
        if depth and random.random() < 0.8:
            if field.message_type and field.message_type.GetOptions().map_entry:
                message[field.name] = {random.choice(TEXTS): draw_field(random, field.message_type.fields[1], depth)}
            else:
                item = draw_field(random, field, depth)
                is_repeated = (
                    field.is_repeated if hasattr(field, "is_repeated") else field.label == field.LABEL_REPEATED
                )
                message[field.name] = [item] if is_repeated else item
    return message


def draw_field(random: Random, field: Any, depth: int) -> Any:
    if field.message_type:
        return draw_message(random, field.message_type, depth - 1)
    return {
        field.TYPE_INT32: draw_integer(random, 32),
        field.TYPE_SINT64: draw_integer(random, 64),
        field.TYPE_UINT64: random.getrandbits(64),
        field.TYPE_FLOAT: draw_float(random),
        field.TYPE_DOUBLE: draw_double(random),
        field.TYPE_BOOL: random.random() < 0.5,
        field.TYPE_STRING: random.choice(TEXTS),
        field.TYPE_BYTES: urlsafe_b64encode(draw_bytes(random)).decode(),
        field.TYPE_ENUM: random.randrange(3),
    }[field.type]


def copy_as_json(schema: SchemaWithReferences, value: bytes, headers: list[tuple[str, Any]]) -> tuple[bytes, bytes]:
    """Decode and encode a record as `consume` and `produce` do; return its data before and after."""
    original = split_schema_id("value", value, headers)
    assert original is not None
    text = build_payload_decoder(schema)(original.data)
    encoder = LineEncoder({"value": build_payload_encoder(schema)})
    record = OutgoingRecord(None, text.encode(), tuple(headers))
    encoder.encode(record)
    copy = split_schema_id("value", record.value, record.headers)
    assert copy is not None
    assert copy.schema == schema.id
    return original.data, copy.data


def serializer_config(seed: int) -> dict[str, Any]:
    return {"schema.id.serializer": header_schema_id_serializer if seed % 2 else prefix_schema_id_serializer}


def test_avro_of_confluent_is_copied_byte_for_byte() -> None:
    registry = SchemaRegistryClient.new_client({"url": "mock://"})
    for seed in SEEDS:
        schema, value = generate_avro(seed)
        headers: list[tuple[str, Any]] = []
        serialize = AvroSerializer(registry, schema.text, conf=serializer_config(seed))
        original, copy = copy_as_json(
            schema, serialize(value, SerializationContext(f"t{seed}", "value", headers)), headers
        )
        assert copy == original, seed


def test_protobuf_of_confluent_is_copied_with_its_message() -> None:
    registry = SchemaRegistryClient.new_client({"url": "mock://"})
    for seed in SEEDS:
        schema, message = generate_protobuf(seed)
        headers: list[tuple[str, Any]] = []
        serialize = ProtobufSerializer(type(message), registry, conf=serializer_config(seed))
        original, copy = copy_as_json(
            schema, serialize(message, SerializationContext(f"t{seed}", "value", headers)), headers
        )
        start = len(original) - message.ByteSize()  # the index of the message comes first
        assert (copy[:start], type(message).FromString(copy[start:])) == (original[:start], message), seed


def test_json_of_fastavro_loads_byte_for_byte() -> None:
    for seed in SEEDS:
        schema, value = generate_avro(seed)
        parsed, text, data = fastavro.parse_schema(json.loads(schema.text)), io.StringIO(), io.BytesIO()
        fastavro.json_writer(text, parsed, [value])
        fastavro.schemaless_writer(data, parsed, value)
        assert build_payload_encoder(schema, native_json=True)(text.getvalue())[5:] == data.getvalue(), seed


def test_json_of_protobuf_loads_as_the_same_message() -> None:
    for seed in SEEDS:
        schema, message = generate_protobuf(seed)
        name = message.DESCRIPTOR.name
        text = json_format.MessageToJson(message, preserving_proto_field_name=seed % 2 == 0)
        data = build_payload_encoder(schema, name, native_json=True)(text)
        assert type(message).FromString(data[6 if name == "M0" else 7 :]) == message, seed

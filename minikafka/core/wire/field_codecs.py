"""Describes the values of internal records, so that one layout both encodes and decodes.

The layouts are those of Kafka's flexible versions: compact strings and arrays, and tagged fields
at the end of each struct. `RecordReader` lists the exceptions for malformed bytes. Counterpart:
the JSON schemas of the coordinators' records. KIP-482, KIP-893.

>>> layout = tuple_of(STRING, array_of(SHORT))
>>> layout.write(("a", [7])).hex(" ")
'02 61 02 00 07 00'
>>> layout.read(RecordReader(bytes.fromhex("02 61 02 00 07 00")))
('a', (7,))
"""

import struct
from collections.abc import Callable, Collection, Iterable, Mapping
from operator import attrgetter
from typing import Any

from msgspec import Struct

from minikafka.core.wire.primitives import INT16, INT32, encode_compact_bytes, encode_uvarint
from minikafka.core.wire.record_reader import INT64, RecordReader

NO_TAGS = b"\0"


class FieldCodec(Struct, frozen=True):
    """The functions that encode and decode the values of one type."""

    write: Callable[[Any], bytes]
    read: Callable[[RecordReader], Any]


class TaggedField(Struct, frozen=True):
    """A tagged field of `struct_of`, which is not written if its value is `omitted`."""

    tag: int
    codec: FieldCodec
    omitted: object = None


BYTE = FieldCodec(struct.Struct(">b").pack, RecordReader.read_int8)
SHORT = FieldCodec(INT16.pack, RecordReader.read_int16)
PORT = FieldCodec(struct.Struct(">H").pack, lambda reader: reader.read_int16() & 0xFFFF)
INT = FieldCodec(INT32.pack, RecordReader.read_int32)
LONG = FieldCodec(INT64.pack, RecordReader.read_int64)
ID = FieldCodec(attrgetter("bytes"), RecordReader.read_uuid)
DATA = FieldCodec(encode_compact_bytes, RecordReader.read_compact_bytes)
STRING = FieldCodec(encode_compact_bytes, RecordReader.read_compact_string)
NULLABLE_STRING = FieldCodec(encode_compact_bytes, RecordReader.read_nullable_compact_string)


def array_of(item: FieldCodec, *, null_is_empty: bool = False) -> FieldCodec:
    """Return the codec of an array, which is decoded to a tuple."""
    count = RecordReader.read_nullable_compact_array_length if null_is_empty else RecordReader.read_compact_array_length

    def write(items: Collection[object]) -> bytes:
        return encode_uvarint(len(items) + 1) + b"".join(map(item.write, items))

    return FieldCodec(write, lambda reader: tuple(item.read(reader) for _ in range(count(reader))))


def tuple_of(*fields: FieldCodec) -> FieldCodec:
    """Return the codec of a struct whose value is a tuple of its fields."""

    def write(values: Iterable[object]) -> bytes:
        parts = [field.write(value) for field, value in zip(fields, values, strict=True)]
        return b"".join(parts) + NO_TAGS

    def read(reader: RecordReader) -> tuple[object, ...]:
        values = tuple(field.read(reader) for field in fields)
        reader.skip_tagged_fields()
        return values

    return FieldCodec(write, read)


def struct_of(struct_class: Callable[..., object], /, **fields: FieldCodec | TaggedField) -> FieldCodec:
    """Return the codec of a struct whose value is an instance of `struct_class`.

    Args:
        fields: the codec of each attribute, in the order of the bytes. A tagged field that a
            record lacks gets the default of `struct_class`.
    """
    plain = [(name, field) for name, field in fields.items() if isinstance(field, FieldCodec)]
    tagged = [(name, field) for name, field in fields.items() if isinstance(field, TaggedField)]

    def write(value: object) -> bytes:
        parts = [field.write(getattr(value, name)) for name, field in plain]
        tags = {
            field.tag: field.codec.write(getattr(value, name))
            for name, field in tagged
            if getattr(value, name) != field.omitted
        }
        return b"".join(parts) + encode_tagged_fields(tags)

    def read(reader: RecordReader) -> object:
        values = {name: field.read(reader) for name, field in plain}
        tags = reader.read_tagged_fields()
        for name, field in tagged:
            if field.tag in tags:
                values[name] = field.codec.read(RecordReader(tags[field.tag]))
        return struct_class(**values)

    return FieldCodec(write, read)


def nullable(codec: FieldCodec) -> FieldCodec:
    """Return the codec of a struct that can be None: a signed byte precedes it."""
    return FieldCodec(
        lambda value: b"\xff" if value is None else b"\x01" + codec.write(value),
        lambda reader: None if reader.read_int8() < 0 else codec.read(reader),
    )


def converting_codec(
    codec: FieldCodec, before_write: Callable[[Any], object], after_read: Callable[[Any], object]
) -> FieldCodec:
    """Return the codec of values that are stored in another form, which `codec` handles."""
    return FieldCodec(lambda value: codec.write(before_write(value)), lambda reader: after_read(codec.read(reader)))


def encode_tagged_fields(fields: Mapping[int, bytes]) -> bytes:
    """Return tagged fields, in the order of `fields`."""
    parts = [encode_uvarint(tag) + encode_uvarint(len(data)) + data for tag, data in fields.items()]
    return encode_uvarint(len(fields)) + b"".join(parts)

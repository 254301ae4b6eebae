"""Turns Avro's binary encoding into values in the default form of `avro_values`.

fastavro is not used, because it could neither count its work nor limit its recursion.
"""

import json
import math
from collections.abc import Callable
from contextlib import suppress
from datetime import date, timedelta
from struct import pack, unpack
from typing import Any

from minikafka.schema_registry.avro.avro_types import AvroType
from minikafka.schema_registry.avro.avro_values import decode_bytes_or_decimal, name_branch_if_needed
from minikafka.schema_registry.record_values import ByteReader, check_nesting
from minikafka.schema_registry.schema_limits import count_toward_work_limit

_STEPS_PER_VALUE = 2

type _Read = Callable[[AvroType, ByteReader, int], Any]
"""Reads a value of one kind of type, given the number of records, arrays and maps around it.

Its caller counts the work for the value, which saves a call for each one.
"""


class AvroReader:
    """Reads the keys or values of one schema.

    Args:
        dates_as_text: return a date as "2030-12-31" instead of a number of days.
    """

    def __init__(self, root: AvroType, *, dates_as_text: bool) -> None:
        self._root = root
        self._by_kind: dict[str, _Read] = {
            **_SCALARS,
            "int": _read_int_or_date if dates_as_text else _SCALARS["long"],
            "array": self._read_array_or_map,
            "map": self._read_array_or_map,
            "record": self._read_record,
            "error": self._read_record,
            "union": self._read_union,
        }

    def read(self, data: ByteReader) -> Any:
        """Read a whole key or value; raise ValueError if the data does not fit."""
        root = self._root
        if root.kind == "bytes":  # Confluent's serializers write such a value without its length
            return decode_bytes_or_decimal(root, data.read())
        count_toward_work_limit(_STEPS_PER_VALUE)
        value = self._by_kind[root.kind](root, data, 0)
        return {"null": None} if value is None and root.kind == "union" else value  # a bare null is a tombstone

    def _read_union(self, union: AvroType, data: ByteReader, levels: int) -> Any:
        index = data.read_index(len(union.parts))
        branch = union.parts[index]
        count_toward_work_limit(_STEPS_PER_VALUE)
        value = self._by_kind[branch.kind](branch, data, levels)
        return None if value is None else name_branch_if_needed(union, index, value)

    def _read_record(self, record: AvroType, data: ByteReader, levels: int) -> dict[str, Any]:
        check_nesting(levels + 1)
        values = {}
        for field in record.fields:
            count_toward_work_limit(_STEPS_PER_VALUE)
            values[field.name] = self._by_kind[field.type.kind](field.type, data, levels + 1)
        return values

    def _read_array_or_map(self, avro_type: AvroType, data: ByteReader, levels: int) -> list[Any] | dict[str, Any]:
        check_nesting(levels + 1)
        is_map = avro_type.kind == "map"
        [item_type] = avro_type.parts
        read_item = self._by_kind[item_type.kind]
        keys, items = [], []
        while count := data.read_varint():
            if count < 0:
                data.read_varint()  # the size of the block
            for _ in range(abs(count)):
                if is_map:
                    keys.append(data.read_exactly(data.read_varint()).decode())
                count_toward_work_limit(_STEPS_PER_VALUE)
                items.append(read_item(item_type, data, levels + 1))
        return dict(zip(keys, items, strict=True)) if is_map else items


def _decode_float(struct_format: str, raw: bytes) -> float | str:
    (value,) = unpack(struct_format, raw)
    if not math.isfinite(value):
        return json.dumps(value)
    if struct_format == "<f" and abs(value) < 1e38:  # 0.1, not 0.10000000149011612
        forms = (float(f"{value:.{digits}g}") for digits in range(6, 10))
        return next(form for form in forms if pack(struct_format, form) == raw)
    return float(value)


def _read_int_or_date(avro_type: AvroType, data: ByteReader, _: int) -> int | str:
    number = data.read_varint()
    if avro_type.properties.get("logicalType") == "date":
        with suppress(OverflowError):  # outside of the years 1 to 9999
            return (date(1970, 1, 1) + timedelta(days=number)).isoformat()
    return number


_SCALARS: dict[str, _Read] = {
    "null": lambda _, __, ___: None,
    "boolean": lambda _, data, __: data.read_exactly(1) != b"\0",
    "long": lambda _, data, __: data.read_varint(),
    "float": lambda _, data, __: _decode_float("<f", data.read_exactly(4)),
    "double": lambda _, data, __: _decode_float("<d", data.read_exactly(8)),
    "bytes": lambda avro_type, data, _: decode_bytes_or_decimal(avro_type, data.read_exactly(data.read_varint())),
    "string": lambda _, data, __: data.read_exactly(data.read_varint()).decode(),
    "fixed": lambda avro_type, data, _: decode_bytes_or_decimal(avro_type, data.read_exactly(avro_type.size)),
    "enum": lambda avro_type, data, _: avro_type.symbols[data.read_index(len(avro_type.symbols))],
}

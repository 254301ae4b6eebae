"""Finds data of one Protobuf schema that another one reads wrongly.

Fields are compared by number, because data has no names. Some types have the same encoding, so one
can replace another. Counterpart: io.confluent.kafka.schemaregistry.protobuf.diff.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from minikafka.schema_registry.deep_comparison import Comparing, TypePair, compare_deeply
from minikafka.schema_registry.protobuf_types import (
    SCALARS,
    NamedType,
    ProtobufField,
    ProtobufTypes,
)
from minikafka.schema_registry.schema_limits import spend

__all__ = ["ProtobufChange", "changed_encodings"]

_ENUM = SCALARS["int32"]
_TEXT = SCALARS["string"]
_PATH_LENGTH_MAX = 1_000


class ProtobufChange(NamedTuple):
    """A change that breaks the reading of older data.

    Attributes:
        kind: its name in Confluent Schema Registry.
        path: names of messages, then the number of the field.
    """

    kind: str
    path: str


def changed_encodings(old: ProtobufTypes, new: ProtobufTypes) -> list[ProtobufChange]:
    """Return why `new` cannot read all data of `old`."""
    return compare_deeply(_Comparison(old, new).compare, TypePair(old, new))


class _Comparison:
    def __init__(self, old: ProtobufTypes, new: ProtobufTypes) -> None:
        self._old, self._new = old, new

    def compare(self, pair: TypePair) -> Comparing:
        """Yield the changes of two files, or of two messages with their path as the context."""
        if pair.context is None:
            return self._files()
        return self._messages(pair.one, pair.other, pair.context[:_PATH_LENGTH_MAX])

    def _files(self) -> Comparing:
        if self._old.package != self._new.package:
            yield ProtobufChange("PACKAGE_CHANGED", "#/")
        for name, before in self._old.own.items():
            spend(10)
            after = self._new.own.get(name)
            path = f"#/{name.replace('.', '/')}"
            if before.is_enum:
                continue
            if after is None or after.is_enum:
                yield ProtobufChange("MESSAGE_REMOVED", path)
            else:
                yield from self._messages(before, after, path)

    def _messages(self, before: NamedType, after: NamedType, path: str) -> Comparing:
        yield from _joined(before, after, path)
        gone = _one_ofs(before.fields.values()) - _one_ofs(after.fields.values())
        gone -= _one_ofs(
            before.fields[number] for number in after.fields if number in before.fields
        )
        for number in sorted({**before.fields, **after.fields}):
            spend(4)
            former, field = before.fields.get(number), after.fields.get(number)
            place = path if field is None or not field.one_of else f"{path}/{field.one_of}"
            if former is None:
                if field is not None and field.label == "required":
                    yield ProtobufChange("REQUIRED_FIELD_ADDED", f"{place}/{number}")
            elif field is not None:
                yield from self._fields(former, field, before, after, f"{place}/{number}")
            elif former.label == "required":
                yield ProtobufChange("REQUIRED_FIELD_REMOVED", f"{path}/{number}")
            elif former.one_of and former.one_of not in gone:
                yield ProtobufChange("ONEOF_FIELD_REMOVED", f"{path}/{former.one_of}/{number}")

    def _fields(
        self,
        former: ProtobufField,
        field: ProtobufField,
        before: NamedType,
        after: NamedType,
        path: str,
    ) -> Comparing:
        pairs = [(former.type, field.type)]
        if former.key_type and field.key_type:
            pairs.insert(0, (former.key_type, field.key_type))
        elif former.key_type or field.key_type:
            yield ProtobufChange("FIELD_KIND_CHANGED", path)
            return
        for old_name, new_name in pairs:
            old_type = self._old.find(old_name, before.full_name)
            new_type = self._new.find(new_name, after.full_name)
            old_code, new_code = _encoding(old_name, old_type), _encoding(new_name, new_type)
            if (old_code is None) != (new_code is None):
                yield ProtobufChange("FIELD_KIND_CHANGED", path)
            elif old_code is None:
                yield from self._types(old_name, old_type, new_name, new_type, path)
            elif old_code != new_code:
                yield ProtobufChange("FIELD_SCALAR_KIND_CHANGED", path)
            elif _other_label(former, field) and old_code != _TEXT:
                yield ProtobufChange("FIELD_NUMERIC_LABEL_CHANGED", path)

    def _types(
        self,
        old_name: str,
        old_type: NamedType | None,
        new_name: str,
        new_type: NamedType | None,
        path: str,
    ) -> Comparing:
        """Compare the messages of two fields."""
        if old_type is None or new_type is None:
            if old_name != new_name:
                yield ProtobufChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif old_type.local_name != new_type.local_name:
            yield ProtobufChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif (old_type.file or new_type.file) and (
            found := (yield TypePair(old_type, new_type, path))
        ):
            yield from found
            yield ProtobufChange("FIELD_NAMED_TYPE_CHANGED", path)


def _one_ofs(fields: Iterable[ProtobufField]) -> set[str]:
    """Return the groups that the fields belong to."""
    return {field.one_of for field in fields if field.one_of}


def _other_label(former: ProtobufField, field: ProtobufField) -> bool:
    """Return True if both fields have a label and the labels differ."""
    if former.key_type or not former.label or not field.label:
        return False
    return former.label != field.label


def _encoding(name: str, found: NamedType | None) -> int | None:
    """Return the encoding of a scalar or enum; None for a message."""
    if found is not None:
        return _ENUM if found.is_enum else None
    return SCALARS.get(name)


def _joined(before: NamedType, after: NamedType, path: str) -> Iterator[ProtobufChange]:
    """Yield each `oneof` whose fields older data can have at the same time."""
    groups: dict[str, set[object]] = {}
    moved: dict[str, int] = {}
    for number, field in after.fields.items():
        former = before.fields.get(number)
        if field.one_of and former is not None:
            groups.setdefault(field.one_of, set()).add(former.one_of or number)
            moved[field.one_of] = moved.get(field.one_of, 0) + (not former.one_of)
    for name, origins in groups.items():
        if len(origins) > 1:
            several = moved[name] > 1
            kind = (
                "MULTIPLE_FIELDS_MOVED_TO_ONEOF" if several else "FIELD_MOVED_TO_EXISTING_ONEOF"
            )
            yield ProtobufChange(kind, f"{path}/{name}")

"""Reads the records in a text, for `--input`, `minikafka produce` and `minikafka check`.

A text contains either plain values or whole records. Records are JSON objects, as printed by
`minikafka consume --format json`, `minikafka recover`, kcat and rpk, or written by hand.
"""

import base64
import csv
import json
import re
from collections.abc import Iterator, Sequence, Set
from contextlib import suppress
from functools import lru_cache
from typing import Any

import msgspec
from msgspec import Raw, Struct

from minikafka.harness.input_splitter import Entry, InputSplitter, put_json_on_one_line
from minikafka.harness.user_files import InvalidInput, decode_text
from minikafka.system import join_shell_command

_POSITION = {"topic", "partition", "offset"}
"""Fields of each record in the dumps of `minikafka consume --format json`, kcat and rpk."""
_OF_RPK = {*_POSITION, "timestamp", "key", "value", "value_size", "headers"}
_FIELDS_BY_TOOL: dict[str | None, tuple[str, str, str]] = {
    "kcat": ("payload", "ts", "_schema_id"),
    "rpk": ("value", "timestamp", "_schema"),
}
"""The names of the value and the time, and the suffix of the field that marks a part as decoded."""
_LAYOUTS_MAX = 64
_NOT_WHOLE = ("value_size", "key_error", "payload_error")

# Numbers stay text: a float would change their digits.
_DECODER = json.JSONDecoder(parse_float=Raw, parse_constant=Raw)
_decode_names = msgspec.json.Decoder(dict[str, Raw]).decode
_ARRAY_OF_OBJECTS = re.compile(rb'(?:\xef\xbb\xbf)?\s*+\[ *(?:\{ *["}]|\](?=\s*\Z))[^\r\n]*+\s*\Z')
"""A file that is one line, as `json.dump` writes a list."""
_TIME_NAME = re.compile(r"(?i)time|date|^ts$|(?-i:[a-z]At$)|_at$")
_REPLACEMENT = "\N{REPLACEMENT CHARACTER}".encode()
_HAND_WRITTEN = {"key", "value", "headers", "topic", "partition", "timestamp_ms"}
_OF_CONSUME = {*_HAND_WRITTEN, "offset", "key_schema", "value_schema"}
_OF_KCAT = {*_POSITION, "tstype", "ts", "broker", "headers", "key", "payload", "key_error", "payload_error"}
_FIELDS_OF_DUMPS: dict[str | None, Set[str]] = {"kcat": {*_OF_KCAT, "key_schema_id", "value_schema_id"}, "rpk": _OF_RPK}
_DUMP_START = re.compile(
    rb'\{"topic": ?"[^"]*", ?"partition": ?\d+, ?"offset": ?\d+, ?(?:"timestamp_ms": ?-?\d+, ?"key"|"tstype")'
)
_COLUMN_NAME = re.compile(r"\s*[^\W\d][^\d{}:=@]*\d?\s*")

CSV_NOTE = (
    "looks like CSV, but every line becomes the value of one record, including a header line; "
    "remove the header, or convert the rows to JSON"
)


class InputRecord(Struct, frozen=True):
    """One record from a file or a template.

    Args:
        name: its id, for example `order-37`. A record from a template can contain it.
        topic: empty if the file names none.
        partition: -1 if the file names none.
        timestamp_ms: -1 for the time at which the record is written.
        decoded: the JSON text of "key" and "value", if `consume --decode` has decoded them.
    """

    name: str
    topic: str
    partition: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_ms: int = -1
    decoded: tuple[tuple[str, bytes], ...] = ()


def parse_records_and_values(
    data: bytes, name: str, option: str, *, has_schema: bool = False, keeps_arrays: bool = False
) -> Sequence[tuple[int, str | InputRecord]]:
    """Return the records and the plain values of a file, with line numbers. No field of a line is dropped.

    Args:
        name: the name of the file, for error messages.
        has_schema: "key" and "value" are the fields of an event, unless the line has a position too.
        keeps_arrays: an array is one value, unless it has records.

    Raises:
        InvalidInput: the file is not UTF-8, a JSON document is damaged, or a dump has a line that is not a record.
    """
    entries: list[Entry] = []
    mode: Any = "records" if _ARRAY_OF_OBJECTS.match(data) else "values"
    try:
        InputSplitter(name, mode, "write one value a line").split(data, entries, is_last=True)
        # The decision is for the whole file, so that a damaged record never passes as a value.
        if any(_is_printed_by_a_tool(entry) for _, entry in entries):
            return [(line, _parse_whole_record(entry, f"line {line} of {name}")) for line, entry in entries]
        decode_text(data, name)
        # `{"value": 21.5}` is an event, unless another line shows that the file has records.
        if any(looks_like_record(entry) and (not has_schema or is_dumped_record(entry)) for _, entry in entries):
            return [(line, _parse_record_or_value(entry, f"line {line} of {name}")) for line, entry in entries]
        if keeps_arrays:
            entries.clear()
            InputSplitter(name, "arrays", "write one value a line").split(data, entries, is_last=True)
    except InvalidInput as error:
        raise InvalidInput(f"{option}: {error}") from error
    return [(line, entry.decode()) for line, entry in entries]


def _is_printed_by_a_tool(entry: bytes) -> bool:
    """Return True for a line of a dump, even a damaged one, unless somebody has added a field to it."""
    if not is_dumped_record(entry):
        return False
    names = _read_field_names(entry)
    # An application can write the position, key and value of a failed record, too.
    return not _foreign_fields(names) and (_detect_dump_tool(names) != "minikafka" or "timestamp_ms" in names)


def _foreign_fields(names: Set[str]) -> Set[str]:
    """Return the fields that a record does not have in the format of this line."""
    return names - _FIELDS_OF_DUMPS.get(_detect_dump_tool(names), _OF_CONSUME)


def _parse_whole_record(entry: bytes, where: str) -> InputRecord:
    if foreign := _foreign_fields(_read_field_names(entry)):
        problem = f"{where} is not a record: it has the unknown field {min(foreign)!r}"
        raise InvalidInput(f"{problem}, although other lines are a dump; remove that field, or the line")
    return parse_record(entry, where)


def _parse_record_or_value(entry: bytes, where: str) -> str | InputRecord:
    return parse_record(entry, where) if {"value"} <= _read_field_names(entry) <= _OF_CONSUME else entry.decode()


def is_dumped_record(entry: bytes) -> bool:
    """Return True if an entry was printed by a tool that dumps topics."""
    if b'"offset"' not in entry or b'"partition"' not in entry:
        return False
    if _DUMP_START.match(entry):
        return True
    names = _read_field_names(entry)
    # An event of an application can have just a position and a time, too.
    return _detect_dump_tool(names) is not None and names != {*_POSITION, "timestamp"}


def looks_like_record(entry: bytes) -> bool:
    """Return True for `{"key": ..., "value": ...}`, which may also be an application's event."""
    return b'"key"' in entry and {"key", "value"} <= _read_field_names(entry) <= _OF_CONSUME


def looks_like_unknown_dump(entry: bytes) -> bool:
    """Return True if a plain value has the position and the content of a record, as a download of Redpanda Console does."""
    return b'"offset"' in entry and {"offset", "key", "value"} <= _read_field_names(entry)


def _read_field_names(entry: bytes) -> Set[str]:
    with suppress(msgspec.DecodeError, ValueError, RecursionError):
        return _decode_names(entry).keys()
    return set()


def partition_in_topic(record: InputRecord, topic: str) -> int:
    """Return the partition of a record, or -1. That of another topic says nothing about where a key belongs here."""
    return record.partition if record.topic in ("", topic) else -1


def describe_second_topic(where: str, topic: str, first_topic: str) -> str:
    """Return the refusal of a dump that would mix several topics in one."""
    return (
        f"{where} is a record of the topic {topic}, but earlier lines are of {first_topic}; "
        'load each topic from its own dump, or remove the field "topic" to merge them'
    )


def _parse_json_object(text: str) -> dict[str, Any]:
    try:
        fields = _DECODER.decode(text)
    except json.JSONDecodeError as error:
        raise ValueError(f"invalid JSON in column {error.colno} ({error.msg})") from None
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    if not isinstance(fields, dict):
        raise ValueError("it is not a JSON object")
    return fields


def _detect_dump_tool(names: Set[str]) -> str | None:
    """Return the name of the tool that prints records with these fields, or None."""
    if not names >= _POSITION:
        return None
    if "payload" in names and ("tstype" in names or {"key", "broker"} <= names):
        return "kcat"
    if "timestamp" in names and names <= _OF_RPK:  # it leaves out empty fields
        return "rpk"
    return "minikafka" if {"key", "value"} <= names else None


def parse_record(entry: bytes, where: str) -> InputRecord:
    """Return the record in a JSON object.

    Args:
        where: the start of an error message, for example `line 3`.

    Raises:
        InvalidInput: the entry is not a complete record.
    """
    try:
        text, is_utf8 = entry.decode(), True
    except UnicodeDecodeError:
        text, is_utf8 = entry.decode(errors="surrogateescape"), False
    tool = None
    try:
        fields = _parse_json_object(text)
        layout = _find_layout(tuple(fields))
        tool = layout.tool
        # kcat writes the bytes of a record as they are, so only its dumps need not be UTF-8.
        record = _record_from_fields(fields, layout, "surrogateescape" if tool == "kcat" else "strict")
    except (TypeError, ValueError) as error:
        if tool != "kcat" and b'"tstype"' not in entry and (not is_utf8 or b"\0" in entry):
            raise InvalidInput(f"{where} is not UTF-8: save the file as UTF-8") from error
        fix = 'write {"key": ..., "value": ...}, or remove the line'
        raise InvalidInput(f"{where} is not a record: {error}; {fix}") from error
    if tool in ("kcat", "rpk") and (not fields.keys().isdisjoint(_NOT_WHOLE) or (is_utf8 and _has_replacement(record))):
        cause = "has U+FFFD in place of" if _has_replacement(record) else "lacks"
        raise InvalidInput(
            f"{where} {cause} bytes of its record: dump the topic with `minikafka consume "
            f"--format json --from-beginning --exit-at-end {join_shell_command([record.topic])}`"
        )
    return record


def _has_replacement(record: InputRecord) -> bool:
    """Return True if a record has the character that rpk, jq and editors write for a byte that is not UTF-8."""
    parts = [record.key, record.value, *(value for _, value in record.headers)]
    return any(_REPLACEMENT in part for part in parts if part)


class _Layout(Struct, frozen=True):
    """The meaning of a record's fields, which follows from their names alone.

    Args:
        tool: the tool that has printed the record; None if it was written by hand.
        decoded_parts: "key" and "value", if a schema has decoded them.
    """

    tool: str | None
    value_field: str
    time_field: str
    decoded_parts: tuple[str, ...]


@lru_cache(_LAYOUTS_MAX)
def _find_layout(field_names: tuple[str, ...]) -> _Layout:
    """Return the layout that most lines of a file share; raise ValueError if these are not the fields of a record."""
    names = set(field_names)
    tool = _detect_dump_tool(names)
    if tool is None and "value" not in names:
        raise ValueError('it has no "value" (a tombstone has the value null)')
    if tool in (None, "minikafka"):
        _check_other_fields(names, is_dump=tool is not None)
    value_field, time_field, schema_suffix = _FIELDS_BY_TOOL.get(tool, ("value", "timestamp_ms", "_schema"))
    decoded_parts = tuple(part for part in ("key", "value") if part + schema_suffix in names)
    return _Layout(tool, value_field, time_field, decoded_parts)


def _record_from_fields(fields: dict[str, Any], layout: _Layout, errors: str) -> InputRecord:
    key, value, headers = fields.get("key"), fields.get(layout.value_field), fields.get("headers")
    texts = {}
    for part in layout.decoded_parts:
        texts[part] = msgspec.json.encode(key if part == "key" else value)
    return InputRecord(
        "",
        str(fields.get("topic") or ""),
        _integer_field(fields, "partition"),
        texts.get("key") or _to_bytes(key, errors),
        texts.get("value") or _to_bytes(value, errors),
        tuple(_parse_headers(headers, errors, is_flat=layout.tool == "kcat")) if headers else (),
        _integer_field(fields, layout.time_field),
        tuple(texts.items()) if texts else (),
    )


def _check_other_fields(names: Set[str], *, is_dump: bool) -> None:
    """Refuse an unknown field. A dump may have notes besides its record, unless they hide its time."""
    for name in sorted(names - _OF_CONSUME):
        if "timestamp_ms" not in names and _TIME_NAME.search(name) and not name.lower().endswith("type"):
            raise ValueError(f'it has the unknown field {name!r}, but the time of a record is "timestamp_ms"')
        if not is_dump:
            raise ValueError(f"it has the unknown field {name!r}")


def _integer_field(fields: dict[str, Any], name: str) -> int:
    number = fields.get(name, -1)
    if type(number) is int and -1 <= number < 10**18:
        return number
    if not re.fullmatch(r"-1|[0-9]{1,18}", str(number)):
        raise ValueError(f'its "{name}" is not a non-negative integer')
    return int(number)


def _parse_headers(raw_headers: object, errors: str, *, is_flat: bool) -> Iterator[tuple[str, bytes | None]]:
    if isinstance(raw_headers, dict):
        raw_headers = list(raw_headers.items())
        is_flat = False
    if not isinstance(raw_headers, list):
        raise TypeError("its headers are not a list")
    for header in zip(raw_headers[::2], raw_headers[1::2], strict=True) if is_flat else raw_headers:
        match header:
            case [str() as name, value] | {"key": str() as name, "value": value}:
                name.encode()  # Kafka's header names are UTF-8
                yield name, _to_bytes(value, errors)
            case _:
                raise TypeError(f"the header {header!r} is not a name with a value")


def _to_bytes(value: object, errors: str) -> bytes | None:
    if value is None:
        return None
    if isinstance(value, str):
        return value.encode("utf-8", errors)
    if isinstance(value, dict) and value.keys() == {"base64"}:
        return base64.b64decode(value["base64"], validate=True)
    return put_json_on_one_line(msgspec.json.encode(value).decode()).encode()


def has_csv_header(lines: Sequence[str]) -> bool:
    """Return True if the first line has column names, and the second has as many other fields.

    >>> has_csv_header(["id;item", "1;tea"]), has_csv_header(["1,tea", "2,milk"])
    (True, False)
    """
    for delimiter in ",;\t":
        try:
            names, row = csv.reader(lines[:2], delimiter=delimiter)
        except csv.Error, ValueError:
            continue
        if len(names) == len(row) > 1 and all(map(_COLUMN_NAME.fullmatch, names)):
            return not all(map(_COLUMN_NAME.fullmatch, row))
    return False

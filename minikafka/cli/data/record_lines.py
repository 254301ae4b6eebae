"""Prints records as lines, in the formats of `minikafka consume`.

A format takes all fetched records of a partition at once, which saves a call for each record.
"""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import repeat
from typing import TypeAlias

import msgspec

from minikafka.cli.terminal.output import is_stdout_terminal
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import escape_control_characters
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.http.struct_parts import encode_bytes_for_json

_NULL = b"null"


class DecodedPart(msgspec.Struct, gc=False):
    """A key or a value as JSON, with the id or the GUID of its schema."""

    schema: int | str
    json: bytes


DecodedParts: TypeAlias = Mapping[str, DecodedPart]
"""The parts of one record, "key" and "value", that a schema has decoded."""

_Records: TypeAlias = Sequence[DecodedRecord]
_Decoded: TypeAlias = Sequence[DecodedParts] | None
Format: TypeAlias = Callable[[TopicPartition, _Records, _Decoded], list[bytes]]
"""Returns the lines of records, without line ends. With `--decode`, it also gets the parts of each record."""


def _texts(part: str, stored: list[bytes | None], decoded: _Decoded) -> list[bytes]:
    """Return what a line shows for the "key" or the "value" of each record."""
    if decoded is not None:
        stored = [parts[part].json if part in parts else data for data, parts in zip(stored, decoded, strict=True)]
    return [_NULL if data is None else data for data in stored]


def _format_values(_: TopicPartition, records: _Records, decoded: _Decoded) -> list[bytes]:
    return _texts("value", [record.value for record in records], decoded)


def _format_keys_and_values(partition: TopicPartition, records: _Records, decoded: _Decoded) -> list[bytes]:
    keys = _texts("key", [record.key for record in records], decoded)
    return list(map(b"\t".join, zip(keys, _format_values(partition, records, decoded), strict=True)))


def _format_full_records(partition: TopicPartition, records: _Records, decoded: _Decoded) -> list[bytes]:
    return [
        b"%d:%d\t%d\t%b" % (partition.partition, record.offset, record.timestamp_ms, text)
        for record, text in zip(records, _format_keys_and_values(partition, records, decoded), strict=True)
    ]


def _format_json_records(partition: TopicPartition, records: _Records, decoded: _Decoded) -> list[bytes]:
    topic, number = partition
    lines = []
    for (offset, timestamp_ms, key, value, headers), parts in zip(records, decoded or repeat(None), strict=False):
        shown = {
            "topic": topic,
            "partition": number,
            "offset": offset,
            "timestamp_ms": timestamp_ms,
            "key": None if key is None else encode_bytes_for_json(key),
            "value": None if value is None else encode_bytes_for_json(value),
            "headers": _show_headers(headers) if headers else (),
        }
        if parts:
            for name, part in parts.items():
                shown[name] = msgspec.Raw(part.json)  # keeps the digits of a decimal
                shown[f"{name}_schema"] = part.schema
        lines.append(msgspec.json.format(msgspec.json.encode(shown), indent=0))
    return lines


def _show_headers(headers: Iterable[tuple[str, bytes | None]]) -> list[object]:
    return [(name, None if value is None else encode_bytes_for_json(value)) for name, value in headers]


FORMATS: Mapping[str, Format] = {
    "value": _format_values,
    "key": _format_keys_and_values,
    "full": _format_full_records,
    "json": _format_json_records,
}


def print_lines(lines: Iterable[bytes]) -> None:
    """Print records. Those of others must not control a terminal, so escape their characters."""
    if is_stdout_terminal():
        lines = (escape_control_characters(line.decode("utf-8", "backslashreplace")).encode() for line in lines)
    unwritten = memoryview(b"\n".join([*lines, b""]))
    while unwritten:  # with PYTHONUNBUFFERED, a signal such as Ctrl-Z cuts a write short
        unwritten = unwritten[sys.stdout.buffer.write(unwritten) :]
    sys.stdout.buffer.flush()

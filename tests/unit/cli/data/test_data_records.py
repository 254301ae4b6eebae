"""Lines become records, records become batches, and records become lines."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from minikafka.cli.data.consume_command import FORMATS
from minikafka.cli.data.produce_input import parse_line_as_record
from minikafka.cli.data.stdin_lines import read_chunks, read_numbered_lines
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.views.partition_state import Record

RECORD = Record("orders", 2, 7, 1_700, b"k", b"v", (("h", b"\xff"),))


def test_record_key_is_the_text_before_the_first_separator() -> None:
    """The rest of the line, further separators included, is the value."""
    assert parse_line_as_record(b"k::a::b", b"::", ()) == OutgoingRecord(b"k", b"a::b")


def test_line_without_separator_has_no_key() -> None:
    """No key is not an empty key."""
    assert parse_line_as_record(b"value", b":", ()) == OutgoingRecord(None, b"value")
    assert parse_line_as_record(b":value", b":", ()) == OutgoingRecord(b"", b"value")


def test_given_headers_are_attached_to_the_record_parsed_from_a_line() -> None:
    headers = (("source", b"test"),)
    assert parse_line_as_record(b"v", None, headers).headers == headers


async def test_input_line_split_across_chunks_is_reassembled(tmp_path: Path) -> None:
    long = b"x" * 1_000_000
    path = tmp_path / "lines"
    path.write_bytes(b"one\n" + long + b"\r\n\nlast")
    with path.open("rb") as file:
        reading = read_numbered_lines(file.fileno(), lambda _: None, is_json=False)
        found = [line async for lines in reading for line in lines]
    assert found == [(1, b"one"), (2, long), (3, b""), (4, b"last")]


@pytest.mark.realtime
async def test_pipe_is_read_to_its_end() -> None:
    """Chunks come as they are written; the end of the pipe ends the iteration."""
    reader, writer = os.pipe()
    try:
        os.write(writer, b"first")
        chunks = read_chunks(reader)
        assert await anext(chunks) == b"first"
        os.write(writer, b"second")
        assert await anext(chunks) == b"second"
        os.close(writer)
        assert [chunk async for chunk in chunks] == []
    finally:
        os.close(reader)


async def test_regular_file_is_read_to_its_end(tmp_path: Path) -> None:
    """Selectors do not support regular files."""
    path = tmp_path / "lines"
    path.write_bytes(b"a\nb\n")
    with path.open("rb") as file:
        assert [chunk async for chunk in read_chunks(file.fileno())] == [b"a\nb\n"]


@pytest.mark.parametrize(("form", "line"), [("value", b"v"), ("key", b"k\tv"), ("full", b"2:7\t1700\tk\tv")])
def test_record_is_printed_as_value_only_with_its_key_or_with_its_offset_and_timestamp_too(
    form: str, line: bytes
) -> None:
    assert FORMATS[form](RECORD) == line


def test_json_format_includes_every_record_field() -> None:
    assert json.loads(FORMATS["json"](RECORD)) == {
        "topic": "orders",
        "partition": 2,
        "offset": 7,
        "timestamp_ms": 1_700,
        "key": "k",
        "value": "v",
        "headers": [["h", {"base64": "/w=="}]],
    }


def test_null_key_and_value_are_printed_as_null() -> None:
    tombstone = Record("orders", 0, 0, -1, None, None)
    assert FORMATS["key"](tombstone) == b"null\tnull"
    assert json.loads(FORMATS["json"](tombstone))["value"] is None

"""Lines become records, records become batches, and records become lines."""

import io
import json
import sys
from typing import Any

import pytest

from minikafka.cli.data.record_lines import FORMATS, DecodedPart, print_lines
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.record_parser import DecodedRecord

PARTITION = TopicPartition("orders", 2)
RECORD = DecodedRecord(7, 1_700, b"k", b"v", (("h", b"\xff"),))


def line_of(form: str, record: DecodedRecord) -> bytes:
    [line] = FORMATS[form](PARTITION, [record], None)
    return line


@pytest.mark.parametrize(("form", "line"), [("value", b"v"), ("key", b"k\tv"), ("full", b"2:7\t1700\tk\tv")])
def test_record_is_printed_as_value_only_with_its_key_or_with_its_offset_and_timestamp_too(
    form: str, line: bytes
) -> None:
    assert line_of(form, RECORD) == line


def test_json_format_includes_every_record_field() -> None:
    assert json.loads(line_of("json", RECORD)) == {
        "topic": "orders",
        "partition": 2,
        "offset": 7,
        "timestamp_ms": 1_700,
        "key": "k",
        "value": "v",
        "headers": [["h", {"base64": "/w=="}]],
    }


def test_null_key_and_value_are_printed_as_null() -> None:
    tombstone = DecodedRecord(0, -1, None, None)
    assert line_of("key", tombstone) == b"null\tnull"
    assert json.loads(line_of("json", tombstone))["value"] is None


def test_consume_format_json_escapes_characters_like_json_dumps() -> None:
    text = "".join(map(chr, [*range(0xD800), *range(0xE000, 0x10100)]))
    fields = {"topic": "orders", "partition": 2, "offset": 0, "timestamp_ms": -1, "key": "", "value": text}
    expected = json.dumps({**fields, "headers": [[text, None], ["", ""]]}, ensure_ascii=False)
    assert line_of("json", DecodedRecord(0, -1, b"", text.encode(), ((text, None), ("", b"")))) == expected.encode()


def test_decoded_part_replaces_only_that_part_of_its_own_record() -> None:
    decoded = [{"value": DecodedPart(3, b'{"a":1.50}')}, {}, {"key": DecodedPart(4, b"5")}]
    assert FORMATS["key"](PARTITION, [RECORD] * 3, decoded) == [b'k\t{"a":1.50}', b"k\tv", b"5\tv"]
    first, second, _ = FORMATS["json"](PARTITION, [RECORD] * 3, decoded)
    assert first.endswith(b'"value": {"a": 1.50}, "headers": [["h", {"base64": "/w=="}]], "value_schema": 3}')
    assert second == line_of("json", RECORD)


def test_all_lines_are_printed_if_each_write_takes_only_a_part(monkeypatch: pytest.MonkeyPatch) -> None:
    class ShortWrites(io.BytesIO):
        def write(self, data: Any) -> int:
            return super().write(data[:3])

    output = ShortWrites()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(output))
    print_lines([])
    print_lines([b"first", b"", b"third"])
    assert output.getvalue() == b"first\n\nthird\n"

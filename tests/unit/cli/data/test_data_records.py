"""Lines become records, records become batches, and records become lines."""

from __future__ import annotations

import json

import pytest

from minikafka.cli.data.consume_command import FORMATS
from minikafka.cluster.views.partition_state import Record

RECORD = Record("orders", 2, 7, 1_700, b"k", b"v", (("h", b"\xff"),))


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

"""Input records from templates and files, and their ids in results."""

import json
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions, read_options
from minikafka.check.input.input_records import build_input_records, find_record_ids, load_input_sources
from minikafka.harness.input_sources import InputSource
from minikafka.harness.record_reader import InputRecord


def records(**given: Any) -> list[InputRecord]:
    """Return the input records for some options."""
    options = read_options("shop:main", {"topic": "orders", **given})
    return build_input_records(options, load_input_sources(options), options.topics).records


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ('{"id": "ORDER-37"}', ("order-37",)),
        ("order-3, payment-4 and order-3", ("order-3", "payment-4")),
        ("reorder-3 order-3a pre-order-3 order- orders-1", ()),
        ("", ()),
    ],
)
def test_record_ids_are_matched_as_whole_words_in_any_case(text: str, names: tuple[str, ...]) -> None:
    assert find_record_ids(["orders", "payments"], text) == names


def test_template_fills_value_key_and_headers() -> None:
    """Records with the same key share a partition."""
    found = records(input="id={id} {n} {x}", key="user{n%2}", header="trace={id}", records=6)
    assert (found[2].value, found[2].key, found[2].headers) == (b"id=order-3 3 {x}", b"user1", (("trace", b"order-3"),))
    assert len({(each.key, each.partition) for each in found}) == 2
    assert {each.partition for each in records()} == {0, 1, 2}
    assert {each.key for each in records(key="")} == {None}


def test_each_input_topic_can_have_its_own_record_template() -> None:
    """A template without a topic is for the other topics."""
    found = records(topic=["orders", "payments"], input=["payments=paid {id}", "{id}"], records=2)
    assert [(each.topic, each.value) for each in found] == [("payments", b"paid payment-1"), ("orders", b"order-2")]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_input_file_gives_one_value_per_line(tmp_path: Path, encoding: str) -> None:
    """The byte-order mark and CRLF are removed, and placeholders are not expanded."""
    (tmp_path / "in").write_bytes("café\r\n\r\n{id}\r\n".encode(encoding))
    assert [each.value for each in records(folder=tmp_path, input="@in")] == ["café".encode(), b"{id}"]


@pytest.mark.parametrize(("data", "message"), [(b"\n", "no records"), (b"a\n\xe9", "line 2 .* not UTF-8")])
def test_empty_or_non_utf8_input_file_is_refused(tmp_path: Path, data: bytes, message: str) -> None:
    (tmp_path / "in").write_bytes(data)
    with pytest.raises(CheckImpossible, match=message):
        records(folder=tmp_path, input="@in")


def test_json_output_of_consume_is_read_with_all_record_fields(tmp_path: Path) -> None:
    line = {"topic": "orders", "partition": 4, "offset": 7, "key": "k", "value": {"base64": "/wA="}}
    (tmp_path / "in").write_text(json.dumps(line | {"headers": [["h", None]], "timestamp_ms": 5}))
    assert records(folder=tmp_path, input="@in", topic=None) == [
        InputRecord("order-1", "orders", 1, b"k", b"\xff\0", (("h", None),), 5)
    ]


def test_uuid_placeholder_is_valid_unique_and_stable_across_runs() -> None:
    one, other = (
        build_input_records(CheckOptions(), [InputSource(None, "{uuid}")], {"orders": 1}).records for _ in range(2)
    )
    assert one == other
    uuids = {UUID((each.value or b"").decode()) for each in one}
    assert (len(uuids), {each.version for each in uuids}) == (47, {4})


@pytest.mark.parametrize(
    ("text", "values"),
    [
        ('[\n {"a":19.90, "a": 1e400},\n "x, y:\\"  "\n]', ['{"a": 19.90, "a": 1e400}', '"x, y:\\"  "']),
        ('[{"a":12345678901234567.89}]', ['{"a": 12345678901234567.89}']),
        ('{}\n{\n  "id": [\n 1,\n NaN]\n}\n{\n  "id": 2\n}\n', ["{}", '{"id": [1, NaN]}', '{"id": 2}']),
        ("[1,2]\n", ["[1,2]"]),
        ("[1,2]\n[3, 4]\n", ["[1,2]", "[3, 4]"]),
        ('{"broken\n{"a":1.0}\n[\n', ['{"broken', '{"a":1.0}', "["]),
        ("[INFO] started\n[2] b\n", ["[INFO] started", "[2] b"]),
        ("a\rb\r", ["a", "b"]),
    ],
)
def test_input_values_keep_their_exact_text(tmp_path: Path, text: str, values: list[str]) -> None:
    """Only the layout of a JSON document changes, and a line need not be JSON."""
    (tmp_path / "in").write_bytes(text.encode())
    found = records(folder=tmp_path, input="@in")
    assert [each.value for each in found] == [each.encode() for each in values]


PLACE = '"topic": "orders", "partition": 1, "offset": 7'


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('[\n {"a": 1},\n]\n', "not valid JSON.* line [23]"),
        ('[{"a": 1},]', "not valid JSON"),
        ("[1,\n2,\n", "not valid JSON"),
        ('// orders\n[\n {"a": 1}\n]\n', "not valid JSON"),
        ('```json\n[{"a": 1}]\n```\n', "not valid JSON"),
        ('{\n "a": 1\n}\n{\n "a":', "not valid JSON"),
        ("{" + PLACE + ', "timestamp": 5, "value_size": 3}', "bytes of its record"),
        ("{" + PLACE + ', "timestamp": 5, "value": "\\ufffd"}', "bytes of its record"),
        ("{" + PLACE + ', "key": null, "value": "", "headers": ["ab"]}', "the header 'ab'"),
    ],
)
def test_input_file_with_broken_json_or_an_incomplete_record_dump_is_rejected(
    tmp_path: Path, text: str, message: str
) -> None:
    """A broken document is not read as lines, nor a dump that has lost bytes as records."""
    (tmp_path / "in").write_text(text)
    with pytest.raises(CheckImpossible, match=message):
        records(folder=tmp_path, input="@in")


@pytest.mark.parametrize(
    "fields",
    [
        '"timestamp": 5,\n"value": "{\\"a\\": 1.10}",\n"headers": [{"key": "h", "value": "x"}]',
        '"tstype": "create", "ts": 5, "headers": ["h", "x"], "key": null, "payload": {"a":1.10}',
    ],
    ids=["rpk", "kcat"],
)
def test_rpk_and_kcat_dumps_are_read_as_records(tmp_path: Path, fields: str) -> None:
    (tmp_path / "in").write_text(f"{{{PLACE}, {fields}}}\n" * 2)
    first, _ = records(folder=tmp_path, input="@in")
    assert first == InputRecord("order-1", "orders", 1, None, b'{"a": 1.10}', (("h", b"x"),), 5)


@pytest.mark.parametrize("spelling", [str, str.upper, lambda text: text.replace("-", "")])
def test_generated_uuid_maps_back_to_its_input_record(spelling):
    options = CheckOptions(input=("{uuid}",))
    record = build_input_records(options, load_input_sources(options), {"orders": 1}).records[6]
    text = f"{spelling(record.value.decode())}|00000000-0000-4000-8000-000000000000"
    assert find_record_ids(["orders"], text) == ("order-7",)


@pytest.mark.parametrize("line", ["[INFO] a, b,", "[2024-05-01 10:00] [main] a,", "{" + PLACE + ', "timestamp": 5}'])
def test_lines_that_only_resemble_json_or_a_dump_are_read_as_plain_values(tmp_path: Path, line: str) -> None:
    (tmp_path / "in").write_text(f"{line}\n" * 2)
    values = [record.value for record in records(folder=tmp_path, input="@in")]
    assert values == [line.encode()] * 2

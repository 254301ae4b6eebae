"""A file of `--input` is read as what it is, or is refused."""

from pathlib import Path

import pytest

from minikafka.cluster.client.values import partition_for_key
from minikafka.harness.input_sources import RecordMaker, read_input_option
from minikafka.harness.record_reader import InputRecord, parse_record, parse_records_and_values
from minikafka.harness.user_files import InvalidInput

DUMPED = '{"topic": "t", "partition": 0, "offset": 0, "timestamp_ms": 5, "key": "k", "value": "v"}'
HAND_WRITTEN = '{"key": "k", "value": {"price": 1.10}, "headers": {"try": 3}}'


def test_json_input_record_without_a_partition_is_partitioned_by_its_key() -> None:
    _, (_, entry) = parse_records_and_values(f"{DUMPED}\n{HAND_WRITTEN}".encode(), "in", "--input")
    record = RecordMaker({"t": 50}).build_from_line("t", entry)
    assert (record.key, record.value) == (b"k", b'{"price": 1.10}')
    assert record.headers == (("try", b"3"),)
    assert record.partition == partition_for_key(b"k", 50)


@pytest.mark.parametrize(
    "line",
    [
        '{"key": "k", "value": 1, "unit": "kg"}',
        '{"timestamp_ms": 5, "value": 21.5}',
        '{"topic": "t", "partition": 0, "offset": 7, "key": "k", "value": "v", "error": "declined"}',
        DUMPED.replace("}", ', "headers": [], "error": "declined"}'),
        '{"topic": "t", "partition": 0, "offset": 7, "tstype": "create", "payload": "v", "error": "declined"}',
    ],
)
def test_event_that_resembles_a_record_stays_whole(line: str) -> None:
    assert parse_records_and_values(line.encode(), "in", "--input") == [(1, line)]


@pytest.mark.parametrize("layout", ["{}\n{}\n{}\n", "[{}, {}, {}]"])
def test_hand_written_records_need_no_position_and_other_lines_stay_whole(tmp_path: Path, layout: str) -> None:
    event = '{"key": "k", "value": 1, "unit": "kg"}'
    (tmp_path / "seeds").write_text(layout.format(HAND_WRITTEN, '{"value": "tea"}', event))
    [source] = read_input_option("t=@seeds", {}, tmp_path)
    records = [RecordMaker({"t": 50}).build_from_line("t", line) for line in source.lines]
    assert [(record.key, record.value) for record in records] == [
        (b"k", b'{"price": 1.10}'),
        (None, b"tea"),
        (None, event.encode()),
    ]
    assert records[0].partition == partition_for_key(b"k", 50)


def test_schema_describes_the_whole_line_with_a_key_and_a_value(tmp_path: Path) -> None:
    (tmp_path / "events").write_text(HAND_WRITTEN)
    assert read_input_option("t=@events", {}, tmp_path, has_schema=True)[0].lines == [HAND_WRITTEN]


def test_partition_of_another_topic_does_not_part_a_record_from_its_key() -> None:
    [(_, line)] = parse_records_and_values(DUMPED.encode(), "in", "--input")
    maker = RecordMaker({"t": 50, "u": 50})
    assert [maker.build_from_line(topic, line).partition for topic in "tu"] == [0, partition_for_key(b"k", 50)]


def test_line_without_a_topic_is_neither_dropped_nor_sent_to_any_topic(tmp_path: Path) -> None:
    first = '{"topic": "t", "key": "k", "value": 1}\nplain\n'
    (tmp_path / "seeds").write_text(first)
    [source] = read_input_option("@seeds", {}, tmp_path)
    assert (source.topic, source.lines[1]) == ("t", "plain")
    (tmp_path / "seeds").write_text(first + first.replace('"t"', '"u"'))
    with pytest.raises(InvalidInput, match=r"line 2 .* is not a record with a topic"):
        read_input_option("@seeds", {}, tmp_path)


@pytest.mark.parametrize(("option", "topics"), [("t=@dump", {}), ("@dump", {"t": 1})])
def test_dump_of_two_topics_is_not_loaded_into_one(tmp_path: Path, option: str, topics: dict[str, int]) -> None:
    (tmp_path / "dump").write_text(DUMPED + "\n" + DUMPED.replace('"t"', '"u"'))
    assert [source.topic for source in read_input_option("@dump", {}, tmp_path)] == ["t", "u"]
    with pytest.raises(InvalidInput, match=r"line 2 .* topic u, but earlier lines are of t"):
        read_input_option(option, topics, tmp_path)


def test_binary_dump_of_kcat_is_loaded_exactly() -> None:
    line = b'{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":5,"broker":1,"headers":["h","\xfe"],'
    line += b'"key":"\x85\xc3\xa9","payload":"\\u0000\x89\xef\xbf\xbd"}'
    [(_, record)] = parse_records_and_values(line, "in", "--input")
    assert record == InputRecord("", "t", 0, b"\x85\xc3\xa9", b"\0\x89\xef\xbf\xbd", (("h", b"\xfe"),), 5)
    with pytest.raises(InvalidInput, match=r"has U\+FFFD in place of bytes"):
        parse_records_and_values(line.decode(errors="replace").encode(), "in", "--input")


@pytest.mark.parametrize("name", ["timestamp", "ts", "createTime"])
def test_dump_with_an_unknown_time_field_is_refused(name: str) -> None:
    line = DUMPED.replace('"timestamp_ms"', f'"size": 1, "{name}"')
    with pytest.raises(InvalidInput, match=f"unknown field '{name}'"):
        parse_record(line.encode(), "line 1")


@pytest.mark.parametrize(
    "damaged",
    [
        DUMPED + ",",
        DUMPED[:30],
        DUMPED.replace(', "value": "v"', ""),
        "a title",
        DUMPED.replace("}", ', "note": "check this"}'),
        '{"kye": "k", "value": 1}',
        '{"value": {"base64": "?"}}',
        '{"value": 1, "partition": 1.5}',
    ],
)
def test_damaged_record_is_refused_with_its_line_number(damaged: str) -> None:
    with pytest.raises(InvalidInput, match="line 3 of in is not a record"):
        parse_records_and_values(f"{DUMPED}\n\n{damaged}\n{DUMPED}\n".encode(), "in", "--input")
    with pytest.raises(InvalidInput, match="line 1 of in is not a record"):
        parse_records_and_values(f"{damaged}\n{DUMPED}\n".encode(), "in", "--input")


def test_input_option_rejects_a_file_name_that_lacks_the_at_sign_prefix(tmp_path: Path) -> None:
    (tmp_path / "orders.jsonl").write_text("tea")
    with pytest.raises(InvalidInput, match="write --input orders=@orders"):
        read_input_option("orders=orders.jsonl", {}, tmp_path)


@pytest.mark.parametrize("name", ["existing", "missing.jsonl", "my orders.txt", "./missing"])
def test_file_name_is_never_loaded_as_a_value(tmp_path: Path, name: str) -> None:
    (tmp_path / "existing").write_text("tea")
    with pytest.raises(InvalidInput, match=f"orders=@{name}"):
        read_input_option(f"orders={name}", {}, tmp_path)


@pytest.mark.parametrize(
    ("name", "text", "is_csv"),
    [
        ("a.CSV", "item\ntea", True),
        ("a.txt", '"id";"item"\n1;tea', True),
        ("a.txt", "hello, world\nbye, world", False),
        ("a.txt", '{"a": 1, "b": 2}\n{"a": 1, "b": 2}', False),
    ],
)
def test_csv_input_is_read_as_plain_lines_with_a_warning(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, name: str, text: str, is_csv: bool
) -> None:
    (tmp_path / name).write_text(text)
    (source,) = read_input_option(f"@{name}", {}, tmp_path)
    assert source.lines == text.splitlines()
    assert ("looks like CSV" in caplog.text) == is_csv


@pytest.mark.parametrize(
    ("text", "is_dump"),
    [
        ('[{"partitionID": 0, "offset": 4, "key": {"payload": "a"}, "value": {"payload": 1}}]', True),
        ('{"sensor": "a", "offset": 4, "value": 21.5}', False),
    ],
)
def test_dump_of_an_unknown_tool_is_read_as_plain_values_with_a_warning(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, text: str, is_dump: bool
) -> None:
    (tmp_path / "messages.json").write_text(text)
    (source,) = read_input_option("@messages.json", {}, tmp_path)
    assert source.lines == [text.strip("[]")]
    assert ("looks like a dump" in caplog.text) == is_dump

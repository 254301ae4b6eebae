"""`produce` reads its input as what it is, or refuses it as early as it can."""

import os
from pathlib import Path

import pytest

from minikafka.cli.data.produce_input import LineFormat, RecordParser, read_records
from minikafka.cli.data.record_writer import NumberedRecord
from minikafka.harness.user_files import InvalidInput

DUMPED = b'{"topic": "t", "partition": 0, "offset": 0, "timestamp_ms": 5, "key": "k", "value": "v"}\n'
KCAT = b'{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":5,"broker":1,"key":null,"payload":%b}\n'


def line_format(form: str | None = None, separator: str | None = None, *headers: str) -> LineFormat:
    return LineFormat.from_options("t", form, separator, headers, has_key_schema=False)


def parse(data: bytes, options: LineFormat) -> list[NumberedRecord]:
    parser = RecordParser(options)
    found = []
    for piece in (data, b""):
        records, problem = parser.parse(piece)
        if problem is not None:
            raise problem
        found += records
    return found


def test_key_ends_at_the_first_separator_and_each_header_is_kept() -> None:
    headers = (("h", b"1"), ("h", b"2"))
    assert parse(b"k::a::b\n\n::\n", line_format(None, "::", "h=1", "h=2")) == [
        NumberedRecord(b"k", b"a::b", headers, line=1),
        NumberedRecord(b"", b"", headers, line=3),
    ]


@pytest.mark.parametrize(
    ("data", "options", "message"),
    [
        (b"a\nb\nc\n" + DUMPED, line_format(), "line 4 looks like a whole record; add --format json"),
        (b"[%b]" % DUMPED.strip(), line_format(), "line 1 looks like a whole record"),
        (KCAT % b'"\x89"', line_format(), "add --format json"),
        (b'{"key": 1, "value": 2}', line_format(), "add --format json"),
        (b"a:1\nb\n", line_format(None, ":"), "line 2 lacks the key separator ':'"),
        (b'{\n"a": 1\n}', line_format(None, ":"), "line 1 lacks the key separator"),
        (b"a\nb\nc\xe9\n", line_format(), "line 3 is not UTF-8"),
        ("tea\n".encode("utf-16-le"), line_format(), "line 1 is not UTF-8"),
        (DUMPED.decode().encode("utf-16"), line_format("json"), "line 1 is not UTF-8"),
        (DUMPED.replace(b'"v"', b'"\xe9"'), line_format("json"), "line 1 is not UTF-8"),
        (DUMPED + DUMPED.replace(b'"t"', b'"u"'), line_format("json"), "line 2 is a record of the topic u"),
        (KCAT % b'{"a": 1},"value_schema_id":3', line_format("json"), "has a decoded value; add --schema"),
    ],
)
def test_doubtful_input_is_refused(data: bytes, options: LineFormat, message: str) -> None:
    with pytest.raises(InvalidInput, match=message):
        parse(data, options)


def test_typed_format_value_takes_lines_literally() -> None:
    data = DUMPED + b"{\n\n\xff\0\n}\n"
    assert [record.value for record in parse(data, line_format("value"))] == data.splitlines()


async def test_large_file_is_checked_to_its_end_before_the_first_record(tmp_path: Path) -> None:
    lines = [b"%d " % number * 20_000 for number in range(100)]
    path = tmp_path / "lines"
    path.write_bytes(b"\n".join(lines))
    sizes: list[int] = []
    with path.open("rb") as file:
        lists = read_records(file.fileno(), line_format(), on_read=sizes.append)
        assert [numbered.value async for records in lists for numbered in records] == lines
    assert sum(sizes) == path.stat().st_size
    path.write_bytes(b"\n".join([*lines, DUMPED]))
    with path.open("rb") as file, pytest.raises(InvalidInput, match="line 101"):
        await anext(read_records(file.fileno(), line_format(), on_read=sizes.append))


async def test_slow_pipe_gives_each_line_as_it_arrives_up_to_a_problem() -> None:
    reader, writer = os.pipe()
    lists = read_records(reader, line_format(None, ":"), on_read=lambda _: None)
    try:
        for data in (b"k:first\n", b"k:second\ndamaged\n"):
            os.write(writer, data)
            [numbered] = await anext(lists)
            assert numbered.value == data[2:].split()[0]
        with pytest.raises(InvalidInput, match="line 3"):
            await anext(lists)
    finally:
        os.close(writer)
        os.close(reader)

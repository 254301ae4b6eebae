"""An input gives the same entries in whichever pieces it arrives."""

from typing import Any

import pytest

from minikafka.harness.input_splitter import Entry, InputSplitter
from minikafka.harness.user_files import InvalidInput

PIECE_SIZES = pytest.mark.parametrize("size", [1, 7, 10_000])


def split(text: str, size: int, mode: Any = "values") -> list[tuple[int, str]]:
    data = text.encode()
    splitter = InputSplitter("in", mode, "do otherwise")
    entries: list[Entry] = []
    for start in range(0, len(data), size):
        splitter.split(data[start : start + size], entries, is_last=False)
    splitter.split(b"", entries, is_last=True)
    return [(number, entry.decode()) for number, entry in entries]


@PIECE_SIZES
@pytest.mark.parametrize(
    ("text", "entries"),
    [
        ("\ufeffa\r\n\r\n \n b \r\r\n\ufeffc", [(1, "a"), (4, " b "), (5, "c")]),
        ("a\r\rb\r", [(1, "a"), (3, "b")]),
        ("MSH|1\rPID|2\n", [(1, "MSH|1\rPID|2")]),
        ('[{"a":1},{"a":2}]\n', [(1, '[{"a":1},{"a":2}]')]),
        ('{"a":1.0}\n{\n "a": 1.10\n}\n\n{"a":NaN}\n', [(1, '{"a":1.0}'), (2, '{"a": 1.10}'), (6, '{"a":NaN}')]),
        ('[\r {"a":\r 1},\r 2, "]"\r]', [(2, '{"a": 1}'), (4, "2"), (4, '"]"')]),
        ('[{"a":1},\n{"a":2}]', [(1, '{"a": 1}'), (2, '{"a": 2}')]),
        ('{"a":\n{"b":1}\n}{\n}', [(1, '{"a": {"b": 1}}'), (3, "{}")]),
        ("[\n]\n", []),
        ("{\n", [(1, "{")]),
        ('{"a": 1\n{"a": 2}\n', [(1, '{"a": 1'), (2, '{"a": 2}')]),
        ('{}\n{\n{"a": 2}\n', [(1, "{}"), (2, "{"), (3, '{"a": 2}')]),
        ("[INFO] a,\n{\n}\n", [(1, "[INFO] a,"), (2, "{"), (3, "}")]),
        ("1 tea\n2 teas", [(1, "1 tea"), (2, "2 teas")]),
        ("#tag\n1\n// b\nc", [(1, "#tag"), (2, "1"), (3, "// b"), (4, "c")]),
    ],
)
def test_lines_and_json_values_are_entries(text: str, entries: list[tuple[int, str]], size: int) -> None:
    assert split(text, size) == entries


@PIECE_SIZES
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{\n "a": 1\n', "line 2: it ends inside a value"),
        ("[\n 1,\n 2\n", "line 3: it ends inside an array"),
        ("[\n 1\n 2\n]", "line 3: a comma is missing"),
        ("[\n 1,\n]", "line 3: a comma comes before"),
        ('{"a": 1,\n "b": x}', "line 2: expecting value"),
        ("{\n}\ntext", "line 3: expecting value"),
        ("[\n1]\n[\n2]", "line 3 of in follows an array"),
        ('```json\n{"a": 1}\n```', "line 1 is a comment or a code fence"),
        ('{"a": 1}\n# the end', "line 2 is a comment"),
    ],
)
def test_damaged_document_is_refused_with_its_line(text: str, message: str, size: int) -> None:
    with pytest.raises(InvalidInput, match=message):
        split(text, size)


@PIECE_SIZES
def test_literal_lines_lose_only_their_line_end(size: int) -> None:
    assert split("{\r\n\n}\ra\r", size, "literal") == [(1, "{"), (2, ""), (3, "}\ra\r")]


@PIECE_SIZES
def test_every_array_of_records_is_split(size: int) -> None:
    assert split("{}\n[{},{}]\n[\n{}]", size, "records") == [(1, "{}"), (2, "{}"), (2, "{}"), (4, "{}")]


def test_element_is_an_entry_before_its_array_ends() -> None:
    entries: list[Entry] = []
    InputSplitter("in", "values", "").split(b'[\n {"a": 1},\n {"a"', entries, is_last=False)
    assert entries == [(2, b'{"a": 1}')]

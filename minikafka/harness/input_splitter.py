"""Splits a file or a stream into entries: its lines, or the values of its JSON documents.

A line that is complete JSON is one entry. A JSON value of several lines is one entry too, and an
array of several lines has one for each element. After the first line of other text, all lines are entries.
The result does not depend on the pieces in which the input arrives.
"""

import codecs
import json
import re
from itertools import compress
from typing import Literal

import msgspec

from minikafka.harness.user_files import FILE_BYTES_MAX, InvalidInput

Entry = tuple[int, bytes]
"""The number of the line on which an entry begins, and its text."""

# CR ends lines only in a file without LF, because it is data in formats such as HL7.
_SEARCH_FOR_LF_BYTES = 1 << 20
_SMALL_VALUE_CHARACTERS = 1 << 16

_check_json = msgspec.json.Decoder(msgspec.Raw).decode
_DECODER = json.JSONDecoder(parse_float=str, parse_int=str)
_NOT_SPACE = re.compile(r"[^ \t\r\n]")
_LAYOUT = re.compile(r'("(?>(?:[^"\\]++|\\.)*)")|([,:])|\s+')
_COMMENT_STARTS = (b"```", b"//", b"/*", b"#")
_LOG_LINE = r"\[[^][\n\"]*\] *[^,\s]"  # for example `[INFO] a, b,`
_DOCUMENT = re.compile(rf'[\[{{]\s*?\n|(?!{_LOG_LINE})\[.*[,\[{{] *\n|\{{ *".*[,\[{{] *\n[ \t"]')
"""The start of a text that is meant as a JSON document of several lines, even if it is damaged."""


def put_json_on_one_line(text: str) -> str:
    """Return JSON with the spaces of `json.dumps`; its numbers and strings do not change."""
    return _LAYOUT.sub(lambda match: match[1] or (f"{match[2]} " if match[2] else ""), text)


class InputSplitter:
    """Returns each entry as soon as it is complete, and keeps only an incomplete one.

    Args:
        name: names the input in error messages.
        mode: "values" is described above. "records" splits every array, also on one line, and "arrays"
            splits none. "lines" knows no JSON. "literal" also keeps blank lines, and ends a line only at LF or CRLF.
        other_fix: what the user can do if a text is not meant as JSON.
    """

    def __init__(
        self, name: str, mode: Literal["values", "records", "arrays", "lines", "literal"], other_fix: str
    ) -> None:
        self._name = name
        self._other_fix = other_fix
        self._is_literal = mode == "literal"
        self._splits_all_arrays = mode == "records"
        self._splits_no_arrays = mode == "arrays"
        self._is_plain_text = mode in ("lines", "literal")
        self._line_end = b"\n" if self._is_literal else b""
        self._unfinished_line = bytearray()
        self._line = 1  # the number of the first line that is not split yet
        self._unfinished_value = ""
        self._tried_characters = 0
        self._array_expects: Literal["first", "element", "comma"] | None = None
        self._comment_line = 0
        self._has_value = False
        self._has_container = False
        self._has_document = False
        self._is_one_array = False

    def split(self, data: bytes, entries: list[Entry], *, is_last: bool) -> None:
        """Append the entries that `data` completes.

        Raises:
            InvalidInput: a document is damaged, or an entry is too long. The entries before it are appended.
        """
        lines = self._take_whole_lines(data, is_last=is_last)
        if not (self._is_plain_text or self._unfinished_value or self._has_document):
            lines = self._split_json_lines(lines, entries)
        if not self._is_plain_text:
            lines = self._split_documents(lines, entries, is_last=is_last)
        numbered = enumerate(lines, self._line)
        entries += numbered if self._is_literal else compress(numbered, map(bytes.strip, lines))
        self._line += len(lines)
        if len(self._unfinished_line) + len(self._unfinished_value) > FILE_BYTES_MAX:
            raise InvalidInput(f"line {self._line} of {self._name} has more than 256 MiB; write one record a line")

    def _take_whole_lines(self, data: bytes, *, is_last: bool) -> list[bytes]:
        pending = self._unfinished_line
        pending += data
        # Searching only the new bytes keeps the time for a long line linear.
        if not self._line_end and b"\n" in data:
            self._line_end = b"\n"
        elif not self._line_end and (is_last or len(pending) > _SEARCH_FOR_LF_BYTES):
            self._line_end = b"\r" if b"\r" in pending[: None if is_last else -1] else b"\n"
            data = bytes(pending)
        if not is_last and (not self._line_end or self._line_end not in data):
            return []
        end = len(pending) if is_last else pending.rindex(self._line_end) + 1
        text = bytes(pending[:end])
        del pending[:end]
        if self._line_end == b"\r":
            if b"\n" in text.rstrip():
                raise InvalidInput(f"{self._name} has lines that end with CR, and others with LF; use one line end")
            text = text.rstrip(b"\n").replace(b"\r", b"\n")
        # A file that was joined from several ones has a byte order mark at the start of each part.
        if self._line == 1 or not self._is_literal:
            text = text.removeprefix(codecs.BOM_UTF8)
        if not self._is_literal:
            text = text.replace(b"\n" + codecs.BOM_UTF8, b"\n")
        if b"\r" in text:
            text = text.replace(b"\r\n", b"\n") if self._is_literal else re.sub(rb"(?<!\r)\r++(?=\n|\Z)", b"", text)
        return text.removesuffix(b"\n").split(b"\n") if text else []

    def _split_json_lines(self, lines: list[bytes], entries: list[Entry]) -> list[bytes]:
        """Take the lines up to one that needs more than msgspec's quick check, and return the others."""
        if self._comment_line:
            return lines
        count = len(entries)
        taken = 0
        for line in lines:
            try:
                _check_json(line)
            except msgspec.DecodeError, ValueError, RecursionError:
                if line.strip():
                    break
            else:
                if self._splits_all_arrays and line.lstrip().startswith(b"["):
                    break
                entries.append((self._line + taken, line))
            taken += 1
        if len(entries) > count:
            self._has_value = True
            self._has_container = self._has_container or any(line.lstrip()[:1] in b"{[" for _, line in entries[count:])
        self._line += taken
        return lines[taken:]

    def _split_documents(self, lines: list[bytes], entries: list[Entry], *, is_last: bool) -> list[bytes]:
        """Take all complete JSON values. If the input turns out to be plain text, return its lines."""
        # kcat writes bytes that are not UTF-8 into its JSON.
        new = b"\n".join([*lines, b""]).decode(errors="surrogateescape")
        text = self._unfinished_value = self._unfinished_value + new
        # Parsing a huge value again for each piece would take quadratic time.
        may_be_complete = is_last or new.rstrip().endswith(("}", "]"))
        if not may_be_complete and _SMALL_VALUE_CHARACTERS < len(text) < 2 * self._tried_characters:
            return []
        position = 0
        while found := _NOT_SPACE.search(text, position):
            start = found.start()
            if self._array_expects is None:  # the indentation is part of a line
                start = max(position, text.rfind("\n", position, start) + 1)
            self._line += text.count("\n", position, start)
            position = start
            end = self._take_value(text, start, found.start(), entries, is_last=is_last)
            if self._is_plain_text:
                self._unfinished_value = ""
                return text[start:-1].encode(errors="surrogateescape").split(b"\n")
            if end is None:
                break
            self._line += text.count("\n", start, end)
            position = end
        else:
            self._line += text.count("\n", position)
            position = len(text)
        self._unfinished_value = text[position:]
        self._tried_characters = len(self._unfinished_value)
        if is_last and self._array_expects is not None:
            raise self._damaged("it ends inside an array", self._line - 1)
        return []

    def _take_value(self, text: str, line_start: int, start: int, entries: list[Entry], *, is_last: bool) -> int | None:
        """Take the value or the punctuation at `start`. Return its end, or None if it is incomplete or plain text."""
        if self._array_expects is not None and (text[start] == "]" or self._array_expects == "comma"):
            self._take_punctuation(text[start])
            return start + 1
        if self._is_one_array and self._array_expects is None:
            raise InvalidInput(
                f"line {self._line} of {self._name} follows an array whose elements are the records; "
                "put all values into that array, or write one value a line"
            )
        if self._array_expects is None and (end := self._take_line(text, line_start, start, entries)) is not None:
            return end
        if self._array_expects is None and text[start] == "[" and self._begins_array_of_entries(text, start):
            self._array_expects = "first"
            self._is_one_array = not self._splits_all_arrays
            self._has_document = True
            return start + 1
        try:
            _, end = _DECODER.raw_decode(text, start)
        except json.JSONDecodeError as error:
            is_incomplete = not _NOT_SPACE.search(text, error.pos)
            if is_last or not is_incomplete:
                problem = "it ends inside a value" if is_incomplete else error.msg.removesuffix(" at")
                self._refuse_or_take_as_text(text, start, problem, min(error.pos, len(text) - 1))
            return None
        except RecursionError:
            self._refuse_or_take_as_text(text, start, "it is nested too deeply", start)
            return None
        if self._array_expects is not None:
            self._array_expects = "comma"
        elif not self._has_document and text.find("\n", start, end) < 0:
            self._is_plain_text = True  # other text follows on the line
            return None
        self._refuse_comment()
        self._has_document = True
        entries.append((self._line, put_json_on_one_line(text[start:end]).encode(errors="surrogateescape")))
        return end

    def _take_punctuation(self, character: str) -> None:
        if character == "]" and self._array_expects == "element":
            raise self._damaged("a comma comes before the end of the array", self._line)
        if character not in ",]":
            raise self._damaged("a comma is missing", self._line)
        self._array_expects = "element" if character == "," else None

    def _take_line(self, text: str, line_start: int, start: int, entries: list[Entry]) -> int | None:
        """Take a line that is one JSON value or a comment, and return its end."""
        end = text.index("\n", start)
        line = text[line_start:end].encode(errors="surrogateescape")
        if line.lstrip().startswith(_COMMENT_STARTS):
            self._comment_line = self._comment_line or self._line
        elif (self._splits_all_arrays and text[start] == "[") or not _is_json(text[start:end]):
            return None
        else:
            self._has_value = True
            self._has_container = self._has_container or text[start] in "{["
        if self._has_container or self._has_document:
            self._refuse_comment()
        entries.append((self._line, line))
        return end

    def _begins_array_of_entries(self, text: str, start: int) -> bool:
        if self._splits_no_arrays:
            return False
        if not self._splits_all_arrays:
            end = text.index("\n", start) + 1
            # One line alone may be a damaged value that the user sends on purpose.
            if self._has_value or self._has_document or not _NOT_SPACE.search(text, end):
                return False
            try:
                _DECODER.raw_decode(text[start:end])
            except (ValueError, RecursionError) as error:
                if getattr(error, "pos", None) != end - start:
                    return False
            else:
                return False
        self._refuse_comment()
        return True

    def _refuse_or_take_as_text(self, text: str, start: int, problem: str, problem_position: int) -> None:
        first_line_end = text.index("\n", start)
        is_one_line = problem_position >= first_line_end and not _NOT_SPACE.search(text, first_line_end)
        if self._has_document or (not self._has_value and not is_one_line and _DOCUMENT.match(text, start)):
            self._refuse_comment()
            raise self._damaged(problem, self._line + text.count("\n", start, problem_position))
        self._is_plain_text = True

    def _refuse_comment(self) -> None:
        if self._comment_line:
            raise InvalidInput(
                f"{self._name} is not valid JSON: line {self._comment_line} is a comment or a code fence; "
                f"remove it, or {self._other_fix}"
            )

    def _damaged(self, problem: str, line: int) -> InvalidInput:
        return InvalidInput(
            f"{self._name} is not valid JSON in line {line}: {problem[0].lower()}{problem[1:]}; "
            f"repair it, or {self._other_fix}"
        )


def _is_json(text: str) -> bool:
    try:
        _DECODER.decode(text)
    except ValueError, RecursionError:
        return False
    return True

"""Turns the input of `minikafka produce` into records.

Each read gives a piece, which is split into entries, parsed and checked at once. While reading ahead
delays no live source, the checked pieces are held back, so that a damaged file writes nothing. After
that, each piece is passed on as it arrives.
"""

from __future__ import annotations

import asyncio
import os
import stat
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from tempfile import SpooledTemporaryFile

from msgspec import Struct, msgpack
from msgspec.structs import replace

from minikafka.cli.arguments.parsing import parse_choice, parse_key_value_pairs
from minikafka.cli.data.record_writer import NumberedRecord
from minikafka.cli.data.stdin_chunks import start_reading_chunk
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.core.base.text_files import NotUtf8, decode_text_file
from minikafka.harness.input_splitter import Entry, InputSplitter
from minikafka.harness.record_reader import (
    CSV_NOTE,
    describe_second_topic,
    has_csv_header,
    is_dumped_record,
    looks_like_record,
    parse_record,
    partition_in_topic,
)
from minikafka.harness.user_files import InvalidInput
lazy from minikafka.cli.data.record_codecs import LineEncoder

# A pipe is checked before the first write as far as it can be read with so little waiting.
_PIPE_WAIT_S = 0.2
_PIPE_BYTES_MAX = 16 << 20
_HELD_IN_MEMORY_BYTES = 4 << 20
_FIRST_ENTRIES = 2
_LITERALLY = "add --format value to send each line as it is"


def _check_key_options(separator: str | None, *, is_json: bool, has_key_schema: bool) -> None:
    if is_json and separator is not None:
        raise ValueError('--format json takes keys from the field "key": leave out --key-separator')
    if separator == "":
        raise ValueError("--key-separator must not be empty")
    if has_key_schema and separator is None and not is_json:
        raise ValueError("--key-schema needs --key-separator, for example a tab")


class LineFormat(Struct, frozen=True):
    """The options that turn a line into a record.

    Args:
        form: the value of `--format`; None if it was not typed.
        encoded_parts: "key" and "value", if `encoder` has a schema for them.
    """

    topic: str
    form: str | None
    separator: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    encoded_parts: tuple[str, ...] = ()
    encoder: LineEncoder | None = None

    @classmethod
    def from_options(
        cls, topic: str, form: str | None, separator: str | None, headers: Sequence[str], *, has_key_schema: bool
    ) -> LineFormat:
        """Return the format for `--format`, `--key-separator` and `--header`, or raise ValueError."""
        given = tuple(
            (name, value.encode(errors="surrogateescape"))
            for header in headers  # one at a time, because a name may be repeated
            for name, value in parse_key_value_pairs("--header", [header], "NAME=VALUE").items()
        )
        form = None if form is None else parse_choice("--format", form, ("value", "json"))
        _check_key_options(separator, is_json=form == "json", has_key_schema=has_key_schema)
        return cls(topic, form, None if separator is None else separator.encode(errors="surrogateescape"), given)

    def with_encoder(self, encoder: LineEncoder | None, parts: tuple[str, ...]) -> LineFormat:
        """Return a copy that encodes `parts` with their schemas."""
        return replace(self, encoder=encoder, encoded_parts=parts)


class RecordParser:
    """Turns the pieces of one input into records."""

    def __init__(self, line_format: LineFormat) -> None:
        self._format = line_format
        if line_format.form == "json":
            self._splitter = InputSplitter("the input", "records", "write one record a line")
        elif line_format.form == "value":
            self._splitter = InputSplitter("the input", "literal", _LITERALLY)
        elif line_format.separator:
            self._splitter = InputSplitter("the input", "lines", _LITERALLY)
        else:
            keeps_arrays = line_format.encoder is not None and line_format.encoder.value_is_array
            self._splitter = InputSplitter("the input", "arrays" if keeps_arrays else "values", _LITERALLY)
        self._first_entries: list[str] = []
        self._source_topic = ""

    def parse(self, data: bytes) -> tuple[list[NumberedRecord], InvalidInput | None]:
        """Return the records that `data` completes, up to the first problem. Empty data ends the input."""
        entries: list[Entry] = []
        records: list[NumberedRecord] = []
        problem = None
        try:
            self._splitter.split(data, entries, is_last=not data)
        except InvalidInput as error:
            problem = error
        try:
            self._parse_entries(entries, records)
        except InvalidInput as error:
            problem = error
        return records, problem

    def _parse_entries(self, entries: list[Entry], records: list[NumberedRecord]) -> None:
        form, separator, headers = self._format.form, self._format.separator, self._format.headers
        encoder = self._format.encoder
        is_doubtful = form is None and self._needs_check_of_each(entries)
        if not (form == "json" or is_doubtful or separator or encoder):
            records += [NumberedRecord(None, entry, headers, -1, -1, number) for number, entry in entries]
            return
        for number, entry in entries:
            if is_doubtful:
                self._check_plain_value(number, entry)
            if encoder is not None and not entry.strip():
                continue
            if form == "json":
                record = self._parse_json_record(number, entry)
            elif separator is None:
                record = NumberedRecord(None, entry, headers, -1, -1, number)
            else:
                key, has_separator, value = entry.partition(separator)
                if not has_separator:
                    raise InvalidInput(
                        f"line {number} lacks the key separator {separator.decode(errors='replace')!r}; "
                        "add it, or use --format json if only some records have a key"
                    )
                record = NumberedRecord(key, value, headers, -1, -1, number)
            if encoder is not None:
                try:
                    encoder.encode(record)
                except ValueError as error:
                    raise InvalidInput(f"line {number}: {error}") from error
            records.append(record)

    def _needs_check_of_each(self, entries: list[Entry]) -> bool:
        """Return False if one quick look at all entries finds nothing that `_check_plain_value` refuses."""
        text = b"\n".join([entry for _, entry in entries])
        is_start = len(self._first_entries) < _FIRST_ENTRIES
        return is_start or (b'"offset"' in text and b'"partition"' in text) or not _is_utf8(text)

    def _check_plain_value(self, number: int, entry: bytes) -> None:
        is_at_start = len(self._first_entries) < _FIRST_ENTRIES
        # A schema decides for itself whether "key" and "value" are the fields of an event.
        is_record = is_at_start and self._format.encoder is None and looks_like_record(entry)
        if is_record or is_dumped_record(entry) or (number == 1 and _is_array_of_dumped_records(entry)):
            raise InvalidInput(
                f"line {number} looks like a whole record; add --format json to send its key, value and headers, "
                "or --format value to send each line as it is"
            )
        if not _is_utf8(entry):
            raise InvalidInput(f"line {number} is not UTF-8 text; save a text as UTF-8, or {_LITERALLY}")
        if is_at_start:
            self._first_entries.append(entry.decode())
            if self._format.separator is None and has_csv_header(self._first_entries):
                print_to_stderr(f"minikafka produce: the input {CSV_NOTE}")

    def _parse_json_record(self, number: int, entry: bytes) -> NumberedRecord:
        where = f"line {number}"
        record = parse_record(entry, where)
        if record.topic != self._source_topic and record.topic:
            if self._source_topic:
                raise InvalidInput(describe_second_topic(where, record.topic, self._source_topic))
            self._source_topic = record.topic
        for part, _ in record.decoded:
            if part not in self._format.encoded_parts:
                option = "--key-schema" if part == "key" else "--schema"
                fix = f"add {option} to encode it again, or dump the topic without decoding it"
                raise InvalidInput(f"{where} has a decoded {part}; {fix}")
        return NumberedRecord(
            record.key,
            record.value,
            record.headers + self._format.headers,
            record.timestamp_ms,
            partition_in_topic(record, self._format.topic),
            number,
        )


def _is_utf8(data: bytes) -> bool:
    try:
        decode_text_file(data)
    except NotUtf8:
        return False
    return True


def _is_array_of_dumped_records(entry: bytes) -> bool:
    elements: list[Entry] = []
    if entry.startswith(b"[") and b'"offset"' in entry:
        with suppress(InvalidInput):
            InputSplitter("", "records", "").split(entry, elements, is_last=True)
    return any(is_dumped_record(element) for _, element in elements)


class _Piece(Struct, array_like=True):
    """The records that one read has completed, and the number of bytes that it has read."""

    records: list[NumberedRecord]
    size: int


async def read_records(
    file_descriptor: int,
    line_format: LineFormat,
    *,
    on_read: Callable[[int], None],
    check: Callable[[list[NumberedRecord]], Awaitable[None]] | None = None,
) -> AsyncIterator[list[NumberedRecord]]:
    """Yield the records of the input, in lists that are never empty.

    A regular file is parsed and checked to its end before the first list is yielded, and so is
    the start of a pipe. After that, records are yielded as they arrive, up to the first problem.

    Args:
        on_read: gets the number of input bytes that have been dealt with since its last call.
        check: gets each list before it is yielded, and raises to refuse the input.

    Raises:
        InvalidInput: a line is damaged, or does not fit its schema.
    """
    source = _CheckedInput(file_descriptor, RecordParser(line_format), check)
    with SpooledTemporaryFile(_HELD_IN_MEMORY_BYTES) as file:
        held = _HeldPieces(file)
        while await source.can_read_ahead():
            piece, problem = await source.read()
            if problem is not None:
                raise problem
            held.add(piece)
        for piece in held:
            on_read(piece.size)
            if piece.records:
                yield piece.records
    while not source.has_ended:
        piece, problem = await source.read()
        on_read(piece.size)
        if piece.records:
            yield piece.records
        if problem is not None:
            raise problem


class _CheckedInput:
    """Reads, parses and checks an input, one piece at a time."""

    def __init__(
        self,
        file_descriptor: int,
        parser: RecordParser,
        check: Callable[[list[NumberedRecord]], Awaitable[None]] | None,
    ) -> None:
        self._file_descriptor = file_descriptor
        self._parser = parser
        self._check = check
        self._is_file = stat.S_ISREG(os.fstat(file_descriptor).st_mode)
        self._wait_s = 0 if os.isatty(file_descriptor) else _PIPE_WAIT_S
        self._reading = start_reading_chunk(file_descriptor)
        self._size = 0
        self.has_ended = False

    async def read(self) -> tuple[_Piece, InvalidInput | None]:
        """Return the next piece up to its first problem, and that problem."""
        data = await self._reading
        self._size += len(data)
        self.has_ended = not data
        if data:
            self._reading = start_reading_chunk(self._file_descriptor)
        records, problem = self._parser.parse(data)
        if records and self._check is not None:
            await self._check(records)
        return _Piece(records, len(data)), problem

    async def can_read_ahead(self) -> bool:
        """Return True if another piece can be read without delaying the records of a live source."""
        if self.has_ended or self._is_file or not self._size:
            return not self.has_ended
        if self._wait_s <= 0 or self._size > _PIPE_BYTES_MAX:
            return False
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + self._wait_s
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline_s):
                await asyncio.shield(self._reading)
        self._wait_s = deadline_s - loop.time()
        return self._reading.done()


class _HeldPieces:
    """Keeps checked records in a temporary file, so that memory stays level and no line is parsed twice."""

    def __init__(self, file: SpooledTemporaryFile[bytes]) -> None:
        self._file = file

    def add(self, piece: _Piece) -> None:
        data = msgpack.encode(piece)
        try:
            self._file.write(len(data).to_bytes(8) + data)
            self._file.flush()
        except OSError as error:
            raise InvalidInput(
                f"cannot keep the checked records in a temporary file: {error.strerror}; "
                "set TMPDIR to a folder with enough space"
            ) from error

    def __iter__(self) -> Iterator[_Piece]:
        self._file.seek(0)
        while size := self._file.read(8):
            yield msgpack.decode(self._file.read(int.from_bytes(size)), type=_Piece)

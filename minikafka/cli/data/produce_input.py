"""Turns the input of `minikafka produce` into records."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import replace

from minikafka.cli.arguments.parsing import parse_choice, parse_key_value_pairs
from minikafka.cli.data.record_writer import NumberedRecord
from minikafka.cli.data.stdin_lines import read_numbered_lines
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.harness.record_reader import CSV_NOTE, has_csv_header, is_topic_dump, looks_like_record, parse_record
from minikafka.harness.user_files import InvalidInput

if TYPE_CHECKING:
    from minikafka.cli.data.record_codecs import LineEncoder


def _check_key_options(separator: str | None, *, is_json: bool, has_key_schema: bool) -> None:
    if is_json and separator is not None:
        raise ValueError('--format json takes keys from the field "key": leave out --key-separator')
    if separator == "":
        raise ValueError("--key-separator must not be empty")
    if has_key_schema and separator is None and not is_json:
        raise ValueError("--key-schema needs --key-separator, for example a tab")


def parse_line_as_record(
    line: bytes, separator: bytes | None, headers: tuple[tuple[str, bytes | None], ...]
) -> OutgoingRecord:
    """Return the record of a line; it has no key if the line has no separator."""
    if separator is not None:
        key, has_separator, value = line.partition(separator)
        if has_separator:
            return OutgoingRecord(key, value, headers)
    return OutgoingRecord(None, line, headers)


class LineFormat(Struct, frozen=True):
    """The options that turn a line into a record.

    Args:
        encoded_parts: "key" and "value", if `encoder` has a schema for them.
    """

    topic: str
    is_json: bool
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
            (name, value.encode()) for name, value in parse_key_value_pairs("--header", headers, "NAME=VALUE").items()
        )
        is_json = parse_choice("--format", form or "value", ("value", "json")) == "json"
        _check_key_options(separator, is_json=is_json, has_key_schema=has_key_schema)
        return cls(topic, is_json, None if separator is None else separator.encode(), given)

    def with_encoder(self, encoder: LineEncoder | None, parts: tuple[str, ...]) -> LineFormat:
        """Return a copy that encodes `parts` with their schemas."""
        return replace(self, encoder=encoder, encoded_parts=parts)

    def parse_line(self, line_number: int, line: bytes) -> OutgoingRecord | None:
        """Return the record of a line, or None for a blank line between JSON values.

        Raises:
            InvalidInput: the line is damaged, or does not fit its schema.
        """
        if (self.is_json or self.encoder) and not line.strip():
            return None
        if self.is_json:
            record = self._parse_json_line(f"line {line_number}", line)
        else:
            record = parse_line_as_record(line, self.separator, self.headers)
        try:
            return record if self.encoder is None else self.encoder.encode(record)
        except ValueError as error:
            raise InvalidInput(f"line {line_number}: {error}") from error

    def _parse_json_line(self, where: str, line: bytes) -> OutgoingRecord:
        try:
            record = parse_record(line.decode(), where)
        except UnicodeDecodeError:
            raise InvalidInput(f"{where} is not UTF-8; save the file as UTF-8") from None
        decoded = dict(record.decoded)
        for part in decoded:
            if part not in self.encoded_parts:
                option = "--key-schema" if part == "key" else "--schema"
                fix = f"add {option} to encode it again, or consume without --decode"
                raise InvalidInput(f"{where} has a decoded {part}; {fix}")
        return OutgoingRecord(
            decoded.get("key", record.key),
            decoded.get("value", record.value),
            (*record.headers, *self.headers),
            record.timestamp_ms,
            # The partition in another topic says nothing about where a key belongs in this one.
            record.partition if record.topic in ("", self.topic) else -1,
        )


async def read_records(
    file_descriptor: int,
    line_format: LineFormat,
    *,
    on_read: Callable[[int], None],
    check: Callable[[list[NumberedRecord]], Awaitable[None]] | None = None,
) -> AsyncIterator[list[NumberedRecord]]:
    """Yield the records that have arrived, in lists that are never empty.

    Args:
        on_read: gets the number of input bytes that have been dealt with since its last call.
        check: gets each list before it is yielded, and raises to refuse the input.

    Raises:
        InvalidInput: a line is damaged, or does not fit its schema.
    """
    async for lines in read_numbered_lines(file_descriptor, on_read, is_json=line_format.is_json):
        if not line_format.is_json and lines and lines[0][0] == 1:
            _warn_about_input_format([line.decode(errors="replace") for _, line in lines[:2]])
        records, problem = _parse_lines(lines, line_format)
        if records:
            if check is not None:
                await check(records)
            yield records
        if problem is not None:
            raise problem


def _parse_lines(
    lines: Sequence[tuple[int, bytes]], line_format: LineFormat
) -> tuple[list[NumberedRecord], InvalidInput | None]:
    """Return the records up to the first invalid line, and the problem of that line."""
    records: list[NumberedRecord] = []
    try:
        for number, line in lines:
            if (record := line_format.parse_line(number, line)) is not None:
                records.append(NumberedRecord(number, record))
    except InvalidInput as error:
        return records, error
    return records, None


def _warn_about_input_format(first_lines: Sequence[str]) -> None:
    """Warn if the input is probably not meant as plain values."""
    if has_csv_header(first_lines):
        print_to_stderr(f"minikafka produce: the input {CSV_NOTE}")
    elif _begins_indented_json(first_lines):
        print_to_stderr(
            "minikafka produce: the input looks like indented JSON, but every line becomes one record; "
            "to put each value on one line, pipe the input through `jq -c .`"
        )
    elif is_topic_dump(first_lines) or any(map(looks_like_record, first_lines)):
        print_to_stderr(
            "minikafka produce: every line is sent as a value; add --format json to read keys and headers from it"
        )


def _begins_indented_json(lines: Sequence[str]) -> bool:
    """Return True if the first line opens a JSON object or array, and leaves it open.

    >>> [_begins_indented_json([line]) for line in ("{", '[{"id": 1,', '{"id": 1}', "[INFO] ready")]
    [True, True, False, False]
    """
    first = next(filter(None, map(str.strip, lines)), "")
    with suppress(ValueError, RecursionError):
        try:
            json.loads(first)
        except json.JSONDecodeError as error:
            return first.startswith(("{", "[")) and error.pos == len(first)
    return False

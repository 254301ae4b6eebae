"""Decides which records a trace is about."""

import json
import re
from contextlib import suppress
from typing import Protocol

from minikafka.core.records.record_parser import DecodedRecord

TEXT_BYTES_MAX = 1 << 20


def forms_in_json(text: str) -> tuple[str, ...]:
    """Return a text as it is typed, and as JSON has it: with escaped quotes, and without a space after a name."""
    return text, json.dumps(text, ensure_ascii=False)[1:-1], text.replace('": ', '":')


class Wanted(Protocol):
    """A condition on records."""

    def may_be_in(self, body: bytes) -> bool:
        """Return False if no record without a schema in the bytes of a batch can match."""

    def matches(self, record: DecodedRecord, decoded: str) -> bool:
        """Return True for a match. `decoded` has the JSON of its key and value if they have a schema."""

    def is_only_in_longer_word(self, record: DecodedRecord, decoded: str) -> bool:
        """Return True for a match such as `order-170` for `order-17`."""


class Containing:
    """The records whose key or value contains a text."""

    def __init__(self, text: str | bytes) -> None:
        if not isinstance(text, (str, bytes)):
            raise TypeError(f"text must be a str or bytes, such as 'order-17', not {text!r:.60}")
        data = text.encode(errors="surrogateescape") if isinstance(text, str) else text
        if not data:
            raise ValueError("the text is empty; pass a part of a record's key or value, such as order-17")
        if len(data) > TEXT_BYTES_MAX:
            raise ValueError(f"the text has more than {TEXT_BYTES_MAX >> 20} MiB; pass a part of it")
        self.data = data
        self._texts: tuple[str, ...] = ()
        with suppress(UnicodeDecodeError):
            # Many producers write JSON in ASCII.
            self._texts = tuple(dict.fromkeys((*forms_in_json(data.decode()), json.dumps(data.decode())[1:-1])))
        self._forms = [each.encode() for each in self._texts] or [data]
        self._word = re.compile(b"|".join(map(_as_word, self._forms)))

    def may_be_in(self, body: bytes) -> bool:
        """Return True if the bytes contain the text."""
        for form in self._forms:  # noqa: SIM110 - this runs for each record, and `any` takes three times as long
            if form in body:
                return True
        return False

    def matches(self, record: DecodedRecord, decoded: str) -> bool:
        """Return True if the key or the value contains the text."""
        if self.may_be_in(record.key or b"") or self.may_be_in(record.value or b""):
            return True
        return bool(decoded) and any(each in decoded for each in self._texts)

    def is_only_in_longer_word(self, record: DecodedRecord, decoded: str) -> bool:
        """Return True if a letter or a digit continues the text wherever it occurs."""
        parts = record.key or b"", record.value or b"", decoded.encode(errors="replace")
        return not any(map(self._word.search, parts))


def _as_word(form: bytes) -> bytes:
    before, after = rb"(?<![A-Za-z0-9])" * form[:1].isalnum(), rb"(?![A-Za-z0-9])" * form[-1:].isalnum()
    return before + re.escape(form) + after


class Equal:
    """The records with the key and the value of one record."""

    def __init__(self, record: DecodedRecord) -> None:
        self._key, self._value = record.key, record.value

    def may_be_in(self, body: bytes) -> bool:
        """Return True if the bytes contain both."""
        return (self._key or b"") in body and (self._value or b"") in body

    def matches(self, record: DecodedRecord, decoded: str) -> bool:
        """Return True if both are equal."""
        return record.key == self._key and record.value == self._value

    def is_only_in_longer_word(self, record: DecodedRecord, decoded: str) -> bool:
        """Return False, because all matches are alike."""
        return False

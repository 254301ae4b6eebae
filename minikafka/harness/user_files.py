"""Reads the text files that options name, as editors and shells save them."""

from __future__ import annotations

import codecs
from pathlib import Path

FILE_BYTES_MAX = 256 << 20


class InvalidInput(ValueError):
    """A file, a record or a schema of the user is invalid. The message names its option."""


def read_text(path: Path, option: str) -> str:
    """Return the text of a file in UTF-8 or UTF-16, without its byte-order mark.

    Raises:
        InvalidInput: the file cannot be read, is too large, or has another encoding.
    """
    try:
        with path.open("rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise InvalidInput(f"{option}: cannot read {path}: {error.strerror}") from error
    return decode_text(data, str(path), option)


def decode_text(data: bytes, name: str, option: str) -> str:
    """Return the text of a file that has been read; see `read_text`."""
    if len(data) > FILE_BYTES_MAX:
        raise InvalidInput(f"{option}: {name} has more than 256 MiB: use a part of it")
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        text = data.decode("utf-16" if is_wide else "utf-8-sig")
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        message = f"{option}: line {line} of {name} is not UTF-8: save the file as UTF-8"
        raise InvalidInput(message) from error
    if "\0" in text:
        raise InvalidInput(f"{option}: {name} contains NUL bytes: save the file as UTF-8 text")
    return text.replace("\r\n", "\n")

"""Reads the text files that options name, as editors and shells save them."""

from pathlib import Path

from minikafka.core.base.text_files import NotUtf8, decode_text_file
from minikafka.system import read_limited

FILE_BYTES_MAX = 256 << 20


class InvalidInput(ValueError):
    """A file, a record or a schema of the user is invalid. The message names its option."""


def read_text(path: Path, option: str) -> str:
    """Return the text of a file in UTF-8, with LF as its line end.

    Raises:
        InvalidInput: the file cannot be read, is too large, or has another encoding.
    """
    data = read_bytes(path, option)
    try:
        return decode_text(data, str(path)).replace("\r\n", "\n")
    except InvalidInput as error:
        raise InvalidInput(f"{option}: {error}") from error


def read_bytes(path: Path, option: str) -> bytes:
    """Return the content of a file; raise `InvalidInput` if it cannot be read or is too large."""
    try:
        return read_limited(path, FILE_BYTES_MAX)
    except OSError as error:
        raise InvalidInput(f"{option}: cannot read {path}: {error.strerror}") from error


def decode_text(data: bytes, name: str) -> str:
    """Return the text of a file that has been read; raise `InvalidInput` if it is not UTF-8."""
    try:
        return decode_text_file(data)
    except NotUtf8 as error:
        raise InvalidInput(f"line {error.line} of {name} is not UTF-8: save the file as UTF-8") from error

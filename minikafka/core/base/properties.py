"""Parses and writes the format of java.util.Properties, which Kafka's brokers, clients and tools read."""

from __future__ import annotations

import codecs
from collections.abc import Mapping

_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


def decode_text_file(data: bytes) -> str:
    """Return the text of a file in UTF-8, in Latin-1, or in the encoding of its byte-order mark.

    Raises:
        ValueError: the data is not text.
    """
    encoding = next((name for mark, name in _BYTE_ORDER_MARKS if data.startswith(mark)), None)
    try:
        text = data.decode(encoding or "utf-8")
    except UnicodeDecodeError:
        text = data.decode("latin-1").removeprefix(codecs.BOM_UTF8.decode("latin-1"))
    if "\0" in text:
        raise ValueError("it is not text")
    # A file that was joined from several ones has a mark at the start of each part.
    return text.replace("\n\ufeff", "\n")


def parse_properties(data: bytes, *, trim: bool = True) -> dict[str, str]:
    r"""Return the settings in the format of java.util.Properties; the last one of a name wins.

    Java reads Latin-1. Files in UTF-8 and files with a byte-order mark are accepted, too.

    Args:
        trim: remove the spaces around values, as Kafka does with its configs.

    Raises:
        ValueError: the data is not text, or a `\u` escape is malformed.

    >>> parse_properties(b"num.partitions : 3\nlog.dirs=/a,\\\n  /b")
    {'num.partitions': '3', 'log.dirs': '/a,/b'}
    """
    from javaproperties import loads  # only if the option is given

    properties = loads(decode_text_file(data))
    return {name: value.strip() if trim else value for name, value in properties.items() if name}


def client_properties_file(settings: Mapping[str, str]) -> str:
    """Return the settings of a Java client as a properties file; nothing if they have only the addresses."""
    security = security_lines(settings)
    return security and f"bootstrap.servers={settings['bootstrap.servers']}\n{security}"


def security_lines(settings: Mapping[str, str]) -> str:
    """Return the settings of a Java client that concern security, as lines of a properties file."""
    return "".join(
        f"{name}={''.join(map(_escape_for_properties, text))}\n"
        for name, text in settings.items()
        if name != "bootstrap.servers"
    )


def _escape_for_properties(character: str) -> str:
    """Return a character as Java reads it: `\\` is doubled, and non-ASCII is escaped."""
    if character.isascii():
        return character * 2 if character == "\\" else character
    units = character.encode("utf-16-be").hex()
    return "".join(f"\\u{units[start : start + 4]}" for start in range(0, len(units), 4))

"""Finds the Base64 in a text that a person, a shell or a file has quoted or wrapped.

Python's decoder skips every character outside its alphabet, so it turns any sentence into bytes. This
module skips a character only if it cannot be a part of the value.
"""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode

_LINE_MIN = 20
"""Wrapped lines of Base64 have at least this many characters, and words have fewer."""
_DIGITS = re.compile(r"([\w-]+)", re.ASCII)
_PADDING = re.compile(r"(?<=[A-Za-z0-9_-])\s*=")
_ESCAPED_SPACE = re.compile(r"\\+[nrt0]")
_BYTE_ORDER_MARK = re.compile("\xef\xbb\xbf|\xff\xfe|\xfe\xff|\ufffd\ufffd")
"""The mark of UTF-8 or UTF-16 in a file that was read with another encoding."""
_QUOTES = frozenset("\"'`\u2018\u2019\u201c\u201d\u201e\xab\xbb")
_SEPARATORS = frozenset(",;=\\")
_BRACKETS = frozenset("()[]{}")


def extract_base64(text: str) -> str | None:
    """Return the Base64 in a text, or None if the text means something else. Padding is optional.

    The result has the URL-safe alphabet, because Python 3.15 deprecates the other one in the
    function that the package protobuf calls.

    >>> extract_base64('["+/8="],'), extract_base64("hello, world")
    ('-_8=', None)
    """
    # Some JSON writers escape each slash.
    text = _remove_invisible_characters(text).replace("\\/", "/").replace("+", "-").replace("/", "_")
    text, *after_padding = _PADDING.split(text, maxsplit=1)
    if re.search("[A-Za-z0-9]", _ESCAPED_SPACE.sub("", "".join(after_padding))):
        return None
    parts = _DIGITS.split(text)
    gaps, pieces = parts[::2], parts[1::2]
    # No word is padded or that long, so it does not matter what surrounds such a text.
    is_unmistakable = bool(after_padding) or any(len(piece) >= _LINE_MIN for piece in pieces)
    if not is_unmistakable and not _is_quoting(gaps[0] + gaps[-1]):
        return None
    if not all(_is_line_break(gap, piece) for gap, piece in zip(gaps[1:-1], pieces, strict=False)):
        return None
    return _pad_if_canonical("".join(pieces))


def _remove_invisible_characters(text: str) -> str:
    """Remove such characters as the NULs of UTF-16 and zero-width spaces, but keep white space."""
    text = _BYTE_ORDER_MARK.sub("", text)
    return text if text.isprintable() else "".join(char for char in text if char.isprintable() or char.isspace())


def _is_quoting(surroundings: str) -> bool:
    """Return True for what surrounds a value in code or data. Without quotes, brackets may be a text like "(null)"."""
    characters = set("".join(surroundings.split()))
    return characters <= _QUOTES | _SEPARATORS | (_BRACKETS if characters & _QUOTES else frozenset())


def _is_line_break(gap: str, piece_before: str) -> bool:
    """Return True if a gap can come from wrapping: YAML and shells indent lines, or join them with spaces."""
    is_line = len(piece_before) >= _LINE_MIN
    if gap.isspace():
        # A short piece that splits a group of four characters is a word.
        return is_line or len(piece_before) % 4 == 0 or not gap.strip("\r\n")
    # After a backslash, the letter of an escape would become a digit.
    return is_line and "\n" in gap and not gap.endswith("\\")


def _pad_if_canonical(digits: str) -> str | None:
    """Return the digits with their padding, or None if no encoder would have written them."""
    try:
        canonical = urlsafe_b64encode(urlsafe_b64decode(digits + "==")).decode()
    except ValueError:
        return None
    return canonical if canonical.rstrip("=") == digits else None

"""Formats counts, lists and user-supplied text for messages and reports."""

from __future__ import annotations

import re
from collections.abc import Iterable

# All control characters but the tab, those that change the direction of text, and surrogates.
_CONTROL = "[\x00-\x08\x0a-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]"


def format_count(count: int, noun: str) -> str:
    """Return a number with its noun: `1 record`, `1,234 records`."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def format_list(items: Iterable[object], conjunction: str = "and") -> str:
    """Return `a, b and c`; an empty text if there are no items."""
    *others, last = [str(item) for item in items] or [""]
    return f"{', '.join(others)} {conjunction} {last}" if others else last


def escape_control_characters(text: str) -> str:
    r"""Escape control characters, which could change the terminal or split a line.

    >>> escape_control_characters("a\n")
    'a\\n'
    """
    if text.isprintable():
        return text
    return re.sub(_CONTROL, lambda match: ascii(match[0])[1:-1], text)

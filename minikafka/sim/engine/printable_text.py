"""Makes the text of users safe for reports and for files."""

from __future__ import annotations

__all__ = ["printable"]


def printable(text: str) -> str:
    r"""Return the text with Python's escapes for what is neither printable, newline nor tab.

    A message may have the bytes of a record. A terminal would execute its control characters,
    Python refuses a NUL in source, and UTF-8 cannot encode a lone surrogate.

    >>> printable("a\x00\x1b[2J\udc80ä\n")
    'a\\x00\\x1b[2J\\udc80ä\n'
    """
    return "".join(
        each if each.isprintable() or each in "\n\t" else repr(each)[1:-1] for each in text
    )

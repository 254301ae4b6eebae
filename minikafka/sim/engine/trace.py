"""The events of a run in order: always as a hash, on request as a list too.

The hash covers every byte sent (under TLS, only the sizes) and every fault, with its virtual
time. So two runs with equal hashes had the same events.
"""

import hashlib
from itertools import zip_longest
from struct import Struct
from typing import NamedTuple, override

_HEAD = Struct(">QI")


class TraceEvent(NamedTuple):
    """One event.

    Args:
        at_ns: virtual nanoseconds since the start of the run.
        kind: `tx`, `rx`, `syn`, `fault` and others, in ASCII.
        text: host, connection and the like, for example `17 b1 c0`.
        data: the bytes on the wire, if any.
    """

    at_ns: int
    kind: str
    text: str
    data: bytes = b""

    @override
    def __str__(self) -> str:
        tail = f" {len(self.data)} bytes" if self.data else ""
        return f"{self.at_ns / 1e9:.6f} {self.kind} {self.text}{tail}"


class Trace:
    """The events of one run.

    Args:
        keep: keep the events themselves, not only their hash.
    """

    __slots__ = ("_hash", "_update", "count", "events")

    def __init__(self, *, keep: bool = False) -> None:
        self._hash = hashlib.blake2b(digest_size=8)
        self._update = self._hash.update
        self.count = 0
        self.events: list[TraceEvent] | None = [] if keep else None

    def record(self, at_ns: int, kind: str, text: str, data: bytes = b"") -> None:
        """Add one event."""
        self.count += 1
        if not text.isprintable():
            text = escape_unprintable(text)
        self._update(_HEAD.pack(at_ns, len(data)) + f"{kind} {text}".encode())
        if data:
            self._update(data)
        if self.events is not None:
            self.events.append(TraceEvent(at_ns, kind, text, data))

    def annotate_last_event(self, text: str) -> None:
        """Add a text in parentheses to the last event. The hash does not cover it."""
        if self.events:
            last = self.events[-1]
            self.events[-1] = last._replace(text=f"{last.text} ({escape_unprintable(text)})")

    def hexdigest(self) -> str:
        """Return the hash of all events so far, as 16 hex digits."""
        return self._hash.hexdigest()


def first_difference(
    one: list[TraceEvent], other: list[TraceEvent]
) -> tuple[int, TraceEvent | None, TraceEvent | None] | None:
    """Return the index and both events of the first difference; None for equal traces."""
    for index, (left, right) in enumerate(zip_longest(one, other)):
        if left != right:
            return index, left, right
    return None


def escape_unprintable(text: str) -> str:
    r"""Return the text with Python's escapes for what is neither printable, newline nor tab.

    A message may have the bytes of a record. A terminal would execute its control characters,
    Python refuses a NUL in source, and UTF-8 cannot encode a lone surrogate.

    >>> escape_unprintable("a\x00\x1b[2J\udc80ä\n")
    'a\\x00\\x1b[2J\\udc80ä\n'
    """
    return "".join(
        character if character.isprintable() or character in "\n\t" else repr(character)[1:-1] for character in text
    )

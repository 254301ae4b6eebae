"""The end of what a service has printed."""

from collections.abc import Callable

from minikafka.cluster.runtime.system_threads import new_lock
from minikafka.core.base.words import escape_control_characters, without_colours

KEPT_BYTES_MAX = 1 << 20
SHOWN_LINES_MAX = 40
SHOWN_CHARACTERS_MAX = 400
"""Characters of one line in a report."""


class OutputTail:
    """The last `KEPT_BYTES_MAX` bytes of a stream. Any thread may use it."""

    def __init__(self) -> None:
        self._data = bytearray()
        self._size = 0
        self._lock = new_lock()

    @property
    def size(self) -> int:
        """The number of all bytes so far, including those that were dropped."""
        return self._size

    def append(self, data: bytes) -> None:
        """Add bytes, and drop the oldest ones."""
        with self._lock:
            self._size += len(data)
            self._data += data
            del self._data[:-KEPT_BYTES_MAX]

    def text(self, since: int = 0) -> str:
        """Return the text from the position at which `size` had this value, as far as it is kept."""
        with self._lock:
            data = self._data[max(0, since - self._size + len(self._data)) :]
        return data.decode(errors="replace").replace("\r\n", "\n")

    def last_lines(self, mask: Callable[[str], str], since: int = 0) -> list[str]:
        """Return the lines for a report, which cannot change the terminal. `mask` hides their secrets."""
        text = self.text(since).rstrip()
        lines = text.rsplit("\n", SHOWN_LINES_MAX)[-SHOWN_LINES_MAX:] if text else []
        masked = mask(without_colours("\n".join(lines))).split("\n") if lines else []
        return [_shorten(escape_control_characters(line)) for line in masked]


def _shorten(line: str) -> str:
    half = SHOWN_CHARACTERS_MAX // 2
    return line if len(line) <= SHOWN_CHARACTERS_MAX else f"{line[:half]}...{line[-half:]}"

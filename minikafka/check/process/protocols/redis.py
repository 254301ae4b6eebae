"""The commands of Redis."""

import re
from collections import deque
from functools import partial
from typing import override

from minikafka.check.process.protocols.messages import MARK, Message, Protocol, Statement, take_bytes
from minikafka.check.process.protocols.redis_commands import DENYOOM, READONLY

_CONTROL = re.compile(
    r"MULTI|EXEC|DISCARD|(UN)?WATCH|AUTH|HELLO|SELECT|CLIENT|COMMAND|PING|INFO|SCRIPT|QUIT|RESET"
    r"|.*SUBSCRIBE"
)
_READS = READONLY | {"TIME", "WAIT", "WAITAOF", "ECHO", "JSON.GET", "JSON.MGET"}
"""Redis flags only commands that access data, and its table lacks those of modules. Any other command may write."""
_NEEDS_MEMORY = DENYOOM | {"EVAL", "EVALSHA", "FCALL", "JSON.SET", "JSON.MSET"}
"""A script gets the error at its first write."""
_OOM = b"-OOM command not allowed when used memory > 'maxmemory'."
_BUSY = b"-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
_PROVOKED = re.compile(rb"-ERR unknown command .?%s[^\r]*" % MARK)


class Redis(Protocol):
    """A command is one statement. If it fails after MULTI, Redis aborts the EXEC."""

    def __init__(self) -> None:
        self._due_errors: deque[bytes] = deque()
        # A long command arrives in many pieces, and is parsed only once.
        self._words_left = 0
        self._end = 0

    @override
    def take_message(self, buffer: bytearray) -> Message | None:
        """Take an array of bulk strings."""
        while self._words_left or not self._end:
            if (line_end := buffer.find(b"\n", self._end)) < 0:
                return None
            marker = b"$" if self._end else b"*"
            number = int(buffer[self._end : line_end].removeprefix(marker))
            if self._end:
                self._words_left -= 1
                self._end = line_end + number + 3
            else:
                self._words_left = number
                self._end = line_end + 1
            if number < 0 or not (number or marker == b"$"):
                raise ValueError("the data is not a command")
        if len(buffer) < self._end:
            return None
        data = take_bytes(buffer, self._end)
        self._end = 0
        return Message(data, [self._parse_command(data)])

    def _parse_command(self, data: bytes) -> Statement:
        words = [word.strip().upper().decode("latin-1") for word in data.split(b"\n", 5)[2:5:2]]
        name = words[0]
        table_names = name, "|".join(words)
        if _CONTROL.fullmatch(name):
            return Statement(data)
        if not _NEEDS_MEMORY.isdisjoint(table_names):
            return Statement(data, name, True, "an OOM error", partial(self._provoke, _OOM))
        # A server without free memory still reads and deletes.
        is_write = _READS.isdisjoint(table_names)
        return Statement(data, name, is_write, "a BUSY error", partial(self._provoke, _BUSY))

    def _provoke(self, error: bytes) -> bytes:
        self._due_errors.append(error)
        return b"*1\r\n$%d\r\n%s\r\n" % (len(MARK), MARK)

    @override
    def take_responses(self, buffer: bytearray) -> bytes:
        """Take only whole lines while an error is due. Every response ends with a line break."""
        due = self._due_errors
        if not due:
            return super().take_responses(buffer)
        lines = take_bytes(buffer, buffer.rfind(b"\n") + 1)
        lines = _PROVOKED.sub(lambda _: due.popleft(), lines, len(due))
        return lines if due else lines + super().take_responses(buffer)

"""The requests of HTTP/1."""

import re
from typing import override

from minikafka.check.process.protocols.messages import Message, Protocol, Statement, take_bytes

_UNAVAILABLE = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
_READS = ("GET", "HEAD", "OPTIONS")
_LENGTH = re.compile(rb"\ncontent-length:[ \t]*(\d+)")
_CHUNKED = re.compile(rb"\ntransfer-encoding:[^\r]*chunked")
_OTHER_PROTOCOL = re.compile(rb"[^A-Z]|PRI \* ")


class Http(Protocol):
    """A request is one statement, which takes effect with the end of its body."""

    def __init__(self) -> None:
        self._head = b""
        self._chunks: list[bytes] = []

    @override
    def take_message(self, buffer: bytearray) -> Message | None:
        """Take a whole request, or a part for which the server may be waiting."""
        if _CHUNKED.search(self._head.lower()):
            return self._take_chunk(buffer)
        if self._head:
            return self._take_rest(buffer, _body_length(self._head))
        if _OTHER_PROTOCOL.match(buffer):
            raise ValueError("the connection was upgraded")
        if (end := buffer.find(b"\r\n\r\n")) < 0:
            return None
        head = bytes(buffer[: end + 4]).lower()
        if _CHUNKED.search(head) or (b"\nexpect:" in head and _body_length(head)):
            self._head = take_bytes(buffer, len(head))
            return Message(self._head)
        return self._take_rest(buffer, len(head) + _body_length(head))

    def _take_chunk(self, buffer: bytearray) -> Message | None:
        if (line_end := buffer.find(b"\r\n")) < 0:
            return None
        size = int(buffer[:line_end].partition(b";")[0], 16)
        if size <= 0:
            trailers_end = buffer.find(b"\r\n\r\n")
            return None if trailers_end < 0 else self._take_rest(buffer, trailers_end + 4)
        if len(buffer) < line_end + size + 4:
            return None
        data = take_bytes(buffer, line_end + size + 4)
        self._chunks.append(data[line_end + 2 : -2])
        return Message(data)

    def _take_rest(self, buffer: bytearray, size: int) -> Message | None:
        if len(buffer) < size:
            return None
        data = take_bytes(buffer, size)
        text = self._head + (b"".join(self._chunks) or data)
        self._head = b""
        self._chunks = []
        method = text.partition(b" ")[0].decode("latin-1")
        request = Statement(
            text, method, method not in _READS, "status 503", lambda: _UNAVAILABLE, is_answered_by_relay=True
        )
        return Message(data, [request])


def _body_length(head: bytes) -> int:
    length = _LENGTH.search(head.lower())
    return int(length[1]) if length else 0

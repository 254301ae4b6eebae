"""Makes one write to PostgreSQL, Redis or an HTTP server fail, in a way that both sides see.

If the relay answered for a database, the server's transaction would stay intact, and its pipelined
responses would be out of step. So the relay replaces the write with a request that the server
itself rejects, and then rewords the server's error as one that occurs in production.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

_MARK = b"minikafka_fault"


class ProtocolErrorInjector:
    """The part of a protocol that is needed to fail a write.

    Attributes:
        greeting: matches the first request of a connection.
        error: for the story.
        own_reply: if not empty, the relay sends this and closes the server's connection instead.
    """

    greeting: re.Pattern[bytes]
    error: str
    own_reply = b""

    def rewrite_request_to_fail(self, data: bytes) -> bytes | None:
        """Return the data with a request that fails; None if it has no request that may fail."""
        return data

    def make_error_response_realistic(self, data: bytes) -> bytes:
        """Return the server's data, with a realistic error in place of the provoked one."""
        return data


class _HttpErrorInjector(ProtocolErrorInjector):
    greeting = re.compile(rb"[A-Z]+ \S+ HTTP/1\.[01]\r\n")
    error = "status 503"
    own_reply = (
        b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    )


class _PostgresErrorInjector(ProtocolErrorInjector):
    greeting = re.compile(rb"\x00\x00..\x00\x03\x00.", re.DOTALL)
    error = "a deadlock error"
    _STATEMENT = re.compile(
        rb"\b(insert|update|delete|merge|select|call|copy)\s", re.IGNORECASE
    )
    _BIND = re.compile(rb"[^\x00]*\x00[^\x00]*\x00(..)", re.DOTALL)
    _ERROR = re.compile(rb"E\x00\x00..S[^\x00]*\x00(?:[A-Za-z][^\x00]*\x00)+\x00", re.DOTALL)

    def rewrite_request_to_fail(self, data: bytes) -> bytes | None:
        """Let the last statement refer to something that does not exist.

        BEGIN and COMMIT never fail, because a failed COMMIT would also have to end its transaction.
        """
        spoiled = None
        is_statement = False
        for start, end in self._message_bounds(data):
            kind = data[start : start + 1]
            body = data[start + 5 : end]
            if kind in (b"Q", b"P"):
                is_statement = bool(self._STATEMENT.search(body))
            elif kind == b"B" and (bind := self._BIND.match(body)):
                # A prepared statement has no text, but only real statements have parameters.
                count_at = bind.end() + 2 * int.from_bytes(bind[1])
                is_statement |= any(body[count_at : count_at + 2])
            if kind in (b"Q", b"E") and is_statement:
                body = b"EXECUTE %s\0" % _MARK if kind == b"Q" else _MARK + bytes(5)
                spoiled = data[:start] + self._encode_message(kind, body) + data[end:]
                is_statement = False
        return spoiled

    def make_error_response_realistic(self, data: bytes) -> bytes:
        deadlock = self._encode_message(b"E", b"SERROR\0VERROR\0C40P01\0Mdeadlock detected\0\0")
        return self._ERROR.sub(lambda error: deadlock if _MARK in error[0] else error[0], data)

    @staticmethod
    def _encode_message(message_type: bytes, body: bytes) -> bytes:
        return message_type + (len(body) + 4).to_bytes(4) + body

    @staticmethod
    def _message_bounds(data: bytes) -> Iterator[tuple[int, int]]:
        """Yield the bounds of the whole messages at the start of the data."""
        start = 0
        while data[start : start + 1].isalpha():
            end = start + 1 + int.from_bytes(data[start + 1 : start + 5])
            if not start + 5 <= end <= len(data):
                return
            yield start, end
            start = end


class _RedisErrorInjector(ProtocolErrorInjector):
    greeting = re.compile(rb"\*\d+\r\n\$\d+\r\n")
    error = "an OOM error"
    _LENGTH = re.compile(rb"[*$](\d{1,9})\r\n")
    _NO_WRITE = re.compile(
        rb"\*\d+\r\n\$\d+\r\n"
        rb"(multi|exec|discard|(un)?watch|auth|hello|select|client|ping|info|script|quit)\r\n",
        re.IGNORECASE,
    )
    _ERROR = re.compile(rb"-ERR unknown command .?%s[^\r]*" % _MARK)

    def rewrite_request_to_fail(self, data: bytes) -> bytes | None:
        """Replace the first command with an unknown one. In MULTI, Redis then aborts the EXEC."""
        for start, end in self._command_bounds(data):
            if not self._NO_WRITE.match(data, start):
                return data[:start] + b"*1\r\n$%d\r\n%s\r\n" % (len(_MARK), _MARK) + data[end:]
        return None

    def make_error_response_realistic(self, data: bytes) -> bytes:
        return self._ERROR.sub(
            b"-OOM command not allowed when used memory > 'maxmemory'.", data
        )

    def _command_bounds(self, data: bytes) -> Iterator[tuple[int, int]]:
        """Yield the bounds of the whole commands at the start of the data."""
        start = 0
        while self.greeting.match(data, start) and (array := self._LENGTH.match(data, start)):
            end = array.end()
            for _ in range(int(array[1])):
                word = self._LENGTH.match(data, end)
                if word is None or (end := word.end() + int(word[1]) + 2) > len(data):
                    return
            yield start, end
            start = end


def detect_protocol(greeting: bytes) -> ProtocolErrorInjector | None:
    """Return the protocol of a connection that begins with this request, if it is a known one."""
    protocols = (_HttpErrorInjector(), _PostgresErrorInjector(), _RedisErrorInjector())
    return next((protocol for protocol in protocols if protocol.greeting.match(greeting)), None)

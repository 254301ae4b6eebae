"""The messages of PostgreSQL: simple queries, prepared statements and COPY."""

import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import override

from minikafka.check.process.protocols.messages import COMMIT, MARK, Message, Protocol, Statement, take_bytes
from minikafka.core.base.words import format_list

NAMED_STATEMENTS_MAX = 4
"""The kind of a COMMIT names at most this many statements of its transaction."""

_ENCRYPTION_REQUESTS = (b"\x04\xd2\x16\x2f", b"\x04\xd2\x16\x30")
_DEADLOCK = b"SERROR\0VERROR\0C40P01\0Mdeadlock detected\0\0"
_TERMINATED = b"SFATAL\0VFATAL\0C57P01\0Mterminating connection due to administrator command\0\0"
_LITERAL_OR_COMMENT = re.compile(
    rb"""("[^"]*")|\b[eE]'(?>(?:[^'\\]++|\\.|'')*)'|'[^']*'|--[^\n]*|/\*.*?\*/"""
    rb"|(?<!\w)(\$(?:[A-Za-z_]\w*)?\$).*?\2",
    re.DOTALL,
)
_VERB = re.compile(r"[\s(]*([a-z]+)")
_WRITES = ("insert", "update", "delete", "merge", "call", "do", "execute", "copy")
_CONTROL = (
    "begin", "start", "commit", "end", "rollback", "abort", "savepoint", "release",
    "set", "reset", "show", "discard", "prepare", "deallocate", "listen", "unlisten", "close",
)  # fmt: skip
"""Only these statements are known to store nothing. Even a SELECT can call a function that writes."""
_CHANGE = re.compile(r"\b(insert\s+into|delete\s+from|merge\s+into|set)\b")
_TABLE = re.compile(r'\b(?:into|update|from|copy|call)\s+([\w."]+)')
_FUNCTION = re.compile(r'([\w."]+)\s*\(')
_BEGIN = re.compile(rb"\s*(begin|start)\b", re.IGNORECASE)
_TWO_PHASE = re.compile(rb"\s*(prepare\s+transaction|commit\s+prepared)\b", re.IGNORECASE)
_COMMIT = re.compile(rb"\s*(commit|end)\b", re.IGNORECASE)
_FROM_CLIENT = re.compile(rb"\s*copy\b.*\bfrom\s+stdin\b", re.IGNORECASE | re.DOTALL)


class Postgres(Protocol):
    """BEGIN, SAVEPOINT and ROLLBACK never fail, so the program's recovery can rely on them.

    A COMMIT fails as in a shutdown of the server, because that can happen at any isolation level. Only the
    COMMIT of a transaction that has run nothing but control statements is spared.
    """

    def __init__(self) -> None:
        self._has_started = False
        self._is_encrypted = False
        self._has_written = False
        self._possible_writes: set[str] = set()
        self._awaits_encryption_answer = False
        self._prepared: dict[bytes, bytes] = {}
        self._portals: dict[bytes, tuple[bytes, bytes]] = {}
        self._copy_code = b""
        self._copy_rows: list[bytes] = []

    @override
    def take_message(self, buffer: bytearray) -> Message | None:
        """Take a message. Those up to the startup message have no byte for their type."""
        if self._is_encrypted:
            raise ValueError("the connection is encrypted")
        data = _take_frame(buffer, type_size=int(self._has_started))
        if data is None:
            return None
        if self._has_started:
            return Message(data, list(self._statements_run_by(data[:1], data[5:])))
        self._awaits_encryption_answer = data[4:8] in _ENCRYPTION_REQUESTS
        self._has_started = not self._awaits_encryption_answer
        return Message(data)

    def _statements_run_by(self, message_type: bytes, body: bytes) -> Iterator[Statement]:
        first, _, rest = body.partition(b"\0")
        second = rest.partition(b"\0")[0]
        if message_type == b"Q":  # Query
            for code in re.finditer(rb"[^;\s][^;]*", _blank_literals(first)):
                fail = partial(_query_with_failing_statement, body, *code.span())
                yield self._start_statement(code[0], first[code.start() : code.end()], fail)
        elif message_type == b"P":  # Parse
            self._prepared[first] = second
        elif message_type == b"B":  # Bind
            self._portals[first] = self._prepared.get(second, b"EXECUTE"), body  # SQL can prepare one, too
        elif message_type == b"E":  # Execute
            sql, parameters = self._portals.pop(first, (b"", b""))
            fail = partial(_encode, b"E", MARK + bytes(5))
            yield self._start_statement(_blank_literals(sql), sql + parameters, fail)
        elif message_type == b"F":  # FunctionCall, which writes large objects
            self._has_written = True
        elif message_type == b"d":  # CopyData
            self._copy_rows.append(body)
        elif message_type == b"c":  # CopyDone, which CopyFail can replace
            fail = partial(_encode, b"f", MARK + b"\0")
            yield _classify(self._copy_code, b"".join(self._copy_rows), fail)

    def _start_statement(self, code: bytes, text: bytes, fail: Callable[[], bytes]) -> Statement:
        if _TWO_PHASE.match(code):
            return _build_commit(COMMIT, text)
        if _COMMIT.match(code) and (self._has_written or self._possible_writes):
            # With a kind of its own, the COMMIT of a health check cannot use up the fault for another one.
            suffix = "" if self._has_written else f" after {format_list(sorted(self._possible_writes))}"
            self._forget_transaction()
            return _build_commit(COMMIT + suffix, text)
        if _BEGIN.match(code):
            self._forget_transaction()
        statement = _classify(code, text, fail)
        self._has_written |= statement.is_write
        if statement.fail and len(self._possible_writes) < NAMED_STATEMENTS_MAX:
            self._possible_writes.add(statement.kind)
        if not _FROM_CLIENT.match(code):
            return statement
        self._copy_code = code
        self._copy_rows = []
        return Statement(text)  # its records are still to come

    def _forget_transaction(self) -> None:
        self._has_written = False
        self._possible_writes.clear()

    @override
    def take_responses(self, buffer: bytearray) -> bytes:
        """Take the whole messages, or the single byte that accepts or declines encryption."""
        if self._awaits_encryption_answer:
            self._awaits_encryption_answer = False
            self._is_encrypted = buffer[:1] != b"N"
        if not self._has_started:
            return super().take_responses(buffer)
        responses = []
        while data := _take_frame(buffer, type_size=1):
            is_provoked = data.startswith(b"E") and MARK in data
            responses.append(_encode(b"E", _DEADLOCK) if is_provoked else data)
        return b"".join(responses)


def _take_frame(buffer: bytearray, *, type_size: int) -> bytes | None:
    size = type_size + max(4, int.from_bytes(buffer[type_size : type_size + 4]))
    return take_bytes(buffer, size) if len(buffer) >= size else None


def _encode(message_type: bytes, body: bytes) -> bytes:
    return message_type + (len(body) + 4).to_bytes(4) + body


def _blank_literals(sql: bytes) -> bytes:
    """Return SQL of the same length, in which each semicolon ends a statement."""
    return _LITERAL_OR_COMMENT.sub(
        lambda match: match[1].replace(b";", b"_") if match[1] else b" " * len(match[0]), sql
    )


def _query_with_failing_statement(body: bytes, start: int, end: int) -> bytes:
    return _encode(b"Q", body[:start] + b"EXECUTE " + MARK + body[end:])


def _build_commit(kind: str, text: bytes) -> Statement:
    terminate = partial(_encode, b"E", _TERMINATED)
    return Statement(text, kind, True, "a shutdown error", terminate, is_answered_by_relay=True)


def _classify(code: bytes, text: bytes, fail: Callable[[], bytes]) -> Statement:
    """Return the statement for SQL without its literals."""
    words = code.decode("latin-1").lower()
    verb = _VERB.match(words)
    if verb is None or verb[1] in _CONTROL:
        return Statement(text)
    table = _TABLE.search(words) or _FUNCTION.search(words, verb.end())
    # The name of a table can contain the number of the run.
    name = re.sub(r'[\d"]', "", table[1]) if table else ""
    is_write = verb[1] in _WRITES or (verb[1] in ("select", "with") and bool(_CHANGE.search(words)))
    return Statement(text, f"{verb[1].upper()} {name}".strip(), is_write, "a deadlock error", fail)

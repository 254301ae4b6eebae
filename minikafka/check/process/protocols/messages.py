"""The messages and statements of a connection, whatever its protocol."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

MARK = b"minikafka_fault"
"""A name that no server knows, and that identifies the provoked error."""
COMMIT = "COMMIT"
"""The kind of the statement that ends a transaction with writes. If the transaction only may have written, the kind
also names a statement, as in `COMMIT after SELECT pay`.
"""


class Statement(NamedTuple):
    """Something that the program asks a server to do.

    Args:
        text: the statement with its parameters, which may contain the ids of records.
        kind: the same for the corresponding statement of each record, such as `INSERT payments`.
        is_write: False if it looks like a read, or controls a session. A commit that can fail is a write.
        error: the words for the error that it can get.
        fail: returns the message that makes the statement fail; None if it cannot fail.
        is_answered_by_relay: True if `fail` returns a last response for the program instead of a request.
    """

    text: bytes
    kind: str = ""
    is_write: bool = False
    error: str = ""
    fail: Callable[[], bytes] | None = None
    is_answered_by_relay: bool = False


class Message(NamedTuple):
    """Data from the program, and the statements that the server runs when it gets that data."""

    data: bytes
    statements: Sequence[Statement] = ()


class Protocol:
    """The state of one connection. This base class takes each piece of data for a write."""

    def take_message(self, buffer: bytearray) -> Message | None:
        """Remove the first message from the program's data; return None if it is incomplete.

        Raises:
            ValueError: the connection has left the protocol. The buffer is unchanged.
        """
        data = take_bytes(buffer, len(buffer))
        return Message(data, [Statement(data, is_write=True)])

    def take_responses(self, buffer: bytearray) -> bytes:
        """Remove the server's data that can be passed on, and reword a provoked error in it."""
        return take_bytes(buffer, len(buffer))


def take_bytes(buffer: bytearray, count: int) -> bytes:
    """Remove and return the first bytes of a buffer."""
    data = bytes(buffer[:count])
    del buffer[:count]
    return data

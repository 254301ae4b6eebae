"""Keeps shared rounds of replication short while a light client writes, because it has to wait for each of them.

A client is light if its connection has never shared a round. Short rounds cost a heavy producer much
more processor time, so one that is alone keeps its long rounds.
"""

SHORT_ROUND_REQUESTS = 24
_SHORT_ROUNDS_MS = 1_000


class RoundLimit:
    """The limit for all brokers of a cluster, which share an event loop."""

    __slots__ = ("_connection", "_until_ms")

    def __init__(self) -> None:
        self._connection = self._until_ms = 0

    def on_single_write(self, connection: int, now_ms: int) -> None:
        """Note a Produce request of a connection that has never shared a round."""
        self._connection, self._until_ms = connection, now_ms + _SHORT_ROUNDS_MS

    def for_round(self, connection: int, now_ms: int) -> int | None:
        """Return the most requests in a round that a connection begins now; None for no limit."""
        if connection == self._connection:  # that write was only the first of a heavy producer
            self._until_ms = 0
        return SHORT_ROUND_REQUESTS if now_ms < self._until_ms else None

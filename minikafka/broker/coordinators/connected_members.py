"""The group members whose clients have an open connection to this broker.

Only `cluster.clock.advance` needs them: such a client would have sent heartbeats in the time that
is skipped.
"""

from __future__ import annotations

__all__ = ["ConnectedMembers"]

MEMBERS_MAX = 10_000
"""A connection can outlive its members, so the oldest entries are dropped at this number."""


class ConnectedMembers:
    """Group id and member id of each member, with the connection of its last request."""

    def __init__(self) -> None:
        self._connections: dict[tuple[str, str], int] = {}

    def note(self, group_id: str, member_id: str, connection_id: int) -> None:
        """Store the connection of a request; a call within the process has none."""
        if member_id and connection_id:
            known = self._connections
            known.pop((group_id, member_id), None)
            known[group_id, member_id] = connection_id
            if len(known) > MEMBERS_MAX:
                del known[next(iter(known))]

    def on_disconnect(self, connection_id: int) -> None:
        """Forget the members of a closed connection."""
        for member in [m for m, number in self._connections.items() if number == connection_id]:
            del self._connections[member]

    def clear(self) -> None:
        """Forget all members, so that the next advance ends the sessions of paused clients."""
        self._connections.clear()

    def __contains__(self, member: object) -> bool:
        return member in self._connections

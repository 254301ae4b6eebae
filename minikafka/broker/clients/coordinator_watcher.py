"""Lets a service find its own members and producers among the clients of a cluster."""

from typing import Protocol


class CoordinatorWatcher(Protocol):
    """Learns which connections use coordinators, by their ids in `cluster.connections`; must change no broker."""

    def on_member_request(self, connection: int, group_id: str, member_id: str) -> None:
        """Note a request of a member, whose id is empty in its first join."""

    def on_producer_init(self, connection: int, transactional_id: str) -> None:
        """Note that a producer takes over a transactional id."""

"""Doubts a commit that may have come from a tool, beside a reader without a group.

A consumer with `assign()` and `seek()` fetches without naming its group, and then commits. A test that reads a topic
without a group, and then moves a group with another client, sends the same requests. The history assumes the first.
But a consumer closes all its connections at once, so the answer is unknown if the reader outlives the committer.
"""

from typing import NamedTuple

from minikafka.broker.clients.candidates import CONNECT_MS
from minikafka.broker.clients.connections import ClientConnection, PartitionFetcher
from minikafka.core.base.ids import Offset


class Adoption(NamedTuple):
    """Fetchers that count for a group only because a client without a membership has committed their offsets.

    Args:
        start: the group's offset before that commit.
        committer: the connection of the latest such commit.
    """

    start: Offset
    fetchers: tuple[PartitionFetcher, ...]
    committer: ClientConnection

    @property
    def is_doubtful(self) -> bool:
        """True if the connection of a fetcher has outlived the committer."""
        left_ms = self.committer.left_ms
        return left_ms is not None and any(_has_outlived(fetcher.connection, left_ms) for fetcher in self.fetchers)


def _has_outlived(connection: ClientConnection, left_ms: float) -> bool:
    if connection.socket is None:
        return connection.closed_ms > left_ms + CONNECT_MS
    return connection.left_ms is None

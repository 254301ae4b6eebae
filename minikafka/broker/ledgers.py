"""The protocol of a ledger: a part of a cluster that remembers what its logs do not show.

`Brokers.ledgers` lists them all. Snapshots and the end of a cluster go through that list, so a new ledger needs no
other change.
"""

from collections.abc import Collection
from typing import NamedTuple, Protocol

from minikafka.core.base.ids import TopicPartition


class Restoration(NamedTuple):
    """What a restore replaces, and which clients continue.

    Args:
        partitions: the partitions whose logs are replaced; None for all.
        members: the group id and the member id of each member that stays in its group.
        groups: the groups that keep their positions and offsets.
        left_open: those of `groups` that go back to the snapshot after all if another member joins.
    """

    partitions: Collection[TopicPartition] | None = None
    members: Collection[tuple[str, str]] = ()
    groups: Collection[str] = ()
    left_open: Collection[str] = ()


class Ledger[Saved](Protocol):
    """A ledger, whose saved states never change."""

    def save(self) -> Saved:
        """Return its state for a snapshot."""
        ...

    def restore(self, saved: Saved, restoration: Restoration) -> None:
        """Go back to a saved state."""
        ...

    def merge(self, base: Saved, before: Saved, after: Saved, topics: Collection[str]) -> Saved:
        """Return `base` with the changes from `before` to `after`, in which the logs of `topics` have changed."""
        ...

    def close(self) -> None:
        """Release what it holds, because the cluster has ended."""
        ...

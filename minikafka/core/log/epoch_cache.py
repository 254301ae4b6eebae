"""The start offset of each leader epoch in one log.

A follower uses it to find where its log diverges from the leader's. Counterpart:
org.apache.kafka.storage.internals.epoch.LeaderEpochFileCache. KIP-101, KIP-279, KIP-320.

Rules of this file
    epoch-starts-increase: Both epochs and start offsets strictly increase from entry to entry.
    epoch-ends-at-next: An epoch ends where the next one starts, and the last one at the log end
        offset.
    only-last-epoch-empty: Only the last epoch may have no records: its leader has not written
        yet.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import override

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_OFFSET, LeaderEpoch, Offset


class EpochCache:
    """Leader epochs of one log and their start offsets, oldest first."""

    __slots__ = ("_epochs", "_starts", "latest_epoch")

    latest_epoch: LeaderEpoch  # of the last entry, -1 without entries

    def __init__(self, entries: Sequence[tuple[LeaderEpoch, Offset]] = ()) -> None:
        self._epochs: list[LeaderEpoch] = []
        self._starts: list[Offset] = []
        self.latest_epoch = NO_LEADER_EPOCH
        for epoch, start_offset in entries:
            self.assign_epoch_start(epoch, start_offset)

    @property
    def entries(self) -> list[tuple[LeaderEpoch, Offset]]:
        """Pairs of epoch and start offset, oldest first."""
        return list(zip(self._epochs, self._starts, strict=True))

    def copy(self) -> EpochCache:
        """Return a cache with the same entries."""
        return EpochCache(self.entries)

    def assign_epoch_start(self, epoch: LeaderEpoch, start_offset: Offset) -> bool:
        """Record that `epoch` starts at `start_offset`; return True if an entry was added.

        Remove entries with an equal or later epoch or start offset, which contradict the log
        (KAFKA-7897). Do nothing if `epoch` is the latest one and has started before.
        """
        if epoch < 0 or start_offset < 0:
            raise BrokerBug(f"epoch {epoch} cannot start at offset {start_offset}")
        if epoch == self.latest_epoch and start_offset >= self._starts[-1]:
            return False
        keep = min(bisect_left(self._epochs, epoch), bisect_left(self._starts, start_offset))
        del self._epochs[keep:], self._starts[keep:]
        self._epochs.append(epoch)
        self._starts.append(start_offset)
        self.latest_epoch = epoch
        return True

    def epoch_of(self, offset: Offset) -> LeaderEpoch:
        """Return the epoch in which `offset` was written, or -1 if it is before all entries."""
        index = bisect_right(self._starts, offset) - 1
        return self._epochs[index] if index >= 0 else NO_LEADER_EPOCH

    def epoch_of_batch(self, base_offset: Offset, last_offset: Offset) -> LeaderEpoch:
        """Return the epoch of a batch, or -1. The entries begin at the log start offset, which can be inside it."""
        epoch = self.epoch_of(base_offset)
        return self.epoch_of(last_offset) if epoch == NO_LEADER_EPOCH else epoch

    def end_offset_for(self, epoch: LeaderEpoch, log_end_offset: Offset) -> tuple[LeaderEpoch, Offset]:
        """Return the largest known epoch up to `epoch`, and its exclusive end offset (KIP-279).

        If `epoch` is before the first entry, return it with the start of the first entry: a
        follower then removes everything it has of that epoch. If it is -1 or after the last
        entry, return (-1, -1).
        """
        if epoch == NO_LEADER_EPOCH or epoch > self.latest_epoch:
            return NO_LEADER_EPOCH, NO_OFFSET
        if epoch == self.latest_epoch:
            return epoch, log_end_offset
        # This log may have no record of the epoch, so search for the next larger one.
        after = bisect_right(self._epochs, epoch)
        known = epoch if after == 0 else self._epochs[after - 1]
        return known, self._starts[after]

    def truncate_from_end(self, end_offset: Offset) -> None:
        """Remove the epochs that start at or after `end_offset`, the new log end offset."""
        keep = bisect_left(self._starts, end_offset)
        del self._epochs[keep:], self._starts[keep:]
        self.latest_epoch = self._epochs[-1] if self._epochs else NO_LEADER_EPOCH

    def truncate_from_start(self, start_offset: Offset) -> None:
        """Remove the epochs that end before `start_offset`, the new log start offset.

        The epoch that contains `start_offset` now starts there.
        """
        below = bisect_right(self._starts, start_offset)
        if below:
            del self._epochs[: below - 1], self._starts[: below - 1]
            self._starts[0] = start_offset

    def clear(self) -> None:
        """Remove all epochs."""
        self.truncate_from_end(0)

    @override
    def __repr__(self) -> str:
        return f"EpochCache({self.entries})"

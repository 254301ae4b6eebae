"""Follows the writes to the keys of lost records in one compacted partition.

The log alone cannot show that a key was deleted, because compaction removes a tombstone in the end.
"""

from collections.abc import Iterable, Iterator
from typing import TypeAlias

from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
lazy from minikafka.core.log.partition_log import PartitionLog

Position: TypeAlias = tuple["LeaderEpoch", "Offset"]
"""Orders the records of a partition by age, even if a loss has made a leader reuse their offsets."""


class LaterWrites:
    """The position of the last write to each lost key."""

    def __init__(self) -> None:
        self._keys: set[bytes] = set()
        self._positions: dict[bytes, Position] = {}
        self._in_transactions: dict[ProducerId, dict[bytes, Position]] = {}

    def follow(self, batches: Iterable[Batch]) -> None:
        """Follow the keys of lost batches from now on."""
        self._keys.update(record.key for batch in batches for record in decode_records(batch) if record.key is not None)

    def on_appended(self, batch: Batch) -> None:
        """Note a write. One in a transaction counts when that commits."""
        if batch.is_control:
            if (marker := decode_marker(batch)) is not None:
                written = self._in_transactions.pop(batch.producer_id, {})
                keep_newest(self._positions, written.items() if marker.committed else ())
        elif found := [(key, position) for key, position in key_positions(batch) if key in self._keys]:
            is_open = batch.is_transactional
            keep_newest(self._in_transactions.setdefault(batch.producer_id, {}) if is_open else self._positions, found)

    def positions_in(self, log: PartitionLog) -> Iterator[tuple[bytes, Position]]:
        """Yield the writes that a log has, or had until compaction or retention removed them."""
        for key, (epoch, offset) in self._positions.items():
            if offset < log.log_start_offset or (offset < log.log_end_offset and log.epochs.epoch_of(offset) == epoch):
                yield key, (epoch, offset)

    def copy(self) -> LaterWrites:
        """Return the writes so far, for a snapshot."""
        other = LaterWrites()
        other._keys = self._keys.copy()
        other._positions = self._positions.copy()
        other._in_transactions = {producer: written.copy() for producer, written in self._in_transactions.items()}
        return other


def key_positions(batch: Batch) -> Iterator[tuple[bytes, Position]]:
    """Yield the key and the position of each record that has a key."""
    epoch = batch.leader_epoch
    return ((record.key, (epoch, record.offset)) for record in decode_records(batch) if record.key is not None)


def keep_newest(newest: dict[bytes, Position], writes: Iterable[tuple[bytes, Position]]) -> None:
    """Add writes, unless their keys have newer ones."""
    for key, position in writes:
        newest[key] = max(position, newest.get(key, position))

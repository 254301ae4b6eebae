"""Reads the committed batches of a partition from its leader's log.

`CommittedLogs` imports this module on first use, because a cluster does not need it to start.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from minikafka.cluster.views.fetched_records import Isolation, without_aborted
from minikafka.core.base.ids import Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
lazy from minikafka.cluster.views.decided_transactions import Outcome


class CommittedLog(NamedTuple):
    """The committed part of a leader's log.

    Args:
        log: None if the partition is so new that its leader has not created the log yet.
        end: the high watermark, including what former leaders have committed.
        stable_end: the last stable offset, once the markers of `outcomes` have arrived.
        outcomes: the transactions whose markers the leader has not committed yet, by first offset.
        held: the transactions that have ended, but whose markers a fault or a config holds up, by first offset.
    """

    log: PartitionLog | None
    start: Offset = 0
    end: Offset = 0
    stable_end: Offset = 0
    outcomes: Mapping[Offset, Outcome] = {}
    held: Mapping[Offset, Outcome] = {}

    def read(self, offset: Offset, max_bytes: int, isolation: Isolation) -> Sequence[Batch]:
        """Return at least one batch, if there is one. Markers and aborted records are included."""
        end = self.stable_end if isolation == "read_committed" else self.end
        if self.log is None or offset >= end:
            return ()
        return self.log.read(offset, max_bytes, end, at_least_one=True).batches

    def held_outcome(self, producer_id: int, offset: Offset) -> Outcome | None:
        """Return the end of a record's transaction, if that transaction is in `held`."""
        markers = {} if self.log is None else self.log.producers.transactions.unreplicated
        for first, outcome in self.held.items():
            if outcome.producer_id == producer_id and first <= offset < markers.get(first, offset + 1):
                return outcome
        return None

    def is_in_open_transaction(self, batch: Batch) -> bool:
        """Return True if the transaction of a batch has been neither committed nor aborted."""
        if self.log is None or not batch.is_transactional:
            return False
        entry = self.log.producers.entries.get(batch.producer_id)
        first = None if entry is None else entry.transaction_start
        is_unmarked = first is not None and first <= batch.base_offset
        return is_unmarked and first not in self.outcomes and first not in self.held

    def committed_batches(self, max_bytes: int) -> list[Batch]:
        """Return the batches that a read_committed consumer gets, now or when all earlier transactions have ended."""
        batches = self.without_aborted(self.read(self.start, max_bytes, "read_uncommitted"), self.start)
        return [batch for batch in batches if batch.base_offset < self.stable_end or self._will_be_stable(batch)]

    def _will_be_stable(self, batch: Batch) -> bool:
        outcome = self.held_outcome(batch.producer_id, batch.base_offset) if batch.is_transactional else None
        return not self.is_in_open_transaction(batch) if outcome is None else outcome.committed

    def without_aborted(self, batches: Sequence[Batch], offset: Offset) -> Sequence[Batch]:
        """Return the batches of a read at `offset` that belong to no aborted transaction."""
        if self.log is None or not batches:
            return ()
        transactions = self.log.producers.transactions
        aborted = transactions.aborted_transactions_between(offset, batches[-1].next_offset)
        aborted += [
            (outcome.producer_id, first)
            for first, outcome in self.outcomes.items()
            if not outcome.committed and first not in transactions.unreplicated
        ]
        return without_aborted(batches, aborted)

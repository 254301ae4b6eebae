"""Planted bugs of partition leaders, consumers and committed offsets in transactions."""

from typing import Any

from minikafka.broker.apis import produce_transactions
from minikafka.core.groups import committed_offsets
from minikafka.core.groups.committed_offsets import OffsetTable, PendingOffsets
from minikafka.core.groups.records.group_records import PendingOffset
from minikafka.core.log import producer_state
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.reading import ReadableLog
from minikafka.core.log.txn_index import NEVER, TransactionIndex
from tests.trials.mutations.mutation import (
    RESTLESS,
    Mutation,
    Patch,
    patch_by_wrapping,
    patch_to_return,
    transactional,
)


def _bug_that_reads_open_transactions() -> list[Patch]:
    stable = property(lambda log: log.high_watermark)
    return [(ReadableLog, "last_stable_offset", stable)]


@patch_by_wrapping(TransactionIndex, "end_transaction")
def _end_that_advances_lso_on_uncommitted_marker(original: Any, self: Any, *ended: Any, committed: bool) -> None:
    original(self, *ended, committed=committed)
    self.on_high_watermark_advanced(NEVER)


@patch_by_wrapping(PartitionLog, "_load_from_storage")
def _open_that_drops_aborted_index_on_restart(original: Any, self: Any) -> None:
    original(self)
    self.producers.transactions.aborted.clear()
    self.producers.transactions._last_offsets.clear()


@patch_by_wrapping(OffsetTable, "replay")
def _replay_that_shows_offsets_of_open_transactions(original: Any, self: Any, record: Any) -> Any:
    return original(self, record.offset if isinstance(record, PendingOffset) else record)


@patch_by_wrapping(committed_offsets, "_check_may_commit")
def _check_may_commit_that_accepts_offsets_of_former_members(original: Any, table: Any, command: Any, now: Any) -> None:
    if command.producer is None:
        original(table, command, now)


TRANSACTED_MUTATIONS: dict[str, Mutation] = {
    "M56": transactional(
        "a leader appends a batch that arrives after the end of its transaction",
        ("T5", "L6"),
        patch_to_return(produce_transactions, "transaction_to_verify", None),
        ("application_pause", "kill"),
        ancestor="KAFKA-14402, KIP-890",
        tier=1,
    ),
    "M63": transactional(
        "read_committed consumers read past open transactions",
        ("T6", "read-committed"),
        _bug_that_reads_open_transactions,
        ("application_pause",),
        ancestor="KIP-98",
        tier=1,
    ),
    "M64": transactional(
        "a transaction counts as ended before its marker is committed",
        ("T6",),
        _end_that_advances_lso_on_uncommitted_marker,
        ("isolate", "kill", "slow_link"),
        ancestor="KIP-98",
    ),
    "M66": transactional(
        "a restarted broker does not know which transactions were aborted",
        ("T7", "R21", "read-committed", "exactly-once"),
        _open_that_drops_aborted_index_on_restart,
        ("kill", "flap"),
        ancestor="KAFKA-7866",
        tier=1,
        config=RESTLESS,
    ),
    "M67": transactional(
        "a leader appends a marker of a former coordinator",
        ("T8", "T2"),
        patch_to_return(producer_state, "_check_coordinator_epoch", None),
        ("decider_cut",),
        ancestor="KAFKA-9144",
    ),
    "M68": transactional(
        "offsets of a transaction are visible before it is committed",
        ("G4", "exactly-once"),
        _replay_that_shows_offsets_of_open_transactions,
        ("application_pause", "kill"),
        ancestor="KIP-98",
        tier=1,
    ),
    "M69": transactional(
        "offsets of transactions apply in the order of their markers",
        ("G4",),
        patch_to_return(PendingOffsets, "supersede_by_later_commit", None),
        ("coordinator_kill", "kill"),
        ancestor="KAFKA-5247, KAFKA-14505",
    ),
    "M70": transactional(
        "the coordinator accepts transactional offsets from a former member",
        ("G3", "T13"),
        _check_may_commit_that_accepts_offsets_of_former_members,
        ("application_pause",),
        ancestor="KIP-447",
        tier=1,
    ),
}

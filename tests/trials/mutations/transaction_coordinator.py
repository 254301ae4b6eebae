"""Planted bugs of transaction coordinators."""

from typing import Any

from msgspec.structs import replace

from minikafka.broker.coordinators import marker_sender
from minikafka.core.transactions import ending, metadata, transaction_coordinator
from minikafka.core.transactions.marker_queue import MarkerOutcome
from minikafka.core.transactions.metadata import NO_PRODUCER_ID, PREPARED, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_coordinator import TransactionCoordinator
from tests.trials.mutations.mutation import (
    RESTLESS,
    Mutation,
    Patch,
    patch_by_replacing,
    patch_by_wrapping,
    transactional,
)


def bug_that_accepts_late_end_txn() -> list[Patch]:
    """Let an EndTxn with the previous epoch end a transaction that is ongoing."""

    return [(ending, "_V2_RETRY", ending._V1)]


@patch_by_replacing(TransactionMetadata, "prepare_fencing_abort")
def _prepare_fencing_abort_that_times_out_without_fencing(self: Any, version: int, timestamp_ms: int) -> Any:
    state = TransactionState.PREPARE_ABORT
    return self.prepare_commit_or_abort(state, 0, NO_PRODUCER_ID, timestamp_ms)


@patch_by_wrapping(TransactionCoordinator, "end_transaction")
def _end_transaction_that_sends_markers_before_prepare_commits(
    original: Any, self: Any, command: Any, new_producer_id: Any, now: Any
) -> Any:
    decision = original(self, command, new_producer_id, now)
    for record in decision.records:
        self._queue_markers(record.transactional_id, record.metadata)
    return decision


@patch_by_wrapping(TransactionCoordinator, "on_loaded")
def _on_loaded_that_aborts_prepared_commits_on_load(original: Any, self: Any, now: Any) -> None:
    original(self, now)
    self._owed = {key: replace(owed, committed=False) for key, owed in self._owed.items()}


@patch_by_wrapping(TransactionCoordinator, "on_loaded")
def _on_loaded_that_drops_pending_markers_on_load(original: Any, self: Any, now: Any) -> None:
    original(self, now)
    self._owed.clear()


@patch_by_wrapping(TransactionCoordinator, "complete_transaction")
def _bug_that_completes_transactions_twice(original: Any, self: Any, owed: Any, now: Any) -> Any:
    decision = original(self, owed, now)
    return replace(decision, records=(*decision.records, *decision.records))


@patch_by_wrapping(marker_sender, "marker_outcome_for_error")
def _outcome_of_that_never_retries_failed_markers(original: Any, code: Any) -> Any:
    outcome = original(code)
    return MarkerOutcome.NEEDLESS if outcome is MarkerOutcome.AGAIN else outcome


@patch_by_wrapping(transaction_coordinator, "init_producer_id")
def _bug_that_initializes_producers_without_fencing(
    original: Any, known: Any, command: Any, new_producer_id: Any, **options: Any
) -> Any:
    if known is not None and known.state is TransactionState.ONGOING:
        return known
    return original(known, command, new_producer_id, **options)


def _bug_that_begins_before_markers_are_written() -> list[Patch]:
    original = TransactionCoordinator.add_partitions

    def add_partitions_despite_prepared_transaction(self: Any, command: Any, now: Any) -> Any:
        known = self._known.get(command.transactional_id)
        if known is not None and known.state in PREPARED:
            # Treat the transaction as complete. The log still has its prepared state.
            known = replace(known, state=TransactionState.COMPLETE_COMMIT)
            self._known[command.transactional_id] = known
        return original(self, command, now)

    def accept_any_transition(former: Any, state: Any) -> None:
        """Accept any state transition."""

    return [
        (TransactionCoordinator, "add_partitions", add_partitions_despite_prepared_transaction),
        (metadata, "check_transition", accept_any_transition),
    ]


@patch_by_wrapping(TransactionCoordinator, "init_producer_id")
def _init_producer_id_that_bumps_epoch_before_append(
    original: Any, self: Any, command: Any, new_producer_id: Any, now: Any
) -> Any:
    decision = original(self, command, new_producer_id, now)
    for record in decision.records:
        if record.metadata.state is TransactionState.EMPTY:
            self._known[record.transactional_id] = record.metadata
    return decision


_DYING = ("decider_kill", "decider_pause", "kill")


TRANSACTION_MUTATIONS: dict[str, Mutation] = {
    "M55": transactional(
        "a late EndTxn ends the next transaction",
        ("atomicity", "read-committed", "T2", "T3", "T5"),
        bug_that_accepts_late_end_txn,
        ("application_pause", "kill"),
        ancestor="KAFKA-17754, KIP-890",
        tier=1,
    ),
    "M57": transactional(
        "a producer whose transaction was aborted after a timeout can continue",
        ("T11", "T9", "atomicity"),
        _prepare_fencing_abort_that_times_out_without_fencing,
        ("application_pause",),
        ancestor="KAFKA-6119",
        tier=1,
    ),
    "M59": transactional(
        "a coordinator sends markers before its decision is committed",
        ("T2",),
        _end_transaction_that_sends_markers_before_prepare_commits,
        _DYING,
        ancestor="KIP-98",
        tier=1,
    ),
    "M60": transactional(
        "a new coordinator aborts a transaction that its predecessor has decided to commit",
        ("T2",),
        _on_loaded_that_aborts_prepared_commits_on_load,
        _DYING,
        ancestor="KIP-98",
        tier=1,
    ),
    "M62": transactional(
        "a coordinator writes the completion of a transaction twice",
        ("T1",),
        _bug_that_completes_transactions_twice,
        _DYING,
        ancestor="KAFKA-10080",
    ),
    "M71": transactional(
        "a producer's epoch grows although nothing could be written",
        ("T9",),
        _init_producer_id_that_bumps_epoch_before_append,
        ("kill", "application_kill", "isolate"),
        ancestor="KAFKA-9666",
        config={"transaction.state.log.min.isr": 3},
    ),
    "transaction-owed-forgotten": transactional(
        "a new coordinator sends no markers for its predecessor's decisions",
        ("L6",),
        _on_loaded_that_drops_pending_markers_on_load,
        _DYING,
        ancestor="KIP-98",
    ),
    "transaction-complete-early": transactional(
        "a transaction completes without the marker of a partition that could not append it",
        ("T3", "L6"),
        _outcome_of_that_never_retries_failed_markers,
        ("kill", "flap"),
        ancestor="KIP-98",
        config=RESTLESS,
    ),
    "transaction-begins-early": transactional(
        "a transaction starts while markers of the previous one are missing",
        ("T1", "T5", "T3"),
        _bug_that_begins_before_markers_are_written,
        ("isolate", "kill", "slow_link"),
        ancestor="KIP-98",
    ),
    "transaction-two-owners": transactional(
        "a second producer gets a transactional id while its transaction is ongoing",
        ("T10", "T1", "P7"),
        _bug_that_initializes_producers_without_fencing,
        ("application_kill",),
        ancestor="KIP-98",
    ),
}

"""The transaction coordinator: state transitions, failover and expiry."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.transactions.metadata import EPOCH_MAX, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_commands import AddPartitions, InitProducerId, ProducerIdentity
from minikafka.core.transactions.transaction_records import TransactionRecord
from tests.unit.core.transactions.desk import ID, P0, P1, Desk, refusal

S = TransactionState
BUSY = ErrorCode.CONCURRENT_TRANSACTIONS


def test_commit_moves_from_prepare_commit_to_complete_commit_once_its_markers_are_written() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer, P1)
    desk.add(producer, P0)
    assert desk.end(producer) == producer
    assert desk.known.state is S.PREPARE_COMMIT
    owed = desk.complete()
    assert (owed.partitions, owed.committed, owed.producer_epoch) == ((P0, P1), True, 0)
    assert desk.known.state is S.COMPLETE_COMMIT
    assert desk.known.topic_partitions == ()
    desk.add(producer)
    assert desk.known.state is S.ONGOING


def test_described_transaction_omits_partitions_whose_marker_is_already_written() -> None:
    """A new coordinator writes all markers again, so it describes all partitions."""
    desk = Desk()
    producer = desk.producer()
    desk.add(producer, P0, P1)
    desk.end(producer)
    desk.machine.set_partitions_awaiting_markers(desk.owed(), (P1,))
    assert desk.known.topic_partitions == (P1,)
    desk.fail_over()
    assert desk.known.topic_partitions == (P0, P1)
    owed = desk.owed()
    desk.machine.set_partitions_awaiting_markers(owed, (P1,))
    desk.do(desk.machine.complete_transaction(owed, desk.now))
    assert desk.known.topic_partitions == ()


def test_end_txn_bumps_the_epoch_under_kip_890() -> None:
    """The markers carry the new epoch, so late requests with the old epoch are fenced."""
    desk = Desk(version=2)
    producer = desk.producer()
    desk.add(producer)
    after = desk.end(producer)
    assert after == (producer.producer_id, 1)
    assert desk.complete().producer_epoch == 1
    assert desk.end(producer) == after
    assert refusal(lambda: desk.add(producer)) is ErrorCode.PRODUCER_FENCED
    desk.add(after)


def test_end_txn_callback_is_not_called_for_retried_or_rejected_requests() -> None:
    heard: list[bool] = []
    desk = Desk(version=2)
    desk.machine.on_command = lambda command: heard.append(command.committed)
    producer = desk.producer()
    desk.add(producer)
    desk.end(producer)
    desk.complete()
    desk.end(producer)
    assert refusal(lambda: desk.end(producer, committed=False)) is not None
    assert heard == [True]


def test_abort_of_an_empty_transaction_bumps_the_epoch_without_markers() -> None:
    """A producer that does not know what has arrived aborts to be sure (KIP-890)."""
    desk = Desk(version=2)
    producer = desk.producer()
    assert desk.end(producer, committed=False).epoch == 1
    assert desk.complete().partitions == ()
    assert desk.known.state is S.COMPLETE_ABORT


def test_new_producer_id_given_at_epoch_exhaustion_survives_coordinator_failovers() -> None:
    desk = Desk(version=2)
    producer_id = desk.producer().producer_id
    last = ProducerIdentity(producer_id, EPOCH_MAX - 1)
    known = TransactionMetadata(producer_id, 60_000, producer_epoch=last.epoch)
    desk.write_record(known)
    desk.add(last)
    after = desk.end(last)
    assert after == (desk.next_id, 0)
    desk.fail_over()
    assert desk.complete().producer_epoch == EPOCH_MAX
    desk.fail_over()
    assert desk.end(last) == after
    desk.add(after)


def test_init_producer_id_aborts_the_previous_producers_ongoing_transaction() -> None:
    """InitProducerId gets CONCURRENT_TRANSACTIONS until the markers are written."""
    desk = Desk()
    zombie = desk.producer()
    desk.add(zombie)
    assert desk.init().error is BUSY
    assert refusal(lambda: desk.add(zombie)) is BUSY
    assert refusal(desk.init) is BUSY
    owed = desk.complete()
    assert (owed.committed, owed.producer_epoch) == (False, 1)
    assert refusal(lambda: desk.add(zombie)) is ErrorCode.PRODUCER_FENCED
    assert desk.producer() == (zombie.producer_id, 2)


@pytest.mark.parametrize("committed", [True, False])
@pytest.mark.parametrize("version", [0, 2])
def test_prepared_transaction_is_completed_after_failover(version: int, committed: bool) -> None:
    desk = Desk(version)
    producer = desk.producer()
    desk.add(producer, P0, P1)
    desk.end(producer, committed=committed)
    desk.fail_over()
    assert desk.known.state is (S.PREPARE_COMMIT if committed else S.PREPARE_ABORT)
    first = desk.owed()
    desk.fail_over()
    assert desk.owed() == first
    assert first.committed is committed
    assert refusal(lambda: desk.end(producer, committed=not committed)) is BUSY
    desk.do(desk.machine.complete_transaction(first, desk.now))
    desk.fail_over()
    assert desk.machine.take_pending_markers() == ()


def test_new_coordinator_resends_markers_only_for_prepared_but_uncompleted_transactions() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer, P0)
    desk.end(producer)
    desk.complete()
    desk.add(producer, P1)
    desk.end(producer, committed=False)
    desk.complete()
    owing = [bool(desk.load(length).take_pending_markers()) for length in range(len(desk.log) + 1)]
    assert owing == [False, False, False, True, False, False, True, False]


def test_markers_wait_until_the_prepare_record_is_committed() -> None:
    """A decision that another leader may never have seen must not reach a partition."""
    desk = Desk()
    producer = desk.producer()
    desk.add(producer)
    decision = desk.decide_end(producer, committed=True)
    desk.write(decision)
    assert desk.machine.take_pending_markers() == ()
    desk.settle(decision)
    assert len(desk.machine.take_pending_markers()) == 1


def test_markers_are_still_sent_if_the_prepare_record_commits_after_its_write_timed_out() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer)
    decision = desk.decide_end(producer, committed=True)
    desk.write(decision)
    assert decision.on_commit is not None
    decision.on_commit(ErrorCode.COORDINATOR_NOT_AVAILABLE, desk.now)
    assert refusal(lambda: desk.end(producer, committed=False)) is BUSY
    desk.machine.commit(decision.records)
    assert desk.owed().committed


def test_failed_prepare_write_leaves_the_transaction_ongoing() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer)
    decision = desk.decide_end(producer, committed=True)
    desk.settle(decision, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    assert desk.known.state is S.ONGOING
    desk.end(producer, committed=False)
    assert desk.known.state is S.PREPARE_ABORT


def test_pending_state_write_causes_concurrent_transactions_only_for_its_transactional_id() -> None:
    desk = Desk()
    producer = desk.producer()
    decision = desk.machine.add_partitions(AddPartitions(ID, producer, (P0,)), desk.now)
    desk.write(decision)
    more = AddPartitions(ID, producer, (P1,))
    assert refusal(lambda: desk.machine.add_partitions(more, desk.now)) is BUSY
    assert refusal(lambda: desk.end(producer)) is BUSY
    assert refusal(desk.init) is BUSY
    desk.machine.init_producer_id(InitProducerId("other", 1_000), 9, desk.now)
    desk.settle(decision)
    desk.add(producer, P1)


def test_the_next_transaction_waits_for_the_markers_of_the_last() -> None:
    """Requests with the new epoch get a retriable error and are not fenced (KIP-890)."""
    desk = Desk(version=2)
    producer = desk.producer()
    desk.add(producer)
    after = desk.end(producer)
    assert refusal(lambda: desk.end(after, committed=False)) is BUSY
    assert refusal(lambda: desk.add(after)) is BUSY
    assert refusal(lambda: desk.init(after)) is BUSY
    assert refusal(lambda: desk.init((after.producer_id + 1, 0))) is BUSY
    desk.complete()
    assert desk.end(after, committed=False).epoch == after.epoch + 1


def test_adding_a_partition_again_writes_no_record() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer, P0)
    length = len(desk.log)
    desk.add(producer, P0)
    assert len(desk.log) == length


def test_add_partitions_validates_producer_and_transaction_state() -> None:
    desk = Desk()
    producer = desk.producer()
    stranger = ProducerIdentity(9, 0)
    old = ProducerIdentity(producer.producer_id, -1)
    assert refusal(lambda: desk.add(stranger)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING
    assert refusal(lambda: desk.add(old)) is ErrorCode.PRODUCER_FENCED
    unknown = AddPartitions("unknown", producer, (P0,))
    assert refusal(lambda: desk.machine.add_partitions(unknown, desk.now)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING
    nameless = AddPartitions("", producer, (P0,))
    assert refusal(lambda: desk.machine.add_partitions(nameless, desk.now)) is ErrorCode.INVALID_REQUEST
    desk.add(producer)
    desk.end(producer)
    assert refusal(lambda: desk.add(producer)) is BUSY


def test_verification_reports_partitions_missing_from_the_transaction() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer, P0)
    command = AddPartitions(ID, producer, (P0, P1))
    assert desk.machine.verify_partitions(command) == {P0: ErrorCode.NONE, P1: ErrorCode.TRANSACTION_ABORTABLE}
    desk.end(producer)
    assert refusal(lambda: desk.machine.verify_partitions(command)) is BUSY
    stranger = AddPartitions(ID, ProducerIdentity(9, 0), (P0,))
    assert refusal(lambda: desk.machine.verify_partitions(stranger)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING


@pytest.mark.parametrize("timeout_ms", [0, -1, 900_001])
def test_transaction_timeout_out_of_range_is_rejected(timeout_ms: int) -> None:
    assert refusal(lambda: Desk().init(timeout_ms=timeout_ms)) is ErrorCode.INVALID_TRANSACTION_TIMEOUT


@pytest.mark.parametrize("version", [0, 2])
def test_timed_out_transaction_is_aborted(version: int) -> None:
    """The next expiry check aborts it and bumps the epoch, which fences the producer."""
    desk = Desk(version)
    producer = desk.init(timeout_ms=100).identity
    desk.add(producer)
    assert desk.tick(100) == 0
    assert desk.tick(10) == 1
    assert desk.known.state is S.PREPARE_ABORT
    assert desk.known.producer_epoch == 1
    assert refusal(lambda: desk.add(producer)) is BUSY
    assert not desk.complete().committed
    assert refusal(lambda: desk.add(producer)) is ErrorCode.PRODUCER_FENCED
    assert desk.tick(100) == 0


def test_failed_timeout_abort_is_retried_at_the_next_check() -> None:
    desk = Desk()
    desk.add(desk.init(timeout_ms=100).identity)
    desk.now_ms = 200
    decision = desk.machine.tick(desk.now)
    assert decision is not None
    desk.settle(decision, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    assert desk.machine.tick(desk.now) is None
    assert desk.tick(10) == 1


def test_idle_transactional_id_expires() -> None:
    desk = Desk()
    producer = desk.producer()
    assert desk.tick(999) == 0
    assert desk.tick(50) == 1
    assert desk.log[-1] == TransactionRecord(ID, None)
    assert refusal(lambda: desk.add(producer)) is ErrorCode.INVALID_PRODUCER_ID_MAPPING
    assert desk.machine.next_deadline_ms() is None
    assert desk.producer().epoch == 0


def test_transactional_id_does_not_expire_during_a_transaction() -> None:
    desk = Desk()
    desk.add(desk.producer())
    assert desk.tick(5_000) == 0
    desk.init()
    assert desk.tick(5_000) == 0
    desk.complete()
    assert desk.tick(5_000) == 1


def test_many_transactional_ids_expire_in_several_batches() -> None:
    desk = Desk()
    for number in range(150):
        desk.do(desk.machine.init_producer_id(InitProducerId(f"id-{number}", 1_000), number, desk.now))
    assert desk.tick(2_000) == 1
    assert desk.tick(100) == 1
    assert desk.tick(100) == 0


def test_completing_a_transaction_again_writes_no_record() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer)
    desk.end(producer)
    owed = desk.complete()
    length = len(desk.log)
    desk.do(desk.machine.complete_transaction(owed, desk.now))
    desk.add(producer)
    desk.do(desk.machine.complete_transaction(owed, desk.now))
    assert len(desk.log) == length + 1


def test_list_transactions_filters_by_producer_state_and_duration() -> None:
    desk = Desk()
    producer = desk.producer()
    desk.add(producer)
    desk.now_ms = 100

    def listed(ids: tuple[int, ...] = (), states: tuple[S, ...] | None = None, ms: int = -1) -> int:
        return len(desk.machine.list_transactions(ids, states, ms, desk.now.timestamp_ms))

    assert desk.machine.list_transactions((), None, -1, 0) == [(ID, producer.producer_id, "Ongoing")]
    assert listed((producer.producer_id,), (S.ONGOING,), 99) == 1
    assert (listed((9,)), listed(states=(S.EMPTY,)), listed(ms=100)) == (0, 0, 0)
    assert listed(states=()) == 0


def test_describing_an_unknown_or_empty_transactional_id_fails() -> None:
    machine = Desk().machine
    assert refusal(lambda: machine.describe_transaction("x")) is ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
    assert refusal(lambda: machine.describe_transaction("")) is ErrorCode.INVALID_REQUEST

"""The ledger checks the logs against the outcomes of transactions."""

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import TOPIC_ID, log_config
from tests.trials.workloads.transaction_ledger import Attempt, TransactionLedger, committed_values

PLACE, OTHER = TopicPartition("t", 0), TopicPartition("t", 1)


def written(place: TopicPartition, *values: bytes, committed: bool | None = True) -> PartitionLog:
    """Return a log with one transaction; without its marker where `committed` is None."""
    log = PartitionLog(place, TOPIC_ID, log_config(), MemoryStorage(), name=str(place))
    batch = build_batch(
        [DecodedRecord(at, 0, None, value) for at, value in enumerate(values)],
        producer_id=1,
        producer_epoch=0,
        base_sequence=0,
        transactional=True,
    )
    log.append_as_leader(batch, 0, now_timestamp_ms=0)
    if committed is not None:
        marker = build_marker(1, 0, EndTransactionMarker(committed, 0), 0)
        log.append_as_leader(marker, 0, now_timestamp_ms=0)
    log.advance_high_watermark(log.log_end_offset)
    return log


def ledger(*, asked: bool, confirmed: bool = False) -> TransactionLedger:
    """Return a ledger with one transaction of two values, in two partitions."""
    made, attempt = TransactionLedger(), Attempt("a:1", asked=asked, confirmed=confirmed)
    made.record_send(attempt, b"x", PLACE)
    made.record_send(attempt, b"y", OTHER)
    return made


@pytest.mark.parametrize(
    ("asked", "confirmed", "there", "wrong"),
    [
        (True, True, (True, True), None),
        (True, True, (True, False), "is committed"),
        (True, False, (False, False), None),
        (True, False, (True, False), "is incomplete"),
        (False, False, (False, False), None),
        (False, False, (True, True), "was not"),
    ],
)
def test_ledger_checks_that_transactions_are_atomic_and_match_their_outcome(
    asked: bool, confirmed: bool, there: tuple[bool, bool], wrong: str | None
) -> None:
    logs = [
        written(place, value, committed=end)
        for place, value, end in zip((PLACE, OTHER), (b"x", b"y"), there, strict=True)
    ]
    problem = ledger(asked=asked, confirmed=confirmed).find_violation_in_final_logs(logs)
    assert problem is None if wrong is None else wrong in str(problem)


def test_value_that_is_duplicated_in_the_wrong_partition_or_never_sent_is_a_violation() -> None:
    made = ledger(asked=True)
    assert made.find_violation_in_final_logs([written(PLACE, b"x", b"x"), written(OTHER, b"y")]) is not None
    assert made.find_violation_in_final_logs([written(PLACE, b"y"), written(OTHER, b"x")]) is not None
    assert made.find_violation_in_final_logs([written(PLACE, b"x", b"z"), written(OTHER, b"y")]) is not None


def test_reading_a_changed_never_sent_or_aborted_record_is_a_violation() -> None:
    made = ledger(asked=True)
    assert made.record_read_and_find_violation(PLACE, [(0, b"x")]) is None
    assert made.record_read_and_find_violation(PLACE, [(0, b"x")]) is None
    assert made.record_read_and_find_violation(PLACE, [(0, b"y")]) is not None
    assert made.record_read_and_find_violation(PLACE, [(1, b"z")]) is not None
    assert ledger(asked=False).record_read_and_find_violation(PLACE, [(0, b"x")]) is not None
    gone = [written(PLACE, b"x", committed=False), written(OTHER, b"y", committed=False)]
    assert "was read" in str(made.find_violation_in_final_logs(gone))


def test_open_and_aborted_transactions_have_no_committed_values() -> None:
    assert list(committed_values(written(PLACE, b"x", committed=None))) == []
    assert list(committed_values(written(PLACE, b"x", committed=False))) == []
    log = written(PLACE, b"x", b"y")
    assert list(committed_values(log)) == [(0, b"x"), (1, b"y")]

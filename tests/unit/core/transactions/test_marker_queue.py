"""Routing WriteTxnMarkers requests and handling their errors."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.transactions.marker_queue import MarkerOutcome, group_by_leader, marker_outcome_for_error

PARTITIONS = [TopicPartition("t", index) for index in range(5)]


def test_markers_are_grouped_by_partition_leader() -> None:
    """Offline partitions wait, and deleted partitions are returned separately."""
    leaders = dict(zip(PARTITIONS, (2, 1, 2, NO_LEADER, None), strict=True))
    asked, gone = group_by_leader(PARTITIONS, leaders.__getitem__)
    assert list(asked.items()) == [(1, (PARTITIONS[1],)), (2, (PARTITIONS[0], PARTITIONS[2]))]
    assert gone == (PARTITIONS[4],)


@pytest.mark.parametrize(
    ("error", "outcome"),
    [
        (ErrorCode.NONE, MarkerOutcome.WRITTEN),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, MarkerOutcome.AGAIN),
        (ErrorCode.NOT_ENOUGH_REPLICAS, MarkerOutcome.AGAIN),
        (ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, MarkerOutcome.AGAIN),
        (ErrorCode.UNKNOWN_SERVER_ERROR, MarkerOutcome.AGAIN),
        (ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, MarkerOutcome.NEEDLESS),
        (ErrorCode.INVALID_PRODUCER_EPOCH, MarkerOutcome.FENCED),
        (ErrorCode.TRANSACTION_COORDINATOR_FENCED, MarkerOutcome.FENCED),
    ],
)
def test_marker_write_is_retried_unless_fenced_or_unsupported(error: ErrorCode, outcome: MarkerOutcome) -> None:
    assert marker_outcome_for_error(error) is outcome

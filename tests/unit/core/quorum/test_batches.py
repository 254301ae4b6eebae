"""Tests of minikafka.core.quorum.batches."""

import pytest

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.quorum.batches import build_payload_batch, committed_batches, committed_payloads
from minikafka.core.quorum.control import build_control_batch, leader_change_record
from tests.support.builders import open_log


def _log() -> PartitionLog:
    """0 leader change; 1..2 "a", "b"; 3 leader change; 4 "c"."""
    log = open_log()
    for epoch, batch in [
        (1, build_control_batch([leader_change_record(1, (1,), (1,), 5)])),
        (1, build_payload_batch([b"a", b"b"], 6)),
        (2, build_control_batch([leader_change_record(1, (1,), (1,), 7)])),
        (2, build_payload_batch([b"c"], 8)),
    ]:
        log.append_as_leader(batch, epoch, now_timestamp_ms=0)
    return log


@pytest.mark.parametrize(
    ("start", "end", "payloads"),
    [
        (0, 5, [(1, b"a"), (2, b"b"), (4, b"c")]),
        (0, 4, [(1, b"a"), (2, b"b")]),
        (1, 2, []),  # half a batch is not committed
        (2, 5, [(2, b"b"), (4, b"c")]),
        (5, 5, []),
    ],
)
def test_committed_metadata_records_are_read_with_offsets_and_without_control_batches(
    start: int, end: int, payloads: list[tuple[int, bytes]]
) -> None:
    assert list(committed_payloads(_log(), start, end)) == payloads


def test_reading_committed_metadata_batches_also_returns_control_batches_without_payloads() -> None:
    seen = [
        (batch.base_offset, batch.next_offset, batch.epoch, batch.timestamp_ms, batch.payloads)
        for batch in committed_batches(_log(), 0, 5)
    ]
    assert seen == [(0, 1, 1, 5, []), (1, 3, 1, 6, [b"a", b"b"]), (3, 4, 2, 7, []), (4, 5, 2, 8, [b"c"])]

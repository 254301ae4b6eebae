"""Tests of minikafka.core.log.timestamps, through the log."""

import pytest

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.timestamps import offset_for_timestamp, offset_of_max_timestamp
from minikafka.core.records.compressors import Codec
from tests.support.builders import batch_of, open_log


def _log(codec: Codec = Codec.NONE, **changes: object) -> PartitionLog:
    """Offsets 0..2 at 10, 30, 20; 3 at 15; 4..5 at 40, 40."""
    log = open_log(**changes)
    for epoch, times in enumerate([(10, 30, 20), (15,), (40, 40)]):
        log.append_as_leader(batch_of(*times, codec=codec), epoch, now_timestamp_ms=0)
    return log


@pytest.mark.parametrize("codec", list(Codec))
@pytest.mark.parametrize(
    ("timestamp_ms", "found"),
    [(0, (10, 0, 0)), (10, (10, 0, 0)), (11, (30, 1, 0)), (31, (40, 4, 2)), (40, (40, 4, 2)), (41, None)],
)
def test_search_finds_the_first_record_at_or_after_the_timestamp(
    codec: Codec, timestamp_ms: int, found: tuple[int, int, int] | None
) -> None:
    assert offset_for_timestamp(_log(codec), timestamp_ms, 6) == found


def test_search_crosses_segments() -> None:
    """Segments that end too early are passed over."""
    log = _log(segment_bytes=100)
    assert len(log.segments) == 3
    assert offset_for_timestamp(log, 31, 6) == (40, 4, 2)


def test_timestamp_search_skips_deleted_records() -> None:
    """The search begins at the log start offset, inside a batch if need be."""
    log = _log()
    log.advance_high_watermark(6)
    log.advance_log_start(2)
    assert offset_for_timestamp(log, 0, 6) == (20, 2, 0)


def test_timestamp_search_excludes_the_record_at_the_end_offset() -> None:
    """A search by timestamp ignores records that a consumer may not read yet."""
    assert offset_for_timestamp(_log(), 31, 4) is None
    assert offset_for_timestamp(_log(), 31, 5) == (40, 4, 2)


@pytest.mark.parametrize("codec", list(Codec))
def test_max_timestamp_lookup_returns_the_first_record_if_several_share_that_timestamp(codec: Codec) -> None:
    """KIP-734."""
    assert offset_of_max_timestamp(_log(codec), 6) == (40, 4, 2)


def test_max_timestamp_lookup_returns_none_if_that_record_is_not_yet_readable() -> None:
    """Kafka looks for it in the whole log, and answers nothing if it may not be read."""
    assert offset_of_max_timestamp(_log(), 4) is None


def test_empty_log_has_no_largest_timestamp() -> None:
    assert offset_of_max_timestamp(open_log(), 0) is None
    assert offset_for_timestamp(open_log(), 0, 0) is None


def test_log_append_time_search_returns_the_first_offset_of_the_batch() -> None:
    log = open_log(message_timestamp_type="LogAppendTime")
    for now in (100, 200):
        log.append_as_leader(batch_of(1, 2), 0, now_timestamp_ms=now)
    assert offset_for_timestamp(log, 101, 4) == (200, 2, 0)
    assert offset_of_max_timestamp(log, 4) == (200, 2, 0)

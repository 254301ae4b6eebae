"""Tests of minikafka.core.log.segments."""

from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import MemoryStorage
from tests.support.builders import follower_batch


def _segments(storage: MemoryStorage) -> Segments:
    """Segments at 0, 2 and 4, two records in each but the last, which is empty."""
    segments = Segments(storage, "t-0")
    for base_offset in (0, 2):
        segments.add_active_segment(base_offset)
        batch = follower_batch(base_offset, 2)
        storage.append(segments.active.name, batch.view)
        segments.active.append(batch)
    segments.add_active_segment(4)
    return segments


def test_offset_maps_to_the_segment_with_the_nearest_lower_base_offset() -> None:
    segments = _segments(MemoryStorage())
    assert [segments.segment_index_of(offset) for offset in (-1, 0, 1, 2, 3, 4, 99)] == [0, 0, 0, 1, 1, 2, 2]


def test_read_returns_the_batches_of_all_closed_segments_if_the_active_one_is_empty() -> None:
    read = _segments(MemoryStorage()).read(0, 1_000, 4, True)
    assert [batch.base_offset for batch in read.batches] == [0, 2]


def test_last_batch_header_skips_empty_segments() -> None:
    last = _segments(MemoryStorage()).last_header
    assert last is not None
    assert last.base_offset == 2
    empty = Segments(MemoryStorage(), "t-0")
    empty.add_active_segment(0)
    assert empty.last_header is None


def test_truncation_deletes_later_segment_files() -> None:
    storage = MemoryStorage()
    segments = _segments(storage)
    assert segments.truncate_to(2) == 2
    assert segments.active.base_offset == 2
    assert segments.active.size == storage.size(segments.active.name) == 0
    assert len(storage.list("t-0/")) == len(segments) == 2


def test_resetting_the_log_to_an_offset_leaves_one_empty_segment_at_that_offset() -> None:
    storage = MemoryStorage()
    segments = _segments(storage)
    segments.restart_empty_at(50)
    assert storage.list("t-0/") == [segments.active.name]
    assert segments.active.next_offset == 50


def test_flush_from_an_offset_fsyncs_its_segment_but_not_earlier_segments() -> None:
    """Earlier segments were made durable when they were closed."""
    storage = MemoryStorage()
    segments = _segments(storage)
    names = [segment.name for segment in segments]
    segments.flush(2)
    assert storage.durable_size(names[0]) == 0
    assert storage.durable_size(names[1]) == storage.size(names[1]) > 0

"""The files that record the holes (damaged offset ranges) of a log."""

from minikafka.core.log.damage.holes import (
    clip_holes_to_log_range,
    hole_file_name,
    is_placeholder,
    mark_hole_range_filled,
    placeholder_batches,
    read_holes,
)
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import check_crc


def test_damaged_offset_ranges_merge_if_they_overlap_and_shrink_on_repair_or_truncation() -> None:
    """The damaged bytes stay until the last offset of their file is filled or has left the log."""
    storage = MemoryStorage()
    for start, end in ((2, 6), (4, 9), (9, 12), (20, 30)):
        storage.append(hole_file_name("t-0", start, end), b"x")

    def offsets() -> list[tuple[int, int]]:
        return [(hole.start, hole.end) for hole in read_holes(storage, "t-0")]

    assert offsets() == [(2, 9), (9, 12), (20, 30)]
    mark_hole_range_filled(storage, "t-0", 2, 7)
    assert offsets() == [(7, 9), (9, 12), (20, 30)]
    clip_holes_to_log_range(storage, "t-0", 10, 25)
    assert offsets() == [(9, 12), (20, 25)]
    assert storage.size_bytes == 2


def test_placeholder_batches_for_a_damaged_range_preserve_its_leader_epochs() -> None:
    """Followers need the epochs to detect divergence."""
    found = list(placeholder_batches(3, 12, EpochCache([(0, 0), (2, 5), (3, 12)])))
    assert [(each.base_offset, each.next_offset, each.leader_epoch) for each in found] == [(3, 5, 0), (5, 12, 2)]
    for batch in found:
        check_crc(batch)
        assert is_placeholder(batch)

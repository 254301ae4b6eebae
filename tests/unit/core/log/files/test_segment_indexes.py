"""Indexes of a segment: what is refused."""

from __future__ import annotations

import pytest

from minikafka.core.log.files.segment_indexes import (
    IndexedOffset,
    IndexedTime,
    decode_offset_index,
    decode_time_index,
    encode_offset_index,
    encode_time_index,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile

OFFSETS = [IndexedOffset(104, 500), IndexedOffset(109, 900)]
TIMES = [IndexedTime(1_000, 104), IndexedTime(2_000, 109)]


def test_entries_can_be_appended_one_by_one() -> None:
    """An index is the concatenation of its entries."""
    one_by_one = b"".join(encode_offset_index([each], 100) for each in OFFSETS)
    assert decode_offset_index(one_by_one, 100, "x.index") == OFFSETS
    one_by_one = b"".join(encode_time_index([each], 100) for each in TIMES)
    assert decode_time_index(one_by_one, 100, "x.timeindex") == TIMES


def test_preallocated_index_is_empty() -> None:
    """A new segment's indexes consist of zeros."""
    assert decode_offset_index(bytes(800), 100, "x.index") == []
    assert decode_time_index(bytes(1200), 100, "x.timeindex") == []


def test_broken_indexes_are_refused() -> None:
    """The errors name the file."""
    with pytest.raises(UnreadableFile, match=r"^x.index is damaged: it has 15 bytes"):
        decode_offset_index(encode_offset_index(OFFSETS, 100)[:-1], 100, "x.index")
    with pytest.raises(UnreadableFile, match=r"^x.index is damaged: its offsets"):
        decode_offset_index(encode_offset_index(OFFSETS[::-1], 100), 100, "x.index")
    with pytest.raises(UnreadableFile, match=r"^x.timeindex is damaged: it has 1 bytes"):
        decode_time_index(b"\1", 100, "x.timeindex")
    with pytest.raises(UnreadableFile, match=r"^x.timeindex is damaged: its timestamps"):
        decode_time_index(encode_time_index(TIMES[::-1], 100), 100, "x.timeindex")

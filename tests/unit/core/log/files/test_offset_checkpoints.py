"""Checkpoint files: what is refused."""

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.files.offset_checkpoints import (
    decode_epoch_checkpoint,
    decode_offset_checkpoint,
    encode_offset_checkpoint,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile


def test_empty_checkpoint_file_has_no_entries() -> None:
    """Kafka creates the files empty."""
    assert decode_epoch_checkpoint("", "x") == []
    assert decode_offset_checkpoint("0\n0\n", "x") == {}


def test_offset_checkpoint_round_trips() -> None:
    offsets = {TopicPartition("a-b.c", 12): 34}
    assert encode_offset_checkpoint(offsets) == "0\n1\na-b.c 12 34\n"
    assert decode_offset_checkpoint("0\n1\na-b.c 12 34\n", "x") == offsets


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("1\n0\n", "x is damaged: line 1 must be 0, not '1'"),
        ("0\n2\n0 0\n", "x is damaged: it has 1 entries, but should have 2"),
        ("0\n1\n0 zero\n", "x is damaged: line 3 must have an epoch and an offset, not '0 zero'"),
        ("0\n1\n0\n", "x is damaged: line 3 must have an epoch and an offset, not '0'"),
    ],
)
def test_corrupt_epoch_checkpoint_is_rejected_with_the_reason(text: str, reason: str) -> None:
    with pytest.raises(UnreadableFile) as caught:
        decode_epoch_checkpoint(text, "x")
    assert str(caught.value) == reason


def test_offset_checkpoint_line_with_missing_fields_is_rejected() -> None:
    with pytest.raises(UnreadableFile, match="line 3 must have a topic, a partition and an"):
        decode_offset_checkpoint("0\n1\norders 12\n", "x")

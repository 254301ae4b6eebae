"""Validation of partition.metadata files."""

from uuid import UUID

import pytest

from minikafka.core.log.files.directory_labels import decode_partition_metadata, encode_partition_metadata
from minikafka.core.log.files.unreadable_file import UnreadableFile

TOPIC_ID = UUID("0123456789abcdef0123456789abcdef")


@pytest.mark.parametrize(
    ("text", "reason"),
    [("", "x is damaged: it has no version"), ("version: 1\n", "x has version 1, but only 0 is known")],
)
def test_partition_metadata_with_an_unknown_version_is_rejected(text: str, reason: str) -> None:
    with pytest.raises(UnreadableFile) as caught:
        decode_partition_metadata(text, "x")
    assert str(caught.value) == reason


def test_partition_metadata_without_a_valid_topic_id_is_rejected() -> None:
    text = encode_partition_metadata(TOPIC_ID)
    assert decode_partition_metadata(text, "x") == TOPIC_ID
    for broken in ("version: 0\n", text[:-3]):
        with pytest.raises(UnreadableFile, match=r"^x is damaged: topic_id must be an id"):
            decode_partition_metadata(broken, "x")

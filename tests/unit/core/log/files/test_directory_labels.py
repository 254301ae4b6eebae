"""Labels of directories: what is refused."""

from __future__ import annotations

from uuid import UUID

import pytest

from minikafka.core.log.files.directory_labels import (
    MetaProperties,
    decode_meta_properties,
    decode_partition_metadata,
    encode_meta_properties,
    encode_partition_metadata,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile

TOPIC_ID = UUID("0123456789abcdef0123456789abcdef")


@pytest.mark.parametrize("directory_id", [None, TOPIC_ID])
def test_meta_properties_are_written_and_read(directory_id: UUID | None) -> None:
    """Releases before 3.7 wrote no directory id."""
    properties = MetaProperties("cluster", 3, directory_id)
    assert decode_meta_properties(encode_meta_properties(properties), "x") == properties


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "x is damaged: it has no version"),
        ("version=0\nbroker.id=1\n", "x has version 0, but only 1 is known"),
        (
            "version=1\nnode.id=1\n",
            "x is damaged: it must have cluster.id and a number as node.id",
        ),
        (
            "version=1\ncluster.id=a\nnode.id=1\ndirectory.id=b\n",
            "x is damaged: directory.id must be an id, not 'b'",
        ),
    ],
)
def test_broken_meta_properties_are_refused(text: str, reason: str) -> None:
    """The error has the file and the property."""
    with pytest.raises(UnreadableFile) as caught:
        decode_meta_properties(text, "x")
    assert str(caught.value) == reason


def test_broken_partition_metadata_are_refused() -> None:
    """The topic id is missing, or is no id."""
    text = encode_partition_metadata(TOPIC_ID)
    assert decode_partition_metadata(text, "x") == TOPIC_ID
    for broken in ("version: 0\n", text[:-3]):
        with pytest.raises(UnreadableFile, match=r"^x is damaged: topic_id must be an id"):
            decode_partition_metadata(broken, "x")

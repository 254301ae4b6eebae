"""Snapshots of producers: what is refused."""

import pytest

from minikafka.core.log.files.producer_snapshot import (
    SnapshotProducer,
    decode_producer_snapshot,
    encode_producer_snapshot,
)
from minikafka.core.log.files.unreadable_file import UnreadableFile

PRODUCERS = [SnapshotProducer(7, 1, 9, 30, 4, 1_000, -1, 26)]


def test_corrupt_producer_snapshot_is_rejected() -> None:
    data = encode_producer_snapshot(PRODUCERS)
    assert decode_producer_snapshot(data, "x") == PRODUCERS
    with pytest.raises(UnreadableFile, match=r"^x is damaged: it has only 9 bytes"):
        decode_producer_snapshot(data[:9], "x")
    for damaged in (data[:-1], data[:-1] + b"\1"):
        with pytest.raises(UnreadableFile, match=r"^x is damaged: its checksum is wrong"):
            decode_producer_snapshot(damaged, "x")
    with pytest.raises(UnreadableFile, match=r"^x has version 2, but only 1 is known"):
        decode_producer_snapshot(b"\0\2" + data[2:], "x")

"""The files that Apache Kafka wrote are decoded, and encoded to the same bytes."""

from collections.abc import Callable, Iterable
from itertools import pairwise

import pytest

from minikafka.core.log.files.aborted_transactions import decode_aborted_transactions, encode_aborted_transactions
from minikafka.core.log.files.directory_labels import decode_partition_metadata, encode_partition_metadata
from minikafka.core.log.files.offset_checkpoints import (
    decode_epoch_checkpoint,
    decode_offset_checkpoint,
    encode_epoch_checkpoint,
    encode_offset_checkpoint,
)
from minikafka.core.log.files.producer_snapshot import decode_producer_snapshot, encode_producer_snapshot
from minikafka.core.log.segment_index import OFFSET_ENTRY, TIME_ENTRY, SegmentIndex
from tests.support.kafka_data import CLEAN, RUNNING, kafka_files


def _base_offset(name: str) -> int:
    return int(name.rpartition("/")[2].partition(".")[0])


def _rise(entries: Iterable[tuple[int, ...]]) -> bool:
    return all(a < c and b < d for (a, b), (c, d) in pairwise([(-1, -1), *entries]))


def _offset_index(data: bytes, name: str) -> bytes:
    entries = bytes(SegmentIndex(_base_offset(name), 4096, offsets=data).offsets)
    assert _rise(OFFSET_ENTRY.iter_unpack(entries)), name
    return entries


def _time_index(data: bytes, name: str) -> bytes:
    entries = bytes(SegmentIndex(_base_offset(name), 4096, times=data).times)
    assert _rise(TIME_ENTRY.iter_unpack(entries)), name
    return entries


CODECS: dict[str, Callable[[bytes, str], bytes]] = {
    ".index": _offset_index,
    ".timeindex": _time_index,
    ".txnindex": lambda data, name: encode_aborted_transactions(decode_aborted_transactions(data, name)),
    ".snapshot": lambda data, name: encode_producer_snapshot(decode_producer_snapshot(data, name)),
    "/leader-epoch-checkpoint": lambda data, name: encode_epoch_checkpoint(
        decode_epoch_checkpoint(data.decode(), name)
    ).encode(),
    "-offset-checkpoint": lambda data, name: encode_offset_checkpoint(
        decode_offset_checkpoint(data.decode(), name)
    ).encode(),
    "/partition.metadata": lambda data, name: encode_partition_metadata(
        decode_partition_metadata(data.decode(), name)
    ).encode(),
}


@pytest.mark.parametrize("ending", CODECS)
@pytest.mark.parametrize("copy", [RUNNING, CLEAN])
def test_files_written_by_apache_kafka_round_trip_byte_for_byte(copy: str, ending: str) -> None:
    """Only the zeros at the end of an active segment's indexes are left out."""
    found = {name: data for name, data in kafka_files().items() if name.startswith(copy) and name.endswith(ending)}
    assert any(found.values())
    for name, data in found.items():
        written = CODECS[ending](data, name)
        padding = data[len(written) :]
        assert written + padding == data, name
        assert not any(padding), name
        assert not padding or (copy == RUNNING and ending.endswith("index")), name

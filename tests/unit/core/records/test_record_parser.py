"""Tests of minikafka.core.records.record_parser and, as they undo one another, of builder."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import Batch, check_crc
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import (
    DecodedRecord,
    decode_record_keys,
    decode_records,
    decode_records_at,
    decode_records_since,
)
from tests.support.builders import batch_of, record

_bytes = st.none() | st.binary(max_size=40)
_headers = st.lists(st.tuples(st.text(max_size=5), _bytes), max_size=3).map(tuple)
_records = st.lists(
    st.builds(DecodedRecord, st.just(-1), st.integers(-1, 2**48), _bytes, _bytes, _headers), min_size=1, max_size=20
)


@pytest.mark.long
@pytest.mark.parametrize("codec", list(Codec))
@given(records=_records, base_offset=st.integers(0, 2**50))
def test_records_round_trip_with_every_codec(codec: Codec, records: list[DecodedRecord], base_offset: int) -> None:
    batch = build_batch(records, base_offset=base_offset, codec=codec)
    check_crc(batch)
    want = [item._replace(offset=offset) for offset, item in enumerate(records, base_offset)]
    assert decode_records(batch) == want


@pytest.mark.long
@given(records=_records, codec=st.sampled_from(Codec), append_ms=st.none() | st.just(7))
def test_key_only_scan_finds_the_same_keys_and_offsets_as_full_decoding(
    records: list[DecodedRecord], codec: Codec, append_ms: int | None
) -> None:
    """It finds the same keys, offsets and tombstones, and the position of each record."""
    batch = build_batch(records * 8, base_offset=5, codec=codec, log_append_time_ms=append_ms)
    decoded = decode_records(batch)
    keys = decode_record_keys(batch)
    assert [key[:3] for key in keys] == [(item.key, item.offset, item.value is None) for item in decoded]
    assert decode_records_at(batch, [key[3] for key in keys[::3]]) == decoded[::3]
    since_ms = decoded[len(records) // 2].timestamp_ms
    assert list(decode_records_since(batch, since_ms)) == [each for each in decoded if each.timestamp_ms >= since_ms]


@pytest.mark.parametrize("size", [0, 1, 63, 64, 8_191, 8_192, 70_000])
def test_lengths_of_each_width_are_read(size: int) -> None:
    batch = build_batch([record(b"v" * size, b"k" * size)] * 2)
    assert [(item.key, item.value) for item in decode_records(batch)] == [(b"k" * size, b"v" * size)] * 2


def test_null_and_empty_keys_and_values_stay_distinct() -> None:
    batch = build_batch([record(None, b""), record(b"", None)])
    assert [(item.key, item.value) for item in decode_records(batch)] == [(b"", None), (None, b"")]


@pytest.mark.parametrize("count", [0, 2, -1, 2**31 - 1])
def test_wrong_record_count_is_corrupt(count: int) -> None:
    data = bytearray(batch_of(1).view)
    data[57:61] = count.to_bytes(4, signed=True)
    for read in (decode_records, decode_record_keys):
        with pytest.raises(KafkaError) as refused:
            read(Batch(memoryview(data)))
        assert refused.value.code is ErrorCode.CORRUPT_MESSAGE


def test_unknown_codec_is_refused() -> None:
    """Codecs 5 to 7 do not exist."""
    batch = batch_of(1)
    batch.attributes |= 5
    with pytest.raises(KafkaError) as refused:
        decode_records(batch)
    assert refused.value.code is ErrorCode.UNSUPPORTED_COMPRESSION_TYPE

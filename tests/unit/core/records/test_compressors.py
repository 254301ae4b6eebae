"""Tests of minikafka.core.records.compressors."""

import gzip
import struct

import cramjam
import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.compressors import BYTES_MAX, RATIO_MAX, Codec, compress, decompress

CODECS = list(Codec)


@pytest.mark.parametrize("codec", CODECS)
@given(data=st.binary(max_size=2_000))
def test_compression_round_trips(codec: Codec, data: bytes) -> None:
    assert bytes(decompress(codec, compress(codec, data))) == data


@pytest.mark.parametrize("codec", CODECS)
def test_multi_block_data_round_trips(codec: Codec) -> None:
    data = bytes(range(256)) * 1_000
    assert bytes(decompress(codec, compress(codec, data))) == data


def test_unframed_snappy_is_decompressed() -> None:
    """Some clients leave the xerial frame out."""
    assert bytes(decompress(Codec.SNAPPY, cramjam.snappy.compress_raw(b"abc" * 50))) == b"abc" * 50


def test_snappy_is_written_in_blocks_with_the_xerial_header() -> None:
    """Java's reader wants magic, version and lowest version, then length and block."""
    data = compress(Codec.SNAPPY, b"a" * 40_000)
    assert data[:16] == b"\x82SNAPPY\x00" + struct.pack(">ii", 1, 1)
    (length,) = struct.unpack_from(">i", data, 16)
    assert len(bytes(cramjam.snappy.decompress_raw(data[20 : 20 + length]))) == 32 * 1024


def test_lz4_frame_is_written_with_the_block_independence_flag() -> None:
    """Java's reader refuses blocks that refer to one another."""
    flags = compress(Codec.LZ4, b"abc" * 50)[4]
    assert flags & 0x20


def test_gzip_output_is_readable_by_the_standard_library() -> None:
    assert gzip.decompress(compress(Codec.GZIP, b"abc")) == b"abc"


@pytest.mark.parametrize("codec", CODECS[1:])
@given(data=st.binary(min_size=1, max_size=100))
def test_decompressing_arbitrary_bytes_raises_only_corrupt_message(codec: Codec, data: bytes) -> None:
    code = None
    try:
        decompress(codec, data)
    except KafkaError as error:
        code = error.code
    assert code in (None, ErrorCode.CORRUPT_MESSAGE)


@pytest.mark.parametrize("length", [-1, 0, 1_000])
def test_xerial_block_of_impossible_length_is_corrupt(length: int) -> None:
    """A block's length must fit into what is there."""
    data = compress(Codec.SNAPPY, b"")[:16] + struct.pack(">i", length) + b"abc"
    with pytest.raises(KafkaError, match="CORRUPT_MESSAGE"):
        decompress(Codec.SNAPPY, data)


@pytest.mark.parametrize("codec", CODECS[1:])
def test_decompression_enforces_the_size_limit(codec: Codec) -> None:
    data = compress(codec, bytes(100_000))
    assert len(decompress(codec, data, 100_000)) == 100_000
    with pytest.raises(KafkaError, match=r"CORRUPT_MESSAGE.*at most 99999 bytes"):
        decompress(codec, data, 99_999)


@pytest.mark.long
def test_decompressed_size_is_limited_by_default() -> None:
    """250 KB of gzip must not take 250 MB."""
    data = compress(Codec.GZIP, bytes(BYTES_MAX + 1))
    assert len(data) < BYTES_MAX // RATIO_MAX
    with pytest.raises(KafkaError, match="at most"):
        decompress(Codec.GZIP, data)

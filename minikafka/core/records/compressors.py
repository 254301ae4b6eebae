"""The compression codecs of record batches.

Used only to read or rewrite records; the log stores batches as the producer compressed them.
Snappy has the frame format of the Java library xerial; gzip, lz4 and zstd have their standard
formats. Counterpart: org.apache.kafka.common.compress. KIP-110 (zstd).
"""

import struct
from enum import IntEnum
from typing import Protocol, cast

lazy import cramjam

from minikafka.core.base.errors import ErrorCode, KafkaError

type _Bytes = bytes | bytearray | memoryview

BYTES_MAX = 64 << 20
RATIO_MAX = 32
"""Records may decompress to `BYTES_MAX` bytes, and larger batches to this many times their size.

Otherwise 250 KB of compressed zeros would take 250 MB, and hold up all brokers of the process.
"""


class Codec(IntEnum):
    """The compression codecs, with their numbers in the attributes of a batch."""

    NONE = 0
    GZIP = 1
    SNAPPY = 2
    LZ4 = 3
    ZSTD = 4


class _CodecModule(Protocol):
    """The functions of each cramjam submodule that are used here; cramjam's stubs lack them."""

    def compress(self, data: _Bytes) -> _Bytes: ...
    def decompress(self, data: _Bytes) -> _Bytes: ...
    def decompress_into(self, data: _Bytes, output: bytearray) -> int: ...


class _Lz4Compressor(Protocol):
    def compress(self, data: bytes) -> int: ...
    def finish(self) -> _Bytes: ...


class _Lz4(_CodecModule, Protocol):
    def Compressor(  # noqa: N802 - cramjam's name
        self, *, content_checksum: bool, block_linked: bool
    ) -> _Lz4Compressor: ...


class _Snappy(_CodecModule, Protocol):
    def compress_raw(self, data: _Bytes) -> _Bytes: ...
    def decompress_raw(self, data: _Bytes) -> _Bytes: ...
    def decompress_raw_len(self, data: _Bytes) -> int: ...


# Magic, version, lowest version able to read it; then blocks of (length i32, raw snappy).
_XERIAL_MAGIC = b"\x82SNAPPY\x00"
_XERIAL_HEADER = _XERIAL_MAGIC + struct.pack(">ii", 1, 1)
_XERIAL_BLOCK_BYTES = 32 * 1024
_BLOCK_LENGTH = struct.Struct(">i")

# How much each format can shrink data at best, rounded up.
_FORMAT_RATIO = {Codec.GZIP: 1_033, Codec.LZ4: 256, Codec.ZSTD: 1 << 15}
_FIRST_GUESS = 8


def compress(codec: Codec, data: _Bytes) -> bytes:
    """Return `data` compressed as Kafka's Java clients do it."""
    if codec is Codec.NONE:
        return bytes(data)
    if codec is Codec.SNAPPY:
        return _compress_xerial(memoryview(data))
    if codec is Codec.LZ4:
        return _compress_lz4(data)
    return bytes(_codec_module(codec).compress(data))


def decompress(codec: Codec, data: _Bytes, bytes_max: int | None = None) -> memoryview:
    """Return the decompressed bytes; for NONE, `data` itself.

    Accepts snappy with and without the xerial format, because clients use both.

    Args:
        bytes_max: limit for the result; None is the limit for the records of a batch.

    Raises:
        KafkaError: CORRUPT_MESSAGE if `data` is invalid for the codec, or decompresses to more
            than the limit.
    """
    if codec is Codec.NONE:
        return memoryview(data)
    if bytes_max is None:
        # DIVERGENCE(decompressed-size): Kafka limits single records.
        bytes_max = max(BYTES_MAX, RATIO_MAX * len(data))
    try:
        if codec is Codec.SNAPPY:
            return _decompress_snappy(memoryview(data), bytes_max)
        return _decompress(codec, data, bytes_max)
    except (_decompression_error_class(), ValueError, struct.error) as error:
        raise KafkaError(
            ErrorCode.CORRUPT_MESSAGE,
            f"records are not valid {codec.name.lower()} of at most {bytes_max} bytes: {error}",
        ) from error


def _decompress(codec: Codec, data: _Bytes, bytes_max: int) -> memoryview:
    """Decompress into buffers that grow up to the limit, if the result could be larger."""
    module = _codec_module(codec)
    if len(data) * _FORMAT_RATIO[codec] <= bytes_max:
        return memoryview(module.decompress(data))
    size = _FIRST_GUESS * len(data)
    while size < bytes_max:
        buffer = bytearray(size)
        try:
            return memoryview(buffer)[: module.decompress_into(data, buffer)]
        except _decompression_error_class():
            # The buffer is too small, or the data is invalid; the last attempt shows which.
            size *= _FIRST_GUESS
    buffer = bytearray(bytes_max)
    return memoryview(buffer)[: module.decompress_into(data, buffer)]


def _codec_module(codec: Codec) -> _CodecModule:
    module: _CodecModule = getattr(cramjam, codec.name.lower())
    return module


def _decompression_error_class() -> type[Exception]:
    return cramjam.DecompressionError


def _compress_lz4(data: _Bytes) -> bytes:
    # Kafka's Java clients reject frames with linked blocks.
    lz4 = cast("_Lz4", _codec_module(Codec.LZ4))
    compressor = lz4.Compressor(content_checksum=False, block_linked=False)
    compressor.compress(bytes(data))  # accepts only bytes
    return bytes(compressor.finish())


def _compress_xerial(data: memoryview) -> bytes:
    snappy = cast("_Snappy", _codec_module(Codec.SNAPPY))
    parts: list[_Bytes] = [_XERIAL_HEADER]
    for position in range(0, len(data), _XERIAL_BLOCK_BYTES):
        block = bytes(snappy.compress_raw(data[position : position + _XERIAL_BLOCK_BYTES]))
        parts += (_BLOCK_LENGTH.pack(len(block)), block)
    return b"".join(parts)


def _decompress_snappy(data: memoryview, bytes_max: int) -> memoryview:
    if data[: len(_XERIAL_MAGIC)] != _XERIAL_MAGIC:
        return memoryview(_decompress_snappy_block(data, bytes_max))
    parts: list[_Bytes] = []
    position = len(_XERIAL_HEADER)
    while position < len(data):
        (length,) = _BLOCK_LENGTH.unpack_from(data, position)
        position += _BLOCK_LENGTH.size
        if not 0 < length <= len(data) - position:
            raise ValueError(f"block of {length} bytes at position {position}")
        part = _decompress_snappy_block(data[position : position + length], bytes_max)
        bytes_max -= len(part)
        parts.append(part)
        position += length
    return memoryview(b"".join(parts))


def _decompress_snappy_block(data: memoryview, bytes_max: int) -> _Bytes:
    snappy = cast("_Snappy", _codec_module(Codec.SNAPPY))
    size = snappy.decompress_raw_len(data)
    if size > bytes_max:
        raise ValueError(f"a block of {size} bytes is too large")
    return snappy.decompress_raw(data)

"""Reads and writes the primitive types of the protocol that `struct` lacks.

Readers take (buffer, position) and return (value, next position). For malformed bytes they
raise IndexError, struct.error, ValueError or FrameError, or return a position beyond the end of
the buffer; `codec` turns all of these into FrameError. Counterpart: ByteUtils, Readable,
Writable. KIP-482.

A frame is a four-byte length followed by that many bytes. Counterpart: NetworkReceive.
"""

from struct import Struct
from uuid import UUID

from minikafka.core.base.ids import uuid_from_bytes

LENGTH_BYTES = 4
# Kafka's default of socket.request.max.bytes.
FRAME_BYTES_MAX = 104_857_600
type Buffer = bytes | bytearray | memoryview

INT16 = Struct(">h")
INT32 = Struct(">i")
NULL_INT16 = b"\xff\xff"
NULL_INT32 = b"\xff\xff\xff\xff"
STRING_BYTES_MAX = 0x7FFF
_UVARINT_MAX = 0x7FFF_FFFF
_UUID_BYTES = 16


class FrameError(Exception):
    """The bytes are not a valid frame; the connection that sent them is closed.

    Args:
        reason: one line for the log.
    """

    def __init__(self, reason: str) -> None:
        self.reason = reason
        super().__init__(reason)


class UnsupportedVersion(FrameError):
    """The header is valid, but its API or version is not served."""


def read_uvarint(buffer: memoryview, position: int) -> tuple[int, int]:
    """Read an unsigned varint of at most five bytes, at most 2**31 - 1."""
    byte = buffer[position]
    position += 1
    if byte < 0x80:
        return byte, position
    value = byte & 0x7F
    if (byte := buffer[position]) < 0x80:  # the size of most batches
        return value | byte << 7, position + 1
    for shift in (7, 14, 21, 28):
        byte = buffer[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            if value > _UVARINT_MAX:
                break
            return value, position
    raise FrameError("varint is too long")


def encode_uvarint(value: int) -> bytes:
    """Encode an unsigned varint."""
    if value < 0x80:
        return _ONE_BYTE[value]
    encoded = bytearray()
    while value >= 0x80:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


_ONE_BYTE = tuple(bytes((value,)) for value in range(0x80))


def skip_tagged_fields(buffer: memoryview, position: int) -> tuple[None, int]:
    """Skip the tagged fields of a struct (KIP-482)."""
    if not buffer[position]:
        return None, position + 1
    count, position = read_uvarint(buffer, position)
    for _ in range(count):
        _, position = read_uvarint(buffer, position)
        size, position = read_uvarint(buffer, position)
        position += size
    return None, position


def read_compact_count(buffer: memoryview, position: int) -> tuple[int, int]:
    """Read the length of a compact array that must not be null."""
    count = buffer[position]
    if 0 < count < 0x80:
        return count - 1, position + 1
    count, position = read_uvarint(buffer, position)
    if not count:
        raise FrameError("an array must not be null")
    return count - 1, position


def read_legacy_count(buffer: memoryview, position: int) -> tuple[int, int]:
    """Read the length of an int32-counted array that must not be null."""
    (count,) = INT32.unpack_from(buffer, position)
    if count < 0:
        raise FrameError("an array must not be null")
    return count, position + 4


def read_nullable_compact_string(buffer: memoryview, position: int) -> tuple[str | None, int]:
    """Read a string after its length plus one; a length of 0 is null."""
    if not buffer[position]:
        return None, position + 1
    size, position = read_uvarint(buffer, position)
    if not size:
        return None, position
    return _decode_utf8(buffer, position, size - 1)


def read_compact_string(buffer: memoryview, position: int) -> tuple[str, int]:
    """Read a string after its length plus one; reject null."""
    size, position = read_uvarint(buffer, position)
    if not size:
        raise FrameError("a string must not be null")
    return _decode_utf8(buffer, position, size - 1)


def read_nullable_legacy_string(buffer: memoryview, position: int) -> tuple[str | None, int]:
    """Read a string after its int16 length; like Kafka, take any negative length as null."""
    (size,) = INT16.unpack_from(buffer, position)
    if size < 0:
        return None, position + 2
    return _decode_utf8(buffer, position + 2, size)


def read_legacy_string(buffer: memoryview, position: int) -> tuple[str, int]:
    """Read a string after its int16 length; reject null."""
    (size,) = INT16.unpack_from(buffer, position)
    if size < 0:
        raise FrameError("a string must not be null")
    return _decode_utf8(buffer, position + 2, size)


def _decode_utf8(buffer: memoryview, position: int, size: int) -> tuple[str, int]:
    # If the buffer is too short, the position returned is beyond its end: `codec` rejects that.
    if size > STRING_BYTES_MAX:
        raise FrameError(f"string of {size} bytes, the maximum is {STRING_BYTES_MAX}")
    end = position + size
    # Like Java, decode invalid UTF-8 to U+FFFD; the caller validates names.
    return str(buffer[position:end], "utf-8", "replace"), end


def read_uuid(buffer: memoryview, position: int) -> tuple[UUID, int]:
    """Read 16 bytes; all zeros is ZERO_ID, not None."""
    end = position + _UUID_BYTES
    return uuid_from_bytes(bytes(buffer[position:end])), end


def encode_legacy_string(text: str | None) -> bytes:
    """Encode a string after its int16 length; None as null."""
    if text is None:
        return NULL_INT16
    encoded = text.encode()
    return INT16.pack(len(encoded)) + encoded


def encode_compact_bytes(value: str | bytes | None) -> bytes:
    """Encode text or bytes after their length plus one; None as null."""
    if value is None:
        return b"\0"
    encoded = value.encode() if isinstance(value, str) else value
    return encode_uvarint(len(encoded) + 1) + encoded

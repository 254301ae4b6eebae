"""Decodes the keys and values of internal records. Counterpart: ByteBufferAccessor."""

import struct
from collections.abc import Callable
from uuid import UUID

from minikafka.core.base.ids import uuid_from_bytes
from minikafka.core.wire.primitives import (
    INT16,
    INT32,
    read_compact_count,
    read_compact_string,
    read_legacy_string,
    read_nullable_compact_string,
    read_nullable_legacy_string,
    read_uvarint,
    skip_tagged_fields,
)

INT64 = struct.Struct(">q")
_INT8 = struct.Struct(">b")
_UUID_BYTES = 16


class RecordReader:
    """Reads values one after the other.

    Malformed bytes raise struct.error, IndexError, ValueError or FrameError.
    """

    def __init__(self, data: bytes | memoryview) -> None:
        self._view = memoryview(data)
        self._position = 0

    def read_version(self, highest: int) -> int:
        """Return the version of a value; raises ValueError if it is above `highest`."""
        version = self.read_int16()
        if not 0 <= version <= highest:
            raise ValueError(f"unknown version {version}")
        return version

    def read_int8(self) -> int:
        """Return the next byte, signed."""
        return self._read_number(_INT8)

    def read_int16(self) -> int:
        """Read a signed 16-bit integer."""
        return self._read_number(INT16)

    def read_int32(self) -> int:
        """Read a signed 32-bit integer."""
        return self._read_number(INT32)

    def read_int64(self) -> int:
        """Read a signed 64-bit integer."""
        return self._read_number(INT64)

    def _read_number(self, form: struct.Struct) -> int:
        (number,) = form.unpack_from(self._view, self._position)
        self._position += form.size
        return int(number)

    def read_string(self) -> str:
        """Return a string with an int16 length."""
        return self._read_and_advance(read_legacy_string)

    def read_nullable_string(self) -> str | None:
        """Return a string with an int16 length, or null."""
        return self._read_and_advance(read_nullable_legacy_string)

    def read_length_prefixed_bytes(self) -> bytes:
        """Return bytes with an int32 length."""
        return self._read_bytes(max(0, self.read_int32()))

    def whole_buffer(self) -> bytes:
        """Return all bytes, including those already read."""
        return bytes(self._view)

    # flexible versions (KIP-482)

    def read_compact_string(self) -> str:
        """Return a compact string."""
        return self._read_and_advance(read_compact_string)

    def read_nullable_compact_string(self) -> str | None:
        """Return a compact string, or null."""
        return self._read_and_advance(read_nullable_compact_string)

    def read_compact_array_length(self) -> int:
        """Return the length of a compact array."""
        return self._read_and_advance(read_compact_count)

    def read_nullable_compact_array_length(self) -> int:
        """Return the length of a compact array; null counts as empty."""
        return max(0, self._read_and_advance(read_uvarint) - 1)

    def read_compact_bytes(self) -> bytes:
        """Return bytes with a compact length."""
        return self._read_bytes(self.read_compact_array_length())

    def read_uuid(self) -> UUID:
        """Return a UUID."""
        return uuid_from_bytes(self._read_bytes(_UUID_BYTES))

    def read_tagged_fields(self) -> dict[int, bytes]:
        """Return the tagged fields by their tag."""
        count = self._read_and_advance(read_uvarint)
        return {
            self._read_and_advance(read_uvarint): self._read_bytes(self._read_and_advance(read_uvarint))
            for _ in range(count)
        }

    def skip_tagged_fields(self) -> None:
        """Skip the tagged fields."""
        self._read_and_advance(skip_tagged_fields)

    def _read_and_advance[T](self, read: Callable[[memoryview, int], tuple[T, int]]) -> T:
        value, self._position = read(self._view, self._position)
        if self._position > len(self._view):
            raise IndexError(self._position)
        return value

    def _read_bytes(self, size: int) -> bytes:
        start = self._position
        self._position = self._position + size
        if self._position > len(self._view):
            raise IndexError(self._position)
        return bytes(self._view[start : self._position])

"""Encodes numbers as zig-zag varints, which records and Avro use for lengths and integers."""

from collections.abc import Mapping

_KEPT = range(1 << 14)


class _Varints(dict[int, bytes]):
    """The encoding of each number. Small ones are kept, because a look-up costs less than a call."""

    def __missing__(self, number: int) -> bytes:
        rest = (number << 1) ^ (number >> 63)
        data = bytearray()
        while rest > 0x7F:
            data.append(rest & 0x7F | 0x80)
            rest >>= 7
        data.append(rest)
        encoded = bytes(data)
        if number in _KEPT:
            self[number] = encoded
        return encoded


VARINTS: Mapping[int, bytes] = _Varints()
"""The bytes of each signed number of up to 64 bits."""

"""Memory for frames has their exact size, wherever it comes from."""

import mmap

import pytest

from minikafka.broker.net.frame_memory import MAPPED_BYTES_MIN, allocate_frame_buffer


@pytest.mark.parametrize("size", [5, MAPPED_BYTES_MIN - 1, MAPPED_BYTES_MIN, 1_000_001])
def test_frame_buffer_is_writable_and_has_the_requested_size(size: int) -> None:
    memory = allocate_frame_buffer(size)
    assert (memory.nbytes, memory.readonly, memory.itemsize) == (size, False, 1)
    memory[-3:] = b"end"
    part = memory[-3:]
    del memory
    assert part == b"end"


def test_large_frame_buffer_falls_back_to_bytearray_if_mmap_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its limit of mappings is no reason to close a connection."""

    def refuse(*_: object, **__: object) -> None:
        raise OSError("Cannot allocate memory")

    monkeypatch.setattr(mmap, "mmap", refuse)
    assert isinstance(allocate_frame_buffer(MAPPED_BYTES_MIN).obj, bytearray)

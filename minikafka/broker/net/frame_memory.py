"""Memory for large frames, which the log keeps.

A new page costs more than the copy of its bytes from the socket, if the kernel maps the pages one
by one. So this module maps all pages of a large frame at once, if the system supports that.
"""

from __future__ import annotations

import contextlib
import mmap

__all__ = ["new_memory"]

MAPPED_BYTES_MIN = 128 * 1024
"""The least size of a frame with a mapping of its own. The rest of its last page is unused."""

_FLAGS = getattr(mmap, "MAP_POPULATE", 0) and (
    mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE
)


def new_memory(size: int) -> memoryview:
    """Return writable memory; it is freed when its last view is gone.

    Raises:
        MemoryError: there is not enough memory.
    """
    if _FLAGS and size >= MAPPED_BYTES_MIN:
        # If memory or mappings run out, fall back to `bytearray`.
        with contextlib.suppress(OSError):
            return memoryview(mmap.mmap(-1, size, flags=_FLAGS))
    return memoryview(bytearray(size))

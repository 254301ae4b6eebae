"""The memory for large frames, which the log keeps.

A new page costs more than the copy of its bytes from the socket, if the kernel maps the pages one
by one. So this module maps all pages of a large frame at once, if the system supports that.
"""

from minikafka.system import allocate_prefaulted

MAPPED_BYTES_MIN = 128 * 1024
"""The least size of a frame with a mapping of its own. The rest of its last page is unused."""


def allocate_frame_buffer(size: int) -> memoryview:
    """Return writable memory; it is freed when its last view is gone.

    Raises:
        MemoryError: there is not enough memory.
    """
    mapped = allocate_prefaulted(size) if size >= MAPPED_BYTES_MIN else None
    return memoryview(bytearray(size)) if mapped is None else mapped

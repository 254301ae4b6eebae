"""Sockets, memory and processor cores."""

# ruff: noqa: RET505 - the type checker skips the branch of another system only after `else`

import math
import mmap
import struct
import sys
from contextlib import suppress
from typing import Any

lazy import psutil

from minikafka.system.identity import IS_WINDOWS
from minikafka.unpatched.files import Path, os

RESET_ON_CLOSE = struct.pack("HH" if IS_WINDOWS else "ii", 1, 0)
"""The value of `SO_LINGER` with which closing a socket resets its connection."""

write_buffers: Any = getattr(os, "writev", None)
"""Writes several buffers to a descriptor with one call; None on Windows."""


def allocate_prefaulted(size: int) -> memoryview | None:
    """Return new memory of which all pages are mapped; None if the system cannot do that."""
    if sys.platform == "linux":
        with suppress(OSError):  # memory or mappings have run out
            flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE
            return memoryview(mmap.mmap(-1, size, flags=flags))
    return None


def usable_cores(cgroup_folder: str = "/sys/fs/cgroup") -> int:
    """Return the number of cores that this process may use, also within the limit of a container."""
    cores = os.cpu_count() or 1
    if sys.platform == "linux":
        cores = len(os.sched_getaffinity(0))
    # The quota and the period, in the two versions of control groups. "max" and -1 mean no limit.
    for files in (("cpu.max",), ("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us")):
        with suppress(OSError, ValueError):
            quota, period = (int(word) for file in files for word in Path(cgroup_folder, file).read_bytes().split())
            if quota > 0:
                return min(cores, math.ceil(quota / period))
    return cores


def physical_memory_bytes() -> int:
    """Return the bytes of memory of this machine."""
    if sys.platform == "linux":
        return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    else:
        return int(psutil.virtual_memory().total)

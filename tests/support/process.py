"""What this process holds: sockets, memory, threads, tasks; read from the kernel and asyncio.

For tests of resource leaks. Sockets and memory need /proc, and their tests are skipped without it.
"""

import asyncio
import contextlib
import gc
import os
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path
from types import FrameType

import pytest

from tests.support.patience import until

__all__ = ["HAS_PROC", "live_tasks", "needs_proc", "no_thread_left", "open_sockets", "resident_bytes"]

HAS_PROC = Path("/proc/self/fd").exists()
needs_proc = pytest.mark.skipif(not HAS_PROC, reason="there is no /proc")


def open_sockets() -> set[str]:
    """Return the ids of this process's open sockets, listening ones and clients' included."""
    files = set()
    for descriptor in os.listdir("/proc/self/fd"):
        # The listing's own descriptor is gone by now, and others may be closed meanwhile.
        with contextlib.suppress(OSError):
            files.add(os.readlink(f"/proc/self/fd/{descriptor}"))
    return {file for file in files if file.startswith("socket:")}


def resident_bytes() -> int:
    """Return the resident memory of this process, after a full collection."""
    gc.collect()
    pages = int(Path("/proc/self/statm").read_text("ascii").split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE")


def running_threads() -> set[FrameType]:
    """Return the first frame of each Python thread, which identifies it even if its number is used again.

    `threading.enumerate` would miss the threads that minikafka hides from the application.
    """
    return {list(traceback.walk_stack(frame))[-1][0] for frame in sys._current_frames().values()}


@contextlib.contextmanager
def no_thread_left() -> Iterator[None]:
    """Fail unless each thread that starts in the block ends. Threads of earlier tests do not count."""
    before = running_threads()
    yield
    # A thread that has finished its work needs a moment to leave the interpreter.
    until(lambda: running_threads() <= before, "a thread that started in the block is still running")


def live_tasks() -> list[str]:
    """Return the unfinished tasks of all event loops in all threads."""
    return [str(each) for each in gc.get_objects() if type(each) is asyncio.Task and not each.done()]

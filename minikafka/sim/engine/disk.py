"""A simulated disk that can be slow, full or broken, and loses unflushed data with the power.

The disk wraps a store that tracks which data is durable, and decides the outcome of each call.
A power loss treats each file independently: a random prefix of its unflushed data survives,
even if the prefix ends in the middle of a write.
"""

import builtins
import errno
import os
from collections.abc import Callable, Sequence
from random import Random
from typing import Protocol

from minikafka.faults import CutFile, FailNext, Fault, LoseFile, Mend, PutFile, ReplaceDisk, Rot, SlowFsync
lazy from minikafka.sim.engine.hosts import Host

type Buffer = bytes | bytearray | memoryview
NS = 1_000_000_000
_OPERATIONS = ("append", "read", "fsync", "truncate", "rename", "delete")


class Store(Protocol):
    """A set of append-only files that tracks how many bytes of each file are durable."""

    def append(self, name: str, data: Buffer) -> int:
        """Write at the end; return the offset of the data."""
        ...

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """Return the requested ranges of bytes."""
        ...

    def size(self, name: str) -> int:
        """Return the bytes written."""
        ...

    def fsync(self, name: str) -> None:
        """Make the file's data durable."""
        ...

    def truncate(self, name: str, size: int) -> None:
        """Cut the file to a size."""
        ...

    def rename(self, old: str, new: str) -> None:
        """Rename a file, replacing the target."""
        ...

    def delete(self, name: str) -> None:
        """Delete a file."""
        ...

    def list(self, prefix: str) -> builtins.list[str]:
        """Return the sorted names of the files."""
        ...

    def lose_unflushed(self, kept: Callable[[int], int]) -> None:
        """Drop the unflushed data of each file, except its first `kept(lost bytes)` bytes."""
        ...


class SimDisk:
    """The disk of a host. Set the attributes to make it slow, full or unreliable.

    Attributes:
        fsync_s: (least, greatest) seconds that an fsync takes. It blocks the whole process.
        capacity_bytes: an append raises ENOSPC if all appends of the run together exceed this.
            Deleting a file frees nothing. None for no limit.
        forgets_fsync: True if fsync succeeds without making data durable, as on some hardware.
        is_edited: True if `put` or `lose` has changed a file since the last `replace`.
        losses: how often the disk has lost or changed data.
        on_loss: called after each loss or change.
    """

    def __init__(self, host: Host, store: Store, random: Random) -> None:
        self.fsync_s = (0.0, 0.0)
        self.capacity_bytes: int | None = None
        self.forgets_fsync = False
        self.is_edited = False
        self.losses = 0
        self.on_loss: Callable[[], None] = lambda: None
        self._host = host
        self._store = store
        self._random = random
        self._failures: dict[str, int] = {}
        self._written = 0

    # --- faults ------------------------------------------------------------------------------

    def fail_next(self, operation: str, code: int = errno.EIO) -> None:
        """Make the next call of an operation raise OSError. The broker then halts, as in Kafka.

        Args:
            operation: "append", "read", "fsync", "truncate", "rename" or "delete".
            code: `errno` of the error; the default is EIO.

        Raises:
            ValueError: there is no such operation.
        """
        if operation not in _OPERATIONS:
            known = ", ".join(map(repr, _OPERATIONS))
            raise ValueError(f"operation must be one of {known}, not {operation!r}")
        if not isinstance(code, int):
            raise TypeError(f"code must be a number such as errno.EIO, not {code!r}")
        self._publish_fault(FailNext(self._host.endpoint, operation, code), f"{operation} {code}")
        self._failures[operation] = code

    def _publish_fault(self, fault: Fault, summary: str) -> None:
        self._host.network.publish(fault, f"disk {self._host.name} {summary}")

    def slow_fsync(self, least: float, greatest: float) -> None:
        """Make each fsync take a random time between `least` and `greatest` seconds."""
        self._host.network.publish(SlowFsync(self._host.endpoint, least, greatest))
        self.fsync_s = (least, greatest)

    def mend(self) -> None:
        """Cancel pending failures, and remove the fsync delay and the capacity limit."""
        if self._failures or any(self.fsync_s) or self.capacity_bytes is not None:
            self._host.network.publish(Mend(self._host.endpoint))
        self._failures.clear()
        self.fsync_s = (0.0, 0.0)
        self.capacity_bytes = None

    def power_loss(self) -> None:
        """Lose the unflushed data of each file, except a random prefix."""
        self._failures.clear()
        self._store.lose_unflushed(lambda lost: self._random.randint(0, lost))
        self._record_data_loss()

    def replace(self) -> None:
        """Replace the disk with an empty one."""
        self.mend()
        self._publish_fault(ReplaceDisk(self._host.endpoint), "replaced")
        self.is_edited = False
        for name in self._store.list(""):
            self._store.delete(name)
        self._record_data_loss()

    def rot(self, name: str, position: int, bit: int) -> None:
        """Silently flip one bit of a file.

        Args:
            name: the name of the file.
            position: the position of the byte in the file.
            bit: 0 to 7.

        Raises:
            ValueError: the file has no byte at this position.
        """
        data = bytearray(self.content(name))
        if not 0 <= position < len(data):
            raise ValueError(f"the file {name!r} has {len(data)} bytes, and none at {position}")
        data[position] ^= 1 << bit
        self._publish_fault(Rot(self._host.endpoint, name, position, bit), f"rots: {name} {position}")
        # Other replicas may share the buffer, so write a copy to the file.
        self._store.truncate(name, 0)
        self._store.append(name, bytes(data))
        self._store.fsync(name)
        self._record_data_loss()

    def cut(self, name: str, size: int) -> None:
        """Silently truncate a file to `size` bytes."""
        self._publish_fault(CutFile(self._host.endpoint, name, size), f"cuts: {name} {size}")
        self._store.truncate(name, size)
        self._record_data_loss()

    def lose(self, name: str) -> None:
        """Silently delete a file."""
        self._publish_fault(LoseFile(self._host.endpoint, name), f"loses: {name}")
        self.is_edited = True
        self._store.delete(name)
        self._record_data_loss()

    def content(self, name: str) -> bytes:
        """Return the bytes of a file. Unlike `read`, this method ignores `fail_next`."""
        return b"".join(self._store.read(name, 0, self._store.size(name)))

    def put(self, name: str, data: bytes) -> None:
        """Write a file durably, as a user would; replace any file with this name."""
        self._host.network.publish(PutFile(self._host.endpoint, name, data))
        self.is_edited = True
        self._store.delete(name)
        self._store.append(name, data)
        self._store.fsync(name)

    def _record_data_loss(self) -> None:
        self.losses += 1
        self.on_loss()

    # --- file operations ---------------------------------------------------------------------

    def append(self, name: str, data: Buffer) -> int:
        """Write at the end of a file.

        Raises:
            OSError: ENOSPC beyond the capacity, or the error set with `fail_next`.
        """
        if self._failures:
            self._raise_injected_error("append")
        self._written += len(data)
        if self.capacity_bytes is not None and self._written > self.capacity_bytes:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return self._store.append(name, data)

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """Return a range of a file's bytes."""
        self._raise_injected_error("read")
        return self._store.read(name, position, size)

    def size(self, name: str) -> int:
        """Return the written size."""
        return self._store.size(name)

    def fsync(self, name: str) -> None:
        """Block for the fsync time, then make a file durable unless `forgets_fsync` is set."""
        low, high = self.fsync_s
        if high:
            loop = self._host.network.loop
            loop.spend_virtual_time(int((low + (high - low) * self._random.random()) * NS))
        self._raise_injected_error("fsync")
        if not self.forgets_fsync:
            self._store.fsync(name)

    def truncate(self, name: str, size: int) -> None:
        """Truncate a file to `size` bytes."""
        self._raise_injected_error("truncate")
        self._store.truncate(name, size)

    def rename(self, old: str, new: str) -> None:
        """Rename a file."""
        self._raise_injected_error("rename")
        self._store.rename(old, new)

    def delete(self, name: str) -> None:
        """Delete a file."""
        self._raise_injected_error("delete")
        self._store.delete(name)

    def delete_all(self, names: Sequence[str]) -> None:
        """Delete several files."""
        for name in names:
            self.delete(name)

    def list(self, prefix: str) -> builtins.list[str]:
        """Return the names that start with `prefix`."""
        return self._store.list(prefix)

    def _raise_injected_error(self, operation: str) -> None:
        code = self._failures.pop(operation, None)
        if code is not None:
            raise OSError(code, os.strerror(code))

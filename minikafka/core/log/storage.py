"""The storage interface for logs, and its implementation in memory.

A storage is a flat set of named files that only grow at their end. Written data survives a
crash of the process, durable data also a power loss; tests can drop the difference. Names look
like paths: `<topic>-<partition>/<file>`. Counterpart:
org.apache.kafka.common.record.FileRecords.
"""

import builtins
from array import array
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Protocol

from minikafka.core.base.errors import BrokerBug

__all__ = ["Buffer", "MemoryStorage", "Storage", "copy_bytes"]

type Buffer = bytes | bytearray | memoryview
_PART_BYTES = 4 << 20


class Storage(Protocol):
    """Named byte files. Positions and sizes are in bytes; a missing file has size 0."""

    def append(self, name: str, data: Buffer) -> int:
        """Append `data` to the file, created if missing; return the position where it starts."""
        ...

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """Return up to `size` bytes from `position` on, in pieces; fewer at the file's end."""
        ...

    def size(self, name: str) -> int:
        """Return the size of the file, whether durable or not."""
        ...

    def fsync(self, name: str) -> None:
        """Make the file and everything written to it durable."""
        ...

    def truncate(self, name: str, size: int) -> None:
        """Keep the first `size` bytes of the file; durable at once."""
        ...

    def rename(self, old: str, new: str) -> None:
        """Rename the file, replacing any file with the new name; durable at once."""
        ...

    def delete(self, name: str) -> None:
        """Delete the file if it exists; durable at once."""
        ...

    def delete_all(self, names: Sequence[str]) -> None:
        """Delete files of one directory, in this order. A power loss in the next second may bring the last ones back."""
        ...

    def list(self, prefix: str) -> builtins.list[str]:
        """Return the names of the files that start with `prefix`, sorted."""
        ...


def copy_bytes(storage: Storage, name: str, position: int, end: int, target: str) -> None:
    """Append a part of a file to another file, which is created if it is missing."""
    storage.append(target, b"")
    for start in range(position, end, _PART_BYTES):
        for piece in storage.read(name, start, min(_PART_BYTES, end - start)):
            storage.append(target, piece)


class _File:
    """Appended pieces in order. Invariant: `starts[i]` is the position of `pieces[i]`."""

    __slots__ = ("durable_size", "pieces", "size", "starts")

    def __init__(self) -> None:
        self.pieces: list[Buffer] = []
        self.starts = array("q")
        self.size = 0
        self.durable_size = -1  # -1: a power loss would remove the file itself

    def copy(self) -> _File:
        """Return a file with the same content, which shares the appended buffers."""
        other = _File()
        other.pieces = self.pieces.copy()
        other.starts = self.starts[:]
        other.size = self.size
        other.durable_size = self.durable_size
        return other

    def truncate(self, size: int) -> None:
        """Keep the first `size` bytes."""
        count = bisect_right(self.starts, size)
        del self.pieces[count:]
        del self.starts[count:]
        if count:
            kept = size - self.starts[-1]
            if kept:
                self.pieces[-1] = memoryview(self.pieces[-1])[:kept]
            else:
                del self.pieces[-1], self.starts[-1]
        self.size = size
        self.durable_size = min(self.durable_size, size)


class MemoryStorage:
    """A storage in memory. It does not copy appended buffers: do not change them afterwards.

    Attributes:
        size_bytes: the size of all files.
        piece_count: the number of appended buffers in all files; each batch of a log is one.
    """

    __slots__ = ("_directories", "_files", "piece_count", "size_bytes")

    def __init__(self) -> None:
        self._files: dict[str, _File] = {}
        # File names by directory: a broker with thousands of partitions lists one at a time.
        self._directories: dict[str, dict[str, None]] = {}
        self.size_bytes = self.piece_count = 0

    def copy_files(self, source: MemoryStorage) -> None:
        """Add all files of `source`. Later changes of one storage do not affect the other.

        The storages share the appended buffers, so the cost depends on their number, not their size.
        """
        for name, file in source._files.items():
            self._add_file(name, file.copy())

    def replace_directory(self, directory: str, source: MemoryStorage) -> None:
        """Replace the files of a directory, whose name ends with `/`, by those in `source`."""
        for name in self.list(directory):
            self.delete(name)
        for name in source.list(directory):
            self._add_file(name, source._files[name].copy())

    def clear(self) -> None:
        """Delete all files, and so free their memory even if the storage is still referenced."""
        self._files.clear()
        self._directories.clear()
        self.size_bytes = self.piece_count = 0

    def append(self, name: str, data: Buffer) -> int:
        """Keep a reference to `data`; see `Storage`."""
        file = self._files.get(name)
        if file is None:
            file = self._add_file(name, _File())
        position = file.size
        size = len(data)
        if size:
            file.pieces.append(data)
            file.starts.append(position)
            file.size = position + size
            self.size_bytes += size
            self.piece_count += 1
        return position

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """Return views of the appended buffers; see `Storage`."""
        file = self._files.get(name)
        if file is None or position >= file.size or size <= 0:
            return []
        end = min(position + size, file.size)
        pieces: list[memoryview] = []
        for index in range(bisect_right(file.starts, position) - 1, len(file.pieces)):
            start = file.starts[index]
            if start >= end:
                break
            piece = memoryview(file.pieces[index])
            pieces.append(piece[max(0, position - start) : end - start])
        return pieces

    def size(self, name: str) -> int:
        """Return the written size; see `Storage`."""
        file = self._files.get(name)
        return 0 if file is None else file.size

    def sizes_of_directories(self, piece_bytes: int) -> Counter[str]:
        """Return the size of each directory, with `piece_bytes` more for each buffer. Any thread may call this."""
        sizes = Counter[str]()
        for name, file in self._files.copy().items():
            sizes[_directory(name)] += file.size + len(file.pieces) * piece_bytes
        return sizes

    def durable_size(self, name: str) -> int:
        """Return how many bytes of the file would survive a power loss."""
        file = self._files.get(name)
        return 0 if file is None else max(file.durable_size, 0)

    def fsync(self, name: str) -> None:
        """Mark everything written to the file as durable; see `Storage`."""
        file = self._files.get(name)
        if file is None:
            raise BrokerBug(f"cannot fsync {name}: it does not exist")
        file.durable_size = file.size

    def truncate(self, name: str, size: int) -> None:
        """Drop everything after the first `size` bytes; see `Storage`."""
        file = self._files.get(name)
        if file is None or not 0 <= size <= file.size:
            raise BrokerBug(f"cannot truncate {name} to {size} bytes: it has {self.size(name)}")
        self._truncate_file(file, size)

    def rename(self, old: str, new: str) -> None:
        """Rename the file; see `Storage`."""
        file = self._files.get(old)
        if file is None:
            raise BrokerBug(f"cannot rename {old}: it does not exist")
        self.delete(old)
        self.delete(new)
        self._add_file(new, file)

    def delete(self, name: str) -> None:
        """Delete the file; see `Storage`."""
        file = self._files.pop(name, None)
        if file is not None:
            self.size_bytes -= file.size
            self.piece_count -= len(file.pieces)
            directory = _directory(name)
            names = self._directories[directory]
            del names[name]
            if not names:
                del self._directories[directory]

    def delete_all(self, names: Sequence[str]) -> None:
        """Delete the files; see `Storage`."""
        for name in names:
            self.delete(name)

    def list(self, prefix: str) -> builtins.list[str]:
        """Return sorted names; fast for a whole directory, a prefix that ends with `/`."""
        names = self._directories.get(prefix, {}) if prefix.endswith("/") else self._files
        return sorted(name for name in names if name.startswith(prefix))

    def lose_unflushed(self, surviving_byte_count: Callable[[int], int] = lambda lost: 0) -> None:
        """Simulate a power loss: drop all data and files that were never fsynced.

        Args:
            surviving_byte_count: takes the number of bytes of a file that are not durable, and
                returns how many of them survive anyway; called for each file, ordered by name.
        """
        for name, file in sorted(self._files.items()):
            durable = max(file.durable_size, 0)
            survives = durable + min(surviving_byte_count(file.size - durable), file.size - durable)
            if file.durable_size < 0 and not survives:
                self.delete(name)
            else:
                self._truncate_file(file, survives)
                file.durable_size = survives

    def _truncate_file(self, file: _File, size: int) -> None:
        self.size_bytes -= file.size - size
        self.piece_count -= len(file.pieces)
        file.truncate(size)
        self.piece_count += len(file.pieces)

    def _add_file(self, name: str, file: _File) -> _File:
        self._files[name] = file
        self.size_bytes += file.size
        self.piece_count += len(file.pieces)
        self._directories.setdefault(_directory(name), {})[name] = None
        return file


def _directory(name: str) -> str:
    return name[: name.rfind("/") + 1]

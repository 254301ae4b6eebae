"""FileStorage: the logs of a broker in a real directory.

`<topic>-<partition>/<file>` is a file of that name. After the death of the process, all appended
data is still there; after a power loss, all data that was fsynced, and every truncation, rename
and deletion. Sizes and names are cached, so only data needs a system call. All calls block, also
fsync: docs/maintainers/design/0013. Counterpart: org.apache.kafka.common.record.FileRecords.

Windows and macOS take `Orders-0` and `orders-0` for one directory, and Windows takes `aux.a-0` for a
device. Such a directory gets `+` before its name, which no topic has.
"""

from __future__ import annotations

import errno
import os
from collections import OrderedDict
from pathlib import Path

from minikafka.core.base.errors import BrokerBug
from minikafka.core.log.storage import Buffer
from minikafka.system import (
    descriptor_limit,
    fsync_directory,
    is_device_name,
    open_file,
    read_at,
)

DESCRIPTORS_MAX = 256
"""Number of files that are open at a time; beyond it, the least recently used one is closed.

A process with a low limit (`ulimit -n`) uses a quarter of it, and leaves the rest to connections.
"""

_PREFIX = "+"


class _File:
    """The cached facts about one file."""

    __slots__ = ("durable_size", "entry_durable", "size")

    def __init__(self, size: int, *, entry_durable: bool) -> None:
        self.size = size
        self.durable_size = -1  # for `lose_unflushed`; -1 before the first fsync
        self.entry_durable = entry_durable  # False: a power loss may remove the file


class FileStorage:
    """Named files below a directory; see `Storage`.

    Args:
        root: an existing directory. Its files become part of the storage, and no other process
            may write there.
        ignored: names of files in `root` that are not part of the storage.

    Raises:
        OSError: from any call, if the file system fails. A failed append leaves no data behind.
    """

    def __init__(self, root: Path, *, ignored: tuple[str, ...] = ()) -> None:
        self._root = root
        limit = descriptor_limit()
        self._descriptors_max = (
            DESCRIPTORS_MAX if limit is None else min(DESCRIPTORS_MAX, limit // 4 + 1)
        )
        self._files: dict[str, _File] = {}
        # Names by directory: a broker with thousands of partitions lists one at a time.
        self._directories: dict[str, dict[str, None]] = {}
        self._descriptors: OrderedDict[str, int] = OrderedDict()
        self._prefixes: dict[str, str] = {}  # by directory
        for path in sorted(root.rglob("*")):
            stored = name = path.relative_to(root).as_posix()
            if name not in ignored and path.is_file():
                if "/" in name and name.startswith(_PREFIX):
                    name = stored.lstrip(_PREFIX)
                    self._prefixes[_directory(name)] = stored.removesuffix(name)
                # The file's writer may have died before making it durable.
                self._add(name, file := _File(path.stat().st_size, entry_durable=False))
                file.durable_size = file.size

    def close(self) -> None:
        """Close all files without flushing them. Do not use the storage afterwards."""
        while self._descriptors:
            os.close(self._descriptors.popitem()[1])

    def append(self, name: str, data: Buffer) -> int:
        """Write `data`, usually with one system call; see `Storage`."""
        file = self._files.get(name)
        if file is None:
            file = self._create(name)
        position = file.size
        left = memoryview(data)
        descriptor = self._open(name)
        try:
            while left:
                left = left[os.write(descriptor, left) :]
        except OSError:
            os.ftruncate(descriptor, position)
            raise
        file.size = position + len(data)
        return position

    def read(self, name: str, position: int, size: int) -> list[memoryview]:
        """Return a copy of a part of the file; see `Storage`.

        It is shorter if another program has cut the file.
        """
        file = self._files.get(name)
        if file is None or position >= file.size or size <= 0:
            return []
        left = min(size, file.size - position)
        descriptor = self._open(name)
        pieces = []
        while left and (piece := read_at(descriptor, left, position)):
            pieces.append(memoryview(piece))
            position += len(piece)
            left -= len(piece)
        return pieces

    def size(self, name: str) -> int:
        """Return the size of the file; see `Storage`."""
        file = self._files.get(name)
        return 0 if file is None else file.size

    def fsync(self, name: str) -> None:
        """Flush the file, and the first time also its directory; see `Storage`."""
        file = self._files.get(name)
        if file is None:
            raise BrokerBug(f"fsync of {name}, which does not exist")
        os.fsync(self._open(name))
        file.durable_size = file.size
        if not file.entry_durable:
            self._fsync_entries(name)

    def truncate(self, name: str, size: int) -> None:
        """Truncate the file and flush it; see `Storage`."""
        file = self._files.get(name)
        if file is None or not 0 <= size <= file.size:
            raise BrokerBug(f"truncate of {name} to {size} of {self.size(name)} bytes")
        descriptor = self._open(name)
        os.ftruncate(descriptor, size)
        file.size = size
        self.fsync(name)

    def rename(self, old: str, new: str) -> None:
        """Rename the file, replace an existing one, flush both directories; see `Storage`."""
        file = self._files.get(old)
        if file is None:
            raise BrokerBug(f"rename of {old}, which does not exist")
        self._shut(old)
        self._shut(new)
        self._make_directory(new)
        os.replace(self._path(old), self._path(new))
        self._forget(old)
        self._forget(new)
        self._add(new, file)
        self._fsync_entries(new)
        if _directory(old) != _directory(new):
            self._left(_directory(old))

    def delete(self, name: str) -> None:
        """Delete the file, and the directory if it is empty then; see `Storage`."""
        if name in self._files:
            self._shut(name)
            self._path(name).unlink()
            self._forget(name)
            self._left(_directory(name))

    def list(self, prefix: str) -> list[str]:
        """Return the sorted names with a prefix; fast if the prefix is a directory ending in `/`."""
        names = self._directories.get(prefix, {}) if prefix.endswith("/") else self._files
        return sorted(name for name in names if name.startswith(prefix))

    def lose_unflushed(self) -> None:
        """Imitate a power loss: drop what was written through this storage and never fsynced."""
        for name, file in sorted(self._files.items()):
            if file.durable_size < 0:
                self.delete(name)
            elif file.durable_size < file.size:
                self.truncate(name, file.durable_size)

    # --- inside ---

    def _path(self, name: str) -> Path:
        return self._root / (self._prefixes.get(_directory(name), "") + name)

    def _create(self, name: str) -> _File:
        if name.startswith("/") or ".." in name.split("/"):
            raise BrokerBug(f"{name!r} cannot be the name of a log's file")
        self._make_directory(name)
        file = _File(0, entry_durable=False)
        self._add(name, file)
        return file

    def _make_directory(self, name: str) -> None:
        directory = _directory(name)
        if directory and directory not in self._directories:
            prefix = _PREFIX if is_device_name(directory[:-1]) else ""
            while self._is_taken(self._root / (prefix + directory)):
                prefix += _PREFIX
            if prefix:
                self._prefixes[directory] = prefix
            self._path(name).parent.mkdir(parents=True, exist_ok=True)

    def _is_taken(self, path: Path) -> bool:
        """Return True if the file system takes a new directory for one that has files."""
        lower = f"{path.name.lstrip(_PREFIX).lower()}/"
        return path.exists() and any(
            each.lower() == lower and path.samefile(self._path(each))
            for each in self._directories
        )

    def _open(self, name: str) -> int:
        """Return the file's descriptor; create the file if it does not exist."""
        descriptors = self._descriptors
        descriptor = descriptors.get(name)
        if descriptor is not None:
            descriptors.move_to_end(name)
            return descriptor
        if len(descriptors) >= self._descriptors_max:
            os.close(descriptors.popitem(last=False)[1])
        descriptor = descriptors[name] = open_file(self._path(name), os.O_APPEND)
        return descriptor

    def _shut(self, name: str) -> None:
        descriptor = self._descriptors.pop(name, None)
        if descriptor is not None:
            os.close(descriptor)

    def _fsync_entries(self, name: str) -> None:
        """Make the names of a directory's files durable, and those of the directories above."""
        for directory in self._path(name).parents[: name.count("/") + 1]:
            fsync_directory(directory)
        self._files[name].entry_durable = True

    def _left(self, directory: str) -> None:
        """Make a deletion durable; delete the directory, too, if it is empty."""
        path = self._path(directory)
        if directory and directory not in self._directories:
            self._prefixes.pop(directory, None)
            try:
                path.rmdir()
            except OSError as error:
                if error.errno not in (errno.ENOTEMPTY, errno.EEXIST):
                    raise
                return  # another program has put a file there, such as .DS_Store
            path = path.parent
        fsync_directory(path)

    def _add(self, name: str, file: _File) -> None:
        self._files[name] = file
        self._directories.setdefault(_directory(name), {})[name] = None

    def _forget(self, name: str) -> None:
        if self._files.pop(name, None) is not None:
            directory = _directory(name)
            names = self._directories[directory]
            del names[name]
            if not names:
                del self._directories[directory]


def _directory(name: str) -> str:
    return name[: name.rfind("/") + 1]

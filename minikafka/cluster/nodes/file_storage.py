"""FileStorage: the logs of a broker in a real directory.

`<topic>-<partition>/<file>` is a file of that name. After the death of the process, all appended
data is still there; after a power loss, all data that was fsynced, and every truncation, rename
and deletion. Sizes and names are cached, so only data needs a system call. All calls block, also
fsync: docs/maintainers/design/0013. Counterpart: org.apache.kafka.common.record.FileRecords.

The storage follows symbolic links, and never writes to a file that it has neither listed nor
created. A new directory that has only its first checkpoint becomes durable with the next fsync in
it, because a broker creates thousands of them at a time. For the same reason, the removal of a
whole directory becomes durable with the next periodic check.

Windows and macOS take `Orders-0` and `orders-0` for one directory, and Windows takes `aux.a-0` for a
device. Such a directory gets `+` before its name, which no topic has.
"""

import builtins
import errno
from collections.abc import Sequence

from minikafka.cluster.nodes.directory_scan import scan_file_sizes
from minikafka.cluster.nodes.open_files import OpenFiles
from minikafka.core.base.errors import BrokerBug
from minikafka.core.log.checkpoint import TEMPORARY_SUFFIX
from minikafka.core.log.damage.own_files import is_log_name
from minikafka.core.log.storage import Buffer, copy_bytes
from minikafka.system import fsync_directory, is_device_name, open_file, read_at
from minikafka.unpatched.files import Path, os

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
        self._checked_ns = 0  # the modification time of the root at the last `check_log_directories_exist`
        self._unflushed: set[str] = set()  # directories whose own names may not be durable
        self._has_unflushed_removal = False
        self._files: dict[str, _File] = {}
        # Names by directory: a broker with thousands of partitions lists one at a time.
        self._directories: dict[str, dict[str, None]] = {}
        self._prefixes: dict[str, str] = {}  # by directory
        for stored, size in sorted(scan_file_sizes(root)):
            name = stored
            if name not in ignored:
                if "/" in name and name.startswith(_PREFIX):
                    name = stored.lstrip(_PREFIX)
                    self._prefixes[_parent_directory(name)] = stored.removesuffix(name)
                # The file's writer may have died before making it durable.
                self._track_file(name, file := _File(size, entry_durable=False))
                file.durable_size = file.size
        self._unflushed.update(self._directories)
        self._descriptors = OpenFiles()

    def close(self) -> None:
        """Close all files without flushing them. Do not use the storage afterwards."""
        self._descriptors.close()

    def check_log_directories_exist(self) -> None:
        """Raise OSError if the directory of a log is gone: writes to its open files would succeed.

        Also close the files that exceed this storage's current share of descriptors, and make the work
        of `delete_all` durable.
        """
        if self._has_unflushed_removal:
            fsync_directory(self._root)
            self._has_unflushed_removal = False
        self._descriptors.close_least_recently_used()
        modified_ns = self._root.stat().st_mtime_ns
        if modified_ns != self._checked_ns:
            self._checked_ns = modified_ns
            present = {f"{name.lstrip(_PREFIX)}/" for name in os.listdir(self._root)}
            for directory in sorted(self._directories.keys() - present):
                if is_log_name(directory[:-1]) and not self._path(directory).exists():
                    raise OSError(errno.ENOENT, f"{directory[:-1]} was deleted or moved")

    def file_sizes(self) -> dict[str, int]:
        """Return the sizes of all files by their names."""
        return {name: file.size for name, file in self._files.items()}

    def append(self, name: str, data: Buffer) -> int:
        """Write `data`, usually with one system call; see `Storage`."""
        file = self._files.get(name)
        if file is None:
            file = self._create_file(name)
        position = file.size
        left = memoryview(data)
        descriptor = self._descriptor_for(name)
        try:
            while left:
                left = left[os.write(descriptor, left) :]
        except OSError:
            os.ftruncate(descriptor, position)
            raise
        file.size = position + len(data)
        return position

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """Return a copy of a part of the file; see `Storage`.

        It is shorter if another program has cut the file.
        """
        file = self._files.get(name)
        if file is None or position >= file.size or size <= 0:
            return []
        left = min(size, file.size - position)
        descriptor = self._descriptor_for(name)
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
        os.fsync(self._descriptor_for(name))
        file.durable_size = file.size
        if not file.entry_durable and not name.endswith(TEMPORARY_SUFFIX):  # a rename follows
            self._fsync_parent_directories(name)

    def truncate(self, name: str, size: int) -> None:
        """Truncate the file and flush it; see `Storage`."""
        file = self._files.get(name)
        if file is None or not 0 <= size <= file.size:
            raise BrokerBug(f"truncate of {name} to {size} of {self.size(name)} bytes")
        descriptor = self._descriptor_for(name)
        os.ftruncate(descriptor, size)
        file.size = size
        self.fsync(name)

    def rename(self, old: str, new: str) -> None:
        """Rename the file, replace an existing one, flush both directories; see `Storage`."""
        file = self._files.get(old)
        if file is None:
            raise BrokerBug(f"rename of {old}, which does not exist")
        self._descriptors.close_file(old)
        self._descriptors.close_file(new)
        self._make_directory(new)
        source = self._path(old)
        target = self._path(new)
        if new not in self._files and os.path.lexists(target):
            raise _unexpected_file_error(new)
        is_move = _parent_directory(old) != _parent_directory(new)
        if is_move and any(map(os.path.islink, (source, source.parent, target.parent.parent))):
            self._move_by_copy(old, new)  # a link may lead to another file system
            return
        os.replace(source, target)
        self._untrack_file(old)
        self._untrack_file(new)
        self._track_file(new, file)
        if is_move or len(self._directories[_parent_directory(new)]) > 1:
            self._fsync_parent_directories(new)
        else:
            fsync_directory(target.parent)
        if is_move:
            self._make_deletion_durable(_parent_directory(old))

    def _move_by_copy(self, old: str, new: str) -> None:
        self.delete(new)
        copy_bytes(self, old, 0, self.size(old), new)
        self.fsync(new)
        self.delete(old)

    def delete(self, name: str) -> None:
        """Delete the file, and the directory if it is empty then; see `Storage`."""
        if name in self._files:
            self._unlink(name)
            self._make_deletion_durable(_parent_directory(name))

    def delete_all(self, names: Sequence[str]) -> None:
        """Delete the files, and flush nothing now if that removes a directory of the root; see `Storage`."""
        existing = [name for name in names if name in self._files]
        for name in existing:
            self._unlink(name)
        if existing:
            changed = self._remove_if_empty(_parent_directory(existing[0]))
            if changed == self._root:
                self._has_unflushed_removal = True
            else:
                fsync_directory(changed)

    def list(self, prefix: str) -> builtins.list[str]:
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
        return self._root / (self._prefixes.get(_parent_directory(name), "") + name)

    def _create_file(self, name: str) -> _File:
        if name.startswith("/") or ".." in name.split("/"):
            raise BrokerBug(f"{name!r} cannot be the name of a log's file")
        self._make_directory(name)
        try:
            descriptor = open_file(self._path(name), os.O_APPEND | os.O_CREAT | os.O_EXCL)
        except FileExistsError:
            raise _unexpected_file_error(name) from None
        self._descriptors.add(name, descriptor)
        file = _File(0, entry_durable=False)
        self._track_file(name, file)
        return file

    def _make_directory(self, name: str) -> None:
        directory = _parent_directory(name)
        if directory and directory not in self._directories:
            prefix = _PREFIX if is_device_name(directory[:-1]) else ""
            while self._collides_by_case(self._root / (prefix + directory)):
                prefix += _PREFIX
            if prefix:
                self._prefixes[directory] = prefix
            # The root is left out, so that a deleted data directory does not return half empty.
            for path in reversed(self._path(name).parents[: name.count("/")]):
                path.mkdir(exist_ok=True)
            self._unflushed.add(directory)

    def _collides_by_case(self, path: Path) -> bool:
        """Return True if a case-insensitive file system maps `path` to a directory in use."""
        lower = f"{path.name.lstrip(_PREFIX).lower()}/"
        return path.exists() and any(
            directory.lower() == lower and path.samefile(self._path(directory)) for directory in self._directories
        )

    def _descriptor_for(self, name: str) -> int:
        """Return the descriptor of an existing file."""
        descriptor = self._descriptors.get(name)
        if descriptor is None:
            # A start opens thousands of files, and a `Path` costs more than the system call.
            prefix = self._prefixes.get(_parent_directory(name), "")
            descriptor = open_file(f"{self._root}/{prefix}{name}", os.O_APPEND)
            self._descriptors.add(name, descriptor)
        return descriptor

    def _fsync_parent_directories(self, name: str) -> None:
        """Make the names of a directory's files durable, and those of the directories above."""
        directory, *above = self._path(name).parents[: name.count("/") + 1]
        fsync_directory(directory)
        if _parent_directory(name) in self._unflushed:
            for path in above:
                fsync_directory(path)
            # The flush of the root has covered all directories directly below it.
            self._unflushed = {other for other in self._unflushed if other.count("/") > 1}
            self._unflushed.discard(_parent_directory(name))
        self._files[name].entry_durable = True

    def _make_deletion_durable(self, directory: str) -> None:
        """Make a deletion durable; delete the directory, too, if it is empty."""
        fsync_directory(self._remove_if_empty(directory))

    def _remove_if_empty(self, directory: str) -> Path:
        """Remove a directory that has no files any more, and return the directory whose names have changed."""
        path = self._path(directory)
        if directory and directory not in self._directories and not path.is_symlink():
            self._prefixes.pop(directory, None)
            self._unflushed.discard(directory)
            try:
                path.rmdir()
            except OSError as error:
                if error.errno not in (errno.ENOTEMPTY, errno.EEXIST):
                    raise
                return path  # another program has put a file there, such as .DS_Store
            return path.parent
        return path

    def _unlink(self, name: str) -> None:
        self._descriptors.close_file(name)
        self._path(name).unlink()
        self._untrack_file(name)

    def _track_file(self, name: str, file: _File) -> None:
        self._files[name] = file
        self._directories.setdefault(_parent_directory(name), {})[name] = None

    def _untrack_file(self, name: str) -> None:
        if self._files.pop(name, None) is not None:
            directory = _parent_directory(name)
            names = self._directories[directory]
            del names[name]
            if not names:
                del self._directories[directory]


def _unexpected_file_error(name: str) -> OSError:
    return OSError(errno.EEXIST, f"{name} has appeared since the broker read the directory")


def _parent_directory(name: str) -> str:
    return name[: name.rfind("/") + 1]

"""Files, their owners and their locks."""

# ruff: noqa: RET505 - the type checker skips the branch of another system only after `else`

import errno
import sys
from contextlib import suppress
from functools import cache
from typing import Any

lazy import psutil

from minikafka.system.identity import IS_WINDOWS
from minikafka.unpatched.files import Path, os, remove_tree
from minikafka.unpatched.modules import new_instance_of_c_module

_DEVICES = frozenset(("con", "prn", "aux", "nul", *(f"{port}{n}" for port in ("com", "lpt") for n in range(10))))
_HELD = ".held"
_SETTINGS_BYTES_MAX = 1 << 20


def read_limited(path: Path, bytes_max: int = _SETTINGS_BYTES_MAX) -> bytes:
    """Return the content of a file that a user has named, which can be endless, like /dev/zero.

    Raises:
        OSError: the file cannot be read, or has more than `bytes_max` bytes.
    """
    with path.open("rb") as file:
        data = file.read(bytes_max + 1)
    if len(data) > bytes_max:
        raise OSError(errno.EFBIG, f"it has more than {bytes_max >> 20} MiB")
    return data


def descriptor_limit() -> int | None:
    """Return the number of files and sockets that this process may open; None for no limit."""
    if sys.platform != "win32":
        import resource

        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        if limit != resource.RLIM_INFINITY:
            return limit
    return None


def raise_descriptor_limit(wanted_limit: int) -> None:
    """Raise the soft limit of open files and sockets, as far as the hard limit allows."""
    if sys.platform != "win32":
        import resource

        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        soft = wanted_limit if hard == resource.RLIM_INFINITY else min(wanted_limit, hard)
        with suppress(OSError, ValueError):  # macOS has a further limit
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def expand_home(path: str | os.PathLike[str]) -> str:
    """Replace a leading `~` with the home directory, unless the path exists as it is written.

    Releases up to 0.4.0 stored data in a folder named `~`, and that data must still open.
    """
    return os.fspath(path) if os.path.exists(path) else os.path.expanduser(path)


def user_state_folder() -> str | None:
    """Return the folder in which programs keep the state of this user; None if the user has no home."""
    named = os.environ.get("LOCALAPPDATA" if IS_WINDOWS else "XDG_STATE_HOME", "")
    folder = named if os.path.isabs(named) else os.path.expanduser("~/.local/state")
    return None if folder.startswith("~") else folder


def user_temporary_folder(name: str) -> Path:
    """Return a path among the temporary files that is the same in all processes of this user."""
    import tempfile  # pyfakefs loads copies of these two for each test
    from pathlib import Path

    if sys.platform != "win32":
        name += f"-{os.geteuid()}"
    return Path(tempfile.gettempdir(), name)


def is_private_to_user(folder: Path) -> bool:
    """Return True if a folder exists, and only this user can read or change it.

    On Windows, the folders in a user's profile are private.
    """
    if sys.platform != "win32":
        with suppress(OSError):
            status = folder.stat()
            return status.st_uid == os.geteuid() and not status.st_mode & 0o077
    return os.path.isdir(folder)


def is_owned_by_user(path: Path) -> bool:
    """Return True if a file, and the link to it if there is one, belongs to this user.

    Python cannot read the owner on Windows. There, a file counts as another user's if it is in
    another profile or in the root of a drive.
    """
    if sys.platform != "win32":
        statuses = (path.lstat(), path.stat()) if path.exists() else (path.lstat(),)
        is_owned = all(status.st_uid == os.geteuid() for status in statuses)
    else:
        home = path.home()
        is_owned = path.is_relative_to(home) or not (path.is_relative_to(home.parent) or len(path.parents) == 1)
    return is_owned


def open_file(path: Path | str, flags: int = os.O_CREAT) -> int:
    """Open a file to read and to write. Windows would translate line ends by default."""
    return os.open(path, os.O_RDWR | getattr(os, "O_BINARY", 0) | flags, 0o644)


if sys.platform == "win32":

    def read_at(descriptor: int, size: int, position: int, /) -> bytes:
        """Return at most `size` bytes from a position of a file."""
        os.lseek(descriptor, position, os.SEEK_SET)
        return os.read(descriptor, size)

else:
    read_at = os.pread


def fsync_directory(path: Path) -> None:
    """Make the names in a directory durable. Windows cannot open a directory for this."""
    if IS_WINDOWS:
        return
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def is_device_name(name: str) -> bool:
    """Return True if the system takes the name of a file for a device, as in `aux.orders-0`."""
    return IS_WINDOWS and name.partition(".")[0].lower() in _DEVICES


@cache
def _real_fcntl() -> Any:
    """Return the module `fcntl`, also while pyfakefs provides one that locks nothing."""
    return new_instance_of_c_module("fcntl")


def open_locked(path: Path) -> int | None:
    """Lock a file until `close_locked` or the end of the process; None if it is locked already."""
    descriptor = open_file(path)
    try:
        if sys.platform == "win32":
            import msvcrt

            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        else:
            fcntl = _real_fcntl()
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        os.close(descriptor)
        if isinstance(error, PermissionError if IS_WINDOWS else BlockingIOError):
            return None
        raise
    return descriptor


def close_locked(descriptor: int) -> None:
    """Unlock and close a file. A forked child may have the descriptor, and would keep the lock."""
    if sys.platform == "win32":
        import msvcrt

        msvcrt.locking(descriptor, msvcrt.LK_UNLCK, 1)
    else:
        fcntl = _real_fcntl()
        fcntl.flock(descriptor, fcntl.LOCK_UN)
    os.close(descriptor)


def acquire_shared_folder_lock(folder: Path) -> int | None:
    """Keep a folder that processes share until `release_shared_folder_lock`; None if it is gone.

    Raises:
        PermissionError: it belongs to another user.
    """
    try:
        if sys.platform == "win32":
            return open_file(folder / _HELD)  # each user has a folder for temporary files
        else:
            fcntl = _real_fcntl()
            descriptor = os.open(folder, os.O_RDONLY)
            if os.fstat(descriptor).st_uid != os.getuid():
                os.close(descriptor)
                raise PermissionError(errno.EACCES, "it belongs to another user", folder)
            fcntl.flock(descriptor, fcntl.LOCK_SH)
            if _is_same_file(descriptor, folder):
                return descriptor
            os.close(descriptor)
            return None
    except FileNotFoundError:
        return None


def release_shared_folder_lock(descriptor: int, folder: Path) -> None:
    """End `acquire_shared_folder_lock`; remove the folder if no other process holds it."""
    if sys.platform == "win32":
        os.close(descriptor)
        with suppress(OSError):  # both calls fail while another process has the file open
            (folder / _HELD).unlink()
            remove_tree(folder.rename(f"{folder}-{os.getpid()}"), ignore_errors=True)
    else:
        fcntl = _real_fcntl()
        fcntl.flock(descriptor, fcntl.LOCK_UN)
        with suppress(BlockingIOError):
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if _is_same_file(descriptor, folder):
                remove_tree(folder, ignore_errors=True)
        os.close(descriptor)


def _is_same_file(descriptor: int, path: Path) -> bool:
    with suppress(FileNotFoundError):
        return os.path.samestat(os.fstat(descriptor), path.stat())
    return False


def has_rebooted_since_change(path: Path) -> bool:
    """Return True if the system has started after a file was last written."""
    return float(psutil.boot_time()) > path.stat().st_mtime

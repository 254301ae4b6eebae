"""Lists the files of a data directory, also those behind symbolic links."""

import errno
from collections.abc import Iterator

from minikafka.core.log.damage.own_files import is_log_name, is_partition_log_file
from minikafka.unpatched.files import Path, os

_DEPTH_MAX = 2
"""The deepest files of a broker are in `set-aside/<partition>/`. The limit also ends a loop."""


def scan_file_sizes(root: Path) -> Iterator[tuple[str, int]]:
    """Yield the name and the size of each file below a directory.

    Raises:
        OSError: a log cannot be read, or its link leads nowhere or to another log.
    """
    return _scan_file_sizes_recursively(str(root), "", set())


def _scan_file_sizes_recursively(path: str, prefix: str, seen_link_targets: set[Path]) -> Iterator[tuple[str, int]]:
    with os.scandir(path) as listing:
        entries = list(listing)
    for entry in entries:
        name = prefix + entry.name
        if entry.is_symlink() and _is_log_directory_or_file(name):
            _refuse_broken_or_shared_symlink(Path(entry.path), name, seen_link_targets)
        try:
            if entry.is_file():
                yield name, entry.stat().st_size
            elif entry.is_dir() and prefix.count("/") < _DEPTH_MAX:
                yield from _scan_file_sizes_recursively(entry.path, f"{name}/", seen_link_targets)
        except OSError:
            if _is_log_directory_or_file(name):  # others, such as lost+found, need not be readable
                raise


def _is_log_directory_or_file(name: str) -> bool:
    return is_log_name(name.lstrip("+")) or is_partition_log_file(name.lstrip("+"))


def _refuse_broken_or_shared_symlink(link: Path, name: str, seen_link_targets: set[Path]) -> None:
    """Refuse a link to a disk that is not mounted, and one that gives a log two writers."""
    target = Path(os.path.realpath(link))
    if not target.exists():
        message = f"{name} is a link to {target}, which is missing: restore it, or remove the link"
        raise OSError(errno.ENOENT, message)
    log = target if target.is_dir() else target.parent
    if target in seen_link_targets or (is_log_name(log.name) and (log.parent / "meta.properties").exists()):
        message = f"{name} is a link to {target}, which another replica uses: remove the link"
        raise OSError(errno.EEXIST, message)
    seen_link_targets.add(target)

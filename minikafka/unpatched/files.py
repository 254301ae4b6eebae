"""The real file system, also while pyfakefs fakes it.

OpenSSL and librdkafka read certificates in C, and a data folder outlasts the test, so the files of
the brokers must be real. pyfakefs replaces the modules `os`, `io` and `pathlib` wherever it finds
them among the globals of a module. It does not recognize the objects below. The package imports this
module at once, before a test can fake anything.
"""

import io as _io
import os as _os
import pathlib
from contextlib import suppress
from types import FunctionType, ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any  # noqa: TID251 - mypy sees the originals

from minikafka.unpatched.functions import with_globals

__all__ = ["Path", "make_private_directory", "os", "remove_tree"]


class _Disguised:
    """An object that has the attributes of a module, and is not a module."""


def _disguise_module(module: ModuleType) -> Any:
    """Return an object that shares the namespace of a module, and that pyfakefs leaves alone."""
    disguised = _Disguised()
    disguised.__dict__ = vars(module)
    return disguised


if TYPE_CHECKING:
    import os
    from pathlib import Path
else:
    os = _disguise_module(_os)
    _REAL_MODULES = {"os": os, "io": SimpleNamespace(**vars(_io))}

    class Path(type(pathlib.Path())):
        """A `pathlib.Path` whose methods use the real file system."""

        __slots__ = ()

    for _name, _method in vars(pathlib.Path).items():
        if isinstance(_method, FunctionType) and not _name.startswith("__"):
            setattr(Path, _name, with_globals(_method, **_REAL_MODULES))


_urandom = os.urandom


def make_private_directory(parent: str, prefix: str) -> Path:
    """Create a directory with a new name that only this user can read, as `tempfile.mkdtemp` does."""
    path = Path(parent, prefix + _urandom(8).hex()).absolute()
    path.mkdir(mode=0o700)
    return path


def remove_tree(folder: os.PathLike[str] | str, *, ignore_errors: bool = False) -> None:
    """Remove a directory and its contents without following links, as `shutil.rmtree` does."""
    ignored = (OSError,) if ignore_errors else ()
    with suppress(*ignored):
        with os.scandir(folder) as listing:
            entries = list(listing)
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                remove_tree(entry.path, ignore_errors=ignore_errors)
            else:
                with suppress(*ignored):
                    os.unlink(entry.path)
        os.rmdir(folder)

"""Imports an application again, so that a new process of it starts with empty memory."""

import sys
import sysconfig
import traceback
from collections.abc import Collection
from functools import cache
from importlib import import_module
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from types import ModuleType

from minikafka.sim.applications.dead_tasks import describe_exception
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, Unsupported

_KEPT = ("minikafka", "aiokafka", "__main__")
"""The check itself uses these packages, or has patched them."""
_REGISTRIES = ("prometheus_client",)
"""Libraries that refuse a second registration, which an application may also make long after its import."""
_INSTALLED = {"site-packages", "dist-packages"}
_STANDARD_LIBRARY = Path(sysconfig.get_path("stdlib"))


def reimport_module(name: str) -> ModuleType:
    """Import a module again, with the rest of its package and all packages that are not installed libraries.

    If the import raises inside a pure-Python library, that library probably remembers the first
    import, so it is imported again too.

    Raises:
        Unsupported: the module cannot be imported a second time.
    """
    own = _package_of(name)
    packages = {own, *_REGISTRIES, *_project_packages(own)}
    while True:
        for loaded in list(sys.modules):
            if _package_of(loaded) in packages and _package_of(loaded) not in _KEPT:
                del sys.modules[loaded]
        try:
            return import_module(name)
        except (Exception, SystemExit) as error:
            libraries = _pure_libraries_in_traceback(error)
            if libraries <= packages:
                raise Unsupported(
                    f"a simulation cannot restart {name} with empty memory, because a second import "
                    f"raises {describe_exception(error)}; {RUN_AS_PROGRAM}"
                ) from error
            packages |= libraries


def _package_of(module: str) -> str:
    return module.partition(".")[0]


def _project_packages(own: str) -> list[str]:
    """Return the loaded top-level packages and modules that belong neither to Python nor to a library."""
    homes = _folders_with(own)
    return [
        name
        for name in list(sys.modules)
        if "." not in name and any(_is_of_project(name, folder, homes) for folder in _folders_with(name))
    ]


def _folders_with(package: str) -> list[Path]:
    """Return the folders from which a top-level package was imported. One without `__init__.py` can have several."""
    attributes = getattr(sys.modules.get(package), "__dict__", {})
    paths = attributes.get("__path__") or [attributes.get("__file__")]
    return [Path(path).parent for path in paths if path]


def _is_of_project(package: str, folder: Path, homes: Collection[Path]) -> bool:
    if not _INSTALLED.isdisjoint(folder.parts):
        return False
    return folder in homes or not (package in sys.stdlib_module_names or _holds_libraries(folder))


@cache
def _holds_libraries(folder: Path) -> bool:
    """Return True for Python's own folders, and for one that `pip install --target` has filled."""
    return folder.is_relative_to(_STANDARD_LIBRARY) or any(folder.glob("*.dist-info"))


def _pure_libraries_in_traceback(error: BaseException) -> set[str]:
    """Return the packages that an exception has passed through, except those that cannot be loaded twice."""
    frames = traceback.walk_tb(error.__traceback__)
    packages = {_package_of(frame.f_globals.get("__name__", "")) for frame, _ in frames}
    compiled = {
        _package_of(name)
        for name, module in list(sys.modules.items())
        if str(getattr(module, "__dict__", {}).get("__file__")).endswith(tuple(EXTENSION_SUFFIXES))
    }
    return packages.difference(compiled, sys.stdlib_module_names, _KEPT)

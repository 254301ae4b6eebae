"""Lets a cluster that runs for days outlive an upgrade or a removal of its package.

Handlers and message schemas are imported when a client first needs them. By then, their files may
be gone or belong to another release. Importing them all would take seconds, so the process keeps
their source code in memory instead.
"""

import hashlib
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from typing import Any, override

lazy from minikafka.http.app import web_console_files_by_path

_LIBRARIES = ("cramjam", "xxhash")
"""Those that brokers import on use. They have compiled modules, so they cannot be kept as text."""
_REGISTRY_LIBRARIES = ("proto_schema_parser", "google.protobuf.json_format", "jsonschema")


def installation_fingerprint() -> str:
    """Return a hash of minikafka's code. Two revisions from git can have the same version."""
    digest = hashlib.sha256()
    for _, path in _module_files("minikafka"):
        digest.update(Path(path).read_bytes())
    return digest.hexdigest()


@cache
def keep_code_in_memory(*, has_console: bool, has_registry: bool) -> None:
    """Make the later imports of a cluster independent of the installed files."""
    if has_console:
        web_console_files_by_path()
    for name in (*_LIBRARIES, *(_REGISTRY_LIBRARIES if has_registry else ())):
        with suppress(ImportError):  # an extra is not installed
            import_module(name)
    sys.meta_path.insert(0, _KeptModules("minikafka", "kio"))


def _module_files(package: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the path of each source file of a package, in a fixed order."""
    root = import_module(package).__path__[0]
    for folder, _, files in sorted(os.walk(root)):
        parent = package + folder.removeprefix(root).replace(os.sep, ".")
        for file in sorted(files):
            stem, suffix = os.path.splitext(file)
            if suffix == ".py" and stem.isidentifier():
                yield f"{parent}.{stem}".removesuffix(".__init__"), os.path.join(folder, file)


class _KeptSource(SourceFileLoader):
    """A source file as it was. Python still uses cached bytecode if that matches this file."""

    def __init__(self, name: str, path: str) -> None:
        super().__init__(name, path)
        self._stats = super().path_stats(path)
        self._source = super().get_data(path)

    @override
    def path_stats(self, path: str) -> Mapping[str, Any]:
        return self._stats

    @override
    def get_data(self, path: str) -> bytes:
        return self._source if path == self.path else super().get_data(path)

    @override
    def set_data(self, path: str, data: Any, *, _mode: int = 0o666) -> None:
        # Caching bytecode must not bring back the folders of a removed package.
        if os.path.exists(self.path):
            super().set_data(path, data, _mode=_mode)


class _KeptModules:
    """Finds the modules of some packages that have not been imported yet."""

    def __init__(self, *packages: str) -> None:
        self._loaders = {
            name: _KeptSource(name, path)
            for package in packages
            for name, path in _module_files(package)
            if name not in sys.modules
        }

    def find_spec(self, name: str, path: object, target: object = None) -> ModuleSpec | None:
        loader = self._loaders.get(name)
        if loader is None:
            return None
        return spec_from_file_location(name, loader.path, loader=loader)  # type: ignore[arg-type]  # the stubs still ask for load_module

"""Keeps the brokers' modules when a test restores `sys.modules`.

The brokers import most of their modules on first use. pyfakefs and `mock.patch.dict(sys.modules)`
forget the modules that were imported meanwhile, and a second copy of a module would have its own
classes and tables. So the next import gets the first copy again, and so does a broker that starts.

The package installs one finder when it is imported, and later changes `sys.meta_path` only while a simulation
runs: a tool that has put its finder first for one test removes the first entry afterwards.
"""

import sys
from _thread import _local
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib.machinery import BuiltinImporter, ExtensionFileLoader, ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import module_from_spec
from types import LazyImportType, ModuleType
from typing import Any

_BROKER_PARTS = ("broker", "cluster", "core", "faults", "schema_registry", "system", "unpatched")
"""The other parts use the file system as the test sees it, so pyfakefs must be able to reload them."""

_this_thread = _local()


def hide_lazy_names(namespace: dict[str, Any], listed: Sequence[str] | None = None) -> None:
    """Leave a module's unresolved lazy imports out of its `dir` once freezegun is loaded.

    freezegun reads each listed name of each module, which would import the whole package.

    Args:
        namespace: the globals of the module.
        listed: the names for `dir`; the default is all of them.
    """

    def list_names() -> list[str]:
        is_scanned = "freezegun" in sys.modules
        values = namespace.copy()
        return [name for name in listed or values if not (is_scanned and type(values[name]) is LazyImportType)]

    namespace["__dir__"] = list_names


class _ModuleKeeper:
    """Finds the modules of this package, and keeps those of the brokers and of their libraries."""

    def __init__(self) -> None:
        self._prefixes: tuple[str, ...] = ()
        self._kept: dict[str, ModuleType] = {"minikafka": sys.modules["minikafka"]}

    def keep(self, *packages: str) -> None:
        """Keep the modules of these packages: those that are loaded, and those that follow."""
        prefixes = tuple(f"{package}." for package in packages if f"{package}." not in self._prefixes)
        if prefixes:
            self._prefixes += prefixes
            loaded = sys.modules.copy().items()
            self._kept.update((name, module) for name, module in loaded if f"{name}.".startswith(prefixes))

    def restore(self) -> None:
        """Put the forgotten modules back, because msgspec looks there for the names in a class's annotations."""
        for name, module in self._kept.copy().items():
            sys.modules.setdefault(name, module)

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Return the spec of a module of this package or of a kept one; None for any other module."""
        if name == getattr(_this_thread, "refused_module", None):
            raise ModuleNotFoundError(name)
        if name in self._kept and target is None:
            return ModuleSpec(name, self, loader_state=self._kept[name].__spec__)  # type: ignore[arg-type]
        is_kept = f"{name}.".startswith(self._prefixes)
        spec = PathFinder.find_spec(name, path) if is_kept or name.startswith("minikafka.") else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader | ExtensionFileLoader):
            execute = spec.loader.exec_module

            def execute_and_keep(module: ModuleType) -> None:
                if name.startswith("minikafka."):
                    hide_lazy_names(vars(module))
                execute(module)
                if is_kept:
                    self._kept[name] = module

            vars(spec.loader)["exec_module"] = execute_and_keep
        return spec

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Return the first copy of a module."""
        return self._kept[spec.name]

    def exec_module(self, module: ModuleType) -> None:
        """Give a kept module its own spec back, which the import has replaced."""
        assert module.__spec__ is not None
        module.__spec__ = module.__spec__.loader_state


_KEEPER = _ModuleKeeper()
_KEEPER.keep(*(f"minikafka.{part}" for part in _BROKER_PARTS))

keep_modules = _KEEPER.keep
restore_modules = _KEEPER.restore


def install_module_keeper(*, first: bool = False) -> None:
    """Put the finder before Python's own finder of files, or before all finders."""
    if _KEEPER in sys.meta_path:
        sys.meta_path.remove(_KEEPER)
    sys.meta_path.insert(0 if first or PathFinder not in sys.meta_path else sys.meta_path.index(PathFinder), _KEEPER)
    for name, module in sys.modules.copy().items():  # another finder has loaded these
        if name.startswith("minikafka.") and "__dir__" not in vars(module):
            hide_lazy_names(vars(module))


def new_instance_of_c_module(name: str) -> Any:
    """Return another instance of a module of the standard library, whose functions no test has replaced."""
    spec = BuiltinImporter.find_spec(name) or PathFinder.find_spec(name)
    assert spec is not None and spec.loader is not None
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@contextmanager
def refuse_import_in_this_thread(name: str) -> Iterator[None]:
    """Make a module that is not loaded yet look missing to the code in the block."""
    _this_thread.refused_module = name
    try:
        yield
    finally:
        _this_thread.refused_module = None

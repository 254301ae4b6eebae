"""Lets an adapter patch a module that is first imported during the run."""

import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

lazy from minikafka.sim.engine.plugs import Patches


def adapt_module_once_loaded(name: str, adapt: Callable[[ModuleType], None], patches: Patches) -> None:
    """Call `adapt` with a module: now if it is loaded, and after each import of it until the run ends."""
    if (module := sys.modules.get(name)) is not None:
        adapt(module)
    watch = _ImportWatch(name, adapt, patches)
    finders = sys.meta_path
    # Use another list, because removing an entry would make an import in another thread skip a finder.
    sys.meta_path = [watch, *finders]

    def remove_watch() -> None:
        finders[:] = [finder for finder in sys.meta_path if finder is not watch]
        sys.meta_path = finders

    patches.add_undo_callback(remove_watch)


class _ImportWatch:
    """A finder and loader of one module. It leaves the work to the usual ones, such as pytest's."""

    def __init__(self, name: str, adapt: Callable[[ModuleType], None], patches: Patches) -> None:
        self._name = name
        self._adapt = adapt
        self._patches = patches
        self._loader: Any = None

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name != self._name:
            return None
        others = (finder for finder in sys.meta_path if finder is not self and hasattr(finder, "find_spec"))
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in others)), None)
        if spec is not None:
            self._loader = spec.loader
            spec.loader = self  # type: ignore[assignment]  # until `exec_module`
        return spec

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        module: ModuleType | None = self._loader.create_module(spec)
        return module

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        if not self._patches.over:  # the import of another thread can outlast the run
            self._adapt(module)

"""Plugs: patches that make a run depend only on its seed.

Clocks of client code return virtual time, and random sources return draws from the seed.
Threads, real sockets, processes and blocking sleeps raise `Leak`. Clocks and random sources
also raise `Leak` if a package in `forbidden` uses them, because such a package must get time
and random numbers as arguments. The error names the line.

A replacement is visible in the whole process, so each one calls the original in all other threads.
"""

import contextlib
import gc
import sys
from _thread import RLock, get_ident
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import takewhile
from types import FrameType, LazyImportType
from typing import Any

from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, Leak
from minikafka.system import register_after_fork_in_child
lazy from minikafka.sim.engine.loop import SimLoop

Patcher = Callable[["SimLoop", "Patches"], None]
"""A function that patches one source of nondeterminism for one run."""

# A `Leak` skips frames of these modules, and names the line that called them.
_PASSED_THROUGH = (
    "anyio.", "asyncio", "concurrent", "contextlib", "datetime", "logging", "minikafka.sim.engine", "multiprocessing",
    "queue.", "random", "secrets", "selectors", "socket", "subprocess", "tempfile", "threading", "time", "uuid",
)  # fmt: skip


class Patches:
    """Attributes that are replaced during one run, and restored afterwards.

    Args:
        forbidden: packages that may not use clocks or random sources directly.

    Attributes:
        allowed: cache of module names that are not in `forbidden`.
        thread: the identifier of the run's thread.
        was_collecting: automatic garbage collection was enabled before the run.
        over: the run has ended.
    """

    def __init__(self, loop: SimLoop, forbidden: Sequence[str]) -> None:
        self._loop = loop
        self._forbidden = tuple(f"{name}." for name in forbidden)
        self.allowed: set[str] = set()
        self.thread = get_ident()
        self._starts: list[Callable[[], None]] = []
        self._undo: list[Callable[[], None]] = []
        self._everywhere: dict[int, tuple[Any, Any, Sequence[str]]] = {}
        self._replaced: dict[int, tuple[Any, Any]] = {}
        self._modules = LoadedModules()
        self.was_collecting = gc.isenabled()
        self.over = False
        self._sites: list[_Site] = []

    def patch_attribute(self, owner: Any, name: str, value: Any) -> None:
        """Replace an attribute if it exists."""
        if hasattr(owner, name):
            old = getattr(owner, name)
            stored = vars(owner).get(name, old) if isinstance(owner, type) else old  # a class method stays one
            self._undo.append(lambda: setattr(owner, name, stored))
            if callable(value):
                # A module with two names is patched twice; the first old value is the real one.
                self._replaced.setdefault(id(value), (value, old))
            setattr(owner, name, value)

    def patch_function_in_run(self, owner: Any, name: str, replacement: Callable[..., Any]) -> None:
        """Replace a function or method for the run's thread, if it exists."""
        if hasattr(owner, name):
            self.patch_attribute(owner, name, self.choose_by_thread(replacement, getattr(owner, name)))

    def choose_by_thread(self, in_run: Callable[..., Any], elsewhere: Callable[..., Any]) -> Callable[..., Any]:
        """Return a function that calls `in_run` in the run's thread, and `elsewhere` in all others."""

        def call(*args: Any, **kwargs: Any) -> Any:
            return (in_run if get_ident() == self.thread else elsewhere)(*args, **kwargs)

        return call

    def is_in_run(self) -> bool:
        """Return True in the run's thread, until the run has ended."""
        return get_ident() == self.thread and not self.over

    def add_start_callback(self, action: Callable[[], None]) -> None:
        """Call `action` when all replacements have been made."""
        self._starts.append(action)

    def add_undo_callback(self, action: Callable[[], None]) -> None:
        """Call `action` after the run."""
        self._undo.append(action)

    def queue_replacements_in_all_modules(
        self, replacements: dict[Any, Any], *, except_modules: Sequence[str] = ()
    ) -> None:
        """Replace objects in every module that refers to them, under any name."""
        for old, new in replacements.items():
            self._everywhere[id(old)] = (old, new, except_modules)

    def apply_queued_replacements(self) -> None:
        """Make the queued replacements in one pass over all modules."""
        asked = self._everywhere
        self._sites = _find_sites_cached(asked)
        for module, name, key in _references_at(self._sites, asked):
            _, new, but = asked[key]
            if getattr(module, "__name__", "") not in but:
                self.patch_attribute(module, name, new)
        for action in self._starts:
            action()

    def raise_if_frame_forbidden(self, function_name: str, frame: FrameType) -> None:
        """Raise `Leak` if the line that called `function_name` belongs to a forbidden package."""
        module = frame.f_globals.get("__name__", "")
        if module not in self.allowed and self.is_in_run():
            if f"{module}.".startswith(self._forbidden):
                self.raise_nondeterminism_error(function_name, frame)
            self.allowed.add(module)

    def raise_if_caller_forbidden(self, function_name: str) -> None:
        """Raise `Leak` if the nearest caller outside of the standard library is forbidden."""
        self.raise_if_frame_forbidden(function_name, _first_user_frame(sys._getframe(1)))

    def raise_nondeterminism_error(self, function_name: str, frame: FrameType | None = None) -> None:
        """Raise `Leak`, and end the run even if the exception is caught."""
        line = _first_user_frame(sys._getframe(1) if frame is None else frame)
        where = f"{line.f_code.co_filename}:{line.f_lineno}"
        problem = f"{function_name} inside a simulated run, at {where} in {line.f_code.co_qualname}"
        is_forbidden = f"{line.f_globals.get('__name__')}.".startswith(self._forbidden)
        leak = Leak(problem if is_forbidden else f"{problem}; if the application needs that, {RUN_AS_PROGRAM}")
        self._loop.abort_run(leak)
        raise leak

    def undo(self) -> None:
        """Restore everything in reverse order, also in the modules and the lazy names that the run has imported."""
        while self._undo:
            self._undo.pop()()
        sites = [*self._sites, *_find_sites(self._replaced, self._modules.imported_since_snapshot())]
        for module, name, key in _references_at(sites, self._replaced):
            setattr(module, name, self._replaced[key][1])
        self.over = True  # only now, because a replacement then looks its original up by name


class LoadedModules:
    """A snapshot of the loaded modules.

    The snapshot refers only to the last module. References to all modules would change
    reference counts on many memory pages, which a forked process would have to copy.
    """

    def __init__(self) -> None:
        self._count = len(sys.modules)
        self._last = None
        with contextlib.suppress(RuntimeError):  # another thread has imported a module
            self._last = next(reversed(sys.modules.values()))

    def imported_since_snapshot(self) -> list[Any]:
        """Return the modules imported since the snapshot; all modules if any was removed."""
        with contextlib.suppress(RuntimeError):  # another thread has imported a module
            imported = list(takewhile(lambda module: module is not self._last, reversed(sys.modules.values())))
            if len(imported) == len(sys.modules) - self._count:
                return imported
        return list(sys.modules.values())


type _Site = tuple[Any, str]
_found: dict[tuple[int, ...], tuple[LoadedModules, list[_Site]]] = {}


def _find_sites_cached(object_ids: Collection[int]) -> list[_Site]:
    """Call `_find_sites` for all modules, but search only those that were imported since the last call."""
    key = tuple(object_ids)
    modules, sites = _found.get(key, (None, []))
    newer = list(sys.modules.values()) if modules is None else modules.imported_since_snapshot()
    if newer:
        known = [] if len(newer) == len(sys.modules) else sites
        sites = [*known, *_find_sites(object_ids, newer)]
        _found.clear()
        _found[key] = LoadedModules(), sites
    return sites


def _find_sites(object_ids: Collection[int], modules: list[Any]) -> list[_Site]:
    """Return the module attributes that refer to objects with these ids, or may do so after a lazy import.

    Our own thousands of lazy names are left out, because none of them is a member of another package.
    """
    return [
        (module, name)
        for module in modules
        for name, value in list(getattr(module, "__dict__", {}).items())
        if id(value) in object_ids or (type(value) is LazyImportType and not _is_ours(module))
    ]


def _is_ours(module: Any) -> bool:
    return str(vars(module).get("__name__")).startswith("minikafka.")


def _references_at(sites: list[_Site], object_ids: Collection[int]) -> list[tuple[Any, str, int]]:
    """Return the sites that now refer to objects with these ids, each with that id."""
    found = ((module, name, id(vars(module).get(name))) for module, name in sites)
    return [each for each in found if each[2] in object_ids]


def _first_user_frame(frame: FrameType) -> FrameType:
    """Return the nearest frame outside of the modules in `_PASSED_THROUGH`."""
    caller: FrameType | None = frame
    while caller is not None:
        name = caller.f_globals.get("__name__", "")
        if not f"{name}.".startswith(_PASSED_THROUGH):
            return caller
        caller = caller.f_back
    return frame


_ONE_RUN = RLock()
"""Runs in different threads take turns, because each would undo the other's replacements."""
if hasattr(_ONE_RUN, "_at_fork_reinit"):  # not on Windows
    register_after_fork_in_child(_ONE_RUN._at_fork_reinit)


@contextlib.contextmanager
def apply_library_patches(loop: SimLoop, plugs: Sequence[Patcher], forbidden: Sequence[str] = ()) -> Iterator[Patches]:
    """Apply all plugs during the block."""
    with _ONE_RUN:
        patches = Patches(loop, forbidden)
        gc.disable()
        try:
            for plug in plugs:
                plug(loop, patches)
            patches.apply_queued_replacements()
            # Freeze older objects, so that the collector neither frees nor scans them in the run.
            gc.freeze()
            yield patches
        finally:
            patches.undo()
            gc.unfreeze()
            if patches.was_collecting:
                gc.enable()

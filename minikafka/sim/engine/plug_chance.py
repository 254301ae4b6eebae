"""Seeds the random sources of client code: `random`, `os.urandom`, `uuid`, `secrets`."""

import gc
import os
import random
import sys
import uuid
import weakref
from _thread import RLock
from collections.abc import Callable
from functools import partial
from types import FrameType
from typing import Any

from minikafka.sim.engine.chance import SeededRandom
from minikafka.sim.engine.plugs import LoadedModules, Patches
lazy from minikafka.sim.engine.loop import SimLoop

_GLOBAL_FUNCTIONS = (
    "betavariate", "choice", "choices", "expovariate", "gammavariate", "gauss", "getrandbits",
    "getstate", "lognormvariate", "normalvariate", "paretovariate", "randbytes", "randint", "random",
    "randrange", "sample", "seed", "setstate", "shuffle", "triangular", "uniform", "vonmisesvariate",
    "weibullvariate",
)  # fmt: skip

_METHODS_WITH_STATE = ("gauss", "getrandbits", "getstate", "random", "seed", "setstate")
"""All other methods of a generator call these."""


def patch_random_sources(loop: SimLoop, patches: Patches) -> None:
    """Let every random source of Python return values drawn from the run's seed."""
    entropy = SeededRandom(loop.seed, "entropy")
    _patch_os_entropy(patches, entropy)
    global_generator = _patch_random_generators(loop, patches, entropy)
    replacements: dict[Any, Any] = {}
    for name in _GLOBAL_FUNCTIONS:
        real = getattr(random, name)
        function = patches.choose_by_thread(real, partial(global_generator.call_outside_run, name))
        replacements[real] = _wrap_to_reject_forbidden_callers(f"random.{name}()", function, patches)
    for name in ("uuid1", "uuid4"):
        real = getattr(uuid, name)
        replacements[real] = _wrap_to_reject_forbidden_callers(f"uuid.{name}()", real, patches)
    patches.queue_replacements_in_all_modules(replacements, except_modules=(__name__,))


def _wrap_to_reject_forbidden_callers(
    function_name: str, original: Callable[..., Any], patches: Patches
) -> Callable[..., Any]:
    def check_caller_and_call(*args: Any, **kw: Any) -> Any:
        patches.raise_if_frame_forbidden(function_name, sys._getframe(1))
        return original(*args, **kw)

    return check_caller_and_call


def _patch_os_entropy(patches: Patches, entropy: random.Random) -> None:
    def urandom(count: int) -> bytes:
        patches.raise_if_caller_forbidden("os.urandom()")
        return entropy.randbytes(count)

    real = os.urandom  # noqa: TID251 - the plug replaces it
    replacement = patches.choose_by_thread(urandom, real)
    patches.queue_replacements_in_all_modules({real: replacement})
    patches.patch_attribute(random, "_urandom", replacement)
    # By default, uuid1 reads the time and the node from the C library.
    patches.patch_attribute(uuid, "_generate_time_safe", None)
    patches.patch_attribute(uuid, "_UuidCreate", None)
    patches.patch_attribute(uuid, "_last_timestamp", None)
    patches.patch_function_in_run(uuid, "getnode", lambda: 0x02_00_00_00_00_01)


def _patch_random_generators(loop: SimLoop, patches: Patches, entropy: random.Random) -> _SharedGenerator:
    """Seed the generators made at import time, those made without a seed, and the global one, which is returned."""
    real_seed = random.Random.seed

    def seed(self: random.Random, a: Any = None, version: int = 2) -> None:
        if a is None:
            patches.raise_if_caller_forbidden("random.Random() without a seed")
            a = entropy.getrandbits(64)
        if not hasattr(self, "gauss_next") and not _is_called_during_import():  # called by `__init__`
            vars(self)[_OF_A_RUN] = True
        real_seed(self, a, version)

    own = random._inst
    for item in find_import_time_rngs():
        if item is not own:
            _SharedGenerator(item, f"{loop.seed}:captured", patches)
    patches.patch_function_in_run(random.Random, "seed", seed)
    return _SharedGenerator(own, f"{loop.seed}:global", patches)


class _SharedGenerator:
    """Seeds an existing generator for one run, while other threads continue its former sequence in a copy.

    The run gets the generator itself, because a module may have kept one of its built-in methods.
    """

    def __init__(self, generator: random.Random, seed: str, patches: Patches) -> None:
        self._generator = self._outside_run = generator
        self._seed = seed
        self._patches = patches
        self._lock = RLock()
        patches.add_start_callback(self._split)

    def call_outside_run(self, name: str, /, *args: Any, **kwargs: Any) -> Any:
        """Call a method for another thread."""
        with self._lock:
            return _call_method(self._outside_run, name, *args, **kwargs)

    def _split(self) -> None:
        generator = self._generator
        # A test may have mocked a method of this instance.
        names = [name for name in _METHODS_WITH_STATE if name not in vars(generator)]
        for name in names:
            in_run = partial(_call_method, generator, name)
            vars(generator)[name] = self._patches.choose_by_thread(in_run, partial(self.call_outside_run, name))
        self._patches.add_undo_callback(partial(self._join, names))
        with self._lock:
            self._outside_run = SeededRandom(self._seed, "other threads")
            self._outside_run.setstate(random.Random.getstate(generator))
            random.Random.seed(generator, self._seed)

    def _join(self, names: list[str]) -> None:
        with self._lock:
            random.Random.setstate(self._generator, self._outside_run.getstate())
            self._outside_run = self._generator
        for name in names:
            vars(self._generator).pop(name, None)


def _call_method(generator: random.Random, name: str, /, *args: Any, **kwargs: Any) -> Any:
    """Call the method of the class, and not its replacement in the instance."""
    return getattr(random.Random, name)(generator, *args, **kwargs)


_OF_A_RUN = "of_a_run"
"""The attribute that marks generators which a run has created. Later runs do not seed them
again. If a process keeps the results of many runs, as tests do, seeding all their generators
takes longer than a run.
"""


def _is_called_during_import() -> bool:
    """Return True if the calling code runs as part of a module's import."""
    frame: FrameType | None = sys._getframe(2)
    while frame is not None:
        name = frame.f_globals.get("__name__")
        if name == "minikafka.sim.engine.loop":
            return False
        if name == "importlib._bootstrap":
            return True
        frame = frame.f_back
    return False


_captured: list[tuple[LoadedModules, list[weakref.ref[random.Random]]]] = []
_frozen_max = [0]
"""The count of frozen objects that `find_import_time_rngs` has already searched."""


def exclude_gc_frozen_objects_from_rng_search() -> None:
    """Exclude the frozen objects from later searches, also in processes forked later.

    Call this function only if `find_import_time_rngs` ran just before the objects were frozen.
    """
    _frozen_max[0] = gc.get_freeze_count()


def find_import_time_rngs() -> list[random.Random]:
    """Return generators that modules keep; aiohttp's WebSocketWriter has one as a default.

    Searches again only if modules were imported since the last call.
    """
    if not _captured or _captured[0][0].imported_since_snapshot():
        # Searching all objects can take longer than a run, so search once per set of modules.
        references = []
        if _frozen_max[0] and 0 < gc.get_freeze_count() <= _frozen_max[0]:  # counting is slow
            references = _captured[0][1]
        else:
            gc.unfreeze()  # `get_referrers` omits frozen objects
        references += [
            weakref.ref(item)
            for item in gc.get_referrers(random.Random)  # an instance refers to its class
            # A traceback can keep a generator whose constructor failed, and which has no state.
            if type(item) is random.Random and hasattr(item, "gauss_next") and not hasattr(item, _OF_A_RUN)
        ]
        _captured[:] = [(LoadedModules(), references)]
    return [item for ref in _captured[0][1] if (item := ref()) is not None]

"""Keeps the application's finalizers out of the threads of minikafka.

Python collects garbage in whichever thread allocates at that moment. In the brokers' thread, a
finalizer could not use its SQLite connection or release its lock, and one that closes a Kafka client
would wait for itself. Python cannot exempt a thread. So a collection that begins in one of our threads
runs while a list refers to all its objects, and frees nothing. The main thread repeats it.

The list must be filled and emptied while no other thread can run. Otherwise that thread could create
garbage that the list lacks, or leave the last reference to an object in it. CPython switches threads
only between bytecodes, so both steps consist of built-in functions. Design note 0026 lists what this
assumes of CPython.
"""

import gc
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from operator import methodcaller
from typing import Any

from minikafka.cluster.runtime.seed_and_clock import monotonic_s
from minikafka.cluster.runtime.system_threads import (
    MainThreadCall,
    SystemThread,
    is_own_thread,
    unpatched_stdlib_attribute,
)
from minikafka.unpatched.modules import new_instance_of_c_module

_GC: Any = new_instance_of_c_module("gc")
_CALLBACKS = gc.callbacks

FULL_COLLECTION_OBJECTS = 50_000
"""The main thread collects all generations after our threads have spared so many objects in the middle one."""

BLOCKED_MAIN_THREAD_OBJECTS = 200_000
BLOCKED_MAIN_THREAD_S = 30.0
"""Another thread collects instead, after so many objects and so long without a bytecode in the main thread."""

_BLOCKS_PER_FULL_COLLECTION_OBJECTS = 500_000
"""Both numbers of objects grow with a heap of more memory blocks, so that collecting takes linear time."""

_HELD: list[object] = []


class _CallWhenDropped:
    """Calls a built-in function when CPython drops this result of a callback, after the last bytecode."""

    __slots__ = ("__del__",)

    def __init__(self, function: Callable[[], object]) -> None:
        self.__del__ = function


class _Phases(unpatched_stdlib_attribute("_thread", "_local")):  # type: ignore[misc]  # it is `threading.local`
    """What each thread does in the two phases of a collection. They are attributes, so `getattr` is the callback.

    A callback written in Python would run in the application's threads, too. There it would swallow
    Ctrl-C, and appear in debuggers.
    """

    start = property(methodcaller("on_start"))
    stop = property(methodcaller("on_stop"))
    on_stop: Callable[[], None] = _HELD.clear

    def on_start(self) -> None:
        """Prepare a collection in one of our threads. Any other thread gets here only once."""
        if not is_own_thread():
            self.let_this_thread_collect()
        elif _hold_objects not in _CALLBACKS:
            _CALLBACKS.append(_hold_objects)  # behind the application's callbacks, which let other threads run

    def let_this_thread_collect(self) -> None:
        self.on_start = bool  # type: ignore[assignment, method-assign]  # any built-in function without an effect


class _PostponedCollections:
    """Makes up for the collections that have freed nothing."""

    def __init__(self) -> None:
        # The objects that such collections have moved to the oldest generation since the last full one.
        self._spared = 0
        self._is_full_due = False
        self._heap_factor = 1.0
        self._is_heap_measured = False
        self._requested_s: float | None = None
        self._main_thread_call = MainThreadCall(self._collect_in_main_thread)

    def add(self, generation: int) -> None:
        new_objects, young_collections, _ = _GC.get_count()
        if generation:
            self._spared += new_objects * (young_collections + 1)
            self._is_full_due |= generation == 2
        elif young_collections < _GC.get_threshold()[1] - 1:
            # The main thread collects the middle generation only when that is due, because each time hastens a full collection.
            return
        requested_s = self._requested_s
        if requested_s is None:
            self._requested_s = monotonic_s()
            self._main_thread_call.request()
        elif self._has_spared(BLOCKED_MAIN_THREAD_OBJECTS) and monotonic_s() > requested_s + BLOCKED_MAIN_THREAD_S:
            self._spared = 0
            # Not in this thread, because a finalizer may wait for the brokers.
            SystemThread(self._collect_in_extra_thread, "minikafka-gc", is_hidden=True)

    def _has_spared(self, objects: int) -> bool:
        return self._spared > objects * self._heap_factor

    def _collect_in_main_thread(self) -> None:
        self._requested_s = None
        if not _GC.isenabled() or not _GC.get_threshold()[0]:
            return
        if self._has_spared(FULL_COLLECTION_OBJECTS) and not self._is_heap_measured:
            self._measure_heap()  # only once, because later garbage would postpone its own collection
        if self._is_full_due or self._has_spared(FULL_COLLECTION_OBJECTS):
            self._collect_all_generations()
        else:
            _GC.collect(1)  # the survivors of the youngest generation have moved there

    def _collect_in_extra_thread(self) -> None:
        _PHASES.let_this_thread_collect()
        self._collect_all_generations()

    def _collect_all_generations(self) -> None:
        _GC.collect()
        self._spared, self._is_full_due = 0, False
        self._measure_heap()

    def _measure_heap(self) -> None:
        self._is_heap_measured = True
        self._heap_factor = max(1.0, sys.getallocatedblocks() / _BLOCKS_PER_FULL_COLLECTION_OBJECTS)


def _hold_objects(phase: str, info: dict[str, int]) -> _CallWhenDropped | None:
    """Refer to all objects of the collection that is about to begin."""
    with suppress(ValueError):  # the application has removed all callbacks
        _CALLBACKS.remove(_hold_objects)
    if phase != "start" or _CALLBACK not in _CALLBACKS:  # the last cluster has closed just now
        return None
    _POSTPONED.add(info["generation"])
    steps = map(_GC.get_objects, range(info["generation"], -1, -1))
    return _CallWhenDropped(partial(_HELD.extend, steps))


_PHASES = _Phases()
_POSTPONED = _PostponedCollections()
_CALLBACK = partial(getattr, _PHASES)


def guard_collections() -> None:
    """Let collections in our threads free nothing, until each call has had its `end_guarding_collections`."""
    if not is_own_thread():
        _PHASES.let_this_thread_collect()
    _CALLBACKS.insert(0, _CALLBACK)  # ahead of the application's callbacks, which let other threads run


def end_guarding_collections() -> None:
    """Leave the garbage collector as it was. This takes no lock, so a forked process may call it."""
    with suppress(ValueError):  # the application has removed all callbacks
        _CALLBACKS.remove(_CALLBACK)

"""The plug that makes `datetime.now()` and Python's other built-in readers of the wall clock virtual.

time-machine replaces the C functions behind them. So dates keep their real types, and a function that
was bound before the run, as in `default_factory=datetime.now`, reads the virtual clock too.
"""

import datetime
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module, reload
from types import BuiltinFunctionType
from typing import Any

from minikafka.unpatched.clocks import wall_ns as machine_wall_ns
from minikafka.unpatched.modules import new_instance_of_c_module, refuse_import_in_this_thread
lazy from minikafka.sim.engine.loop import SimLoop
lazy from minikafka.sim.engine.plugs import Patches

_TIME = new_instance_of_c_module("time")


def patch_dates(loop: SimLoop, patches: Patches) -> None:
    """Let the built-in functions read the virtual wall clock in the run's thread, and the former one elsewhere."""
    with _built_in_clocks_in_place():
        time_machine = sys.modules.get("time_machine") or _import_time_machine()
        outer = _current_traveller(time_machine)
        travel = time_machine.travel(_TIME.time())
        traveller = travel.start()

    def read_former_clock_ns() -> int:
        return machine_wall_ns() if outer is None else int(outer.time_ns())

    def read_wall_clock_ns() -> int:
        if not patches.is_in_run():
            return read_former_clock_ns()
        caller = sys._getframe(1)
        while caller.f_globals is vars(time_machine) and caller.f_back is not None:
            caller = caller.f_back
        patches.raise_if_frame_forbidden("the wall clock", caller)
        return loop.wall_ns()

    def end_travel() -> None:
        with _built_in_clocks_in_place():
            travel.stop()

    traveller.time_ns = read_wall_clock_ns  # each replaced function calls this method
    patches.add_undo_callback(end_travel)


def _current_traveller(time_machine: Any) -> Any:
    """Return the travel of the application that is in effect, or None."""
    stack = time_machine.traveller_stack
    return stack[-1] if stack else None


def _import_time_machine() -> Any:
    """Import time-machine without pytest, which is slow, and which an application may take as a sign of a test.

    time-machine then omits its pytest plugin. If pytest starts later, it looks for hooks and
    fixtures with `dir()`, so that call adds them.
    """
    with refuse_import_in_this_thread("pytest"):
        module = import_module("time_machine")
    names = vars(module)

    def list_names_with_plugin() -> list[str]:
        if "pytest" in sys.modules:
            del names["__dir__"]
            in_use = dict(names)
            reload(module)
            names.update(in_use)
        return list(names)

    if "pytest" not in sys.modules:
        names["__dir__"] = list_names_with_plugin
    module.__doc__ = "PYTEST_DONT_REWRITE"  # otherwise pytest warns that its plugin is already imported
    return module


@contextmanager
def _built_in_clocks_in_place() -> Iterator[None]:
    """Undo the replacements of freezegun or a mock in the modules `time` and `datetime` during the block.

    time-machine takes whatever it finds there for a C function, and would corrupt the memory of any other object.
    """
    replaced: list[tuple[Any, str, Any]] = [
        (time, name, real)
        for name, real in vars(_TIME).items()
        if type(real) is BuiltinFunctionType and type(getattr(time, name)) is not BuiltinFunctionType
    ]
    # freezegun puts its subclasses even into the C module.
    bases = import_module("_datetime").datetime.__mro__
    replaced += [(datetime, base.__name__, base) for base in bases if base.__module__ == "datetime"]
    present = [(module, name, getattr(module, name)) for module, name, _ in replaced]
    for module, name, real in replaced:
        setattr(module, name, real)
    try:
        yield
    finally:
        for module, name, value in present:
            setattr(module, name, value)

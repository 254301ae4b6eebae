"""The machine's clocks, also while a test or a simulation fakes the time.

Mocks and freezegun replace attributes of the module `time`, so a second instance of it escapes them.
time-machine replaces the C functions, which all instances share.
"""

import sys
from collections.abc import Callable

from minikafka.unpatched.modules import new_instance_of_c_module

_TIME = new_instance_of_c_module("time")

monotonic_s: Callable[[], float] = _TIME.perf_counter
"""Returns the seconds of a monotonic clock."""

thread_time_s: Callable[[], float] = _TIME.thread_time
"""Returns the processor time of the calling thread."""


def wall_ns() -> int:
    """Return the machine's nanoseconds since 1970. A simulation replaces this function in its own thread.

    Another thread can start or end a travel during any call of a Python function. So this function
    does not first ask time-machine whether it is travelling.
    """
    originals = sys.modules.get("_time_machine")
    if originals is not None:
        try:
            return int(originals.original_time_ns())
        except AttributeError, ValueError:  # it is being imported, or is not travelling
            pass
    return int(_TIME.time_ns())

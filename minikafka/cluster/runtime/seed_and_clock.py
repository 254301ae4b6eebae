"""The only source of randomness and of the machine's time for a cluster.

Brokers keep the machine's time if a test freezes or moves its own, as brokers in a container do.
OpenSSL and librdkafka keep it, too, so they would refuse certificates of another year.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from types import BuiltinFunctionType

from minikafka.unpatched.files import os
from minikafka.unpatched.modules import new_instance_of_c_module

_TIME = new_instance_of_c_module("time")

monotonic_s: Callable[[], float] = _TIME.monotonic
"""Returns the seconds of the machine's monotonic clock."""

thread_time_s: Callable[[], float] = _TIME.thread_time
"""Returns the processor time of the calling thread."""


def fresh_seed() -> str:
    """Return a new random seed.

    Ids must differ between clusters, because a client recognises a topic of a former cluster by
    its id. A broker also needs a new incarnation id whenever it starts.
    """
    return os.urandom(16).hex()  # noqa: TID251 - the seed itself


def is_monotonic_clock_patched() -> bool:
    """Return True while a test replaces the function from which asyncio reads the time."""
    return type(time.monotonic) is not BuiltinFunctionType  # noqa: TID251 - not called


def wall_ms() -> int:
    """Return the wall clock's time in milliseconds since 1970; the virtual time in a simulation."""
    time_ns = time.time_ns  # noqa: TID251 - injected from here
    if type(time_ns) is not BuiltinFunctionType:
        is_simulated = str(getattr(time_ns, "__module__", "")).startswith("minikafka.")
        time_ns = time_ns if is_simulated else _TIME.time_ns
    elif "time_machine" in sys.modules:
        # It replaces the C function of all instances of the module.
        try:
            hatch = sys.modules["time_machine"].escape_hatch
            if hatch.is_travelling():  # otherwise its release 2.16 crashes the process
                return int(hatch.time.time_ns()) // 1_000_000
        except (AttributeError, ValueError):  # it is being imported, or has just returned
            pass
    return time_ns() // 1_000_000

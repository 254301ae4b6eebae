"""The only source of randomness and of the machine's time for a cluster.

Brokers keep the machine's time if a test freezes or moves its own, as brokers in a container do.
OpenSSL and librdkafka keep it, too, so they would refuse certificates of another year.
"""

import time
from types import BuiltinFunctionType

from minikafka.unpatched import clocks
from minikafka.unpatched.files import os

monotonic_s = clocks.monotonic_s
thread_time_s = clocks.thread_time_s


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
    return clocks.wall_ns() // 1_000_000

"""How much work a computation is, whatever else the machine does meanwhile."""

import time
from collections.abc import Callable
from itertools import pairwise

__all__ = ["worked"]


_TURNS = 2_000_000
_TURNS_S = 0.05
"""The processor time of that many turns of an empty loop, on the idle machine of the limits."""


def worked[T](job: Callable[[], T]) -> tuple[float, T]:
    """Return the seconds that a job takes on an idle machine, and its result.

    Programs that share caches and cores make processor time longer, too. An empty loop before and
    after the job shows by how much.
    """
    times_s = [time.process_time()]
    _turn()
    times_s.append(time.process_time())
    result = job()
    times_s.append(time.process_time())
    _turn()
    times_s.append(time.process_time())
    before_s, job_s, after_s = (end - begin for begin, end in pairwise(times_s))
    return job_s * 2 * _TURNS_S / (before_s + after_s), result


def _turn() -> None:
    for _ in range(_TURNS):
        pass

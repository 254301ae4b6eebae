"""Keeps only those runs of a history that had the cores to themselves."""

import os
import time
from collections.abc import Callable
from typing import NamedTuple

import psutil

OTHER_WORK_MAX = 0.05
"""The share of all cores that other processes, and the host of a virtual machine, may take."""
_ATTEMPTS = 3
_CHECK_S = 2


class BusyMachineError(Exception):
    """Other work uses the cores."""


class Usage(NamedTuple):
    """Seconds of processor time, summed over all cores.

    Attributes:
        busy: the part of `total` in which a core was not idle.
        own: the part of `busy` that this process and its ended children used.
    """

    total: float
    busy: float
    own: float

    def other_work_since(self, earlier: Usage) -> float:
        """Return the share of all cores that other work took."""
        others = (self.busy - earlier.busy) - (self.own - earlier.own)
        return max(others, 0.0) / (self.total - earlier.total)


def read_usage() -> Usage:
    """Return the usage since the machine started."""
    cores = psutil.cpu_times()
    own = os.times()
    # The kernel also counts the time of guests as user time.
    total = sum(cores) - cores.guest - cores.guest_nice
    return Usage(
        total, total - cores.idle - cores.iowait, own.user + own.system + own.children_user + own.children_system
    )


def require_idle_machine(read: Callable[[], Usage] = read_usage) -> None:
    """Watch the cores for a moment, and raise `BusyMachineError` if other work uses them."""
    before = read()
    time.sleep(_CHECK_S)
    if (share := read().other_work_since(before)) > OTHER_WORK_MAX:
        raise BusyMachineError(f"{_describe(share)}. Stop that work, and start again")


def run_undisturbed[Result](name: str, play: Callable[[], Result], read: Callable[[], Usage] = read_usage) -> Result:
    """Return the result of the first call of `play` that other work did not disturb.

    `play` must wait for each process that it starts, or the time of that process counts as other work.
    """
    for _ in range(_ATTEMPTS):
        before = read()
        result = play()
        share = read().other_work_since(before)
        if share <= OTHER_WORK_MAX:
            return result
        print(f"{name}: the run is discarded, because {_describe(share)}", flush=True)
    raise BusyMachineError(f"other work disturbed {_ATTEMPTS} runs of {name} in a row. Stop that work, and start again")


def _describe(share: float) -> str:
    return f"other work took {share:.1%} of the cores, and the limit is {OTHER_WORK_MAX:.0%}"

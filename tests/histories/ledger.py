"""Counts what became of the records of a load."""

import asyncio
from collections import Counter
from collections.abc import Sequence
from itertools import accumulate, chain, pairwise

PROBE = "probe"
"""The value of the records that observations write. They are not counted."""
ABORTED = "aborted"
"""The value of the records that the load aborts on purpose."""


class Ledger:
    """The time at which each record was first acknowledged, failed and read.

    Attributes:
        count: the number of records that the load writes.
        began: the time at which the steady load began, which is when `has_begun` is set.
        held: the parts of the load that a step has stopped: "commit" or "consumer".
    """

    def __init__(self, count: int) -> None:
        self.count = count
        self.has_begun = asyncio.Event()
        self.began = 0.0
        self.acknowledged: dict[int, float] = {}
        self.failed: dict[int, float] = {}
        self.read: dict[int, float] = {}
        self.held: set[str] = set()
        self._reads: Counter[str] = Counter()
        self._warm_up = {-2, -1}

    def note(self, event: str, value: str) -> None:
        """Note a line of the load."""
        if event == "read":
            self._reads[value] += 1
        if value in (PROBE, ABORTED):
            return
        now = asyncio.get_running_loop().time()
        number = int(value)
        if number >= 0:
            getattr(self, event).setdefault(number, now)
        elif event == "read" and self._warm_up:
            self._warm_up.discard(number)
            if not self._warm_up:
                self.began = now
                self.has_begun.set()

    @property
    def is_complete(self) -> bool:
        """True if each write has ended, and the group has read both partitions to the end."""
        last = {self.count - 2, self.count - 1} & self.acknowledged.keys()
        has_ended = len(self.acknowledged) + len(self.failed) == self.count
        return has_ended and last <= self.read.keys()

    def totals(self, logs: Sequence[Sequence[int]]) -> dict[str, int | float]:
        """Return the figures of a run whose partitions have these numbers at the end."""
        stored = Counter(chain(*logs))
        return {
            "unacknowledged": self.count - len(self.acknowledged),
            "stored_unacknowledged": len(stored.keys() - self.acknowledged.keys()),
            "lost": len(self.acknowledged.keys() - stored.keys()),
            "duplicated": sum(map(len, logs)) - len(stored),
            "reordered": sum(map(_count_overtaken, logs)),
            "unread": len(stored.keys() - self.read.keys()),
            "reread": sum(self._reads[str(number)] > copies for number, copies in stored.items()),
            "aborted_read": self._reads[ABORTED],
            "write_pause_s": self._longest_pause(self.acknowledged),
            "read_pause_s": self._longest_pause(self.read),
        }

    def _longest_pause(self, times: dict[int, float]) -> float:
        pauses = [0.0]
        for partition in (0, 1):
            moments = [time for number, time in times.items() if number % 2 == partition]
            pauses += [after - before for before, after in pairwise([self.began, *moments])]
        return round(max(pauses), 1)


def _count_overtaken(log: Sequence[int]) -> int:
    first_copies = list(dict.fromkeys(log))
    highest = accumulate(first_copies, max)
    return sum(number < top for number, top in zip(first_copies, highest, strict=True))

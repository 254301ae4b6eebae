"""A clock that stands still while the machine is too busy to run the program or the check.

The check concludes from silence that a program has finished, or that it will not commit. A program
that waits for a processor is silent too, so such waits must not count.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping

from minikafka.system import cpu_wait_seconds_by_thread

SAMPLE_INTERVAL_S = 0.1
"""The check polls more often, so a longer gap shows that the check itself was delayed."""
STALL_SHARE_MAX = 0.8
"""The clock never stops entirely, so that every wait ends."""


class StallAdjustedClock:
    """Seconds since the start of a run, without the time in which its processes could not run.

    Args:
        real_now: returns the real seconds since the start.
        waits_of: returns the seconds that each thread of some processes has waited for a processor.
    """

    def __init__(
        self,
        real_now: Callable[[], float],
        waits_of: Callable[[Iterable[int]], Mapping[str, float]] = cpu_wait_seconds_by_thread,
    ) -> None:
        self._real_now = real_now
        self._waits_of = waits_of
        self._waits: Mapping[str, float] = {}
        self._polled_s = self._delay_s = 0.0
        self._real_times = [0.0]
        self._work_times = [0.0]

    def advance_excluding_cpu_waits(self, process_ids: Iterable[int]) -> None:
        """Account for the time since the last call."""
        now_s = self._real_now()
        self._delay_s += max(0.0, now_s - self._polled_s - SAMPLE_INTERVAL_S)
        self._polled_s = now_s
        interval_s = now_s - self._real_times[-1]
        if interval_s < SAMPLE_INTERVAL_S:
            return
        waits = self._waits_of(process_ids)
        growths = (wait_s - self._waits.get(thread, 0.0) for thread, wait_s in waits.items())
        stall_s = min(max([self._delay_s, *growths]), STALL_SHARE_MAX * interval_s)
        self._waits = waits
        self._delay_s = 0.0
        self._real_times.append(now_s)
        self._work_times.append(self._work_times[-1] + interval_s - stall_s)

    def reading_at_real_time(self, real_s: float) -> float:
        """Return the reading of this clock at a real time. It advances only with `advance_excluding_cpu_waits`."""
        later = bisect_right(self._real_times, real_s)
        if later == len(self._real_times):
            return self.now()
        real = self._real_times[later - 1 : later + 1]
        work = self._work_times[later - 1 : later + 1]
        return work[0] + (work[1] - work[0]) * (real_s - real[0]) / (real[1] - real[0])

    def now(self) -> float:
        """Return the current reading."""
        return self._work_times[-1]

    def seconds_since(self, real_s: float) -> float:
        """Return the seconds of this clock that have passed since a real time."""
        return self.now() - self.reading_at_real_time(real_s)

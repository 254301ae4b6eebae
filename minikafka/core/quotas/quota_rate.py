"""Measures the usage of clients against a limit: a rate over a window, and a token bucket.

Pure: time is an argument. Counterparts: Rate, SampledStat and TokenBucket in
org.apache.kafka.common.metrics.stats; org.apache.kafka.server.quota.QuotaUtils.
"""

from collections import deque
from collections.abc import Callable, Hashable, ItemsView
from typing import Protocol

from msgspec import Struct


class QuotaWindow(Struct, frozen=True):
    """The time over which a quota is measured.

    Attributes:
        sample_count: the number of samples, for example quota.window.num.
        sample_ms: the length of a sample, for example quota.window.size.seconds.
    """

    sample_count: int = 11
    sample_ms: int = 1_000

    @property
    def max_burst_seconds(self) -> float:
        """The seconds of the quota that a client can use at once after a pause."""
        return (self.sample_count - 1) * self.sample_ms / 1000


class _Sample:
    __slots__ = ("last_ms", "start_ms", "value")

    def __init__(self, now_ms: int) -> None:
        self.start_ms = self.last_ms = now_ms
        self.value = 0.0


class QuotaRate:
    """A rate per second.

    A sample counts until a whole window has passed since its last value. The elapsed time
    counts as at least the length of all samples but one, so that a short burst is not a violation.
    """

    __slots__ = ("_samples", "_window")

    def __init__(self, window: QuotaWindow) -> None:
        self._window = window
        self._samples: deque[_Sample] = deque()

    def record(self, value: float, now_ms: int) -> None:
        """Add a value; a negative value cancels an earlier value."""
        samples = self._samples
        if not samples or now_ms - samples[-1].start_ms >= self._window.sample_ms:
            self._drop_old_samples(now_ms)
            samples.append(_Sample(now_ms))
        samples[-1].value += value
        samples[-1].last_ms = now_ms

    def rate_per_second(self, now_ms: int) -> float:
        """Return the units per second in the window that ends now."""
        elapsed_ms = self._elapsed_ms(now_ms)
        return sum(sample.value for sample in self._samples) * 1000 / elapsed_ms

    def throttle_time_ms(self, limit: float, now_ms: int) -> int:
        """Return the idle time until the rate is down to `limit`; 0 if it is not above."""
        rate = self.rate_per_second(now_ms)
        if rate <= limit:
            return 0
        return int((rate - limit) / limit * self._elapsed_ms(now_ms) + 0.5)

    def is_idle(self, now_ms: int) -> bool:
        """Return True if no value counts any more."""
        self._drop_old_samples(now_ms)
        return not self._samples

    def _elapsed_ms(self, now_ms: int) -> int:
        self._drop_old_samples(now_ms)
        sample_ms = self._window.sample_ms
        elapsed_ms = now_ms - self._samples[0].start_ms if self._samples else 0
        missing = self._window.sample_count - 1 - elapsed_ms // sample_ms
        return max(elapsed_ms + max(missing, 0) * sample_ms, 1)

    def _drop_old_samples(self, now_ms: int) -> None:
        window_ms = self._window.sample_count * self._window.sample_ms
        while self._samples and now_ms - self._samples[0].last_ms >= window_ms:
            self._samples.popleft()


class TokenBucket:
    """A bucket that refills at the rate of the quota, up to the tokens of one window (KIP-599).

    A request may take more tokens than the bucket has. The next request then has to wait.
    """

    __slots__ = ("_tokens", "_updated_ms", "_window")

    def __init__(self, window: QuotaWindow) -> None:
        self._window = window
        self._tokens: float | None = None
        self._updated_ms = 0

    def refill_and_count_tokens(self, limit: float, now_ms: int) -> float:
        """Refill the bucket, and return its tokens; negative if it has a debt."""
        burst = limit * self._window.sample_count * self._window.sample_ms / 1000
        if self._tokens is None:
            self._tokens = burst
        elapsed_ms = now_ms - self._updated_ms
        self._tokens = min(burst, self._tokens + limit * elapsed_ms / 1000)
        self._updated_ms = now_ms
        return self._tokens

    def take_tokens(self, count: float, limit: float, now_ms: int) -> None:
        """Take tokens, even if the bucket has too few."""
        self._tokens = self.refill_and_count_tokens(limit, now_ms) - count

    def throttle_time_ms(self, limit: float, now_ms: int) -> int:
        """Return the time until the bucket has no debt; 0 if it has none."""
        tokens = self.refill_and_count_tokens(limit, now_ms)
        return int(-tokens / limit * 1000 + 0.5) if tokens < 0 else 0

    def is_idle(self, now_ms: int) -> bool:
        """Return True if the bucket is full, like a new one."""
        window_ms = self._window.sample_count * self._window.sample_ms
        return self._tokens is None or (self._tokens >= 0 and now_ms - self._updated_ms >= window_ms)


METERS_MIN = 1_000
"""The least number of meters at which idle meters are removed."""


class Meter(Protocol):
    """A measurement of one client's usage."""

    def is_idle(self, now_ms: int) -> bool:
        """Return True if the meter is in its initial state."""
        ...


class Meters[K: Hashable, M: Meter]:
    """Meters by client. Clients choose their ids freely, so idle meters are removed.

    Args:
        make: returns a new meter.
    """

    def __init__(self, make: Callable[[], M]) -> None:
        self._make = make
        self._meters: dict[K, M] = {}
        self._count_max = METERS_MIN

    def __len__(self) -> int:
        return len(self._meters)

    def items(self) -> ItemsView[K, M]:
        """Return all clients with their meters."""
        return self._meters.items()

    def get_or_create(self, client: K, now_ms: int) -> M:
        """Return the meter of a client; create it if it does not exist."""
        meter = self._meters.get(client)
        if meter is None:
            if len(self._meters) >= self._count_max:
                self._forget_idle(now_ms)
            meter = self._meters[client] = self._make()
        return meter

    def _forget_idle(self, now_ms: int) -> None:
        busy = {key: meter for key, meter in self._meters.items() if not meter.is_idle(now_ms)}
        self._meters = busy
        self._count_max = max(METERS_MIN, 2 * len(busy))

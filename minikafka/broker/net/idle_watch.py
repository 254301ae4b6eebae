"""Ends client connections that are idle. Counterpart: Selector.IdleExpiryManager."""

from collections.abc import Callable

from minikafka.broker.net.links import LinkTable
from minikafka.core.base.clock import Timer, TimeSource
from minikafka.faults import DropIdle


class IdleWatch:
    """Measures for how long one connection has neither read nor written.

    `clock.advance` does not count, because the clients do not get to send during that time.

    Args:
        idle_max_ms: `connections.max.idle.ms`; negative for no limit.
        links: has the time after which the network drops an idle connection.
        expire: closes the connection for a reason; returns False if the broker is paused.
        silence: lets the connection carry nothing more, without closing it.
    """

    __slots__ = ("_active_s", "_expire", "_idle_max_ms", "_links", "_silence", "_time", "_timer")

    def __init__(
        self,
        time: TimeSource,
        idle_max_ms: int,
        links: LinkTable,
        expire: Callable[[str], bool],
        silence: Callable[[str], None],
    ) -> None:
        self._time = time
        self._idle_max_ms = idle_max_ms
        self._links = links
        self._expire = expire
        self._silence = silence
        self._active_s = time.time()
        self._timer: Timer | None = None
        if idle_max_ms >= 0:
            self._schedule_check(self._active_s + idle_max_ms / 1000)

    @property
    def active_s(self) -> float:
        """The time of the last read or write."""
        return self._active_s

    def note_activity(self) -> None:
        """Note a read or a write; silence the connection if the network has dropped it."""
        now = self._time.time()
        if now - self._active_s > self._links.drop_idle_s:
            self._silence(DropIdle.reason)
        self._active_s = now

    def blackhole_if_idle_too_long(self) -> None:
        """Silence the connection if the network has dropped it meanwhile. No timer does that."""
        if self._time.time() - self._active_s > self._links.drop_idle_s:
            self._silence(DropIdle.reason)

    def cancel(self) -> None:
        """Stop watching."""
        if self._timer is not None:
            self._timer.cancel()

    def _schedule_check(self, when: float) -> None:
        self._timer = self._time.call_at(when, self._expire_if_idle, self._active_s)

    def _expire_if_idle(self, last_activity_s: float) -> None:
        limit_s = self._idle_max_ms / 1000
        if self._active_s != last_activity_s:
            self._schedule_check(self._active_s + limit_s)
        elif limit_s > self._links.drop_idle_s:
            self._silence(DropIdle.reason)  # the network would not deliver the close
        elif not self._expire(f"it was idle for connections.max.idle.ms={self._idle_max_ms}"):
            self._schedule_check(self._time.time() + max(limit_s, 1))

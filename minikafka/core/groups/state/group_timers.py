"""Named deadlines of groups, such as session timeouts. Counterpart: CoordinatorTimer."""

from collections.abc import Callable, Iterator
from heapq import heapify, heappop, heappush

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode

RETRY_MS = 500
"""The time after which an action is repeated if its records were not committed. As in Kafka."""
_SLACK = 64

type TimerKey = tuple[str, ...]
type Action = Callable[[Moment], Decision[None]]


class Timers:
    """At most one deadline for each key. Equal deadlines keep the order in which they were set."""

    def __init__(self) -> None:
        self._set: dict[TimerKey, tuple[int, int, Action]] = {}
        self._heap: list[tuple[int, int, TimerKey]] = []
        self._count = 0

    def schedule(self, key: TimerKey, deadline_ms: int, action: Action) -> None:
        """Run `action` at `deadline_ms`. This replaces an earlier deadline of the key."""
        self._count += 1
        self._set[key] = (deadline_ms, self._count, action)
        heappush(self._heap, (deadline_ms, self._count, key))
        if len(self._heap) > 2 * len(self._set) + _SLACK:
            # Each commit and each heartbeat replaces a deadline, and leaves an outdated entry.
            self._rebuild_heap()

    def schedule_until_committed(self, key: TimerKey, deadline_ms: int, action: Action) -> None:
        """Run `action` at `deadline_ms`, and repeat it until its records are committed.

        It stops if the key gets another deadline.
        """

        def run_with_retry(now: Moment) -> Decision[None]:
            decision = action(now)
            if not decision.records:
                return decision

            def on_commit(error: ErrorCode, committed_at: Moment) -> None:
                again = error is not ErrorCode.NONE and not self.is_scheduled(key)
                if decision.on_commit is not None:
                    decision.on_commit(error, committed_at)
                if again:
                    self.schedule_until_committed(key, committed_at.ms + RETRY_MS, action)

            replays = decision.replays or decision.on_commit is None
            return replace(decision, on_commit=on_commit, replays=replays)

        self.schedule(key, deadline_ms, run_with_retry)

    def make_due_now(self, is_key_selected: Callable[[TimerKey], bool], now_ms: int) -> None:
        """Set the deadlines of the chosen keys to now."""
        for key, (_, _, action) in tuple(self._set.items()):
            if is_key_selected(key):
                self.schedule(key, now_ms, action)

    def postpone_matching(self, delay_ms: int, should_postpone: Callable[[TimerKey], bool], after_sequence: int) -> int:
        """Delay the selected deadlines by `delay_ms` if their sequence number is above `after_sequence`.

        Return the sequence number of the last deadline that was set.
        """
        for key, (deadline_ms, number, action) in self._set.items():
            if number > after_sequence and should_postpone(key):
                self._set[key] = (deadline_ms + delay_ms, number, action)
        self._rebuild_heap()
        return self._count

    def _rebuild_heap(self) -> None:
        self._heap = [(due, number, name) for name, (due, number, _) in self._set.items()]
        heapify(self._heap)

    def __iter__(self) -> Iterator[TimerKey]:
        return iter(self._set)

    def is_scheduled(self, key: TimerKey) -> bool:
        """Return whether the key has a deadline."""
        return key in self._set

    def deadline_ms(self, key: TimerKey) -> int | None:
        """Return the deadline of the key, or None if it has none."""
        timer = self._set.get(key)
        return None if timer is None else timer[0]

    def cancel(self, key: TimerKey) -> None:
        """Remove the deadline of the key."""
        self._set.pop(key, None)

    def clear(self) -> None:
        """Remove all deadlines."""
        self._set.clear()
        self._heap.clear()

    def next_deadline_ms(self) -> int | None:
        """Return the earliest deadline, or None."""
        heap = self._heap
        while heap:
            deadline_ms, number, key = heap[0]
            current = self._set.get(key)
            if current is not None and current[1] == number:
                return deadline_ms
            heappop(heap)
        return None

    def pop_due_action(self, now_ms: int) -> Action | None:
        """Remove and return the first action that is due, or None."""
        deadline_ms = self.next_deadline_ms()
        if deadline_ms is None or deadline_ms > now_ms:
            return None
        _, _, key = heappop(self._heap)
        return self._set.pop(key)[2]

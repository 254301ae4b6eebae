"""Keeps the times in which a client's own errors or steps held up its work. Pure."""

import math
from collections import deque

from minikafka.bench.clients.events import BusyClient, FailedWork, LateRun

_SPANS_MAX = 10_000
_GAP_MAX_S = 0.2
"""Failures that are closer to each other belong to one span. A poll takes about half as long."""


class ClientDelays:
    """What one client has reported about itself.

    Attributes:
        busy: the latest long steps of the client, and its series of short waits.
        failures: the latest spans in which its writes or polls failed.
        exits: the spans from a fatal error to the next start of the client.
        late: the latest runs of records that a producer sent too late.
        starts: the spans from each start until the client was ready.
    """

    def __init__(self) -> None:
        self.busy: deque[BusyClient] = deque(maxlen=_SPANS_MAX)
        self.failures: deque[FailedWork] = deque(maxlen=_SPANS_MAX)
        self.exits: list[FailedWork] = []
        self.late: deque[LateRun] = deque(maxlen=_SPANS_MAX)
        self.starts: list[tuple[float, float]] = []
        self._latest: dict[int | None, FailedWork] = {}

    def add_delay(self, delay: BusyClient | LateRun) -> None:
        """Add a long step, or a run of late records."""
        if isinstance(delay, LateRun):
            self.late.append(delay)
        else:
            self.busy.append(delay)

    def add_failure(self, failure: FailedWork) -> None:
        """Add a failure, or extend the span that it continues."""
        latest = self._latest.get(failure.partition)
        if (
            latest is not None
            and latest.error == failure.error
            and latest.from_s <= failure.from_s <= latest.to_s + _GAP_MAX_S
        ):
            latest.to_s = max(latest.to_s, failure.to_s)
        else:
            self._latest[failure.partition] = failure
            self.failures.append(failure)

    def add_exit(self, at_s: float, error: str) -> None:
        """Note that the client has ended with a fatal error."""
        self.exits.append(FailedWork(None, at_s, math.inf, error))

    def note_start(self, at_s: float, *, is_during_load: bool) -> None:
        """End the spans of the client's previous process, and begin that of its start."""
        for spans in (self.exits, self.busy):
            if spans:
                spans[-1].to_s = min(spans[-1].to_s, at_s)
        self.note_ready(at_s)
        if is_during_load:
            self.starts.append((at_s, math.inf))

    def note_ready(self, at_s: float) -> None:
        """End the span of the latest start."""
        if self.starts:
            self.starts[-1] = (self.starts[-1][0], min(self.starts[-1][1], at_s))

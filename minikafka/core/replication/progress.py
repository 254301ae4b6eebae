"""A leader's state of each follower: its offsets, and when it was last caught up.

Counterpart: kafka.cluster.Replica.
"""

from minikafka.core.base.ids import NO_OFFSET, BrokerId, Offset


class SessionActivity:
    """The time of the last request in a follower's fetch session.

    A request names only the partitions whose offsets have changed, but it counts as a fetch of all
    partitions in the session. They share this object, so that a quiet partition costs nothing.
    """

    __slots__ = ("fetched_ms",)

    def __init__(self) -> None:
        self.fetched_ms = 0


class FollowerProgress:
    """The progress of one follower, as its fetches report it.

    Attributes:
        log_end_offset: next offset the follower will write; `NO_OFFSET` before its first fetch
            from this leader, so that an outdated report never counts (R6).
        log_start_offset: first offset the follower still has; `NO_OFFSET` if unknown.
        last_caught_up_ms: monotonic time when it last had the whole log of the leader.
        has_fetched: False from its removal from the ISR, or from `adopt_offsets`, until its next fetch.
        session: the fetch session that repeats its last fetch, or None.
    """

    __slots__ = (
        "_last_fetch_leader_end",
        "_last_fetch_ms",
        "broker_epoch",
        "broker_id",
        "has_fetched",
        "last_caught_up_ms",
        "log_end_offset",
        "log_start_offset",
        "session",
    )

    def __init__(self, broker_id: BrokerId, last_caught_up_ms: int) -> None:
        self.broker_id = broker_id
        self.broker_epoch = -1
        self.log_end_offset: Offset = NO_OFFSET
        self.log_start_offset: Offset = NO_OFFSET
        self.last_caught_up_ms = last_caught_up_ms
        self.has_fetched = True
        self.session: SessionActivity | None = None
        self._last_fetch_leader_end: Offset = 0
        self._last_fetch_ms = 0

    def on_fetch(
        self,
        fetch_offset: Offset,
        log_start_offset: Offset,
        leader_log_end_offset: Offset,
        broker_epoch: int,
        now_ms: int,
    ) -> bool:
        """Record a fetch, and return True if the follower's log end offset changed.

        A follower that now fetches from the leader's log end at its previous fetch was caught
        up at that time: being slightly behind a busy leader is not lag.
        """
        if fetch_offset >= leader_log_end_offset:
            self.last_caught_up_ms = max(self.last_caught_up_ms, now_ms)
        elif fetch_offset >= self._last_fetch_leader_end and self._last_fetch_ms:
            self.last_caught_up_ms = max(self.last_caught_up_ms, self._last_fetch_ms)
        self.has_fetched = True
        moved = fetch_offset != self.log_end_offset
        self.log_end_offset = fetch_offset
        self.log_start_offset = log_start_offset
        self.broker_epoch = broker_epoch
        self._last_fetch_leader_end = leader_log_end_offset
        self._last_fetch_ms = now_ms
        return moved

    def adopt_offsets(self, earlier: FollowerProgress, leader_log_end_offset: Offset) -> None:
        """Keep the follower's offsets from the previous epoch of the same leader.

        Its lag counts from the new epoch on. Counterpart: Replica.resetReplicaState.
        """
        self.log_end_offset = earlier.log_end_offset
        self.log_start_offset = earlier.log_start_offset
        self.broker_epoch = earlier.broker_epoch
        self.has_fetched = False
        self._last_fetch_leader_end = leader_log_end_offset

    def update_caught_up_time_from_session(self, leader_log_end_offset: Offset) -> None:
        """Record that a follower at the log end was caught up at its session's last request.

        Call this before the log grows, and before the partition leaves the session.
        """
        session = self.session
        if (
            session is not None
            and session.fetched_ms > self.last_caught_up_ms
            and self.log_end_offset >= leader_log_end_offset
        ):
            self.last_caught_up_ms = session.fetched_ms

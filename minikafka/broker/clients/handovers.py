"""The facts that explain why a group was sent records again. Times are steady.

A consumer drops what it has prefetched in every rebalance, so a repeat alone means nothing. A handover is kept only if
the former member has dropped out, the offset has gone back, or the commit may be one too low.
"""

from dataclasses import dataclass
from math import inf
from typing import Literal, NamedTuple, Protocol

from minikafka.core.base.ids import Offset

HANDOVERS_MAX = 16
"""The latest handovers that a group keeps for each partition."""
CLOSING_MS = 500
"""A consumer that is closed disconnects within this time after it has left its group."""

type Departure = Literal["left", "killed", "silent", "unreachable", "late"]
"""It has left; or its session has expired while it was gone, connected or cut off; or it has missed a rebalance."""


class _Connection(Protocol):
    closed_ms: float


@dataclass(slots=True, eq=False)
class MemberLifetime:
    """One member, from its join to its departure.

    Attributes:
        advanced_ms, advanced_before_ms: when its last two commits of a new offset came; its join until then.
        connection: the one on which it has left.
        leave_reason: as the client has given it (KIP-800).
        has_held_records: it had held uncommitted records for its rebalance timeout when it departed.
        has_left_on_time: it has left one rebalance timeout after it was sent those records.
        has_returned: True if its consumer has joined again.
        is_static: True if it has a `group.instance.id`, so that it does not leave its group when it is closed.
    """

    member_id: str
    client_id: str
    joined_ms: int
    advanced_ms: int
    advanced_before_ms: int
    rebalance_timeout_ms: float = inf
    has_committed: bool = False
    departure: Departure | None = None
    departed_ms: int = 0
    connection: _Connection | None = None
    leave_reason: str = ""
    has_held_records: bool = False
    has_left_on_time: bool = False
    has_returned: bool = False
    is_static: bool = False

    def on_commit(self, now_ms: int, *, is_new: bool) -> None:
        """Note a commit, which may repeat an offset."""
        self.has_committed = True
        if is_new and now_ms != self.advanced_ms:
            self.advanced_before_ms, self.advanced_ms = self.advanced_ms, now_ms

    def has_advanced_after(self, time_ms: int) -> bool:
        """Return True if it has committed a new offset, in any partition, after this time."""
        return self.advanced_ms > max(time_ms, self.joined_ms)

    def on_join_accepted(self, rebalance_timeout_ms: float, *, is_static: bool) -> None:
        """Note the settings in its JoinGroup or its first heartbeat."""
        self.rebalance_timeout_ms, self.is_static = rebalance_timeout_ms, is_static

    def on_departed(self, departure: Departure, now_ms: int) -> None:
        """Note its end."""
        self.departure, self.departed_ms = departure, now_ms

    def on_left(self, reason: str, connection: _Connection) -> None:
        """Note the request with which it has left its group."""
        self.leave_reason, self.connection = reason, connection

    def on_returned(self) -> None:
        """Note that its consumer has joined again."""
        self.has_returned = True

    def note_held_records(self, *, has_left_on_time: bool) -> None:
        """Note that it had held uncommitted records for its rebalance timeout when it departed."""
        self.has_held_records = True
        self.has_left_on_time |= has_left_on_time

    def has_exceeded_poll_interval(self, now_ms: int) -> bool:
        """Return True if it has given that reason, or has dropped out with old records and was not closed."""
        if self.departure == "left" and self.leave_reason:
            return "poll" in self.leave_reason
        closed_ms = now_ms if self.connection is None else min(now_ms, self.connection.closed_ms)
        has_stayed = self.has_left_on_time or self.has_returned or closed_ms - self.departed_ms > CLOSING_MS
        return self.has_held_records and (self.departure == "late" or (self.departure == "left" and has_stayed))


class Committer(NamedTuple):
    """The client that has made a commit.

    Args:
        member_id: empty outside a membership.
        has_partition: False if it is known not to have had the partition.
    """

    client_id: str | None = None
    member_id: str = ""
    lifetime: MemberLifetime | None = None
    has_partition: bool = True


class Rewind(NamedTuple):
    """The committed offset of a group has gone back.

    Args:
        kind: by a member or a transaction, by a commit from outside, or because a new coordinator lacked a commit.
        is_deliberate: True if the consumer has sought back, too.
    """

    kind: Literal["commit", "reset", "lost"]
    offset: Offset
    previous: Offset
    committer: Committer = Committer()
    is_deliberate: bool = False


class Handover(NamedTuple):
    """A member has begun below the end of what its group had been sent.

    Args:
        start, end: the offsets that can come again. They may include markers.
        departure: None if `former` was still a member.
        resent: those of the offsets that have come again.
    """

    start: Offset
    end: Offset
    former: MemberLifetime
    successor: MemberLifetime
    departure: Departure | None
    rewind: Rewind | None
    resent: range = range(0)

    @property
    def may_have_a_cause(self) -> bool:
        """False for the prefetched records of an orderly rebalance. One record may come with a marker."""
        has_dropped_out = self.departure is not None and (
            self.departure != "left"
            or self.former.has_held_records
            or "poll" in self.former.leave_reason
            or not self.former.has_committed
        )
        return self.start < self.end and (has_dropped_out or self.rewind is not None or self.end - self.start <= 2)

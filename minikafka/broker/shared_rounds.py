"""Decides when the buffered Produce requests of a connection may share a round of replication.

As in Kafka, a connection's next request waits for the response to the one before. That decides what
a slow or frozen follower does to a producer. But a follower in this process replicates before the
event loop continues, and a round for each small request would cost twice as much as the append.

So the next request is appended early if the one before is certain to be committed in the current
drain of the `CallbackQueue`. No client can tell that from serial requests:

- The appends and the responses keep their order, and an append does not depend on the high watermark.
- Faults, timers and other clients are callbacks of the event loop, and the drain does not yield to
  the loop during a round. So a fault strikes before all of its requests, or after all of them.
- A round begins only while no other message is under way, so no new leader is announced during it.
- A follower counts as instant only after its fetch session has replicated a write within one drain,
  and only until the next fault of any link or broker. A slow, frozen or remote one never does.
- Fault rules, quotas, throttles and slow client links act on single requests, so they turn sharing
  off. A transactional request may have to wait for its coordinator, so it never joins a round.

Only a failure of a follower's real disk can interrupt a round. Its requests then wait for the ISR
together, and none is acknowledged before it is committed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

from minikafka.broker.net.links import LinkTable
from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.progress import SessionActivity


class _Append(Protocol):
    leader: PartitionLeader
    required_offset: Offset


class AwaitedCommit(Deferred[Any]):
    """The response to a Produce request that waits only for the replication of `appends`.

    It follows the replication only once it has a listener. In a round, only the oldest response has
    one, because the others cannot leave before it, and are usually committed by then.
    """

    __slots__ = ("appends",)

    appends: Sequence[_Append]

    def complete_if_committed(self) -> None:
        """Set the response if the outcome of every append is known."""
        raise NotImplementedError


class InstantFollowers:
    """The followers of one broker that replicate before the event loop continues."""

    def __init__(self, links: LinkTable, turns: CallbackQueue) -> None:
        self._links = links
        self._turns = turns
        self._fault_count = links.fault_count
        self._sessions: dict[BrokerId, SessionActivity | None] = {}

    def will_commit(self, awaited: AwaitedCommit) -> bool:
        """Return True if all replicas are certain to get these appends in the current drain."""
        if self._fault_count != self._links.fault_count:
            self._fault_count = self._links.fault_count
            self._sessions.clear()
        for append in awaited.appends:
            leader = append.leader
            if len(leader.isr) != len(leader.replicas):
                return False
            for follower, progress in leader.progress.items():
                if progress.session is None or self._sessions.get(follower) is not progress.session:
                    return False
        return True

    def observe(self, awaited: AwaitedCommit) -> None:
        """Note the followers that replicate these appends before the current drain ends."""
        behind = [
            (progress, append.required_offset)
            for append in awaited.appends
            for progress in append.leader.progress.values()
            if progress.log_end_offset < append.required_offset
        ]

        def note_those_that_caught_up() -> None:
            for progress, offset in behind:
                if progress.log_end_offset >= offset:
                    self._sessions[progress.broker_id] = progress.session

        self._turns.call_when_drained(note_those_that_caught_up)

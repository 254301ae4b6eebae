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
- Fault rules, races, quotas, throttles and slow client links act on single requests, so they turn
  sharing off. A transactional request may have to wait for its coordinator, so it never joins a round.

A round has three steps. The dispatcher passes each request to the usual handler, which appends it and
calls `SharedRound.try_join` instead of waiting. `SharedRound.replicate` then waits once for all partitions.
Finally, the dispatcher sends the responses. A request that cannot join ends the round, and waits on its own.

Other clients wait while a round lasts. `requests/round_limit.py` keeps rounds short beside a light client.

Only a failure of a follower's real disk can interrupt a round. Its requests then wait for the ISR
together, and none is acknowledged before it is committed.
"""

from collections.abc import Sequence

from minikafka.broker.clients.write import Write
from minikafka.broker.net.links import LinkTable
from minikafka.broker.net.turns import CallbackQueue
from minikafka.broker.partition import Partition
from minikafka.broker.pending_acks import PendingAck, await_acks
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import BrokerId
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.progress import SessionActivity


class InstantFollowers:
    """The followers of one broker that replicate before the event loop continues."""

    def __init__(self, links: LinkTable, turns: CallbackQueue) -> None:
        self._links = links
        self._turns = turns
        self._fault_count = links.fault_count
        self._sessions: dict[BrokerId, SessionActivity | None] = {}

    def will_commit(self, leader: PartitionLeader) -> bool:
        """Return True if all replicas are certain to get this leader's appends in the current drain."""
        if self._fault_count != self._links.fault_count:
            self._fault_count = self._links.fault_count
            self._sessions.clear()
        for follower, progress in leader.progress.items():
            if progress.session is None or self._sessions.get(follower) is not progress.session:
                return False
        return len(leader.isr) == len(leader.replicas)

    def observe(self, acks: Sequence[PendingAck]) -> None:
        """Note the followers that replicate these appends before the current drain ends."""
        behind = [
            (progress, ack.required_offset)
            for ack in acks
            for progress in ack.leader.progress.values()
            if progress.log_end_offset < ack.required_offset
        ]

        def note_those_that_caught_up() -> None:
            for progress, offset in behind:
                if progress.log_end_offset >= offset:
                    self._sessions[progress.broker_id] = progress.session

        self._turns.call_when_drained(note_those_that_caught_up)


class SharedRound:
    """The appends of the requests in one round. They wait for the replicas together.

    Attributes:
        now_timestamp_ms: the wall-clock time of all appends. Each request had arrived by then.
        acks: one for all batches of each partition. Only the first batch of a partition is announced
            when it is appended; `replicate` announces the others.
        open_write: what the history of clients keeps of the last request, if the next one may extend it. That
            holds for consecutive requests without idempotence to one partition, which share their outcome.
    """

    def __init__(self, followers: InstantFollowers, turns: CallbackQueue, now_timestamp_ms: int) -> None:
        self.now_timestamp_ms = now_timestamp_ms
        self._followers = followers
        self._turns = turns
        self.acks: dict[Partition, PendingAck] = {}
        self.open_write: Write | None = None

    def try_join(self, acks: Sequence[PendingAck]) -> bool:
        """Take over the wait of a request, unless one of its partitions may not commit in this drain."""
        joined = self.acks
        for ack in acks:
            if ack.partition not in joined and not self._followers.will_commit(ack.leader):
                self._followers.observe(acks)
                return False
        for ack in acks:
            first = joined.setdefault(ack.partition, ack)
            if first is not ack:
                first.results += ack.results
                if ack.required_offset > first.required_offset:  # that of a duplicate is lower
                    first.required_offset = ack.required_offset
        return True

    def replicate(self, replicas: ReplicaManager, deadline_ms: int) -> Deferred[None] | None:
        """Return a value that is set when the results of all joined requests are final; None if they are."""
        for partition in self.acks:
            replicas.announce_log_end(partition)
        committed = await_acks(self.acks.values(), None, replicas.purgatory, deadline_ms)
        if committed is not None:
            self._turns.must_finish.append(committed)
        return committed

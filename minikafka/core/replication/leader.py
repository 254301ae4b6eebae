"""The leader of one partition: tracks its followers, the high watermark and the ISR.

Does not send or wait: the broker wakes waiting requests, and sends the result of
`isr_change_to_request` to the controller. Counterpart: kafka.cluster.Partition. KIP-497, KIP-903,
KAFKA-15583.

Rules of this file
    acks-all-needs-min-isr: acks=all writes nothing while the ISR is below min.insync.replicas.
    watermark-waits-for-electable: The high watermark waits for every replica that the
        controller may elect: the ISR, and a larger ISR already requested.
    watermark-needs-min-isr: The high watermark does not advance while the ISR is below
        min.insync.replicas, from Kafka 3.7 on.
    controller-changes-isr: Only a metadata record of the controller changes the ISR.
"""

from collections.abc import Callable

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_OFFSET, BrokerId, LeaderEpoch, Offset
from minikafka.core.base.release_rules import NEWEST_RULES, ReleaseRules
from minikafka.core.log.partition_log import AppendInfo, PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.records.batch import Batch
from minikafka.core.replication.isr import effective_min_isr, is_caught_up, may_join_isr
from minikafka.core.replication.progress import FollowerProgress, SessionActivity


class IsrRequest(Struct, frozen=True):
    """The ISR that a leader requests, and the broker epoch of each member's last fetch."""

    isr: tuple[BrokerId, ...]
    broker_epochs: tuple[int, ...]
    leader_epoch: LeaderEpoch
    partition_epoch: int


class PartitionLeader:
    """Leads one partition for one leader epoch.

    Invariant: `isr` contains `broker_id` and is a subset of `replicas`.
    Invariant: the high watermark is at most the log end offset of each member of the maximal
    ISR, unless a member lost its tail afterwards.

    Args:
        eligible: returns True if the controller would accept a broker with that broker epoch
            into the ISR: it is alive, and the epoch is current (KIP-841, KIP-903).
        tenure: identifies a period in which this broker leads without interruption, and so
            truncates nothing. A waiting request compares it to know that its batch is still in
            the log. Pass the previous tenure if only the epoch changed; None starts a new one.
    """

    __slots__ = (
        "_eligible",
        "broker_id",
        "isr",
        "lag_max_ms",
        "leader_epoch",
        "leader_epoch_start_offset",
        "log",
        "partition_epoch",
        "pending_isr",
        "progress",
        "replicas",
        "rules",
        "tenure",
    )

    def __init__(
        self,
        log: PartitionLog,
        broker_id: BrokerId,
        *,
        replicas: tuple[BrokerId, ...],
        isr: tuple[BrokerId, ...],
        leader_epoch: LeaderEpoch,
        partition_epoch: int,
        lag_max_ms: int,
        now_ms: int,
        eligible: Callable[[BrokerId, int], bool] = lambda broker_id, broker_epoch: True,
        tenure: object | None = None,
        rules: ReleaseRules = NEWEST_RULES,
    ) -> None:
        self.rules = rules
        self._eligible = eligible
        self.tenure = object() if tenure is None else tenure
        self.log = log
        self.broker_id = broker_id
        self.replicas = replicas
        self.isr = isr
        self.leader_epoch = leader_epoch
        self.partition_epoch = partition_epoch
        self.lag_max_ms = lag_max_ms
        self.leader_epoch_start_offset = log.log_end_offset
        self.pending_isr: tuple[BrokerId, ...] | None = None
        # In-sync followers get a full lag time to fetch for the first time.
        self.progress = {
            replica: FollowerProgress(replica, now_ms if replica in isr else -lag_max_ms - 1)
            for replica in replicas
            if replica != broker_id
        }

    def adopt_follower_offsets(self, previous: PartitionLeader) -> None:
        """Keep the offsets of the in-sync followers if this broker also led the preceding leader epoch.

        Any other follower must fetch before it joins the ISR, as in Kafka. It may have been removed
        and added again in the meantime, and have deleted its log.

        DIVERGENCE(skipped-leader-epoch): Kafka keeps them even if it has missed an epoch, in which
        another leader may have made the followers truncate their logs.
        """
        if previous.leader_epoch + 1 != self.leader_epoch:
            return
        for replica, progress in self.progress.items():
            if replica in self.isr and replica in previous.progress:
                progress.adopt_offsets(previous.progress[replica], self.leader_epoch_start_offset)

    @property
    def min_isr(self) -> int:
        """How many in-sync replicas acks=all needs."""
        if not self.rules.caps_min_isr:
            return self.log.config.min_insync_replicas
        return effective_min_isr(self.log.config.min_insync_replicas, len(self.replicas))

    @property
    def maximal_isr(self) -> tuple[BrokerId, ...]:
        """The ISR, plus the members of an ISR request that is still pending (KIP-497)."""
        pending = self.pending_isr
        if pending is None:
            return self.isr
        return tuple(r for r in self.replicas if r in self.isr or r in pending)

    def append(
        self, batch: Batch, acks: int, now_timestamp_ms: int, origin: AppendOrigin = AppendOrigin.CLIENT
    ) -> AppendInfo:
        """Append one validated batch to the log.

        Args:
            batch: validated by `records.validate`; this sets its offset and epoch in place.
            acks: -1, 0 or 1, from the produce request.
            now_timestamp_ms: wall clock, for LogAppendTime.
            origin: a client, or a coordinator on this broker.

        Raises:
            KafkaError: NOT_ENOUGH_REPLICAS for acks=-1 with too small an ISR, even if the batch
                is a duplicate; or any error of `append_as_leader`. Nothing was written then.
        """
        if acks == -1 and self._is_under_min_isr(self.isr):
            raise KafkaError(
                ErrorCode.NOT_ENOUGH_REPLICAS,
                f"The size of the current ISR {len(self.isr)} is insufficient to satisfy the "
                f"min.isr requirement of {self.min_isr} for partition {self.log.partition}",
            )
        # An idle follower is about to fall behind, so its lag must count from its last request.
        end = self.log.log_end_offset
        for progress in self.progress.values():
            if progress.log_end_offset >= end:
                progress.update_caught_up_time_from_session(end)
        return self.log.append_as_leader(batch, self.leader_epoch, now_timestamp_ms=now_timestamp_ms, origin=origin)

    def on_follower_fetch(
        self, follower: BrokerId, fetch_offset: Offset, log_start_offset: Offset, broker_epoch: int, now_ms: int
    ) -> bool:
        """Record a follower's progress, and return True if the high watermark advanced.

        A fetch at offset n means that the follower's log has everything below n. Ignore a fetch
        with an older broker epoch: it may arrive after a fetch of the restarted broker, which
        uses another connection (KIP-903, Replica.updateFetchStateOrThrow).

        Raises:
            KafkaError: NOT_LEADER_OR_FOLLOWER if `follower` is not a replica: one of the two
                brokers has outdated metadata, and the follower retries.
        """
        progress = self.progress.get(follower)
        if progress is None:
            raise KafkaError(
                ErrorCode.NOT_LEADER_OR_FOLLOWER, f"Replica {follower} is not a replica of {self.log.partition}"
            )
        if -1 < broker_epoch < progress.broker_epoch:
            return False
        moved = progress.on_fetch(fetch_offset, log_start_offset, self.log.log_end_offset, broker_epoch, now_ms)
        return moved and self.maybe_advance_high_watermark(now_ms)

    def on_removed_from_fetch_session(self, session: SessionActivity) -> None:
        """Stop counting the requests of a fetch session as fetches of this partition."""
        for progress in self.progress.values():
            if progress.session is session:
                progress.update_caught_up_time_from_session(self.log.log_end_offset)
                progress.session = None

    def maybe_advance_high_watermark(self, now_ms: int) -> bool:
        """Advance the high watermark as far as all awaited replicas allow; return True if so.

        It does not move while the ISR is below min.insync.replicas (KAFKA-15583). It also waits
        for a caught-up follower outside the ISR, which could otherwise never reach it under
        load.
        """
        log = self.log
        if log.high_watermark >= log.log_end_offset:
            return False
        if self._is_under_min_isr(self.isr) and self.rules.watermark_needs_min_isr:
            return False
        lowest = log.log_end_offset
        isr = self.isr
        for replica, progress in self.progress.items():
            # NO_OFFSET is below every offset, so an in-sync follower that has not fetched from
            # this leader holds the high watermark where it is.
            end = progress.log_end_offset
            if end < lowest and (replica in isr or self._holds_back_high_watermark(replica, progress, now_ms)):
                lowest = end
        return lowest > log.high_watermark and log.advance_high_watermark(lowest)

    def _holds_back_high_watermark(self, replica: BrokerId, progress: FollowerProgress, now_ms: int) -> bool:
        """Return True if the high watermark must not pass a follower in the ISR or about to join."""
        pending = self.pending_isr
        if replica in self.isr or (pending is not None and replica in pending):
            return True
        return (
            progress.log_end_offset != NO_OFFSET
            and self._is_caught_up(progress, now_ms)
            and self._eligible(replica, progress.broker_epoch)
        )

    def acks_all_error_after_append(self) -> ErrorCode:
        """Return the error code for an acks=all request once the high watermark reaches it (R12)."""
        if self._is_under_min_isr(self.maximal_isr):
            return ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
        return ErrorCode.NONE

    def isr_change_to_request(self, now_ms: int) -> IsrRequest | None:
        """Return the ISR to request from the controller, or None if no change is needed.

        Only one request is pending at a time: the caller sets `pending_isr` when it sends one.
        A follower is dropped after lagging for replica.lag.time.max.ms. It is added if
        `may_join_isr` allows it (KAFKA-7128, KIP-903) and it has fetched since it was dropped:
        below min.insync.replicas the high watermark does not move, so a dead follower would
        seem caught up.

        DIVERGENCE(rejoin-without-fetch): a follower at the log end needs no such fetch.
        """
        if self.pending_isr is not None:
            return None
        # The sender replaces -1 with this broker's current epoch.
        epochs = {self.broker_id: -1}
        for replica, progress in self.progress.items():
            if replica in self.isr:
                keep = self._is_caught_up(progress, now_ms)
            else:
                keep = (
                    (progress.has_fetched or self._is_caught_up(progress, now_ms))
                    and may_join_isr(progress.log_end_offset, self.log.high_watermark, self.leader_epoch_start_offset)
                    and self._eligible(replica, progress.broker_epoch)
                )
            if keep:
                epochs[replica] = progress.broker_epoch
        # Kafka's leader sends a hash set, in which small broker ids are in ascending order.
        isr = tuple(sorted(epochs))
        if list(isr) == sorted(self.isr):
            return None
        return IsrRequest(
            isr=isr,
            broker_epochs=tuple(epochs[replica] for replica in isr),
            leader_epoch=self.leader_epoch,
            partition_epoch=self.partition_epoch,
        )

    def on_partition_changed(
        self, isr: tuple[BrokerId, ...], partition_epoch: int, now_ms: int, replicas: tuple[BrokerId, ...] | None = None
    ) -> bool:
        """Apply a partition change of the controller; return True if the high watermark advanced.

        Args:
            replicas: None keeps the current ones. The progress of a new replica is unknown,
                even if it was a replica before.
        """
        if partition_epoch < self.partition_epoch:
            return False
        if replicas is not None and replicas != self.replicas:
            self._update_replicas(replicas)
        for replica, progress in self.progress.items():
            if replica in self.isr and replica not in isr:
                progress.has_fetched = False
        self.isr = isr
        self.partition_epoch = partition_epoch
        # The controller refuses requests of older partition epochs, so none is still pending.
        self.pending_isr = None
        return self.maybe_advance_high_watermark(now_ms)

    def _update_replicas(self, replicas: tuple[BrokerId, ...]) -> None:
        self.replicas = replicas
        old = self.progress
        self.progress = {
            replica: old.get(replica) or FollowerProgress(replica, -self.lag_max_ms - 1)
            for replica in replicas
            if replica != self.broker_id
        }

    def _is_under_min_isr(self, isr: tuple[BrokerId, ...]) -> bool:
        # The second comparison implies the first, which is only cheaper.
        return len(isr) < self.log.config.min_insync_replicas and len(isr) < self.min_isr

    def _is_caught_up(self, progress: FollowerProgress, now_ms: int) -> bool:
        return is_caught_up(
            progress.log_end_offset, self.log.log_end_offset, progress.last_caught_up_ms, now_ms, self.lag_max_ms
        )

    def check_invariants(self) -> None:
        """Assert the invariants that the docstring of this class states."""
        assert self.broker_id in self.isr, (self.broker_id, self.isr)
        assert all(replica in self.replicas for replica in self.isr), (self.isr, self.replicas)
        self.log.check_invariants()

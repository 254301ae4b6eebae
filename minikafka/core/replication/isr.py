"""The rules for in-sync replicas.

Counterpart: the predicates of kafka.cluster.Partition. KIP-16 (lag by time), KIP-497 (maximal
ISR), KAFKA-7152, KAFKA-15583.

Rules of this file
    isr-join-at-watermark: A follower may join the ISR once it has reached the high watermark
        and the start of the leader's epoch.
    isr-leave-after-lag: A follower at the leader's log end is in sync, and one behind it stays
        in sync for replica.lag.time.max.ms.
"""

from minikafka.core.base.ids import NO_OFFSET, Offset


def is_caught_up(
    log_end_offset: Offset, leader_log_end_offset: Offset, last_caught_up_ms: int, now_ms: int, lag_max_ms: int
) -> bool:
    """Return True if a follower counts as in sync.

    A follower at the leader's log end is in sync however old its last fetch is (KAFKA-7152). A
    follower behind it is in sync for `lag_max_ms` after it was last caught up (KIP-16).

    >>> is_caught_up(5, 5, 0, 90_000, 30_000)
    True
    >>> is_caught_up(4, 5, 0, 30_001, 30_000)
    False
    """
    return log_end_offset >= leader_log_end_offset or now_ms - last_caught_up_ms <= lag_max_ms


def may_join_isr(log_end_offset: Offset, leader_high_watermark: Offset, leader_epoch_start_offset: Offset) -> bool:
    """Return True if a follower outside the ISR has enough of the log to join it.

    Reaching the high watermark alone is not enough: a new leader's high watermark may be below
    what was committed before its epoch (KAFKA-7128). `NO_OFFSET` stands for a follower that has
    not fetched in this epoch, which may not join.

    >>> may_join_isr(7, 5, 7)
    True
    >>> may_join_isr(6, 5, 7)
    False
    """
    return (
        log_end_offset != NO_OFFSET
        and log_end_offset >= leader_high_watermark
        and log_end_offset >= leader_epoch_start_offset
    )


def effective_min_isr(min_insync_replicas: int, replica_count: int) -> int:
    """Return how many in-sync replicas acks=all needs: at most the number of replicas.

    >>> effective_min_isr(2, 1)
    1
    """
    return min(min_insync_replicas, replica_count)

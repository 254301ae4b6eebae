"""The partition leader: high watermark, acks and proposed ISR changes."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.replication.progress import SessionActivity
from tests.support.builders import NOW_TIMESTAMP_MS, append, batch_of, open_log

LAG_MS = 30_000
EPOCH = 5


def leader_of(
    isr: tuple[int, ...] = (1, 2, 3), written: int = 0, now_ms: int = 0, gone: tuple[int, ...] = (), **config: Any
) -> PartitionLeader:
    """Return broker 1 leading replicas 1, 2 and 3 in epoch 5, with older records in its log."""
    log = open_log(**config)
    if written:
        append(log, written, epoch=4)
    return PartitionLeader(
        log,
        1,
        replicas=(1, 2, 3),
        isr=isr,
        leader_epoch=EPOCH,
        partition_epoch=7,
        lag_max_ms=LAG_MS,
        now_ms=now_ms,
        eligible=lambda broker_id, broker_epoch: broker_id not in gone and broker_epoch == 100 + broker_id,
    )


def write(leader: PartitionLeader, count: int, acks: int = 1) -> None:
    """Append one batch and let the watermark follow, as the broker does."""
    leader.append(batch_of(*[1_000] * count), acks, NOW_TIMESTAMP_MS)
    leader.maybe_advance_high_watermark(0)


def fetched(leader: PartitionLeader, follower: int, offset: int, now_ms: int = 0) -> bool:
    """Let a follower fetch; say whether the watermark moved."""
    return leader.on_follower_fetch(follower, offset, 0, 100 + follower, now_ms)


# --- the high watermark ---


def test_high_watermark_is_the_lowest_log_end_in_the_isr() -> None:
    leader = leader_of()
    write(leader, 3)
    assert not fetched(leader, 2, 3)
    assert leader.log.high_watermark == 0
    assert fetched(leader, 3, 2)
    assert leader.log.high_watermark == 2
    assert fetched(leader, 3, 3)
    assert leader.log.high_watermark == 3
    leader.check_invariants()


def test_silent_in_sync_replica_holds_the_watermark_back() -> None:
    """A member of the ISR that has not fetched in this epoch counts as holding nothing."""
    leader = leader_of()
    write(leader, 2)
    fetched(leader, 2, 2)
    assert leader.log.high_watermark == 0


def test_follower_outside_isr_does_not_hold_back_high_watermark() -> None:
    """Once it has been behind for longer than the lag time it does not count."""
    leader = leader_of(isr=(1, 2))
    write(leader, 2)
    assert fetched(leader, 2, 2)
    assert leader.log.high_watermark == 2


def test_recently_caught_up_follower_outside_the_isr_holds_back_the_watermark() -> None:
    """Otherwise it could never reach the high watermark of a busy partition."""
    leader = leader_of(isr=(1, 2))
    fetched(leader, 3, 0, now_ms=1_000)
    leader.append(batch_of(1_000), 1, NOW_TIMESTAMP_MS)
    assert not fetched(leader, 2, 1, now_ms=2_000)
    assert leader.maybe_advance_high_watermark(1_000 + LAG_MS) is False
    assert leader.maybe_advance_high_watermark(1_001 + LAG_MS) is True
    assert leader.log.high_watermark == 1


def test_fenced_follower_outside_the_isr_does_not_hold_back_the_high_watermark() -> None:
    """A fenced broker cannot join the ISR (KIP-841)."""
    leader = leader_of(isr=(1, 2), gone=(3,))
    fetched(leader, 3, 0, now_ms=1_000)
    leader.append(batch_of(1_000), 1, NOW_TIMESTAMP_MS)
    assert fetched(leader, 2, 1, now_ms=1_001)
    assert leader.log.high_watermark == 1


def test_follower_with_a_stale_broker_epoch_is_not_proposed_for_the_isr() -> None:
    """It may have lost records in the restart since that fetch (KIP-903)."""
    leader = leader_of(isr=(1, 2))
    leader.on_follower_fetch(3, 0, 0, 99, 0)
    assert leader.isr_change_to_request(0) is None
    fetched(leader, 3, 0)
    assert leader.isr_change_to_request(0) is not None


def test_late_fetch_with_an_old_broker_epoch_is_ignored() -> None:
    """A dead process's last fetch may arrive after its successor's first one (KIP-903)."""
    leader = leader_of(isr=(1, 2), written=5)
    assert not leader.on_follower_fetch(3, 5, 0, 103, 10)
    leader.on_follower_fetch(3, 2, 0, 50, 20)
    assert leader.progress[3].log_end_offset == 5
    wish = leader.isr_change_to_request(30)
    assert wish is not None
    assert 3 in wish.isr


def test_high_watermark_waits_for_a_replica_pending_isr_addition() -> None:
    """While an ISR change is in flight the larger of the two sets counts (KIP-497)."""
    leader = leader_of(isr=(1, 2))
    leader.pending_isr = (1, 2, 3)
    assert leader.maximal_isr == (1, 2, 3)
    write(leader, 1)
    fetched(leader, 2, 1)
    assert leader.log.high_watermark == 0
    assert leader.on_partition_changed((1, 2), 8, 0)
    assert leader.log.high_watermark == 1


def test_high_watermark_waits_for_a_replica_pending_isr_removal() -> None:
    leader = leader_of()
    write(leader, 1)
    fetched(leader, 2, 1)
    leader.pending_isr = (1, 2)
    assert leader.maximal_isr == (1, 2, 3)
    assert not leader.maybe_advance_high_watermark(0)
    assert leader.on_partition_changed((1, 2), 8, 0)
    assert leader.log.high_watermark == 1


def test_sole_replica_commits_on_append() -> None:
    leader = PartitionLeader(
        open_log(), 1, replicas=(1,), isr=(1,), leader_epoch=0, partition_epoch=0, lag_max_ms=LAG_MS, now_ms=0
    )
    write(leader, 2)
    assert leader.log.high_watermark == 2


def test_high_watermark_does_not_advance_below_min_isr() -> None:
    """KAFKA-15583."""
    leader = leader_of(isr=(1,), min_insync_replicas=2)
    write(leader, 1)
    assert not leader.maybe_advance_high_watermark(LAG_MS * 2)
    assert leader.log.high_watermark == 0
    fetched(leader, 2, 1)
    assert leader.log.high_watermark == 0
    assert leader.on_partition_changed((1, 2), 8, 0)
    assert leader.log.high_watermark == 1


def test_follower_truncation_does_not_lower_the_high_watermark() -> None:
    """The high watermark never falls, because consumers may have read up to it."""
    leader = leader_of()
    write(leader, 3)
    fetched(leader, 2, 3)
    fetched(leader, 3, 3)
    assert not fetched(leader, 3, 1)
    assert leader.log.high_watermark == 3


def test_unknown_follower_is_refused() -> None:
    """A fetch from a broker that is not a replica is refused and not tracked."""
    leader = leader_of()
    with pytest.raises(KafkaError) as refused:
        fetched(leader, 9, 0)
    assert refused.value.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert 9 not in leader.progress


# --- acks ---


def test_acks_all_is_refused_under_min_isr_before_anything_is_written() -> None:
    """NOT_ENOUGH_REPLICAS promises that the batch is in no log (R12)."""
    leader = leader_of(isr=(1,), min_insync_replicas=2)
    with pytest.raises(KafkaError) as refused:
        leader.append(batch_of(), -1, NOW_TIMESTAMP_MS)
    assert refused.value.code == ErrorCode.NOT_ENOUGH_REPLICAS
    assert leader.log.log_end_offset == 0


@pytest.mark.parametrize("acks", [0, 1])
def test_min_isr_applies_only_to_acks_all(acks: int) -> None:
    leader = leader_of(isr=(1,), min_insync_replicas=2)
    assert leader.append(batch_of(), acks, NOW_TIMESTAMP_MS).base_offset == 0


def test_append_uses_the_current_leader_epoch() -> None:
    leader = leader_of(written=2)
    write(leader, 1)
    assert leader.log.epochs.entries[-1] == (EPOCH, 2)


def test_acks_all_gets_not_enough_replicas_after_append_if_the_isr_shrinks_below_min_isr() -> None:
    leader = leader_of(min_insync_replicas=2)
    assert leader.acks_all_error_after_append() == ErrorCode.NONE
    leader.on_partition_changed((1,), 8, 0)
    assert leader.acks_all_error_after_append() == ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    leader.pending_isr = (1, 2)
    assert leader.acks_all_error_after_append() == ErrorCode.NONE


def test_min_isr_is_bounded_by_the_replicas() -> None:
    """A topic of three replicas never needs more than three."""
    assert leader_of(min_insync_replicas=5).min_isr == 3


# --- the ISR ---


def test_lagging_follower_is_proposed_for_isr_removal() -> None:
    """After more than replica.lag.time.max.ms behind, and not a millisecond before (KIP-16)."""
    leader = leader_of()
    write(leader, 1)
    fetched(leader, 2, 1, now_ms=LAG_MS)
    assert leader.isr_change_to_request(LAG_MS) is None
    wish = leader.isr_change_to_request(LAG_MS + 1)
    assert wish == IsrRequest((1, 2), (-1, 102), EPOCH, 7)


def test_idle_follower_stays_in_the_isr() -> None:
    """At the end of a log that nobody writes to there is nothing to fetch (KAFKA-7152)."""
    leader = leader_of()
    fetched(leader, 2, 0)
    fetched(leader, 3, 0)
    assert leader.isr_change_to_request(LAG_MS * 100) is None


def test_in_sync_follower_gets_a_full_lag_time_for_its_first_fetch() -> None:
    leader = leader_of(written=1, now_ms=50_000)
    assert leader.isr_change_to_request(50_000 + LAG_MS) is None
    wish = leader.isr_change_to_request(50_001 + LAG_MS)
    assert wish is not None
    assert wish.isr == (1,)


def test_follower_joins_the_isr_only_after_reaching_high_watermark_and_epoch_start() -> None:
    """Below either of them it may lack what is, or will be, committed (KAFKA-7128)."""
    leader = leader_of(isr=(1, 2), written=4)
    fetched(leader, 2, 2)
    assert leader.log.high_watermark == 2
    fetched(leader, 3, 2)
    assert leader.isr_change_to_request(0) is None, "at the watermark, below the start of the epoch"
    fetched(leader, 3, 4)
    assert leader.isr_change_to_request(0) == IsrRequest((1, 2, 3), (-1, 102, 103), EPOCH, 7)


def test_follower_below_the_watermark_does_not_join_the_isr() -> None:
    """It lacks records that consumers have read."""
    leader = leader_of(isr=(1, 2))
    write(leader, 4)
    fetched(leader, 2, 4)
    fetched(leader, 3, 3)
    assert leader.isr_change_to_request(0) is None


def test_follower_that_never_fetched_does_not_join_the_isr() -> None:
    """A follower must fetch before it joins the ISR, even if the log is empty."""
    assert leader_of(isr=(1, 2)).isr_change_to_request(0) is None


def test_removed_follower_must_fetch_again_to_rejoin_the_isr() -> None:
    """Below min.insync.replicas the high watermark stops, so even a dead follower is at it."""
    leader = leader_of(min_insync_replicas=2)
    for follower in (2, 3):
        fetched(leader, follower, 0)
    write(leader, 1)
    wish = leader.isr_change_to_request(LAG_MS + 1)
    assert wish is not None
    assert wish.isr == (1,)
    leader.on_partition_changed((1,), 8, LAG_MS + 1)
    assert leader.isr_change_to_request(LAG_MS + 1) is None
    fetched(leader, 3, 0, now_ms=LAG_MS + 2)
    assert leader.isr_change_to_request(LAG_MS + 2) == IsrRequest((1, 3), (-1, 103), EPOCH, 8)


def test_only_one_isr_change_is_in_flight() -> None:
    leader = leader_of(isr=(1,))
    fetched(leader, 2, 0)
    wish = leader.isr_change_to_request(0)
    assert wish is not None
    leader.pending_isr = wish.isr
    fetched(leader, 3, 0)
    assert leader.isr_change_to_request(0) is None
    leader.on_partition_changed((1, 2), 8, 0)
    following = leader.isr_change_to_request(0)
    assert following is not None
    assert (following.isr, following.partition_epoch) == ((1, 2, 3), 8)


def test_proposed_isr_is_in_replica_assignment_order() -> None:
    leader = leader_of(isr=(3, 1))
    fetched(leader, 3, 0)
    fetched(leader, 2, 0)
    wish = leader.isr_change_to_request(0)
    assert wish is not None
    assert wish.isr == (1, 2, 3)


def test_leader_ignores_an_isr_update_with_an_older_partition_epoch() -> None:
    """An outdated partition state is ignored, and the pending ISR change is kept."""
    leader = leader_of()
    leader.pending_isr = (1, 2)
    assert not leader.on_partition_changed((1,), 6, 0)
    assert (leader.isr, leader.partition_epoch, leader.pending_isr) == ((1, 2, 3), 7, (1, 2))


def test_invariant_check_raises_if_the_isr_lacks_the_leader_or_contains_a_non_replica() -> None:
    """`check_invariants` sees a leader outside its own ISR, and a stranger inside."""
    leader = leader_of()
    leader.isr = (2, 3)
    with pytest.raises(AssertionError):
        leader.check_invariants()
    leader.isr = (1, 9)
    with pytest.raises(AssertionError):
        leader.check_invariants()


@pytest.mark.parametrize("leaves", [False, True])
def test_idle_followers_lag_time_counts_from_the_last_fetch_in_its_fetch_session(leaves: bool) -> None:
    """Neither a check nor a session that has dropped the partition renews that time."""
    leader = leader_of()
    session = SessionActivity()
    for follower in (2, 3):
        fetched(leader, follower, 0)
        leader.progress[follower].session = session
    session.fetched_ms = LAG_MS * 10
    if leaves:
        leader.on_removed_from_fetch_session(session)
        session.fetched_ms = LAG_MS * 11
    assert leader.isr_change_to_request(LAG_MS * 11) is None
    write(leader, 1)
    assert leader.isr_change_to_request(LAG_MS * 11) is None
    wish = leader.isr_change_to_request(LAG_MS * 11 + 1)
    assert wish is not None
    assert wish.isr == (1,)


@pytest.mark.parametrize(("epochs_later", "wanted_isr"), [(1, None), (2, (1,))])
def test_idle_followers_stay_in_sync_only_if_the_leader_has_missed_no_epoch(
    epochs_later: int, wanted_isr: tuple[int, ...] | None
) -> None:
    previous = leader_of(written=3)
    for follower in (2, 3):
        fetched(previous, follower, 3)
    leader = leader_of(written=3)
    leader.leader_epoch += epochs_later
    leader.adopt_follower_offsets(previous)
    request = leader.isr_change_to_request(LAG_MS + 1)
    assert (request and request.isr) == wanted_isr

"""Leader elections from the ISR, and from outside it if that is allowed."""

import uuid

import pytest
from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.metadata.controller_commands import NewTopic
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.leadership import (
    change_partition,
    change_partition_in_image,
    elect_leader,
    eligible_leader_replicas,
    is_unclean_election,
    last_known_leader,
    new_partition_record,
    partition_changes_on_unfence,
    partition_changes_to_await_comparison,
)
from minikafka.core.metadata.metadata_records import PartitionChanged
from tests.unit.core.metadata.clusters import Cluster

_ID = uuid.UUID(int=1)


def _partition(
    leader: int,
    isr: tuple[int, ...],
    elr: tuple[int, ...] = (),
    last: tuple[int, ...] = (),
    *,
    recovering: bool = False,
) -> PartitionImage:
    return PartitionImage(leader, 5, 8, (1, 2, 3), isr, elr, recovering, last)


def _change(
    partition: PartitionImage,
    isr: tuple[int, ...],
    alive: tuple[int, ...],
    *,
    min_isr: int | None = 2,
    recovering: bool | None = None,
    unclean: bool = False,
    unclean_shutdown: tuple[int, ...] = (),
) -> PartitionChanged:
    """Return the record of a change that there must be."""
    record = change_partition(
        _ID,
        0,
        partition,
        isr,
        alive.__contains__,
        min_isr=min_isr,
        recovering=recovering,
        unclean=unclean,
        unclean_shutdown=unclean_shutdown,
    )
    assert record is not None
    return record


@pytest.mark.parametrize(
    ("leader", "isr", "alive", "elected"),
    [
        (2, (1, 2, 3), (1, 2, 3), 2),  # stays, though it is not the preferred one
        (2, (1, 2, 3), (1, 3), 1),
        (1, (2, 3), (1, 2, 3), 2),  # alive, but out of the ISR
        (1, (3,), (2, 3), 3),
        (1, (1,), (2, 3), NO_LEADER),
        (1, (), (1, 2, 3), NO_LEADER),
    ],
)
def test_clean_election_takes_the_first_live_replica_in_sync(
    leader: int, isr: tuple[int, ...], alive: tuple[int, ...], elected: int
) -> None:
    """The current leader stays if it is still eligible."""
    assert elect_leader(_partition(leader, isr), isr, alive.__contains__) == (elected, False)


def test_election_is_unclean_only_if_no_isr_member_is_alive() -> None:
    alive = (2, 3).__contains__
    assert elect_leader(_partition(1, (1, 3)), (1, 3), alive, unclean=True) == (3, False)
    assert elect_leader(_partition(1, (1,)), (1,), alive, unclean=True) == (2, True)


def test_preferred_election_keeps_the_leader_unless_the_preferred_replica_is_in_the_isr() -> None:
    alive = (1, 2, 3).__contains__
    assert elect_leader(_partition(2, (1, 2)), (1, 2), alive, preferred=True) == (1, False)
    assert elect_leader(_partition(2, (2, 3)), (2, 3), alive, preferred=True) == (2, False)


def test_elr_member_is_elected_only_if_the_isr_is_empty() -> None:
    alive = (1, 2, 3).__contains__
    gone = _partition(NO_LEADER, (), (2, 3))
    assert elect_leader(gone, (), alive, elr=(2, 3)) == (2, False)
    assert elect_leader(gone, (), (3,).__contains__, elr=(2, 3)) == (3, False)
    assert elect_leader(_partition(1, (1,), (2,)), (1,), (2,).__contains__, elr=(2,)) == (NO_LEADER, False)


@pytest.mark.parametrize(
    ("isr", "elr", "last", "alive", "elected"),
    [
        ((), (), (3,), (1, 3), (3, True)),
        ((), (), (3,), (1, 2), (NO_LEADER, False)),  # KAFKA-19522: not while it is fenced
        ((), (2,), (3,), (3,), (NO_LEADER, False)),  # somebody else is known to be complete
        ((2,), (), (3,), (3,), (NO_LEADER, False)),
        ((), (), (), (1, 2, 3), (NO_LEADER, False)),
    ],
)
def test_last_known_leader_is_elected_if_isr_and_elr_are_empty(
    isr: tuple[int, ...], elr: tuple[int, ...], last: tuple[int, ...], alive: tuple[int, ...], elected: tuple[int, bool]
) -> None:
    """This election counts as unclean (KIP-966)."""
    partition = _partition(NO_LEADER, isr, elr, last)
    assert elect_leader(partition, isr, alive.__contains__, elr=elr) == elected


def test_unclean_election_prefers_the_last_known_leader() -> None:
    partition = _partition(NO_LEADER, (), (), (3,))
    assert elect_leader(partition, (), (1, 3).__contains__, unclean=True) == (3, True)
    assert elect_leader(partition, (), (1,).__contains__, unclean=True) == (1, True)


@pytest.mark.parametrize(
    ("old_isr", "old_elr", "isr", "min_isr", "unclean_shutdown", "elr"),
    [
        ((1, 2, 3), (), (1, 2), 2, (), ()),  # large enough without it
        ((1, 2), (), (1,), 2, (), (2,)),
        ((1,), (2,), (), 2, (), (1, 2)),
        ((1, 2, 3), (), (1,), 3, (), (2, 3)),
        ((1,), (2, 3), (1, 3), 3, (), (2,)),  # back in the ISR
        ((1,), (2,), (1, 3), 2, (), ()),  # large enough again
        ((1, 2), (), (1,), 1, (), ()),
        ((1,), (), (), 1, (), (1,)),
        ((1,), (2,), (1,), 2, (2,), ()),
        ((1,), (2,), (), 2, (1,), (2,)),
    ],
)
def test_replicas_leaving_an_isr_below_min_isr_join_the_elr(
    old_isr: tuple[int, ...],
    old_elr: tuple[int, ...],
    isr: tuple[int, ...],
    min_isr: int,
    unclean_shutdown: tuple[int, ...],
    elr: tuple[int, ...],
) -> None:
    """KIP-966: below min.insync.replicas leavers go to the ELR; at or above it the ELR is emptied."""
    partition = _partition(1, old_isr, old_elr)
    assert eligible_leader_replicas(partition, isr, min_isr, unclean_shutdown) == elr


def test_last_known_leader_is_kept_while_the_partition_is_offline() -> None:
    assert last_known_leader(_partition(2, (2,)), (), NO_LEADER) == (2,)
    assert last_known_leader(_partition(NO_LEADER, (), (1,), (2,)), (), NO_LEADER) == (2,)
    assert last_known_leader(_partition(NO_LEADER, (), (1,), (2,)), (1,), 1) == ()
    assert last_known_leader(_partition(2, (2, 3)), (3,), 3) == ()


def test_election_is_unclean_only_if_the_new_leader_is_in_neither_isr_nor_elr() -> None:
    """KIP-966: an election from the ELR loses nothing."""
    assert not is_unclean_election(_partition(1, (1, 2)), 2)
    assert not is_unclean_election(_partition(NO_LEADER, (), (2,)), 2)
    assert not is_unclean_election(_partition(1, (1,)), NO_LEADER)
    assert is_unclean_election(_partition(NO_LEADER, (), (2,)), 3)


def test_isr_change_moves_the_partition_epoch_only() -> None:
    """A follower that leaves or joins does not start a new leader epoch (KIP-497)."""
    record = _change(_partition(1, (1, 2, 3)), (1, 2), (1, 2))
    assert (record.leader, record.leader_epoch, record.partition_epoch) == (1, 5, 9)
    assert record.isr == (1, 2)


def test_leader_change_bumps_leader_epoch_and_partition_epoch() -> None:
    moved = _change(_partition(1, (1, 2)), (2,), (2,))
    lost = _change(_partition(1, (1, 2)), (), ())
    assert (moved.leader, moved.leader_epoch, moved.partition_epoch) == (2, 6, 9)
    assert (lost.leader, lost.leader_epoch, lost.partition_epoch) == (NO_LEADER, 6, 9)


def test_last_isr_member_moves_to_the_elr() -> None:
    record = _change(_partition(1, (1,), (2,)), (), (3,))
    assert (record.leader, record.isr, record.elr) == (NO_LEADER, (), (1, 2))
    assert record.last_known_elr == (1,)


def test_leader_elected_from_the_elr_becomes_the_only_isr_member() -> None:
    """KIP-966: it moves from the ELR to the ISR; the others stay eligible, and nothing is lost."""
    record = _change(_partition(NO_LEADER, (), (1, 2), (1,)), (), (2, 3))
    assert (record.leader, record.isr, record.elr) == (2, (2,), (1,))
    assert (record.recovering, record.last_known_elr, record.leader_epoch) == (False, (), 6)


def test_election_from_the_elr_keeps_the_other_members_even_if_min_isr_is_one() -> None:
    record = _change(_partition(NO_LEADER, (), (1, 2), (1,)), (), (2,), min_isr=1)
    assert (record.leader, record.isr, record.elr) == (2, (2,), (1,))


def test_unclean_leader_is_the_only_isr_member_and_is_recovering() -> None:
    """KIP-704."""
    record = _change(_partition(1, (1,), (3,)), (), (2,), unclean=True)
    assert (record.leader, record.isr, record.elr, record.recovering) == (2, (2,), (), True)


def test_unclean_shutdown_excludes_a_replica_from_the_elr() -> None:
    """The replica may have lost unflushed records (KIP-966)."""
    record = _change(_partition(1, (1,), (2,)), (), (), unclean_shutdown=(1,))
    assert (record.leader, record.isr, record.elr) == (NO_LEADER, (), (2,))
    assert record.last_known_elr == (1,)


def test_unchanged_partition_produces_no_record() -> None:
    partition = _partition(1, (1, 2))
    alive = (1, 2).__contains__
    assert change_partition(_ID, 0, partition, (1, 2), alive, min_isr=2) is None


def test_end_of_leader_recovery_is_recorded_without_a_leader_epoch_bump() -> None:
    record = _change(_partition(2, (2,), recovering=True), (2,), (2,), recovering=False)
    assert (record.recovering, record.leader_epoch) == (False, 5)


def test_new_partition_starts_with_its_live_replicas_in_sync() -> None:
    """The first live replica leads; with none there is no partition."""
    record = new_partition_record(_ID, 4, (3, 1, 2), (1, 2).__contains__)
    assert record is not None
    assert (record.isr, record.leader, record.leader_epoch) == ((1, 2), 1, 0)
    assert new_partition_record(_ID, 4, (3, 1, 2), ().__contains__) is None


def test_only_an_elr_member_is_elected_after_all_brokers_were_fenced() -> None:
    """KIP-966: with min.insync.replicas 2 the last two of the ISR are eligible, the first is not."""
    cluster = Cluster(3, {"min.insync.replicas": 2})
    cluster.create_assigned("t", (1, 2, 3))
    for broker_id in (1, 2, 3):
        cluster.fence(broker_id)
    state = cluster.partition("t")
    assert (state.leader, state.isr, state.elr, state.last_known_elr) == (NO_LEADER, (), (2, 3), (3,))
    cluster.heartbeat(1)
    assert cluster.partition("t").leader == NO_LEADER
    cluster.heartbeat(2)
    state = cluster.partition("t")
    assert (state.leader, state.isr, state.elr, state.last_known_elr) == (2, (2,), (3,), ())


def test_out_of_sync_replica_is_elected_if_unclean_election_is_enabled() -> None:
    """unclean.leader.election.enable trades records for a leader."""
    cluster = Cluster(2, {"unclean.leader.election.enable": True})
    cluster.create_assigned("t", (1, 2))
    cluster.fence(2)
    cluster.heartbeat(2)
    cluster.fence(1)
    state = cluster.partition("t")
    assert (state.leader, state.isr, state.recovering) == (2, (2,), True)


def test_without_elr_the_last_replica_stays_in_the_isr() -> None:
    """Only it can lead again; clients see it in the ISR of a partition without a leader."""
    gone = _change(_partition(3, (3,)), (), (1, 2), min_isr=None)
    assert (gone.leader, gone.isr, gone.elr, gone.last_known_elr) == (NO_LEADER, (3,), (), ())
    back = _change(_partition(NO_LEADER, (3,)), (3,), (1, 2, 3), min_isr=None)
    assert (back.leader, back.isr) == (3, (3,))


def test_leaderless_partition_elects_from_its_elr_even_after_elr_is_disabled() -> None:
    """Otherwise a partition whose ISR is empty would never have a leader again."""
    record = _change(_partition(NO_LEADER, (), (2, 3), (2,)), (), (3,), min_isr=None)
    assert (record.leader, record.isr) == (3, (3,))
    assert (record.elr, record.last_known_elr) == ((), ())


@pytest.mark.parametrize(("release", "isr", "elr"), [("3.9", 1, 0), ("4.0", 1, 0), ("4.4", 0, 3)])
def test_older_releases_have_no_elr(release: str, isr: int, elr: int) -> None:
    """New clusters have it since 4.1."""
    cluster = Cluster(3, {"min.insync.replicas": 3}, release=release)
    cluster.create(NewTopic("t", 1, 3))
    for broker_id in cluster.partition("t").replicas:
        cluster.fence(broker_id)
    found = cluster.partition("t")
    assert (found.leader, len(found.isr), len(found.elr)) == (NO_LEADER, isr, elr)


@pytest.mark.parametrize("release", ["3.9", "4.4"])
def test_only_the_last_leader_must_compare_its_log_after_a_crash(release: str) -> None:
    """Otherwise a follower that restarts first would hold up a leader that has stopped cleanly."""
    cluster = Cluster(3, release=release)
    cluster.create_assigned("t", (1, 2))
    cluster.fence(2)
    cluster.fence(1)
    changes = [partition_changes_to_await_comparison(cluster.image, each, is_clean=False) for each in (1, 2, 3)]
    assert [len(records) for records in changes] == [1, 0, 0]


@pytest.mark.parametrize(("starting", "leaders"), [((1, 2), []), ((2,), [2])])
def test_start_of_a_stored_cluster_waits_for_the_last_leader_although_it_has_left_the_elr(
    starting: tuple[int, ...], leaders: list[int]
) -> None:
    """Broker 2 lacks records, and must not win an unclean election only because it is unfenced first."""
    cluster = Cluster(3, {"unclean.leader.election.enable": True})
    cluster.create_assigned("t", (1, 2))
    cluster.fence(2)
    cluster.fence(1)
    cluster.register(1, start=1)
    found = cluster.partition("t")
    assert (found.isr, found.elr, found.last_known_elr) == ((), (), (1,))
    assert [record.leader for record in partition_changes_on_unfence(cluster.image, 2, starting)] == leaders


def test_election_from_the_elr_ends_the_wait_for_a_comparison() -> None:
    """Otherwise the next leader that fails would not be elected again, although nothing is being compared."""
    waiting = replace(_partition(NO_LEADER, (), (2,), (1,)), awaits_comparison=True)
    elected = _change(waiting, (), alive=(1, 2))
    assert (elected.leader, elected.awaits_comparison) == (2, False)


def test_unfencing_leaves_a_partition_with_a_leader_unchanged() -> None:
    """As in Kafka, an ELR that has outlived its purpose stays until the partition's own next change."""
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2))
    cluster.fence(3)
    record = PartitionChanged(cluster.image.topics["t"].topic_id, 0, (1,), 1, 0, 1, False, elr=(2,))
    cluster.carry_out(Decision((record,), None))
    assert change_partition_in_image(cluster.image, cluster.image.topics["t"], 0) is not None
    assert partition_changes_on_unfence(cluster.image, 3) == []

"""Violations of the invariants on the controller's metadata records."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

import pytest
from msgspec import structs

from minikafka.core.base.ids import NO_LEADER
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, PartitionImage, TopicImage
from minikafka.core.metadata.metadata_records import BrokerRegistered, MetadataRecord, PartitionChanged, TopicCreated
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.metadata_history import MetadataRecordEvent, record_unclean_election
from minikafka.sim.model.partition_model import LAST_KNOWN_LEADER, ClusterModel, PartitionModel
from minikafka.sim.rules import controller_rules  # noqa: F401 - registers the rules
from minikafka.sim.rules.invariants import REGISTERED, ReplicaEvent

ID = UUID(int=5)


def image(
    partition: PartitionImage | None, *, fenced: tuple[int, ...] = (), unclean: bool = False, epoch: int = 0
) -> MetadataImage:
    """Return an image with brokers 1 to 3, one partition and `min.insync.replicas=2`."""
    config = BrokerConfig.parse(1, {"min.insync.replicas": 2, "unclean.leader.election.enable": unclean})
    brokers = {
        broker: BrokerImage(broker, broker + epoch, UUID(int=broker), "h", 1, None, broker in fenced)
        for broker in (1, 2, 3)
    }
    topics = {} if partition is None else {"t": TopicImage("t", ID, (partition,))}
    names = {} if partition is None else {ID: "t"}
    return MetadataImage(config, 50, brokers=brokers, topics=topics, topic_names=names)


def state(
    leader: int, isr: tuple[int, ...], elr: tuple[int, ...] = (), last: tuple[int, ...] = (), **more: Any
) -> PartitionImage:
    """Return a partition with replicas 1, 2 and 3."""
    return PartitionImage(leader, 5, 8, (1, 2, 3), isr, elr, last_known_elr=last, **more)


def change(
    old: PartitionImage,
    leader: int,
    isr: tuple[int, ...],
    *,
    fenced: tuple[int, ...] = (),
    unclean: bool = False,
    model: ClusterModel | None = None,
    **more: Any,
) -> MetadataRecordEvent:
    """Return the record of a change; epochs step as they should unless `more` says else."""
    steps = {
        "leader_epoch": old.leader_epoch + (leader != old.leader),
        "partition_epoch": old.partition_epoch + 1,
        "replicas": old.replicas,
        **more,
    }
    record = PartitionChanged(ID, 0, isr, leader, **steps)
    new = PartitionImage(
        leader,
        record.leader_epoch,
        record.partition_epoch,
        record.replicas,
        isr,
        record.elr,
        record.recovering,
        record.last_known_elr,
        record.adding,
        record.removing,
    )
    before = image(old, fenced=fenced, unclean=unclean)
    after = image(new, fenced=fenced, unclean=unclean)
    return MetadataRecordEvent(model or ClusterModel(), 1, 50, record, before, after, after)


def other(record: MetadataRecord, before: MetadataImage, model: ClusterModel | None = None) -> MetadataRecordEvent:
    """Return a record that changes no partition."""
    return MetadataRecordEvent(model or ClusterModel(), 1, 50, record, before, before, before)


def wrong(recorded: MetadataRecordEvent) -> list[str]:
    """Return the names of the rules that a record breaks."""
    return [name for name, rule in REGISTERED["recorded"] if rule(recorded) is not None]


@pytest.mark.parametrize(
    "recorded",
    [
        change(state(1, (1, 2, 3)), 1, (1, 2)),
        change(state(1, (1, 2)), 2, (2,), elr=(1,), fenced=(1,)),
        change(state(1, (1,)), NO_LEADER, (), elr=(1,), last_known_elr=(1,), fenced=(1,)),
        change(state(NO_LEADER, (), (1, 2)), 2, (2,), elr=(1,), fenced=(1,)),
        change(state(NO_LEADER, (), (), (3,)), 3, (3,), recovering=True),
        change(state(1, (1,)), 2, (2,), recovering=True, fenced=(1,), unclean=True),
    ],
)
def test_valid_partition_change_violates_no_invariant(recorded: MetadataRecordEvent) -> None:
    assert wrong(recorded) == []


@pytest.mark.parametrize(
    "more",
    [{"partition_epoch": 8}, {"partition_epoch": 10}, {"leader_epoch": 6}, {"leader_epoch": 4}, {"replicas": (1, 2)}],
)
def test_wrong_partition_or_leader_epoch_increments_are_reported_as_violation_c1(more: dict[str, Any]) -> None:
    """One partition epoch for each change; one leader epoch for a new leader or fewer replicas."""
    assert "C1" in wrong(change(state(1, (1, 2, 3)), 1, (1, 2), **more))


def test_new_leader_in_an_old_epoch_is_reported_as_violation_c1() -> None:
    """Followers would not notice."""
    assert wrong(change(state(1, (1, 2)), 2, (2,), leader_epoch=5)) == ["C1"]


def test_second_leader_of_an_epoch_is_reported_as_violation_c4() -> None:
    """The first recorded leader of an epoch is its only valid leader."""
    model = ClusterModel()
    model.leader_of[ID, 0, 6] = 3
    assert wrong(change(state(1, (1, 2)), 2, (2,), model=model)) == ["C4"]


def test_two_brokers_that_lead_in_one_epoch_are_reported_as_violation_c4() -> None:
    """C4 checks which brokers act as leaders, as well as the controller's records."""
    partition = PartitionModel("t-0", internal=False)
    log: Any = SimpleNamespace(topic_id=ID, name="t-0", storage=MemoryStorage())
    claim_directory_for_topic(log.storage, "t-0", ID)

    def led(broker: int, epoch: int) -> list[str]:
        event = ReplicaEvent(broker, log, partition, BatchHashChain(log), epoch)
        return [name for name, rule in REGISTERED["led"] if name[0] == "C" and rule(event)]

    assert led(1, 5) == led(2, 6) == led(2, 6) == []
    assert led(3, 6) == ["C4"]


@pytest.mark.parametrize(
    "recorded",
    [
        # Nobody allowed it.
        change(state(1, (1,)), 2, (2,), recovering=True, fenced=(1,)),
        # A member of the ISR was alive.
        change(state(1, (1, 3)), 2, (2,), recovering=True, fenced=(1,), unclean=True),
        # So was an eligible one.
        change(state(NO_LEADER, (), (3,)), 2, (2,), recovering=True, unclean=True),
        # From the ELR while the ISR has somebody.
        change(state(1, (1, 3), (2,)), 2, (2, 3), fenced=(1,)),
        # Not alone, or not recovering.
        change(state(1, (1,)), 2, (2, 3), recovering=True, fenced=(1,), unclean=True),
        change(state(1, (1,)), 2, (2,), fenced=(1,), unclean=True),
        # Somebody else than the last known leader.
        change(state(NO_LEADER, (), (), (3,)), 2, (2,), recovering=True),
    ],
)
def test_electing_an_ineligible_leader_is_reported_as_violation_c6(recorded: MetadataRecordEvent) -> None:
    """An unclean election must be enabled, and requires that no better replica is alive."""
    assert wrong(recorded) == ["C6"]


def test_unclean_election_is_recorded_in_the_model_with_its_reason() -> None:
    """Only an unclean election permits the loss of committed records."""
    model = ClusterModel()
    partition = model.partitions[ID, 0] = PartitionModel("t-0", internal=False)
    wrong(change(state(NO_LEADER, (), (), (3,)), 3, (3,), recovering=True, model=model))
    assert partition.unclean_elections == {6: LAST_KNOWN_LEADER}
    model.unclean_asked[ID, 0] = None
    asked = change(state(1, (1,)), 2, (2,), recovering=True, fenced=(1,), model=model)
    model.leader_of.clear()
    assert wrong(asked) == []
    assert partition.unclean_elections == {6: "a request for an unclean election"}


def test_model_counts_an_unclean_election_even_if_the_winner_loses_leadership_at_once() -> None:
    """Brokers apply both records at once, so their images never show the election."""
    model = ClusterModel()
    partition = model.partitions[ID, 0] = PartitionModel("t-0", internal=False)
    elected = change(state(1, (1,)), 2, (2,), recovering=True, fenced=(1,), unclean=True, model=model)
    gone = change(state(2, (2,)), NO_LEADER, (), elr=(2,), unclean=True, model=model)
    for recorded in (elected, gone):
        record_unclean_election(recorded)
    assert (partition.unclean_count, partition.unclean_epoch) == (1, 6)
    clean = change(state(1, (1, 2)), 2, (2,), unclean=True, model=model)
    record_unclean_election(clean)
    assert partition.unclean_count == 1


def registered(broker_epoch: int = 50, incarnation: int = 9) -> BrokerRegistered:
    """Return a new registration of broker 2."""
    return BrokerRegistered(2, broker_epoch, UUID(int=incarnation), "h", 1, None, True)


def test_broker_may_register_again_if_it_is_fenced_or_has_the_same_incarnation_id() -> None:
    gone = image(state(1, (1, 3)), fenced=(2,))
    assert wrong(other(registered(), gone)) == []
    assert wrong(other(registered(2, incarnation=2), image(state(1, (1, 2))))) == []


@pytest.mark.parametrize(
    ("record", "before"),
    [
        (registered(), image(state(1, (1, 3)))),  # the former life is not fenced
        (registered(), image(state(1, (1, 2)), fenced=(2,))),
        (registered(49), image(state(1, (1, 3)), fenced=(2,))),
        (registered(), image(state(1, (1, 3)), fenced=(2,), epoch=50)),
        (registered(60, incarnation=2), image(state(1, (1, 3)))),
    ],
)
def test_conflicting_broker_registration_is_reported_as_violation_c7(
    record: BrokerRegistered, before: MetadataImage
) -> None:
    """C7 rejects a registration with a live predecessor, a wrong epoch or a duplicate."""
    assert wrong(other(record, before)) == ["C7"]


@pytest.mark.parametrize("kept", [state(1, (1, 3), (2,)), state(2, (2,))])
def test_uncleanly_restarted_broker_in_isr_or_elr_is_reported_as_violation_r18(kept: PartitionImage) -> None:
    model = ClusterModel()
    model.unclean_starts[UUID(int=9)] = True
    assert "R18" in wrong(other(registered(), image(kept, fenced=(2,)), model))
    model.unclean_starts[UUID(int=9)] = False
    assert "R18" not in wrong(other(registered(), image(kept, fenced=(2,)), model))


def test_unclean_shutdown_mark_is_cleared_when_the_broker_rejoins_the_isr() -> None:
    """A broker that joins has fetched from the leader; one that merely stays may not have."""
    model = ClusterModel()
    partition = model.partitions[ID, 0] = PartitionModel("t-0", internal=False)
    partition.unclean = {1: 5, 2: 5}
    model.living = {1: UUID(int=1), 2: UUID(int=8)}
    wrong(change(state(3, (3, 1)), 3, (1, 2, 3), model=model))
    assert list(partition.unclean) == [1, 2], "the one that joined has ended meanwhile"
    model.living[2] = UUID(int=2)
    wrong(change(state(3, (3, 1)), 3, (1, 2, 3), model=model))
    assert list(partition.unclean) == [1]


@pytest.mark.parametrize(
    ("isr", "replicas", "broken"), [((1, 3), (1, 3), False), ((1,), (1, 3), True), ((1, 2), (1, 2), False)]
)
def test_reassignment_ending_before_its_targets_are_in_sync_is_reported_as_violation_c9(
    isr: tuple[int, ...], replicas: tuple[int, ...], broken: bool
) -> None:
    """All target replicas must be in sync, unless the reassignment is cancelled."""
    moving = state(1, (1, 2), adding=(3,), removing=(2,))
    ended = change(moving, 1, isr, replicas=replicas, leader_epoch=6)
    assert ("C9" in wrong(ended)) is broken


def test_reverted_reassignment_may_end_with_a_replica_out_of_sync() -> None:
    """A reverted move keeps its adding replicas until they are removed (KIP-455)."""
    back = state(1, (1,), adding=(3,), removing=(3,))
    given_up = change(back, 1, (1,), replicas=(1, 2), leader_epoch=6)
    assert "C9" not in wrong(given_up)


def test_reused_topic_id_is_reported_as_violation_c11() -> None:
    model = ClusterModel()
    assert wrong(other(TopicCreated("t", ID), image(None), model)) == []
    assert wrong(other(TopicCreated("u", ID), image(None), model)) == ["C11"]
    assert wrong(other(TopicCreated("t", ID), image(state(1, (1,))), ClusterModel())) == ["C11"]


def test_leader_using_a_log_directory_of_another_topic_id_is_reported_as_violation_c11() -> None:
    """A leader must not serve a directory that belongs to another topic id."""
    storage = MemoryStorage()
    claim_directory_for_topic(storage, "t-0", UUID(int=7))
    log = cast("Any", SimpleNamespace(topic_id=ID, name="t-0", storage=storage))
    event = ReplicaEvent(1, log, PartitionModel("t-0", internal=False), BatchHashChain(log), 0)
    broken = [name for name, rule in REGISTERED["led"] if name[0] == "C" and rule(event)]
    assert broken == ["C11"]


def test_recorded_partition_change_gives_the_partition_name_and_old_and_new_state() -> None:
    recorded = change(state(1, (1, 2, 3)), 1, (1, 2))
    found = recorded.partition_before_and_after()
    assert found is not None
    assert (found[0], found[1].isr, found[2].isr) == ("t-0", (1, 2, 3), (1, 2))
    assert replace(recorded, record=registered()).partition_before_and_after() is None


@pytest.mark.parametrize(("unclean", "broken"), [(True, []), (False, ["C6"])])
def test_last_known_leader_may_lead_after_the_last_elr_member_restarts_uncleanly(
    unclean: bool, broken: list[str]
) -> None:
    """KIP-966: its registration empties the ELR; a clean shutdown would have left it there."""
    model = ClusterModel()
    model.unclean_starts[UUID(int=9)] = unclean
    old = state(NO_LEADER, (), (2,), (3,))
    recorded = change(old, 3, (3,), recovering=True, fenced=(2,), model=model)
    back = BrokerImage(2, 51, UUID(int=9), "h", 1, None, True)
    settled = structs.replace(recorded.after, brokers={**recorded.after.brokers, 2: back})
    assert wrong(replace(recorded, after_batch=settled)) == broken


def test_model_marks_a_broker_start_as_unclean_only_after_an_unclean_shutdown() -> None:
    model = ClusterModel()
    partition = model.partitions[ID, 0] = PartitionModel("t-0", internal=False)
    partition.chains[1] = BatchHashChain(cast("Any", None), 7)
    lives = [UUID(int=number) for number in range(4)]
    model.record_broker_start(1, lives[0])
    model.record_clean_shutdown(1)
    model.record_broker_start(1, lives[1])
    assert partition.unclean == {}
    model.record_broker_start(1, lives[2])
    assert partition.unclean == {1: 7}
    assert [model.unclean_starts[life] for life in lives[:3]] == [False, False, True]

"""The controller: broker lifecycle, producer ids and periodic elections."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.controller import Controller
from minikafka.core.metadata.controller_commands import (
    AllocateProducerIds,
    AlterPartition,
    BrokerHeartbeat,
    CreateTopics,
    IsrChange,
    NewTopic,
    ProducerIdBlock,
    RegisterBroker,
)
from minikafka.core.metadata.image_parts import BROKER_RESOURCE
from minikafka.core.metadata.metadata_records import BrokerRegistered, ConfigChanged
from tests.unit.core.metadata.clusters import Cluster, incarnation

_SESSION_MS = 9_000


def _tick(cluster: Cluster, now_ms: int) -> int | None:
    return cluster.carry_out(cluster.controller.tick(now_ms))


def test_new_broker_is_fenced_until_it_has_applied_its_registration() -> None:
    """Clients must not be sent to a broker that lacks the metadata (KIP-631)."""
    cluster = Cluster(0)
    cluster.register(1)
    registered = cluster.epochs[1]
    behind = cluster.heartbeat(1, offset=registered - 1)
    assert (behind.is_caught_up, behind.is_fenced) == (False, True)
    assert cluster.image.brokers[1].fenced
    caught_up = cluster.heartbeat(1, offset=registered)
    assert (caught_up.is_caught_up, caught_up.is_fenced) == (True, False)
    assert not cluster.image.brokers[1].fenced


def test_broker_epoch_is_the_offset_of_the_registration_and_only_grows() -> None:
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2))
    before = dict(cluster.epochs)
    cluster.fence(1)
    cluster.join(1, start=1)
    assert list(before.values()) == sorted(before.values())
    assert cluster.epochs[1] > max(before.values())
    record = cluster.records[cluster.epochs[1]]
    assert getattr(record, "incarnation_id", None) == incarnation(1001)


def test_duplicate_registration_of_a_live_broker_id_is_rejected() -> None:
    cluster = Cluster(2)
    with pytest.raises(KafkaError) as raised:
        cluster.register(1, now_ms=_SESSION_MS, start=1)
    assert raised.value.code is ErrorCode.DUPLICATE_BROKER_REGISTRATION


def test_killed_broker_reregisters_at_once_from_the_same_data_directory() -> None:
    """Only one process can lock a directory, so the former one is dead."""
    cluster = Cluster(2)
    former = RegisterBroker(3, incarnation(3), "localhost", 1, log_directory=incarnation(9))
    registered = cluster.carry_out(cluster.controller.register_broker(former, 0))
    cluster.epochs[3] = registered.broker_epoch
    cluster.heartbeat(3)
    other = replace(former, incarnation_id=incarnation(4), log_directory=incarnation(8))
    with pytest.raises(KafkaError):
        cluster.controller.register_broker(other, 1)
    successor = replace(other, log_directory=former.log_directory)
    again = cluster.carry_out(cluster.controller.register_broker(successor, 1))
    assert again.broker_epoch > registered.broker_epoch
    assert cluster.image.brokers[3].fenced


def test_killed_broker_waits_for_its_own_session_without_shortcuts() -> None:
    cluster = Cluster(2, {"shortcuts.enable": False})
    former = RegisterBroker(3, incarnation(3), "localhost", 1, log_directory=incarnation(9))
    cluster.epochs[3] = cluster.carry_out(cluster.controller.register_broker(former, 0)).broker_epoch
    cluster.heartbeat(3)
    successor = replace(former, incarnation_id=incarnation(4))
    with pytest.raises(KafkaError, match="Another broker is registered"):
        cluster.controller.register_broker(successor, _SESSION_MS)
    assert cluster.controller.register_broker(successor, _SESSION_MS + 1).records


def _stop_broker_2(cluster: Cluster, now_ms: int) -> Cluster:
    assert cluster.heartbeat(2, now_ms, want_shut_down=True).should_shut_down
    return cluster


def test_stopped_broker_waits_for_a_session_from_its_last_heartbeat_without_shortcuts() -> None:
    cluster = _stop_broker_2(Cluster(2, {"shortcuts.enable": False}), 500)
    with pytest.raises(KafkaError, match="Another broker is registered"):
        cluster.register(2, 500 + _SESSION_MS, start=1, clean=True)
    cluster.register(2, 501 + _SESSION_MS, start=1, clean=True)


@pytest.mark.parametrize(("has_shortcuts", "release"), [(True, "4.4"), (False, "3.9")])
def test_stopped_broker_registers_at_once_with_shortcuts_or_before_4_0(has_shortcuts: bool, release: str) -> None:
    cluster = _stop_broker_2(Cluster(2, {"shortcuts.enable": has_shortcuts}, release=release), 500)
    cluster.register(2, 501, start=1, clean=True)
    assert cluster.image.brokers[2].incarnation_id == incarnation(1002)


def test_stopped_broker_registers_at_once_after_a_controller_change() -> None:
    """So a node that was the controller when it stopped does not wait."""
    cluster = _stop_broker_2(Cluster(2, {"shortcuts.enable": False}), 500)
    cluster.carry_out(cluster.controller.activate(600))
    cluster.register(2, 700, start=1, clean=True)
    assert cluster.image.brokers[2].incarnation_id == incarnation(1002)


def test_registration_after_session_expiry_fences_the_old_incarnation() -> None:
    """The new process may have lost records, so it must not inherit ISR membership."""
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    cluster.heartbeat(2, _SESSION_MS + 1)
    cluster.register(1, now_ms=_SESSION_MS + 1, start=1)
    assert (cluster.partition("t").leader, cluster.partition("t").isr) == (2, (2,))
    assert cluster.image.brokers[1].fenced
    assert isinstance(cluster.records[cluster.epochs[1]], BrokerRegistered)


def test_reregistration_of_the_same_incarnation_keeps_its_epoch() -> None:
    cluster = Cluster(1)
    command = RegisterBroker(1, incarnation(1), "localhost", 1234)
    result = cluster.carry_out(cluster.controller.register_broker(command, 0))
    broker = cluster.image.brokers[1]
    assert result.broker_epoch == cluster.epochs[1] == broker.broker_epoch
    assert (broker.port, broker.fenced) == (1234, False)


@pytest.mark.parametrize(("broker_id", "shift"), [(1, 1), (1, -1), (9, 0)])
def test_heartbeat_with_a_wrong_epoch_gets_stale_broker_epoch(broker_id: int, shift: int) -> None:
    cluster = Cluster(1)
    command = BrokerHeartbeat(broker_id, cluster.epochs[1] + shift, 100)
    with pytest.raises(KafkaError) as raised:
        cluster.controller.heartbeat(command, 0)
    assert raised.value.code is ErrorCode.STALE_BROKER_EPOCH


def test_broker_is_fenced_when_its_session_expires() -> None:
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2, 3), (2, 3, 1))
    for broker_id in (2, 3):
        cluster.heartbeat(broker_id, 5_000)
    assert cluster.controller.next_deadline_ms() == _SESSION_MS + _SESSION_MS // 8
    assert _tick(cluster, _SESSION_MS) is None
    assert _tick(cluster, _SESSION_MS + 1) == 1
    assert (cluster.partition("t").leader, cluster.partition("t").isr) == (2, (2, 3))
    assert (cluster.partition("t", 1).leader, cluster.partition("t", 1).isr) == (2, (2, 3))
    assert cluster.partition("t", 1).leader_epoch == 0
    assert cluster.image.brokers[1].fenced


def test_brokers_are_fenced_one_at_a_time() -> None:
    """Each fencing sees the previous one, so the last ISR member ends up in the ELR."""
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    assert [_tick(cluster, 20_000) for _ in range(3)] == [1, 2, None]
    state = cluster.partition("t")
    assert (state.leader, state.isr, state.elr) == (NO_LEADER, (), (2,))


def test_heartbeat_unfences_a_fenced_broker() -> None:
    cluster = Cluster(1)
    cluster.create_assigned("t", (1,))
    _tick(cluster, _SESSION_MS + 1)
    assert cluster.partition("t").leader == NO_LEADER
    assert cluster.heartbeat(1, _SESSION_MS + 2).is_fenced is False
    assert (cluster.partition("t").leader, cluster.partition("t").leader_epoch) == (1, 2)


def test_broker_without_leaderships_may_shut_down_at_once() -> None:
    """It is fenced with the same decision, and leaves the ISRs."""
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    result = cluster.heartbeat(2, want_shut_down=True)
    assert (result.is_fenced, result.should_shut_down) == (True, True)
    assert cluster.partition("t").isr == (1,)


def test_controlled_shutdown_moves_leadership_first() -> None:
    """The broker may stop only after all live brokers have seen the new leaders (KIP-841)."""
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    first = cluster.heartbeat(1, want_shut_down=True)
    assert (first.is_fenced, first.should_shut_down) == (False, False)
    assert (cluster.partition("t").leader, cluster.partition("t").isr) == (2, (2,))
    assert cluster.heartbeat(1, want_shut_down=True).should_shut_down is False
    cluster.heartbeat(2)
    assert cluster.heartbeat(1, want_shut_down=True).should_shut_down is True
    assert cluster.image.brokers[1].fenced


def test_broker_in_controlled_shutdown_is_left_out_of_new_isrs() -> None:
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    cluster.heartbeat(1, want_shut_down=True)
    assert [broker.broker_id for broker in cluster.image.alive_brokers()] == [1, 2]
    cluster.create_assigned("u", (1, 2))
    assert (cluster.partition("u").leader, cluster.partition("u").isr) == (2, (2,))


def test_restart_clears_the_controlled_shutdown_state() -> None:
    cluster = Cluster(2)
    cluster.create_assigned("t", (1, 2))
    cluster.heartbeat(1, want_shut_down=True)
    cluster.heartbeat(2)
    cluster.heartbeat(1, want_shut_down=True)
    cluster.join(1, start=1)
    assert cluster.image.is_broker_active(1)


def test_unregister_removes_the_broker_and_fails_the_second_time() -> None:
    cluster = Cluster(2)
    cluster.carry_out(cluster.controller.unregister_broker(2))
    assert list(cluster.image.brokers) == [1]
    with pytest.raises(KafkaError) as raised:
        cluster.controller.unregister_broker(2)
    assert raised.value.code is ErrorCode.BROKER_ID_NOT_REGISTERED


def test_next_controller_gives_every_broker_a_fresh_session() -> None:
    old = Cluster(2)
    controller = Controller(BrokerConfig.parse(1), Seeds(1))
    controller.replay(old.records, len(old.records))
    controller.activate(50_000)
    assert controller.next_deadline_ms() == 59_625  # the first check after 59,000
    assert controller.tick(50_000 + _SESSION_MS).result is None


def test_next_controller_with_the_same_seed_generates_different_topic_ids() -> None:
    """A topic id is never used twice, though the topic is long gone."""
    cluster = Cluster(1)
    command = CreateTopics((NewTopic("t"),))
    first = cluster.controller.create_topics(command).result[0].topic_id
    controller = Controller(BrokerConfig.parse(1), Seeds(1))
    controller.replay(cluster.records, len(cluster.records))
    controller.activate(0)
    assert controller.create_topics(command).result[0].topic_id != first


def test_first_controller_stores_its_min_isr_as_the_cluster_default() -> None:
    """Brokers with another value of their own then agree; the next controller adds nothing."""
    first = Cluster(0, {"min.insync.replicas": 2})
    [record] = first.records
    assert record == ConfigChanged(BROKER_RESOURCE, "", "min.insync.replicas", "2")
    assert first.image.topic_config("t").min_insync_replicas == 2
    other = Controller(BrokerConfig.parse(2, {"min.insync.replicas": 3}), Seeds(1))
    other.replay(first.records, 1)
    assert other.activate(0).records == ()
    assert other.image.topic_config("t").min_insync_replicas == 2


def test_producer_id_blocks_do_not_overlap() -> None:
    cluster = Cluster(2)
    blocks = []
    for broker_id in (1, 2, 1):
        command = AllocateProducerIds(broker_id, cluster.epochs[broker_id])
        blocks.append(cluster.carry_out(cluster.controller.allocate_producer_ids(command)))
    assert blocks == [ProducerIdBlock(0, 1000), ProducerIdBlock(1000, 1000), ProducerIdBlock(2000, 1000)]
    with pytest.raises(KafkaError):
        cluster.controller.allocate_producer_ids(AllocateProducerIds(1, -1))


def test_controller_schedules_periodic_partition_leader_elections_when_it_becomes_active() -> None:
    cluster = Cluster(2, {"broker.session.timeout.ms": 1_000_000})
    cluster.controller.activate(7)
    assert cluster.controller.next_deadline_ms() == 300_007


def test_preferred_leaders_are_elected_at_the_imbalance_check_interval() -> None:
    cluster = Cluster(2, {"broker.session.timeout.ms": 1_000_000})
    cluster.create_assigned("t", (1, 2))
    _tick(cluster, 0)
    cluster.fence(1)
    cluster.heartbeat(1)
    state, topic_id = cluster.partition("t"), cluster.image.topics["t"].topic_id
    back = IsrChange(topic_id, 0, state.leader_epoch, state.partition_epoch, ((2, -1), (1, -1)))
    command = AlterPartition(2, cluster.epochs[2], (back,))
    cluster.carry_out(cluster.controller.alter_partition(command))
    assert cluster.controller.next_deadline_ms() == 300_000
    _tick(cluster, 299_999)
    assert cluster.partition("t").leader == 2
    _tick(cluster, 300_000)
    assert (cluster.partition("t").leader, cluster.partition("t").isr) == (1, (2, 1))
    _tick(cluster, 300_000)
    assert cluster.controller.next_deadline_ms() == 600_000


def test_registration_after_unclean_shutdown_removes_the_broker_from_isr_and_elr() -> None:
    """KIP-966."""
    cluster = Cluster(3, {"min.insync.replicas": 2})
    cluster.create_assigned("t", (1, 2), (2, 1))
    for broker_id in (2, 3):
        cluster.heartbeat(broker_id, _SESSION_MS + 1)
    count = len(cluster.records)
    cluster.register(1, _SESSION_MS + 1, start=1)
    kinds = [type(record).__name__ for record in cluster.records[count:]]
    assert kinds == ["PartitionChanged", "PartitionChanged", "BrokerFenced", "BrokerRegistered"]
    for number in (0, 1):
        state = cluster.partition("t", number)
        assert (state.leader, state.isr, state.elr) == (2, (2,), ())


def test_broker_stays_in_the_elr_after_a_clean_restart() -> None:
    """KIP-966: it has lost nothing since it left."""
    cluster = Cluster(2, {"min.insync.replicas": 2})
    cluster.create_assigned("t", (1, 2))
    cluster.fence(1)
    cluster.register(1, start=1, clean=True)
    assert (cluster.partition("t").isr, cluster.partition("t").elr) == ((2,), (1,))
    cluster.fence(2)
    cluster.heartbeat(1)
    state = cluster.partition("t")
    assert (state.leader, state.elr, state.recovering) == (1, (2,), False)


def test_unregistered_broker_leaves_the_elr_when_it_registers_again() -> None:
    """Without the old registration, the controller cannot verify a clean shutdown."""
    cluster = Cluster(2, {"min.insync.replicas": 2})
    cluster.create_assigned("t", (1, 2))
    cluster.carry_out(cluster.controller.unregister_broker(1))
    assert cluster.partition("t").elr == (1,)
    cluster.register(1, start=1, clean=True)
    assert cluster.partition("t").elr == ()


def test_unclean_election_check_repeats_at_its_interval() -> None:
    config = {
        "broker.session.timeout.ms": 1_000_000,
        "auto.leader.rebalance.enable": False,
        "unclean.leader.election.interval.ms": 1_000,
        "unclean.leader.election.enable": True,
    }
    cluster = Cluster(2, config)
    cluster.create_assigned("t", (1,))
    _tick(cluster, 0)
    cluster.fence(1)
    assert cluster.partition("t").leader == NO_LEADER
    assert cluster.controller.next_deadline_ms() == 1_000
    _tick(cluster, 1_000)
    assert cluster.partition("t").leader == NO_LEADER, "nobody is alive"
    assert cluster.controller.next_deadline_ms() == 2_000
    assert cluster.controller.election_counts.unclean == 0


def test_unclean_election_count_excludes_elections_replayed_from_the_metadata_log() -> None:
    """Elections that a controller replays from the log are not counted."""
    cluster = Cluster(2, {"unclean.leader.election.enable": True})
    cluster.create_assigned("t", (1, 2))
    cluster.fence(2)
    cluster.heartbeat(2)
    cluster.fence(1)
    assert cluster.controller.election_counts.unclean == 1
    other = Controller(BrokerConfig.parse(2), Seeds(1))
    other.replay(cluster.records, len(cluster.records))
    other.activate(0)
    assert other.election_counts.unclean == 0

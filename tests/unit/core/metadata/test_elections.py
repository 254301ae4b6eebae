"""ElectLeaders requests and periodic leader elections."""

import pytest

from minikafka.core.base.decisions import Cause, Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.metadata import elections
from minikafka.core.metadata.controller_commands import (
    AlterPartition,
    ElectionResult,
    ElectionType,
    ElectLeaders,
    IsrChange,
)
from minikafka.core.metadata.elections import ElectionTimer, preferred_election_records, unclean_election_records
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE
from minikafka.core.metadata.metadata_records import ConfigChanged
from tests.unit.core.metadata.clusters import Cluster


def propose(cluster: Cluster, *new_isr: int, topic: str = "t", number: int = 0) -> None:
    """Let the leader have another ISR."""
    state = cluster.partition(topic, number)
    change = IsrChange(
        cluster.image.topics[topic].topic_id,
        number,
        state.leader_epoch,
        state.partition_epoch,
        tuple((broker_id, -1) for broker_id in new_isr),
    )
    command = AlterPartition(state.leader, cluster.epochs[state.leader], (change,))
    [result] = cluster.carry_out(cluster.controller.alter_partition(command))
    assert not result.error


def elect(cluster: Cluster, kind: int, *partitions: tuple[str, int]) -> tuple[ElectionResult, ...]:
    """Ask for elections; without partitions for all."""
    command = ElectLeaders(kind, partitions or None)
    return cluster.carry_out(cluster.controller.elect_leaders(command))


def moved(partitions: int = 1) -> Cluster:
    """Return a cluster where broker 2 leads in place of 1, which is back and in sync."""
    cluster = Cluster(3)
    cluster.create_assigned("t", *[(1, 2, 3)] * partitions)
    cluster.fence(1)
    cluster.heartbeat(1)
    for number in range(partitions):
        propose(cluster, 2, 3, 1, number=number)
    assert cluster.partition("t").leader == 2
    return cluster


def dead() -> Cluster:
    """Return a cluster where the last in-sync replica is gone, and others are alive."""
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2, 3))
    propose(cluster, 1)
    cluster.fence(1)
    assert cluster.partition("t").leader == NO_LEADER
    return cluster


def test_preferred_election_restores_an_in_sync_preferred_leader() -> None:
    cluster = moved()
    assert elect(cluster, ElectionType.PREFERRED, ("t", 0)) == (ElectionResult("t", 0),)
    assert cluster.partition("t").leader == 1
    [again] = elect(cluster, ElectionType.PREFERRED, ("t", 0))
    assert again.error is ErrorCode.ELECTION_NOT_NEEDED


def test_preferred_election_fails_if_the_replica_is_out_of_sync() -> None:
    cluster = Cluster(3)
    cluster.create_assigned("t", (1, 2, 3))
    cluster.fence(1)
    cluster.heartbeat(1)
    [result] = elect(cluster, ElectionType.PREFERRED, ("t", 0))
    assert result.error is ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE


def test_unclean_election_elects_a_live_replica_for_an_offline_partition() -> None:
    """An explicit request ignores unclean.leader.election.enable (KIP-460)."""
    cluster = dead()
    assert elect(cluster, ElectionType.UNCLEAN, ("t", 0)) == (ElectionResult("t", 0),)
    state = cluster.partition("t")
    assert (state.leader, state.isr, state.recovering) == (2, (2,), True)
    assert cluster.controller.election_counts.unclean == 1
    [again] = elect(cluster, ElectionType.UNCLEAN, ("t", 0))
    assert again.error is ErrorCode.ELECTION_NOT_NEEDED


def test_unclean_election_fails_without_a_live_replica() -> None:
    cluster = dead()
    cluster.fence(2)
    cluster.fence(3)
    [result] = elect(cluster, ElectionType.UNCLEAN, ("t", 0))
    assert result.error is ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE


@pytest.mark.parametrize("partition", [("nope", 0), ("t", 1), ("t", -1)])
def test_unknown_partition_does_not_block_other_elections(partition: tuple[str, int]) -> None:
    cluster = moved()
    first, second = elect(cluster, ElectionType.PREFERRED, partition, ("t", 0))
    assert first.error is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert (second.error, cluster.partition("t").leader) == (ErrorCode.NONE, 1)


def test_election_for_all_partitions_omits_those_that_need_none() -> None:
    cluster = moved()
    cluster.create_assigned("u", (2, 3))
    assert elect(cluster, ElectionType.PREFERRED) == (ElectionResult("t", 0),)


def test_partition_named_twice_is_elected_once() -> None:
    """Two records of one partition epoch would break the log."""
    results = elect(moved(), ElectionType.PREFERRED, ("t", 0), ("t", 0))
    assert [result.error for result in results] == [ErrorCode.NONE, ErrorCode.ELECTION_NOT_NEEDED]


def test_unknown_election_type_gets_invalid_request() -> None:
    with pytest.raises(KafkaError) as raised:
        elect(moved(), 2, ("t", 0))
    assert raised.value.code is ErrorCode.INVALID_REQUEST


def test_election_from_the_elr_is_not_counted_as_unclean() -> None:
    cluster = Cluster(2, {"min.insync.replicas": 2})
    cluster.create_assigned("t", (1, 2))
    cluster.fence(1)
    cluster.fence(2)
    cluster.heartbeat(1)
    assert cluster.partition("t").leader == 1
    counts = cluster.controller.election_counts
    assert (counts.from_elr, counts.unclean) == (1, 0)


def test_periodic_elections_skip_partitions_without_an_eligible_new_leader() -> None:
    [record] = preferred_election_records(moved().image)
    assert (record.leader, record.leader_epoch) == (1, 2)
    assert unclean_election_records(moved().image) == []
    assert preferred_election_records(dead().image) == []
    assert unclean_election_records(dead().image) == []


def test_election_timer_runs_leader_elections_once_per_interval() -> None:
    image = moved().image
    timer = ElectionTimer(100, preferred_election_records, Cause("preferred"))
    held = [len(timer.run_if_due(image, now_ms)) for now_ms in (0, 99, 100, 150, 200)]
    assert held == [0, 0, 1, 0, 1]


def test_election_timer_is_due_again_at_once_after_reaching_the_limit_of_elections_per_run() -> None:
    image = moved(partitions=elections.ELECTIONS_MAX + 1).image
    timer = ElectionTimer(100, preferred_election_records, Cause("preferred"))
    timer.run_if_due(image, 0)
    assert len(timer.run_if_due(image, 100)) == elections.ELECTIONS_MAX
    assert timer.due_ms == 100


def test_unfencing_a_broker_elects_leaders_for_partitions_that_it_does_not_host() -> None:
    """Apache Kafka 4.4 elected the stale replica after the same steps."""
    cluster = Cluster()
    cluster.create_assigned("t", (1, 2))
    for broker_id in (3, 2, 1):
        cluster.fence(broker_id)
    cluster.heartbeat(2)
    # The bare record causes no election, like a new controller with another static config.
    allowed = ConfigChanged(TOPIC_RESOURCE, "t", "unclean.leader.election.enable", "true")
    cluster.carry_out(Decision((allowed,), None))
    assert cluster.partition("t").leader == NO_LEADER
    cluster.heartbeat(3)
    assert cluster.partition("t").leader == 2

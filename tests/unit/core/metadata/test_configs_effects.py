"""Config changes that immediately affect partition leaders or the ELR."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.metadata.configs import partition_changes_for_configs
from minikafka.core.metadata.controller_commands import AlterConfigs, ConfigOp, ConfigResource, OpType
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE
from minikafka.core.metadata.metadata_records import ConfigChanged
from tests.unit.core.metadata.clusters import Cluster

MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"
TOPIC = (TOPIC_RESOURCE, "t")
EVERY_BROKER = (BROKER_RESOURCE, "")


def alter(cluster: Cluster, resource: tuple[int, str], name: str, value: str) -> None:
    """Set one config."""
    ops = (ConfigOp(name, OpType.SET, value),)
    command = AlterConfigs((ConfigResource(*resource, ops),))
    [result] = cluster.carry_out(cluster.controller.alter_configs(command))
    assert result.error is ErrorCode.NONE, result


def shrunk() -> Cluster:
    """Return a cluster whose ISR is below min.insync.replicas, with two eligible beside it."""
    cluster = Cluster(3, {MIN_ISR: 3})
    cluster.create_assigned("t", (1, 2, 3))
    cluster.fence(2)
    cluster.fence(3)
    assert (cluster.partition("t").isr, cluster.partition("t").elr) == ((1,), (2, 3))
    return cluster


@pytest.mark.parametrize("resource", [TOPIC, EVERY_BROKER])
@pytest.mark.parametrize("value", ["1", "2"])
def test_any_change_of_min_isr_clears_the_elr(resource: tuple[int, str], value: str) -> None:
    cluster = shrunk()
    alter(cluster, resource, MIN_ISR, value)
    assert cluster.partition("t").elr == ()


def test_changing_min_isr_of_another_topic_does_not_clear_the_elr() -> None:
    cluster = shrunk()
    cluster.create_assigned("other", (1,))
    alter(cluster, (TOPIC_RESOURCE, "other"), MIN_ISR, "1")
    assert cluster.partition("t").elr == (2, 3)


def test_partition_stays_offline_if_min_isr_changed_while_its_isr_was_empty() -> None:
    cluster = shrunk()
    cluster.fence(1)
    alter(cluster, TOPIC, MIN_ISR, "1")
    cluster.heartbeat(1)
    assert cluster.partition("t").leader == NO_LEADER


@pytest.mark.parametrize("resource", [TOPIC, EVERY_BROKER])
@pytest.mark.parametrize("has_zookeeper", [True, False])
def test_enabling_unclean_election_elects_at_once_only_with_zookeeper(
    resource: tuple[int, str], has_zookeeper: bool
) -> None:
    """A KRaft controller waits for its timer."""
    cluster = Cluster(2, {"zookeeper.errors.enable": has_zookeeper}, release="3.9")
    cluster.create_assigned("t", (1, 2))
    cluster.fence(2)
    cluster.fence(1)
    cluster.heartbeat(2)
    assert cluster.partition("t").leader == NO_LEADER
    alter(cluster, resource, UNCLEAN, "true")
    state = cluster.partition("t")
    expected = (2, (2,), True) if has_zookeeper else (NO_LEADER, (1,), False)
    assert (state.leader, state.isr, state.recovering) == expected
    assert cluster.controller.election_counts.unclean == int(has_zookeeper)


def test_unrelated_config_change_does_not_affect_partitions() -> None:
    cluster = shrunk()
    record = ConfigChanged(*TOPIC, "retention.ms", "1")
    assert partition_changes_for_configs(cluster.image, [record]) == []

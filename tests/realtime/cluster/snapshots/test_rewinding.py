"""A restore touches only the logs that have changed, and still undoes everything."""

import random
from itertools import count

import pytest

from minikafka import Cluster
from minikafka.cluster.snapshots.restoring import Snapshots
from minikafka.core.log.partition_log import PartitionLog
from minikafka.pytest_plugin.resets import ClusterResetter
from tests.support.offset_commits import commit_offset


def spy(monkeypatch, owner, method):
    """Return a list that gets the object of each call of a method."""
    objects = []
    original = getattr(owner, method)

    def call(self, *args, **kwargs):
        objects.append(self)
        return original(self, *args, **kwargs)

    monkeypatch.setattr(owner, method, call)
    return objects


@pytest.mark.long
@pytest.mark.kafka(topics=["orders", "untouched"])
def test_cluster_reset_between_tests_neither_reopens_nor_copies_unchanged_partition_logs(kafka, monkeypatch):
    kafka.produce("untouched", b"kept")
    resets = ClusterResetter(kafka)
    with resets.clean_up_after_test(lambda: True):
        kafka.crash(2)  # only this reset restarts the brokers
    with resets.clean_up_after_test(lambda: True):
        opened = spy(monkeypatch, PartitionLog, "__init__")
        copied = spy(monkeypatch, PartitionLog, "snapshot_state")
    for _ in range(3):
        with resets.clean_up_after_test(lambda: True):
            assert kafka.produce("orders", b"tea")[0].offset == 0
            kafka.create_topic("own")
            commit_offset(kafka, "billing", "orders", 1)
    assert {log.partition.topic for log in opened + copied} == {"orders", "own", "__consumer_offsets"}


def test_tests_that_leave_the_cluster_unchanged_need_one_snapshot_and_no_restore(kafka, monkeypatch):
    saves = spy(monkeypatch, Snapshots, "save")
    restores = spy(monkeypatch, Snapshots, "_restore")
    resets = ClusterResetter(kafka)
    for _ in range(10):
        with resets.clean_up_after_test(resets.cluster_was_used):
            pass
    assert (len(saves), len(restores)) == (1, 0)


def content(cluster):
    """Return the bytes of all replicas, and the committed offsets."""
    logs = {
        (name, broker): cluster.log_bytes(broker, name, 0)
        for name in cluster.overview().topics
        for broker in cluster.brokers
    }
    return logs, {group.name: group.committed for group in cluster.groups()}


@pytest.mark.long
@pytest.mark.parametrize(("seed", "transport"), [(0, "memory"), (1, "memory"), (2, "tcp")])
def test_any_sequence_of_changes_and_restores_returns_to_the_snapshot(seed, transport):
    chance = random.Random(seed)
    numbers = count()
    with Cluster(transport=transport) as cluster:
        cluster.create_topic("orders")
        cluster.create_topic("other")
        changes = [
            lambda: cluster.produce("orders", next(numbers)),
            lambda: cluster.produce("other", next(numbers)),
            lambda: cluster.create_topic(f"new-{next(numbers)}"),
            lambda: commit_offset(cluster, chance.choice("ab"), "orders", next(numbers)),
            lambda: (cluster.delete_topic("other"), cluster.create_topic("other")),
        ]
        saved = [(cluster.snapshot(), content(cluster))]
        for _ in range(25):
            for change in chance.choices(changes, [8, 4, 2, 4, 1], k=2):
                change()
            if chance.random() < 0.25:
                saved.append((cluster.snapshot(), content(cluster)))
                continue
            snapshot, expected = saved[-1] if chance.random() < 0.7 else chance.choice(saved)
            cluster.restore(snapshot, keep_clients=chance.random() < 0.5)
            assert content(cluster) == expected


@pytest.mark.kafka(topics=["orders"])
def test_records_removed_by_a_restore_do_not_reappear_after_a_crash(kafka):
    kafka.produce("orders", b"kept")
    snapshot = kafka.snapshot()
    kafka.produce("orders", [b"undone"] * 3)
    kafka.restore(snapshot)
    kafka.produce("orders", b"new")
    leader = kafka.leader("orders", 0)
    kafka.crash(leader)
    kafka.restart(leader)
    kafka.wait_in_sync(timeout=60)
    assert [record.value for record in kafka.wait_for_records("orders", 2)] == [b"kept", b"new"]
    assert len({kafka.log_bytes(broker, "orders", 0) for broker in kafka.brokers}) == 1


def test_broker_with_a_replaced_disk_can_start_after_a_restore(kafka):
    kafka.crash(3)
    kafka.replace_disk(3)
    kafka.restore(kafka.snapshot())
    kafka.restart(3)
    assert [broker.condition for broker in kafka.overview().brokers] == ["up"] * 3

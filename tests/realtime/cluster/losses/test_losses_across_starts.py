"""What a cluster with a folder knows of the records that it loses between two runs."""

from __future__ import annotations

import shutil

import pytest

from minikafka import Cluster
from minikafka.cluster.losses.loss_file import keep_list_for_next_start

SINGLE = {"orders": {"partitions": 2, "replication_factor": 1}}


def start(folder, topics=None):
    return Cluster(2, controllers=1, data=folder, topics=topics or {})


def lose_power_and_close(folder):
    with start(folder, {"orders": 1}) as cluster:
        written = cluster.produce("orders", [b"tea", b"cake"], key=b"k", headers=[("h", b"\xff")])
        for broker in cluster.brokers:
            cluster.crash(broker, "power")
    return written


def fill_and_empty_one_folder(folder):
    with start(folder, SINGLE) as cluster:
        for partition in (0, 1):
            cluster.produce("orders", [b"tea", b"cake"], partition=partition)
        broker = cluster.leader("orders", 1)
    shutil.rmtree(folder / f"broker-{broker}")
    (folder / f"broker-{broker}").mkdir()
    return broker


def test_loss_during_a_start_is_listed_by_that_run_only(tmp_path):
    written = lose_power_and_close(tmp_path)
    with start(tmp_path) as cluster:
        assert cluster.records("orders") == []
        assert cluster.lost_records("orders") == written
        assert [event.reason for event in cluster.events.filter(kind="loss", topic="orders")] == ["unflushed"]
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == []


def test_list_survives_a_restart_that_the_user_did_not_ask_for_although_its_offsets_are_reused(tmp_path):
    written = lose_power_and_close(tmp_path)
    with start(tmp_path) as cluster:
        cluster.produce("orders", [b"jam"] * 3)
    keep_list_for_next_start(str(tmp_path))
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == written


def test_failed_start_leaves_the_loss_to_the_next_one(tmp_path):
    written = lose_power_and_close(tmp_path)
    with pytest.raises(ValueError, match="orders"), start(tmp_path, {"orders": 7}):
        pass
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == written


def test_emptied_folder_loses_the_records_that_had_no_other_replica(tmp_path):
    fill_and_empty_one_folder(tmp_path)
    with start(tmp_path) as cluster:
        (event,) = cluster.events.filter(kind="loss", topic="orders")
        assert (event.partition, event.count, event.reason) == (1, 2, "wiped")
        cluster.produce("orders", [b"jam"] * 3, partition=1)
    keep_list_for_next_start(str(tmp_path))
    with start(tmp_path) as cluster, pytest.raises(RuntimeError, match="orders has lost 2 records"):
        cluster.lost_records("orders")


@pytest.mark.parametrize("file", ["missing", "outdated"])
def test_emptied_folder_names_its_partitions_if_the_last_run_left_no_promises(tmp_path, file):
    broker = fill_and_empty_one_folder(tmp_path)
    path = tmp_path / "losses.json"
    if file == "missing":
        path.unlink()
    else:
        path.write_bytes(path.read_bytes().replace(b'"run":1', b'"run":0'))
    with start(tmp_path) as cluster, pytest.raises(RuntimeError, match=f"orders-1 had no other .* broker {broker}"):
        cluster.lost_records("orders")
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == []


@pytest.mark.parametrize("has_file", [True, False])
def test_emptied_folder_loses_nothing_that_has_another_replica(tmp_path, has_file):
    with start(tmp_path, {"orders": 2}) as cluster:
        for partition in (0, 1):
            cluster.produce("orders", b"tea", partition=partition)
    shutil.rmtree(tmp_path / "broker-1")
    (tmp_path / "broker-1").mkdir()
    if not has_file:
        (tmp_path / "losses.json").unlink()
    with start(tmp_path) as cluster:
        assert (len(cluster.records("orders")), cluster.lost_records("orders")) == (2, [])


def test_damaged_file_is_refused_and_the_advice_works(tmp_path):
    with start(tmp_path, SINGLE) as cluster:
        cluster.produce("orders", b"tea")
    (tmp_path / "losses.json").write_bytes(b'{"run": 1, "partitions": [\xff')
    with pytest.raises(RuntimeError, match=r"losses\.json is damaged.*Delete it"), start(tmp_path):
        pass
    (tmp_path / "losses.json").unlink()
    with start(tmp_path) as cluster:
        assert len(cluster.records("orders")) == 1

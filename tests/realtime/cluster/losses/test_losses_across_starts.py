"""What a cluster with a folder knows of the records that it loses between two runs."""

import os
import shutil

import pytest

from minikafka import Cluster
from minikafka.cluster.losses.loss_file import LossFile, keep_list_for_next_start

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
    with start(tmp_path) as cluster, pytest.raises(RuntimeError, match=f"orders-1 may .* broker {broker} was empty"):
        cluster.lost_records("orders")
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == []


def test_emptied_folder_loses_nothing_that_has_another_replica(tmp_path):
    with start(tmp_path, {"orders": 2}) as cluster:
        for partition in (0, 1):
            cluster.produce("orders", b"tea", partition=partition)
    shutil.rmtree(tmp_path / "broker-1")
    (tmp_path / "broker-1").mkdir()
    with start(tmp_path) as cluster:
        assert (len(cluster.records("orders")), cluster.lost_records("orders")) == (2, [])


@pytest.fixture
def as_if_killed(monkeypatch):
    """Keep each cluster from storing what it has acknowledged."""
    monkeypatch.setattr(LossFile, "save", lambda *_: None)


@pytest.mark.usefixtures("as_if_killed")
def test_kill_alone_leaves_a_complete_list_but_not_with_a_restart_of_the_machine(tmp_path):
    with start(tmp_path, {"orders": 1}) as cluster:
        cluster.produce("orders", b"tea")
        cluster.crash(1)
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == []
    os.utime(tmp_path / "cluster.json", (0, 0))
    with start(tmp_path) as cluster, pytest.raises(RuntimeError, match="because the machine has restarted"):
        cluster.lost_records("orders")


def test_kill_after_a_power_cut_makes_the_list_unknown_for_one_run(tmp_path, monkeypatch, as_if_killed):
    lose_power_and_close(tmp_path)
    monkeypatch.undo()
    with start(tmp_path) as cluster, pytest.raises(RuntimeError, match="a fault has harmed the disk of broker"):
        cluster.lost_records("orders")
    with start(tmp_path) as cluster:
        assert cluster.lost_records("orders") == []


@pytest.mark.usefixtures("as_if_killed")
def test_log_that_ends_before_its_high_watermark_after_a_kill_makes_the_list_unknown(tmp_path):
    config = {"replica.high.watermark.checkpoint.interval.ms": 20}
    with Cluster(1, data=tmp_path, topics=["orders"], config=config) as cluster:
        cluster.produce("orders", [b"tea", b"cake"])
        checkpoint = tmp_path / "broker-1/high-watermark-checkpoint"
        cluster.wait_until(lambda: checkpoint.exists() and b'",2,0]' in checkpoint.read_bytes(), timeout=60)
        cluster.crash(1)
    (tmp_path / "broker-1/orders-0/00000000000000000000.log").write_bytes(b"")
    with Cluster(1, data=tmp_path) as cluster, pytest.raises(RuntimeError, match="ends before offset 2"):
        cluster.lost_records("orders")


def test_damaged_file_is_refused_and_the_advice_works(tmp_path):
    with start(tmp_path, SINGLE) as cluster:
        cluster.produce("orders", b"tea")
    (tmp_path / "losses.json").write_bytes(b'{"run": 1, "partitions": [\xff')
    with pytest.raises(RuntimeError, match=r"losses\.json is damaged.*Delete it"), start(tmp_path):
        pass
    (tmp_path / "losses.json").unlink()
    with start(tmp_path) as cluster:
        assert len(cluster.records("orders")) == 1

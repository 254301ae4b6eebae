"""A later start of a cluster with files resumes at once, and explains what may surprise."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from minikafka import Cluster
from tests.support.logs import own_messages
from tests.support.mishaps import empty
from tests.support.patience import PATIENCE_S, until
from tests.support.running_up import running

UNCLEAN = {"unclean.leader.election.enable": True}
posix = pytest.mark.skipif(sys.platform == "win32", reason="needs links and limits of POSIX")


def filled(data, count=3, **options):
    """Leave a cluster with one record in a folder."""
    with Cluster(count, data=data, **options) as cluster:
        cluster.create_topic("orders")
        cluster.produce("orders", b"a")


def values(data, count=3, **options):
    """Start the cluster in a folder, and return its values."""
    with Cluster(count, data=data, **options) as cluster:
        return [record.value for record in cluster.wait_for_records("orders", 1, PATIENCE_S)]


@pytest.mark.long
def test_clean_restart_needs_no_election_or_fsync_per_partition(tmp_path, monkeypatch):
    flushes = []
    monkeypatch.setattr(os, "fsync", flushes.append)

    def states(cluster):
        described = [cluster.describe("orders", index) for index in range(150)]
        return [(state.leader, state.leader_epoch, state.isr) for state in described]

    with Cluster(data=tmp_path) as cluster:
        flushes.clear()
        cluster.create_topic("orders", partitions=150)
        assert len(flushes) <= 3 * 450
        for index in range(150):
            cluster.produce("orders", b"a", partition=index)
        before = states(cluster)
    flushes.clear()
    with Cluster(data=tmp_path) as cluster:
        assert states(cluster) == before
        assert len(cluster.records("orders")) == 150
    assert len(flushes) < 150


@pytest.mark.long
def test_records_survive_emptying_each_brokers_folder_in_turn(tmp_path):
    filled(tmp_path)
    for emptied in ("1", "2", "3", "12"):
        for broker in emptied:
            empty(tmp_path / f"broker-{broker}", None)
        assert values(tmp_path) == [b"a"]


def test_start_after_a_kill_does_not_wait_for_a_retired_broker(tmp_path):
    with Cluster(2, data=tmp_path) as cluster:
        cluster.create_topic("orders")
        cluster.produce("orders", b"a")
        cluster.retire_broker(2)
        cluster.crash(1)
    assert values(tmp_path, 2) == [b"a"]


@pytest.mark.long
@pytest.mark.parametrize(("stale", "former"), [(2, 3), (3, 2)])
def test_start_after_a_kill_keeps_the_outcome_of_an_unclean_election(tmp_path, stale, former):
    with Cluster(data=tmp_path, voters=1, config=UNCLEAN) as cluster:
        cluster.create_topic("orders")
        cluster.reassign("orders", 0, [former, stale])
        cluster.produce("orders", b"a")
        cluster.stop(stale)
        cluster.produce("orders", b"dropped")
        cluster.stop(former)
        cluster.restart(stale)
        cluster.wait_until(lambda: cluster.leader("orders", 0) == stale, PATIENCE_S)
        cluster.crash(1)
        cluster.crash(stale)
    assert values(tmp_path, config=UNCLEAN) == [b"a"]


@pytest.mark.long
@pytest.mark.parametrize("emptied", [1, 2, 3])
def test_order_of_registrations_at_a_start_causes_no_unclean_election(tmp_path, emptied):
    with Cluster(data=tmp_path, config=UNCLEAN) as cluster:
        cluster.create_topic("orders")
        cluster.produce("orders", b"a")
        for broker in cluster.brokers:
            cluster.crash(broker)
    empty(tmp_path / f"broker-{emptied}", None)
    assert values(tmp_path, config=UNCLEAN) == [b"a"]


@pytest.mark.long
def test_topic_survives_when_two_of_three_voters_restart_with_stale_metadata(tmp_path):
    """Only broker 3 still knows the topic."""
    data = tmp_path / "data"
    with Cluster(data=data):
        pass
    shutil.copytree(data / "broker-1", tmp_path / "backup")
    with Cluster(data=data) as cluster:
        cluster.stop(2)
        cluster.create_topic("orders", replication_factor=2)
        cluster.produce("orders", b"a")
    shutil.rmtree(data / "broker-1")
    shutil.move(tmp_path / "backup", data / "broker-1")
    assert values(data) == [b"a"]


@pytest.mark.long
def test_replacing_the_disk_of_the_last_isr_member_loses_its_records(tmp_path):
    """The last in-sync replica leads with its new disk, also in a cluster that began from files."""
    filled(tmp_path, voters=1)
    with Cluster(data=tmp_path) as cluster:
        cluster.reassign("orders", 0, [2, 3])
        cluster.stop(2)
        cluster.crash(3)
        cluster.wait_until(lambda: cluster.leader("orders", 0) is None, PATIENCE_S)
        cluster.replace_disk(3)
        cluster.restart(3)
        cluster.restart(2)
        cluster.wait_in_sync(timeout=PATIENCE_S)
        assert cluster.records("orders") == []


@pytest.mark.parametrize(("lost", "advice"), [("broker-1/*", "restore their directories"), ("*/*/*.log", "gitignore")])
def test_start_without_the_metadata_log_fails_until_the_log_is_restored(tmp_path, lost, advice):
    """Broker 1 is the only voter."""
    data = tmp_path / "data"
    filled(data, 2)
    shutil.copytree(data, tmp_path / "backup")
    for path in list(data.glob(lost)):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    with pytest.raises(RuntimeError, match=advice):
        Cluster(2, data=data).start()
    shutil.copytree(tmp_path / "backup", data, dirs_exist_ok=True)
    assert values(data, 2) == [b"a"]


@pytest.mark.wide
@posix
@pytest.mark.parametrize("moved", ["broker-1", "broker-1/orders-0", f"broker-1/orders-0/{0:020}.log"])
def test_topic_stored_behind_a_symlink_can_be_read_deleted_and_recreated(tmp_path, moved):
    """While the target is missing, the start is refused."""
    data, target = tmp_path / "data", tmp_path / "elsewhere"
    filled(data, 1)
    (data / moved).rename(tmp_path / "unmounted")
    (data / moved).symlink_to(target)
    with pytest.raises(RuntimeError, match="is missing: restore it"):
        Cluster(1, data=data).start()
    (tmp_path / "unmounted").rename(target)
    with Cluster(1, data=data) as cluster:
        assert len(cluster.records("orders")) == 1
        cluster.delete_topic("orders")
        cluster.create_topic("orders")
        cluster.produce("orders", b"b")
    assert values(data, 1) == [b"b"]


@pytest.mark.long
@posix
@pytest.mark.parametrize("target", ["broker-2/orders-0", "nowhere"])
def test_unusable_symlink_prevents_startup_until_it_is_removed(tmp_path, target):
    """The broker then copies the partition."""
    filled(tmp_path)
    shutil.rmtree(link := tmp_path / "broker-1/orders-0")
    link.symlink_to(tmp_path / target)
    with pytest.raises(RuntimeError, match="remove the link"):
        Cluster(data=tmp_path).start()
    link.unlink()
    assert values(tmp_path) == [b"a"]


@pytest.mark.long
def test_restart_warns_about_options_that_stored_data_overrides(tmp_path, caplog):
    """The note about a config ends when the stored value is changed as it says."""
    with Cluster(data=tmp_path) as cluster:
        cluster.set_config({"min.insync.replicas": 3})
    config = {"min.insync.replicas": 2}
    with Cluster(data=tmp_path, config=config, import_from=tmp_path / "gone") as cluster:
        request = {
            "resources": [
                {
                    "resource_type": 4,
                    "resource_name": "",
                    "configs": [{"name": "min.insync.replicas", "config_operation": 0, "value": "2"}],
                }
            ],
            "validate_only": False,
        }
        cluster.client().call(1, "IncrementalAlterConfigs", 1, request)
        cluster.coordinator(group="g")
    assert "nothing is imported" in caplog.text
    assert "--entity-default --add-config min.insync.replicas" in caplog.text
    caplog.clear()
    with Cluster(data=tmp_path, config={**config, "offsets.topic.num.partitions": 7}):
        [note] = own_messages(caplog)
    assert "__consumer_offsets was created with 5" in note


def test_existing_data_in_a_folder_named_tilde_still_opens(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    filled(tmp_path / "~" / "data", 1)
    with Cluster(1, data="~/data") as cluster:
        assert len(cluster.records("orders")) == 1


def test_tilde_in_the_data_path_expands_to_the_home_directory(tmp_path, monkeypatch):
    """No shell expands it in a program."""
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.chdir(tmp_path)
    filled("~/data", 1)
    assert os.listdir(tmp_path) == ["data"]
    with Cluster(1, import_from="~/data/broker-1") as cluster:
        assert len(cluster.records("orders")) == 1


@pytest.mark.long
@posix
@pytest.mark.parametrize("deleted", ["broker-2", "broker-2/orders-0"])
def test_broker_halts_when_its_files_are_deleted(tmp_path, caplog, deleted):
    """After the restart that the message asks for, it has the record again."""
    data = tmp_path / "data"
    filled(data)
    with Cluster(data=data) as cluster:
        (data / deleted).rename(tmp_path / "trash")
        until(lambda: cluster.overview().brokers[1].condition == "down", "the broker runs")
        assert re.search(r"broker 2 has halted.* was deleted.*Restart it", caplog.text)
        cluster.restart(2)
        log = data / f"broker-2/orders-0/{0:020}.log"
        until(lambda: log.exists() and log.stat().st_size > 0, "the record is not copied")


@pytest.mark.long
@posix
def test_up_fails_when_its_folder_is_deleted(tmp_path, capfd):
    """It does not create the folder again."""
    with running("--data", str(tmp_path / "data"), "--topic", "orders", config=()) as up:
        (tmp_path / "data").rename(tmp_path / "trash")
        assert up.process.wait(PATIENCE_S) == 1
    assert "was deleted or moved" in (printed := capfd.readouterr().err)
    assert "Traceback" not in printed
    assert not (tmp_path / "data").exists()


@posix
@pytest.mark.long
def test_five_brokers_and_a_producer_work_within_256_file_descriptors(tmp_path):
    """The limit is also the hard one, so the process cannot raise it."""
    program = """
import resource, sys
from confluent_kafka import Producer
from minikafka import Cluster

resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
for day in (1, 2):
    with Cluster(5, data=sys.argv[1]) as cluster:
        if day == 1:
            cluster.create_topic("orders", partitions=100)
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
        for index in range(100):
            producer.produce("orders", b"a", partition=index)
        producer.flush()
        del producer
        print(len(cluster.records("orders")))
"""
    done = subprocess.run([sys.executable, "-c", program, tmp_path], capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("100\n200\n", "")


@pytest.mark.long
def test_tests_with_the_same_data_folder_in_their_kafka_marker_share_stored_records(pytester):
    """It refuses a stored topic with other settings, and a folder for the session's cluster."""
    pytester.makepyfile("""
        import pytest

        @pytest.mark.parametrize("count", [1, 2])
        @pytest.mark.kafka(brokers=1, data="data", topics={"orders": 2})
        def test_again(kafka, count):
            kafka.produce("orders", b"a")
            assert len(kafka.records("orders")) == count

        @pytest.mark.kafka(brokers=1, data="data", topics={"orders": 3})
        def test_other(kafka): ...

        def test_session(kafka_session): ...

        @pytest.fixture(scope="session")
        def kafka_session_options():
            return {"data": "data"}
    """)
    result = pytester.runpytest_subprocess("-p", "no:randomly")
    result.assert_outcomes(passed=2, errors=2)
    result.stdout.fnmatch_lines(["*'orders' has 2 partitions*", "*cannot have `data`*"])

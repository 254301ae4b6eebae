"""A cluster with `data` continues where the last one in its folder has ended."""

import errno
import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from minikafka import Cluster, HttpServer
from minikafka.cli import main
from minikafka.cluster.internals import lasting_faults_of
from minikafka.cluster.nodes.file_storage import FileStorage
from tests.support.kafka_data import CLEAN, unpack_kafka_data
from tests.support.patience import PATIENCE_S

MINIKAFKA = [sys.executable, "-m", "minikafka"]


def values(cluster: Cluster, topic: str) -> list[bytes | None]:
    """Return the values of a topic."""
    return [each.value for each in cluster.records(topic)]


@pytest.mark.long
def test_reopened_cluster_keeps_its_topics_and_brokers(tmp_path: Path) -> None:
    """A stored cluster keeps its data, and reuses no topic or broker id with the same seed."""
    with Cluster(data=tmp_path, seed=1) as first:
        first.create_topic("old")
        first.produce("old", [b"a", b"b"])
        assert (first.add_broker("east"), first.add_broker()) == (4, 5)
        first.retire_broker(5)
        first.crash(2)
        before = first.overview()
    with Cluster(data=tmp_path, seed=1) as second:
        assert values(second, "old") == [b"a", b"b"]
        assert second.isr("old", 0) == {1, 2, 3}
        second.create_topic("new")
        after = second.overview()
        assert after.cluster_id == before.cluster_id
        assert after.topics["new"].topic_id != before.topics["old"].topic_id
        assert [(each.id, each.rack) for each in after.brokers][2:] == [(3, None), (4, "east")]
        assert second.add_broker() == 6


def test_power_loss_drops_unflushed_records_and_disk_replacement_deletes_partition_folders(tmp_path: Path) -> None:
    with Cluster(2, data=tmp_path) as cluster:
        for topic, config in (("flushed", {"flush.messages": 1}), ("cached", {})):
            cluster.create_topic(topic, replication_factor=1, config=config)
            cluster.reassign(topic, 0, [2])
            cluster.produce(topic, b"a")
        cluster.crash(2, "power")
        cluster.restart(2)
        cluster.wait_for_records("flushed", 1, timeout=60)
        cluster.wait_in_sync(timeout=60)
        assert values(cluster, "cached") == []
        cluster.crash(2)
        cluster.replace_disk(2)
        assert not (tmp_path / "broker-2" / "flushed-0").exists()


def test_incompatible_data_folder_is_refused_and_left_unchanged(tmp_path: Path) -> None:
    data = tmp_path / "data"

    def refusal(brokers: int = 2, **arguments: Any) -> str:
        with pytest.raises(RuntimeError) as raised:
            Cluster(brokers, **{"data": data, **arguments}).start()
        return str(raised.value)

    with Cluster(2, data=data) as cluster:
        assert "in use by another cluster" in refusal()
        cluster.create_topic("orders")
        cluster.produce("orders", b"a")
        with pytest.raises(RuntimeError, match="with files has no snapshots"):
            cluster.snapshot()
        with pytest.raises(ValueError, match="with files cannot be advanced"):
            cluster.clock.advance(days=30)
    for other in ({"brokers": 3}, {"voters": 2}, {"config": {"node.id": 0}}):
        assert "began with brokers 1 and 2" in refusal(**other)
    assert "Use an empty folder" in refusal(data=tmp_path)
    assert "minikafka broker --data" in refusal(data=data / "broker-1")
    assert "Not a directory" in refusal(data=data / "cluster.json") or sys.platform == "win32"
    shutil.move(data / "broker-2", tmp_path / "moved")
    assert "broker-2 is missing: restore it" in refusal()
    shutil.move(tmp_path / "moved", data / "broker-2")
    with Cluster(2, data=data) as cluster:
        assert values(cluster, "orders") == [b"a"]


def test_broker_halts_if_its_disk_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The others go on, and it can start again when the disk has room."""
    append = FileStorage.append

    def append_unless_full(storage: FileStorage, name: str, data: bytes) -> int:
        if storage._root.name == "broker-3":
            raise OSError(errno.ENOSPC, "No space left on device")
        return append(storage, name, data)

    with Cluster(data=tmp_path) as cluster:
        with monkeypatch.context() as patch:
            patch.setattr(FileStorage, "append", append_unless_full)
            cluster.create_topic("orders", replication_factor=2)
            cluster.wait_until(lambda: cluster.overview().brokers[2].condition == "down", 60)
        assert "broker-3: No space left on device" in caplog.text
        assert "Traceback" not in caplog.text
        cluster.restart(3)
        cluster.wait_in_sync(timeout=60)


def test_halted_broker_says_why(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    append = FileStorage.append

    def append_unless_full(storage: FileStorage, name: str, data: bytes) -> int:
        if storage._root.name == "broker-3" and name.endswith(".log"):
            raise OSError(errno.ENOSPC, "No space left on device")
        return append(storage, name, data)

    reason = f"cannot use {tmp_path / 'broker-3'}: No space left on device; free some space, and start again"
    with Cluster(data=tmp_path) as cluster, HttpServer(cluster) as server:
        with monkeypatch.context() as patch:
            patch.setattr(FileStorage, "append", append_unless_full)
            cluster.create_topic("orders", replication_factor=2)
            cluster.wait_until(lambda: cluster.overview().brokers[2].halt_reason == reason, PATIENCE_S)
            (event,) = cluster.events.filter(kind="fault")
            assert "broker 3 halted, because its disk failed: No space left on device" in str(event)
            assert f"broker 3 has halted: {reason}" in cluster.summary()
            assert [fault.problem for fault in lasting_faults_of(cluster._wrapped)] == [
                f"broker 3 has halted ({reason})"
            ]
            for command, code in (("status", 0), ("restart 3", 1)):
                assert main([*command.split(), "--http", server.url]) == code
                assert reason in capsys.readouterr().err
        cluster.wait_until(lambda: cluster.overview().brokers[2].condition == "down", PATIENCE_S)
        cluster.restart(3)
        cluster.crash(3)
        assert cluster.overview().brokers[2].halt_reason is None


@pytest.mark.long
def test_imported_data_and_certificate_authority_survive_a_restart(tmp_path: Path) -> None:
    unpack_kafka_data(tmp_path)
    seen = []
    for _ in range(2):
        with Cluster(1, data=tmp_path / "data", import_from=tmp_path / CLEAN, security="ssl") as cluster:
            cluster.produce("orders", b"new")
            authority = cluster.ca_file, Path(cluster.ca_file).read_bytes()
            seen.append((len(cluster.records("orders")), authority))
    assert seen[0][0] > 1
    assert seen[1] == (seen[0][0] + 1, seen[0][1])


@pytest.mark.long
def test_input_file_is_loaded_again_on_restart_only_if_its_first_load_was_unfinished(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """`--input` is reloaded only if it was unfinished; `--topic` changes no stored topic."""
    data, lines = tmp_path / "data", tmp_path / "lines"
    lines.write_text("a\nb\n", "utf-8")
    read = [*MINIKAFKA, "consume", "orders", "--from-beginning", "--exit-at-end"]

    def run(*options: str) -> tuple[str, str]:
        command = [*MINIKAFKA, "run", "--port", "0", "--data", str(data), *options]
        done = subprocess.run(
            [*command, "--input", f"orders=@{lines}", "--", *read],
            capture_output=True, text=True, check=True,
        )  # fmt: skip
        return done.stdout, done.stderr

    assert run("--brokers", "1", "--topic", "orders:1:retention.ms=-1") == ("a\nb\n", "")
    lines.write_text("c\n", "utf-8")
    printed, notes = run("--topic", "orders:2:retention.ms=5000")
    assert printed == "a\nb\n"
    assert "which has 1 partition, another retention.ms" in notes
    assert "its --input is left out" in notes
    stored = json.loads((data / "cluster.json").read_text("utf-8"))
    stored["unfinished_inputs"] = {"orders": stored["runs"]}
    (data / "cluster.json").write_text(json.dumps(stored), "utf-8")
    assert run() == ("c\n", "")
    assert main(["up", "--port", "0", "--data", str(data), "--brokers", "3"]) == 1
    assert "began with broker 1" in capfd.readouterr().err


@pytest.mark.long
@pytest.mark.parametrize("advice", ["restore cluster.json", "restore broker-2", "empty broker-2"])
def test_repairing_a_data_folder_as_the_startup_error_suggests_loses_no_record(tmp_path, advice):
    """The backup is older than the last record, which at least two replicas have."""
    data, backup = tmp_path / "data", tmp_path / "backup"
    action, name = advice.split()
    with Cluster(data=data) as cluster:
        cluster.create_topic("orders")
        cluster.produce("orders", "old")
    shutil.copytree(data, backup)
    with Cluster(data=data) as cluster:
        cluster.produce("orders", "new")
    (data / name).write_text("{") if name.endswith("json") else shutil.rmtree(data / name)
    with pytest.raises(Exception, match=f"{name} is .*[Rr]estore it"):
        Cluster(data=data).start()
    if action == "empty":
        (data / name).mkdir()
    else:
        (shutil.copy if name.endswith("json") else shutil.copytree)(backup / name, data / name)
    with Cluster(data=data) as cluster:
        records = cluster.wait_for_records("orders", 2, timeout=PATIENCE_S)
        assert [record.value for record in records] == [b"old", b"new"]


@pytest.mark.wide
@pytest.mark.parametrize("is_first_start", [True, False])
@pytest.mark.parametrize("broker", ["broker-1", "broker-3"])
def test_start_fails_with_the_reason_of_a_broker_that_halts(
    broker: str, is_first_start: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The disk fills up after the broker has opened its files, while the start waits for it."""
    append = FileStorage.append

    def append_unless_full(storage: FileStorage, name: str, data: bytes) -> int:
        if storage._root.name == broker and name.endswith(".log"):
            raise OSError(errno.ENOSPC, "No space left on device")
        return append(storage, name, data)

    if not is_first_start:
        with Cluster(data=tmp_path):
            pass
    with monkeypatch.context() as patch:
        patch.setattr(FileStorage, "append", append_unless_full)
        with pytest.raises(RuntimeError, match=f"{broker}: No space left on device"):
            Cluster(data=tmp_path).start()
    with Cluster(data=tmp_path, topics={"orders": 1}) as cluster:
        assert cluster.isr("orders", 0) == {1, 2, 3}

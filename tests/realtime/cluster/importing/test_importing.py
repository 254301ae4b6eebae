"""Clusters that start with the topics of Apache Kafka's log directories."""

import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.importing.segment_files import ImportRefused
from minikafka.cluster.views.partition_state import Record
from tests.support.kafka_data import CLEAN, RUNNING, kafka_contents, unpack_kafka_data

LAST_SEGMENT = "00000000000000000050.log"


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """A folder with the log directories `RUNNING` and `CLEAN` of Apache Kafka."""
    unpack_kafka_data(tmp_path)
    return tmp_path


def as_stored(records: Sequence[Record]) -> list[Any]:
    """Return records in the form of `kafka_contents`."""
    return [
        [
            each.offset,
            each.timestamp_ms,
            each.key and each.key.decode(),
            each.value and each.value.decode(),
            [[name, (value or b"").decode()] for name, value in each.headers],
        ]
        for each in records
    ]


def files(folder: Path) -> dict[str, tuple[int, bytes]]:
    """Return the time and the content of every file."""
    return {
        str(path.relative_to(folder)): (path.stat().st_mtime_ns, path.read_bytes())
        for path in sorted(folder.rglob("*"))
        if path.is_file()
    }


@pytest.mark.long
@pytest.mark.parametrize(("copy", "brokers"), [(RUNNING, 3), (CLEAN, 1), (CLEAN, 5)])
async def test_import_preserves_records_configs_and_offsets(data: Path, copy: str, brokers: int) -> None:
    before = files(data)
    async with AsyncCluster(brokers, import_from=data / copy) as cluster:
        stored = kafka_contents()
        for name, partition in stored["partitions"].items():
            topic, _, number = name.rpartition("-")
            assert as_stored(cluster.records(topic, int(number))) == partition["records"]
            replicas = cluster.describe(topic, int(number)).replica_states
            assert {each.log_start_offset for each in replicas.values()} == {partition["start"]}
            assert len(replicas) == min(3, brokers)
        committed = cluster.group("billing").committed
        assert [committed["orders", each] for each in (0, 1)] == stored["committed"]
        config = cluster.overview().topics["profiles"].config
        assert config["cleanup.policy"] == "compact"
    assert files(data) == before


async def test_imported_records_and_offsets_do_not_expire(data: Path) -> None:
    """They are months old, and so are the offsets of the group."""
    async with AsyncCluster(import_from=data / CLEAN) as cluster:
        await cluster.clock.advance(days=30)
        assert len(cluster.records("orders", 0)) == 51
        assert cluster.group("billing").committed["orders", 0] == 10


@pytest.mark.long
async def test_new_records_are_appended_after_imported_ones_and_survive_a_failover(data: Path) -> None:
    """New records follow, with producer ids of their own, and they survive failovers."""
    async with AsyncCluster(import_from=data / RUNNING) as cluster:
        client = cluster.client()
        producer = await client.init_producer_id()
        written = await client.produce(
            "orders",
            0,
            [b"new"],
            producer_id=producer.producer_id,
            producer_epoch=producer.producer_epoch,
            base_sequence=0,
        )
        assert written.base_offset == 51
        leader = cluster.leader("orders", 0)
        assert leader is not None
        await cluster.crash(leader)
        await cluster.wait_until(lambda: cluster.leader("orders", 0) not in (None, leader))
        await cluster.restart(leader)
        assert [each.value for each in cluster.records("orders", 0)][-2:] == [b"after the restart", b"new"]


async def test_imported_open_transaction_is_aborted_after_its_timeout(data: Path) -> None:
    """As after a restart of Kafka, it aborts the transaction when its timeout has passed."""
    async with AsyncCluster(import_from=data / CLEAN) as cluster:
        await cluster.clock.advance(minutes=2)
        await cluster.client().produce("payments", 0, [b"later"])
        values = [each.value for each in cluster.records("payments", 0)]
        assert values == [b"committed", b"twice", b"later"]


def test_single_partition_directories_can_be_imported(data: Path) -> None:
    """Missing partitions are empty, and an open transaction is aborted: no coordinator knows it."""
    copies = [data / CLEAN / "payments-0", str(data / CLEAN / "orders-1")]
    for each in copies:
        shutil.copytree(each, data / "some" / Path(each).name)
    with Cluster(1, import_from=[data / "some" / "payments-0", data / "some" / "orders-1"]) as one:
        one.client().produce("payments", 0, [b"later"])
        values = [each.value for each in one.records("payments", 0)]
        assert values == [b"committed", b"twice", b"later"]
        assert [len(one.records("orders", each)) for each in (0, 1)] == [0, 51]


async def test_import_picks_the_most_complete_replica(data: Path) -> None:
    """Users can name the log directories of all brokers."""
    (data / RUNNING / "orders-0" / LAST_SEGMENT).unlink()
    for order in ((RUNNING, CLEAN), (CLEAN, RUNNING)):
        async with AsyncCluster(1, import_from=[data / each for each in order]) as cluster:
            assert len(cluster.records("orders", 0)) == 51


async def test_import_tolerates_the_unfinished_files_of_a_running_broker(
    data: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """A torn end, unfinished compactions, and directories of deleted and moved partitions."""
    orders = data / RUNNING / "orders-0"
    with (orders / LAST_SEGMENT).open("ab") as log:
        log.write((orders / LAST_SEGMENT).read_bytes()[:70])
    (orders / "00000000000000000004.log.cleaned").write_bytes(b"half")
    (orders / "00000000000000000000.log.deleted").write_bytes(b"old")
    (orders / "00000000000000000050.index").write_bytes(b"stale")
    (data / RUNNING / ".DS_Store").touch()
    for name in ("gone-0.0a1b-delete", "orders-0.0a1b-future", "odd"):
        shutil.copytree(orders, data / RUNNING / name)
    async with AsyncCluster(1, import_from=data / RUNNING) as cluster:
        assert len(cluster.records("orders", 0)) == 51
        assert "gone" not in cluster.overview().topics
    assert "has an incomplete end: the last 70 bytes, from offset 51 on, are left out" in caplog.text


@pytest.mark.wide
@pytest.mark.parametrize("written", [0, 12, 70], ids=["idle", "in a header", "in a batch"])
async def test_import_accepts_trailing_zeros_of_a_preallocated_segment(data: Path, written: int) -> None:
    """With `log.preallocate`, zeros fill the active segment; zeros before a batch are damage."""
    last = data / RUNNING / "orders-0" / LAST_SEGMENT
    content = last.read_bytes()
    last.write_bytes((content + content[:written]).ljust(3 << 20, b"\0"))
    async with AsyncCluster(1, import_from=data / RUNNING) as cluster:
        assert len(cluster.records("orders", 0)) == 51
    last.write_bytes(content.ljust(3 << 20, b"\0") + content)
    with pytest.raises(ImportRefused):
        await AsyncCluster(1, import_from=data / RUNNING).start()


@pytest.mark.parametrize("name", ["orders-0/partition.metadata", "log-start-offset-checkpoint"])
async def test_import_says_to_delete_a_damaged_metadata_file_and_then_imports_all_records(
    data: Path, name: str
) -> None:
    """The message names the file."""
    (file := data / RUNNING / name).write_text("junk")
    with pytest.raises(ImportRefused, match=f"{file.name}.*Delete the file"):
        await AsyncCluster(1, import_from=data / RUNNING).start()
    file.unlink()
    async with AsyncCluster(1, import_from=data / RUNNING) as cluster:
        assert len(cluster.records("orders", 0)) == 51


async def test_import_refuses_damaged_files_old_formats_and_wrong_paths(data: Path) -> None:
    orders = data / CLEAN / "orders-0"
    middle = orders / "00000000000000000004.log"
    content = bytearray(middle.read_bytes())
    for position, value, reason in (
        (80, 0xFF, r"00000000000000000004.log is damaged at byte 0. Copy the directory again"),
        (16, 1, r"has records in message format 1, .* Copy the topic with a consumer"),
    ):
        middle.write_bytes(content[:position] + bytes((value,)) + content[position + 1 :])
        cluster = AsyncCluster(1, import_from=orders)
        with pytest.raises(ImportRefused, match=reason):
            await cluster.start()
    for source, reason in (
        (data / "nowhere", "it does not exist"),
        (orders / LAST_SEGMENT, "it is not a directory"),
        (data, "it has no partitions of topics. Use a directory that log.dirs"),
    ):
        with pytest.raises(ValueError, match=reason):
            AsyncCluster(import_from=source)


async def test_import_of_a_whole_data_folder_names_the_folder_of_a_broker(tmp_path: Path) -> None:
    async with AsyncCluster(1, data=tmp_path, topics=["orders"]) as cluster:
        await cluster.produce("orders", b"tea")
    with pytest.raises(ValueError, match="data folder of a whole cluster") as refusal:
        AsyncCluster(import_from=tmp_path)
    async with AsyncCluster(1, import_from=str(refusal.value).rpartition("such as ")[2]) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]


async def test_imported_tiered_log_starts_at_its_first_local_segment(data: Path) -> None:
    for old in (data / CLEAN / "trimmed-0").glob("0000000000000000000[04].*"):
        old.unlink()
    starts = data / CLEAN / "log-start-offset-checkpoint"
    starts.write_text(starts.read_text().replace("trimmed 0 37", "trimmed 0 0"))
    async with AsyncCluster(1, import_from=data / CLEAN) as cluster:
        assert cluster.records("trimmed", 0)[0].offset == 8

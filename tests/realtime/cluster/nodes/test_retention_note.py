"""A data folder keeps its retention from one start to the next, and is private to its owner."""

import json
import stat
import sys
from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition

from minikafka import Cluster
from minikafka.cluster import brokers
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.nodes.retention_note import RetentionNote
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from tests.support.logs import own_messages
from tests.support.patience import PATIENCE_S
from tests.support.processes import free_ports

KEEP = {"log.retention.ms": "-1", "offsets.retention.minutes": "2147483647"}
COMPACT = {"log.cleanup.policy": "compact"}
OFTEN = {
    "offsets.retention.check.interval.ms": 20,
    "log.retention.check.interval.ms": 20,
    "log.initial.task.delay.ms": 0,
}
SOONER = {
    "log.retention.ms": "1000",
    "log.retention.minutes": "10079",
    "log.retention.hours": "167",
    "log.retention.bytes": "1000000000000",
    "log.retention.check.interval.ms": "200",
    "log.initial.task.delay.ms": "0",
    "log.cleaner.delete.retention.ms": "0",
    "log.cleaner.min.cleanable.ratio": "0.01",
    "log.cleaner.max.compaction.lag.ms": "1000",
    "offsets.retention.minutes": "1",
    "offsets.retention.check.interval.ms": "200",
}
LATER = {
    "log.retention.minutes": "10081",
    "log.retention.check.interval.ms": "9000000",
    "log.cleaner.enable": "false",
    "log.cleaner.delete.retention.ms": "900000000",
    "log.cleaner.min.cleanable.ratio": "0.9",
    "log.cleaner.min.compaction.lag.ms": "1000",
    "offsets.retention.minutes": "20000",
}


def group(cluster):
    return closing(Consumer({"bootstrap.servers": cluster.bootstrap_servers, "group.id": "g"}))


@pytest.mark.long
@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_old_records_and_offsets_stay_until_a_start_gives_a_retention(
    tmp_path, caplog, monkeypatch, is_of_earlier_release
):
    with Cluster(1, KEEP, data=tmp_path, topics={"orders": 1, "brief": {"retention.ms": 86_400_000}}) as cluster:
        for topic in ("orders", "brief"):
            cluster.produce(topic, b"tea")
        with group(cluster) as consumer:
            consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
    if is_of_earlier_release:
        (tmp_path / "retention.json").unlink()
    today_ms = brokers.wall_ms
    monkeypatch.setattr(brokers, "wall_ms", lambda: today_ms() + 10 * 86_400_000)
    for _ in range(2):
        with Cluster(1, OFTEN, data=tmp_path) as cluster, group(cluster) as consumer:
            cluster.wait_until(lambda: not cluster.records("brief"), timeout=PATIENCE_S)  # retention has run
            assert consumer.committed([TopicPartition("orders", 0)])[0].offset == 1
            assert len(cluster.records("orders")) == 1
    assert len(own_messages(caplog)) == is_of_earlier_release
    with Cluster(1, {"log.retention.hours": 168, **OFTEN}, data=tmp_path) as cluster:
        cluster.wait_until(lambda: not cluster.records("orders"), timeout=PATIENCE_S)


def test_failed_start_leaves_the_retention_as_it_was(tmp_path):
    with Cluster(1, KEEP, data=tmp_path, topics=["orders"]):
        pass
    with pytest.raises(ValueError, match="orders"):
        Cluster(1, {"log.retention.ms": 1000}, data=tmp_path, topics={"orders": 2}).start()
    assert json.loads((tmp_path / "retention.json").read_bytes()) == KEEP


@pytest.mark.parametrize(
    ("starts", "inherited"),
    [
        ([{}, {}], {}),
        ([COMPACT, {"log.cleanup.policy": "delete", "num.partitions": 3}, {}], {"log.cleanup.policy": "delete"}),
        ([{"replica.comparison.enable": False}, {}], {}),
        ([{"log.retention.ms": -1}, {"log.retention.hours": 200}, {}], {"log.retention.hours": "200"}),
        ([{"log.retention.ms": -1}, {"log.retention.minutes": 5}], {}),
        ([{"log.retention.ms": -1}, {"log.retention.minutes": 5}, {}], {"log.retention.ms": "-1"}),
        ([LATER, {}], LATER),
        ([LATER, SOONER, {}], LATER),
        *[([{name: text}, {}], {}) for name, text in SOONER.items()],
        ([{"log.retention.hours": 1}, {"log.retention.ms": -1}, {"log.retention.hours": 1}], {}),
        ([{"log.retention.hours": 1, "log.retention.ms": -1}, {"log.retention.hours": 1}], {"log.retention.ms": "-1"}),
    ],
)
def test_start_inherits_the_retention_configs_for_which_it_has_no_other_value(tmp_path, starts, inherited):
    for number, config in enumerate(starts):
        note = RetentionNote(tmp_path, config, is_new=not number)
        note.save()
    assert note.inherited == inherited


@pytest.mark.parametrize("policy", ["compact", "compact,delete", ""])
def test_start_that_omits_a_remembered_cleanup_policy_is_refused(tmp_path, policy):
    RetentionNote(tmp_path, {"log.cleanup.policy": policy}, is_new=True)
    with pytest.raises(DataDirectoryRefused, match=f"had log.cleanup.policy={policy}, and this one has no value"):
        RetentionNote(tmp_path, {}, is_new=False)


def test_limits_that_release_0_12_has_stored_delete_nothing_from_a_compacted_folder(tmp_path, monkeypatch):
    with Cluster(1, {"log.cleanup.policy": "compact"}, data=tmp_path, topics=["stock"]) as cluster:
        cluster.create_topic("brief", config={"cleanup.policy": "delete"})
        for topic in ("stock", "brief"):
            cluster.produce(topic, [("tea", "1"), ("cake", "2")])
    (tmp_path / "retention.json").write_text(json.dumps(SOONER | {"log.cleanup.policy": "compact"}))
    today_ms = brokers.wall_ms
    monkeypatch.setattr(brokers, "wall_ms", lambda: today_ms() + 10 * 86_400_000)
    with Cluster(1, COMPACT, data=tmp_path) as cluster:
        assert json.loads((tmp_path / "retention.json").read_bytes()) == {"log.cleanup.policy": "compact"}
        assert len(cluster.records("stock")) == 2
    with Cluster(1, OFTEN | COMPACT, data=tmp_path) as cluster:
        cluster.wait_until(lambda: not cluster.records("brief"), timeout=PATIENCE_S)  # retention has run
        assert len(cluster.records("stock")) == 2


@pytest.mark.parametrize("content", [b"", b"\xff", b'{"log.retention.ms": "soon"}', b'{"listeners": "PLAINTEXT://:1"}'])
def test_damaged_note_is_refused_instead_of_falling_back_to_the_defaults(tmp_path, content):
    (tmp_path / "retention.json").write_bytes(content)
    with pytest.raises(DataDirectoryRefused, match=r"is damaged.*Delete it"):
        RetentionNote(tmp_path, {}, is_new=False)
    (tmp_path / "retention.json").unlink()
    assert RetentionNote(tmp_path, {}, is_new=False).inherited["log.retention.ms"] == "-1"


async def test_single_broker_remembers_its_retention(tmp_path):
    voters = {1: ("127.0.0.1", *free_ports(1))}

    async def retention_ms(config):
        broker = StandaloneBroker(StandaloneOptions(1, voters, ("127.0.0.1", 0), data=tmp_path, config=config))
        try:
            await broker.start()
            await broker.ready()
            return broker.node.broker.image.topic_config("orders").retention_ms
        finally:
            await broker.stop()

    assert await retention_ms({"log.retention.minutes": "1"}) == 60_000
    assert await retention_ms({}) == 168 * 3_600_000
    assert await retention_ms({"log.retention.hours": "200"}) == await retention_ms({}) == 200 * 3_600_000
    (tmp_path / "retention.json").unlink()
    assert await retention_ms({}) == -1


@pytest.mark.skipif(sys.platform == "win32", reason="needs the modes of POSIX")
def test_start_makes_the_folder_private_but_leaves_a_refused_one_alone(tmp_path):
    data, other = tmp_path / "data", tmp_path / "other"
    for folder in (data, other):
        folder.mkdir()
        folder.chmod(0o755)
    (other / "notes.txt").touch()
    with Cluster(1, data=data), pytest.raises(DataDirectoryRefused):
        Cluster(1, data=other).start()
    modes = [stat.S_IMODE(folder.stat().st_mode) for folder in (data, data / "broker-1", other)]
    assert modes == [0o700, 0o700, 0o755]

"""A later start of a folder applies each setting that protects records, or it fails."""

import asyncio
import json
import sys
from typing import NamedTuple

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from minikafka.cluster.stored import start_settings
from tests.support.logs import own_messages
from tests.support.processes import free_ports
from tests.support.projects import project_in

MIN_ISR = "min.insync.replicas"
TRANSACTIONS = "__transaction_state"


class Start(NamedTuple):
    """The broker configs of a start, and its declaration of the topic `orders`."""

    config: dict[str, str] = {}  # noqa: RUF012 - never changed
    topic: dict[str, str] = {}  # noqa: RUF012 - never changed
    partitions: int = 1
    replicas: int = 2

    def cluster(self, data):
        topic = {"partitions": self.partitions, "replication_factor": self.replicas, **self.topic}
        return Cluster(3, self.config, data=data, topics={"orders": topic})

    def options(self):
        topic = "".join(f":{name}={text}" for name, text in self.topic.items())
        configs = "".join(f" --config {name}={text}" for name, text in self.config.items())
        return f"--port 0 --data data --topic orders:{self.partitions}:{self.replicas}{topic}{configs}"


class Case(NamedTuple):
    """Two starts, and the value of a topic config after the second.

    Args:
        outcome: "applied", "refused", or "note" for a difference that endangers no record.
    """

    first: Start
    second: Start
    outcome: str
    name: str
    value: str
    topic: str = "orders"


def topic_case(name, first, second, outcome, value):
    starts = (Start(topic={} if text is None else {name: text}) for text in (first, second))
    return Case(*starts, outcome, name, value)


def broker_case(name, first, second, *expected):
    return Case(*(Start({} if text is None else {name: text}) for text in (first, second)), *expected)


CASES = {
    "higher min ISR": broker_case(MIN_ISR, None, "2", "applied", MIN_ISR, "2"),
    "lower min ISR": broker_case(MIN_ISR, "2", "1", "applied", MIN_ISR, "1"),
    "omitted policy": broker_case("log.cleanup.policy", "compact", None, "refused", "cleanup.policy", "compact"),
    "internal min ISR": broker_case("transaction.state.log.min.isr", "1", "2", "applied", MIN_ISR, "2", TRANSACTIONS),
    "internal replicas": broker_case("transaction.state.log.replication.factor", "2", "3", "refused", MIN_ISR, "1"),
    "topic min ISR": topic_case(MIN_ISR, None, "2", "applied", "2"),
    "longer retention": topic_case("retention.ms", "900000000", "-1", "applied", "-1"),
    "removed limit": topic_case("retention.bytes", "5000000", None, "applied", "-1"),
    "clean elections": topic_case("unclean.leader.election.enable", "true", "false", "applied", "false"),
    "flush": topic_case("flush.messages", None, "1", "applied", "1"),
    "fewer policies": topic_case("cleanup.policy", "compact,delete", "compact", "applied", "compact"),
    "other policy": topic_case("cleanup.policy", None, "compact", "refused", "delete"),
    "removed policy": topic_case("cleanup.policy", "compact", None, "refused", "compact"),
    "shorter retention": topic_case("retention.ms", "-1", "900000000", "note", "-1"),
    "harmless config": topic_case("max.message.bytes", "5000", "6000", "note", "5000"),
    "more replicas": Case(Start(), Start(replicas=3), "refused", MIN_ISR, "1"),
    "fewer replicas": Case(Start(), Start(replicas=1), "note", MIN_ISR, "1"),
    "more partitions": Case(Start(), Start(partitions=2), "note", MIN_ISR, "1"),
}
ASK_BROKERS = """
import sys
from confluent_kafka.admin import AdminClient, ConfigResource
admin = AdminClient({"bootstrap.servers": sys.argv[1]})
(configs,) = admin.describe_configs([ConfigResource("topic", sys.argv[2])]).values()
print(configs.result(60)[sys.argv[3]].value)
"""


def first_start(case, data):
    with case.first.cluster(data) as cluster:
        cluster.produce("orders", "tea", key="k")
        cluster.coordinator(transactional_id="shop")


def described(cluster, topic, name):
    """Return the value of a topic config on which all brokers agree."""
    request = {"resources": [{"resource_type": 2, "resource_name": topic, "configuration_keys": [name]}]}
    responses = [cluster.client().call(broker, "DescribeConfigs", 4, request) for broker in cluster.brokers]
    (value,) = {response.results[0].configs[0].value for response in responses}
    return value


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_cluster_applies_a_changed_setting_or_is_refused(case, tmp_path, caplog):
    first_start(case, tmp_path)
    if case.outcome != "applied":
        with pytest.raises((ValueError, DataDirectoryRefused), match=r"stored topic|earlier start|was created with"):
            case.second.cluster(tmp_path).start()
    for _ in range(2):
        with (case.second if case.outcome == "applied" else case.first).cluster(tmp_path) as cluster:
            assert described(cluster, case.topic, case.name) == case.value
            assert len(cluster.records("orders")) == 1
    assert not own_messages(caplog)


@pytest.mark.long
@pytest.mark.sampled(4)
@pytest.mark.parametrize("way", ["run", "up -d", "up -d while running"])
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_command_applies_a_changed_setting_or_fails_or_has_a_note(case, way, tmp_path):
    with project_in(tmp_path / "shop") as shop:
        first_start(case, shop.folder / "data")
        (shop.folder / "ask.py").write_text(ASK_BROKERS)
        ask = f"-- {sys.executable} ask.py {{address}} {case.topic} {case.name}"
        code = int(case.outcome == "refused")
        if way == "up -d while running":
            shop.run(f"up -d {case.first.options()}")
        if way == "run":
            out, notes = shop.run(f"run {case.second.options()} {ask}", code=code)
            assert out == ("" if code else f"{case.value}\n")
        else:
            notes = shop.run(f"up -d {case.second.options()}", code=code)[1]
            if not code:
                shown = shop.run(f"topics describe {case.topic}")[0]
                assert f"{case.name}={case.value}" in shown or (case.name not in shown and case.value in ("1", "-1"))
    assert ("not fully applied" in notes or "no effect" in notes) == (case.outcome == "note")
    assert ("to change that" in notes or "Give that config again" in notes) == (case.outcome == "refused")


@pytest.mark.long
def test_command_in_a_refusal_lets_the_next_start_succeed(tmp_path):
    up = "up -d --port 0 --brokers 1 --data data --topic orders"
    with project_in(tmp_path / "shop") as shop:
        shop.run(up)
        shop.follow_advice(shop.run(f"{up}:cleanup.policy=compact", code=1)[1])
        shop.run("down")
        assert "stored topic" not in shop.run(f"{up}:cleanup.policy=compact")[1]


@pytest.mark.long
def test_up_lengthens_the_retention_of_a_running_topic_and_refuses_more_replicas(tmp_path):
    with project_in(tmp_path / "shop") as shop:
        shop.up()
        shop.run("topics create orders --replication-factor 1")
        shop.up("--topic orders:retention.ms=-1")
        assert "retention.ms=-1" in shop.run("topics describe orders")[0]
        assert "replication factor 1, not 3" in shop.run("up -d --port 0 --topic orders:1:3", code=1)[1]


def test_changes_of_an_admin_client_stay_and_get_a_note(tmp_path, caplog):
    start = Start({MIN_ISR: "2"}, {"retention.ms": "-1"})
    with start.cluster(tmp_path) as cluster:
        cluster.set_config({MIN_ISR: 1})
        cluster.set_config({"retention.ms": 900_000_000}, topic="orders")
        cluster.reassign("orders", 0, [1])
    for _ in range(2):
        caplog.clear()
        with start.cluster(tmp_path) as cluster:
            assert [described(cluster, "orders", name) for name in (MIN_ISR, "retention.ms")] == ["1", "900000000"]
        about_brokers, about_topic = own_messages(caplog)
        assert f"the config {MIN_ISR} has no effect" in about_brokers
        assert "the replication factor 1, another retention.ms, because an admin client" in about_topic


@pytest.mark.parametrize(("first", "second", "notes"), [(1, 2, 0), (2, 1, 1)])
def test_folder_without_a_record_gets_the_safer_value(first, second, notes, tmp_path, caplog):
    with Start({MIN_ISR: first}).cluster(tmp_path) as cluster:
        cluster.set_config({"retention.ms": 900_000_000}, topic="orders")
    (tmp_path / "settings.json").unlink()
    for _ in range(2):
        caplog.clear()
        with Start({MIN_ISR: second}, {"retention.ms": "-1"}).cluster(tmp_path) as cluster:
            assert [described(cluster, "orders", name) for name in (MIN_ISR, "retention.ms")] == ["2", "-1"]
        assert len(own_messages(caplog)) == notes


def test_record_has_no_other_broker_config(tmp_path):
    with Cluster(1, {"num.partitions": 2, MIN_ISR: 1}, data=tmp_path):
        assert json.loads((tmp_path / "settings.json").read_bytes())["brokers"] == {MIN_ISR: "1"}


async def test_min_isr_is_not_changed_while_a_partition_depends_on_its_elr():
    topics = {"orders": {"replication_factor": 3, MIN_ISR: 2}}
    async with AsyncCluster(3, controllers=1, topics=topics) as cluster:
        view, settings = brokers_of(cluster).view, start_settings.StartSettings(None)
        for broker in (1, 2):
            await cluster.stop(broker)
        change = asyncio.create_task(settings.apply_to_topic(view, "orders", None, {MIN_ISR: "3"}))
        await asyncio.wait([change], timeout=0.3)
        assert view.partition_image("orders", 0).elr == (2,)
        await cluster.restart(2)
        await change
        assert (view.image().topic_config("orders").min_insync_replicas, cluster.isr("orders", 0)) == (3, {2, 3})


async def test_single_broker_applies_another_min_isr(tmp_path):
    voters = {1: ("127.0.0.1", *free_ports(1))}

    async def min_isr(config):
        broker = StandaloneBroker(StandaloneOptions(1, voters, ("127.0.0.1", 0), data=tmp_path, config=config))
        try:
            await broker.start()
            await broker.ready()
            return broker.node.broker.image.topic_config("orders").min_insync_replicas
        finally:
            await broker.stop()

    assert [await min_isr(config) for config in ({}, {MIN_ISR: "2"}, {}, {MIN_ISR: "1"})] == [1, 2, 2, 1]


def test_folder_opens_whole_after_a_damaged_settings_file_is_deleted(tmp_path):
    start = Start({MIN_ISR: "2"}, {"retention.ms": "-1"})
    with start.cluster(tmp_path) as cluster:
        cluster.produce("orders", "tea")
    (tmp_path / "settings.json").write_text("{")
    with pytest.raises(DataDirectoryRefused, match=r"settings\.json is damaged.*Delete it"), start.cluster(tmp_path):
        pass
    (tmp_path / "settings.json").unlink()
    with start.cluster(tmp_path) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]
        assert [described(cluster, "orders", name) for name in (MIN_ISR, "retention.ms")] == ["2", "-1"]

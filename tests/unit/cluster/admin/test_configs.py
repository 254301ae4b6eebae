"""`set_config` changes dynamic configs, and returns when the brokers apply them."""

import pytest

from minikafka import AsyncCluster, ConfigError, ConfigWarning, KafkaError
from minikafka.cluster.internals import admin_of

pytestmark = pytest.mark.realtime


async def values_on_brokers(cluster, name):
    configs = [await admin_of(cluster).describe_configs(broker) for broker in cluster.brokers]
    return [entry.value for entries in configs for entry in entries if entry.name == name]


async def test_topic_config_applies_to_the_next_write_despite_latency():
    async with AsyncCluster(2, controllers=1, topics=["orders"]) as cluster:
        cluster.network.set_link([1, 2], 3, latency=0.02)
        await cluster.set_config({"max.message.bytes": 100}, topic="orders")
        with pytest.raises(KafkaError, match="MESSAGE_TOO_LARGE"):
            await cluster.produce("orders", bytes(200))

        await cluster.set_config({"max.message.bytes": None}, topic="orders")
        await cluster.produce("orders", bytes(200))
        assert cluster.overview().topics["orders"].config == {}


async def test_config_of_one_broker_overrides_the_default_for_all_brokers():
    async with AsyncCluster(2) as cluster:
        await cluster.set_config({"message.max.bytes": 2_000}, broker=2)
        await cluster.set_config({"message.max.bytes": 1_000})
        assert await values_on_brokers(cluster, "message.max.bytes") == ["1000", "2000"]


@pytest.mark.parametrize(
    ("config", "owner", "error", "message"),
    [
        ({"retention.mss": 1}, {"topic": "orders"}, KafkaError, "did you mean retention.ms?"),
        ({"retention.ms": "soon"}, {"topic": "orders"}, KafkaError, "INVALID_CONFIG"),
        ({"retention.ms": 1}, {"topic": "Orders"}, KafkaError, "did you mean the topic 'orders'?"),
        ({"broker.session.timeout.ms": 1}, {}, KafkaError, "dynamically"),
        ({"message.max.bytes": 1}, {"broker": 9}, RuntimeError, "there is no broker 9"),
        ({"retention.ms": 1}, {"topic": "orders", "broker": 1}, ValueError, "either a topic or a broker"),
        ({}, {"topic": "orders"}, ValueError, "at least one entry"),
        ("retention.ms", {"topic": "orders"}, TypeError, "config"),
    ],
)
async def test_wrong_call_is_refused_with_its_reason(config, owner, error, message):
    async with AsyncCluster(1, topics=["orders"]) as cluster:
        with pytest.raises(error, match=message):
            await cluster.set_config(config, **owner)


async def test_unknown_broker_config_gives_a_warning_because_kafka_accepts_it():
    async with AsyncCluster(1) as cluster:
        with pytest.warns(ConfigWarning, match="my.plugin"):
            await cluster.set_config({"my.plugin": 1})


async def test_topic_config_without_a_topic_is_refused():
    async with AsyncCluster(1) as cluster:
        with pytest.raises(ConfigError, match=r"did you mean log\.retention\.ms"):
            await cluster.set_config({"retention.ms": 1})


async def test_replication_throttle_gives_a_warning_only_as_a_static_config():
    throttle = {"leader.replication.throttled.rate": 10_000}
    with pytest.warns(ConfigWarning, match="only a running broker accepts it"):
        cluster = AsyncCluster(1, config=throttle)
    async with cluster:
        await cluster.set_config(throttle, broker=1)  # warnings are errors
        assert await values_on_brokers(cluster, *throttle) == ["10000"]

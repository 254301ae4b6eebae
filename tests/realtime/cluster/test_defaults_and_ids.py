"""A cluster with Kafka's defaults, and a cluster whose ids begin with another number than 1."""

import pytest

from minikafka import AsyncCluster, Cluster, sim
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, ConfigError
from minikafka.core.groups.state.group_limits import GroupLimits
from tests.support.processes import free_ports

KAFKAS = {name: key.default for name, key in BROKER_KEYS.items() if key.default is not None}


def changed(config: BrokerConfig) -> set[str]:
    """Return the configs whose value is not Kafka's default."""
    return {name for name, text in KAFKAS.items() if config.get_text(name) != text} - {"broker.id"}


@pytest.mark.long
def test_cluster_with_defaults_set_to_kafka_uses_apache_kafkas_default_broker_configs() -> None:
    """Only the given config differs, in a cluster and in a simulation."""
    given = {"num.partitions": 2}
    assert changed(AsyncCluster(1, given, defaults="Kafka")._brokers.configs[1]) == {"num.partitions"}
    assert changed(Cluster(1, defaults="kafka")._cluster._brokers.configs[1]) == set()
    assert "group.share.heartbeat.interval.ms" in changed(AsyncCluster(1)._brokers.configs[1])

    async def scenario(simulation: sim.Simulation) -> set[str]:
        return changed(simulation.cluster._brokers.configs[1])

    assert sim.run(scenario, seed=0, defaults="kafka").value == set()


def test_defaults_kafka_option_enforces_kafkas_minimum_heartbeat_interval() -> None:
    """A heartbeat that only the shorter defaults allow is refused."""
    given = {"group.consumer.heartbeat.interval.ms": 500}
    GroupLimits.from_config(AsyncCluster(1, given)._brokers.configs[1])
    with pytest.raises(ConfigError, match="must be greater than or equal to"):
        GroupLimits.from_config(AsyncCluster(1, given, defaults="kafka")._brokers.configs[1])
    with pytest.raises(ValueError, match="defaults must be 'minikafka' or 'kafka', not 'real'"):
        Cluster(defaults="real")


@pytest.mark.long
@pytest.mark.filterwarnings("ignore::minikafka.ConfigWarning")
def test_each_of_kafkas_default_values_is_accepted() -> None:
    """Alone and together: no shorter default contradicts one of them."""
    for given in (*({name: text} for name, text in KAFKAS.items()), KAFKAS):
        GroupLimits.from_config(AsyncCluster(1, given)._brokers.configs[1])


@pytest.mark.parametrize("kind", ["consumer", "share", "streams"])
@pytest.mark.parametrize(("rest", "kafkas"), [("heartbeat", 5000), ("assignment", 1000)])
def test_group_heartbeat_or_assignment_interval_uses_kafkas_default_if_its_minimum_is_set(
    kind: str, rest: str, kafkas: int
) -> None:
    """A cluster starts with each bound that Kafka accepts."""
    with Cluster(1, {f"group.{kind}.min.{rest}.interval.ms": 700}) as kafka:
        assert kafka._cluster._brokers.configs[1].get_int(f"group.{kind}.{rest}.interval.ms") == kafkas


@pytest.mark.long
@pytest.mark.parametrize("name", ["node.id", "broker.id"])
def test_broker_with_id_0_can_lead_crash_and_rejoin(name: str) -> None:
    with Cluster(3, {name: 0}, racks=["a", "b", "c"]) as kafka:
        assert (kafka.brokers, kafka.controller()) == ((0, 1, 2), 0)
        assert kafka._cluster._brokers.configs[0].broker_rack == "a"
        kafka.create_topic("orders")
        kafka.reassign("orders", 0, [0])
        kafka.reassign("orders", 0, [0, 1, 2])
        assert kafka.leader("orders", 0) == 0
        kafka.client().produce("orders", 0, [b"one"])
        kafka.crash(0)
        kafka.wait_until(lambda: kafka.leader("orders", 0) in (1, 2))
        kafka.restart(0)
        kafka.wait_in_sync("orders")
        assert [record.value for record in kafka.records("orders")] == [b"one"]
        assert kafka.add_broker() == 3


@pytest.mark.parametrize("first", [0, 1001])
def test_first_broker_has_the_given_port(first: int) -> None:
    """The ports count from the first broker, whatever its id."""
    (port,) = free_ports(1)
    with Cluster(1, {"node.id": str(first)}, port=port) as kafka:
        assert (kafka.brokers, kafka.bootstrap_servers) == ((first,), f"127.0.0.1:{port}")


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"node.id": -2}, "Value must be at least 0"),
        ({"node.id": "one"}, "Not a number"),
        ({"broker.id": -2}, "broker.id must be at least 0"),
        ({"node.id": 0, "broker.id": 1}, "same value"),
    ],
)
def test_invalid_broker_id_is_refused(given: dict[str, str | int], message: str) -> None:
    """No id is dropped silently."""
    with pytest.raises(ConfigError, match=message):
        Cluster(1, given)


@pytest.mark.long
def test_simulated_broker_0_keeps_the_invariants() -> None:
    """Random faults hit a cluster with the ids 0, 1 and 2."""

    async def scenario(simulation: sim.Simulation) -> tuple[int, ...]:
        await simulation.cluster.client().produce("orders", 0, [b"one"])
        await simulation.chaos(*sim.ALL_KINDS, until=30)
        await simulation.converged()
        return simulation.cluster.brokers

    result = sim.run(scenario, seed=1, config={"node.id": 0}, topics={"orders": 3})
    assert (result.error, result.value) == (None, (0, 1, 2))

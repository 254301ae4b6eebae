"""An emulated release has the rules of its real brokers."""

import asyncio

import pytest

from minikafka import sim
from tests.contract.kafka_release import KafkaRelease
from tests.contract.release_rules import CONFIG, observe_rules
from tests.support.single_requests import Requests

OUTCOMES = {}
OUTCOMES["4.4.0"] = {
    "offsets outside a transaction": "INVALID_TXN_STATE",
    "batch outside a transaction": "INVALID_TXN_STATE",
    "unknown producer in an empty log": "NONE",
    "unknown producer": "NONE",
    "older producer epoch": "INVALID_PRODUCER_EPOCH",
    "sequence gap after DeleteRecords": "OUT_OF_ORDER_SEQUENCE_NUMBER",
    "fewer replicas than the minimum": "NONE",
    "ISR shrinks during a write": "REQUEST_TIMED_OUT",
    "leader epoch after the ISR shrank": 0,
    "acks=all below the minimum": "NOT_ENOUGH_REPLICAS",
    "acks=1 is readable below the minimum": False,
    "reassignment removes an in-sync replica early": False,
    "move waits for a replica that is down": False,
    "last replica stays in the ISR": False,
    "stale replica leads": False,
    "unclean election by config": True,
    "unclean election when the config is set": False,
    "unclean election by request": True,
}
OUTCOMES["3.9.2"] = OUTCOMES["4.4.0"] | {
    "last replica stays in the ISR": True,
    "move waits for a replica that is down": True,
}
OUTCOMES["3.6.2"] = OUTCOMES["3.9.2"] | {
    "offsets outside a transaction": "NONE",
    "fewer replicas than the minimum": "NOT_ENOUGH_REPLICAS",
    "ISR shrinks during a write": "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
    "acks=1 is readable below the minimum": True,
    "reassignment removes an in-sync replica early": True,
    "move waits for a replica that is down": False,
    "unclean election by config": False,
}
OUTCOMES["3.5.2"] = OUTCOMES["3.6.2"] | {"batch outside a transaction": "NONE", "leader epoch after the ISR shrank": 1}


def simulate(scenario, version, config):
    options = {"version": version, "config": config, "defaults": "kafka", "voters": 1}
    result = sim.run(scenario, seed=1, keep_trace=False, **options)
    assert result.error is None, result.text()
    return result.value


async def observe(simulation):
    model = simulation.invariants.model

    async def announce_unclean_election():
        await simulation.wait_until(lambda: "clean" in model.image.topics)
        model.unclean_asked[model.image.topics["clean"].topic_id, 0] = None

    scenario = observe_rules(simulation.bootstrap_servers, simulation.cluster)
    seen, _ = await asyncio.gather(scenario, announce_unclean_election())
    return seen


@pytest.mark.conformance
@pytest.mark.parametrize("version", OUTCOMES)
def test_apache_kafka_has_the_listed_outcomes(version):
    with KafkaRelease(version, CONFIG) as kafka:
        assert asyncio.run(observe_rules(kafka.bootstrap_servers, kafka)) == OUTCOMES[version]


@pytest.mark.wide
@pytest.mark.slow
@pytest.mark.parametrize("version", OUTCOMES)
def test_emulated_release_has_the_outcomes_of_apache_kafka(version):
    assert simulate(observe, version, CONFIG) == OUTCOMES[version]


@pytest.mark.long
@pytest.mark.parametrize(("version", "config"), [("3.2", {}), ("3.6", {"zookeeper.errors.enable": True})])
def test_cluster_with_zookeeper_elects_as_soon_as_unclean_elections_are_enabled(version, config):
    seen = simulate(observe, version, CONFIG | config)
    assert seen["unclean election by config"]
    assert seen["unclean election when the config is set"]


@pytest.mark.long
def test_invariants_permit_the_loss_of_the_last_replicas_disk_without_elr():
    async def scenario(s):
        client = Requests(s.bootstrap_servers, 2)
        await client.create_topic("orders", [2, 3], {"min.insync.replicas": "2"})
        assert await client.write("orders") == "NONE"
        await s.cluster.stop(3)
        await s.cluster.crash(2)
        s.cluster.replace_disk(2)
        await s.cluster.restart(2)
        await s.cluster.restart(3)
        await s.cluster.wait_in_sync()
        return await client.high_watermark("orders")

    assert simulate(scenario, "3.6", {}) == 0

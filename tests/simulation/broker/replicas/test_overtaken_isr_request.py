"""A request to expand the ISR arrives after its own retry was refused. As in Kafka, that can lose a record."""

import pytest

from minikafka import sim
from minikafka.sim.placed_topic import create_topic_on_brokers
from tests.trials.faults.replication import find_controller_host

pytestmark = pytest.mark.long

LEADER, FOLLOWER, THIRD = 4, 5, 6
VOTERS = [1, 2, 3]
OPTIONS = {"brokers": 6, "voters": 3, "random_faults": False, "config": {"replica.lag.time.max.ms": 4_000}}


async def overtake_the_request(s):
    await create_topic_on_brokers(s, "t", [LEADER, FOLLOWER, THIRD], {"min.insync.replicas": "2"})
    await s.sleep(2)
    client, network, controller = s.cluster.client(), s.network, find_controller_host(s).id
    await client.produce("t", 0, [b"first"])
    leader = s.invariants.model.brokers[LEADER].replicas.partition(("t", 0)).leader
    copy = s.invariants.model.brokers[FOLLOWER].replicas.partition(("t", 0)).log
    network.partition(FOLLOWER, LEADER)
    await client.produce("t", 0, [b"second"])  # returns when the follower has left the ISR
    network.reconnect(FOLLOWER, LEADER)
    network.reset(FOLLOWER, LEADER)
    while copy.log_end_offset < 2:
        await s.sleep(0.0001)

    network.set_link(LEADER, controller, latency=(60, 60), oneway=True)
    await s.sleep(0.02)
    network.set_link(LEADER, controller, latency=network.default.latency, oneway=True)
    assert FOLLOWER in leader.pending_isr

    network.partition(FOLLOWER, [*VOTERS, LEADER])
    await s.sleep(40)
    assert leader.pending_isr is None, "the retry is refused, because the follower is fenced"
    await client.produce("t", 0, [b"acknowledged"], acks="all")

    network.reconnect(FOLLOWER, VOTERS)
    network.reset(FOLLOWER, VOTERS)
    await s.wait_until(lambda: FOLLOWER in s.cluster.describe("t", 0).isr)
    s.broker(LEADER).crash()
    await s.sleep(15)
    return s.cluster.leader("t", 0), [record.value for record in s.records("t")]


def test_overtaken_request_is_reported_when_it_adds_the_incomplete_follower():
    assert sim.run(overtake_the_request, seed=0, **OPTIONS).violations == ["R9"]


def test_overtaken_request_loses_an_acknowledged_record_at_the_next_failover(monkeypatch):
    monkeypatch.setattr(sim.Simulation, "violated", lambda *_: None)  # the report would end the run before the loss
    assert sim.run(overtake_the_request, seed=0, **OPTIONS).value == (FOLLOWER, [b"first", b"second"])

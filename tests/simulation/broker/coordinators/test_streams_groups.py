"""A streams group in virtual time: members vanish and coordinators die, and no task runs twice."""

from random import Random

import pytest

from minikafka import sim
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from tests.support.streams_member import TaskLedger, streams_member

PARTITIONS = 4
MEMBERS = 3
CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 300,
    "replica.lag.time.max.ms": 2_000,
    "min.insync.replicas": 2,
    "default.replication.factor": 3,
    "offsets.topic.num.partitions": 1,
    "group.streams.min.session.timeout.ms": 1_000,
    "group.streams.session.timeout.ms": 20_000,
    "group.streams.min.heartbeat.interval.ms": 500,
    "group.streams.heartbeat.interval.ms": 1_000,
    "group.streams.num.standby.replicas": 1,
}


async def kill_coordinator(s: sim.Simulation, draws: Random) -> None:
    """Kill the broker that coordinates the group, and start it again."""
    leader = s.cluster.leader(OFFSETS_TOPIC, 0)
    if leader is None or not all(each.running for each in s.brokers):
        return
    s.faults += 1
    s.broker(leader).crash()
    await s.sleep(draws.uniform(0.5, 5))
    s.broker(leader).restart()


async def kill_member(s: sim.Simulation, draws: Random) -> None:
    """Let a process vanish, and come back as another member."""
    host = s.host(f"member-{draws.randrange(MEMBERS)}")
    if not host.up:
        return
    s.faults += 1
    host.crash()
    await s.sleep(draws.uniform(0.5, 30))
    host.restart()


@pytest.mark.slow
@sim.test(seeds=2, brokers=3, topics={"lines": PARTITIONS}, config=CONFIG)
async def test_streams_task_never_has_two_owners_despite_crashes(s: sim.Simulation) -> None:
    ledger = TaskLedger()
    for number in range(MEMBERS):
        draws = Random(s.rng.random())
        host = s.host(f"member-{number}")
        host.on_crash.append(lambda number=number: ledger.drop(number))
        host.start(lambda number=number, draws=draws: streams_member(s.bootstrap_servers, number, ledger, draws))
    await s.wait_until(lambda: len(ledger.owners) == 2 * PARTITIONS, timeout=60)
    await s.chaos(kill_coordinator, kill_member, every=(2, 10), until=90)
    assert ledger.conflicts == []
    await s.wait_until(
        lambda: len(ledger.owners) == 2 * PARTITIONS and len(dict.fromkeys(ledger.owners.values())) == MEMBERS,
        timeout=120,
    )
    assert ledger.conflicts == []
    assert ledger.moves > 2 * PARTITIONS

"""Share groups in virtual time, while leaders, coordinators and members crash."""

from random import Random

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from minikafka import sim
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.metadata.image import GROUP_RESOURCE
from minikafka.core.wire.versions import ApiKey
from tests.support.share_member import ShareLedger, share_member

RECORDS = 30
LIMIT = 10
CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 300,
    "replica.lag.time.max.ms": 2_000,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.share.delivery.count.limit": LIMIT,
    "group.share.min.session.timeout.ms": 1_000,
    "group.share.session.timeout.ms": 6_000,
    "group.share.min.record.lock.duration.ms": 1_000,
    "group.share.record.lock.duration.ms": 3_000,
}


async def produce(s: sim.Simulation, ledger: ShareLedger) -> None:
    """Write records over some seconds, once both members read."""
    await s.wait_until(lambda: ledger.reading >= 2, timeout=60)
    producer = AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, acks="all")
    await producer.start()
    for number in range(RECORDS):
        await producer.send_and_wait("orders", b"%d" % number, partition=0)
        await s.sleep(s.rng.uniform(0.05, 0.5))
    await producer.stop()


async def strike(s: sim.Simulation, draws: Random) -> None:
    """Kill a broker that matters, or stop it for a while: longer than a lock, or not."""
    if s.now < 12 or not all(each.running for each in s.brokers):
        return
    topic = draws.choice(["orders", OFFSETS_TOPIC, SHARE_STATE_TOPIC])
    leader = s.cluster.leader(topic, 0)
    if leader is None:
        return
    broker = s.broker(leader)
    s.faults += 1
    if draws.random() < 0.3:
        broker.pause(draws.uniform(0.5, 4))
        return
    broker.crash()
    await s.sleep(draws.uniform(0.5, 4))
    broker.restart()


async def kill_member(s: sim.Simulation, draws: Random) -> None:
    """Let a member's machine die and come back; what it held goes to the other."""
    host = s.host(f"member-{draws.randrange(2)}")
    if s.now > 12 and host.up:
        s.faults += 1
        host.crash()
        await s.sleep(draws.uniform(0.5, 8))
        if not host.up:
            host.restart()


@pytest.mark.slow
@sim.test(seeds=2, brokers=3, topics={"orders": 1}, config=CONFIG)
async def test_acknowledged_records_are_not_redelivered_after_crashes(s: sim.Simulation) -> None:
    ledger = ShareLedger()
    for number in range(2):
        draws = Random(s.rng.random())
        s.host(f"member-{number}").start(
            lambda number=number, draws=draws: share_member(
                s.bootstrap_servers, number, ledger, lambda: draws.random() < 0.3, LIMIT
            )
        )
    chaos = s.chaos(strike, kill_member, every=(1, 5), until=26)
    await s.host("shop").spawn(produce(s, ledger))
    await chaos
    await s.wait_until(lambda: len(ledger.accepted) >= RECORDS, timeout=240)
    assert sum(ledger.delivered.values()) > RECORDS


# --- the dead-letter topic -------------------------------------------------------------------

LETTERS = "dlq.orders"


def poisoned(offset: int) -> bool:
    """Return True for the records that no member can process."""
    return offset % 3 == 0


async def configure(s: sim.Simulation) -> None:
    """Give group `g` a dead-letter topic before it has members."""
    config = {"name": "errors.deadletterqueue.topic.name", "config_operation": 0, "value": LETTERS}
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": "g", "configs": [config]}
    host, port = s.bootstrap_servers.split(",")[0].rsplit(":", 1)
    connection = await ClientConnection.open(host, int(port), "admin", 8.0)
    shape = {"resources": [resource], "validate_only": False}
    answer = await connection.request_from_fields(ApiKey.INCREMENTAL_ALTER_CONFIGS, shape)
    assert answer.responses[0].error_code == 0
    await connection.close()


async def read_letters(s: sim.Simulation, wanted: set[int], found: dict[int, int]) -> None:
    """Read the dead-letter topic until it has all wanted records; count each."""
    await s.wait_until(lambda: s.cluster.leader(LETTERS, 0) is not None, timeout=60)
    consumer = AIOKafkaConsumer(LETTERS, bootstrap_servers=s.bootstrap_servers, auto_offset_reset="earliest")
    await consumer.start()
    while not wanted <= found.keys():
        record = await consumer.getone()
        offset = int(dict(record.headers)["__dlq.errors.offset"])
        found[offset] = found.get(offset, 0) + 1
    await consumer.stop()


@pytest.mark.long
@sim.test(
    seeds=2,
    brokers=3,
    topics={"orders": 1},
    config={**CONFIG, "errors.deadletterqueue.auto.create.topics.enable": True},
)
async def test_rejected_records_reach_the_dead_letter_topic(s: sim.Simulation) -> None:
    """All of them do, and no others, although leaders, coordinators and members die (KIP-1191)."""
    await s.host("admin").spawn(configure(s))
    ledger = ShareLedger()
    for number in range(2):
        draws = Random(s.rng.random())
        s.host(f"member-{number}").start(
            lambda number=number, draws=draws: share_member(
                s.bootstrap_servers, number, ledger, lambda: draws.random() < 0.3, LIMIT, rejects=poisoned
            )
        )
    chaos = s.chaos(strike, kill_member, every=(1, 5), until=26)
    await s.host("shop").spawn(produce(s, ledger))
    await chaos
    done = lambda: len(ledger.accepted) + len(ledger.rejected) >= RECORDS  # noqa: E731
    await s.wait_until(done, timeout=240)
    found: dict[int, int] = {}
    await s.host("reader").spawn(read_letters(s, set(ledger.rejected), found))
    assert all(poisoned(offset) for offset in found)
    assert ledger.rejected

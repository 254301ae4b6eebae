"""For each kind of likely cause, a program with the mistake and the most similar correct one.

A pair is one function with the argument `is_wrong`. It yields at the moment at which a test reads the summary.
"""

import asyncio
import re
import time
from collections.abc import Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, NamedTuple

import confluent_kafka
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.errors import KafkaError

import minikafka
from minikafka import FaultRule
from minikafka.cluster.findings.sentences import write_finding
from minikafka.cluster.internals import admin_of, reports_of
from minikafka.cluster.reports.causes.all_rules import RULES
from tests.support.patience import PATIENCE_S

ORDERS = TopicPartition("orders", 0)
KEYS = [f"customer-{number}" for number in range(12)]
_CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


class Pair(NamedTuple):
    """Two programs, and what the summary must say about each.

    Args:
        wrong: matches the line about the mistake.
        correct: matches the possibility that describes the correct program; None if it must have no such line.
        besides: the other kinds of causes that are true of the program with the mistake.
        options: those of the cluster.
    """

    program: Callable[..., Any]
    wrong: str
    correct: str | None
    besides: tuple[str, ...]
    options: dict[str, Any]
    needs_sockets: bool


PAIRS: dict[str, Pair] = {}


def pair(kind, wrong, correct=None, *, besides=(), needs_sockets=False, config=None, **options):
    options = {"brokers": 1, "topics": {"orders": 1}, "config": _CONFIG | (config or {}), **options}

    def register(program):
        PAIRS[kind] = Pair(asynccontextmanager(program), wrong, correct, besides, options, needs_sockets)

    return register


async def check_program(kind, s, *, is_wrong):
    """Run one program of a pair, and compare all likely causes with those that are true of it."""
    own = PAIRS[kind]
    async with own.program(s, is_wrong):
        summary = reports_of(s.cluster).summarize()
        causes, text = summary.causes(), summary.write()
    assert "are unknown" not in text, text
    pattern = own.wrong if is_wrong else own.correct
    expected = {kind, *own.besides} if is_wrong else {kind} if pattern else set()
    assert {each.kind for each in causes} == expected, text
    documented = [cure.parts for each in RULES if each.kind == kind for cure in each.cures]
    for finding in (each for each in causes if each.kind == kind):
        assert re.search(pattern, write_finding(finding)), text
        assert all(advice.cure.parts in documented for advice in finding.advice), text


def consumer(s, name="worker", topics=("orders",), **settings):
    defaults = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    return AIOKafkaConsumer(
        *topics, bootstrap_servers=s.cluster.bootstrap_servers, client_id=name, **defaults | settings
    )


def producer(s, **settings):
    return AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, client_id="shop", **settings)


async def take(reader, count):
    return [(await reader.getone()).offset for _ in range(count)]


async def run_member(s, name, count, commit=None, **settings):
    async with consumer(s, name, **settings) as reader:
        await take(reader, count)
        if commit is not None:
            await reader.commit({ORDERS: commit})


async def start_busy_member(s, *, commit, **settings):
    """Write four records, and return the host of a member that has got them and has committed an offset."""
    await s.cluster.produce("orders", [b"x"] * 4)

    async def work():
        async with consumer(s, "first", **settings) as reader:
            await take(reader, 4)
            await reader.commit({ORDERS: commit})
            await s.sleep(1_000)

    host = s.host("first")
    host.spawn(work())
    await s.sleep(8)
    return host


async def end_idle_member(s, *, is_killed):
    """Start a member that has nothing to read, and then kill it or close it."""
    stop = asyncio.Event()

    async def work():
        async with consumer(s, "first", session_timeout_ms=30_000):
            await stop.wait()

    s.host("first").spawn(work())
    await s.cluster.wait_for_group("billing")
    if is_killed:
        s.host("first").crash()
    else:
        stop.set()
    await s.sleep(1)


async def drain(s, name="second"):
    """Let a correct member read and commit whatever is left."""
    async with consumer(s, name) as reader:
        await s.cluster.wait_for_group("billing", timeout=120)
        await reader.getmany(timeout_ms=2_000)
        await reader.commit()


# --- brokers and partitions ----------------------------------------------------------------------


@pair("blocked-loop", r"blocked for \d+ s by cause_pairs.py:\d+: time.sleep", needs_sockets=True)
async def _(s, is_wrong):
    if is_wrong:
        while "time.sleep" not in s.cluster.summary():  # the watch needs turns on a busy machine
            time.sleep(1.5)  # noqa: ASYNC251 - this is the mistake
    else:
        await asyncio.to_thread(time.sleep, 1.5)
    yield


@pair("lost-records", "lost 1 record at offset 0: .* acks=1.*prevent this with acks=all", brokers=3, controllers=1)
async def _(s, is_wrong):
    leader, *followers = s.cluster.describe("orders", 0).replicas
    s.cluster.network.partition(leader, followers)
    async with producer(s, acks=1 if is_wrong else "all") as shop:
        sending = await shop.send("orders", b"tea")
        await s.sleep(1)
        await s.cluster.crash(leader)
        await s.cluster.wait_for_leader("orders")
        await sending
    yield


@pair(
    "delayed-election",
    r"waits for its timer.*can lose records, call elect_leader\('orders', 0, unclean=True\)",
    brokers=2,
    controllers=1,
    config={"unclean.leader.election.interval.ms": 600_000},
)
async def _(s, is_wrong):
    leader, follower = s.cluster.describe("orders", 0).replicas
    await s.cluster.stop(follower)
    await s.cluster.stop(leader)
    await s.cluster.restart(follower)
    await admin_of(s.cluster, 5).alter_configs("orders", {"unclean.leader.election.enable": "true"})
    if not is_wrong:
        await s.cluster.restart(leader)
    await s.sleep(5)
    yield


@pair("short-isr", "orders-0: fewer replicas are in sync than min.insync.replicas=2", brokers=2, controllers=1)
async def _(s, is_wrong):
    await admin_of(s.cluster, 5).alter_configs("orders", {"min.insync.replicas": "2" if is_wrong else "1"})
    await s.cluster.stop(s.cluster.describe("orders", 0).replicas[1])
    yield


# --- a group makes no progress -------------------------------------------------------------------


@pair(
    "stuck",
    "stuck at orders-0 offset 2: it was sent that record 3 times.* Either your handler fails on it.*"
    "Only if the handler fails on this record, give the record up: .*groups reset billing --topic orders --partition 0 --to 3$",
    "or the consumer stops or pauses for another reason first",
)
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"1", b"2", b"2,50" if is_wrong else b"3", b"4"])
    for wanted in (2, 0, 0):  # the correct program is stopped each time before it gets to the third record
        async with consumer(s) as reader:
            await s.sleep(5)
            with suppress(ValueError):
                for _ in range(4 if is_wrong else wanted):
                    int((await reader.getone()).value)
                    await reader.commit()
    yield


@pair("awaited-member", r"the rebalance waits for first \S+, which is disconnected and holds orders-0.*Lower session")
async def _(s, is_wrong):
    await end_idle_member(s, is_killed=is_wrong)
    successor = consumer(s, "second")
    starting = asyncio.ensure_future(successor.start())
    await s.sleep(8)
    yield
    await starting
    await successor.stop()


@pair("absent-member", r"first \S+ is disconnected, and holds orders-0; it is removed in \d+ s.*Lower session")
async def _(s, is_wrong):
    await end_idle_member(s, is_killed=is_wrong)
    yield


class FirstPartitionOnly(RangePartitionAssignor):
    """Leaves all other partitions to be read later."""

    @classmethod
    def assign(cls, cluster, members):
        assignments = super().assign(cluster, members)
        return {key: type(each)(each.version, [("orders", [0])], b"") for key, each in assignments.items()}


@pair(
    "unheld-partition",
    "no subscriber holds orders-1, with a lag of 1. Either its members have not noticed these partitions yet",
    "or the assignor leaves them out. In the first case, create the topic with all its partitions",
)
async def _(s, is_wrong):
    settings = {"metadata_max_age_ms": 600_000}
    if not is_wrong:
        await admin_of(s.cluster, 5).add_partitions("orders", 2)
        settings["partition_assignment_strategy"] = [FirstPartitionOnly]
    async with consumer(s, **settings):
        await s.sleep(10)
        if is_wrong:
            await admin_of(s.cluster, 5).add_partitions("orders", 2)
            await s.sleep(1)
        await s.cluster.produce("orders", b"tea", partition=1)
        if is_wrong:
            assert reports_of(s.cluster).summarize().causes() == [], "the members need time to notice it"
        await s.sleep(6)
        yield


@pair("abandoned-group", r"has no members, and a lag of 1: its last member first \S+ disconnected without leaving")
async def _(s, is_wrong):
    await end_idle_member(s, is_killed=is_wrong)
    await s.cluster.produce("orders", b"tea")
    await s.sleep(40)
    yield


class PauseAtOnce(ConsumerRebalanceListener):
    def __init__(self, reader):
        self._reader = reader

    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        self._reader.pause(*assigned)


@pair("no-fetch", "has not fetched.* it has not found the leader or its first offset", "Either it has paused")
async def _(s, is_wrong):
    await s.cluster.produce("orders", b"tea")
    reader = consumer(s, topics=())
    reader.subscribe(["orders"], listener=None if is_wrong else PauseAtOnce(reader))
    if is_wrong:
        s.cluster.faults.add(FaultRule("ListOffsets", error="LEADER_NOT_AVAILABLE"))
    async with reader:
        await s.sleep(10)
        yield


# --- missed records ------------------------------------------------------------------------------


@pair("offset-beyond-end", "has committed offset 3 in orders-0, beyond the end of the log at offset 2")
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 2)
    await run_member(s, "first", 2, 3 if is_wrong else 2)
    yield


@pair("missed", r"has missed 1 record in orders-0 \(offset 0\): the group had no committed offset")
async def _(s, is_wrong):
    if is_wrong:
        await s.cluster.produce("orders", b"tea")
    async with consumer(s, auto_offset_reset="latest") as reader:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", b"cake")
        await take(reader, 1)
        await reader.commit()
    yield


@pair(
    "expired-offsets",
    "group billing in orders-0 expired after offsets.retention.minutes",
    besides=("missed",),
    config={"offsets.retention.minutes": 60},
)
async def _(s, is_wrong):
    await s.cluster.produce("orders", b"tea")
    await run_member(s, "first", 1, 1)
    if is_wrong:
        await s.cluster.produce("orders", b"cake")
    await s.cluster.clock.advance(hours=2)
    await s.wait_until(lambda: s.cluster.events.filter(kind="expiry"))
    async with consumer(s, auto_offset_reset="latest"):
        await s.cluster.wait_for_group("billing")
        yield


# --- duplicates ----------------------------------------------------------------------------------


@pair(
    "unacknowledged",
    "wrote 1 duplicate .* its response was lost. Either the producer or your application has repeated that write",
    "or the records are equal on purpose",
)
async def _(s, is_wrong):
    s.cluster.lose_response("Produce")
    async with producer(s) as shop:
        if not is_wrong:  # each heartbeat is sent once, whatever becomes of it
            with suppress(minikafka.KafkaError):
                await s.cluster.client(client_id="shop").produce("orders", 0, [b"alive"])
        await shop.send_and_wait("orders", b"alive")
    yield


@pair(
    "slow-response",
    "wrote 1 duplicate .* its response was slow. Either your application has repeated that write",
    "or the records are equal on purpose. If your application repeats writes,",
)
async def _(s, is_wrong):
    async with producer(s, enable_idempotence=True) as shop:
        s.cluster.faults.add(FaultRule("Produce", delay=2, after=True, times=1))
        sending = await shop.send("orders", b"alive")
        await asyncio.wait([sending], timeout=1 if is_wrong else None)
        await shop.send_and_wait("orders", b"alive")
    yield


# --- records that a group was sent again ---------------------------------------------------------


@pair("killed", r"offsets 1 to 3.*first \S+ disconnected without leaving the group.* Make the handler idempotent$")
async def _(s, is_wrong):
    (await start_busy_member(s, commit=1 if is_wrong else 4)).crash()
    await drain(s)
    yield


@pair(
    "slow",
    "held uncommitted records for its rebalance timeout of 5 s.* Either it took longer than max.poll.interval.ms",
    "or it was closed or unsubscribed then",
)
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 3)
    poll_ms = 5_000 if is_wrong else 300_000
    async with consumer(s, "first", max_poll_interval_ms=poll_ms, rebalance_timeout_ms=5_000) as reader:
        await take(reader, 1)
        await reader.commit()
        await s.sleep(9 if is_wrong else 5)
    await drain(s)
    yield


class FinishSlowly(ConsumerRebalanceListener):
    def __init__(self, reader):
        self._reader = reader

    async def on_partitions_revoked(self, revoked):
        if revoked:
            await asyncio.sleep(8)
            with suppress(KafkaError):
                await self._reader.commit()

    def on_partitions_assigned(self, assigned):
        pass


@pair("late", "did not take part in a rebalance within its rebalance timeout of 4 s.* Raise .*rebalance_timeout_ms")
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 3)
    timeouts = {"rebalance_timeout_ms": 4_000 if is_wrong else 20_000, "session_timeout_ms": 30_000}
    first = consumer(s, "aiokafka", topics=(), **timeouts)
    first.subscribe(["orders"], listener=FinishSlowly(first))
    async with first:
        await take(first, 3)
        async with consumer(s, "second", **timeouts) as second:
            if await second.getmany(timeout_ms=2_000):
                await second.commit()
            await s.sleep(40)
            yield


@pair(
    "silent",
    r"first \S+ stayed connected, but sent no heartbeat until its session expired.* Either it was blocked or frozen",
    "or the network has lost its heartbeats",
)
async def _(s, is_wrong):
    host = await start_busy_member(s, commit=1)
    if is_wrong:
        host.pause(100)
    else:
        s.network.partition(1, "first")
    await drain(s)
    yield


@pair("unreachable", r"first \S+ lost contact with the coordinator until its session expired.* Raise session.timeout")
async def _(s, is_wrong):
    await start_busy_member(s, commit=1 if is_wrong else 4)
    s.cluster.faults.add(FaultRule(client_id="first", drop=True))
    await drain(s)
    yield


@pair(
    "uncommitted",
    "left the group without a commit.* or it does not commit what it has processed; your log tells which$",
    "Either it had not finished them",
)
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 3)
    async with consumer(s, "first") as reader:
        await take(reader, 3 if is_wrong else 0)
        await s.sleep(1)
    await drain(s)
    yield


@pair(
    "last-record",
    "or it commits the offset of a processed record instead of that offset plus 1; your log tells which$",
    "Either it had not finished that record",
)
async def _(s, is_wrong):
    for name, written, end in (("first", 3, 3), ("second", 2, 5)):
        await s.cluster.produce("orders", [b"x"] * written)
        await run_member(s, name, 3 if is_wrong else 2, end - 1)
    yield


@pair("backward-commit", "went back from 4 to 2, by a commit of member worker.* Unless that was intended, commit only")
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 4)
    async with consumer(s) as reader:
        await take(reader, 4)
        await reader.commit()
        if not is_wrong:
            reader.seek(ORDERS, 1)
            await take(reader, 1)
        await reader.commit({ORDERS: 2})
        yield


@pair("reset", "went back from 4 to 0, because .* reset it", "For a replay, make the handler idempotent")
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 4)
    await run_member(s, "first", 4, 4)
    # One operator resets the wrong group, and the other wants to read the last two records again.
    await admin_of(s.cluster, 5).commit_offsets("billing", {ORDERS: 0 if is_wrong else 2})
    await drain(s)
    yield


@pair(
    "lost-commit",
    "went back from 4 to 1, because a new coordinator lacked the last commit",
    brokers=2,
    controllers=1,
    config={"offsets.topic.replication.factor": 2},
)
async def _(s, is_wrong):
    await s.cluster.produce("orders", [b"x"] * 4)
    await run_member(s, "first", 1, 1)
    coordinator = await s.cluster.coordinator(group="billing")
    follower = 3 - coordinator
    await s.cluster.stop(follower)
    await run_member(s, "second", 3, 4)
    if is_wrong:
        await s.cluster.crash(coordinator)
        await s.cluster.restart(follower)
        await s.cluster.elect_leader("__consumer_offsets", 0, unclean=True)
        await s.cluster.restart(coordinator)
    else:
        await s.cluster.restart(follower)
        await s.cluster.wait_in_sync()
        await s.cluster.crash(coordinator)
    await s.cluster.wait_for_leader("orders")
    await drain(s, "third")
    yield


@pair("aborted", r"was sent 1 aborted record in orders-0 \(offset 0\).* Set isolation.level=read_committed")
async def _(s, is_wrong):
    async with producer(s, transactional_id="till") as shop:
        for end in (shop.abort_transaction, shop.commit_transaction):
            await shop.begin_transaction()
            await shop.send_and_wait("orders", b"tea")
            await end()
    await run_member(s, "first", 1, isolation_level="read_uncommitted" if is_wrong else "read_committed")
    yield


# --- broken order --------------------------------------------------------------------------------


@pair("overtaken", "refused with NOT_ENOUGH_REPLICAS, and later ones overtook it.* the order is broken. Wait for")
async def _(s, is_wrong):
    async with producer(s, request_timeout_ms=1_000) as shop:
        with s.cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS")), suppress(KafkaError):
            await shop.send_and_wait("orders", b"1")
        for value in (b"2", b"1") if is_wrong else (b"1", b"2"):
            await s.sleep(0.1)
            await shop.send_and_wait("orders", value)
    yield


async def write_keys(s, keys, partitioner="java"):
    for key in keys:
        await s.cluster.produce("orders", b"changed", key=key, partitioner=partitioner)


@pair("added-partitions", "have no order: the topic grew from 2 to 5 partitions", topics={"orders": 2})
async def _(s, is_wrong):
    await write_keys(s, KEYS)
    await admin_of(s.cluster, 5).add_partitions("orders", 5)
    await s.sleep(1)
    await write_keys(s, KEYS if is_wrong else [f"new-{key}" for key in KEYS])
    yield


@pair("different-hashes", "the hash murmur2.* the hash CRC32.* set partitioner=murmur2_random", topics={"orders": 6})
async def _(s, is_wrong):
    if is_wrong:
        await write_keys(s, KEYS)
        await write_keys(s, KEYS, "librdkafka")
    else:  # two programs choose their partitions, and each fits another hash by chance
        await s.cluster.produce("orders", b"created", key=KEYS[0])
        moved = await s.cluster.produce("orders", b"moved", key=KEYS[1], partitioner="librdkafka")
        async with producer(s) as shop:
            await shop.send_and_wait("orders", b"moved", KEYS[1].encode(), (moved[0].partition + 1) % 6)
    yield


# --- clients that fail ---------------------------------------------------------------------------


@pair("failed-login", "client shop: its login failed once", needs_sockets=True, security="sasl_plaintext")
async def _(s, is_wrong):
    settings = {**s.cluster.client_settings("aiokafka"), "client_id": "shop"}
    shop = AIOKafkaProducer(**settings | {"sasl_plain_password": "former"})
    with suppress(KafkaError):
        await shop.start()
    await shop.stop()
    if not is_wrong:  # it reads its secret again
        async with AIOKafkaProducer(**settings) as shop:
            await shop.send_and_wait("orders", b"tea")
    yield


@pair("expired-transactional-id", "the transactional id till of producer", besides=("failed-request",))
async def _(s, is_wrong):
    shop = producer(s, transactional_id="till")
    await shop.start()
    async with shop.transaction():
        await shop.send_and_wait("orders", b"tea")
    await s.sleep(1)
    await s.cluster.clock.advance(days=8)
    await s.wait_until(lambda: s.cluster.events.filter(kind="expiry", reason="transactional_id"))
    await shop.begin_transaction()
    with suppress(KafkaError):
        await shop.send_and_wait("orders", b"cake")
    await shop.stop()
    if not is_wrong:  # it begins again with a new producer
        async with producer(s, transactional_id="till") as shop, shop.transaction():
            await shop.send_and_wait("orders", b"cake")
    yield


@pair("failed-request", "its last Produce for orders failed with NOT_LEADER_OR_FOLLOWER", brokers=3, controllers=1)
async def _(s, is_wrong):
    async with producer(s, request_timeout_ms=3_000) as shop:
        await shop.send_and_wait("orders", b"tea")
        if is_wrong:
            s.cluster.faults.add(FaultRule("Produce", error="NOT_LEADER_OR_FOLLOWER"))
        await s.cluster.move_leader("orders", 0, to=s.cluster.leader("orders", 0) % 3 + 1)
        with suppress(KafkaError):
            await shop.send_and_wait("orders", b"cake")
        assert any(each.errors for each in s.cluster.requests.filter(api="Produce"))
        yield


@pair("never-joined", "found its coordinator, but never joined or fetched", needs_sockets=True)
async def _(s, is_wrong):
    await s.cluster.produce("orders", b"tea")
    settings = {"bootstrap.servers": s.cluster.bootstrap_servers, "group.id": "billing", "enable.auto.commit": False}
    reader = await asyncio.to_thread(confluent_kafka.Consumer, settings)
    if is_wrong:
        await asyncio.to_thread(reader.subscribe, ["order"])
    else:
        await asyncio.to_thread(reader.assign, [confluent_kafka.TopicPartition("orders", 0, 0)])
    await asyncio.to_thread(reader.poll, PATIENCE_S)  # a record, or the error of the unknown topic
    await s.cluster.wait_until(
        lambda: any(not each.errors for each in s.cluster.requests.filter(api="FindCoordinator")), PATIENCE_S
    )
    yield
    await asyncio.to_thread(reader.close)

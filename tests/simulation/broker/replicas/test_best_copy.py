"""After a mishap of one broker's files, the next start has all records, offsets and schemas.

The simulated brokers start as `minikafka broker --data` does. A first run leaves the files, and a
second run starts with them. A broker does not handle SIGHUP, so a kill stands for it, too.
"""

import asyncio
import itertools
import shutil
from functools import cache
from random import Random
from uuid import UUID

import aiohttp
import pytest
from aiokafka import AIOKafkaProducer, TopicPartition
from msgspec.structs import replace

from minikafka.cluster.internals import brokers_of
from minikafka.core.base.ids import ZERO_ID
from minikafka.schema_registry.registry_server import SchemaRegistryServer
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.scenario import run
from minikafka.sim.sim_hosting import SimHosting
from tests.support.advice import follow_advice
from tests.support.mishaps import DAMAGES, MISTAKES, PARTITIONS

BROKERS = (1, 2, 3)
ORDERS = list(itertools.permutations(BROKERS))
AT_ONCE = ()
MISHAPS = MISTAKES | DAMAGES
SCHEMAS = ['"int"', '"long"']


@pytest.fixture(autouse=True)
def _processes_with_files(monkeypatch):
    """Give the brokers static voters, locked directories, and logs that are read from files."""
    place = SimHosting.prepare_broker_environment

    def place_with_files(hosting, broker, listeners):
        disk = hosting.disk(broker)
        if not disk.size("id"):
            disk.put("id", bytes([broker, disk.losses > 0]) * 8)
        return replace(
            place(hosting, broker, listeners),
            log_directory=UUID(bytes=disk.content("id")),
            log_memory_max_bytes=20_000,
            is_from_files=True,
        )

    monkeypatch.setattr(SimHosting, "prepare_broker_environment", place_with_files)
    monkeypatch.setattr(SimHosting, "directory_id", lambda hosting, broker: ZERO_ID)


def outcome(scenario, **options):
    """Return the result of a scenario. The model of the invariants knows only one run."""
    result = run(scenario, seed=1, keep_trace=False, check_invariants=False, **options)
    assert result.error is None, result.text()
    return result.value


def files_of(s):
    """Return the files of each broker."""
    return {b.id: {name: b.disk.content(name) for name in b.disk.list("")} for b in s.brokers}


async def stop_all(s, how):
    """Kill the brokers, stop them one after the other, or stop them as a whole cluster does."""
    if how == "close":
        nodes = brokers_of(s.cluster).nodes.values()
        await asyncio.gather(*(node.run_in_broker_context(node.stop(controlled_shutdown=False)) for node in nodes))
    for broker in s.brokers:
        await broker.stop() if how == "stop" else broker.crash()


async def ask_registry(s, method, path, body=None):
    """Start a schema registry for one request."""

    async def ask():
        async with (
            SchemaRegistryServer(s.cluster, host="registry", port=8081),
            aiohttp.ClientSession("http://registry:8081") as session,
            session.request(method, path, json=body) as response,
        ):
            return await response.json(content_type=None)

    return await s.host("registry").spawn(ask())


async def write(s, day, acknowledged):
    """Commit records with an offset, abort others, and register a schema."""
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="t") as producer:
        for is_aborted in (True, False):
            await producer.begin_transaction()
            for number, (topic, index) in itertools.product(range(6), PARTITIONS):
                value = b"%d %d %d " % (day, is_aborted, number)
                value *= 300 if (topic, index) == PARTITIONS[0] else 1
                await producer.send_and_wait(topic, value, partition=index)
                acknowledged[topic, index] += [value] * (not is_aborted)
            await producer.send_offsets_to_transaction({TopicPartition("x", 0): day + 1}, "g")
            await (producer.abort_transaction if is_aborted else producer.commit_transaction)()
    await ask_registry(s, "POST", "/subjects/x-value/versions", {"schema": SCHEMAS[day]})
    await s.sleep(6)


@cache
def first_run(ending, min_isr):
    """Return the files after a run with their backups, and the acknowledged values."""

    async def scenario(s):
        acknowledged = {partition: [] for partition in PARTITIONS}
        await s.cluster.create_topic("x", partitions=2, config={"internal.segment.bytes": 15_000})
        await s.cluster.create_topic("y")
        await s.cluster.produce("y", [b"deleted"] * 50)
        copies = {"first": files_of(s)}
        await s.cluster.delete_topic("y")
        await s.cluster.create_topic("y")
        await s.host("shop").spawn(write(s, 0, acknowledged))
        await stop_all(s, "close")
        copies["cold"] = files_of(s)
        for broker in s.brokers:
            broker.restart()
        await s.sleep(10)
        copies["hot"] = files_of(s)
        await s.host("shop").spawn(write(s, 1, acknowledged))
        await stop_all(s, ending)
        return copies | {"data": files_of(s)}, acknowledged

    return outcome(scenario, config={"min.insync.replicas": min_isr})


def write_folder(folder, files):
    """Replace a real folder by these files."""
    shutil.rmtree(folder, ignore_errors=True)
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def read_folder(folder):
    """Return the files of a real folder."""
    paths = (path for path in sorted(folder.rglob("*")) if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in paths}


def fill(broker, files):
    """Replace the files on a simulated disk."""
    broker.disk.replace()
    for name, content in files.items():
        broker.disk.put(name, content)


async def start(s, broker, folder):
    """Start a broker; if it refuses, do what it says."""
    try:
        await broker.reboot()
    except SimError as refusal:
        broker.crash()
        write_folder(folder, files_of(s)[broker.id])
        follow_advice(f"{folder}/{str(refusal).partition('DamagedFile: ')[2]}", folder)
        fill(broker, read_folder(folder))
        broker.restart()
        await s.wait_until(lambda: broker.running)


async def consume(client, topic, index):
    """Return the values that a consumer fetches from the leader."""
    values, offset = [], 0
    end = await client.list_offsets(topic, index, isolation="read_committed")
    while offset < end.offset:
        fetched = await client.fetch(topic, index, offset, isolation="read_committed")
        values += [record.value for record in fetched.records]
        offset = fetched.next_offset
    return values


def second_run(files, order, folder):
    """Start the brokers with these files; return the values, the offset and the schemas."""

    async def scenario(s):
        await stop_all(s, "kill")
        for broker in s.brokers:
            brokers_of(s.cluster).starts[broker.id] = 10  # for new incarnation ids
            fill(broker, files[broker.id])
        for broker in order or BROKERS:
            await start(s, s.broker(broker), folder)
            if order and broker == order[1]:
                await s.sleep(14)  # the session of the third broker expires
        nodes = brokers_of(s.cluster).nodes.values()
        await s.wait_until(lambda: all(node.broker.lifecycle.is_unfenced for node in nodes))
        await s.cluster.wait_in_sync(timeout=60)
        await s.sleep(2)
        client = s.cluster.client()
        values = {partition: await consume(client, *partition) for partition in PARTITIONS}
        request = {"group_id": "g", "topics": [{"name": "x", "partition_indexes": [0]}]}
        offsets = await client.call(await s.cluster.coordinator(group="g"), "OffsetFetch", 5, request)
        versions = await ask_registry(s, "GET", "/subjects/x-value/versions")
        return values, offsets.topics[0].partitions[0].committed_offset, versions

    return outcome(scenario)


def check(folder, mishap, victim, ending, min_isr, orders):
    """Let a mishap happen, and check a start in each of these orders."""
    copies, acknowledged = first_run(ending, min_isr)
    for name in copies if mishap in MISTAKES else ["data"]:
        write_folder(folder / name, copies[name][victim])
    if mishap in MISTAKES:
        (folder / "first/y-0").rename(folder / "earlier")
    MISHAPS[mishap](folder / "data", Random(f"{mishap} {victim} {ending} {min_isr}"))
    files = copies["data"] | {victim: read_folder(folder / "data")}
    for order in orders:
        assert second_run(files, order, folder / "data") == (acknowledged, 2, [1, 2]), order
    shutil.rmtree(folder)


@pytest.mark.nightly
@pytest.mark.parametrize("min_isr", [1, 2])
@pytest.mark.parametrize("victim", BROKERS)
@pytest.mark.parametrize(
    ("mishap", "ending"),
    [
        (mishap, ending)
        for mishap, ending in itertools.product(MISHAPS, ("close", "stop", "kill"))
        if ending != "kill" or not mishap.endswith(".kafka_cleanshutdown")
    ],
)
def test_accidental_file_change_on_one_broker_loses_no_data_in_any_start_order(
    tmp_path, mishap, ending, victim, min_isr
):
    """The brokers of one process close and start at once; separate ones stop and start in turn."""
    orders = {"close": [AT_ONCE], "stop": ORDERS, "kill": [AT_ONCE, *ORDERS]}[ending]
    check(tmp_path, mishap, victim, ending, min_isr, orders)


@pytest.mark.long
@pytest.mark.parametrize("mistake", MISTAKES)
def test_accidental_file_change_on_the_last_broker_to_start_loses_no_data(tmp_path, mistake):
    """After a kill, the controller elects the broker that registers last."""
    check(tmp_path, mistake, 3, "kill", 1, [BROKERS])


@pytest.mark.long
@pytest.mark.parametrize("order", [(1, 3, 2), (3, 2, 1)])
@pytest.mark.parametrize("options", [{}, {"version": "3.9"}, {"config": {"unclean.leader.election.enable": True}}])
def test_voter_with_a_wiped_disk_does_not_help_elect_a_controller_with_stale_metadata(order, options):
    """Broker 1 was down when the topic was created, so only broker 2 has it."""

    async def scenario(s):
        await s.broker(1).stop()
        await s.cluster.create_topic("late", replication_factor=2)
        await s.cluster.produce("late", b"a")
        await s.broker(2).stop()
        await s.broker(3).stop()
        fill(s.broker(3), {})
        for broker in order:
            s.broker(broker).restart()
            await s.sleep(12)
        return [record.value for record in s.cluster.records("late")]

    assert outcome(scenario, **options) == [b"a"]


@pytest.mark.long
@pytest.mark.parametrize("compares", [True, False])
def test_electing_a_wiped_replica_loses_records_only_if_replica_comparison_is_disabled(compares):
    """The empty broker is elected and stopped before the other replica returns."""

    async def scenario(s):
        await s.cluster.create_topic("t", replication_factor=2)
        await s.cluster.reassign("t", 0, [2, 3])
        await s.cluster.produce("t", b"a")
        await s.broker(2).stop()
        await s.broker(3).stop()
        fill(s.broker(3), {})
        for _ in range(2):
            s.broker(3).restart()
            await s.sleep(15)
            await s.broker(3).stop()
        s.broker(3).restart()
        s.broker(2).restart()
        await s.sleep(15)
        return len(s.cluster.records("t"))

    assert outcome(scenario, voters=1, config={"replica.comparison.enable": compares}) == compares


@pytest.mark.long
def test_quorum_recovers_when_two_of_three_voters_start_with_empty_disks():

    async def scenario(s):
        await s.cluster.produce("t", b"a")
        await stop_all(s, "kill")
        s.broker(3).restart()
        for broker in (1, 2):
            assert s.cluster.controller() is None
            fill(s.broker(broker), {})
            s.broker(broker).restart()
            await s.sleep(20)
        return len(s.cluster.records("t"))

    assert outcome(scenario, topics={"t": 1}) == 1


def test_corrupt_leader_epoch_does_not_make_a_replica_look_newest():
    """After a kill, no file contradicts the epoch of the last batch."""

    async def scenario(s):
        await s.cluster.produce("t", b"a")
        await stop_all(s, "kill")
        s.broker(2).disk.rot(f"t-0/{0:020}.log", 13, 0)
        for broker in s.brokers:
            broker.restart()
        await s.sleep(10)
        await s.cluster.produce("t", b"b")
        return [record.value for record in s.cluster.records("t")], s.cluster.isr("t", 0)

    assert outcome(scenario, topics={"t": 1}) == ([b"a", b"b"], {1, 2, 3})

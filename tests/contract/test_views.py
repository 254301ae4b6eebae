"""A view includes whatever a client has been told is done, and never hides a real loss.

Each change is followed by every reader, without a wait. The readers take turns to be the first,
because one that waits for the brokers would help the later ones. `-s` prints the counts.
"""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack
from copy import deepcopy
from functools import partial
from itertools import count, product
from typing import NamedTuple

import pytest

pytest.importorskip("aiokafka")

import aiohttp

from minikafka import AsyncCluster, Cluster, KafkaError
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.http.server import HttpServer
from tests.contract import view_readers
from tests.contract.view_clients import GROUP, TOPIC, TRANSACTIONAL_ID, AiokafkaClients, ConfluentClients
from tests.contract.view_readers import Told, result_of
from tests.support.http_api import Api
from tests.support.patience import PATIENCE_S

pytestmark = [pytest.mark.client, pytest.mark.filterwarnings("ignore::ResourceWarning")]


class Setup(NamedTuple):
    """One way to run five brokers."""

    cluster: type
    transport: str
    controllers: int
    latency_ms: int

    def __str__(self):
        return f"{self.cluster.__name__}-{self.transport}-{self.controllers}-{self.latency_ms}ms"


class Bench:
    """A cluster with its clients and readers."""

    def __init__(self, setup, kafka, readers):
        self.setup = setup
        self.kafka = kafka
        self.readers = readers
        self.clients = ConfluentClients() if setup.cluster is Cluster else AiokafkaClients()
        self.told = Told()
        self.numbers = count()
        self.reads = 0
        self.wrong = Counter()
        self.turn = 0

    async def do(self, method, *args, **kwargs):
        return await result_of(getattr(self.kafka, method)(*args, **kwargs))

    async def connect(self):
        await self.clients.start(self.kafka.bootstrap_servers)
        nodes = sorted({*self.kafka.brokers, *self.kafka.voters})
        for index, node in enumerate(nodes[1:] if self.setup.latency_ms else (), 1):
            self.kafka.network.set_link(node, nodes[:index], latency=self.setup.latency_ms / 1000)

    async def read(self, change):
        first = self.readers[self.turn % len(self.readers)]
        for name, reader in (first, *(other for other in self.readers if other is not first)):
            self.reads += 1
            try:
                await reader(self.told)
            except (AssertionError, KafkaError, OSError, LookupError, ValueError, pytest.fail.Exception) as error:
                self.wrong[change, name, repr(error).partition("\\n")[0][:120]] += 1

    def _stored(self, value, offset):
        self.told.values.append(value)
        self.told.end = offset + 1

    async def write(self):
        value = b"plain %d" % next(self.numbers)
        self._stored(value, await self.clients.write(value))

    async def transaction(self):
        value = b"committed %d" % next(self.numbers)
        self.told.committed = await self.clients.transact(value, commit=True)
        self._stored(value, self.told.committed)

    async def write_after_abort(self):
        await self.clients.transact(b"aborted", commit=False)
        await self.write()

    async def commit(self):
        await self.write()
        self.told.committed = self.told.end - 1
        await self.clients.commit(self.told.committed)

    async def create_topic(self):
        self.told.extra_topic = name, _ = f"extra-{next(self.numbers)}", True
        await self.clients.create_topic(name)

    async def delete_topic(self):
        self.told.extra_topic = name, _ = self.told.extra_topic[0], False
        await self.clients.delete_topic(name)

    async def alter_config(self):
        self.told.retention_ms = 86_400_000 + next(self.numbers)
        await self.clients.set_retention(self.told.retention_ms)

    async def move_leader(self):
        target = min(self.kafka.isr(TOPIC, 0) - {self.kafka.leader(TOPIC, 0)})
        await self._during_change(self.do("move_leader", TOPIC, 0, target))
        self.told.leader = target

    async def reassign(self):
        old = self.kafka.describe(TOPIC, 0)
        new = [broker for broker in self.kafka.brokers if broker not in old.replicas]
        await self._during_change(self.do("reassign", TOPIC, 0, [*new, min(old.isr - {old.leader})]))
        self.told.leader = None

    async def move_coordinator(self):
        target = await self.do("coordinator", group=GROUP) % len(self.kafka.brokers) + 1
        await self._during_change(self.do("move_coordinator", to=target, group=GROUP))
        self.told.coordinator = target

    async def _during_change(self, change):
        await (self.commit if self.turn % 2 else self.transaction)()
        await change

    async def _failover(self, victim, change):
        await change()
        await self.do("crash", victim)
        self.told.leader = self.told.coordinator = None
        self.told.crashed = victim

        def is_replaced():
            return any(node.id == victim and node.fenced for node in self.kafka.overview(with_topics=False).brokers)

        await self.do("wait_until", is_replaced, PATIENCE_S)

    async def leader_fails(self):
        await self._failover(self.kafka.leader(TOPIC, 0), self.write if self.turn % 2 else self.transaction)

    async def group_coordinator_fails(self):
        victim = await self.do("coordinator", group=GROUP)
        await self._failover(victim, self.commit if self.turn % 2 else self.transaction)

    async def transaction_coordinator_fails(self):
        await self._failover(await self.do("coordinator", transactional_id=TRANSACTIONAL_ID), self.transaction)

    async def restore(self):
        await self.transaction()
        snapshot, told = await self.do("snapshot"), deepcopy(self.told)
        await self.commit()
        await self.transaction()
        await self.clients.close()
        await self.do("restore", snapshot)
        self.told = told

    async def recover(self, change):
        if self.told.crashed is not None:
            await self.do("restart", self.told.crashed)
            await self.do("wait_in_sync", timeout=PATIENCE_S)
            await self.clients.close()  # an admin client does not retry on a connection that was reset
        if self.told.crashed is not None or change == "restore":
            await self.connect()
        self.told.crashed = None


CHANGES = (
    *("write", "transaction", "write_after_abort", "commit", "create_topic", "delete_topic", "alter_config"),
    *("move_leader", "reassign", "move_coordinator", "restore"),
    *("leader_fails", "group_coordinator_fails", "transaction_coordinator_fails"),
)


async def open_readers(stack, kafka):
    """Return the name and the function of each reader."""
    server = HttpServer(kafka)
    await server.start()
    stack.push_async_callback(server.close)
    session = await stack.enter_async_context(aiohttp.ClientSession(server.url))
    readers = [(reader.__name__, partial(reader, kafka)) for reader in view_readers.READERS]
    readers += [(reader.__name__, partial(reader, Api(kafka, server, session))) for reader in view_readers.HTTP_READERS]
    if isinstance(kafka, Cluster):
        existing = stack.enter_context(ExistingCluster(kafka.bootstrap_servers, pytest.fail))
        readers += [(f"existing {each.__name__}", partial(each, existing)) for each in view_readers.EXISTING_READERS]
    return readers


async def start_cluster(stack, cluster_class, *args, **options):
    cluster = cluster_class(*args, **options)
    return stack.enter_context(cluster) if cluster_class is Cluster else await stack.enter_async_context(cluster)


async def cross_changes_with_readers(setup, turns):
    """Make each change once in each turn. The turn decides which reader comes first after it."""
    async with AsyncExitStack() as stack:
        kafka = await start_cluster(stack, setup.cluster, 5, transport=setup.transport, controllers=setup.controllers)
        bench = Bench(setup, kafka, await open_readers(stack, kafka))
        await bench.do("create_topic", TOPIC)
        await bench.connect()
        await bench.commit()
        for turn, (index, change) in product(turns, enumerate(CHANGES)):
            bench.turn = turn + 5 * index
            await getattr(bench, change)()
            await bench.read(change)
            await bench.recover(change)
        await bench.clients.close()
    print(f"\n{setup}: {bench.wrong.total()} wrong answers in {bench.reads} reads")
    assert not bench.wrong, "\n".join(f"{times} {case}" for case, times in sorted(bench.wrong.items()))


SETUPS = [Setup(*values) for values in product((Cluster, AsyncCluster), ("memory", "tcp"), (0, 1), (0, 20))]
GATE = [Setup(AsyncCluster, "memory", 1, 0), pytest.param(Setup(Cluster, "tcp", 1, 20), marks=pytest.mark.long)]


@pytest.mark.long
@pytest.mark.parametrize("setup", GATE, ids=str)
async def test_readers_include_each_change_at_once(setup):
    await cross_changes_with_readers(setup, [0])


@pytest.mark.nightly
@pytest.mark.timeout(840)
@pytest.mark.parametrize("setup", SETUPS, ids=str)
async def test_each_reader_includes_each_change_when_it_reads_first(setup):
    """The setups of one class share the turns, so that together they let every reader come first."""
    similar = [other for other in SETUPS if other.cluster is setup.cluster]
    readers = len(view_readers.READERS) + len(view_readers.HTTP_READERS)
    readers += len(view_readers.EXISTING_READERS) if setup.cluster is Cluster else 0
    await cross_changes_with_readers(setup, range(similar.index(setup), readers, len(similar)))


async def lose_by_unclean_election(kafka, clients):
    leader, *followers = kafka.describe(TOPIC, 0).replicas
    for follower in followers:
        await result_of(kafka.stop(follower))
    await clients.write(b"lost")
    assert kafka.records(TOPIC)[-1].value == b"lost"
    await result_of(kafka.crash(leader))
    for follower in followers:
        await result_of(kafka.restart(follower))
    await result_of(kafka.wait_until(lambda: kafka.leader(TOPIC, 0) in followers, PATIENCE_S))


async def lose_by_power_cut(kafka, clients):
    await result_of(kafka.wait_in_sync(TOPIC))
    for broker in kafka.brokers:  # a clean shutdown flushes the first record
        await result_of(kafka.stop(broker))
        await result_of(kafka.restart(broker))
        await result_of(kafka.wait_in_sync(timeout=PATIENCE_S))
    await clients.write(b"lost")
    assert kafka.records(TOPIC)[-1].value == b"lost"
    for broker in kafka.brokers:
        await result_of(kafka.crash(broker, "power"))
    for broker in kafka.brokers:
        await result_of(kafka.restart(broker))
    await result_of(kafka.wait_in_sync(timeout=PATIENCE_S))


async def lose_with_acks_1(kafka, clients):
    leader, *followers = kafka.describe(TOPIC, 0).replicas
    kafka.network.partition(leader, followers)
    await result_of(kafka.client().produce(TOPIC, 0, b"lost", acks=1))
    assert [record.value for record in kafka.records(TOPIC, isolation="read_uncommitted")] == [b"kept"]
    await result_of(kafka.crash(leader))
    await result_of(kafka.wait_until(lambda: kafka.leader(TOPIC, 0) in followers, PATIENCE_S))


@pytest.mark.wide
@pytest.mark.parametrize("lose", [lose_by_unclean_election, lose_by_power_cut, lose_with_acks_1])
@pytest.mark.parametrize("cluster_class", [AsyncCluster, pytest.param(Cluster, marks=pytest.mark.long)])
async def test_readers_show_a_real_loss(cluster_class, lose):
    async with AsyncExitStack() as stack:
        config = {"unclean.leader.election.enable": True, "offsets.topic.replication.factor": 3}
        kafka = await start_cluster(stack, cluster_class, 3, config, controllers=1)
        await result_of(kafka.create_topic(TOPIC))
        clients = ConfluentClients() if cluster_class is Cluster else AiokafkaClients()
        await clients.start(kafka.bootstrap_servers)
        await clients.write(b"kept")
        await lose(kafka, clients)

        for name, reader in await open_readers(stack, kafka):
            if name.removeprefix("existing ") in READERS_OF_RECORDS:
                await reader(Told([b"kept"], end=1))
        kafka.network.heal()
        await asyncio.wait_for(clients.close(), PATIENCE_S)


READERS_OF_RECORDS = ("records", "uncommitted_records", "wait_for_records", "summary", "http_fetch", "http_search")

"""Do the brokers' processor time and memory grow faster than the work?

Each row does the same work in the usual size and in ten times that size, each on a new cluster
of three brokers in one process. Then a broker crashes and restarts, while the clients stay. Ten
times the work should cost ten times as much, or less.

    python -m benchmarks.bench_growth [--only partitions,topics] [--rounds 3]
"""

import asyncio
import json
import statistics
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from dataclasses import asdict, dataclass, replace
from functools import cache, partial
from typing import Any, TypeAlias

import click
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

from benchmarks.report import publish, table_of
from benchmarks.systems import ALL, BenchmarkError, Running, minikafka_command, run_client
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey

__all__ = ["main"]

TIMEOUT_S = 300.0
SHARED_S = 60.0
RECORDS = 10
TOPIC_PARTITIONS = 1_000
MEMBER_PARTITIONS = 200
REQUESTS = 10
STATUS_RUNS = 3
CLIENTS_AT_ONCE = 50
IDLE_S = 5.0
LOADING_S = 3.0
"""Two seconds after its start, `minikafka up` loads its remaining modules, which is not growth."""
FACTOR = 10
POLL_S = 0.5
CLUSTER = replace(ALL["minikafka"], command=partial(minikafka_command, http_port="0"))

Work: TypeAlias = Callable[[Running, int, str], Any]
"""Does the work of a size, under a name; a context manager that keeps the clients open."""


@dataclass(frozen=True)
class Cost:
    """What the brokers used.

    Attributes:
        work_s: processor time of the work, in seconds.
        idle_ms: processor time of one idle second afterwards, in milliseconds.
        memory_mib: resident memory, without that of an empty cluster.
        fault_s: processor time from the crash of a broker until it is in all ISRs again.
    """

    work_s: float
    idle_ms: float
    memory_mib: float
    fault_s: float


@contextmanager
def partitions(running: Running, size: int, name: str) -> Iterator[None]:
    """Create topics with `size` partitions in total, write to each one and read all of them."""
    each = min(size, TOPIC_PARTITIONS)
    for number in range(size // each):
        topic = f"{name}-{number}"
        running.create_topic(topic, each)
        place = f"--bootstrap={running.bootstrap}", f"--topic={topic}", f"--partitions={each}"
        run_client("produce", *place, "--spread", f"--records={each * RECORDS}")
        run_client("consume", *place)
    yield


def create_topics(running: Running, size: int, name: str) -> list[str]:
    """Create `size` topics in one request, and return their names."""
    names = [f"{name}-{number}" for number in range(size)]
    admin = AdminClient({"bootstrap.servers": running.bootstrap, "log_level": 0})
    created = admin.create_topics([NewTopic(each, 1, 3) for each in names])
    for future in created.values():
        future.result(TIMEOUT_S)
    return names


@contextmanager
def single_creations(running: Running, size: int, name: str) -> Iterator[None]:
    """Create `size` topics with a config, each in a request of its own."""
    admin = AdminClient({"bootstrap.servers": running.bootstrap, "log_level": 0})
    for number in range(size):
        # A name with a dot is also checked for collisions.
        topic = NewTopic(f"{name}.{number}", 1, 3, config={"retention.ms": "3600000"})
        (created,) = admin.create_topics([topic]).values()
        created.result(TIMEOUT_S)
    yield


@contextmanager
def single_deletions(running: Running, size: int, name: str) -> Iterator[None]:
    """Delete the topics of `create_topics`, each in a request of its own."""
    admin = AdminClient({"bootstrap.servers": running.bootstrap, "log_level": 0})
    for number in range(size):
        (deleted,) = admin.delete_topics([f"{name}-{number}"]).values()
        deleted.result(TIMEOUT_S)
    yield


@contextmanager
def status(running: Running, _size: int, _name: str) -> Iterator[None]:
    """Run `minikafka status` a few times."""
    command = [sys.executable, "-m", "minikafka", "status", "--http", http_url(running.process)]
    for _ in range(STATUS_RUNS):
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=TIMEOUT_S)
    yield


@cache
def http_url(process: subprocess.Popen[str]) -> str:
    """Return the address of the HTTP API, which `minikafka up` prints once."""
    assert process.stdout is not None
    line: str = process.stdout.readline()
    return line.strip().partition("=")[2]


@contextmanager
def topics(running: Running, size: int, name: str) -> Iterator[None]:
    """Create `size` topics, write to each one and read all of them."""
    config: dict[str, Any] = {"bootstrap.servers": running.bootstrap, "log_level": 0}
    names = create_topics(running, size, name)
    producer = Producer(config)
    for _ in range(RECORDS):
        for each in names:
            producer.produce(each, b"value")
    if left := producer.flush(TIMEOUT_S):
        raise BenchmarkError(f"{left} records were not acknowledged")
    consumer = Consumer({**config, "group.id": name, "auto.offset.reset": "earliest"})
    consumer.assign([TopicPartition(each, 0, 0) for each in names])
    read_all(consumer, size * RECORDS)
    yield
    consumer.close()


def read_all(consumer: Consumer, count: int) -> None:
    """Read `count` records."""
    deadline = time.perf_counter() + TIMEOUT_S
    while count and time.perf_counter() < deadline:
        messages = consumer.consume(min(count, 1000), 0.5)
        count -= sum(1 for message in messages if message.error() is None)
    if count:
        raise BenchmarkError(f"{count} records are missing")


@contextmanager
def members(protocol: str, running: Running, size: int, name: str) -> Iterator[None]:
    """Let `size` members join one group at the same time, until they share all partitions."""
    running.create_topic(name, MEMBER_PARTITIONS)
    config: dict[str, Any] = {
        "bootstrap.servers": running.bootstrap,
        "log_level": 0,
        "group.id": name,
        "group.protocol": protocol,
    }
    consumers = [Consumer(config) for _ in range(size)]
    for consumer in consumers:
        consumer.subscribe([name])
    deadline = time.perf_counter() + SHARED_S
    while not shared(consumers):
        if time.perf_counter() > deadline:
            raise BenchmarkError(f"{size} members do not come to share the partitions")
        time.sleep(0.05)
    yield
    # One after the other, each would wait for a rebalance of those that are left.
    with ThreadPoolExecutor(size) as pool:
        list(pool.map(Consumer.close, consumers))


def shared(consumers: list[Consumer]) -> bool:
    """Let the members react to a rebalance; return True if each one has partitions."""
    for consumer in consumers:
        consumer.poll(0)
    counts = [len(consumer.assignment()) for consumer in consumers]
    return sum(counts) == MEMBER_PARTITIONS and all(counts)


def on_loop(work: Callable[[Running, int, str], Any]) -> Work:
    """Run an asynchronous context manager on an event loop in a thread."""

    @contextmanager
    def run(running: Running, size: int, name: str) -> Iterator[None]:
        loop = asyncio.new_event_loop()
        thread = threading.Thread(target=loop.run_forever)
        thread.start()
        context = work(running, size, name)

        def call(coroutine: Any) -> None:
            asyncio.run_coroutine_threadsafe(coroutine, loop).result(TIMEOUT_S)

        try:
            call(context.__aenter__())
            yield
            call(context.__aexit__(None, None, None))
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()
            loop.close()

    return run


def address(running: Running, number: int) -> tuple[str, int]:
    """Return the host and port of a broker; consecutive numbers take the brokers in turn."""
    addresses = running.bootstrap.split(",")
    host, _, port = addresses[number % len(addresses)].rpartition(":")
    return host, int(port)


async def connect(host: str, port: int) -> ClientConnection:
    """Open a connection."""
    return await ClientConnection.open(host, port, "app", TIMEOUT_S)


@asynccontextmanager
async def clients(
    running: Running, size: int, use: Callable[[ClientConnection, int], Awaitable[None]]
) -> AsyncIterator[None]:
    """Open `size` connections and call `use` on each one, some at a time."""
    free = asyncio.Semaphore(CLIENTS_AT_ONCE)

    async def one(number: int) -> ClientConnection:
        async with free:
            client = await connect(*address(running, number))
            await use(client, number)
            return client

    async with AsyncExitStack() as stack:
        for client in await asyncio.gather(*(one(number) for number in range(size))):
            stack.push_async_callback(client.close)
        yield


def connections(running: Running, size: int, name: str) -> Any:
    """Open `size` connections, each of which sends some requests."""
    running.create_topic(name, 6)

    async def use(client: ClientConnection, _number: int) -> None:
        for _ in range(REQUESTS):
            await client.request_from_fields(ApiKey.METADATA, {"topics": [{"name": name}]})

    return clients(running, size, use)


def groups(running: Running, size: int, name: str) -> Any:
    """Let `size` groups with one member each join, commit an offset and stay."""
    running.create_topic(name, 6)
    return clients(running, size, partial(one_group, name))


async def coordinator_of(client: ClientConnection, group: str) -> ClientConnection:
    """Open a connection to the coordinator of a group."""
    while True:
        found = await client.request_from_fields(ApiKey.FIND_COORDINATOR, {"coordinator_keys": [group]})
        (place,) = found.coordinators
        if place.error_code == ErrorCode.NONE:
            return await connect(place.host, place.port)
        await asyncio.sleep(0.1)


async def one_group(topic: str, client: ClientConnection, number: int) -> None:
    """Join a group of its own under the classic protocol, and commit an offset."""
    group = {"group_id": f"{topic}-{number}"}
    coordinator = await coordinator_of(client, group["group_id"])
    join = {
        **group,
        "session_timeout": 45_000,
        "rebalance_timeout": 60_000,
        "protocol_type": "consumer",
        "protocols": [{"name": "range", "metadata": b""}],
    }
    named = await coordinator.request_from_fields(ApiKey.JOIN_GROUP, join)
    joined = await coordinator.request_from_fields(ApiKey.JOIN_GROUP, {**join, "member_id": named.member_id})
    group["member_id"], generation = joined.member_id, joined.generation_id
    me = {**group, "generation_id": generation}
    assignments = [{"member_id": joined.member_id, "assignment": b"all"}]
    sync = {"protocol_type": "consumer", "protocol_name": "range", "assignments": assignments}
    synced = await coordinator.request_from_fields(ApiKey.SYNC_GROUP, {**me, **sync})
    place = {"partition_index": 0, "committed_offset": number}
    commit = {**group, "generation_id_or_member_epoch": generation, "topics": [{"name": topic, "partitions": [place]}]}
    committed = await coordinator.request_from_fields(ApiKey.OFFSET_COMMIT, commit, 9)
    beat = await coordinator.request_from_fields(ApiKey.HEARTBEAT, me)
    codes = [synced.error_code, committed.topics[0].partitions[0].error_code, beat.error_code]
    if any(codes):
        raise BenchmarkError(f"group {number} got the error codes {codes}")


ROWS: dict[str, tuple[int, Work]] = {
    "partitions": (1_000, partitions),
    "topics": (100, topics),
    "creations": (100, single_creations),
    "deletions": (100, single_deletions),
    "status": (100, status),
    "groups": (100, on_loop(groups)),
    "consumer members": (10, partial(members, "consumer")),
    "classic members": (10, partial(members, "classic")),
    "connections": (100, on_loop(connections)),
}
NEEDS_TOPICS = (single_deletions, status)
"""Their topics are created first, which counts towards the memory but not the time."""


def call(url: str, method: str = "GET") -> Any:
    """Return the body of a response of the HTTP API."""
    body = b"{}" if method == "POST" else None
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
        return json.loads(response.read() or "null")


async def describe_quorum(running: Running) -> Any:
    """Return the state of the metadata log, at a cost that does not grow with the cluster."""
    client = await connect(*address(running, 0))
    topic = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
    response = await client.request_from_fields(ApiKey.DESCRIBE_QUORUM, {"topics": [topic]})
    await client.close()
    return response.topics[0].partitions[0]


def change_all_isrs(running: Running, url: str, fault: str, partition_count: int, short: int) -> None:
    """Cause a fault, and wait until `short` partitions are under-replicated."""
    # The brokers pay for each description of the cluster, so poll the metadata log instead.
    end_offset = asyncio.run(describe_quorum(running)).high_watermark + partition_count
    call(url + fault, "POST")
    for _ in range(round(TIMEOUT_S / POLL_S)):
        is_committed = asyncio.run(describe_quorum(running)).high_watermark >= end_offset
        time.sleep(POLL_S)
        if is_committed and call(f"{url}/v1/cluster")["under_replicated_partitions"] == short:
            return
    raise BenchmarkError(f"the ISRs have not settled after {fault}")


def crash_and_restart(running: Running, url: str) -> float:
    """Crash a broker that is not the controller; return the processor time until it is back."""
    before = asyncio.run(describe_quorum(running))
    broker = f"/v1/brokers/{before.leader_id % 3 + 1}"
    count = call(f"{url}/v1/cluster")["partitions"]
    start_s = running.cpu_s()
    change_all_isrs(running, url, f"{broker}/crash", count, short=count)
    change_all_isrs(running, url, f"{broker}/restart", count, short=0)
    spent_s = running.cpu_s() - start_s
    if asyncio.run(describe_quorum(running)).leader_epoch != before.leader_epoch:
        raise BenchmarkError("the fault caused an election of the controller")
    return spent_s


def measure(work: Work, size: int) -> Cost:
    """Do the work of one size on a new cluster, then crash and restart a broker."""
    with CLUSTER.running() as running:
        url = http_url(running.process)
        call(f"{url}/v1/cluster")  # the first request starts the HTTP API
        if work in NEEDS_TOPICS:
            create_topics(running, 2, "warm")
        # The first request of each kind loads modules.
        with work(running, 2, "warm"):
            pass
        time.sleep(LOADING_S)
        call(f"{url}/v1/cluster")  # the response waits until the modules are loaded
        memory_mib = running.rss_mib()
        if work in NEEDS_TOPICS:
            create_topics(running, size, "orders")
            time.sleep(POLL_S)  # the followers begin to fetch
        start_s = running.cpu_s()
        with work(running, size, "orders"):
            done_s = running.cpu_s()
            time.sleep(IDLE_S)
            idle_ms = (running.cpu_s() - done_s) / IDLE_S * 1000
            added_mib = running.rss_mib() - memory_mib
            return Cost(done_s - start_s, idle_ms, added_mib, crash_and_restart(running, url))


def shown(costs: list[tuple[Cost, Cost]], figure: str, digits: int) -> str:
    """Return the medians of a figure for both sizes, and their ratio."""
    usual, large = (statistics.median(getattr(pair[place], figure) for pair in costs) for place in (0, 1))
    ratio = f"{large / usual:.1f}" if usual > 0 else "–"
    return f"{usual:,.{digits}f} / {large:,.{digits}f} (× {ratio})"


@click.command(context_settings={"show_default": True})
@click.option("--only", default=",".join(ROWS), help="Names of rows, comma separated.")
@click.option("--rounds", type=click.IntRange(1), default=1)
def main(only: str, rounds: int) -> None:
    """Measure both sizes of each row; print a table and write JSON."""
    table = table_of(
        "usual / ten times", "processor time, s", "idle, ms a second", "memory, MiB", "crash and restart, s"
    )
    samples: dict[str, Any] = {}
    for name in only.split(","):
        usual, work = ROWS[name]
        title = f"{usual:,} / {usual * FACTOR:,} {name}"
        try:
            costs = [(measure(work, usual), measure(work, usual * FACTOR)) for _ in range(rounds)]
        except BenchmarkError as error:
            table.add_row(title, str(error))
            continue
        samples[name] = [[asdict(each) for each in pair] for pair in costs]
        table.add_row(
            title,
            shown(costs, "work_s", 2),
            shown(costs, "idle_ms", 0),
            shown(costs, "memory_mib", 1),
            shown(costs, "fault_s", 2),
        )
    publish("growth", [table], {"samples": samples})


if __name__ == "__main__":
    main()

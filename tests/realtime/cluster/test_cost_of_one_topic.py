"""Work on one topic or group costs the same beside 10 and beside 1,000 untouched ones.

The cost is the number of executed lines, because a count of calls misses plain loops.
"""

import asyncio
import inspect
import sys
from contextlib import asynccontextmanager
from functools import partial

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.client.cluster_connections import CLIENT_ID, RemoteCluster
from minikafka.cluster.internals import admin_of, brokers_of
from minikafka.cluster.polling import cancel_and_wait
from minikafka.cluster.views.fetched_records import fetch_request
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.http.routes.route_table import ROUTES
from tests.support.http_api import serving
from tests.support.patience import PATIENCE_S

TOPIC = "shop.new_orders"  # such a name can collide with other names
CONFIG = {"cleanup.policy": "compact,delete"}
FEW = 10
MANY = 1_000
ATTEMPTS_MAX = 10
NAMING = {"topic", "group", "name"}
UNRELATED = {
    # These store a name or a pattern, and never look it up.
    *("allow", "deny", "subscribe_client_metrics"),
    # The new coordinator has to load all groups of the partition.
    "move_coordinator",
    # The route responds with the elected broker, and so counts all partitions that it leads.
    "elect_leader",
    # This searches the log of recent requests, which has a fixed limit.
    "requests",
    # The causes of one group can be those of any client, so the route reads the whole cluster.
    "summary",
}


async def count_lines(action):
    count = 0

    def trace(frame, event, argument):
        nonlocal count
        count += 1
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        result = action()
        if inspect.isawaitable(result):
            await result
    finally:
        sys.settrace(previous)
    return count


async def commit(cluster, group, topic, offset):
    await admin_of(cluster, PATIENCE_S).commit_offsets(group, {TopicPartition(topic, 0): offset})


async def heartbeat(cluster, group, topic, epoch):
    """Join a consumer group with epoch 0, or leave it with -1."""
    request = {
        "group_id": group,
        "member_id": "member",
        "member_epoch": epoch,
        "rebalance_timeout": 60_000,
        "subscribed_topic_names": [topic],
        "topic_partitions": [],
    }
    broker = await cluster.coordinator(group=group)
    response = await cluster.client(client_id=CLIENT_ID).call(broker, "ConsumerGroupHeartbeat", 1, request)
    assert not response.error_code


@asynccontextmanager
async def reader_of(cluster, topic):
    """Keep a fetch waiting at the end of the topic, with the client id that `heartbeat` has."""
    remote = await RemoteCluster.connect(cluster.bootstrap_servers)
    request = fetch_request({TopicPartition(topic, 0): len(cluster.records(topic))}, 20_000)
    fetching = asyncio.create_task(remote.fetch(cluster.leader(topic, 0), request))
    try:
        await cluster.wait_for_reader(topic, PATIENCE_S)
        yield
    finally:
        await cancel_and_wait(fetching)
        await remote.close()


async def add_topics_and_groups(cluster, numbers):
    """Add topics with a config, and idle groups of both protocols with an offset each."""
    for number in numbers:
        name = f"other.{number}"
        await admin_of(cluster).create_topic(name, 1, 2, {"retention.ms": "3600000"})
        await commit(cluster, name, "other.0", 0)
        if number % 2:
            await heartbeat(cluster, name, name, 0)
            await heartbeat(cluster, name, name, -1)


async def use_methods(api, costs):
    cluster = api.cluster

    async def use(name, *arguments, **options):
        costs[name] = await count_lines(partial(getattr(cluster, name), *arguments, **options))

    await use("create_topic", TOPIC, config=CONFIG)
    await use("produce", TOPIC, b"value", key=b"key")
    await use("wait_for_records", TOPIC, 1)
    for name in ("describe", "isr", "leader", "records"):
        await use(name, TOPIC, 0)
    await use("lost_records", TOPIC)
    await use("duplicate_records", TOPIC)
    await use("log_bytes", 1, TOPIC, 0)
    await use("wait_in_sync", TOPIC)
    await use("wait_for_leader", TOPIC)
    # `compact` would poll until the follower's next fetch, and the number of polls depends on the machine's load.
    await cluster.wait_until(brokers_of(cluster).view.isr_caught_up_predicate(TOPIC), timeout=PATIENCE_S)
    await use("compact", TOPIC)
    await commit(cluster, "billing", TOPIC, 1)
    await heartbeat(cluster, "billing", TOPIC, 0)
    async with reader_of(cluster, TOPIC):
        await use("wait_for_reader", TOPIC)
        for name in ("wait_for_group", "wait_consumed", "group", "missed_records"):
            await use(name, "billing")
    await use("trace", "value", TOPIC)
    await use("coordinator", group="billing")
    await heartbeat(cluster, "billing", TOPIC, -1)
    await admin_of(cluster).delete_group("billing")
    costs["unknown group"] = await count_lines(partial(cluster.group, "billing"))
    await use("move_leader", TOPIC, 0, to=3 - cluster.leader(TOPIC, 0))
    await use("elect_leader", TOPIC, 0)
    await use("set_config", {"retention.ms": 86_400_000}, topic=TOPIC)
    await use("reassign", TOPIC, 0, [cluster.leader(TOPIC, 0)])
    await use("fail_next", "Produce", "NOT_ENOUGH_REPLICAS", topic=TOPIC)
    await use("lose_response", "Produce", topic=TOPIC)
    await api.ask("DELETE", "/v1/faults")
    await use("delete_topic", TOPIC)


async def use_routes(api, costs):
    cluster = api.cluster

    async def use(name, query="", /, **body):
        (route,) = (route for route in ROUTES if route.name == name)
        path = route.path.format(topic=TOPIC, partition=0, broker=1) + query

        async def send():
            answer = await api.ask(route.method, path, json=body or None)
            assert answer.status == route.status, answer.value

        costs[f"route {name}"] = await count_lines(send)

    await use("create_topic", name=TOPIC)
    await use("produce", records=[{"value": "dg=="}])
    await use("produce_record", value="dg==")
    await use("wait_for_records", topic=TOPIC, count=2)
    await use("topic")
    await use("losses", f"?topic={TOPIC}")
    await use("duplicates", f"?topic={TOPIC}")
    await use("fetch", "?offset=0")
    await use("search", text="v")
    await use("topic_configs")
    await use("change_topic_configs", config=CONFIG)
    await use("wait_in_sync", topic=TOPIC)
    await use("wait_for_leader", topic=TOPIC)
    await use("reset_offsets", group="billing", topic=TOPIC, to="latest")
    await heartbeat(cluster, "billing", TOPIC, 0)
    async with reader_of(cluster, TOPIC):
        await use("wait_for_reader", topic=TOPIC)
        await use("wait_for_group", group="billing")
    await use("wait_consumed", group="billing")
    await use("missed_records", "?group=billing")
    await use("missed_totals", "?group=billing")
    await use("trace", f"?text=v&topic={TOPIC}")
    await use("trace_progress", f"?text=v&topic={TOPIC}")
    await use("record_history", "?offset=0")
    await use("replicas")
    await use("replica_record", "?offset=0")
    await heartbeat(cluster, "billing", TOPIC, -1)
    await use("delete_group", group="billing")
    await use("empty_topic")
    await use("move_leader", topic=TOPIC, partition=0, to=3 - cluster.leader(TOPIC, 0))
    await use("add_partitions", partitions=2)
    await use("add_fault", api="Produce", error="NOT_ENOUGH_REPLICAS", topic=TOPIC)
    await api.ask("DELETE", "/v1/faults")
    await use("delete_topic")


def methods_and_routes_that_name_one():
    for name, method in inspect.getmembers(AsyncCluster, inspect.isfunction):
        is_wanted = not name.startswith("_") and name not in UNRELATED
        if is_wanted and NAMING & set(inspect.signature(method).parameters):
            yield name
    for route in ROUTES:
        body = getattr(route.body, "__struct_fields__", ())
        fields = {*body, *route.parameters, *route.path_parameters}
        if route.name not in UNRELATED and NAMING & fields:
            yield f"route {route.name}"


async def measure(api):
    costs = {}
    await use_methods(api, costs)
    await use_routes(api, costs)
    return costs


@pytest.mark.long
@pytest.mark.costly
async def test_methods_and_routes_do_not_read_other_topics_and_groups():
    async with serving(2) as api:
        await add_topics_and_groups(api.cluster, range(FEW))
        await measure(api)  # the first use imports modules
        few = [await measure(api) for _ in range(3)]
        assert set(methods_and_routes_that_name_one()) <= set(few[0])
        # Any loop over the others takes at least one line for each of them.
        limits = {name: sorted(costs[name] for costs in few)[1] + MANY for name in few[0]}
        await add_topics_and_groups(api.cluster, range(FEW, MANY))
        # Heartbeats and other periodic work only add lines, so one attempt within the limit counts.
        for _ in range(ATTEMPTS_MAX):
            many = await measure(api)
            limits = {name: limit for name, limit in limits.items() if many[name] >= limit}
            if not limits:
                break
        assert not {name: (many[name], limit) for name, limit in limits.items()}


@pytest.mark.long
async def test_restoring_a_snapshot_does_not_reload_untouched_groups():
    async def costs_beside(count):
        for number in range(count):
            await commit(cluster, f"other.{number}", TOPIC, 0)
        snapshot = await cluster.snapshot()
        costs = []
        for _ in range(ATTEMPTS_MAX):
            await cluster.produce(TOPIC, b"value")
            costs.append(await count_lines(partial(cluster.restore, snapshot)))
        assert len(cluster.groups()) == count
        return sorted(costs)

    async with AsyncCluster(2) as cluster:
        await cluster.create_topic(TOPIC)
        few = await costs_beside(FEW)
        many = await costs_beside(MANY)
    # Looking for members takes two lines for each group, whereas loading it takes hundreds.
    assert many[0] < few[ATTEMPTS_MAX // 2] + 4 * MANY


async def test_restoring_a_snapshot_forgets_a_pending_member_of_an_idle_group():
    async def join(member_id):
        request = {
            "group_id": "billing",
            "member_id": member_id,
            "session_timeout": 60_000,
            "rebalance_timeout": 60_000,
            "protocol_type": "consumer",
            "protocols": [{"name": "range", "metadata": b""}],
        }
        await cluster.wait_until(lambda: cluster.group("billing"))
        return await cluster.client().call(1, "JoinGroup", 9, request)

    async with AsyncCluster(1) as cluster:
        await cluster.create_topic(TOPIC)
        await commit(cluster, "billing", TOPIC, 0)
        snapshot = await cluster.snapshot()
        pending = await join("")  # this writes no record
        await cluster.restore(snapshot)
        assert (await join(pending.member_id)).error_code == ErrorCode.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize("others", [0, FEW])
async def test_colliding_name_is_found_among_few_and_many_topics(others):
    async with AsyncCluster(1) as cluster:
        for name in (TOPIC, *(f"other.{number}" for number in range(others))):
            await cluster.create_topic(name)
        for name in ("shop_new_orders", "shop.new.orders", "shop_new.orders"):
            with pytest.raises(KafkaError, match=f"collides with existing topic: {TOPIC}"):
                await cluster.create_topic(name)

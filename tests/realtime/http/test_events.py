"""Server-sent events: what happens to a cluster, as it happens."""

import json
from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from minikafka import AsyncCluster, FaultRule
from minikafka.broker.net.http.guard import Limits
from minikafka.cluster.internals import brokers_of
from minikafka.http import feed, past_events
from minikafka.http.changes import Event
from minikafka.http.feed import EventListener
from tests.support.http_api import serving

FAST = {"broker.session.timeout.ms": 600, "broker.heartbeat.interval.ms": 100}


async def events(response: Any) -> AsyncIterator[tuple[str, dict[str, Any]]]:
    """Yield kind and data of each event; their numbers are checked."""
    number, kind = 0, ""
    async for line in response.content:
        name, _, text = line.decode("utf-8").rstrip("\n").partition(": ")
        if name == "id":
            number += 1
            assert int(text) == number
        elif name == "event":
            kind = text
        elif name == "data":
            yield kind, json.loads(text)


async def wait_for(stream: AsyncIterator[tuple[str, dict[str, Any]]], kind: str, **wanted: object) -> dict[str, Any]:
    """Return the first event of that kind with those data."""
    async for found, data in stream:
        if found == kind and all(data[name] == value for name, value in wanted.items()):
            return data
    raise AssertionError("the stream has ended")


@pytest.mark.long
async def test_leader_election_is_streamed_as_events() -> None:
    async with serving(3, FAST) as api, api.session.get("/v1/events") as response:
        assert response.headers["Content-Type"] == "text/event-stream; charset=utf-8"
        stream = events(response)
        hello = await wait_for(stream, "hello")
        assert [each["id"] for each in hello["brokers"]] == [1, 2, 3]
        await api.cluster.create_topic("orders")
        await wait_for(stream, "topic_created", topic="orders")
        leader = (await wait_for(stream, "leader"))["leader"]
        await api.cluster.client().produce("orders", 0, [b"a"])
        await wait_for(stream, "watermark", high_watermark=1)
        await api.post(f"/v1/brokers/{leader}/crash")
        await wait_for(stream, "broker", id=leader, state="down")
        elected = await wait_for(stream, "leader", previous=leader)
        assert elected["leader"] != leader
        await api.post("/v1/network/heal")
        assert (await wait_for(stream, "heal"))["time_ms"] >= elected["time_ms"]


async def test_event_stream_with_offsets_true_sends_offsets_instead_of_watermarks() -> None:
    async with serving(3) as api:
        await api.cluster.create_topic("orders")
        async with api.session.get("/v1/events?offsets=true") as one, api.session.get("/v1/events") as other:
            moving, plain = events(one), events(other)
            assert [(await anext(moving))[0] for _ in range(2)] == ["hello", "offsets"]
            assert (await anext(plain))[0] == "hello"
            await api.cluster.client().produce("orders", 0, [b"a"])
            kind, data = await anext(moving)
            assert (kind, [*data["topics"]]) == ("offsets", ["orders"])
            assert (await anext(plain))[0] == "watermark"


async def test_first_stream_event_lists_existing_network_cuts() -> None:
    async with serving(3) as api:
        for body in ({"a": [1], "b": [2, 3], "oneway": True}, {"a": [1], "b": [2]}):
            await api.post("/v1/network/partition", body)
        for want in ([[1, 2], [1, 3], [2, 1]], []):
            async with api.session.get("/v1/events") as response:
                assert (await wait_for(events(response), "hello"))["cuts"] == want
            await api.post("/v1/network/heal")


async def test_faults_injected_from_python_appear_in_the_http_event_stream() -> None:
    """A listener gets their words, and a later listener gets the cuts."""
    async with serving(3) as api, api.session.get("/v1/events") as response:
        stream = events(response)
        await wait_for(stream, "hello")
        api.cluster.isolate(2)
        api.cluster.network.set_link(1, 3, latency=0.001)
        cut, delay = await wait_for(stream, "partition"), await wait_for(stream, "fault")
        assert cut["text"] == "broker 2 was cut off from brokers 1 and 3"
        assert (delay["name"], delay["latency"]) == ("set_link", 0.001)
        async with api.session.get("/v1/events") as later:
            cuts = (await wait_for(events(later), "hello"))["cuts"]
        assert sorted(cuts) == [[1, 2], [2, 1], [2, 3], [3, 2]]


async def test_event_stream_begins_with_past_events_only_if_they_are_requested() -> None:
    """Only if they are asked for. No client has to listen while they happen."""
    async with serving(1) as api:
        await api.get("/v1/cluster")
        await api.cluster.create_topic("orders")
        await api.post("/v1/network/heal")
        async with api.session.get("/v1/events?past=true") as response:
            stream = events(response)
            kinds = [(await anext(stream))[0]]
            while kinds[-1] != "hello":
                kinds.append((await anext(stream))[0])
        assert {"topic_created", "leader", "isr", "heal"} <= set(kinds)
        async with api.session.get("/v1/events") as response:
            assert (await anext(events(response)))[0] == "hello"


@pytest.mark.parametrize("has_listener", [False, True])
async def test_dropped_events_are_counted_and_leave_their_state(has_listener: bool) -> None:
    """Without a listener, the feed does not even word the events that it drops."""
    count = past_events.EVENTS_MAX + 1
    async with AsyncCluster(1, topics=["orders", "gone"]) as cluster:
        events_feed = feed.EventFeed(cluster, 2)
        events_feed.start_recording_events()
        if has_listener:
            events_feed.add_listener()
        cluster.network.heal()
        await cluster.delete_topic("gone")
        (created,) = cluster.events.filter(topic="orders", reason="created")
        brokers_of(cluster).events.record(*(replace(created, topic="big", partition=n) for n in range(count)))
        heal, dropped, *kept, _ = await events_feed.add_listener(replay_past_events=True).wait_for_events(1)
        await events_feed.close()
    assert (heal.kind, dropped.kind) == ("heal", "dropped")
    assert (len(kept), dropped.data["count"] + len(kept)) == (past_events.EVENTS_MAX, 2 * 4 + 1 + 3 * count)
    assert dropped.data["partitions"][:2] == [
        {"topic": topic, "partition": 0, "leader": 1, "leader_epoch": 0, "isr": [1]} for topic in ("orders", "big")
    ]
    assert dropped.data["partitions"][-1]["partition"] == kept[0].data["partition"]


async def test_rule_events_follow_a_request_fault_and_excuse_none_that_never_fires() -> None:
    async with serving(1) as api:
        await api.cluster.create_topic("orders")
        unused = api.cluster.lose_response("EndTxn")
        async with api.session.get("/v1/events") as response:
            stream = events(response)
            assert [rule["id"] for rule in (await wait_for(stream, "hello"))["request_faults"]] == [1]
            api.cluster.faults.add(FaultRule("Produce", delay=0.001, times=2))
            for reason, fired in (("added", 0), ("hits", 1), ("spent", 2)):
                data = await wait_for(stream, "rule")
                assert (data["id"], data["reason"], data["fired"]) == (2, reason, fired)
                await api.cluster.client().produce("orders", 0, [b"a"])
            assert data["text"] == "request fault 2 was spent after 2 hits (Produce: the request is delayed by 1 ms)"
            assert unused.must_fire
            unused.remove()
            assert (await wait_for(stream, "rule"))["reason"] == "removed"


async def test_event_listeners_over_the_limit_are_refused() -> None:
    async with serving(limits=Limits(listeners=1)) as api:
        async with api.session.get("/v1/events") as first:
            await wait_for(events(first), "hello")
            refused = await api.get("/v1/events")
            assert refused.error == (503, "THROTTLING_QUOTA_EXCEEDED")
            first.close()
        state = api.server._state
        assert state is not None
        # Nothing is sent to it meanwhile.
        await api.cluster.wait_until(lambda: not state.feed.has_max_listeners)
        async with api.session.get("/v1/events") as second:
            await wait_for(events(second), "hello")


async def test_slow_event_listener_is_disconnected() -> None:
    """A listener's queue is bounded, and its stream ends after the queued events."""
    listener = EventListener()
    for number in range(feed.QUEUE_EVENTS_MAX + 5):
        listener.enqueue_event(Event("n", {"number": number}))
    assert listener.gone
    assert len(await listener.wait_for_events(1)) == feed.QUEUE_EVENTS_MAX
    assert await listener.wait_for_events(1) == []
    assert await listener.wait_for_events(1) == []


async def test_stream_has_every_change_of_a_leader_with_its_reason() -> None:
    """Samples would miss a leader that moves away and back at once."""
    async with serving(3) as api:
        await api.cluster.create_topic("orders")
        first, second, _ = api.cluster.describe("orders", 0).replicas
        async with api.session.get("/v1/events") as response:
            stream = events(response)
            await wait_for(stream, "hello")
            for broker in (second, first):
                await api.cluster.move_leader("orders", 0, broker)
            away, back = await wait_for(stream, "leader"), await wait_for(stream, "leader")
    assert (away["leader"], away["previous"], back["leader"], back["previous"]) == (second, first, first, second)
    assert back["reason"] == "preferred"
    assert back["text"] == f"orders-0: broker {first} became the leader (epoch 2) in a preferred election"


async def test_listener_ends_with_the_state_of_the_cluster_after_faults_and_a_restore() -> None:
    async with serving(3) as api, api.session.get("/v1/events") as response:
        stream = events(response)
        await wait_for(stream, "hello")
        snapshot = await api.cluster.snapshot()
        await api.cluster.create_topic("orders")
        api.cluster.pause(2)
        await api.cluster.crash(3)
        await api.cluster.restore(snapshot)
        await api.cluster.create_topic("last")
        told = []
        async for kind, data in stream:
            if (kind, data.get("topic")) == ("topic_created", "last"):
                break
            told.append((kind, data))
        brokers = [(data["id"], data["state"], data["fenced"]) for kind, data in told if kind == "broker"]
        assert brokers[:2] == [(2, "paused", False), (3, "down", False)]
        assert {state[0]: state[1:] for state in brokers}.items() <= dict.fromkeys((1, 2, 3), ("up", False)).items()
        assert [data["topic"] for kind, data in told if kind == "topic_deleted"] == ["orders"]
        assert [data["broker"] for kind, data in told if kind == "controller"][-1] == api.cluster.controller()


async def test_released_event_kinds_keep_their_order_and_meaning() -> None:
    """`leader` precedes `isr` and means a new leader or epoch, and `fault` means a network fault."""
    async with AsyncCluster(2, controllers=1, topics={"orders": {"min.insync.replicas": 2}}) as cluster:
        events_feed = feed.EventFeed(cluster, 1)
        events_feed.start_recording_events()
        listener = events_feed.add_listener()
        leader, follower = cluster.describe("orders", 0).replicas
        for broker in (leader, follower):
            await cluster.stop(broker)
        cluster.replace_disk(leader)
        await cluster.restart(leader)
        assert cluster.events.filter(reason="offline")[-1].waits_for == (follower,)
        sent = await listener.wait_for_events(1)
        await events_feed.close()
    assert [event.kind for event in sent if event.kind in ("leader", "isr", "fault")] == ["leader", "isr"] * 2
    assert [event.data["name"] for event in sent if event.kind == "injection"] == ["stop", "stop", "replace_disk"]


async def test_state_event_follows_each_change_with_all_offsets_but_only_on_request() -> None:
    async with serving(3) as api:
        await api.cluster.create_topic("orders", partitions=2)
        asked = api.session.get("/v1/events?state=true&offsets=true")
        async with asked as one, api.session.get("/v1/events") as other:
            stream, plain = events(one), events(other)
            hello = await wait_for(stream, "hello")
            assert [(topic["name"], topic["partitions"]) for topic in hello["topics"]] == [("orders", 2)]
            api.cluster.freeze_metadata(2)
            state = await wait_for(stream, "state")
            assert [broker["frozen"] for broker in state["brokers"]] == [False, True, False]
            assert state | {"time_ms": 0, "brokers": []} == hello | {"time_ms": 0, "brokers": []}
            kind, offsets = await anext(stream)
            assert (kind, len(offsets["topics"]["orders"])) == ("offsets", 2)
            api.cluster.network.heal()
            assert [(await anext(plain))[0] for _ in range(3)] == ["hello", "injection", "heal"]


async def test_topics_are_unknown_and_not_empty_until_a_broker_has_loaded_the_metadata() -> None:
    async with serving(3) as api, api.session.get("/v1/events?state=true") as response:
        await api.cluster.create_topic("orders")
        for broker in (1, 2, 3):
            await api.cluster.crash(broker)
        await api.cluster.restart(1)
        assert (await api.get("/v1/topics")).error == (503, "BROKER_NOT_AVAILABLE")
        stream = events(response)
        await wait_for(stream, "state", topics=None)
        await api.cluster.restart(2)
        state = await wait_for(stream, "state", topics_problem=None)
        assert [topic["name"] for topic in state["topics"]] == ["orders"]

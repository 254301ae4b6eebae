"""The console's model without its page: the server's state replaces its own."""

import json
import shutil
import subprocess
from collections.abc import Sequence
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.http.feed import EventFeed
from tests.house.tree import ROOT
from tests.support.patience import PATIENCE_S

MODEL = ROOT / "minikafka" / "http" / "console" / "model.js"

pytestmark = [pytest.mark.realtime, pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")]

HELLO = (
    "hello",
    {
        "time_ms": 0,
        "cluster_id": "c",
        "controller": 1,
        "brokers": [{"id": each, "state": "up", "fenced": False} for each in (1, 2, 3)],
        "controllers": [],
        "partitions": [
            {"topic": "orders", "partition": 0, "leader": 1, "leader_epoch": 0,
             "replicas": [1, 2, 3], "isr": [1, 2, 3]}
        ],
        "topics": [{"name": "orders", "topic_id": "o", "internal": False}],
    },
)  # fmt: skip


def offsets(time_ms: int, **ends: int) -> tuple[str, dict[str, Any]]:
    """Return an `offsets` event, e.g. with `b1=9`; the lowest offset is the high watermark."""
    logs = {name[1:]: end for name, end in ends.items()}
    line = {"partition": 0, "high_watermark": min(logs.values()), "log_end_offsets": logs}
    return "offsets", {"time_ms": time_ms, "topics": {"orders": [line]}}


def after(events: Sequence[tuple[str, dict[str, Any]]], expression: str) -> Any:
    """Return the value of an expression on the model after these events."""
    script = f"""{MODEL.read_text("utf-8")}
        const model = new Model();
        for (const [kind, data] of {json.dumps(events)}) model.apply(kind, data);
        console.log(JSON.stringify({expression}));
    """
    command = ["node", "--input-type=module", "--no-warnings", "-e", script]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_lag_is_the_distance_to_the_leaders_end() -> None:
    """A replica without a known offset has no lag."""
    events = [HELLO, offsets(1, b1=9, b2=7)]
    lag = "[1, 2, 3].map((broker) => model.partition('orders', 0).lag(broker))"
    assert after(events, lag) == [0, 2, None]


@pytest.mark.long
def test_records_per_second_is_zero_until_offset_samples_span_at_least_a_second() -> None:
    """A shorter interval would give an inexact rate."""
    rate = "model.rate()"
    assert after([HELLO, offsets(0, b1=0), offsets(500, b1=50)], rate) == 0
    assert after([HELLO, offsets(0, b1=0), offsets(2_000, b1=50)], rate) == 25


def state(**changed: object) -> tuple[str, dict[str, Any]]:
    """Return a `state` event that differs from `HELLO` in these fields."""
    return "state", {**HELLO[1], **changed}


@pytest.mark.long
def test_partition_counts_as_leaderless_while_the_metadata_names_a_dead_leader() -> None:
    down = state(brokers=[{"id": 1, "state": "down"}, {"id": 2, "state": "up"}])
    counts = {"brokers": 2, "up": 1, "partitions": 1, "underReplicated": 0, "leaderless": 1}
    assert after([HELLO, down], "model.summary()") == counts


@pytest.mark.long
def test_partition_whose_leader_runs_without_its_log_is_leaderless() -> None:
    line = {"partition": 0, "high_watermark": None, "log_end_offsets": {}}
    events = [HELLO, ("offsets", {"time_ms": 0, "topics": {"orders": [line]}}), state()]
    assert after(events, "model.summary().leaderless") == 1
    assert after([*events, offsets(1, b1=0)], "model.summary().leaderless") == 0


@pytest.mark.long
def test_offsets_and_rate_outlast_a_state_unless_the_topic_is_another() -> None:
    events = [HELLO, offsets(0, b1=0), offsets(2_000, b1=50)]
    recreated = state(topics=[{"name": "orders", "topic_id": "another", "internal": False}])
    shown = "[model.partition('orders', 0).highWatermark, model.rate()]"
    assert after([*events, state()], shown) == [50, 25]
    assert after([*events, recreated], shown) == [None, 0]


def watermark_in(event: tuple[str, dict[str, Any]]) -> tuple[str, int] | None:
    """Return the first topic of an `offsets` event, with the high watermark of its first partition."""
    topics = event[1]["topics"] if event[0] == "offsets" else {}
    return next(((name, lines[0]["high_watermark"]) for name, lines in topics.items()), None)


def isrs_in(events: Sequence[tuple[str, dict[str, Any]]]) -> list[list[int]]:
    """Return the ISRs in the newest `state` event."""
    return [partition["isr"] for partition in dict(events).get("state", {}).get("partitions", [])]


@pytest.mark.long
async def test_console_updates_leader_isr_controller_and_topic_list_from_server_events() -> None:
    async with AsyncCluster(2) as cluster:
        feed = EventFeed(cluster, 1)
        feed.start_recording_events()
        listener = feed.add_listener(offsets=True, states=True)
        await cluster.create_topic("orders")
        await cluster.reassign("orders", 0, [1, 2])
        await cluster.produce("orders", [b"x"] * 4)
        await cluster.stop(2)
        epoch = cluster.describe("orders", 0).leader_epoch
        events = []
        while ("orders", 4) not in map(watermark_in, events) or isrs_in(events) != [[1]]:
            events += [(each.kind, each.data) for each in await listener.wait_for_events(PATIENCE_S)]
        await cluster.delete_topic("orders")
        gone = []
        while dict(gone).get("state", {}).get("topics") != []:
            gone += [(each.kind, each.data) for each in await listener.wait_for_events(PATIENCE_S)]
        await feed.close()
    shown = """(({ leader, leaderEpoch, replicas, isr, highWatermark, underReplicated }) =>
        [leader, leaderEpoch, replicas, isr, highWatermark, underReplicated])(
            model.partition("orders", 0))"""
    assert after(events, shown) == [1, epoch, [1, 2], [1], 4, True]
    assert after(events, "model.controller") == 1
    assert after([*events, *gone], "model.topicNames()") == []


def test_partitions_of_internal_topics_are_counted_separately() -> None:
    """The page hides them, so it names their part of each count."""
    own = HELLO[1]["partitions"][0]
    hidden = {**own, "topic": "__consumer_offsets", "isr": [1]}
    topics = [*HELLO[1]["topics"], {"name": "__consumer_offsets", "topic_id": "c", "internal": True}]
    events = [state(topics=topics, partitions=[own, hidden])]
    counts = "[false, true].map((onlyInternal) => model.summary({ onlyInternal }))"
    found = [(each["partitions"], each["underReplicated"]) for each in after(events, counts)]
    assert found == [(2, 1), (1, 1)]

"""The routes that show each replica's log: of running brokers, of disks, and before an unclean election."""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.http.fields import validate_value
from minikafka.http.replica_structs import ReplicaRecordBody, ReplicasBody
from tests.support.http_api import Api, api_of

PATH = "/v1/topics/orders/partitions/0/replicas"
PATIENCE_S = 60


@asynccontextmanager
async def orders(brokers: int, config: dict[str, Any] | None = None, **options: Any) -> AsyncIterator[Api]:
    """Serve a cluster with one partition, whose controller no fault touches."""
    async with AsyncCluster(brokers, controllers=1, **options) as cluster, api_of(cluster) as api:
        await cluster.create_topic("orders", config=config or {})
        yield api


async def shown(api: Api, query: str = "") -> dict[str, Any]:
    """Return the response, with its replicas by broker id."""
    answer = await api.get(PATH + query)
    validate_value(answer.value, ReplicasBody, "the response")
    return {**answer.value, "replicas": {replica["broker"]: replica for replica in answer.value["replicas"]}}


async def record(api: Api, broker: int, offset: int) -> dict[str, Any]:
    answer = await api.get(f"{PATH}/{broker}/record?offset={offset}")
    validate_value(answer.value, ReplicaRecordBody, "the response")
    return answer.value


def span(start: int, end: int) -> dict[str, int]:
    return {"start_offset": start, "end_offset": end}


async def take_offline(cluster: AsyncCluster, leader: int, successor: int) -> None:
    """Kill the only replica in sync, and start one that is not."""
    await cluster.crash(leader)
    await cluster.wait_until(lambda: cluster.leader("orders", 0) is None, PATIENCE_S)
    await cluster.restart(successor)


@pytest.mark.wide
@pytest.mark.parametrize("fault", ["stop", "kill", "power", "replace_disk"])
@pytest.mark.parametrize("has_files", [False, pytest.param(True, marks=pytest.mark.long)])
async def test_broker_that_is_down_shows_the_log_that_it_opens_at_its_restart(
    fault: str, has_files: bool, tmp_path: Path
) -> None:
    """A full segment is flushed, so a power loss keeps a part of the log."""
    options = {"data": tmp_path} if has_files else {}
    async with orders(1, {"internal.segment.bytes": 100_000}, **options) as api:
        cluster = api.cluster
        for number in range(12):
            if number == 5:
                await cluster.stop(1)
                await cluster.restart(1)
            await cluster.produce("orders", b"%d" % number * (20_000 // len(str(number))))
        await (cluster.stop(1) if fault == "stop" else cluster.crash(1, "power" if fault == "power" else "kill"))
        if fault == "replace_disk":
            await shown(api)  # the former disk must not stay in a cache
            cluster.replace_disk(1)
        on_disk = (await shown(api))["replicas"][1]["log"]
        end = on_disk["log_end_offset"]
        assert (on_disk["source"], end) == ("disk", {"power": 8, "replace_disk": 0}.get(fault, 12))
        values = [(await record(api, 1, offset))["value"].encode() for offset in range(end)]
        await cluster.restart(1)
        await cluster.wait_for_leader("orders", timeout=PATIENCE_S)
        opened = (await shown(api))["replicas"][1]["log"]
        assert opened["source"] == "broker"
        for key in ("log_start_offset", "log_end_offset", "epochs", "entries"):
            assert on_disk[key] == opened[key]
        assert values == [each.value for each in cluster.records("orders")]


async def test_replica_logs_are_shown_while_all_brokers_are_down() -> None:
    async with AsyncCluster(1, topics=["orders"]) as cluster, api_of(cluster) as api:
        await cluster.produce("orders", b"tea")
        await cluster.stop(1)
        state = await shown(api)
        log = state["replicas"][1]["log"]
        assert (log["log_end_offset"], log["high_watermark"], state["last_stable_offset"]) == (1, 1, None)


async def test_forecast_of_an_unclean_election_equals_the_loss_in_its_event_and_its_log_message(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The killed leader has stored no high watermark, so it cannot know by itself what was committed."""
    caplog.set_level("DEBUG", "minikafka.core.log.partition_log")
    async with orders(2) as api:
        cluster = api.cluster
        leader, follower = cluster.describe("orders", 0).replicas
        await cluster.wait_in_sync("orders", timeout=PATIENCE_S)
        await cluster.produce("orders", b"kept")
        await cluster.stop(follower)
        for _ in range(3):
            await cluster.produce("orders", b"lost")
        assert (await shown(api))["unclean_election"] is None
        await take_offline(cluster, leader, follower)
        before = await shown(api)
        assert before["unclean_election"] == {"leader": follower, "lost": [span(1, 4)]}
        assert before["replicas"][leader]["log"]["diverging_offset"] == 1
        await cluster.elect_leader("orders", 0, unclean=True)
        await cluster.restart(leader)
        await cluster.wait_in_sync("orders", timeout=PATIENCE_S)
        loss = (await shown(api))["replicas"][leader]["truncation"]
    assert (loss["start_offset"], loss["end_offset"], loss["committed_count"]) == (1, 4, 3)
    assert re.findall(r"removed the (.*) of orders-0", caplog.text) == ["committed offsets 1 to 3"]


@pytest.mark.long
@pytest.mark.parametrize("written", [0, 1])
async def test_forecast_of_a_second_election_leaves_out_what_the_first_has_lost(written: int) -> None:
    async with orders(3) as api:
        cluster = api.cluster
        first, second, third = cluster.describe("orders", 0).replicas
        await cluster.produce("orders", b"kept")
        await cluster.stop(second)
        await cluster.stop(third)
        await cluster.produce("orders", [b"lost at first"] * 3)
        await take_offline(cluster, first, second)
        assert (await shown(api))["unclean_election"] == {"leader": second, "lost": [span(1, 4)]}
        await cluster.elect_leader("orders", 0, unclean=True)
        for _ in range(written):
            await cluster.produce("orders", b"lost next")
        await take_offline(cluster, second, third)
        assert (await shown(api))["unclean_election"] == {"leader": third, "lost": [span(1, 2)] * written}


async def test_forecast_includes_the_committed_records_of_a_replaced_disk() -> None:
    async with orders(2) as api:
        leader, follower = api.cluster.describe("orders", 0).replicas
        await api.cluster.stop(follower)
        await api.cluster.produce("orders", b"lost")
        await take_offline(api.cluster, leader, follower)
        api.cluster.replace_disk(leader)
        assert (await shown(api))["unclean_election"] == {"leader": follower, "lost": [span(0, 1)]}


@pytest.mark.long
async def test_truncation_in_several_rounds_is_shown_as_one_loss() -> None:
    """As in KIP-279, two replicas take turns to lead, and each writes a record that the other lacks."""
    async with orders(2) as api:
        cluster = api.cluster
        running, down = cluster.describe("orders", 0).replicas
        await cluster.stop(down)
        await cluster.produce("orders", b"0")
        for value in (b"1", b"2", b"3"):
            await take_offline(cluster, running, down)
            await cluster.elect_leader("orders", 0, unclean=True)
            await cluster.produce("orders", value)
            running, down = down, running
        assert (await shown(api))["replicas"][down]["log"]["diverging_offset"] == 0
        assert [(await record(api, broker, 1))["value"] for broker in (down, running)] == ["2", "3"]
        await cluster.restart(down)
        await cluster.wait_in_sync("orders", timeout=PATIENCE_S)
        assert len(cluster.events.filter(kind="truncation", topic="orders")) == 2
        after = (await shown(api))["replicas"][down]
        assert after["truncation"]["text"] == f"broker {down} discarded offsets 0 to 1, which had been committed"
        assert after["log"]["diverging_offset"] is None
        await cluster.delete_topic("orders")
        await cluster.create_topic("orders")
        assert (await shown(api))["replicas"][down]["truncation"] is None


async def test_entries_list_the_end_of_the_log_or_the_requested_offsets() -> None:
    async with orders(1) as api:
        await api.cluster.client().produce("orders", 0, [b"%d" % number for number in range(1_000)])
        for query, offsets in (
            ("?limit=3", [997, 998, 999]),
            ("?limit=2&offset=500", [500, 501]),
            ("?offset=1000", []),
        ):
            entries = (await shown(api, query))["replicas"][1]["log"]["entries"]
            assert [entry["offset"] for entry in entries] == offsets
        assert (await record(api, 1, 600))["value"] == "600"
        for path in (f"{PATH}/1/record?offset=1000", f"{PATH}/7/record?offset=0"):
            assert (await api.get(path)).error == (404, "RESOURCE_NOT_FOUND")
        assert (await api.get(PATH.replace("/0/", "/1/"))).error == (404, "UNKNOWN_TOPIC_OR_PARTITION")


async def test_entries_leave_out_the_offsets_that_compaction_has_removed() -> None:
    async with orders(1, {"cleanup.policy": "compact"}) as api:
        await api.cluster.produce("orders", [("a", "1"), ("b", "1"), ("a", "2")])
        await api.cluster.compact("orders")
        for _ in ("running", "down"):
            entries = (await shown(api))["replicas"][1]["log"]["entries"]
            assert [entry["offset"] for entry in entries] == [1, 2]
            if api.cluster.describe("orders", 0).replica_states:
                await api.cluster.stop(1)


async def test_offsets_of_groups_are_shown_or_declared_unknown() -> None:
    async with orders(1) as api:
        await api.cluster.produce("orders", b"tea")
        await api.post("/v1/groups/reset-offsets", {"group": "billing", "topic": "orders", "to": "latest"})
        state = await shown(api)
        assert (state["groups"], state["has_all_groups"]) == ([{"group_id": "billing", "committed_offset": 1}], True)
        await api.cluster.stop(1)
        state = await shown(api)
        assert (state["groups"], state["has_all_groups"]) == ([], False)

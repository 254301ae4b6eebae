"""Offsets of groups, their lag over time, configs, ACLs and buttons in the HTTP API."""

import asyncio
from typing import Any

import pytest

from minikafka import Record
from minikafka.faults import BrokerFault, cluster_faults
from minikafka.http import lag_history
from minikafka.http.coordinator_queries import GroupBody
from tests.support.http_api import Api, serving

RESET = "/v1/groups/reset-offsets"
GROUP = '../<script>"a"\x1b[2J'


async def reset(api: Api, to: str, value: int | None = None, **more: Any) -> Any:
    """Return the response to a reset of the group."""
    body = {"group": GROUP, "topic": "orders", "to": to, "value": value, **more}
    return await api.post(RESET, body)


async def write(api: Api) -> None:
    """Write ten records to partition 0, ten milliseconds apart; partition 1 stays empty."""
    await api.cluster.create_topic("orders", partitions=2, config={"retention.ms": -1})
    records = [Record("", 0, 0, 10 * each, None, b"a", ()) for each in range(10)]
    await api.cluster.produce("orders", records, partition=0)


async def test_group_offset_reset_supports_each_strategy_and_clamps_to_the_log_range() -> None:
    """A shift out of the log stops at its start or its end, as does a time after the end."""
    async with serving() as api:
        await write(api)
        assert "no offset" in (await reset(api, "shift", 1)).value["error"]["message"]
        steps = [
            ("latest", None, 10), ("shift", -3, 7), ("shift", -30, 0), ("offset", 4, 4),
            ("shift", 99, 10), ("timestamp", 21, 3), ("timestamp", 999, 10), ("earliest", None, 0),
        ]  # fmt: skip
        previous = None
        for to, value, offset in steps:
            moved = (await reset(api, to, value)).value["offsets"][0]
            assert moved == {"partition": 0, "previous_offset": previous, "offset": offset}
            assert api.cluster.group(GROUP).committed == {("orders", 0): offset, ("orders", 1): 0}
            previous = offset
        planned = await reset(api, "latest", partition=0, dry_run=True)
        assert [each["offset"] for each in planned.value["offsets"]] == [10]
        assert api.cluster.group(GROUP).committed["orders", 0] == 0
        for to, value in (("offset", None), ("latest", 1), ("timestamp", -1), ("offset", 99)):
            assert (await reset(api, to, value)).status == 400
        assert (await reset(api, "latest", partition=2)).status == 404


async def test_reset_to_listed_offsets_commits_exactly_those_or_nothing() -> None:
    async with serving() as api:
        await write(api)
        first, second = {"partition": 0, "offset": 7}, {"partition": 1, "offset": 0}
        beyond = await reset(api, "offsets", offsets=[first, {"partition": 1, "offset": 1}])
        assert beyond.error == (400, "OFFSET_OUT_OF_RANGE")
        assert (await reset(api, "offsets", offsets=[first, {"partition": 2, "offset": 0}])).status == 404
        wrong: list[dict[str, Any]] = [
            {}, {"offsets": []}, {"offsets": [first, first]}, {"offsets": [first], "partition": 0},
            {"offsets": [first], "value": 1},
        ]  # fmt: skip
        for more in wrong:
            assert (await reset(api, "offsets", **more)).status == 400
        assert (await reset(api, "latest", offsets=[first])).status == 400
        assert api.cluster.group(GROUP).committed == {}
        assert (await reset(api, "offsets", offsets=[first])).status == 200
        assert api.cluster.group(GROUP).committed == {("orders", 0): 7}
        assert (await reset(api, "offsets", offsets=[second, {"partition": 0, "offset": 10}])).status == 200
        assert api.cluster.group(GROUP).committed == {("orders", 0): 10, ("orders", 1): 0}


@pytest.mark.client
async def test_offset_reset_works_for_an_empty_group_and_is_409_for_an_active_one() -> None:
    """Kafka allows a reset only for a group without members."""
    from aiokafka import AIOKafkaConsumer

    async with serving() as api:
        await write(api)
        await reset(api, "offset", 6)
        servers = api.cluster.bootstrap_servers
        async with AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id=GROUP) as consumer:
            assert (await consumer.getone()).offset == 6
            assert (await reset(api, "earliest")).error == (409, "NON_EMPTY_GROUP")
        assert (await reset(api, "earliest")).status == 200


@pytest.mark.long
async def test_consumer_lag_history_is_collected_without_an_event_stream_subscriber() -> None:
    async with serving() as api:
        await write(api)
        lags: list[int] = []
        for offset in (0, 7):
            await reset(api, "offset", offset)
            while lags[-1:] != [10 - offset]:
                await asyncio.sleep(0.2)
                groups = (await api.get("/v1/groups/lag")).value["groups"]
                lags = [lag for each in groups for _, lag in each["samples"]]
        assert list(dict.fromkeys(lags)) == [10, 3]


def test_lag_history_drops_old_samples_and_skips_unknown_lag() -> None:
    def group(name, lag):
        return GroupBody(name, "classic", "consumer", "Empty", 1, [], [], lag)

    history = lag_history.LagHistory()
    history.add_samples(0, [group("old", 1)])
    late = lag_history.KEPT_MS + 1
    history.add_samples(late, [group("new", 3), group("unknown", None)])
    assert history.samples_by_group() == [{"group_id": "new", "samples": [(late, 3)]}]


@pytest.mark.parametrize(
    ("owner", "name", "source"),
    [
        ("topics/orders", "max.message.bytes", "DYNAMIC_TOPIC_CONFIG"),
        ("brokers/2", "message.max.bytes", "DYNAMIC_BROKER_CONFIG"),
    ],
)
async def test_config_can_be_set_and_reset_to_its_default_over_http(owner: str, name: str, source: str) -> None:
    """The response has the change; a wrong value gets Kafka's error."""

    def shown(answer: Any) -> tuple[str, str]:
        (found,) = (each for each in answer.value["configs"] if each["name"] == name)
        return found["value"], found["source"]

    path = f"/v1/{owner}/configs"
    async with serving(3) as api:
        await api.cluster.create_topic("orders")
        assert shown(await api.get(path)) == ("1048588", "DEFAULT_CONFIG")
        assert shown(await api.post(path, {"config": {name: 999}})) == ("999", source)
        assert (await api.post(path, {"config": {name: "many"}})).status == 400
        assert shown(await api.post(path, {"config": {name: None}}))[0] == "1048588"
        assert (await api.get(f"/v1/{owner}9/configs")).status == 404


@pytest.mark.filterwarnings("ignore:these settings protect nothing")
async def test_broker_configs_route_hides_password_values() -> None:
    """The broker hides sensitive configs."""
    async with serving(1, {"ssl.key.password": "s3cret"}) as api:
        answer = await api.get("/v1/brokers/1/configs")
        assert b"ssl.key.password" in answer.body
        assert b"s3cret" not in answer.body


async def test_acls_are_listed() -> None:
    """The routes for data need no ACL."""
    async with serving() as api:
        await write(api)
        assert (await api.get("/v1/acls")).value == {"authorizer": False, "acls": []}
        await api.cluster.deny("app", "read", topic="orders-*")
        (acl,) = (await api.get("/v1/acls")).value["acls"]
        assert list(acl.values()) == ["User:app", "DENY", "READ", "TOPIC", "orders-", "PREFIXED", "*"]
        assert len((await api.post("/v1/topics/orders/search", {})).value["records"]) == 10
        assert (await reset(api, "latest")).status == 200


@pytest.mark.long
async def test_each_broker_fault_route_succeeds_in_every_broker_state_listed_for_it() -> None:
    """The buttons have the names of `minikafka.faults`."""
    async with serving(4) as api:
        faults = (await api.get("/v1/broker-faults")).value["faults"]
        names = {kind.name for kind in cluster_faults() if issubclass(kind, BrokerFault)}
        names.remove("rotate_certificate")  # it needs TLS
        assert {each["route"].partition("?")[0].replace("-", "_") for each in faults} == names
        for fault in faults:
            for state in fault["states"]:
                for step in ("resume", "restart", {"paused": "pause", "down": "crash"}.get(state)):
                    await api.post(f"/v1/brokers/4/{step}")
                assert (await api.get("/v1/brokers/4")).value["state"] == state
                assert (await api.post(f"/v1/brokers/4/{fault['route']}")).status == 200
                await api.post("/v1/network/heal")

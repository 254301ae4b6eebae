"""Faults for single requests, and the requests, over HTTP."""

import asyncio

import pytest

from minikafka import ErrorCode, KafkaError
from minikafka.broker.requests.request_journal import ENTRIES_MAX
from minikafka.http.fields import validate_value
from minikafka.http.routes.route_table import ROUTES
from tests.support.http_api import Answer, serving


def fits(answer: Answer, route_name: str) -> None:
    """Check an answer against its description."""
    (route,) = [each for each in ROUTES if each.name == route_name]
    assert answer.status == route.status, answer.value
    validate_value(answer.value, route.answer, "the answer")


async def test_held_request_waits_until_its_broker_ends() -> None:
    async with serving(1) as api:
        await api.cluster.create_topic("orders")
        await api.post("/v1/faults", {"api": "Produce", "hold": True})
        writing = asyncio.ensure_future(api.cluster.client(client_id="shop").produce("orders", 0, [b"a"]))
        await api.cluster.wait_until(lambda: next(iter(api.cluster.faults)).fired)
        answer = await api.get("/v1/requests?api=produce&topic=orders")
        fits(answer, "requests")
        assert [(each["client_id"], each["answered"]) for each in answer.value["waiting"]] == [("shop", False)]
        assert (await api.get("/v1/requests?client_id=other")).value["waiting"] == []
        await api.cluster.crash(1)
        await asyncio.gather(writing, return_exceptions=True)
        assert (await api.get("/v1/requests")).value["waiting"] == []


async def test_fault_rule_added_over_http_fires_and_is_listed() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders")
        rule = {"api": "produce", "error": "NOT_LEADER_OR_FOLLOWER", "nth": 1, "times": 2}
        added = await api.post("/v1/faults", rule)
        fits(added, "add_fault")
        assert (added.value["id"], added.value["api"], added.value["fired"]) == (1, "Produce", 0)
        client = api.cluster.client(client_id="app")
        with pytest.raises(KafkaError) as raised:
            await client.produce("orders", 0, [b"a"])
        assert raised.value.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        listed = await api.get("/v1/faults")
        fits(listed, "faults")
        assert [each["fired"] for each in listed.value["faults"]] == [1]
        assert (await api.ask("DELETE", "/v1/faults/1")).value == {}
        await client.produce("orders", 0, [b"a"])
        found = await api.get("/v1/requests?api=Produce&client_id=app&topic=orders&broker=1")
        fits(found, "requests")
        assert (await api.get("/v1/requests?broker=9")).status == 404
        errors = [each["errors"] for each in found.value["requests"]]
        assert errors == [["NOT_LEADER_OR_FOLLOWER"], []]
        assert [each["partitions"] for each in found.value["requests"]] == [
            [{"topic": "orders", "partition": 0, "start_offset": None, "end_offset": None}],
            [{"topic": "orders", "partition": 0, "start_offset": 0, "end_offset": 1}],
        ]
        times = [each["time_ms"] for each in found.value["requests"]]
        assert times == [each.time_ms for each in api.cluster.requests.filter(api="Produce")]


@pytest.mark.long
async def test_filter_for_a_dropped_request_is_a_conflict_instead_of_an_empty_list() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders")
        for client_id, count in (("early", 1), ("late", ENTRIES_MAX)):
            client = api.cluster.client(client_id=client_id)
            for _ in range(count):
                await client.produce("orders", 0, [b"a"])
        answer = await api.get("/v1/requests?api=Produce&client_id=early")
        assert answer.error == (409, "OFFSET_OUT_OF_RANGE")
        assert "has dropped one that does: Produce from 'early'" in answer.value["error"]["message"]
        assert (await api.get("/v1/requests?client_id=other")).value == {"requests": [], "waiting": []}


async def test_invalid_fault_rules_are_refused() -> None:
    async with serving() as api:
        answer = await api.post("/v1/faults", {"api": "Prodce", "drop": True})
        assert answer.error == (400, "INVALID_REQUEST")
        assert "did you mean Produce" in answer.value["error"]["message"]
        assert (await api.post("/v1/faults", {"drop": True, "broker": 9})).status == 404
        assert (await api.ask("DELETE", "/v1/faults/7")).error == (404, "RESOURCE_NOT_FOUND")
        assert (await api.get("/v1/requests?api=Prodce")).status == 400
        assert (await api.post("/v1/faults", {"drop": True, "delay_ms": 5})).status == 400
        assert (await api.ask("DELETE", "/v1/faults")).value == {}


@pytest.mark.parametrize("actions", [{}, {"delay_ms": 5, "throttle_ms": 5}])
async def test_error_about_the_action_of_a_rule_names_the_fields_of_the_route(actions) -> None:
    async with serving() as api:
        message = (await api.post("/v1/faults", actions)).value["error"]["message"]
        given = " and ".join(actions) or "none"
        assert message == f"a rule needs one of error, drop, delay_ms, hold, throttle_ms, not {given}"


async def test_spent_fault_and_its_request_are_listed_after_other_requests() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders")
        await api.post("/v1/faults", {"api": "Produce", "delay_ms": 1, "times": 1})
        client = api.cluster.client(client_id="app")
        for count in (1, ENTRIES_MAX):
            for _ in range(count):
                await client.produce("orders", 0, [b"a"])
            found = await api.get("/v1/requests?faulted=true")
            fits(found, "requests")
            assert [(each["api"], each["acks"]) for each in found.value["requests"]] == [("Produce", -1)]
        faulted, following = api.cluster.requests[:2]
        assert faulted.partitions[0].start_offset == 0
        assert following.partitions[0].start_offset > 1  # the writes between them have been dropped
        listed = await api.get("/v1/faults")
        fits(listed, "faults")
        assert (listed.value["faults"], [each["fired"] for each in listed.value["spent"]]) == ([], [1])
        assert (await api.ask("DELETE", "/v1/faults/1")).value == {}
        assert (await api.get("/v1/faults")).value == {"faults": [], "spent": []}
        api.cluster.requests.clear()
        assert api.cluster.requests.filter(faulted=True) == []

"""The route that lists a topic's duplicates."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from minikafka import AsyncCluster, KafkaError
from minikafka.http.duplicate_causes import DuplicatesBody
from minikafka.http.fields import validate_value
from tests.support.http_api import Api, api_of


@pytest.fixture
async def api() -> AsyncIterator[Api]:
    async with AsyncCluster(1, controllers=1) as cluster, api_of(cluster) as api:
        await cluster.create_topic("orders", partitions=2)
        yield api


async def listed(api: Api, query: str = "") -> Any:
    answer = await api.get(f"/v1/duplicates?topic=orders{query}")
    validate_value(answer.value, DuplicatesBody, "the response")
    return answer.value


def places(body: Any) -> list[tuple[int, ...]]:
    return [
        tuple(each[record][name] for record in ("record", "first") for name in ("partition", "offset"))
        for each in body["duplicates"]
    ]


async def test_pages_have_the_result_of_duplicate_records(api: Api) -> None:
    for number in range(6):
        values = [f"order {each * 7 % 1_900}" for each in range(number * 600, number * 600 + 900)]
        await api.cluster.produce("orders", values, partition=1 - number % 2)
    pages = [await listed(api)]
    while (skip := pages[-1]["next_skip"]) is not None:
        pages.append(await listed(api, f"&skip={skip}"))
    expected = [
        (each.record.partition, each.record.offset, each.first.partition, each.first.offset)
        for each in api.cluster.duplicate_records("orders")
    ]
    assert [*places(page) for page in pages] == expected
    assert [(page["compared"], page["count"]) for page in pages] == [(5_400, 3_500)] * 4


async def test_cause_with_a_cure_comes_before_a_more_frequent_one(api: Api) -> None:
    await api.cluster.produce("orders", ["tea"] * 20, partition=0)
    api.cluster.lose_response("Produce")
    client = api.cluster.client(client_id="shop")
    with pytest.raises((KafkaError, ConnectionError)):
        await client.produce("orders", 1, [b"cake"])
    await client.produce("orders", 1, [b"cake"])
    body = await listed(api, "&limit=0")
    causes = [(each["reason"], each["count"], len(each["examples"])) for each in body["causes"]]
    assert causes == [("unacknowledged", 1, 1), ("sent-again", 19, 5)]
    assert "idempoten" in body["causes"][0]["cause"]
    assert (body["causes"][0]["examples"][0]["client_id"], body["duplicates"]) == ("shop", [])


async def test_records_without_a_key_are_no_duplicates_by_key(api: Api) -> None:
    for key, value in [(None, "tea"), (None, "tea"), ("", "pie"), ("", "jam"), ("ann", "cake"), ("ann", None)]:
        await api.cluster.produce("orders", [value], key=key, partition=0)
    by_key = await listed(api, "&by=key")
    assert (places(by_key), by_key["compared"], by_key["keyless"]) == ([(0, 3, 0, 2), (0, 5, 0, 4)], 4, 2)
    assert places(await listed(api)) == [(0, 1, 0, 0)]


async def test_unknown_answer_is_an_error(api: Api) -> None:
    assert (await api.get("/v1/duplicates?topic=order")).error == (404, "UNKNOWN_TOPIC_OR_PARTITION")
    assert (await api.get("/v1/duplicates?topic=orders&by=value")).error == (400, "INVALID_REQUEST")
    await api.cluster.crash(1)
    assert (await api.get("/v1/duplicates?topic=orders")).status == 503


async def test_brokers_get_turns_while_a_large_topic_is_compared(api: Api) -> None:
    """A record that is written during the request is acknowledged before the response, and is not part of it."""
    for _ in range(50):
        await api.cluster.produce("orders", ["tea"] * 1_000, partition=0)
    request = asyncio.create_task(listed(api, "&limit=0"))
    writes = 0
    while not request.done():
        await api.cluster.produce("orders", "tea", partition=1)
        writes += 1
        await asyncio.sleep(0)  # a write to a single replica never waits
    body = request.result()
    assert body["count"] == body["compared"] - 1
    assert 50_000 + writes - body["compared"] > 5

"""The search of the HTTP API: order, start, slices, and what it leaves out."""

import asyncio
import json
import time
from random import Random
from typing import Any

import pytest

from minikafka import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.http import partition_reader
from minikafka.http.fields import validate_value
from minikafka.http.routes import record_search
from minikafka.http.structs import FoundBody
from tests.support.http_api import Api, serving

PATH = "/v1/topics/orders/search"


async def searched(api: Api, **body: Any) -> list[dict[str, Any]]:
    """Return the records of all slices of a search."""
    found = []
    while True:
        answer = await api.post(PATH, body)
        validate_value(answer.value, FoundBody, "the response")
        found += answer.value["records"]
        if not answer.value["remaining"]:
            return found
        for name in ("partition", "offset", "timestamp_ms"):
            body.pop(name, None)
        body["ranges"] = answer.value["remaining"]


async def write(api: Api, draws: Random, count: int) -> list[tuple[int, int, int, str]]:
    """Write batches of many sizes; return time, partition, offset and value, oldest first."""
    await api.cluster.create_topic("orders", partitions=4)
    written: list[tuple[int, int, int, str]] = []
    while len(written) < count:
        number, first = draws.randrange(3), len(written)
        times = range(first, first + draws.choice((1, 1, 1, 7, 300)))
        values = [f"{draws.choice('abc')}-{each}" + "." * draws.choice((0, 90)) for each in times]
        records = [Record("", 0, 0, t, None, v.encode(), ()) for t, v in zip(times, values, strict=True)]
        base = (await api.cluster.client().produce("orders", number, records)).base_offset
        written += [(t, number, base + t - first, v) for t, v in zip(times, values, strict=True)]
    return written


@pytest.mark.long
async def test_paginated_search_returns_each_matching_record_once_and_in_order(monkeypatch: pytest.MonkeyPatch) -> None:
    """Small limits put the ends of pages, slices and fetches inside of batches."""
    monkeypatch.setattr(record_search, "SLICE_RECORDS", 200)
    monkeypatch.setattr(record_search, "_DECODED_RECORDS", 70)
    monkeypatch.setattr(partition_reader, "_FETCH_BYTES", 500)
    monkeypatch.setattr(partition_reader, "_KEPT_BYTES_MAX", 1_000)
    draws = Random(1)
    async with serving() as api:
        written = await write(api, draws, 1_500)
        for _ in range(40):
            order, text = draws.choice(("newest", "oldest")), draws.choice(("", "B-", "c-11"))
            number, edge = draws.choice((None, None, 1, 3)), draws.randrange(1_000)
            start, column = draws.choice((("timestamp_ms", 0), ("offset", 2), ("", 0)))
            sign = 0 if not start else -1 if order == "newest" else 1
            expected = [
                each
                for each in (written[::-1] if order == "newest" else written)
                if text.lower() in each[3] and number in (None, each[1])
                if sign * int(each[column]) >= sign * edge
            ]
            body = {"order": order, "text": text, "partition": number, start: edge}
            body.pop("", None)
            found = await searched(api, limit=draws.choice((97, 1_000)), **body)
            names = ("timestamp_ms", "partition", "offset", "value")
            assert [tuple(each[name] for name in names) for each in found] == expected, body


@pytest.mark.parametrize(
    ("text", "offsets"),
    [
        ("KEY-1", [0]),
        ("müller", [1, 2]),
        ("trace=a1", [3]),
        ('say "hi"', [4]),
        ('"cents": 7', [5]),
        ("binary", [6]),
        ("/wBiaW5h", [6]),
        ("base64 /wB", [6]),
        ("NULL", [0]),
        ("nul", []),
        (".*", []),
        ("base64 AAAAAAAAACo=", [7]),
        ("\\u0000*", [7]),
    ],
)
async def test_search_matches_record_text_as_the_console_displays_it(text: str, offsets: list[int]) -> None:
    """Letter case, the escapes of JSON and bytes around a text do not hide it."""
    async with serving() as api:
        await api.cluster.create_topic("orders")
        values = [
            ("key-1", None),
            "MÜLLER",
            json.dumps({"name": "Müller"}),
            Record("", 0, 0, -1, None, b"", (("trace", b"a1"), ("empty", None))),
            {"text": 'say "hi"'},
            {"cents": 7},
            b"\xff\0binary\xfe",
            (42).to_bytes(8),
        ]
        await api.cluster.produce("orders", values)
        found = await searched(api, text=text, order="oldest")
        assert [each["offset"] for each in found] == offsets


@pytest.mark.long
async def test_search_that_exceeds_its_time_slice_can_be_continued(monkeypatch: pytest.MonkeyPatch) -> None:
    size, stalls = record_search._record_size, [record_search.SLICE_SECONDS]

    def size_after_stall(record: Any) -> int:
        if stalls:
            time.sleep(stalls.pop())
        return size(record)

    monkeypatch.setattr(record_search, "_record_size", size_after_stall)
    async with serving() as api:
        await api.cluster.create_topic("orders")
        await api.cluster.produce("orders", ["wanted", *["a"] * 2_500])
        first = (await api.post(PATH, {"text": "wanted"})).value
        assert (first["searched"], first["records"]) == (1_000, [])
        rest = await searched(api, text="wanted", ranges=first["remaining"])
        assert [record["offset"] for record in rest] == [0]


async def test_search_skips_compaction_gaps() -> None:
    async with serving() as api:
        await api.cluster.create_topic("orders", config={"cleanup.policy": "compact"})
        await api.cluster.produce("orders", [("a", "first")])
        await api.cluster.produce("orders", [("b", str(each)) for each in range(2_000)])
        await api.cluster.produce("orders", [("b", "last")])
        await api.cluster.compact("orders")
        assert [each["value"] for each in await searched(api, limit=1)] == ["last", "first"]


@pytest.mark.client
async def test_read_committed_search_omits_aborted_and_open_transactions() -> None:
    from aiokafka import AIOKafkaProducer

    async with serving() as api:
        await api.cluster.create_topic("orders")
        servers = api.cluster.bootstrap_servers
        async with AIOKafkaProducer(bootstrap_servers=servers, transactional_id="t") as producer:
            for value in ("kept", "aborted", "kept too", "open"):
                await producer.begin_transaction()
                await producer.send_and_wait("orders", value.encode())
                if value != "open":
                    is_kept = value != "aborted"
                    await (producer.commit_transaction if is_kept else producer.abort_transaction)()
            for order, step in (("oldest", 1), ("newest", -1)):
                found = await searched(api, order=order, limit=1, allow_open_transactions=True)
                assert [each["value"] for each in found] == ["kept", "kept too"][::step]
                body, aborted = {"order": order, "limit": 1, "allow_open_transactions": True}, 0
                while body.get("ranges") != []:
                    page = (await api.post(PATH, body)).value
                    body["ranges"], aborted = page["remaining"], aborted + page["aborted"]
                assert (aborted, page["unstable"]) == (1, [{"partition": 0, "start_offset": 6, "end_offset": 7}])
            found = await searched(api, isolation="read_uncommitted")
            assert [each["transaction"] for each in found] == ["open", "committed", "aborted", "committed"]
            assert [each["value"] for each in await searched(api, offset=2)] == ["kept"]
            blocked = await api.post(PATH, {})
            assert blocked.status == 409
            assert "(transactional.id 't') at offset 6 of orders-0" in blocked.value["error"]["message"]

            found, _ = await asyncio.gather(searched(api), producer.commit_transaction())
            assert [each["value"] for each in found] == ["open", "kept too", "kept"]


async def test_search_lists_an_unavailable_partition_and_reads_the_others() -> None:
    """A search uses up no fault either."""
    async with serving(3) as api:
        await api.cluster.create_topic("orders", partitions=3, replication_factor=1)
        for number in range(3):
            await api.cluster.produce("orders", "a", partition=number)
        api.cluster.pause(api.cluster.leader("orders", 1))
        fault = api.cluster.fail_next("Fetch", "NOT_LEADER_OR_FOLLOWER")
        found = (await api.post(PATH, {})).value
        assert sorted(each["partition"] for each in found["records"]) == [0, 2]
        assert [each["partition"] for each in found["unavailable"]] == [1]
        assert fault.fired == 0
        assert (await api.post(PATH, {"partition": 1})).error == (503, "LEADER_NOT_AVAILABLE")


@pytest.mark.parametrize(
    ("start", "offsets"),
    [
        ({}, [2, 1, 0]),
        ({"offset": 1}, [1, 0]),
        ({"timestamp_ms": 1_500}, [1, 0]),
        ({"order": "oldest", "offset": 1}, [1, 2]),
        ({"order": "oldest", "timestamp_ms": 1_500}, [2]),
    ],
)
async def test_unavailable_partition_remains_until_it_is_searched(start: dict[str, Any], offsets: list[int]) -> None:
    """It keeps the start of the search, and a request that can read nothing fails."""
    async with serving(3) as api:
        await api.cluster.create_topic("orders", partitions=2, replication_factor=1, config={"retention.ms": -1})
        for number in range(2):
            records = [Record("", 0, 0, 1_000 * n, None, b"a", ()) for n in range(3)]
            await api.cluster.produce("orders", records, partition=number)
        api.cluster.pause(leader := api.cluster.leader("orders", 1))
        first = (await api.post(PATH, start)).value
        assert [(each["partition"], each["offset"]) for each in first["records"]] == [(0, n) for n in offsets]
        rest = {"order": start.get("order", "newest"), "ranges": first["remaining"]}
        stuck = await api.post(PATH, rest)
        assert (stuck.status, stuck.value["error"]["message"][:26]) == (503, "partition 1 is unavailable")
        api.cluster.resume(leader)
        assert [(each["partition"], each["offset"]) for each in await searched(api, **rest)] == [
            (1, n) for n in offsets
        ]


async def test_partition_that_fails_during_a_request_keeps_its_unread_offsets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(partition_reader, "_FETCH_BYTES", 1)
    fetch, failing = partition_reader.PartitionReader._fetch, {2}

    async def fetch_or_fail(reader: Any, offset: int) -> Any:
        if offset in failing:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return await fetch(reader, offset)

    monkeypatch.setattr(partition_reader.PartitionReader, "_fetch", fetch_or_fail)
    async with serving() as api:
        await api.cluster.create_topic("orders")
        for value in "abcd":
            await api.cluster.produce("orders", value)
        first = (await api.post(PATH, {"order": "oldest"})).value
        assert [each["value"] for each in first["records"]] == ["a", "b"]
        rest = {"order": "oldest", "ranges": first["remaining"]}
        assert (await api.post(PATH, rest)).status == 503
        failing.clear()
        assert [each["value"] for each in await searched(api, **rest)] == ["c", "d"]


async def test_search_before_a_time_goes_by_the_timestamp_of_each_record() -> None:
    """Older records can follow a newer one, also on a later page."""
    async with serving() as api:
        await api.cluster.create_topic("orders", config={"retention.ms": -1})
        await api.cluster.produce("orders", [Record("", 0, 0, ms, None, b"a", ()) for ms in (9, 1, 8, 5, 2, 6)])
        assert [each["timestamp_ms"] for each in await searched(api, timestamp_ms=5, limit=1)] == [2, 5, 1]


async def test_invalid_search_request_is_refused() -> None:
    async with serving() as api:
        assert (await api.post(PATH, {})).status == 404
        await api.cluster.create_topic("orders")
        one = {"partition": 0, "start_offset": 0}
        for body in ({"offset": 1, "timestamp_ms": 1}, {"ranges": [], "offset": 1}, {"ranges": [one, one]}):
            assert (await api.post(PATH, body)).status == 400
        for body in ({"partition": 1}, {"ranges": [{**one, "partition": 1}]}):
            assert (await api.post(PATH, body)).status == 404


@pytest.mark.long
async def test_searching_a_large_batch_does_not_block_the_brokers(monkeypatch: pytest.MonkeyPatch) -> None:
    """No turn of the event loop parses or compares more than a few hundred records."""
    from minikafka.core.records import record_parser

    work, most = [0], 0

    def counting(function: Any, records_of: Any = lambda *_: 1) -> Any:
        def counted(*arguments: Any) -> Any:
            work[0] += records_of(*arguments)
            return function(*arguments)

        return counted

    async with serving() as api:
        await api.cluster.create_topic("orders")
        await api.cluster.produce("orders", ["b", *["a"] * 10_000])
        read_records = counting(record_parser._read_records, lambda _batch, _data, _position, count: count)
        monkeypatch.setattr(record_parser, "_read_records", read_records)
        monkeypatch.setattr(record_search, "_record_size", counting(record_search._record_size))
        search = asyncio.create_task(searched(api, text="b"))
        while not search.done():
            await asyncio.sleep(0)
            most, work[0] = max(most, work[0]), 0
        assert [record["offset"] for record in search.result()] == [0]
        assert 0 < most <= 500

"""Searches the records of all partitions of a topic, one slice for each request.

The server keeps no state: a response has the offsets that remain, and the next request continues
with them. The search merges the partitions by time, and keeps the order of offsets in each.
"""

from __future__ import annotations

import asyncio
import heapq
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from minikafka.broker.net.http.errors import UNAVAILABLE, HttpError
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.http.partition_reader import PartitionReader
from minikafka.http.partition_records import record_shape
from minikafka.http.routes import Call
from minikafka.http.structs import OffsetRangeBody, SearchBody
from minikafka.http.views import partitions_of

SLICE_RECORDS, SLICE_BYTES, SLICE_SECONDS = 20_000, 32 << 20, 3.0
"""A request ends soon after it reaches one of these."""
RESPONSE_BYTES = 4 << 20
"""A response ends with the record that reaches this size."""

_DECODED_RECORDS = 1_000
_DECODED_BYTES = 256 << 10
_STEP_RECORDS = 100
"""The brokers run after each step, which takes less than a millisecond."""


async def search_records(call: Call) -> dict[str, Any]:
    """Return the next records that have a text, and the offsets that remain."""
    search = _Search(call)
    await search.open()
    await search.run()
    if search.unavailable and not search.spans:
        raise HttpError(
            UNAVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE, next(iter(search.unavailable.values()))
        )
    return {
        "records": search.found,
        "searched": search.searched,
        "remaining": _ranges(search.remaining),
        "partitions": _ranges(search.spans),
        "unavailable": [
            {"partition": number, "message": message}
            for number, message in sorted(search.unavailable.items())
        ],
    }


def matcher(text: str) -> Callable[[DecodedRecord, dict[str, Any]], bool]:
    """Return a function that finds a text in a record and in its decoded parts, in any case."""
    # In JSON, quotes have a backslash. The console shows a space after each colon.
    escaped = json.dumps(text, ensure_ascii=False)[1:-1]
    forms = dict.fromkeys(
        each.casefold() for each in (text, escaped, text.replace('": ', '":'))
    )

    def matches(record: DecodedRecord, decoded: dict[str, Any]) -> bool:
        texts = [
            (decoded.get("decoded_key") or {}).get("json") or _text(record.key),
            (decoded.get("decoded_value") or {}).get("json") or _text(record.value),
            *(f"{name}={_text(value)}" for name, value in record.headers),
        ]
        whole = "\0".join(texts).casefold()
        return any(each in whole for each in forms)

    return matches if text else lambda *_: True


def _text(data: bytes | None) -> str:
    text = "" if data is None else data.decode(errors="replace")
    if "\\u" in text:  # many producers write JSON in ASCII
        with suppress(ValueError, RecursionError):
            text += "\0" + json.dumps(json.loads(text), ensure_ascii=False)
    return text


def _size(record: DecodedRecord) -> int:
    headers = sum(len(name) + len(value or b"") for name, value in record.headers)
    return len(record.key or b"") + len(record.value or b"") + headers


def _ranges(spans: dict[int, tuple[int, int]]) -> list[dict[str, int]]:
    return [
        {"partition": number, "start_offset": start, "end_offset": end}
        for number, (start, end) in sorted(spans.items())
    ]


class _Search:
    """One slice of a search.

    Attributes:
        spans: all offsets of each partition.
        remaining: the offsets of each partition that are not searched yet.
        unavailable: the reason for each partition that is left out.
    """

    def __init__(self, call: Call) -> None:
        self._call = call
        self._body: SearchBody = call.body
        self._backward = self._body.order == "newest"
        self._readers: dict[int, PartitionReader] = {}
        self._heads: list[tuple[int, int]] = []  # time of the next record, and partition
        self.spans: dict[int, tuple[int, int]] = {}
        self.remaining: dict[int, tuple[int, int]] = {}
        self.unavailable: dict[int, str] = {}
        self.found: list[dict[str, Any]] = []
        self.searched = 0

    async def open(self) -> None:
        """Find the offsets to search in each partition, and read its first records."""
        body = self._body
        cluster = self._call.cluster
        topic = self._call.given["topic"]
        ranges = body.ranges
        if ranges is None:
            ranges = [
                OffsetRangeBody(number, 0)
                for number in partitions_of(cluster, topic, body.partition)
            ]
        brokers = cluster.overview(with_topics=False).brokers
        stopped = {each.id: each.condition for each in brokers if each.condition != "up"}
        for each in ranges:
            number = each.partition
            if (leader := cluster.leader(topic, number)) in stopped:
                self.unavailable[number] = f"its leader, broker {leader}, is {stopped[leader]}"
                continue
            reader = PartitionReader(cluster, TopicPartition(topic, number), body.isolation)
            self._readers[number] = reader
            with self._leaving_out(number):
                self.remaining[number] = await self._offsets(reader, each)
                reader.select(*self.remaining[number])
            if number in self.remaining and not await self._advance(number):
                self.remaining.pop(number, None)
            await asyncio.sleep(0)

    async def _offsets(
        self, reader: PartitionReader, given: OffsetRangeBody
    ) -> tuple[int, int]:
        body = self._body
        start, end = self.spans[given.partition] = await reader.span()
        # Backward, the record at the given offset or time is the last one of the range.
        edge = None if body.offset is None else body.offset + self._backward
        if body.timestamp_ms is not None:
            edge = await reader.offset_at(body.timestamp_ms + self._backward)
            edge = end if edge is None else edge
        if edge is not None:
            return (start, min(end, edge)) if self._backward else (max(start, edge), end)
        given_end = end if given.end_offset is None else given.end_offset
        return max(start, given.start_offset), min(end, given_end)

    @contextmanager
    def _leaving_out(self, number: int) -> Iterator[None]:
        try:
            yield
        except KafkaError as error:
            self.unavailable[number] = str(error)
            self.remaining.pop(number, None)

    async def _advance(self, number: int) -> bool:
        """Queue the next record of a partition; return False if it has none."""
        reader = self._readers[number]
        if not reader.records:
            with self._leaving_out(number):
                await reader.fill(backward=self._backward)
        if reader.records:
            sign = -1 if self._backward else 1
            heapq.heappush(self._heads, (sign * reader.records[0].timestamp_ms, number))
        return bool(reader.records)

    async def _next(self, most: int) -> list[tuple[int, DecodedRecord, bool]]:
        """Return the next records, each with its partition and whether another one follows."""
        taken: list[tuple[int, DecodedRecord, bool]] = []
        size = 0
        while self._heads and len(taken) < most and size < _DECODED_BYTES:
            _, number = heapq.heappop(self._heads)
            record = self._readers[number].records.popleft()
            taken.append((number, record, await self._advance(number)))
            size += _size(record)
            if len(taken) % _STEP_RECORDS == 0:
                await asyncio.sleep(0)
        return taken

    async def run(self) -> None:
        """Search until the response is full, or the slice or the offsets end."""
        body = self._body
        matches = matcher(self._body.text)
        searched_bytes = found_bytes = 0
        now = asyncio.get_running_loop().time
        deadline = now() + SLICE_SECONDS
        while self._heads and self.searched < SLICE_RECORDS and searched_bytes < SLICE_BYTES:
            taken = await self._next(_DECODED_RECORDS if body.text else body.limit)
            decoded: list[dict[str, Any]] = [{}] * len(taken)
            if body.decode:
                decoded = await self._call.server.schemas.decoded([each[1] for each in taken])
            for (number, record, has_more), parts in zip(taken, decoded, strict=True):
                self._pass(number, record.offset, has_more=has_more)
                searched_bytes += _size(record)
                if matches(record, parts):
                    self.found.append({"partition": number, **record_shape(record), **parts})
                    found_bytes += _size(record)
                    if len(self.found) == body.limit or found_bytes >= RESPONSE_BYTES:
                        return
                if self.searched % _STEP_RECORDS == 0:
                    await asyncio.sleep(0)
            if now() >= deadline:
                return
            await asyncio.sleep(0)

    def _pass(self, number: int, offset: int, *, has_more: bool) -> None:
        self.searched += 1
        if not has_more:
            self.remaining.pop(number, None)
        elif number in self.remaining:
            start, end = self.remaining[number]
            self.remaining[number] = (start, offset) if self._backward else (offset + 1, end)

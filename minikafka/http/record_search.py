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

from minikafka.broker.net.http.errors import CONFLICT, UNAVAILABLE, HttpError
from minikafka.cluster.internals import admin_of, waits_of
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.http.partition_reader import PartitionReader
from minikafka.http.partition_records import describe_record
from minikafka.http.routes import ApiRequest
from minikafka.http.structs import OffsetRangeBody, SearchBody
from minikafka.http.views import partition_indexes_of

# A request returns soon after it reaches one of these three limits.
SLICE_RECORDS = 20_000
SLICE_BYTES = 32 << 20
SLICE_SECONDS = 3.0
RESPONSE_BYTES = 4 << 20
"""A response ends with the record that reaches this size."""

TRANSACTION_SECONDS = 3.0
"""How long a request waits for open transactions that hide some of its offsets."""

_POLL_SECONDS = 0.05
_DECODED_RECORDS = 1_000
_DECODED_BYTES = 256 << 10
_STEP_RECORDS = 100
"""The brokers run after each step, which takes less than a millisecond."""


async def search_records(call: ApiRequest) -> dict[str, Any]:
    """Return the next records that contain a text, and the offsets left to search."""
    search = _Search(call)
    await search.open_partition_readers()
    await search.collect_matching_records()
    if search.unavailable and not search.spans:
        raise HttpError(UNAVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE, next(iter(search.unavailable.values())))
    return {
        "records": search.results,
        "searched": search.searched,
        "remaining": _describe_ranges(search.remaining),
        "partitions": _describe_ranges(search.spans),
        "unavailable": [
            {"partition": number, "message": message} for number, message in sorted(search.unavailable.items())
        ],
    }


def build_text_matcher(text: str) -> Callable[[DecodedRecord, dict[str, Any]], bool]:
    """Return a function that finds a text in a record and in its decoded parts, in any case."""
    # In JSON, quotes have a backslash. The console shows a space after each colon.
    escaped = json.dumps(text, ensure_ascii=False)[1:-1]
    forms = dict.fromkeys(form.casefold() for form in (text, escaped, text.replace('": ', '":')))

    def matches(record: DecodedRecord, decoded: dict[str, Any]) -> bool:
        texts = [
            (decoded.get("decoded_key") or {}).get("json") or _searchable_text(record.key),
            (decoded.get("decoded_value") or {}).get("json") or _searchable_text(record.value),
            *(f"{name}={_searchable_text(value)}" for name, value in record.headers),
        ]
        whole = "\0".join(texts).casefold()
        return any(form in whole for form in forms)

    return matches if text else lambda *_: True


def _searchable_text(data: bytes | None) -> str:
    text = "" if data is None else data.decode(errors="replace")
    if "\\u" in text:  # many producers write JSON in ASCII
        with suppress(ValueError, RecursionError):
            text += "\0" + json.dumps(json.loads(text), ensure_ascii=False)
    return text


def _record_size(record: DecodedRecord) -> int:
    headers = sum(len(name) + len(value or b"") for name, value in record.headers)
    return len(record.key or b"") + len(record.value or b"") + headers


def _describe_ranges(spans: dict[int, tuple[int, int]]) -> list[dict[str, int]]:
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

    def __init__(self, call: ApiRequest) -> None:
        self._call = call
        self._body: SearchBody = call.body
        self._backward = self._body.order == "newest"
        self._readers: dict[int, PartitionReader] = {}
        self._heads: list[tuple[int, int]] = []  # time of the next record, and partition
        self.spans: dict[int, tuple[int, int]] = {}
        self.remaining: dict[int, tuple[int, int]] = {}
        self.unavailable: dict[int, str] = {}
        self.results: list[dict[str, Any]] = []
        self.searched = 0
        self._transaction_deadline = asyncio.get_running_loop().time() + TRANSACTION_SECONDS

    async def open_partition_readers(self) -> None:
        """Find the offsets to search in each partition, and read its first records."""
        body = self._body
        cluster = self._call.cluster
        topic = self._call.given["topic"]
        ranges = body.ranges
        if ranges is None:
            ranges = [OffsetRangeBody(number, 0) for number in partition_indexes_of(cluster, topic, body.partition)]
        await waits_of(cluster).catch_up.wait_for_leaders(topic, body.partition)
        brokers = cluster.overview(with_topics=False).brokers
        stopped = {broker.id: broker.condition for broker in brokers if broker.condition != "up"}
        for offset_range in ranges:
            number = offset_range.partition
            if (leader := cluster.leader(topic, number)) in stopped:
                self.unavailable[number] = f"its leader, broker {leader}, is {stopped[leader]}"
                continue
            reader = PartitionReader(cluster, TopicPartition(topic, number), body.isolation)
            self._readers[number] = reader
            with self._skip_partition_on_error(number):
                self.remaining[number] = await self._offsets_to_search(reader, offset_range)
                reader.set_offset_range(*self.remaining[number])
            if number in self.remaining and not await self._queue_next_record(number):
                self.remaining.pop(number, None)
            await asyncio.sleep(0)

    async def _offsets_to_search(self, reader: PartitionReader, requested_range: OffsetRangeBody) -> tuple[int, int]:
        body = self._body
        if body.isolation == "read_committed" and not body.allow_open_transactions:
            await self._wait_for_open_transactions(reader, requested_range)
        start, end = self.spans[requested_range.partition] = await reader.offset_range()
        # Backward, the record at the given offset or time is the last one of the range.
        shift = 1 if self._backward else 0
        edge = None if body.offset is None else body.offset + shift
        if body.timestamp_ms is not None:
            edge = await reader.offset_for_timestamp(body.timestamp_ms + shift)
            edge = end if edge is None else edge
        if edge is not None:
            return (start, min(end, edge)) if self._backward else (max(start, edge), end)
        given_end = end if requested_range.end_offset is None else requested_range.end_offset
        return max(start, requested_range.start_offset), min(end, given_end)

    async def _wait_for_open_transactions(self, reader: PartitionReader, requested_range: OffsetRangeBody) -> None:
        """Wait until no transaction hides the requested offsets; raise a 409 if one stays open."""
        end = await reader.high_watermark()
        if requested_range.end_offset is not None:
            end = min(end, requested_range.end_offset)
        if self._backward and self._body.offset is not None:
            end = min(end, self._body.offset + 1)
        if self._backward and self._body.timestamp_ms is not None:
            later = await reader.offset_for_timestamp(self._body.timestamp_ms + 1)
            end = end if later is None else later
        while (stable := (await reader.offset_range())[1]) < end:
            if asyncio.get_running_loop().time() >= self._transaction_deadline:
                transaction = await admin_of(self._call.cluster).describe_open_transaction(reader.partition, stable)
                message = (
                    f"{transaction} hides the offsets up to {end - 1}; try again when it has ended, "
                    'or pass "allow_open_transactions": true to search only the records before it'
                )
                raise HttpError(CONFLICT, ErrorCode.CONCURRENT_TRANSACTIONS, message)
            await asyncio.sleep(_POLL_SECONDS)

    @contextmanager
    def _skip_partition_on_error(self, partition_index: int) -> Iterator[None]:
        try:
            yield
        except KafkaError as error:
            self.unavailable[partition_index] = str(error)
            self.remaining.pop(partition_index, None)

    async def _queue_next_record(self, partition_index: int) -> bool:
        """Queue the next record of a partition; return False if it has none."""
        reader = self._readers[partition_index]
        if not reader.records:
            with self._skip_partition_on_error(partition_index):
                await reader.fill_buffer(backward=self._backward)
        if reader.records:
            sign = -1 if self._backward else 1
            heapq.heappush(self._heads, (sign * reader.records[0].timestamp_ms, partition_index))
        return bool(reader.records)

    async def _take_next_records(self, max_records: int) -> list[tuple[int, DecodedRecord, bool]]:
        """Return the next records, each with its partition and whether another one follows."""
        taken: list[tuple[int, DecodedRecord, bool]] = []
        size = 0
        while self._heads and len(taken) < max_records and size < _DECODED_BYTES:
            _, number = heapq.heappop(self._heads)
            record = self._readers[number].records.popleft()
            taken.append((number, record, await self._queue_next_record(number)))
            size += _record_size(record)
            if len(taken) % _STEP_RECORDS == 0:
                await asyncio.sleep(0)
        return taken

    async def collect_matching_records(self) -> None:
        """Search until the response is full, or the slice or the offsets end."""
        body = self._body
        matches = build_text_matcher(self._body.text)
        searched_bytes = found_bytes = 0
        now = asyncio.get_running_loop().time
        deadline = now() + SLICE_SECONDS
        while self._heads and self.searched < SLICE_RECORDS and searched_bytes < SLICE_BYTES:
            taken = await self._take_next_records(_DECODED_RECORDS if body.text else body.limit)
            decoded: list[dict[str, Any]] = [{}] * len(taken)
            if body.decode:
                decoded = await self._call.server.schemas.decode_records([entry[1] for entry in taken])
            for (number, record, has_more), parts in zip(taken, decoded, strict=True):
                self._mark_searched(number, record.offset, has_more=has_more)
                searched_bytes += _record_size(record)
                if matches(record, parts):
                    self.results.append({"partition": number, **describe_record(record), **parts})
                    found_bytes += _record_size(record)
                    if len(self.results) == body.limit or found_bytes >= RESPONSE_BYTES:
                        return
                if self.searched % _STEP_RECORDS == 0:
                    await asyncio.sleep(0)
            if now() >= deadline:
                return
            await asyncio.sleep(0)

    def _mark_searched(self, partition_index: int, offset: int, *, has_more: bool) -> None:
        self.searched += 1
        if not has_more:
            self.remaining.pop(partition_index, None)
        elif partition_index in self.remaining:
            start, end = self.remaining[partition_index]
            self.remaining[partition_index] = (start, offset) if self._backward else (offset + 1, end)

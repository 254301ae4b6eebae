"""Searches the records of all partitions of a topic, one slice for each request.

The server keeps no state: a response has the offsets that remain, and the next request continues
with them. The search merges the partitions by time, and keeps the order of offsets in each.
An unavailable partition stays among the offsets that remain, so a search never ends without it.
"""

import asyncio
import heapq
import json
import re
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import compress, repeat
from typing import Any, NamedTuple

from msgspec.structs import asdict

from minikafka.broker.net.http.errors import CONFLICT, UNAVAILABLE, HttpError
from minikafka.cluster.internals import admin_of
from minikafka.cluster.tracing.wanted import forms_in_json
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.http.partition_reader import PartitionReader, TransactionState
from minikafka.http.route import ApiRequest
from minikafka.http.routes.partition_records import describe_record
from minikafka.http.routes.views import partition_indexes_of
from minikafka.http.structs import OffsetRangeBody, SearchBody

# A request returns soon after it reaches one of these three limits.
SLICE_RECORDS = 20_000
SLICE_BYTES = 32 << 20
SLICE_SECONDS = 3.0
RESPONSE_BYTES = 4 << 20
"""A response ends with the record that reaches this size."""

TRANSACTION_SECONDS = 3.0
"""How long a request waits for open transactions that hide some of its offsets."""

_START_OF_DATE = re.compile(r"\d{4}-\d")
_CONTROL_CHARACTER = re.compile(r"[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
"""Data with one of these is binary, as in the console's `record.js`."""
_ESCAPE = re.compile(r"\\u([0-9a-fA-F]{4})")
_SEPARATOR = "\uffff"
"""Unicode assigns no character to it, whereas a search can ask for a zero byte."""
_JSON_TOKEN = re.compile(r'"(?:[^"\\]++|\\.?)*+"?|[\[\]{},:]|[^\s"\[\]{},:]+')
_JSON_PUNCTUATION = frozenset("[]{},:")
_START_OF_JSON = re.compile(r"\s*[\[{]")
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
    if search.is_stuck:
        number, reason = min(search.unavailable.items())
        others = f" (and {len(search.unavailable) - 1} more)" if len(search.unavailable) > 1 else ""
        message = f"partition {number}{others} is unavailable: {reason}"
        raise HttpError(UNAVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE, message)
    return {
        "records": search.results,
        "searched": search.searched,
        "remaining": [asdict(offsets) for _, offsets in sorted(search.remaining.items())],
        "partitions": [
            {"partition": number, "start_offset": start, "end_offset": end}
            for number, (start, end) in sorted(search.spans.items())
        ],
        "unavailable": [
            {"partition": number, "message": message} for number, message in sorted(search.unavailable.items())
        ],
        "unstable": [
            {"partition": number, "start_offset": start, "end_offset": end}
            for number, (start, end) in sorted(search.unstable.items())
        ],
        "aborted": search.count_aborted(),
    }


def build_text_matcher(text: str) -> Callable[[DecodedRecord, dict[str, Any]], bool]:
    """Return a function that finds a text, in any case, in what the console shows of a record."""
    unescaped = _ESCAPE.sub(lambda match: chr(int(match[1], 16)), text)  # the console spells out invisible characters
    forms = dict.fromkeys(form.casefold() for form in (*forms_in_json(text), unescaped))
    fragments = _read_as_json_fragments(text.casefold())

    # Only the whole word finds tombstones, or else each of its letters would.
    finds_tombstones = text.casefold() == "null"

    def matches(record: DecodedRecord, decoded: dict[str, Any]) -> bool:
        texts = [
            *_searchable_forms(record.key, decoded.get("decoded_key")),
            *_searchable_forms(record.value, decoded.get("decoded_value")),
        ]
        headers = [(name, form) for name, value in record.headers for form in _searchable_forms(value)]
        whole = _SEPARATOR.join([*texts, *map("=".join, headers)]).casefold()
        if any(form in whole for form in forms) or (finds_tombstones and record.value is None):
            return True
        return any(
            _has_json_tokens(each, tokens)
            for tokens in fragments
            if all(token in whole for token in tokens)  # this is much faster than splitting the record
            for each in (*texts, *(form for _, form in headers))
        )

    return matches if text else lambda *_: True


def _read_as_json_fragments(text: str) -> list[list[str]]:
    """Return the tokens of a part of a JSON text, which may begin outside a string or inside one.

    >>> _read_as_json_fragments('id" : 17'), _read_as_json_fragments("two words")
    ([['id"', ':', '17']], [])
    """
    first, *rest = _JSON_TOKEN.findall(f'"{text}')
    readings = [_JSON_TOKEN.findall(text), [first[1:], *rest]]
    return [tokens for tokens in readings if not _JSON_PUNCTUATION.isdisjoint(tokens)]


def _has_json_tokens(text: str, tokens: list[str]) -> bool:
    """Return True if a text is a JSON object or array that has these tokens in a row, with any spaces between them."""
    if not _START_OF_JSON.match(text):
        return False
    return _SEPARATOR.join(tokens) in _SEPARATOR.join(_JSON_TOKEN.findall(text.casefold()))


def _searchable_forms(data: bytes | None, decoded: dict[str, Any] | None = None) -> tuple[str, ...]:
    """Return the texts that the console can show for a key or a value, as `formsOf` in its `record.js` does."""
    if decoded and decoded.get("json"):
        return (decoded["json"],)
    if data is None:
        return ("",)
    try:
        text = data.decode()
        is_binary = not text.isprintable() and _CONTROL_CHARACTER.search(text) is not None
    except UnicodeDecodeError:
        text, is_binary = data.decode(errors="replace"), True
    if is_binary:
        return f"base64 {b64encode(data).decode()}", text
    if "\\u" in text:  # many producers write JSON in ASCII
        with suppress(ValueError, RecursionError):
            return text, json.dumps(json.loads(text), ensure_ascii=False)
    return (text,)


def _record_size(record: DecodedRecord) -> int:
    headers = sum(len(name) + len(value or b"") for name, value in record.headers)
    return len(record.key or b"") + len(record.value or b"") + headers


class _Taken(NamedTuple):
    partition: int
    record: DecodedRecord
    transaction: TransactionState | None
    has_more: bool


class _Search:
    """One slice of a search.

    Attributes:
        spans: all offsets of each partition.
        remaining: the offsets of each partition that are not searched yet.
        unavailable: the reason for each partition that this slice cannot read.
        unstable: the offsets from an open transaction on, in each partition that has one.
    """

    def __init__(self, call: ApiRequest) -> None:
        self._call = call
        self._body: SearchBody = call.body
        self._backward = self._body.order == "newest"
        self._readers: dict[int, PartitionReader] = {}
        self._heads: list[tuple[int, int]] = []  # time of the next record, and partition
        self.spans: dict[int, tuple[int, int]] = {}
        self.remaining: dict[int, OffsetRangeBody] = {}
        self.unavailable: dict[int, str] = {}
        self.unstable: dict[int, tuple[int, int]] = {}
        self.results: list[dict[str, Any]] = []
        self.searched = 0
        self._transaction_deadline = asyncio.get_running_loop().time() + TRANSACTION_SECONDS

    @property
    def is_stuck(self) -> bool:
        """Whether all partitions of the request are unavailable, so that the same request would follow."""
        return bool(self.unavailable) and self.searched == 0 and self.spans.keys() <= self.unavailable.keys()

    def count_aborted(self) -> int:
        """Return the number of aborted records in the offsets that are searched."""
        unread = {number: range(each.start_offset, each.end_offset or 0) for number, each in self.remaining.items()}
        return sum(reader.count_aborted(unread.get(number, range(0))) for number, reader in self._readers.items())

    async def open_partition_readers(self) -> None:
        """Find the offsets to search in each partition, and read its first records."""
        body = self._body
        cluster = self._call.cluster
        topic = self._call.given["topic"]
        ranges = self._first_ranges() if body.ranges is None else body.ranges
        brokers = cluster.overview(with_topics=False).brokers
        stopped = {broker.id: broker.condition for broker in brokers if broker.condition != "up"}
        for requested in ranges:
            number = requested.partition
            self.remaining[number] = requested
            if (leader := cluster.leader(topic, number)) in stopped:
                self.unavailable[number] = f"its leader, broker {leader}, is {stopped[leader]}"
                continue
            reader = self._readers[number] = PartitionReader(cluster, TopicPartition(topic, number), body.isolation)
            with self._note_unavailable_partition(number):
                start, end = await self._offsets_to_search(reader, requested)
                reader.set_offset_range(start, end)
                # Forward, the time only selects the first offset. Backward, it applies to each record.
                timestamp_ms = requested.timestamp_ms if self._backward else None
                self.remaining[number] = OffsetRangeBody(number, start, end, timestamp_ms)
                if not await self._queue_next_record(number):
                    del self.remaining[number]
            await asyncio.sleep(0)

    def _first_ranges(self) -> list[OffsetRangeBody]:
        """Return the start of a search as ranges, so that an unavailable partition can keep it."""
        body = self._body
        start, end = 0, None
        if body.offset is not None:
            start, end = (0, body.offset + 1) if self._backward else (body.offset, None)
        numbers = partition_indexes_of(self._call.cluster, self._call.given["topic"], body.partition)
        return [OffsetRangeBody(number, start, end, body.timestamp_ms) for number in numbers]

    async def _offsets_to_search(self, reader: PartitionReader, requested: OffsetRangeBody) -> tuple[int, int]:
        if self._body.isolation == "read_committed" and not self._body.allow_open_transactions:
            await self._wait_for_open_transactions(reader, requested)
        log = reader.committed_log()
        start, end = log.start, log.stable_end if self._body.isolation == "read_committed" else log.end
        self.spans[requested.partition] = start, end
        if log.stable_end < log.end:
            self.unstable[requested.partition] = log.stable_end, log.end
        if requested.timestamp_ms is not None and not self._backward:
            first = await reader.offset_for_timestamp(requested.timestamp_ms)
            start = end if first is None else first
        return max(start, requested.start_offset), end if requested.end_offset is None else min(
            end, requested.end_offset
        )

    async def _wait_for_open_transactions(self, reader: PartitionReader, requested: OffsetRangeBody) -> None:
        """Wait until no transaction hides the requested offsets; raise a 409 if one stays open."""
        end = reader.committed_log().end
        if requested.end_offset is not None:
            end = min(end, requested.end_offset)
        while (stable := reader.committed_log().stable_end) < end:
            if asyncio.get_running_loop().time() >= self._transaction_deadline:
                transaction = await admin_of(self._call.cluster).describe_open_transaction(reader.partition, stable)
                message = (
                    f"{transaction} hides the offsets up to {end - 1}; try again when it has ended, "
                    'or pass "allow_open_transactions": true to search only the records before it'
                )
                raise HttpError(CONFLICT, ErrorCode.CONCURRENT_TRANSACTIONS, message)
            await asyncio.sleep(_POLL_SECONDS)

    @contextmanager
    def _note_unavailable_partition(self, partition_index: int) -> Iterator[None]:
        try:
            yield
        except KafkaError as error:
            self.unavailable[partition_index] = str(error)

    async def _queue_next_record(self, partition_index: int) -> bool:
        """Queue the next record of a partition; return False if its offsets are at their end."""
        reader = self._readers[partition_index]
        if not reader.records:
            with self._note_unavailable_partition(partition_index):
                await reader.fill_buffer(backward=self._backward)
        if reader.records:
            sign = -1 if self._backward else 1
            heapq.heappush(self._heads, (sign * reader.records[0].timestamp_ms, partition_index))
        return bool(reader.records) or partition_index in self.unavailable

    async def _take_next_records(self, max_records: int) -> list[_Taken]:
        taken: list[_Taken] = []
        size = 0
        while self._heads and len(taken) < max_records and size < _DECODED_BYTES:
            _, number = heapq.heappop(self._heads)
            reader = self._readers[number]
            record = reader.records.popleft()
            taken.append(_Taken(number, record, reader.transaction, await self._queue_next_record(number)))
            size += _record_size(record)
            if len(taken) % _STEP_RECORDS == 0:
                await asyncio.sleep(0)
        return taken

    async def collect_matching_records(self) -> None:
        """Search until the response is full, or the slice or the offsets end."""
        body = self._body
        matches = build_text_matcher(body.text)
        is_filtered = body.text or any(offsets.timestamp_ms is not None for offsets in self.remaining.values())
        searched_bytes = found_bytes = 0
        now = asyncio.get_running_loop().time
        deadline = now() + SLICE_SECONDS
        while self._heads and self.searched < SLICE_RECORDS and searched_bytes < SLICE_BYTES:
            taken = await self._take_next_records(_DECODED_RECORDS if is_filtered else body.limit)
            in_time = [self._is_in_time(each.partition, each.record) for each in taken]
            decoded = await self._decode([each.record for each in compress(taken, in_time)])
            for (number, record, transaction, has_more), is_in_time in zip(taken, in_time, strict=True):
                self._mark_searched(number, record.offset, has_more=has_more)
                searched_bytes += _record_size(record)
                forms = next(decoded) if is_in_time else ()
                if any(matches(record, form) for form in forms):
                    place = {"partition": number, **describe_record(record), "transaction": transaction}
                    self.results.append(place | forms[0])
                    found_bytes += _record_size(record)
                    if len(self.results) == body.limit or found_bytes >= RESPONSE_BYTES:
                        return
                if self.searched % _STEP_RECORDS == 0:
                    await asyncio.sleep(0)
            if now() >= deadline:
                return
            await asyncio.sleep(0)

    def _is_in_time(self, partition_index: int, record: DecodedRecord) -> bool:
        """Producers set the timestamps, so an old record can follow a new one, and no offset divides them."""
        latest_ms = self.remaining[partition_index].timestamp_ms
        return latest_ms is None or record.timestamp_ms <= latest_ms

    async def _decode(self, records: list[DecodedRecord]) -> Iterator[tuple[dict[str, Any], ...]]:
        """Return the forms of each record in which to look for the text. The response has the first."""
        if not self._body.decode:
            return repeat(({},))
        schemas = self._call.server.schemas
        forms = [await schemas.decode_records(records, dates_as_text=self._body.dates_as_text)]
        if not self._body.dates_as_text and _START_OF_DATE.search(self._body.text):
            forms.append(await schemas.decode_records(records, dates_as_text=True))
        return zip(*forms, strict=True)

    def _mark_searched(self, partition_index: int, offset: int, *, has_more: bool) -> None:
        self.searched += 1
        if not has_more:
            del self.remaining[partition_index]
        elif self._backward:
            self.remaining[partition_index].end_offset = offset
        else:
            self.remaining[partition_index].start_offset = offset + 1

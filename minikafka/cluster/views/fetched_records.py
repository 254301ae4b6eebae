"""A consumer's Fetch request, and the records in the response: whole, committed, from its position.

Functions without I/O. Kafka counterpart:
org.apache.kafka.clients.consumer.internals.CompletedFetch; KIP-98.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import make_dataclass
from itertools import chain
from typing import Literal, cast

from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.arguments import require_one_of
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import PREFIX_BYTES, Batch, split_batches
from minikafka.core.records.record_parser import DecodedRecord, RecordFields, decode_record_fields, decode_records
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse, FetchRequest, FetchTopic

type Isolation = Literal["read_uncommitted", "read_committed"]
_LEVELS: tuple[Isolation, ...] = ("read_committed", "read_uncommitted")
ISOLATION_LEVELS: Mapping[str, int] = {"read_uncommitted": 0, "read_committed": 1}
FETCH_VERSION = 12
"""The last version that identifies topics by name (KIP-516)."""
_PARTITION_BYTES_MAX = 1 << 20

# The constructor of a frozen dataclass would take a third of the time of decoding. A record is
# therefore built in a class with the same slots, and then becomes a `Record`.
_UnfrozenRecord = make_dataclass("_UnfrozenRecord", Record.__slots__, slots=True)


def parse_isolation(text: str) -> Isolation:
    """Return the isolation level that `text` names, in any letter case.

    Raises:
        ValueError: there is no such level.
    """
    return require_one_of("isolation", text, _LEVELS)


def fetch_request(
    positions: Mapping[TopicPartition, int],
    max_wait_ms: int,
    *,
    isolation: Isolation = "read_uncommitted",
    min_bytes: int = 1,
    max_bytes: int = _PARTITION_BYTES_MAX,
    partition_bytes_max: int = _PARTITION_BYTES_MAX,
    rack_id: str = "",
) -> FetchRequest:
    """Return the request for the records from each position on."""
    wanted: dict[str, list[FetchPartition]] = {}
    for (topic, number), offset in positions.items():
        partition = FetchPartition(number, fetch_offset=offset, max_bytes=partition_bytes_max)
        wanted.setdefault(topic, []).append(partition)
    return FetchRequest(
        max_wait_ms=max_wait_ms,
        min_bytes=min_bytes,
        max_bytes=max_bytes,
        isolation_level=ISOLATION_LEVELS[isolation],
        topics=[FetchTopic(topic, None, parts) for topic, parts in wanted.items()],
        rack_id=rack_id,
    )


def records_and_next_offset(
    partition: TopicPartition, result: FetchPartitionResponse, position: int, isolation: Isolation = "read_uncommitted"
) -> tuple[list[Record], int]:
    """Return the records in the response for one partition, and the position after them."""
    batches, after = visible_batches_and_next_offset(result, position, isolation)
    return [*consumer_records(partition, batch, position) for batch in batches], after


def visible_batches_and_next_offset(
    result: FetchPartitionResponse, position: int, isolation: Isolation
) -> tuple[Sequence[Batch], int]:
    """Return the batches in the response that the isolation level does not hide, and the position after all."""
    batches = cast("Sequence[Batch]", result.batches)
    after = max([position, *(batch.next_offset for batch in batches)])
    if isolation == "read_committed":
        batches = without_aborted(batches, result.aborted_transactions or ())
    return batches, after


def delivered_records(batch: Batch, from_offset: int) -> list[DecodedRecord]:
    """Return the records of a batch for a consumer at `from_offset`.

    Control batches have none, and a batch may begin before the offset.
    """
    if batch.is_control:
        return []
    return [record for record in decode_records(batch) if record.offset >= from_offset]


def consumer_records(partition: TopicPartition, batch: Batch, from_offset: int) -> list[Record]:
    """Return the `delivered_records` of a batch, each with its topic and partition."""
    fields: Iterable[RecordFields] = () if batch.is_control else chain.from_iterable(decode_record_fields(batch))
    if batch.base_offset < from_offset:
        fields = (each for each in fields if each[0] >= from_offset)
    return new_records(*partition, fields)


def new_records(topic: str, partition: int, fields: Iterable[RecordFields]) -> list[Record]:
    """Return a `Record` of one partition for each tuple of fields."""
    records: list[Record] = []
    for offset, timestamp_ms, key, value, headers in fields:
        record = _UnfrozenRecord(topic, partition, offset, timestamp_ms, key, value, headers)
        record.__class__ = Record
        records.append(record)
    return records


def parse_complete_batches(records: memoryview | None) -> list[Batch]:
    """Return the complete batches in fetched bytes; a broker may cut the last one short."""
    if records is None:
        return []
    end = 0
    while end + PREFIX_BYTES <= len(records):
        length = int.from_bytes(records[end + 8 : end + PREFIX_BYTES], "big", signed=True)
        if length < 0 or end + PREFIX_BYTES + length > len(records):
            break
        end += PREFIX_BYTES + length
    return split_batches(records[:end]) if end else []


def without_aborted(batches: Sequence[Batch], aborted: Sequence[tuple[int, int]]) -> list[Batch]:
    """Return the batches that are not part of an aborted transaction.

    Args:
        aborted: (producer id, first offset) of the aborted transactions among them.
    """
    to_come = sorted(aborted, key=lambda transaction: transaction[1], reverse=True)
    aborting: dict[int, bool] = {}
    kept = []
    for batch in batches:
        while to_come and to_come[-1][1] <= batch.last_offset:
            aborting[to_come.pop()[0]] = True
        if batch.is_control:
            # The marker that ends the transaction.
            aborting.pop(batch.producer_id, None)
        elif not (batch.is_transactional and batch.producer_id in aborting):
            kept.append(batch)
    return kept

"""Writes the records of `minikafka produce` and `--input`, and finds the line that is refused.

A broker refuses a whole batch, and the batches of other partitions are written at the same time.
So a record that breaks a known limit of its topic is sent alone, after all earlier lines. After any
other refusal, the batch is halved until one record is left.
"""

import asyncio
import sys
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence

from minikafka.cluster.client.errors import is_retriable_error
from minikafka.cluster.client.producer import OutcomeUnknown
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.words import format_count

_BATCH_HEADER_BYTES = 61
_RECORD_BYTES = 20
"""The bytes of a record besides its key, value and headers, rounded up."""
_CAUSED_BY_RECORDS = (
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.RECORD_LIST_TOO_LARGE,
    ErrorCode.INVALID_RECORD,
    ErrorCode.INVALID_TIMESTAMP,
)


class NumberedRecord(OutgoingRecord, array_like=True):
    """A record with the number of its line."""

    line: int = 0


class LineNotWritten(Exception):
    """A line was refused or not acknowledged. The message says what was written."""


class RecordWriter:
    """Writes to one topic, in the order of the lines within each partition.

    Args:
        send: writes one batch to a partition.
        configs: the configs of the topic; empty if the user may not read them.
        is_compressed: `send` compresses, so a record above the topic's limit may still fit.

    Attributes:
        written: the number of records so far.
    """

    def __init__(
        self,
        send: Callable[[int, Sequence[OutgoingRecord]], Awaitable[object]],
        configs: Mapping[str, str],
        batch_bytes_max: int,
        *,
        is_compressed: bool = False,
    ) -> None:
        def limit(name: str) -> int:
            return int(configs.get(name) or sys.maxsize)

        self.written = 0
        self._last_written_line = 0
        self._send = send
        self._is_compressed = is_compressed
        self._message_bytes_max = limit("max.message.bytes")
        self._room = min(batch_bytes_max, self._message_bytes_max) - _BATCH_HEADER_BYTES
        self._before_ms_max = limit("message.timestamp.before.max.ms")
        self._after_ms_max = limit("message.timestamp.after.max.ms")
        self._needs_keys = "compact" in configs.get("cleanup.policy", "")

    async def write(self, records: Sequence[NumberedRecord]) -> None:
        """Write records whose partitions are chosen; raise `LineNotWritten` at the first one that fails."""
        for batches in self._split_into_rounds(records):
            outcomes = await asyncio.gather(*map(self._write_batch, batches))
            if failures := [failure for failure in outcomes if failure is not None]:
                line, error = min(failures, key=lambda failure: failure[0])
                raise LineNotWritten(self._describe_failure(line, error)) from error

    def _describe_failure(self, line: int, error: Exception) -> str:
        count = format_count(self.written, "record")
        if isinstance(error, OutcomeUnknown) or is_retriable_error(error):
            return (
                f"line {line} was not acknowledged: {str(error).rstrip('.')}. All lines before it were written, "
                f"and it and later ones may have been (at least {count})"
            )
        problem = f"line {line} was refused: {str(error).rstrip('.')}"
        if self._last_written_line > line:
            return (
                f"{problem}. All lines before it were written, and in other partitions some "
                f"lines up to {self._last_written_line} ({count} in total)"
            )
        return f"{problem}. Only the lines before it were written ({count})"

    def _split_into_rounds(self, records: Sequence[NumberedRecord]) -> Iterator[list[list[NumberedRecord]]]:
        """Yield runs of consecutive lines, each as one batch per partition."""
        now_ms = wall_ms()
        earliest_ms = now_ms - self._before_ms_max
        latest_ms = now_ms + self._after_ms_max
        batches: dict[int, list[NumberedRecord]] = defaultdict(list)
        sizes: dict[int, int] = defaultdict(int)
        for record, content_bytes in zip(records, _content_bytes(records), strict=True):
            size = _RECORD_BYTES + content_bytes
            partition = record.partition
            is_alone = (
                size > self._room
                or (self._needs_keys and record.key is None)
                or (record.timestamp_ms >= 0 and not earliest_ms <= record.timestamp_ms <= latest_ms)
            )
            filled = sizes[partition] + size
            if is_alone or filled > self._room:
                yield list(batches.values())
                batches.clear()
                sizes.clear()
                filled = size
            if is_alone:
                yield [[record]]
            else:
                batches[partition].append(record)
                sizes[partition] = filled
        yield list(batches.values())

    async def _write_batch(self, batch: Sequence[NumberedRecord]) -> tuple[int, Exception] | None:
        """Write a batch up to its first failure; return that line and its error."""
        line = batch[0].line
        [size] = _content_bytes(batch[:1])
        # A broker would answer a huge request only by closing the connection.
        if size > self._message_bytes_max and not self._is_compressed:
            limit = f"the topic's max.message.bytes is {self._message_bytes_max}"
            return line, KafkaError(ErrorCode.MESSAGE_TOO_LARGE, f"it has {size} bytes, but {limit}")
        try:
            await self._send(batch[0].partition, batch)
        except (ConnectionLost, OutcomeUnknown) as error:
            return line, error
        except KafkaError as error:
            if len(batch) == 1 or error.code not in _CAUSED_BY_RECORDS:
                return line, error
            half = len(batch) // 2
            return await self._write_batch(batch[:half]) or await self._write_batch(batch[half:])
        self.written += len(batch)
        self._last_written_line = max(self._last_written_line, batch[-1].line)
        return None


def _content_bytes(records: Sequence[OutgoingRecord]) -> list[int]:
    """Return the size of the key, the value and the headers of each record."""
    return [
        len(record.key or b"") + len(record.value or b"") + (_header_bytes(record) if record.headers else 0)
        for record in records
    ]


def _header_bytes(record: OutgoingRecord) -> int:
    return sum(len(name) + len(value or b"") for name, value in record.headers)

"""Reads a bounded part of the leaders' logs, so that a summary is quick however large they are."""

from collections.abc import Iterator
from contextlib import suppress
from itertools import takewhile

from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records_in_chunks

RECORDS_MAX = 40_000
"""The work of one sample, in small records. The batches and the bytes around them count as well."""
_BATCH_COST = 4
_BYTES_PER_RECORD = 1_024
_FEW = 20
_READ_BYTES = 16 << 10


class LogSample:
    """Yields batches or records until its budget is used up.

    Attributes:
        is_complete: False once it has left something out.
    """

    def __init__(self, budget: int = RECORDS_MAX) -> None:
        self.left = budget
        self.is_complete = True

    def batches(self, log: CommittedLog, start: Offset, end: Offset, *, aborted: bool = False) -> Iterator[Batch]:
        """Yield the batches of a range that a consumer with read_committed gets, or else the aborted ones."""
        offset, end = max(start, log.start), min(end, log.end if aborted else log.stable_end)
        with suppress(KafkaError):  # `lost_records` names damaged ones
            while offset < end and self.left > 0:
                read = log.read(offset, _READ_BYTES if end - offset > _FEW else 1, "read_uncommitted")
                readable = set(log.without_aborted(read, offset))
                offset = offset if read else end
                for batch in takewhile(lambda each: each.base_offset < end and self.left > 0, read):
                    offset, self.left = batch.next_offset, self.left - _BATCH_COST
                    if not batch.is_control and (batch in readable) != aborted:
                        yield batch
                if read and self.left > 0:
                    offset = read[-1].next_offset
        self.is_complete &= offset >= end

    def decode(self, log: CommittedLog, batch: Batch) -> list[DecodedRecord]:
        """Return the records of a batch, or as many of its first ones as the budget allows."""
        records = next(decode_records_in_chunks(batch, max(self.left, _FEW)), [])
        self.left -= len(records) + batch.size // _BYTES_PER_RECORD
        self.is_complete &= len(records) == batch.record_count
        return [each for each in records if each.offset >= log.start]

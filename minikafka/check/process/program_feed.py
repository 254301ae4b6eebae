"""Writes the input records of a run, in the portions that its fault needs."""

import asyncio
from collections import defaultdict, deque
from collections.abc import Iterable, Sequence
from contextlib import suppress

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.aborted_input import write_record_in_aborted_transaction
from minikafka.cluster.client.errors import with_retries
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import KafkaError
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.harness.record_reader import InputRecord

BAD_VALUE = b"\xff\xfe{this cannot be parsed"
FIRST_OFFSETS = (95, 295, 0)
"""The partitions of an input topic take these in turn. They show a program that counts records
instead of reading their offsets, compares offsets as text, mixes up partitions, or takes 0 for
no offset.
"""


def input_start_offset(partition: int) -> int:
    """Return the offset at which the input of a partition begins."""
    return FIRST_OFFSETS[partition % len(FIRST_OFFSETS)]


async def advance_log_start_to_input_offset(cluster: AsyncCluster, topic: str, partition: int) -> None:
    """Write records up to the first offset of the input, and delete them as retention would."""
    offset = input_start_offset(partition)
    leader = cluster.leader(topic, partition)
    if not offset or leader is None:
        return
    # A compacted topic refuses both requests, because the records have no key.
    with suppress(KafkaError):
        await cluster.produce(topic, [b""] * offset, partition=partition)
        part = {"name": topic, "partitions": [{"partition_index": partition, "offset": offset}]}
        request = {"topics": [part], "timeout": 10_000}
        await cluster.client().call(leader, "DeleteRecords", 2, request)


class ProgramFeed:
    """The producer of the input records.

    Attributes:
        left: the records that are not written yet.
        latest: the names of the records of the last call of `write_next_records`.
    """

    def __init__(
        self,
        cluster: AsyncCluster,
        recorder: StepRecorder,
        records: Iterable[InputRecord],
        spare_records: Iterable[InputRecord],
    ) -> None:
        self._cluster = cluster
        self._recorder = recorder
        self._spare = deque(spare_records)
        self.left = deque(records)
        self.latest: list[str] = []

    async def write_next_records(self, count: int, *, as_batches: bool = True) -> None:
        """Write the next records.

        Args:
            as_batches: True writes a batch for each partition. False writes one record after the
                other, which keeps their order if leaders change.
        """
        records = await self._take_records(count)
        self.latest = [record.name for record in records]
        await self._send_records(records, as_batches=as_batches)

    async def _take_records(self, count: int) -> list[InputRecord]:
        return [self.left.popleft() for _ in range(min(count, len(self.left)))]

    @property
    def has_records_in_flight(self) -> bool:
        """True while records that `write_next_records` has taken are still on their way."""
        return False

    async def close(self) -> None:
        """Abandon the records that are still in flight."""

    async def _send_records(self, records: Sequence[InputRecord], *, as_batches: bool) -> None:
        if not as_batches:
            for record in records:
                await self._produce_and_track_records([record])
            return
        batches: dict[tuple[str, int], list[InputRecord]] = defaultdict(list)
        for record in records:
            batches[record.topic, record.partition].append(record)
        await asyncio.gather(*map(self._produce_and_track_records, batches.values()))

    def reserve_unwritten_input_as_filler(self) -> None:
        """End the judged input. The unwritten records become the first spare records."""
        self._spare = deque([*self.left, *self._spare][: len(self._spare)])
        self.left.clear()

    async def write_batch_filler_records(self) -> bool:
        """Write more records, for a program that waits until it has a whole batch. Return False if there are none."""
        has_spare = bool(self._spare)
        while self._spare:
            await self._produce_to_partition([self._spare.popleft()])
        return has_spare

    async def write_aborted_record(self) -> None:
        """Write one more record in a transaction, and abort the transaction."""
        record = self._spare.popleft()
        self._recorder.aborted[record.name] = None
        stamp = record.timestamp_ms if record.timestamp_ms >= 0 else wall_ms()
        decoded = DecodedRecord(0, stamp, record.key, record.value, record.headers)
        offset = await write_record_in_aborted_transaction(self._cluster, record.topic, record.partition, decoded)
        self._track_stored_record(record, offset)
        self._recorder.add_step("aborted", (record.name,))

    async def write_after_unparsable_record(self, count: int) -> None:
        """Write a record that is not valid text, JSON, Avro or Protobuf, and then the next records.

        Those of its partition share its batch, so that a program cannot fetch it alone.
        """
        place = self.left[0].topic, self.left[0].partition
        records = await self._take_records(count)
        self.latest = [record.name for record in records]
        beside = [record for record in records if (record.topic, record.partition) == place]
        first, *offsets = await self._produce_to_partition([InputRecord("", *place, None, BAD_VALUE), *beside])
        self._recorder.add_step("event", text=f"{Position(*place, first)} is a record that cannot be parsed")
        for record, offset in zip(beside, offsets, strict=True):
            self._track_stored_record(record, offset)
        others = [record for record in records if (record.topic, record.partition) != place]
        await self._send_records(others, as_batches=True)

    async def _produce_and_track_records(self, records: Sequence[InputRecord]) -> None:
        for record, offset in zip(records, await self._produce_to_partition(records), strict=True):
            self._track_stored_record(record, offset)

    def _track_stored_record(self, record: InputRecord, offset: int) -> None:
        leader = self._cluster.leader(record.topic, record.partition)
        position = Position(record.topic, record.partition, offset)
        self._recorder.add_input_record(record.name, position, f"broker {leader}")

    async def _produce_to_partition(self, records: Sequence[InputRecord]) -> list[int]:
        """Write records of one partition; return their offsets.

        Raises:
            CheckImpossible: the brokers refuse them.
        """
        topic = records[0].topic
        partition = records[0].partition
        values = [
            Record(topic, partition, -1, record.timestamp_ms, record.key, record.value, record.headers)
            for record in records
        ]
        try:
            written = await with_retries(lambda: self._cluster.produce(topic, values, partition=partition))
        except KafkaError as error:
            raise CheckImpossible(
                f"the brokers refuse the input record {records[0].name} ({error}): "
                "change the input, or the limit with --config"
            ) from error
        return [record.offset for record in written]

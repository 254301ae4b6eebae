"""Reads a log from the disk of a broker that does not have it open, and changes no file.

A broker's former process does not show what its disk holds: a power loss drops what was not flushed, and a
disk can be replaced. Unlike a start, this module verifies no checksum and repairs nothing.
"""

from bisect import bisect_right
from collections.abc import Iterator
from typing import NamedTuple

from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.base.steps import Steps
from minikafka.core.log.clean_shutdown import read_clean_shutdown
from minikafka.core.log.directory import belongs_to_other_partition
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.file_batches import read_batches_without_crc_check
from minikafka.core.log.recovery import read_compaction_checkpoint, read_log_start, recover_epochs
from minikafka.core.log.segment import segment_base_offset
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_watermarks import read_watermarks
from minikafka.core.records.batch import Batch

_STEP_BYTES = 32 << 10
"""One step reads this much, or one larger batch. The index has an entry for each step."""


class _IndexEntry(NamedTuple):
    """The place of a batch in the files."""

    offset: Offset
    file: str
    position: int


def segment_sizes(storage: Storage, partition: TopicPartition) -> dict[str, int]:
    """Return the size of each segment file of a log, oldest first."""
    names = storage.list(f"{partition}/")
    return {name: storage.size(name) for name in names if segment_base_offset(name) is not None}


class DiskLog:
    """The offsets, epochs and batches in the files of one log. They are valid after `load`.

    Attributes:
        files: the sizes of the segment files when this object was created.
        high_watermark: the last one that the broker stored, which can be some seconds old.
    """

    def __init__(self, storage: Storage, partition: TopicPartition, topic_id: TopicId) -> None:
        self.storage = storage
        self.partition = partition
        self.topic_id = topic_id
        self.files = segment_sizes(storage, partition)
        self.log_start_offset = self.log_end_offset = self.high_watermark = 0
        self.epochs = EpochCache()
        self._index: list[_IndexEntry] = []

    def load(self) -> Steps[None]:
        """Read the files. The log stays empty if they belong to a former topic of this name.

        Raises:
            DamagedFile: the label of the directory, or a checkpoint, is not readable.
        """
        name = str(self.partition)
        if belongs_to_other_partition(self.storage, name, self.topic_id):
            return
        compacted_end, stored_epochs = read_compaction_checkpoint(self.storage, name)
        first_base = segment_base_offset(next(iter(self.files), "")) or 0
        self.log_end_offset = first_base
        first_batches = yield from self._index_batches(compacted_end)
        self.log_start_offset = max(first_base, read_log_start(self.storage, name) or 0)
        self.log_end_offset = max(self.log_end_offset, self.log_start_offset)
        self.epochs = recover_epochs(first_batches, self.log_start_offset, self.log_end_offset, stored_epochs)
        watermark = max(self.log_start_offset, compacted_end, self._stored_high_watermark())
        self.high_watermark = min(watermark, self.log_end_offset)

    def batches_between(self, start: Offset, end: Offset) -> Iterator[Batch]:
        """Yield the batches that have offsets from `start` to `end`, which is exclusive."""
        end = min(end, self.log_end_offset)
        if start >= end or not self._index:
            return
        entry = self._index[max(0, bisect_right(self._index, start, key=lambda entry: entry.offset) - 1)]
        for file in self.files:
            if file < entry.file:
                continue
            for batch in self._batches_of(file, entry.position if file == entry.file else 0):
                if batch.base_offset >= end:
                    return
                if batch.last_offset >= start:
                    yield batch

    def _batches_of(self, file: str, position: int) -> Iterator[Batch]:
        return read_batches_without_crc_check(self.storage, file, position, self.files[file], _STEP_BYTES)

    def _index_batches(self, compacted_end: Offset) -> Steps[list[Batch]]:
        """Find the end of the log; return the first batch of each epoch."""
        first_batches: list[Batch] = []
        for file in self.files:
            position = step_end = 0
            for batch in self._batches_of(file, 0):
                if batch.base_offset != self.log_end_offset and batch.base_offset > compacted_end:
                    return first_batches  # only compaction leaves gaps
                if position >= step_end:
                    self._index.append(_IndexEntry(batch.base_offset, file, position))
                    step_end = position + _STEP_BYTES
                    yield
                if not first_batches or batch.leader_epoch > first_batches[-1].leader_epoch:
                    first_batches.append(batch)
                self.log_end_offset = max(self.log_end_offset, batch.next_offset)
                position += batch.size
        return first_batches

    def _stored_high_watermark(self) -> Offset:
        name = str(self.partition)
        shutdown = read_clean_shutdown(self.storage)
        if shutdown is not None and name in shutdown.logs:
            return shutdown.logs[name].high_watermark
        stored = read_watermarks(self.storage).get(name)
        if stored is None or stored.topic_id != self.topic_id:
            return 0
        return stored.high_watermark_for_log(self.epochs, self.log_end_offset)

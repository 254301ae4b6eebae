"""The state of open logs beside a copy of their files, so that a restored broker parses no batch.

Without it, a broker that restarts reads all batches to find epochs, producers and transactions,
and gets the high watermark from other replicas. Kafka stores parts of this state in checkpoint
files and producer snapshots.
"""

from collections.abc import Mapping
from typing import NamedTuple

from minikafka.core.base.ids import Offset, TopicId
from minikafka.core.log.opening import OpenedLog
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import MemoryStorage, Storage


class SavedLog(NamedTuple):
    """The state of one log, which belongs to a copy of its files."""

    topic_id: TopicId
    segments: Segments
    opened: OpenedLog
    durable_end_offset: Offset
    compacted_to: Offset

    def copy(self, storage: Storage) -> SavedLog:
        """Return an independent copy of the state, for a log in `storage`."""
        opened = self.opened
        return self._replace(
            segments=self.segments.copy(storage),
            opened=opened._replace(epochs=opened.epochs.copy(), producers=opened.producers.copy_for_restore()),
        )


class SavedStorage(MemoryStorage):
    """A storage in memory with the state of its logs, for the first time that they are opened.

    Args:
        files: the storage to copy.
        logs: the state of logs by name. The other logs are read from their files.
    """

    __slots__ = ("logs",)

    def __init__(self, files: MemoryStorage, logs: Mapping[str, SavedLog]) -> None:
        super().__init__()
        self.copy_files(files)
        self.logs = dict(logs)

    def replace_log(self, name: str, source: MemoryStorage, saved: SavedLog | None) -> None:
        """Replace the files of one log by those in `source`, and its state by `saved`."""
        self.replace_directory(f"{name}/", source)
        self.logs.pop(name, None)
        if saved is not None:
            self.logs[name] = saved

    def take_saved_state(self, name: str, topic_id: TopicId) -> SavedLog | None:
        """Return the state of a log once, or None if the files have to be read."""
        saved = self.logs.pop(name, None)
        return None if saved is None or saved.topic_id != topic_id else saved.copy(self)


def take_saved_log_state(storage: Storage, name: str, topic_id: TopicId) -> SavedLog | None:
    """Return the state of a log that is opened for the first time in a restored storage."""
    return storage.take_saved_state(name, topic_id) if isinstance(storage, SavedStorage) else None

"""The logs on a broker's disk, read before the broker registers with the controller.

A broker that shut down cleanly keeps its place in each ELR, because its logs have all their
offsets. That holds for a log with a hole, too, which any replica can fill.
DIVERGENCE(damaged-log): Kafka cuts a damaged log, and does not notice a missing file.

A broker with partitions and without its metadata log does not start: it would be an empty
cluster. Counterpart: LogManager.loadLogs.

Rules of this file
    durable-loss-is-unclean: A clean shutdown counts as unclean exactly if a log has lost offsets
        since, or has other records; the broker then leaves every ISR and ELR (KIP-966).
"""

from collections.abc import Collection, Mapping

from minikafka.core.base.ids import METADATA_PARTITION, TopicId
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.checkpoint import DAMAGED_METADATA, METADATA_FIX, DamagedFile
from minikafka.core.log.clean_shutdown import UNKNOWN_EPOCH, LogExtent, delete_clean_shutdown_file, read_clean_shutdown
from minikafka.core.log.damage.own_files import log_names
from minikafka.core.log.directory import (
    belongs_to_other_partition,
    is_labelled_with_topic_id,
    is_marked_missing_records,
    is_same_topic,
    mark_missing_records,
    owning_topic_id,
    set_directory_aside,
)
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.recovery import read_log_start
from minikafka.core.log.saved_log import SavedStorage
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_watermarks import read_watermarks
lazy from minikafka.core.log.checking.mended_start import StartupRepair

logger = BrokerLogger(__name__)

_METADATA_LOG = str(METADATA_PARTITION)
_SNAPSHOT_SUFFIX = ".checkpoint"


class StoredLogs:
    """All logs on the disk, each until its partition opens it.

    Args:
        memory: bounds the records in memory; None keeps all of them there.

    Attributes:
        previous_broker_epoch: the broker epoch of the last shutdown; -1 if it was unclean, or if
            a log may have lost offsets since then.
        unopened: the logs that are as that shutdown has left them, until `take_loaded_segments`.
        watermarks: the high watermarks that the last process stored while it ran.
        has_missing_records: True if a log is known to lack records.

    Raises:
        DamagedFile: the broker must not start.
    """

    def __init__(self, storage: Storage, memory: LogMemory | None = None, now_ms: int = 0) -> None:
        self._now_ms = now_ms
        self._segments: dict[str, Segments] = {}
        self._topic_ids: dict[str, TopicId | None] = {}
        self.unopened: dict[str, LogExtent] = {}
        self.watermarks = read_watermarks(storage)
        shutdown = read_clean_shutdown(storage)
        known: Mapping[str, LogExtent] = {} if shutdown is None else shutdown.logs
        names = set(log_names(storage))
        if isinstance(storage, SavedStorage):
            names -= storage.logs.keys()
            known = {name: extent for name, extent in known.items() if name in names}
        is_whole = _METADATA_LOG in names or not storage.list(f"{DAMAGED_METADATA}/")
        if is_whole:
            self._require_cluster_metadata(storage, known.get(_METADATA_LOG), names)
        for name in sorted((names | known.keys()) - {_METADATA_LOG}):
            if not self._try_load_log(storage, name, memory, known.get(name)):
                is_whole = False
        self.has_missing_records = any(is_marked_missing_records(storage, name) for name in self._segments)
        delete_clean_shutdown_file(storage)
        self.previous_broker_epoch = shutdown.broker_epoch if shutdown is not None and is_whole else UNKNOWN_EPOCH

    def _try_load_log(
        self, storage: Storage, name: str, memory: LogMemory | None, extent_at_shutdown: LogExtent | None
    ) -> bool:
        """Load one log; return False if it may have lost offsets."""
        topic_id = None if extent_at_shutdown is None else extent_at_shutdown.topic_id
        is_labelled = topic_id is not None and is_labelled_with_topic_id(storage, name, topic_id)
        if not is_labelled and belongs_to_other_partition(storage, name, topic_id):
            if extent_at_shutdown is None:
                # Perhaps a user's copy, which stays unless a partition needs its name.
                return True
            set_directory_aside(storage, name, self._now_ms)
        start = StartupRepair(storage, name, memory, extent_at_shutdown)
        segments = self._segments[name] = start.segments
        self._topic_ids[name] = topic_id if is_labelled else owning_topic_id(storage, name)
        if extent_at_shutdown is not None:
            segments.committed_below = extent_at_shutdown.high_watermark
        changed = _describe_change_since_shutdown(extent_at_shutdown, segments, was_repaired=start.is_mended)
        if changed:
            mark_missing_records(storage, name, changed)
        if changed and not segments.lost:
            logger.warning(
                "%s %s. This broker copies the records from other replicas if these have them.", name, changed
            )
        is_intact = not (changed or start.is_mended or segments.lost)
        if extent_at_shutdown is not None and is_intact:
            self.unopened[name] = extent_at_shutdown
            segments.is_flushed = True
        return is_intact or (extent_at_shutdown is not None and not changed)

    def take_loaded_segments(self, name: str, topic_id: TopicId) -> Segments | None:
        """Return the segments of a log once; None if it was not on the disk or of another topic."""
        stored = self._segments.pop(name, None)
        self.unopened.pop(name, None)
        watermark = self.watermarks.get(name)
        if stored is not None and watermark is not None and watermark.topic_id == topic_id:
            stored.stored_watermark = watermark
        return stored if is_same_topic(self._topic_ids.get(name), topic_id) else None

    def _require_cluster_metadata(
        self, storage: Storage, extent_at_shutdown: LogExtent | None, names: Collection[str]
    ) -> None:
        """Refuse to start without the metadata that this broker had."""
        read_log_start(storage, _METADATA_LOG)
        segments = Segments(storage, _METADATA_LOG, repair=False)
        lost = segments.lost[0] if segments.lost else None
        if lost is not None and (extent_at_shutdown is not None or not lost.is_torn):
            raise DamagedFile(lost.file, f"is damaged at byte {lost.position}", METADATA_FIX)
        changed = _describe_change_since_shutdown(extent_at_shutdown, segments)
        if changed:
            raise DamagedFile(_METADATA_LOG, changed, METADATA_FIX)
        has_snapshot = any(name.endswith(_SNAPSHOT_SUFFIX) for name in storage.list(f"{_METADATA_LOG}/"))
        others = [name for name in names if name != _METADATA_LOG]
        is_copying = bool(storage.list(f"{DAMAGED_METADATA}/"))
        if others and not segments.size_bytes and not has_snapshot and not is_copying:
            reason = f"has no records, but the directory has {len(others)} partitions"
            raise DamagedFile(_METADATA_LOG, reason, METADATA_FIX)
        segments.delete_discarded_tails()
        self._segments[_METADATA_LOG] = segments


def _describe_change_since_shutdown(
    extent_at_shutdown: LogExtent | None, segments: Segments, *, was_repaired: bool = False
) -> str:
    """Describe how a log has changed since the last clean shutdown; "" if it has not.

    Args:
        was_repaired: the log has got a hole, which changes its bytes and not its offsets.
    """
    if extent_at_shutdown is None:
        return ""
    end = segments.active.next_offset if segments else 0
    if extent_at_shutdown.log_end_offset != end:
        return f"ended at offset {extent_at_shutdown.log_end_offset}, and now at {end}"
    if was_repaired:
        return ""
    last = segments.last_header
    if (extent_at_shutdown.size, extent_at_shutdown.checksum) != (segments.size_bytes, 0 if last is None else last.crc):
        return f"had {extent_at_shutdown.size} bytes, and has {segments.size_bytes} others now"
    return ""

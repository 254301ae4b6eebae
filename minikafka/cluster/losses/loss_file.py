"""`losses.json`: what the leaders had promised when a cluster with a folder was closed.

The next start compares its leaders with these, as if the cluster had kept running. Only that start may use
the file, because a run that was killed, or that of an earlier release, leaves an outdated one behind.

A kill alone loses nothing, because the system has all that the brokers have written. If the files may have lost
records as well, the next start has nothing to compare them with, and says that it cannot list the losses.

The structs are the stored format. Give a new field a default, and never change the meaning of one.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, Literal
from uuid import UUID

import msgspec
from msgspec import Meta, Struct

from minikafka.cluster.losses.causes import Cause, Harm, Standing
from minikafka.cluster.losses.cluster_losses import KEPT_BYTES_MAX, ClusterLosses
from minikafka.cluster.losses.damage import holes_of
from minikafka.cluster.losses.leader_log import LeaderLog, Piece
from minikafka.cluster.losses.leadership import NO_OFFSETS, Leadership
from minikafka.cluster.losses.ledger import merge_by_epoch
from minikafka.cluster.losses.lost_batches import LostBatch
from minikafka.cluster.losses.lost_markers import UnmarkedBatch
from minikafka.cluster.losses.partition_losses import SavedPartition
from minikafka.cluster.nodes.data_directory import JSON_DAMAGE, refuse_directory_on_os_error, replace_file_durably
from minikafka.cluster.nodes.file_hosting import CLUSTER_FILE, FileHosting
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.config.values import LogConfig
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.files.aborted_transactions import AbortedTransaction
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import ProducerEntry
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.stored_watermarks import StoredWatermark, read_watermarks
from minikafka.core.records.batch import Batch, check_crc, split_batches
from minikafka.system import has_rebooted_since_change
from minikafka.unpatched.files import Path

logger = BrokerLogger(__name__)

LOSS_FILE = "losses.json"
_NO_RUN = -1

_Number = Annotated[int, Meta(ge=0, le=2**63 - 1)]
_Ranges = list[tuple[_Number, _Number]]


class _Lost(Struct, omit_defaults=True):
    """A `LostBatch` with its `Cause`."""

    epoch: int
    start: _Number
    end: _Number
    count: _Number
    reason: Literal["failover", "stale_leader", "unflushed", "wiped", "damaged"]
    broker: int
    leader_epoch: int
    previous: int
    setting: str | None = None
    configs: tuple[tuple[str, str], ...] = ()
    batch: bytes | None = None
    open_producer: int | None = None
    is_hidden: bool = False
    commits: dict[str, int] = {}


class _Leader(Struct, omit_defaults=True):
    """A `Leadership`, the outline of its log, and the batches that the brokers' files may lack."""

    broker: int
    epoch: int
    start: _Number
    end: _Number
    committed_end: _Number
    epochs: _Ranges
    acked: _Ranges = []
    blanks: _Ranges = []
    compacted_end: _Number = 0
    transaction_starts: dict[int, int | None] = {}
    unreplicated_markers: dict[int, int] = {}
    aborted: list[tuple[int, int, int, int]] = []
    batches: list[tuple[_Number, _Number, bytes]] = []
    weak_end: _Number | None = None


class _Partition(Struct, omit_defaults=True):
    """A `SavedPartition`. `unrepaired` has the offsets of the lost records that are still holes."""

    topic: str
    partition: _Number
    topic_id: UUID
    leader: _Leader | None = None
    standings: dict[int, tuple[int, int]] = {}
    lost: list[_Lost] = []
    unmarked: list[tuple[int, _Lost, bool]] = []
    damaged: _Ranges = []
    awaited: dict[int, _Ranges] = {}
    unrepaired: _Ranges = []


class _Stored(Struct):
    """The whole file.

    Args:
        run: the value of `runs` in `cluster.json` at the close.
        keeps_list: the next start lists the losses of this run, too.
        emptied: the brokers whose folders were empty at a start that has failed.
        unknown: the partitions whose losses cannot be listed, with the reason.
        doubts: the brokers whose files may lack records that `partitions` does not show, with the reason.
            A later run can use these, too.
    """

    run: int
    keeps_list: bool = False
    harms: dict[int, dict[Harm, int]] = {}
    emptied: list[int] = []
    unknown: list[tuple[UUID, int, str]] = []
    partitions: list[_Partition] = []
    doubts: dict[int, str] = {}


def keep_list_for_next_start(folder: str) -> None:
    """Let the next start of a closed cluster continue its list of losses, because the user did not end that run."""
    file = Path(folder) / LOSS_FILE
    stored = _read(file)
    if stored is not None:
        stored.keeps_list = True
        replace_file_durably(file, msgspec.json.encode(stored))


class LossFile:
    """Carries the losses from the last run to this one, and on. Create it before a broker runs.

    Args:
        config: any config, for the logs that stand for those of the last run.

    Raises:
        DataDirectoryRefused: the file cannot be read.
    """

    def __init__(self, files: FileHosting, losses: ClusterLosses, config: LogConfig) -> None:
        self._file = files.path / LOSS_FILE
        self._losses = losses
        self._has_started = False
        self._harmed: dict[int, str] = {}
        last_run = files.stored.runs
        stored = _read(self._file) or _Stored(_NO_RUN)
        self._doubts = stored.doubts
        self._watermarks: list[Mapping[str, StoredWatermark]] = []
        if stored.run != last_run:
            stored = _Stored(last_run)
            self._watermarks = [read_watermarks(files.storage(broker)) for broker in files.stored.racks]
            if last_run and has_rebooted_since_change(files.path / CLUSTER_FILE):  # each start writes that file
                self._doubts |= dict.fromkeys(files.stored.racks, "the machine has restarted")
        self._emptied = sorted({*stored.emptied, *files.emptied})
        self._doubts |= {broker: f"the folder of broker {broker} was empty" for broker in self._emptied}
        try:
            saved = [_load_partition(each, config, keeps_list=stored.keeps_list) for each in stored.partitions]
        except (KafkaError, ValueError) as error:
            raise _damaged(self._file, error) from error
        losses.continue_run(saved, stored.harms, self._emptied)
        if stored.keeps_list:
            losses.unknown = {(topic_id, number): reason for topic_id, number, reason in stored.unknown}
        self._known = {(each.topic_id, each.partition) for each in stored.partitions}
        self._earlier_faults = losses.fault_count

    def on_replicas_started(self) -> None:
        """Account for the files that may lack records, now that the metadata is known."""
        self._losses.on_stored_start(self._doubts, self._watermarks, self._known)
        self._emptied, self._known, self._doubts, self._watermarks = [], set(), {}, []

    def note_harmed_disks(self) -> None:
        """Store which disks the faults of this run have harmed, in case the process is killed before `save`."""
        doubts = {
            broker: f"a fault has harmed the disk of broker {broker}"
            for broker, harms in self._losses.harms.items()
            if any(harm != "killed" and number > self._earlier_faults for harm, number in harms.items())
        }
        if doubts != self._harmed:
            self._harmed = doubts
            self._write(_Stored(_NO_RUN, doubts=self._doubts | doubts))

    def on_started(self) -> None:
        """Note that users can see this run's losses, so the next run need not list them."""
        self._has_started = True

    def save(self, run: int) -> None:
        """Write what the leaders have promised."""
        losses = self._losses
        room = _Room()
        states = losses.states()
        if self._doubts:  # the leaders of a failed start say nothing about what the folders had
            states = [each for each in states if (each.topic_id, each.partition.partition) in self._known]
        stored = _Stored(
            run=run,
            keeps_list=not self._has_started,
            harms={broker: dict(harms) for broker, harms in losses.harms.items()},
            emptied=self._emptied,
            unknown=[(*key, reason) for key, reason in losses.unknown.items()],
            partitions=[_store_partition(each, room) for each in states],
            doubts=self._doubts,
        )
        self._write(stored)

    def _write(self, stored: _Stored) -> None:
        """Replace the file. A failure is only logged, because it must not keep the brokers from stopping."""
        try:
            if self._file.parent.exists():
                replace_file_durably(self._file, msgspec.json.encode(stored))
        except DataDirectoryRefused as error:
            logger.warning("the next start cannot find out which records it loses: %s", error)


class _Room:
    """Limits the batches of all leaders in the file."""

    def __init__(self) -> None:
        self._bytes = KEPT_BYTES_MAX

    def take(self, pieces: Iterable[Piece]) -> Iterator[tuple[int, int, bytes]]:
        """Yield the readable pieces while they fit."""
        for piece in pieces:
            if piece.batch is not None:
                if piece.batch.size > self._bytes:
                    return
                self._bytes -= piece.batch.size
                yield piece.start, piece.end, bytes(piece.batch.view)


def _read(file: Path) -> _Stored | None:
    with refuse_directory_on_os_error(file):
        if not file.exists():
            return None
        content = file.read_bytes()
    try:
        return msgspec.json.decode(content, type=_Stored)
    except JSON_DAMAGE as error:
        raise _damaged(file, error) from error


def _damaged(file: Path, error: Exception) -> DataDirectoryRefused:
    return DataDirectoryRefused(f"{file} is damaged: {error}. Delete it; it only serves to list lost records")


def _store_partition(state: SavedPartition, room: _Room) -> _Partition:
    latest = state.latest
    return _Partition(
        topic=state.partition.topic,
        partition=state.partition.partition,
        topic_id=state.topic_id,
        leader=None if latest is None else _store_leader(latest, room),
        standings={broker: (each.end, each.faults_before) for broker, each in state.standings.items()},
        lost=list(map(_store_lost, state.lost)),
        unmarked=[(each.producer, _store_lost(each.lost), each.awaits_marker) for each in state.unmarked],
        damaged=_store_ranges(state.damaged),
        awaited={epoch: _store_ranges(offsets) for epoch, offsets in state.awaited.items()},
        unrepaired=[] if latest is None else _store_ranges(holes_of(latest.log)),
    )


def _load_partition(stored: _Partition, config: LogConfig, *, keeps_list: bool) -> SavedPartition:
    partition = TopicPartition(stored.topic, stored.partition)
    awaited = {epoch: _load_ranges(offsets) for epoch, offsets in stored.awaited.items()}
    lost = list(map(_load_lost, stored.lost))
    unmarked = [UnmarkedBatch(producer, _load_lost(each), awaits) for producer, each, awaits in stored.unmarked]
    if not keeps_list:
        # A hole still stops consumers, so it belongs to every run.
        unrepaired = _load_ranges(stored.unrepaired)
        holes = merge_by_epoch(awaited, {each.epoch: unrepaired for each in lost if each.cause.reason == "damaged"})
        lost = [*each.parts_in(holes) for each in lost]
        unmarked = [each for each in unmarked if not each.lost.is_hidden]
    latest = None
    if stored.leader is not None:
        log = PartitionLog(partition, stored.topic_id, config, MemoryStorage(), name=str(partition))
        latest = _load_leader(stored.leader, log)
    return SavedPartition(
        partition=partition,
        topic_id=stored.topic_id,
        lost=tuple(lost),
        unmarked=tuple(unmarked),
        latest=latest,
        standings={broker: Standing(*each) for broker, each in stored.standings.items()},
        damaged=_load_ranges(stored.damaged),
        awaited=awaited,
    )


def _store_leader(latest: Leadership, room: _Room) -> _Leader:
    log, acked = latest.log, latest.uncommitted_promises()
    # A clean close flushes the other batches, and only the user can remove them after that.
    endangered = (latest.promises() & latest.batches.endangered_offsets) | acked
    return _Leader(
        broker=latest.broker,
        epoch=latest.epoch,
        start=log.log_start_offset,
        end=log.log_end_offset,
        committed_end=latest.committed_end,
        epochs=log.epochs.entries,
        acked=_store_ranges(acked),
        blanks=_store_ranges(latest.blanks),
        compacted_end=latest.batches.compacted_end,
        transaction_starts={producer: entry.transaction_start for producer, entry in log.producers.entries.items()},
        unreplicated_markers=log.producers.transactions.unreplicated,
        aborted=list(log.producers.transactions.aborted),
        weak_end=latest.weak_end,
        batches=[*room.take(latest.batches.read(part.start, part.stop)) for part in endangered],
    )


def _load_leader(stored: _Leader, log: PartitionLog) -> Leadership:
    """Give an empty log the outline of the stored one, and return its leader."""
    log.log_start_offset, log.log_end_offset, log.high_watermark = stored.start, stored.end, stored.committed_end
    log.epochs = EpochCache(stored.epochs)
    for producer, start in stored.transaction_starts.items():
        entry = log.producers.entries[producer] = ProducerEntry()
        entry.transaction_start = start
    log.producers.transactions.unreplicated = stored.unreplicated_markers
    log.producers.transactions.restore_aborted_transactions(AbortedTransaction(*each) for each in stored.aborted)
    pieces = [Piece(start, end, _load_batch(data)) for start, end, data in stored.batches]
    leadership = Leadership(stored.broker, stored.epoch, LeaderLog.of_earlier_run(log, pieces, stored.compacted_end))
    leadership.inherit(stored.committed_end, _load_ranges(stored.acked))
    leadership.weak_end = stored.end if stored.weak_end is None else stored.weak_end
    leadership.blanks = _load_ranges(stored.blanks)
    return leadership


def _store_lost(lost: LostBatch) -> _Lost:
    cause = lost.cause
    assert cause.reason != "returned"
    return _Lost(
        epoch=lost.epoch,
        start=lost.start,
        end=lost.end,
        count=lost.record_count,
        reason=cause.reason,
        broker=cause.broker,
        leader_epoch=cause.leader_epoch,
        previous=cause.previous,
        setting=cause.setting,
        configs=cause.configs,
        batch=None if lost.batch is None else bytes(lost.batch.view),
        open_producer=lost.open_producer,
        is_hidden=lost.is_hidden,
        commits=dict(lost.commits),
    )


def _load_lost(stored: _Lost) -> LostBatch:
    return LostBatch(
        epoch=stored.epoch,
        start=stored.start,
        end=stored.end,
        record_count=stored.count,
        cause=Cause(stored.reason, stored.broker, stored.leader_epoch, stored.previous, stored.setting, stored.configs),
        batch=None if stored.batch is None else _load_batch(stored.batch),
        open_producer=stored.open_producer,
        is_hidden=stored.is_hidden,
        commits=stored.commits,
    )


def _load_batch(data: bytes) -> Batch:
    (batch,) = split_batches(memoryview(data))
    check_crc(batch)
    return batch


def _store_ranges(offsets: NumberRanges) -> list[tuple[int, int]]:
    return [(part.start, part.stop) for part in offsets]


def _load_ranges(stored: Iterable[tuple[int, int]]) -> NumberRanges:
    return NumberRanges(range(*each) for each in stored) or NO_OFFSETS

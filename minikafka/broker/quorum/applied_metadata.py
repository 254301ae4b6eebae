"""Applies the committed part of the metadata log, publishes the result, and writes snapshots.

Counterparts: MetadataLoader, SnapshotGenerator, KafkaMetadataLog.maybeClean. KIP-500, KIP-630,
KIP-876.
"""

from collections import deque
from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from minikafka.broker.services import BrokerServices
from minikafka.core.base.clock import Clock, Timer
from minikafka.core.base.ids import NO_TIMESTAMP, Offset
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_records import decode_record, encode_record
from minikafka.core.quorum.batches import committed_batches
from minikafka.core.quorum.control import kraft_version_record, voters_record
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId, encode_snapshot, snapshot_payloads
from minikafka.core.records.record_parser import DecodedRecord
lazy from minikafka.core.metadata.snapshot import delta_between, image_records

PARTITIONS_AT_ONCE = 50
"""How many partitions change their roles in one turn of the event loop, in a large change."""

LARGE_CHANGE = 200
"""The least number of changed partitions for which a change is applied in parts."""

_RECORDS_BETWEEN_SNAPSHOTS = 2000
_RECORDS_PER_PARTITION = 10


class AppliedMetadata:
    """Applies committed records to the metadata image and publishes each new image.

    A large change gives the replicas their new roles in several turns of the event loop, because
    the broker would otherwise send no heartbeat for too long. The new image follows at the end.

    With `metadata.apply.delay.ms`, a record is applied that long after its commit. This stands
    for the queue of Kafka's MetadataLoader.

    Args:
        apply_partition_changes: called with a newer image and a part of its changes of
            partitions; returns False if the broker takes no roles yet.
        publish: called with each newly applied image, its changes, and those of them that
            `apply_partition_changes` did not get.
        on_snapshot: called with each snapshot that this broker has written, and its image.
    """

    def __init__(
        self,
        services: BrokerServices,
        machine: QuorumMachine,
        apply_partition_changes: Callable[[MetadataImage, MetadataDelta], bool],
        publish: Callable[[MetadataImage, MetadataDelta, MetadataDelta], None],
        on_snapshot: Callable[[SnapshotId, MetadataImage], None],
    ) -> None:
        self._config = services.config
        self._metadata = services.metadata
        self._machine = machine
        self._log = machine.log
        self._apply_partition_changes = apply_partition_changes
        self._publish = publish
        self._later = services.turns.later
        self._timer: Timer | None = None
        self._rest: deque[Callable[[], object]] = deque()  # steps of a large change
        self._delay_s = services.config.metadata_apply_delay_ms / 1000
        self._delayed: deque[tuple[Offset, Timer]] = deque()  # the commits of one delay
        self._committed: Offset = 0
        self.holds = 0  # no record is applied while this is positive
        self._snapshots = SnapshotKeeper(machine, services.config, services.clock, on_snapshot)

    def start(self) -> None:
        """Load the latest snapshot on the disk."""
        latest = self._machine.snapshots.latest
        if latest is not None:
            self.load_snapshot(latest)

    def on_records_committed(self) -> None:
        """Apply the newly committed records, now or after the delay."""
        if self._delay_s:
            timer = self._later(self._delay_s, self._on_metadata_delay_elapsed)
            self._delayed.append((self._committed, timer))
            self._metadata.changed.notify_watchers()  # the controller answers at the commit
        self._committed = self._log.high_watermark
        self.apply_committed()

    def _on_metadata_delay_elapsed(self) -> None:
        self._delayed.popleft()
        self.apply_committed()

    def apply_committed(self) -> None:
        """Apply the committed records that are not delayed, and publish the new image."""
        if self._rest:
            # `_apply_next_chunk` applies them after the current change.
            self._metadata.changed.notify_watchers()
            return
        start = self._metadata.image.offset
        end = self._delayed[0][0] if self._delayed else self._log.high_watermark
        if end <= start or self.holds:
            return
        records = []
        size = 0
        epoch = self._metadata.image.epoch
        timestamp_ms = NO_TIMESTAMP
        for batch in committed_batches(self._log, start, end):
            records += [decode_record(payload) for payload in batch.payloads]
            size += sum(map(len, batch.payloads))
            epoch = batch.epoch
            timestamp_ms = batch.timestamp_ms
        image, delta = self._metadata.image.apply(records, end, epoch)
        # A topic may have been created again with the same name.
        removed = MetadataDelta(topics_removed=delta.topics_removed)
        if len(delta.partitions_changed) < LARGE_CHANGE or not self._apply_partition_changes(image, removed):
            self._install_image(image, delta, delta)
            self._snapshots.maybe_write_snapshot(image, size, timestamp_ms)
            return
        parts, rest = _split_delta_into_chunks(delta)
        self._rest.extend(partial(self._apply_partition_changes, image, part) for part in parts)
        self._rest.append(partial(self._install_image, image, delta, rest))
        self._rest.append(partial(self._snapshots.maybe_write_snapshot, image, size, timestamp_ms))
        self._metadata.changed.notify_watchers()
        self._apply_next_chunk()

    def _apply_next_chunk(self) -> None:
        """Take the next step of a large change."""
        self._rest.popleft()()
        if self._rest:
            self._timer = self._later(0, self._apply_next_chunk)
        else:
            self._timer = None
            self.apply_committed()

    @property
    def is_applying_large_change(self) -> bool:
        """True while a large change is applied, which the image does not have yet."""
        return bool(self._rest)

    def close(self) -> None:
        """Take no further step."""
        if self._timer is not None:
            self._timer.cancel()
        while self._delayed:
            self._delayed.pop()[1].cancel()

    def load_snapshot(self, snapshot: SnapshotId) -> None:
        """Replace the image by the content of a snapshot."""
        self.close()
        while self._rest:
            self._rest.popleft()()
        payloads = snapshot_payloads(self._machine.snapshots.batches(snapshot))
        image, _ = MetadataImage.empty(self._config).apply([decode_record(payload) for payload in payloads], *snapshot)
        self._snapshots.reset_byte_count_and_timer()
        delta = delta_between(self._metadata.image, image)
        self._install_image(image, delta, delta)

    def _install_image(self, image: MetadataImage, delta: MetadataDelta, unapplied_delta: MetadataDelta) -> None:
        self._snapshots.update_partition_count(self._metadata.image, image, delta)
        self._metadata.image = image
        self._publish(image, delta, unapplied_delta)


def _split_delta_into_chunks(delta: MetadataDelta) -> tuple[list[MetadataDelta], MetadataDelta]:
    """Return parts of the changes of partitions, and the last part with all other changes."""
    changed = delta.partitions_changed
    *parts, last = (changed[first : first + PARTITIONS_AT_ONCE] for first in range(0, len(changed), PARTITIONS_AT_ONCE))
    return [MetadataDelta(partitions_changed=part) for part in parts], replace(
        delta, partitions_changed=last, topics_removed=()
    )


class SnapshotKeeper:
    """Writes snapshots of the metadata and deletes the log segments that they replace.

    Every broker, voter or not, writes its own snapshots.

    Args:
        on_written: called with each new snapshot and its image.
    """

    def __init__(
        self,
        machine: QuorumMachine,
        config: BrokerConfig,
        clock: Clock,
        on_written: Callable[[SnapshotId, MetadataImage], None],
    ) -> None:
        self._machine = machine
        self._clock = clock
        self._on_written = on_written
        self._max_bytes = config.metadata_log_max_record_bytes_between_snapshots
        self._max_interval_ms = config.metadata_log_max_snapshot_interval_ms
        self._retention_bytes = config.metadata_max_retention_bytes
        self._retention_ms = config.metadata_max_retention_ms
        self._has_own_retention = any("metadata.max.retention." in name for name in config.explicit)
        self._bytes = 0
        self._since_ms = clock.monotonic_ms()
        self._partition_count = 0

    def update_partition_count(self, old: MetadataImage, new: MetadataImage, delta: MetadataDelta) -> None:
        """Follow the number of partitions, which indicates the size of a snapshot."""
        for name in delta.changed_topic_names:
            if name in old.topics:
                self._partition_count -= len(old.topics[name].partitions)
            if name in new.topics:
                self._partition_count += len(new.topics[name].partitions)

    def maybe_write_snapshot(self, image: MetadataImage, size: int, timestamp_ms: int) -> None:
        """Write a snapshot and clean up, if a limit of size or time is reached.

        Args:
            size: bytes of the records that were applied since the last image.
            timestamp_ms: wall-clock time of the last of these records.
        """
        self._bytes += size
        waited_ms = self._clock.monotonic_ms() - self._since_ms
        if self._bytes >= self._max_bytes or 0 < self._max_interval_ms <= waited_ms:
            self._write_snapshot(image, timestamp_ms)
            self._machine.apply_retention(self._retention_bytes, self._retention_ms, self._clock.wall_ms())
        elif self._is_log_much_larger_than_snapshot(image):
            # The records since the previous snapshot stay, for followers that are a little behind.
            self._machine.apply_retention(0, -1, self._clock.wall_ms())
            self._write_snapshot(image, timestamp_ms)

    def _is_log_much_larger_than_snapshot(self, image: MetadataImage) -> bool:
        """Return True if the log has many more records than a new snapshot would have.

        DIVERGENCE(short-metadata-log): the log is in memory, where each fault would add to it.
        """
        latest = self._machine.snapshots.latest
        count = image.offset - (0 if latest is None else latest.end_offset)
        if self._has_own_retention or count < _RECORDS_BETWEEN_SNAPSHOTS:
            return False
        return count > _RECORDS_PER_PARTITION * self._partition_count

    def reset_byte_count_and_timer(self) -> None:
        """Reset the limits after a new snapshot."""
        self._bytes = 0
        self._since_ms = self._clock.monotonic_ms()

    def _write_snapshot(self, image: MetadataImage, timestamp_ms: int) -> None:
        self.reset_byte_count_and_timer()
        machine = self._machine
        snapshot = SnapshotId(image.offset, image.epoch)
        voters = machine.history.voters_before(image.offset)
        control: list[DecodedRecord] = []
        if not voters.is_static:
            control.append(kraft_version_record(1, timestamp_ms))
            control.append(voters_record(voters, timestamp_ms))
        payloads = [encode_record(record) for record in image_records(image)]
        data = encode_snapshot(payloads, snapshot, timestamp_ms, control)
        machine.snapshots.write(snapshot, data)
        # Only whole segments can be deleted, so the snapshot starts a new one.
        machine.log.roll()
        self._on_written(snapshot, image)


class MetadataPublisher:
    """Publishes the whole image when it contains the registration, and then each change.

    A broker that restarts first replays old metadata, in which it may still be a leader. If it
    took these roles, it could lead in an epoch that is over, with a disk that has lost records.
    By the time of the registration, the controller has removed the former incarnation from every
    ISR with other members. Counterpart: initialCatchUpFuture of BrokerServer. KIP-631.

    Args:
        apply: takes an image and its changes.
        broker_epoch: returns the epoch of the registration, which is its offset in the metadata
            log; -1 before there is one.

    Attributes:
        begun: True after the first image was published.
    """

    def __init__(self, apply: Callable[[MetadataImage, MetadataDelta], None], broker_epoch: Callable[[], int]) -> None:
        self._apply = apply
        self._broker_epoch = broker_epoch
        self.begun = False

    def publish(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Publish a change, or ignore it before the registration."""
        if self.begun:
            self._apply(image, delta)
        else:
            self.start_if_registered(image)

    def start_if_registered(self, image: MetadataImage) -> None:
        """Start publishing if `image` contains the registration.

        The record and the response of the registration may come in either order; call this
        method on both.
        """
        if not self.begun and 0 <= self._broker_epoch() < image.offset:
            self.begun = True
            self._apply(image, image.delta_from_empty())

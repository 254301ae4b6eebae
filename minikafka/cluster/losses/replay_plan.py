"""Decides which lost records of a topic are safe to write again, and what the topic needs to accept them."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from minikafka.cluster.losses.later_writes import Position, keep_newest, key_positions
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import HEADER_BYTES
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.replication.isr import effective_min_isr
lazy from minikafka.cluster.losses.cluster_losses import ClusterLosses
lazy from minikafka.cluster.losses.lost_batches import Loss, LostBatch
lazy from minikafka.core.base.steps import Steps
lazy from minikafka.core.config.values import LogConfig
lazy from minikafka.core.metadata.image import MetadataImage

_NO_LIMIT_MS = 2**63 - 1
_FRAMING_BYTES_MAX = 32
"""More than the lengths and deltas of a record, or of one of its headers, can take."""


@dataclass(slots=True)
class ReplayPlan:
    """How to write the lost records of a topic again. An index counts the kept records of all its losses.

    Args:
        superseded: the records whose key has a newer record or a tombstone in a compacted topic.
        keyless: the records that the topic refuses, because it has become compacted.
        count: the number of the other records.
        codec: the compression without which a record is too large.
        configs: the topic configs without which a record is refused, or is deleted at once.
        below_min_isr: the partitions that refuse the records until another replica is in sync.
    """

    superseded: list[int] = field(default_factory=list)
    keyless: list[int] = field(default_factory=list)
    count: int = 0
    codec: Codec = Codec.NONE
    configs: dict[str, int] = field(default_factory=dict)
    below_min_isr: list[TopicPartition] = field(default_factory=list)


def fill_plan(
    plan: ReplayPlan, cluster: ClusterLosses, image: MetadataImage, losses: Sequence[Loss], now_ms: int
) -> Steps[None]:
    """Fill an empty plan for the losses of one topic. Each step reads one batch."""
    topic = losses[0].partition.topic
    config = image.topic_config(topic)
    by_partition: dict[TopicPartition, list[LostBatch]] = {}
    for loss in losses:  # ordered by partition
        by_partition.setdefault(loss.partition, []).extend(lost for lost in loss.batches if lost.batch is not None)
    large: list[DecodedRecord] = []
    codecs = {Codec.NONE: None}
    for partition, batches in by_partition.items():
        newest = (yield from _newest_writes(cluster, image, partition, batches)) if config.has_compact_policy else None
        count_before = plan.count
        for lost in batches:
            for record in _records_of(lost):
                index = plan.count + len(plan.superseded) + len(plan.keyless)
                if newest is not None and record.key is None:
                    plan.keyless.append(index)
                elif newest is not None and record.key is not None and newest[record.key] > (lost.epoch, record.offset):
                    plan.superseded.append(index)
                else:
                    plan.count += 1
                    plan.configs.update(_configs_for_timestamp(record.timestamp_ms, config, now_ms))
                    if _may_be_too_large(record, config):
                        large.append(record)
                        codecs[Codec(lost.batch.codec if lost.batch else 0)] = None
            yield
        state = image.topics[topic].partitions[partition.partition]
        if plan.count > count_before and len(state.isr) < effective_min_isr(
            config.min_insync_replicas, len(state.replicas)
        ):
            plan.below_min_isr.append(partition)
    yield from _make_room(plan, large, codecs, config)


def _records_of(lost: LostBatch) -> list[DecodedRecord]:
    records = () if lost.batch is None else decode_records(lost.batch)
    return [record for record in records if lost.start <= record.offset < lost.end]


def _newest_writes(
    cluster: ClusterLosses, image: MetadataImage, partition: TopicPartition, batches: Sequence[LostBatch]
) -> Steps[dict[bytes, Position]]:
    """Return the position of the last write to each lost key, which may be lost too, or in an open transaction."""
    newest: dict[bytes, Position] = {}
    for lost in batches:
        keep_newest(
            newest, ((each.key, (lost.epoch, each.offset)) for each in _records_of(lost) if each.key is not None)
        )
        yield
    leader = cluster.latest_log(image.topics[partition.topic].topic_id, partition.partition)
    if leader is None or not newest:
        return newest
    log = leader.log
    if (writes := cluster.replay.later_writes(log)) is not None:
        keep_newest(newest, writes.positions_in(log))
    # A successor's records can begin below the first lost one, for example where an aborted one was.
    first_epoch = min(lost.epoch for lost in batches)
    starts = [*(lost.start for lost in batches), *(start for epoch, start in log.epochs.entries if epoch > first_epoch)]
    # The log can change between two steps, but these batches cannot.
    for batch in [piece.batch for piece in leader.current_pieces(min(starts), log.log_end_offset)]:
        if batch is None or batch.is_control:
            continue
        if not (batch.is_transactional and log.producers.transactions.is_aborted(batch.producer_id, batch.base_offset)):
            keep_newest(newest, (write for write in key_positions(batch) if write[0] in newest))
        yield
    return newest


def _configs_for_timestamp(timestamp_ms: int, config: LogConfig, now_ms: int) -> Iterator[tuple[str, int]]:
    if timestamp_ms < 0 or config.message_timestamp_type == "LogAppendTime":
        return
    age_ms = now_ms - timestamp_ms
    if config.has_delete_policy and 0 <= config.retention_ms < age_ms:
        yield "retention.ms", -1
    if age_ms > config.message_timestamp_before_max_ms:
        yield "message.timestamp.before.max.ms", _NO_LIMIT_MS
    if -age_ms > config.message_timestamp_after_max_ms:
        yield "message.timestamp.after.max.ms", _NO_LIMIT_MS


def _may_be_too_large(record: DecodedRecord, config: LogConfig) -> bool:
    """Return False if a record fits with any codec, none of which doubles its size."""
    parts = [record.key, record.value, *(part for name, value in record.headers for part in (name.encode(), value))]
    size = HEADER_BYTES + sum(len(part or b"") + _FRAMING_BYTES_MAX for part in parts)
    return 2 * size > config.max_message_bytes


def _make_room(
    plan: ReplayPlan, records: Sequence[DecodedRecord], codecs: Iterable[Codec], config: LogConfig
) -> Steps[None]:
    """Choose the first codec with which each record fits a batch of its own, or else raise the limit."""
    stored = {"producer": None, "uncompressed": Codec.NONE, **{codec.name.lower(): codec for codec in Codec}}
    needed = {}
    for codec in codecs:
        # The limit applies to the batch as it arrives, and as the broker stores it.
        forms = [each for each in dict.fromkeys((codec, stored[config.compression_type])) if each is not None]
        needed[codec] = 0
        for record in records:
            needed[codec] = max(needed[codec], *(build_batch([record], codec=form).size for form in forms))
            yield
        if needed[codec] <= config.max_message_bytes:
            plan.codec = codec
            return
    plan.codec = min(needed, key=needed.__getitem__)
    plan.configs["max.message.bytes"] = needed[plan.codec]

"""Applies the changes between two states of a cluster to a third one.

So the changes of one fixture can stay while the earlier ones of a test or of another fixture are undone.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.snapshots.restored_logs import append_later_batches
from minikafka.cluster.snapshots.saved_cluster import SavedCluster, changed_partitions, have_same_acls
from minikafka.core.base.clock_leads import ClockLeads
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.base.mappings import apply_changes, apply_to_items, changed_keys, with_keys_from
from minikafka.core.log.saved_log import SavedStorage
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage
from minikafka.core.metadata.image_parts import MetadataContent

_CUMULATIVE_TOPICS = (TRANSACTIONS_TOPIC, "_schemas")
"""Their later records can depend on earlier ones, so none is left out."""


def copy_snapshot(saved: SavedCluster) -> SavedCluster:
    """Return a snapshot whose disks can change without affecting `saved`."""
    storages = {broker: SavedStorage(storage, storage.logs) for broker, storage in saved.disks.storages.items()}
    return replace(saved, disks=replace(saved.disks, storages=storages))


def apply_snapshot_difference(base: SavedCluster, before: SavedCluster, after: SavedCluster) -> SavedCluster:
    """Return `base` with the changes from `before` to `after`. Only a restart can restore the result.

    A changed topic is taken from `after`, without the records that `before` has and `base` lacks.
    """
    if before.brokers != after.brokers or base.brokers != before.brokers:
        return after  # replicas cannot move to other brokers here
    base, after = copy_snapshot(base), copy_snapshot(after)
    still_running = {broker: marks for broker, marks in after.marks.items() if broker in before.marks}
    topics = {partition.topic for partition in changed_partitions(before.marks, still_running)}
    # An election changes every topic, and must not keep one whose fixture has ended.
    topics.update(
        name
        for name in changed_keys(before.image.topics, after.image.topics)
        if name in base.image.topics or _shape_of(before.image, name) != _shape_of(after.image, name)
    )

    resources = changed_keys(before.image.configs, after.image.configs)
    topics.update(name for kind, name in resources if kind == TOPIC_RESOURCE)
    for name in sorted(topics):
        count = max(
            len(each.image.topics[name].partitions) if name in each.image.topics else 0 for each in (base, after)
        )
        for number in range(count):
            _take_partition(TopicPartition(name, number), base, before, after)
    marks = {}
    for broker, old in base.marks.items():
        new = after.marks.get(broker, {})
        marks[broker] = with_keys_from(old, new, {each for each in old | new if each.topic in topics})
    ledgers = {
        ledger: ledger.merge(saved, before.ledgers[ledger], after.ledgers[ledger], topics)
        for ledger, saved in base.ledgers.items()
    }
    configured = base if before.given == after.given else after
    running = tuple(sorted(apply_to_items(base.running, before.running, after.running)))
    advanced_by_ms = base.disks.advanced_by_ms + after.disks.advanced_by_ms - before.disks.advanced_by_ms
    return replace(
        base,
        running=running,
        registered=tuple(broker for broker in base.registered if broker in running),
        # The parts had different clocks, so retention counts all their records from now on.
        disks=replace(base.disks, advanced_by_ms=advanced_by_ms, clock_leads=ClockLeads(advanced_by_ms)),
        marks=marks,
        image=_apply_image_difference(base.image, before.image, after.image, topics),
        members=apply_changes(base.members, before.members, after.members),
        ledgers=ledgers,
        given=configured.given,
        configs=configured.configs,
    )


def _shape_of(image: MetadataImage, name: str) -> tuple[TopicId, int] | None:
    topic = image.topics.get(name)
    return None if topic is None else (topic.topic_id, len(topic.partitions))


def _take_partition(partition: TopicPartition, base: SavedCluster, before: SavedCluster, after: SavedCluster) -> None:
    """Give the disks of `base` the replicas that `after` has."""
    name = str(partition)
    topic = after.image.topics.get(partition.topic)
    topic_id = None if topic is None else topic.topic_id
    own, old, new = (_longest_replica(each, partition, topic_id) for each in (base, before, after))
    merged = None
    if (
        partition.topic not in _CUMULATIVE_TOPICS
        and own.end <= old.end <= new.end
        and old.end > 0
        and old.removed == new.removed
    ):
        merged = SavedStorage(MemoryStorage(), {})
        if own.end:
            merged.replace_log(name, own.storage, own.storage.logs.get(name))
        groups = {group for group, _ in after.members}
        append_later_batches(merged, new.storage, after.image, partition, old.end, groups)
    for broker in base.disks.storages.keys() & after.disks.storages.keys():
        source = after.disks.storages[broker]
        if merged is not None and source.list(f"{name}/"):
            source = merged
        base.disks.storages[broker].replace_log(name, source, source.logs.get(name))


class _Replica(NamedTuple):
    """A stored replica. `removed` has its start offset, and the offset up to which it is compacted."""

    end: int
    removed: tuple[int, int]
    storage: SavedStorage


def _longest_replica(saved: SavedCluster, partition: TopicPartition, topic_id: TopicId | None) -> _Replica:
    longest = _Replica(0, (0, 0), SavedStorage(MemoryStorage(), {}))
    for broker, marks in saved.marks.items():
        if partition in marks:
            own_id, start, end, compacted_to = marks[partition]
            if own_id == topic_id and end > longest.end:
                longest = _Replica(end, (start, compacted_to), saved.disks.storages[broker])
    return longest


def _apply_image_difference(
    base: MetadataImage, before: MetadataImage, after: MetadataImage, topics: Collection[str]
) -> MetadataImage:
    fields = {}
    for name in MetadataContent.__struct_fields__:
        original, old, new = (getattr(image, name) for image in (base, before, after))
        if isinstance(new, Mapping):
            fields[name] = apply_changes(original, old, new)
    fields["topics"] = with_keys_from(base.topics, after.topics, topics)
    fields["topic_names"] = {topic.topic_id: name for name, topic in fields["topics"].items()}
    resources = [(TOPIC_RESOURCE, name) for name in topics]
    fields["configs"] = with_keys_from(fields["configs"], after.configs, resources)
    return replace(base, **fields, acls=base.acls if have_same_acls(before, after) else after.acls)

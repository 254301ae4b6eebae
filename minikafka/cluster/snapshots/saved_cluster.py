"""The content of a cluster snapshot, and how two states of a cluster differ."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from minikafka.broker.connected_clients import ConnectedClients
from minikafka.cluster.losses.cluster_losses import SavedLosses
from minikafka.cluster.nodes.local_hosting import Disks, LocalHosting
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.views.known_commits import CommitPoints
from minikafka.core.base.config import BrokerConfig
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage
from minikafka.core.metadata.image_parts import MetadataContent
from minikafka.core.quorum.voters import VoterSet
from minikafka.faults import Fault

Member: TypeAlias = tuple[str, str]
"""A group id and a member id."""

LogOffsetsByBroker: TypeAlias = dict[int, dict[TopicPartition, tuple[TopicId, int, int, int]]]
"""By broker, values for each log. Without a fault or a restore, they change if the log does."""


class SavedCluster(Struct, frozen=True, eq=False):
    """The state of a cluster at one moment.

    Args:
        number: counts the snapshots of the cluster.
        fault_count: the number of faults that the cluster has had.
        registered: the running brokers whose registration was valid.
        members: each with the partition of its coordinator.
        clients: not copied, because they outlive a broker that crashes.
        commit_points: the high watermarks of replicas that were no longer open.
        losses: the lost records, and the promises of leaders that the disks do not show.
        registry_faults: the faults of the schema registry, which a restore does not end.
    """

    number: int
    fault_count: int
    brokers: tuple[int, ...]
    running: tuple[int, ...]
    registered: tuple[int, ...]
    hosting: LocalHosting
    disks: Disks
    marks: LogOffsetsByBroker
    image: MetadataImage
    voters: VoterSet
    given: Mapping[str, ConfigInput]
    configs: Mapping[int, BrokerConfig]
    members: Mapping[Member, int]
    clients: Collection[ConnectedClients]
    commit_points: CommitPoints
    losses: SavedLosses
    registry_faults: frozenset[Fault]


class ClusterSnapshot(Struct, frozen=True, eq=False):
    """A saved cluster state. Get it from `snapshot`, and pass it to that cluster's `restore`.

    It stays valid while the cluster changes, and can be restored any number of times.
    """

    _saved: SavedCluster

    __repr__ = object.__repr__


def to_snapshot(saved: SavedCluster) -> ClusterSnapshot:
    """Return the opaque form that users get."""
    return ClusterSnapshot(saved)


def from_snapshot(snapshot: ClusterSnapshot) -> SavedCluster:
    """Return the content of a snapshot."""
    return snapshot._saved  # noqa: SLF001 - hidden only from users


def log_offsets_by_broker(nodes: Mapping[int, Node]) -> LogOffsetsByBroker:
    """Return the marks of all logs of the running brokers."""
    marks: LogOffsetsByBroker = {}
    for broker, node in nodes.items():
        logs = [replica.log for replica in node.broker.replicas]
        marks[broker] = {
            log.partition: (log.topic_id, log.log_start_offset, log.log_end_offset, log.compacted_to) for log in logs
        }
    return marks


def changed_partitions(before: LogOffsetsByBroker, after: LogOffsetsByBroker) -> set[TopicPartition]:
    """Return the partitions with a replica that was changed, created or deleted."""
    changed: set[TopicPartition] = set()
    for broker, marks in after.items():
        changed.update(partition for partition, _ in before[broker].items() ^ marks.items())
    return changed


def apply_snapshot_difference(base: SavedCluster, before: SavedCluster, after: SavedCluster) -> SavedCluster:
    """Return `base` with the changes from `before` to `after`. Do not use `base` afterwards.

    The same brokers must be running in all three. A changed topic is taken from `after` as a whole.
    """
    topics = {partition.topic for partition in changed_partitions(before.marks, after.marks)}
    topics.update(_changed_keys(before.image.topics, after.image.topics))
    resources = _changed_keys(before.image.configs, after.image.configs)
    topics.update(name for kind, name in resources if kind == TOPIC_RESOURCE)
    marks = {}
    for broker, old in base.marks.items():
        new = after.marks[broker]
        partitions = [partition for partition in old | new if partition.topic in topics]
        marks[broker] = _copy_with_keys_from(old, new, partitions)
        source = after.disks.storages[broker]
        for name in map(str, partitions):
            base.disks.storages[broker].replace_log(name, source, source.logs.get(name))
    members = _changed_keys(before.members, after.members)
    with_losses = [partition for partition in {**base.losses, **after.losses} if partition.topic in topics]
    configured = base if before.given == after.given else after
    return replace(
        base,
        marks=marks,
        image=_apply_image_difference(base.image, before.image, after.image, topics),
        members=_copy_with_keys_from(base.members, after.members, members),
        losses=_copy_with_keys_from(base.losses, after.losses, with_losses),
        given=configured.given,
        configs=configured.configs,
        registry_faults=(base if before.registry_faults == after.registry_faults else after).registry_faults,
    )


def _apply_image_difference(
    base: MetadataImage, before: MetadataImage, after: MetadataImage, topics: Collection[str]
) -> MetadataImage:
    fields = {}
    for name in MetadataContent.__struct_fields__:
        original, old, new = (getattr(image, name) for image in (base, before, after))
        if isinstance(new, Mapping):
            fields[name] = _copy_with_keys_from(original, new, _changed_keys(old, new))
    fields["topics"] = _copy_with_keys_from(base.topics, after.topics, topics)
    fields["topic_names"] = {topic.topic_id: name for name, topic in fields["topics"].items()}
    resources = [(TOPIC_RESOURCE, name) for name in topics]
    fields["configs"] = _copy_with_keys_from(fields["configs"], after.configs, resources)
    return replace(base, **fields, acls=base.acls if have_same_acls(before, after) else after.acls)


def have_same_acls(image: MetadataImage, other: MetadataImage) -> bool:
    """Return True if two images have the same ACLs."""
    return set(image.acls or ()) == set(other.acls or ())


def _changed_keys(old: Mapping[Any, Any], new: Mapping[Any, Any]) -> list[Any]:
    return [key for key in {**old, **new} if old.get(key) != new.get(key)]


def _copy_with_keys_from(original: Mapping[Any, Any], new: Mapping[Any, Any], keys: Collection[Any]) -> dict[Any, Any]:
    """Return a copy of `original` in which these keys are as in `new`, or absent as there."""
    kept = {key: value for key, value in original.items() if key not in keys}
    return kept | {key: value for key, value in new.items() if key in keys}

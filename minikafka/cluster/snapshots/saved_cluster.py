"""The content of a cluster snapshot, and how two states of a cluster differ."""

from collections.abc import Mapping
from typing import Any, TypeAlias

from msgspec import Struct

from minikafka.broker.ledgers import Ledger, Restoration
from minikafka.cluster.nodes.local_hosting import Disks, LocalHosting
from minikafka.cluster.nodes.node import Node
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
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
        ledgers: the state of each of `Brokers.ledgers`.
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
    ledgers: Mapping[Ledger[Any], object]
    registry_faults: frozenset[Fault]

    def restore_ledgers(self, restoration: Restoration) -> None:
        """Put each ledger back."""
        for ledger, saved in self.ledgers.items():
            ledger.restore(saved, restoration)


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


def have_same_acls(image: MetadataImage, other: MetadataImage) -> bool:
    """Return True if two images have the same ACLs."""
    return set(image.acls or ()) == set(other.acls or ())

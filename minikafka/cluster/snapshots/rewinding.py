"""Restores a snapshot in the running brokers, by replacing only the logs that have changed.

Each broker drops its replicas of the changed partitions, as after a reassignment, and gets their
files from the snapshot. The controller then gives these partitions a new leader epoch, so the
brokers open them and load their coordinators. It also deletes the topics that are new.

This undoes records, offsets, groups, transactions and new topics. `can_restore_without_restart`
is false after any other change, and `restoring` then restarts the brokers.
"""

from collections.abc import Collection, Iterator
from operator import attrgetter

from msgspec.structs import asdict, replace

from minikafka.broker.broker import Broker
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.broker.fetch.fetch_sessions import ParkedFetch
from minikafka.broker.ledgers import Restoration
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.snapshots.restored_logs import LogsAfterSnapshot
from minikafka.cluster.snapshots.saved_cluster import (
    SavedCluster,
    changed_partitions,
    have_same_acls,
    log_offsets_by_broker,
)
from minikafka.core.base.decisions import Cause, Decision
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage
from minikafka.core.metadata.image_parts import MetadataContent, PartitionImage, TopicImage
from minikafka.core.metadata.metadata_records import MetadataRecord, PartitionChanged, TopicRemoved

_HANDLED = ("brokers", "topics", "topic_names", "configs", "next_producer_id", "acls")
_other_metadata = attrgetter(*(name for name in MetadataContent.__struct_fields__ if name not in _HANDLED))
_without_epochs = attrgetter(*(name for name in PartitionImage.__struct_fields__ if not name.endswith("_epoch")))


def can_restore_without_restart(brokers: Brokers, saved: SavedCluster) -> bool:
    """Return True if only logs have changed, and topics were added. There was no fault."""
    running = tuple(sorted(brokers.nodes))
    controller_id = brokers.view.controller()
    if controller_id is None or not running == brokers.node_ids == saved.running:
        return False
    if not brokers.ids == saved.brokers == saved.registered:
        return False
    controller = brokers.nodes[controller_id].broker.quorum.controller
    assert controller is not None
    image = controller.image
    return (
        brokers.given == saved.given
        and brokers.nodes[controller_id].broker.quorum.machine.voter_set.ids == saved.voters.ids
        and all(_is_rewindable(node.broker, image) for node in brokers.nodes.values())
        and _only_adds_topics(saved.image, image)
    )


def _is_rewindable(broker: Broker, newest_image: MetadataImage) -> bool:
    # Quotas, client metrics and share groups have state that is in no log.
    return (
        broker.image.offset == newest_image.offset
        and (broker.lifecycle.is_unfenced or not broker.config.broker_registration_enable)
        and not broker.config.metadata_apply_delay_ms
        and broker.quotas is None
        and "telemetry" not in vars(broker)
        and "shares" not in vars(broker)
        and SHARE_STATE_TOPIC not in newest_image.topics
    )


def _only_adds_topics(old: MetadataImage, new: MetadataImage) -> bool:
    configs = {
        (kind, name): values
        for (kind, name), values in new.configs.items()
        if kind != TOPIC_RESOURCE or name in old.topics
    }
    return (
        configs == old.configs
        and _other_metadata(old) == _other_metadata(new)
        and have_same_acls(old, new)
        and all(_is_same_except_epochs(topic, new.topics.get(name)) for name, topic in old.topics.items())
    )


def _is_same_except_epochs(old: TopicImage, new: TopicImage | None) -> bool:
    if old == new:
        return True
    return (
        new is not None
        and old.topic_id == new.topic_id
        and [*map(_without_epochs, old.partitions)] == [*map(_without_epochs, new.partitions)]
    )


async def rewind_logs_to_snapshot(
    brokers: Brokers,
    saved: SavedCluster,
    continued_logs: LogsAfterSnapshot,
    restoration: Restoration,
    keep_clients: bool,
) -> int:
    """Put the changed logs back; return the metadata offset at which the brokers serve them.

    Hold the servers for clients first.
    """
    for node in brokers.nodes.values():
        _reset_client_state_as_after_restart(node, keep_clients)
    changed = changed_partitions(saved.marks, log_offsets_by_broker(brokers.nodes))
    changed.update(_classic_group_partitions(brokers))
    continued_logs.find_newest_replicas(brokers.view, (), saved.disks, saved.registered, only_partitions=changed)
    kept = continued_logs.image.topics
    partitions = sorted(partition for partition in changed if partition.topic in kept)
    image = brokers.view.image()
    saved.restore_ledgers(restoration._replace(partitions=dict.fromkeys(partitions)))
    dropped = []
    for partition in partitions:
        name = str(partition)
        for broker in brokers.view.partition_image(*partition).replicas:
            dropped.append(brokers.nodes[broker].broker.replicas.stop_hosting_partition(partition))
            source = saved.disks.storages[broker]
            saved.hosting.memory_storage(broker).replace_log(name, source, source.logs.get(name))
    continued_logs.extend_restored_logs(saved.hosting.storage, image)
    for log in dropped:
        log.free_batches_in_memory()
    records = tuple(_metadata_records_for_rewind(image, kept, partitions))
    controller = brokers.nodes[brokers.view.controller()].broker
    await controller.quorum.run_controller_operation(lambda *_: Decision(records, None, cause=Cause("restore")))
    return controller.image.offset


def _reset_client_state_as_after_restart(node: Node, keep_clients: bool) -> None:
    """End the requests of clients, and forget what a restarted broker would not know."""
    broker = node.broker
    broker.purgatory.expire_all(ParkedFetch)
    node.fail_pending_calls()
    for server in node.client_servers:
        for connection in server.connections:
            if not (keep_clients and connection.is_open_and_idle):
                connection.abort("the cluster was restored")
    broker.fetch_sessions.close_consumer_sessions()
    broker.groups.internal_topics.refused.clear()
    # Otherwise retention would delete records with old timestamps during an arbitrary test.
    broker.work.restart_periodic_timers()


def _classic_group_partitions(brokers: Brokers) -> Iterator[TopicPartition]:
    """Yield the partitions of classic groups that are in use.

    Such a group writes no record until a rebalance ends, so its log does not show every change.
    """
    for node in brokers.nodes.values():
        for runner in node.broker.groups.all_runners():
            if runner.coordinator.has_classic_group_in_use():
                yield runner.partition.topic_partition


def _metadata_records_for_rewind(
    image: MetadataImage, kept_topics: Collection[str], partitions: Collection[TopicPartition]
) -> Iterator[MetadataRecord]:
    for name, topic in image.topics.items():
        if name not in kept_topics:
            yield TopicRemoved(topic.topic_id)
    for name, number in partitions:
        topic = image.topics[name]
        state = topic.partitions[number]
        # Only a change of the leader begins an epoch. Brokers apply both records together.
        for leader in (NO_LEADER, state.leader):
            state = replace(
                state,
                leader=leader,
                leader_epoch=state.leader_epoch + (leader != state.leader),
                partition_epoch=state.partition_epoch + 1,
            )
            yield PartitionChanged(topic.topic_id, number, **asdict(state))

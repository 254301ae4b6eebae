"""The faults, logins and callbacks of a cluster: what a fixture can set up that is on no disk.

`restore` ends the faults. The reset of a shared cluster then puts those of its fixtures back.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import asdict, replace

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import broker_faults_of, brokers_of, schema_registry_of, waits_of
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.core.base.mappings import apply_changes, apply_to_items
from minikafka.core.metadata.image import MetadataImage
from minikafka.faults import DropConnects, Fault, LinkFault, NetworkPartition, Pause
lazy from minikafka.broker.requests.fault_rules import ActiveFault
lazy from minikafka.schema_registry.registry_faults import RemainingFault


class Arrangement(Struct, frozen=True):
    """The faults, logins and callbacks of a cluster at one moment.

    Args:
        rules: the request faults, each with its `counts`.
        frozen: by broker, the stale metadata that it serves.
        certificates: by broker, its rotated keys, and whether they are invalid.
    """

    rules: dict[ActiveFault, tuple[int, int]]
    links: tuple[LinkFault, ...]
    pauses: dict[int, Pause]
    frozen: dict[int, MetadataImage]
    certificates: dict[int, tuple[Mapping[str, bytes], bool]]
    callbacks: tuple[Callable[[Fault], None], ...]
    is_registry_stopped: bool
    registry_failure: RemainingFault | None
    registry_users: Mapping[str, str] | None


def save_arrangement(cluster: AsyncCluster) -> Arrangement:
    """Return the present arrangement."""
    brokers, faults, registry = brokers_of(cluster), broker_faults_of(cluster), schema_registry_of(cluster)
    assert isinstance(brokers.hosting, LocalHosting)
    rules = brokers.traffic.rules
    views = {broker: node.broker.metadata.frozen for broker, node in brokers.nodes.items()}
    server = registry.server if registry.is_open else None
    return Arrangement(
        rules={fault: fault.counts for fault in (() if rules is None else rules.active)},
        links=tuple(brokers.hosting.link_faults),
        pauses={broker: faults.pauses[broker] for broker, node in brokers.nodes.items() if node.paused},
        frozen={broker: image for broker, image in views.items() if image is not None},
        certificates={
            broker: (keys, faults.has_invalid_certificate(broker)) for broker, keys in brokers.rotated_keys.items()
        },
        callbacks=tuple(brokers.on_fault),
        is_registry_stopped=server is not None and not server.is_running,
        registry_failure=None if server is None else server.faults.remaining,
        registry_users=None if server is None else server.users,
    )


async def put_arrangement_back(cluster: AsyncCluster, saved: Arrangement, image: MetadataImage) -> None:
    """Set the faults and logins up again after a restore of a snapshot with this image."""
    brokers, faults = brokers_of(cluster), broker_faults_of(cluster)
    hosting = brokers.hosting
    assert isinstance(hosting, LocalHosting)
    running = brokers.nodes.keys()
    with hosting.mute_fault_callbacks():
        await _put_registry_back(cluster, saved)
        for broker in saved.certificates.keys() & brokers.node_ids:
            faults.use_certificate(broker, *saved.certificates[broker])
            hosting.fault_count += 1
        for broker in sorted(saved.frozen.keys() & running):
            faults.freeze_metadata(broker)
            node = brokers.nodes[broker]
            node.broker.metadata.frozen = _with_epochs_of(saved.frozen[broker], node.broker.image)
        for fault, progress in saved.rules.items():
            assert brokers.traffic.rules is not None
            brokers.traffic.rules.put_back(fault, progress)
            brokers.traffic.rules_added += 1
        for link in saved.links:
            if not isinstance(link, DropConnects) or link.broker in running:
                hosting.apply_link_fault(link)
        for broker in sorted(saved.pauses.keys() & running):
            faults.pause(broker, saved.pauses[broker].seconds)
    if saved.pauses or any(isinstance(link, NetworkPartition) for link in saved.links):
        # The restore has let the brokers register again. If their fencing had another cause, it does not recur.
        with suppress(TimeoutError):
            await waits_of(cluster).wait_for_step(
                lambda: _has_failed_over_as(brokers.view.image(), image), "the faults have not taken effect"
            )


async def _put_registry_back(cluster: AsyncCluster, saved: Arrangement) -> None:
    registry = schema_registry_of(cluster)
    if not registry.is_open:
        return
    server = registry.server
    server.set_users(saved.registry_users)
    if server.faults.remaining != saved.registry_failure:
        server.faults.clear_fault()
        server.faults.remaining = saved.registry_failure
    if server.is_running == saved.is_registry_stopped:
        await (registry.stop_schema_registry if server.is_running else registry.start_schema_registry)()


def _with_epochs_of(stale: MetadataImage, current: MetadataImage) -> MetadataImage:
    """Return stale metadata with the epochs after a restore, so that it is no staler than it was."""
    topics = dict(stale.topics)
    for name, topic in stale.topics.items():
        if name in current.topics:
            partitions = (
                replace(old, leader_epoch=new.leader_epoch) if old.leader == new.leader else old
                for old, new in zip(topic.partitions, current.topics[name].partitions, strict=False)
            )
            topics[name] = replace(topic, partitions=tuple(partitions))
    return replace(stale, topics=topics)


def _has_failed_over_as(image: MetadataImage, saved: MetadataImage) -> bool:
    """Return True if no broker is unfenced, and no replica in sync, that was not in `saved`."""
    return all(
        image.brokers[broker].fenced for broker, old in saved.brokers.items() if old.fenced and broker in image.brokers
    ) and all(
        set(new.isr) <= set(old.isr)
        for name, topic in saved.topics.items()
        if name in image.topics
        for old, new in zip(topic.partitions, image.topics[name].partitions, strict=False)
    )


def apply_arrangement_difference(base: Arrangement, before: Arrangement, after: Arrangement) -> Arrangement:
    """Return `base` with the changes from `before` to `after`."""
    fields = asdict(base)
    for name, original in fields.items():
        old, new = getattr(before, name), getattr(after, name)
        if isinstance(new, tuple):
            fields[name] = apply_to_items(original, old, new)
        elif isinstance(new, dict) and name != "registry_users":
            fields[name] = apply_changes(original, old, new)
        elif old != new:
            fields[name] = new
    return Arrangement(**fields)

"""The part of `AsyncCluster` that starts with the topics of Apache Kafka's log directories.

The brokers start as if they had run before: with registrations, metadata and logs on their disks.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from minikafka.broker.broker import incarnation_id
from minikafka.cluster.admin.topics import topic_ready_predicate
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.client.admin_client import default_replication_factor
from minikafka.cluster.importing.segment_files import refuse_import_on_os_error
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.seeds import random_id
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.image_parts import BrokerImage
from minikafka.system import expand_home
from minikafka.unpatched.files import Path, os
lazy from minikafka.cluster.importing.imported_disks import (
    build_broker_storages,
    build_imported_metadata_image,
    describe_imported_topics,
)
lazy from minikafka.cluster.importing.imported_logs import abort_open_transactions, load_log, newest_replica_directories
lazy from minikafka.cluster.importing.partition_directories import find_partitions
lazy from minikafka.cluster.snapshots.restored_metadata import encode_metadata_snapshot, store_metadata

type ImportSource = str | os.PathLike[str] | Sequence[str | os.PathLike[str]]

IMPORT_CONFIG = {"offsets.retention.minutes": 2**31 - 1}
"""Keeps the old offsets of groups."""

_EPOCH = 1
_READY_TIMEOUT_S = 30.0


class Importer:
    """Finds the partitions to import, and fills the disks of the brokers with them.

    Raises:
        ImportRefused: a directory has no partitions, or a file is damaged.
    """

    def __init__(self, source: ImportSource) -> None:

        paths = [source] if isinstance(source, str | os.PathLike) else source
        if not isinstance(paths, Iterable):
            raise TypeError(f"import_from must be a directory or a list of them, not {source!r}")
        with refuse_import_on_os_error():
            self._imported = find_partitions([Path(expand_home(path)) for path in paths])

    def import_logs_into_brokers(self, cluster: Brokers, *, has_default_factor: bool) -> None:
        """Fill the disks of the brokers, before they start.

        Raises:
            ImportRefused: a log is damaged, or it has an old message format.
        """
        hosting = cluster.hosting
        assert isinstance(hosting, LocalHosting)
        config = cluster.configs[cluster.ids[0]]
        now_ms = hosting.clock.wall_ms()
        factor = default_replication_factor(cluster.ids)
        if has_default_factor:
            factor = config.default_replication_factor
        generator = cluster.seeds.new_generator("import")
        with refuse_import_on_os_error():
            directories = newest_replica_directories(self._imported)
            topics = describe_imported_topics(directories.values(), config, factor, lambda: random_id(generator))
            files = {partition: MemoryStorage() for partition in directories}
            logs = {
                partition: load_log(directory, topics[partition.topic], config, files[partition])
                for partition, directory in directories.items()
            }
        abort_open_transactions(logs.values())
        brokers = self._broker_registrations(cluster)
        image = build_imported_metadata_image(config, brokers, topics, logs, factor, generator)
        disks = hosting.copy_disks({})
        hosting.restore_disks(replace(disks, storages=build_broker_storages(image, logs, files)))
        offset = len(brokers) + 1
        image = replace(image, offset=offset)
        checkpoint = encode_metadata_snapshot(image, _EPOCH, cluster.first_voters, now_ms)
        for broker in cluster.node_ids:
            store_metadata(hosting.storage(broker), offset, _EPOCH, checkpoint)

    def _broker_registrations(self, cluster: Brokers) -> dict[int, BrokerImage]:
        """Return the brokers as they will register, with ports that are reserved for them."""
        hosting = cluster.hosting
        brokers = {}
        for epoch, broker in enumerate(cluster.ids, 1):
            listeners = hosting.prepare_broker_environment(broker, cluster.listeners).listeners
            listeners = hosting.assign_listener_ports(listeners)
            cluster.bound_listeners[broker] = listeners
            advertised = tuple(listener.advertised_listener for listener in listeners if listener.is_advertised)
            brokers[broker] = BrokerImage(
                broker,
                epoch,
                incarnation_id(cluster.seeds_for_next_start(broker)),
                advertised[0].host,
                advertised[0].port,
                cluster.configs[broker].broker_rack,
                fenced=False,
                listeners=advertised if len(advertised) > 1 else (),
            )
        return brokers

    async def wait_for_leaders(self, view: ClusterView, waits: Waits) -> None:
        """Wait until each partition has a leader."""
        for name in {directory.partition.topic: None for directory in self._imported}:
            topic = view.image().topics[name]
            ready = topic_ready_predicate(view, name, topic.topic_id)
            await waits.wait_for_step(ready, f"a partition of {name!r} has no leader", timeout=_READY_TIMEOUT_S)

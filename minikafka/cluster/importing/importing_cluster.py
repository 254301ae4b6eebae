"""The part of `AsyncCluster` that starts with the topics of Apache Kafka's log directories.

The brokers start as if they had run before: with registrations, metadata and logs on their disks.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, TypeAlias

from msgspec.structs import replace

from minikafka.broker.broker import incarnation_id
from minikafka.cluster.cluster_topics import topic_is_ready
from minikafka.cluster.hosting import Hosting, LocalHosting
from minikafka.cluster.importing.import_refused import reading_files
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.listeners.reserved_ports import ReservedPorts
from minikafka.cluster.node import Node
from minikafka.cluster.observe import ClusterView
from minikafka.core.base.clock import Clock
from minikafka.core.base.config import BrokerConfig
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.image_parts import BrokerImage
from minikafka.core.quorum.voters import VoterSet

if TYPE_CHECKING:
    from minikafka.cluster.importing.partition_directories import PartitionDirectory
    from minikafka.core.base.addresses import ClientListener

__all__ = ["ImportSource", "ImportingCluster"]

ImportSource: TypeAlias = str | os.PathLike[str] | Sequence[str | os.PathLike[str]]

_EPOCH = 1
_READY_TIMEOUT_S = 30.0


class ImportingCluster:
    """The methods with which `AsyncCluster` starts with imported topics."""

    # Set by AsyncCluster.
    _nodes: dict[int, Node]
    _ids: tuple[int, ...]
    _hosting: Hosting | None
    _view: ClusterView
    _clock: Clock | None
    _seeds: Seeds
    _configs: dict[int, BrokerConfig]
    _voters: VoterSet
    _listeners: ClusterListeners
    _bound_listeners: dict[int, tuple[ClientListener, ...]]
    _reserved_ports: ReservedPorts
    _replication_factor_given: bool

    _imported: Sequence[PartitionDirectory] = ()

    def _next_seeds(self, broker: int) -> Seeds:
        raise NotImplementedError

    async def wait_until(self, predicate: Callable[[], object], timeout: float = 10.0) -> None:
        """Wait until `predicate()` returns true."""
        raise NotImplementedError

    def _find_imported(self, source: ImportSource | None) -> Mapping[str, ConfigInput]:
        """Find the partitions to import, and return the config that keeps the old offsets of groups.

        Raises:
            ImportRefused: a directory has no partitions, or a file is damaged.
        """
        if source is None:
            return {}
        from pathlib import Path

        from minikafka.cluster.importing.partition_directories import find_partitions

        several = [source] if isinstance(source, str | os.PathLike) else source
        if not isinstance(several, Iterable):
            raise TypeError(
                f"import_from must be a directory or a list of them, not {source!r}"
            )
        with reading_files():
            self._imported = find_partitions([Path(each) for each in several])
        return {"offsets.retention.minutes": 2**31 - 1}

    def _import(self) -> None:
        """Fill the disks of the brokers, before they start.

        Raises:
            ImportRefused: a log is damaged, or it has an old message format.
        """
        from minikafka.cluster.importing.imported_disks import imported_image, imported_storages
        from minikafka.cluster.importing.imported_logs import (
            abort_open_transactions,
            load_log,
            newest_copies,
        )
        from minikafka.cluster.importing.imported_topics import imported_topics
        from minikafka.cluster.restored_metadata import metadata_checkpoint, store_metadata

        assert isinstance(self._hosting, LocalHosting)
        assert self._clock is not None
        config, now_ms = self._configs[self._ids[0]], self._clock.wall_ms()
        factor = min(3, len(self._ids))
        if self._replication_factor_given:
            factor = config.default_replication_factor
        generator = self._seeds.generator("import")
        with reading_files():
            found = newest_copies(self._imported)
            topics = imported_topics(
                found.values(), config, factor, lambda: random_id(generator)
            )
            files = {partition: MemoryStorage() for partition in found}
            logs = {
                partition: load_log(each, topics[partition.topic], config, files[partition])
                for partition, each in found.items()
            }
        abort_open_transactions(logs.values())
        brokers = self._registered()
        image = imported_image(config, brokers, topics, logs, factor, generator)
        disks = self._hosting.disks({})
        self._hosting.put_back(replace(disks, storages=imported_storages(image, logs, files)))
        offset = len(brokers) + 1
        image = replace(image, offset=offset)
        checkpoint = metadata_checkpoint(image, _EPOCH, self._voters, now_ms)
        for broker in brokers:
            store_metadata(self._hosting.storage(broker), offset, _EPOCH, checkpoint)

    def _registered(self) -> dict[int, BrokerImage]:
        """Return the brokers as they will register, with ports that are reserved for them."""
        assert self._hosting is not None
        brokers = {}
        for epoch, broker in enumerate(self._ids, 1):
            listeners = self._hosting.place(broker, self._listeners).listeners
            listeners = self._reserved_ports.reserve(listeners)
            self._bound_listeners[broker] = listeners
            advertised = tuple(each.advertised for each in listeners if each.is_advertised)
            brokers[broker] = BrokerImage(
                broker,
                epoch,
                incarnation_id(self._next_seeds(broker)),
                advertised[0].host,
                advertised[0].port,
                self._configs[broker].broker_rack,
                fenced=False,
                listeners=advertised if len(advertised) > 1 else (),
            )
        return brokers

    async def _until_imported(self) -> None:
        """Wait until each partition has a leader."""
        for name in {each.partition.topic: None for each in self._imported}:
            topic = self._view.image().topics[name]
            ready = topic_is_ready(self._view, name, topic.topic_id)
            await self.wait_until(ready, timeout=_READY_TIMEOUT_S)

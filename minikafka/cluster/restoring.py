"""Takes snapshots of a whole cluster in memory, and restores them.

A snapshot copies all disks and the applied metadata in one turn of the event loop. `restore` ends
all brokers as killed processes, puts the disks back, and starts the brokers again on the same
ports.

Rules of this file
    acknowledged-stays: A snapshot has every record that was acknowledged before it.
    numbers-rise: After a restore, no leader epoch, broker epoch or producer id repeats or goes
        back; see `restored_metadata`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Container, Mapping
from itertools import chain
from typing import TYPE_CHECKING

from msgspec import Struct

from minikafka.broker.broker import incarnation_id
from minikafka.broker.purgatory import settled
from minikafka.broker.quorum.quorum_driver import open_quorum_machine
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.local_hosting import Disks, LocalHosting
from minikafka.cluster.node import Node
from minikafka.cluster.request_faults import RequestFaults
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.config import BrokerConfig
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.log.saved_log import SavedLog
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.voters import VoterSet
from minikafka.faults import Heal

if TYPE_CHECKING:
    from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner

RESTORE_TIMEOUT_S = 30.0
"""Time for the brokers to register before `restore` fails."""


class ClusterSnapshot(Struct, frozen=True, eq=False):
    """The state of a cluster at one moment: from `snapshot`, for `restore` of the same cluster.

    It stays valid while the cluster changes, and can be restored any number of times.
    """

    # Ids of all brokers, of those that ran, and of those whose registration was valid.
    _brokers: tuple[int, ...]
    _running: tuple[int, ...]
    _registered: tuple[int, ...]
    _hosting: LocalHosting
    _disks: Disks
    _image: MetadataImage
    _voters: VoterSet
    _given: Mapping[str, ConfigInput]
    _configs: Mapping[int, BrokerConfig]

    __repr__ = object.__repr__


class Snapshots:
    """The part of `AsyncCluster` that saves and restores its state."""

    def __init__(self, brokers: Brokers, waits: Waits, faults: RequestFaults) -> None:
        self._brokers = brokers
        self._waits = waits
        self._faults = faults
        self._restoring = asyncio.Lock()

    async def snapshot(self) -> ClusterSnapshot:
        """Return the state of the cluster, for `restore`.

        It has topics, records, configs, groups with their committed offsets, transactions and
        producers. Every record that was acknowledged is included, and a record that is being
        written may be included.

        Raises:
            RuntimeError: the cluster is simulated or has `data`, or most voters of the metadata
                quorum are down.
        """
        hosting = self._local_hosting()
        nodes = self._brokers.nodes
        newest = max(nodes.values(), key=lambda node: node.broker.image.offset, default=None)
        if newest is None:
            raise RuntimeError("no broker is running: start one before you take a snapshot")
        image = newest.broker.image
        voters = newest.broker.quorum.machine.history.below(image.offset)
        alive = [voter for voter in voters.ids if voter in nodes]
        if 2 * len(alive) <= len(voters):
            message = (
                f"only {len(alive)} of {len(voters)} voters are running: start most of them "
                "before you take a snapshot"
            )
            raise RuntimeError(message)
        return ClusterSnapshot(
            _brokers=self._brokers.ids,
            _running=tuple(sorted(nodes)),
            _registered=tuple(
                broker for broker in sorted(nodes) if _is_registered(nodes[broker], image)
            ),
            _hosting=hosting,
            _disks=hosting.disks({broker: _saved_logs(node) for broker, node in nodes.items()}),
            _image=image,
            _voters=voters,
            _given=self._brokers.given,
            _configs=dict(self._brokers.configs),
        )

    async def restore(self, snapshot: ClusterSnapshot) -> None:
        """Return to the state of a snapshot of this cluster.

        Everything that happened since then is undone: records, topics, configs, groups, and
        brokers that were added or stopped. All faults end, `clock.advance` is undone,
        and `requests` and `connections` are empty. `bootstrap_servers` stays the same.
        Connections of clients are closed, and the clients connect again by themselves. A member
        of a group that has left since the snapshot does not return.

        Raises:
            ValueError: the snapshot is of another cluster.
            OSError: a port is in use.
            TimeoutError: a broker did not register in time.
        """
        hosting = self._local_hosting()
        if not isinstance(snapshot, ClusterSnapshot):
            raise TypeError(f"snapshot must come from snapshot(), not {snapshot!r}")
        if snapshot._hosting is not hosting:
            raise ValueError("the snapshot is of another cluster: restore it there")
        async with self._restoring:
            await self._restore(hosting, snapshot)

    async def _restore(self, hosting: LocalHosting, snapshot: ClusterSnapshot) -> None:
        self._faults.clear()
        self._brokers.rotated_keys.clear()
        await self._brokers.end_faults()
        hosting.change_links(Heal())
        members = {
            member
            for runner in self._group_runners()
            for member in runner.coordinator.members()
        }
        machines = [node.broker.quorum.machine for node in self._brokers.nodes.values()]
        machines += [self._stored_machine(hosting, broker) for broker in self._down()]
        # Clients that connect meanwhile wait until the new process accepts them.
        sockets = {broker: node.sockets() for broker, node in self._brokers.nodes.items()}
        try:
            for broker in sorted(self._brokers.nodes):
                await self._brokers.nodes.pop(broker).kill()
            self._brokers.traffic.journal.clear()
            self._brokers.connections.forget_closed()
            self._put_back(hosting, snapshot, machines)
            for broker in snapshot._running:
                await self._brokers.start_node(broker, sockets.pop(broker, ()))
        finally:
            for unused in chain.from_iterable(sockets.values()):
                if unused is not None:
                    unused.close()
        await self._wait_until_ready(snapshot)
        await self._remove_members_except(members)

    def _local_hosting(self) -> LocalHosting:
        hosting = self._brokers.hosting
        if not isinstance(hosting, LocalHosting):
            raise RuntimeError("a simulated cluster has no snapshots: run the scenario again")
        if self._brokers.files is not None:
            raise RuntimeError(
                "a cluster with files has no snapshots: stop it, and copy its folder instead"
            )
        return hosting

    def _down(self) -> list[int]:
        return [broker for broker in self._brokers.ids if broker not in self._brokers.nodes]

    def _stored_machine(self, hosting: LocalHosting, broker: int) -> QuorumMachine:
        """Return the quorum state of a broker that is down."""
        return open_quorum_machine(
            self._brokers.configs[broker],
            hosting.directory_id(broker),
            self._brokers.first_voters,
            hosting.storage(broker),
            self._brokers.next_seeds(broker),
        )

    def _put_back(
        self, hosting: LocalHosting, snapshot: ClusterSnapshot, machines: list[QuorumMachine]
    ) -> None:
        """Replace all disks by those of the snapshot, with metadata that continues the log."""
        from minikafka.cluster.restored_metadata import (
            fenced_except,
            metadata_checkpoint,
            raised_image,
            store_metadata,
        )

        hosting.put_back(snapshot._disks)
        ends = [machine.log.log_end_offset for machine in machines]
        offset = max(snapshot._image.offset, *ends) + len(snapshot._brokers) + 1
        epoch = max(snapshot._image.epoch, *(machine.epoch for machine in machines))
        image = raised_image(
            fenced_except(snapshot._image, snapshot._registered),
            offset,
            {
                broker: incarnation_id(self._brokers.next_seeds(broker))
                for broker in snapshot._registered
            },
        )
        checkpoint = metadata_checkpoint(
            image, epoch, snapshot._voters, hosting.clock.wall_ms()
        )
        for broker in snapshot._brokers:
            store_metadata(hosting.storage(broker), offset, epoch, checkpoint)
        self._brokers.ids = snapshot._brokers
        self._brokers.given, self._brokers.configs = snapshot._given, dict(snapshot._configs)
        for broker in sorted(self._brokers.starts.keys() - snapshot._disks.storages.keys()):
            del self._brokers.starts[broker]  # `add_broker` gives out its id again

    async def _wait_until_ready(self, snapshot: ClusterSnapshot) -> None:
        """Elect a controller and wait until the brokers are registered."""
        voters = [broker for broker in snapshot._running if broker in snapshot._voters.ids]
        self._brokers.nodes[voters[0]].broker.quorum.campaign()
        deadline = self._local_hosting().time.time() + RESTORE_TIMEOUT_S
        for broker in snapshot._running:
            node = self._brokers.nodes[broker]
            await node.within(node.ready(deadline))

    async def _remove_members_except(self, present: Container[tuple[str, ...]]) -> None:
        """Remove members that have left since the snapshot; other members would wait for them."""
        runners = self._group_runners()
        await self._waits.wait_until(lambda: not any(runner.loading for runner in runners))
        for runner in runners:
            await settled(runner.end_sessions(present))

    def _group_runners(self) -> list[GroupCoordinatorRunner]:
        return [
            runner
            for node in self._brokers.nodes.values()
            for runner in node.broker.groups.all()
        ]


def _is_registered(node: Node, image: MetadataImage) -> bool:
    """Return True if the image has the registration of this process of the broker."""
    broker = image.brokers.get(node.node_id)
    return broker is not None and (
        broker.incarnation_id == node.broker.lifecycle.incarnation_id
    )


def _saved_logs(node: Node) -> dict[str, SavedLog]:
    """Return the state of the logs that have batches; an empty log is quickly read from its files."""
    logs = [partition.log for partition in node.broker.replicas]
    return {log.name: log.save() for log in logs if log.size_bytes}

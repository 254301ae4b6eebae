"""Follows the members of groups with a command, which does not report its partitions as a built-in consumer does."""

import asyncio
import math
from contextlib import suppress
from typing import NamedTuple

from minikafka.bench.experiment import Experiment
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.waits.group_view import DESCRIBED_BY
from minikafka.core.base.errors import KafkaError
from minikafka.core.wire.versions import ApiKey

_POLL_S = 0.25


class Membership(NamedTuple):
    """A group as its coordinator last described it.

    Attributes:
        left_s: the time at which a member was last found to be gone.
    """

    members: frozenset[str] = frozenset()
    is_stable: bool = True
    left_s: float = -math.inf

    def awaits_takeover(self, fault_s: float, working: int) -> bool:
        """Return True if the group still counts on a process that a fault has stopped.

        Args:
            working: the number of its other processes. Each can have several members, or none.
        """
        return not self.is_stable or (self.left_s < fault_s and len(self.members) > working)


class MemberWatch:
    """The memberships of the groups with a command, by group id."""

    def __init__(self, experiment: Experiment, monitor: ClusterMonitor) -> None:
        self.groups = {plan.group: Membership() for plan in experiment.consumers if plan.command}
        self._monitor = monitor

    async def follow(self) -> None:
        """Poll until cancelled."""
        if not self.groups:
            return
        async with self._monitor.open_client() as client:
            while True:
                for group in self.groups:
                    with suppress(KafkaError, OSError):
                        await self._poll(client, group)
                await asyncio.sleep(_POLL_S)

    async def _poll(self, client: RemoteCluster, group: str) -> None:
        monitor = self._monitor
        coordinator = await monitor.find_coordinator(group, client, min(monitor.healthy_brokers(), default=-1))
        if coordinator is None or coordinator in monitor.struck:
            return
        for key in DESCRIBED_BY.values():  # each kind of group has its own request
            shape = {"groups" if key is ApiKey.DESCRIBE_GROUPS else "group_ids": [group]}
            response = await client.request(coordinator, key, {**shape, "include_authorized_operations": False})
            (described,) = response.groups
            if not described.error_code and described.group_state != "Dead":
                members = frozenset(member.member_id for member in described.members)
                former = self.groups[group]
                left_s = monitor.now_s() if former.members - members else former.left_s
                self.groups[group] = Membership(members, described.group_state in ("Stable", "Empty"), left_s)
                return

"""Faults of groups with the consumer protocol that expose one planted bug each.

No profile draws them: this would change the runs of existing seeds.
"""

import asyncio
import uuid
from random import Random
from typing import Any

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import format_base64_uuid
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.fault_state import fault_state
from tests.trials.faults.group import MEMBER_HOST, member_hosts, pick_running_host, send_to_group_coordinator
from tests.trials.faults.steps import (
    are_all_brokers_running,
    partitions_in_latest_metadata,
    restart_if_down,
    run_as_exclusive_fault,
    wait_at_most,
)

__all__ = ["RARE_GROUP_KINDS", "refused_removal", "stubborn_member"]

_EMPTY_WITHIN_S = 20.0
_REBALANCE_MS = 3_000


async def refused_removal(simulation: Simulation, draws: Random) -> None:
    """Kill a member while its coordinator can write nothing, because a follower is down.

    This needs `min.insync.replicas` of all three replicas.
    """
    follower = _find_offsets_topic_follower(simulation)
    host = pick_running_host(simulation, draws, MEMBER_HOST)
    if follower is None or host is None or fault_state(simulation).alone:
        return
    with run_as_exclusive_fault(simulation, "refused_removal"):
        follower.crash()
        host.crash()
        try:
            await asyncio.sleep(draws.uniform(8, 12))
        finally:
            if not follower.up:
                follower.restart()
            restart_if_down(host)


def _find_offsets_topic_follower(simulation: Simulation) -> BrokerHost | None:
    """Return a broker that only follows in `__consumer_offsets`, if all brokers run."""
    states = partitions_in_latest_metadata(simulation, OFFSETS_TOPIC) if are_all_brokers_running(simulation) else []
    leaders = [state.leader for state in states]
    ids = [replica for state in states for replica in state.replicas if replica not in leaders]
    return next((broker for broker in simulation.brokers if broker.id in ids), None)


async def stubborn_member(simulation: Simulation, draws: Random) -> None:
    """Add a member that sends heartbeats and never gives up a partition.

    It joins while all other members are down, and stays until the coordinator removes it.
    """
    group = _find_nonempty_group(simulation)
    if group is None or fault_state(simulation).alone:
        return
    hosts = member_hosts(simulation, group)
    with run_as_exclusive_fault(simulation, "stubborn_member"):
        for host in hosts:
            host.crash()
        await wait_at_most(simulation, _EMPTY_WITHIN_S, lambda: _find_nonempty_group(simulation) is None)
        member_id = format_base64_uuid(uuid.UUID(int=draws.getrandbits(128)))
        staying = asyncio.get_running_loop().create_task(_heartbeat_without_revoking(simulation, group, member_id))
        try:
            await asyncio.sleep(2.0)
            restart_if_down(*hosts)
            await staying
        finally:
            staying.cancel()


def _find_nonempty_group(simulation: Simulation) -> str | None:
    """Return a group of the consumer protocol that has members, or None."""
    for broker in simulation.invariants.model.brokers.values():
        for groups in broker.groups.all_runners():
            consumer_groups: dict[str, ConsumerGroup] = {} if groups.closed else groups.coordinator.table.consumers
            for name, group in consumer_groups.items():
                if group.members:
                    return name
    return None


async def _heartbeat_without_revoking(simulation: Simulation, group: str, member_id: str) -> None:
    """Join, and keep the first assignment until the coordinator removes the member."""
    shape: dict[str, Any] = {
        "group_id": group,
        "member_id": member_id,
        "member_epoch": 0,
        "instance_id": None,
        "rebalance_timeout": _REBALANCE_MS,
        "topic_partitions": [],
        "subscribed_topic_names": list(simulation.topics),
        "server_assignor": None,
    }
    key = ApiKey.CONSUMER_GROUP_HEARTBEAT
    has_joined = False
    while True:
        response = await send_to_group_coordinator(simulation, group, key, 0, shape)
        if response.error_code == ErrorCode.NONE:
            shape["member_epoch"] = response.member_epoch
            shape["topic_partitions"] = None
            if response.assignment is not None and not has_joined:
                has_joined = True
                shape["topic_partitions"] = [
                    {"topic_id": topic.topic_id, "partitions": list(topic.partitions)}
                    for topic in response.assignment.topic_partitions
                ]
        elif has_joined:
            return  # removed
        await asyncio.sleep(0.5)


RARE_GROUP_KINDS = (refused_removal, stubborn_member)
"""Every kind of this file, in a fixed order."""

"""Faults of consumer groups: of members and of coordinators.

The prefix of a host's name shows whether it runs a member.
"""

import asyncio
import contextlib
from collections.abc import Sequence
from random import Random
from typing import Any

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import GroupProtocol
from minikafka.core.groups.state.classic_group import ClassicGroup
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.chaos import crash_and_restart, pick_broker_to_take_down
from minikafka.sim.engine.hosts import Host
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.faults.steps import partitions_in_latest_metadata, restart_if_down, wait_at_most

__all__ = [
    "GROUP_KINDS",
    "MEMBER_HOST",
    "coordinator_cut",
    "coordinator_kill",
    "coordinator_pause",
    "isolate_until_leadership_lost",
    "member_hosts",
    "member_kill",
    "member_pause",
    "mute_leader",
    "pick_running_host",
    "pick_stoppable_leader",
    "send_to_group_coordinator",
]


_EMPTY_WITHIN_S = 20.0

_JOINING = {"session_timeout": 6_000, "rebalance_timeout": 6_000, "protocol_type": "consumer"}

MEMBER_HOST = "member-"
"""The prefix of the names of members' hosts."""


def pick_running_host(simulation: Simulation, draws: Random, prefix: str) -> Host | None:
    """Return a random running host whose name has this prefix, or None."""
    hosts = [host for host in _running_hosts(simulation, prefix) if not host.paused]
    return draws.choice(hosts) if hosts else None


def _running_hosts(simulation: Simulation, prefix: str) -> list[Host]:
    hosts = simulation.network.hosts.values()
    return [host for host in hosts if host.name.startswith(prefix) and host.up]


def member_hosts(simulation: Simulation, group: str) -> list[Host]:
    """Return the hosts on which the members of a group are running."""
    return [host for host in _running_hosts(simulation, f"{MEMBER_HOST}{group}-") if host.program]


def pick_stoppable_leader(simulation: Simulation, draws: Random, topic_name: str) -> BrokerHost | None:
    """Return a random leader of a topic's partitions that may be stopped, or None."""
    leaders = [partition.leader for partition in partitions_in_latest_metadata(simulation, topic_name)]
    return pick_broker_to_take_down(simulation, draws, leaders)


async def member_kill(simulation: Simulation, draws: Random) -> None:
    """Kill a member's process and restart it, before or after its session timeout."""
    host = pick_running_host(simulation, draws, MEMBER_HOST)
    if host is None:
        return
    simulation.faults += 1
    host.crash()
    await asyncio.sleep(draws.uniform(0.2, 9))
    restart_if_down(host)


async def member_pause(simulation: Simulation, draws: Random) -> None:
    """Pause a member, for less or more than its session timeout."""
    host = pick_running_host(simulation, draws, MEMBER_HOST)
    if host is not None:
        simulation.faults += 1
        host.pause(draws.uniform(2, 14))


async def coordinator_kill(simulation: Simulation, draws: Random) -> None:
    """Kill a group coordinator's broker and restart it within 5 seconds."""
    await crash_and_restart(simulation, draws, pick_stoppable_leader(simulation, draws, OFFSETS_TOPIC))


async def coordinator_pause(simulation: Simulation, draws: Random) -> None:
    """Pause a group coordinator's broker."""
    broker = pick_stoppable_leader(simulation, draws, OFFSETS_TOPIC)
    if broker is not None:
        simulation.faults += 1
        broker.pause(draws.uniform(0.5, 8))


async def coordinator_cut(simulation: Simulation, draws: Random) -> None:
    """Cut a group coordinator off from the other brokers until it is deposed or time is up."""
    broker = pick_stoppable_leader(simulation, draws, OFFSETS_TOPIC)
    await isolate_until_leadership_lost(simulation, draws, broker, OFFSETS_TOPIC)


async def isolate_until_leadership_lost(
    simulation: Simulation, draws: Random, broker: BrokerHost | None, topic: str
) -> None:
    """Isolate a broker from the others until it leads no partition of a topic or time is up."""
    if broker is None:
        return
    simulation.faults += 1
    others = [other.host.name for other in simulation.brokers if other is not broker]
    simulation.network.partition(broker.host, others)
    await wait_at_most(simulation, draws.uniform(1, 12), lambda: _has_lost_all_leaderships(simulation, broker, topic))
    simulation.network.reconnect(broker.host, others)


def _has_lost_all_leaderships(simulation: Simulation, broker: BrokerHost, topic: str) -> bool:
    leaders = [partition.leader for partition in partitions_in_latest_metadata(simulation, topic)]
    return bool(leaders) and broker.id not in leaders


async def mute_leader(simulation: Simulation, draws: Random) -> None:
    """Add a group leader that sends heartbeats but never an assignment.

    It joins while all other members are down, and stays until the coordinator removes it.
    """
    group = _find_nonempty_group(simulation)
    hosts = member_hosts(simulation, "g0")
    if group is None or not hosts:
        return
    simulation.faults += 1
    protocols = [*member.protocols for member in group.members.values()][:1]
    for host in hosts:
        host.crash()
    await wait_at_most(simulation, _EMPTY_WITHIN_S, lambda: _find_nonempty_group(simulation) is None)
    mute = asyncio.get_running_loop().create_task(_heartbeat_without_syncing(simulation, protocols))
    try:
        await asyncio.sleep(1.0)
        restart_if_down(*hosts)
        await mute
    finally:
        mute.cancel()


def _find_nonempty_group(simulation: Simulation) -> ClassicGroup | None:
    """Return the coordinator's state of the group `g0`, or None if it has no members."""
    for broker in simulation.invariants.model.brokers.values():
        for groups in broker.groups.all_runners():
            group = groups.coordinator.classic_group("g0")
            if group is not None and not groups.closed and group.members:
                return group
    return None


async def _heartbeat_without_syncing(simulation: Simulation, protocols: Sequence[GroupProtocol]) -> None:
    """Join and send heartbeats until the coordinator removes this member."""
    member_id = ""
    generation_id = -1
    joining = True
    named = [{"name": protocol.name, "metadata": protocol.metadata} for protocol in protocols]
    while True:
        shape: dict[str, object] = {"group_id": "g0", "member_id": member_id, "group_instance_id": None}
        if joining:
            key = ApiKey.JOIN_GROUP
            version = 5
            shape.update(_JOINING, protocols=named)
        else:
            key = ApiKey.HEARTBEAT
            version = 3
            shape["generation_id"] = generation_id
        response = await send_to_group_coordinator(simulation, "g0", key, version, shape)
        code = ErrorCode(response.error_code)
        if joining and code in (ErrorCode.NONE, ErrorCode.MEMBER_ID_REQUIRED):
            member_id = response.member_id
            generation_id = response.generation_id
            joining = code is ErrorCode.MEMBER_ID_REQUIRED
        elif code is ErrorCode.REBALANCE_IN_PROGRESS:
            joining = True
            continue
        elif code is not ErrorCode.NONE and member_id:
            return  # removed from the group, or unknown to the next coordinator
        if code is not ErrorCode.MEMBER_ID_REQUIRED:
            await asyncio.sleep(1.0)


async def send_to_group_coordinator(simulation: Simulation, group: str, key: ApiKey, version: int, shape: Shape) -> Any:
    """Send a request to the coordinator of a group until one responds."""
    cluster = simulation.cluster
    brokers = simulation.invariants.model.brokers
    while True:
        index = next(iter(brokers.values())).groups.partition_for(group)
        # After all brokers restart, they have no topic metadata until a controller exists.
        with contextlib.suppress(KafkaError):
            leader = cluster.leader(OFFSETS_TOPIC, index)
            if leader is not None:
                request = build_request(key, version, shape)
                return await cluster.client().call(leader, key, version, request)
        await asyncio.sleep(0.5)


GROUP_KINDS = (member_kill, member_pause, coordinator_kill, coordinator_pause, coordinator_cut, mute_leader)
"""Every kind that aims at groups, in a fixed order."""

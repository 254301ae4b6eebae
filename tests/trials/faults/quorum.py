"""Faults of the metadata quorum: replaced disks and changes of voters (KIP-853).

A fault starts only if the quorum is complete, because only one of three voters may be missing
at a time.
"""

import asyncio
from collections.abc import Sequence
from random import Random

from minikafka.core.base.errors import KafkaError
from minikafka.core.quorum.commit import majority_count
from minikafka.core.quorum.election import is_candidate_log_up_to_date
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.sim.chaos import restart_after
from minikafka.sim.simulation import Simulation
from tests.trials.fault_state import fault_state

__all__ = ["QUORUM_KINDS", "changed_voters", "no_node_can_lead", "replaced_disk", "restore_voters"]

_RESTORED_WITHIN_S = 60.0
_AGAIN_S = 0.5


async def replaced_disk(simulation: Simulation, draws: Random) -> None:
    """Kill a broker and replace its disk, then remove and add its voter for the new disk."""
    if not _try_begin_quorum_fault(simulation, "replaced_disk"):
        return
    simulation.faults += 1
    brokers = [broker for broker in simulation.brokers if broker.running]
    broker = brokers[draws.randrange(len(brokers))]
    broker.crash("kill")
    broker.replace_disk()
    await restart_after(broker, draws.uniform(0.0, 2.0))
    await asyncio.sleep(draws.uniform(0.0, 6.0))
    await _end_quorum_fault(simulation)


async def changed_voters(simulation: Simulation, draws: Random) -> None:
    """Remove a voter or add one, and undo this after a while."""
    if not _try_begin_quorum_fault(simulation, "changed_voters"):
        return
    simulation.faults += 1
    cluster = simulation.cluster
    ids = [broker.id for broker in simulation.brokers]
    for _ in range(draws.randint(1, 3)):
        chosen = ids[draws.randrange(len(ids))]
        try:
            async with asyncio.timeout(10):
                if chosen not in cluster.voters:
                    await cluster.add_voter(chosen)
                elif len(cluster.voters) > 2:
                    await cluster.remove_voter(chosen)
        except (KafkaError, TimeoutError, RuntimeError) as error:
            simulation.note(f"vote of {chosen}: {type(error).__name__}: {error}")
        await asyncio.sleep(draws.uniform(0.0, 2.0))
    await _end_quorum_fault(simulation)


def _try_begin_quorum_fault(simulation: Simulation, name: str) -> bool:
    """Return True if a quorum fault may begin, and block other exclusive faults if so.

    All brokers must be running, and must have the initial voters as their committed voter set.
    """
    brokers = simulation.invariants.model.brokers
    if fault_state(simulation).alone or not all(broker.running for broker in simulation.brokers):
        return False
    machines = [brokers[broker.id].quorum.machine for broker in simulation.brokers]
    voters_are_committed = len({machine.voter_set for machine in machines}) == 1 and all(
        machine.history.latest_offset < machine.high_watermark for machine in machines
    )
    if not voters_are_committed or len(machines[0].voters) < 3 or _next_voter_to_change(simulation) is not None:
        return False
    fault_state(simulation).alone[name] = None
    return True


async def _end_quorum_fault(simulation: Simulation) -> None:
    if await restore_voters(simulation, _RESTORED_WITHIN_S):
        fault_state(simulation).alone.clear()


async def restore_voters(simulation: Simulation, timeout_s: float) -> bool:
    """Restore the initial voters, each with its current disk.

    Returns False if this was not possible in time.
    """
    cluster = simulation.cluster
    until_s = simulation.now + timeout_s
    while (wrong := _next_voter_to_change(simulation)) is not None:
        if simulation.now >= until_s:
            return False
        try:
            async with asyncio.timeout(max(0.1, until_s - simulation.now)):
                if wrong in cluster.voters:
                    await cluster.remove_voter(wrong)
                else:
                    await cluster.add_voter(wrong)
        except (KafkaError, TimeoutError, RuntimeError) as error:
            simulation.note(f"vote of {wrong}: {type(error).__name__}: {error}")
            await asyncio.sleep(_AGAIN_S)
    return True


def no_node_can_lead(machines: Sequence[QuorumMachine]) -> bool:
    """Return True if these nodes can never elect a quorum leader again, as in Kafka.

    A node uses the latest voters in its log, committed or not (KIP-853). Suppose that a leader
    is lost while it removes a voter, for example itself. Then the nodes that have the record
    may all be non-voters, and they refuse their votes to the voters that lack it. In Raft, a
    server may also become a candidate if its latest configuration does not contain it (Ongaro's
    thesis, 4.2.2).
    """
    for machine in machines:
        voters = machine.voter_set
        granted = sum(
            voters.has_voter(other.node_id, other.directory_id)
            and is_candidate_log_up_to_date(machine.log_end, other.log_end)
            for other in machines
        )
        elected = machine.is_voter and granted >= majority_count(voters.ids)
        if machine.is_leader or elected:
            return False  # a remaining leader can commit the record, and must do so
    return True


def _next_voter_to_change(simulation: Simulation) -> int | None:
    """Return a broker to remove from the voters, or else one to add, or else None."""
    voters = simulation.cluster.voter_set
    hosting = simulation.hosting
    first = simulation.cluster.first_voters
    for voter in voters:
        strange = voter.voter_id not in first and len(voters) > len(first)
        if strange or voter.directory_id != hosting.directory_id(voter.voter_id):
            return voter.voter_id
    for broker in first:
        if voters.get(broker) is None:
            return broker
    return next((voter for voter in voters.ids if voter not in first), None)


QUORUM_KINDS = (replaced_disk, changed_voters)
"""Every kind of this file, in a fixed order."""

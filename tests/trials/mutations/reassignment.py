"""Planted bugs of reassignments and of fetches from followers."""

from typing import Any

from minikafka.broker.replicas import replica_manager
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.metadata import leadership
from minikafka.core.metadata.assignments import Assignment
from minikafka.core.replication.selector import RACK_AWARE
from tests.trials.mutations.mutation import Mutation, Proxy, patch_by_wrapping


@patch_by_wrapping(ReplicaManager, "_become_leader")
def _become_leader_that_keeps_follower_state(original: Any, self: Any, partition: Any, state: Any) -> None:
    original(self, partition, state)
    known = self.__dict__.setdefault("_known_progress", {})
    kept = known.setdefault(partition.topic_partition, {})
    progress = partition.leader.progress
    progress.update({broker: kept[broker] for broker in progress if broker in kept})
    kept.update(progress)


@patch_by_wrapping(leadership, "maybe_complete_reassignment")
def _maybe_complete_reassignment_that_completes_reassignment_early(
    original: Any, partition: Any, assignment: Any, isr: Any, rules: Any
) -> Any:
    target, left = original(partition, assignment, isr, rules)
    staying = [replica for replica in left if replica not in target.removing]
    if not Assignment.from_partition(target).is_reassigning or not staying:
        return target, left
    replicas = tuple(replica for replica in target.replicas if replica not in target.removing)
    return original(partition, Assignment(replicas), tuple(staying))


@patch_by_wrapping(replica_manager, "preferred_read_replica")
def _preferred_replica_that_prefers_read_replicas_outside_isr(original: Any, leader: Any, *arguments: Any) -> Any:
    all_in_sync: Any = Proxy(leader, isr=leader.replicas)
    return original(all_in_sync, *arguments)


MOVING_MUTATIONS: dict[str, Mutation] = {
    "M08": Mutation(
        "a leader keeps the fetch state of a replica that was removed and added again",
        ("R9", "R6", "R4", "R3", "R11", "C9"),
        _become_leader_that_keeps_follower_state,
        ("returned_replica",),
        ancestor="Vanlightly, Kafka replication, follower state",
    ),
    "M28": Mutation(
        "a reassignment ends when one of its targets is in sync",
        ("C9",),
        _maybe_complete_reassignment_that_completes_reassignment_early,
        ("reassign", "slow_link", "pause"),
        ancestor="KAFKA-15665",
    ),
    "M37": Mutation(
        "a leader redirects consumers to a replica outside the ISR",
        ("R16",),
        _preferred_replica_that_prefers_read_replicas_outside_isr,
        ("isolate", "slow_link", "pause", "kill"),
        ancestor="KAFKA-14372",
        config={"replica.selector.class": RACK_AWARE},
    ),
}
"""Planted bugs of this kind, by id."""

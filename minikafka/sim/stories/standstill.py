"""Explains why a cluster makes no progress: brokers that are down, missing votes, cut links.

The explanation needs only the current state, so a wait that times out can use it in every run.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from minikafka.core.base.ids import NO_LEADER, BrokerId, TopicPartition
from minikafka.core.base.words import name_node
from minikafka.core.quorum.commit import majority_count
from minikafka.faults import Endpoint, listed, named
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.metadata.image_parts import PartitionImage
lazy from minikafka.sim.model.partition_model import ClusterModel


class ClusterProblem(NamedTuple):
    """One reason for a standstill. If the cluster has none, its only problem is of the kind `none`.

    Args:
        node: for the kind `down`, the broker or controller that does not work.
    """

    kind: Literal["down", "cut", "no-broker", "no-controller", "partition", "none"]
    text: str
    node: BrokerId | None = None


def find_cluster_problems(
    troubles: Mapping[BrokerId, str | None],
    model: ClusterModel,
    cut_links: Iterable[Sequence[Endpoint]],
    controllers: Collection[int],
) -> list[ClusterProblem]:
    """Return the current problems of a cluster.

    Args:
        troubles: why each node does not work, as in "is down since 3.2 s"; None if it does.
        controllers: the ids of the dedicated controllers.
    """
    running = [node for node, trouble in troubles.items() if trouble is None]
    problems = [
        ClusterProblem("down", f"{name_node(node, controllers)} {trouble}", node)
        for node, trouble in troubles.items()
        if trouble
    ]
    cuts = _describe_cut_links(cut_links, controllers)
    problems += [ClusterProblem("cut", text) for text in cuts]
    if not running:
        return [*problems, ClusterProblem("no-broker", "no broker is running")]
    if missing := _explain_missing_controller(model, running, controllers):
        problems.append(ClusterProblem("no-controller", missing))
    if model.image is not None:
        problems += [ClusterProblem("partition", text) for text in _describe_unhealthy_partitions(model.image, running)]
    return problems or [ClusterProblem("none", "all brokers are running, and all replicas are in sync")]


def _describe_cut_links(cuts: Iterable[Sequence[Endpoint]], controllers: Collection[int]) -> Iterator[str]:
    """Yield the cut links grouped by host, starting with the host that has the most."""
    pairs = [tuple(sorted(pair, key=str)) for pair in cuts]
    left = dict.fromkeys(pairs)
    while left:
        hosts = [*pair for pair in left]
        most = max(dict.fromkeys(hosts), key=hosts.count)
        own = [pair for pair in left if most in pair]
        others = [host for pair in own for host in pair if host != most]
        yield f"{named([most], controllers)} is cut off from {named(others, controllers)}"
        for pair in own:
            del left[pair]


def _explain_missing_controller(
    model: ClusterModel, running: Sequence[BrokerId], controllers: Collection[int]
) -> str | None:
    """Return which votes are missing if no running broker leads the metadata quorum."""
    machines = [model.brokers[broker].quorum.machine for broker in running if broker in model.brokers]
    if not machines or any(machine.is_leader for machine in machines):
        return None
    voters = max(machines, key=lambda machine: machine.epoch).voter_set.ids
    wiped = [node.node_id for node in machines if node.node_id in voters and not node.is_voter]
    absent = [voter for voter in voters if voter not in running or voter in wiped]
    needed = majority_count(voters)
    if len(voters) - len(absent) >= needed:
        return f"the voters {listed(voters)} have not elected a controller"
    votes, verb = ("vote", "is") if len(absent) == 1 else ("votes", "are")
    return (
        f"no controller can be elected: that takes {needed} of the voters {listed(voters)}, and "
        f"the {votes} of {named(absent, controllers)} {verb} missing"
    ) + (f"; the vote of {named(wiped, controllers)} was lost with the disk" if wiped else "")


def _describe_unhealthy_partitions(image: MetadataImage, running: Sequence[BrokerId]) -> list[str]:
    """Return the partitions that do not work, grouped by reason."""
    by_reason: dict[str, list[TopicPartition]] = {}
    for name, topic in image.topics.items():
        least = image.topic_config(name).min_insync_replicas
        for index, state in enumerate(topic.partitions):
            reason = _partition_problem(state, running, least)
            if reason is not None:
                by_reason.setdefault(reason, []).append(TopicPartition(name, index))
    return [f"{listed(partitions)}: {reason}" for reason, partitions in by_reason.items()]


def _partition_problem(state: PartitionImage, running: Sequence[BrokerId], min_isr: int) -> str | None:
    if state.leader == NO_LEADER or state.leader not in running:
        complete = state.isr or state.elr or state.last_known_elr
        if state.leader != NO_LEADER:
            return f"the leader is still broker {state.leader}, which does not work"
        if not complete:
            return "no leader, and no replica that has all records"
        return f"no leader, because only broker {listed(complete)} has all records"
    behind = [replica for replica in state.replicas if replica not in state.isr]
    if not behind:
        return None
    if len(behind) > 1:
        missing = f"brokers {listed(behind)} are not in sync"
    else:
        missing = f"broker {listed(behind)} is not in sync"
    if len(state.isr) < min(min_isr, len(state.replicas)):
        return f"{missing}, so acks=all fails (min.insync.replicas={min_isr})"
    return missing

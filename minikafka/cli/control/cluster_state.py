"""The state of a running cluster, as `status` and `top` read and describe it."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from urllib.parse import quote

from minikafka.cli.discovery.api_client import ApiClient, Unavailable
from minikafka.cli.terminal.text import Harm, Health
from minikafka.core.base.words import format_count, format_list
from minikafka.http.coordinator_queries import GroupBody, GroupsBody
from minikafka.http.routes.views import BrokerBody, BrokersBody, ClusterBody, PartitionBody, TopicBody, TopicsBody


@dataclass(frozen=True)
class Snapshot:
    """The cluster at one time, as the HTTP API describes it.

    Args:
        seconds: time on the monotonic clock.
        unknown: why "topics" or "groups" may be incomplete, by these names.
    """

    seconds: float
    cluster: ClusterBody
    brokers: Sequence[BrokerBody]
    topics: Sequence[TopicBody]
    groups: Sequence[GroupBody]
    unknown: Mapping[str, str] = field(default_factory=dict)


def fetch_cluster_snapshot(api: ApiClient, *, internal: bool) -> Snapshot:
    """Return the current state of the cluster, with or without Kafka's internal topics."""
    seconds = time.monotonic()  # noqa: TID251 - the user's time, for rates
    cluster = api.get("/v1/cluster", ClusterBody)
    brokers = api.get("/v1/brokers", BrokersBody).brokers
    try:
        lines = api.get(f"/v1/topics?internal={str(internal).lower()}", TopicsBody).topics
        topics = [api.get(f"/v1/topics/{quote(line.name, safe='')}", TopicBody) for line in lines]
        listed = api.get("/v1/groups", GroupsBody)
    except Unavailable as error:
        reason = cluster.topics_problem or str(error)
        return Snapshot(seconds, cluster, brokers, [], [], dict.fromkeys(("topics", "groups"), reason))
    unknown = {"groups": listed.problem} if listed.problem else {}
    return Snapshot(seconds, cluster, brokers, topics, listed.groups, unknown)


def describe_unknown_parts(unknown: Mapping[str, str]) -> list[str]:
    """Return a sentence for each reason, with the parts of the cluster that it hides.

    >>> describe_unknown_parts({"topics": "no broker is running", "groups": "no broker is running"})
    ['topics and groups may be missing: no broker is running']
    """
    return [
        f"{format_list([part for part in unknown if unknown[part] == reason])} may be missing: {reason}"
        for reason in dict.fromkeys(unknown.values())
    ]


def high_watermark(partition: PartitionBody) -> int | None:
    """Return the leader's high watermark, or None if no leader is up."""
    return next((log.high_watermark for log in partition.logs if log.broker == partition.leader), None)


def format_lag(group: GroupBody) -> str:
    """Return a group's lag for a terminal, where a dash only means that it has no offsets."""
    if (lag := group.lag) is not None:
        return Harm(f"{lag:,}") if lag < 0 else f"{lag:,}"
    return Harm("unknown") if group.offsets else "-"


def count_leaderless(now: Snapshot) -> int:
    """Count the partitions without a leader. If there is no controller, a broker that is down keeps its own."""
    abandoned = sum(broker.leads or 0 for broker in now.brokers if broker.state == "down")
    return (now.cluster.leaderless_partitions or 0) + abandoned


def describe_state(now: Snapshot) -> str:
    """Return how many brokers are up, and what is wrong with the controller and the partitions."""
    cluster = now.cluster
    up, total = len(cluster.brokers_up), len(cluster.brokers)
    counts = {
        "fenced broker": sum(broker.state == "up" and broker.fenced is not False for broker in now.brokers),
        "unavailable controller": sum(node.state != "up" for node in cluster.controllers),
        "leaderless partition": count_leaderless(now),
        "under-replicated partition": cluster.under_replicated_partitions,
    }
    problems = [format_count(count, noun) for noun, count in counts.items() if count]
    if cluster.controller is None:
        problems.insert(0, "no controller")
    text = ", ".join([f"{up} of {format_count(total, 'broker')} up", *problems])
    if problems or up < total or cluster.quorum_problem:
        return Harm(f"degraded: {text}")
    return Health(f"{text}, all replicas in sync")


def describe_halts(now: Snapshot) -> list[str]:
    """Return a sentence for each broker or controller that has halted by itself."""
    nodes = [*now.brokers, *now.cluster.controllers]
    return [f"broker {node.id} has halted: {node.halt_reason}" for node in nodes if node.halt_reason]

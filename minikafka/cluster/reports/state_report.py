"""The beginning of a summary: the brokers, topics and groups, and the likely causes among the groups."""

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.overview import Overview
from minikafka.cluster.polling import Unknown
from minikafka.cluster.reports.member_report import MemberReport
from minikafka.cluster.reports.summary import Cause, Omitted, format_cluster_summary
from minikafka.cluster.reports.unreadable_records import UnreadableCounter
from minikafka.cluster.waits.group_view import Group, describe_negative_lag
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.log_progress import RecordCounter
from minikafka.cluster.waits.observed_cluster import ObservedCluster
from minikafka.core.base.errors import KafkaError

_MEMBER_CAUSES_MAX = 2


def describe_state(brokers: Brokers, state: Overview, clients: KnownClients) -> list[str]:
    """Return each `Cause` among the members and offsets of the groups, and then the lines about topics and groups."""
    observed = ObservedCluster(brokers)
    causes: list[str] = []
    others: list[str] = []

    def describe_members(group: Group) -> list[str]:
        lines = MemberReport(brokers, clients, group).lines()
        own = [Cause(f"group {group.name}: {line}", group.name) for line in lines if isinstance(line, Cause)]
        moved = own[: _MEMBER_CAUSES_MAX - len(causes)]  # the member report begins with its causes
        causes.extend(moved)
        others.extend(own[len(moved) :])
        return lines[len(moved) :]

    groups: list[Group] = []
    problem = None
    for broker in sorted(brokers.nodes):
        try:
            groups += [
                GroupWorkReader(brokers, clients, group).group_with_all_partitions()
                for group in observed.groups(broker, members=True)
            ]
            observed.require_coordinators_of_all_groups()
        except KafkaError as error:
            problem = error
    beyond = [Cause(line, group.name) for group in groups if (line := describe_negative_lag(group))]
    causes += beyond[:_MEMBER_CAUSES_MAX]
    others += beyond[_MEMBER_CAUSES_MAX:]
    text = format_cluster_summary(
        state, groups, RecordCounter(observed), problem, UnreadableCounter(brokers.logs), describe_members
    )
    if state.topics_problem is not None:
        others.append(Unknown(f"topics and groups are unknown: {state.topics_problem}"))
    elif problem is not None:
        others.append(Unknown(f"groups may be missing: {problem}"))
    return [*causes, *text.split("\n"), Omitted("", others)]

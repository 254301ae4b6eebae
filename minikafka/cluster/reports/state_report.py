"""The beginning of a summary: the brokers, topics and groups, and the likely causes among the groups."""

from __future__ import annotations

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.overview import Overview
from minikafka.cluster.reports.member_report import MemberReport
from minikafka.cluster.reports.summary import Cause, format_cluster_summary
from minikafka.cluster.reports.unreadable_records import UnreadableCounter
from minikafka.cluster.waits.group_view import Group, describe_negative_lag
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.log_progress import RecordCounter
from minikafka.cluster.waits.observed_cluster import ObservedCluster
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import escape_control_characters

_MEMBER_CAUSES_MAX = 2


def describe_state(brokers: Brokers, state: Overview, clients: KnownClients) -> list[str]:
    """Return each `Cause` among the members and offsets of the groups, and then the topics and groups as text."""
    observed = ObservedCluster(brokers)
    causes: list[str] = []

    def describe_members(group: Group) -> list[str]:
        lines = MemberReport(brokers, clients, group).lines()
        while lines and isinstance(lines[0], Cause) and len(causes) < _MEMBER_CAUSES_MAX:
            causes.append(Cause(escape_control_characters(f"group {group.name}: {lines.pop(0)}")))
        return lines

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
    beyond = list(filter(None, map(describe_negative_lag, groups)))
    causes += [Cause(escape_control_characters(line)) for line in beyond[:_MEMBER_CAUSES_MAX]]
    text = format_cluster_summary(
        state, groups, RecordCounter(observed), problem, UnreadableCounter(brokers.logs), describe_members
    )
    return [*causes, text]

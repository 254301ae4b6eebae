"""Finds the records that a group has missed, for views."""

from math import inf

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.miss_finder import GroupMisses, MissFinder
from minikafka.cluster.waits.group_view import read_group
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError

__all__ = ["GroupMisses", "find_misses"]


def find_misses(
    brokers: Brokers, name: str, bytes_max: float = inf, clients: KnownClients | None = None
) -> GroupMisses:
    """Return what a group has missed, whichever brokers are down.

    Args:
        bytes_max: limits what is read of the logs to tell records from markers.
        clients: shared by the queries of one report, because it reads all connections.
    """
    brokers.clients.guard.require_intact()
    known = brokers.clients.ledger.groups.get(name)
    try:
        group = read_group(LocalGroups(brokers.logs), name, offsets=False)
        if group.kind == "share":
            return GroupMisses(name, is_known=False)
        if group.coordinator is not None and group.state != "Dead":
            group = GroupWorkReader(brokers, clients or KnownClients(brokers), group).group_with_all_partitions()
            offsets = {key: each.committed for key, each in group.offsets.items()}
            # A re-created topic has no offsets, and its consumer asks for none (aiokafka: misses 170226).
            topics = {key.topic for key in (*offsets, *(known.former_positions if known else ()))}
            # A consumer with `assign()` can seek in one partition, and ask for its offsets only in the others.
            for each in () if known is None or group.protocol_type else known.progress.values():
                if (each.expected_fetch or (known and known.is_given_up)) and each.partition.topic in topics:
                    offsets.setdefault(each.partition, None)
            return MissFinder(brokers, name, offsets, bytes_max).misses()
        has_coordinator = True
    except KafkaError:
        has_coordinator = False
    # The coordinator is down, or has removed the group because its offsets have expired.
    offsets = {
        each.partition: None if has_coordinator else each.committed
        for each in ([] if known is None else known.progress.values())
        if each.committed is not None
        or each.expected_fetch
        or (known and (known.is_given_up or each.partition.topic in known.subscriptions))
    }
    if (
        not offsets
        and (known is None or not (known.members or known.is_given_up))
        and name not in brokers.clients.ledger.forgotten
    ):
        return GroupMisses(name, is_known=False)
    if not brokers.nodes:
        return GroupMisses(name, offline=sorted(offsets))
    return MissFinder(brokers, name, offsets, bytes_max).misses()

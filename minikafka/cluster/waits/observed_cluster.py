"""The view of a cluster in this process that waits and failure messages read."""

from collections.abc import Iterator, Sequence
from functools import cache

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.views.coordinators import describe_missing_coordinator, find_missing_coordinators
from minikafka.cluster.views.observe import unknown_topic_error
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.cluster.waits.conditions import (
    LeaderState,
    ReplicaSet,
    advise_waiting_for_stable_group,
    describe_unassigned_partitions,
    describe_unstable_group,
    format_truncated_list,
)
from minikafka.cluster.waits.consumption import GroupWork
from minikafka.cluster.waits.group_view import (
    Group,
    read_group,
    read_groups_of_coordinator,
)
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients, Presence
from minikafka.cluster.waits.last_records import describe_deletions
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.cluster.waits.log_progress import RecordFinder
from minikafka.cluster.waits.log_source import LogChunk, ReadableRange
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.base.words import format_count, format_member

_NOT_READING = "Let the consumer poll during the wait, and give one that starts slowly a longer timeout"


class ObservedCluster:
    """The groups, topics and replicas of the brokers in this process: a `ConditionSource`."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._logs = brokers.logs
        self._view = brokers.view

    def group(self, name: str, *, offsets: bool = True) -> Group:
        """Return a group."""
        return read_group(LocalGroups(self._logs), name, offsets=offsets)

    def groups(self, coordinator: int | None, *, members: bool) -> list[Group]:
        """Return all groups, or those of one coordinator, sorted by name.

        Raises:
            KafkaError: a coordinator with groups is not running.
        """
        if coordinator is None:
            self.require_coordinators_of_all_groups()
        else:
            self._view.node(coordinator)
        source = LocalGroups(self._logs)
        brokers = sorted(self._view.nodes) if coordinator is None else [coordinator]
        groups = [*read_groups_of_coordinator(source, broker, members=members) for broker in brokers]
        return sorted(groups, key=lambda group: group.name)

    def require_coordinators_of_all_groups(self) -> None:
        """Raise KafkaError if a coordinator that may have groups is not running."""
        for broker in find_missing_coordinators(self._logs, OFFSETS_TOPIC):
            message = describe_missing_coordinator(self._view, OFFSETS_TOPIC, broker)
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)

    def group_work(self, name: str, topics: Sequence[str] | None) -> GroupWork:
        """Return what a group has to consume, in all or some of its topics."""
        group = self.group(name, offsets=False)
        if group.coordinator is None or group.state == "Dead" or group.kind == "share":
            return GroupWork(group)
        return GroupWorkReader(self._brokers, KnownClients(self._brokers), group).work(topics)

    def reason_group_unready(self, name: str, members: int, called_ms: int) -> str | None:
        """Return None if a group is stable with this many members, which have all read since a steady time."""
        group = self.group(name, offsets=False)
        clients = KnownClients(self._brokers)
        gone = clients.members_with(Presence.GONE, group)
        if gone:
            names = format_truncated_list([format_member(member.client_id, member.member_id) for member in gone])
            are = "is" if len(gone) == 1 else "are"
            return f"group {name!r} has {format_count(len(group.members), 'member')}, but {names} {are} disconnected"
        if (reason := describe_unstable_group(group, members)) is not None:
            return reason
        if clients.members_with(Presence.CONNECTED, group) != list(group.members):
            return f"not all members of the group {name!r} have connected to its coordinator again, so one may be gone"
        image = self._view.image()
        topics = {*topics for topics in clients.subscriptions(group).values()}
        counts = {topic: len(image.topics[topic].partitions) for topic in topics if topic in image.topics}
        if (reason := describe_unassigned_partitions(group, counts)) is not None:
            return reason
        if clients.members_have_positions(group, called_ms):
            return None
        return (
            f"not all members of the group {name!r} have fetched from their partitions during the wait. "
            f"{_NOT_READING}. A paused one never fetches. {advise_waiting_for_stable_group(name)}"
        )

    def reason_topic_unread(self, topic: str, called_ms: int) -> str | None:
        """Return None if a connected client has been reading each partition of a topic since a steady time."""
        clients = KnownClients(self._brokers)
        if unread := list(map(str, clients.partitions_without_reader(topic))):
            return f"no connected client reads {format_truncated_list(unread)}"
        if unread := list(map(str, clients.partitions_without_reader(topic, called_ms))):
            names = format_truncated_list(unread)
            return f"no client has fetched {names} during the wait, outside a rebalance. {_NOT_READING}"
        return None

    def record_finder(self) -> RecordFinder:
        """Return a new finder for the logs of the cluster."""
        return RecordFinder(self)

    def readable_ranges(self, topic: str) -> list[ReadableRange | None]:
        """Return the range of each partition, or None for one without a running leader."""
        return [None if log is None else _readable_range(log) for log in self._logs.of_partitions(topic)]

    def describe_deletions(self, topic: str) -> list[str]:
        """Return a few lines about the records of a topic that retention has deleted."""
        return describe_deletions(tuple(self._brokers.events.events), topic)

    def read(self, partition: TopicPartition, offset: int, max_bytes: int) -> LogChunk:
        """Read committed batches from the log of a running leader."""
        (log,) = self._logs.of_partitions(partition.topic, [partition.partition])
        assert log is not None
        batches = log.read(offset, max_bytes, "read_committed")
        next_offset = batches[-1].next_offset if batches else log.stable_end
        return LogChunk(log.without_aborted(batches, offset), next_offset, sum(batch.size for batch in batches))

    def leader_states(self, topic: str, partition: int | None) -> Iterator[LeaderState]:
        """Yield the leader of a partition, or of each partition of the topic."""
        broker_problem = cache(self.broker_problem)
        for number in self._view.partitions(topic) if partition is None else [partition]:
            leader = self._view.leader(topic, number)
            if leader is None:
                yield LeaderState(number, None)
            else:
                yield LeaderState(number, leader, broker_problem(leader) or self._replica_problem(topic, number))

    def broker_problem(self, broker: int) -> str | None:
        """Return why a broker cannot serve clients, for example "is paused"; None if it can."""
        view = self._view
        if broker not in view.nodes:
            return "is down"
        if view.is_paused(broker):
            return "is paused"
        if self._is_isolated(broker):
            return "is isolated"
        return None if view.nodes[broker].broker.lifecycle.is_unfenced else "is fenced"

    def _is_isolated(self, broker: int) -> bool:
        """Return True if a cut link separates a broker from the controller, or from most voters."""
        view = self._view
        reachable = view.brokers_reachable_from(broker)
        cut_off = [other for other in view.nodes if other not in reachable and not view.is_paused(other)]
        voter_set = view.voter_set()
        voters = () if voter_set is None else voter_set.ids
        has_majority = 2 * sum(voter in reachable for voter in voters) > len(voters)
        return view.controller() in cut_off or (not has_majority and any(voter in cut_off for voter in voters))

    def _replica_problem(self, topic: str, number: int) -> str | None:
        state = self._view.partition_image(topic, number)
        broker = self._view.nodes[state.leader].broker
        applied = broker.image.partition(TopicPartition(topic, number))
        replica = broker.replicas.partition((topic, number))
        is_leading = (
            applied is not None
            and applied.leader_epoch == state.leader_epoch
            and replica is not None
            and replica.leader is not None
            and self._view.leader_log(topic, number) is not None
        )
        return None if is_leading else "has not begun to lead"

    def replica_sets(self, topic: str | None) -> Iterator[ReplicaSet]:
        """Yield the replicas of each partition of a topic, or of all topics."""
        image = self._view.image()
        if topic is not None and topic not in image.topics:
            raise unknown_topic_error(topic, image)
        # The controller removes a crashed broker from the ISR later.
        present = {n for n, node in self._view.nodes.items() if node.broker.lifecycle.is_unfenced}
        for name in sorted(image.topics) if topic is None else [topic]:
            for number, state in enumerate(image.topics[name].partitions):
                isr = present.intersection(state.isr)
                yield ReplicaSet(name, number, state.leader != NO_LEADER, state.replicas, isr)


def _readable_range(committed: CommittedLog) -> ReadableRange:
    log = committed.log
    history = None if log is None else (log.topic_id, log.last_epoch, log.compacted_to)
    return ReadableRange(committed.start, committed.stable_end, history)

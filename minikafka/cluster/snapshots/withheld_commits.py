"""Keeps the commits of a consumer that a test has left open away from later tests.

The brokers cannot tell such a consumer from an application that was slow to start. So the reset
removes the commits of both, and gives them back to the one that commits or joins again.
"""

from collections.abc import Collection, Iterable, Sequence

from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
from minikafka.cluster.snapshots.saved_cluster import Member, SavedCluster
from minikafka.core.base.clock import TimeSource
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, JoinGroup
from minikafka.core.groups.records.group_records import OffsetCommitted
lazy from minikafka.cluster.services.service_clients import ServiceClients
lazy from minikafka.core.groups.streams.streams_commands import MemberCommand


class WithheldCommits:
    """The commits that resets have removed, for the members that are still connected."""

    def __init__(self, time: TimeSource) -> None:
        self._time = time
        self._commits: dict[str, dict[TopicPartition, OffsetCommitted]] = {}

    def add(self, commits: Iterable[OffsetCommitted], continuing_groups: Collection[str]) -> None:
        """Add the commits that one reset has removed, and forget the groups whose members are gone."""
        self._commits = {group: kept for group, kept in self._commits.items() if group in continuing_groups}
        for commit in commits:
            self._commits.setdefault(commit.group_id, {})[TopicPartition(commit.topic, commit.partition)] = commit

    def give_back_on_activity(self, runner: GroupCoordinatorRunner, members: Collection[Member]) -> None:
        """Give a group its commits when one of `members` shows that it is still being polled."""
        coordinator = runner.coordinator
        observe = coordinator.on_command

        def on_command(command: MemberCommand, now: Moment) -> None:
            group = command.group_id
            if (group, getattr(command, "member_id", "")) not in members:
                self._commits.pop(group, None)  # a new client takes the group over
            elif isinstance(command, CommitOffsets | JoinGroup) and group in self._commits:
                self._time.call_at(self._time.time(), _commit_again, runner, self._commits.pop(group))
            if observe is not None:
                observe(command, now)

        coordinator.on_command = on_command


def _commit_again(runner: GroupCoordinatorRunner, commits: dict[TopicPartition, OffsetCommitted]) -> None:
    if runner.closed:
        return
    written = runner.coordinator.all_offsets()
    records = tuple(
        commit
        for partition, commit in commits.items()
        if commit.value is not None
        and ((newer := written.get((commit.group_id, partition))) is None or newer.offset < commit.value.offset)
    )
    runner.run_write_operation(lambda *_: Decision(records, None))


def groups_of_services(watchers: Sequence[object]) -> set[str]:
    """Return the groups of the open services. These belong to fixtures, because a test's own end with it."""
    if not watchers:
        return set()
    return {group for each in [*watchers] if isinstance(each, ServiceClients) for group, _ in each.members()}


def has_committed_newer_records(runner: GroupCoordinatorRunner, group: str, snapshot: SavedCluster) -> bool:
    """Return True if a group has committed records that were written after the snapshot."""
    return any(
        all(partition not in marks or committed.offset > marks[partition][2] for marks in snapshot.marks.values())
        for partition, committed in runner.coordinator.committed_offsets_of(group).items()
    )

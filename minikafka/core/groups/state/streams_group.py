"""One streams group and its members: the replay of its records.

The state changes by records that are in the log, except for the attributes that `StreamsGroup`
names. The modules of `core/groups/streams/` create the records.
Counterpart: StreamsGroup, StreamsGroupMember, MemberState. KIP-1071.

Rules of this file
    An active task runs in one process: that of the member that has the task assigned, or has not
    revoked it yet. A process holds at most one copy of a task.
    The log has the topology, and the topology epoch whose topics were complete. Before that, the
    group is not ready and gets no tasks.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import IntEnum
from typing import override

from msgspec import Struct
from msgspec.structs import asdict, replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.assignable_topics import Topics
from minikafka.core.groups.group_commands import LEAVE_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.records.streams_group_records import (
    NO_TASKS,
    AssignedTasks,
    InternalTopic,
    StoredStreamsAssignment,
    StoredStreamsEpoch,
    StoredStreamsMember,
    StreamsAssignment,
    StreamsGroupEpoch,
    StreamsGroupTopology,
    StreamsMemberMetadata,
    StreamsRecord,
    StreamsTargetAssignment,
    StreamsTargetEpoch,
    Subtopology,
    TargetTasks,
    TaskId,
    Topology,
)
from minikafka.core.groups.state.modern_group import ModernGroup, ModernMember


class StreamsMemberState(IntEnum):
    """The progress of a member towards its target assignment, by Kafka's numbers."""

    STABLE = 1
    """It has its whole target assignment of `epoch`."""
    UNREVOKED_TASKS = 2
    """It has to revoke tasks, and has not confirmed that yet."""
    UNRELEASED_TASKS = 3
    """It waits for other members to revoke tasks."""
    UNKNOWN = 127
    """A newer release wrote another state."""


class StreamsMember(ModernMember, frozen=True):
    """A member: one thread of an application.

    Attributes:
        process_id: the process of the thread. Its threads share local state.
        endpoint: host and port for interactive queries.
        tags: names and values, sorted by name.
        pending_revocation: tasks that the member must revoke, and has not confirmed yet.
    """

    previous_epoch: int = 0
    state: StreamsMemberState = StreamsMemberState.STABLE
    topology_epoch: int = -1
    process_id: str = ""
    endpoint: tuple[str, int] | None = None
    tags: tuple[tuple[str, str], ...] = ()
    assigned: AssignedTasks = NO_TASKS
    pending_revocation: AssignedTasks = NO_TASKS

    @property
    @override
    def is_revoking(self) -> bool:
        """See `ModernMember`."""
        return self.state is StreamsMemberState.UNREVOKED_TASKS

    def as_departed_static_member(self) -> StreamsMember:
        """Return a static member after it has left temporarily. It has revoked its tasks."""
        tasks = self.assigned
        kept = AssignedTasks(dict.fromkeys(tasks.active, 0), tasks.standby, tasks.warmup)
        return replace(self, epoch=LEAVE_STATIC_EPOCH, assigned=kept, pending_revocation=NO_TASKS)

    def is_reconciled_to(self, assignment_epoch: int) -> bool:
        """Return whether the member has its whole target assignment of that epoch."""
        return self.state is StreamsMemberState.STABLE and self.epoch == assignment_epoch

    # --- the log ---------------------------------------------------------------------------

    def metadata_record(self, group_id: str) -> StreamsMemberMetadata:
        """Return the record of the member's process and settings."""
        stored = StoredStreamsMember(
            instance_id=self.instance_id,
            rack_id=self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            topology_epoch=self.topology_epoch,
            process_id=self.process_id,
            endpoint=self.endpoint,
            tags=self.tags,
        )
        return StreamsMemberMetadata(group_id, self.member_id, stored)

    def assignment_record(self, group_id: str) -> StreamsAssignment:
        """Return the record of the member's assignment."""
        stored = StoredStreamsAssignment(
            self.epoch, self.previous_epoch, int(self.state), self.assigned, self.pending_revocation
        )
        return StreamsAssignment(group_id, self.member_id, stored)

    def with_metadata(self, stored: StoredStreamsMember) -> StreamsMember:
        """Return the member with the process and the settings of a record."""
        return replace(self, **asdict(stored))

    def with_assignment(self, stored: StoredStreamsAssignment | None) -> StreamsMember:
        """Return the member with the assignment of a record, or without any."""
        if stored is None:
            stored = StoredStreamsAssignment(LEAVE_EPOCH, LEAVE_EPOCH, int(self.state), NO_TASKS, NO_TASKS)
        known = stored.state in tuple(StreamsMemberState)
        return replace(
            self,
            epoch=stored.epoch,
            previous_epoch=stored.previous_epoch,
            state=StreamsMemberState(stored.state) if known else StreamsMemberState.UNKNOWN,
            assigned=stored.assigned,
            pending_revocation=stored.pending_revocation,
        )


# --- state that is not in the log --------------------------------------------------------


class GroupStatus(Struct, frozen=True):
    """A condition of the group that its members get, with Kafka's number and text."""

    code: int
    detail: str


class ConfiguredSubtopology(Struct, frozen=True):
    """A subtopology with the number of its tasks, and the partitions of its internal topics."""

    source: Subtopology
    task_count: int
    repartition_source_topics: tuple[InternalTopic, ...]
    state_changelog_topics: tuple[InternalTopic, ...]


class ConfiguredTopology(Struct, frozen=True):
    """A topology compared with the topics of the cluster.

    Attributes:
        subtopologies: the subtopologies by ascending id; None if the source topics do not suffice.
        missing: internal topics to create.
        problem: the reason why there can be no tasks yet, or None.
    """

    epoch: int
    subtopologies: Mapping[str, ConfiguredSubtopology] | None
    missing: tuple[InternalTopic, ...] = ()
    problem: GroupStatus | None = None


class TaskOffsets(Struct, frozen=True):
    """How much of the state of each task a member has, as sums of changelog offsets."""

    offsets: Mapping[TaskId, int] = {}
    end_offsets: Mapping[TaskId, int] = {}


class StreamsGroup(ModernGroup[StreamsMember, TargetTasks]):
    """A streams group.

    Attributes:
        stored: the last record of the group epoch.
        topology: None while the first record is being replayed.
        configured: the topology and the topics at the last check. Like the attributes below, it is
            not in the log, and is lost with the coordinator.
        task_offsets: the offsets that members reported, by member id.
        shutdown_member_id: the member that requested the shutdown of the application.
        endpoint_epoch: increases when the endpoints or their tasks change.
    """

    KIND = "streams"
    EPOCH_RECORD = StreamsGroupEpoch
    MEMBER_RECORDS = (StreamsAssignment, StreamsTargetAssignment, StreamsMemberMetadata)

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.stored = StoredStreamsEpoch(1)
        self.topology: Topology | None = None
        self.active_process: dict[TaskId, str] = {}
        self.standby_processes: dict[TaskId, set[str]] = {}
        self.warmup_processes: dict[TaskId, set[str]] = {}
        self.configured: ConfiguredTopology | None = None
        self.task_offsets: dict[str, TaskOffsets] = {}
        self.shutdown_member_id: str | None = None
        self.endpoint_epoch = 0

    @property
    def state_name(self) -> str:
        """The name of the state that clients get."""
        if not self.members:
            return "Empty"
        if self.topology is None or self.topology.epoch != self.stored.validated_topology_epoch:
            return "NotReady"
        if self.epoch > self.assignment_epoch:
            return "Assigning"
        reached = (member.is_reconciled_to(self.assignment_epoch) for member in self.members.values())
        return "Stable" if all(reached) else "Reconciling"

    def subscribed_topics(self) -> Mapping[str, None]:
        """Return the names of all topics of the topology."""
        return {} if self.topology is None else self.topology.required_topics()

    def is_subscribed_to(self, topic: str) -> bool:
        """Return whether the tasks of a member read the topic."""
        return bool(self.members) and self._subtopology_of_topic(topic) is not None

    def _subtopology_of_topic(self, topic: str) -> str | None:
        """Return the id of the subtopology that reads a topic, or None."""
        subtopologies = () if self.topology is None else self.topology.subtopologies
        readers = [
            subtopology.subtopology_id for subtopology in subtopologies if topic in subtopology.input_topic_names
        ]
        return readers[-1] if readers else None

    def request_shutdown(self, member_id: str) -> None:
        """Request that all members stop. The first request counts until the group is empty."""
        self.shutdown_member_id = self.shutdown_member_id or member_id

    # --- offsets ---------------------------------------------------------------------------

    def check_offset_commit(
        self, member_id: str, member_epoch: int, partitions: Iterable[tuple[str, int]], *, supports_member_epochs: bool
    ) -> None:
        """Permit commits of members in their epoch, and any commit while there are no members.

        In an older epoch, a member can commit the offsets of the active tasks that it had then.

        Raises:
            KafkaError: UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH; UNSUPPORTED_VERSION if the API
                version has no member epochs.
        """
        if member_epoch < 0 and not self.members:
            return
        member = self.require_member(member_id)
        self._check_commit_epoch(member, member_epoch, supports_member_epochs=supports_member_epochs)
        if member_epoch < member.epoch:
            for topic, partition in partitions:
                self._check_task_assignment_epoch(member, member_epoch, topic, partition)

    def _check_task_assignment_epoch(
        self, member: StreamsMember, received_epoch: int, topic: str, partition: int
    ) -> None:
        reader = self._subtopology_of_topic(topic)
        if reader is None:
            raise _stale_epoch_error(f"Topic {topic} is not in the topology.")
        task = TaskId(reader, partition)
        name = f"{reader}-{partition}"
        pending = member.pending_revocation.active.get(task)
        since = member.assigned.active.get(task, pending)
        if since is None:
            raise _stale_epoch_error(f"Task {name} is not assigned or pending revocation for member.")
        if received_epoch < since:
            raise _stale_epoch_error(
                f"Received member epoch {received_epoch} is older than assignment epoch {since} for task {name}."
            )

    # --- the log ---------------------------------------------------------------------------

    @override
    def replay(self, record: StreamsRecord) -> None:
        """Apply a record."""
        match record:
            case StreamsGroupEpoch(_, stored):
                assert stored is not None, "a group's tombstone is for the table"
                self.stored = stored
                self.epoch = stored.epoch
                self.metadata_hash = stored.metadata_hash
            case StreamsGroupTopology(_, topology):
                self.topology = topology
            case StreamsTargetEpoch(_, target):
                self._replay_target_epoch(target)
            case _:
                self._replay_member(record)

    def _replay_member(self, record: StreamsTargetAssignment | StreamsMemberMetadata | StreamsAssignment) -> None:
        member_id = record.member_id
        match record:
            case StreamsTargetAssignment(value=None):
                self.targets.pop(member_id, None)
            case StreamsTargetAssignment(value=TargetTasks() as tasks):
                self.targets[member_id] = tasks
            case StreamsMemberMetadata(value=None):
                if self._remove_member(member_id) is not None:
                    self.task_offsets.pop(member_id, None)
                    if not self.members:
                        self.shutdown_member_id = None
            case StreamsMemberMetadata(value=StoredStreamsMember() as stored):
                self._update_member(self._get_or_create_member(member_id).with_metadata(stored))
            case StreamsAssignment(value=current):
                if current is not None or member_id in self.members:
                    self._update_member(self._get_or_create_member(member_id).with_assignment(current))

    def _get_or_create_member(self, member_id: str) -> StreamsMember:
        return self.members.get(member_id) or StreamsMember(member_id)

    def _update_member(self, member: StreamsMember) -> None:
        former = self.members.get(member.member_id)
        if former is not None:
            self._release_tasks(former)
        self._put_member(member)
        for tasks in (member.assigned, member.pending_revocation):
            self.active_process |= dict.fromkeys(tasks.active, member.process_id)
            for held, processes in self._standby_and_warmup_owners(tasks):
                for task in held:
                    processes.setdefault(task, set()).add(member.process_id)

    def _standby_and_warmup_owners(
        self, tasks: AssignedTasks
    ) -> tuple[tuple[frozenset[TaskId], dict[TaskId, set[str]]], ...]:
        return (tasks.standby, self.standby_processes), (tasks.warmup, self.warmup_processes)

    def _release_tasks(self, member: StreamsMember) -> None:
        for tasks in (member.assigned, member.pending_revocation):
            for task in tasks.active:
                if self.active_process.get(task) == member.process_id:
                    del self.active_process[task]
            for held, processes in self._standby_and_warmup_owners(tasks):
                for task in held:
                    processes.get(task, set()).discard(member.process_id)

    def fencing_records(self, fenced_member_ids: Sequence[str], topics: Topics) -> tuple[StreamsRecord, ...]:
        """Return the records that remove members, and begin the next epoch with the same topics."""
        group_id = self.group_id
        epoch = self.epoch + 1
        records = [*self.member_tombstones(member_id) for member_id in fenced_member_ids]
        records.append(StreamsGroupEpoch(group_id, replace(self.stored, epoch=epoch)))
        if len(fenced_member_ids) == len(self.members):
            records.append(StreamsTargetEpoch(group_id, StoredTarget(epoch)))
        return tuple(records)

    def group_tombstones(self) -> tuple[StreamsRecord, ...]:
        """Return the records that delete the group, which has no members."""
        group_id = self.group_id
        return (
            StreamsTargetEpoch(group_id, None),
            StreamsGroupEpoch(group_id, None),
            StreamsGroupTopology(group_id, None),
        )

    @override
    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        super().check_invariants()
        active: dict[TaskId, str] = {}
        for member in self.members.values():
            for tasks in (member.assigned, member.pending_revocation):
                for task in tasks.active:
                    assert task not in active, f"{task} is active at two members"
                    active[task] = member.process_id
        assert active == self.active_process
        targets = [*target.active for target in self.targets.values()]
        assert len(targets) == len(set(targets)), "two targets"


def _stale_epoch_error(text: str) -> KafkaError:
    return KafkaError(ErrorCode.STALE_MEMBER_EPOCH, text)

"""Handles StreamsGroupHeartbeat, the only request with which members join and leave streams groups.

Counterpart: GroupMetadataManager.streamsGroupHeartbeat, TargetAssignmentBuilder,
EndpointToPartitionsManager. KIP-1071.

Rules of this file
    1. The member is created or updated, and the first one sets the topology of the group.
    2. The topology is compared with the topics of the cluster. The caller creates missing internal
       topics.
    3. The group epoch grows if members, topics or configs changed, and leads to a new target
       assignment. That waits a while for the first members, and is empty until all topics exist.
    4. The member takes one step towards its target; see `task_reconciliation`.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.groups.assignable_topics import Topics, subscribed_topics_hash
from minikafka.core.groups.fencing import fence_members, schedule_session_timeout, update_rebalance_timeout
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.group_records import GroupMetadata, GroupRecord
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.records.streams_group_records import (
    StreamsGroupEpoch,
    StreamsGroupTopology,
    StreamsTargetAssignment,
    StreamsTargetEpoch,
    TargetTasks,
    TaskId,
    Topology,
    partitions_by_subtopology,
)
from minikafka.core.groups.state.classic_group import GroupState
from minikafka.core.groups.state.group_limits import StreamsSettings
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.modern_group import describe_epoch_bump
from minikafka.core.groups.state.streams_group import (
    ConfiguredTopology,
    GroupStatus,
    StreamsGroup,
    StreamsMember,
    TaskOffsets,
)
from minikafka.core.groups.streams.internal_topics import StatusCode, configure_topics
from minikafka.core.groups.streams.streams_commands import (
    EndpointPartitions,
    StreamsHeartbeat,
    StreamsHeartbeatAnswer,
    check_owned_tasks_exist,
    check_streams_heartbeat,
)
from minikafka.core.groups.streams.task_assignor import TaskMember, TaskSource, assign_tasks
from minikafka.core.groups.streams.task_reconciliation import reconcile_tasks

_NO_TARGET = TargetTasks()


def streams_heartbeat(table: GroupTable, command: StreamsHeartbeat, now: Moment) -> Decision[StreamsHeartbeatAnswer]:
    """Add, update or remove a member.

    Raises:
        KafkaError: INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY, GROUP_ID_NOT_FOUND,
            GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH,
            UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID.
    """
    check_streams_heartbeat(command)
    if command.member_epoch in (LEAVE_EPOCH, LEAVE_STATIC_EPOCH):
        return _leave_group(table, command, now)
    records: list[GroupRecord] = []
    group = _get_or_create_group(table, command, records)
    if command.member_epoch == JOIN_EPOCH:
        group.check_max_size(command.member_id, command.instance_id, table.limits.streams_max_size)
    handler = _HeartbeatHandler(table, group, command, records, now)
    answer = handler.handle()
    return Decision(tuple(records), answer, events=handler.events)


def _leave_group(table: GroupTable, command: StreamsHeartbeat, now: Moment) -> Decision[StreamsHeartbeatAnswer]:
    """Remove a member. A static member can also leave temporarily, and return within its session."""
    group = table.streams.get(command.group_id)
    if group is None:
        raise table.not_found_error(command.group_id, "streams")
    if command.shuts_down:
        group.request_shutdown(command.member_id)
    member = group.require_member(command.member_id, command.instance_id)
    answer = StreamsHeartbeatAnswer(command.member_id, command.member_epoch)
    if command.member_epoch == LEAVE_STATIC_EPOCH:
        return Decision((member.as_departed_static_member().assignment_record(group.group_id),), answer)
    return fence_members(table, group, (member.member_id,), now, answer)


def _get_or_create_group(table: GroupTable, command: StreamsHeartbeat, records: list[GroupRecord]) -> StreamsGroup:
    """Return the group. If it does not exist or is an empty classic group, create it."""
    group_id = command.group_id
    group = table.streams.get(group_id)
    if group is not None:
        return group
    if command.member_epoch != JOIN_EPOCH:
        raise table.not_found_error(group_id, "streams", "Streams group")
    classic = table.groups.get(group_id)
    if classic is not None and classic.state is GroupState.EMPTY:
        records.append(GroupMetadata(group_id, None))
    elif table.has_group(group_id):
        raise table.not_found_error(group_id, "streams")
    return StreamsGroup(group_id)


class _HeartbeatHandler:
    """Carries out the steps for one heartbeat, and adds their records to `records`.

    Attributes:
        replaced_id: the former id of a static member that returns.
        events: has the rebalance, if the heartbeat has started one.
    """

    def __init__(
        self, table: GroupTable, group: StreamsGroup, command: StreamsHeartbeat, records: list[GroupRecord], now: Moment
    ) -> None:
        self._table = table
        self._group = group
        self._command = command
        self._records = records
        self._now = now
        self._settings: StreamsSettings = table.streams_settings(group.group_id)
        self._statuses: list[GroupStatus] = []
        self._joins = command.member_epoch == JOIN_EPOCH
        self.replaced_id: str | None = None
        self.events: tuple[RebalanceStarted, ...] = ()

    def handle(self) -> StreamsHeartbeatAnswer:
        """Update the member, the topology and the assignment, and return the response."""
        group = self._group
        command = self._command
        member = self._get_or_create_member()
        updated_member = self._with_heartbeat_settings(member)
        changed = updated_member != member
        if changed:
            self._records.append(updated_member.metadata_record(group.group_id))
            # A static member that returns unchanged keeps its tasks.
            changed = command.instance_id is None or _change_affects_assignment(member, updated_member)
        topology = self._get_or_initialize_topology(updated_member)
        configured, metadata_hash = self._configure_topology(topology)
        check_owned_tasks_exist(configured, command.owned)
        self._update_task_offsets()
        epoch = self._maybe_bump_group_epoch(configured, metadata_hash, changed)
        target_epoch, target = self._update_target_assignment(epoch, configured, updated_member)
        reconciled = self._reconcile_member(updated_member, target_epoch, target)
        if command.shuts_down:
            group.request_shutdown(command.member_id)
        schedule_session_timeout(self._table, group, reconciled, self._now)
        return self._build_answer(member, reconciled, configured)

    # --- the member ------------------------------------------------------------------------

    def _get_or_create_member(self) -> StreamsMember:
        group = self._group
        command = self._command
        member_id = command.member_id
        instance_id = command.instance_id
        if self._joins:
            holder = group.static_member(instance_id)
            if holder is not None:
                return self._replace_static_member(holder)
            return group.members.get(member_id, StreamsMember(member_id))
        member = group.require_member(member_id, instance_id)
        owns_only_assigned = _owns_only_assigned(command.owned, member)
        group.check_member_epoch(member, command.member_epoch, owns_only_assigned=owns_only_assigned)
        return member

    def _replace_static_member(self, old_member: StreamsMember) -> StreamsMember:
        """Return a static member that joins in place of its old member id (KIP-345)."""
        group = self._group
        member_id = self._command.member_id
        old_member.check_instance_id_released(member_id)
        if old_member.member_id != member_id:
            self.replaced_id = old_member.member_id
        member = replace(old_member, member_id=member_id, epoch=0, previous_epoch=0)
        target = group.targets.get(old_member.member_id, _NO_TARGET)
        self._records += group.member_tombstones(old_member.member_id)
        self._records.append(member.metadata_record(group.group_id))
        self._records.append(StreamsTargetAssignment(group.group_id, member_id, target))
        self._records.append(member.assignment_record(group.group_id))
        return member

    def _with_heartbeat_settings(self, member: StreamsMember) -> StreamsMember:
        """Return the member with the settings of this request. Omitted fields keep their values."""
        command = self._command
        given: dict[str, object] = {
            "instance_id": command.instance_id,
            "rack_id": command.rack_id,
            "process_id": command.process_id,
            "endpoint": command.endpoint,
            "tags": command.tags,
            "topology_epoch": None if command.topology is None else command.topology.epoch,
            "rebalance_timeout_ms": (None if command.rebalance_timeout_ms == -1 else command.rebalance_timeout_ms),
        }
        fields = {name: value for name, value in given.items() if value is not None}
        if self._joins:
            fields["endpoint"] = command.endpoint
        return replace(member, client_id=command.client_id, client_host=command.client_host, **fields)

    def _update_task_offsets(self) -> None:
        command = self._command
        known = self._group.task_offsets
        if command.offsets is None and command.end_offsets is None:
            return
        former = known.get(command.member_id, TaskOffsets())
        known[command.member_id] = TaskOffsets(
            former.offsets if command.offsets is None else command.offsets,
            former.end_offsets if command.end_offsets is None else command.end_offsets,
        )

    # --- the topology ----------------------------------------------------------------------

    def _get_or_initialize_topology(self, updated_member: StreamsMember) -> Topology:
        """Return the topology of the group. The first member sets it."""
        given = self._command.topology
        known = self._group.topology
        if known is None:
            if given is None:
                raise KafkaError(
                    ErrorCode.UNKNOWN_SERVER_ERROR, "The topology is null and the group topology is also null."
                )
            self._records.append(StreamsGroupTopology(self._group.group_id, given))
            return given
        if given is not None and given.epoch >= known.epoch and not _topologies_equal(given, known):
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Topology updates are not supported yet.")
        if updated_member.topology_epoch < known.epoch:
            self._add_status(
                StatusCode.STALE_TOPOLOGY,
                f"The member's topology epoch {updated_member.topology_epoch} is behind the group's "
                f"topology epoch {known.epoch}.",
            )
        return known

    def _configure_topology(self, topology: Topology) -> tuple[ConfiguredTopology, int]:
        """Return the topology with its topics, and their hash. Compare them if they may differ."""
        group = self._group
        topics = self._table.topics
        configured = group.configured
        metadata_hash = group.metadata_hash
        if configured is None or group.has_stale_metadata:
            metadata_hash = subscribed_topics_hash(topics, topology.required_topics())
            if configured is None or metadata_hash != group.metadata_hash:
                configured = group.configured = configure_topics(topology, topics)
        return configured, metadata_hash

    def _add_status(self, code: StatusCode, detail: str) -> None:
        self._statuses.append(GroupStatus(code, detail))

    # --- the assignment --------------------------------------------------------------------

    def _maybe_bump_group_epoch(self, configured: ConfiguredTopology, metadata_hash: int, changed: bool) -> int:
        """Return the resulting group epoch; add its record if it is a new one."""
        group = self._group
        stored = self._group.stored
        validated = -1 if configured.problem else configured.epoch
        following = replace(
            stored,
            metadata_hash=metadata_hash,
            validated_topology_epoch=validated,
            assignment_configs=self._settings.assignment_configs,
        )
        if not changed and following == stored:
            self._table.mark_topics_checked(group, group.epoch)
            return group.epoch
        epoch = group.epoch + 1
        self._records.append(StreamsGroupEpoch(group.group_id, replace(following, epoch=epoch)))
        command = self._command
        has_changed = changed or following.assignment_configs != stored.assignment_configs
        is_new = command.member_id not in group.members
        self.events = (
            describe_epoch_bump(
                group.group_id, command.client_id, command.member_id, has_joined=is_new, has_changed=has_changed
            ),
        )
        self._table.mark_topics_checked(group, epoch)
        return epoch

    def _update_target_assignment(
        self, epoch: int, configured: ConfiguredTopology, updated_member: StreamsMember
    ) -> tuple[int, TargetTasks]:
        """Return the epoch of the target assignment, and the member's part of it."""
        group = self._group
        settings = self._settings
        now = self._now
        key = ("initial-rebalance", group.group_id)
        if not group.members and settings.initial_delay_ms and not self._table.timers.is_scheduled(key):
            _schedule_first_assignment(self._table, group.group_id, settings, now)
        if self._table.timers.is_scheduled(key):
            text = "Assignment delayed due to the configured initial rebalance delay."
            self._add_status(StatusCode.ASSIGNMENT_DELAYED, text)
            return group.assignment_epoch, _NO_TARGET
        former = group.targets.get(self.replaced_id or updated_member.member_id, _NO_TARGET)
        if group.assignment_epoch >= epoch:
            return group.assignment_epoch, former
        if not group.has_assignment_interval_passed(settings.assignment_interval_ms, now.timestamp_ms):
            text = "Assignment delayed due to the configured assignment interval."
            self._add_status(StatusCode.ASSIGNMENT_DELAYED, text)
            return group.assignment_epoch, former
        members = dict(group.members)
        members.pop(self.replaced_id or "", None)
        members[updated_member.member_id] = updated_member
        targets = _compute_target_assignment(group, members, configured, settings)
        for member_id, target in targets.items():
            held = group.targets.get(member_id)
            if self.replaced_id is not None and member_id == updated_member.member_id:
                held = former
            if target != held:
                self._records.append(StreamsTargetAssignment(group.group_id, member_id, target))
        stored = StoredTarget(epoch, now.timestamp_ms)
        self._records.append(StreamsTargetEpoch(group.group_id, stored))
        return epoch, targets[updated_member.member_id]

    def _reconcile_member(self, updated_member: StreamsMember, target_epoch: int, target: TargetTasks) -> StreamsMember:
        group = self._group
        if updated_member.is_reconciled_to(target_epoch):
            return updated_member
        owned = self._command.owned
        reconciled = reconcile_tasks(group, updated_member, target_epoch, target, owned)
        if reconciled == updated_member:
            return updated_member
        self._records.append(reconciled.assignment_record(group.group_id))
        update_rebalance_timeout(self._table, group.group_id, reconciled, self._now)
        return reconciled

    # --- the response ----------------------------------------------------------------------

    def _build_answer(
        self, member: StreamsMember, updated_member: StreamsMember, configured: ConfiguredTopology
    ) -> StreamsHeartbeatAnswer:
        group = self._group
        command = self._command
        settings = self._settings
        moved = member.assigned != updated_member.assigned
        if member.endpoint != updated_member.endpoint or (moved and updated_member.endpoint is not None):
            group.endpoint_epoch += 1
        endpoints = None
        if group.endpoint_epoch != command.endpoint_epoch:
            shown = [
                other
                for member_id, other in group.members.items()
                if member_id not in (updated_member.member_id, self.replaced_id)
            ]
            endpoints = _endpoint_partitions((*shown, updated_member), configured, self._table.topics)
        self._add_group_statuses(updated_member, configured)
        return StreamsHeartbeatAnswer(
            member_id=updated_member.member_id,
            member_epoch=updated_member.epoch,
            heartbeat_interval_ms=settings.heartbeat_interval_ms,
            task_offset_interval_ms=settings.task_offset_interval_ms,
            acceptable_recovery_lag=settings.acceptable_recovery_lag,
            statuses=tuple(self._statuses),
            assigned=updated_member.assigned if self._joins or moved else None,
            endpoint_epoch=group.endpoint_epoch if group.group_id in self._table.streams else 0,
            endpoints=endpoints,
            missing=configured.missing,
        )

    def _add_group_statuses(self, updated_member: StreamsMember, configured: ConfiguredTopology) -> None:
        if configured.problem is not None:
            self._statuses.append(configured.problem)
        requester = self._group.shutdown_member_id
        if requester is not None:
            self._add_status(
                StatusCode.SHUTDOWN_APPLICATION,
                f"Streams group member {requester} encountered a fatal error and requested a "
                "shutdown for the entire application.",
            )
        names = [name for name, _ in updated_member.tags]
        absent = [tag for tag in self._settings.rack_tags if tag not in names]
        if absent and self._command.gets_tag_status:
            self._add_status(
                StatusCode.MISSING_CLIENT_TAGS,
                f"Missing required client tags for rack-aware standby assignment: "
                f"[{', '.join(absent)}]. Configure them via 'client.tag.<tagKey>' in your "
                "Streams config.",
            )


def _owns_only_assigned(owned: TargetTasks | None, member: StreamsMember) -> bool:
    assigned = member.assigned
    return (
        owned is not None
        and owned.active <= frozenset(assigned.active)
        and owned.standby <= assigned.standby
        and owned.warmup <= assigned.warmup
    )


def _endpoint_partitions(
    members: Iterable[StreamsMember], configured: ConfiguredTopology, topics: Topics
) -> tuple[EndpointPartitions, ...]:
    """Return the source partitions of the tasks of each member that has an endpoint."""

    def source_partitions_of(tasks: Iterable[TaskId]) -> Sequence[tuple[str, tuple[int, ...]]]:
        by_topic = []
        for subtopology_id, numbers in partitions_by_subtopology(tasks).items():
            subtopology = (configured.subtopologies or {}).get(subtopology_id)
            for name in () if subtopology is None else subtopology.source.input_topic_names:
                topic = topics.by_name.get(name)
                count = 0 if topic is None else topic.partition_count
                existing = tuple(number for number in numbers if number < count)
                if existing:
                    by_topic.append((name, existing))
        return by_topic

    return tuple(
        EndpointPartitions(
            member.endpoint,
            source_partitions_of(member.assigned.active),
            source_partitions_of(member.assigned.standby | member.assigned.warmup),
        )
        for member in members
        if member.endpoint is not None
    )


def _topologies_equal(requested_topology: Topology, stored_topology: Topology) -> bool:
    """Return whether two topologies are equal, in whatever order their parts are."""
    parts = {subtopology.subtopology_id: subtopology for subtopology in requested_topology.subtopologies}
    return requested_topology.epoch == stored_topology.epoch and parts == {
        subtopology.subtopology_id: subtopology for subtopology in stored_topology.subtopologies
    }


def _change_affects_assignment(member: StreamsMember, updated_member: StreamsMember) -> bool:
    """Return whether the change of a static member can affect the assignment."""
    names = ("topology_epoch", "rack_id", "tags", "process_id")
    return any(getattr(member, name) != getattr(updated_member, name) for name in names)


def _compute_target_assignment(
    group: StreamsGroup, members: dict[str, StreamsMember], configured: ConfiguredTopology, settings: StreamsSettings
) -> dict[str, TargetTasks]:
    """Return the new target of each member; no tasks as long as topics are missing.

    Kafka 4.4 assigns no warm-up tasks yet, although the protocol has them.
    """
    subtopologies = configured.subtopologies
    if subtopologies is None or configured.problem is not None:
        return dict.fromkeys(members, _NO_TARGET)
    task_members = {
        member_id: TaskMember(
            member.process_id,
            frozenset(member.assigned.active),
            member.assigned.standby,
            group.task_offsets.get(member_id, TaskOffsets()).offsets,
        )
        for member_id, member in members.items()
    }
    sources = {
        name: TaskSource(subtopology.task_count, bool(subtopology.state_changelog_topics))
        for name, subtopology in subtopologies.items()
    }
    return assign_tasks(task_members, sources, settings.standby_replicas)


def _schedule_first_assignment(table: GroupTable, group_id: str, settings: StreamsSettings, now: Moment) -> None:
    """Compute the first assignment of a new group after more members had time to join."""

    def compute_first_assignment(fired_at: Moment) -> Decision[None]:
        group = table.streams.get(group_id)
        if group is None or not group.members or group.configured is None:
            return NOTHING
        targets = _compute_target_assignment(group, group.members, group.configured, settings)
        records: list[GroupRecord] = [
            StreamsTargetAssignment(group_id, member_id, target)
            for member_id, target in targets.items()
            if target != group.targets.get(member_id)
        ]
        stored = StoredTarget(group.epoch, fired_at.timestamp_ms)
        records.append(StreamsTargetEpoch(group_id, stored))
        return Decision(tuple(records), None)

    deadline_ms = now.ms + settings.initial_delay_ms
    table.timers.schedule(("initial-rebalance", group_id), deadline_ms, compute_first_assignment)

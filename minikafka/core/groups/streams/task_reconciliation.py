"""Moves one member of a streams group a step towards its target assignment.

Counterpart: org.apache.kafka.coordinator.group.streams.CurrentAssignmentBuilder. KIP-1071.

Rules of this file
    1. A member first revokes tasks, and keeps its epoch until it confirms that.
    2. A member gets an active task when no process runs it any more. A process gets a copy of a task
       when it has no other copy.
    3. If the member itself has the state of a task, the task changes its role without a revocation.
       A standby task stays one until the member gets the task as an active one.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.records.streams_group_records import NO_TASKS, AssignedTasks, TargetTasks, TaskId
from minikafka.core.groups.state.streams_group import StreamsGroup, StreamsMember, StreamsMemberState


def reconcile_tasks(
    group: StreamsGroup, member: StreamsMember, target_epoch: int, target: TargetTasks, owned: TargetTasks | None
) -> StreamsMember:
    """Return the member after the next step to its target, or the same member if it has to wait.

    Args:
        target_epoch: the group epoch of `target`.
        owned: the tasks that the member reports as its own, or None if it reports nothing.

    Raises:
        KafkaError: FENCED_MEMBER_EPOCH if a newer release wrote the state of the member. It has to
            join again.
    """
    step = _TaskReconciliationStep(group, member, target_epoch, target, owned)
    if member.state is StreamsMemberState.STABLE:
        return member if member.epoch == target_epoch else step.compute_next_assignment(member.epoch)
    if member.state is StreamsMemberState.UNREVOKED_TASKS:
        if step.still_owns_any(member.pending_revocation):
            return member
        return step.compute_next_assignment(member.epoch + 1)
    if member.state is StreamsMemberState.UNRELEASED_TASKS:
        return step.compute_next_assignment(member.epoch)
    if owned is None or owned != TargetTasks():
        raise KafkaError(
            ErrorCode.FENCED_MEMBER_EPOCH,
            "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.",
        )
    return step.compute_next_assignment(target_epoch)


class _TaskReconciliationStep:
    def __init__(
        self,
        group: StreamsGroup,
        member: StreamsMember,
        target_epoch: int,
        target: TargetTasks,
        owned: TargetTasks | None,
    ) -> None:
        self._group = group
        self._member = member
        self._target_epoch = target_epoch
        self._target = target
        self._owned = owned

    def still_owns_any(self, tasks: AssignedTasks) -> bool:
        """Return True if the member reports any of these tasks, or sends no report."""
        owned = self._owned
        if owned is None:
            return True
        return bool(
            owned.active & frozenset(tasks.active) or owned.standby & tasks.standby or owned.warmup & tasks.warmup
        )

    def compute_next_assignment(self, epoch: int) -> StreamsMember:
        """Return the member after it revoked tasks or got free ones.

        Args:
            epoch: its epoch if it still has tasks to revoke.
        """
        current = self._member.assigned
        target = self._target
        active = frozenset(current.active)
        missing = TargetTasks(target.active - active, target.standby - current.standby, target.warmup - current.warmup)
        free = self._assignable_tasks(missing)
        # The member has the state of these, so they only change their role.
        to_standby = free.standby & (active | current.warmup)
        to_warmup = free.warmup & current.standby
        revoked = AssignedTasks(
            {task: since for task, since in current.active.items() if task not in target.active},
            current.standby - target.standby - to_warmup - target.active,
            current.warmup - target.warmup - to_standby - target.active,
        )
        revokes = not revoked.is_empty and self.still_owns_any(revoked)
        waits_for_role = target.active if revokes else target.active - free.active
        kept = AssignedTasks(
            {task: since for task, since in current.active.items() if task in target.active},
            (current.standby & (target.standby | waits_for_role)) | to_standby,
            (current.warmup & (target.warmup | waits_for_role)) | to_warmup,
        )
        if revokes:
            state = StreamsMemberState.UNREVOKED_TASKS
        else:
            revoked = NO_TASKS
            epoch = self._target_epoch
            waits = free != missing
            state = StreamsMemberState.UNRELEASED_TASKS if waits else StreamsMemberState.STABLE
            kept = AssignedTasks(
                {**kept.active, **dict.fromkeys(sorted(free.active), epoch)},
                kept.standby | free.standby,
                kept.warmup | free.warmup,
            )
        return replace(
            self._member,
            state=state,
            epoch=epoch,
            previous_epoch=self._member.epoch,
            assigned=kept,
            pending_revocation=revoked,
        )

    def _assignable_tasks(self, tasks: TargetTasks) -> TargetTasks:
        """Return the tasks that the member can get now."""
        group = self._group
        current = self._member.assigned
        process_id = self._member.process_id
        active = group.active_process
        standby = group.standby_processes
        warmup = group.warmup_processes

        def process_has_copy(copies: Mapping[TaskId, set[str]], task: TaskId) -> bool:
            return process_id in copies.get(task, ())

        def other_thread_has_copy(task: TaskId) -> bool:
            """Return whether another member of the process has a copy."""
            return (process_has_copy(standby, task) and task not in current.standby) or (
                process_has_copy(warmup, task) and task not in current.warmup
            )

        def is_active_in_process(task: TaskId) -> bool:
            return active.get(task) == process_id

        return TargetTasks(
            frozenset(task for task in tasks.active if task not in active and not other_thread_has_copy(task)),
            frozenset(
                task
                for task in tasks.standby
                if not (is_active_in_process(task) and task not in current.active)
                and not process_has_copy(standby, task)
                and not other_thread_has_copy(task)
            ),
            frozenset(
                task
                for task in tasks.warmup
                if not is_active_in_process(task)
                and not process_has_copy(warmup, task)
                and not other_thread_has_copy(task)
            ),
        )

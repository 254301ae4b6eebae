"""The sticky task assignor: distributes tasks over the members of a streams group.

A member keeps its active tasks as long as they are not more than its share. The other tasks go
to members that have their state, or else to the process with the fewest tasks per thread.
Standby tasks follow the same order. No process gets two copies of a task.
Counterpart: StickyTaskAssignor, ProcessState. KIP-1071.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from msgspec import Struct

from minikafka.core.groups.records.streams_group_records import TargetTasks, TaskId

type _TaskOwnerLookup = Callable[[TaskId], str | None]


class TaskMember(Struct, frozen=True):
    """A member with the tasks that it has now, and the offsets that it reported for tasks."""

    process_id: str
    active: frozenset[TaskId] = frozenset()
    standby: frozenset[TaskId] = frozenset()
    offsets: Mapping[TaskId, int] = {}


class TaskSource(Struct, frozen=True):
    """A subtopology. Only tasks with state have standby copies."""

    task_count: int
    is_stateful: bool


def assign_tasks(
    members: Mapping[str, TaskMember], sources: Mapping[str, TaskSource], standby_count: int
) -> dict[str, TargetTasks]:
    """Return the target of each member.

    Args:
        sources: the sources of tasks, by subtopology id.
        standby_count: how many standby copies each task with state should have.
    """
    assignor = _Assignor(members, sources, standby_count)
    assignor.assign_active_tasks()
    assignor.assign_standby_tasks()
    return assignor.target_tasks_by_member()


class _TasksPerMemberQuota:
    """The number of tasks that each member should get, while members reach it one by one."""

    def __init__(self, task_count: int, member_count: int) -> None:
        self._tasks = task_count
        self._members = member_count
        self.per_member = self._compute_per_member()

    def _compute_per_member(self) -> int:
        return -(-self._tasks // self._members) if self._members else 0

    def exclude_member_if_full(self, task_count: int) -> None:
        """Take a member that has its share out of the calculation."""
        if task_count == self.per_member:
            self._members -= 1
            self._tasks -= task_count
            self.per_member = self._compute_per_member()


class _Process:
    def __init__(self) -> None:
        self.counts: dict[str, int] = {}
        self.tasks: set[TaskId] = set()

    @property
    def tasks_per_member(self) -> float:
        return sum(self.counts.values()) / len(self.counts)

    def least_loaded_member(self) -> str:
        return min(self.counts, key=self.counts.__getitem__)


class _Assignor:
    def __init__(
        self, members: Mapping[str, TaskMember], sources: Mapping[str, TaskSource], standby_count: int
    ) -> None:
        self._members = members
        self._sources = sources
        self._standby_count = standby_count
        self._processes: dict[str, _Process] = {}
        for member_id, member in members.items():
            process = self._processes.setdefault(member.process_id, _Process())
            process.counts[member_id] = 0
        self._had_active = {task: member_id for member_id, member in members.items() for task in member.active}
        self._had_state = _state_holders_by_task(members)
        self._active: dict[str, list[TaskId]] = {member_id: [] for member_id in members}
        self._standby: dict[str, list[TaskId]] = {member_id: [] for member_id in members}
        count = sum(source.task_count for source in sources.values())
        copies = sum(source.task_count for source in sources.values() if source.is_stateful)
        self._active_quota = _TasksPerMemberQuota(count, len(members))
        self._quota = _TasksPerMemberQuota(count + copies * standby_count, len(members))

    def target_tasks_by_member(self) -> dict[str, TargetTasks]:
        """Return the tasks that were assigned to each member."""
        return {
            member_id: TargetTasks(frozenset(tasks), frozenset(self._standby[member_id]))
            for member_id, tasks in self._active.items()
        }

    def _all_task_ids(self, *, stateful_only: bool) -> Iterator[TaskId]:
        for subtopology_id, source in self._sources.items():
            if source.is_stateful or not stateful_only:
                yield from (TaskId(subtopology_id, number) for number in range(source.task_count))

    def _process_of(self, member_id: str) -> _Process:
        return self._processes[self._members[member_id].process_id]

    def _task_count(self, member_id: str) -> int:
        return self._process_of(member_id).counts[member_id]

    def _assign_task(self, task: TaskId, member_id: str, *, active: bool) -> None:
        process = self._process_of(member_id)
        process.counts[member_id] += 1
        process.tasks.add(task)
        (self._active if active else self._standby)[member_id].append(task)
        if active:
            self._active_quota.exclude_member_if_full(process.counts[member_id])
        self._quota.exclude_member_if_full(process.counts[member_id])

    def _least_loaded_member(self, candidates: Iterable[str]) -> str | None:
        """Return the first candidate, or a later one with less load in process and thread."""
        best = None
        process_load = 0.0
        member_load = 0
        for member_id in candidates:
            process = self._process_of(member_id)
            count = self._task_count(member_id)
            if best is None or (process.tasks_per_member < process_load and count < member_load):
                best = member_id
                process_load = process.tasks_per_member
                member_load = count
        return best

    # --- active tasks ----------------------------------------------------------------------

    def assign_active_tasks(self) -> None:
        """Give each task to one member."""
        tasks = sorted(self._all_task_ids(stateful_only=False), key=_partition_sort_key)
        tasks = self._assign_active_to_previous_owners(tasks, self._had_active.get)
        tasks = self._assign_active_to_previous_owners(
            tasks, lambda task: self._least_loaded_member(self._had_state.get(task, ()))
        )
        for task in sorted(tasks):
            process = min(self._processes.values(), key=lambda candidate: candidate.tasks_per_member)
            self._assign_task(task, process.least_loaded_member(), active=True)

    def _assign_active_to_previous_owners(
        self, tasks: Iterable[TaskId], previous_owner_of: _TaskOwnerLookup
    ) -> list[TaskId]:
        """Give tasks to members that hold their state, and return the tasks that are left."""
        left = []
        for task in tasks:
            member_id = previous_owner_of(task)
            if member_id is None or self._task_count(member_id) >= self._active_quota.per_member:
                left.append(task)
            else:
                self._assign_task(task, member_id, active=True)
        return left

    # --- standby tasks ---------------------------------------------------------------------

    def assign_standby_tasks(self) -> None:
        """Give copies of stateful tasks to other processes, as far as processes suffice."""
        tasks = sorted(self._all_task_ids(stateful_only=True), key=_partition_sort_key, reverse=True)
        left: dict[TaskId, int] = {}
        for task in tasks if self._standby_count else ():
            for given in range(self._standby_count):
                member_id = self._previous_owner_for_standby(task)
                if member_id is None:
                    left[task] = self._standby_count - given
                    break
                self._assign_task(task, member_id, active=False)
        for task in sorted(left, reverse=True):
            for _ in range(left[task]):
                free = [candidate for candidate in self._processes.values() if task not in candidate.tasks]
                if not free:
                    break
                process = min(free, key=lambda candidate: candidate.tasks_per_member)
                self._assign_task(task, process.least_loaded_member(), active=False)

    def _previous_owner_for_standby(self, task: TaskId) -> str | None:
        """Return a member that has the state of a task and room for it, or None."""
        before = self._had_active.get(task)
        if before is not None and self._has_room_for_task(before, task):
            return before
        holders = self._had_state.get(task, ())
        free = [holder for holder in holders if task not in self._process_of(holder).tasks]
        member_id = self._least_loaded_member(free)
        return member_id if member_id is not None and self._has_room_for_task(member_id, task) else None

    def _has_room_for_task(self, member_id: str, task: TaskId) -> bool:
        return task not in self._process_of(member_id).tasks and self._task_count(member_id) < self._quota.per_member


def _partition_sort_key(task: TaskId) -> tuple[int, str]:
    return task.partition, task.subtopology_id


def _state_holders_by_task(members: Mapping[str, TaskMember]) -> Mapping[TaskId, Sequence[str]]:
    """Return the members with a standby copy of each task, the most complete first, then others."""
    ranked: dict[TaskId, list[tuple[bool, int, str]]] = {}
    for member_id, member in members.items():
        for task in sorted({*member.standby, *member.offsets}):
            rank = task not in member.standby, -member.offsets.get(task, 0), member_id
            ranked.setdefault(task, []).append(rank)
    return {
        task: [member_id for *_, member_id in sorted(ranks, key=lambda entry: entry[:2])]
        for task, ranks in ranked.items()
    }

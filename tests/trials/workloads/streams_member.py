"""A member of a streams group (KIP-1071): one thread of a Kafka Streams application.

The application counts words. It reads the topics of the trial, and has a repartition topic and a
changelog topic, which the coordinator creates. The member reads and commits like a member of the
consumer protocol, but gets tasks instead of partitions. It writes nothing, so both internal topics
stay empty. Some members have an older or a newer release of the application, and so another
topology epoch.
Counterpart: StreamsMembershipManager, StreamsGroupHeartbeatRequestManager of the Java client.
"""

from collections.abc import Iterable
from typing import Any, override

from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.streams_group_records import TargetTasks, TaskId, partitions_by_subtopology
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.engine.sim_errors import SimError
from tests.trials.workloads.consumer_member import ConsumerProtocolClient

_READING = "0"
"""The subtopology that writes to the repartition topic."""
_COUNTING = "1"
"""The subtopology that reads the repartition topic."""
_WORDS = 4
"""Number of partitions of the repartition topic."""
_KINDS = ("active", "standby", "warmup")
_THREADS = 2
"""Number of threads of a process."""
_RELEASES = (1, 1, 1, 1, 0, 2)
"""Topology epochs from which a member draws."""
_REPORTS = 0.2
"""The probability that a heartbeat reports the offsets of tasks."""
_STATE_MAX = 10_000
_DESCRIBES = 0.05
"""The probability that a member describes its group before it reads."""
_DIFFERS_MAX = 2
"""The number of consecutive descriptions with different tasks after which a member rejoins."""

_UNCHANGED: Shape = dict.fromkeys(
    (
        "topology",
        "active_tasks",
        "standby_tasks",
        "warmup_tasks",
        "process_id",
        "user_endpoint",
        "client_tags",
        "task_offsets",
        "task_end_offsets",
    )
)
_SURVIVED = (
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.FENCED_MEMBER_EPOCH,
    ErrorCode.UNKNOWN_MEMBER_ID,
)
"""The errors after which the Java client continues."""
_REPLACED = (ErrorCode.FENCED_INSTANCE_ID, ErrorCode.UNRELEASED_INSTANCE_ID)


class StreamsGroupClient(ConsumerProtocolClient):
    """One thread of an application, from joining to leaving."""

    _HEARTBEAT = ApiKey.STREAMS_GROUP_HEARTBEAT

    @override
    def __post_init__(self) -> None:
        self._repartition_topic = f"{self._plan.name}-words-repartition"
        self._changelog_topic = f"{self._plan.name}-words-changelog"
        super().__post_init__()
        self._release = self._draws.choice(_RELEASES)
        self._endpoint_epoch = -1
        self._goal: TargetTasks | None = None
        self._tasks = TargetTasks()
        self._differs = 0

    @override
    def _subscribed_topics(self) -> list[str]:
        return [*self._groups.topics, self._repartition_topic]

    @override
    async def _prepare_to_join(self) -> None:
        """Do not wait: the coordinator creates the internal topics on the first heartbeat."""

    # --- heartbeats ------------------------------------------------------------------------

    @override
    def _heartbeat_fields(self, sends_all_fields: bool) -> dict[str, object]:
        shape: dict[str, object] = {
            **self._identity_fields(),
            "endpoint_information_epoch": self._endpoint_epoch,
            "instance_id": self._name if self._plan.static else None,
            "rebalance_timeout": -1,
            **_UNCHANGED,
        }
        if self._epoch == JOIN_EPOCH:
            shape |= self._join_fields()
        elif self._draws.random() < _REPORTS:
            shape |= self._task_offset_fields()
        if sends_all_fields or self._sends_owned or self._epoch == JOIN_EPOCH:
            shape |= _encode_tasks(self._tasks)
        self._sends_owned = False
        return shape

    def _join_fields(self) -> Shape:
        """Return the fields that only the first heartbeat contains."""
        process = int(self._name.rpartition("-")[2]) // _THREADS
        nothing: Shape = {
            "source_topics": [],
            "source_topic_regex": [],
            "state_changelog_topics": [],
            "repartition_sink_topics": [],
            "repartition_source_topics": [],
            "copartition_groups": [],
        }
        subtopologies = [
            {
                **nothing,
                "subtopology_id": _READING,
                "source_topics": sorted(self._groups.topics),
                "repartition_sink_topics": [self._repartition_topic],
            },
            {
                **nothing,
                "subtopology_id": _COUNTING,
                "state_changelog_topics": [_internal_topic_fields(self._changelog_topic)],
                "repartition_source_topics": [_internal_topic_fields(self._repartition_topic, _WORDS)],
            },
        ]
        return {
            "rebalance_timeout": self._plan.rebalance_ms,
            "topology": {"epoch": self._release, "subtopologies": subtopologies},
            "process_id": f"{self._plan.name}-{process}",
            "user_endpoint": {"host": self._name, "port": 7_000 + process},
            "client_tags": [],
        }

    def _task_offset_fields(self) -> Shape:
        """Return random offsets that report how much state the member has for its tasks."""
        tasks = sorted(task for task in self._tasks.active | self._tasks.standby if task.subtopology_id == _COUNTING)
        task_offsets = [{**task._asdict(), "offset": self._draws.randrange(_STATE_MAX)} for task in tasks]
        return {
            "task_offsets": task_offsets,
            "task_end_offsets": [{**entry, "offset": _STATE_MAX} for entry in task_offsets],
        }

    @override
    def _on_heartbeat_response(self, response: Any) -> None:
        self._epoch = response.member_epoch
        self._endpoint_epoch = response.endpoint_information_epoch
        if response.active_tasks is not None:
            self._goal = TargetTasks(*(_decode_tasks(getattr(response, f"{kind}_tasks")) for kind in _KINDS))

    @override
    def _on_heartbeat_error(self, code: ErrorCode) -> None:
        """Fall back to the application's previous release if the group rejects this one.

        Raises:
            SimError: the Java client would stop the application.
        """
        joins = self._epoch == JOIN_EPOCH
        if code is ErrorCode.INVALID_REQUEST and joins and self._release:
            self._release -= 1
        elif code in _SURVIVED or (self._plan.static and code in _REPLACED):
            return
        elif not self._groups.simulation.invariants.model.may_have_lost_share_group_state(self._plan.name):
            raise SimError(f"{self._name} receives the error {code.name}, which is fatal")

    @override
    def _reset_membership(self) -> None:
        super()._reset_membership()
        self._goal = None
        self._tasks = TargetTasks()
        self._differs = 0

    @override
    async def _leave_group(self) -> None:
        """Leave the group.

        Like the Java client, a static member may instead leave temporarily or send nothing.
        """
        epochs = (LEAVE_EPOCH, LEAVE_STATIC_EPOCH, None) if self._plan.static else (LEAVE_EPOCH,)
        epoch = self._draws.choice(epochs)
        if epoch is None or self._epoch == JOIN_EPOCH:
            return
        self._sends_owned = False
        try:
            await self._link.send_request(self._HEARTBEAT, {**self._heartbeat_fields(False), "member_epoch": epoch})
        except ConnectionLost, KafkaError:
            return

    @override
    async def _poll_once(self) -> None:
        """Read records; sometimes compare the tasks with the description of the group."""
        if self._draws.random() < _DESCRIBES:
            await self._rejoin_if_tasks_differ()
        await super()._poll_once()

    async def _rejoin_if_tasks_differ(self) -> None:
        """Join again if the coordinator has assigned other tasks for a while.

        As in Kafka, the coordinator does not repeat an assignment whose response was lost.
        """
        shape = {"group_ids": [self._plan.name], "include_authorized_operations": False}
        response = await self._link.send_request(ApiKey.STREAMS_GROUP_DESCRIBE, shape)
        assigned = [
            _decode_tasks(member.assignment.active_tasks)
            for member in response.groups[0].members
            if member.member_id == self._member_id and member.member_epoch == self._epoch
        ]
        self._differs = self._differs + 1 if assigned not in ([], [self._tasks.active]) else 0
        if self._differs >= _DIFFERS_MAX:
            self._reset_membership()
            self._heartbeats.send_now()

    # --- tasks -----------------------------------------------------------------------------

    @override
    async def _reconcile_assignment(self) -> None:
        """Commit and give up the revoked tasks, then take the tasks of the last response."""
        goal = self._goal
        lives = self._lives
        if goal is None or goal == self._tasks:
            return
        self._target = self._source_partitions(goal.active)
        await super()._reconcile_assignment()
        if lives == self._lives:
            self._tasks = goal
            self._sends_owned = True
            self._heartbeats.send_now()

    def _source_partitions(self, tasks: Iterable[TaskId]) -> tuple[TopicPartition, ...]:
        """Return the partitions that active tasks read."""
        sources = {_READING: self._groups.topics, _COUNTING: [self._repartition_topic]}
        return tuple(
            TopicPartition(topic, task.partition)
            for task in sorted(tasks)
            for topic in sources[task.subtopology_id]
            if task.partition < self._leaders.partition_count(topic)
        )


def _internal_topic_fields(name: str, partitions: int = 0) -> Shape:
    return {"name": name, "partitions": partitions, "replication_factor": 0, "topic_configs": []}


def _decode_tasks(shapes: Iterable[Any]) -> frozenset[TaskId]:
    return frozenset(
        TaskId(subtopology.subtopology_id, number) for subtopology in shapes for number in subtopology.partitions
    )


def _encode_tasks(tasks: TargetTasks) -> Shape:
    return {
        f"{kind}_tasks": [
            {"subtopology_id": subtopology_id, "partitions": list(numbers)}
            for subtopology_id, numbers in partitions_by_subtopology(getattr(tasks, kind)).items()
        ]
        for kind in _KINDS
    }

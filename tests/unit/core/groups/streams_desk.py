"""A coordinator with topics, and threads of Kafka Streams applications that send heartbeats."""

from dataclasses import dataclass, field
from typing import Any

from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.records.streams_group_records import (
    InternalTopic,
    Subtopology,
    TargetTasks,
    TaskId,
    Topology,
)
from minikafka.core.groups.state.streams_group import StreamsGroup
from minikafka.core.groups.streams.streams_commands import StreamsHeartbeat, StreamsHeartbeatAnswer
from tests.unit.core.groups.consumer_desk import ConsumerDesk

__all__ = ["COUNTING", "StreamsDesk", "StreamsThread", "tasks"]

COUNTING = Topology(
    0,
    (
        Subtopology("0", source_topics=("t",), repartition_sink_topics=("words",)),
        Subtopology(
            "1",
            repartition_source_topics=(InternalTopic("words"),),
            state_changelog_topics=(InternalTopic("counts", configs=(("a", "b"),)),),
        ),
    ),
)
"""A word count: it reads `t` and needs the internal topics `words` and `counts`."""


def tasks(*names: str) -> frozenset[TaskId]:
    """Return tasks from names such as `1_3`: partition 3 of subtopology 1."""
    return frozenset(TaskId(name.split("_")[0], int(name.split("_")[1])) for name in names)


class StreamsDesk(ConsumerDesk):
    """A coordinator, and members of streams group `g`; topic `t` has two partitions."""

    def __init__(self, *, ready: bool = True, **settings: Any) -> None:
        super().__init__()
        if settings:
            self.limits = replace(self.limits, streams=replace(self.limits.streams, **settings))
            self.fail_over()
        if ready:
            self.topics(t=2, words=2, counts=2)

    def streams(self) -> StreamsGroup:
        """Return the group."""
        return self.coordinator.describe_streams_group("g")[1]

    def state(self, group_id: str = "g") -> str:
        """Return the state of the group by Kafka's name."""
        return self.coordinator.describe_streams_group(group_id)[0].state_name

    def ask(self, command: StreamsHeartbeat) -> StreamsHeartbeatAnswer:
        """Send StreamsGroupHeartbeat."""
        return self.carry_out(self.coordinator.streams_heartbeat(command, self.now))

    def refused(self, command: StreamsHeartbeat) -> ErrorCode:
        """Return the error of a heartbeat."""
        try:
            self.ask(command)
        except KafkaError as error:
            return error.code
        return ErrorCode.NONE

    def thread(self, member_id: str, process_id: str = "", **fields: Any) -> StreamsThread:
        """Return a member that has joined."""
        thread = StreamsThread(self, member_id, process_id or member_id, fields=fields)
        thread.join()
        return thread

    def settle_streams(self, *threads: StreamsThread) -> None:
        """Let all members send heartbeats until the group is stable."""
        for _ in range(4 * len(threads) + 4):
            for thread in threads:
                thread.beat()
            if self.state() == "Stable":
                return
        raise AssertionError(f"group is {self.state()}")


@dataclass
class StreamsThread:
    """A member as it sees itself: it has the tasks of the last response."""

    desk: StreamsDesk
    member_id: str
    process_id: str
    topology: Topology = COUNTING
    fields: dict[str, Any] = field(default_factory=dict)
    epoch: int = 0
    owned: TargetTasks = field(default_factory=TargetTasks)
    statuses: tuple[int, ...] = ()

    def command(self, epoch: int, **more: Any) -> StreamsHeartbeat:
        """Return a heartbeat."""
        known = {"instance_id": self.fields.get("instance_id"), "owned": self.owned}
        return StreamsHeartbeat("g", self.member_id, epoch, **known | more)

    def joining(self, **more: Any) -> StreamsHeartbeat:
        """Return the first heartbeat."""
        given = {
            "topology": self.topology,
            "rebalance_timeout_ms": 60_000,
            "process_id": self.process_id,
            "owned": TargetTasks(),
            **self.fields,
        }
        return self.command(0, **given | more)

    def join(self) -> StreamsHeartbeatAnswer:
        """Join, or join again."""
        self.owned = TargetTasks()
        return self._got(self.desk.ask(self.joining()))

    def beat(self, **more: Any) -> StreamsHeartbeatAnswer:
        """Send a heartbeat with the tasks that the member has."""
        return self._got(self.desk.ask(self.command(self.epoch, **more)))

    def leave(self, epoch: int = -1) -> None:
        """Leave the group."""
        self.desk.ask(self.command(epoch, owned=None))

    def _got(self, answer: StreamsHeartbeatAnswer) -> StreamsHeartbeatAnswer:
        self.epoch = answer.member_epoch
        self.statuses = tuple(each.code for each in answer.statuses)
        assigned = answer.assigned
        if assigned is not None:
            self.owned = TargetTasks(frozenset(assigned.active), assigned.standby, assigned.warmup)
        return answer

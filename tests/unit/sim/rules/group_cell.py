"""A group coordinator and its model without brokers, for testing the group invariants."""

from types import SimpleNamespace
from typing import Any, cast

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import JoinAnswer
from minikafka.core.groups.records.consumer_group_records import ConsumerRecord
from minikafka.core.groups.records.streams_group_records import StreamsRecord
from minikafka.core.groups.streams.streams_commands import MemberCommand
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.consumer_group_model import consumer_and_streams_groups
from minikafka.sim.model.group_model import OffsetsModel
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules.invariants import ABOUT, REGISTERED, CommandEvent, GroupEvent, ResponseEvent
from minikafka.sim.simulation import Simulation
from tests.unit.core.groups.desk import Desk

__all__ = ["GroupCell"]

assert Simulation is not None, "importing it registers the rules"


class GroupCell:
    """Looks at a desk's coordinator as an `InvariantObserver` does.

    Attributes:
        wrong: names of the rules that were broken, in order.
        log: stands for the partition's log.
    """

    def __init__(self, desk: Desk | None = None) -> None:
        self.desk = Desk() if desk is None else desk
        self._folded = 0
        self.offsets = OffsetsModel()
        self.wrong: list[str] = []
        self.log = SimpleNamespace(high_watermark=0, log_end_offset=0, partition="o-0")
        self.uncommitted_write_count = 0
        self.model = ClusterModel()
        self.model.groups.partitions[0] = self.offsets
        self.model.image = cast("Any", SimpleNamespace(partition=lambda name: "it is there", topics={}))
        self.first = True
        self.desk.coordinator.on_command = self.hear

    def stable(self, *members: str | None) -> list[JoinAnswer]:
        """Form a stable group, and check the invariants."""
        joined = self.desk.stable(*members)
        self.look()
        return joined

    def hear(self, command: MemberCommand, now: Moment) -> None:
        """Let the rules look at a command that was not refused."""
        event = CommandEvent(1, self._groups(), self.offsets, command, now.ms, True)
        self._run("commanded", event)
        self.offsets.record_command(command, self.desk.coordinator.classic_groups(), now.ms)

    def look(self, decision: Decision[Any] | None = None, answer: Deferred[Any] | None = None) -> None:
        """Let the rules look at what the coordinator has done."""
        self._fold()
        now_ms = self.desk.now_ms
        event = GroupEvent(1, self._groups(), self.offsets, now_ms, True, self.first, decision, answer, self.model)
        self._run("coordinated", event)
        self.offsets.snapshot_groups(self.desk.coordinator.classic_groups(), now_ms)
        self.offsets.consumers.snapshot_groups(consumer_and_streams_groups(self.desk.coordinator.table), now_ms)
        self.offsets.command = None
        self.first = False

    def answered(self, key: ApiKey, request: dict[str, Any], response: dict[str, Any]) -> None:
        """Let the rules look at an answer of the latest coordinator."""
        partition = SimpleNamespace(
            log=SimpleNamespace(topic_id="o", partition=TopicPartition("o", 0), high_watermark=0),
            leader=SimpleNamespace(leader_epoch=self.offsets.epoch, leader_epoch_start_offset=0),
        )
        broker = SimpleNamespace(
            node_id=1,
            replicas=SimpleNamespace(partition=lambda name: partition),
        )
        asked = SimpleNamespace(**{"group_id": "g", **request})
        told = {"error_code": 0, **response}
        self._run("answered", ResponseEvent(cast("Any", broker), self.model, int(key), 3, asked, told, False))

    def _fold(self) -> None:
        """Take over what the log has of consumer groups and streams groups, all of it committed."""
        for record in self.desk.log[self._folded :]:
            if isinstance(record, ConsumerRecord | StreamsRecord):
                self.offsets.consumers.apply_record(record)
        self._folded = len(self.desk.log)

    def _groups(self) -> Any:
        return SimpleNamespace(
            coordinator=self.desk.coordinator,
            uncommitted_write_count=self.uncommitted_write_count,
            partition=SimpleNamespace(log=self.log, leader=None),
        )

    def _run(self, hook: Any, event: Any) -> None:
        for name, rule in REGISTERED[hook]:
            meant = rule.__module__.endswith(("rules.group_rules", "offset_rules", "consumer_group_rules"))
            if rule in ABOUT and event.api_key not in ABOUT[rule]:
                continue
            if meant and rule(event) is not None:
                self.wrong.append(name)

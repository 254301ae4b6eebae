"""Records what happens to records, partitions and brokers of a simulated cluster.

A recorder observes a run and does not change it: the hash of a seed is the same with and without
one. Create it as soon as the simulation exists, or after the checks of the run were removed:

    recorder = ClusterRecorder(simulation.loop, simulation.invariants, brokers_of(simulation.cluster).events)
    ...
    for step in recorder.steps:
        print(step.at_s, step.kind, step.broker)

`run` creates one if it keeps the trace, as it does for the second run of a failed seed.

Names for other modules:

- `ClusterStep` is one step; `StepKind` has the kinds, each with its meaning.
- `ClusterRecorder.steps` has all steps, oldest first.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Literal, NamedTuple

from minikafka.broker.event_history import EventHistory
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.events import Event, IsrChanged, LeaderChanged, PartitionAdded
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, TopicPartition
from minikafka.core.records.batch import split_batches
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import BrokerFault, Crash, Exit, FailedStart, Fault, Restart, TopicChange
from minikafka.sim.rules.answer_rules import acknowledged_batches
from minikafka.sim.rules.invariants import (
    GroupEvent,
    Invariants,
    OpenEvent,
    ReplicaEvent,
    ResponseEvent,
    TransactionEvent,
)
from minikafka.sim.rules.share_rules import ENDING_TYPES, share_acknowledgements
lazy from minikafka.sim.engine.loop import SimLoop

type StepKind = Literal[
    "stored",  # a leader appended records of a client; `name` is their transactional id, and `text`
    # is "marker" for the end of a transaction
    "copied",  # a follower appended records of its leader, `other`
    "committed",  # the high watermark of a leader passed records
    "truncated",  # a follower of the leader `other` removed records; `text` is "lost" if the leader
    # does not have them either
    "missing",  # a restarted broker no longer has records that it had before; `text` is "flushed"
    # if the disk had confirmed that they are durable
    "acknowledged",  # a broker acknowledged records to a producer; `text` is its acks setting
    "delivered",  # a broker sent records to a consumer
    "given",  # a broker gave records to the member `text` of the share group `name`
    "done",  # a broker confirmed that the member `text` accepted or rejected a record
    "elected",  # the controller chose a leader; -1 if no replica can lead
    "isr",  # the controller changed the ISR of a partition
    "led",  # a broker became the leader of a partition, or of the metadata quorum
    "offset",  # a coordinator committed `start` as the offset of the group `name`
    "group",  # the group `name` has a new generation or other members; `text` has both
    "transaction",  # the transactional id `name` has the state `text`
    "killed",  # the process of a broker ended, and its disk kept everything
    "power",  # the machine of a broker lost power, and the disk lost unflushed data
    "restarted",  # the process of a broker started again
    "unstarted",  # a broker could not start
    "halted",  # a broker ended its process, because its disk failed
    "fault",  # another fault
]
"""The kind of event that a step records."""

PROCESS_KINDS: tuple[StepKind, ...] = ("killed", "power", "restarted", "unstarted", "halted")
"""The steps that decide whether a broker is running."""

_NO_BROKER: BrokerId = -1
_MEMBERS_MAX = 3
_LONG_ID = re.compile(r"-?[0-9a-f]{8}-[0-9a-f-]{27}$")
"""The end of a member id, which makes it unique."""


class ClusterStep(NamedTuple):
    """One step of a run.

    Args:
        at_s: virtual seconds since the start of the run.
        broker: the broker that did it, or to which it happened; -1 for none.
        partition: None for a step that concerns no partition.
        start: the first offset of the records that the step concerns; -1 for none.
        end: the exclusive end of these records.
        other: see `StepKind`; -1 for none.
        epoch: the leader epoch of a leader; -1 if unknown.
        isr: the in-sync replicas after "elected", "isr" and "led".
        unclean: the new leader was neither in the ISR nor in the ELR.
        name: the group or transactional id of the step.
        fault: the fault, for the kind "fault" and for `PROCESS_KINDS`.
    """

    at_s: float
    kind: StepKind
    broker: BrokerId = _NO_BROKER
    partition: TopicPartition | None = None
    start: Offset = -1
    end: Offset = -1
    other: BrokerId = _NO_BROKER
    epoch: LeaderEpoch = -1
    isr: tuple[BrokerId, ...] = ()
    unclean: bool = False
    name: str = ""
    text: str = ""
    fault: Fault | None = None

    def concerns_offset(self, offset: Offset) -> bool:
        """Return True if the step concerns the record at `offset`, or all of its partition."""
        return self.start < 0 or self.kind == "offset" or self.start <= offset < self.end


class ClusterRecorder:
    """Records the steps of one run.

    Args:
        loop: the event loop of the run.
        invariants: the invariants of the run, whose hooks the recorder uses to observe the
            brokers.
        history: the history of the cluster, which has the elections and ISR changes.

    Attributes:
        steps: oldest first.
    """

    def __init__(self, loop: SimLoop, invariants: Invariants, history: EventHistory) -> None:
        self.steps: list[ClusterStep] = []
        self._loop = loop
        self._groups: dict[str, str] = {}
        loop.network.on_fault.append(self._record_fault)
        invariants.add_check("recorder", "appended", self._record_append)
        invariants.add_check("recorder", "truncated", self._record_truncation)
        invariants.add_check("recorder", "watermark", self._record_high_watermark_advance)
        invariants.add_check("recorder", "opened", self._record_loss_at_restart)
        invariants.add_check("recorder", "led", self._record_new_leader)
        history.listeners.append(self._record_partition_changes)
        invariants.add_check("recorder", "coordinated", self._record_group_changes)
        invariants.add_check("recorder", "transacted", self._record_transaction_state)
        invariants.on_answer.append(self._record_response)

    # --- logs --------------------------------------------------------------------------------

    def _add_step(self, kind: StepKind, broker: BrokerId = _NO_BROKER, **details: Any) -> None:
        self.steps.append(ClusterStep(self._loop.time(), kind, broker, **details))

    def _record_append(self, event: ReplicaEvent) -> None:
        partition = event.partition
        if partition is None:
            return  # a restarted broker is loading its log
        follower = partition.follower
        last = event.log.segments[-1].batches[-1]
        owners = event.model.transactions.of_producer
        self._add_step(
            "stored" if follower is None else "copied",
            event.broker,
            name=owners.get(last.producer_id, "") if last.is_transactional else "",
            text="marker" if last.is_control else "",
            partition=event.log.partition,
            start=event.entries[0].base_offset,
            end=event.entries[-1].next_offset,
            other=_NO_BROKER if follower is None else follower.leader_id,
            epoch=event.entries[-1].epoch,
        )

    def _record_truncation(self, event: ReplicaEvent) -> None:
        end = event.log.log_end_offset
        if end >= event.before:
            return
        follower = None if event.partition is None else event.partition.follower
        leader = None if follower is None else event.expected.chains.get(follower.leader_id)
        lost = leader is None or not all(map(leader.matches_through, event.entries[:1]))
        self._add_step(
            "truncated",
            event.broker,
            text="lost" if lost else "",
            partition=event.log.partition,
            start=end,
            end=event.before,
            other=_NO_BROKER if follower is None else follower.leader_id,
        )

    def _record_high_watermark_advance(self, event: ReplicaEvent) -> None:
        if event.is_current_leader and event.epoch >= 0:
            self._add_step(
                "committed",
                event.broker,
                partition=event.log.partition,
                start=event.before,
                end=event.log.high_watermark,
                epoch=event.epoch,
            )

    def _record_loss_at_restart(self, event: OpenEvent) -> None:
        old = event.old
        if old is not None and event.chain.end < old.end:
            self._add_step(
                "missing",
                event.broker,
                partition=event.log.partition,
                start=event.chain.end,
                end=old.end,
                text="flushed" if event.chain.end < old.log.durable_end_offset else "",
            )

    # --- leaders -----------------------------------------------------------------------------

    def _record_new_leader(self, event: ReplicaEvent) -> None:
        self._add_step("led", event.broker, partition=event.log.partition, epoch=event.epoch, isr=event.isr)

    def _record_partition_changes(self, events: Sequence[Event]) -> None:
        """Add one step for each partition whose leader or ISR a decision of the controller has changed."""
        steps: dict[TopicPartition, ClusterStep] = {}
        for event in events:
            if not isinstance(event, PartitionAdded | IsrChanged | LeaderChanged):
                continue
            assert event.topic is not None and event.partition is not None
            name = TopicPartition(event.topic, event.partition)
            leader = _NO_BROKER if event.leader is None else event.leader
            step = ClusterStep(self._loop.time(), "isr", leader, name, isr=event.isr)
            if isinstance(event, IsrChanged):
                steps[name] = step
            elif isinstance(event, PartitionAdded) or event.leader != event.previous:
                steps[name] = step._replace(kind="elected", epoch=event.leader_epoch, unclean=event.reason == "unclean")
        self.steps += steps.values()

    # --- groups and transactions ---------------------------------------------------------------

    def _record_group_changes(self, event: GroupEvent) -> None:
        if not event.latest:
            return
        coordinator = event.groups.coordinator
        states: list[tuple[str, str, Iterable[str]]] = [
            (group.group_id, f"generation {group.generation_id}", group.members)
            for group in coordinator.classic_groups()
        ]
        states += [
            (group.group_id, f"epoch {group.epoch}", group.members)
            for table in (coordinator.table.consumers, coordinator.table.shares)
            for group in table.values()
        ]
        for name, number, members in states:
            text = f"{number} with {_format_members(members)}"
            if self._groups.get(name) != text:
                self._groups[name] = text
                partition = event.groups.partition.topic_partition
                self._add_step("group", event.broker, partition=partition, name=name, text=text)

    def _record_transaction_state(self, event: TransactionEvent) -> None:
        after = event.after
        text = "expired" if after is None else f"{after.state.wire_name}, epoch {after.producer_epoch}"
        self._add_step("transaction", name=event.transactional_id, text=text)

    # --- responses ---------------------------------------------------------------------------

    def _record_response(self, answer: ResponseEvent) -> None:
        if answer.from_broker or answer.response is None:
            return
        if answer.api_key == ApiKey.PRODUCE:
            self._record_produce_acks(answer)
        elif answer.api_key == ApiKey.FETCH:
            self._record_fetch(answer)
        elif answer.api_key in (ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE):
            self._record_share_response(answer)
        elif answer.api_key == ApiKey.OFFSET_COMMIT:
            for partition, offset in _committed_offsets(answer):
                self._add_step(
                    "offset",
                    answer.broker.node_id,
                    partition=partition,
                    start=offset,
                    end=offset,
                    name=answer.request.group_id,
                )

    def _record_produce_acks(self, answer: ResponseEvent) -> None:
        for partition, base_offset, data in acknowledged_batches(answer):
            self._add_step(
                "acknowledged",
                answer.broker.node_id,
                partition=partition.topic_partition,
                start=base_offset,
                end=base_offset + _count_records(data),
                text="all" if answer.request.acks == -1 else str(answer.request.acks),
            )

    def _record_fetch(self, answer: ResponseEvent) -> None:
        for topic in answer.response.topics:
            name = topic.name or answer.broker.image.topic_names.get(topic.topic_id)
            for result in topic.partitions:
                if name is not None and result.batches:
                    self._add_step(
                        "delivered",
                        answer.broker.node_id,
                        partition=TopicPartition(name, result.index),
                        start=result.batches[0].base_offset,
                        end=result.batches[-1].next_offset,
                    )

    def _record_share_response(self, answer: ResponseEvent) -> None:
        """Record the records that a member of a share group acquires, accepts or rejects."""
        request = answer.request
        names = answer.broker.image.topic_names
        member = {"name": request.group_id, "text": _format_members([request.member_id], "")}
        for key, offset, kind in share_acknowledgements(answer):
            if key.topic_id in names and kind in ENDING_TYPES:
                partition = TopicPartition(names[key.topic_id], key.partition)
                details = {"partition": partition, "start": offset, "end": offset + 1, **member}
                self._add_step("done", answer.broker.node_id, **details)
        for topic in answer.response.get("responses", ()):
            for result in topic["partitions"]:
                for batch in result.get("acquired_records") or ():
                    self._add_step(
                        "given",
                        answer.broker.node_id,
                        partition=TopicPartition(names[topic["topic_id"]], result["partition_index"]),
                        start=batch["first_offset"],
                        end=batch["last_offset"] + 1,
                        **member,
                    )

    # --- faults ------------------------------------------------------------------------------

    def _record_fault(self, fault: Fault) -> None:
        if not isinstance(fault, TopicChange):
            self.steps.append(build_fault_step(self._loop.time(), fault))


def build_fault_step(at_s: float, fault: Fault) -> ClusterStep:
    """Return the step for a fault."""
    kind: StepKind = "fault"
    if not isinstance(fault, BrokerFault) or isinstance(fault.broker, str):
        return ClusterStep(at_s, kind, fault=fault)
    match fault:
        case Crash(mode="power"):
            kind = "power"
        case Crash() | Exit(reason=""):
            kind = "killed"
        case Exit():
            kind = "halted"
        case Restart():
            kind = "restarted"
        case FailedStart():
            kind = "unstarted"
    return ClusterStep(at_s, kind, fault.broker, fault=fault)


def _format_members(ids: Iterable[str], prefix: str = "the members ") -> str:
    """Return the members of a group by the names that clients give them."""
    names = sorted(_LONG_ID.sub("", member_id) for member_id in ids)
    if len(names) > _MEMBERS_MAX:
        return f"{len(names)} members"
    return f"{prefix}{' and '.join(names)}" if names else "no members"


def _count_records(data: memoryview) -> int:
    """Return the number of offsets that the batches of a produce request take."""
    return sum(batch.next_offset - batch.base_offset for batch in split_batches(data))


def _committed_offsets(answer: ResponseEvent) -> Iterator[tuple[TopicPartition, Offset]]:
    """Yield the offsets that a coordinator has committed."""
    names_by_id = answer.broker.image.topic_names
    topics = zip(answer.request.topics, answer.response["topics"], strict=True)
    for asked, topic in topics:
        # Since version 10, the request has the topic's id instead of its name.
        name = asked.name if hasattr(asked, "name") else names_by_id.get(asked.topic_id)
        for wanted, result in zip(asked.partitions, topic["partitions"], strict=True):
            if name and result["error_code"] == ErrorCode.NONE:
                partition = TopicPartition(name, wanted.partition_index)
                yield partition, wanted.committed_offset

"""Adds injected faults to the history, with the roles that their victims had."""

from __future__ import annotations

from typing import override

from minikafka import faults
from minikafka.core.base.events import Event, NodeEvent
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count, format_list, name_controller_role, name_node
from minikafka.core.metadata.names import is_internal_topic
lazy from minikafka.broker.event_history import EventHistory
lazy from minikafka.broker.requests.fault_rule import FaultRule
lazy from minikafka.cluster.views.observe import ClusterView

_NAMED_MAX = 3


class FaultInjected(NodeEvent, frozen=True, kw_only=True):
    """A fault was injected or repaired. `reason` is the name of the method that did it.

    Attributes:
        broker: the victim, which is the broker that the fault affects. It is None if the fault does not
            single out one broker.
        fault: an object of `minikafka.faults`, with the arguments of the fault. The callbacks in
            `cluster.on_fault` get the same object.
        was_controller: True if the victim was the controller.
        led: the partitions that the victim led, without those of internal topics.
        groups: the groups with members that the victim coordinated.
        transactional_ids: the transactional ids that the victim coordinated.
        roles: a text that summarizes `was_controller`, `led`, `groups` and `transactional_ids`, such as
            "the controller".
    """

    fault: faults.Fault
    was_controller: bool = False
    led: tuple[TopicPartition, ...] = ()
    groups: tuple[str, ...] = ()
    transactional_ids: tuple[str, ...] = ()

    @property
    @override
    def kind(self) -> str:
        """The kind in `/v1/events`, which has names of their own for a cut and for its repair."""
        return self.reason if self.reason in ("partition", "heal") else "fault"

    @property
    @override
    def brokers(self) -> tuple[int, ...]:
        """All brokers that the fault names."""
        return tuple(endpoint for endpoint in self.fault.endpoints if isinstance(endpoint, int))

    @property
    def roles(self) -> str:
        """The roles of the victim in words; empty if it had none."""
        return self._list_roles("the controller")

    def _list_roles(self, controller_role: str) -> str:
        roles = [controller_role] if self.was_controller else []
        if self.led:
            roles.append(f"the leader of {_name_some(self.led, 'more partition')}")
        coordinated = [f"group {name}" for name in self.groups]
        coordinated += [f"transaction {name}" for name in self.transactional_ids]
        if coordinated:
            roles.append(f"the coordinator of {_name_some(tuple(coordinated), 'other')}")
        return ", and ".join(roles)

    @override
    def _describe(self) -> str:
        text = self.fault.describe(self.controllers)
        roles = self._list_roles(name_controller_role(self.controllers))
        if not roles:
            return text
        victim = "it" if _is_subject(self.broker, self.fault) else name_node(self.broker, self.controllers)
        return f"{text}; {victim} was {roles}"


def _is_subject(victim: int | None, fault: faults.Fault) -> bool:
    """Return True if the description of a fault is about the victim, and not about a link."""
    if isinstance(fault, faults.NetworkPartition):
        return not fault.oneway and min(fault.a, fault.b, key=len) == (victim,)
    return not isinstance(fault, faults.LinkFault)


class RuleFired(Event, frozen=True, kw_only=True):
    """A fault rule affected a request to `broker` for the first time."""

    _kind = "fault"
    rule: FaultRule
    client_id: str | None

    @override
    def _describe(self) -> str:
        return f"{self.rule!r} hit a request of {self.client_id or 'a client'} to broker {self.broker}"


def record_fault(history: EventHistory, view: ClusterView, fault: faults.Fault) -> None:
    """Add a fault that happens now. A victim that is going down must still be in `view`."""
    history.expects_failures = history.expects_failures or not isinstance(fault, faults.Heal)
    victim = _victim_of(fault)
    is_ending = isinstance(fault, faults.Crash | faults.Exit)
    if victim is None or victim not in view.nodes or not (is_ending or fault.repair):
        topic = getattr(fault, "topic", None)
        partition = getattr(fault, "partition", None)
        group = getattr(fault, "group", None)
        history.record(
            FaultInjected(reason=fault.name, fault=fault, broker=victim, topic=topic, partition=partition, group=group)
        )
        return
    history.record(_describe_with_roles(view, fault, victim))
    if is_ending:
        history.record_end_of_controller(victim, "stopped")


def record_first_firing(history: EventHistory, rule: FaultRule, broker: int, client_id: str | None) -> None:
    """Add that a rule has affected its first request."""
    history.expects_failures = True
    event = RuleFired(
        reason="rule",
        rule=rule,
        broker=broker,
        client_id=client_id,
        topic=rule.topic,
        partition=rule.partition,
        group=rule.group,
    )
    history.record(event)


def _victim_of(fault: faults.Fault) -> int | None:
    """Return the one broker that a fault singles out, if there is one."""
    sides = [fault.endpoints]
    if isinstance(fault, faults.NetworkPartition | faults.SetLink):
        sides = [fault.a, fault.b]
    brokers = ([endpoint for endpoint in side if isinstance(endpoint, int)] for side in sides)
    return next((side[0] for side in brokers if len(side) == 1), None)


def _describe_with_roles(view: ClusterView, fault: faults.Fault, victim: int) -> FaultInjected:
    broker = view.nodes[victim].broker
    image = view.image_if_known()
    led = [
        TopicPartition(name, number)
        for name, topic in sorted(() if image is None else image.topics.items())
        if not is_internal_topic(name)
        for number, partition in enumerate(topic.partitions)
        if partition.leader == victim
    ]
    groups = {group for runner in broker.groups.all_runners() for group, _ in runner.coordinator.group_and_member_ids()}
    transactional_ids = [*runner.coordinator.metadata_by_id for runner in broker.transactions.all_runners()]
    return FaultInjected(
        reason=fault.name,
        fault=fault,
        broker=victim,
        was_controller=view.controller() == victim,
        led=tuple(led),
        groups=tuple(sorted(groups)),
        transactional_ids=tuple(sorted(transactional_ids)),
    )


def _name_some(items: tuple[object, ...], noun: str) -> str:
    names = list(items[:_NAMED_MAX])
    if len(items) > _NAMED_MAX:
        names[-1] = format_count(len(items) - _NAMED_MAX + 1, noun)
    return format_list(names)

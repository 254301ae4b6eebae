"""Translates the cluster's history into the events of `/v1/events`."""

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Any

from msgspec import structs, to_builtins

from minikafka import faults
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.overview import broker_condition, overview
from minikafka.cluster.views.fault_events import FaultInjected, RuleFired
from minikafka.core.base import events
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import escape_control_characters
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_events import describe_new_partition
from minikafka.http.changes import Event
from minikafka.http.rule_words import describe_rule

_PROCESS_FAULTS = (faults.Crash, faults.Exit, faults.Restart, faults.Pause, faults.Resume)
"""These faults appear as changes of a broker's state."""
_INJECTION = "injection"
"""The kind for all other faults outside the network, because `fault` has always meant a network fault."""
_ORDER = {"leader": 0, "replicas": 1, "isr": 2}
"""The order of the events for one change of a partition."""


class HistoryTranslator:
    """Translates each event when it is recorded, and remembers what the listeners have been told."""

    def __init__(self, brokers: Brokers) -> None:
        state = overview(brokers, with_topics=False)
        self._brokers = brokers
        self._controller = state.controller
        self._broker_states = {
            broker.id: (broker.condition, broker.fenced) for broker in (*state.brokers, *state.controllers)
        }

    def translate(self, event: events.Event) -> Iterator[Event]:
        """Yield the events for listeners, each with the time, the reason and a sentence."""
        for kind, data in self._kinds_and_data(event):
            fields = {"time_ms": event.time_ms, "reason": event.reason, "text": str(event), **data}
            yield Event(kind, fields)

    def _kinds_and_data(self, event: events.Event) -> Iterator[tuple[str, dict[str, Any]]]:
        match event:
            case events.PartitionEvent():
                yield from ((each.kind, each.data) for each in without_text(event))
            case events.BrokerChanged(broker=int(broker)):
                yield from self._broker_change(broker, event.fenced)
            case events.ControllerChanged():
                yield "controller", {"broker": event.broker, "previous": self._controller}
                self._controller = event.broker
            case FaultInjected():
                yield from self._fault(event)
            case RuleFired():
                request = escape_control_characters(f"a request of {event.client_id or 'a client'}")
                text = f"a request fault first hit {request} to broker {event.broker} ({describe_rule(event.rule)})"
                yield _INJECTION, {"name": event.reason, "broker": event.broker, "text": text}
            case _:
                yield event.kind, _own_fields(event)

    def _fault(self, event: FaultInjected) -> Iterator[tuple[str, dict[str, Any]]]:
        fault = event.fault
        if isinstance(fault, _PROCESS_FAULTS) and event.broker in self._broker_states:
            _, fenced = self._broker_states[event.broker]
            yield from self._broker_change(
                event.broker, fenced, is_ending=isinstance(fault, faults.Crash | faults.Exit)
            )
            return
        fields = to_builtins(fault)
        fields.pop("config", None)  # the values may be passwords
        text = fault.describe(event.controllers)
        yield (
            event.kind if isinstance(fault, faults.LinkFault) else _INJECTION,
            {**fields, "name": fault.name, "text": text, "victim": event.broker, "roles": event.roles},
        )

    def _broker_change(
        self, broker: int, fenced: bool | None, *, is_ending: bool = False
    ) -> Iterator[tuple[str, dict[str, Any]]]:
        condition = "down" if is_ending else broker_condition(self._brokers.view, broker)
        if self._broker_states.get(broker) != (condition, fenced):
            self._broker_states[broker] = (condition, fenced)
            yield "broker", {"id": broker, "state": condition, "fenced": fenced}


def without_text(event: events.PartitionEvent) -> Iterator[Event]:
    """Yield the events for a change of a partition, without the sentence, which takes most of the time."""
    for kind, data in _partition_changes(event):
        yield Event(kind, {"time_ms": event.time_ms, "topic": event.topic, "partition": event.partition, **data})


def in_feed_order(changes: Iterable[events.Event]) -> Iterator[events.Event]:
    """Yield the events of one cause, with each partition's leader before its replicas and its ISR."""
    for _, of_partition in groupby(changes, lambda event: (event.topic, event.partition)):
        yield from sorted(of_partition, key=lambda event: _ORDER.get(event.kind, 0))


def describe_existing_topics(image: MetadataImage, time_ms: int) -> Iterator[events.Event]:
    """Yield the events that would create the topics of an image."""
    for name, topic in sorted(image.topics.items()):
        count = len(topic.partitions)
        yield events.TopicAdded(
            reason="request", time_ms=time_ms, topic=name, topic_id=str(topic.topic_id), partitions=count
        )
        for number, state in enumerate(topic.partitions):
            yield structs.replace(describe_new_partition(TopicPartition(name, number), state), time_ms=time_ms)


def _partition_changes(event: events.PartitionEvent) -> Iterator[tuple[str, dict[str, Any]]]:
    match event:
        case events.PartitionAdded():
            yield "leader", {"leader": event.broker, "leader_epoch": event.leader_epoch, "previous": None}
            yield "replicas", {"replicas": list(event.replicas), "previous": []}
            yield "isr", {"isr": list(event.isr), "previous": [], "partition_epoch": event.partition_epoch}
        case events.LeaderChanged(has_new_epoch=False):
            return  # only `waits_for` has changed, and listeners expect a new leader or epoch
        case events.LeaderChanged():
            leader = {"leader": event.broker, "leader_epoch": event.leader_epoch, "previous": event.previous}
            yield "leader", {**leader, "waits_for": list(event.waits_for), "cause": event.cause()}
        case events.ReplicasChanged():
            yield "replicas", {"replicas": list(event.replicas), "previous": list(event.previous)}
        case events.IsrChanged():
            isr = {"isr": list(event.isr), "previous": list(event.previous)}
            yield "isr", {**isr, "partition_epoch": event.partition_epoch, "cause": event.cause()}
        case _:
            yield event.kind, _own_fields(event)


def _own_fields(event: events.Event) -> dict[str, Any]:
    """Return the fields of an event, without the common ones that do not apply to it."""
    common = events.Event.__struct_fields__
    return {name: value for name, value in structs.asdict(event).items() if value is not None or name not in common}

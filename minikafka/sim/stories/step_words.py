"""Descriptions of the steps of a run."""

from __future__ import annotations

from collections.abc import Sequence

from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, BrokerId
from minikafka.faults import listed, named
from minikafka.sim.stories.cluster_recorder import ClusterStep

__all__ = ["step_words"]

_NO_BROKER = -1


def step_words(
    step: ClusterStep, record: str = "it", *, copies: Sequence[BrokerId] = ()
) -> str:
    """Return a step as a short sentence without a time.

    Args:
        record: the name of the record that the story is about.
        copies: the brokers that copied the record, if the step represents several copies.
    """
    if step.kind == "stored" and step.text:
        record = "a control record"
    words = _OF_LEADERS.get(step.kind)
    if words is not None:
        return words.format(step=step, record=record)
    if step.kind == "copied":
        return f"{named(copies or [step.broker])} copied it"
    if step.kind == "truncated":
        reason = f", because the leader, broker {step.other}, does not have it"
        if not step.text:
            reason = f", although the leader, broker {step.other}, has it"
        where = "" if step.other < 0 else reason
        return f"broker {step.broker} removed {record} from its log{where}"
    if step.kind == "missing":
        reason = ", although its disk had confirmed it" if step.text else ""
        lost = record
        if step.partition is not None and step.partition.topic == CLUSTER_METADATA_TOPIC:
            lost = f"the metadata from offset {step.start} on"
        return f"broker {step.broker} was started again without {lost}{reason}"
    return _elected(step) if step.fault is None else str(step.fault)


_OF_LEADERS = {
    "stored": "broker {step.broker} stored {record} as {step.partition}@{step.start}",
    "committed": "it was replicated: the high watermark passed it",
    "acknowledged": "broker {step.broker} acknowledged it to the producer (acks={step.text})",
    "delivered": "broker {step.broker} sent it to a consumer",
    "given": "broker {step.broker} gave it to the member {step.text} of group {step.name}",
    "done": "the member {step.text} of group {step.name} processed it",
    "offset": "group {step.name} committed offset {step.start} of {step.partition}",
    "group": "group {step.name}: {step.text}",
    "transaction": "transaction {step.name}: {step.text}",
}


def _elected(step: ClusterStep) -> str:
    """Return the words for a new leader or another ISR."""
    partition = step.partition
    if partition is not None and partition.topic == CLUSTER_METADATA_TOPIC:
        return f"broker {step.broker} became the controller in epoch {step.epoch}"
    if step.kind == "isr":
        return f"the in-sync replicas of {partition} are {listed(step.isr)}"
    if step.broker == _NO_BROKER:
        return f"{partition} has no leader"
    unclean = ", although it was not in sync" if step.unclean else ""
    return f"broker {step.broker} became the leader of {partition}{unclean}"

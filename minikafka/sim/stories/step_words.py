"""Descriptions of the steps of a run."""

from __future__ import annotations

import re
from collections.abc import Sequence

from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, BrokerId
from minikafka.sim.stories.cluster_recorder import ClusterStep
from minikafka.sim.stories.host_names import hosts_named, listed

__all__ = ["brokers_in", "fault_words", "step_words"]

_HOST = re.compile(r"'([^']+)'")
_LISTS = re.compile(r"[(\[]([^)\]]*)[)\]]")
_BROKER = re.compile(r"\bb(\d+)\b")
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
    words = _OF_LEADERS.get(step.kind) or _OF_BROKERS.get(step.kind)
    if words is not None:
        return words.format(step=step, record=record)
    if step.kind == "copied":
        return f"{hosts_named(f'b{each}' for each in copies or [step.broker])} copied it"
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
    if step.kind == "fault":
        return fault_words(step.text)
    return _elected(step)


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
_OF_BROKERS = {
    "killed": "broker {step.broker} was killed",
    "power": "broker {step.broker} lost power",
    "restarted": "broker {step.broker} was started again",
    "unstarted": "broker {step.broker} could not start: {step.text}",
    "halted": "broker {step.broker} halted, because its disk failed: {step.text}",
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


def brokers_in(text: str) -> list[BrokerId]:
    """Return the brokers that a fault of the trace names."""
    return [int(number) for number in _BROKER.findall(text)]


def fault_words(text: str) -> str:
    """Return a fault of the trace as a sentence."""
    word, _, rest = text.partition(" ")
    host, _, more = rest.partition(" ")
    name = _host(host)
    if word == "crash":
        return f"{name} {'lost power' if more == 'power' else 'was killed'}"
    if word == "restart":
        return f"{name} was started again"
    if word == "pause":
        return f"{name} was paused" + ("" if more == "None" else f" for {float(more):.1f} s")
    if word == "resume":
        return f"{name} continued"
    if word == "skew":
        return f"the clock of {name} was set {float(more):.1f} s ahead"
    if word == "disk":
        return f"the disk of {name}: {more}"
    if word == "refuse":
        return f"{name} {'refused' if more == 'True' else 'accepts'} connections"
    return _network_words(word, rest)


def _network_words(word: str, rest: str) -> str:
    sides = [_HOST.findall(each) for each in _LISTS.findall(rest)][:2]
    one, other = (sorted(sides, key=len) if len(sides) > 1 else [*sides, [], []])[:2]
    if word == "partition":
        return f"{hosts_named(one)} was cut off from {hosts_named(other)}"
    between = f"between {hosts_named(one)} and {hosts_named(other)}"
    if not other:
        between = f"of {hosts_named(one)}"
    if word == "reset":
        return f"connections {between} were reset"
    if word == "link":
        return f"the links {between} got another latency, loss or bandwidth"
    return "the network was repaired"


def _host(name: str) -> str:
    return hosts_named([name])

"""Names the risks that a run has taken without harm, because no record was in transit at the fault. Pure.

On loopback and in the simulator, a record is replicated and acknowledged within milliseconds. So a
fault rarely meets one, although it would in production.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

from minikafka.bench.clients.client_configs import acks_of, client_setting_value, is_idempotent, is_transactional
from minikafka.bench.experiment import ClientPlan, ClusterPlan, Experiment, ProducerPlan
from minikafka.bench.results import ExperimentRow, Explanation
from minikafka.bench.run.causes import Observations
from minikafka.core.base.ids import TopicPartition

_LAG_S = 0.15
"""The latency that the built-in `failover` adds for the same reason."""
_RISKS = {
    "risk-of-loss": (
        "acks={acks} put the records of {client} at risk",
        "a record is lost if the new leader has not copied it yet",
    ),
    "risk-of-duplicates": (
        "Without enable.idempotence, {client} risked duplicates",
        "a stored record is sent again if its response is missing",
    ),
    "risk-to-results": (
        "acks={acks} put the results of {client} at risk",
        "a result is lost if the new leader has not copied it yet",
    ),
}
"""The words for each risk, and for the harm that did not happen."""


class _Exposure(NamedTuple):
    """An event that harms the records that are on a link at that moment.

    Attributes:
        event: a clause that can follow "when".
        link: the lines that name this link in a file.
        is_slow: the file had slowed the link.
    """

    at_s: float
    event: str
    link: str
    is_slow: bool


def describe_risks(experiment: Experiment, row: ExperimentRow, observations: Observations) -> Iterator[Explanation]:
    """Yield a note for each client whose settings permitted a harm that did not happen."""
    cluster = experiment.cluster
    for plan in (plan for plan in experiment.producers if not plan.command):
        figures = row.producers[plan.name]
        if not figures.acknowledged:
            continue
        acks = acks_of(plan)
        partitions = [TopicPartition(plan.topic, number) for number in dict.fromkeys(plan.partitions)]
        failovers = _while_running(plan, row, _leader_changes(partitions, observations, cluster))
        if failovers and acks != -1 and not figures.lost:
            yield _describe("risk-of-loss", plan.name, acks, failovers, cluster)
        # Only a write that waits for replication can reach the next leader before it is acknowledged.
        breaks = (failovers if acks == -1 else []) + _while_running(plan, row, _disconnects(plan, observations))
        if breaks and _can_duplicate(plan) and not figures.duplicated:
            yield _describe("risk-of-duplicates", plan.name, None, breaks, cluster)
    for group in experiment.consumers:
        has_acks_1 = group.client == "aiokafka" and not is_transactional(group)
        if group.writes_to and has_acks_1 and row.groups[group.group].results_missing == 0:
            count = experiment.topics[group.writes_to].partitions
            partitions = [TopicPartition(group.writes_to, number) for number in range(count)]
            if failovers := _while_running(group, row, _leader_changes(partitions, observations, cluster)):
                yield _describe("risk-to-results", group.name, 1, failovers, cluster)


def _can_duplicate(plan: ProducerPlan) -> bool:
    retries = client_setting_value(plan, "retries", client_setting_value(plan, "message.send.max.retries"))
    return acks_of(plan) != 0 and retries != 0 and not is_idempotent(plan)


def _while_running(plan: ClientPlan, row: ExperimentRow, exposures: Iterator[_Exposure]) -> list[_Exposure]:
    return [each for each in exposures if plan.start <= each.at_s <= min(plan.stop or math.inf, row.seconds)]


def _leader_changes(
    partitions: list[TopicPartition], observations: Observations, cluster: ClusterPlan
) -> Iterator[_Exposure]:
    """Yield each time at which a leader stopped working, if an in-sync follower then replaced it."""
    history = observations.history
    for partition in partitions:
        link = f'a = "leader of {partition}", b = "followers of {partition}"'
        former = None
        term_s = 0.0
        for role in observations.roles_of(partition):
            if role.leader is None:
                continue
            if former is not None and former.leader is not None and role.leader != former.leader:
                stops = [each.span.at_s for each in history.faults if former.leader in each.effect.stops]
                at_s = max((stop_s for stop_s in stops if term_s <= stop_s <= role.at_s), default=role.at_s)
                if role.leader in former.isr:
                    slowed_by = history.at(at_s).fault_slowing_link(former.leader, role.leader)
                    is_slow = slowed_by is not None or any(cluster.latency_bounds_s)
                    yield _Exposure(at_s, f"{partition} lost its leader", link, is_slow)
                term_s = role.at_s
            former = role


def _disconnects(plan: ProducerPlan, observations: Observations) -> Iterator[_Exposure]:
    """Yield each time at which a fault ended the connection between a producer and one of its leaders."""
    history = observations.history
    for each in (each for each in history.faults if each.effect.disconnects):
        at_s = each.span.at_s
        for number in plan.partitions:
            leader = observations.leader_and_isr_at(TopicPartition(plan.topic, number), at_s).leader
            if leader is not None and each.effect.ends_connection(plan.name, leader):
                is_slow = history.at(at_s).fault_slowing_link(plan.name, leader) is not None
                yield _Exposure(at_s, each.text, f'a = "{plan.name}", b = "all"', is_slow)
                break


def _describe(
    kind: str, client: str, acks: int | None, exposures: list[_Exposure], cluster: ClusterPlan
) -> Explanation:
    words, harm = _RISKS[kind]
    risk = words.format(client=client, acks=acks)
    first = min(exposures)
    text = f"{risk} when {first.event} at {first.at_s:.1f} s: {harm}."
    if first.is_slow or cluster.bootstrap_servers is not None:
        text += " This run saw no such record, but one with a higher rate or another timing may."
        brief = f"{risk}, which a higher rate or another timing may show."
        return Explanation("note", kind, (client, str(acks), "missed"), text, brief)
    needs = "remove processes = true and add" if cluster.processes else "add"
    fault = f'{{ at = 0, do = "set_link", {first.link}, latency = {_LAG_S} }}'
    text += f" The links of this run are too fast to show that. For a realistic lag, {needs} the fault {fault}."
    brief = f"{risk}, but the links of this run are too fast to show that."
    return Explanation("note", kind, (client, str(acks), "fast-links"), text, brief)

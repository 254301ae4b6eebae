"""Explains a pause by the states that the cluster and the clients were in during it. Pure."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

from minikafka.bench.clients.client_configs import acks_of, uses_read_committed
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import FaultSpan, Stall
from minikafka.bench.run.backlogs import find_backlogs
from minikafka.bench.run.causes import MIN_ISR, Observations
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.connectivity import Connectivity
from minikafka.bench.run.ledger import Ledger
from minikafka.core.base.ids import TopicPartition

_Span = tuple[float, float, str]
"""The start and the end of a state, and a clause that describes it."""

_NO_QUORUM = "the controller quorum had no majority"
_RETRYING = "no write had succeeded yet (a client retries after its timeout or backoff)"
_IDLE = {
    "crash": "its member had been killed, and no other member had the partition yet",
    "stop": "its member had shut down, and no other member had the partition yet",
    "pause": "its member was paused",
    "rewind": "its member joined the group again after a failed write",
}
_UNEXPLAINED = "the cause is unknown"
_PHASE_SHARE_MIN = 0.1
"""A part of a pause is named if it has this share of the pause. Roles are polled, so not exact."""


class PauseCauses:
    """The states of one run that can make a partition pause."""

    def __init__(
        self,
        experiment: Experiment,
        ledger: Ledger,
        faults: Sequence[FaultSpan],
        monitor: ClusterMonitor,
        observations: Observations,
    ) -> None:
        self._experiment = experiment
        self._ledger = ledger
        self._faults = faults
        self._monitor = monitor
        self._observations = observations
        self._partitions = {str(partition): partition for partition in ledger.ends}
        self._controllers = [change for change in monitor.changes if change.of == "controller"]

    def explain_stall(self, stall: Stall, write_stalls: Sequence[Stall]) -> str:
        """Return the states in which a partition spent a pause, in the order of time.

        Args:
            write_stalls: the pauses of writes.
        """
        partition = self._partitions[stall.partition]
        of_group = list(self._group_blocked_spans(stall, write_stalls))
        of_clients = list(self._client_blocked_spans(partition, stall.group))
        phases: dict[str, float] = defaultdict(float)
        for from_s, to_s in pairwise(self._state_change_times(stall, [*of_group, *of_clients])):
            at_s = (from_s + to_s) / 2
            text = (
                _description_of_span_at(of_group, at_s)
                or self._explain_unavailability(partition, at_s, stall.group)
                or _description_of_span_at(of_clients, at_s)
                or self._describe_overlapping_faults(partition, at_s)
            )
            if text is None and phases.keys() - {_UNEXPLAINED}:
                waiting = "no member read it" if stall.group else _RETRYING
                text = f"the partition was available, but {waiting}"
            phases[text or _UNEXPLAINED] += to_s - from_s
        least_s = _PHASE_SHARE_MIN * (stall.to_s - stall.from_s)
        named = [f"For {s:.1f} s, {text}." for text, s in phases.items() if s >= least_s]
        return " ".join(named) if phases.keys() - {_UNEXPLAINED} else "Its cause is unknown."

    def _state_change_times(self, stall: Stall, spans: Sequence[_Span]) -> list[float]:
        """Return the times within a pause at which any state changed."""
        subjects = (stall.partition, "controller")
        times = [change.at_s for change in self._monitor.changes if change.of in subjects]
        times += [time for span in spans for time in span[:2]]
        for fault in self._faults:
            times += [fault.at_s, fault.ended_s or math.inf, fault.in_sync_s or math.inf]
        within = (time for time in times if stall.from_s < time < stall.to_s)
        return sorted({stall.from_s, stall.to_s, *within})

    def _group_blocked_spans(
        self, stall: Stall, write_stalls: Sequence[Stall]
    ) -> Iterator[_Span]:
        """Yield the times in which a group could not read, even from a healthy partition."""
        if stall.group is None:
            return
        partition = self._partitions[stall.partition]
        yield from self._spans_without_coordinator(stall.group)
        yield from self._spans_with_abandoned_transaction(stall.group, partition)
        for idle, from_s, to_s, why in self._ledger.groups[stall.group].owners.idle_spans:
            if idle == partition:
                yield from_s, to_s, _IDLE.get(why, "the group was rebalancing")
        if sum(plan.topic == partition.topic for plan in self._experiment.producers) == 1:
            for pause in write_stalls:
                if pause.partition == stall.partition:
                    yield pause.from_s, pause.to_s, "writes paused, too"

    def _spans_without_coordinator(self, group: str) -> Iterator[tuple[float, float, str]]:
        changes = [*self._monitor.coordinators.get(group, ()), (math.inf, None)]
        for (from_s, broker), (to_s, _) in pairwise(changes):
            if broker is None:
                text = "the group had no coordinator, because its offsets were offline"
                yield from_s, to_s, text
            for fault in (f for f in self._faults if f.is_outage and broker in f.brokers):
                text = f"the group had no new coordinator since {fault.text}"
                yield max(from_s, fault.at_s), min(to_s, fault.ended_s or math.inf), text

    def _spans_with_abandoned_transaction(
        self, group: str, partition: TopicPartition
    ) -> Iterator[tuple[float, float, str]]:
        """Yield the times in which a producer was down with records of an unfinished transaction."""
        ledger = self._ledger
        experiment = self._experiment
        if not any(uses_read_committed(p) for p in experiment.consumers if p.group == group):
            return
        for index, producer in enumerate(experiment.producers):
            acked = sum(len(s.acked) for key, s in ledger.streams.items() if key[0] == index)
            is_transacting = producer.transaction_records and producer.topic == partition.topic
            if is_transacting and acked < len(ledger.sent[index]):
                text = f"a transaction of {producer.name} was unfinished, which read_committed waits for"
                own = (
                    fault
                    for fault in self._faults
                    if fault.client == producer.name and fault.lasts
                )
                yield from ((fault.at_s, fault.ended_s or math.inf, text) for fault in own)

    def _client_blocked_spans(
        self, partition: TopicPartition, group: str | None
    ) -> Iterator[_Span]:
        """Yield the times in which a client could wait, although the partition's leader worked."""
        requests = "writes" if group is None else "fetches"
        for (led, broker, _), (from_s, to_s) in self._monitor.replaced_leaders.items():
            if led == partition:
                replaced = f"broker {broker} had been replaced as the leader"
                yield from_s, to_s, f"{replaced}, but still accepted {requests}"
        for (index, written), stream in self._ledger.streams.items():
            if written == partition and group is None:
                text = (
                    f"records waited in a backlog of {self._experiment.producers[index].name}"
                )
                for backlog in find_backlogs(stream):
                    yield backlog.from_s, backlog.to_s, text

    def _active_faults_at(self, at_s: float) -> list[FaultSpan]:
        return [f for f in self._faults if f.lasts and f.at_s <= at_s < (f.ended_s or math.inf)]

    def _crashes_unnoticed_by_controller(
        self, partition: TopicPartition, at_s: float
    ) -> Iterator[FaultSpan]:
        """Yield the crashes to which the controller had not reacted yet.

        Such a broker does not serve even after a restart, because its old session must expire first.
        """
        role = self._observations.leader_and_isr_at(partition, at_s)
        for fault in self._faults:
            if fault.do == "crash" and fault.at_s <= at_s < (fault.in_sync_s or math.inf):
                before = self._observations.leader_and_isr_at(partition, fault.at_s)
                still_leads = (
                    role.leader in fault.brokers and role.leader_epoch == before.leader_epoch
                )
                if still_leads or role is before:
                    yield fault

    def _possible_controllers(self, at_s: float) -> list[int]:
        return Connectivity(self._active_faults_at(at_s)).possible_controllers(
            self._monitor.voters
        )

    def _lacks_quorum(self, at_s: float) -> bool:
        # The voters of a cluster that does not answer DescribeQuorum are unknown.
        return bool(self._monitor.voters) and not self._possible_controllers(at_s)

    def _explain_unavailability(
        self, partition: TopicPartition, at_s: float, group: str | None
    ) -> str | None:
        """Return what kept the leader of a partition from serving at a time."""
        role = self._observations.leader_and_isr_at(partition, at_s)
        links = Connectivity(
            [
                *self._crashes_unnoticed_by_controller(partition, at_s),
                *self._active_faults_at(at_s),
            ]
        )
        if self._lacks_quorum(at_s) and (
            role.leader is None or links.fault_keeping_broker_down(role.leader)
        ):
            return f"{_NO_QUORUM}, so it could not elect a leader"
        if role.leader is None:
            return "the partition had no leader"
        if outage := links.fault_keeping_broker_down(role.leader):
            return f"no new leader had been elected since {outage.text}"
        plans = [plan for plan in self._experiment.producers if plan.topic == partition.topic]
        if group is None and not any(plan.command or acks_of(plan) == -1 for plan in plans):
            return None
        if len(role.isr) < (min_isr := self._observations.min_isr_at(partition, at_s)):
            return f"the ISR was smaller than {MIN_ISR}={min_isr}"
        return self._explain_wait_for_follower(role.leader, role.isr, links, at_s)

    def _explain_wait_for_follower(
        self, leader: int, isr: Sequence[int], links: Connectivity, at_s: float
    ) -> str | None:
        """Return what a leader waited for, if it could not reach a replica in its ISR."""
        barriers = (links.fault_separating_brokers(leader, follower) for follower in isr)
        if (barrier := next(filter(None, barriers), None)) is None:
            return None
        if self._lacks_quorum(at_s):
            return f"{_NO_QUORUM}, so the ISR could not shrink"
        if cut := self._fault_blocking_heartbeats(leader, links, at_s):
            return f"no new leader had been elected since {cut.text}"
        return f"the leader waited for its ISR to shrink after {barrier.text}"

    def _fault_blocking_heartbeats(
        self, broker: int, links: Connectivity, at_s: float
    ) -> FaultSpan | None:
        """Return the fault that stops a broker's heartbeats, whichever voter is the controller."""
        possible = self._possible_controllers(at_s)
        elected = [change.leader for change in self._controllers if change.at_s <= at_s]
        candidates = [voter for voter in possible if voter in elected[-1:]] or possible
        cuts = [links.fault_cutting_link(broker, voter) for voter in candidates]
        return cuts[0] if cuts and all(cuts) else None

    def _describe_overlapping_faults(
        self, partition: TopicPartition, at_s: float
    ) -> str | None:
        # A member of a group cannot delay writes.
        writers = [p.name for p in self._experiment.producers if p.topic == partition.topic]
        texts = [
            fault.text
            for fault in self._active_faults_at(at_s)
            if not fault.is_outage and fault.client in (None, *writers)
        ]
        these = "this fault" if len(texts) == 1 else "these faults"
        return f"the pause overlapped with {these}: {'; '.join(texts)}" if texts else None


def _description_of_span_at(spans: Sequence[_Span], at_s: float) -> str | None:
    return next((text for from_s, to_s, text in spans if from_s <= at_s < to_s), None)

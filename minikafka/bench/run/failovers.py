"""Times the elections that follow each fault, and the first writes after them.

Which brokers a fault takes out of the cluster follows from `Connectivity`. That decides only which
elections the run waits for: their times are those at which a broker first showed them.
"""

import math
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from minikafka.bench.run.causes import Observations
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.connectivity import Connectivity, InjectedFault
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.ledger import Ledger
from minikafka.core.base.ids import TopicPartition

_LATE_S = 1.0
_NOTICE_S = 0.5
"""An election that is seen this long after a repair may have taken place before it."""


@dataclass(eq=False)
class _Failover:
    """What has to happen after a fault.

    Attributes:
        out: the brokers that it took out of the cluster.
        led: the former leaders of the partitions that may need a new one.
        controller: the controller, if the fault took it out.
        unwritten: the partitions without an acknowledgement since the elections.
    """

    injected: InjectedFault
    out: Collection[int] = ()
    led: dict[TopicPartition, int] = field(default_factory=dict)
    controller: int | None = None
    unwritten: set[TopicPartition] = field(default_factory=set)

    @property
    def is_certain(self) -> bool:
        """False for a bad link with which every broker can keep its roles."""
        return bool(self.out)


class Failovers:
    """The failovers of one run. They set `led_s`, `controlled_s` and `resumed_s` of the faults."""

    def __init__(self, monitor: ClusterMonitor, ledger: Ledger, history: FaultHistory) -> None:
        self._monitor = monitor
        self._ledger = ledger
        self._history = history
        self._all: list[_Failover] = []
        self._pending: list[_Failover] = []
        self._leaders: dict[TopicPartition, int] = {}
        self._controller: int | None = None
        monitor.on_change.append(self._record_elections)
        ledger.on_acked.append(self._record_write)
        ledger.phase_of = self._phase_at

    def expect(self, injected: InjectedFault, out: Collection[int]) -> None:
        """Wait for successors of the brokers that a fault has taken out of the cluster."""
        monitor = self._monitor
        span = injected.span
        led = {
            partition: state.leader
            for partition, state in monitor.partitions.items()
            if state.leader in (out or span.brokers)
        }
        controller = monitor.controller if monitor.controller in out else None
        span.led_s = None if led else span.at_s
        span.controlled_s = span.at_s if controller is None else None
        failover = _Failover(injected, out, led, controller, {partition for _, partition in self._ledger.streams})
        self._all.append(failover)
        self._pending.append(failover)

    def is_pending(self, injected: InjectedFault) -> bool:
        """Return True until a fault's brokers have successors, and each partition has acknowledged a later write."""
        return any(failover.injected is injected for failover in self._pending)

    def longest_times_s(self, end_s: float) -> tuple[float | None, float | None]:
        """Return the longest times from a fault until there were new leaders, and a new controller."""
        elections = (
            each for each in self._all if each.led and (each.is_certain or each.injected.span.led_s is not None)
        )
        leaders = [(each.injected, each.injected.span.led_s) for each in elections]
        depositions = [each.injected for each in self._all if each.controller is not None]
        controller_s = _longest_time_s(((each, each.span.controlled_s) for each in depositions), end_s)
        return _longest_time_s(leaders, end_s), None if any(
            map(self._saw_controller_late, depositions)
        ) else controller_s

    def count_outages_without_writes(self, observations: Observations) -> int | None:
        """Count the faults that took brokers out and stopped writes, although enough in-sync replicas remained.

        Return None if no client reports its writes.
        """
        partitions = {partition for _, partition in self._ledger.streams}

        def leaves_enough_replicas(failover: _Failover, partition: TopicPartition) -> bool:
            at_s = failover.injected.span.at_s
            remaining = set(observations.leader_and_isr_at(partition, at_s).isr).difference(failover.out)
            return len(remaining) >= observations.min_isr_at(partition, at_s)

        stopped = (each for each in self._all if each.is_certain and each.injected.span.resumed_s is None)
        count = sum(all(leaves_enough_replicas(each, partition) for partition in partitions) for each in stopped)
        return count if partitions else None

    def _saw_controller_late(self, injected: InjectedFault) -> bool:
        """Return True if a new controller had changed a partition long before any broker named it.

        Apache Kafka forwards DescribeQuorum to a frozen controller until that request times out.
        """
        span = injected.span
        if injected.effect.is_orderly or span.controlled_s is None:  # a controller that shuts down still makes changes
            return False
        return any(span.at_s + _LATE_S < change.at_s < span.controlled_s - _LATE_S for change in self._monitor.changes)

    def _record_elections(self) -> None:
        monitor = self._monitor
        now_s = round(monitor.now_s(), 3)
        self._adopt_unexpected_elections(now_s)
        links = monitor.links
        expected = {*each.led for each in self._pending if each.is_certain}
        for failover in list(self._pending):
            span = failover.injected.span
            ended_s = failover.injected.ended_s
            is_over = ended_s is not None and now_s > ended_s + _NOTICE_S
            # The session of a killed broker runs out even if the broker is started again at once.
            awaits_leaders = not is_over or (bool(failover.injected.effect.kills) and span.in_sync_s is None)
            if span.led_s is None and awaits_leaders and self._have_successors(failover, links):
                # If a cut left the leader in office, a later fault that takes it out causes the election.
                awaits_leaders = failover.is_certain or not expected.intersection(failover.led)
                span.led_s = now_s if awaits_leaders else None
            if span.controlled_s is None and not is_over and monitor.controller != failover.controller:
                span.controlled_s = now_s
            is_given_up = (span.led_s is None and not awaits_leaders) or (span.controlled_s is None and is_over)
            if is_given_up or not (failover.unwritten or None in (span.led_s, span.controlled_s)):
                self._pending.remove(failover)

    def _have_successors(self, failover: _Failover, links: Connectivity) -> bool:
        """A successor that is down itself, because the controller has not noticed it yet, does not count."""
        leaders = ((self._monitor.partitions[partition].leader, old) for partition, old in failover.led.items())
        return all(new not in (-1, old) and not links.fault_stopping(new) for new, old in leaders)

    def _adopt_unexpected_elections(self, now_s: float) -> None:
        """Give an election that no fault had to cause to the latest bad link of the former leader."""
        monitor = self._monitor
        for partition, state in monitor.partitions.items():
            former = self._leaders.get(partition, state.leader)
            if state.leader >= 0:
                self._leaders[partition] = state.leader
            # After a preferred election or a reassignment, the former leader is in sync, or no replica.
            is_elected = state.leader not in (-1, former) and former in state.replicas and former not in state.isr
            is_expected = is_elected and any(partition in each.led for each in self._pending)
            if is_elected and not is_expected and (failover := self._failover_of_bad_link(former)):
                failover.led[partition] = former
                failover.injected.span.led_s = now_s
        former_controller = self._controller
        self._controller = monitor.controller
        is_expected = any(each.controller == former_controller for each in self._pending)
        if former_controller not in (None, monitor.controller) and not is_expected:
            failover = self._failover_of_bad_link(former_controller)
            if failover is not None and failover.controller is None:
                failover.controller = former_controller
                failover.injected.span.controlled_s = now_s

    def _failover_of_bad_link(self, broker: int | None) -> _Failover | None:
        for injected in reversed(self._history.active_at(math.inf)):
            effect = injected.effect
            ends = (*effect.isolates, *effect.cuts.endpoints, *effect.slows.endpoints)
            is_between_brokers = all(isinstance(end, int) for end in ends)
            if is_between_brokers and broker in ends:
                known = next((each for each in self._all if each.injected is injected), None)
                if known is None:
                    self._all.append(known := _Failover(injected))
                return known
        return None

    def _record_write(self, partition: TopicPartition, planned_s: float, at_s: float) -> None:
        for failover in list(self._pending):
            span = failover.injected.span
            if (
                span.led_s is not None
                and span.controlled_s is not None
                and planned_s > max(span.led_s, span.controlled_s)
            ):
                failover.unwritten.discard(partition)
                if not failover.unwritten:
                    span.resumed_s = round(at_s, 3)
                    self._pending.remove(failover)

    def _phase_at(self, planned_s: float) -> str:
        last = next((each.injected for each in reversed(self._all) if each.injected.span.is_outage), None)
        if last is None:
            return "before"
        if planned_s <= (last.span.led_s or last.span.ended_s or math.inf):
            return "during"
        is_over = last.ended_s is not None and self._monitor.have_leader_and_full_isr(self._monitor.partitions)
        return "before" if is_over else "after"


def brokers_taken_out(
    injected: InjectedFault, before: Connectivity, after: Connectivity, monitor: ClusterMonitor
) -> set[int]:
    """Return the nodes that lose their roles if a fault lasts, whichever side of a cut names them."""
    effect = injected.effect
    if nodes := effect.stops or (() if after.voters else effect.isolates):
        return {node for node in nodes if isinstance(node, int)}
    controller = monitor.controller

    def is_out(node: int, links: Connectivity) -> bool:
        is_deposed = node == controller and bool(links.voters) and node not in links.possible_controllers()
        return is_deposed or links.fault_blocking_heartbeats(node, controller) is not None

    return {node for node in monitor.node_ids if is_out(node, after) and not is_out(node, before)}


def _longest_time_s(elections: Iterable[tuple[InjectedFault, float | None]], end_s: float) -> float | None:
    """Return None if there was no election, or if the longest wait for one was in vain."""
    waits = [
        (elected_s - each.span.at_s, True)
        if elected_s is not None
        else ((each.ended_s or end_s) - each.span.at_s, False)
        for each, elected_s in elections
    ]
    longest_s, was_elected = max(waits, default=(0.0, False))
    return round(longest_s, 3) if was_elected else None

"""Finds out what kept the leader of a partition from serving at a time. Pure."""

import math
from collections.abc import Iterable, Iterator, Mapping

from minikafka.bench.results import RoleChange
from minikafka.bench.run.causes import Observations
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.connectivity import Connectivity, InjectedFault
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.pause_states import State, Timeout
from minikafka.core.base.ids import TopicPartition

_NOTICE_S = 0.5
"""A change can be seen this long after it has happened, and a follower's last fetch can be this old."""


class Availability:
    """The states of the brokers in one run, for the user's topics and for internal ones."""

    def __init__(
        self, history: FaultHistory, monitor: ClusterMonitor, observations: Observations, configs: Mapping[str, str]
    ) -> None:
        self.history = history
        self.observations = observations
        self.brokers = sorted(monitor.brokers)
        self._monitor = monitor
        self._controllers = [change for change in monitor.changes if change.of == "controller"]
        # A timeout runs from the last sign of life, so it expires this soon after a fault at the earliest.
        heartbeat_ms = int(configs.get("broker.heartbeat.interval.ms") or 2_000)
        self._session_min_s = (int(configs.get("broker.session.timeout.ms") or 9_000) - heartbeat_ms) / 1000
        self._lag_min_s = int(configs.get("replica.lag.time.max.ms") or 30_000) / 1000 - _NOTICE_S

    def change_times(self, partitions: Iterable[TopicPartition]) -> Iterator[float]:
        """Yield the times at which the explanation for one of these partitions can change."""
        yield from (change.at_s for change in self._controllers)
        for partition in partitions:
            yield from (role.at_s for role in self.observations.roles_of(partition))
            yield from (time for _, *times in self.replaced_leaders(partition) for time in times)
        yield from self.history.change_times()

    def replaced_leaders(self, partition: TopicPartition) -> Iterator[tuple[int, float, float]]:
        """Yield each broker that acted as the leader after its replacement, with the times."""
        for (led, broker, _), times in self._monitor.replaced_leaders.items():
            if led == partition:
                yield broker, *times

    def explain_missing_leader(self, partition: TopicPartition, at_s: float) -> State | None:
        """Return why a partition had no running leader at a time."""
        role = self.observations.leader_and_isr_at(partition, at_s)
        links = self._links_of(partition, at_s)
        outage = None if role.leader is None else links.fault_stopping(role.leader)
        if role.leader is not None and outage is None:
            return None
        if missing := self.history.at(at_s).faults_breaking_quorum():
            return State("no-quorum-to-elect", faults=_names_of(missing))
        if outage is not None and role.leader is not None:
            return self._no_election_since(outage, role.leader, partition, at_s)
        absent = self._faults_of_absent_replicas(partition, role, links, at_s)
        is_single = len(self._replicas_of(partition)) == 1
        return State("only-replica-down" if is_single else "no-eligible-replica", faults=_names_of(absent))

    def explain_missing_replication(self, partition: TopicPartition, at_s: float, *, is_read: bool) -> State | None:
        """Return what kept the running leader of a partition from committing records at a time.

        Args:
            is_read: the client waits only for the high watermark.
        """
        role = self.observations.leader_and_isr_at(partition, at_s)
        assert role.leader is not None
        links = self._links_of(partition, at_s)
        min_isr = self.observations.min_isr_at(partition, at_s)
        if len(role.isr) < min_isr and (not is_read or self.observations.rules.watermark_needs_min_isr):
            absent = self._faults_of_absent_replicas(partition, role, links, at_s)
            return State("small-isr", frozendict(least=min_isr), _names_of(absent))
        barriers = {
            follower: fault for follower in role.isr if (fault := links.fault_separating(role.leader, follower))
        }
        if not barriers:
            return None
        actual = self.history.at(at_s)
        if missing := actual.faults_breaking_quorum():
            return State("no-quorum-to-shrink", faults=_names_of(missing))
        controller = self._controller_at(at_s)
        if cut := actual.fault_blocking_heartbeats(role.leader, controller):
            return self._no_election_since(cut, role.leader, partition, at_s)
        follower, barrier = next(iter(barriers.items()))
        is_fenced_soon = links.fault_stopping(follower) or actual.fault_blocking_heartbeats(follower, controller)
        waited_s = self._seconds_until_removal(barrier, follower, partition, at_s)
        timeouts: list[Timeout] = ["lag"] if waited_s >= self._lag_min_s else []
        timeouts += ["session"] if is_fenced_soon and waited_s >= self._session_min_s else []
        return State("isr-shrinking", frozendict(fault=barrier.text, do=barrier.span.do), timeouts=tuple(timeouts))

    def _no_election_since(self, fault: InjectedFault, leader: int, partition: TopicPartition, at_s: float) -> State:
        has_expired = self._seconds_until_removal(fault, leader, partition, at_s) >= self._session_min_s
        facts = frozendict[str, object](fault=fault.text, do=fault.span.do)
        return State("no-election", facts, timeouts=("session",) if has_expired else ())

    def _seconds_until_removal(
        self, fault: InjectedFault, broker: int, partition: TopicPartition, at_s: float
    ) -> float:
        """Return the time from a fault until a timeout cost a broker its role; minus infinity if none did."""
        if fault.effect.is_orderly:
            return -math.inf
        # A killed broker's session runs out despite a restart, and a cut link takes a while to recover.
        until_s = fault.span.in_sync_s if fault.effect.kills else fault.ended_s
        for role in self.observations.roles_of(partition):
            is_due_to_fault = role.at_s <= (until_s or math.inf) + _NOTICE_S or fault in self.history.recovering_cuts(
                role.at_s
            )
            if role.at_s > at_s and is_due_to_fault and (role.leader is None or broker not in role.isr):
                return role.at_s - fault.span.at_s
        return -math.inf

    def _replicas_of(self, partition: TopicPartition) -> list[int]:
        return sorted({*each.isr for each in self.observations.roles_of(partition)})

    def _controller_at(self, at_s: float) -> int | None:
        return next((change.leader for change in reversed(self._controllers) if change.at_s <= at_s), None)

    def _links_of(self, partition: TopicPartition, at_s: float) -> Connectivity:
        return self.history.at(at_s, self._crashes_unnoticed_by_controller(partition, at_s))

    def _crashes_unnoticed_by_controller(self, partition: TopicPartition, at_s: float) -> Iterator[InjectedFault]:
        """Yield the crashes to which the controller had not reacted yet.

        Such a broker does not serve even after a restart, because its old session must expire first.
        """
        role = self.observations.leader_and_isr_at(partition, at_s)
        for each in self.history.faults:
            span = each.span
            if each.effect.kills and span.client is None and span.at_s <= at_s < (span.in_sync_s or math.inf):
                before = self.observations.leader_and_isr_at(partition, span.at_s)
                since = (other for other in self.observations.roles_of(partition) if span.at_s < other.at_s <= at_s)
                still_leads = role.leader in span.brokers and role.leader_epoch == before.leader_epoch
                if still_leads or all(set(span.brokers) <= set(other.isr) for other in since):
                    yield each

    def _faults_of_absent_replicas(
        self, partition: TopicPartition, role: RoleChange, links: Connectivity, at_s: float
    ) -> list[InjectedFault]:
        """Return the faults that keep replicas out of the ISR, or from leading."""
        controller = self._controller_at(at_s)
        faults = (
            links.fault_stopping(broker)
            or links.fault_blocking_heartbeats(broker, controller)
            or (None if role.leader is None else links.fault_cutting_link(role.leader, broker))
            for broker in self._replicas_of(partition)
            if role.leader is None or broker not in role.isr
        )
        return list(dict.fromkeys(filter(None, faults)))


def _names_of(faults: Iterable[InjectedFault]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(each.text + ", and so lost its vote" * bool(each.effect.wipes) for each in faults))
